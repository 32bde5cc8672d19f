//! The claims of chapter 04. `cargo exercise test 04` checks them on your own crate.

// The program is compiled against wrappers, which fail a check if it breaks a rule of the loop.
// The rules are in `tools/test/lesson/src`; "persist, then send", for example, in `cluster.rs`.
extern crate lesson as raft_kernel;

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;

use lesson::processes::Program;
use lesson::{Result, Role, Storage, claim, ensure};
use program::node::Node;

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_ch04-small"));

fn leader() -> Result<Node> {
    let mut node = Node::new(3)?;
    node.bootstrap(&[3])?;
    for _ in 0..30 {
        node.tick()?;
        node.settle()?;
    }
    let role = node.raft().role();
    ensure!(
        role == Role::Leader,
        "After 30 ticks, a lone voter is still a {role}."
    );
    Ok(node)
}

#[test]
fn the_engine_reads_the_storage_that_the_loop_writes() {
    claim("04 Make it fail", || {
        let last = leader()?.raft().storage().last_index()?;
        ensure!(
            last == 2,
            "The engine should see two entries in its storage, but sees {last}."
        );
        Ok(())
    });
}

#[test]
fn a_node_applies_its_commands_when_it_settles() {
    claim("04 A node", || {
        let mut node = leader()?;
        for number in [3, 1, 2] {
            node.propose(&[number])?;
        }
        node.settle()?;
        let state = node.state().to_string();
        ensure!(
            state.contains("[3, 1, 2]"),
            "The state should show the proposed commands, `[3, 1, 2]`, but shows `{state}`."
        );
        node.propose(&[1, 2])?;
        ensure!(
            node.settle().is_err(),
            "The node carries on after a command that it cannot apply."
        );
        Ok(())
    });
}

#[test]
fn the_program_behaves_as_before() {
    claim("04 Run it", || {
        PROGRAM.prints(&[], &["no leader", "[10, 20, 30]"])
    });
}
