//! The log that the cluster has agreed on. Once any node has applied an entry at an index, every
//! other node must apply the same entry at that index.

use std::collections::{BTreeMap, BTreeSet};

use ch06_two_node_snapshot::StateMachine;
use ch07_detour_change_state_machine::Sum;
use raft_kernel::{Entry, Index, NodeId, Payload, Term};

use super::{Property, Verdict, Violation};

#[derive(Debug, Default)]
pub(super) struct Agreed {
    /// The applied entries, starting with index 1.
    log: Vec<Fact>,
    /// The index of each number in the log.
    numbers: BTreeMap<u64, Index>,
    /// All numbers that clients have proposed.
    proposed: BTreeSet<u64>,
}

#[derive(Debug)]
struct Fact {
    entry: Entry,
    /// The term that a node was in when it became the first to apply the entry. The entry was
    /// committed in this term or an earlier one.
    in_term: Term,
    /// The sum of all numbers up to this entry.
    sum: Sum,
}

impl Agreed {
    pub(super) fn proposes(&mut self, number: u64) {
        self.proposed.insert(number);
    }

    /// Checks an entry that a node applies. Returns true if no node has applied the entry before.
    pub(super) fn applied(
        &mut self,
        id: NodeId,
        entry: &Entry,
        in_term: Term,
    ) -> Result<bool, Violation> {
        if let Some(known) = self.at(entry.index) {
            if known.entry == *entry {
                return Ok(false);
            }
            let what = format!(
                "node {id} applies {entry:?}, but another node applied {:?}",
                known.entry
            );
            return Err(Violation::of(Property::StateMachineSafety, what));
        }
        let mut sum = self.log.last().map_or_else(Sum::default, |last| last.sum);
        if let Payload::Command(command) = &entry.payload {
            let number = command.as_ref().try_into().map(u64::from_le_bytes);
            match number.ok().filter(|number| self.proposed.contains(number)) {
                Some(number) => self.is_new(number, entry.index)?,
                None => {
                    let what = format!("nobody proposed {entry:?}");
                    return Err(Violation::of(Property::NothingInvented, what));
                }
            }
            let added = StateMachine::apply(&mut sum, command);
            added.map_err(|error| Violation::of(Property::State, error.to_string()))?;
        }
        self.log.push(Fact {
            entry: entry.clone(),
            in_term,
            sum,
        });
        Ok(true)
    }

    /// Records the index of a number, and checks that the number was not in the log before.
    fn is_new(&mut self, number: u64, index: Index) -> Verdict {
        match self.numbers.insert(number, index) {
            None => Ok(()),
            Some(first) => {
                let what = format!("{number} is both entry {first} and entry {index}");
                Err(Violation::of(Property::NothingTwice, what))
            }
        }
    }

    /// Checks an acknowledgement: the number must be in the log at this index.
    pub(super) fn acknowledged(&self, number: u64, index: Index) -> Verdict {
        let found = self.numbers.get(&number);
        if found == Some(&index) {
            return Ok(());
        }
        let found = found.map_or("not in the log".to_owned(), |at| format!("entry {at}"));
        let what = format!("{number} was acknowledged as entry {index}, but is {found}");
        Err(Violation::of(Property::NothingLost, what))
    }

    /// Checks the last index and term of a snapshot that a node has started from or installed.
    pub(super) fn snapshot(&self, id: NodeId, index: Index, term: Term) -> Verdict {
        if index == 0 || self.term(index) == Some(term) {
            return Ok(());
        }
        let what = format!(
            "node {id} has a snapshot up to entry {index} of term {term}, but no node has applied \
             such an entry"
        );
        Err(Violation::of(Property::StateMachineSafety, what))
    }

    /// Checks the sum of a node that has applied everything up to `index`.
    pub(super) fn state(&self, id: NodeId, index: Index, total: u64) -> Verdict {
        let expected = self.at(index).map_or(0, |fact| fact.sum.total());
        if total == expected {
            return Ok(());
        }
        let what =
            format!("node {id} has the sum {total} after entry {index}, expected {expected}");
        Err(Violation::of(Property::State, what))
    }

    /// Returns the index and term of each entry that some node had applied in a term earlier than
    /// `term`. Skips the entries before index `first`.
    pub(super) fn before_term(
        &self,
        first: Index,
        term: Term,
    ) -> impl Iterator<Item = (Index, Term)> {
        let from = usize::try_from(first.saturating_sub(1)).unwrap_or(usize::MAX);
        let facts = self.log.iter().skip(from);
        facts
            .filter(move |fact| fact.in_term < term)
            .map(|fact| (fact.entry.index, fact.entry.term))
    }

    pub(super) fn term(&self, index: Index) -> Option<Term> {
        match index {
            0 => Some(0),
            _ => self.at(index).map(|fact| fact.entry.term),
        }
    }

    pub(super) fn last(&self) -> Index {
        self.log.len() as Index
    }

    pub(super) fn total(&self) -> u64 {
        self.log.last().map_or(0, |last| last.sum.total())
    }

    pub(super) fn numbers(&self) -> usize {
        self.numbers.len()
    }

    fn at(&self, index: Index) -> Option<&Fact> {
        let place = usize::try_from(index.checked_sub(1)?).ok()?;
        self.log.get(place)
    }
}
