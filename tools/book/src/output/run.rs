//! Runs a command and captures its output.
//!
//! The program runs in the root of the workspace, without a terminal and without colours, so that
//! its output is the same everywhere. Only colour codes and trailing white space are removed from
//! the output.

use std::collections::HashMap;
use std::fmt;
use std::io::{self, Read};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{LazyLock, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use regex::Regex;
use toolkit::process;

use super::command::CargoCommand;
use crate::finding::Problem;
use crate::workspace::Workspace;

/// The maximum size of the output. No page shows more than this.
const MAX_BYTES: u64 = 1 << 20;
/// How often to check whether a program has exited. Waiting for the end of the output is not
/// enough: a program can keep running after it has closed its output.
const POLL: Duration = Duration::from_millis(10);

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
    /// Standard error, if it is not merged into `lines`.
    pub(crate) log: String,
}

/// Runs each distinct command once.
pub(crate) struct Runner<'a> {
    workspace: &'a Workspace,
    time_limit: Duration,
    done: HashMap<(CargoCommand, bool), Result<Printed, Problem>>,
}

impl<'a> Runner<'a> {
    pub(crate) fn new(workspace: &'a Workspace, time_limit: Duration) -> Self {
        Self {
            workspace,
            time_limit,
            done: HashMap::new(),
        }
    }

    pub(crate) fn run(&mut self, command: &CargoCommand, stderr: bool) -> Result<Printed, Problem> {
        let key = (command.clone(), stderr);
        if let Some(result) = self.done.get(&key) {
            return result.clone();
        }
        let result = self.build_and_run(command, stderr);
        self.done.insert(key, result.clone());
        result
    }

    fn build_and_run(&self, command: &CargoCommand, stderr: bool) -> Result<Printed, Problem> {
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
        self.run_to_end(self.cargo(&arguments), stderr)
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

    fn run_to_end(&self, mut command: Command, merge: bool) -> Result<Printed, Problem> {
        let (reader, writer) = io::pipe().map_err(cannot_run)?;
        let log_reader = if merge {
            command.stderr(writer.try_clone().map_err(cannot_run)?);
            None
        } else {
            let (log_reader, log_writer) = io::pipe().map_err(cannot_run)?;
            command.stderr(log_writer);
            Some(log_reader)
        };
        command.stdout(writer);
        let deadline = Instant::now() + self.time_limit;
        let mut child = RunningChild::start(&mut command).map_err(cannot_run)?;
        // The command holds the write ends of the pipes. Drop it, or the readers wait forever.
        drop(command);
        let output = read_in_background(reader);
        let log = log_reader.map(read_in_background);

        let output = self.receive(&output, deadline, &mut child)?;
        let log = match log {
            Some(log) => self.receive(&log, deadline, &mut child)?,
            None => String::new(),
        };
        let status = self.wait(deadline, &mut child)?;
        Ok(Printed {
            lines: clean(&output),
            ending: status.code().map_or(Ending::Killed, Ending::Exit),
            log,
        })
    }

    fn receive(
        &self,
        from: &mpsc::Receiver<io::Result<Vec<u8>>>,
        deadline: Instant,
        child: &mut RunningChild,
    ) -> Result<String, Problem> {
        let left = deadline.saturating_duration_since(Instant::now());
        let bytes = match from.recv_timeout(left) {
            Ok(read) => read.map_err(cannot_run)?,
            Err(RecvTimeoutError::Timeout) => return Err(self.too_slow(child)),
            Err(RecvTimeoutError::Disconnected) => {
                return Err(cannot_run(io::Error::other("its output was lost")));
            }
        };
        if bytes.len() as u64 >= MAX_BYTES {
            child.kill();
            return Err(Problem::new(
                format!("the program prints more than {MAX_BYTES} bytes"),
                "show a run that prints less",
            ));
        }
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }

    fn wait(&self, deadline: Instant, child: &mut RunningChild) -> Result<ExitStatus, Problem> {
        loop {
            if let Some(status) = child.child.try_wait().map_err(cannot_run)? {
                return Ok(status);
            }
            if Instant::now() >= deadline {
                return Err(self.too_slow(child));
            }
            thread::sleep(POLL);
        }
    }

    fn too_slow(&self, child: &mut RunningChild) -> Problem {
        child.kill();
        Problem::new(
            format!(
                "the program did not finish within {} seconds",
                self.time_limit.as_secs()
            ),
            "show a run that ends by itself",
        )
    }
}

/// The process group of the running program.
static RUNNING: Mutex<Option<u32>> = Mutex::new(None);

/// A program in its own process group. `cargo test` starts other programs, and killing the group
/// stops those programs too.
struct RunningChild {
    child: Child,
}

impl RunningChild {
    fn start(command: &mut Command) -> io::Result<Self> {
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(command, 0);
        let child = command.spawn()?;
        *RUNNING.lock().unwrap_or_else(PoisonError::into_inner) = Some(child.id());
        Ok(Self { child })
    }

    fn kill(&mut self) {
        kill_group(self.child.id());
        // This fails if the program has already exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Drop for RunningChild {
    fn drop(&mut self) {
        *RUNNING.lock().unwrap_or_else(PoisonError::into_inner) = None;
    }
}

#[cfg(unix)]
fn kill_group(leader: u32) {
    use rustix::process::{Pid, Signal, kill_process_group};
    if let Some(pid) = i32::try_from(leader).ok().and_then(Pid::from_raw) {
        // This fails if the group has already exited.
        let _ = kill_process_group(pid, Signal::KILL);
    }
}

#[cfg(not(unix))]
fn kill_group(_leader: u32) {}

/// On Ctrl-C, stops the running program and this tool. The program has its own process group, so it
/// does not receive the terminal's signal.
pub(crate) fn stop_on_interrupt() -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_io()
        .build()?;
    thread::spawn(move || {
        if runtime.block_on(tokio::signal::ctrl_c()).is_ok() {
            let running = *RUNNING.lock().unwrap_or_else(PoisonError::into_inner);
            if let Some(leader) = running {
                kill_group(leader);
            }
            std::process::exit(130);
        }
    });
    Ok(())
}

fn read_in_background(reader: impl Read + Send + 'static) -> mpsc::Receiver<io::Result<Vec<u8>>> {
    let (send, receive) = mpsc::channel();
    thread::spawn(move || {
        let mut bytes = Vec::new();
        let read = reader.take(MAX_BYTES).read_to_end(&mut bytes);
        // The receiver is gone if the time limit was reached.
        let _ = send.send(read.map(|_| bytes));
    });
    receive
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

#[allow(clippy::needless_pass_by_value)] // `map_err` needs this signature
fn cannot_run(error: io::Error) -> Problem {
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
