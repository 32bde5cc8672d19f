//! The checker: an observer that verifies Raft's properties after every step.
//!
//! The properties include the five listed in figure 3 of the paper. The checker does not trust the
//! nodes: it cross-checks what they stored, sent, applied and answered. Each check looks only at
//! new data or at a node's log, which compaction keeps short. So checking does not get slower as a
//! run goes on.

mod agreed;
mod property;
mod votes;

use std::collections::BTreeMap;

use ch01_single_node_cluster::Turn;
use raft_kernel::{
    AppendOutcome, Entry, HardState, Index, MemoryResult, MemoryStorage, Message, MessageBody,
    NodeId, Payload, Role, Status, Storage, StorageError, Term, VoteOutcome,
};

pub use property::{Property, Violation};

use agreed::Agreed;
use votes::Votes;

/// The result of a check.
pub type Verdict = Result<(), Violation>;

/// Everything that the checker has seen in a run.
#[derive(Debug, Default)]
pub struct Safety {
    /// The last known state of each node.
    nodes: BTreeMap<NodeId, Seen>,
    /// All votes and leaders.
    votes: Votes,
    /// Every entry that was ever written, committed or not: its payload, and the term of the
    /// entry before it.
    written: BTreeMap<(Index, Term), (Payload, Term)>,
    /// The log that the cluster has agreed on.
    agreed: Agreed,
    compactions: u64,
}

/// The last known state of a node.
#[derive(Debug)]
struct Seen {
    storage: MemoryStorage,
    starts: u64,
    hard_state: HardState,
    first: Index,
    last: Index,
    applied: Index,
    leads: Option<Term>,
}

impl Safety {
    /// Checks a node that starts or restarts with this storage. `total` is the sum in the node's
    /// state machine.
    pub fn starts(&mut self, id: NodeId, storage: &MemoryStorage, total: u64) -> Verdict {
        let snapshot = stored(storage.snapshot())?;
        let earlier = self.nodes.remove(&id);
        let known = earlier.as_ref().map(|seen| seen.hard_state);
        let seen = Seen {
            storage: storage.clone(),
            starts: earlier.map_or(1, |seen| seen.starts + 1),
            hard_state: known.unwrap_or_default(),
            first: stored(storage.first_index())?,
            last: stored(storage.last_index())?,
            applied: snapshot.index,
            leads: None,
        };
        self.nodes.insert(id, seen);
        self.goes_on(id, storage.hard_state())?;
        self.agreed.snapshot(id, snapshot.index, snapshot.term)?;
        self.agreed.state(id, snapshot.index, total)
    }

    /// Checks a turn of a node's loop. `total` is the sum in the node's state machine afterwards.
    pub fn turned(&mut self, id: NodeId, turn: &Turn, status: &Status, total: u64) -> Verdict {
        if turn.has_snapshot {
            self.installed(id)?;
        }
        self.wrote(id, &turn.entries)?;
        if let Some(hard_state) = turn.hard_state {
            self.kept(id, hard_state)?;
            self.commits(id, hard_state)?;
            self.goes_on(id, hard_state)?;
        }
        self.applied(id, &turn.committed)?;
        self.leads(id, status)?;

        let seen = self.seen(id);
        let applied = seen.applied;
        if status.applied != applied {
            let what = format!(
                "node {id} reports {} applied entries, but has applied {applied}",
                status.applied
            );
            return Err(Violation::of(Property::OnceInOrder, what));
        }
        self.agreed.state(id, applied, total)
    }

    /// Checks a message before it is sent. Except in a pre-vote, the sender must already have
    /// stored the message's term, and any vote or entries that the message depends on.
    pub fn sends(&mut self, message: &Message) -> Verdict {
        let (id, term) = (message.from, message.term);
        let storage = &self.seen(id).storage;
        let stored = storage.hard_state();
        let is_kept = match message.body {
            // A pre-vote is about a term that has not started yet, so nothing has to be stored.
            MessageBody::RequestPreVote { .. } | MessageBody::RequestPreVoteResponse { .. } => true,
            _ if term > stored.term => false,
            // The node has stored a later term. It will never act in the message's term again, so
            // it cannot contradict the message.
            _ if term < stored.term => true,
            MessageBody::RequestVote { .. } => stored.vote == Some(id),
            MessageBody::RequestVoteResponse(VoteOutcome::Granted) => {
                stored.vote == Some(message.to)
            }
            MessageBody::AppendEntriesResponse(AppendOutcome::Accepted { match_index }) => {
                storage.last_index().is_ok_and(|last| match_index <= last)
            }
            _ => true,
        };
        if !is_kept {
            let what = format!("node {id} sends {message:?}, but has stored only {stored:?}");
            return Err(Violation::of(Property::PersistBeforeSend, what));
        }
        match message.body {
            MessageBody::RequestVoteResponse(VoteOutcome::Granted) => {
                self.votes.voted(id, term, message.to)
            }
            _ => Ok(()),
        }
    }

    /// Records that a client proposes this number.
    pub fn proposes(&mut self, number: u64) {
        self.agreed.proposes(number);
    }

    /// Checks an acknowledgement: a client was told that this number is applied at this index.
    pub fn acknowledged(&self, number: u64, index: Index) -> Verdict {
        self.agreed.acknowledged(number, index)
    }

    /// The highest index at which any node has applied an entry.
    pub fn agreed(&self) -> Index {
        self.agreed.last()
    }

    /// The sum of all applied numbers.
    pub fn total(&self) -> u64 {
        self.agreed.total()
    }

    /// Returns how many numbers were applied.
    pub fn numbers(&self) -> usize {
        self.agreed.numbers()
    }

    /// Returns how many times the nodes compacted their logs.
    pub fn compactions(&self) -> u64 {
        self.compactions
    }

    /// Returns how many terms had a leader.
    pub fn terms_led(&self) -> usize {
        self.votes.terms_led()
    }

    fn seen(&mut self, id: NodeId) -> &mut Seen {
        self.nodes.get_mut(&id).expect("a node that has started")
    }

    /// Checks that the hard state of a `Ready` was stored.
    fn kept(&mut self, id: NodeId, told: HardState) -> Verdict {
        let stored = self.seen(id).storage.hard_state();
        if stored == told {
            return Ok(());
        }
        let what = format!("node {id} has stored {stored:?} instead of {told:?}");
        Err(Violation::of(Property::Written, what))
    }

    /// Checks that the term and the commit index never decrease, and that the node votes for at
    /// most one candidate in a term.
    fn goes_on(&mut self, id: NodeId, now: HardState) -> Verdict {
        let before = self.seen(id).hard_state;
        if now.term < before.term || now.commit < before.commit {
            let what = format!("node {id} went from {before:?} to {now:?}");
            return Err(Violation::of(Property::NeverBack, what));
        }
        if let Some(candidate) = now.vote {
            self.votes.voted(id, now.term, candidate)?;
        }
        self.seen(id).hard_state = now;
        Ok(())
    }

    /// Checks that a leader advances its commit index only to an entry of its own term (figure 8
    /// of the paper).
    fn commits(&self, id: NodeId, now: HardState) -> Verdict {
        let seen = &self.nodes[&id];
        if seen.leads != Some(now.term) || now.commit == seen.hard_state.commit {
            return Ok(());
        }
        let term = self.term_at(id, now.commit)?;
        if term == now.term {
            return Ok(());
        }
        let (index, own) = (now.commit, now.term);
        let what =
            format!("the leader of term {own}, node {id}, commits entry {index} of term {term}");
        Err(Violation::of(Property::OwnTerm, what))
    }

    /// Checks a snapshot that replaces the log of a node.
    fn installed(&mut self, id: NodeId) -> Verdict {
        let seen = self.seen(id);
        let snapshot = stored(seen.storage.snapshot())?;
        if snapshot.index <= seen.applied {
            let (to, from) = (snapshot.index, seen.applied);
            let what = format!("node {id} goes back from entry {from} to a snapshot up to {to}");
            return Err(Violation::of(Property::OnceInOrder, what));
        }
        seen.applied = snapshot.index;
        seen.first = snapshot.index + 1;
        seen.last = snapshot.index;
        self.agreed.snapshot(id, snapshot.index, snapshot.term)
    }

    /// Checks the entries that a node has written.
    fn wrote(&mut self, id: NodeId, entries: &[Entry]) -> Verdict {
        let (Some(first), Some(last)) = (entries.first(), entries.last()) else {
            return Ok(());
        };
        let seen = self.seen(id);
        if seen.leads == Some(last.term) && first.index <= seen.last {
            let what = format!("the leader, node {id}, overwrites entry {}", first.index);
            return Err(Violation::of(Property::LeaderAppendOnly, what));
        }
        if first.index <= seen.hard_state.commit {
            let what = format!("node {id} overwrites committed entry {}", first.index);
            return Err(Violation::of(Property::StateMachineSafety, what));
        }
        seen.last = last.index;
        let kept = stored(seen.storage.last_index())?;
        if kept != last.index {
            let what = format!("the log of node {id} ends at {kept}, not at {}", last.index);
            return Err(Violation::of(Property::Written, what));
        }
        let mut before = self.term_at(id, first.index - 1)?;
        for entry in entries {
            let found = (entry.payload.clone(), before);
            let known = self.written.entry((entry.index, entry.term));
            let known = known.or_insert_with(|| found.clone());
            if *known != found {
                let (index, term) = (entry.index, entry.term);
                let what = format!(
                    "entry {index} of term {term} is {found:?} on node {id}, \
                     but {known:?} on another node"
                );
                return Err(Violation::of(Property::LogMatching, what));
            }
            before = entry.term;
        }
        Ok(())
    }

    /// The term of an entry in a node's log. If the node has compacted the entry, the term comes
    /// from the agreed log, which contains all applied entries.
    fn term_at(&self, id: NodeId, index: Index) -> Result<Term, Violation> {
        let seen = &self.nodes[&id];
        let here = seen.storage.term(index).ok();
        here.or_else(|| self.agreed.term(index)).ok_or_else(|| {
            let what = format!("node {id} has no entry {index}");
            Violation::of(Property::LogMatching, what)
        })
    }

    /// Checks the entries that a node has applied.
    fn applied(&mut self, id: NodeId, entries: &[Entry]) -> Verdict {
        for entry in entries {
            let seen = self.seen(id);
            if entry.index != seen.applied + 1 {
                let (now, before) = (entry.index, seen.applied);
                let what = format!("node {id} applies entry {now} after entry {before}");
                return Err(Violation::of(Property::OnceInOrder, what));
            }
            seen.applied = entry.index;
            let in_term = seen.hard_state.term;
            if self.agreed.applied(id, entry, in_term)? {
                self.is_held_by_a_majority(entry)?;
            }
        }
        if !entries.is_empty() {
            let seen = self.seen(id);
            let first = stored(seen.storage.first_index())?;
            let has_compacted = first > seen.first;
            seen.first = first;
            self.compactions += u64::from(has_compacted);
        }
        Ok(())
    }

    /// When an entry is applied for the first time, checks that a majority of the nodes has stored
    /// it. The entries that bootstrap the cluster are exempt: they are committed from the start.
    fn is_held_by_a_majority(&self, entry: &Entry) -> Verdict {
        let holds = |seen: &&Seen| match seen.storage.term(entry.index) {
            Ok(term) => term == entry.term,
            // A compacted entry is in the snapshot.
            Err(error) => error == StorageError::Compacted,
        };
        let holders = self.nodes.values().filter(holds).count();
        if 2 * holders > self.nodes.len() || entry.index <= self.nodes.len() as Index {
            return Ok(());
        }
        let (index, nodes) = (entry.index, self.nodes.len());
        let what =
            format!("entry {index} is applied, but stored by only {holders} of {nodes} nodes");
        Err(Violation::of(Property::Majority, what))
    }

    /// Checks a new leader: its term has no other leader, and its snapshot and log contain every
    /// entry that a node applied in an earlier term.
    fn leads(&mut self, id: NodeId, status: &Status) -> Verdict {
        let term = status.hard_state.term;
        let leads = (status.soft_state.role == Role::Leader).then_some(term);
        let seen = self.seen(id);
        let is_new = leads.is_some() && leads != seen.leads;
        seen.leads = leads;
        if !is_new {
            return Ok(());
        }
        let starts = seen.starts;
        self.votes.elected(id, starts, term)?;

        let storage = &self.nodes[&id].storage;
        let first = stored(storage.first_index())?;
        for (index, entry_term) in self.agreed.before_term(first, term) {
            if storage.term(index) != Ok(entry_term) {
                let what = format!("node {id} becomes leader of term {term} without entry {index}");
                return Err(Violation::of(Property::LeaderCompleteness, what));
            }
        }
        Ok(())
    }
}

/// Turns a storage error into a violation. Such errors occur only if a test has damaged the
/// storage.
fn stored<T>(result: MemoryResult<T>) -> Result<T, Violation> {
    result.map_err(|error| Violation::of(Property::Written, error.to_string()))
}
