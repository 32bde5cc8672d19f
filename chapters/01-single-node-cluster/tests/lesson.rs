//! The claims of chapter 01. `cargo exercise test 01` checks them on your own crate.

// The program is compiled against wrappers, which fail a check if it breaks a rule of the loop.
// The rules are in `tools/test/lesson/src`; "persist, then send", for example, in `cluster.rs`.
extern crate lesson as raft_kernel;

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;

use lesson::processes::Program;
use lesson::{Config, MemoryStorage, RawNode, Result, Role, Storage, claim, ensure};

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_ch01-small"));

/// Runs the program's `turn` for longer than an election takes.
fn run() -> Result<RawNode<MemoryStorage>> {
    let storage = MemoryStorage::new();
    let mut raft = RawNode::new(&Config::new(1), storage.clone())?;
    raft.bootstrap([(1, "")])?;
    for _ in 0..30 {
        raft.tick()?;
        if raft.has_ready() {
            program::turn(&mut raft, &storage)?;
        }
    }
    Ok(raft)
}

#[test]
fn a_turn_persists_then_applies_then_advances() {
    claim("01 The Ready loop", || {
        let role = run()?.role();
        ensure!(
            role == Role::Leader,
            "After 30 ticks, the node is still a {role}."
        );
        Ok(())
    });
}

#[test]
fn the_vote_and_the_entries_are_in_the_storage() {
    claim("01 The Ready loop", || {
        let storage = run()?.storage().clone();
        let (vote, last) = (storage.hard_state().vote, storage.last_index()?);
        ensure!(
            vote == Some(1),
            "The node has voted for itself, but has stored {vote:?}."
        );
        ensure!(
            last == 2,
            "The log should have two entries, but has {last}."
        );
        Ok(())
    });
}

#[test]
fn a_lone_node_elects_itself() {
    claim("01 Watch the election", || {
        PROGRAM.prints(&[], &["candidate", "vote: Some(1)", "leader", "commit: 2"])
    });
}
