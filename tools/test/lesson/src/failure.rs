//! Reports a failure in words, with the section of the book that explains it.

use std::fmt::Display;
use std::io::{self, Write};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

/// The same type as the program's own `Result`.
pub type Result<T = (), E = Box<dyn std::error::Error + Send + Sync>> = std::result::Result<T, E>;

struct Violation {
    section: &'static str,
    why: String,
}

/// Returns an error with this message unless the condition holds.
#[macro_export]
macro_rules! ensure {
    ($condition:expr, $($message:tt)+) => {
        if !$condition {
            return Err(format!($($message)+).into());
        }
    };
}

/// Fails the test if `check` fails. `section` is a chapter and a heading, as in `05 Send`.
#[track_caller]
pub fn claim(section: &'static str, check: impl FnOnce() -> Result) {
    let (section, why) = match catch_unwind(AssertUnwindSafe(check)) {
        Ok(Ok(())) => {
            // `cargo exercise` shows only what the program prints after the last such line.
            eprintln!("check passed: {section}");
            return;
        }
        Ok(Err(why)) => (section, why.to_string()),
        Err(panic) => match panic.downcast::<Violation>() {
            Ok(violation) => (violation.section, violation.why),
            Err(panic) => {
                let text = panic.downcast_ref::<String>().map(String::as_str);
                let text = text.or(panic.downcast_ref::<&str>().copied());
                (
                    section,
                    text.unwrap_or("The program has panicked.").to_owned(),
                )
            }
        },
    };
    let (chapter, heading) = section.split_once(' ').expect("a chapter and a heading");
    panic!("{why}\nSee \"{heading}\" in chapter {chapter}.");
}

/// Reports that `check` does not apply to this program or system. `reason` completes "because …".
pub fn skip(check: &str, reason: &str) {
    // `eprintln!` would be captured, and hidden when the test passes.
    _ = io::stderr().write_all(format!("skipped: {check}, because {reason}\n").as_bytes());
}

/// Fails the current [`claim`] from inside the program, which might ignore an error.
#[track_caller]
pub fn violation(section: &'static str, why: impl Display) -> ! {
    // The program's own tests run outside any claim, so nothing else would print the reason.
    let thread = std::thread::current();
    let is_own_test = thread.name().is_some_and(|it| it.starts_with("program::"));
    assert!(!is_own_test, "{why}");
    let why = why.to_string();
    resume_unwind(Box::new(Violation { section, why }))
}
