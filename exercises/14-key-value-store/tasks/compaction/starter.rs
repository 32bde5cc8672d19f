//! Extend: delete old changes.
//!
//! This task stands alone: its tests use neither your crate nor our copy of it.
//!
//! A store keeps every change of every key, so that clients can read any revision. That takes more
//! and more space. After a compaction at revision `at`, clients can read only `at` and later
//! revisions. So some changes are not needed any more.
//!
//! The store deletes them in the background, one at a time, while clients continue to read.
//! It may be stopped at any point and never finish.

/// A change to a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The revision that this change created. Each change has its own revision.
    pub revision: i64,
    /// The key.
    pub key: String,
    /// The new value, or `None` if the key was deleted.
    pub value: Option<i64>,
}

/// Reads a key at a revision, using the key's last change at or before that revision.
pub fn read(changes: &[Change], key: &str, revision: i64) -> Option<i64> {
    let mut until = changes.iter().rev().filter(|it| it.revision <= revision);
    until.find(|change| change.key == key)?.value
}

/// Returns the revisions of all changes that are not needed after a compaction at revision `at`, in
/// the order in which to delete them.
///
/// `changes` are in the order of their revisions.
pub fn to_delete(changes: &[Change], at: i64) -> Vec<i64> {
    todo!("to_delete: which changes can still affect a read?")
}
