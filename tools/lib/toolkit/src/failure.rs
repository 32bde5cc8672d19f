//! Why a command fails, and its exit code.

use std::fmt;
use std::io;
use std::path::Path;
use std::process::ExitCode;

/// Why a command failed.
#[derive(Debug, PartialEq, Eq)]
pub enum Failure {
    /// The command line is wrong.
    Usage(String),
    /// The command could not do its work.
    Failed(String),
    /// The command ran and has already reported its failure.
    Reported,
    /// The user pressed Ctrl-C.
    Stopped,
}

impl Failure {
    /// A failed file operation. `what` is the verb in the message, such as "read".
    pub fn file(what: &str, path: &Path, error: &io::Error) -> Self {
        Failure::Failed(format!("cannot {what} {}: {error}", path.display()))
    }

    /// Returns 2 for an invalid command line, 130 after Ctrl-C, otherwise 1.
    pub fn exit_code(&self) -> ExitCode {
        match self {
            Failure::Failed(_) | Failure::Reported => ExitCode::FAILURE,
            Failure::Usage(_) => ExitCode::from(2),
            // A shell reports this exit code if Ctrl-C has interrupted a program.
            Failure::Stopped => ExitCode::from(130),
        }
    }

    /// The message to print, or `None` if the command has already printed the failure.
    pub fn words(&self) -> Option<String> {
        (*self != Failure::Reported).then(|| self.to_string())
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Usage(why) => write!(f, "error: {why}\nFor usage, try --help."),
            Failure::Failed(why) => write!(f, "error: {why}"),
            Failure::Reported => f.write_str("failed; see the output above"),
            Failure::Stopped => f.write_str("stopped"),
        }
    }
}

impl std::error::Error for Failure {}
