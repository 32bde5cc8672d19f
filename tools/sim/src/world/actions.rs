//! The actions of a plan.

use raft_kernel::NodeId;

use super::clients::{Kind, context};
use super::machine::Machine;
use super::queue::Happening;
use super::server::Input;
use super::{Verdict, World};
use crate::check::{Property, Violation, place};
use crate::linearizability::Request;
use crate::plan::{
    Action, FOR_GOOD, Moment, TICK, Target, Ticks, Weather, WriteFate, conf_change, register,
};

impl World<'_> {
    /// Executes the event at a position in the plan.
    pub(super) fn act(&mut self, place: usize) -> Verdict {
        let Some(event) = self.plan.events.get(place).cloned() else {
            return Ok(());
        };
        let now = self.now;
        self.begin_story();
        let is_usual = matches!(event.action, Action::Campaign { .. } | Action::Tick { .. });
        self.is_beginning &= is_usual;
        self.write_down(&event.action);
        match &event.action {
            Action::Write {
                client,
                to,
                key,
                filling,
            } => self.write_request(*client, *to, *key, *filling),
            Action::Read { client, to, key } => self.read_request(*client, *to, *key),
            Action::Change { to, way, steps } => {
                self.tell_to(*to, &event.action, Input::Change(conf_change(*way, steps)))
            }
            Action::Transfer { to, transferee } => {
                self.tell_to(*to, &event.action, Input::Transfer(*transferee))
            }
            Action::Campaign { on } => self.tell_to(*on, &event.action, Input::Campaign),
            Action::Tick { on } => match self.resolve(*on) {
                Some(id) => self.input(id, Input::Tick),
                None => Ok(()),
            },
            Action::ForgetLeader { on } => self.tell_to(*on, &event.action, Input::ForgetLeader),
            Action::Unreachable { on, peer } => {
                self.tell_to(*on, &event.action, Input::Unreachable(*peer))
            }
            Action::Compact { on, keep } => {
                self.compact(*on, *keep);
                Ok(())
            }
            Action::Crash {
                on,
                write,
                keeps_machine,
                down,
            } => match self.resolve(*on) {
                Some(id) => self.crash(id, *write, *keeps_machine, *down),
                None => Ok(()),
            },
            Action::Restart { on }
            | Action::Isolate { on }
            | Action::Reconnect { on }
            | Action::Slow { on, .. } => {
                if let Some(id) = self.resolve(*on) {
                    self.intervene(id, &event.action);
                }
                Ok(())
            }
            Action::CrashInWrite { on, .. } => {
                if let Some(id) = self.resolve(*on) {
                    self.server(id).crashes_in_write = Some(place);
                }
                Ok(())
            }
            Action::Hang { on, lasting } => {
                if let Some(id) = self.resolve(*on) {
                    self.hang(id, *lasting);
                }
                Ok(())
            }
            Action::Ambush { .. } => {
                self.ambushes.push_back(place);
                Ok(())
            }
            Action::Cut { ways, lasting } => {
                self.story.all(now, || event.action.to_string());
                self.fates.cut(ways, true);
                self.queue.at(now + lasting, Happening::Healed(place));
                Ok(())
            }
            Action::Weather { weather, lasting } => {
                self.story.all(now, || event.action.to_string());
                self.fates.weather = *weather;
                self.queue.at(now + lasting, Happening::Calm(place));
                Ok(())
            }
        }
    }

    /// Records a planned event, along with the node that it actually affects.
    fn write_down(&mut self, action: &Action) {
        if !self.recorder.is_wanted {
            return;
        }
        let leader = self.leader();
        let is_for_nobody = match action {
            // The effects of these events are recorded when they occur.
            Action::Ambush { .. } | Action::CrashInWrite { .. } => true,
            _ => action.target() == Some(Target::Leader) && leader.is_none(),
        };
        if !is_for_nobody {
            self.recorder.record(self.now, || action.of(leader));
        }
    }

    pub(super) fn heal_cut(&mut self, place: usize) {
        if let Some(Action::Cut { ways, .. }) = self.plan.events.get(place).map(|e| &e.action) {
            self.fates.cut(ways, false);
            let ways: Vec<_> = ways.iter().map(|(a, b)| format!("n{a}→n{b}")).collect();
            self.story
                .all(self.now, || format!("reconnected: {}", ways.join(" ")));
        }
    }

    /// Ends the random faults that the `Action::Weather` event at `place` started, unless a later
    /// event has changed the fault settings in the meantime.
    pub(super) fn calm(&mut self, place: usize) {
        if let Some(Action::Weather { weather, .. }) =
            self.plan.events.get(place).map(|e| &e.action)
            && self.fates.weather == *weather
        {
            self.fates.weather = Weather::default();
            self.story.all(self.now, || "random faults end".to_owned());
        }
    }

    /// Returns the node that an event affects, or `None` if there is no such node. This happens if
    /// the target is the leader and no node leads, or if shrinking has removed the node.
    pub(super) fn resolve(&self, target: Target) -> Option<NodeId> {
        match target {
            Target::Node(id) => (place(id) < self.servers.len()).then_some(id),
            Target::Leader => self.leader(),
        }
    }

    fn tell_to(&mut self, target: Target, action: &Action, input: Input) -> Verdict {
        let Some(id) = self.resolve(target) else {
            return Ok(());
        };
        // Leave a campaign out of the story (the trace of the run): the node's new role already
        // shows that it has started an election.
        if !matches!(action, Action::Campaign { .. }) {
            self.story.node(self.now, id, || {
                let words = action.to_string();
                let rest = words.strip_prefix(&format!("{target} "));
                rest.map(str::to_owned).unwrap_or(words)
            });
        }
        self.input(id, input)
    }

    pub(super) fn write_request(
        &mut self,
        client: u8,
        to: Target,
        key: u8,
        filling: u16,
    ) -> Verdict {
        let Some(id) = self.available(client, to) else {
            return Ok(());
        };
        let at = (id, self.servers[place(id)].start);
        let command = self.clients.writes(client, key);
        let kind = Kind::Write {
            number: command.number,
            appended: None,
        };
        let request = (key, Request::Write(command.value));
        self.clients.asks(client, at, self.now, kind, request);
        self.story
            .node(self.now, id, || format!("client {client} writes {command}"));
        let (number, command) = (command.number, command.to_bytes(filling));
        let write = Input::Write {
            client,
            number,
            command,
        };
        self.input(id, write)
    }

    pub(super) fn read_request(&mut self, client: u8, to: Target, key: u8) -> Verdict {
        let Some(id) = self.available(client, to) else {
            return Ok(());
        };
        let at = (id, self.servers[place(id)].start);
        let kind = Kind::Read {
            key,
            floor: self.checks.reads.begins(),
            index: None,
        };
        let context = context(self.clients.history.len());
        self.clients
            .asks(client, at, self.now, kind, (key, Request::Read));
        self.story.node(self.now, id, || {
            format!("client {client} reads {}", register(key))
        });
        self.input(id, Input::Read { client, context })
    }

    /// Returns the target of a request, or `None` if that node is down or the client is still
    /// waiting for a response.
    pub(super) fn available(&mut self, client: u8, to: Target) -> Option<NodeId> {
        let id = self.resolve(to)?;
        let is_up = self.servers[place(id)].node.is_some();
        (is_up && self.clients.is_free(client, self.now)).then_some(id)
    }

    /// Sends a write that is not part of the plan.
    pub(super) fn ask_to_write(&mut self, client: u8, id: NodeId) -> Verdict {
        self.write_request(client, Target::Node(id), 0, 0)
    }

    /// Sends a read that is not part of the plan.
    pub(super) fn ask_to_read(&mut self, client: u8, id: NodeId) -> Verdict {
        self.read_request(client, Target::Node(id), 0)
    }

    fn compact(&mut self, on: Target, keep: u64) {
        let Some(id) = self.resolve(on) else {
            return;
        };
        let server = &mut self.servers[place(id)];
        if server.node.is_none() {
            return;
        }
        let machine = &server.machine;
        let (index, data) = (machine.applied, machine.snapshot_data());
        if server.disk.compact(index, &machine.conf_state, &data, keep) {
            self.story.node(self.now, id, || {
                format!(
                    "has taken a snapshot up to {index} and keeps {keep} of the covered entries"
                )
            });
        }
    }

    /// Makes a node's disk hang for some time.
    fn hang(&mut self, id: NodeId, lasting: Moment) {
        let until = if lasting >= FOR_GOOD {
            Moment::MAX
        } else {
            self.now + lasting
        };
        let disk = &mut self.servers[place(id)].disk;
        disk.hangs_until = disk.hangs_until.max(until);
        if until < Moment::MAX {
            self.queue.at(until, Happening::DiskAnswers(id));
        }
        self.story.node(self.now, id, || {
            if until < Moment::MAX {
                format!("its disk hangs for {} ticks", Ticks(lasting))
            } else {
                "its disk hangs permanently".to_owned()
            }
        });
    }

    /// Resumes a stalled write if the disk is working again.
    pub(super) fn disk_answers(&mut self, id: NodeId) {
        let server = &mut self.servers[place(id)];
        if !server.disk.hangs(self.now) && std::mem::take(&mut server.waits_for_disk) {
            let written = Happening::Written(id, server.start);
            self.queue.at(self.now, written);
        }
    }

    /// Crashes a node in the middle of its current write.
    pub(super) fn crash_in_write(&mut self, event: usize, id: NodeId, start: u32) -> Verdict {
        let event = self.plan.events.get(event);
        let Some(Action::CrashInWrite {
            write,
            keeps_machine,
            down,
            ..
        }) = event.map(|event| &event.action)
        else {
            return Ok(());
        };
        if self.middle.end.is_some() || !self.servers[place(id)].runs(start) {
            return Ok(());
        }
        let (write, keeps_machine, down) = (*write, *keeps_machine, *down);
        self.recorder.record(self.now, || Action::Crash {
            on: Target::Node(id),
            write,
            keeps_machine,
            down,
        });
        self.crash(id, write, keeps_machine, down)
    }

    /// Crashes a node, and schedules its restart.
    pub(super) fn crash(
        &mut self,
        id: NodeId,
        fate: WriteFate,
        keeps_machine: bool,
        down: Moment,
    ) -> Verdict {
        let server = &mut self.servers[place(id)];
        if server.node.is_none() {
            return Ok(());
        }
        self.tally.crashes += 1;
        let left = server.disk.crash(
            match &server.writing {
                Some(ready) => Some(&ready.append),
                None => server.appends.front(),
            },
            fate,
        );
        let left =
            left.map_err(|what| Violation::new(Property::KeepsRunning, format!("n{id}: {what}")))?;
        let at_work = server.under_way().is_some();
        if let Some(work) = server.under_way() {
            self.checks.torn(id, work, left.snapshot, left.entries);
        }
        if let WriteFate::Forgotten(_) = fate {
            self.checks.forgot(id, server.disk.last_index());
            // The state machine may have applied entries that the log has lost.
            server.machine = Machine::restored(&server.disk.snapshot());
        }
        server.forget_work();
        let start = server.start;
        for client in self.clients.waiting_at(id, start) {
            self.clients.abandons(client);
        }
        self.story.crashes(self.now, id, || {
            if at_work || matches!(fate, WriteFate::Forgotten(_)) {
                format!("the write in progress is {fate}")
            } else {
                String::new()
            }
        });
        let quiet = self.quiet_after_a_crash();
        let restart = Happening::Restart {
            id,
            start,
            keeps_machine,
        };
        self.queue.at(self.now + down.max(quiet), restart);
        Ok(())
    }

    /// Returns the minimum time for which a crashed node stays down. A restarted voter has
    /// forgotten its leader and could vote for another node immediately. Such a vote would break
    /// the leader's lease. In a cluster with leases, the node therefore stays down for an election
    /// timeout.
    pub(super) fn quiet_after_a_crash(&self) -> Moment {
        let settings = &self.plan.settings;
        if settings.lease {
            TICK * u64::from(settings.election_ticks + 1)
        } else {
            0
        }
    }
}
