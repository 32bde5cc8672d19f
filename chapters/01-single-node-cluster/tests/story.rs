//! A node elects itself, but only if the loop does its work.
//! Watch one story with `cargo test -q --test story NAME -- --nocapture`.

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;

use program::{Result, turn};
use raft_kernel::{Config, MemoryStorage, RawNode, Role};

/// Founds a cluster of one, and lets time pass until its node has something to do.
fn after_a_timeout() -> Result<(RawNode<MemoryStorage>, MemoryStorage)> {
    let storage = MemoryStorage::new();
    let config = Config {
        pre_vote: false,
        ..Config::new(1)
    };
    let mut raft = RawNode::new(&config, storage.clone())?;
    raft.bootstrap([(1, "")])?;
    turn(&mut raft, &storage)?;
    assert_eq!(raft.role(), Role::Follower);

    // The election timeout is at most 19 ticks.
    for _ in 0..19 {
        if !raft.has_ready() {
            raft.tick()?;
        }
    }
    println!("Node 1 has timed out, and is a {}.", raft.role());
    Ok((raft, storage))
}

#[test]
fn a_vote_counts_once_it_is_stored() -> Result<()> {
    let (mut raft, storage) = after_a_timeout()?;
    assert_eq!(raft.role(), Role::Candidate);
    assert_eq!(storage.hard_state().vote, None);

    turn(&mut raft, &storage)?;
    println!("After one turn, it is a {}.", raft.role());
    assert_eq!(storage.hard_state().vote, Some(1));
    assert_eq!(raft.role(), Role::Leader);
    Ok(())
}

#[test]
fn time_alone_wins_no_election() -> Result<()> {
    let (mut raft, _) = after_a_timeout()?;
    for _ in 0..100 {
        raft.tick()?;
    }
    println!("After 100 ticks without a turn, it is a {}.", raft.role());
    assert_eq!(raft.role(), Role::Candidate);
    Ok(())
}
