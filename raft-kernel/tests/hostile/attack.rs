//! An attack on a cluster of three nodes.
//!
//! The nodes elect leaders, replicate entries and change their configuration, so that the attack
//! covers every state of the engine. Some of their messages are modified, duplicated or delayed,
//! and others are forged.

use std::collections::VecDeque;

use raft_kernel::{
    ConfState, HardState, Index, MemoryStorage, Message, MessageBody, NodeId, Snapshot, Term,
};

use super::choices::Choices;
use super::messages;
use super::settings;
use super::victim::{Environment, Victim};

/// Statistics of an attack.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Tally {
    /// Messages from a node that were delivered unchanged.
    pub(crate) faithful: u64,
    /// Messages from a node that were modified, duplicated, delayed, or given a different sender or
    /// recipient.
    pub(crate) mutated: u64,
    /// Forged messages, which no node sent.
    pub(crate) invented: u64,
    /// Messages of any of the three kinds above that a node rejected with an error.
    pub(crate) refused: u64,
    /// Other inputs: ticks, proposals and acknowledgements.
    pub(crate) others: u64,
}

impl Tally {
    pub(crate) fn hostile(self) -> u64 {
        self.mutated + self.invented
    }

    pub(crate) fn add(&mut self, other: Tally) {
        self.faithful += other.faithful;
        self.mutated += other.mutated;
        self.invented += other.invented;
        self.refused += other.refused;
        self.others += other.others;
    }
}

/// The number of steps in an attack, and the probability of each kind of step, in percent.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Profile {
    pub(crate) steps: u32,
    pub(crate) hostile: u64,
    pub(crate) invented: u64,
    pub(crate) losses: u64,
    pub(crate) extremes: u64,
    /// The probability that a node processes its work after an input.
    pub(crate) diligence: u64,
    pub(crate) restarts: u64,
}

impl Profile {
    fn drawn(choices: &mut Choices) -> Self {
        Profile {
            steps: choices.pick(&[200, 600, 1500]),
            hostile: choices.pick(&[10, 30, 60, 95]),
            invented: choices.pick(&[5, 30, 80]),
            losses: choices.pick(&[0, 5, 30]),
            extremes: choices.pick(&[0, 0, 0, 0, 1, 20]),
            diligence: choices.pick(&[100, 100, 95, 50]),
            restarts: choices.pick(&[0, 10, 50]),
        }
    }
}

pub(crate) struct Attack {
    pub(crate) choices: Choices,
    pub(crate) victims: Vec<Victim>,
    pub(crate) profile: Profile,
    /// Messages that have not been delivered yet.
    network: Vec<Message>,
    /// Messages that were sent recently.
    past: VecDeque<Message>,
    pub(crate) tally: Tally,
    name: String,
    step: u32,
    pub(crate) last_input: String,
    last_message: Option<Message>,
    traces: bool,
}

impl Attack {
    /// Creates an attack. A failure reports `name`, which should say how to reproduce the run.
    pub(crate) fn new(mut choices: Choices, name: String) -> Self {
        let profile = Profile::drawn(&mut choices);
        let environment = match choices.below(6) {
            0 => Environment::LyingStorage,
            1 => Environment::LyingCaller,
            _ => Environment::Honest,
        };
        let founding = founding(&mut choices);
        let victims = (1..=3)
            .map(|id| {
                let config = settings::possible(&mut choices, id);
                let storage = storage(founding.clone());
                Victim::new(config, environment, storage)
            })
            .collect();
        Attack {
            choices,
            victims,
            profile,
            network: Vec::new(),
            past: VecDeque::new(),
            tally: Tally::default(),
            name,
            step: 0,
            last_input: String::new(),
            last_message: None,
            traces: std::env::var_os("HOSTILE_TRACE").is_some(),
        }
    }

    /// Runs `profile.steps` steps, or fewer if the random choices run out.
    pub(crate) fn run(mut self) -> Tally {
        while self.step < self.profile.steps && !self.choices.are_exhausted() {
            self.step += 1;
            self.step();
        }
        for place in 0..self.victims.len() {
            self.note(place, "completes all its work");
            let victim = &mut self.victims[place];
            victim.settle(&mut self.choices);
            victim.assert_settled();
            victim.restart(&mut self.choices);
            victim.settle(&mut self.choices);
            victim.assert_settled();
        }
        self.tally
    }

    fn step(&mut self) {
        let place = self.choices.place(self.victims.len());
        if self.choices.percent(75) {
            if !self.choices.percent(self.profile.hostile) {
                self.deliver();
            } else if self.choices.percent(self.profile.invented) {
                let view = self.victims[place].view(self.profile.extremes);
                let message = messages::arbitrary(&mut self.choices, &view);
                self.tally.invented += 1;
                self.step_node(place, message);
            } else {
                self.deliver_mutated(place);
            }
        } else {
            self.tally.others += 1;
            self.disturb(place);
        }
        for place in 0..self.victims.len() {
            if self.victims[place].has_stopped {
                self.note(place, "has stopped and is restarted");
                self.victims[place].restart(&mut self.choices);
            }
            if self.choices.percent(self.profile.diligence) {
                self.serve(place);
            }
        }
    }

    /// Delivers or drops a message in flight, usually the oldest. If there is none, a node receives
    /// a tick.
    fn deliver(&mut self) {
        if self.network.is_empty() {
            let place = self.choices.place(self.victims.len());
            self.note(place, "receives a tick");
            let _ = self.victims[place].give(raft_kernel::RawNode::tick);
            return;
        }
        let place = if self.choices.percent(80) {
            0
        } else {
            self.choices.place(self.network.len())
        };
        let message = self.network.remove(place);
        if self.choices.percent(self.profile.losses) {
            return;
        }
        let to = self.victims.iter().position(|v| v.config.id == message.to);
        if let Some(to) = to {
            self.tally.faithful += 1;
            self.step_node(to, message);
        }
    }

    /// Replays a recent message, possibly modified, and sometimes to a different node.
    fn deliver_mutated(&mut self, place: usize) {
        if self.past.is_empty() {
            return self.deliver();
        }
        let chosen = self.choices.place(self.past.len());
        let mut message = self.past[chosen].clone();
        let to = self.victims.iter().position(|v| v.config.id == message.to);
        let to = match to {
            Some(to) if self.choices.percent(90) => to,
            _ => {
                // Address the message to the given node instead.
                message.to = self.victims[place].config.id;
                place
            }
        };
        let view = self.victims[to].view(self.profile.extremes);
        // Without a modification, this is a duplicate, and probably a late one.
        for _ in 0..self.choices.below(3) {
            messages::mutate(&mut self.choices, &view, &mut message);
        }
        self.tally.mutated += 1;
        self.step_node(to, message);
    }

    fn step_node(&mut self, place: usize, message: Message) {
        if self.traces {
            self.note(place, &format!("receives {message:?}"));
        }
        self.last_message = Some(message.clone());
        let victim = &mut self.victims[place];
        if victim.has_stopped {
            return;
        }
        let result = victim.give(|node| node.step(message));
        if let Err(error) = &result {
            self.tally.refused += 1;
            if self.traces {
                self.note(place, &format!("returns an error: {error}"));
            }
        }
    }

    pub(crate) fn send(&mut self, messages: Vec<Message>) {
        for message in messages {
            if self.past.len() >= 64 {
                self.past.pop_front();
            }
            self.past.push_back(message.clone());
            if self.network.len() >= 256 {
                self.network.remove(0);
            }
            self.network.push(message);
        }
    }

    pub(crate) fn note(&mut self, place: usize, what: &str) {
        if self.traces {
            let id = self.victims[place].config.id;
            println!("{}: n{id} {what}", self.step);
        }
        what.clone_into(&mut self.last_input);
    }
}

impl Drop for Attack {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!(
                "{}, step {}: after {:?} and the last message {:?}",
                self.name, self.step, self.last_input, self.last_message
            );
            for victim in &self.victims {
                eprintln!("  {:?}, {:?}", victim.node, victim.config);
            }
        }
    }
}

/// Returns the initial snapshot of all three nodes, or sometimes `None`.
fn founding(choices: &mut Choices) -> Option<Snapshot> {
    let of_voters = |voters: std::ops::RangeInclusive<NodeId>| ConfState::of_voters(voters);
    let conf_state = match choices.below(8) {
        0 => return None,
        1 => of_voters(1..=1),
        2 => ConfState {
            learners: vec![3],
            ..of_voters(1..=2)
        },
        3 => ConfState {
            voters_outgoing: vec![1, 2, 3],
            learners_next: vec![3],
            auto_leave: choices.coin(),
            ..of_voters(1..=2)
        },
        _ => of_voters(1..=3),
    };
    let index: Index = choices.pick(&[1, 1, 10]);
    let term: Term = choices.pick(&[1, 3]);
    Some(Snapshot {
        index,
        term,
        conf_state,
        ..Snapshot::default()
    })
}

fn storage(founding: Option<Snapshot>) -> MemoryStorage {
    let Some(snapshot) = founding else {
        return MemoryStorage::new();
    };
    let hard_state = HardState {
        term: snapshot.term,
        vote: None,
        commit: snapshot.index,
    };
    let storage = MemoryStorage::from_snapshot(snapshot);
    storage.set_hard_state(hard_state);
    storage
}

/// Returns `true` if a node that follows the protocol could send this message. The sender must be
/// `victim` itself, except in a forwarded read request.
pub(crate) fn is_plausible(victim: &Victim, message: &Message) -> bool {
    let own = message.from == victim.config.id;
    let passed_on = matches!(message.body, MessageBody::ReadIndex { .. });
    message.to != 0 && message.to != victim.config.id && (own || passed_on)
}
