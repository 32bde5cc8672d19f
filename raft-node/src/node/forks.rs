//! Cuts a node off from the peers whose logs contradict its own.
//!
//! Neither side of a contradiction knows which log is the cluster's, so both keep running, and the
//! side that has a majority keeps serving.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use raft_kernel::{Index, NodeId};

use super::Node;
use super::driver::Driver;
use crate::alert::alert;
use crate::control::Fork;
use crate::core::Stamp;
use crate::disk::{DataFile, Directory};
use crate::machine::Machine;
use crate::stop::{StopKind, StopReason};
use crate::store::layout::LOST_ENTRIES;
use crate::store::{LogReader, SnapshotStore};
use crate::transport::{Compare, Reply, Transport};

/// What to do with a node that has lost entries, or whose log a majority contradicts.
pub(super) const REPLACE: &str = "If the other members accept writes, move its directory aside, \
    and start it with an empty one. Keep the old directory, which may have the only copy of some \
    writes";

impl<M: Machine> Node<M> {
    /// The members whose logs contradict this node's, if there are any.
    pub fn fork(&self) -> Option<Fork> {
        self.membership.shared.borrow().fork.clone()
    }
}

impl fmt::Display for Fork {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (id, address) in &self.peers {
            write!(
                f,
                "the log of node {id} at {address} contradicts this node's; "
            )?;
        }
        f.write_str("some voter has started from an old copy of its directory, or has lost it. ")?;
        if self.is_outvoted {
            write!(f, "This node is outvoted, and stays cut off. {REPLACE}")
        } else {
            f.write_str("Start all voters, and replace only one that reports being outvoted")
        }
    }
}

/// The peers with which no engine message is exchanged.
#[derive(Default)]
pub(super) struct Forks {
    /// The index at which each peer's log was seen to differ, and whether it votes on its side.
    by_peer: BTreeMap<NodeId, (Index, bool)>,
    /// Set for good once a majority of the voters contradict this node. It then shuns all peers,
    /// because one that has compacted the evidence would overwrite its data with a snapshot.
    outvoted_at: Option<Index>,
}

impl Forks {
    fn index(&self, peer: NodeId) -> Option<Index> {
        self.by_peer.get(&peer).map(|(index, _)| *index)
    }

    pub(super) fn shuns(&self, peer: NodeId) -> bool {
        self.outvoted_at.is_some() || self.by_peer.contains_key(&peer)
    }
}

impl<M: Machine, L: LogReader, N: SnapshotStore, T: Transport> Driver<M, L, N, T> {
    /// Takes a step in the comparison with which each connection begins.
    pub(super) fn compare(&mut self, peer: NodeId, step: Compare) {
        match step {
            Compare::Begin(to) => {
                // Ask about a known contradiction, which the ends of the logs may not show.
                let own = self.core.stamp_with_opening(self.forks.index(peer));
                let _ = to.send(self.with_role(own));
            }
            Compare::Answer(theirs, to) => {
                let found = self.judge(peer, &theirs);
                let found = found.or(self.core.other_opening(&theirs));
                let own = self.core.stamp_in_reply(&theirs);
                let _ = to.send(Reply::Stamp(self.with_role(own), found));
                if let Some(index) = found {
                    self.cut_off(peer, index, &theirs);
                }
            }
            Compare::End(theirs, found, to) => {
                let found = found.or_else(|| self.judge(peer, &theirs));
                let _ = to.send(found.is_some());
                if let Some(index) = found {
                    return self.cut_off(peer, index, &theirs);
                }
                self.core.note_commit(peer, &theirs);
                if self.forks.by_peer.remove(&peer).is_some() {
                    // A restore on every host gives the same id to another directory.
                    tracing::info!("the log of node {peer} no longer differs from this node's");
                    self.publish_forks();
                }
            }
        }
    }

    fn with_role(&self, mut stamp: Stamp) -> Stamp {
        let id = self.core.status().id;
        stamp.is_voter = self.shared.borrow().conf_state.voters.contains(&id);
        stamp
    }

    fn judge(&mut self, peer: NodeId, theirs: &Stamp) -> Option<Index> {
        // Compaction removes the evidence of a fork, but not the fork.
        let known = self.forks.index(peer).filter(|index| *index < theirs.first);
        let found = self.core.contradiction(theirs);
        found.or(known).or(self.forks.outvoted_at)
    }

    /// Stops talking to a peer whose log contradicts this node's at or before `index`.
    pub(super) fn cut_off(&mut self, peer: NodeId, index: Index, theirs: &Stamp) {
        self.core.forget_commits(|id| id == peer);
        // A node without a link is no member, so the operator need not hear of it.
        if self.links.addresses(peer).is_empty() || self.forks.outvoted_at.is_some() {
            return;
        }
        let was_known = self.forks.by_peer.insert(peer, (index, theirs.is_voter));
        if self.is_outvoted() {
            self.forks.outvoted_at = Some(index);
        } else if was_known.is_some() {
            return;
        }
        if let Some(fork) = self.publish_forks() {
            if fork.is_outvoted {
                self.stay_out(&fork.to_string());
            }
            alert!(error, "{fork}");
        }
        // The next comparison tells the peer.
        self.links.reopen(peer);
    }

    /// Whether a majority of the voters of both sides contradict this node. Its own list is not
    /// enough, because an old copy lacks the voters that were added later.
    fn is_outvoted(&self) -> bool {
        let (status, shared) = (self.core.status(), self.shared.borrow());
        let theirs = self.forks.by_peer.iter().filter(|(_, (_, votes))| *votes);
        let theirs = theirs.map(|(id, _)| id);
        let voters: BTreeSet<_> = theirs.chain(&shared.conf_state.voters).collect();
        let against = voters.iter().filter(|id| self.forks.shuns(***id)).count();
        // Until a node has replayed its log, and its own admission, it knows the voters of the past.
        (self.core.is_leader() || self.core.applied_to() >= status.hard_state.commit)
            && shared.conf_state.contains(status.id)
            && 2 * against > voters.len()
    }

    /// Fails if this node is outvoted, but would keep serving because it needs no other voter.
    pub(super) fn check_not_alone(&self) -> Result<(), StopReason> {
        if self.forks.outvoted_at.is_none() {
            return Ok(());
        }
        let shared = self.shared.borrow();
        match &shared.fork {
            Some(fork) if shared.conf_state.voters == [self.core.status().id] => {
                Err(StopReason::new(StopKind::LostEntries, fork.to_string()))
            }
            _ => Ok(()),
        }
    }

    /// Forgets the forks of the members that have left, or whose address a newer member has taken.
    pub(super) fn prune_forks(&mut self) {
        let shared = self.shared.borrow();
        self.forks.by_peer.retain(|id, _| {
            let address = shared.members.get(id).map(|it| &it.address);
            let mut others = shared.members.iter();
            let is_replaced = others.any(|(other, it)| other > id && Some(&it.address) == address);
            !is_replaced && !shared.has_left(*id)
        });
        self.core.forget_commits(|id| shared.has_left(id));
        drop(shared);
        self.publish_forks();
    }

    fn publish_forks(&self) -> Option<Fork> {
        let with_address = |id: &NodeId| (*id, self.links.addresses(*id).join(" or "));
        let fork = Fork {
            peers: self.forks.by_peer.keys().map(with_address).collect(),
            is_outvoted: self.forks.outvoted_at.is_some(),
        };
        let fork = (fork.is_outvoted || !fork.peers.is_empty()).then_some(fork);
        self.shared.send_modify(|it| it.fork.clone_from(&fork));
        fork
    }

    /// Keeps the node from starting again, because the next start might not notice what is wrong.
    pub(super) fn stay_out(&self, why: &str) {
        // Only the name counts, and it needs no free block on a full disk.
        let written = self.directory.create(LOST_ENTRIES, 0).and_then(|file| {
            self.directory.sync_names()?;
            file.write_at(format!("{why}\n").as_bytes(), 0)
        });
        if let Err(error) = written {
            alert!(error, "cannot write {LOST_ENTRIES}: {error}");
        }
    }
}
