//! Chapter 1: a node elects itself.
//!
//! To elect itself, a single node needs no messages, no snapshots and no state machine.
//! What remains is the loop that later chapters extend: take a [`Ready`], do the work in
//! it, and call `advance`.

pub mod cli;
pub mod narration;
pub mod story;

use raft_kernel::{Config, Entries, HardState, MemoryStorage, RawNode, Ready, SoftState};

/// The result type of the chapters. The programs print any error and exit, so one boxed
/// error type is enough.
pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// The id of the only node in this chapter.
pub const NODE: raft_kernel::NodeId = 1;

/// Creates a node and its storage, and bootstraps a cluster with this node as its only member.
pub fn start(seed: u64) -> Result<(RawNode<MemoryStorage>, MemoryStorage)> {
    let storage = MemoryStorage::new();
    let mut raft = RawNode::new(&config(seed), storage.clone())?;
    raft.bootstrap([(NODE, "")])?;
    Ok((raft, storage))
}

/// The settings of this chapter's node. `seed` determines its election timeouts.
pub fn config(seed: u64) -> Config {
    Config {
        seed,
        election_ticks: 10,
        heartbeat_ticks: 1,
        // Both options matter only in larger clusters. Chapter 05 turns them on.
        pre_vote: false,
        check_quorum: false,
        ..Config::new(NODE)
    }
}

/// Runs one turn of the loop: takes a [`Ready`], does the work that it lists, and calls `advance`
/// to report that the work is done. Returns a copy of the contents of the `Ready`. If there was
/// nothing to do, the copy is empty.
///
/// # Errors
/// If the storage or the engine fails, or if a committed configuration change cannot be applied.
pub fn turn(raft: &mut RawNode<MemoryStorage>, storage: &MemoryStorage) -> Result<Turn> {
    let ready = raft.ready()?;
    let turn = Turn::of(&ready);

    // Persist: the entries, then the hard state.
    storage.append(&ready.append.entries)?;
    if let Some(hard_state) = ready.append.hard_state {
        storage.set_hard_state(hard_state);
    }

    // Send: skipped. There is no other node.

    // Apply: configuration changes only. There are no commands yet.
    for entry in &ready.apply.entries {
        if let Some(change) = entry.conf_change() {
            raft.apply_conf_change(change)?;
        }
    }

    raft.advance(ready)?;
    Ok(turn)
}

/// A copy of what one [`Ready`] held. `advance` consumes the `Ready` itself; the story and the
/// tests look at this copy.
#[derive(Clone, Debug)]
pub struct Turn {
    /// The node's role and the leader it knows, if either changed.
    pub soft_state: Option<SoftState>,
    /// The hard state to persist, if it changed.
    pub hard_state: Option<HardState>,
    /// The entries to persist.
    pub entries: Entries,
    /// The committed entries to apply.
    pub committed: Entries,
    /// The number of messages to other nodes.
    pub messages: usize,
    /// Whether there was a snapshot to install.
    pub has_snapshot: bool,
}

impl Turn {
    /// Copies the contents of `ready`.
    pub fn of(ready: &Ready) -> Self {
        Turn {
            soft_state: ready.soft_state,
            hard_state: ready.append.hard_state,
            entries: ready.append.entries.clone(),
            committed: ready.apply.entries.clone(),
            messages: ready.messages.len() + ready.append.messages().count(),
            has_snapshot: ready.append.snapshot.is_some(),
        }
    }
}
