//! Delivers messages between the nodes of one process.
//!
//! Sending never blocks. If a sender waited for room in a receiver's full inbox, the sender could
//! not serve any other node in the meantime. And if two nodes waited for each other, they would
//! deadlock. So a message that cannot be delivered at once is dropped, and the sender is told. This
//! is safe, because Raft expects networks to lose messages (section 2 of the paper).

use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError, RwLock};

use crossbeam_channel::{Receiver, Sender, TrySendError, bounded};
use raft_kernel::{Message, NodeId};
use test_nodes::cluster::{Post, Undelivered};

/// The capacity of an inbox, in messages. A node with a full inbox is so far behind that a larger
/// inbox would not help.
pub(crate) const INBOX: usize = 1024;

/// The inboxes of all nodes. All clones share the same inboxes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Network {
    inboxes: Arc<RwLock<BTreeMap<NodeId, Sender<Message>>>>,
}

impl Network {
    /// Opens an inbox for node `id` and returns its receiving end. Closes the node's previous
    /// inbox, if any.
    pub(crate) fn open(&self, id: NodeId) -> Receiver<Message> {
        let (sender, inbox) = bounded(INBOX);
        let mut inboxes = self.inboxes.write().unwrap_or_else(PoisonError::into_inner);
        inboxes.insert(id, sender);
        inbox
    }

    /// Closes the inbox of node `id`. Messages to this node are dropped from now on.
    pub(crate) fn close(&self, id: NodeId) {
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
