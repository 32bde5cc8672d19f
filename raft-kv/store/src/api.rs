//! The requests that the store answers, with their results and errors.
//!
//! They follow etcd's data model. Every write creates a new *revision* of the whole store, and each
//! key remembers the revision that created it and the revision that last changed it.
//!
//! Members write [`Command`]s to their logs, and the encoding identifies a variant by its position.
//! So a new version of this program may add variants at the end of an enum, but must not change or
//! reorder the existing ones.

pub(crate) mod check;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

/// A version number for the whole store. An empty store is at revision 1, and the first write
/// creates revision 2.
pub type Revision = i64;

/// The id of a lease. 0 means no lease.
pub type LeaseId = i64;

/// A key with its value, as of some revision.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyValue {
    /// The key.
    pub key: Bytes,
    /// The revision that created the key.
    pub create_revision: Revision,
    /// The revision of the last write.
    pub mod_revision: Revision,
    /// The number of writes since the key was created, including the first one.
    pub version: i64,
    /// The value.
    pub value: Bytes,
    /// The lease that the key is attached to, or 0. The key is deleted when the lease ends.
    pub lease: LeaseId,
}

/// The keys that a request refers to. The value of `end` determines which keys are included:
///
/// - empty: only `key`;
/// - a single zero byte: all keys from `key` on;
/// - otherwise: all keys from `key` up to but excluding `end`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Keys {
    /// The first key.
    pub key: Bytes,
    /// The end of the range.
    pub end: Bytes,
}

/// The property by which the result of a [`Range`] is sorted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum SortBy {
    /// By key, in byte order.
    #[default]
    Key,
    /// By the number of writes.
    Version,
    /// By the revision that created the key.
    Create,
    /// By the revision of the last write.
    Mod,
    /// By value, in byte order.
    Value,
}

/// Reads keys.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Range {
    /// The keys to read.
    pub keys: Keys,
    /// The maximum number of keys to return. 0 or less means no limit.
    pub limit: i64,
    /// The revision to read at. 0 or less means the current one.
    pub revision: Revision,
    /// The property to sort by.
    pub sort_by: SortBy,
    /// Whether to sort in descending order.
    pub descending: bool,
    /// Whether to omit the values.
    pub keys_only: bool,
    /// Whether to return only the number of keys.
    pub count_only: bool,
    /// Omits keys that were last written before this revision. 0 means no limit.
    pub min_mod_revision: Revision,
    /// Omits keys that were last written after this revision. 0 means no limit.
    pub max_mod_revision: Revision,
    /// Omits keys that were created before this revision. 0 means no limit.
    pub min_create_revision: Revision,
    /// Omits keys that were created after this revision. 0 means no limit.
    pub max_create_revision: Revision,
}

/// Writes a key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Put {
    /// The key.
    pub key: Bytes,
    /// The new value.
    pub value: Bytes,
    /// The lease to attach the key to. 0 detaches it from its lease.
    pub lease: LeaseId,
    /// Whether to return the previous state of the key.
    pub prev_kv: bool,
    /// Whether to keep the current value.
    pub ignore_value: bool,
    /// Whether to keep the current lease.
    pub ignore_lease: bool,
}

/// Deletes keys.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Delete {
    /// The keys to delete.
    pub keys: Keys,
    /// Whether to return the deleted keys.
    pub prev_kv: bool,
}

/// The relation that a comparison requires between a key's property and the given value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Relation {
    /// The key's property equals the given value.
    Equal,
    /// The key's property is greater than the given value.
    Greater,
    /// The key's property is less than the given value.
    Less,
    /// The key's property differs from the given value.
    NotEqual,
}

/// A property of a key, with the value to compare it with.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Property {
    /// The number of writes.
    Version(i64),
    /// The revision that created the key.
    Create(Revision),
    /// The revision of the last write.
    Mod(Revision),
    /// The value.
    Value(Bytes),
    /// The lease.
    Lease(LeaseId),
}

/// A condition of a transaction. It must hold for every existing key in `keys`. If there is no such
/// key, numeric properties count as 0, and every value comparison fails.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Compare {
    /// The keys to compare.
    pub keys: Keys,
    /// The required relation.
    pub relation: Relation,
    /// The property, and the value to compare it with.
    pub property: Property,
}

/// Runs `success` if all comparisons hold, otherwise `failure`, in one revision.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Txn {
    /// The conditions.
    pub compare: Vec<Compare>,
    /// The operations to run if all conditions hold.
    pub success: Vec<Operation>,
    /// The operations to run if any condition fails.
    pub failure: Vec<Operation>,
}

/// An operation of a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Operation {
    /// Reads keys.
    Range(Range),
    /// Writes a key.
    Put(Put),
    /// Deletes keys.
    Delete(Delete),
    /// Runs a nested transaction.
    Txn(Txn),
}

/// A change to the store, as recorded in the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Writes a key.
    Put(Put),
    /// Deletes keys.
    Delete(Delete),
    /// Runs a transaction.
    Txn(Txn),
    /// Discards the history before this revision.
    Compact(Revision),
    /// Creates a lease with this id and this time to live, in seconds.
    Grant(LeaseId, i64),
    /// Ends a lease and deletes its keys, in one revision.
    Revoke(LeaseId),
}

/// The result of a [`Range`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Found {
    /// The keys.
    pub kvs: Vec<KeyValue>,
    /// Whether the limit caused any keys to be omitted.
    pub more: bool,
    /// The number of keys in the range, including those that a filter or the limit omits.
    pub count: i64,
}

/// The result of an [`Operation`], or of a [`Command`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Answer {
    /// The keys that were read.
    Range(Found),
    /// The previous state of the written key, if requested.
    Put(Option<KeyValue>),
    /// The number of deleted keys, and their previous states, if requested.
    Delete(i64, Vec<KeyValue>),
    /// Whether all comparisons held, and the result of each operation.
    Txn(bool, Vec<Answer>),
    /// The command was carried out, and has no further result.
    Done,
}

/// The result of a [`Command`], with the revision of the store after it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outcome {
    /// The store's revision after the command.
    pub revision: Revision,
    /// The result.
    pub result: Result<Answer, Error>,
}

/// A change to one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    /// The key after the change. For a deletion, only `key` and `mod_revision` are set.
    pub kv: KeyValue,
    /// The key before the change. `None` if it did not exist, or if that version was compacted. The
    /// previous values of one revision are limited to 64 MiB in total. So this field is also `None`
    /// for the change that exceeds the limit, and for all later changes in that revision, unless
    /// [`View::add_previous_within`](crate::View::add_previous_within) reads it.
    /// [`Reader::bare_events`](crate::Reader::bare_events) may leave out any previous value.
    pub prev_kv: Option<KeyValue>,
    /// Whether the key was deleted.
    pub is_delete: bool,
}

/// The reason why a request was refused. A refused request changes nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Error {
    /// The request has an empty key.
    NoKey,
    /// The request provides a value, but also asks to keep the current value.
    ValueProvided,
    /// The request provides a lease, but also asks to keep the current lease.
    LeaseProvided,
    /// The request asks to keep the value or the lease of a key that does not exist.
    KeyNotFound,
    /// A transaction would put a key twice, or would put and delete it in a way that etcd refuses.
    DuplicateKey,
    /// A transaction has too many comparisons or operations: see [`MAX_OPERATIONS`] and
    /// [`MAX_WORK`].
    TooManyOperations,
    /// The revision was compacted.
    Compacted,
    /// The revision does not exist yet.
    Future,
    /// The lease does not exist, or its id is 0.
    LeaseNotFound,
    /// The id of the new lease is in use.
    LeaseExists,
    /// The time to live exceeds [`MAX_TTL`].
    TtlTooLarge,
    /// A transaction with writes cannot run on a `View`, which is read-only. Nor can any command
    /// run on a store that [has had an I/O error](crate::Store::apply).
    ReadOnly,
    /// The result of a transaction or of a deletion exceeds [`MAX_ANSWER`].
    AnswerTooLarge,
}

/// The maximum number of comparisons in a transaction, and of operations in each of its branches. A
/// nested transaction has a lower limit: its parent's limit, minus the length of the parent's
/// longest list (`compare`, `success` or `failure`).
///
/// From cluster version 2 on, a transaction and those nested in it may together also run at most this
/// many comparisons of ranges, and this many reads and deletions of ranges.
pub const MAX_OPERATIONS: usize = 128;

/// The maximum size of the answer to a transaction or a deletion, in bytes. Each key counts with its
/// value and 32 bytes of metadata. A deletion returns keys only if `prev_kv` is set. A value that a
/// put keeps with `ignore_value` counts too.
///
/// [`Store::apply`](crate::Store::apply) checks this limit from cluster version 2 on. Before that,
/// call [`View::check_answer`](crate::View::check_answer) before proposing a command.
/// [`View::txn`](crate::View::txn) always checks it. For a standalone [`Range`], see
/// [`View::range_within`](crate::View::range_within).
pub const MAX_ANSWER: usize = 128 << 20;

/// The maximum number of bytes that the comparisons and operations of a transaction may read, apart
/// from the one that reads the most. Each key that is visited counts as 256 additional bytes.
/// This limit is checked wherever [`MAX_ANSWER`] is.
pub const MAX_WORK: usize = 1 << 30;

/// The maximum time to live of a lease, in seconds.
pub const MAX_TTL: i64 = 9_000_000_000;

impl std::fmt::Display for Error {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Error::NoKey => "the key is empty",
            Error::ValueProvided => "a value was given together with `ignore_value`",
            Error::LeaseProvided => "a lease was given together with `ignore_lease`",
            Error::KeyNotFound => "the key does not exist",
            Error::DuplicateKey => "the transaction writes a key twice",
            Error::TooManyOperations => {
                "the transaction has more than 128 operations, or reads too much"
            }
            Error::Compacted => "the revision was compacted",
            Error::Future => "the revision does not exist yet",
            Error::LeaseNotFound => "the lease does not exist",
            Error::LeaseExists => "a lease with this id exists",
            Error::TtlTooLarge => "the time to live is longer than 9,000,000,000 seconds",
            Error::ReadOnly => "cannot write to a view, or to a store that has had an I/O error",
            Error::AnswerTooLarge => "the answer would be larger than 128 MiB",
        })
    }
}

impl std::error::Error for Error {}
