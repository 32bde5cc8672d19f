//! The syntax of conformance scripts. Each script is a text file with a list of cases, and each
//! case is a command with its expected output.
//!
//! ```text
//! # A comment.
//! propose-conf-change 1 transition=explicit
//! v4 r1
//! ----
//! ok
//! ```
//!
//! The first line is the *directive*. It continues on the next line if it ends with `\`. The lines
//! up to `----` are the input, and the lines up to the next blank line are the expected output. An
//! output with blank lines is enclosed in double `----` lines.

// Two test binaries share this file, and neither uses all of it.
#![allow(dead_code)]

use std::ops::Range;
use std::path::{Path, PathBuf};

/// A script file.
pub(crate) struct Script {
    pub(crate) path: PathBuf,
    pub(crate) cases: Vec<Case>,
    lines: Vec<String>,
}

/// A command and its expected output.
pub(crate) struct Case {
    /// The one-based line number of the directive.
    pub(crate) line: usize,
    /// The directive with its continuation lines joined.
    pub(crate) directive: String,
    pub(crate) command: String,
    pub(crate) args: Vec<Arg>,
    pub(crate) input: String,
    pub(crate) expected: Vec<String>,
    /// The zero-based range of lines that hold the expected output and any double separators.
    expected_at: Range<usize>,
}

/// An argument: `key`, `key=value` or `key=(value, value)`.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Arg {
    pub(crate) key: String,
    /// The values, or `None` if there is only a key.
    pub(crate) values: Option<Vec<String>>,
}

const SEPARATOR: &str = "----";

impl Script {
    pub(crate) fn read(path: &Path) -> Result<Self, String> {
        let text = std::fs::read_to_string(path)
            .map_err(|error| format!("{}: cannot be read: {error}", path.display()))?;
        Ok(Self::parse(path, &text))
    }

    pub(crate) fn parse(path: &Path, text: &str) -> Self {
        let lines: Vec<String> = text
            .lines()
            .map(|line| line.trim_end().to_owned())
            .collect();
        let mut reader = Reader {
            lines: &lines,
            at: 0,
        };
        let mut cases = Vec::new();
        while let Some(case) = reader.next_case() {
            cases.push(case);
        }
        Script {
            path: path.to_owned(),
            cases,
            lines,
        }
    }

    /// Returns the text of the file with the expected outputs replaced by `outputs`, one per case.
    pub(crate) fn with_outputs(&self, outputs: &[Vec<String>]) -> String {
        let mut text = Vec::new();
        let mut copied = 0;
        for (case, output) in self.cases.iter().zip(outputs) {
            text.extend_from_slice(&self.lines[copied..case.expected_at.start]);
            copied = case.expected_at.end;
            if output.iter().any(String::is_empty) {
                text.push(SEPARATOR.to_owned());
                text.extend_from_slice(output);
                text.extend([SEPARATOR.to_owned(), SEPARATOR.to_owned()]);
            } else {
                text.extend_from_slice(output);
            }
        }
        text.extend_from_slice(&self.lines[copied..]);
        text.join("\n") + "\n"
    }
}

struct Reader<'a> {
    lines: &'a [String],
    at: usize,
}

impl Reader<'_> {
    fn peek(&self) -> Option<&str> {
        self.lines.get(self.at).map(String::as_str)
    }

    fn take(&mut self) -> Option<String> {
        let line = self.lines.get(self.at).cloned();
        self.at += 1;
        line
    }

    /// Reads lines up to and including a separator.
    fn take_input(&mut self) -> String {
        let mut input = Vec::new();
        while let Some(line) = self.take().filter(|line| line != SEPARATOR) {
            input.push(line);
        }
        input.join("\n")
    }

    fn next_case(&mut self) -> Option<Case> {
        let is_between = |line: &str| line.is_empty() || line.trim_start().starts_with('#');
        while self.peek().is_some_and(is_between) {
            self.at += 1;
        }
        let line = self.at + 1;
        let mut directive = self.take()?.trim().to_owned();
        while let Some(begun) = directive.strip_suffix('\\') {
            let rest = self.take().unwrap_or_default();
            directive = format!("{} {}", begun.trim_end(), rest.trim());
        }
        let mut words = split_outside_parentheses(&directive, char::is_whitespace).into_iter();
        let command = words.next().unwrap_or_default();
        let args = words.map(|word| Arg::parse(&word)).collect();
        let input = self.take_input();
        let (expected, expected_at) = self.take_expected();
        Some(Case {
            line,
            directive,
            command,
            args,
            input,
            expected,
            expected_at,
        })
    }

    fn take_expected(&mut self) -> (Vec<String>, Range<usize>) {
        let start = self.at.min(self.lines.len());
        let mut expected = Vec::new();
        if self.peek() == Some(SEPARATOR) {
            self.at += 1;
            while let Some(line) = self.take() {
                if line == SEPARATOR && self.peek() == Some(SEPARATOR) {
                    self.at += 1;
                    break;
                }
                expected.push(line);
            }
        } else {
            while self.peek().is_some_and(|line| !line.trim().is_empty()) {
                expected.extend(self.take());
            }
        }
        (expected, start..self.at.min(self.lines.len()))
    }
}

impl Arg {
    fn parse(word: &str) -> Self {
        let Some((key, value)) = word.split_once('=') else {
            return Arg {
                key: word.to_owned(),
                values: None,
            };
        };
        let list = value
            .strip_prefix('(')
            .and_then(|rest| rest.strip_suffix(')'));
        let values = match list {
            Some(list) => split_outside_parentheses(list, |c| c == ',')
                .iter()
                .map(|value| value.trim().to_owned())
                .collect(),
            None => vec![value.to_owned()],
        };
        Arg {
            key: key.to_owned(),
            values: Some(values),
        }
    }
}

/// Splits the text at each character that satisfies `is_border`, except inside parentheses. Omits
/// empty parts.
fn split_outside_parentheses(text: &str, is_border: impl Fn(char) -> bool) -> Vec<String> {
    let mut depth = 0_usize;
    let mut pieces = vec![String::new()];
    for c in text.chars() {
        match c {
            '(' => depth += 1,
            ')' => depth = depth.saturating_sub(1),
            _ => {}
        }
        if depth == 0 && is_border(c) {
            pieces.push(String::new());
        } else if let Some(piece) = pieces.last_mut() {
            piece.push(c);
        }
    }
    pieces.retain(|piece| !piece.trim().is_empty());
    pieces
}

impl Case {
    /// Returns the arguments that are numbers, usually node ids.
    pub(crate) fn numbers(&self) -> Vec<u64> {
        self.args
            .iter()
            .filter(|arg| arg.values.is_none())
            .filter_map(|arg| arg.key.parse().ok())
            .collect()
    }

    /// Returns the values of `key`, or an empty list.
    pub(crate) fn values(&self, key: &str) -> &[String] {
        self.args
            .iter()
            .find(|arg| arg.key == key)
            .and_then(|arg| arg.values.as_deref())
            .unwrap_or_default()
    }

    /// Returns the value of `key`, or `None`.
    pub(crate) fn value(&self, key: &str) -> Option<&str> {
        self.values(key).first().map(String::as_str)
    }

    /// Returns the parsed value of `key`, or `None`.
    pub(crate) fn parsed<T: std::str::FromStr>(&self, key: &str) -> Result<Option<T>, String> {
        let Some(value) = self.value(key) else {
            return Ok(None);
        };
        value
            .parse()
            .map(Some)
            .map_err(|_| format!("{key}={value} is not a valid value"))
    }

    /// Returns the values of `key` as numbers.
    pub(crate) fn number_list(&self, key: &str) -> Result<Vec<u64>, String> {
        self.values(key)
            .iter()
            .map(|value| {
                value
                    .parse()
                    .map_err(|_| format!("{key} takes numbers, not {value}"))
            })
            .collect()
    }
}
