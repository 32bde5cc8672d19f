//! Messages between nodes over TCP.
//!
//! The event loop never waits for the network. A message that cannot be queued immediately is
//! dropped, and the engine is informed. Raft tolerates lost messages.
//!
//! Each node opens one connection to every peer and uses it for all its messages to that peer. So
//! there are two connections between any two nodes, one in each direction.

mod backoff;
mod inbox;
mod incoming;
mod opening;
mod outgoing;
mod snapshot;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

use raft_kernel::{Message, MessageBody, NodeId, SnapshotOutcome};
use tokio::sync::{mpsc, oneshot};

pub use backoff::Backoff;
pub use inbox::{Delivery, Inbox, inbox};
pub use incoming::accept;
pub use opening::{OpenError, Opened, connect, open};
pub use snapshot::MAX_SNAPSHOT_BYTES;

use crate::address::Address;
use crate::identity::{ClusterId, Incarnation};
use crate::machine;
use crate::outcome::{Outcome, Refusal};
use crate::wire::frame::{Frame, JoinAnswer, JoinRequest, Members, Place, Proposal};
use crate::wire::numbers::RequestNumbers;
use outgoing::Peer;

/// A message from another node is relayed only if fewer than this many frames are queued for its
/// destination. This keeps relayed messages from displacing this node's own messages.
const RELAY_LIMIT: usize = 64;

/// A limit on outgoing connections. Above this limit, a frame from another node no longer causes
/// this node to open a connection. There is usually one connection per peer, but replaced
/// connections linger briefly.
const MAX_CONNECTIONS: usize = 80;

/// A node's own identity and address, shared by all its components.
#[derive(Debug)]
pub struct Local {
    /// The id of the node.
    pub id: NodeId,
    /// The address advertised to other nodes.
    pub address: Address,
    /// The incarnation of the node.
    pub incarnation: Incarnation,
    /// The cluster that has accepted the node. Until this is set, the node processes no messages.
    pub cluster: OnceLock<ClusterId>,
}

/// An event from the network.
pub enum Event {
    /// A message for the engine of this node.
    Message(Message),
    /// A message to relay to a node whose address the sender does not know.
    Relay(Message),
    /// Another node considers this one the leader, and forwards proposals.
    Propose {
        /// The node that sent the request.
        from: NodeId,
        /// The number that the sender assigned to the request.
        request: u64,
        /// The proposals.
        proposals: Vec<Proposal>,
    },
    /// The response to a request from this node.
    Proposed {
        /// The node that responded.
        from: NodeId,
        /// The number of the request.
        request: u64,
        /// The positions in the leader's log.
        places: Vec<Result<Place, Refusal>>,
    },
    /// A node has connected and announced its address.
    Here(NodeId, machine::Peer),
    /// A node asks for the list of members.
    Members(oneshot::Sender<Members>),
    /// A member reports that this node was removed, and sends the current list of members.
    Removed(Members),
    /// A node wants to join, possibly in place of a lost member.
    Join(JoinRequest, Option<NodeId>, oneshot::Sender<JoinStep>),
    /// A cluster has accepted this node.
    Welcomed(ClusterId, oneshot::Sender<()>),
    /// The connection to a peer failed or was lost. All messages queued for that peer were dropped.
    PeerLost(NodeId),
    /// A snapshot transfer has ended.
    Snapshot {
        /// The recipient.
        to: NodeId,
        /// The number of the transfer.
        transfer: u64,
        /// The result.
        outcome: SnapshotOutcome,
    },
    /// A member reports that this node was permanently removed, and gives an explanation.
    TurnedAway(NodeId, String),
}

/// How to continue with a [`JoinRequest`].
pub enum JoinStep {
    /// Send this response.
    Answer(JoinAnswer),
    /// The change was proposed, and the response depends on the outcome.
    Proposed(oneshot::Receiver<Outcome>),
    /// The joining node is already a member, and its new address was proposed.
    Moves(oneshot::Receiver<Outcome>),
    /// Ask the leader.
    AskLeader(NodeId, Address),
    /// There is no leader to ask.
    NoLeader {
        /// Whether the joining node is already a member, but with a different address.
        is_member: bool,
    },
}

/// The context shared by all outgoing connections.
#[derive(Clone)]
pub struct Wiring {
    /// This node's identity and address.
    pub local: Arc<Local>,
    /// Where to send events.
    pub inbox: Inbox,
    /// Each connection holds a clone of this sender until it has nothing left to send. Nothing is
    /// sent through this channel. The receiver uses the channel only to detect that all connections
    /// have ended.
    pub open: mpsc::Sender<()>,
}

/// The peers and the connections to them.
pub struct Transport {
    wiring: Wiring,
    peers: BTreeMap<NodeId, Peer>,
    /// Addresses given on the command line or announced by members. For a peer that is not in the
    /// log, these are the only known addresses.
    contacts: BTreeMap<NodeId, Address>,
    /// The members according to the applied entries.
    named: BTreeSet<NodeId>,
    /// The source of snapshot transfer numbers.
    transfers: RequestNumbers,
    /// The latest transfer to each peer.
    latest_transfers: BTreeMap<NodeId, u64>,
}

impl Transport {
    /// Creates the transport with the peers in `contacts`. [`set_peers`](Transport::set_peers) adds
    /// others later.
    pub fn new(wiring: Wiring, contacts: BTreeMap<NodeId, Address>) -> Self {
        Transport {
            wiring,
            peers: BTreeMap::new(),
            contacts,
            named: BTreeSet::new(),
            transfers: RequestNumbers::default(),
            latest_transfers: BTreeMap::new(),
        }
    }

    /// Updates the members and their addresses from the state machine. Connections to removed
    /// members are closed once their queued messages have been sent.
    ///
    /// A returning node may apply very old entries, so `addresses` can be out of date. If a peer
    /// has announced a different address, that address is probably more recent, so it remains in
    /// use alongside the one in `addresses`. A peer that the applied entries do not mention yet may
    /// have been added by a later entry, and may even be the leader. So the connection to such a
    /// peer is kept until it fails.
    pub fn set_peers(&mut self, addresses: &BTreeMap<NodeId, Address>) {
        let wanted = if addresses.is_empty() {
            &self.contacts
        } else {
            addresses
        };
        self.peers.retain(|id, peer| match wanted.get(id) {
            Some(address) => peer.address == *address,
            None => !self.named.contains(id) && !peer.is_lost(),
        });
        for (id, address) in wanted {
            if *id != self.wiring.local.id && !self.peers.contains_key(id) {
                let other_address = self.contacts.get(id).filter(|other| *other != address);
                let peer =
                    Peer::connect(*id, address.clone(), other_address.cloned(), &self.wiring);
                self.peers.insert(*id, peer);
            }
        }
        self.named = addresses.keys().copied().collect();
    }

    /// Sends the list of members to the nodes that were removed. Otherwise, they might never learn
    /// about their removal, because the engine sends them nothing, not even the new commit index.
    pub fn tell_removed(&self, members: &Members) {
        for id in self.named.difference(&members.ids) {
            if let Some(peer) = self.peers.get(id) {
                peer.send(Frame::MembersAre(members.clone()));
            }
        }
    }

    /// Handles a lost connection to `id`. If `id` is a member, this node keeps trying to reconnect
    /// until the member is removed. If `id` is not a member, this node stops trying until `id`
    /// announces its address again.
    pub fn lost(&mut self, id: NodeId) {
        let is_member = self.named.is_empty() || self.named.contains(&id);
        if !is_member && self.peers.get(&id).is_some_and(Peer::is_lost) {
            self.peers.remove(&id);
        }
    }

    /// Remembers the address that a member has announced, in addition to the one in the log. This
    /// node then tries both addresses. Relying on the log alone could block the cluster: if too
    /// many members have moved, they cannot find each other to elect a leader, and without a leader
    /// they cannot update their addresses in the log.
    pub fn heard_of(&mut self, id: NodeId, address: &Address) {
        // Limits how many connections a peer can trigger by announcing one address after another.
        // Each connection holds a clone of `open`, so counting the clones counts the connections.
        let has_room = self.wiring.open.strong_count() <= MAX_CONNECTIONS;
        if !has_room || address.port() == 0 || address.is_every_interface() {
            return;
        }
        // Remember the address even if it matches the one from the log. This node may still be
        // catching up, and an entry that it applies later may contain an outdated address.
        self.contacts.insert(id, address.clone());
        let (at, other_address) = match self.peers.get(&id) {
            // Connect even to an unknown peer: it may have been added by an entry that this node
            // has not applied yet. If the leader is gone, the new member may need this node's vote,
            // and there may be no other node to relay that vote.
            None => (address.clone(), None),
            Some(peer)
                if peer.address == *address || peer.other_address.as_ref() == Some(address) =>
            {
                return peer.retry();
            }
            Some(peer) => (peer.address.clone(), Some(address.clone())),
        };
        let peer = Peer::connect(id, at, other_address, &self.wiring);
        self.peers.insert(id, peer);
    }

    /// Tells node `id` that it is not a member any more. Uses the address `at` if it is given, and
    /// otherwise the last known address of that node.
    pub fn turn_away(&mut self, id: NodeId, at: Option<&Address>, why: &str) {
        let Some(address) = at.or_else(|| self.contacts.get(&id)) else {
            return;
        };
        if self.wiring.open.strong_count() <= MAX_CONNECTIONS {
            // When the peer is dropped, it sends its queued frames and closes the connection.
            let peer = Peer::connect(id, address.clone(), None, &self.wiring);
            peer.send(Frame::JoinAnswer(JoinAnswer::Refused(why.to_owned())));
        }
    }

    /// Sends a message from the engine. Returns `false` if it was dropped. Even if the result is
    /// `true`, the message may still be lost.
    pub fn send(&mut self, message: Message) -> bool {
        let is_snapshot = matches!(message.body, MessageBody::InstallSnapshot { .. });
        if let Some(peer) = self.peers.get(&message.to) {
            if is_snapshot {
                let transfer = self.transfers.take();
                self.latest_transfers.insert(message.to, transfer);
                return peer.send_snapshot(transfer, message);
            }
            return peer.send(Frame::Raft(message));
        }
        // The receiver's address is unknown, so try to send the message through a relay. A snapshot
        // is too large to be relayed. Nor does a snapshot need a relay: only the leader sends
        // snapshots, and the leader knows the receiver's address from a change that it has already
        // applied.
        if is_snapshot {
            return false;
        }
        match self.peers.values().find(|peer| peer.is_connected()) {
            Some(relay) => relay.send(Frame::Relay(message)),
            None => false,
        }
    }

    /// Forwards a message on behalf of a node that does not know the receiver's address. If this
    /// node does not know the address either, the message is lost.
    pub fn relay(&mut self, message: Message) {
        if let Some(peer) = self.peers.get(&message.to)
            && peer.queued() < RELAY_LIMIT
        {
            peer.send(Frame::Relay(message));
        }
    }

    /// Returns `true` if no other snapshot was sent to `peer` since this transfer started.
    pub fn is_latest_transfer(&self, peer: NodeId, transfer: u64) -> bool {
        self.latest_transfers.get(&peer) == Some(&transfer)
    }

    /// Sends a frame to a member. Returns `false` if it was dropped.
    pub fn send_frame(&mut self, to: NodeId, frame: Frame) -> bool {
        self.peers.get(&to).is_some_and(|peer| peer.send(frame))
    }
}
