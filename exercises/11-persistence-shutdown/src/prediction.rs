//! Predict: what the next start finds.
//!
//! The tests use our copy of the chapter's program, not your crate.
//!
//! A node has voted for node 1 in term 7, and its file says so. Now it votes for node 2 in term 8,
//! and something goes wrong. There are five cases:
//!
//! 1. **`kill_while_writing`**: The node is killed when half of the temporary file is written.
//! 2. **`kill_after_the_rename`**: The node is killed after the rename, but before the directory is
//!    synced. The machine keeps running.
//! 3. **`zeros`**: Everything went well. Then the disk fails, and the whole file reads as zeros.
//! 4. **`a_changed_byte`**: Everything went well. Then one byte in the middle of the file changes.
//! 5. **`an_old_copy`**: Everything went well. Then somebody restores a copy of the file from
//!    before the vote in term 8.
//!
//! Predict how the node starts the next time. The tests recreate each case in a node's
//! directory, open it, and check your prediction.

/// How a node starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    /// It remembers its vote in term 8.
    KnowsTerm8,
    /// It remembers its vote in term 7, but not the one in term 8.
    KnowsTerm7,
    /// It starts as a new node that has never voted.
    BeginsAnew,
    /// It refuses to start, and reports why.
    Refuses,
}

/// Your expected results.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Prediction {
    /// After it was killed during the write.
    pub kill_while_writing: Start,
    /// After it was killed between the rename and the sync of the directory.
    pub kill_after_the_rename: Start,
    /// With a file of zeros.
    pub zeros: Start,
    /// With a file in which one byte has changed.
    pub a_changed_byte: Start,
    /// With a copy from before its vote in term 8.
    pub an_old_copy: Start,
}

/// Your prediction.
pub fn predict() -> Prediction {
    todo!("fill in a Prediction: how does the node start, five times?")
}
