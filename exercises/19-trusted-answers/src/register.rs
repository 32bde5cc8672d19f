//! Write: a linearizability checker for a register.
//!
//! This task stands alone: its tests use neither your crate nor our copy of it.
//!
//! A *register* holds one value, like one key of a key-value store. It starts at 0. The same value
//! can be written many times, so you cannot sort by the answers, as the chapter's checker does.
//! Search for an order in which a single machine could have carried out the operations.
//!
//! As in the chapter, operations that touch in the same millisecond are concurrent. A history has
//! up to 60 operations, in no particular order, but only a few of them overlap at any time.

/// What a client did.
#[derive(Clone, Copy, Debug)]
pub enum Kind {
    /// It wrote this value.
    Write(u64),
    /// It read, and got this value. Reads without an answer are not recorded.
    Read(u64),
}

/// One request, as its client saw it. The times are in milliseconds.
#[derive(Clone, Copy, Debug)]
pub struct Operation {
    /// What was written or read.
    pub kind: Kind,
    /// When it was sent.
    pub start: u64,
    /// When it was answered. A write without an answer may take effect at any time from its start
    /// on, or never.
    pub end: Option<u64>,
}

/// Returns whether a single register could have produced `history`.
pub fn is_linearizable(history: &[Operation]) -> bool {
    todo!("is_linearizable: which operations can come first?")
}
