//! "The Ready loop on one page" numbers its duties without a gap, and each has a test of its own.
//!
//! The tests are the engine's. This check is not, because the engine's package must not read the
//! book.

use std::fs;
use std::path::Path;

const PAGE: &str = "book/src/reference/ready-loop.md";
const TESTS: &str = "raft-kernel/tests/claims/caller_duties";

/// Returns whether the doc comment of some test begins with `label`, such as "D7.".
fn has_test(label: &str, sources: &str) -> bool {
    let comment = format!("/// {label}");
    sources
        .split("\n\n")
        .any(|item| item.starts_with(&comment) && item.contains("#[test]\nfn "))
}

#[test]
fn every_duty_has_the_next_number_and_a_test() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let page = fs::read_to_string(root.join(PAGE)).expect(PAGE);
    let files = fs::read_dir(root.join(TESTS)).expect(TESTS);
    let sources: String = files
        .map(|file| fs::read_to_string(file.unwrap().path()).unwrap())
        .collect();

    let duties: Vec<&str> = page.split("\n### ").skip(1).collect();
    assert!(!duties.is_empty(), "{PAGE} has no duties");
    for (duty, number) in duties.into_iter().zip(1..) {
        let (title, label) = (duty.lines().next().unwrap(), format!("D{number}."));
        assert!(title.starts_with(&label), "expected {label}, not: {title}");
        assert!(
            has_test(&label, &sources),
            "D{number} has no test: add one to {TESTS}, and begin its doc comment with \"{label}\""
        );
    }
}
