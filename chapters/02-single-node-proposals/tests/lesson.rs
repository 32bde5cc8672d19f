//! The claims of chapter 02. `cargo exercise test 02` checks them on your own crate.

// The program is compiled against wrappers, which fail a check if it breaks a rule of the loop.
// The rules are in `tools/test/lesson/src`; "persist, then send", for example, in `cluster.rs`.
extern crate lesson as raft_kernel;

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;

use lesson::processes::Program;
use lesson::{Config, MemoryStorage, RawNode, Result, claim, ensure};
use program::state::State;

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_ch02-small"));

/// Elects a node, and proposes these commands. Returns its engine and its state, before it settles.
fn propose(commands: &[&[u8]]) -> Result<(RawNode<MemoryStorage>, MemoryStorage, State)> {
    let (storage, mut state) = (MemoryStorage::new(), State::default());
    let mut raft = RawNode::new(&Config::new(1), storage.clone())?;
    raft.bootstrap([(1, "")])?;
    for _ in 0..30 {
        raft.tick()?;
        program::settle(&mut raft, &storage, &mut state)?;
    }
    for command in commands {
        raft.propose(command.to_vec())?;
    }
    Ok((raft, storage, state))
}

#[test]
fn commands_are_applied_in_order_once_they_are_committed() {
    claim("02 Apply", || {
        let (mut raft, storage, mut state) = propose(&[&[3], &[1], &[3]])?;
        program::turn(&mut raft, &storage, &mut state)?;
        ensure!(
            state.to_string().contains("[]"),
            "Before anything is committed, the state should show `[]`, but shows `{state}`."
        );
        raft.propose(vec![2])?;
        program::settle(&mut raft, &storage, &mut state)?;
        ensure!(
            state.to_string().contains("[3, 1, 3, 2]"),
            "The state should show the proposed commands, `[3, 1, 3, 2]`, but shows `{state}`."
        );
        Ok(())
    });
}

#[test]
fn a_command_that_cannot_be_applied_stops_the_node() {
    claim("02 Apply", || {
        let (mut raft, storage, mut state) = propose(&[&[1, 2]])?;
        let result = program::settle(&mut raft, &storage, &mut state);
        ensure!(
            result.is_err(),
            "The node carries on after a command of two bytes, with {state}."
        );
        Ok(())
    });
}

#[test]
fn only_a_leader_accepts_proposals() {
    claim("02 Propose", || {
        PROGRAM.prints(&[], &["no leader", "[10, 20, 30]"])
    });
}
