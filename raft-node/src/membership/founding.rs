//! What a node without a cluster has agreed to.
//!
//! Normally, that is a [charter](super::charter). If one of the new nodes takes no seat, for
//! example because it has a fixed id, they instead consent to one node, which founds the cluster as
//! its only voter. A node never agrees to both at once.
//!
//! The rule: a node founds a cluster alone only with the consent of a majority of the initial members,
//! collected within one attempt. A node gives its consent to one founder at a time, and stores it
//! before it answers. It takes the consent back only after it has seen that founder between two
//! attempts and without a cluster. Any two majorities share a node, so only one attempt succeeds.
//!
//! Attempts that collide are repeated after a random pause, like Raft's elections.

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};

use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::charter::respond;
use crate::disk::RealDirectory;
use crate::replica::Member;
use crate::start_error::{StartError, failed, unusable};
use crate::store::charter::{Ballots, CHOSEN, Charter};
use crate::store::{Identity, Stable, StableStore};
use crate::transport::{
    FoundingRequest, Hello, Peer, Phase, Proposal, Question, Reply, Survey, Transport,
    ask_for_consent,
};

/// The vote of a node that has accepted a charter. It keeps the node from consenting to a founder.
const FOR_CHARTER: u64 = u64::MAX;

/// The durable state of a node that belongs to no cluster yet. Such a node has no use for
/// [`Stable::vote`], so that field holds the [`fingerprint`] of the founder that has its consent.
pub(crate) struct Consent<'a, S> {
    state: Mutex<State<'a, S>>,
    phase: &'a watch::Sender<Phase>,
}

struct State<'a, S> {
    store: &'a mut S,
    saved: Stable,
    directory: RealDirectory,
    ballots: Ballots,
    /// When another node last changed the ballots.
    approached_at: Option<Instant>,
    /// How often consent was given since the process started.
    grants: u64,
    /// The nodes that answered the last survey.
    seen: Vec<Member>,
}

impl<S: StableStore> State<'_, S> {
    fn save(&mut self, stable: Stable) -> Result<(), StartError> {
        self.store.save(&stable).map_err(failed)?;
        self.saved = stable;
        Ok(())
    }

    fn set_ballots(&mut self, ballots: Ballots) -> Result<(), StartError> {
        if ballots.accepted.is_some() && self.saved.vote != Some(FOR_CHARTER) {
            self.set_vote(Some(FOR_CHARTER))?;
        }
        if ballots != self.ballots {
            ballots.save(&self.directory).map_err(unusable)?;
            self.ballots = ballots;
        }
        Ok(())
    }

    fn set_vote(&mut self, vote: Option<u64>) -> Result<(), StartError> {
        self.save(Stable { vote, ..self.saved })
    }
}

/// Combines a checksum of the address with the lower half of the incarnation.
fn fingerprint(member: &Member) -> u64 {
    let address = u64::from(crc32fast::hash(member.address.as_bytes()));
    (address << 32) | (member.incarnation & u64::from(u32::MAX))
}

/// Whether `member` is the founder with the fingerprint `vote`. Either half is enough, because the
/// founder may have moved, or may have lost its directory.
fn is_founder(vote: u64, member: &Member) -> bool {
    let difference = vote ^ fingerprint(member);
    difference >> 32 == 0 || difference << 32 == 0
}

impl<'a, S: StableStore> Consent<'a, S> {
    /// Writes `saved`, whose cluster is 0, to the store.
    pub(crate) fn new(
        (store, directory): (&'a mut S, RealDirectory),
        saved: Stable,
        phase: &'a watch::Sender<Phase>,
    ) -> Result<Self, StartError> {
        store.save(&saved).map_err(failed)?;
        let state = Mutex::new(State {
            store,
            saved,
            ballots: Ballots::load(&directory).map_err(unusable)?,
            directory,
            approached_at: None,
            grants: 0,
            seen: Vec::new(),
        });
        Ok(Consent { state, phase })
    }

    fn state(&self) -> MutexGuard<'_, State<'a, S>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Answers other new nodes. A node with `listed` initial members agrees only to one of
    /// them. Returns only if the store fails.
    pub(crate) async fn answer(
        &self,
        mut requests: mpsc::Receiver<FoundingRequest>,
        listed: &[String],
    ) -> StartError {
        while let Some((founder, question, answer)) = requests.recv().await {
            let is_listed =
                listed.contains(&founder.address) || self.state().seen.contains(&founder);
            let is_stranger = !listed.is_empty() && !is_listed;
            let reply = match question {
                Question::Consent if is_stranger => Ok(Reply::Consent(false)),
                Question::Consent => self.grant(&founder).map(Reply::Consent),
                Question::Charter(_) if is_stranger => Ok(Reply::Ballots(None)),
                Question::Charter(proposal) => self.consider_from_peer(proposal),
                _ => continue,
            };
            match reply {
                Ok(reply) => _ = answer.send(reply),
                Err(error) => return error,
            }
        }
        std::future::pending().await
    }

    fn grant(&self, founder: &Member) -> Result<bool, StartError> {
        let mut state = self.state();
        let is_free = state
            .saved
            .vote
            .is_none_or(|vote| is_founder(vote, founder));
        if !is_free || *self.phase.borrow() != Phase::New {
            return Ok(false);
        }
        if state.saved.vote != Some(fingerprint(founder)) {
            state.set_vote(Some(fingerprint(founder)))?;
        }
        state.grants += 1;
        Ok(true)
    }

    /// Handles a proposal, and returns the ballots once they are durable.
    pub(crate) fn consider(&self, proposal: Proposal) -> Result<Ballots, StartError> {
        let mut state = self.state();
        let is_free = state.saved.vote.is_none_or(|vote| vote == FOR_CHARTER);
        if is_free && *self.phase.borrow() == Phase::New {
            let ballots = respond(state.ballots.clone(), proposal);
            state.set_ballots(ballots)?;
        }
        Ok(state.ballots.clone())
    }

    fn consider_from_peer(&self, proposal: Proposal) -> Result<Reply, StartError> {
        let before = self.state().ballots.clone();
        let ballots = self.consider(proposal)?;
        if ballots != before {
            self.state().approached_at = Some(Instant::now());
        }
        Ok(Reply::Ballots(Some(ballots)))
    }

    /// When this node last agreed to a proposal of another one.
    pub(crate) fn approached_at(&self) -> Option<Instant> {
        self.state().approached_at
    }

    /// Stores the charter that was chosen.
    pub(crate) fn learn(&self, charter: Charter) -> Result<(), StartError> {
        let mut state = self.state();
        let (promised, accepted) = (state.ballots.promised, Some((CHOSEN, charter)));
        state.set_ballots(Ballots { promised, accepted })
    }

    /// Whether another node, or a charter, has this node's consent.
    pub(crate) fn is_given(&self) -> bool {
        self.state().saved.vote.is_some()
    }

    /// Runs a survey, and takes the consent back if the survey shows that it was not used.
    pub(crate) async fn review(
        &self,
        survey: impl Future<Output = Survey>,
    ) -> Result<Survey, StartError> {
        let grants = self.state().grants;
        let survey = survey.await;
        let mut state = self.state();
        state.seen = survey
            .peers
            .values()
            .filter_map(Peer::member)
            .cloned()
            .collect();
        let has_given_up = |vote| {
            survey.peers.values().any(|peer| {
                matches!(peer, Peer::New { member, is_founding: false } if is_founder(vote, member))
            })
        };
        // Consent that was given during the survey may belong to a later attempt.
        if state.grants == grants && state.saved.vote.is_some_and(has_given_up) {
            state.set_vote(None)?;
        }
        Ok(survey)
    }

    /// Asks the nodes at `addresses` for their consent, and returns whether `needed` of them have
    /// agreed. If so, this node must found the cluster, and it refuses all other founders.
    pub(crate) async fn collect<T: Transport>(
        &self,
        transport: &T,
        own: &Hello,
        addresses: Vec<String>,
        needed: usize,
    ) -> bool {
        if self.is_given() {
            return false;
        }
        self.phase.send_replace(Phase::Founding);
        let mut asking = JoinSet::new();
        for address in addresses {
            let (transport, own) = (transport.clone(), own.clone());
            asking.spawn(async move { ask_for_consent(&transport, &address, &own).await });
        }
        let mut agreed = BTreeSet::new();
        while agreed.len() < needed {
            let Some(answer) = asking.join_next().await else {
                self.phase.send_replace(Phase::New);
                return false;
            };
            agreed.extend(answer.ok().flatten());
        }
        true
    }

    /// Whether this node may have asked to join a cluster, in this run or an earlier one.
    pub(crate) fn is_joining(&self) -> bool {
        self.state().saved.identity.node == 0
    }

    /// Records that this node asks to join a cluster.
    pub(crate) fn set_joining(&self) -> Result<(), StartError> {
        let mut state = self.state();
        let mut saved = state.saved;
        if std::mem::take(&mut saved.identity.node) == 0 {
            return Ok(());
        }
        state.save(saved)
    }

    /// Saves the identity of the new member.
    pub(crate) fn finish(&self, identity: Identity) -> Result<Stable, StartError> {
        let stable = Stable {
            identity,
            term: 0,
            vote: None,
        };
        self.state().save(stable)?;
        Ok(stable)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::membership::charter::draft;
    use crate::store::StableFile;
    use crate::testing::{Fate, SimulatedDirectory};

    fn member(address: &str, incarnation: u64) -> Member {
        Member {
            address: address.to_owned(),
            incarnation,
        }
    }

    fn temporary() -> tempfile::TempDir {
        tempfile::tempdir().expect("a temporary directory")
    }

    fn real(files: &tempfile::TempDir) -> RealDirectory {
        RealDirectory::existing(files.path())
    }

    const NEW: Stable = Stable {
        identity: Identity {
            cluster: 0,
            node: 1,
            incarnation: 9,
        },
        term: 0,
        vote: None,
    };

    fn seen(member: &Member, is_founding: bool) -> Survey {
        let peer = Peer::New {
            member: member.clone(),
            is_founding,
        };
        Survey {
            peers: [(member.address.clone(), peer)].into(),
            size: 3,
            aliases: Vec::new(),
        }
    }

    #[test]
    fn consent_survives_a_power_failure() {
        let files = temporary();
        let (directory, phase) = (SimulatedDirectory::new(), watch::Sender::new(Phase::New));
        let mut store = StableFile::open(directory.clone()).expect("no file is needed");
        let consent =
            Consent::new((&mut store, real(&files)), NEW, &phase).expect("the disk works");
        assert_eq!(consent.grant(&member("a:1", 1)), Ok(true));

        let mut store = StableFile::open(directory.after_crash(Fate::Lost)).expect("no damage");
        let saved = store.load().expect("no damage").expect("the file exists");
        let consent =
            Consent::new((&mut store, real(&files)), saved, &phase).expect("the disk works");
        assert_eq!(consent.grant(&member("b:1", 2)), Ok(false));
        assert_eq!(consent.grant(&member("a:1", 3)), Ok(true), "wiped");
        assert_eq!(consent.grant(&member("c:1", 3)), Ok(true), "moved");
    }

    #[test]
    fn a_node_agrees_to_a_charter_or_to_a_lone_founder_but_not_to_both() {
        let (a, b) = (member("a:1", 1), member("b:1", 2));
        let charter = draft(&a, &seen(&b, false), &[]).expect("the addresses are valid");
        for is_charter_first in [true, false] {
            let (files, phase) = (temporary(), watch::Sender::new(Phase::New));
            let mut store = StableFile::open(SimulatedDirectory::new()).expect("no file is needed");
            let consent =
                Consent::new((&mut store, real(&files)), NEW, &phase).expect("the disk works");
            assert!(consent.consider(Proposal::Prepare((1, 1))).is_ok());
            if !is_charter_first {
                assert_eq!(consent.grant(&b), Ok(true));
            }
            let ballots = consent.consider(Proposal::Accept((1, 1), charter.clone()));
            assert_eq!(
                ballots.map(|it| it.accepted.is_some()),
                Ok(is_charter_first)
            );
            assert_eq!(consent.grant(&b), Ok(!is_charter_first));
        }
    }

    #[tokio::test]
    async fn consent_is_taken_back_only_if_it_can_no_longer_be_used() {
        let files = temporary();
        let phase = watch::Sender::new(Phase::New);
        let mut store = StableFile::open(SimulatedDirectory::new()).expect("no file is needed");
        let consent =
            Consent::new((&mut store, real(&files)), NEW, &phase).expect("the disk works");
        let (a, b) = (member("a:1", 1), member("b:1", 2));
        assert_eq!(consent.grant(&a), Ok(true));
        for survey in [seen(&a, true), seen(&b, false)] {
            assert!(consent.review(async { survey }).await.is_ok());
            assert!(consent.is_given());
        }
        let overtaken = async {
            assert_eq!(consent.grant(&a), Ok(true));
            seen(&a, false)
        };
        assert!(consent.review(overtaken).await.is_ok() && consent.is_given());
        assert!(consent.review(async { seen(&a, false) }).await.is_ok());
        assert_eq!(consent.grant(&b), Ok(true));
    }
}
