//! The environment in which a plan runs: nodes, disks, a network and virtual time.
//!
//! A run depends only on the plan and the engine. Events are processed one at a time, and the
//! checks run after each event.

mod actions;
mod ambush;
mod clients;
mod details;
mod disk;
mod founders;
mod inputs;
mod interventions;
mod lesson;
mod live;
mod machine;
mod network;
mod queue;
mod ready_loop;
mod recorder;
mod recovery;
mod replies;
mod server;
mod telling;
mod view;
mod watch;

use std::borrow::Cow;
use std::collections::VecDeque;

use raft_kernel::{ConfState, NodeId, Role};

use crate::check::{Checks, FOUNDED, Property, Violation, place};
use crate::linearizability;
use crate::plan::{Moment, Plan};
use crate::run::{Outcome, RunOptions};
use crate::story::Story;
use crate::tally::Tally;

pub use details::{Exchange, MessageFields};
pub use live::{End, Live, Told, narrate};
pub use view::{EntryView, FollowerView, MessageView, NodeView, Registers, RequestView};

use clients::Clients;
use disk::Disk;
use machine::Machine;
use network::Fates;
use queue::{Happening, Queue};
use recorder::Recorder;
use server::{Input, Server};
use watch::Watch;

pub(crate) type Verdict = Result<(), Violation>;

pub(crate) struct World<'p> {
    plan: Cow<'p, Plan>,
    now: Moment,
    queue: Queue,
    servers: Vec<Server>,
    fates: Fates,
    clients: Clients,
    checks: Checks,
    story: Story,
    tally: Tally,
    /// The nodes whose clocks run, or `None` for all nodes. During the recovery, the clocks of
    /// removed nodes are stopped.
    members: Option<Vec<NodeId>>,
    /// The positions in the plan of the `Action::Ambush` events that are waiting for a new leader.
    ambushes: VecDeque<usize>,
    /// The number of messages that have not been delivered yet.
    on_their_way: u32,
    /// Whether there have been no faults and no requests so far. The story (the trace of the run)
    /// omits this uneventful start, which is similar in every run.
    is_beginning: bool,
    middle: Middle,
    recorder: Recorder,
    /// Everything that is recorded for a viewer, if there is one.
    watch: Option<Box<Watch>>,
}

/// The part of the run between the uneventful start and the recovery. `begin` and `end` are not
/// times: each is the number of messages that had been sent at that point.
#[derive(Clone, Copy, Debug, Default)]
struct Middle {
    begin: u64,
    end: Option<u64>,
}

impl<'p> World<'p> {
    /// Creates the cluster of a plan, but does not start the nodes.
    pub(crate) fn new(plan: Cow<'p, Plan>, run_options: RunOptions) -> Self {
        let settings = &plan.settings;
        let conf_state = ConfState::of_voters(1..=settings.voters);
        // If disks can lose durable data, no entry is safe. The only remaining requirement is that
        // no node stops.
        let keeps_running = plan.has_forgetful_disks().then_some(Property::KeepsRunning);
        let only = keeps_running.or(run_options.only).or(plan.only);
        let mut checks = Checks::new(settings, &conf_state, only);
        let chain = checks.committed_chain(FOUNDED).unwrap_or_default();
        let snapshot = Machine::founding_snapshot(chain, conf_state);
        let mut servers = Vec::new();
        for (own, id) in settings.nodes.iter().zip(1..) {
            let disk = if id <= settings.voters && !settings.bootstraps {
                checks.founded(id);
                Disk::founded(&snapshot)
            } else {
                Disk::empty()
            };
            servers.push(Server::new(id, own.clone(), disk));
        }
        let mut queue = Queue::default();
        for (event, place) in plan.events.iter().zip(0..) {
            queue.plan(event.at, place);
        }
        let fates = Fates::new(&plan);
        World {
            plan,
            now: 0,
            queue,
            servers,
            fates,
            clients: Clients::default(),
            checks,
            story: Story::new(run_options.story, machine::describe_command),
            tally: Tally::default(),
            members: None,
            ambushes: VecDeque::new(),
            on_their_way: 0,
            is_beginning: true,
            middle: Middle::default(),
            recorder: Recorder::new(run_options.executed),
            watch: None,
        }
    }

    /// Creates the outcome of the run.
    pub(crate) fn end(mut self, verdict: Verdict) -> Outcome {
        if let Err(violation) = &verdict {
            self.story.ends(self.now, violation);
        }
        self.tally.runs = 1;
        let last = self.middle.end.unwrap_or(self.tally.messages);
        self.tally.terms_led = self.checks.terms_led() as u64;
        self.tally.committed = self.checks.committed_since_founded();
        self.tally.changes = self.checks.changes;
        let answered = self.clients.history.iter().filter(|o| o.told.is_some());
        self.tally.answered = answered.count() as u64;
        Outcome {
            violation: verdict.err(),
            at: self.now,
            tally: self.tally,
            story: self.story.into_text(),
            happened: self.fates.happened,
            executed: self.recorder.events,
            sent: self.recorder.sent,
            messages: last - self.middle.begin,
        }
    }

    /// Executes the plan, up to its end or the first violation.
    pub(crate) fn play(&mut self) -> Verdict {
        self.boot_all()?;
        self.pass_until(self.plan.end)?;
        if self.plan.recovery {
            self.recover()?;
        }
        let history = linearizability::check(&self.clients.history);
        let verdict = history.map_err(|what| Violation::new(Property::Linearizability, what));
        self.checks.judge(verdict)
    }

    fn boot_all(&mut self) -> Verdict {
        for id in self.ids() {
            self.boot(id, false)?;
        }
        self.begin_watch();
        Ok(())
    }

    /// Processes all events before `end`.
    fn pass_until(&mut self, end: Moment) -> Verdict {
        let stop = self.pause_before(end);
        while let Some((moment, happening)) = self.queue.next(stop) {
            self.now = moment;
            self.tally.steps += 1;
            if self.watch.is_some() {
                self.begin_step(&happening);
            }
            self.happen(happening)?;
            if self.watch.is_some() {
                self.end_step()?;
            }
        }
        self.now = stop;
        self.pause_at(stop, end)
    }

    fn happen(&mut self, happening: Happening) -> Verdict {
        match happening {
            Happening::Planned(place) => self.act(place),
            Happening::Healed(place) => {
                self.heal_cut(place);
                Ok(())
            }
            Happening::Calm(place) => {
                self.calm(place);
                Ok(())
            }
            Happening::Restart {
                id,
                start,
                keeps_machine,
            } => {
                let server = &self.servers[place(id)];
                if server.node.is_some() || server.start != start {
                    return Ok(());
                }
                self.boot(id, keeps_machine)
            }
            Happening::Ambushed {
                place,
                id,
                start,
                ends,
            } => self.ambush(place, (id, start), ends),
            Happening::AsksOldLeader { id, start, until } => self.asks_old_leader(id, start, until),
            Happening::CrashesInWrite { place, id, start } => self.crash_in_write(place, id, start),
            Happening::DiskAnswers(id) => {
                self.disk_answers(id);
                Ok(())
            }
            Happening::Arrives { message, sent } => {
                self.on_their_way -= 1;
                self.arrive(message, sent)
            }
            Happening::Reported { to, about, arrived } => {
                self.input(to, Input::Reported { about, arrived })
            }
            Happening::Tick(id, start) => self.tick(id, start),
            Happening::Written(id, start) => self.written(id, start),
            Happening::Acknowledged(id, start) => self.acknowledge_write(id, start),
            Happening::Applied(id, start) => self.applied(id, start),
            Happening::Turn(id, start) => {
                if !self.servers[place(id)].runs(start) {
                    return Ok(());
                }
                self.servers[place(id)].turn_is_due = false;
                self.turn(id)
            }
        }
    }

    /// Removes the uneventful start from the story, if the cluster is idle.
    fn begin_story(&mut self) {
        if self.is_beginning && self.is_calm() {
            self.middle.begin = self.tally.messages;
            self.story.begins_anew(self.now);
            for id in self.ids() {
                self.write_state_to_story(id);
            }
        }
    }

    /// Returns `true` if there is a leader, no message is in flight, and all nodes have the same
    /// state.
    fn is_calm(&self) -> bool {
        let settled_state = |server: &Server| {
            let status = server.node.as_ref()?.status();
            let (term, commit) = (status.hard_state.term, status.hard_state.commit);
            let is_done = server.disk.extent().1 == commit && status.applied == commit;
            is_done.then_some((term, commit))
        };
        let first = self.servers.first().and_then(settled_state);
        let is_same = |server: &Server| settled_state(server) == first;
        let is_led = first.is_some() && self.leader().is_some();
        is_led && self.on_their_way == 0 && self.servers.iter().all(is_same)
    }

    fn ids(&self) -> std::ops::RangeInclusive<NodeId> {
        1..=self.servers.len() as NodeId
    }

    /// Returns the running leader with the highest term.
    fn leader(&self) -> Option<NodeId> {
        let running = self
            .servers
            .iter()
            .filter_map(|server| server.node.as_ref());
        running
            .filter(|node| node.role() == Role::Leader)
            .max_by_key(|node| node.status().hard_state.term)
            .map(raft_kernel::RawNode::id)
    }
}
