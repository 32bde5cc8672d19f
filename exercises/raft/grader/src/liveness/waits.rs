//! The parts of a recovery. Each waits for one kind of progress, and fails if it takes too long.

use course_api::{Command, Millis, NodeId, Operation, TICK};

use super::repair::LEADER_IS_SILENT;
use crate::cluster::Action;
use crate::judge::Request;
use crate::message::Message;
use crate::nodes::names;
use crate::rule::{Rule, Verdict};
use crate::simulation::{KEYS, Network, Simulation, Ticks};
use crate::story::Clue;

/// How long each part of a recovery may take. It includes time to repair the longest log at one
/// entry per election timeout, backwards and then forwards.
pub(crate) fn allowance(simulation: &Simulation<'_>) -> Millis {
    if simulation.is_hurried {
        return 5 * simulation.timeout();
    }
    let longest = simulation
        .all()
        .into_iter()
        .map(|node| simulation.view(node).log.index)
        .max();
    10_000 + (30 + 2 * longest.unwrap_or(0).min(500)) * simulation.timeout()
}

impl Simulation<'_> {
    /// Marks the place where a wait begins. If it fails, the story shows what follows.
    fn focus(&mut self) {
        if let Some(story) = &mut self.cluster.story {
            story.focus();
        }
    }

    /// Holds the followers' timers until the current leader, if there is one, has reached them.
    pub(super) fn await_heartbeats(&mut self, group: &[NodeId]) -> Verdict {
        let Some(leader) = self.leader_among(group) else {
            return Ok(());
        };
        self.focus();
        let (began, term, limit) = (self.now, self.view(leader).term, allowance(self));
        let (mut unreached, mut checked) = (group.to_vec(), self.cluster.sent.len());
        unreached.retain(|node| *node != leader);
        self.ticks = Ticks::Favour(None);
        let is_over = self.run_until(limit, |it| {
            for envelope in &it.cluster.sent[checked..] {
                unreached.retain(|node| (envelope.origin.from, envelope.to) != (leader, *node));
            }
            checked = it.cluster.sent.len();
            let is_silent = it.view(leader).led.unwrap_or(0).max(began) + it.timeout() < it.now;
            unreached.is_empty() || is_silent || group.iter().any(|node| it.view(*node).term > term)
        })?;
        if !is_over {
            let last = |node: &NodeId| self.between(leader, *node).next();
            let clue = Clue::showing(unreached.iter().filter_map(last));
            let seen = format!(
                "n{leader} leads for {} s without sending anything to {}",
                limit / 1000,
                names(unreached)
            );
            return self.fail((
                Rule::StableLeader.broken(seen).mistake(LEADER_IS_SILENT),
                clue,
            ));
        }
        self.run(Network::HEALTHY.max_delay)?;
        self.ticks = Ticks::All;
        Ok(())
    }

    /// Keeps delivering requests of earlier terms, until a node of `group` leads or campaigns.
    pub(super) fn await_campaign_despite_old_requests(&mut self, group: &[NodeId]) -> Verdict {
        let old_request = |node: &NodeId| {
            self.cluster.sent.iter().rposition(|it| {
                it.to == *node
                    && it.message.term() < self.view(*node).term
                    && matches!(
                        *it.message,
                        Message::AppendEntries(_) | Message::InstallSnapshot(_)
                    )
            })
        };
        let Some(places) = group.iter().map(old_request).collect::<Option<Vec<_>>>() else {
            return Ok(());
        };
        self.focus();
        let (began, limit) = (self.now, allowance(self));
        let is_active = |it: &Self| {
            group
                .iter()
                .any(|node| it.view(*node).led.max(it.view(*node).campaigned) > Some(began))
        };
        while self.now < began + limit {
            places.iter().try_for_each(|place| self.deliver(*place))?;
            if self.run_until(4 * TICK, is_active)? {
                return Ok(());
            }
        }
        // If nothing happens without the old requests either, they are not to blame.
        if !self.run_until(2 * self.timeout(), is_active)? {
            return Ok(());
        }
        let seen = format!(
            "{} start no election for {} s, while they hear only from deposed leaders",
            names(group.iter().copied()),
            limit / 1000
        );
        let mistake = "A request from an older term must not reset the election timer.";
        // The node that has woken up since is the one that the requests held back.
        let mut requests = places.iter().map(|place| &self.cluster.sent[*place]);
        let request = requests.find(|it| self.view(it.to).campaigned > Some(began));
        let fault = "gets another old request, and does not time out until these stop";
        let clue = request.map(|it| Clue::receiver_of(it, fault));
        self.fail((
            Rule::StableLeader.broken(seen).mistake(mistake),
            clue.unwrap_or_default(),
        ))
    }

    /// Waits until `group` has applied the writes of the leader's term. That must not take another
    /// command, because none may come.
    pub(super) fn await_backlog(&mut self, group: &[NodeId], leader: NodeId) -> Verdict {
        let term = self.view(leader).term;
        let last_write = self
            .cluster
            .judge
            .commands_of(leader)
            .find(|(of, command)| {
                *of == term && !matches!(command.operation, Operation::Get { .. })
            });
        let Some(write) = last_write.map(|(_, command)| command.clone()) else {
            return Ok(());
        };
        self.focus();
        let limit = allowance(self);
        if self.run_until(limit, |it| {
            it.view(leader).term != term || it.lagging(group, Some(&write)).is_empty()
        })? {
            return Ok(());
        }
        self.fail(self.no_progress(group, leader, Some(&write), limit))
    }

    pub(super) fn await_leader(&mut self, group: &[NodeId]) -> Verdict<NodeId> {
        self.focus();
        let (began, limit, timeout) = (self.now, allowance(self), self.timeout());
        let is_stable = |it: &Self| {
            let Some(leader) = it
                .leader_among(group)
                .filter(|_| it.now >= began + 2 * timeout)
            else {
                return false;
            };
            let is_recent =
                |time: Option<Millis>| time.is_some_and(|time| time + 2 * timeout > it.now);
            group.iter().all(|node| {
                let view = it.view(*node);
                !is_recent(view.campaigned) && is_recent(view.led) == (*node == leader)
            })
        };
        // The network knows the logs only roughly, so its restriction could block every candidate.
        let restricts = self.restricts_elections;
        if !self.run_until(limit / 2, is_stable)? {
            self.restricts_elections = false;
            self.run_until(limit / 2, is_stable)?;
            self.restricts_elections = restricts;
        }
        match self.leader_among(group).filter(|_| is_stable(self)) {
            Some(leader) => Ok(leader),
            None => self.fail(self.no_leader(group, limit)),
        }
    }

    /// Sends a write, and waits until it is answered and all of `group` have applied it.
    pub(super) fn await_write(&mut self, group: &[NodeId]) -> Verdict {
        self.focus();
        let limit = allowance(self);
        let end = self.now + limit;
        loop {
            let leader = self
                .leader_among(group)
                .map_or_else(|| self.await_leader(group), Ok)?;
            let (term, write) = (self.view(leader).term, self.append(None, KEYS[0]));
            self.send(leader, &write)?;
            let is_done = |it: &Self| {
                let clients = &it.cluster.judge.clients;
                !clients.is_open(&write) && it.lagging(group, clients.command(&write)).is_empty()
            };
            self.run_until(end.saturating_sub(self.now), |it| {
                is_done(it) || it.view(leader).term != term
            })?;
            if is_done(self) {
                return Ok(());
            }
            if self.now >= end {
                let command = self.cluster.judge.clients.command(&write);
                return self.fail(self.no_progress(group, leader, command, limit));
            }
        }
    }

    /// Sends a request again and again, as a client of stage 6 does, until it is answered.
    pub(super) fn await_answer(&mut self, group: &[NodeId], request: &Request) -> Verdict {
        self.focus();
        let limit = allowance(self);
        let end = self.now + limit;
        loop {
            let leader = self
                .leader_among(group)
                .map_or_else(|| self.await_leader(group), Ok)?;
            self.send(leader, request)?;
            if self.run_until(5 * self.timeout(), |it| {
                !it.cluster.judge.clients.is_open(request)
            })? {
                return Ok(());
            }
            if self.now >= end {
                let command = self.cluster.judge.clients.command(request);
                return self.fail(self.no_progress(group, leader, command, limit));
            }
        }
    }

    /// Asks `node` to compact its log, and waits for the snapshot.
    pub(super) fn await_compaction(&mut self, node: NodeId) -> Verdict {
        self.focus();
        let applied = self.view(node).applied;
        self.act(node, Action::Compact)?;
        if self.run_until(allowance(self), |it| {
            it.view(node).disk.snapshot.last_index >= applied
        })? {
            return Ok(());
        }
        let seen = format!(
            "n{node} was asked to compact its log, but saves no snapshot up to index {applied}, \
             which it had applied"
        );
        Rule::Compaction
            .broken(seen)
            .mistake("`compact` must call io.save_snapshot.")
            .stop()
    }

    /// The nodes of `group` that have not applied a write.
    pub(super) fn lagging(&self, group: &[NodeId], write: Option<&Command>) -> Vec<NodeId> {
        let judge = &self.cluster.judge;
        let index = write.and_then(|command| judge.index_of(command));
        let lags = |node: &NodeId| index.is_none_or(|index| self.view(*node).applied < index);
        group.iter().copied().filter(lags).collect()
    }
}
