//! Write: choose the survivor.
//!
//! This task stands alone: its tests use neither your crate nor our copy of it.
//!
//! A cluster has lost a majority of its members for good. You will create a new cluster from the
//! log of one survivor. Choose the survivor, and how many of its entries to keep.
//!
//! If any survivor has an acknowledged write, the new cluster must have it too.

/// What is on the disk of a surviving member.
#[derive(Clone, Debug)]
pub struct Survivor {
    /// The id of the member.
    pub id: u64,
    /// The term of each entry in its log, oldest first.
    pub terms: Vec<u64>,
    /// The number of entries that it knows to be committed.
    pub commit: usize,
}

/// Returns the id of the chosen survivor and the number of entries to keep, or `None` if there are
/// no survivors.
pub fn choose(survivors: &[Survivor]) -> Option<(u64, usize)> {
    todo!("choose: whose log is the most complete?")
}
