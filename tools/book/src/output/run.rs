//! Runs a command and captures its output.
//!
//! The program runs in the root of the workspace, without a terminal and without colours, so that
//! its output is the same everywhere. Only colour codes and trailing white space are removed from
//! the output.

use std::collections::HashMap;
use std::fmt;
use std::process::{Command, Stdio};
use std::sync::LazyLock;
use std::time::Duration;

use regex::Regex;
use toolkit::failure::Failure;
use toolkit::process::{self, Patience};

use super::command::CargoCommand;
use crate::finding::Problem;
use crate::workspace::Workspace;

/// The maximum size of the output. No page shows more than this.
const MAX_BYTES: usize = 1 << 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ending {
    Exit(i32),
    /// Killed by a signal.
    Killed,
}

impl fmt::Display for Ending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Exit(code) => write!(f, "ended with exit code {code}"),
            Self::Killed => write!(f, "was killed by a signal"),
        }
    }
}

/// The output of a command, and how it ended.
#[derive(Debug, Clone)]
pub(crate) struct Printed {
    pub(crate) lines: Vec<String>,
    pub(crate) ending: Ending,
    /// Standard error.
    pub(crate) log: String,
}

/// Runs each distinct command once.
pub(crate) struct Runner<'a> {
    workspace: &'a Workspace,
    time_limit: Duration,
    done: HashMap<CargoCommand, Result<Printed, Problem>>,
}

impl<'a> Runner<'a> {
    pub(crate) fn new(workspace: &'a Workspace, time_limit: Duration) -> Self {
        Self {
            workspace,
            time_limit,
            done: HashMap::new(),
        }
    }

    pub(crate) fn run(&mut self, command: &CargoCommand) -> Result<Printed, Problem> {
        if let Some(result) = self.done.get(command) {
            return result.clone();
        }
        let result = self.build_and_run(command);
        self.done.insert(command.clone(), result.clone());
        result
    }

    fn build_and_run(&self, command: &CargoCommand) -> Result<Printed, Problem> {
        let arguments = command.run_arguments();
        eprintln!(
            "running cargo {}",
            shlex::try_join(arguments.iter().map(String::as_str)).unwrap_or_default()
        );
        let build = self.cargo(&command.build_arguments()).output();
        let build = build.map_err(cannot_run)?;
        if !build.status.success() {
            let log = String::from_utf8_lossy(&build.stderr);
            return Err(Problem::new(
                format!("the program does not compile{}", last_lines(&log)),
                "fix the program",
            ));
        }
        self.run_to_end(self.cargo(&arguments))
    }

    fn cargo(&self, arguments: &[String]) -> Command {
        let mut command = process::cargo();
        command
            .args(arguments)
            .current_dir(&self.workspace.root)
            .stdin(Stdio::null())
            .env("TERM", "dumb")
            .env("NO_COLOR", "1")
            .env("CARGO_TERM_COLOR", "never")
            .env("RUST_BACKTRACE", "0")
            // Run one test at a time, so that the results are always printed in the order of the
            // tests' names.
            .env("RUST_TEST_THREADS", "1");
        for (name, _) in std::env::vars_os() {
            if describes_this_tool(&name.to_string_lossy()) {
                command.env_remove(name);
            }
        }
        command
    }

    fn run_to_end(&self, mut command: Command) -> Result<Printed, Problem> {
        let patience = Patience {
            limit: Some(self.time_limit),
            remark: None,
        };
        let ended = process::run(&mut command, patience).map_err(|failure| match failure {
            Failure::Stopped => std::process::exit(130),
            failure => cannot_run(failure),
        })?;
        if ended.stdout.len().max(ended.stderr.len()) >= MAX_BYTES {
            return Err(Problem::new(
                format!("the program prints more than {MAX_BYTES} bytes"),
                "show a run that prints less",
            ));
        }
        let Some(status) = ended.status else {
            let seconds = self.time_limit.as_secs();
            return Err(Problem::new(
                format!("the program did not finish within {seconds} seconds"),
                "show a run that ends by itself",
            ));
        };
        Ok(Printed {
            lines: clean(&ended.stdout),
            ending: status.code().map_or(Ending::Killed, Ending::Exit),
            log: ended.stderr,
        })
    }
}

/// Whether this is an environment variable that cargo sets to describe this tool, such as
/// `CARGO_PKG_NAME`. The programs that this tool runs must not inherit these variables.
pub(crate) fn describes_this_tool(name: &str) -> bool {
    [
        "CARGO_PKG_",
        "CARGO_MANIFEST_",
        "CARGO_BIN_",
        "CARGO_CRATE_",
    ]
    .iter()
    .any(|prefix| name.starts_with(prefix))
}

/// Splits output into lines, without colours and trailing white space.
pub(crate) fn clean(output: &str) -> Vec<String> {
    static COLOUR: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"\x1b\[[0-9;?]*[A-Za-z]").expect("a constant pattern"));
    let plain = COLOUR.replace_all(output, "");
    plain
        .trim_end()
        .lines()
        .map(|line| line.trim_end().to_string())
        .collect()
}

/// The last lines of a log, formatted for an error message.
pub(crate) fn last_lines(log: &str) -> String {
    const SHOWN: usize = 12;
    let lines = clean(log);
    let from = lines.len().saturating_sub(SHOWN);
    lines[from..].iter().fold(String::new(), |mut text, line| {
        text.push('\n');
        text.push_str(line);
        text
    })
}

fn cannot_run(error: impl fmt::Display) -> Problem {
    Problem::new(
        format!("the command cannot be run: {error}"),
        "make sure that cargo is installed",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_colours_and_trailing_spaces_are_removed() {
        assert_eq!(
            clean("\n  \x1b[1;32mok\x1b[0m  \n\nend\t\n\n"),
            ["", "  ok", "", "end"]
        );
    }
}
