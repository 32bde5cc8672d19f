//! The inputs of a node: starts, ticks, messages and requests. The checks examine the node after
//! each input.

use raft_kernel::{Error, Event, Message, MessageBody, NodeId, Role, Term};

use super::clients::from_context;
use super::queue::Happening;
use super::server::{HeardLeader, Input, Server};
use super::{Verdict, World};
use crate::check::{Property, Violation, place};
use crate::plan::{Action, LATENCY, Moment, Target};

impl World<'_> {
    pub(super) fn server(&mut self, id: NodeId) -> &mut Server {
        &mut self.servers[place(id)]
    }

    /// Starts a node from its disk.
    pub(super) fn boot(&mut self, id: NodeId, keeps_machine: bool) -> Verdict {
        let server = &mut self.servers[place(id)];
        let booted = server.boot(&self.plan.settings, keeps_machine);
        let (start, applied) = (server.start, server.machine.applied);
        if let Some(watch) = &mut self.watch {
            watch.starts(id, server.timer(&self.plan.settings));
        }
        let promises = server.disk.promises();
        self.checks.started(id, start, promises, applied);
        self.story.starts(self.now, id, promises.term);
        booted.map_err(|error| stopped(id, "start", &error))?;
        let server = &self.servers[place(id)];
        if server.settings.tick > 0 {
            let first = self.now + server.settings.first_tick;
            self.queue.at(first, Happening::Tick(id, start));
        }
        self.handle_events_of(id, true)?;
        self.after_input(id)
    }

    /// Passes an input to a running node. If the node is busy, it processes the input later.
    pub(super) fn input(&mut self, id: NodeId, input: Input) -> Verdict {
        let server = self.server(id);
        if server.node.is_none() {
            return Ok(());
        }
        if server.is_busy() {
            server.inbox.push_back(input);
            return Ok(());
        }
        self.take(id, input)?;
        self.after_input(id)
    }

    pub(super) fn tick(&mut self, id: NodeId, start: u32) -> Verdict {
        let server = self.server(id);
        if !server.runs(start) {
            return Ok(());
        }
        let next = server.settings.tick;
        self.spread_timeout(id);
        self.queue.at(self.now + next, Happening::Tick(id, start));
        let takes_part = self.members.as_ref().is_none_or(|ids| ids.contains(&id));
        if takes_part {
            let on = Target::Node(id);
            self.recorder.record(self.now, || Action::Tick { on });
            self.input(id, Input::Tick)
        } else {
            Ok(())
        }
    }

    pub(super) fn arrive(&mut self, message: Message, sent: Moment) -> Verdict {
        let (from, to) = (message.from, message.to);
        let is_up = self.servers[place(to)].node.is_some();
        if let MessageBody::InstallSnapshot { .. } = message.body {
            self.report(from, to, is_up);
        }
        if !is_up {
            self.story.unheard(self.now, sent, &message);
            return Ok(());
        }
        self.input(to, Input::Message { message, sent })
    }

    /// Reports to the sender of a snapshot whether the snapshot arrived.
    pub(super) fn report(&mut self, to: NodeId, about: NodeId, arrived: bool) {
        let reported = Happening::Reported { to, about, arrived };
        self.queue.at(self.now + LATENCY, reported);
    }

    /// Passes an input to the engine.
    pub(super) fn take(&mut self, id: NodeId, input: Input) -> Verdict {
        let (now, server) = (self.now, &mut self.servers[place(id)]);
        let start = server.start;
        let Some(node) = &mut server.node else {
            return Ok(());
        };
        if let Some(watch) = &mut self.watch {
            watch.takes(id, &input);
        }
        self.recorder.is_tick = matches!(input, Input::Tick);
        let is_answer = matches!(&input, Input::Message { message, .. }
            if matches!(message.body, MessageBody::AppendEntriesResponse(_)));
        let outcome = match input {
            Input::Tick => {
                if let Some(heard) = &mut server.heard_leader {
                    heard.ticks = heard.ticks.saturating_add(1);
                }
                node.tick()
            }
            Input::Message { message, sent } => {
                let (name, from, term) = (message.body.name(), message.from, message.term);
                self.story.arrives(now, sent, &message);
                let leads = self.plan.settings.lease
                    && matches!(
                        message.body,
                        MessageBody::AppendEntries { .. }
                            | MessageBody::Heartbeat { .. }
                            | MessageBody::InstallSnapshot { .. }
                    );
                // A leadership transfer ends the lease.
                let hands_over = matches!(
                    message.body,
                    MessageBody::TimeoutNow | MessageBody::RequestVote { transfer: true, .. }
                );
                let outcome = node.step(message);
                if hands_over {
                    server.heard_leader = None;
                } else if leads
                    && node.leader() == Some(from)
                    && node.status().hard_state.term == term
                {
                    server.heard_leader = Some(HeardLeader {
                        id: from,
                        term,
                        ticks: 0,
                    });
                }
                match outcome {
                    Err(error) if !error.is_fatal() && !is_usual(&error) => {
                        let what = format!("n{id} refuses n{from}'s {name}: {error}");
                        self.checks
                            .judge(Err(Violation::new(Property::Protocol, what)))?;
                        Ok(())
                    }
                    other => other,
                }
            }
            Input::Write {
                client,
                number,
                command,
            } => {
                let proposed = node.propose(command);
                self.asked_to_write((client, number), (id, start), proposed)
            }
            Input::Read { client, context } => {
                let operation = from_context(&context);
                let outcome = node.read_index(context);
                if outcome.is_err() && self.waits_for(client, (id, start), operation) {
                    self.clients.refused(client);
                }
                outcome
            }
            Input::Change(change) => node.propose_conf_change(change).map(|_| ()),
            Input::Transfer(transferee) => node.transfer_leader(transferee),
            Input::Campaign => node.campaign(),
            Input::ForgetLeader => node.forget_leader(),
            Input::Unreachable(peer) => {
                node.report_unreachable(peer);
                Ok(())
            }
            Input::Reported { about, arrived } => {
                let outcome = if arrived {
                    raft_kernel::SnapshotOutcome::Arrived
                } else {
                    raft_kernel::SnapshotOutcome::Failed
                };
                node.report_snapshot(about, outcome);
                Ok(())
            }
        };
        if let Err(error) = outcome {
            if error.is_fatal() {
                return Err(stopped(id, "continue", &error));
            }
            self.story.node(now, id, || error.to_string());
        }
        self.handle_events(id)?;
        if is_answer {
            self.check_followers(id)?;
        }
        Ok(())
    }

    /// Checks a vote. A leader with a lease relies on this guarantee: a node that has heard from
    /// the leader votes for no other candidate until an election timeout has passed.
    fn votes_under_a_lease(&mut self, id: NodeId, candidate: NodeId, term: Term) -> Verdict {
        let settings = &self.plan.settings;
        let heard = self.servers[place(id)].heard_leader;
        // A vote in the leader's own term is harmless: no other node can win that term.
        let counts = |heard: &HeardLeader| {
            settings.lease
                && (heard.id != candidate && heard.term < term)
                && heard.ticks < settings.election_ticks
        };
        let Some(HeardLeader {
            id: leader, ticks, ..
        }) = heard.filter(counts)
        else {
            return Ok(());
        };
        let what = format!(
            "n{id} votes for n{candidate} only {ticks} ticks after it heard from n{leader}, which \
             may answer reads by its lease"
        );
        self.checks
            .judge(Err(Violation::new(Property::FreshReads, what)))
    }

    /// Checks a leader's replication progress after the leader has handled a follower's response.
    fn check_followers(&mut self, id: NodeId) -> Verdict {
        let server = &self.servers[place(id)];
        match &server.node {
            Some(node) if node.role() == Role::Leader => {
                let first = server.disk.first_index();
                self.checks.believes(id, first, &node.status().progress)
            }
            _ => Ok(()),
        }
    }

    /// Processes the engine events.
    pub(super) fn handle_events(&mut self, id: NodeId) -> Verdict {
        self.handle_events_of(id, false)
    }

    /// Processes a node's engine events. `is_start` is `true` if the node has just been started.
    fn handle_events_of(&mut self, id: NodeId, is_start: bool) -> Verdict {
        let events = self.server(id).take_events();
        for event in &events {
            match event {
                Event::BecameRole { role, term } => {
                    self.checks.became(id, *role, *term)?;
                    match role {
                        Role::Leader => self.walks_into_ambush(id),
                        Role::Candidate | Role::PreCandidate => self.recorder.campaigned(id),
                        Role::Follower => {}
                    }
                }
                Event::SwitchedConfiguration(to) => self.checks.switched(id, to.conf_state()),
                Event::Voted {
                    candidate,
                    term,
                    pre_vote: false,
                    granted: true,
                } => self.votes_under_a_lease(id, *candidate, *term)?,
                _ => {}
            }
            if let Some(watch) = &mut self.watch {
                watch.hears(id, event);
            }
            self.story.engine_event(self.now, id, event, is_start);
        }
        self.server(id).return_events(events);
        self.write_state_to_story(id);
        Ok(())
    }

    /// Adds changes in the state of a node to the story.
    pub(super) fn write_state_to_story(&mut self, id: NodeId) {
        let server = &self.servers[place(id)];
        if let Some(node) = server.node.as_ref().filter(|_| self.story.is_requested()) {
            let (status, log) = (node.status(), server.disk.extent());
            if self.now == 0 {
                self.story.founded(&status, log);
            } else {
                self.story.stands(self.now, &status, log);
            }
        }
    }

    pub(super) fn after_input(&mut self, id: NodeId) -> Verdict {
        let (now, server) = (self.now, self.server(id));
        let pause = server.settings.pause;
        if pause == 0 {
            return self.turn(id);
        }
        let has_ready = server
            .node
            .as_ref()
            .is_some_and(raft_kernel::RawNode::has_ready);
        if has_ready && !server.turn_is_due && !server.is_busy() {
            server.turn_is_due = true;
            let turn = Happening::Turn(id, server.start);
            self.queue.at(now + pause, turn);
        }
        Ok(())
    }
}

/// Returns `true` for errors that can occur even if all nodes follow the protocol: late messages,
/// and requests that are impossible at the moment.
fn is_usual(error: &Error) -> bool {
    matches!(
        error,
        Error::UnknownPeer(_)
            | Error::ProposalDropped { .. }
            | Error::RequestDropped(_)
            | Error::CannotTransfer(_)
    )
}

/// Creates the violation that is reported if the engine stops. A correct engine never stops in a
/// simulated run.
pub(super) fn stopped(id: NodeId, at: &str, error: &Error) -> Violation {
    let what = format!("n{id} cannot {at}: {error}");
    Violation::new(Property::KeepsRunning, what)
}
