//! The claims of sitting 14a. `cargo exercise test 14a` checks them on your own crate.
#![allow(clippy::duplicate_mod, reason = "see `shell`")]

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;
// This lets the program say `crate::` as well as `super::`.
#[allow(unused_imports, clippy::wildcard_imports)]
use program::*;
// That import leaves out the private modules.
#[allow(dead_code)]
#[path = "../src/shell.rs"]
mod shell;

// A call such as `service::…` leads to one of these files, which has its scenario.
#[path = "../../../tests/checks/console.rs"]
mod console;
#[path = "../../../../11-persistence-shutdown/tests/checks/data.rs"]
mod data;
#[path = "../../../../13-replicated-calculator/tests/checks/minority.rs"]
mod minority;
#[path = "../../../../13-replicated-calculator/tests/checks/service.rs"]
mod service;

use console::Shell;
use lesson::{claim, ensure};
use program::store::{Operation, Store, Txn};
use raft_node::StateMachine;
use raft_node::testing::SteppedCluster;
use service::{Data, same};

const PROGRAM: &str = env!("CARGO_BIN_EXE_ch14a-store");

fn put(key: &'static str) -> Txn {
    let (key, value) = (key.into(), "value".into());
    Txn {
        success: vec![Operation::Put { key, value }],
        ..Txn::default()
    }
}

#[test]
fn the_store_is_saved_by_name() {
    claim("14a A map on a node", || {
        same("`VERSION`", Store::VERSION, 2)
    });
}

#[test]
fn revisions_count_all_writes_and_survive_a_snapshot() {
    claim("14a Revisions", || {
        let mut nodes = SteppedCluster::<Store>::new(1)?;
        for key in ["a", "b", "a", "a"] {
            nodes.propose(1, &put(key))?;
            nodes.settle()?;
        }
        let mut store = nodes.snapshot(1)?;
        same(
            "After puts of a, b, a and a, the (create_revision, mod_revision, version) of a",
            store
                .get(b"a")
                .map(|it| (it.create_revision, it.mod_revision, it.version)),
            Some((2, 5, 3)),
        )?;
        same("The next revision", store.apply(put("b")).revision, 6)
    });
}

#[test]
fn a_transaction_needs_all_its_comparisons_and_has_one_revision() {
    claim("14a Transactions", || {
        let data = Data::new()?;
        let shell = &mut Shell::cluster(&data, 1)?[0];
        shell.refuses("put a 1 put b")?;
        shell.answers("put a 1", "ok, revision 2")?;
        shell.answers("put a 2", "ok, revision 3")?;
        for (a, b) in [(2, 0), (4, 0), (3, 3)] {
            let command = format!("if a revision {a} if b revision {b} put a 3");
            shell.answers(&command, "failed, revision 3")?;
        }
        shell.answers(
            "if a revision 3 if b revision 0 put a 3 put b 1 get b",
            "ok, revision 4; b = 1 (revision 4, version 1)",
        )
    });
}

#[test]
fn a_node_without_a_majority_refuses_to_read() {
    claim("14a A shell", || {
        let data = Data::new()?;
        tokio::runtime::Runtime::new()?.block_on(async {
            let node = minority::leader(&data, || put("a")).await?;
            let answer = shell::run(&node, "get a").await;
            ensure!(
                answer.is_err(),
                "`get a` answers from a state that may be stale."
            );
            node.stop().await;
            Ok(())
        })
    });
}
