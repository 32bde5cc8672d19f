//! A network that loses, duplicates, delays and reorders messages.
//!
//! Raft is safe in spite of all these faults (section 2 of the paper). The network does not report
//! them to the sender. Sending fails only if the receiver is not running, which corresponds to a
//! refused TCP connection.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::RangeInclusive;

use ch05_two_node_cluster::{Post, Undelivered};
use raft_kernel::{Message, MessageBody, NodeId};

use crate::{Chance, Random, Time};

/// The current probability of each kind of network fault.
#[derive(Clone, Copy, Debug)]
pub struct Weather {
    /// The probability that a message is lost.
    pub drop: Chance,
    /// The probability that a message is delivered twice.
    pub duplicate: Chance,
    /// The probability that a message, or a duplicate of it, is delayed for a long time.
    pub linger: Chance,
}

/// The usual delay of a message, in milliseconds.
const USUAL: RangeInclusive<u64> = 1..=30;
/// A long delay, in milliseconds. An election or a restart can happen in the meantime.
const LONG: RangeInclusive<u64> = 100..=3000;

impl Weather {
    /// Enables every kind of fault, with the given probability of message loss.
    pub fn stormy(drop: Chance) -> Self {
        Weather {
            drop,
            duplicate: Chance::percent(5),
            linger: Chance::percent(10),
        }
    }

    /// No faults.
    pub fn calm() -> Self {
        Weather {
            drop: Chance::NEVER,
            duplicate: Chance::NEVER,
            linger: Chance::NEVER,
        }
    }
}

/// A simulated network between the nodes.
#[derive(Debug)]
pub struct Network {
    /// The current probability of each kind of fault.
    pub weather: Weather,
    /// The current partition, if there is one.
    pub cut: Option<Cut>,
    /// The nodes that are not running.
    pub down: BTreeSet<NodeId>,
    /// Messages that the simulation has not collected yet, with their arrival times.
    pub arrivals: Vec<(Time, Message)>,
    /// Counts of messages and faults.
    pub traffic: Traffic,
    now: Time,
    random: Random,
    watched: Option<Vec<(Message, Fate)>>,
}

impl Post for Network {
    fn send(&mut self, message: Message) -> Result<(), Undelivered> {
        let to = message.to;
        let fate = self.fate(&message);
        self.traffic.count(&message, fate);
        self.watch(&message, fate);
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
    pub fn new(weather: Weather, seed: u64) -> Self {
        Network {
            weather,
            cut: None,
            down: BTreeSet::new(),
            arrivals: Vec::new(),
            traffic: Traffic::default(),
            now: Time::default(),
            random: Random::new(seed),
            watched: None,
        }
    }

    /// Sets the current time.
    pub fn set_time(&mut self, now: Time) {
        self.now = now;
    }

    /// Starts recording all messages. [`take_watched`](Network::take_watched) returns them.
    pub fn watch_messages(&mut self) {
        self.watched = Some(Vec::new());
    }

    /// Removes and returns the messages that were recorded since the last call.
    pub fn take_watched(&mut self) -> Vec<(Message, Fate)> {
        self.watched
            .as_mut()
            .map(std::mem::take)
            .unwrap_or_default()
    }

    fn watch(&mut self, message: &Message, fate: Fate) {
        if let Some(watched) = &mut self.watched {
            watched.push((message.clone(), fate));
        }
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
        self.traffic.late += u64::from(lingers);
        let takes = self.random.between(if lingers { LONG } else { USUAL });
        self.arrivals.push((self.now + takes, message));
    }
}

/// What the network does with a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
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

impl fmt::Display for Fate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Fate::Sent => "",
            Fate::SentTwice => "  (sent twice)",
            Fate::Dropped => "  (lost)",
            Fate::CutOff => "  (lost: partition)",
            Fate::NobodyThere => "  (not running)",
        })
    }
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

impl fmt::Display for Cut {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Cut::Alone(id) => write!(f, "node {id} is cut off from the others"),
            Cut::Deaf(id) => write!(f, "node {id} can send, but not receive"),
            Cut::Mute(id) => write!(f, "node {id} can receive, but not send"),
            Cut::Between(a, b) => write!(f, "nodes {a} and {b} cannot reach each other"),
        }
    }
}

/// Counts of messages and faults since the start of the run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    /// All messages sent, including those counted in the other fields.
    pub sent: u64,
    /// Messages that were lost at random.
    pub dropped: u64,
    /// Messages that were lost because of a partition.
    pub cut_off: u64,
    /// Messages to nodes that were not running.
    pub nobody_there: u64,
    /// Messages that were delivered twice.
    pub twice: u64,
    /// Messages, including duplicates, that were delayed for a long time.
    pub late: u64,
    /// Messages with a snapshot.
    pub snapshots: u64,
}

impl Traffic {
    fn count(&mut self, message: &Message, fate: Fate) {
        self.sent += 1;
        if matches!(message.body, MessageBody::InstallSnapshot { .. }) {
            self.snapshots += 1;
        }
        match fate {
            Fate::Sent => {}
            Fate::SentTwice => self.twice += 1,
            Fate::Dropped => self.dropped += 1,
            Fate::CutOff => self.cut_off += 1,
            Fate::NobodyThere => self.nobody_there += 1,
        }
    }
}
