//! The one way for a test to say what it needs besides Rust and a C compiler.
//!
//! If a prerequisite is missing, these functions print `skipped: <test>, because <reason>`, and the
//! test returns. With `REQUIRE_ALL_CHECKS=1`, which `.ci/run` sets in CI, they fail the test.
//!
//! ```
//! let Some(etcdctl) = harness::needs::program("etcdctl") else {
//!     return;
//! };
//! ```

use std::env;
use std::fmt::Display;
use std::io::{self, Write};
use std::path::PathBuf;
use std::thread;

/// Reports that the current test cannot run. `reason` completes "because …".
///
/// Call it on the test's own thread, which has the name of the test.
///
/// # Panics
///
/// With `REQUIRE_ALL_CHECKS=1`.
#[track_caller]
pub fn skip(reason: impl Display) {
    report(&test_name(), reason);
}

/// Reports, as [`skip`] does, that the current test continues without `part`.
#[track_caller]
pub fn skip_part(part: &str, reason: impl Display) {
    report(&format!("{part} in {}", test_name()), reason);
}

fn test_name() -> String {
    thread::current().name().unwrap_or("a test").to_owned()
}

#[track_caller]
fn report(check: &str, reason: impl Display) {
    assert!(
        env::var_os("REQUIRE_ALL_CHECKS").is_none_or(|value| value != "1"),
        "REQUIRE_ALL_CHECKS is set, but {check} cannot run, because {reason}"
    );
    announce(check, reason);
}

fn announce(check: &str, reason: impl Display) {
    // `eprintln!` would be captured, and hidden when the test passes. A single write keeps the
    // lines of parallel tests apart.
    _ = io::stderr().write_all(format!("skipped: {check}, because {reason}\n").as_bytes());
}

/// Returns the path in the environment variable `name`. Calls [`skip`] if it is unset or empty.
///
/// If `OPTIONAL_VARIABLE` is `name`, the test is skipped even with `REQUIRE_ALL_CHECKS=1`.
#[track_caller]
pub fn variable(name: &str) -> Option<PathBuf> {
    let value = env::var_os(name).filter(|value| !value.is_empty());
    if value.is_none() {
        let reason = format!("{name} is not set");
        if env::var_os("OPTIONAL_VARIABLE").is_some_and(|optional| optional == name) {
            announce(&test_name(), reason);
        } else {
            skip(reason);
        }
    }
    value.map(PathBuf::from)
}

/// Returns the path of the program `name`. Calls [`skip`] if it is not in `PATH`.
#[track_caller]
pub fn program(name: &str) -> Option<PathBuf> {
    let file = format!("{name}{}", env::consts::EXE_SUFFIX);
    let found = env::split_paths(&env::var_os("PATH").unwrap_or_default())
        .map(|directory| directory.join(&file))
        .find(|path| path.is_file());
    if found.is_none() {
        skip(format_args!("{name} is not installed"));
    }
    found
}
