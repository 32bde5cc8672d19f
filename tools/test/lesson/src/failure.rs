//! Reports a failure in words, with the section of the book that explains it.
//!
//! One mistake stops many tests, but should fail only the claim about it. A test says that its
//! claim was *not judged* if it stops in a [`given`] check, while it sets up a cluster, or at a
//! rule of another section that the cluster watches. [`covers`] makes such a failure its own.

use std::cell::{Cell, RefCell};
use std::fmt::{self, Display};
use std::io::{self, Write};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

/// The same type as the program's own `Result`.
pub type Result<T = (), E = Box<dyn std::error::Error + Send + Sync>> = std::result::Result<T, E>;

/// `cargo exercise` recognises a claim without a verdict by this first line.
const NOT_JUDGED: &str = "This claim was not judged, because its test stopped earlier:\n";

// Each test has a thread of its own.
thread_local! {
    static IS_GIVEN: Cell<bool> = Cell::default();
    static COVERED: RefCell<Vec<&'static str>> = RefCell::default();
    static COVERED_BEFORE: Cell<&'static str> = Cell::default();
}

struct Violation {
    section: &'static str,
    why: String,
    /// Whether a cluster has found it. It watches the same rules in every test.
    is_watched: bool,
}

/// An error in setting up a scenario.
#[derive(Debug)]
pub(crate) struct Setup(pub(crate) String);

impl Display for Setup {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(formatter)
    }
}

impl std::error::Error for Setup {}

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
    let (section, why, is_own) = match catch_unwind(AssertUnwindSafe(check)) {
        Ok(Ok(())) => {
            // `cargo exercise` shows only what the program prints after the last such line.
            eprintln!("check passed: {section}");
            return;
        }
        Ok(Err(why)) => (section, why.to_string(), !why.is::<Setup>()),
        Err(panic) => match panic.downcast::<Violation>() {
            Ok(violation) => {
                let is_own = !violation.is_watched || violation.section == section;
                (violation.section, violation.why, is_own)
            }
            Err(panic) => {
                let text = panic.downcast_ref::<String>().map(String::as_str);
                let text = text.or(panic.downcast_ref::<&str>().copied());
                let text = text.unwrap_or("The program has panicked.");
                // Claims can be nested.
                let inner = text.strip_prefix(NOT_JUDGED);
                (section, inner.unwrap_or(text).to_owned(), inner.is_none())
            }
        },
    };
    let is_covered =
        section < COVERED_BEFORE.get() || COVERED.with_borrow(|it| it.contains(&section));
    let is_judged = is_covered || (is_own && !IS_GIVEN.get());
    let preface = if is_judged { "" } else { NOT_JUDGED };
    let (chapter, heading) = section.split_once(' ').expect("a chapter and a heading");
    panic!("{preface}{why}\nSee \"{heading}\" in chapter {chapter}.");
}

/// Runs checks that this test relies on, but that belong to another claim.
pub fn given(checks: impl FnOnce()) {
    let outer = IS_GIVEN.replace(true);
    checks();
    IS_GIVEN.set(outer);
}

/// From now on, any failure that names one of these sections fails this test's claim.
pub fn covers(sections: &[&'static str]) {
    COVERED.with_borrow_mut(|covered| covered.extend(sections));
}

/// Calls [`covers`], in effect, for all sections before a chapter or a sitting such as `10b`.
pub fn covers_all_before(chapter: &'static str) {
    COVERED_BEFORE.set(chapter);
}

/// Runs a part of the program, and marks a violation in it as found by a cluster.
pub(crate) fn watched<T>(action: impl FnOnce() -> T) -> T {
    catch_unwind(AssertUnwindSafe(action)).unwrap_or_else(|mut panic| {
        if let Some(violation) = panic.downcast_mut::<Violation>() {
            violation.is_watched = true;
        }
        resume_unwind(panic)
    })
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
    resume_unwind(Box::new(Violation {
        section,
        why,
        is_watched: false,
    }))
}
