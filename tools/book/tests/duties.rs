//! "The Ready loop on one page" numbers its duties without a gap, and each names a test of its own.
//!
//! The tests are the engine's. This check is not, because the engine's package must not read the
//! book.

use std::fs;
use std::path::Path;

const PAGE: &str = "book/src/reference/ready-loop.md";
const TESTS: &str = "raft-kernel/tests/claims/caller_duties";

/// Returns the tests at the end of a duty's last line: "*Any library* · chapter · `one`, `two`".
fn named_tests(duty: &str) -> Vec<&str> {
    let mut last_lines = duty.lines().filter(|line| line.starts_with('*'));
    let tests = last_lines.find_map(|line| line.rsplit_once(" · "));
    tests.map_or(Vec::new(), |(_, tests)| {
        tests.split('`').skip(1).step_by(2).collect()
    })
}

/// Returns the doc comment of a test, or `None` if there is no such test.
fn comment_of(test: &str, sources: &str) -> Option<String> {
    let (above, _) = sources.split_once(&format!("#[test]\nfn {test}()"))?;
    let (_, comment) = above.rsplit_once("\n\n")?;
    Some(comment.to_owned())
}

#[test]
fn every_duty_has_the_next_number_and_names_its_tests() {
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
        let tests = named_tests(duty);
        assert!(!tests.is_empty(), "D{number} names no test");
        for test in tests {
            let comment = comment_of(test, &sources)
                .unwrap_or_else(|| panic!("D{number} names `{test}`, which is not in {TESTS}"));
            assert!(
                comment.starts_with(&format!("/// {label}")),
                "the comment of `{test}` must begin with \"{label}\""
            );
        }
    }
}
