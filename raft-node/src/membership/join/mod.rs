//! Initializes a new node: it joins the cluster of its peers, or founds one with them.

mod existing_cluster;
mod new_cluster;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use raft_kernel::NodeId;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep, timeout};

use super::admission::{Intent, Seats, save_seats};
use super::founding::Consent;
use crate::alert::print_if_unlogged;
use crate::disk::RealDirectory;
use crate::random::random;
use crate::replica::Member;
use crate::start_error::{StartError, StartErrorKind, failed, unusable};
use crate::store::charter::{Ballots, Charter};
use crate::store::{Identity, Stable, StableStore, token};
use crate::transport::{
    Claims, FoundingRequest, Hello, NoConnection, Peer, Phase, Proposal, Question, Survey,
    Transport, Versions, survey,
};

/// The shortest and the longest pause before asking the other nodes again, in milliseconds.
const PAUSE: (u64, u64) = (100, 500);

/// How long a majority waits for the remaining initial members before it founds a cluster. One of
/// them may be about to start with the data of a restored backup. A node that the cluster does not
/// expect keeps asking for the same time, because the members that answer may lag behind.
const GRACE_TICKS: u32 = 30;

/// After this time, a program without a log says on standard error what it is waiting for.
const SILENCE: Duration = Duration::from_secs(5);

const NO_MAJORITY: &str = "start the missing members, including any that you have just restored. \
    Only if a majority has lost its directories and none is restored yet, see `raft_node::backup`. \
    Only if this cluster has never existed, found it by starting its nodes as initial members";

static READ_CHARTER: Question = Question::Charter(Proposal::Read);

/// The addresses of the members of a cluster.
type Contacts = Vec<(NodeId, String)>;

/// The settings of a new node. See the methods of [`Builder`](crate::Builder).
pub(crate) struct Joiner<T> {
    pub(crate) directory: PathBuf,
    pub(crate) transport: T,
    pub(crate) id: Option<NodeId>,
    pub(crate) join: Vec<String>,
    pub(crate) bootstrap_with: Vec<String>,
    pub(crate) intent: Intent,
    pub(crate) token: Option<u32>,
    pub(crate) takes_seat: bool,
    pub(crate) tick: Duration,
    pub(crate) connect_timeout: Duration,
    pub(crate) join_timeout: Duration,
    pub(crate) versions: Versions,
    pub(crate) claims: Claims,
}

/// A new node's place in a cluster.
struct Place {
    cluster: u64,
    id: NodeId,
    contacts: Contacts,
    seats: Seats,
    charter: Option<Charter>,
    /// The token of the members that have admitted the node.
    token: Option<u32>,
}

/// What a new node remembers from one round of questions to the next.
#[derive(Default)]
struct Progress {
    /// The cluster to which a peer has belonged. Founding another one is then out of the question,
    /// even if that peer stops answering.
    seen_cluster: Option<u64>,
    /// Since when a majority of the initial members has been waiting.
    has_majority_since: Option<Instant>,
    /// When this node first had to wait for the view of a member.
    waiting_since: Option<Instant>,
    /// Since when the cluster has not expected this node.
    unexpected_since: Option<Instant>,
    /// The last warning about each address, about founding under the empty key, and about joining.
    reported: BTreeMap<String, String>,
    /// What was last printed on standard error.
    printed: String,
}

impl Progress {
    /// Logs a warning, unless it repeats the previous one about `address`.
    fn warn(&mut self, address: &str, warning: String) {
        if self.reported.get(address) != Some(&warning) {
            tracing::warn!("{warning}");
            self.reported.insert(address.to_owned(), warning);
        }
    }

    /// All current reasons to wait.
    fn summary(&self) -> String {
        let reasons: Vec<&str> = self.reported.values().map(String::as_str).collect();
        if reasons.is_empty() {
            return "the other nodes have not answered yet".to_owned();
        }
        reasons.join("; ")
    }

    /// Prints the reasons to wait if they have changed, and if nobody would see a warning.
    fn print_if_unlogged(&mut self) {
        if self.printed != self.summary() {
            self.printed = self.summary();
            print_if_unlogged(&self.printed);
        }
    }

    fn cannot_join(&mut self, address: &str, why: &str) {
        self.warn(
            address,
            format!("cannot join through {address}, retrying: {why}"),
        );
    }
}

impl<T: Transport> Joiner<T> {
    /// Makes a new node a member of a cluster. `begun` is what an interrupted start has saved.
    pub(crate) async fn begin(
        &self,
        (stable, begun): (&mut impl StableStore, Option<Stable>),
        member: &Member,
        (phase, requests): (&watch::Sender<Phase>, mpsc::Receiver<FoundingRequest>),
    ) -> Result<(Stable, Contacts), StartError> {
        let was_joining = begun.is_some_and(|begun| begun.identity.node == 0);
        let vote = begun.and_then(|begun| begun.vote);
        if (was_joining || vote.is_some()) && self.join.is_empty() && self.bootstrap_with.is_empty()
        {
            return Err(failed(format!(
                "the node in {} was joining a cluster: name a member to join, or delete the \
                 directory",
                self.directory.display()
            )));
        }
        // Save the incarnation first, so that a node that crashes repeats its requests with the
        // same one. The node id 0 shows that the node may already have been added to a cluster.
        let is_joining = was_joining || !self.join.is_empty();
        let identity = Identity {
            cluster: 0,
            node: if is_joining { 0 } else { self.id.unwrap_or(1) },
            incarnation: member.incarnation,
        };
        let saved = Stable {
            identity,
            term: 0,
            vote,
        };
        let directory = RealDirectory::existing(&self.directory);
        if begun.is_none() {
            // Older releases leave this file behind when they remove a node.
            Ballots::remove(&directory).map_err(unusable)?;
        }
        let consent = Consent::new((stable, directory.clone()), saved, phase)?;
        let mut progress = Progress::default();
        let finding = self.find_cluster(&consent, member, &mut progress);
        let found = tokio::select! {
            found = timeout(self.join_timeout, finding) => found,
            error = consent.answer(requests, &self.bootstrap_with) => return Err(error),
        };
        let place = found.map_err(|_| {
            let (time, why) = (self.join_timeout, progress.summary());
            let why = format!("no cluster has accepted this node within {time:?}: {why}");
            StartError::new(StartErrorKind::TimedOut, why)
        })??;
        if let Some(charter) = place.charter {
            consent.learn(charter)?;
        }
        token::replace(&directory, self.token.or(place.token)).map_err(unusable)?;
        save_seats(&self.directory, &place.seats).map_err(unusable)?;
        let identity = Identity {
            cluster: place.cluster,
            node: place.id,
            ..identity
        };
        Ok((consent.finish(identity)?, place.contacts))
    }

    /// Asks the peers again and again, until this node can join a cluster or found one.
    async fn find_cluster(
        &self,
        consent: &Consent<'_, impl StableStore>,
        member: &Member,
        progress: &mut Progress,
    ) -> Result<Place, StartError> {
        let addresses = [&self.join[..], &self.bootstrap_with].concat();
        let may_found = self.join.is_empty() || !self.bootstrap_with.is_empty();
        let hello = Hello::without_cluster(member, self.versions, self.connect_timeout);
        let began = Instant::now();
        loop {
            let asking = survey(&self.transport, &addresses, &hello, |_| false);
            let found = consent.review(asking).await?;
            let cluster = running_cluster(&found)?;
            let seen = found.peers.values().find_map(|peer| match peer {
                Peer::Member { cluster, .. } => Some(*cluster),
                _ => None,
            });
            if let Some(seen) = seen
                && progress.seen_cluster.replace(seen).is_none()
                && cluster.is_none()
            {
                tracing::info!("waiting for a member of the cluster to finish its start");
            }
            if let Some(cluster) = cluster
                && let Some(place) = self
                    .enter(cluster, &found, consent, member, progress)
                    .await?
            {
                return Ok(place);
            }
            if seen.is_none() {
                check_refusals(&found)?;
                if !may_found {
                    report_waiting(&found, progress);
                } else if let Some(place) =
                    self.try_to_found(&found, consent, member, progress).await?
                {
                    return Ok(place);
                }
            }
            if began.elapsed() >= SILENCE {
                let is_answered = found.peers.values().any(|it| it.member().is_some());
                if is_answered && (!may_found || seen.is_some()) {
                    progress.warn("without a majority", NO_MAJORITY.to_owned());
                }
                progress.print_if_unlogged();
            }
            sleep(Duration::from_millis(
                PAUSE.0 + random() % (PAUSE.1 - PAUSE.0),
            ))
            .await;
        }
    }
}

/// Returns the address and the cluster of a running member, and fails if there are several clusters.
/// A member that is still starting does not count, because it may yet refuse to run.
fn running_cluster(found: &Survey) -> Result<Option<(&str, u64)>, StartError> {
    let running = found.peers.iter().filter_map(|(address, peer)| match peer {
        Peer::Member {
            cluster,
            is_starting: false,
            ..
        } => Some((address.as_str(), *cluster)),
        _ => None,
    });
    let running: Vec<_> = running.collect();
    let Some(&(first, one)) = running.first() else {
        return Ok(None);
    };
    if let Some((second, other)) = running.iter().find(|(_, cluster)| *cluster != one) {
        return Err(StartError::new(
            StartErrorKind::OtherCluster,
            format!(
                "the node at {first} belongs to cluster {one:016x}, but the node at {second} belongs to \
             cluster {other:016x}. Stop the members of the cluster that you do not want, or remove \
             them from this node's list of peers"
            ),
        ));
    }
    Ok(Some((first, one)))
}

/// Fails if a peer refuses this node permanently.
fn check_refusals(found: &Survey) -> Result<(), StartError> {
    found
        .peers
        .iter()
        .try_for_each(|(address, peer)| match peer {
            Peer::Unknown(NoConnection::Refused(why)) => Err(refused(address, why)),
            _ => Ok(()),
        })
}

fn refused(address: &str, why: &str) -> StartError {
    let why = format!("the node at {address} refused the request: {why}");
    StartError::new(StartErrorKind::Refused, why)
}

/// Says why this node cannot join through any of its peers.
fn report_waiting(found: &Survey, progress: &mut Progress) {
    if found.peers.is_empty() {
        let warning = "cannot join a cluster: this node itself is the only one to join through";
        progress.warn("", warning.to_owned());
    }
    for (address, peer) in &found.peers {
        match peer {
            Peer::Unknown(why) => progress.cannot_join(address, &why.to_string()),
            _ => progress.cannot_join(address, "the node belongs to no cluster yet"),
        }
    }
}
