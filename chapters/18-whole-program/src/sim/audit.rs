//! Checks that a node could lose power right now, and still keep its promises.

use std::path::Path;

use raft_kernel::{Index, MemoryStorage, NodeId, Ready, Storage, Term};

use super::system::one_in;
use super::{cluster, fs};
use crate::Result;
use crate::disk::Disk;

/// What other nodes rely on.
#[derive(Debug, PartialEq)]
struct Promises {
    term: Term,
    vote: Option<NodeId>,
    last_index: Index,
    last_term: Term,
    /// Whether the latest change of members is known to be committed.
    knows_members: bool,
}

impl Promises {
    /// `change` is the index of a change of members that the node is about to apply.
    fn of(storage: &MemoryStorage, change: Option<Index>) -> Result<Self> {
        let (state, last_index) = (storage.hard_state(), storage.last_index()?);
        Ok(Promises {
            term: state.term,
            vote: state.vote,
            last_index,
            last_term: storage.term(last_index)?,
            knows_members: change.is_none_or(|index| index <= state.commit),
        })
    }
}

/// Compares what a node knows after saving `ready` with what it would know after a restart.
pub fn check(disk: &Disk, ready: &Ready) -> Result<()> {
    let mut committed = ready.apply.entries.iter();
    let change = committed.rfind(|entry| entry.conf_change().is_some());
    // New entries are so common that a sample of them will do, and saves time.
    let is_skipped = !ready.append.entries.is_empty() && !one_in(10);
    let is_due = change.is_some() || (ready.append.must_sync && !is_skipped);
    if !is_due {
        return Ok(());
    }

    let (id, copy) = (disk.member.id.try_into()?, Path::new("audit"));
    fs::copy_durable(&cluster::directory(id), copy);
    // The audit's own syncs must not fail.
    let flickering = fs::FLICKERING.take();
    let restarted = Disk::open(copy)?;
    fs::FLICKERING.set(flickering);

    let change = change.map(|entry| entry.index);
    let now = Promises::of(&disk.storage, change)?;
    let later = Promises::of(&restarted.storage, change)?;
    if now != later {
        return Err(format!("a restart would turn\n{now:?} into\n{later:?}").into());
    }
    Ok(())
}
