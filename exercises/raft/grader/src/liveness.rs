//! Checks that a connected majority makes progress. Every run ends with this check, so an engine
//! cannot be safe by doing nothing.
//!
//! These are the only assumptions about an engine's timing:
//!
//! - A node that hears nothing starts an election within [`MAX_TIMEOUT`].
//! - On a network with delays of 1 to 5 ms and no loss, a leader is elected and stays for two
//!   election timeouts. This takes at most [`allowance`].
//! - Each command, and each compaction, then takes at most that long again.

use course_api::{Command, Millis, NodeId, Operation, TICK, Term};

use crate::Stage;
use crate::cluster::{Action, Cluster, Envelope, Setup};
use crate::judge::{
    Evidence, REFUSES_ITS_LEADER, Request, Role, SNAPSHOT_NOT_RESTORED, acknowledged,
};
use crate::message::Message;
use crate::nodes::{PerNode, names};
use crate::random::{Random, mix};
use crate::rule::{Rule, Stop, Verdict, Violation};
use crate::simulation::{KEYS, Network, Recovery, Simulation, Ticks};
use crate::story::describe_command;

/// The longest election timeout that is measured.
const MAX_TIMEOUT: Millis = 5_000;
/// Runs are planned for an election timeout of at least this.
const MIN_TIMEOUT: Millis = 100;

/// A recovery repeats at most this many of the unanswered requests.
const MAX_RETRIES: usize = 10;

const LOGS_COMPARED_WRONGLY: &str = "The voter demands too much, such as both a later last term \
                                     and a longer log. A later last term is enough. The lengths \
                                     matter only if the last terms are equal, and an equal log is \
                                     up to date.";

/// Finds out whether the engine uses any of the course's messages to elect a leader. An engine that
/// sends nothing at all counts as one that does.
pub(crate) fn choose_evidence(setup: Setup<'_>) -> Verdict<Evidence> {
    let mut simulation = Simulation::new(Cluster::new(Setup {
        size: 3,
        evidence: Evidence::Writes,
        ..setup
    }));
    let is_standard = |it: &Envelope| !it.message.is_custom();
    let verdict = simulation.start_all().and_then(|()| {
        simulation.run_until(MAX_TIMEOUT, |it| {
            it.cluster.sent.last().is_some_and(is_standard) || it.leader_among(&[1, 2, 3]).is_some()
        })
    });
    stop_if_fatal(verdict)?;
    let sent = &simulation.cluster.sent;
    Ok(if sent.is_empty() || sent.iter().any(is_standard) {
        Evidence::Messages
    } else {
        Evidence::Writes
    })
}

/// Passes on only the violation of a call that ends the worker. The cases find all others again.
fn stop_if_fatal(verdict: Verdict<bool>) -> Verdict<bool> {
    match verdict {
        Err(Stop::Broken(it)) if matches!(it.rule, Rule::Returns | Rule::Protocol) => it.stop(),
        verdict => Ok(verdict.unwrap_or(false)),
    }
}

/// Measures the engine's longest election timeout on nodes that hear nothing. A violation ends
/// the measurement.
pub(crate) fn measure_timeout(setup: Setup<'_>) -> Verdict<Millis> {
    let mut longest = MIN_TIMEOUT;
    for seed in 0..6 {
        let mut simulation = Simulation::new(Cluster::new(Setup {
            seed,
            size: 5,
            ..setup
        }));
        simulation.drop_if = |_| true;
        // An engine may start its very first election sooner than the later ones.
        let elections = if seed < 2 { 2 } else { 1 };
        let mut campaigns: PerNode<Vec<(Term, Millis)>> = PerNode::new(5);
        let measured = simulation.start_all().and_then(|()| {
            simulation.run_until(MAX_TIMEOUT, |it| {
                for (node, view) in it.cluster.judge.nodes.iter() {
                    let (term, time) = campaigns[node].last().copied().unwrap_or_default();
                    let is_new = match view.role {
                        Role::PreCandidate => view.campaigned > Some(time),
                        _ => view.campaigned.is_some() && view.term > term,
                    };
                    if is_new {
                        longest = longest.max(it.now - time);
                        campaigns[node].push((view.term, it.now));
                    }
                }
                campaigns.iter().all(|(_, own)| own.len() >= elections)
            })
        });
        if !stop_if_fatal(measured)? {
            break;
        }
    }
    Ok(longest)
}

/// How long each part of a recovery may take. It includes time to repair the longest log at one
/// entry per election timeout, backwards and then forwards.
fn allowance(simulation: &Simulation<'_>) -> Millis {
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
    /// Ends all faults for `group`, a majority, and cuts off the other nodes. Checks that the
    /// group makes progress, and returns its leader.
    pub(crate) fn recover(&mut self, group: &[NodeId]) -> Verdict<NodeId> {
        self.recover_as(self.recovery_of(group))
    }

    /// Ends a run with a recovery that also checks compaction. An earlier one must not, because a
    /// scenario may need the log.
    pub(crate) fn finish(&mut self, group: &[NodeId]) -> Verdict {
        self.recover_as(self.final_recovery(group)).map(drop)
    }

    pub(crate) fn final_recovery(&self, group: &[NodeId]) -> Recovery {
        Recovery {
            compacts: self.stage() >= Stage::Snapshots,
            ..self.recovery_of(group)
        }
    }

    /// Checks that `group` makes progress without the fresh start that an election would give it.
    pub(crate) fn recover_with_leader(&mut self, group: &[NodeId]) -> Verdict {
        self.recover_as(Recovery {
            keeps_leader: true,
            ..self.recovery_of(group)
        })
        .map(drop)
    }

    fn recovery_of(&self, group: &[NodeId]) -> Recovery {
        Recovery {
            compacts: false,
            keeps_leader: false,
            repeats_old_requests: false,
            after_steps: self.cluster.records.len(),
            group: group.to_vec(),
            time: self.now,
            next_ids: self.next_ids,
        }
    }

    /// What happens depends only on `recovery` and on the nodes, so that it can be repeated after
    /// a shrunk run.
    pub(crate) fn recover_as(&mut self, recovery: Recovery) -> Verdict<NodeId> {
        let (setup, group, compacts) = (
            self.cluster.setup,
            recovery.group.clone(),
            recovery.compacts,
        );
        self.restart_network(recovery.time);
        self.next_ids = recovery.next_ids;
        self.random = Random::new(mix(setup.seed, recovery.next_ids.0));
        let (keeps_leader, repeats_old_requests) =
            (recovery.keeps_leader, recovery.repeats_old_requests);
        self.recovery = Some(recovery);
        (self.network, self.ticks) = (Network::HEALTHY, Ticks::All);
        self.drop_if = |_| false;
        (self.paused_until, self.crash_after) =
            (PerNode::new(setup.size), PerNode::new(setup.size));
        self.cut_between(&[&group]);
        if let Some(story) = &mut self.cluster.story {
            story.now = self.now;
            story.remark(&format!(
                "from here on, nothing fails between {}",
                names(group.iter().copied())
            ));
            story.begin_recovery();
        }
        for node in &group {
            self.act(*node, Action::Start)?;
        }
        if keeps_leader {
            self.await_heartbeats(&group)?;
        }
        if repeats_old_requests {
            self.await_campaign_despite_old_requests(&group)?;
        }
        let is_followed = |leader: &NodeId| {
            group
                .iter()
                .all(|node| self.view(*node).term == self.view(*leader).term)
        };
        // Watching a stable leader takes many calls, and the other recoveries do it often enough.
        let leader = match self.leader_among(&group).filter(is_followed) {
            Some(leader) if keeps_leader && setup.stage > Stage::Elections => leader,
            _ => self.await_leader(&group)?,
        };
        self.await_backlog(&group, leader)?;
        if setup.stage >= Stage::Clients {
            // Reads come first: they must not depend on a write in the leader's term.
            let open: Vec<_> = self.cluster.judge.clients.open().cloned().collect();
            let sample = open.iter().step_by(open.len() / MAX_RETRIES + 1);
            for request in [self.get(None, KEYS[0])].iter().chain(sample) {
                self.await_answer(&group, request)?;
            }
        }
        if setup.stage >= Stage::Replication {
            self.await_write(&group)?;
        }
        if setup.stage >= Stage::Clients {
            for key in KEYS {
                let read = self.get(None, key);
                self.await_answer(&group, &read)?;
            }
        }
        if compacts {
            group
                .iter()
                .try_for_each(|node| self.await_compaction(*node))?;
        }
        Ok(self.leader_among(&group).unwrap_or(leader))
    }

    /// Marks the place where a wait begins. If it fails, the story shows what follows.
    fn focus(&mut self) {
        if let Some(story) = &mut self.cluster.story {
            story.focus();
        }
    }

    /// Holds the followers' timers until the current leader, if there is one, has reached them.
    fn await_heartbeats(&mut self, group: &[NodeId]) -> Verdict {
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
            let seen = format!(
                "n{leader} leads for {} s without sending anything to {}",
                limit / 1000,
                names(unreached)
            );
            let mistake = "A leader must keep sending to every follower, even while it waits for a \
                           response. The request or the response may be lost.";
            return Rule::StableLeader.broken(seen).mistake(mistake).stop();
        }
        self.run(Network::HEALTHY.max_delay)?;
        self.ticks = Ticks::All;
        Ok(())
    }

    /// Keeps delivering requests of earlier terms, until a node of `group` leads or campaigns.
    fn await_campaign_despite_old_requests(&mut self, group: &[NodeId]) -> Verdict {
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
        Rule::StableLeader.broken(seen).mistake(mistake).stop()
    }

    /// Waits until `group` has applied the writes of the leader's term. That must not take another
    /// command, because none may come.
    fn await_backlog(&mut self, group: &[NodeId], leader: NodeId) -> Verdict {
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
        self.no_progress(group, leader, Some(&write), limit)
    }

    fn await_leader(&mut self, group: &[NodeId]) -> Verdict<NodeId> {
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
            None => self.no_leader(group, limit),
        }
    }

    /// Sends a write, and waits until it is answered and all of `group` have applied it.
    fn await_write(&mut self, group: &[NodeId]) -> Verdict {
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
                return self.no_progress(group, leader, command, limit);
            }
        }
    }

    /// Sends a request again and again, as a client of stage 6 does, until it is answered.
    fn await_answer(&mut self, group: &[NodeId], request: &Request) -> Verdict {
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
                return self.no_progress(group, leader, command, limit);
            }
        }
    }

    /// Asks `node` to compact its log, and waits for the snapshot.
    fn await_compaction(&mut self, node: NodeId) -> Verdict {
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
    fn lagging(&self, group: &[NodeId], write: Option<&Command>) -> Vec<NodeId> {
        let judge = &self.cluster.judge;
        let index = write.and_then(|command| judge.index_of(command));
        let lags = |node: &NodeId| index.is_none_or(|index| self.view(*node).applied < index);
        group.iter().copied().filter(lags).collect()
    }

    /// The messages within `group` in the last `time`.
    fn recent(&self, group: &[NodeId], time: Millis) -> Vec<&Envelope> {
        let recent = self
            .cluster
            .sent
            .iter()
            .rev()
            .take_while(|it| it.time + time >= self.now);
        recent
            .filter(|it| group.contains(&it.origin.from) && group.contains(&it.to))
            .collect()
    }

    fn no_leader<T>(&self, group: &[NodeId], limit: Millis) -> Verdict<T> {
        let recent = self.recent(group, limit / 3);
        let senders = |is_it: fn(&Message) -> bool| {
            let has_sent = |node: &&NodeId| {
                recent
                    .iter()
                    .any(|it| it.origin.from == **node && is_it(&it.message))
            };
            group.iter().filter(has_sent).count()
        };
        let leaders = senders(|it| it.role() == Some(Role::Leader));
        let candidates = senders(|it| it.role() == Some(Role::Candidate));
        let is_request = |it: &&&Envelope| matches!(*it.message, Message::RequestVote(_));
        let requests: Vec<_> = recent.iter().filter(is_request).collect();
        let is_tied = |one: &&&Envelope| {
            requests
                .iter()
                .any(|other| other.time == one.time && other.origin.from != one.origin.from)
        };
        let (what, mistake) = if leaders > 1 && candidates == 0 {
            (
                "several nodes keep acting as leader",
                "A leader must become a follower when it sees a higher term, in a request or in a \
                 response.",
            )
        } else if leaders > 0 {
            (
                "leaders are elected, but elections keep starting",
                "A leader must send heartbeats well within the election timeout, and each must \
                 reset the follower's election timer. A leader itself starts no election.",
            )
        } else if candidates == 0 && senders(|it| it.role() == Some(Role::PreCandidate)) > 0 {
            (
                "no pre-vote succeeds",
                "A pre-vote's `term` is the sender's current one, not the next. A node must grant it \
                 if it would grant the vote and has not heard from a leader for an election \
                 timeout. A refusal must tell the sender of a newer term.",
            )
        } else if candidates > 0 && self.cluster.judge.evidence == Evidence::Writes {
            (
                "no candidate wins",
                "A node must name the role `leader` in its messages once it has won.",
            )
        } else if candidates == 0 {
            (
                "nobody sends heartbeats or asks for votes",
                "When its election timeout passes, a follower or a candidate must start a new \
                 election. A leader must keep sending heartbeats.",
            )
        } else if senders(|it| matches!(it, Message::RequestVoteResponse(_))) == 0 {
            (
                "nobody answers the candidates",
                "`receive` must answer a RequestVote with a RequestVoteResponse.",
            )
        } else if senders(|it| matches!(it, Message::RequestVoteResponse(it) if it.vote_granted))
            > 0
        {
            (
                "candidates get votes, but none sends AppendEntries",
                if self.stage() >= Stage::Safety {
                    LOGS_COMPARED_WRONGLY
                } else {
                    "A candidate wins with a majority that includes its own vote, and must then \
                     send heartbeats."
                },
            )
        } else if requests.iter().take(50).all(is_tied) {
            (
                "the nodes keep starting elections at the same moment",
                "Draw a new random election timeout with io.random for each election, and restart \
                 the timer when the election starts.",
            )
        } else if self.stage() >= Stage::Safety
            && group
                .iter()
                .any(|node| self.view(*node).log != self.view(group[0]).log)
        {
            ("every vote is refused", LOGS_COMPARED_WRONGLY)
        } else {
            (
                "every vote is refused",
                "Each election needs a new term, and voted_for must be cleared when the term \
                 increases. From stage 3, a log that equals the voter's is up to date.",
            )
        };
        let seen = format!(
            "{} are connected for {} s and have no stable leader: {what}",
            names(group.iter().copied()),
            limit / 1000
        );
        Rule::StableLeader.broken(seen).mistake(mistake).stop()
    }

    /// Explains from the `recent` messages why the log of `node` does not catch up.
    fn repair_mistake(&self, leader: NodeId, node: NodeId, recent: &[&Envelope]) -> &'static str {
        let last = |from, to| {
            let mut messages = recent
                .iter()
                .filter(|it| (it.origin.from, it.to) == (from, to))
                .map(|it| &*it.message);
            messages.find(|it| {
                !matches!(
                    it,
                    Message::ConfirmLeader(_) | Message::ConfirmLeaderResponse(_)
                )
            })
        };
        let was_sent_snapshot = self.cluster.sent.iter().any(|it| {
            it.to == node
                && it.message.term() == self.view(leader).term
                && matches!(*it.message, Message::InstallSnapshot(_))
        });
        let needs_snapshot = self.view(node).log.index < self.view(leader).disk.snapshot.last_index;
        match (last(leader, node), last(node, leader)) {
            (Some(Message::InstallSnapshot(_)), _) => {
                "The same snapshot is sent again and again. The follower must acknowledge it, even \
                 if it ignores it, and the leader must then continue after the snapshot."
            }
            _ if needs_snapshot && was_sent_snapshot => {
                "The leader acts as if the follower had its latest snapshot. Take match_index only \
                 from the response, which may be about an earlier snapshot, and send a lost one again."
            }
            _ if needs_snapshot => {
                "The leader has compacted the entries that this follower needs. It must send \
                 InstallSnapshot in their place."
            }
            (_, None) => {
                "The follower must respond to every AppendEntries, even if it changes nothing."
            }
            (Some(Message::AppendEntries(request)), _)
                if request.prev_log_index < self.view(node).disk.snapshot.last_index =>
            {
                "The request begins inside the follower's snapshot. The follower must skip the entries \
                 that the snapshot covers, and accept the rest."
            }
            (
                Some(Message::AppendEntries(request)),
                Some(Message::AppendEntriesResponse(response)),
            ) if request.prev_log_index == 0 && !response.success => REFUSES_ITS_LEADER,
            (_, Some(response)) if acknowledged(response).is_some() => {
                "The leader must keep sending the entries from next_index on, also with \
                 heartbeats, and advance next_index when they are acknowledged."
            }
            _ => {
                "The follower accepts nothing. After a refusal, the leader must lower next_index. A \
                 wrong hint prevents that, and so does a match_index that the follower has not \
                 acknowledged in this term."
            }
        }
    }

    fn no_progress(
        &self,
        group: &[NodeId],
        leader: NodeId,
        command: Option<&Command>,
        limit: Millis,
    ) -> Verdict {
        let judge = &self.cluster.judge;
        let lagging = self.lagging(group, command);
        let is_read = command.is_some_and(|it| matches!(it.operation, Operation::Get { .. }));
        if judge.evidence == Evidence::Writes {
            let what = if lagging.is_empty() || is_read {
                "has no answer".to_owned()
            } else {
                format!("is not applied by {}", names(lagging))
            };
            return incomplete(command, &what, limit).stop();
        }
        let recent = self.recent(group, limit / 3);
        let is_sent = judge.commands_of(leader).any(|(_, it)| Some(it) == command);
        let accepts = |node: NodeId| {
            recent
                .iter()
                .any(|it| it.origin.from == node && acknowledged(&it.message).is_some())
        };
        let behind = group.iter().copied().find(|node| {
            *node != leader && (self.view(*node).log < self.view(leader).log || !accepts(*node))
        });
        // If every follower is stalled, none seems behind: the leader never shows its later entries.
        let stalled = group.iter().copied().find(|node| {
            (behind == Some(*node) || !is_sent) && is_sent_acknowledged_entries(*node, &recent)
        });
        let is_unrestored = |node: &NodeId| {
            let index = command.and_then(|it| judge.index_of(it));
            index.is_some_and(|index| index <= self.view(*node).disk.snapshot.last_index)
        };
        let (what, mistake) = if lagging.iter().any(is_unrestored) {
            (
                format!("is not applied by {}", names(lagging)),
                SNAPSHOT_NOT_RESTORED,
            )
        } else if is_read && behind.is_none() && !is_sent {
            (
                "is retried, but has no answer".to_owned(),
                "The leader drops a read that it has seen before, so forget pending requests when the \
                 term changes. Or the read waits for a confirmation or a commit that nothing brings \
                 about.",
            )
        } else if lagging.is_empty() || is_read && behind.is_none() {
            (
                "has no answer".to_owned(),
                "The node that received a command must answer it with io.reply. From stage 6, \
                 that includes reads, and retries of commands that are already applied.",
            )
        } else if let Some(node) = stalled {
            (
                format!("is not complete: n{node} keeps getting entries that it has acknowledged"),
                "next_index is stuck. A success must raise it beyond the acknowledged entries, and \
                 a late refusal must not lower it below match_index + 1.",
            )
        } else if let Some(node) = behind {
            let mistake = self.repair_mistake(leader, node, &recent);
            (
                format!("is not complete: the log of n{node} does not catch up"),
                mistake,
            )
        } else if !is_sent && self.stage() >= Stage::Clients {
            (
                "is retried, but the leader does not put it into its log".to_owned(),
                "The leader drops a command that it has seen before. The first copy may have been \
                 overwritten, so forget pending requests when the term changes.",
            )
        } else if !is_sent {
            (
                "is not sent to any follower".to_owned(),
                "In `request`, a leader must append the command to its log, and then send it in \
                 AppendEntries.",
            )
        } else if lagging.contains(&leader) {
            (
                "is acknowledged, but the leader does not apply it".to_owned(),
                "When a majority, the leader included, has an entry, advance commit_index and \
                 call io.apply. The entries before it are committed with it, whatever their term.",
            )
        } else {
            (
                format!("is not applied by {}", names(lagging)),
                "The leader must send its commit_index as leader_commit, and followers must apply \
                 up to it, also after a heartbeat.",
            )
        };
        incomplete(command, &what, limit).mistake(mistake).stop()
    }
}

fn incomplete(command: Option<&Command>, what: &str, limit: Millis) -> Violation {
    let command = command.map(describe_command).unwrap_or_default();
    let seen = format!("after {} s without faults, {command} {what}", limit / 1000);
    Rule::Progress.broken(seen)
}

/// Whether the last `AppendEntries` to `node` has entries, and it has acknowledged all of them.
/// `recent` begins with the newest message.
fn is_sent_acknowledged_entries(node: NodeId, recent: &[&Envelope]) -> bool {
    let request = recent.iter().find_map(|it| match &*it.message {
        Message::AppendEntries(request) if it.to == node => Some(request),
        _ => None,
    });
    let Some(request) = request.filter(|it| !it.entries.is_empty()) else {
        return false;
    };
    let end = request.prev_log_index + request.entries.len() as u64;
    recent
        .iter()
        .any(|it| it.origin.from == node && acknowledged(&it.message) == Some(end))
}
