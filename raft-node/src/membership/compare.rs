//! Compares the cluster in a node's directory with the clusters of the peers in its settings.
//!
//! The rule: a node does not run if another cluster holds half of the listed nodes. If its own
//! cluster has no majority of the listed nodes, as after a restore, one listed node in another
//! cluster is enough. A node compares before it starts, and whenever it is not connected to a
//! majority of the listed nodes.
//!
//! Nobody updates such lists, and a former member's host may run another cluster. So once a cluster
//! has had a second member, its stored members take the place of the list. The exception is a listed
//! cluster that expects a member at this node's address: then the directory is the wrong one.
//!
//! A node that is alone may have no list. But if it has lost its directory, or was restored while its
//! old cluster still runs, that cluster keeps trying to connect to it. The node then does not run
//! either.
//!
//! A starting node answers probes before it sends its own. So of two nodes that start together, at
//! least one sees the other. A running node ignores those that are still starting.

use std::collections::BTreeMap;
use std::fs;
use std::io::Write;
use std::sync::Arc;
use std::time::Duration;

use raft_kernel::NodeId;
use tokio::sync::watch;
use tokio::time::sleep;

use super::changes::Membership;
use crate::control::Control;
use crate::disk::{Directory, RealDirectory};
use crate::lookup::has_several_addresses;
use crate::start_error::{StartError, StartErrorKind};
use crate::store::Stable;
use crate::transport::{
    Host, Local, Peer, Question, Reply, Survey, Transport, ask_probed, probe, survey,
};

/// The pause between two comparisons. It is shorter than an election timeout, so a node usually
/// stops before another cluster that starts later has a leader.
const PAUSE_TICKS: u32 = 5;

/// How long a node listens for a cluster that misses it, before it founds one by itself.
const NEW_LISTENING: Duration = Duration::from_millis(300);

/// How long a node listens if it was restored, or was refused before. After a refusal, a member
/// tries to connect only once a second.
const RESTORED_LISTENING: Duration = Duration::from_millis(1300);

/// The file with the addresses of the running members of another cluster to which this node has
/// given way. Without it, a node that is restarted automatically would start to serve as soon as
/// those members were down for a moment.
const RIVALS: &str = "other-cluster.txt";

/// The maximum number of addresses that a node probes because a member has named them.
pub(super) const MAX_UNLISTED: usize = 64;

/// What a node needs for the comparison.
pub(crate) struct Comparison<T> {
    pub(crate) transport: T,
    pub(crate) local: Arc<Local>,
    pub(crate) directory: RealDirectory,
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

    /// Fails if a node with the stored addresses `contacts` must not start. `has_grown` says that
    /// its cluster is known to have had a second member.
    pub(crate) async fn before_start(
        &self,
        listed: &[String],
        contacts: &BTreeMap<NodeId, String>,
        (saved, has_grown): (&Stable, bool),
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
        let stored = (has_grown || contacts.len() > 1 || self.local.id > 1).then_some(contacts);
        self.judge(&found, stored, is_minority(&found)).await?;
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
                    self.directory.describe(RIVALS)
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
                     and move their directories aside",
                        self.directory.path().display()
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
        // A probe takes two connections, which may have reached a member and a stranger.
        found.peers.retain(|address, peer| {
            let is_own = shared.members.values().any(|it| peer.member() == Some(it));
            !(is_own && has_several_addresses(address))
        });
        members.extend(&shared.conf_state.voters);
        // Without a leader, the node cannot accept writes, and may not know all members yet.
        let is_minority = shared.leader.is_some() && 2 * members.len() <= found.size;
        // There is no view while the node replays its log, and so passes through former members.
        let Some(view) = membership.view().await else {
            return Ok(());
        };
        let stored = (membership.shared.borrow().highest_id > 1).then_some(&view.roster);
        self.judge(&found, stored, is_minority).await
    }

    /// Whether the cluster of `peer` has a member, or a place for one, at an address that leads to
    /// this node. By now, `address` may lead to another node, whose answer does not count.
    async fn is_expected_by(&self, address: &str, peer: &Peer) -> bool {
        let hello = self.local.hello_to_probe();
        let Ok(Reply::View(Some(view))) = ask_probed(
            &self.transport,
            (address, peer),
            &hello,
            &Question::Admission,
        )
        .await
        else {
            return false;
        };
        let roster: Vec<_> = view.roster.into_values().take(MAX_UNLISTED).collect();
        let has_alias = |found: &Survey| !found.aliases.is_empty();
        roster.contains(&self.local.member.address)
            || has_alias(&survey(&self.transport, &roster, &hello, has_alias).await)
    }

    /// Applies the rule. `stored` has the members, unless this node has always been alone.
    /// `is_minority` says that this cluster has no majority of the listed nodes.
    async fn judge(
        &self,
        found: &Survey,
        stored: Option<&BTreeMap<NodeId, String>>,
        is_minority: bool,
    ) -> Result<(), StartError> {
        let own = self.local.cluster;
        let (mut others, mut running) = (Vec::new(), Vec::new());
        let (mut replaced, mut list_counts) = (0, stored.is_none());
        for (address, peer) in &found.peers {
            if let Peer::Member {
                member,
                cluster,
                is_starting,
            } = peer
                && *cluster != own
            {
                others.push(format!("{address} belongs to cluster {cluster:016x}"));
                running.extend((!is_starting).then_some(address.as_str()));
                let mut members = stored.into_iter().flatten();
                // The member may only be unreachable at another address of its name, so a stranger
                // there counts only if it announces a member's address as its own.
                let is_at = |it| it == address && !has_several_addresses(address);
                replaced += usize::from(members.any(|(_, it)| *it == member.address || is_at(it)));
                list_counts =
                    list_counts || !is_starting && self.is_expected_by(address, peer).await;
            }
        }
        let is_outnumbered = match stored {
            Some(members) if !list_counts => 2 * replaced >= members.len(),
            _ => is_minority || 2 * others.len() >= found.size,
        };
        if others.is_empty() || !is_outnumbered {
            return Ok(());
        }
        if is_minority && !running.is_empty() {
            remember_rivals(&self.directory, &running);
        }
        Err(StartError::new(
            StartErrorKind::OtherCluster,
            format!(
                "{} belongs to cluster {own:016x}, but among the listed peers, {}. If a listed name \
             or address is wrong, correct it. Otherwise, decide which cluster to keep, and move \
             every other node's directory aside, so that the node joins that cluster. Restore a \
             backup on one node only, after stopping all nodes",
                self.directory.path().display(),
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

fn read_rivals(directory: &RealDirectory) -> Vec<String> {
    let text = fs::read_to_string(directory.path().join(RIVALS)).unwrap_or_default();
    text.lines().map(String::from).collect()
}

fn remember_rivals(directory: &RealDirectory, addresses: &[&str]) {
    let file = directory.create(RIVALS, 0);
    if let Err(error) = file.and_then(|mut it| writeln!(it, "{}", addresses.join("\n"))) {
        tracing::warn!("cannot write {}: {error}", directory.describe(RIVALS));
    }
}

fn forget_rivals(directory: &RealDirectory) {
    // The file rarely exists. If it stays, the next start only compares more strictly.
    let _ = directory.remove(RIVALS);
}
