//! The command line.

use std::env;
use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};
use std::time::Duration;

use lexopt::{Arg, ValueExt};
use toolkit::failure::Failure;
use toolkit::root::find_root;

pub(crate) const HELP: &str = "\
Runs three nodes of your program from page 11b or later, and four clients. You
kill, pause and restart the nodes, and every answer to a client is checked.
Once the program has `remove`, from page 11d, you can also let the leader leave.

Usage: cargo finale [CRATE] [--rounds N] [--timeout SECONDS]

  CRATE              A crate's folder, or a compiled program
                     [default: the crate that you are in, or mine/small]
  --rounds N         Play N rounds without you, and print plain lines
                     [default without a terminal: 20]
  --timeout SECONDS  How long to wait for a cluster that is stuck [default: 30]
  -h, --help         Print this help

Exit codes:
  0    no promise was broken
  1    a promise was broken
  2    the arguments are wrong
  3    no verdict: the program did not compile, exited or hung,
       or its nodes never agreed
  130  interrupted";

pub(crate) const GET_OURS: &str = "\
The finale needs the program from page 11b or later. To play with ours, run:

    cargo start 11e mine/finale
    cargo finale mine/finale";

pub(crate) struct Options {
    program: Option<PathBuf>,
    /// `None` if the reader plays.
    pub(crate) rounds: Option<u32>,
    pub(crate) timeout: Duration,
}

/// Returns `None` if the user asks for help.
pub(crate) fn parse() -> Result<Option<Options>, lexopt::Error> {
    let has_screen = io::stdin().is_terminal()
        && io::stdout().is_terminal()
        && env::var_os("TERM").is_none_or(|name| name != "dumb");
    let mut options = Options {
        program: None,
        rounds: (!has_screen).then_some(20),
        timeout: Duration::from_secs(30),
    };
    let mut parser = lexopt::Parser::from_env();
    while let Some(argument) = parser.next()? {
        match argument {
            Arg::Short('h') | Arg::Long("help") => return Ok(None),
            Arg::Long("rounds") => options.rounds = Some(parser.value()?.parse_with(count)?),
            Arg::Long("timeout") => {
                options.timeout = Duration::from_secs(parser.value()?.parse_with(count)?.into());
            }
            Arg::Value(path) if options.program.is_none() => options.program = Some(path.into()),
            other => return Err(other.unexpected()),
        }
    }
    Ok(Some(options))
}

fn count(text: &str) -> Result<u32, &'static str> {
    let number = text.parse().ok().filter(|it| (1..=99_999).contains(it));
    number.ok_or("expected a whole number from 1 to 99999")
}

impl Options {
    /// Returns the absolute path of a crate's folder, or of an executable.
    pub(crate) fn find_program(&self) -> Result<PathBuf, Failure> {
        let named = match (&self.program, find_root(None, "src")) {
            (Some(path), _) => path,
            (None, Ok(current_crate)) => return Ok(current_crate),
            (None, Err(_)) => Path::new("mine/small"),
        };
        let mut path = match find_root(None, "chapters") {
            // As for `cargo start`, so that a page's command works in any folder.
            Ok(repository) if named.starts_with("mine") => repository.join(named),
            _ => Path::new(".").join(named),
        };
        if path.ends_with("Cargo.toml") {
            path.pop();
        }
        if !path.is_file() && !path.join("Cargo.toml").is_file() {
            let why = format!("there is no crate in {}.\n{GET_OURS}\n", named.display());
            return Err(Failure::Usage(why));
        }
        (path.canonicalize()).map_err(|error| Failure::file("open", &path, &error))
    }
}
