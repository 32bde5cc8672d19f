//! Finding and running scripts, and reporting failures.
//!
//! The scripts of etcd-io/raft are read from the directory in the environment variable
//! `ETCD_RAFT_DIR`, for example a clone of <https://github.com/etcd-io/raft>. If the variable is
//! not set, the tests that need these scripts are skipped.

// Two test binaries share this file, and neither uses all of it.
#![allow(dead_code)]

use std::io::Write;
use std::path::{Path, PathBuf};

use super::script::{Case, Script};

/// Runs the scripts in a directory of etcd-io/raft. Each file is run by a fresh interpreter from
/// `new_interpreter`.
pub(crate) fn run_etcd_scripts<A>(
    folder: &str,
    compare: impl Fn(&Script, A) -> Result<(), String>,
    new_interpreter: impl Fn() -> A,
) {
    let Some(root) = harness::needs::variable("ETCD_RAFT_DIR") else {
        return;
    };
    let folder = root.join(folder);
    let paths = scripts_in(&folder);
    assert!(
        !paths.is_empty(),
        "ETCD_RAFT_DIR is set, but there are no scripts in {}; give an absolute path",
        folder.display()
    );
    run_all(&paths, compare, new_interpreter);
}

/// Prints a line that the test harness does not capture. The harness hides `println!` output when a
/// test passes, but the names of the scripts should be visible.
fn say(line: &str) {
    // Ignore errors: a closed stdout should not fail the test.
    let _ = writeln!(std::io::stdout(), "{line}");
}

/// Returns all scripts in a directory, sorted by name.
pub(crate) fn scripts_in(folder: &Path) -> Vec<PathBuf> {
    let Ok(files) = std::fs::read_dir(folder) else {
        return Vec::new();
    };
    let mut paths: Vec<PathBuf> = files
        .filter_map(|file| file.ok().map(|file| file.path()))
        .filter(|path| path.extension().is_some_and(|extension| extension == "txt"))
        .collect();
    paths.sort();
    paths
}

/// Runs the scripts and prints their names. Panics if a script fails.
pub(crate) fn run_all<A>(
    paths: &[PathBuf],
    compare: impl Fn(&Script, A) -> Result<(), String>,
    new_interpreter: impl Fn() -> A,
) {
    let mut failures = Vec::new();
    for path in paths {
        let result = Script::read(path).and_then(|script| compare(&script, new_interpreter()));
        let verdict = if result.is_ok() { "ok" } else { "FAILED" };
        say(&format!("script {} ... {verdict}", path.display()));
        failures.extend(result.err());
    }
    assert!(
        failures.is_empty(),
        "{} of {} scripts failed\n\n{}",
        failures.len(),
        paths.len(),
        failures.join("\n")
    );
}

/// Compares all lines except log messages, because the engine reports events instead of logging as
/// etcd's library does.
pub(crate) fn same_behaviour(
    script: &Script,
    answer: impl FnMut(&Case) -> String,
) -> Result<(), String> {
    same(script, |line| !is_log(line), answer)
}

/// Compares all lines.
pub(crate) fn same_lines(
    script: &Script,
    answer: impl FnMut(&Case) -> String,
) -> Result<(), String> {
    same(script, |_| true, answer)
}

/// Compares the outputs and stops at the first difference, because from then on the nodes are no
/// longer in the state that the script expects.
fn same(
    script: &Script,
    counts: impl Fn(&str) -> bool,
    mut answer: impl FnMut(&Case) -> String,
) -> Result<(), String> {
    for case in &script.cases {
        let actual = answer(case);
        let actual = picked(actual.lines(), &counts);
        let expected = picked(case.expected.iter().map(String::as_str), &counts);
        if actual != expected {
            let (path, line) = (script.path.display(), case.line);
            let (directive, diff) = (&case.directive, diff(&expected, &actual));
            return Err(format!(
                "{path}:{line}: {directive}\n(- expected, + printed)\n{diff}"
            ));
        }
    }
    Ok(())
}

/// Checks that each node goes through the same roles and configurations as in the script, in the
/// same order. `answer` must print these changes at every log level. Their position in the output
/// does not matter, because the engine reports some of them at a different point than etcd's
/// library. For example, it adopts the configuration of a snapshot only after the snapshot has been
/// stored.
pub(crate) fn same_changes(
    script: &Script,
    mut answer: impl FnMut(&Case) -> String,
) -> Result<(), String> {
    let (mut expected, mut actual) = (Vec::new(), Vec::new());
    for case in &script.cases {
        actual.extend(answer(case).lines().map(|line| line.trim().to_owned()));
        expected.extend(case.expected.iter().map(|line| line.trim().to_owned()));
    }
    let (expected, actual) = (changes_by_node(&expected), changes_by_node(&actual));
    let mut happened = actual.iter();
    if expected.iter().all(|line| happened.any(|it| it == line)) {
        return Ok(());
    }
    Err(format!(
        "{}: the nodes' roles and configurations\n(- did not happen in this order)\n{}",
        script.path.display(),
        diff(&expected, &actual)
    ))
}

fn changes_by_node(lines: &[String]) -> Vec<&str> {
    let lines = lines.iter().map(String::as_str);
    let mut changes: Vec<&str> = lines.filter(|line| is_change(line)).collect();
    // The sort is stable, so each node's lines stay in order.
    changes.sort_by_key(|line| line.split_whitespace().nth(1));
    changes
}

/// Returns the lines to compare. A lone `ok` counts as no output.
pub(crate) fn picked<'a>(
    lines: impl Iterator<Item = &'a str>,
    counts: impl Fn(&str) -> bool,
) -> Vec<&'a str> {
    let rest: Vec<&str> = lines.filter(|line| counts(line)).collect();
    if rest == ["ok"] { Vec::new() } else { rest }
}

pub(crate) fn is_log(line: &str) -> bool {
    const LEVELS: [&str; 5] = ["DEBUG ", "INFO ", "WARN ", "ERROR ", "FATAL "];
    let line = line.trim_start();
    LEVELS.iter().any(|level| line.starts_with(level))
}

/// Returns `true` for log messages such as `INFO 1 became …` and `INFO 1 switched to …`.
pub(crate) fn is_change(line: &str) -> bool {
    let mut words = line.split_whitespace().skip(2);
    let change = words.next();
    is_log(line) && (change == Some("became") || change == Some("switched"))
}

/// Returns the difference between `old` and `new` in the format of `diff -u`, based on their
/// longest common subsequence.
fn diff(old: &[&str], new: &[&str]) -> String {
    // `common[i][j]` is the length of the longest common subsequence of `old[i..]` and `new[j..]`.
    let mut common = vec![vec![0_usize; new.len() + 1]; old.len() + 1];
    for i in (0..old.len()).rev() {
        for j in (0..new.len()).rev() {
            common[i][j] = if old[i] == new[j] {
                common[i + 1][j + 1] + 1
            } else {
                common[i + 1][j].max(common[i][j + 1])
            };
        }
    }
    let (mut i, mut j) = (0, 0);
    let mut text = String::new();
    while i < old.len() || j < new.len() {
        let (mark, line) = if i < old.len() && j < new.len() && old[i] == new[j] {
            j += 1;
            (' ', old[i])
        } else if j == new.len() || (i < old.len() && common[i + 1][j] >= common[i][j + 1]) {
            ('-', old[i])
        } else {
            j += 1;
            ('+', new[j - 1])
        };
        i += usize::from(mark != '+');
        text.push(mark);
        text.push_str(line);
        text.push('\n');
    }
    text
}
