//! Predict: a watch after a restore.
//!
//! The tests use the store of `raft-kv`, not your crate.
//!
//! 1. A backup is taken at revision 3.
//! 2. A client watches all keys, and sees the changes up to revision 6.
//! 3. The cluster is lost, and an operator restores the backup.
//! 4. Other clients make five new writes.
//! 5. The first client resumes its watch at revision 7.
//!
//! How many of the five new writes does the watch report? That depends on `--bump-revision`. The
//! tests try three values with the store of chapter 14.

/// The number of writes that the watch reports. `None` means that it ends with an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Prediction {
    /// With `--bump-revision 0`.
    pub no_bump: Option<usize>,
    /// With `--bump-revision 2`.
    pub small_bump: Option<usize>,
    /// With `--bump-revision 1000`.
    pub large_bump: Option<usize>,
}

/// Your prediction.
pub fn predict() -> Prediction {
    todo!("fill in a Prediction: the number of writes, three times")
}
