//! Describes the end of a story that has broken no promise, including what only looks like harm.

use raft_kernel::{Change, Entry, Role};

use crate::judge::Judge;
use crate::view::{NodeView, command};

/// The first remark says who leads.
/// `accepted` has the entry of each command that a leader has taken from its client.
pub(crate) fn remarks(judge: &Judge, accepted: &[Entry]) -> Vec<String> {
    let mut remarks = leaders(&judge.nodes);
    remarks.extend(absent(&judge.nodes));
    remarks.extend(dropped(judge, accepted));
    remarks.extend(behind(&judge.nodes));
    remarks
}

fn leaders(nodes: &[NodeView]) -> Vec<String> {
    let leaders = nodes.iter().filter(|it| it.role == Role::Leader);
    let leaders = leaders.map(|it| (it.hard_state.term, it.id));
    let Some((term, id)) = leaders.clone().max() else {
        return vec!["In the end, nobody leads.".to_owned()];
    };
    let terms = nodes.iter().map(|it| it.hard_state.term);
    let mut remarks = match terms.max().filter(|&newest| newest > term) {
        // The leader's term need not be over: it can commit if only a minority has moved on.
        Some(newest) => vec![
            format!("In the end, nobody leads term {newest}, the newest term."),
            format!("Node {id} still acts as the leader of term {term}."),
        ],
        None => vec![format!("In the end, node {id} leads term {term}.")],
    };
    for (term, id) in leaders.filter(|it| it.0 < term) {
        remarks.push(format!(
            "Node {id} has not heard that its term {term} is over."
        ));
    }
    remarks
}

fn absent(nodes: &[NodeView]) -> Option<String> {
    let entries = nodes.iter().flat_map(|it| &it.entries);
    let changes = entries
        .filter_map(Entry::conf_change)
        .flat_map(|it| &it.changes);
    let newcomers = changes.filter_map(|change| match change {
        Change::AddVoter(id) => Some(id),
        _ => None,
    });
    let mut voters = nodes.iter().flat_map(|it| &it.voters).chain(newcomers);
    let id = voters.find(|&&id| nodes.iter().all(|it| it.id != id))?;
    Some(format!(
        "There is no node {id}, so that voter will never answer."
    ))
}

fn dropped(judge: &Judge, accepted: &[Entry]) -> Option<String> {
    let is_dropped = |entry: &&Entry| match judge.committed(entry.index) {
        Some(committed) => committed != *entry,
        None => judge.nodes.iter().all(|it| it.lacks(entry)),
    };
    // With its term, because a client may have sent the same command again.
    let name = |entry: &Entry| Some(format!("{} of term {}", command(entry)?, entry.term));
    let names: Vec<String> = accepted
        .iter()
        .filter(is_dropped)
        .filter_map(name)
        .collect();
    let subject = match &names[..] {
        [] => return None,
        [one] => format!("The {one} was"),
        [others @ .., last] => format!("The {} and the {last} were", others.join(", the ")),
    };
    Some(format!(
        "{subject} not committed, and never will be, which is allowed."
    ))
}

fn behind(nodes: &[NodeView]) -> Option<String> {
    let newest = nodes.iter().max_by_key(|it| it.applied)?;
    let behind = nodes.iter().filter(|it| it.state != newest.state);
    Some(
        match &behind.map(|it| it.id.to_string()).collect::<Vec<_>>()[..] {
            [] => return None,
            [one] => format!("Node {one} is behind."),
            [others @ .., last] => {
                format!("Nodes {} and {last} are behind.", others.join(", "))
            }
        },
    )
}
