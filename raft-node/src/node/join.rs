//! Initializes a new node.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::Duration;

use raft_kernel::NodeId;
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::builder::Builder;
use super::start::{StartError, failed};
use super::stores::Stores;
use crate::machine::Machine;
use crate::replica::Member;
use crate::store::{Identity, Stable, StableStore};
use crate::transport::{
    Hello, JoinAnswer, JoinRequest, NoConnection, Question, Reply, Transport, Versions,
    answer_without_cluster, ask, open,
};

/// The delay before asking the other nodes again.
const ASK_AGAIN: Duration = Duration::from_millis(500);

/// The maximum number of incoming connections that a node without a cluster handles at once.
const ANSWERING: usize = 64;

impl<M: Machine, T: Transport, S: Stores> Builder<M, T, S> {
    /// Initializes a new node: it bootstraps a cluster, or joins one.
    pub(super) async fn begin(
        &self,
        stable: &mut S::Stable,
        contacts: &mut BTreeMap<NodeId, String>,
        member: &Member,
    ) -> Result<Stable, StartError> {
        let incarnation = member.incarnation;
        let mut saved = Stable {
            identity: Identity {
                cluster: 0,
                node: 0,
                incarnation,
            },
            term: 0,
            vote: None,
        };
        if self.join.is_empty() {
            // Save the node id without a cluster id. After a crash, this combination shows that the
            // node was bootstrapping a cluster: a node that was joining one would have neither id.
            saved.identity.node = self.id.unwrap_or(1);
            stable.save(&saved).map_err(failed)?;
            self.check_others(member).await?;
            // Use this node's incarnation as the cluster id. At each start, the node can then tell
            // that it founded the cluster, because the two values are equal.
            saved.identity.cluster = incarnation;
            stable.save(&saved).map_err(failed)?;
            return Ok(saved);
        }
        // Save the incarnation before asking to join. If the node crashes before it has stored the
        // answer, it repeats the request with the same incarnation.
        stable.save(&saved).map_err(failed)?;
        let joined = self.ask_for_place(member.clone()).await?;
        (saved.identity.cluster, saved.identity.node) = (joined.0, joined.1);
        contacts.extend(joined.2);
        stable.save(&saved).map_err(failed)?;
        Ok(saved)
    }

    /// Waits until a majority of the initial members, including this node, have said that they
    /// belong to no cluster. This proves that the initial members do not already form a working
    /// cluster. Fails if any of them reports that it belongs to a cluster.
    ///
    /// A node that does not answer is not counted: it may belong to a cluster, or may still be
    /// starting.
    async fn check_others(&self, member: &Member) -> Result<(), StartError> {
        let mut reported = Vec::new();
        loop {
            let silent = self.ask_others(member).await?;
            if 2 * silent.len() <= self.bootstrap_with.len() {
                return Ok(());
            }
            if silent != reported {
                tracing::warn!(
                    "waiting for {}: the cluster is created once a majority of its initial members \
                     has started",
                    silent.join(", ")
                );
            }
            reported = silent;
            sleep(ASK_AGAIN).await;
        }
    }

    /// Asks the other initial members whether they already belong to a cluster. Returns the
    /// addresses of those that do not answer.
    async fn ask_others(&self, member: &Member) -> Result<Vec<String>, StartError> {
        let mut asking = JoinSet::new();
        for address in &self.bootstrap_with {
            let (transport, address) = (self.transport.clone(), address.clone());
            let hello = hello_without_cluster(member, self.versions);
            asking.spawn(async move {
                let opened = open(&transport, &address, &hello).await;
                (address, opened.map(|opened| opened.id))
            });
        }
        let mut silent = Vec::new();
        while let Some(asked) = asking.join_next().await {
            let (address, id) = asked.map_err(failed)?;
            match id {
                Ok(0) => {}
                Ok(_) => {
                    return Err(StartError(format!(
                        "the node at {address} already belongs to a cluster. If this node has lost \
                         its directory, it must join that cluster as a new member"
                    )));
                }
                Err(NoConnection::Refused(why)) => {
                    return Err(StartError(format!(
                        "cannot ask the node at {address} whether it belongs to a cluster: {why}"
                    )));
                }
                Err(NoConnection::Later(why)) => {
                    tracing::debug!("{address}: {why}");
                    silent.push(address);
                }
            }
        }
        silent.sort_unstable();
        Ok(silent)
    }

    async fn ask_for_place(
        &self,
        member: Member,
    ) -> Result<(u64, NodeId, Vec<(NodeId, String)>), StartError> {
        let hello = hello_without_cluster(&member, self.versions);
        let request = Question::Join(JoinRequest {
            id: self.id,
            member,
        });
        // Log each reason once.
        let mut reported = BTreeMap::new();
        loop {
            for address in &self.join {
                let why = match ask(&self.transport, address, &hello, &request).await {
                    Ok(Reply::Join(JoinAnswer::Joined {
                        cluster,
                        id,
                        members,
                    })) => return Ok((cluster, id, members)),
                    Ok(Reply::Join(JoinAnswer::Refused(why))) | Err(NoConnection::Refused(why)) => {
                        return Err(StartError(format!(
                            "the node at {address} refused the request: {why}"
                        )));
                    }
                    Ok(Reply::Join(JoinAnswer::Later(why))) => why,
                    Ok(_) => "unexpected reply".to_owned(),
                    Err(why) => why.to_string(),
                };
                if reported.get(address) != Some(&why) {
                    tracing::warn!("cannot join through {address}, retrying: {why}");
                    reported.insert(address, why);
                }
            }
            sleep(ASK_AGAIN).await;
        }
    }
}

/// Builds the hello that a node sends before it belongs to a cluster.
fn hello_without_cluster(member: &Member, versions: Versions) -> Hello {
    Hello {
        cluster: None,
        from: 0,
        member: member.clone(),
        to: None,
        versions,
    }
}

/// Tells connecting nodes that this one belongs to no cluster yet.
pub(super) async fn answer_joining_nodes<T: Transport>(
    transport: &T,
    listener: &mut T::Listener,
    member: &Member,
    versions: Versions,
) -> Infallible {
    let mut answering = JoinSet::new();
    loop {
        while answering.try_join_next().is_some() {}
        match transport.accept(listener).await {
            Ok((stream, _)) if answering.len() < ANSWERING => {
                answering.spawn(answer_without_cluster(stream, member.clone(), versions));
            }
            // There are too many connections. Dropping the stream closes the new connection, and
            // the other node tries again.
            Ok(_) => {}
            Err(_) => sleep(Duration::from_millis(100)).await,
        }
    }
}
