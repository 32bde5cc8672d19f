//! Says in plain words what a violation has broken, and where the picture shows it.

use serde::Serialize;
use sim::{EntryView, Exchange, NodeView, Property};

use super::Frame;
use crate::picture::is_no_op;

/// A sentence about the cluster, and the parts of the picture that it is about.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Remark {
    text: String,
    marks: Vec<Mark>,
}

/// A node, or the entry at `index` in its log, with a few words.
#[derive(Clone, Debug, Serialize)]
struct Mark {
    node: u64,
    index: Option<u64>,
    note: String,
}

impl Remark {
    pub(super) fn new(text: String) -> Self {
        let marks = Vec::new();
        Remark { text, marks }
    }

    pub(super) fn mark(mut self, node: u64, index: Option<u64>, words: &str) -> Self {
        self.marks.push(Mark {
            node,
            index,
            note: words.to_owned(),
        });
        self
    }
}

/// Explains the violation that has just happened. `committed` lists every entry that a node has
/// ever committed.
pub(super) fn explain(property: Property, frame: &Frame, committed: &[EntryView]) -> Remark {
    let (found, otherwise) = match property {
        Property::ElectionSafety => (two_leaders(frame), "One term has had two leaders."),
        Property::LogMatching => (
            false_match(&frame.nodes),
            "Two logs have had the same entry, but different ones before it.",
        ),
        Property::LeaderCompleteness => (
            lost_entry(&frame.nodes, committed),
            "A leader lacks a committed entry.",
        ),
        Property::Linearizability => (
            wrong_answer(&frame.exchanges),
            "No single server could have given the clients these answers.",
        ),
        _ => (None, "A node has found a contradiction, and has given up."),
    };
    found.unwrap_or_else(|| Remark::new(otherwise.to_owned()))
}

pub(super) fn entry_at(node: &NodeView, index: u64) -> Option<&EntryView> {
    node.log.iter().find(|it| it.index == index)
}

/// Names an entry in a sentence.
pub(super) fn name(entry: &EntryView) -> String {
    if is_no_op(entry) {
        format!("the no-op of term {}", entry.term)
    } else {
        entry.text.clone()
    }
}

fn pairs<T>(all: &[T]) -> impl Iterator<Item = (&T, &T)> {
    let with_later = move |(at, one)| all[at + 1..].iter().map(move |other| (one, other));
    all.iter().enumerate().flat_map(with_later)
}

fn two_leaders(frame: &Frame) -> Option<Remark> {
    let (&(term, one), &(_, other)) = pairs(&frame.winners).find(|(a, b)| a.0 == b.0)?;
    let (one, other) = (one.min(other), one.max(other));
    let note = format!("won term {term}");
    let remark = Remark::new(format!("n{one} and n{other} have both won term {term}."));
    Some(remark.mark(one, None, &note).mark(other, None, &note))
}

fn false_match(nodes: &[NodeView]) -> Option<Remark> {
    pairs(nodes).find_map(|(one, other)| {
        let both = (one.log.iter().rev()).filter_map(|it| Some((it, entry_at(other, it.index)?)));
        let mut both = both.skip_while(|(a, b)| a.term != b.term);
        let (shared, _) = both.next()?;
        let (own, theirs) = both.find(|(a, b)| a.term != b.term)?;
        let remark = Remark::new(format!(
            "n{} and n{} agree on entry {}, but before it one has {} and the other {}.",
            one.id,
            other.id,
            shared.index,
            name(own),
            name(theirs)
        ));
        let remark = remark.mark(
            one.id,
            Some(own.index),
            &format!("entry {}: {}", own.index, own.text),
        );
        Some(remark.mark(
            other.id,
            Some(own.index),
            &format!("entry {}: {}", own.index, theirs.text),
        ))
    })
}

fn lost_entry(nodes: &[NodeView], committed: &[EntryView]) -> Option<Remark> {
    let has = |node: &NodeView, entry: &EntryView| {
        // A view has only the end of a long log.
        node.log.first().is_some_and(|it| entry.index < it.index)
            || entry_at(node, entry.index).is_some_and(|it| it.term == entry.term)
    };
    let leaders = nodes.iter().filter(|it| it.role == "leader");
    let leader = leaders.max_by_key(|it| it.term)?;
    let lost = committed.iter().filter(|it| !has(leader, it));
    let lost = lost.min_by_key(|it| is_no_op(it))?;
    let remark = Remark::new(format!(
        "The new leader n{} lacks {}, which was declared committed, and is about to overwrite it.",
        leader.id,
        name(lost)
    ));
    let index = Some(lost.index);
    let remark = remark.mark(leader.id, index, &format!("lacks {}", lost.text));
    let holders = nodes.iter().filter(|it| has(it, lost));
    Some(holders.fold(remark, |remark, it| remark.mark(it.id, index, "")))
}

fn wrong_answer(exchanges: &[Exchange]) -> Option<Remark> {
    let last = exchanges.iter().max_by_key(|it| it.response)?;
    let (order, seen) = last.response?;
    let earlier = exchanges.iter().filter_map(|it| {
        let (at, found) = it.response?;
        let value = it.writes.unwrap_or(found);
        (at < order && value != seen && it.node != last.node).then_some((at, it.node, value))
    });
    let (_, witness, value) = earlier.max()?;
    let node = last.node;
    let (text, said) = match last.writes {
        Some(new) => (
            format!(
                "n{witness} confirmed x={value}, and n{node} confirmed x={new} as if that had never happened."
            ),
            new,
        ),
        None => (
            format!(
                "n{witness} had confirmed x={value}, but then n{node} told Ben that x is {seen}."
            ),
            seen,
        ),
    };
    let remark = Remark::new(text).mark(witness, None, &format!("said x={value}"));
    Some(remark.mark(node, None, &format!("said x={said}")))
}
