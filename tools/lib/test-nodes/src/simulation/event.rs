//! Virtual time, and the queue of future events.
//!
//! Virtual time jumps from one event to the next. Events with the same time happen in the order in
//! which they were scheduled, so the order is the same whenever a run is repeated.

use std::collections::BTreeMap;
use std::ops::Add;

use raft_kernel::{Message, NodeId};

/// A moment in virtual time, in milliseconds since the start of the run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Time(pub(super) u64);

/// The future events, ordered by time.
#[derive(Debug, Default)]
pub(super) struct Queue {
    events: BTreeMap<(Time, u64), Event>,
    scheduled: u64,
}

impl Queue {
    /// Schedules an event.
    pub(super) fn at(&mut self, time: Time, event: Event) {
        self.events.insert((time, self.scheduled), event);
        self.scheduled += 1;
    }

    /// Removes the next event, and returns it with its time.
    pub(super) fn take_next(&mut self) -> Option<(Time, Event)> {
        let ((time, _), event) = self.events.pop_first()?;
        Some((time, event))
    }

    /// The number of events in the queue.
    pub(super) fn len(&self) -> usize {
        self.events.len()
    }
}

/// Something that happens in a simulation.
#[derive(Debug)]
pub(super) enum Event {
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
