//! Extend: heal a partition.
//!
//! The tests use our copy of the chapter's program, not your crate.
//!
//! After a long partition, the small detectors on each side consider the other side gone forever.
//! "Gone" wins over everything, so a member can only come back under a new *identity*. Member 4 is
//! node 4 at first, then node 104, then node 204. The network delivers by [`member_of`].
//!
//! [`Rejoining`] wraps the chapter's detector. Extend it in three places:
//!
//! 1. `latest`: a member's state is that of its newest identity.
//! 2. `tick`: once in each period, ping the newest identity of each other member that is gone.
//!    Attach the rumour that it is gone.
//! 3. `step`: when a rumour says that this node's current identity is gone, start a new detector
//!    with the next identity. It believes that the newest identity of each other member is alive.

use page_detector::detector::{Detector, PERIOD};
use page_detector::rumour::{Body, Check, Message, NodeId, Rumour, State};

/// The difference between two consecutive identities of a member. Members have lower ids.
pub const GENERATION: u64 = 100;

/// The member that an identity belongs to.
pub fn member_of(identity: NodeId) -> u64 {
    identity % GENERATION
}

/// A failure detector that comes back after it was declared gone.
pub struct Rejoining {
    /// The current identity of this member.
    pub identity: NodeId,
    /// The other members, according to the log.
    others: Vec<u64>,
    detector: Detector,
    ticks: u64,
}

impl Rejoining {
    /// Creates the detector of member `id`.
    pub fn new(id: u64, members: &[u64], seed: u64) -> Self {
        Rejoining {
            identity: id,
            others: members.iter().copied().filter(|&it| it != id).collect(),
            detector: Detector::new(id, members, seed),
            ticks: 0,
        }
    }

    /// The rumour about the newest known identity of `member`.
    pub fn latest(&self, member: u64) -> Option<Rumour> {
        todo!("latest: search self.detector.view()")
    }

    /// Lets one tick pass, and returns the messages to send.
    pub fn tick(&mut self) -> Vec<Message> {
        self.ticks += 1;
        let messages = self.detector.tick();
        todo!("tick: which members need a ping that the detector does not send?")
    }

    /// Handles a message, and returns the message to send because of it.
    pub fn step(&mut self, message: &Message) -> Option<Message> {
        let answer = self.detector.step(message);
        todo!("step: has this identity been declared gone?")
    }
}
