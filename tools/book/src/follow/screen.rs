//! Decides which lines of a terminal count, and whether they are those on the page.

use std::sync::LazyLock;

use regex::Regex;

use crate::output::{clean, compare};

/// Returns the lines that count, without blank lines at either end.
pub(super) fn significant(text: &str) -> Vec<String> {
    let lines = clean(text).into_iter().filter(|line| !is_progress(line));
    let mut lines: Vec<String> = lines.skip_while(String::is_empty).collect();
    while lines.pop_if(|line| line.is_empty()).is_some() {}
    lines
}

/// Whether cargo prints the line about its progress, or the shell about a job. Such lines depend on
/// the machine, so a page may show them or leave them out.
pub(super) fn is_progress(line: &str) -> bool {
    static PROGRESS: LazyLock<Regex> = LazyLock::new(|| {
        let patterns = [
            "^( {6}Adding| {5}(Locking|Running)| {3}(Compiling|Doc-tests)| {2}Downloaded) ",
            "^( {4}(Blocking|Checking|Creating|Finished|Removing|Updating)| Downloading) ",
            "^note: see more `Cargo.toml` keys",
            r"^\[\d+\][+-]? +(Stopped|Done|Killed|Terminated|Interrupt|Exit \d|\d+$)",
            r"^(Killed|Terminated)(: \d+)?($|  )",
        ];
        Regex::new(&patterns.join("|")).expect("a constant pattern")
    });
    PROGRESS.is_match(line)
}

pub(super) fn has_compiler_warning(lines: &[String]) -> bool {
    let is_summary = |line: &String| line.starts_with("warning: `") && line.contains(" generated ");
    // `cargo run -q` prints no summary.
    let is_diagnostic =
        |pair: &[String]| pair[0].starts_with("warning") && pair[1].contains("--> ");
    lines.iter().any(is_summary) || lines.windows(2).any(is_diagnostic)
}

/// If `shown` appears in `printed`, returns the number of lines up to its first appearance's end.
pub(super) fn find(shown: &[String], printed: &[String]) -> Option<usize> {
    let anything = [compare::ANY_LINES.to_owned()];
    let pattern = [&anything, shown, &anything].concat();
    let appears = |length: usize| compare::align(&pattern, &printed[..length]).matches();
    let lengths: Vec<usize> = (0..printed.len()).collect();
    appears(printed.len()).then(|| lengths.partition_point(|&length| !appears(length)))
}

/// Fills the holes of `shown` from `printed`, which ends where [`find`] has said.
pub(super) fn fill(shown: &[String], printed: &[String]) -> Vec<String> {
    let pattern = [&[compare::ANY_LINES.to_owned()], shown].concat();
    compare::align(&pattern, printed).updated().split_off(1)
}
