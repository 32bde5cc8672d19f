//! When the faults stop, the cluster must recover on its own.

use raft_kernel::{ConfState, Error, NodeId};

use super::Chaos;

/// The maximum duration of the recovery.
const RECOVERY_TICKS: u32 = 400;

impl Chaos {
    /// Starts all servers and stops dropping messages. The cluster must then elect a leader, accept
    /// a new command, and apply it on every node.
    pub(super) fn recover(&mut self) {
        self.network.heal();
        for id in self.network.ids() {
            if self.network.server(id).node.is_none() {
                self.start(id);
            }
        }
        self.network.settle();
        if !self.happens_in_time(|chaos| chaos.leader().is_some()) && self.is_stranded() {
            self.restore_commit_indexes();
            self.tally.stranded += 1;
        }
        self.tick_until("elected a leader", |chaos| chaos.leader().is_some());
        self.tick_until("applied a command", Chaos::propose_last);
        self.tick_until("applied it on every node", Chaos::all_caught_up);
        self.check_machines();
    }

    /// Returns `true` if a member does not know that the latest configuration change is committed.
    ///
    /// A configuration takes effect only when it is applied. Such a member still requests votes
    /// from removed servers, which refuse if their logs are longer. The members that know about the
    /// change may have shorter logs, so no node can win. (This cannot happen in the dissertation,
    /// where a configuration takes effect as soon as it is in the log.)
    fn is_stranded(&self) -> bool {
        let newest = self.newest_configuration();
        let stale = |id: &NodeId| self.network.servers[id].machine.conf_state != *newest;
        self.members().iter().any(stale)
    }

    /// Restarts the members with a commit index that other nodes know. An operator could do this,
    /// too.
    fn restore_commit_indexes(&mut self) {
        for id in self.members() {
            let committed = &self.network.observer.committed;
            let server = &self.network.servers[&id];
            let holds = |index: &u64| {
                committed
                    .get(index)
                    .is_some_and(|committed| server.shadow.entry(*index) == Some(&committed.entry))
            };
            let mut hard_state = server.storage.hard_state();
            let from = hard_state.commit.max(server.shadow.base.0);
            let known = (from + 1..=server.shadow.last()).take_while(holds).last();
            hard_state.commit = known.unwrap_or(hard_state.commit);
            self.network.crash(id);
            self.network.server(id).storage.set_hard_state(hard_state);
            self.network.restart(id);
        }
    }

    fn tick_until(&mut self, what: &str, done: impl FnMut(&mut Self) -> bool) {
        assert!(
            self.happens_in_time(done),
            "after {RECOVERY_TICKS} ticks without faults, the cluster has not {what}"
        );
    }

    /// Advances all clocks until `done` returns `true`. Returns `false` if this takes too long.
    fn happens_in_time(&mut self, mut done: impl FnMut(&mut Self) -> bool) -> bool {
        for _ in 0..RECOVERY_TICKS {
            if done(self) {
                return true;
            }
            self.tally.steps += 1;
            // A removed server may not know that it was removed. In practice, an operator would
            // shut it down. Here, its clock stops, so it does not start any elections.
            for id in self.members() {
                self.network.tick(id);
            }
            self.network.settle();
        }
        false
    }

    /// Returns the configuration of the state machine that has applied the most entries.
    fn newest_configuration(&self) -> &ConfState {
        let machines = self.network.servers.values().map(|server| &server.machine);
        let newest = machines.max_by_key(|machine| machine.applied);
        &newest.expect("there are servers").conf_state
    }

    /// Returns the servers in the newest configuration.
    fn members(&self) -> Vec<NodeId> {
        let newest = self.newest_configuration();
        let servers = self.network.servers.keys().copied();
        servers.filter(|id| newest.contains(*id)).collect()
    }

    fn leader(&self) -> Option<NodeId> {
        let leader = self.network.leader()?;
        self.members().contains(&leader).then_some(leader)
    }

    fn propose_last(&mut self) -> bool {
        let Some(leader) = self.leader() else {
            return false;
        };
        let taken = self.network.node(leader).propose("the last command");
        self.network.settle();
        taken.is_ok() && self.members().iter().any(|id| self.has_applied_last(*id))
    }

    fn has_applied_last(&self, id: NodeId) -> bool {
        let machine = &self.network.servers[&id].machine;
        let last = machine.commands.last();
        last.is_some_and(|(_, command)| command == "the last command")
    }

    fn all_caught_up(&mut self) -> bool {
        let members = self.members();
        let applied = |id: &NodeId| self.network.servers[id].machine.applied;
        members
            .iter()
            .all(|id| self.has_applied_last(*id) && applied(id) == applied(&members[0]))
    }

    /// Checks that members with the same applied entries have the same state.
    fn check_machines(&self) {
        let members = self.members();
        let machine = |id: &NodeId| &self.network.servers[id].machine;
        for id in &members {
            assert_eq!(machine(id), machine(&members[0]), "n{id}'s state machine");
        }
    }

    /// Checks the messages that were refused. Nodes that follow the protocol send only valid
    /// messages, except for responses to a leader that has removed them, and requests that no
    /// leader can fulfil.
    pub(super) fn check_refusals(&self) {
        for error in &self.network.refused {
            let expected = matches!(
                error,
                Error::UnknownPeer(_)
                    | Error::ProposalDropped { .. }
                    | Error::RequestDropped(_)
                    | Error::CannotTransfer(_)
            );
            assert!(expected, "a node refused a message: {error}");
        }
    }
}
