//! Sends Raft messages to other nodes, without ever making the caller wait.

use std::collections::BTreeMap;

use crossbeam_channel::{Receiver, Sender, bounded};
use raft_kernel::{Message, NodeId};

/// The number of messages that can wait for one node.
const QUEUE: usize = 1024;

/// The sending ends of all inboxes.
#[derive(Clone)]
pub struct Peers {
    queues: BTreeMap<NodeId, Sender<Message>>,
}

impl Peers {
    /// Creates inboxes for the nodes 1 to `size`, and returns their receiving ends too.
    pub fn new(size: NodeId) -> (Self, Vec<Receiver<Message>>) {
        let (senders, inboxes): (Vec<_>, _) = (1..=size).map(|_| bounded(QUEUE)).unzip();
        let queues = (1..).zip(senders).collect();
        (Peers { queues }, inboxes)
    }

    /// Queues a message. If that is not possible, drops the message and returns `false`.
    pub fn send(&self, message: Message) -> bool {
        let queue = self.queues.get(&message.to);
        queue.is_some_and(|queue| queue.try_send(message).is_ok())
    }
}
