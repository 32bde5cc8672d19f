//! The project "Your own bank": its milestones, and their hints. `test` calls the judge.

mod test;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use bank_judge::{MILESTONES, PROMISES, Promise};

pub(crate) use test::test;

use crate::failure::Failure;
use crate::progress::Progress;
use crate::{aid, say};

/// The project's name on the command line.
pub(crate) const NAME: &str = "bank";
pub(crate) const PAGE: &str = "book/src/bank.md";
pub(crate) const SOLUTION: &str =
    "`cargo start bank --finished` writes our solution to target/bank-solution";
/// Every milestone depends on this promise, because a bank that does nothing keeps some others.
pub(crate) static FOUNDATION: &Promise = &PROMISES[0];

/// A milestone, which is displayed as its id: `bank.1`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Milestone(u8);

impl Milestone {
    pub(crate) fn all() -> impl Iterator<Item = Self> {
        (1..).map(Milestone).take(MILESTONES.len())
    }

    pub(crate) fn title(self) -> &'static str {
        MILESTONES[usize::from(self.0) - 1]
    }

    pub(crate) fn promises(self) -> impl Iterator<Item = &'static Promise> {
        PROMISES.iter().filter(move |it| it.milestone == self.0)
    }

    fn heading(self) -> String {
        format!("{self} · {}", self.title())
    }
}

impl fmt::Display for Milestone {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{NAME}.{}", self.0)
    }
}

/// The milestones that arguments such as `bank` and `bank.2` name, in order.
pub(crate) fn choose(selectors: &[String]) -> Result<Vec<Milestone>, String> {
    let mut chosen = BTreeSet::new();
    for selector in selectors {
        if selector == NAME {
            chosen.extend(Milestone::all());
            continue;
        }
        let id = selector.replace(['-', '/'], ".");
        let found = Milestone::all().find(|it| it.to_string() == id);
        chosen.insert(found.ok_or_else(|| {
            format!("`{selector}` is not a milestone. The bank has bank.1 to bank.5")
        })?);
    }
    Ok(Vec::from_iter(chosen))
}

/// Prints the project's part of `cargo exercise list`.
pub(crate) fn list() {
    say!("Project · Your own bank ({PAGE}), judged by `cargo exercise test bank`");
    for milestone in Milestone::all() {
        say!("  {milestone}  {}", milestone.title());
    }
}

/// Shows the next hint, together with those already seen.
pub(crate) fn hint(progress: &Progress, milestone: Milestone) -> Result<(), Failure> {
    let hints: BTreeMap<String, Vec<String>> =
        toml::from_str(include_str!("hints.toml")).expect("the hints are valid TOML");
    let id = milestone.to_string();
    aid::next_hint(progress, &id, &milestone.heading(), &hints[&id], SOLUTION)
}
