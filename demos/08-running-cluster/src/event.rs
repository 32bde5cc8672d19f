//! Virtual time, and the queue of future events.
//!
//! Virtual time jumps from one event to the next. Events with the same time happen in the order in
//! which they were scheduled, so the order is the same whenever a run is repeated.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Add;

use raft_kernel::{Message, NodeId};

/// A moment in virtual time, in milliseconds since the start of the run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Time(pub u64);

/// The future events, ordered by time.
#[derive(Debug, Default)]
pub struct Queue {
    events: BTreeMap<(Time, u64), Event>,
    scheduled: u64,
}

impl Queue {
    /// Schedules an event.
    pub fn at(&mut self, time: Time, event: Event) {
        self.events.insert((time, self.scheduled), event);
        self.scheduled += 1;
    }

    /// Removes the next event, and returns it with its time.
    pub fn take_next(&mut self) -> Option<(Time, Event)> {
        let ((time, _), event) = self.events.pop_first()?;
        Some((time, event))
    }

    /// Iterates over the events in order. Each item holds the time, a sequence number (the order of
    /// scheduling), and the event.
    pub fn iter(&self) -> impl Iterator<Item = (Time, u64, &Event)> {
        let item = |(key, event)| {
            let (time, number): &(Time, u64) = key;
            (*time, *number, event)
        };
        self.events.iter().map(item)
    }

    /// The number of events in the queue.
    pub fn len(&self) -> usize {
        self.events.len()
    }

    /// Whether the queue is empty.
    pub fn is_empty(&self) -> bool {
        self.events.is_empty()
    }
}

/// Something that happens in a simulation.
#[derive(Debug)]
pub enum Event {
    /// A message arrives.
    Arrives(Box<Message>),
    /// The clock of this node ticks.
    Tick(NodeId),
    /// A client proposes a batch of new numbers to one of the nodes. The field is the batch size.
    Propose(u64),
    /// A client proposes this number again, to this node.
    ProposeAgain(u64, NodeId),
    /// A partition begins.
    CutOff,
    /// The partition ends.
    Heal,
    /// A node crashes. Only its storage is left.
    Stop(NodeId),
    /// A crashed node restarts from its storage.
    Start(NodeId),
    /// From now on, there are no more faults.
    CalmDown,
    /// A client checks whether all proposals have been answered.
    LookForAnswers,
}

impl Add<u64> for Time {
    type Output = Time;

    fn add(self, milliseconds: u64) -> Time {
        Time(self.0 + milliseconds)
    }
}

impl fmt::Display for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = format!("{}.{:03} s", self.0 / 1000, self.0 % 1000);
        f.pad(&text)
    }
}
