//! A network that loses, duplicates, delays and reorders messages.
//!
//! Raft is safe in spite of all these faults (section 2 of the paper). The network does not report
//! them to the sender. Sending fails only if the receiver is not running, which corresponds to a
//! refused TCP connection.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use raft_kernel::{Message, NodeId};

use super::{Chance, Random, Time};
use crate::cluster::{Post, Undelivered};

/// The current probability of each kind of network fault.
#[derive(Clone, Copy, Debug)]
pub(super) struct Weather {
    /// The probability that a message is lost.
    pub(super) drop: Chance,
    /// The probability that a message is delivered twice.
    pub(super) duplicate: Chance,
    /// The probability that a message, or a duplicate of it, is delayed for a long time.
    pub(super) linger: Chance,
}

/// The usual delay of a message, in milliseconds.
const USUAL: RangeInclusive<u64> = 1..=30;
/// A long delay, in milliseconds. An election or a restart can happen in the meantime.
const LONG: RangeInclusive<u64> = 100..=3000;

impl Weather {
    /// Enables every kind of fault, with the given probability of message loss.
    pub(super) fn stormy(drop: Chance) -> Self {
        Weather {
            drop,
            duplicate: Chance::percent(5),
            linger: Chance::percent(10),
        }
    }

    /// No faults.
    pub(super) fn calm() -> Self {
        Weather {
            drop: Chance::NEVER,
            duplicate: Chance::NEVER,
            linger: Chance::NEVER,
        }
    }
}

/// A simulated network between the nodes.
#[derive(Debug)]
pub(super) struct Network {
    /// The current probability of each kind of fault.
    pub(super) weather: Weather,
    /// The current partition, if there is one.
    pub(super) cut: Option<Cut>,
    /// The nodes that are not running.
    pub(super) down: BTreeSet<NodeId>,
    /// Messages that the simulation has not collected yet, with their arrival times.
    pub(super) arrivals: Vec<(Time, Message)>,
    now: Time,
    random: Random,
}

impl Post for Network {
    fn send(&mut self, message: Message) -> Result<(), Undelivered> {
        let to = message.to;
        let fate = self.fate(&message);
        match fate {
            Fate::NobodyThere => return Err(Undelivered::NobodyThere(to)),
            Fate::CutOff | Fate::Dropped => {}
            Fate::Sent => self.dispatch(message),
            Fate::SentTwice => {
                self.dispatch(message.clone());
                self.dispatch(message);
            }
        }
        Ok(())
    }
}

impl Network {
    /// Creates a network with these faults. `seed` determines which messages are affected.
    pub(super) fn new(weather: Weather, seed: u64) -> Self {
        Network {
            weather,
            cut: None,
            down: BTreeSet::new(),
            arrivals: Vec::new(),
            now: Time::default(),
            random: Random::new(seed),
        }
    }

    /// Sets the current time.
    pub(super) fn set_time(&mut self, now: Time) {
        self.now = now;
    }

    fn fate(&mut self, message: &Message) -> Fate {
        let weather = self.weather;
        if self.down.contains(&message.to) {
            Fate::NobodyThere
        } else if self
            .cut
            .is_some_and(|cut| cut.parts(message.from, message.to))
        {
            Fate::CutOff
        } else if self.random.happens(weather.drop) {
            Fate::Dropped
        } else if self.random.happens(weather.duplicate) {
            Fate::SentTwice
        } else {
            Fate::Sent
        }
    }

    fn dispatch(&mut self, message: Message) {
        let lingers = self.random.happens(self.weather.linger);
        let takes = self.random.between(if lingers { LONG } else { USUAL });
        self.arrivals.push((self.now + takes, message));
    }
}

/// What the network does with a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate {
    /// The network delivers it once.
    Sent,
    /// The network delivers it twice.
    SentTwice,
    /// It is lost at random.
    Dropped,
    /// It is lost because of a partition.
    CutOff,
    /// The receiver is not running. The sender gets an error.
    NobodyThere,
}

/// A network partition: a set of connections that are cut.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cut {
    /// This node is separated from all others.
    Alone(NodeId),
    /// This node can send messages, but not receive any.
    Deaf(NodeId),
    /// This node can receive messages, but not send any.
    Mute(NodeId),
    /// These two nodes cannot reach each other. All other connections work.
    Between(NodeId, NodeId),
}

impl Cut {
    /// Whether messages from `from` to `to` are lost.
    pub fn parts(self, from: NodeId, to: NodeId) -> bool {
        match self {
            Cut::Alone(id) => id == from || id == to,
            Cut::Deaf(id) => id == to,
            Cut::Mute(id) => id == from,
            Cut::Between(a, b) => (a, b) == (from, to) || (b, a) == (from, to),
        }
    }
}
