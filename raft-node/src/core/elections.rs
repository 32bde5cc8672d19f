//! Keeps a node from helping to elect a candidate that lacks an entry which a peer has committed.
//!
//! In a correct cluster, such a candidate cannot become the rightful leader anyway, so this delays
//! nothing. But if a majority has returned to old copies of its directories, it would elect one of
//! its own, and the writes of the newest node would be lost.

use std::collections::BTreeMap;

use raft_kernel::{Index, Message, MessageBody, NodeId, Term, VoteOutcome::Granted};

use super::{Core, ELECTION_TICKS, Stamp};
use crate::store::LogReader;

/// A node explains why it withholds its help once it has had no leader for this many ticks.
const EXPLAIN_AFTER: u64 = 10 * ELECTION_TICKS as u64;

/// What the connected peers have committed.
#[derive(Default)]
pub(super) struct PeerCommits {
    /// Only the peers whose history includes this node's. Otherwise, the loser of a fork could win
    /// every election.
    by_peer: BTreeMap<NodeId, (Term, Index)>,
    /// When this node first withheld its help, or last explained that, since it last had a leader.
    withholding_since: Option<u64>,
}

impl<L: LogReader, W, R, O: Clone> Core<L, W, R, O> {
    /// Takes note of the reply with which a connection has begun, and which shows no fork.
    pub(crate) fn note_commit(&mut self, peer: NodeId, reply: &Stamp) {
        match reply.confirmed_commit() {
            Some(commit) => self.peer_commits.by_peer.insert(peer, commit),
            None => self.peer_commits.by_peer.remove(&peer),
        };
    }

    /// Forgets what the peers have committed for which `is_gone` holds.
    pub(crate) fn forget_commits(&mut self, is_gone: impl Fn(NodeId) -> bool) {
        self.peer_commits.by_peer.retain(|id, _| !is_gone(*id));
    }

    /// A peer that has committed an entry which the candidate in this message lacks.
    pub(crate) fn peer_ahead_of_candidate(&self, message: &Message) -> Option<NodeId> {
        let last = match message.body {
            MessageBody::RequestVote {
                last_term,
                last_index,
                ..
            }
            | MessageBody::RequestPreVote {
                last_term,
                last_index,
                ..
            } => (last_term, last_index),
            MessageBody::RequestVoteResponse(Granted)
            | MessageBody::RequestPreVoteResponse(Granted) => {
                let own = self.raft.last_entry_id().ok()?;
                (own.term, own.index)
            }
            _ => return None,
        };
        let mut commits = self.peer_commits.by_peer.iter();
        commits.find_map(|(peer, commit)| (last < *commit).then_some(*peer))
    }

    /// Whether to drop this message, because it would help such a candidate.
    pub(super) fn withholds_help(&mut self, message: &Message) -> bool {
        if self.leader.is_some() {
            self.peer_commits.withholding_since = None;
        }
        let Some(peer) = self.peer_ahead_of_candidate(message) else {
            return false;
        };
        let since = self.peer_commits.withholding_since.get_or_insert(self.now);
        if self.now - *since >= EXPLAIN_AFTER {
            *since = self.now;
            tracing::warn!(
                "no leader: node {peer} has committed entries that the candidates lack, so this \
                 node does not help to elect them. Start all voters. If no voter has these entries \
                 any more, restore the cluster from the data of node {peer}"
            );
        }
        true
    }
}
