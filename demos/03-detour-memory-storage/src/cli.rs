//! The command line of chapter 3, which selects the cases to print.

use std::ffi::OsString;
use std::fmt::Write as _;
use std::io;
use std::process::ExitCode;

use ch01_single_node_cluster::cli::{UsageError, run};

use crate::case::{Case, Topic};
use crate::cases::{case, cases};
use crate::text::{LEGEND, as_text};

const HELP: &str = "\
Chapter 3: shows how a storage appends entries, takes snapshots, compacts and reads its
log. Each case runs on a real MemoryStorage.

Usage: cargo run -p ch03-detour-memory-storage -- [--all | --list | --case NAME]

Options:
  --all        print all cases
  --list       list the names of the cases
  --case NAME  print only this case
  -h, --help   print this help
";

/// A parsed command line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// Print every case.
    All,
    /// Print the case with this name. [`parse`] has checked that it exists.
    One(String),
    /// Print the names of all cases.
    List,
    /// Print the help text.
    Help,
}

/// Runs the program. The exit code is 2 for an invalid command line.
pub fn main() -> ExitCode {
    let request = parse(std::env::args_os().skip(1));
    run(env!("CARGO_PKG_NAME"), request, |request, out| {
        let printed = out.write_all(answer(&request).as_bytes());
        let printed = printed.and_then(|()| out.flush());
        // Keep the error's kind: `run` uses it to recognize a closed pipe.
        Ok(printed
            .map_err(|error| io::Error::new(error.kind(), format!("cannot print: {error}")))?)
    })
}

/// Parses the arguments after the program's name.
///
/// # Errors
/// On an unknown option or case, or if options are combined.
pub fn parse(args: impl IntoIterator<Item = impl Into<OsString>>) -> Result<Request, UsageError> {
    use lexopt::prelude::*;
    let mut parser = lexopt::Parser::from_args(args);
    let mut request = None;
    while let Some(argument) = parser.next()? {
        let asked = match argument {
            Short('h') | Long("help") => return Ok(Request::Help),
            Long("all") => Request::All,
            Long("list") => Request::List,
            Long("case") => known_case(&parser.value()?.to_string_lossy())?,
            Short(_) | Long(_) | Value(_) => return Err(argument.unexpected().into()),
        };
        if let Some(earlier) = request.replace(asked.clone()) {
            return Err(UsageError::new(
                if [earlier, asked].contains(&Request::All) {
                    "--all takes no other option"
                } else {
                    "use either --list or --case, and only once"
                },
            ));
        }
    }
    Ok(request.unwrap_or(Request::All))
}

fn known_case(name: &str) -> Result<Request, UsageError> {
    match case(name) {
        Some(_) => Ok(Request::One(name.to_string())),
        None => Err(UsageError::new(format!(
            "there is no case '{name}'; --list prints the names"
        ))),
    }
}

/// Returns the output for a request. It is empty for an unknown case.
pub fn answer(request: &Request) -> String {
    match request {
        Request::Help => HELP.to_string(),
        Request::List => list(),
        Request::One(name) => case(name).map(|case| as_text(&case)).unwrap_or_default(),
        Request::All => story(),
    }
}

/// The legend and all cases, grouped by topic.
fn story() -> String {
    let mut text = format!("{LEGEND}\n");
    by_topic(&mut text, |text, case| {
        // Writing to a string cannot fail.
        let _ = writeln!(text, "{}", as_text(case));
    });
    text.truncate(text.trim_end().len());
    text + "\n"
}

fn list() -> String {
    let mut text = String::new();
    by_topic(&mut text, |text, case| {
        let _ = writeln!(text, "  {:<30} {}", case.name, case.title);
    });
    text
}

/// Calls `add` for each case, and writes a heading before the first case of each topic.
fn by_topic(text: &mut String, add: impl Fn(&mut String, &Case)) {
    let mut topic: Option<Topic> = None;
    for case in cases() {
        if topic.replace(case.topic) != Some(case.topic) {
            let heading = case.topic.title();
            let gap = if text.is_empty() || text.ends_with("\n\n") {
                ""
            } else {
                "\n"
            };
            let _ = writeln!(text, "{gap}{heading}\n{}\n", "-".repeat(heading.len()));
        }
        add(text, &case);
    }
}
