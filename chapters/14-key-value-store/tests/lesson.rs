//! The claims of chapter 14. `cargo exercise test 14` checks them on your own crate.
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
#[path = "../../11-persistence-shutdown/tests/checks/data.rs"]
mod data;
#[path = "../../13-replicated-calculator/tests/checks/minority.rs"]
mod minority;
#[path = "checks/store.rs"]
mod rules;
#[path = "../../13-replicated-calculator/tests/checks/service.rs"]
mod service;

use harness::Console;
use harness::poll::blocking::until;
use lesson::{Result, claim, ensure};
use service::{Data, address, same};

/// A running node. Dropping it is `kill -9`.
struct Shell(Console);

impl Shell {
    fn spawn(data: &Data, id: u8, join: Option<&str>) -> Shell {
        let command = data.node(env!("CARGO_BIN_EXE_small-store"), id, join);
        Shell(Console::start(command))
    }

    fn cluster(data: &Data, size: u8) -> Result<Vec<Shell>> {
        let (mut shells, mut first) = (Vec::new(), None);
        for id in 1..=size {
            let mut shell = Shell::spawn(data, id, first.as_deref());
            first.get_or_insert(address(&mut shell.0)?);
            shells.push(shell);
        }
        Ok(shells)
    }

    /// Types a command, and returns its whole answer, with single spaces.
    fn ask(&mut self, command: &str) -> String {
        // An answer can have any number of lines, so the error for a second command marks its end.
        self.0.type_line(&format!("{command}\nget a at x"));
        let lines = std::iter::from_fn(|| self.0.next_line());
        let lines: Vec<_> = lines
            .take_while(|it| !it.contains("invalid digit"))
            .collect();
        lines.join("; ").replace("  ", " ")
    }

    fn answers(&mut self, command: &str, expected: &str) -> Result {
        same(
            &format!("The answer to `{command}`"),
            self.ask(command),
            expected,
        )
    }

    fn refuses(&mut self, command: &str) -> Result {
        let answer = self.ask(command);
        ensure!(
            answer.starts_with("error"),
            "`{command}` should print an error, not {answer:?}."
        );
        Ok(())
    }
}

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
    claim("14 A shell", || {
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
fn of_two_clients_that_compare_the_same_revision_only_one_writes() {
    claim("14 Transactions", || {
        let data = Data::new()?;
        let mut shells = Shell::cluster(&data, 2)?;
        let command = "if a revision 0 if n revision 0 put n 1 else get n";
        shells[0].answers(command, "ok, revision 2")?;
        shells[1].answers(command, "failed, revision 2; n = 1 (revision 2, version 1)")
    });
}

#[test]
fn acknowledged_writes_survive_when_nodes_are_killed() {
    claim("14 Three nodes", || {
        let data = Data::new()?;
        let mut shells = Shell::cluster(&data, 3)?;
        shells.remove(0).answers("put a 1", "ok, revision 2")?;
        until("a new leader", || {
            (!shells[0].ask("get a").starts_with("error")).then_some(())
        });
        shells[0].answers("put a 2", "ok, revision 3")?;
        shells.clear();
        // Node 1 has missed the second write.
        for shell in &mut [1, 3].map(|id| Shell::spawn(&data, id, None)) {
            address(&mut shell.0)?;
            shell.answers("get a", "a = 2 (revision 3, version 2)")?;
        }
        Ok(())
    });
}

#[test]
fn a_node_without_a_majority_refuses_to_read() {
    claim("14 A shell", || {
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
