//! The calls by which a program adds members, and chooses the voters.

use std::collections::BTreeMap;

use raft_kernel::{Change, NodeId};

use super::Node;
use crate::control::Replication;
use crate::error::Error;
#[cfg(doc)]
use crate::error::Reason;
use crate::machine::Machine;
use crate::membership::roster::{Promotion, RosterEntry};

impl<M: Machine> Node<M> {
    /// The members and the reserved ids, as of the last entry that this node has applied.
    pub fn roster(&self) -> BTreeMap<NodeId, RosterEntry> {
        self.membership.roster()
    }

    /// Returns the id that the node at `address` will have when it joins. [`remove`](Node::remove)
    /// withdraws the reservation.
    ///
    /// Releases of this crate without this method misread a reservation. If members may run such a
    /// release, wait for a [cluster version](Machine::CLUSTER_VERSIONS) that excludes them.
    ///
    /// # Errors
    /// [`Reason::Impossible`] if the address is invalid or in use.
    pub async fn reserve(&self, address: &str, promotion: Promotion) -> Result<NodeId, Error> {
        self.membership.reserve(address, promotion).await
    }

    /// Changes the address for which `id` is reserved.
    ///
    /// # Errors
    /// [`Reason::Impossible`] if the id is not reserved, or if the address is invalid or in use.
    pub async fn move_reservation(&self, id: NodeId, address: &str) -> Result<(), Error> {
        self.membership.move_reservation(id, address).await
    }

    /// Makes a learner a voter, if it is running and lacks at most `max_lag` committed entries.
    ///
    /// # Errors
    /// [`Reason::Impossible`] if the learner is not ready, or if the leader does not confirm that it
    /// is.
    pub async fn promote(&self, id: NodeId, max_lag: u64) -> Result<(), Error> {
        self.membership
            .promote_if_caught_up(id, max_lag, (self.id(), &self.ask))
            .await
    }

    /// What this node knows about the members, or `None` if it is not the leader.
    pub async fn replication(&self) -> Option<Replication> {
        self.membership.replication().await
    }

    /// Promotes ([`Change::AddVoter`]), demotes ([`Change::AddLearner`]) and removes members, all
    /// in one configuration change. The caller must check that a majority of the resulting voters
    /// is alive. A demoted node requests promotion again, unless it was started with
    /// [`stay_learner`](crate::Builder::stay_learner).
    ///
    /// # Errors
    /// [`Reason::Impossible`] if a node is not a member, or if the term or the configuration
    /// differs from `seen`. [`Error::Unknown`] if the change was proposed, but another change came
    /// first or the request timed out. In either case, fetch the current state and decide again.
    pub async fn reconfigure(&self, seen: &Replication, changes: &[Change]) -> Result<(), Error> {
        self.membership
            .reconfigure(seen, changes, self.patience)
            .await
    }
}
