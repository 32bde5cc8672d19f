//! Founds a cluster together with other new nodes.

use raft_kernel::NodeId;
use tokio::time::Instant;

use super::{GRACE_TICKS, Joiner, Place, Progress, READ_CHARTER, report_waiting};
use crate::core::ELECTION_TICKS;
use crate::membership::admission::{FOUNDER, Seats, tokens_match};
use crate::membership::charter::{draft, is_valid, latest, propose};
use crate::membership::founding::Consent;
use crate::replica::Member;
use crate::start_error::StartError;
use crate::store::StableStore;
use crate::store::charter::{Ballots, Charter};
use crate::transport::{
    Hello, Peer, Proposal, Question, Reply, Survey, Transport, ask_probed, survey,
};

/// The peers with which a new node could found a cluster.
#[derive(Default)]
struct Attendance {
    /// The peers that can consent to a founder.
    voters: Vec<String>,
    /// Those of them that can also choose a charter.
    acceptors: Vec<String>,
    /// The ballots of the acceptors that list this node.
    ballots: Vec<Ballots>,
    /// The peers that are not running, or are meant for another cluster.
    silent: Vec<String>,
    /// The token of one of the voters.
    token: Option<u32>,
}

impl<T: Transport> Joiner<T> {
    /// Makes one attempt to found a cluster. `found` contains no member of one.
    pub(super) async fn try_to_found(
        &self,
        found: &Survey,
        consent: &Consent<'_, impl StableStore>,
        member: &Member,
        progress: &mut Progress,
    ) -> Result<Option<Place>, StartError> {
        let hello = Hello::without_cluster(member, self.versions, self.connect_timeout);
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
        let needed = found.size / 2;
        if !self.is_time_to_found(&present, needed, progress)
            || self.is_called(accepted, &hello, progress).await
        {
            return Ok(None);
        }
        let takes_seat = self.takes_seat;
        let has_seats =
            takes_seat && found.size > 1 && present.acceptors.len() == present.voters.len();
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
                token: present.token,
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
            token: present.token,
        }))
    }

    /// Whether a running member that the list omits expects another member at this node's address.
    async fn is_called(
        &self,
        own: Option<&Charter>,
        hello: &Hello,
        progress: &mut Progress,
    ) -> bool {
        // A node without a list has already looked for callers.
        if self.bootstrap_with.is_empty() {
            return false;
        }
        let callers = survey(&self.transport, &self.claims.addresses(), hello, |_| false).await;
        let is_foreign = |peer: &Peer| matches!(peer, Peer::Member { cluster, .. } if own.is_none_or(|it| it.cluster != *cluster));
        let Some((address, _)) = callers.peers.iter().find(|(_, peer)| is_foreign(peer)) else {
            return false;
        };
        let warning = format!(
            "not creating a cluster, because the node at {address} expects a member of its own \
             cluster at this address. If this node has lost its data, recover the cluster from that \
             node or from a backup. To start afresh, stop that node"
        );
        progress.warn(address, warning);
        true
    }

    /// Asks the new peers how they can take part. Returns `None` if this node must wait.
    async fn take_attendance(
        &self,
        found: &Survey,
        hello: &Hello,
        progress: &mut Progress,
    ) -> Option<Attendance> {
        let mut present = Attendance::default();
        for (address, peer) in &found.peers {
            let asking = |question| ask_probed(&self.transport, (address, peer), hello, question);
            match peer {
                Peer::New { .. } => match asking(&Question::Admission).await.ok()? {
                    Reply::Preferences(its) if !tokens_match(its.token, self.token) => {
                        progress.warn(address, format!("{address} has another cluster token"));
                        present.silent.push(address.clone());
                    }
                    Reply::Preferences(its) => {
                        present.token = present.token.or(its.token);
                        present.voters.push(address.clone());
                        if its.takes_seat
                            && let Reply::Ballots(its) = asking(&READ_CHARTER).await.ok()?
                        {
                            present.acceptors.push(address.clone());
                            present.ballots.extend(its);
                        }
                    }
                    _ => return None,
                },
                Peer::Unknown(why) => {
                    tracing::debug!("{address}: {why}");
                    present.silent.push(address.clone());
                }
                Peer::Member { .. } => present.silent.push(address.clone()),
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
                 members has started, and answers at the listed addresses"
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
        consent: &Consent<'_, impl StableStore>,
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
            match ask_probed(&self.transport, peer, hello, &question).await {
                Ok(Reply::Ballots(its)) => answers.extend(its),
                _ => return Ok(Vec::new()),
            }
        }
        Ok(answers)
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
