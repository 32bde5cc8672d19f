//! Stories: tests that print what happens.
//! Watch one with `cargo test -q --bins NAME -- --nocapture`.

use raft_kernel::{Config, MemoryStorage, RawNode};

use super::state::State;
use super::{Raft, Result, settle, turn};

/// Returns a node that has had time to elect itself.
fn leader() -> Result<(Raft, MemoryStorage, State)> {
    let (storage, mut state) = (MemoryStorage::new(), State::default());
    let mut raft = RawNode::new(&Config::new(1), storage.clone())?;
    raft.bootstrap([(1, "")])?;
    for _ in 0..20 {
        raft.tick()?;
        settle(&mut raft, &storage, &mut state)?;
    }
    Ok((raft, storage, state))
}

#[test]
fn a_command_takes_two_turns() -> Result<()> {
    let (mut raft, storage, mut state) = leader()?;
    raft.propose(vec![10])?;
    turn(&mut raft, &storage, &mut state)?;
    assert_eq!(state.to_string(), "commands []");
    turn(&mut raft, &storage, &mut state)?;
    assert_eq!(state.to_string(), "commands [10]");
    Ok(())
}

#[test]
fn a_crash() -> Result<()> {
    let (mut raft, storage, mut state) = leader()?;
    raft.propose(vec![10])?;
    settle(&mut raft, &storage, &mut state)?;
    println!("propose 40: {:?}", raft.propose(vec![40])?);

    println!("The node crashes.");
    let mut raft = RawNode::new(&Config::new(1), storage.clone())?;
    let mut state = State::default();
    settle(&mut raft, &storage, &mut state)?;
    assert_eq!(state.to_string(), "commands [10]");
    Ok(())
}
