//! The properties of a node that must hold after every input.
//!
//! A lying node can make the nodes disagree, and no other node can prevent that. But each node must
//! remain self-consistent: it never retracts a promise, a committed entry or an entry that it has
//! handed out.

use std::collections::BTreeMap;

use raft_kernel::{Entry, Index, MAX_INDEX, MAX_TERM, Ready, Status, Term};

/// The relevant outputs of a node so far.
#[derive(Debug, Default)]
pub(crate) struct Witness {
    term: Term,
    committed: Index,
    applied: Index,
    /// The last entry that was handed out to be applied or is included in a snapshot.
    handed_out: Index,
    /// The terms of all entries that were handed out.
    terms: BTreeMap<Index, Term>,
    inputs_since_ready: usize,
    largest_membership: usize,
}

impl Witness {
    /// Creates the witness of a node that has just started, with a state machine at index
    /// `machine`.
    pub(crate) fn of_start(status: &Status, machine: Index) -> Self {
        let mut witness = Witness {
            handed_out: machine,
            ..Witness::default()
        };
        witness.saw(status, usize::MAX);
        witness
    }

    /// Checks the node after an input.
    pub(crate) fn saw(&mut self, status: &Status, inflight_limit: usize) {
        let (term, commit) = (status.hard_state.term, status.hard_state.commit);
        assert!(
            term >= self.term && term <= MAX_TERM,
            "the term went from {} to {term}",
            self.term
        );
        assert!(
            commit >= self.committed && commit <= MAX_INDEX,
            "the commit index went from {} to {commit}",
            self.committed
        );
        assert!(
            status.applied >= self.applied,
            "the applied index fell from {} to {}",
            self.applied,
            status.applied
        );
        assert!(
            status.applied <= commit,
            "entry {} is applied, but only {commit} is committed",
            status.applied
        );
        for (id, peer) in &status.progress {
            assert!(
                peer.match_index < peer.next,
                "node {id}: `match_index` is {}, but `next` is {}",
                peer.match_index,
                peer.next
            );
            assert!(
                peer.inflight() <= inflight_limit,
                "node {id}: {} unacknowledged messages, but at most {inflight_limit} are allowed",
                peer.inflight()
            );
        }
        let config = &status.config;
        let members = config.voters.ids().len() + config.learners.len();
        self.largest_membership = self.largest_membership.max(members);
        self.inputs_since_ready += 1;
        (self.term, self.committed) = (term, commit);
        self.applied = status.applied;
    }

    /// Checks a `Ready`.
    pub(crate) fn saw_ready(&mut self, ready: &Ready) {
        self.check_messages(ready);
        assert_consecutive(&ready.append.entries);
        for entry in &ready.append.entries {
            let known = self.terms.get(&entry.index);
            assert!(
                known.is_none_or(|term| *term == entry.term),
                "committed entry {} of term {known:?} would be replaced by one of term {}",
                entry.index,
                entry.term
            );
        }
        if let Some(snapshot) = &ready.append.snapshot {
            assert!(
                snapshot.index > self.handed_out && ready.apply.is_empty(),
                "the snapshot at index {} is older than entry {}, or comes together with entries",
                snapshot.index,
                self.handed_out
            );
            self.handed_out = snapshot.index;
        }
        assert_consecutive(&ready.apply.entries);
        if let Some(first) = ready.apply.entries.first() {
            assert_eq!(
                first.index,
                self.handed_out + 1,
                "each entry is handed out once, in order"
            );
        }
        for entry in &ready.apply.entries {
            assert!(
                entry.index <= self.committed,
                "entry {} is handed out, but only {} is committed",
                entry.index,
                self.committed
            );
            self.handed_out = entry.index;
            self.terms.insert(entry.index, entry.term);
        }
    }

    /// Checks that the number of messages in a `Ready` is bounded by the number of inputs.
    fn check_messages(&mut self, ready: &Ready) {
        // An input can fill the window of one follower, cause a few messages to every node, and
        // answer all pending reads.
        let for_one_input = 256 + 16 * (self.largest_membership + 2);
        let bound = (self.inputs_since_ready + 2) * for_one_input;
        let count = ready.messages.len() + ready.append.responses().len();
        assert!(
            count <= bound,
            "{count} messages after {} inputs",
            self.inputs_since_ready
        );
        assert!(
            ready.read_states.len() <= 8 * (self.inputs_since_ready + 2),
            "{} reads after {} inputs",
            ready.read_states.len(),
            self.inputs_since_ready
        );
        self.inputs_since_ready = 0;
    }
}

fn assert_consecutive(entries: &[Entry]) {
    for pair in entries.windows(2) {
        assert!(
            pair[0].index + 1 == pair[1].index && pair[0].term <= pair[1].term,
            "entry {} of term {} is followed by entry {} of term {}",
            pair[0].index,
            pair[0].term,
            pair[1].index,
            pair[1].term
        );
    }
}
