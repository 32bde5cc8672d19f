//! Parses diffs in all common forms.
//!
//! The parser supports `git diff` with most options, `git show`, `git format-patch`, `diff -u`,
//! `diff -c` and plain `diff`. The diff may have colour codes, indentation and other text around
//! it. The rule: an unclear diff is rejected with an error that says what to do. The parser does
//! not guess, because testing a misread change would prove nothing. There is one exception: if the
//! text ends a few lines before the end of a unified hunk, the parser assumes that the missing
//! lines are blank context lines.
//!
//! | module | what it does |
//! |---|---|
//! | `clean` | removes colour codes and indentation |
//! | `parser` | reads file names and renames, and finds where hunks begin |
//! | `unified`, `context`, `normal` | parse hunks, with one module for each diff format |

mod clean;
mod context;
mod normal;
mod parser;
mod unified;

pub(crate) use parser::parse;

/// What a diff changes in one file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FileDiff {
    pub(crate) old: Name,
    pub(crate) new: Name,
    pub(crate) kind: Kind,
    /// Whether git wrote the diff.
    pub(crate) is_from_git: bool,
    /// The number of the commit that contains this change. A diff can have several commits, as in
    /// the output of `git log -p`.
    pub(crate) commit: usize,
    pub(crate) hunks: Vec<Hunk>,
}

/// The kind of change. Only git reports renames and copies: in the output of `diff`, two different
/// names do not imply a rename.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Edit,
    Rename,
    Copy,
}

/// A file's name, as written in the diff.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Name {
    /// The diff does not contain the name.
    Missing,
    /// `/dev/null`: the file does not exist on this side of the diff.
    NoFile,
    Path(String),
}

/// Lines that change together, with the lines around them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Hunk {
    /// The number of lines before the hunk in the old file.
    pub(crate) old_start: usize,
    /// The number of lines before the hunk in the new file.
    pub(crate) new_start: usize,
    pub(crate) lines: Vec<Line>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Line {
    /// A line that is in both the old file and the new file.
    Context(String),
    Delete(String),
    Insert(String),
}

impl Hunk {
    /// The lines of the old file.
    pub(crate) fn old_lines(&self) -> Vec<&str> {
        let old = self.lines.iter().filter_map(|line| match line {
            Line::Context(text) | Line::Delete(text) => Some(text.as_str()),
            Line::Insert(_) => None,
        });
        old.collect()
    }

    /// The lines of the new file.
    pub(crate) fn new_lines(&self) -> Vec<&str> {
        let new = self.lines.iter().filter_map(|line| match line {
            Line::Context(text) | Line::Insert(text) => Some(text.as_str()),
            Line::Delete(_) => None,
        });
        new.collect()
    }

    /// The hunk that reverts this one.
    fn reversed(self) -> Self {
        let lines = self.lines.into_iter().map(|line| match line {
            Line::Context(text) => Line::Context(text),
            Line::Delete(text) => Line::Insert(text),
            Line::Insert(text) => Line::Delete(text),
        });
        Hunk {
            old_start: self.new_start,
            new_start: self.old_start,
            lines: lines.collect(),
        }
    }
}

impl FileDiff {
    /// The change that reverts this one.
    pub(crate) fn reversed(self) -> Self {
        FileDiff {
            old: self.new,
            new: self.old,
            hunks: self.hunks.into_iter().map(Hunk::reversed).collect(),
            ..self
        }
    }
}
