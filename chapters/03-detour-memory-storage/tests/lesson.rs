//! The claims of chapter 03. `cargo exercise test 03` checks them on your own crate.

// The program is compiled against wrappers, which fail a check if it breaks a rule of the loop.
// The rules are in `tools/test/lesson/src`; "persist, then send", for example, in `cluster.rs`.
extern crate lesson as raft_kernel;

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;

use lesson::processes::Program;
use lesson::{Config, MemoryStorage, RawNode, Result, claim, ensure};
use program::state::State;

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_ch03-small"));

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
fn the_node_of_chapter_02_still_works() {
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
        PROGRAM.prints(&[], &["no leader", "[10, 20, 30]"])
    });
}
