//! Raft messages that the program delivers itself, without a connection.

use raft_kernel::{Message, NodeId};

use super::Node;
use crate::codec;
use crate::core::{Error, Reason, snapshot_in};
use crate::machine::Machine;
use crate::transport::Arrival;

impl<M: Machine> Node<M> {
    /// Delivers a Raft message to this node, as if it had arrived from a peer. Responses go out
    /// through the node's transport.
    ///
    /// Returns once the message is queued, and waits while the queue is full. The engine may still
    /// ignore the message, for example because its term is stale.
    ///
    /// Raft tolerates lost, late and duplicate messages, but not forged ones. The caller must make
    /// sure that the message comes from a member of this cluster. Deliver a `Propose` at most
    /// once: sessions filter out a repeated command, but not a repeated change of the members.
    ///
    /// # Errors
    /// [`Reason::Impossible`] if the message is addressed to another node, comes from this node or
    /// a removed one, exceeds 16 MiB, or contains a snapshot. [`Reason::Stopped`] if the node has
    /// stopped.
    pub async fn process(&self, message: Message) -> Result<(), Error> {
        let size = self.check_message(&message);
        let size = size.map_err(|why| Error::NotDone(Reason::Impossible(why)))?;
        let queued = self.inbox.put(Arrival::Message(message), size).await;
        queued.map_err(|_| Error::NotDone(self.membership.stop_reason()))
    }

    /// Returns the size of the message in bytes, or the reason for refusing it.
    fn check_message(&self, message: &Message) -> Result<usize, String> {
        let (own, from, to) = (self.id(), message.from, message.to);
        if to != own {
            return Err(format!(
                "the message is addressed to node {to}, but this is node {own}"
            ));
        }
        if !self.may_be_peer(from) {
            return Err(format!("node {from} is not a peer of node {own}"));
        }
        if snapshot_in(message).is_some() {
            return Err("a snapshot must arrive through the transport, with its file".to_owned());
        }
        let mut bytes = Vec::new();
        codec::encode_frame(message, &mut bytes)
            .map_err(|_| format!("the message exceeds {} bytes", codec::MAX_FRAME))?;
        Ok(bytes.len())
    }

    fn may_be_peer(&self, id: NodeId) -> bool {
        let shared = self.membership.shared.borrow();
        // Also accept ids above the highest known id: if this node is behind, it does not know the
        // newest members, and one of them may be the leader.
        id != self.id() && (shared.members.contains_key(&id) || id > shared.highest_id)
    }
}
