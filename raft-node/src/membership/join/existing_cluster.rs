//! Enters a running cluster, if its members expect this node.

use raft_kernel::NodeId;
use tokio::time::Instant;

use super::{GRACE_TICKS, Joiner, Place, Progress, READ_CHARTER, SILENCE, refused};
use crate::membership::admission::{Findings, Seats, Verdict};
use crate::membership::charter::is_valid;
use crate::membership::compare::MAX_UNLISTED;
use crate::membership::founding::Consent;
use crate::replica::{Member, is_address};
use crate::start_error::{StartError, StartErrorKind};
use crate::store::StableStore;
use crate::transport::{
    Hello, JoinAnswer, JoinRequest, NoConnection, Peer, Question, Reply, Survey, Transport, ask,
    ask_probed, survey,
};

const LATECOMER: &str = "this node needs a majority to join, because it may have lost its \
    directory. Start the missing members. Or, if no member has ever run at this address, first \
    stop all other nodes that have no data, or together they could found an empty cluster. Then \
    start this node once with the list of initial members (`Builder::bootstrap_with`), and start \
    the others again when its `start` has returned. If a member has run at this address, these \
    steps can lose acknowledged writes";

impl<T: Transport> Joiner<T> {
    /// Makes one attempt to enter `cluster`, whose member at the address `first` is running.
    pub(super) async fn enter(
        &self,
        (first, cluster): (&str, u64),
        found: &Survey,
        consent: &Consent<'_, impl StableStore>,
        member: &Member,
        progress: &mut Progress,
    ) -> Result<Option<Place>, StartError> {
        let findings = self.inquire(cluster, found, member).await;
        let verdict = findings.judge(self.intent, self.token, &self.bootstrap_with);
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
                let why = "cannot join yet: one of the members has not said which nodes it expects. \
                    It may be starting. If it was admitted but has no entries (`Status::last` is \
                    0), stop it, and start it again when this node has started or a missing member \
                    is back";
                progress.warn(first, why.to_owned());
            }
            return Ok(None);
        }
        if verdict == Verdict::Ask && !consent.is_joining() && findings.has_predecessor() {
            let why = format!(
                "the node at {first} already belongs to a cluster, which has a member at this \
                 node's address. If this node has lost its directory, it must join that cluster as \
                 a new member: call `Builder::join` with {first}, instead of `bootstrap_with`"
            );
            return Err(StartError::new(StartErrorKind::ClusterExists, why));
        }
        consent.set_joining()?;
        if let Verdict::TakeSeat(id) = verdict
            && self.id.is_none_or(|wanted| wanted == id)
        {
            return Ok(Some(seat_in(cluster, (id, member), findings)));
        }
        let size = findings.view().map_or(0, |view| view.roster.len());
        if verdict == Verdict::AskForSeat && 2 * findings.views.len() <= size {
            progress.warn("seat", LATECOMER.to_owned());
        }
        for address in findings.peers.keys().filter(|it| !findings.is_unaware(it)) {
            match self.join_through(address, member).await? {
                Ok(place) => {
                    return Ok(Some(Place {
                        charter: findings.charter.clone(),
                        token: findings.token(),
                        ..place
                    }));
                }
                Err(why) => progress.cannot_join(address, &why),
            }
        }
        Ok(None)
    }

    /// Collects what the members of `cluster` know about this node's address.
    async fn inquire(&self, cluster: u64, found: &Survey, member: &Member) -> Findings {
        let hello = Hello::without_cluster(member, self.versions, self.connect_timeout);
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
        // A member that this node does not list may know that a seat is taken, or be the only one
        // with the token. And the cluster may expect this node under another name.
        let mut more = Vec::new();
        if !view.open_seats.is_empty() || !self.bootstrap_with.is_empty() {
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
            let asking = |question| ask_probed(&self.transport, (address, peer), hello, question);
            match asking(&READ_CHARTER).await {
                Ok(Reply::Charter(Some(it))) if it.cluster == wanted && is_valid(&it) => {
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
                (Ok(Reply::View(Some(view))), Ok(_)) => findings.views.push(view),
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
        let hello = Hello::without_cluster(member, self.versions, self.connect_timeout);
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
                    token: None,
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
    let token = findings.token();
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
        token,
    }
}
