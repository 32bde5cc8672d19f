//! Remembers where each term of the committed log begins and ends, also after a compaction.
//!
//! PostgreSQL keeps the history of its timelines for the same reason. A gap proves nothing, so a
//! node that has lost this record, or has joined with a snapshot, only notices fewer forks.

use raft_kernel::{Entry, Index, Payload, Term};
use serde::{Deserialize, Serialize};

/// The number of terms that a node remembers.
const MAX_TERMS: usize = 4096;

/// The first entry of a term that is not empty. It tells two leaders of one term apart, because a
/// node that has gone back to an old copy has restarted, and opens its session with a new nonce.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Opening {
    pub(super) index: Index,
    pub(super) checksum: u32,
}

/// Committed entries of one term. The term may have more, before and after these.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Span {
    term: Term,
    first: Index,
    last: Index,
    /// Whether this node has seen the term begin, and only empty entries since.
    awaits_opening: bool,
    opening: Option<Opening>,
}

/// The terms of the applied entries, in order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Terms {
    spans: Vec<Span>,
    /// Whether there is news that a restart could not get from the last entry before the log.
    #[serde(skip)]
    has_changed: bool,
}

impl Terms {
    /// The index and the term of the last entry that was recorded.
    pub(super) fn last(&self) -> Option<(Index, Term)> {
        self.spans.last().map(|it| (it.last, it.term))
    }

    /// The term of a committed entry, if it is known.
    pub(super) fn term_at(&self, index: Index) -> Option<Term> {
        let span = self.spans[self.spans.partition_point(|it| it.last < index)..].first()?;
        (span.first <= index).then_some(span.term)
    }

    pub(super) fn opening(&self, term: Term) -> Option<Opening> {
        self.spans.iter().rfind(|it| it.term == term)?.opening
    }

    /// Records a committed entry. `read` returns that entry, and is called only if it matters.
    pub(super) fn record(
        &mut self,
        index: Index,
        term: Term,
        read: impl FnOnce() -> Option<Entry>,
    ) {
        let last = self.last();
        if last.is_some_and(|(known, _)| index <= known) {
            return;
        }
        if last.is_none_or(|(_, known)| known != term) {
            self.spans
                .drain(..self.spans.len().saturating_sub(MAX_TERMS - 1));
            self.spans.push(Span {
                term,
                first: index,
                last: index,
                awaits_opening: true,
                opening: None,
            });
        }
        let Some(span) = self.spans.last_mut() else {
            return;
        };
        span.last = index;
        if span.awaits_opening {
            let follows = last.is_some_and(|(known, _)| known + 1 == index);
            let entry = follows.then(read).flatten();
            span.awaits_opening = entry
                .as_ref()
                .is_some_and(|it| it.payload == Payload::Empty);
            span.opening = entry.filter(|_| !span.awaits_opening).map(|it| Opening {
                index,
                checksum: super::forks::checksum(&it),
            });
            self.has_changed = true;
        }
    }

    /// Returns a copy to be stored, if that is due.
    pub(super) fn take_changed(&mut self) -> Option<Terms> {
        std::mem::take(&mut self.has_changed).then(|| self.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each entry is an index, a term and a command, which may be empty.
    fn recorded(entries: &[(Index, Term, &'static str)]) -> Terms {
        let mut terms = Terms::default();
        for &(index, term, command) in entries {
            let payload = match command {
                "" => Payload::Empty,
                _ => Payload::Command(command.into()),
            };
            let entry = Entry {
                term,
                index,
                payload,
            };
            terms.record(index, term, || Some(entry));
        }
        terms
    }

    #[test]
    fn a_gap_is_bridged_only_within_a_term() {
        let terms = recorded(&[(3, 1, "a"), (6, 1, "b"), (9, 2, "c"), (10, 4, "")]);
        let known: Vec<_> = (2..=11).map(|it| terms.term_at(it).unwrap_or(0)).collect();
        assert_eq!(known, [0, 1, 1, 1, 1, 0, 0, 2, 4, 0]);
    }

    #[test]
    fn an_opening_is_known_only_if_no_entry_before_it_was_missed() {
        let opening = |entries| recorded(entries).opening(2);
        let first = opening(&[(1, 1, "a"), (2, 2, ""), (3, 2, "b"), (4, 2, "c")]);
        assert_eq!(first.map(|it| it.index), Some(3));
        assert_ne!(opening(&[(1, 1, "a"), (2, 2, ""), (3, 2, "x")]), first);
        assert_eq!(opening(&[(2, 2, ""), (3, 2, "b")]), None);
        assert_eq!(opening(&[(1, 1, "a"), (3, 2, "b")]), None);
        assert_eq!(opening(&[(1, 1, "a"), (2, 2, ""), (4, 2, "c")]), None);
    }

    #[test]
    fn only_the_latest_terms_are_kept_and_commands_cause_no_writes() {
        let entries: Vec<_> = (1..=5000).map(|it| (it, it, "a")).collect();
        let mut terms = recorded(&entries);
        assert_eq!([904, 905].map(|it| terms.term_at(it)), [None, Some(905)]);
        assert!(terms.take_changed().is_some());
        terms.record(5001, 5000, || None);
        assert_eq!(terms.take_changed(), None);
    }
}
