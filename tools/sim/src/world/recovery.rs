//! Recovery: after the last fault, a cluster must become healthy again without help.
//!
//! All nodes run, all messages and writes have normal delays, and all clocks work. Within a bounded
//! number of ticks, there must be a leader that accepts a write. Every member must apply the write
//! and serve a read, and the results of all earlier proposals must be known.
//!
//! A permanently hanging disk is not repaired for the recovery if two conditions hold: enough other
//! nodes can write, and a write timeout is set, which makes a leader with such a disk step down.
//! The requirements then apply only to the nodes with working disks.

use std::fmt::Write;

use raft_kernel::{ConfChange, ConfState, NodeId, ProgressState};

use super::clients::Kind;
use super::queue::Happening;
use super::server::Input;
use super::{Verdict, World};
use crate::check::{Property, Violation, place};
use crate::plan::{CLIENTS, Moment, TICK};

/// The client that sends requests during the recovery.
const CLIENT: u8 = CLIENTS - 1;

/// The number of entries that `no_append_waits` adds per tick while the leader's log is too short.
const GROWTH: u32 = 20;

impl World<'_> {
    pub(super) fn recover(&mut self) -> Verdict {
        self.story.heals(self.now);
        self.recorder.is_wanted = false;
        self.middle.end = Some(self.tally.messages);
        let is_undisturbed = self.is_beginning;
        self.heal();
        self.demand("a leader", |world| {
            world.try_silent_disk()?;
            Ok(world.leading_member().is_some())
        })?;
        let since = self.clients.history.len();
        self.demand("a write to complete", |world| world.writes_at_leader(since))?;
        self.demand("every member to apply the write", |world| {
            Ok(world.all_caught_up())
        })?;
        for id in self.members_now() {
            let since = self.clients.history.len();
            let what = format!("n{id} to serve a read");
            self.demand(&what, |world| world.reads_at(id, since))?;
        }
        self.demand("all appended entries to be acknowledged", |world| {
            world.no_append_waits()
        })?;
        self.demand("an automatic joint configuration to end", |world| {
            Ok(!world.newest_configuration().auto_leave)
        })?;
        self.demand("all members to reach the same state", |world| {
            Ok(world.all_caught_up())
        })?;
        if is_undisturbed {
            self.story.begins_anew(self.now);
            for id in self.ids() {
                self.write_state_to_story(id);
            }
            self.story.heals(self.now);
        }
        self.report_all_unreachable()?;
        self.demand("the leader to resume pipelining to all members", |world| {
            Ok(world.nobody_is_probed())
        })
    }

    /// Tells the leader that each of its peers is unreachable, with one report per peer.
    fn report_all_unreachable(&mut self) -> Verdict {
        let leader = self.leading_member();
        for peer in self.members_now() {
            if let Some(leader) = leader.filter(|leader| *leader != peer) {
                self.story.node(self.now, leader, || {
                    format!("is told that n{peer} was unreachable for a moment")
                });
                self.input(leader, Input::Unreachable(peer))?;
            }
        }
        Ok(())
    }

    fn heal(&mut self) {
        self.fates.heal();
        self.ambushes.clear();
        for server in &mut self.servers {
            if server.settings.tick == 0 && server.node.is_some() {
                // Restart clocks that were stopped.
                let first = self.now + server.settings.first_tick;
                self.queue
                    .at(first, Happening::Tick(server.id, server.start));
            }
            server.settings.tick = TICK;
            server.settings.latency = 0;
            server.settings.write = 0;
            if server.disk.hangs_until < Moment::MAX {
                server.disk.hangs_until = 0;
            }
        }
        for id in self.ids() {
            self.disk_answers(id);
        }
        for id in self.ids() {
            let server = &self.servers[place(id)];
            if server.node.is_none() {
                let restart = Happening::Restart {
                    id,
                    start: server.start,
                    keeps_machine: true,
                };
                self.queue
                    .at(self.now + self.quiet_after_a_crash(), restart);
            }
        }
    }

    /// Returns the time limit for each step of the recovery, in ticks. It is enough for several
    /// elections, some of which may fail.
    fn time_limit(&self) -> u64 {
        200 + 40 * u64::from(self.plan.settings.election_ticks)
    }

    fn demand(
        &mut self,
        what: &str,
        mut done: impl FnMut(&mut Self) -> Result<bool, Violation>,
    ) -> Verdict {
        for _ in 0..self.time_limit() {
            if done(self)? {
                return Ok(());
            }
            self.replace_disks();
            self.release_the_removed();
            self.pass_until(self.now + TICK)?;
        }
        let mut how = format!(
            "{} ticks after the last fault, still waiting for {what}:",
            self.time_limit()
        );
        for server in &self.servers {
            if let Some(node) = &server.node {
                let status = node.status();
                let _ = write!(
                    how,
                    " n{} {} in term {}, commit {}, applied {}, {};",
                    server.id,
                    status.soft_state.role,
                    status.hard_state.term,
                    status.hard_state.commit,
                    status.applied,
                    status.config,
                );
            }
        }
        let verdict = Err(Violation::new(Property::Liveness, how));
        self.checks.judge(verdict)
    }

    /// Returns the configuration of the state machine that has applied the most entries.
    pub(super) fn newest_configuration(&self) -> ConfState {
        let machines = self.servers.iter().map(|server| &server.machine);
        let newest = machines.max_by_key(|machine| machine.applied);
        newest.map_or_else(ConfState::default, |machine| machine.conf_state.clone())
    }

    /// Stops the clocks of removed nodes. Such a node may not know about its removal, and would
    /// continue to start elections or to lead. An operator would shut it down, but only after all
    /// members know about the removal. Until then, the removed node may be the only node that can
    /// inform the members.
    fn release_the_removed(&mut self) {
        let newest = self.newest_configuration();
        let knows = |id: &NodeId| self.servers[place(*id)].machine.conf_state == newest;
        let all_know = self.members_now().iter().all(knows);
        let members = self.ids().filter(|id| newest.contains(*id));
        self.members = all_know.then(|| members.collect());
    }

    /// Returns the members with working disks. Only these members are required to recover.
    fn members_now(&self) -> Vec<NodeId> {
        let newest = self.newest_configuration();
        let is_able = |id: &NodeId| newest.contains(*id) && self.can_write(*id);
        self.ids().filter(is_able).collect()
    }

    /// Sends a write to a leader whose disk hangs. The leader can only detect the problem when
    /// there is something to write.
    fn try_silent_disk(&mut self) -> Verdict {
        match self.leader() {
            Some(leader) if !self.can_write(leader) => self.ask_to_write(CLIENT, leader),
            _ => Ok(()),
        }
    }

    fn can_write(&self, id: NodeId) -> bool {
        let server = self.servers.get(place(id));
        server.is_some_and(|server| !server.disk.hangs(self.now))
    }

    /// Replaces hanging disks, as an operator would, if too few voters can write or if there is no
    /// write timeout. Nodes may use different configurations, and any of these configurations may
    /// be needed to elect a leader. So the voters are counted separately for each configuration in
    /// use.
    fn replace_disks(&mut self) {
        if self.ids().all(|id| self.can_write(id)) {
            return;
        }
        let has_majority = |voters: &[NodeId]| {
            let able = voters.iter().filter(|id| self.can_write(**id)).count();
            voters.is_empty() || able > voters.len() / 2
        };
        let is_enough =
            |state: &ConfState| has_majority(&state.voters) && has_majority(&state.voters_outgoing);
        let nodes = self
            .servers
            .iter()
            .filter_map(|server| server.node.as_ref());
        let mut in_force = nodes.map(|node| node.status().config.conf_state());
        let gives_way = self.plan.settings.write_timeout > 0;
        if gives_way && in_force.all(|state| is_enough(&state)) {
            return;
        }
        for id in self.ids() {
            if !self.can_write(id) {
                self.story.node(self.now, id, || "its disk works again");
            }
            self.servers[place(id)].disk.hangs_until = 0;
            self.disk_answers(id);
        }
    }

    fn leading_member(&self) -> Option<NodeId> {
        let leader = self.leader()?;
        self.members_now().contains(&leader).then_some(leader)
    }

    fn writes_at_leader(&mut self, since: usize) -> Result<bool, Violation> {
        let answered = self.was_answered(since);
        if !answered && let Some(leader) = self.leading_member() {
            self.ask_to_write(CLIENT, leader)?;
        }
        Ok(answered)
    }

    fn reads_at(&mut self, id: NodeId, since: usize) -> Result<bool, Violation> {
        // A pending change may have removed the node in the meantime.
        let done = self.was_answered(since) || !self.members_now().contains(&id);
        if !done {
            self.ask_to_read(CLIENT, id)?;
        }
        Ok(done)
    }

    /// Returns `true` if any request from `CLIENT` has been answered. The first `since` requests in
    /// the history are ignored.
    fn was_answered(&self, since: usize) -> bool {
        let asked = self.clients.history.iter().skip(since);
        asked
            .filter(|o| o.client == CLIENT)
            .any(|o| o.told.is_some())
    }

    fn all_caught_up(&self) -> bool {
        let members = self.members_now();
        let state = |id: &NodeId| {
            let machine = &self.servers[place(*id)].machine;
            (machine.applied, machine.chain, &machine.conf_state)
        };
        let furthest = self.checks.committed();
        let mut states = members.iter().map(state);
        states.all(|state_of| state_of == state(&members[0]) && state_of.0 == furthest)
    }

    /// Returns `true` if the leader pipelines entries to all other members with working disks.
    fn nobody_is_probed(&self) -> bool {
        let leader = self.leading_member();
        let leader = leader.and_then(|id| self.servers[place(id)].node.as_ref());
        leader.is_some_and(|node| {
            let view = node.status().progress;
            let is_other = |id: NodeId| id != node.id() && self.can_write(id);
            let mut others = view.iter().filter(|(id, _)| is_other(**id));
            others.all(|(_, progress)| progress.state == ProgressState::Replicate)
        })
    }

    /// Returns `true` if the result is known for every request that was appended to a log. A node
    /// learns that a request was lost only when it applies a different entry at the request's
    /// index. So if the leader's log does not reach that index, this function adds entries.
    fn no_append_waits(&mut self) -> Result<bool, Violation> {
        let members = self.members_now();
        let waits = (0..CLIENT).filter_map(|client| {
            let pending = self.clients.pending(client)?;
            let is_member = members.contains(&pending.at);
            match pending.kind {
                Kind::Write { appended, .. } => appended.filter(|_| is_member),
                Kind::Read { .. } => None,
            }
        });
        let furthest = waits.map(|(index, _)| index).max();
        if let (Some(furthest), Some(leader)) = (furthest, self.leading_member())
            && self.servers[place(leader)].disk.extent().1 <= furthest
        {
            // To grow the log, repeatedly propose to leave a joint configuration. These proposals
            // have a size of 0, so no size limit can reject them. At most one of them takes effect,
            // and all others become empty entries.
            for _ in 0..GROWTH {
                let change = Input::Change(ConfChange::leave_joint());
                self.input(leader, change)?;
            }
        }
        Ok(furthest.is_none())
    }
}
