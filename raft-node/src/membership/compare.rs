//! Compares the cluster in a node's directory with the clusters of the peers in its settings.
//!
//! The rule: a node does not run if another cluster holds half of the listed nodes. If its own
//! cluster has no majority of the listed nodes, as after a restore, one listed node in another
//! cluster is enough. A node compares before it starts, and whenever it is not connected to a
//! majority of the listed nodes.
//!
//! A node that is alone may have no list. But if it has lost its directory, or was restored while its
//! old cluster still runs, that cluster keeps trying to connect to it. The node then does not run
//! either.
//!
//! A starting node answers probes before it sends its own. So of two nodes that start together, at
//! least one sees the other. A running node ignores those that are still starting.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use raft_kernel::NodeId;
use tokio::sync::watch;
use tokio::time::sleep;

use super::changes::Membership;
use crate::control::Control;
use crate::start_error::{StartError, StartErrorKind};
use crate::store::Stable;
use crate::transport::{Local, Peer, Survey, Transport, probe, survey};

/// The pause between two comparisons. It is shorter than an election timeout, so a node usually
/// stops before another cluster that starts later has a leader.
const PAUSE_TICKS: u32 = 5;

/// How long a node listens for a cluster that misses it, before it founds one by itself.
const NEW_LISTENING: Duration = Duration::from_millis(300);

/// How long a node listens if it was restored, or was refused before. Nodes of version 1 try to
/// connect only once a second.
const RESTORED_LISTENING: Duration = Duration::from_millis(1300);

/// The file with the addresses of the running members of another cluster to which this node has
/// given way. Without it, a node that is restarted automatically would start to serve as soon as
/// those members were down for a moment.
const RIVALS: &str = "other-cluster.txt";

/// What a node needs for the comparison.
pub(crate) struct Comparison<T> {
    pub(crate) transport: T,
    pub(crate) local: Arc<Local>,
    pub(crate) directory: PathBuf,
    pub(crate) tick: Duration,
    /// Whether the operator has chosen the node's port. A port that the system has chosen may have
    /// belonged to any other node.
    pub(crate) has_fixed_address: bool,
}

impl<T: Transport> Comparison<T> {
    /// Fails if a new node without a list must not found a cluster.
    pub(crate) async fn before_founding(&self) -> Result<(), StartError> {
        let was_refused = self.wait_for_rivals(&[]).await;
        self.listen(if was_refused {
            RESTORED_LISTENING
        } else {
            NEW_LISTENING
        })
        .await?;
        forget_rivals(&self.directory);
        Ok(())
    }

    /// Fails if a node with the stored addresses `contacts` must not start.
    pub(crate) async fn before_start(
        &self,
        listed: &[String],
        contacts: &BTreeMap<NodeId, String>,
        saved: &Stable,
    ) -> Result<(), StartError> {
        // An imported node that has never run has only a placeholder for its address.
        let has_run = contacts.len() > 1 || saved.vote.is_some();
        if let Some(earlier) = contacts.get(&self.local.id).filter(|_| has_run) {
            check_twin(&self.transport, &self.local, earlier).await?;
        }
        let was_refused = self.wait_for_rivals(listed).await;
        let is_minority = |found: &Survey| was_refused || 2 * contacts.len() <= found.size;
        let is_own = |peer: &&Peer| matches!(peer, Peer::Member { cluster, .. } if *cluster == self.local.cluster);
        // Do not wait for silent peers once they cannot change the outcome.
        let is_enough = |found: &Survey| {
            !is_minority(found)
                && 2 * (1 + found.peers.values().filter(is_own).count()) > found.size
        };
        let hello = self.local.hello_to_probe();
        let found = survey(&self.transport, listed, &hello, is_enough).await;
        self.judge(&found, is_minority(&found))?;
        if contacts.len() <= 1 && (was_refused || !has_run) {
            self.listen(RESTORED_LISTENING).await?;
        }
        forget_rivals(&self.directory);
        Ok(())
    }

    /// Waits until all nodes to which this one has given way answer. Returns whether there are any.
    async fn wait_for_rivals(&self, listed: &[String]) -> bool {
        let mut rivals = read_rivals(&self.directory);
        rivals.retain(|address| listed.is_empty() || listed.contains(address));
        let (hello, mut has_warned) = (self.local.hello_to_probe(), false);
        loop {
            let found = survey(&self.transport, &rivals, &hello, |_| false).await;
            let Some((rival, _)) = found.peers.iter().find(|(_, peer)| peer.member().is_none())
            else {
                return !rivals.is_empty();
            };
            if !std::mem::replace(&mut has_warned, true) {
                tracing::warn!(
                    "waiting for {rival}, which belonged to another cluster when it last answered. \
                     Start it with an empty directory. If that cluster is gone for good, delete {} \
                     and restart this node",
                    self.directory.join(RIVALS).display()
                );
            }
            sleep(PAUSE_TICKS * self.tick).await;
        }
    }

    /// Listens for `time`, and fails if another cluster misses a member at this node's address.
    async fn listen(&self, time: Duration) -> Result<(), StartError> {
        if self.has_fixed_address {
            sleep(time).await;
        }
        self.check_claims(&self.local.claims.take()).await
    }

    /// Fails if one of the nodes at `claims`, which have tried to reach a member at this node's
    /// address, runs in another cluster.
    async fn check_claims(&self, claims: &[String]) -> Result<(), StartError> {
        if !self.has_fixed_address {
            return Ok(());
        }
        let hello = self.local.hello_to_probe();
        for (address, peer) in survey(&self.transport, claims, &hello, |_| false)
            .await
            .peers
        {
            if let Peer::Member { cluster, .. } = peer
                && cluster != self.local.cluster
            {
                remember_rivals(&self.directory, &[&address]);
                return Err(StartError::new(
                    StartErrorKind::OtherCluster,
                    format!(
                        "the node at {address} belongs to cluster {cluster:016x}, which expects a member \
                     at this node's address, but {} does not hold that member. To return to that \
                     cluster, start this node with an empty directory, and let it join. To run a \
                     separate cluster, first remove the member from that one, or stop its nodes \
                     and empty their directories",
                        self.directory.display()
                    ),
                ));
            }
        }
        Ok(())
    }

    /// Stops the node once it must not run any more.
    pub(crate) async fn keep_comparing(
        self,
        membership: Membership,
        listed: watch::Receiver<Vec<String>>,
    ) {
        loop {
            let addresses = listed.borrow().clone();
            if let Err(StartError { message: why, .. }) =
                self.compare(&membership, &addresses).await
            {
                let _ = membership.control.send(Control::Fail(why)).await;
                return;
            }
            sleep(PAUSE_TICKS * self.tick).await;
        }
    }

    async fn compare(&self, membership: &Membership, listed: &[String]) -> Result<(), StartError> {
        let claims = self.local.claims.take();
        let is_alone = {
            let shared = membership.shared.borrow();
            shared.leader == Some(self.local.id) && shared.members.len() == 1
        };
        if is_alone {
            self.check_claims(&claims).await?;
        }
        let own = &self.local.member;
        let others = listed.iter().filter(|address| **address != own.address);
        if listed.is_empty() || 2 * membership.reachable().await.len() > others.count() + 1 {
            return Ok(());
        }
        let hello = self.local.hello_to_probe();
        let mut found = survey(&self.transport, listed, &hello, |_| false).await;
        found
            .peers
            .retain(|_, peer| matches!(peer, Peer::Member { is_starting, .. } if !*is_starting));
        let mut members = membership.reachable().await;
        let shared = membership.shared.borrow().clone();
        members.extend(&shared.conf_state.voters);
        // Without a leader, the node cannot accept writes, and may not know all members yet.
        let is_minority = shared.leader.is_some() && 2 * members.len() <= found.size;
        self.judge(&found, is_minority)
    }

    /// Applies the rule. `is_minority` says that this cluster has no majority of the listed nodes.
    fn judge(&self, found: &Survey, is_minority: bool) -> Result<(), StartError> {
        let own = self.local.cluster;
        let (mut others, mut running) = (Vec::new(), Vec::new());
        for (address, peer) in &found.peers {
            if let Peer::Member {
                cluster,
                is_starting,
                ..
            } = peer
                && *cluster != own
            {
                others.push(format!("{address} belongs to cluster {cluster:016x}"));
                running.extend((!is_starting).then_some(address.as_str()));
            }
        }
        if others.is_empty() || !is_minority && 2 * others.len() < found.size {
            return Ok(());
        }
        if is_minority && !running.is_empty() {
            remember_rivals(&self.directory, &running);
        }
        Err(StartError::new(
            StartErrorKind::OtherCluster,
            format!(
                "{} belongs to cluster {own:016x}, but among the listed peers, {}. Decide which cluster \
             to keep, and start every other node with an empty directory, so that it joins that \
             cluster. Restore a backup on one node only, after stopping all nodes. If the list of \
             peers is out of date, correct it",
                self.directory.display(),
                others.join(" and ")
            ),
        ))
    }
}

/// Fails if another process with this node's identity runs at `address`.
pub(crate) async fn check_twin<T: Transport>(
    transport: &T,
    local: &Local,
    address: &str,
) -> Result<(), StartError> {
    let own = &local.member;
    if address == own.address {
        return Ok(());
    }
    match probe(transport, address, &local.hello_to_probe()).await {
        Peer::Member {
            member, cluster, ..
        } if cluster == local.cluster
            && member.incarnation == own.incarnation
            && member != *own =>
        {
            Err(StartError::new(
                StartErrorKind::Duplicate,
                format!(
                    "node {} is already running at {address}, so one of the two directories is a copy \
                 of the other. To add a node, start it with an empty directory. To move a node, \
                 stop it before you copy its directory",
                    local.id
                ),
            ))
        }
        _ => Ok(()),
    }
}

fn read_rivals(directory: &Path) -> Vec<String> {
    let text = fs::read_to_string(directory.join(RIVALS)).unwrap_or_default();
    text.lines().map(String::from).collect()
}

fn remember_rivals(directory: &Path, addresses: &[&str]) {
    let path = directory.join(RIVALS);
    if let Err(error) = fs::write(&path, addresses.join("\n") + "\n") {
        tracing::warn!("cannot write {}: {error}", path.display());
    }
}

fn forget_rivals(directory: &Path) {
    // The file rarely exists. If it stays, the next start only compares more strictly.
    let _ = fs::remove_file(directory.join(RIVALS));
}
