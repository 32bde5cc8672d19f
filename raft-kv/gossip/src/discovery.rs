//! Finds the cluster before a node starts, and searches again if the node later loses contact.
//!
//! The rule: discovery never creates a cluster. A lack of answers does not prove that no cluster
//! exists, so a new node waits until it finds a member, or until an operator runs `init`.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::time::Duration;

use raft_node::disk::RealDirectory;
use raft_node::store::StableFile;
use raft_node::store::layout::IDENTITY;
use raft_node::transport::Transport;
use raft_node::{Builder, Machine, Node, Stores};
use tokio::time::sleep;

use crate::socket::{Socket, survey};
use crate::source::{Attempt, hosts, is_own, resolve};
use crate::wire::{Answer, Packet, Question, Wire, random};
use crate::{Args, Error, Gossip};

/// The minimum time that one round of discovery waits for answers.
const ROUND: Duration = Duration::from_millis(500);

/// The peer addresses of the members that have answered, by cluster.
type Clusters = BTreeMap<u64, Vec<String>>;

/// The result of one round of discovery.
struct Found {
    clusters: Clusters,
    /// The peer addresses of all other listed nodes, whether they have answered or not.
    peers: Vec<String>,
    /// Notes about the nodes that are not members.
    notes: BTreeSet<String>,
}

/// Gossip that is ready to run: its port is open, and discovery has finished.
pub struct Prepared {
    args: Args,
    socket: Socket,
    listen: String,
    join: Vec<String>,
    peers: Vec<String>,
}

impl Args {
    /// Opens the gossip port of a node. `directory` holds the node's data, and `listen` is the
    /// address at which the node will listen for peers. With `--discover`, a new node then waits
    /// for its cluster, without a time limit. The future can be dropped at any point.
    ///
    /// # Errors
    /// Fails if the key, the port or the directory cannot be used, or if a new node finds more than
    /// one cluster.
    pub async fn discover(&self, directory: &Path, listen: &str) -> Result<Prepared, Error> {
        let wire = Wire::load(self.gossip_key_file.as_deref())?;
        let mut socket = bind(listen, &wire).await?;
        let own = socket.address;
        if self.gossip_key_file.is_none() && !own.ip().is_loopback() {
            tracing::warn!("anyone who reaches {own} can forge gossip: use --gossip-key-file");
        }
        let (mut join, mut peers) = (Vec::new(), Vec::new());
        if self.discovers() && has_cluster(directory)? {
            // An existing member searches once and then starts, even if nobody answers. Otherwise,
            // after a power failure, all members would wait for each other. Its node refuses to
            // start if the peers belong to another cluster.
            peers = self.search(&wire, own).await.peers;
        } else if self.discovers() {
            tokio::select! {
                members = self.wait_for_cluster(&wire, own) => join = members?,
                () = wait_for_init(&mut socket) => {}
            }
        }
        let host = listen.rsplit_once(':').map_or(listen, |(host, _)| host);
        Ok(Prepared {
            args: self.clone(),
            socket,
            listen: format!("{host}:{}", own.port()),
            join,
            peers,
        })
    }

    /// Calls [`discover`](Args::discover), and returns only the text of an error.
    pub async fn prepare(&self, directory: &Path, listen: &str) -> Result<Prepared, String> {
        let prepared = self.discover(directory, listen).await;
        prepared.map_err(|error| error.to_string())
    }

    /// Repeats the search whenever `node` knows no leader. This is needed if all members restart at
    /// new addresses: the addresses in the log are then out of date, and a single search at startup
    /// may miss members that start later.
    ///
    /// The search also runs while `node` is not connected to a majority of the listed nodes, because
    /// those may belong to another cluster.
    pub(crate) async fn rediscover<M: Machine>(self, wire: Wire, own: SocketAddr, node: Node<M>) {
        let mut listed = usize::MAX;
        while self.discovers()
            && let Some(status) = node.status().await
        {
            if status.leader.is_none() || 2 * status.reachable.len() <= listed {
                let mut found = self.search(&wire, own).await;
                listed = found.peers.len() + 1;
                node.set_peers(found.peers);
                let members = found.clusters.remove(&node.cluster());
                for address in members
                    .filter(|_| status.leader.is_none())
                    .unwrap_or_default()
                {
                    node.contact(address);
                }
            }
            sleep(self.gossip_period).await;
        }
    }

    /// Answers the calls of [`lists`](Args::lists), until the future is dropped.
    pub(crate) async fn answer_listing(self, wire: Wire, own: SocketAddr) {
        let look_up = || async {
            let limit = ROUND + self.round();
            let (hosts, _) =
                hosts(&self.discover, Some(own), Attempt::Repeated, &wire, limit).await;
            let addresses = hosts.values().flatten().map(SocketAddr::to_string);
            addresses.chain(hosts.keys().cloned()).collect()
        };
        self.listing.answer(look_up).await;
    }

    /// How long one round of queries waits for answers.
    fn round(&self) -> Duration {
        ROUND.max(self.election_timeout / 2)
    }

    /// Runs one round of queries to the nodes listed by `--discover`.
    async fn search(&self, wire: &Wire, own: SocketAddr) -> Found {
        let round = self.round();
        let (hosts, problems) = hosts(
            &self.discover,
            Some(own),
            Attempt::Repeated,
            wire,
            round + ROUND,
        )
        .await;
        let mut notes: BTreeSet<String> = problems.iter().map(Error::to_string).collect();
        let targets = hosts.values().flatten().filter(|node| **node != own);
        let answers = survey(wire, targets.copied().collect(), round).await;
        let unresolved = hosts.iter().filter(|(_, nodes)| nodes.is_empty());
        let mut peers: Vec<String> = unresolved.map(|(host, _)| host.clone()).collect();
        let mut clusters = Clusters::new();
        for (node, answer) in answers {
            if is_own(node, own) {
                continue;
            }
            // Prefer a name, because a certificate may not list the IP address.
            let named = hosts.iter().find(|(_, nodes)| **nodes == [node]);
            let mut peer = named.map_or_else(|| node.to_string(), |(host, _)| host.clone());
            match answer {
                Some(Answer::Member {
                    cluster, address, ..
                }) if raft_node::address::parse(&address).is_ok() => {
                    peer.clone_from(&address);
                    clusters.entry(cluster).or_default().push(address);
                }
                Some(Answer::Waiting { .. }) => notes.extend([format!("{node} is waiting too")]),
                _ => notes.extend([format!("{node} does not answer")]),
            }
            peers.push(peer);
        }
        Found {
            clusters,
            peers,
            notes,
        }
    }

    /// Searches until a cluster is found, and returns the peer addresses of one or more members.
    async fn wait_for_cluster(&self, wire: &Wire, own: SocketAddr) -> Result<Vec<String>, Error> {
        let mut reported = None;
        loop {
            let Found {
                mut clusters,
                notes,
                ..
            } = self.search(wire, own).await;
            match (clusters.pop_first(), clusters.pop_first()) {
                (Some((_, members)), None) => return Ok(members),
                (Some((_, one)), Some((_, other))) => {
                    return Err(Error::TwoClusters(one, other));
                }
                (None, _) => {}
            }
            if reported.as_ref() != Some(&notes) {
                let details: String = notes.iter().flat_map(|note| ["; ", note]).collect();
                tracing::warn!("no cluster found yet{details}. To create a new one, run `init`");
                reported = Some(notes);
            }
            sleep(self.gossip_period.min(ROUND)).await;
        }
    }
}

impl Prepared {
    /// Configures the node to listen on the same port number as gossip, and to join the cluster
    /// that was found. The node stays a learner until the leader promotes it.
    pub fn configure<M: Machine, T: Transport, S: Stores>(
        &self,
        node: Builder<M, T, S>,
    ) -> Builder<M, T, S> {
        let node = node.listen(&self.listen).stay_learner();
        let node = self.peers.iter().fold(node, Builder::peer);
        self.join.iter().fold(node, Builder::join)
    }

    /// Starts to gossip, and to repair the cluster whenever `node` is the leader.
    pub fn run<M: Machine>(self, node: Node<M>) -> Gossip {
        Gossip::start(&self.args, self.socket, node)
    }
}

/// Opens the UDP port. If `listen` has port 0, picks a port that is free for both UDP and TCP.
async fn bind(listen: &str, wire: &Wire) -> Result<Socket, Error> {
    const ATTEMPTS: usize = 100;
    let address = resolve(listen, None, Attempt::Only).await?[0];
    for _ in 0..ATTEMPTS {
        let socket = Socket::bind(address, wire.clone());
        let socket = socket.map_err(|error| Error::Listen(listen.to_owned(), error))?;
        if address.port() != 0 || TcpListener::bind(socket.address).is_ok() {
            return Ok(socket);
        }
    }
    Err(Error::Listen(
        listen.to_owned(),
        std::io::Error::other("no port is free"),
    ))
}

/// Whether the node in a data directory belongs to a cluster.
fn has_cluster(directory: &Path) -> Result<bool, Error> {
    // `raft-kv` keeps the node's files in this subdirectory.
    let inner = Some(directory.join("member")).filter(|it| it.join(IDENTITY).exists());
    let opened = RealDirectory::open(inner.as_deref().unwrap_or(directory));
    let opened = opened.map_err(|error| Error::Directory(directory.to_owned(), error))?;
    let saved = StableFile::inspect(&opened)?;
    Ok(saved.is_some_and(|saved| saved.identity.cluster != 0))
}

/// Answers each question with "this node has no cluster". Returns when `init` asks the node to
/// create a cluster.
async fn wait_for_init(socket: &mut Socket) {
    let ticket = random();
    loop {
        if let (from, Packet::Question(number, question)) = socket.receive().await {
            if question == (Question::Create { ticket }) {
                return;
            }
            socket
                .send(from, &Packet::Answer(number, Answer::Waiting { ticket }))
                .await;
        }
    }
}
