//! Picks the line for a note from what a compiler, an interpreter or a shell has printed.

use std::path::{Path, PathBuf};

/// The maximum length of a quoted line.
const MAX_CHARACTERS: usize = 200;

/// The line that contains the error, with its place if another line has that.
pub(super) fn quote(errors: &str) -> String {
    let lines: Vec<_> = errors.lines().map(str::trim).collect();
    // The grader's own verdict begins with the command.
    let at = (lines.iter().position(|line| is_error(line)))
        .or_else(|| lines.iter().position(|line| line.starts_with('`')))
        .or_else(|| lines.iter().position(|line| !line.is_empty()));
    let Some(at) = at else {
        return String::new();
    };
    let of_rust = lines.get(at + 1).and_then(|it| it.strip_prefix("--> "));
    let of_python = lines[..at]
        .iter()
        .rev()
        .find_map(|it| it.strip_prefix("File "));
    let line: String = lines[at].chars().take(MAX_CHARACTERS).collect();
    match of_rust.or(of_python) {
        Some(place) => format!("{line} ({})", place.replace('"', "")),
        None => line,
    }
}

/// Recognizes `SyntaxError: …`, `error[E0425]: …`, `panic: …`, `raft.go:3:1: …` and `sh: 1: …`.
fn is_error(line: &str) -> bool {
    let Some((head, _)) = line.split_once(": ") else {
        return false;
    };
    let word = head.split([' ', '[']).next().unwrap_or(head).to_lowercase();
    let is_kind = ["error", "exception", "panic", "fatal"]
        .iter()
        .any(|it| word.ends_with(it));
    let is_place = head
        .rsplit_once(':')
        .is_some_and(|it| it.1.parse::<u32>().is_ok());
    let is_of_shell = word.ends_with("sh") || ["go", "python3", "python"].contains(&word.as_str());
    (is_kind || is_place || is_of_shell) && !line.contains("warning: ")
}

/// The line in which a shell says that it cannot find or execute a program, if it has ended so.
pub(super) fn missing_program(errors: &str) -> Option<String> {
    let mut lines = errors.lines();
    // A script may go on after a missing compiler, and fail in another way.
    let told = lines.find(|line| {
        line.ends_with(": not found")
            || line.ends_with(": command not found")
            || line.contains("is not recognized as an internal")
    });
    let has_code = ["status: 126)", "status: 127)"]
        .iter()
        .any(|it| errors.contains(it));
    told.map(str::to_owned)
        .or_else(|| has_code.then(|| quote(errors)))
}

/// What compilers, interpreters and package managers say about a package that they cannot get.
const NO_PACKAGE: [&[&str]; 9] = [
    // Python
    &[
        "No module named",
        "cannot import name",
        "No matching distribution",
    ],
    // Go
    &[
        "module provides package",
        "cannot find package",
        "go.sum entry",
        "is not in GOROOT",
        "is not in std",
        "requires go",
        "requires Go",
        "go: download",
        "module lookup disabled",
    ],
    // JavaScript
    &["Cannot find module", "Cannot find package"],
    // Java and C#
    &[
        "error: package ",
        "NoClassDefFoundError",
        "Could not resolve",
        "error NU1",
    ],
    // C and C++
    &[
        ".h: No such file",
        ".hpp: No such file",
        "' file not found",
        "cannot find -l",
        "cannot open shared object",
    ],
    // Rust
    &[
        "no matching package",
        "error: failed to get",
        "error: failed to download",
    ],
    // Ruby and Perl
    &["cannot load such file", " in @INC"],
    // Lua and PHP
    &["' not found:", "Failed opening required"],
    // Haskell and Swift
    &["Could not find module", "no such module"],
];

/// The note on a package that the engine lacks, unless that is one of its `own` files or ours.
pub(super) fn missing_package(errors: &str, own: &[PathBuf]) -> Option<String> {
    // The grader wraps its paragraphs, and indents their further lines.
    let (signs, errors) = (NO_PACKAGE.concat(), errors.replace("\n          ", " "));
    let (line, rest) = errors
        .lines()
        .find_map(|line| Some((line, signs.iter().find_map(|it| line.split_once(it))?.1)))?;
    let is_own = |name: &str| {
        let stem = Path::new(name).file_stem();
        name == "course" || name.starts_with('.') || own.iter().any(|it| it.file_stem() == stem)
    };
    let rest = rest.split_once("' from ").map_or(rest, |it| it.1);
    let is_students_mistake = rest.split('\'').nth(1).is_some_and(is_own);
    (!is_students_mistake).then(|| {
        format!(
            "this machine lacks a package or a newer version of the language, or a file was not handed in: {}",
            quote(line)
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_line_with_the_error_is_quoted() {
        let verdict = "`run` exits without an answer (exit status: 1).";
        for (printed, quoted) in [
            (
                "Traceback (most recent call last):\n  File \"raft.py\", line 3\n    def (\nSyntaxError: invalid syntax",
                "SyntaxError: invalid syntax (raft.py, line 3)",
            ),
            (
                "node:internal/modules/cjs/loader:1210\n  throw err;\n\nError: Cannot find module 'log'",
                "Error: Cannot find module 'log'",
            ),
            (
                "# raft\n./raft.go:5:2: undefined: x",
                "./raft.go:5:2: undefined: x",
            ),
            (
                "error[E0425]: cannot find value `x`\n --> raft.rs:2:5",
                "error[E0425]: cannot find value `x` (raft.rs:2:5)",
            ),
            ("starting up", verdict),
        ] {
            assert_eq!(quote(&format!("{printed}\n{verdict}\nA crash.")), quoted);
        }
    }
}
