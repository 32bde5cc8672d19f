//! Leader election.
//!
//! A follower that has not heard from a leader for a randomized time starts an election, and
//! becomes the leader if a majority votes for it (paper, section 5.2). Voters refuse a candidate
//! whose log is less up-to-date than their own (section 5.4.1).
//!
//! The dissertation adds the pre-vote, in which a node checks that it could win before it starts a
//! new term (section 9.6), and elections that the leader requests in order to transfer its
//! leadership (section 3.10).
//!
//! Comments that say "trap N" refer to the table of known Raft bugs in `tests/claims/traps.rs`.

use crate::config::{ReadMode, StorageWrites};
use crate::entry::EntryId;
use crate::error::Error;
use crate::event::{CampaignRefusal, Event};
use crate::message::{Message, MessageBody, VoteOutcome};
use crate::quorum::VoteResult;
use crate::raft::Raft;
use crate::state::Role;
use crate::storage::Storage;
use crate::{NodeId, Term};

/// The randomized election timeout. `Raft::reset` draws a new one whenever the node becomes a
/// follower, a candidate or a leader.
///
/// Randomized timeouts make split votes rare (paper, section 5.2). The caller seeds the random
/// number generator, so every run can be repeated.
#[derive(Clone, Debug)]
pub(crate) struct ElectionTimeout {
    base: u32,
    drawn: u32,
    random: SplitMix64,
}

// ANCHOR: timeout
impl ElectionTimeout {
    pub(crate) fn new(base: u32, seed: u64, id: NodeId) -> Self {
        // Nodes with the same seed must still draw different timeouts.
        let random = SplitMix64(seed ^ id.wrapping_mul(0x9e37_79b9_7f4a_7c15));
        let mut timeout = ElectionTimeout {
            base,
            drawn: base,
            random,
        };
        timeout.draw();
        timeout
    }

    // ANCHOR: draw
    /// Draws a new timeout: at least `base` ticks, and less than twice as many.
    pub(crate) fn draw(&mut self) {
        self.drawn = self.base + self.random.below(self.base);
    }
    // ANCHOR_END: draw
    // ANCHOR_END: timeout

    /// Switches to another sequence of timeouts, which differs for each `id`.
    pub(crate) fn reseed(&mut self, id: NodeId) {
        self.random = SplitMix64(self.random.next() ^ id);
    }

    pub(crate) fn base(&self) -> u32 {
        self.base
    }

    pub(crate) fn drawn(&self) -> u32 {
        self.drawn
    }

    pub(crate) fn set(&mut self, ticks: u32) {
        self.drawn = ticks;
    }

    /// Returns a random number, which depends on the seed.
    pub(crate) fn random_number(&mut self) -> u64 {
        self.random.next()
    }
}

/// The `SplitMix64` random number generator (Steele, Lea and Flood, 2014).
///
/// A generator from a library might produce different numbers after an update, and recorded runs
/// could then no longer be replayed.
#[derive(Clone, Debug)]
struct SplitMix64(u64);

impl SplitMix64 {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// Returns a random number less than `bound`, which must not be 0. The result has a slight
    /// bias, which does not matter for elections.
    fn below(&mut self, bound: u32) -> u32 {
        let product = (self.next() >> 32) * u64::from(bound);
        u32::try_from(product >> 32).unwrap_or(0)
    }
}

/// The kind of an election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Campaign {
    /// A pre-vote, which checks whether the node could win. It does not start a new term.
    PreVote,
    /// A regular election.
    Election,
    /// An election that the leader requested in order to transfer its leadership.
    Transfer,
}

impl<S: Storage> Raft<S> {
    /// Starts an election because the caller requested it, not because of a timeout.
    pub(crate) fn campaign(&mut self) -> Result<(), Error> {
        // As a candidate, the node would vote for itself. This would break the leader's lease,
        // which relies on followers not voting for anyone but the leader.
        if self.supports_lease() {
            let why = CampaignRefusal::HearsFromLeader;
            self.events.emit(|| Event::CampaignRefused(why));
            return Ok(());
        }
        self.start_election(Campaign::Election)
    }

    /// Starts an election unless there is a reason not to. If pre-vote is enabled, a regular
    /// election begins with a pre-vote round.
    pub(crate) fn start_election(&mut self, campaign: Campaign) -> Result<(), Error> {
        if let Some(why) = self.campaign_refusal()? {
            self.events.emit(|| Event::CampaignRefused(why));
            return Ok(());
        }
        self.request_votes(match campaign {
            Campaign::Election if self.pre_vote => Campaign::PreVote,
            // A transfer needs no pre-vote: the leader knows that this node's log is up to date.
            campaign => campaign,
        })
    }

    // ANCHOR: refusal
    fn campaign_refusal(&mut self) -> Result<Option<CampaignRefusal>, Error> {
        Ok(if self.role == Role::Leader {
            Some(CampaignRefusal::AlreadyLeader)
        } else if !self.promotable() {
            Some(CampaignRefusal::NotPromotable)
        } else if !self.stall.allows_campaign() {
            Some(CampaignRefusal::StorageSilent)
        } else if self.term >= crate::MAX_TERM || self.log.last_index() >= crate::MAX_INDEX {
            // A new leader appends an entry, so the log must not have reached the highest index.
            Some(CampaignRefusal::NoMoreTerms)
        } else if self.log.has_unapplied_conf_change()? {
            // The unapplied change may remove this node from the voters, or add other voters.
            Some(CampaignRefusal::UnappliedConfChange)
        } else {
            None
        })
    }
    // ANCHOR_END: refusal

    /// Returns `true` if the node could become the leader: it is a voter and has no pending
    /// snapshot. Such a snapshot could contain a newer configuration.
    pub(crate) fn promotable(&self) -> bool {
        let is_voter = self
            .tracker
            .progress
            .get(self.id)
            .is_some_and(|own| !own.is_learner);
        is_voter && !self.log.unstable.has_snapshot()
    }

    // ANCHOR: campaign
    fn request_votes(&mut self, campaign: Campaign) -> Result<(), Error> {
        let term = if campaign == Campaign::PreVote {
            self.become_pre_candidate();
            self.term + 1
        } else {
            self.become_candidate();
            self.term
        };
        // ANCHOR_END: campaign
        // ANCHOR: campaign_last
        // With asynchronous writes, the requests are sent before the term, the vote and the latest
        // entries are persisted. A crash could lose those entries, yet votes that were granted
        // because of them could still arrive after the restart. So the requests must describe only
        // the part of the log that is already stored.
        let last = match self.storage_writes {
            StorageWrites::Synchronous => self.log.last_id()?,
            StorageWrites::Asynchronous => self.log.stored_last_id()?,
        };
        // ANCHOR_END: campaign_last
        // ANCHOR: ask
        let committed = self.log.committed_id()?;
        for to in self.tracker.config.voters.ids().iter() {
            let pre_vote = campaign == Campaign::PreVote;
            let body = match (to == self.id, pre_vote) {
                // A candidate votes for itself. No vote counts until it is durable, so the
                // candidate sends itself a response, which is delivered after the write.
                (true, _) => vote_response(pre_vote, VoteOutcome::Granted),
                (false, true) => MessageBody::RequestPreVote {
                    last_index: last.index,
                    last_term: last.term,
                    committed,
                },
                (false, false) => MessageBody::RequestVote {
                    last_index: last.index,
                    last_term: last.term,
                    committed,
                    transfer: campaign == Campaign::Transfer,
                },
            };
            self.send_at_term(to, term, body);
        }
        Ok(())
    }
    // ANCHOR_END: ask

    /// Becomes a follower in `term`. `leader` is `None` if the leader is not known yet.
    pub(crate) fn become_follower(&mut self, term: Term, leader: Option<NodeId>) {
        self.reset(term);
        self.role = Role::Follower;
        self.leader = leader;
        self.announce_role();
    }

    /// Becomes a pre-candidate. This changes neither the term nor the vote, so nothing has to be
    /// persisted.
    fn become_pre_candidate(&mut self) {
        self.role = Role::PreCandidate;
        self.tracker.reset_votes();
        // The node assumes that the leader has failed, so it forgets the leader. Otherwise, it
        // would keep ignoring the pre-vote requests of other nodes (trap 27).
        self.leader = None;
        self.announce_role();
    }

    // ANCHOR: become_candidate
    fn become_candidate(&mut self) {
        self.reset(self.term + 1);
        self.role = Role::Candidate;
        self.vote = Some(self.id);
        self.announce_role();
    }

    // ANCHOR_END: become_candidate

    fn announce_role(&mut self) {
        let (role, term) = (self.role, self.term);
        self.events.emit(|| Event::BecameRole { role, term });
    }

    pub(crate) fn become_leader(&mut self) {
        let last_index = self.log.last_index();
        self.reset(self.term);
        self.role = Role::Leader;
        self.leader = Some(self.id);
        if let Some(own) = self.tracker.progress.get_mut(self.id) {
            own.become_replicate();
            own.recently_active = true;
        }
        // The uncommitted entries may contain a configuration change from an earlier leader. No
        // other change may be proposed until all these entries have been applied.
        self.pending_conf_index = last_index;
        self.announce_role();
        // Committing an entry of the new term also commits all entries before it (paper, sections
        // 5.4.2 and 8). The entry is empty, so it does not count towards the limit on uncommitted
        // bytes.
        self.append_as_leader([crate::entry::Payload::Empty]);
    }

    /// Responds to a request for a vote or a pre-vote (paper, figure 2, `RequestVote`).
    ///
    /// A learner is not a voter, but it grants votes too. This is deliberate: the node may have
    /// been promoted to a voter without knowing it yet (trap 20). Candidates count only the votes
    /// of voters.
    #[cold]
    // ANCHOR: answer_vote
    pub(crate) fn handle_vote_request(
        &mut self,
        message: &Message,
        VoteRequest {
            last,
            committed,
            pre_vote,
        }: VoteRequest,
    ) -> Result<(), Error> {
        let candidate = message.from;
        let free = match self.vote {
            Some(id) => id == candidate,
            // Do not vote if this term already has a known leader.
            None => self.leader.is_none(),
        };
        // A pre-vote is not a promise, so the node may grant a pre-vote for a later term even if it
        // has already voted in the current term.
        let may_vote = free || (pre_vote && message.term > self.term);
        let granted = may_vote && self.log.is_up_to_date(last)?;
        let term = message.term;
        self.events.emit(|| Event::Voted {
            candidate,
            term,
            pre_vote,
            granted,
        });
        if granted && !pre_vote {
            self.election_elapsed = 0;
            self.vote = Some(candidate);
        }
        if granted {
            // A response that grants a pre-vote carries the requested term, not this node's own
            // term.
            let response = vote_response(pre_vote, VoteOutcome::Granted);
            self.send_at_term(candidate, term, response);
            return Ok(());
        }
        self.refuse_vote(candidate, pre_vote)?;
        self.learn_commit(candidate, committed)
    }
    // ANCHOR_END: answer_vote

    /// Refuses a vote. The response tells the candidate this node's term and its last committed
    /// entry.
    pub(crate) fn refuse_vote(&mut self, candidate: NodeId, pre_vote: bool) -> Result<(), Error> {
        self.stalemate.is_contested |= !pre_vote;
        let committed = self.log.committed_id()?;
        let outcome = VoteOutcome::Refused { committed };
        self.send(candidate, vote_response(pre_vote, outcome));
        Ok(())
    }

    /// Advances the commit index to `committed`, the last entry that `from` knows to be committed.
    /// The candidate and the voter exchange this information when a vote is refused. The
    /// information is valid in any term, because a committed entry stays committed.
    ///
    /// Without a leader, a node has no other way to learn which entries are committed. An election
    /// may depend on that knowledge. Suppose that node 2 is removed from a cluster of two, and only
    /// node 2 knows that the removal is committed. Node 2 no longer campaigns. Node 1 still uses
    /// the old configuration, so it needs node 2's vote. If node 2 has the longer log, it refuses
    /// that vote. Without this exchange of commit indexes, no node could ever win an election.
    // ANCHOR: learn_commit
    pub(crate) fn learn_commit(&mut self, from: NodeId, committed: EntryId) -> Result<(), Error> {
        let EntryId { index, .. } = committed;
        if self.role == Role::Leader
            || index <= self.log.committed()
            || !self.log.contains(committed)?
        {
            return Ok(());
        }
        self.log.commit_to(index)?;
        self.events.emit(|| Event::LearnedCommit { from, index });
        if self.role != Role::Follower && self.log.has_unapplied_conf_change()? {
            // The node has requested votes from an outdated set of voters, so it abandons the
            // election.
            self.become_follower(self.term, None);
        }
        Ok(())
    }
    // ANCHOR_END: learn_commit

    /// Counts a vote, and changes the node's role if the election is decided.
    // ANCHOR: count_vote
    pub(crate) fn count_vote(&mut self, from: NodeId, outcome: VoteOutcome) -> Result<(), Error> {
        let granted = outcome == VoteOutcome::Granted;
        self.tracker.record_vote(from, granted);
        let (granted, refused) = self.tracker.votes();
        self.events
            .emit(|| Event::CountedVotes { granted, refused });
        match self.tracker.vote_result() {
            VoteResult::Won if self.role == Role::PreCandidate => {
                self.request_votes(Campaign::Election)
            }
            // The node's own vote is not durable yet. If the node became the leader now and
            // crashed, it would not remember this term. It could become the leader of the same term
            // again, and append different entries.
            VoteResult::Won if !self.tracker.has_voted(self.id) => Ok(()),
            VoteResult::Won => {
                self.become_leader();
                self.broadcast_append()
            }
            VoteResult::Lost => {
                self.become_follower(self.term, None);
                Ok(())
            }
            VoteResult::Pending => Ok(()),
        }
    }
    // ANCHOR_END: count_vote

    /// Returns `true` if the node must ignore candidates, because it has heard from a leader within
    /// the last election timeout (dissertation, section 4.2.3). Without `check_quorum`, this is
    /// always `false`.
    // ANCHOR: in_lease
    pub(crate) fn in_lease(&self) -> bool {
        self.check_quorum
            && self.leader.is_some()
            && self.election_elapsed < self.election_timeout.base()
    }
    // ANCHOR_END: in_lease

    /// Returns `true` if a leader may be serving reads under a lease. While the lease lasts, this
    /// node must not vote for another candidate.
    pub(crate) fn supports_lease(&self) -> bool {
        self.read_mode == ReadMode::Lease && self.role != Role::Leader && self.in_lease()
    }
}

/// The content of a request for a vote or a pre-vote.
pub(crate) struct VoteRequest {
    /// The last entry of the candidate's log.
    last: EntryId,
    /// The last entry that the candidate knows to be committed.
    committed: EntryId,
    pre_vote: bool,
}

impl VoteRequest {
    /// Returns the vote or pre-vote request in `body`, or `None` for any other kind of message.
    pub(crate) fn of(body: &MessageBody) -> Option<Self> {
        let (index, term, committed, pre_vote) = match *body {
            MessageBody::RequestVote {
                last_index,
                last_term,
                committed,
                ..
            } => (last_index, last_term, committed, false),
            MessageBody::RequestPreVote {
                last_index,
                last_term,
                committed,
            } => (last_index, last_term, committed, true),
            _ => return None,
        };
        Some(VoteRequest {
            last: EntryId { index, term },
            committed,
            pre_vote,
        })
    }
}

/// Creates the response to a vote or a pre-vote.
fn vote_response(pre_vote: bool, outcome: VoteOutcome) -> MessageBody {
    if pre_vote {
        MessageBody::RequestPreVoteResponse(outcome)
    } else {
        MessageBody::RequestVoteResponse(outcome)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_election_timeout_is_at_least_its_minimum_and_less_than_twice_that() {
        let mut timeout = ElectionTimeout::new(10, 7, 1);
        let mut seen = [false; 10];
        for _ in 0..1000 {
            timeout.draw();
            assert!(
                (10..20).contains(&timeout.drawn()),
                "drew {}",
                timeout.drawn()
            );
            seen[timeout.drawn() as usize - 10] = true;
        }
        assert_eq!(seen, [true; 10], "every timeout must occur");
    }

    #[test]
    fn the_same_seed_draws_the_same_timeouts_and_nodes_draw_different_ones() {
        let draws = |seed, id| {
            let mut timeout = ElectionTimeout::new(1000, seed, id);
            (0..8)
                .map(|_| {
                    timeout.draw();
                    timeout.drawn()
                })
                .collect::<Vec<_>>()
        };
        assert_eq!(draws(1, 1), draws(1, 1));
        assert_ne!(draws(1, 1), draws(1, 2));
        assert_ne!(draws(1, 1), draws(2, 1));
    }
}
