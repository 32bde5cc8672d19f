//! The properties that a cluster must satisfy, checked by observing its nodes from outside.
//!
//! Most checks use only what a node sends, writes and applies, and not its internal state. Most
//! properties have a file of their own. A check looks only at the latest event and a few stored
//! values, so its cost barely depends on the length of the log. This is possible because of
//! *chains*: the chain of an entry is a hash of this entry and all entries before it. Two logs are
//! identical up to an index if, and only if, their chains at this index are equal.

mod configuration;
mod durable_quorum;
mod election_safety;
mod fresh_reads;
mod leader_append_only;
mod leader_completeness;
mod ledger;
mod log_matching;
mod never_back;
mod once_in_order;
mod one_vote;
mod persist_first;
mod property;
mod removed_leader;
mod state_machine_safety;
mod waiting;
mod witness;

use std::cell::OnceCell;
use std::collections::BTreeMap;

use raft_kernel::{
    AppendWork, Change, ConfChange, ConfState, Entry, HardState, Index, Message, NodeId, Progress,
    Ready, Role, Snapshot, Term,
};

pub use property::{Property, Violation};

pub(crate) use fresh_reads::FreshReads;
pub(crate) use witness::Chain;

use ledger::Ledger;
use witness::{Log, Node, Replication};

use crate::plan::Settings;

type Verdict = Result<(), Violation>;

/// All checks that run at every step.
pub(crate) struct Checks {
    nodes: Vec<Node>,
    ledger: Ledger,
    elections: election_safety::ElectionSafety,
    votes: one_vote::OneVote,
    matching: log_matching::LogMatching,
    configurations: configuration::Configurations,
    pub(crate) reads: FreshReads,
    only: Option<Property>,
    /// In a lesson: the first violation, which does not end the run.
    tolerated: Option<OnceCell<Violation>>,
    /// The index of the last initial entry. The initial entries are those that the cluster is
    /// created with.
    founded: Index,
    /// See [`Config::step_down_on_removal`](raft_kernel::Config::step_down_on_removal).
    step_down_on_removal: bool,
    /// The number of entries that changed the configuration.
    pub(crate) changes: u64,
}

/// The index and the term of a cluster's initial snapshot. If the cluster instead starts with the
/// entries that `bootstrap` creates, this is the term of those entries.
pub(crate) const FOUNDED: Index = 1;

/// Returns the entries that the founding members write with the engine's `bootstrap`.
fn founding_log(voters: NodeId) -> Log {
    let entry = |id| Entry {
        term: FOUNDED,
        index: id,
        payload: ConfChange::single(Change::AddVoter(id)).into(),
    };
    let entries: Vec<Entry> = (1..=voters).map(entry).collect();
    let mut log = Log::default();
    log.append(&entries);
    log
}

impl Checks {
    /// Creates the checks for a cluster with the initial configuration `conf_state`. If `only`
    /// names a property, violations of all others are ignored.
    pub(crate) fn new(settings: &Settings, conf_state: &ConfState, only: Option<Property>) -> Self {
        let ledger = if settings.bootstraps {
            Ledger::of(&founding_log(settings.voters), FOUNDED)
        } else {
            Ledger::founded()
        };
        let founded = ledger.last();
        Checks {
            founded,
            step_down_on_removal: settings.step_down_on_removal,
            nodes: (0..settings.nodes.len()).map(|_| Node::default()).collect(),
            ledger,
            elections: election_safety::ElectionSafety::default(),
            votes: one_vote::OneVote::default(),
            matching: log_matching::LogMatching::default(),
            configurations: configuration::Configurations::founded(founded, conf_state),
            reads: FreshReads::default(),
            only,
            tolerated: None,
            changes: 0,
        }
    }

    /// Expects empty logs at the start, and records violations instead of returning them.
    pub(crate) fn begin_lesson(&mut self, founders: &ConfState) {
        self.nodes.fill_with(Node::default);
        self.ledger = Ledger::of(&Log::default(), 0);
        self.founded = 0;
        self.configurations = configuration::Configurations::founded(0, founders);
        self.tolerated = Some(OnceCell::new());
    }

    pub(crate) fn first_violation(&self) -> Option<&Violation> {
        self.tolerated.as_ref()?.get()
    }

    /// Ignores violations of properties that this run does not check.
    pub(crate) fn judge(&self, verdict: Verdict) -> Verdict {
        match (verdict, self.only, &self.tolerated) {
            (Err(violation), Some(only), _) if violation.property != only => Ok(()),
            (Err(violation), _, Some(first)) => {
                first.get_or_init(|| violation);
                Ok(())
            }
            (verdict, ..) => verdict,
        }
    }

    fn all(&self, verdicts: impl IntoIterator<Item = Verdict>) -> Verdict {
        verdicts
            .into_iter()
            .try_for_each(|verdict| self.judge(verdict))
    }

    /// Returns the number of terms with a leader.
    pub(crate) fn terms_led(&self) -> usize {
        self.elections.len()
    }

    /// Returns the number of committed entries, excluding the cluster's initial entries.
    pub(crate) fn committed_since_founded(&self) -> u64 {
        self.ledger.last() - self.founded
    }

    /// Returns the last index that is known to be committed.
    pub(crate) fn committed(&self) -> Index {
        self.ledger.last()
    }

    /// Returns the term of the entry at a committed index.
    pub(crate) fn committed_term(&self, index: Index) -> Option<Term> {
        self.ledger.get(index).map(|known| known.mark.term)
    }

    /// Returns the chain at a committed index.
    pub(crate) fn committed_chain(&self, index: Index) -> Option<Chain> {
        self.ledger.get(index).map(|known| known.mark.chain)
    }

    fn node(&self, id: NodeId) -> &Node {
        &self.nodes[place(id)]
    }

    fn node_mut(&mut self, id: NodeId) -> &mut Node {
        &mut self.nodes[place(id)]
    }

    /// Records that a founding member has the initial snapshot on its disk.
    pub(crate) fn founded(&mut self, id: NodeId) {
        let chain = self.committed_chain(FOUNDED).unwrap_or_default();
        self.node_mut(id).stored = Log::from(FOUNDED, FOUNDED, chain);
    }

    /// Called when a node starts from its disk. Its state machine has already applied the entries
    /// up to `applied`.
    pub(crate) fn started(&mut self, id: NodeId, start: u32, disk: HardState, applied: Index) {
        let node = self.node_mut(id);
        *node = Node {
            start,
            commit: disk.commit.min(node.stored.last()).max(applied),
            log: node.stored.clone(),
            stored: std::mem::take(&mut node.stored),
            // The node may have reached a later term that never made it to the disk. That is safe:
            // in such a term, the node cannot have been the leader or made a promise to a peer.
            term: disk.term,
            configured: applied,
            handed_out: applied,
            leads: None,
            completed: None,
            stands: None,
            stood: None,
            followers: BTreeMap::new(),
            configurations: Vec::new(),
        };
    }

    /// Called when a node has changed its role or its term.
    pub(crate) fn became(&mut self, id: NodeId, role: Role, term: Term) -> Verdict {
        let leads = (role == Role::Leader).then_some(term);
        let node = self.node_mut(id);
        let start = node.start;
        node.leads = leads;
        node.stands = leads.or((role == Role::Candidate).then_some(term));
        node.followers.clear();
        if role == Role::Candidate {
            return self.judge(configuration::check_candidate(self.node(id), id));
        }
        if leads.is_none() {
            return Ok(());
        }
        let elected = self.elections.leads(id, start, term);
        // A leader has voted for itself.
        let voted = self.votes.voted(id, term, id);
        self.all([elected, voted])
    }

    /// Called when a node has switched to another configuration.
    pub(crate) fn switched(&mut self, id: NodeId, conf_state: ConfState) {
        let node = self.node_mut(id);
        node.configurations.push(conf_state);
        // If a member was removed and added again, its replication progress is reset.
        node.followers.clear();
    }

    /// Called when a node hands out a `Ready`.
    pub(crate) fn ready(&mut self, id: NodeId, ready: &Ready) -> Verdict {
        let back = never_back::check(self.node(id), id, ready);
        let appends = leader_append_only::check(self.node(id), id, ready);
        self.all([back, appends])?;
        if let Some(snapshot) = &ready.append.snapshot {
            let known = state_machine_safety::check_snapshot(&self.ledger, id, snapshot);
            self.judge(known)?;
            let chain = self.committed_chain(snapshot.index).unwrap_or_default();
            let node = self.node_mut(id);
            node.log = Log::from(snapshot.index, snapshot.term, chain);
            node.configured = node.configured.max(snapshot.index);
        }
        self.follow(id, &ready.append.entries)?;
        if let Some(hard_state) = ready.append.hard_state {
            self.promised(id, hard_state)?;
        }
        self.led(id)?;
        let ordered = once_in_order::check(self.node_mut(id), id, ready);
        let node = self.node_mut(id);
        node.stood = node.stands;
        let old = node.configurations.len().saturating_sub(1);
        node.configurations.drain(..old);
        self.judge(ordered)
    }

    fn follow(&mut self, id: NodeId, entries: &[Entry]) -> Verdict {
        let node = &mut self.nodes[place(id)];
        if !node.log.append(entries) {
            let what = format!("n{id} appends entries that do not follow its log");
            let gap = Violation::new(Property::LogMatching, what);
            return self.judge(Err(gap));
        }
        for entry in entries {
            let mark = self.nodes[place(id)].log.mark(entry.index);
            let matches = self.matching.written(id, entry.index, mark);
            self.judge(matches)?;
        }
        Ok(())
    }

    /// Called when a node asks to persist this term and commit index.
    fn promised(&mut self, id: NodeId, hard_state: HardState) -> Verdict {
        let node = self.node_mut(id);
        let before = node.commit;
        node.term = node.term.max(hard_state.term);
        node.commit = node.commit.max(hard_state.commit);
        if hard_state.commit == before {
            return Ok(());
        }
        let known = self.ledger.last();
        let agrees = state_machine_safety::check_commit(
            &mut self.ledger,
            &self.nodes[place(id)],
            id,
            hard_state,
        );
        self.judge(agrees)?;
        let last = self.ledger.last();
        if last == known {
            return Ok(());
        }
        let stored = durable_quorum::check(&self.ledger, &self.nodes, id, last);
        let complete = leader_completeness::check_commit(&self.ledger, &self.nodes, last);
        self.all([stored, complete])
    }

    /// Called when a node hands out its first `Ready` as the leader of a term.
    fn led(&mut self, id: NodeId) -> Verdict {
        let node = self.node(id);
        if node.leads.is_none() || node.leads == node.completed {
            return Ok(());
        }
        let complete = leader_completeness::check_leader(&self.ledger, node, id);
        let node = self.node_mut(id);
        node.completed = node.leads;
        self.judge(complete)
    }

    /// Called when a node's disk has stored `snapshot` and `entries` durably.
    pub(crate) fn stored(&mut self, id: NodeId, snapshot: Option<&Snapshot>, entries: &[Entry]) {
        if let Some(snapshot) = snapshot {
            let chain = self.committed_chain(snapshot.index).unwrap_or_default();
            self.node_mut(id).stored = Log::from(snapshot.index, snapshot.term, chain);
        }
        self.node_mut(id).stored.append(entries);
    }

    /// Called when a node sends a message. `disk` is the node's durable hard state.
    pub(crate) fn sent(&mut self, id: NodeId, message: &Message, disk: HardState) -> Verdict {
        let stored = persist_first::check_message(self.node(id), message, disk);
        let start = self.node(id).start;
        let led = self.elections.sent(start, message);
        let voted = self.votes.sent(message);
        self.all([stored, led, voted])
    }

    /// Called before a node applies an entry.
    pub(crate) fn applies(&self, id: NodeId, entry: &Entry) -> Verdict {
        self.judge(persist_first::check_applied(self.node(id), id, entry))
    }

    /// Called after a node applies an entry. `chain` is the state machine's resulting chain.
    pub(crate) fn applied(&self, id: NodeId, index: Index, chain: Chain) -> Verdict {
        self.judge(state_machine_safety::check_applied(
            &self.ledger,
            id,
            index,
            chain,
        ))
    }

    /// Called when a node has applied all entries up to `index`. `state` is its resulting
    /// configuration.
    pub(crate) fn configured(&mut self, id: NodeId, index: Index, state: &ConfState) -> Verdict {
        let node = self.node_mut(id);
        node.configured = node.configured.max(index);
        if index < self.founded {
            // Configurations may differ until all initial entries are applied: a founding member
            // knows all initial members immediately, but a new node learns about them one at a
            // time.
            return Ok(());
        }
        let (verdict, is_new) = self.configurations.applied(id, index, state);
        self.changes += u64::from(is_new);
        let steps_down = if self.step_down_on_removal {
            removed_leader::check(self.node(id), id, state)
        } else {
            Ok(())
        };
        self.all([verdict, steps_down])
    }

    /// Checks the replication progress of all members after the leader has processed a follower's
    /// response. `first` is the first index of the leader's log.
    pub(crate) fn believes(
        &mut self,
        id: NodeId,
        first: Index,
        view: &BTreeMap<NodeId, Progress>,
    ) -> Verdict {
        for (follower, progress) in view {
            let replication = Replication::of(*follower, progress);
            let back = never_back::check_replication(self.node_mut(id), id, replication);
            self.all([back, waiting::check_replication(id, first, replication)])?;
        }
        Ok(())
    }

    /// Called when a node is idle and has applied the entries up to `applied`.
    pub(crate) fn rests(&self, id: NodeId, applied: Index) -> Verdict {
        self.judge(waiting::check_rest(self.node(id), id, applied))
    }

    /// Called when a read is served at `index`. `floor` is the lowest valid index for the read.
    pub(crate) fn answers(&self, id: NodeId, floor: Index, index: Index) -> Verdict {
        self.judge(fresh_reads::check(id, floor, index))
    }

    /// Records that a disk has lost the tail of the log after reporting it as durable.
    pub(crate) fn forgot(&mut self, id: NodeId, last: Index) {
        self.node_mut(id).stored.cut_off_after(last);
    }

    /// Records which part of a torn write reached the node's disk.
    pub(crate) fn torn(&mut self, id: NodeId, work: &AppendWork, snapshot: bool, entries: usize) {
        let snapshot = work.snapshot.as_deref().filter(|_| snapshot);
        self.stored(
            id,
            snapshot,
            &work.entries[..entries.min(work.entries.len())],
        );
    }
}

/// Returns the position of a node in lists of all nodes.
pub(crate) fn place(id: NodeId) -> usize {
    usize::try_from(id).map_or(usize::MAX, |id| id.wrapping_sub(1))
}
