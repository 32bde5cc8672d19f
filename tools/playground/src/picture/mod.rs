//! What the picture of a cluster says. The page's script draws it, and so does `cargo book` for
//! print, so the two cannot disagree.

mod cards;
mod clients;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use sim::{EntryView, Exchange, FollowerView, NodeView};

use crate::message::Message;
pub use cards::{Card, Payload};
pub use clients::{Bubble, Client};

/// Older entries than these are left out.
const MOST_COLUMNS: u64 = 40;

/// A part of the picture that a page may not have explained yet.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Part {
    /// Terms, and with them timers, indexes and no-ops.
    Terms,
    /// The nodes' votes.
    Votes,
    /// The logs.
    Logs,
    /// The entry that comes before the new ones in a message.
    Checks,
    /// A candidate's last entry in its request.
    LastEntries,
    /// The leader's next and match indexes.
    Progress,
    /// The clients, and the value that they write.
    Clients,
    /// The messages.
    Messages,
}

/// The words and boxes of a cluster at one moment.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Picture {
    /// The nodes, in the order of their ids.
    pub nodes: Vec<Node>,
    /// The headings of the logs' columns, or `None` if the logs are hidden.
    pub indexes: Option<Vec<u64>>,
    /// Ada, who writes, and Ben once he has read.
    pub clients: Vec<Client>,
    /// The messages on their way.
    pub cards: Vec<Card>,
}

/// A node and its log.
#[derive(Clone, Debug, Deserialize, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Node {
    /// The id.
    pub id: u64,
    /// Its role in one word, such as `leader`, `down` or `learner`.
    pub role: String,
    /// Its data, such as `x = 1`. A question mark follows a value that no majority has.
    pub value: Option<String>,
    /// Its current term.
    pub term: Option<u64>,
    /// Its vote in words, and whether that breaks a rule.
    pub vote: Option<(String, bool)>,
    /// If a partition separates it from the largest group: whom it can still reach, in words.
    pub apart: Option<String>,
    /// A box for each column.
    pub cells: Vec<Cell>,
    /// The leader's next and match index for this node.
    pub progress: Option<(u64, u64)>,
}

/// A place in a log.
#[derive(Clone, Debug, Deserialize, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Cell {
    /// The index.
    pub index: u64,
    /// `empty`, `writing`, `stored`, `committed` or `compacted`.
    pub state: String,
    /// The entry's term.
    pub term: Option<u64>,
    /// The entry's command.
    pub text: String,
}

/// The state that a picture is made from.
pub(crate) struct Subject<'a> {
    pub(crate) nodes: &'a [NodeView],
    pub(crate) messages: &'a [Message],
    pub(crate) followers: &'a [FollowerView],
    pub(crate) groups: &'a [Vec<u64>],
    pub(crate) exchanges: &'a [Exchange],
    /// The term, the voter and the candidate of every vote so far.
    pub(crate) ballots: &'a BTreeSet<(u64, u64, u64)>,
    /// Whether the latest answer to a client was wrong.
    pub(crate) is_answer_wrong: bool,
    pub(crate) hides: &'a [Part],
}

impl Subject<'_> {
    pub(crate) fn picture(&self) -> Picture {
        let ends = self.nodes.iter();
        let ends = ends.map(|it| it.log.last().map_or(it.snapshot, |entry| entry.index));
        let last = ends.max().unwrap_or(0).max(1);
        let columns: Vec<u64> = (last.saturating_sub(MOST_COLUMNS) + 1..=last).collect();
        let nodes = self.nodes.iter().map(|it| self.node(it, &columns));
        let messages = self.only_with(Part::Messages, self.messages);
        let cards = messages.into_iter().flatten().map(|it| self.card(it));
        Picture {
            nodes: nodes.collect(),
            indexes: self
                .shows(Part::Logs)
                .then(|| self.only_with(Part::Terms, columns).unwrap_or_default()),
            clients: (self.only_with(Part::Clients, self.clients())).unwrap_or_default(),
            cards: cards.collect(),
        }
    }

    fn shows(&self, part: Part) -> bool {
        !self.hides.contains(&part)
    }

    fn only_with<T>(&self, part: Part, value: T) -> Option<T> {
        self.shows(part).then_some(value)
    }

    fn node(&self, node: &NodeView, columns: &[u64]) -> Node {
        let role = match node {
            _ if node.voter || node.role == "leader" => node.role,
            _ if !node.member => "outside",
            _ if node.up => "learner",
            _ => node.role,
        };
        let leaders = self.nodes.iter().filter(|it| it.role == "leader");
        let leader = leaders.max_by_key(|it| it.term).map(|it| it.id);
        let known =
            (self.followers.iter()).find(|it| it.id == node.id && Some(it.leader) == leader);
        Node {
            id: node.id,
            role: role.to_owned(),
            value: (node.up && self.shows(Part::Clients)).then(|| self.value(node)),
            term: self.only_with(Part::Terms, node.term),
            vote: self.only_with(Part::Votes, self.vote(node)),
            apart: self.apart(node.id),
            cells: (self.only_with(Part::Logs, self.cells(node, columns))).unwrap_or_default(),
            progress: known
                .and_then(|it| self.only_with(Part::Progress, (it.next_index, it.match_index))),
        }
    }

    fn value(&self, node: &NodeView) -> String {
        // Without the logs, this is the only sign that a node has stored a write. Showing the
        // applied value would contradict "a majority has stored it".
        let mut stored = node.log.iter().rev().filter(|it| it.durable);
        let newest = stored.find_map(|it| Some((it, it.text.strip_prefix("x=")?)));
        if let Some((entry, value)) = newest.filter(|_| !self.shows(Part::Logs)) {
            let copies = self.nodes.iter().filter(|it| it.log.contains(entry));
            let is_agreed = entry.index <= node.commit || 2 * copies.count() > self.nodes.len();
            return format!("x = {value}{}", if is_agreed { "" } else { "?" });
        }
        // Some runs of the simulator use the other registers.
        match self.exchanges.last().map(|it| it.register.as_str()) {
            Some("y") => format!("y = {}", node.registers.y),
            Some("z") => format!("z = {}", node.registers.z),
            _ => format!("x = {}", node.registers.x),
        }
    }

    fn vote(&self, node: &NodeView) -> (String, bool) {
        let cast = (self.ballots.iter()).filter(|it| (it.0, it.1) == (node.term, node.id));
        let cast: Vec<String> = cast.map(|it| format!("n{}", it.2)).collect();
        match (node.vote, &cast[..]) {
            (_, [_, _, ..]) => (format!("voted {}", cast.join("+")), true),
            (Some(vote), _) => (format!("voted n{vote}"), false),
            (None, [forgotten]) => (format!("forgot {forgotten}"), true),
            (None, []) => ("not voted".to_owned(), false),
        }
    }

    fn apart(&self, id: u64) -> Option<String> {
        let largest = self.groups.iter().rev().max_by_key(|it| it.len())?;
        let own = self.groups.iter().find(|it| it.contains(&id))?;
        let others = own.iter().filter(|it| **it != id);
        let others: Vec<String> = others.map(|it| format!("n{it}")).collect();
        (own != largest).then(|| match others[..] {
            [] => "cut off".to_owned(),
            _ => format!("with {}", others.join("+")),
        })
    }

    fn cells(&self, node: &NodeView, columns: &[u64]) -> Vec<Cell> {
        let stored = |entry: &EntryView| Cell {
            index: entry.index,
            state: match entry {
                _ if !entry.durable => "writing",
                _ if entry.index <= node.commit => "committed",
                _ => "stored",
            }
            .to_owned(),
            term: self.only_with(Part::Terms, entry.term),
            text: shorten(&entry.text),
        };
        if !self.shows(Part::Terms) {
            let writes = node.log.iter().filter(|it| !is_no_op(it));
            return writes.map(stored).collect();
        }
        let missing = |index| {
            let is_compacted = index <= node.snapshot;
            Cell {
                index,
                state: if is_compacted { "compacted" } else { "empty" }.to_owned(),
                term: None,
                text: if is_compacted { "snap" } else { "" }.to_owned(),
            }
        };
        let at = |&index: &u64| {
            let entry = node.log.iter().find(|it| it.index == index);
            entry.map_or_else(|| missing(index), stored)
        };
        columns.iter().map(at).collect()
    }
}

pub(crate) fn is_no_op(entry: &EntryView) -> bool {
    entry.text == "no-op"
}

/// Shortens membership changes, which do not fit into a box.
fn shorten(text: &str) -> String {
    let change = |change: &str| {
        let voter = change.strip_suffix(" becomes a voter");
        let removed = change.strip_suffix(" is removed");
        let signed = voter.map(|it| (it, '+')).or(removed.map(|it| (it, '−')));
        match signed {
            Some((name, sign)) => format!("{sign}{name}"),
            None => change.replace(" becomes a learner", " learner"),
        }
    };
    let changes: Vec<String> = text.split(" and ").map(change).collect();
    changes.join(" ")
}
