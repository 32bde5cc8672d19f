//! Finds out which cluster the node at an address belongs to, and answers that question while a
//! node starts.
//!
//! A probe changes nothing on the other node, and works with every version of the protocol. It uses
//! two hellos. The first has no cluster, so every node accepts it and says who it is. The second
//! names the cluster 0, so every member refuses it and names its own cluster in the reason. The
//! wording of the refusals in this file is therefore part of the protocol.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use raft_kernel::NodeId;
use tokio::io::{AsyncRead, AsyncWrite, split};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use super::frame::{Hello, HelloAnswer, Preferences, Question, Reply};
use super::incoming::announce_versions;
use super::links::{NoConnection, Opened, open};
use super::stream::{FrameReader, FrameWriter, StreamError};
use super::{Transport, Versions};
use crate::replica::Member;

/// How long a starting node keeps a connection, and how long others wait for its replies, unless
/// the connect timeout is longer.
const EXCHANGE_TIME: Duration = Duration::from_secs(5);

/// A probe that fails within this time is repeated once, after the same time. A node drops its
/// connections at the moment when it has finished starting.
const RETRY: Duration = Duration::from_millis(50);

const BELONGS: &str = " belongs to cluster ";
const STARTING: &str = ", and is starting";
const RUNNING: &str = " is already running at ";

/// The reason why `node`, a member of `cluster`, refuses a member of the cluster `theirs`.
pub(super) fn other_cluster(node: NodeId, cluster: u64, theirs: u64) -> String {
    format!("node {node}{BELONGS}{cluster:016x}, not to {theirs:016x}")
}

/// The reason for refusing a second process with the identity of `node`, which runs at `address`.
pub(super) fn already_running(node: NodeId, address: &str) -> String {
    format!("node {node}{RUNNING}{address}")
}

impl NoConnection {
    /// The address of another process with this node's identity, if that is why it was refused.
    pub(crate) fn twin(&self) -> Option<&str> {
        match self {
            NoConnection::Refused(why) => Some(why.split_once(RUNNING)?.1),
            NoConnection::Later(_) => None,
        }
    }
}

/// What a probe has found at an address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Peer {
    /// There is no usable answer.
    Unknown(NoConnection),
    /// A node that belongs to no cluster.
    New {
        member: Member,
        /// Whether it is collecting consent to found a cluster.
        is_founding: bool,
    },
    /// A member of a cluster.
    Member {
        member: Member,
        cluster: u64,
        /// Whether it does not serve yet, and may still refuse to.
        is_starting: bool,
    },
}

impl Peer {
    /// The address and the incarnation that the node has announced.
    pub(crate) fn member(&self) -> Option<&Member> {
        match self {
            Peer::Unknown(_) => None,
            Peer::New { member, .. } | Peer::Member { member, .. } => Some(member),
        }
    }
}

/// The results of probing a list of addresses.
pub(crate) struct Survey {
    /// The other nodes by address. A node with several addresses in the list appears once.
    pub(crate) peers: BTreeMap<String, Peer>,
    /// The number of nodes in the list, including this one whether it is listed or not.
    pub(crate) size: usize,
    /// The addresses that lead to this node, other than the one that it announces.
    pub(crate) aliases: Vec<String>,
}

/// Probes all `addresses` at once with the hello `own`, which names no cluster. Returns when all probes have ended,
/// or as soon as `is_enough` accepts the results so far.
pub(crate) async fn survey<T: Transport>(
    transport: &T,
    addresses: &[String],
    own: &Hello,
    is_enough: impl Fn(&Survey) -> bool,
) -> Survey {
    let mut probing = JoinSet::new();
    for (at, address) in addresses.iter().enumerate() {
        if *address != own.member.address && !addresses[..at].contains(address) {
            let (transport, address, own) = (transport.clone(), address.clone(), own.clone());
            probing.spawn(async move { (probe(&transport, &address, &own).await, address) });
        }
    }
    let mut survey = Survey {
        peers: BTreeMap::new(),
        size: probing.len() + 1,
        aliases: Vec::new(),
    };
    while !is_enough(&survey)
        && let Some(probed) = probing.join_next().await
    {
        let Ok((peer, address)) = probed else {
            continue;
        };
        let is_same = |seen: &Member| Some(seen) == peer.member();
        if is_same(&own.member) {
            survey.size -= 1;
            survey.aliases.push(address);
        } else if survey.peers.values().filter_map(Peer::member).any(is_same) {
            survey.size -= 1;
        } else {
            survey.peers.insert(address, peer);
        }
    }
    survey
}

/// Finds out what runs at `address`, with the hello `own`, which names no cluster.
pub(crate) async fn probe<T: Transport>(transport: &T, address: &str, own: &Hello) -> Peer {
    let start = Instant::now();
    let mut peer = probe_once(transport, address, own).await;
    if matches!(peer, Err(NoConnection::Later(_))) && start.elapsed() < RETRY {
        sleep(RETRY).await;
        peer = probe_once(transport, address, own).await;
    }
    peer.unwrap_or_else(Peer::Unknown)
}

async fn probe_once<T: Transport>(
    transport: &T,
    address: &str,
    own: &Hello,
) -> Result<Peer, NoConnection> {
    let mut hello = own.clone();
    let mut opened = open(transport, address, &hello).await?;
    if opened.id == 0 {
        let is_founding = match reply(&mut opened, own).await {
            Ok(Reply::Founding(is_founding)) => is_founding,
            Ok(_) => return Err(NoConnection::Later(StreamError::Unexpected.to_string())),
            Err(error) => return Err(NoConnection::Later(error.to_string())),
        };
        let member = opened.member;
        return Ok(Peer::New {
            member,
            is_founding,
        });
    }
    hello.cluster = Some(0);
    let why = match open(transport, address, &hello).await {
        Err(NoConnection::Refused(why)) => why,
        Err(later) => return Err(later),
        Ok(_) => return Err(NoConnection::Later(StreamError::Unexpected.to_string())),
    };
    let cluster = why.split_once(BELONGS).and_then(|(_, rest)| rest.get(..16));
    match cluster.and_then(|cluster| u64::from_str_radix(cluster, 16).ok()) {
        Some(cluster) => Ok(Peer::Member {
            member: opened.member,
            cluster,
            is_starting: why.ends_with(STARTING),
        }),
        None => Err(NoConnection::Refused(why)),
    }
}

async fn reply<S: AsyncRead>(opened: &mut Opened<S>, own: &Hello) -> Result<Reply, StreamError> {
    let next = timeout(EXCHANGE_TIME.max(own.timeout), opened.reader.next()).await;
    Ok(next.map_err(|_| StreamError::Silent)??.0)
}

/// Asks the node at `address` to agree that the sender of `own` founds the cluster. Returns the incarnation of
/// that node if it agrees.
pub(crate) async fn ask_for_consent<T: Transport>(
    transport: &T,
    address: &str,
    own: &Hello,
) -> Option<u64> {
    let opened = open(transport, address, own).await;
    let mut opened = opened.ok().filter(|opened| opened.id == 0)?;
    reply(&mut opened, own).await.ok()?;
    opened.writer.send(&Question::Consent).await.ok()?;
    let agrees = reply(&mut opened, own).await.ok()? == Reply::Consent(true);
    agrees.then_some(opened.member.incarnation)
}

/// Sends a question to the node that a probe has found at `address`, and fails if that node has been
/// replaced or has joined a cluster since.
pub(crate) async fn ask_probed<T: Transport>(
    transport: &T,
    (address, peer): (&str, &Peer),
    own: &Hello,
    question: &Question,
) -> Result<Reply, NoConnection> {
    let mut opened = open(transport, address, own).await?;
    let was_new = matches!(peer, Peer::New { .. });
    if peer.member() != Some(&opened.member) || was_new != (opened.id == 0) {
        return Err(NoConnection::Later("the node has changed".to_owned()));
    }
    let asking = async {
        if opened.id == 0 {
            reply(&mut opened, own).await?;
        }
        opened.writer.send(question).await?;
        reply(&mut opened, own).await
    };
    let answer = asking.await;
    answer.map_err(|error| NoConnection::Later(error.to_string()))
}

/// The addresses of nodes in other clusters that expect one of their members at this node's address.
/// Clones share the same set.
#[derive(Clone, Debug, Default)]
pub(crate) struct Claims(Arc<Mutex<BTreeSet<String>>>);

impl Claims {
    /// The maximum number of addresses to remember.
    const MAX: usize = 16;

    /// Takes note of a hello from another cluster, if it is meant for a particular member.
    pub(super) fn record(&self, hello: &Hello) {
        let mut claims = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if hello.to.is_some() && hello.member.has_address() && claims.len() < Self::MAX {
            claims.insert(hello.member.address.clone());
        }
    }

    pub(crate) fn addresses(&self) -> Vec<String> {
        let claims = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        claims.iter().cloned().collect()
    }

    /// Returns the addresses that were recorded since the last call.
    pub(crate) fn take(&self) -> Vec<String> {
        let mut claims = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        std::mem::take(&mut *claims).into_iter().collect()
    }
}

/// How far a node has got with its start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Phase {
    /// It belongs to no cluster.
    New,
    /// It is collecting consent to found a cluster.
    Founding,
    /// It is a member, but does not run yet.
    Member { cluster: u64, id: NodeId },
}

/// A node that wants to found the cluster, its question, and where to send the answer.
pub(crate) type FoundingRequest = (Member, Question, oneshot::Sender<Reply>);

/// What a node needs to answer probes while it starts.
#[derive(Clone)]
pub(crate) struct Starting {
    pub(crate) member: Member,
    pub(crate) versions: Versions,
    pub(crate) connect_timeout: Duration,
    pub(crate) claims: Claims,
    pub(crate) preferences: Preferences,
    pub(crate) phase: watch::Receiver<Phase>,
    pub(crate) requests: mpsc::Sender<FoundingRequest>,
}

impl Starting {
    /// Handles a connection. Only probes and questions of founders get an answer. The connection of
    /// a member is closed, and that member retries later.
    pub(crate) async fn answer<S: AsyncRead + AsyncWrite + Send + Unpin>(self, stream: S) {
        let limit = EXCHANGE_TIME.max(self.connect_timeout);
        if let Ok(Err(error)) = timeout(limit, self.exchange(stream)).await {
            tracing::trace!("a connection has ended: {error}");
        }
    }

    async fn exchange<S>(self, stream: S) -> Result<(), StreamError>
    where
        S: AsyncRead + AsyncWrite + Send + Unpin,
    {
        let (read, write) = split(stream);
        let (mut reader, mut writer) = (FrameReader::new(read), FrameWriter::new(write));
        let hello = reader.hello().await?;
        announce_versions(&mut writer, &hello, self.versions).await?;
        let (phase, member) = (*self.phase.borrow(), self.member);
        match (hello.cluster, phase) {
            (None, Phase::Member { id, .. }) => {
                writer.send(&HelloAnswer::Welcome { id, member }).await
            }
            (Some(0), Phase::Member { cluster, id }) => {
                let why = other_cluster(id, cluster, 0) + STARTING;
                writer.send(&HelloAnswer::Refused(why)).await
            }
            (Some(theirs), Phase::Member { cluster, .. }) if theirs == cluster => Ok(()),
            (Some(_), _) => {
                self.claims.record(&hello);
                Ok(())
            }
            (None, Phase::New | Phase::Founding) => {
                // Send both frames in one write: 61b1efdc takes a welcome alone for consent.
                let added = writer.add(&HelloAnswer::Welcome { id: 0, member });
                added.map_err(|_| StreamError::Unexpected)?;
                let is_founding = phase == Phase::Founding;
                writer.send(&Reply::Founding(is_founding)).await?;
                let (question, _) = reader.next::<Question>().await?;
                if question == Question::Admission {
                    return writer.send(&Reply::Preferences(self.preferences)).await;
                }
                let (answer, reply) = oneshot::channel();
                let _ = self.requests.send((hello.member, question, answer)).await;
                let reply = reply.await.map_err(|_| StreamError::Unexpected)?;
                writer.send(&reply).await
            }
        }
    }
}
