//! Why a game ends early.

use std::io::{self, Write};
use std::process::ExitCode;

use toolkit::failure::Failure;
use toolkit::say;

use crate::ledger::Breach;

pub(crate) type Result<T> = std::result::Result<T, Stop>;

pub(crate) enum Stop {
    Broken(Breach),
    /// A crash or a hang breaks no promise, and neither does a slow machine.
    NoVerdict(Failure),
}

impl Stop {
    pub(crate) fn error(why: String) -> Self {
        Failure::Failed(why).into()
    }

    /// Prints the reason, and returns its exit code.
    pub(crate) fn report(&self) -> ExitCode {
        match self {
            Stop::Broken(breach) => {
                say!("\nA PROMISE WAS BROKEN.\n{breach}");
                ExitCode::FAILURE
            }
            Stop::NoVerdict(failure) => {
                // The terminal may be gone.
                let _ = writeln!(io::stderr(), "{failure}");
                match failure {
                    Failure::Failed(_) => ExitCode::from(3),
                    other => other.exit_code(),
                }
            }
        }
    }
}

impl From<Failure> for Stop {
    fn from(failure: Failure) -> Self {
        Stop::NoVerdict(failure)
    }
}

impl From<testbed::Error> for Stop {
    fn from(error: testbed::Error) -> Self {
        Stop::error(error.to_string())
    }
}

impl From<io::Error> for Stop {
    fn from(error: io::Error) -> Self {
        if error.kind() == io::ErrorKind::BrokenPipe || toolkit::process::was_interrupted() {
            return Failure::Stopped.into();
        }
        Stop::error(format!("cannot show the game: {error}"))
    }
}
