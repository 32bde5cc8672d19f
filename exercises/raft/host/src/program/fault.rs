//! The ways in which a program can fail to answer, each with its remedy.

use std::fmt;
use std::process::ExitStatus;

use super::protocol::VERSION;

/// How much of a wrong line is quoted, in bytes.
const EXCERPT: usize = 60;
/// The words of serde's errors, and those of the protocol's page.
const TYPE_NAMES: [(&str, &str); 5] = [
    ("expected u64", "expected an integer that is not negative"),
    ("expected a sequence", "expected a list"),
    ("expected struct ", "expected an object of the type "),
    ("floating point", "number"),
    ("unknown variant", "unknown kind"),
];

/// Why a call has no result. It is displayed as a predicate, such as "does not return".
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Fault {
    /// The program reports this exception or panic. After any other fault, it has been killed.
    Exception(String),
    /// The program has ended, or, without a status, has closed its input or output.
    Exit(Option<ExitStatus>),
    /// The program has ended, or closed its input or output, before its greeting.
    EarlyExit(Option<ExitStatus>),
    /// The program computes for too long.
    EndlessLoop,
    /// The machine has not let the program run, which says nothing about the engine.
    Starved,
    /// The program uses too much memory.
    OutOfMemory,
    /// The program neither computes nor answers.
    Silence,
    /// The answer came only after the program's input was closed.
    Unflushed,
    /// The answer does not end with a line break.
    NoLineBreak,
    /// The answer is too long, or has too many outputs.
    EndlessOutput,
    /// A second answer followed the first. This is its beginning.
    ExtraOutput(String),
    /// The program printed a line, and then did not answer. This is the line's beginning.
    StrayOutput(String),
    /// The answer does not follow the protocol, for this reason.
    Malformed(String),
    /// The program speaks this other version of the protocol.
    Version(u64),
}

impl Fault {
    pub(super) fn malformed(line: &[u8], error: &serde_json::Error) -> Self {
        let start = error.column().min(line.len()).saturating_sub(EXCERPT - 10);
        let why = error.to_string();
        let why = why.rsplit_once(" at line ").map_or(&*why, |(why, _)| why);
        let why = TYPE_NAMES
            .iter()
            .fold(why.to_owned(), |why, (rust, json)| why.replace(rust, json));
        Fault::Malformed(format!("near `{}`: {why}", excerpt(&line[start..])))
    }

    /// The likely cause, and what to do about it.
    pub fn advice(&self) -> &'static str {
        match self {
            Fault::Exception(_) => "The grader can find a short run with this error.",
            Fault::Exit(_) => {
                "A crash, or a call of exit. The program must keep reading calls until its input ends."
            }
            Fault::EarlyExit(Some(status)) if status.success() => {
                "The program ends without a greeting. Check that the command runs the right file, \
                 and that the file calls the starter's `serve` (`Serve` in Go)."
            }
            Fault::EarlyExit(_) => {
                "The engine fails before it has started. Fix the error that the compiler, the \
                 interpreter or the shell has printed."
            }
            Fault::EndlessLoop => {
                "An endless loop. Look for a loop whose condition does not change, such as one \
                 that applies entries and does not advance last_applied."
            }
            Fault::Starved => "The machine is overloaded. Try again when it is less busy.",
            Fault::OutOfMemory => {
                "An endless loop that adds to a collection, or endless recursion."
            }
            Fault::Silence => {
                "The answer was not written or not flushed, or the engine sleeps or waits for a \
                 lock. Every call needs an answer, even one without outputs."
            }
            Fault::Unflushed => {
                "Unflushed output. Flush standard output after each line, and read the input line \
                 by line, not to its end."
            }
            Fault::NoLineBreak => "End each answer with a line break, and then flush it.",
            Fault::EndlessOutput => {
                "An endless loop that prints, sends, saves or applies something."
            }
            Fault::StrayOutput(_) => {
                "An answer is one line of JSON with the field \"outputs\", or \"protocol\" at the \
                 start. Any other line counts as a print, and a print needs its own line break."
            }
            Fault::ExtraOutput(_) => {
                "Each call gets exactly one answer. To see an answer, print it to standard error."
            }
            Fault::Malformed(_) => {
                "A value of the wrong type, such as a negative index, or a wrong or missing field. \
                 An answer is one line of JSON; the page \"The engine protocol\" has its format."
            }
            Fault::Version(_) => {
                "Use a starter and a grader with the same version of the protocol."
            }
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Fault::Exception(error) => write!(f, "fails: {error}"),
            Fault::Exit(Some(status)) | Fault::EarlyExit(Some(status)) => {
                write!(f, "exits without an answer ({status})")
            }
            Fault::Exit(None) | Fault::EarlyExit(None) => {
                f.write_str("closes standard input or output")
            }
            Fault::EndlessLoop => f.write_str("keeps computing and does not answer"),
            Fault::Starved => f.write_str("gets no processor time"),
            Fault::OutOfMemory => f.write_str("runs out of memory"),
            Fault::Silence => f.write_str("waits and does not answer"),
            Fault::Unflushed => f.write_str("answers only when its input is closed"),
            Fault::NoLineBreak => f.write_str("does not finish its line"),
            Fault::EndlessOutput => f.write_str("produces output without end"),
            Fault::ExtraOutput(text) => write!(f, "prints `{text}` after its answer"),
            Fault::StrayOutput(text) => write!(f, "prints `{text}` in place of an answer"),
            Fault::Malformed(why) => write!(f, "gives a malformed answer, {why}"),
            Fault::Version(version) => {
                write!(
                    f,
                    "speaks version {version} of the protocol, and not version {VERSION}"
                )
            }
        }
    }
}

/// The beginning of `bytes`, made safe for a terminal.
pub(super) fn excerpt(bytes: &[u8]) -> String {
    let text = String::from_utf8_lossy(&bytes[..bytes.len().min(EXCERPT)]);
    text.trim().replace(char::is_control, " ")
}
