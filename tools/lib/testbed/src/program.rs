//! Starts the reader's program, as a node or as a client.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use harness::Process;
use tempfile::TempDir;
use toolkit::failure::Failure;

use crate::Error;
use crate::group::{Group, exclusively, set_paused};

/// The most bytes that are read from each output of a client.
const MAX_OUTPUT: u64 = 64 << 10;

/// An executable, and the folder in which it runs. Dropping it ends all its processes, and deletes
/// the folder.
pub struct Program {
    group: Group,
    executable: PathBuf,
    folder: TempDir,
}

impl Program {
    /// Creates a new folder in `parent`, with a copy of `executable`, so that compiling the crate
    /// again does not change a cluster that is running.
    pub fn new(executable: &Path, parent: &Path) -> Result<Self, Failure> {
        let group = Group::new().map_err(|error| Failure::Failed(error.to_string()))?;
        let folder = fs::create_dir_all(parent)
            .and_then(|()| TempDir::with_prefix_in("cluster-", parent))
            .map_err(|error| Failure::file("create a folder in", parent, &error))?;
        let copy = folder.path().join("program");
        exclusively(|| fs::copy(executable, &copy))
            .map_err(|error| Failure::file("copy", executable, &error))?;
        Ok(Self {
            group,
            executable: copy,
            folder,
        })
    }

    /// The folder with the nodes' directories and output.
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Ends all processes, but keeps what they have written. Returns its folder.
    pub fn keep(self) -> PathBuf {
        // It is by far the largest file, and can be built again.
        let _ = fs::remove_file(&self.executable);
        self.folder.keep()
    }

    /// Starts a client. `arguments` are separated by spaces.
    pub fn call(&self, arguments: &str) -> Result<Call, Error> {
        Ok(Call {
            process: self.start(arguments, Stdio::piped(), Stdio::piped())?,
            arguments: arguments.to_owned(),
            started: Instant::now(),
        })
    }

    pub(crate) fn serve(&self, arguments: &str, output: &File) -> Result<Process, Error> {
        let output = || output.try_clone().map(Stdio::from);
        self.start(arguments, output()?, output()?)
    }

    fn start(&self, arguments: &str, stdout: Stdio, stderr: Stdio) -> Result<Process, Error> {
        let mut command = Command::new(&self.executable);
        command.args(arguments.split(' ')).current_dir(&self.folder);
        // A backtrace would push the panic's message out of the lines that we quote.
        command.env("RUST_BACKTRACE", "0");
        let started = self.group.start(command.stdout(stdout).stderr(stderr));
        Ok(started?)
    }
}

/// What a client has reported.
#[derive(Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Outcome {
    /// Exit code 0, with this output.
    Done(String),
    /// Exit code 1: the request had no effect. This is the standard error.
    Failed(String),
    /// Exit code 3: the request may or may not take effect.
    Unknown,
}

/// A client's process, which is killed on drop.
pub struct Call {
    process: Process,
    arguments: String,
    started: Instant,
}

impl Call {
    /// The time since the client was started.
    pub fn age(&self) -> Duration {
        self.started.elapsed()
    }

    /// Sends SIGSTOP or SIGCONT. A paused client is killed on drop like any other.
    pub fn set_paused(&mut self, paused: bool) {
        // Once a process has been reaped, its id may belong to another.
        if matches!(self.process.try_wait(), Ok(None)) {
            set_paused(&self.process, paused);
        }
    }

    /// Returns `None` while the client runs. An exit code that is no [`Outcome`] is an error.
    pub fn poll(&mut self) -> Result<Option<Outcome>, Error> {
        let Some(exit) = self.process.try_wait()? else {
            return Ok(None);
        };
        let stdout = read(self.process.stdout.take())?;
        let stderr = read(self.process.stderr.take())?;
        match exit.code() {
            Some(0) => Ok(Some(Outcome::Done(stdout))),
            Some(1) => Ok(Some(Outcome::Failed(stderr))),
            Some(3) => Ok(Some(Outcome::Unknown)),
            _ => Err(crashed(&format!("`{}`", self.arguments), exit, &stderr)),
        }
    }
}

fn read(pipe: Option<impl Read>) -> Result<String, Error> {
    let mut bytes = Vec::new();
    if let Some(pipe) = pipe {
        pipe.take(MAX_OUTPUT).read_to_end(&mut bytes)?;
    }
    Ok(printable(&bytes))
}

/// Decodes output, without the characters that would control our terminal.
pub(crate) fn printable(bytes: &[u8]) -> String {
    let text = String::from_utf8_lossy(bytes);
    (text.trim()).replace(|it: char| it.is_control() && it != '\n', " ")
}

/// Quotes the end of a program's output.
pub(crate) fn last_words(output: &str) -> String {
    let lines = output.lines().rev().take(6);
    let mut lines: Vec<String> = lines.map(|line| format!("\n    {line:.300}")).collect();
    if lines.is_empty() {
        return "It printed nothing.".into();
    }
    lines.reverse();
    format!("Its last lines:\n{}", lines.concat())
}

/// Shortens the text of an [`Outcome::Failed`] to its last line.
pub fn reason(stderr: &str) -> &str {
    let line = stderr.lines().last().unwrap_or_default();
    line.trim_start_matches("error: ")
}

pub(crate) fn crashed(who: &str, exit: ExitStatus, output: &str) -> Error {
    let why = format!("{who} ended unexpectedly ({exit}).\n{}", last_words(output));
    // SIGKILL comes from outside, as when the machine runs out of memory.
    #[cfg(unix)]
    if std::os::unix::process::ExitStatusExt::signal(&exit) == Some(9) {
        return Error::Machine(why);
    }
    Error::Program(why)
}
