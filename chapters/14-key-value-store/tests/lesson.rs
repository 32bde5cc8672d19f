//! The claims of chapter 14. `cargo exercise test 14b` checks them on your own crate.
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
#[path = "checks/console.rs"]
mod console;
#[path = "../../11-persistence-shutdown/tests/checks/data.rs"]
mod data;
#[path = "../../13-replicated-calculator/tests/checks/minority.rs"]
mod minority;
#[path = "checks/store.rs"]
mod rules;
#[path = "../../13-replicated-calculator/tests/checks/service.rs"]
mod service;
#[path = "checks/sitting.rs"]
mod sitting;

use console::Shell;
use lesson::{claim, ensure};
use service::Data;

const PROGRAM: &str = env!("CARGO_BIN_EXE_small-store");

#[test]
fn only_a_change_creates_a_revision() {
    rules::revisions();
}

#[test]
fn a_range_has_exactly_its_keys() {
    rules::ranges();
}

#[test]
fn a_key_keeps_its_past_even_if_it_is_deleted() {
    rules::history();
}

#[test]
fn a_transaction_needs_all_its_comparisons_and_has_one_revision() {
    rules::transactions();
}

#[test]
fn a_snapshot_has_the_whole_history() {
    rules::snapshots();
}

#[test]
fn the_shell_runs_each_command_and_a_mistake_changes_nothing() {
    claim("14b Reading the past", || {
        let data = Data::new()?;
        let shell = &mut Shell::cluster(&data, 1)?[0];
        for mistake in ["get a at 2", "put a 1 put b", "put a 1 else put a 2"] {
            shell.refuses(mistake)?;
        }
        let (a, ab) = (
            "a = 1 (revision 2, version 1)",
            "ab = 2 (revision 2, version 1)",
        );
        shell.answers("put a 1 put ab 2", "ok, revision 2")?;
        shell.answers("get a", a)?;
        shell.answers("del a*", "ok, revision 3")?;
        shell.answers("get a*", "")?;
        shell.answers("get a* at 2", &format!("{a}; {ab}"))?;
        shell.answers("history a", &format!("{a}; a deleted (revision 3)"))
    });
}

#[test]
fn a_node_without_a_majority_refuses_to_read() {
    claim("14a A shell", || {
        let data = Data::new()?;
        tokio::runtime::Runtime::new()?.block_on(async {
            let node = minority::leader(&data, || rules::put(b"a")).await?;
            for command in ["get a", "history a"] {
                let answer = shell::run(&node, command).await;
                ensure!(
                    answer.is_err(),
                    "`{command}` answers from a state that may be stale."
                );
            }
            node.stop().await;
            Ok(())
        })
    });
}
