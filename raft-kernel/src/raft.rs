//! The state of a node, and how ticks and messages change it (paper, figure 2).
//!
//! This module contains what all roles have in common: timers, the handling of newer and older
//! terms, and the dispatch of messages by role. It performs no I/O. [`ready`](crate::ready)
//! collects the work for the caller.
//!
//! Comments that say "trap N" refer to the table of known Raft bugs in `tests/claims/traps.rs`.

use crate::check::is_response;
use crate::conf_change;
use crate::config::{AppendMessages, CommitMessages, Config, ReadMode, StorageWrites};
use crate::election::{Campaign, ElectionTimeout, VoteRequest};
use crate::error::{DropReason, Error};
use crate::event::{Event, EventSink};
use crate::log::RaftLog;
use crate::message::{AppendOutcome, Message, MessageBody, ReadState, VoteOutcome};
use crate::progress::Progress;
use crate::reads::Reads;
use crate::replication::Due;
use crate::stalemate::Stalemate;
use crate::stall::StallClock;
use crate::state::{HardState, Role, SoftState};
use crate::storage::Storage;
use crate::tracker::Tracker;
use crate::{Index, NodeId, Term};

/// The state of a node (paper, figure 2, "State").
#[allow(clippy::struct_excessive_bools)] // Each is one switch of `Config`.
pub(crate) struct Raft<S> {
    pub(crate) id: NodeId,
    pub(crate) term: Term,
    pub(crate) vote: Option<NodeId>,
    pub(crate) role: Role,
    pub(crate) leader: Option<NodeId>,
    pub(crate) log: RaftLog<S>,
    pub(crate) tracker: Tracker,

    /// Messages that can be sent immediately.
    pub(crate) messages: Vec<Message>,
    /// Messages that must not be sent before the node's state is durable, because the recipient
    /// relies on that state (for example, on a vote). The list includes messages from the node to
    /// itself.
    pub(crate) messages_after_append: Vec<Message>,
    /// Reads that have become safe to serve.
    pub(crate) read_states: Vec<ReadState>,

    /// Ticks since the election timeout was last restarted. On a leader, ticks since the last
    /// quorum check or the start of a leadership transfer.
    pub(crate) election_elapsed: u32,
    heartbeat_elapsed: u32,
    pub(crate) election_timeout: ElectionTimeout,
    pub(crate) stalemate: Stalemate,

    /// The target of the current leadership transfer.
    pub(crate) transferee: Option<NodeId>,
    /// The leader refuses new configuration changes until it has applied this index.
    pub(crate) pending_conf_index: Index,
    /// The size of the payloads that count towards `max_uncommitted_bytes`: those that this leader
    /// has appended but not applied yet.
    pub(crate) uncommitted_bytes: u64,
    /// The messages that are postponed until the next `Ready`. With `AppendMessages::PerProposal`,
    /// only a piggybacked commit index is postponed.
    pub(crate) due: Due,
    pub(crate) reads: Reads,
    pub(crate) stall: StallClock,
    pub(crate) events: EventSink,

    heartbeat_ticks: u32,
    pub(crate) append_messages: AppendMessages,
    pub(crate) commit_messages: CommitMessages,
    pub(crate) max_message_bytes: u64,
    pub(crate) max_uncommitted_bytes: u64,
    pub(crate) storage_writes: StorageWrites,
    pub(crate) read_mode: ReadMode,
    pub(crate) check_quorum: bool,
    pub(crate) pre_vote: bool,
    pub(crate) forward_proposals: bool,
    pub(crate) has_default_seed: bool,
    pub(crate) validate_conf_changes: bool,
    pub(crate) step_down_on_removal: bool,
}

impl<S: Storage> Raft<S> {
    /// Creates a node from `initial`, the state recovered from `storage`.
    pub(crate) fn new(
        config: &Config,
        storage: S,
        initial: &crate::InitialState,
        events: EventSink,
    ) -> Result<Self, Error> {
        let log = RaftLog::new(storage, config.max_applying_bytes)?;
        let mut election_timeout =
            ElectionTimeout::new(config.election_ticks, config.seed, config.id);
        let reads = Reads::new(config.max_pending_reads, election_timeout.random_number());
        let write_timeout = config.write_timeout.ticks(config.election_ticks);
        let mut raft = Raft {
            id: config.id,
            term: initial.hard_state.term,
            vote: initial.hard_state.vote,
            role: Role::Follower,
            leader: None,
            log,
            tracker: Tracker::new(config.inflight),
            messages: Vec::new(),
            messages_after_append: Vec::new(),
            read_states: Vec::new(),
            election_elapsed: 0,
            heartbeat_elapsed: 0,
            election_timeout,
            stalemate: Stalemate::default(),
            transferee: None,
            pending_conf_index: 0,
            uncommitted_bytes: 0,
            due: Due::default(),
            reads,
            stall: StallClock::new(write_timeout, config.election_ticks),
            events,
            heartbeat_ticks: config.heartbeat_ticks,
            append_messages: config.append_messages,
            commit_messages: config.commit_messages,
            max_message_bytes: config.max_message_bytes,
            max_uncommitted_bytes: config.max_uncommitted_bytes,
            storage_writes: config.storage_writes,
            read_mode: config.reads,
            check_quorum: config.check_quorum,
            pre_vote: config.pre_vote,
            forward_proposals: config.forward_proposals,
            has_default_seed: config.seed == 0,
            validate_conf_changes: config.validate_conf_changes,
            step_down_on_removal: config.step_down_on_removal,
        };
        raft.restart(config.applied, initial)?;
        Ok(raft)
    }

    /// Restores the node's persistent state from storage (paper, figure 2).
    fn restart(&mut self, applied: Index, initial: &crate::InitialState) -> Result<(), Error> {
        let last_index = self.log.last_index();
        let restored =
            conf_change::restore(&initial.conf_state, self.tracker.inflight_limit, last_index)?;
        self.switch_to(restored)?;
        // Entries are persisted before the hard state, so a crash in between can leave an entry
        // whose term is later than the stored term. The entry's term already had a leader, so this
        // node must not become a candidate in that term. Term 1 is an exception: the founders of a
        // cluster write its first entries without a leader.
        let last_term = self.log.last_id()?.term;
        if last_term > self.term.max(1) {
            (self.term, self.vote) = (last_term, None);
        }
        if self.term > crate::MAX_TERM {
            return Err(Error::Invariant("the stored term is out of range"));
        }
        // A state machine that did not survive the restart starts from the snapshot. All entries up
        // to the snapshot's index then count as applied, including configuration changes, even if
        // those entries are still in the log.
        let applied = match applied {
            0 => self.log.snapshot()?.map_or(0, |snapshot| snapshot.index),
            survived => survived,
        };
        self.check_start(applied, initial.conf_index)?;
        let committed = initial.hard_state.commit;
        if committed > last_index {
            // This proves that entries were lost only if the storage orders its writes. The engine
            // cannot know that, so the caller decides whether the node may run.
            self.events.emit(|| Event::CommitBeyondLog {
                committed,
                last_index,
            });
        }
        // The node does not wait for the commit index to become durable, so the state machine may
        // have applied entries beyond the stored one (trap 10).
        self.log.commit_to(committed.min(last_index))?;
        self.log.commit_to(applied)?;
        self.log.applied_to(applied, 0)?;
        self.replay_conf_changes(initial.conf_index, applied)?;
        self.become_follower(self.term, None);
        Ok(())
    }

    /// Returns an error if the configuration, the log and the state machine are inconsistent.
    fn check_start(&self, applied: Index, conf_index: Index) -> Result<(), Error> {
        let (first_index, last_index) = (self.log.first_index()?, self.log.last_index());
        let why = if conf_index.saturating_add(1) < first_index {
            format!(
                "the configuration in storage belongs to entry {conf_index}, but the log starts \
                 with entry {first_index}, so the changes in between are lost: return the \
                 configuration and the index of the snapshot as the initial state"
            )
        } else if applied < conf_index {
            format!(
                "the state machine has applied entry {applied}, but the configuration in storage \
                 belongs to entry {conf_index}, so the changes in between would be applied twice: \
                 start from a snapshot (applied = 0), or return the configuration of the snapshot \
                 as the initial state"
            )
        } else if applied > last_index {
            format!(
                "the state machine has applied entry {applied}, but the log ends with entry \
                 {last_index}: the storage has lost the end of its log, or belongs to another \
                 node; replace the node"
            )
        } else {
            return Ok(());
        };
        Err(Error::InvalidConfig(why))
    }

    pub(crate) fn hard_state(&self) -> HardState {
        HardState {
            term: self.term,
            vote: self.vote,
            commit: self.log.committed(),
        }
    }

    pub(crate) fn soft_state(&self) -> SoftState {
        SoftState {
            leader: self.leader,
            role: self.role,
        }
    }

    /// Resets the state of the current role. In a new term, also resets the vote.
    pub(crate) fn reset(&mut self, term: Term) {
        self.watch_elections(term);
        if self.term != term {
            self.term = term;
            self.vote = None;
        }
        self.leader = None;
        self.election_elapsed = 0;
        self.heartbeat_elapsed = 0;
        self.election_timeout.draw();
        self.abort_transfer();
        self.tracker.reset_votes();
        self.pending_conf_index = 0;
        self.uncommitted_bytes = 0;
        self.due = Due::default();
        self.reads.reset();
        let last_index = self.log.last_index();
        let limit = self.tracker.inflight_limit;
        for (id, peer) in self.tracker.progress.iter_mut() {
            *peer = Progress::new(last_index + 1, limit, peer.is_learner);
            if id == self.id {
                peer.match_index = last_index;
            }
        }
    }

    /// Sends a message with the node's current term.
    #[inline]
    pub(crate) fn send(&mut self, to: NodeId, body: MessageBody) {
        // Forwarded proposals and read requests have no term.
        let term = match body {
            MessageBody::Propose { .. } | MessageBody::ReadIndex { .. } => 0,
            _ => self.term,
        };
        self.send_at_term(to, term, body);
    }

    /// Sends a message with the given term, which differs from the node's own term in pre-votes.
    #[inline]
    // ANCHOR: send_at_term
    pub(crate) fn send_at_term(&mut self, to: NodeId, term: Term, body: MessageBody) {
        // These responses, including refusals, report state that the node must still have after a
        // crash. Sending a response before that state is durable could break election safety or
        // lose entries (trap 5).
        let list = match body {
            MessageBody::RequestVoteResponse(_)
            | MessageBody::RequestPreVoteResponse(_)
            | MessageBody::AppendEntriesResponse(_) => &mut self.messages_after_append,
            _ => &mut self.messages,
        };
        let from = self.id;
        list.push(Message {
            from,
            to,
            term,
            body,
        });
    }
    // ANCHOR_END: send_at_term

    // ANCHOR: tick
    /// Advances the node's clock by one tick.
    pub(crate) fn tick(&mut self) -> Result<(), Error> {
        self.election_elapsed = self.election_elapsed.saturating_add(1);
        self.watch_storage();
        if self.role == Role::Leader {
            self.tick_as_leader()
        } else if self.promotable() && self.election_elapsed >= self.election_timeout.drawn() {
            self.election_elapsed = 0;
            self.start_election(Campaign::Election)?;
            if self.role == Role::Follower {
                // The node may not campaign, but it must give up on its leader all the same.
                // Otherwise, the restarted timer would make it ignore other candidates again. A
                // whole election timeout has passed, so no lease depends on this node any more.
                self.leader = None;
            }
            Ok(())
        } else {
            Ok(())
        }
    }

    fn tick_as_leader(&mut self) -> Result<(), Error> {
        self.heartbeat_elapsed += 1;
        self.reads.tick();
        if self.election_elapsed >= self.election_timeout.base() {
            self.election_elapsed = 0;
            if self.check_quorum {
                self.step_down_without_quorum();
            }
            // If a leadership transfer is still pending, it has timed out, so accept proposals
            // again. The transfer may also have blocked the proposal to leave a joint
            // configuration, so retry that proposal (trap 23).
            self.abort_transfer();
            self.leave_joint_automatically()?;
        }
        if self.role == Role::Leader && self.heartbeat_elapsed >= self.heartbeat_ticks {
            self.heartbeat_elapsed = 0;
            self.broadcast_heartbeat();
        }
        Ok(())
    }
    // ANCHOR_END: tick

    fn step_down_without_quorum(&mut self) {
        if let Some(own) = self.tracker.progress.get_mut(self.id) {
            own.recently_active = true;
        }
        if !self.tracker.quorum_active() {
            self.events.emit(|| Event::LostQuorum);
            self.become_follower(self.term, None);
        }
        for (id, peer) in self.tracker.progress.iter_mut() {
            peer.recently_active = id == self.id;
        }
    }

    /// Processes a message. Messages from other nodes have passed [`check`](crate::check).
    #[inline]
    pub(crate) fn step(&mut self, message: Message) -> Result<(), Error> {
        if message.term > self.term && !self.handle_newer_term(&message) {
            return Ok(());
        }
        // A response that refuses a vote reports the voter's last committed entry, which is useful
        // even if the election is over or the term is stale.
        if let MessageBody::RequestVoteResponse(VoteOutcome::Refused { committed })
        | MessageBody::RequestPreVoteResponse(VoteOutcome::Refused { committed }) = message.body
        {
            self.learn_commit(message.from, committed)?;
        }
        if message.term < self.term && message.term != 0 {
            return self.handle_older_term(&message);
        }
        if let Some(request) = VoteRequest::of(&message.body) {
            return self.handle_vote_request(&message, request);
        }
        match self.role {
            Role::Leader => self.step_as_leader(message),
            Role::Candidate | Role::PreCandidate => self.step_as_candidate(message),
            Role::Follower => self.step_as_follower(message),
        }
    }

    // ANCHOR: newer_term
    /// "If RPC request or response contains term T > currentTerm: set currentTerm = T, convert to
    /// follower" (paper, figure 2).
    ///
    /// Returns `false` if the message must be ignored.
    #[cold]
    fn handle_newer_term(&mut self, message: &Message) -> bool {
        use MessageBody as Body;
        match message.body {
            Body::RequestVote {
                transfer: false, ..
            }
            | Body::RequestPreVote { .. }
                if self.in_lease() =>
            {
                let candidate = message.from;
                self.events.emit(|| Event::IgnoredCandidate { candidate });
                return false;
            }
            // A pre-vote request, and a response that grants it, carry a term that has not started
            // yet. Neither message changes the current term.
            Body::RequestPreVote { .. } | Body::RequestPreVoteResponse(VoteOutcome::Granted) => {}
            // Only the leader of a term sends these messages.
            Body::AppendEntries { .. } | Body::Heartbeat { .. } | Body::InstallSnapshot { .. } => {
                self.become_follower(message.term, Some(message.from));
            }
            // Ignore a late response to a request that this node sent before it heard from its
            // leader. If the node adopted the newer term, it could vote for another candidate
            // immediately, and break the leader's lease.
            _ if self.supports_lease() && is_response(&message.body) => return false,
            _ => self.become_follower(message.term, None),
        }
        true
    }
    // ANCHOR_END: newer_term

    /// Handles a message from an older term. Such a message is ignored, but some senders need a
    /// response, because they would otherwise never learn about the newer term.
    #[cold]
    // ANCHOR: older_term
    fn handle_older_term(&mut self, message: &Message) -> Result<(), Error> {
        // This node requests votes only from the voters in its configuration, which may be out of
        // date. If the sender is not among those voters, a response is this node's only way to tell
        // it about the newer term.
        let is_voter = self.tracker.config.voters.contains(message.from);
        match message.body {
            // Usually, an old leader steps down when the next candidate requests its vote. That
            // does not work if voters still hear from the old leader and ignore candidates, or if
            // this node cannot start an election. Then only this response makes the old leader step
            // down (trap 28).
            MessageBody::AppendEntries { .. } | MessageBody::Heartbeat { .. }
                if self.check_quorum || self.pre_vote || !self.promotable() || !is_voter =>
            {
                self.send(
                    message.from,
                    MessageBody::AppendEntriesResponse(AppendOutcome::Accepted { match_index: 0 }),
                );
            }
            // Usually, a candidate learns about a newer term when another candidate requests its
            // vote. But this node will never send such a request if it cannot start an election, or
            // if the sender is not one of its voters. Without a refusal, the sender could then
            // remain in the older term forever, even if its log is more up to date. If there is a
            // leader, do not respond: the sender may have been removed from the cluster.
            MessageBody::RequestVote { .. }
                if self.leader.is_none() && (!is_voter || !self.promotable()) =>
            {
                self.refuse_vote(message.from, false)?;
            }
            // Without a response, a pre-candidate with the most up-to-date log but an outdated term
            // could never win a pre-vote (trap 27).
            MessageBody::RequestPreVote { .. } => {
                self.refuse_vote(message.from, true)?;
            }
            _ => {}
        }
        Ok(())
    }
    // ANCHOR_END: older_term

    #[cold]
    fn step_as_candidate(&mut self, message: Message) -> Result<(), Error> {
        use MessageBody as Body;
        match message.body {
            Body::AppendEntries { .. } | Body::Heartbeat { .. } | Body::InstallSnapshot { .. } => {
                // Another candidate has won the election.
                self.become_follower(message.term, Some(message.from));
                self.step_as_follower(message)
            }
            Body::RequestVoteResponse(outcome) if self.role == Role::Candidate => {
                self.count_vote(message.from, outcome)
            }
            Body::RequestPreVoteResponse(outcome) if self.role == Role::PreCandidate => {
                self.count_vote(message.from, outcome)
            }
            Body::Propose { payloads } => Err(Error::ProposalDropped {
                reason: DropReason::NoLeader,
                payloads,
            }),
            _ => Ok(()),
        }
    }

    #[inline]
    fn step_as_follower(&mut self, message: Message) -> Result<(), Error> {
        use MessageBody as Body;
        let from = message.from;
        match message.body {
            Body::AppendEntries {
                prev_index,
                prev_term,
                commit,
                entries,
            } => {
                self.hear_from_leader(from);
                let prev = crate::entry::EntryId {
                    index: prev_index,
                    term: prev_term,
                };
                self.handle_append(from, prev, commit, entries)
            }
            Body::Heartbeat { commit, read } => {
                self.hear_from_leader(from);
                self.log.commit_to(commit)?;
                self.send(from, Body::HeartbeatResponse { read });
                Ok(())
            }
            Body::InstallSnapshot { snapshot } => {
                self.hear_from_leader(from);
                self.handle_snapshot(from, *snapshot)
            }
            Body::TimeoutNow => self.start_election(Campaign::Transfer),
            Body::Propose { payloads } => self.propose(payloads).map(|_| ()),
            Body::TransferLeader { transferee } => self.transfer_leader(transferee),
            Body::ReadIndexResponse { read, index } => {
                self.read_states.extend(self.reads.answered(read, index));
                Ok(())
            }
            Body::ReadIndex { read } => match self.leader {
                // Forward the request unchanged, so that the leader responds directly to the
                // original sender. If the sender has since become the leader, drop the request: the
                // sender discarded its pending reads when its role changed.
                Some(leader) if leader != from => {
                    self.messages.push(Message {
                        from,
                        to: leader,
                        term: 0,
                        body: Body::ReadIndex { read },
                    });
                    Ok(())
                }
                _ => Ok(()),
            },
            _ => Ok(()),
        }
    }

    fn hear_from_leader(&mut self, leader: NodeId) {
        self.election_elapsed = 0;
        self.leader = Some(leader);
    }

    #[inline]
    fn step_as_leader(&mut self, message: Message) -> Result<(), Error> {
        use MessageBody as Body;
        let from = message.from;
        match message.body {
            Body::Propose { payloads } => {
                self.propose(payloads)?;
                self.hurry_commit(from, self.log.last_index());
                Ok(())
            }
            Body::ReadIndex { read } => {
                self.handle_read_request(crate::reads::Origin::Remote { from, read })
            }
            Body::AppendEntriesResponse(outcome) => self.handle_append_response(from, outcome),
            Body::HeartbeatResponse { read } => self.handle_heartbeat_response(from, read),
            Body::TransferLeader { transferee } => self.transfer_leader(transferee),
            _ => Ok(()),
        }
    }

    /// Returns the id of the member at position `place`, or `None` if that member is this node.
    pub(crate) fn peer_at(&self, place: usize) -> Option<NodeId> {
        let id = self.tracker.progress.id_at(place)?;
        (id != self.id).then_some(id)
    }
}
