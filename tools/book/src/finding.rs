//! Problems in the book: where each one is, and how to fix it.

use std::collections::BTreeSet;
use std::fmt;
use std::path::PathBuf;

/// A problem and its location. Findings are sorted by file, then by line.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Finding {
    /// Relative to the root of the repository.
    pub(crate) file: PathBuf,
    /// The line, counted from 1, or `None` if the problem affects the whole file.
    pub(crate) line: Option<usize>,
    pub(crate) problem: Problem,
}

/// What is wrong, and how to fix it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Problem {
    pub(crate) what: String,
    pub(crate) fix: String,
}

impl Problem {
    pub(crate) fn new(what: impl Into<String>, fix: impl Into<String>) -> Self {
        Self {
            what: what.into(),
            fix: fix.into(),
        }
    }

    pub(crate) fn at(self, file: impl Into<PathBuf>, line: impl Into<Option<usize>>) -> Finding {
        Finding {
            file: file.into(),
            line: line.into(),
            problem: self,
        }
    }
}

impl From<start::listing::Problem> for Problem {
    fn from(problem: start::listing::Problem) -> Self {
        Self::new(problem.what, problem.fix)
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.file.display())?;
        if let Some(line) = self.line {
            write!(f, ":{line}")?;
        }
        let mut what = self.problem.what.lines();
        writeln!(f, ": {}", what.next().unwrap_or_default())?;
        for detail in what {
            writeln!(f, "    {detail}")?;
        }
        write!(f, "    fix: {}", self.problem.fix)
    }
}

/// Prints each finding once, in order, and returns how many there are.
pub(crate) fn report(findings: Vec<Finding>) -> usize {
    let findings: BTreeSet<Finding> = findings.into_iter().collect();
    for finding in &findings {
        eprintln!("{finding}\n");
    }
    findings.len()
}

/// Formats a count with its noun: "1 link", "2 links".
pub(crate) fn counted(number: usize, noun: &str) -> String {
    let plural = if number == 1 { "" } else { "s" };
    format!("{number} {noun}{plural}")
}
