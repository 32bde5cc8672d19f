//! Compares a won game with its replay, to find the move at which the rule makes a difference.
//!
//! A won game ends in the middle of a move, and its replay goes on. So only what has happened
//! without the rule counts as a difference, and not what has happened only with it.

use serde::Serialize;
use sim::NodeView;

use super::Frame;
use super::harm::{Remark, entry_at, name};

/// What a move leads to without the rule, and with it.
#[derive(Debug, Serialize)]
pub(super) struct Contrast {
    off: Remark,
    on: Remark,
}

impl Contrast {
    /// Each text continues a sentence that begins with the node's name.
    fn of(node: u64, index: Option<u64>, off: &str, on: &str) -> Self {
        let remark = |text| Remark::new(format!("n{node} {text}.")).mark(node, index, "");
        Contrast {
            off: remark(off),
            on: remark(on),
        }
    }
}

/// Takes the state after each move of both games. Returns the position of the decisive move.
pub(super) fn find(off: &[Frame], on: &[Frame]) -> Option<(usize, Contrast)> {
    let moves = || off.iter().zip(on).enumerate();
    let (at, effect) = moves().find_map(|(at, (off, on))| {
        let kinds = [winner, log, answer, commit];
        Some((at, kinds.iter().find_map(|kind| kind(off, on))?))
    })?;
    // An election can have the same winner although one voter decides differently. So a vote counts
    // only in a term that has gained a winner.
    let cause = extra_winner(&off[at], &on[at]).and_then(|(term, _)| {
        let mut so_far = moves().take(at + 1);
        so_far.find_map(|(at, (off, on))| Some((at, vote(off, on, term)?)))
    });
    cause.or(Some((at, effect)))
}

fn nodes<'a>(off: &'a Frame, on: &'a Frame) -> impl Iterator<Item = (&'a NodeView, &'a NodeView)> {
    off.nodes.iter().zip(&on.nodes)
}

fn extra_winner(off: &Frame, on: &Frame) -> Option<(u64, u64)> {
    (off.winners.iter().copied()).find(|it| !on.winners.contains(it))
}

fn winner(off: &Frame, on: &Frame) -> Option<Contrast> {
    let (_, id) = extra_winner(off, on)?;
    Some(Contrast::of(
        id,
        None,
        "is elected",
        "has too few votes to be elected",
    ))
}

fn vote(off: &Frame, on: &Frame, term: u64) -> Option<Contrast> {
    let mut cast = off.ballots.difference(&on.ballots);
    if let Some((_, voter, candidate)) = cast.find(|it| it.0 == term) {
        let [off, on] = ["votes", "does not vote"].map(|it| format!("{it} for n{candidate}"));
        return Some(Contrast::of(*voter, None, &off, &on));
    }
    nodes(off, on).find_map(|(node, other)| {
        let vote = other
            .vote
            .filter(|_| node.vote.is_none() && node.term == term)?;
        let was_cast = off.ballots.contains(&(term, node.id, vote));
        let [off, on] =
            ["has forgotten", "remembers"].map(|it| format!("{it} its vote for n{vote}"));
        was_cast.then(|| Contrast::of(node.id, None, &off, &on))
    })
}

fn answer(off: &Frame, on: &Frame) -> Option<Contrast> {
    off.exchanges.iter().enumerate().find_map(|(at, off)| {
        // With the rule on, the node may not even take the request.
        let other = on.exchanges.get(at).and_then(|it| it.response);
        let (_, seen) = off.response.filter(|_| other.is_none())?;
        let (said, silent) = match off.writes {
            Some(value) => (
                format!("tells Ada that x={value} is done"),
                format!("does not confirm x={value}"),
            ),
            None => (
                format!("tells Ben that x is {seen}"),
                "keeps Ben waiting".to_owned(),
            ),
        };
        Some(Contrast::of(off.node, None, &said, &silent))
    })
}

fn log(off: &Frame, on: &Frame) -> Option<Contrast> {
    nodes(off, on).find_map(|(node, other)| {
        node.log.iter().rev().find_map(|entry| {
            let index = entry.index;
            let instead = match entry_at(other, index) {
                Some(it) if it.term == entry.term => return None,
                Some(it) => name(it),
                None => "nothing".to_owned(),
            };
            let [off, on] = [name(entry), instead].map(|it| format!("has {it} at index {index}"));
            Some(Contrast::of(node.id, Some(index), &off, &on))
        })
    })
}

fn commit(off: &Frame, on: &Frame) -> Option<Contrast> {
    let reached = on.nodes.iter().map(|it| it.commit).max()?;
    let node = off.nodes.iter().find(|it| it.commit > reached)?;
    let entry = name(entry_at(node, node.commit)?);
    let [off, on] = ["commits", "does not commit"].map(|it| format!("{it} {entry}"));
    Some(Contrast::of(node.id, Some(node.commit), &off, &on))
}
