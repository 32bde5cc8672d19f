//! A checker for loops: it gives them every kind of work, and checks the results.

use ch01_single_node_cluster::story::stored_entries;
use ch01_single_node_cluster::{NODE, Result, start};
use raft_kernel::{Change, ConfChange, HardState, MemoryStorage, RawNode, Role};

/// One turn of a loop, which may be correct or broken.
pub type Turn = fn(&mut RawNode<MemoryStorage>, &MemoryStorage) -> Result<()>;

/// More ticks than any election timeout, and more turns than any test here needs.
const LIMIT: usize = 50;

/// Checks a loop. If the loop is broken, returns an error that describes the defect.
pub fn judge(turn: Turn) -> Result<()> {
    let (mut raft, storage) = start(1)?;
    for _ in 0..LIMIT {
        settle(turn, &mut raft, &storage)?;
        raft.tick()?;
    }
    if raft.role() != Role::Leader {
        return Err("it does not get a leader".into());
    }

    // Two proposals before the next turn, so that a Ready has two entries.
    raft.propose(b"a".to_vec())?;
    raft.propose(b"b".to_vec())?;
    settle(turn, &mut raft, &storage)?;
    let stored = stored_entries(&storage)?;
    let indexes: Vec<_> = stored.iter().map(|entry| entry.index).collect();
    if indexes != [1, 2, 3, 4] {
        return Err(format!("of the entries 1 to 4, it stored {indexes:?}").into());
    }
    let promised = HardState {
        term: 2,
        vote: Some(NODE),
        commit: 4,
    };
    if storage.hard_state() != promised {
        return Err(format!("it should have stored {promised:?}").into());
    }

    // The bootstrap change takes effect even if the loop never applies it. Later changes do not.
    raft.propose_conf_change(ConfChange::single(Change::AddLearner(2)))?;
    settle(turn, &mut raft, &storage)?;
    if raft.status().config.learners.is_empty() {
        return Err("a committed configuration change takes no effect".into());
    }
    Ok(())
}

fn settle(turn: Turn, raft: &mut RawNode<MemoryStorage>, storage: &MemoryStorage) -> Result<()> {
    for _ in 0..LIMIT {
        if !raft.has_ready() {
            return Ok(());
        }
        turn(raft, storage)?;
    }
    Err("it never finishes its work".into())
}
