//! Starts the reader's program, as a node or as a client.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use harness::Process;
use tempfile::TempDir;
use toolkit::failure::Failure;

use crate::group::Group;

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
        let group = Group::new().map_err(failed)?;
        let folder = fs::create_dir_all(parent)
            .and_then(|()| TempDir::with_prefix_in("cluster-", parent))
            .map_err(|error| Failure::file("create a folder in", parent, &error))?;
        let copy = folder.path().join("program");
        fs::copy(executable, &copy).map_err(|error| Failure::file("copy", executable, &error))?;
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
    pub fn call(&self, arguments: &str) -> Result<Call, Failure> {
        Ok(Call {
            process: self.start(arguments, Stdio::piped(), Stdio::piped())?,
            arguments: arguments.to_owned(),
            started: Instant::now(),
        })
    }

    pub(crate) fn serve(&self, arguments: &str, output: &File) -> Result<Process, Failure> {
        let output = || output.try_clone().map(Stdio::from).map_err(failed);
        self.start(arguments, output()?, output()?)
    }

    fn start(&self, arguments: &str, stdout: Stdio, stderr: Stdio) -> Result<Process, Failure> {
        let mut command = Command::new(&self.executable);
        command.args(arguments.split(' ')).current_dir(&self.folder);
        // A backtrace would push the panic's message out of the lines that we quote.
        command.env("RUST_BACKTRACE", "0");
        let started = self.group.start(command.stdout(stdout).stderr(stderr));
        started.map_err(failed)
    }
}

/// What a client has reported.
#[derive(Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Outcome {
    /// Exit code 0, with this output.
    Done(String),
    /// Exit code 1: the request had no effect, for this reason.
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

    /// Returns `None` while the client runs. An exit code that is no [`Outcome`] is an error.
    pub fn poll(&mut self) -> Result<Option<Outcome>, Failure> {
        let Some(exit) = self.process.try_wait().map_err(failed)? else {
            return Ok(None);
        };
        let stdout = read(self.process.stdout.take())?;
        let stderr = read(self.process.stderr.take())?;
        match exit.code() {
            Some(0) => Ok(Some(Outcome::Done(stdout))),
            Some(1) => {
                let reason = stderr.lines().last().unwrap_or_default();
                let reason = reason.trim_start_matches("error: ");
                Ok(Some(Outcome::Failed(reason.to_owned())))
            }
            Some(3) => Ok(Some(Outcome::Unknown)),
            _ => Err(Failure::Failed(format!(
                "your program ended unexpectedly ({exit}), when run with `{}`. {}",
                self.arguments,
                last_words(&stderr)
            ))),
        }
    }
}

fn read(pipe: Option<impl Read>) -> Result<String, Failure> {
    let mut bytes = Vec::new();
    if let Some(pipe) = pipe {
        let read = pipe.take(MAX_OUTPUT).read_to_end(&mut bytes);
        read.map_err(failed)?;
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

#[expect(clippy::needless_pass_by_value, reason = "for `map_err`")]
pub(crate) fn failed(error: io::Error) -> Failure {
    Failure::Failed(error.to_string())
}
