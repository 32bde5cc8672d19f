//! Whose fault a failure is.

use std::{fmt, io};

/// Why a cluster or a client cannot go on.
#[derive(Debug)]
#[non_exhaustive]
pub enum Error {
    /// The reader's program has exited, or has printed something that it must not.
    Program(String),
    /// This machine lacks something, such as memory, ports or disk space.
    Machine(String),
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Error::Program(why) | Error::Machine(why)) = self;
        f.write_str(why)
    }
}

impl From<io::Error> for Error {
    fn from(error: io::Error) -> Self {
        Error::Machine(error.to_string())
    }
}
