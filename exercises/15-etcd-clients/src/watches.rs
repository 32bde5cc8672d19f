//! Predict: what a watch reports.
//!
//! The tests use the store of `raft-kv`, not your crate.
//!
//! A program reads all settings, and then watches them. This is the history of the store:
//!
//! | revision | what happens |
//! |---|---|
//! | 2 | put `color` = blue |
//! | 3 | put `size` = 7 |
//! | | the program reads all settings; the response reports revision 3 |
//! | 4 | put `color` = green |
//! | 5 | delete `size` |
//! | | the program starts its watch |
//! | 6 | put `color` = red |
//!
//! There are five cases, which differ in the revision at which the watch begins:
//!
//! 1. **`from_now`**: The program does not specify a revision.
//! 2. **`from_next`**: It watches from revision 4, the first revision after its read.
//! 3. **`from_read`**: It watches from revision 3, the revision of its read.
//! 4. **`compacted`**: As in case 2, but before the watch starts, somebody compacts the store at
//!    revision 5.
//! 5. **`at_compacted`**: The store is compacted at revision 5, and the program watches from
//!    revision 5 on.
//!
//! How many changes does the watch report, up to revision 6? The tests run each case on a
//! store with compaction, and check your prediction.

/// The number of changes that you expect in each case. `None` means that the watch ends with an
/// error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Prediction {
    /// Without a revision.
    pub from_now: Option<usize>,
    /// From revision 4 on.
    pub from_next: Option<usize>,
    /// From revision 3 on.
    pub from_read: Option<usize>,
    /// From revision 4 on, after a compaction at revision 5.
    pub compacted: Option<usize>,
    /// From revision 5 on, after a compaction at revision 5.
    pub at_compacted: Option<usize>,
}

/// Your prediction.
pub fn predict() -> Prediction {
    todo!("fill in a Prediction: the number of changes, five times")
}
