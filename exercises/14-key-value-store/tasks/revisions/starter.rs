//! Predict: revisions and versions.
//!
//! The tests use the store of `raft-kv`, not your crate.
//!
//! These commands change an empty store, which is at revision 1:
//!
//! ```text
//! 1  put a 1
//! 2  put a 1
//! 3  del b
//! 4  txn then put b 2 ; put c 3
//! 5  del a
//! 6  put a 4
//! ```
//!
//! Line 4 is a transaction without comparisons, so it always writes both keys. Predict the numbers
//! below. The tests run the commands and check your prediction.

/// Your expected results.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Prediction {
    /// The revision of the store after line 2.
    pub same_value: i64,
    /// The revision of the store after line 3.
    pub nothing_deleted: i64,
    /// The revision of the last write of `c`, after line 4.
    pub transaction: i64,
    /// The version of `a` after line 6.
    pub version: i64,
    /// The value of `a` when it is read after line 6, at the revision that line 4 created. `None`
    /// if the key does not exist at that revision.
    pub past: Option<i64>,
}

/// Your prediction.
pub fn predict() -> Prediction {
    todo!("fill in a Prediction: three revisions, a version, and a value of the past")
}
