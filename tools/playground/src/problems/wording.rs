//! A problem's question, its choices, and the reason for its key. Labels such as E4 are the rules of
//! "Raft on one page".

use super::generate::{Draft, Term};
use super::logs::{Logs, end};
use super::{Kind, ids};

/// Each "No" states a fact about the logs. The name of a rule would be ambiguous, since one rule
/// follows from another.
const VERDICTS: [&str; 4] = [
    "Yes",
    "No: within a log, the term goes down",
    "No: two logs have the same term at an index, but differ before it",
    "No: the same term starts at different indexes in two logs",
];

/// Joins names as in `n1, n2 and n4`.
pub(super) fn names(nodes: &[usize]) -> String {
    let names: Vec<String> = ids(nodes).iter().map(|id| format!("n{id}")).collect();
    match &names[..] {
        [most @ .., last] if !most.is_empty() => format!("{} and {last}", most.join(", ")),
        _ => names.concat(),
    }
}

/// Returns the situation, which is the same for a whole kind, and the question.
pub(super) fn question(kind: Kind, logs: &Logs) -> (&'static str, String) {
    match kind {
        Kind::Elect => (
            "Consider each node separately: it alone starts an election, in a term newer than any so far. All answers arrive, and no log changes meanwhile.",
            "Mark every node that would win its election.".into(),
        ),
        Kind::Safe => (
            "All nodes have just restarted with these logs, and no message is on its way. From now on, nodes may crash, and messages may be lost.",
            format!(
                "What is the highest index up to which every future leader is certain to have the same entries as n{} has now?",
                logs.best() + 1
            ),
        ),
        Kind::Possible => (
            "Nodes may crash at any time, and messages may be lost. A leader may send its entries one at a time, and some terms may have no entries.",
            "Can nodes that follow the rules have these logs at the same time?".into(),
        ),
    }
}

pub(super) fn choices(kind: Kind, logs: &Logs) -> Vec<(usize, String)> {
    match kind {
        Kind::Elect => (1..=logs.0.len())
            .map(|id| (id, format!("n{id}")))
            .collect(),
        Kind::Safe => (0..=logs.0[logs.best()].len())
            .map(|it| (it, it.to_string()))
            .collect(),
        Kind::Possible => VERDICTS
            .map(str::to_owned)
            .into_iter()
            .enumerate()
            .collect(),
    }
}

pub(super) fn reason(kind: Kind, Draft { logs, key, history }: &Draft) -> String {
    match kind {
        Kind::Elect => ranking(logs),
        Kind::Safe => safety(logs, key[0]),
        Kind::Possible => violation(logs)
            .unwrap_or_else(|| format!("Here is one way. {}", narrate(history).join(" "))),
    }
}

fn ranking(logs: &Logs) -> String {
    let groups = (1..=logs.0.len()).rev().filter_map(|votes| {
        let node = (0..logs.0.len()).find(|&it| logs.voters(it).len() == votes)?;
        let (term, index) = end(&logs.0[node]);
        let names = names(&logs.nodes(|log| end(log) == (term, index)));
        Some(format!("{votes} for {names} (term {term}, length {index})"))
    });
    format!(
        "Voters compare the last term, and then the length (E4). A candidate needs {} votes, including its own. There would be {}.",
        logs.majority(),
        groups.collect::<Vec<_>>().join("; ")
    )
}

fn safety(logs: &Logs, index: usize) -> String {
    let holders = logs.holders(index);
    let safe = if holders.len() == logs.0.len() {
        "every node".to_owned()
    } else {
        format!(
            "{}, a majority. Every log without it is less up to date than one that ends with it, so this majority will always refuse a candidate that lacks it (E4)",
            names(&holders)
        )
    };
    let next = index + 1;
    let danger = logs.rival(next).map(|rival| {
        let (name, voters) = (names(&[rival]), names(&logs.voters(rival)));
        format!(" But {name} can win without n{}'s entry {next}, with the votes of {voters}, and then overwrite it (R4).", logs.best() + 1)
    });
    format!("Entry {index} is on {safe}.{}", danger.unwrap_or_default())
}

fn violation(logs: &Logs) -> Option<String> {
    let mut violations = logs.violations().into_iter().enumerate();
    let (rule, [a, b]) = violations.find_map(|(rule, cells)| Some((rule, cells?)))?;
    let (one, other, term) = (a.0 + 1, b.0 + 1, logs.term(a));
    let (index, later) = (a.1, b.1);
    Some(match rule {
        0 => format!(
            "In n{one}'s log, entry {later} has a lower term than entry {index}. A leader appends with its current term, which is at least that of any entry it has (T1, R1), and followers keep its order (R3)."
        ),
        1 => format!(
            "n{one} and n{other} both have an entry {index} of term {term}, but differ before it. The consistency check prevents that (R3, Log Matching)."
        ),
        _ => format!(
            "Term {term} begins at index {index} on n{one}, but at {later} on n{other}. The term has one leader (E3), and both logs must match that leader's up to those entries (R1, R3)."
        ),
    })
}

/// Returns a sentence for each term.
pub(super) fn narrate(history: &[Term]) -> Vec<String> {
    let sentence = |(at, Term { leader, logs }): (usize, &Term)| {
        let length = logs.0[*leader].len();
        let is_new = |node: usize| at == 0 || history[at - 1].logs.0[node] != logs.0[node];
        let copies = (1..=length).rev().filter_map(|index| {
            let mut nodes = logs.nodes(|log| log.len() == index);
            nodes.retain(|it| it != leader && is_new(*it));
            (!nodes.is_empty()).then(|| format!("to {} up to {index}", names(&nodes)))
        });
        let copies = copies.collect::<Vec<_>>().join(", and ");
        let copies = if copies.is_empty() {
            "to nobody"
        } else {
            &copies
        };
        format!(
            "n{} wins term {}, extends its log to index {length}, and copies it {copies}.",
            leader + 1,
            at + 1
        )
    };
    history.iter().enumerate().map(sentence).collect()
}
