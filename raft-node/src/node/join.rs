//! Initializes a new node: it joins the cluster of its peers, or founds one with them.

use std::collections::BTreeMap;
use std::io::Write;
use std::time::Duration;

use raft_kernel::NodeId;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep, timeout};
use tracing::subscriber::NoSubscriber;

use super::admission::{FOUNDER, Findings, Seats, Verdict, save_seats, tokens_match};
use super::builder::Builder;
use super::charter::{draft, is_valid, latest, propose};
use super::founding::Consent;
use super::start::{StartError, StartErrorKind, failed, random, unusable};
use crate::core::ELECTION_TICKS;
use crate::disk::RealDirectory;
use crate::machine::Machine;
use crate::replica::{Member, is_address};
use crate::store::charter::{Ballots, Charter};
use crate::store::open::Stores;
use crate::store::{Identity, Stable};
use crate::transport::{
    FoundingRequest, Hello, JoinAnswer, JoinRequest, NoConnection, Peer, Phase, Proposal, Question,
    Reply, Survey, Transport, ask, ask_if_supported, survey,
};

/// The shortest and the longest pause before asking the other nodes again, in milliseconds.
const PAUSE: (u64, u64) = (100, 500);

/// How long a majority waits for the remaining initial members before it founds a cluster. One of
/// them may be about to start with the data of a restored backup. A node that the cluster does not
/// expect keeps asking for the same time, because the members that answer may lag behind.
const GRACE_TICKS: u32 = 30;

/// After this time, a program without a log says on standard error what it is waiting for.
const SILENCE: Duration = Duration::from_secs(5);

/// The maximum number of addresses that a new node probes because a member has named them.
const MAX_UNLISTED: usize = 64;

static READ_CHARTER: Question = Question::Charter(Proposal::Read);

/// The addresses of the members of a cluster.
type Contacts = Vec<(NodeId, String)>;

/// A new node's place in a cluster.
struct Place {
    cluster: u64,
    id: NodeId,
    contacts: Contacts,
    seats: Seats,
    charter: Option<Charter>,
}

/// The peers with which a new node could found a cluster.
#[derive(Default)]
struct Attendance {
    /// The peers that can consent to a founder.
    voters: Vec<String>,
    /// Those of them that can also choose a charter.
    acceptors: Vec<String>,
    /// The ballots of the acceptors that list this node.
    ballots: Vec<Ballots>,
    /// The number of nodes of version 1 that wait for this node.
    followers: usize,
    /// The peers that are not running, or are meant for another cluster.
    silent: Vec<String>,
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
    /// The last warning about each address, and about founding under the empty address.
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
        let is_unlogged = tracing::dispatcher::get_default(tracing::Dispatch::is::<NoSubscriber>);
        if is_unlogged && self.printed != self.summary() {
            self.printed = self.summary();
            let _ = writeln!(std::io::stderr(), "raft-node: {}", self.printed);
        }
    }

    fn cannot_join(&mut self, address: &str, why: &str) {
        self.warn(
            address,
            format!("cannot join through {address}, retrying: {why}"),
        );
    }
}

impl<M: Machine, T: Transport, S: Stores> Builder<M, T, S> {
    /// Makes a new node a member of a cluster. `begun` is what an interrupted start has saved.
    pub(super) async fn begin(
        &self,
        (stable, begun): (&mut S::Stable, Option<Stable>),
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
        let consent = Consent::new((stable, directory), saved, phase)?;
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
        consent: &Consent<'_, S::Stable>,
        member: &Member,
        progress: &mut Progress,
    ) -> Result<Place, StartError> {
        let addresses = [&self.join[..], &self.bootstrap_with].concat();
        let may_found = self.join.is_empty() || !self.bootstrap_with.is_empty();
        let hello = Hello::without_cluster(member, self.versions);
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
                progress.print_if_unlogged();
            }
            sleep(Duration::from_millis(
                PAUSE.0 + random() % (PAUSE.1 - PAUSE.0),
            ))
            .await;
        }
    }

    /// Makes one attempt to found a cluster. `found` contains no member of one.
    async fn try_to_found(
        &self,
        found: &Survey,
        consent: &Consent<'_, S::Stable>,
        member: &Member,
        progress: &mut Progress,
    ) -> Result<Option<Place>, StartError> {
        let hello = Hello::without_cluster(member, self.versions);
        let Some(mut present) = self.take_attendance(found, &hello, progress).await else {
            return Ok(None);
        };
        present.ballots.push(consent.consider(Proposal::Read)?);
        let accepted = latest(&present.ballots).filter(|it| is_valid(it));
        if progress.seen_cluster.is_some() && progress.seen_cluster != accepted.map(|it| it.cluster)
        {
            report_waiting(found, progress);
            return Ok(None);
        }
        let needed = (found.size / 2).saturating_sub(present.followers);
        if !self.is_time_to_found(&present, needed, progress) {
            return Ok(None);
        }
        let takes_seat = self.preferences().takes_seat;
        let has_seats = takes_seat
            && found.size > 1
            && present.acceptors.len() == present.voters.len() + present.followers;
        let drafted = draft(member, found, &present.acceptors).filter(|_| has_seats);
        let Some(charter) = accepted.cloned().or(drafted) else {
            let collecting = consent.collect(&self.transport, &hello, present.voters, needed);
            return Ok(collecting.await.then(|| Place {
                // `Identity::is_founder` relies on this.
                cluster: member.incarnation,
                id: self.id.unwrap_or(FOUNDER),
                contacts: Vec::new(),
                seats: Seats::new(),
                charter: None,
            }));
        };
        // A node without a seat only answers the others, and joins once they have a leader.
        let Some(id) = own_seat(&charter, member, found).filter(|_| takes_seat) else {
            return Ok(None);
        };
        // Do not interrupt another proposer, unless it seems to be lost.
        let is_recent = |at: Instant| at.elapsed() < ELECTION_TICKS * self.tick;
        if consent.approached_at().is_some_and(is_recent) || 2 * present.ballots.len() <= found.size
        {
            return Ok(None);
        }
        let ask_all = |proposal| self.ask_acceptors((found, &present), consent, &hello, proposal);
        let among = (found.size, &present.ballots[..]);
        let is_chosen = propose((member.incarnation, &charter), among, ask_all).await?;
        Ok(is_chosen.then(|| Place {
            cluster: charter.cluster,
            id,
            contacts: Vec::new(),
            seats: charter.seats.clone(),
            charter: Some(charter),
        }))
    }

    /// Asks the new peers how they can take part. Returns `None` if this node must wait.
    async fn take_attendance(
        &self,
        found: &Survey,
        hello: &Hello,
        progress: &mut Progress,
    ) -> Option<Attendance> {
        // A node of version 1 founds a cluster without asking for consent, if it is the one that the
        // others join. So it counts as agreeing only if this node is the one that they join.
        let is_designated = self.join.is_empty() || self.join.contains(&hello.member.address);
        let mut present = Attendance::default();
        for (address, peer) in &found.peers {
            let asking =
                |question| ask_if_supported(&self.transport, (address, peer), hello, question);
            match peer {
                Peer::New {
                    is_founding: Some(_),
                    ..
                } => match asking(&Question::Admission).await.ok()? {
                    Some(Reply::Preferences(its)) if !tokens_match(its.token, self.token) => {
                        progress.warn(address, format!("{address} has another cluster token"));
                        present.silent.push(address.clone());
                    }
                    Some(Reply::Preferences(its)) if its.takes_seat => {
                        present.voters.push(address.clone());
                        if let Some(Reply::Ballots(its)) = asking(&READ_CHARTER).await.ok()? {
                            present.acceptors.push(address.clone());
                            present.ballots.extend(its);
                        }
                    }
                    _ => present.voters.push(address.clone()),
                },
                Peer::New { .. } if is_designated => present.followers += 1,
                Peer::New { .. } if self.join.contains(address) => {
                    progress.cannot_join(address, "the node belongs to no cluster yet");
                    return None;
                }
                Peer::Unknown(why) => {
                    tracing::debug!("{address}: {why}");
                    present.silent.push(address.clone());
                }
                _ => present.silent.push(address.clone()),
            }
        }
        Some(present)
    }

    /// Whether `needed` peers are there, and the others have had their time. Reports long waits.
    fn is_time_to_found(
        &self,
        present: &Attendance,
        needed: usize,
        progress: &mut Progress,
    ) -> bool {
        let silent = present.silent.join(", ");
        if present.voters.len() < needed {
            progress.has_majority_since = None;
            let warning = format!(
                "waiting for {silent}: the cluster is created once a majority of its initial \
                 members has started"
            );
            progress.warn("", warning);
            return false;
        }
        let waited = progress.has_majority_since.get_or_insert_with(Instant::now);
        let (waited, grace) = (waited.elapsed(), GRACE_TICKS * self.tick);
        if waited >= 2 * grace {
            let warning = format!(
                "the nodes have not agreed to create a cluster; no answer from [{silent}]. Check \
                 that all nodes run, and have the same list of initial members. If a node is lost \
                 for good, and the cluster has never accepted a write, restart all others with \
                 empty directories"
            );
            progress.warn("", warning);
        }
        silent.is_empty() || waited >= grace
    }

    /// Sends a proposal to this node and then to the others. Returns no ballots if a peer has stopped
    /// or changed since the survey: it may know a charter that a node without its directory has forgotten.
    async fn ask_acceptors(
        &self,
        (found, present): (&Survey, &Attendance),
        consent: &Consent<'_, S::Stable>,
        hello: &Hello,
        proposal: Proposal,
    ) -> Result<Vec<Ballots>, StartError> {
        let own = consent.consider(proposal.clone())?;
        // The proposer's own record keeps it from using a ballot twice, and from founding alone.
        let has_agreed = match &proposal {
            Proposal::Read => true,
            Proposal::Prepare(ballot) => own.promised == *ballot,
            Proposal::Accept(ballot, _) => own.accepted.iter().any(|it| it.0 == *ballot),
        };
        if !has_agreed {
            return Ok(Vec::new());
        }
        let (mut answers, question) = (vec![own], Question::Charter(proposal));
        for address in &present.acceptors {
            let peer = (address.as_str(), &found.peers[address]);
            match ask_if_supported(&self.transport, peer, hello, &question).await {
                Ok(Some(Reply::Ballots(its))) => answers.extend(its),
                _ => return Ok(Vec::new()),
            }
        }
        Ok(answers)
    }

    /// Makes one attempt to enter `cluster`, whose member at the address `first` is running.
    async fn enter(
        &self,
        (first, cluster): (&str, u64),
        found: &Survey,
        consent: &Consent<'_, S::Stable>,
        member: &Member,
        progress: &mut Progress,
    ) -> Result<Option<Place>, StartError> {
        let findings = self.inquire(cluster, found, member).await;
        let verdict = findings.judge(self.intent(), self.token, &self.bootstrap_with);
        if let Verdict::StayOut(why) = verdict {
            let since = progress.unexpected_since.get_or_insert_with(Instant::now);
            if since.elapsed() >= GRACE_TICKS * self.tick {
                let why = format!("cannot join through {first}: {why}");
                return Err(StartError::new(StartErrorKind::NotAdmitted, why));
            }
            progress.cannot_join(first, why);
            return Ok(None);
        }
        progress.unexpected_since = None;
        if verdict == Verdict::Wait {
            if progress
                .waiting_since
                .get_or_insert_with(Instant::now)
                .elapsed()
                >= SILENCE
            {
                let why = "a member has not said which nodes it expects. It may be starting. If it \
                           runs an older version, tell this node to join it";
                progress.cannot_join(first, why);
            }
            return Ok(None);
        }
        if verdict == Verdict::Ask && !consent.is_joining() && findings.has_predecessor() {
            let why = format!(
                "the node at {first} already belongs to a cluster, which has a member at this \
                 node's address. If this node has lost its directory, it must join that cluster as \
                 a new member"
            );
            return Err(StartError::new(StartErrorKind::ClusterExists, why));
        }
        consent.set_joining()?;
        if let Verdict::TakeSeat(id) = verdict
            && self.id.is_none_or(|wanted| wanted == id)
        {
            return Ok(Some(seat_in(cluster, (id, member), findings)));
        }
        for address in findings.peers.keys().filter(|it| !findings.is_unaware(it)) {
            match self.join_through(address, member).await? {
                Ok(place) => {
                    let charter = findings.charter.clone();
                    return Ok(Some(Place { charter, ..place }));
                }
                Err(why) => progress.cannot_join(address, &why),
            }
        }
        Ok(None)
    }

    /// Collects what the members of `cluster` know about this node's address.
    async fn inquire(&self, cluster: u64, found: &Survey, member: &Member) -> Findings {
        let hello = Hello::without_cluster(member, self.versions);
        let mut findings = Findings {
            own: vec![member.address.clone()],
            incarnation: member.incarnation,
            ..Findings::default()
        };
        self.ask_members(cluster, found, &hello, &mut findings)
            .await;
        let Some(view) = findings.view() else {
            return findings;
        };
        // A member that this node does not list may know that a seat is taken. And the cluster may
        // expect this node under another name.
        let mut more = Vec::new();
        if !view.open_seats.is_empty() {
            more.extend(view.roster.values().cloned());
        }
        if !self.bootstrap_with.is_empty() {
            more.extend_from_slice(&view.awaited);
        }
        more.retain(|address| !found.peers.contains_key(address));
        more.truncate(MAX_UNLISTED);
        let found = survey(&self.transport, &more, &hello, |_| false).await;
        self.ask_members(cluster, &found, &hello, &mut findings)
            .await;
        findings
    }

    async fn ask_members(
        &self,
        wanted: u64,
        found: &Survey,
        hello: &Hello,
        findings: &mut Findings,
    ) {
        findings.own.extend_from_slice(&found.aliases);
        for (address, peer) in &found.peers {
            if !matches!(peer, Peer::Member { cluster, .. } if *cluster == wanted) {
                continue;
            }
            if matches!(
                peer,
                Peer::Member {
                    is_starting: true,
                    ..
                }
            ) {
                findings.is_incomplete = true;
                continue;
            }
            let asking =
                |question| ask_if_supported(&self.transport, (address, peer), hello, question);
            match asking(&READ_CHARTER).await {
                Ok(Some(Reply::Charter(Some(it)))) if it.cluster == wanted && is_valid(&it) => {
                    findings.charter = Some(it);
                }
                Ok(_) => {}
                Err(_) => {
                    findings.is_incomplete = true;
                    continue;
                }
            }
            let view = asking(&Question::Admission).await;
            let known = ask(&self.transport, address, hello, &Question::Addresses).await;
            match (view, &known) {
                (Ok(Some(Reply::View(Some(view)))), Ok(_)) => findings.views.push(view),
                // The oldest release does not list its peers, so only `join` leads into its clusters.
                (Ok(None), known) if known.is_ok() || !self.join.is_empty() => {
                    findings.has_older_member = true;
                }
                _ => findings.is_incomplete = true,
            }
            let peers = findings.peers.entry(address.clone()).or_default();
            if let Ok(Reply::Addresses(known)) = known {
                *peers = known;
            }
        }
    }

    /// Asks the member at `address` to add this node. The inner error is a reason to try again.
    async fn join_through(
        &self,
        address: &str,
        member: &Member,
    ) -> Result<Result<Place, String>, StartError> {
        let hello = Hello::without_cluster(member, self.versions);
        let request = Question::Join(JoinRequest {
            id: self.id,
            member: member.clone(),
        });
        Ok(
            match ask(&self.transport, address, &hello, &request).await {
                Ok(Reply::Join(JoinAnswer::Joined {
                    cluster,
                    id,
                    members,
                })) => Ok(Place {
                    cluster,
                    id,
                    contacts: members,
                    seats: Seats::new(),
                    charter: None,
                }),
                Ok(Reply::Join(JoinAnswer::Refused(why))) | Err(NoConnection::Refused(why)) => {
                    return Err(refused(address, &why));
                }
                Ok(Reply::Join(JoinAnswer::Later(why))) => Err(why),
                Ok(_) => Err("unexpected reply".to_owned()),
                Err(why) => Err(why.to_string()),
            },
        )
    }
}

/// The seat that `member` holds, or else one at its address that has no holder.
fn own_seat(charter: &Charter, member: &Member, found: &Survey) -> Option<NodeId> {
    let vacant = charter.seats.iter().find(|(id, address)| {
        !charter.holders.contains_key(id)
            && (**address == member.address || found.aliases.contains(address))
    });
    charter
        .seat_of(member.incarnation)
        .or(vacant.map(|(id, _)| *id))
}

/// The place of a node that takes the seat `id`.
fn seat_in(cluster: u64, (id, member): (NodeId, &Member), findings: Findings) -> Place {
    let mut contacts = Vec::new();
    if let Some(view) = findings.view() {
        contacts.extend(view.roster.clone());
        let is_held = |id: &NodeId| {
            findings
                .charter
                .iter()
                .any(|it| it.holders.contains_key(id))
        };
        contacts.retain(|(id, _)| !view.open_seats.contains(id) || is_held(id));
    }
    contacts.extend(findings.known().cloned());
    contacts.push((id, member.address.clone()));
    contacts.retain(|(id, address)| *id != 0 && is_address(address));
    // If no initial member has answered, the leader sends the first entries.
    let mut seats = findings.views.into_iter().map(|view| view.seats);
    let seats =
        seats.find(|seats| seats.contains_key(&id) && seats.values().all(|it| is_address(it)));
    Place {
        cluster,
        id,
        contacts,
        seats: seats.unwrap_or_default(),
        charter: findings.charter,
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
