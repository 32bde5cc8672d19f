//! Delivers messages between the nodes of one process.
//!
//! Sending never blocks. If a sender waited for room in a receiver's full inbox, the sender could
//! not serve any other node in the meantime. And if two nodes waited for each other, they would
//! deadlock. So a message that cannot be delivered at once is dropped, and the sender is told. This
//! is safe, because Raft expects networks to lose messages (section 2 of the paper).

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, PoisonError, RwLock};

use crossbeam_channel::{Receiver, Sender, TrySendError, bounded};
use raft_kernel::{Message, NodeId};

/// The capacity of an inbox, in messages. A node with a full inbox is so far behind that a larger
/// inbox would not help.
pub const INBOX: usize = 1024;

/// Delivers a node's messages to other nodes.
pub trait Post {
    /// Delivers a message, or returns an error at once. Never blocks.
    fn send(&mut self, message: Message) -> Result<(), Undelivered>;
}

/// The reason why a message was dropped instead of delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Undelivered {
    /// There is no node with this id.
    NobodyThere(NodeId),
    /// The inbox of the node with this id is full.
    InboxFull(NodeId),
}

impl Undelivered {
    /// The id of the node that the message was addressed to.
    pub fn to(self) -> NodeId {
        match self {
            Undelivered::NobodyThere(to) | Undelivered::InboxFull(to) => to,
        }
    }
}

impl fmt::Display for Undelivered {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Undelivered::NobodyThere(to) => write!(f, "there is no node {to}"),
            Undelivered::InboxFull(to) => write!(f, "the inbox of node {to} is full"),
        }
    }
}

/// The inboxes of all nodes. All clones share the same inboxes.
#[derive(Clone, Debug, Default)]
pub struct Network {
    inboxes: Arc<RwLock<BTreeMap<NodeId, Sender<Message>>>>,
}

impl Network {
    /// Opens an inbox for node `id` and returns its receiving end. Closes the node's previous
    /// inbox, if any.
    pub fn open(&self, id: NodeId) -> Receiver<Message> {
        let (sender, inbox) = bounded(INBOX);
        let mut inboxes = self.inboxes.write().unwrap_or_else(PoisonError::into_inner);
        inboxes.insert(id, sender);
        inbox
    }

    /// Closes the inbox of node `id`. Messages to this node are dropped from now on.
    pub fn close(&self, id: NodeId) {
        let mut inboxes = self.inboxes.write().unwrap_or_else(PoisonError::into_inner);
        inboxes.remove(&id);
    }
}

impl Post for Network {
    fn send(&mut self, message: Message) -> Result<(), Undelivered> {
        let to = message.to;
        let inboxes = self.inboxes.read().unwrap_or_else(PoisonError::into_inner);
        let inbox = inboxes.get(&to).ok_or(Undelivered::NobodyThere(to))?;
        inbox.try_send(message).map_err(|error| match error {
            TrySendError::Full(_) => Undelivered::InboxFull(to),
            TrySendError::Disconnected(_) => Undelivered::NobodyThere(to),
        })
    }
}
