//! Checks Raft's guarantees (paper, figure 3) from the outside, using what the nodes send, write
//! and apply rather than their internal state.

use std::collections::BTreeMap;

use raft_kernel::{
    AppendOutcome, ConfState, Entry, Index, Message, MessageBody, NodeId, Payload, Ready, Role,
    Storage, Term, VoteOutcome,
};

use super::server::Server;

#[derive(Default)]
pub(crate) struct Observer {
    /// The leader of each term, and how many times that server had been started. A leader that
    /// crashed must not lead the same term again, because it may have forgotten what it sent.
    leaders: BTreeMap<Term, (NodeId, u32)>,
    votes: BTreeMap<(NodeId, Term), NodeId>,
    /// All entries that were ever written, with the term of the preceding entry.
    written: BTreeMap<(Index, Term), (Term, Payload)>,
    pub(crate) committed: BTreeMap<Index, Committed>,
    configurations: BTreeMap<Index, ConfState>,
    nodes: BTreeMap<NodeId, Seen>,
    /// The index of the last entry that the cluster's founding members wrote. These members
    /// use the configuration from those entries even before they have applied them.
    pub(crate) founded_up_to: Index,
    /// Turns all checks off, for a test that breaks a guarantee on purpose and looks at the harm.
    pub(crate) is_off: bool,
}

pub(crate) struct Committed {
    pub(crate) entry: Entry,
    /// The term in which the entry was committed. It can be later than the term of the entry.
    in_term: Term,
}

/// The last observed state of a node since it was started.
#[derive(Clone, Copy, Default)]
struct Seen {
    start: u32,
    term: Term,
    commit: Index,
    applied: Index,
    /// The last entry that was handed out to be applied.
    handed_out: Index,
}

impl Observer {
    /// Checks a node after an input.
    pub(crate) fn saw(&mut self, server: &Server) {
        if self.is_off {
            return;
        }
        let Some(node) = &server.node else { return };
        let id = server.id();
        if node.role() == Role::Leader {
            let term = node.status().hard_state.term;
            let leader = (id, server.starts);
            let first = *self.leaders.entry(term).or_insert(leader);
            assert_eq!(
                first, leader,
                "Election Safety: two leaders (node, start) in term {term}"
            );
        }
    }

    /// Returns the number of terms with a leader.
    pub(crate) fn terms_led(&self) -> usize {
        self.leaders.len()
    }

    /// Returns the number of applied entries that contain a configuration change.
    pub(crate) fn changes(&self) -> usize {
        self.configurations.len()
    }

    pub(crate) fn saw_ready(&mut self, server: &Server, ready: &Ready) {
        if self.is_off {
            return;
        }
        self.check_committed(server, ready);
        self.check_progress(server, ready);
        self.check_written(server, ready);
        self.check_leader(server, ready);
        self.check_configuration(server);
        if server.is_async() {
            check_stored_before_applied(server, ready);
        }
    }

    /// Checks that terms, commit indexes and applied indexes only increase, and that each entry is
    /// handed out once.
    fn check_progress(&mut self, server: &Server, ready: &Ready) {
        let node = server.node.as_ref().expect("a running node");
        let (id, status) = (server.id(), node.status());
        let seen = self.nodes.entry(id).or_default();
        if seen.start != server.starts {
            let applied = server.machine.applied;
            *seen = Seen {
                start: server.starts,
                term: seen.term.min(status.hard_state.term),
                handed_out: applied,
                ..Seen::default()
            };
        }
        let hard_state = status.hard_state;
        assert!(
            hard_state.term >= seen.term,
            "the term of n{id} has decreased"
        );
        assert!(
            hard_state.commit >= seen.commit,
            "the commit index of n{id} has decreased"
        );
        assert!(
            status.applied >= seen.applied,
            "the applied index of n{id} has decreased"
        );
        assert!(
            status.applied <= hard_state.commit,
            "n{id} has applied uncommitted entries"
        );
        let first = ready.append.entries.first();
        assert!(
            first.is_none_or(|first| first.index > seen.commit),
            "n{id} overwrites committed entries"
        );
        seen.term = hard_state.term;
        seen.commit = hard_state.commit;
        seen.applied = status.applied;

        if let Some(snapshot) = &ready.append.snapshot {
            assert!(
                ready.apply.is_empty(),
                "n{id} hands out entries together with a snapshot"
            );
            seen.handed_out = snapshot.index;
        }
        for entry in &ready.apply.entries {
            assert_eq!(
                entry.index,
                seen.handed_out + 1,
                "n{id} must hand out each entry once, in order"
            );
            seen.handed_out = entry.index;
        }
    }

    /// Log Matching: an index and a term identify a single entry, and a single preceding entry.
    fn check_written(&mut self, server: &Server, ready: &Ready) {
        let id = server.id();
        for entry in &ready.append.entries {
            let before = server.shadow.term(entry.index - 1);
            let before = before.expect("the log has no gaps");
            let found = (before, entry.payload.clone());
            let key = (entry.index, entry.term);
            let known = self.written.entry(key).or_insert_with(|| found.clone());
            assert_eq!(
                *known, found,
                "Log Matching: n{id} has a different entry with index and term {key:?}"
            );
        }
    }

    /// State Machine Safety: if a node has committed an entry at an index, no other node commits a
    /// different one.
    fn check_committed(&mut self, server: &Server, ready: &Ready) {
        let Some(hard_state) = ready.append.hard_state else {
            return;
        };
        let id = server.id();
        let shadow = &server.shadow;
        if let Some(base) = self.committed.get(&shadow.base.0) {
            assert_eq!(
                base.entry.term, shadow.base.1,
                "the term of the snapshot of n{id}"
            );
        }
        // Earlier entries were already checked and cannot have changed; see `check_progress`.
        let seen = self.nodes.get(&id).copied().unwrap_or_default();
        let checked = if seen.start == server.starts {
            seen.commit
        } else {
            0
        };
        for index in shadow.base.0.max(checked) + 1..=hard_state.commit {
            let Some(entry) = shadow.entry(index) else {
                panic!("n{id} committed index {index}, which it does not have");
            };
            let known = self.committed.entry(index).or_insert_with(|| Committed {
                entry: entry.clone(),
                in_term: hard_state.term,
            });
            assert_eq!(
                known.entry, *entry,
                "State Machine Safety: n{id} committed a different entry"
            );
        }
    }

    /// Leader Completeness: a leader has all entries that were committed in earlier terms.
    fn check_leader(&mut self, server: &Server, ready: &Ready) {
        self.saw(server);
        if ready
            .soft_state
            .is_none_or(|soft| soft.role != Role::Leader)
        {
            return;
        }
        let node = server.node.as_ref().expect("a running node");
        let (id, term) = (server.id(), node.status().hard_state.term);
        for (index, committed) in self.committed.range(server.shadow.base.0 + 1..) {
            assert!(
                committed.in_term >= term || server.shadow.entry(*index) == Some(&committed.entry),
                "Leader Completeness: n{id} leads term {term} without index {index}"
            );
        }
    }

    pub(crate) fn saw_applied(&mut self, id: NodeId, entry: &Entry) {
        if self.is_off {
            return;
        }
        let committed = self.committed.get(&entry.index);
        assert_eq!(
            committed.map(|committed| &committed.entry),
            Some(entry),
            "State Machine Safety: n{id} applied a different entry"
        );
    }

    /// Checks that all nodes that have applied the same entry have the same configuration.
    pub(crate) fn saw_configuration(&mut self, server: &Server) {
        if self.is_off {
            return;
        }
        let (id, machine) = (server.id(), &server.machine);
        if machine.applied < self.founded_up_to {
            return;
        }
        let state = machine.conf_state.clone();
        let known = self.configurations.entry(machine.applied);
        let known = known.or_insert_with(|| state.clone());
        assert_eq!(
            *known, state,
            "n{id} has a different configuration at index {}",
            machine.applied
        );
    }

    /// Checks that a node without a pending snapshot uses the configuration of the last applied
    /// entry.
    fn check_configuration(&self, server: &Server) {
        let status = server.node.as_ref().expect("a running node").status();
        let machine = &server.machine;
        let is_known = machine.applied >= self.founded_up_to
            && status.applied == machine.applied
            && server.shadow.base.0 <= machine.applied;
        if is_known {
            assert_eq!(
                status.config.conf_state(),
                machine.conf_state,
                "n{} does not use the configuration of index {}",
                server.id(),
                machine.applied
            );
        }
    }

    pub(crate) fn saw_sent(&mut self, server: &Server, message: &Message) {
        if self.is_off {
            return;
        }
        let (id, term) = (server.id(), message.term);
        match message.body {
            MessageBody::RequestVoteResponse(VoteOutcome::Granted) => {
                let vote = *self.votes.entry((id, term)).or_insert(message.to);
                assert_eq!(vote, message.to, "n{id} voted twice in term {term}");
            }
            MessageBody::AppendEntriesResponse(AppendOutcome::Accepted { match_index }) => {
                let stored = server
                    .storage
                    .last_index()
                    .expect("memory storage does not fail");
                let overtaken = term < server.storage.hard_state().term;
                assert!(
                    match_index <= stored || overtaken,
                    "n{id} acknowledged index {match_index}, but its storage ends at {stored}"
                );
            }
            _ => {}
        }
    }
}

/// Checks that an asynchronous node applies only stored entries.
fn check_stored_before_applied(server: &Server, ready: &Ready) {
    let id = server.id();
    let first = server
        .storage
        .first_index()
        .expect("memory storage does not fail");
    for entry in ready.apply.entries.iter().filter(|e| e.index >= first) {
        let stored = server.storage.entries(entry.index..entry.index + 1, 0);
        assert!(
            stored.is_ok_and(|stored| stored.first() == Some(entry)),
            "n{id} hands out index {}, which is not in its storage",
            entry.index
        );
    }
}
