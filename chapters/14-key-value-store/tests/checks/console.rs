//! Types into the shell of `PROGRAM`. The tests here apply to both sittings.

use harness::Console;
use harness::poll::blocking::until;
use lesson::{Result, claim, ensure};

use crate::PROGRAM;
use crate::service::{Data, address, same};

/// A running node. Dropping it is `kill -9`.
pub(crate) struct Shell(Console);

impl Shell {
    fn spawn(data: &Data, id: u8, join: Option<&str>) -> Shell {
        let command = data.node(PROGRAM, id, join);
        Shell(Console::start(command))
    }

    pub(crate) fn cluster(data: &Data, size: u8) -> Result<Vec<Shell>> {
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
        self.0.type_line(&format!("{command}\nif a revision x"));
        let lines = std::iter::from_fn(|| self.0.next_line());
        let lines: Vec<_> = lines
            .take_while(|it| !it.contains("invalid digit"))
            .collect();
        lines.join("; ").replace("  ", " ")
    }

    pub(crate) fn answers(&mut self, command: &str, expected: &str) -> Result {
        same(
            &format!("The answer to `{command}`"),
            self.ask(command),
            expected,
        )
    }

    pub(crate) fn refuses(&mut self, command: &str) -> Result {
        let answer = self.ask(command);
        ensure!(
            answer.starts_with("error"),
            "`{command}` should print an error, not {answer:?}."
        );
        Ok(())
    }
}

#[test]
fn of_two_clients_that_compare_the_same_revision_only_one_writes() {
    claim("14a Transactions", || {
        let data = Data::new()?;
        let mut shells = Shell::cluster(&data, 2)?;
        let command = "if a revision 0 if n revision 0 put n 1 else get n";
        shells[0].answers(command, "ok, revision 2")?;
        shells[1].answers(command, "failed, revision 2; n = 1 (revision 2, version 1)")
    });
}

#[test]
fn acknowledged_writes_survive_when_nodes_are_killed() {
    claim("14a Three nodes", || {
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
