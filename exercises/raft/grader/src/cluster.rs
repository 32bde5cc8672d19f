//! Carries out steps, shows their outputs to the judge, and records them.
//!
//! Messages can be lost and ticks can be late, so any selection of a run's steps is a possible run
//! too. That is what makes shrinking simple.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::rc::Rc;

use course_api::host::{Effect, Host, Output};
use course_api::{Millis, Node, NodeId};

use crate::Stage;
use crate::engine::Engine;
use crate::judge::{Evidence, Judge, Precautions, Request, Trigger};
use crate::message::Message;
use crate::nodes::PerNode;
use crate::random::mix;
use crate::rule::{Rule, Stop, Verdict};
use crate::story::Story;

/// More messages than this within the time are a flood.
const FLOOD: (usize, Millis) = (5_000, 100);
/// More messages than this in one run are a flood too.
const MAX_MESSAGES: usize = 200_000;

/// Everything but the steps that determines a run.
#[derive(Clone, Copy)]
pub(crate) struct Setup<'a> {
    pub(crate) engine: &'a Engine,
    pub(crate) stage: Stage,
    pub(crate) size: u64,
    pub(crate) seed: u64,
    /// The engine's longest election timeout, as measured.
    pub(crate) timeout: Millis,
    pub(crate) precautions: Precautions,
    pub(crate) evidence: Evidence,
    /// The kind of request after which the engine is known to delete entries wrongly.
    pub(crate) diagnosis: Option<Trigger>,
    /// Whether the engine gets each acknowledgement of a snapshot as an `AppendEntriesResponse`.
    /// Such a run only helps to explain a failure, and is never judged by itself.
    pub(crate) replaces_snapshot_responses: bool,
}

/// One event on one node.
#[derive(Clone, Debug)]
pub(crate) struct Step {
    /// Determines the engine's random numbers, so that they survive the removal of other steps.
    pub(crate) id: u64,
    pub(crate) time: Millis,
    pub(crate) node: NodeId,
    pub(crate) action: Action,
    /// The node crashes when this many of its outputs have taken effect.
    pub(crate) crash_after: Option<usize>,
}

#[derive(Clone, Debug)]
pub(crate) enum Action {
    Start,
    Crash,
    Tick,
    Deliver(Origin),
    Request(Request),
    Compact,
}

/// Identifies a message by the step that sent it, so that it can be found in a changed run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Origin {
    step: u64,
    /// How many messages that step had sent to the same node before.
    nth: usize,
    pub(crate) from: NodeId,
    name: &'static str,
}

/// A message that was sent.
#[derive(Debug)]
pub(crate) struct Envelope {
    /// The number of messages that were sent before it.
    pub(crate) place: usize,
    pub(crate) origin: Origin,
    pub(crate) to: NodeId,
    pub(crate) time: Millis,
    pub(crate) message: Rc<Message>,
    pub(crate) is_delivered: bool,
}

impl Envelope {
    pub(crate) fn is_response(&self) -> bool {
        self.origin.name.ends_with("Response")
    }
}

/// A step that was carried out.
#[derive(Clone, Debug)]
pub(crate) struct Record {
    pub(crate) step: Step,
    /// A hash of its outputs, or `None` if it had none.
    pub(crate) outputs: Option<u64>,
}

pub(crate) struct Cluster<'a> {
    pub(crate) setup: Setup<'a>,
    pub(crate) judge: Judge,
    pub(crate) sent: Vec<Envelope>,
    pub(crate) records: Vec<Record>,
    pub(crate) story: Option<Story>,
    /// Whether the last call has left a request unanswered.
    pub(crate) owes_answer: bool,
    running: PerNode<Option<(Box<dyn Node>, Host)>>,
    /// Where in `sent` the messages of each step begin.
    first_sent: BTreeMap<u64, usize>,
}

impl<'a> Cluster<'a> {
    /// A cluster whose nodes are all down.
    pub(crate) fn new(setup: Setup<'a>) -> Self {
        Cluster {
            setup,
            judge: Judge::new(
                setup.stage,
                setup.size,
                setup.precautions,
                setup.evidence,
                setup.diagnosis,
            ),
            sent: Vec::new(),
            records: Vec::new(),
            story: None,
            owes_answer: false,
            running: PerNode::new(setup.size),
            first_sent: BTreeMap::new(),
        }
    }

    pub(crate) fn is_up(&self, node: NodeId) -> bool {
        self.running[node].is_some()
    }

    /// Carries out a step. A step that is impossible, such as a tick of a node that is down, is
    /// skipped and not recorded.
    pub(crate) fn step(&mut self, mut step: Step) -> Verdict {
        let (node, engine) = (step.node, self.setup.engine);
        self.owes_answer = false;
        if self.is_up(node) == matches!(step.action, Action::Start) {
            return Ok(());
        }
        self.judge.now = step.time;
        if matches!(step.action, Action::Tick) {
            self.judge.ticked(node);
        }
        if let Some(story) = &mut self.story {
            let is_call = !matches!(step.action, Action::Crash);
            (story.now, story.call) = (step.time, engine.calls() + u64::from(is_call));
        }
        let seed = mix(self.setup.seed, step.id);
        let called = match (&mut step.action, &mut self.running[node]) {
            (Action::Crash, _) => {
                self.records.push(Record {
                    step,
                    outputs: None,
                });
                self.crash(node, "crashes");
                return Ok(());
            }
            (_, None) => self.start(node, seed),
            (Action::Start | Action::Tick, Some((raft, host))) => {
                engine.call(node, "tick", || raft.tick(host.io(step.time, seed)))
            }
            (Action::Compact, Some((raft, host))) => {
                tell(&mut self.story, |story| {
                    story.event(node, "is asked to compact its log");
                });
                engine.call(node, "compact", || raft.compact(host.io(step.time, seed)))
            }
            (Action::Request(request), Some((raft, host))) => {
                let Some((command, is_retry)) = self.judge.clients.send(node, request) else {
                    return Ok(());
                };
                tell(&mut self.story, |story| {
                    story.request(node, &command, is_retry);
                });
                engine.call(node, "request", || {
                    raft.request(host.io(step.time, seed), command);
                })
            }
            (Action::Deliver(origin), Some((raft, host))) => {
                let Some(place) = find(&self.sent, &self.first_sent, *origin, node) else {
                    return Ok(());
                };
                let envelope = &mut self.sent[place];
                tell(&mut self.story, |story| story.delivery(place, envelope));
                (*origin, envelope.is_delivered) = (envelope.origin, true);
                self.judge.delivered(origin.from, node, &envelope.message);
                let replacement = envelope.message.as_append_response();
                let replacement = replacement.filter(|_| self.setup.replaces_snapshot_responses);
                let message = replacement.as_ref().unwrap_or(&envelope.message);
                let method = if message.is_custom() {
                    "receive_custom"
                } else {
                    "receive"
                };
                engine.call(node, method, || {
                    message.pass_to(&mut **raft, host.io(step.time, seed), origin.from);
                })
            }
        };
        let outputs = self.running[node]
            .as_mut()
            .map(|(_, host)| host.take_effects());
        let outputs = outputs.unwrap_or_default();
        let (id, crash_after) = (step.id, step.crash_after);
        self.records.push(Record {
            step,
            outputs: hash(&outputs),
        });
        if called.is_err() {
            // The notes that lead up to a panic help to explain it.
            for effect in &outputs {
                if let Effect::Output(note @ Output::Note(_)) = effect {
                    tell(&mut self.story, |story| {
                        story.output(node, note, &self.judge);
                    });
                }
            }
            tell(&mut self.story, |story| story.judged(&self.judge, &called));
            return called;
        }
        self.carry_out(id, node, outputs, crash_after)
    }

    fn start(&mut self, node: NodeId, seed: u64) -> Verdict {
        let (engine, now) = (self.setup.engine, self.judge.now);
        let peers = self.running.ids().filter(|id| *id != node).collect();
        let disk = self.judge.nodes[node].disk.clone();
        tell(&mut self.story, |story| {
            story.start(node, &disk);
            story.observe(node, &self.judge);
        });
        let mut host = Host::default();
        let raft = engine.call(node, "start", || {
            (engine.start)(host.io(now, seed), node, peers, disk)
        })?;
        self.running[node] = Some((raft, host));
        Ok(())
    }

    fn carry_out(
        &mut self,
        step: u64,
        node: NodeId,
        effects: Vec<Effect>,
        crash_after: Option<usize>,
    ) -> Verdict {
        let mut left = crash_after.unwrap_or(usize::MAX);
        for effect in effects {
            // Adding a note must not move the crash.
            if !is_note(&effect) {
                let Some(fewer) = left.checked_sub(1) else {
                    self.owes_answer = self.judge.returned(node);
                    self.crash(node, "crashes in the middle of this call");
                    return Ok(());
                };
                left = fewer;
            }
            match effect {
                Effect::Output(Output::Send { to, message }) => {
                    self.send(step, node, to, message.into())?;
                }
                Effect::SendCustom { to, message } => {
                    self.send(step, node, to, Message::Custom(message))?;
                }
                Effect::Output(output) => {
                    tell(&mut self.story, |story| {
                        story.output(node, &output, &self.judge);
                    });
                    let verdict = self.judge.output(node, &output);
                    tell(&mut self.story, |story| {
                        story.observe(node, &self.judge);
                        story.judged(&self.judge, &verdict);
                    });
                    verdict?;
                }
                _ => {}
            }
        }
        self.owes_answer = self.judge.returned(node);
        if crash_after.is_some() {
            self.crash(node, "crashes");
        }
        Ok(())
    }

    fn send(&mut self, step: u64, from: NodeId, to: NodeId, message: Message) -> Verdict {
        let verdict = self.judge.sent(from, to, &message);
        let place = self.sent.len();
        tell(&mut self.story, |story| {
            story.sends(from, &self.judge, to, &message, place, verdict.is_err());
            story.judged(&self.judge, &verdict);
            if let Err(Stop::Broken(it)) = &verdict {
                story.infer_deletion(from, &message, it.rule, &self.judge, &self.sent);
            }
        });
        verdict?;
        let first = *self.first_sent.entry(step).or_insert(place);
        self.sent.push(Envelope {
            place,
            origin: Origin {
                step,
                nth: self.sent[first..].iter().filter(|it| it.to == to).count(),
                from,
                name: message.name(),
            },
            to,
            time: self.judge.now,
            message: Rc::new(message),
            is_delivered: false,
        });
        self.check_flood()
    }

    fn crash(&mut self, node: NodeId, words: &str) {
        self.running[node] = None;
        self.judge.crashed(node);
        tell(&mut self.story, |story| {
            story.crash(node, words, &self.judge);
        });
    }

    fn check_flood(&self) -> Verdict {
        let (most, time) = FLOOD;
        let Some(recent) = self
            .sent
            .len()
            .checked_sub(most)
            .map(|first| &self.sent[first..])
        else {
            return Ok(());
        };
        let took = self.judge.now - recent[0].time;
        if took > time && self.sent.len() < MAX_MESSAGES {
            return Ok(());
        }
        let is_refusal = |it: &&Envelope| matches!(&*it.message, Message::AppendEntriesResponse(it) if !it.success);
        let mistake = if recent.iter().filter(is_refusal).count() > most / 10 {
            "The leader repeats at once a request that the follower keeps refusing. After a \
             refusal, next_index must go down, or a snapshot must be sent."
        } else {
            "Messages cause each other without end, or are sent in a loop. After a successful \
             response, send again only if the follower still lacks entries."
        };
        Rule::Flood
            .broken(format!("the nodes send {most} messages within {took} ms"))
            .mistake(mistake)
            .stop()
    }
}

fn tell(story: &mut Option<Story>, tell: impl FnOnce(&mut Story)) {
    if let Some(story) = story {
        tell(story);
    }
}

/// Finds the message for a delivery. If shrinking has removed it, the latest undelivered message
/// of the same kind takes its place.
fn find(
    sent: &[Envelope],
    first_sent: &BTreeMap<u64, usize>,
    origin: Origin,
    to: NodeId,
) -> Option<usize> {
    let exact = first_sent.get(&origin.step).and_then(|first| {
        let mut of_step = sent[*first..]
            .iter()
            .take_while(|it| it.origin.step == origin.step);
        Some(first + of_step.position(|it| it.origin == origin && it.to == to)?)
    });
    let is_like = |it: &Envelope| {
        it.to == to && it.origin.from == origin.from && it.origin.name == origin.name
    };
    exact.or_else(|| {
        sent.iter()
            .rposition(is_like)
            .filter(|place| !sent[*place].is_delivered)
    })
}

fn is_note(effect: &Effect) -> bool {
    matches!(effect, Effect::Output(Output::Note(_)))
}

fn hash(outputs: &[Effect]) -> Option<u64> {
    let mut judged = outputs.iter().filter(|it| !is_note(it)).peekable();
    judged.peek()?;
    let mut hasher = DefaultHasher::new();
    judged.for_each(|output| output.hash(&mut hasher));
    Some(hasher.finish())
}
