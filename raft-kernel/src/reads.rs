//! Linearizable reads without log entries (dissertation, section 6.4).
//!
//! The leader records its commit index as the *read index*, and makes sure that it is still the
//! leader. A state machine that has applied the read index can then serve the read. To confirm its
//! leadership, the leader uses a round of heartbeats or a lease.
//!
//! Comments that say "trap N" refer to the table of known Raft bugs in `tests/claims/traps.rs`.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;

use crate::config::ReadMode;
use crate::error::{DropReason, Error};
use crate::message::{MessageBody, ReadId, ReadState};
use crate::raft::Raft;
use crate::state::Role;
use crate::storage::Storage;
use crate::{Index, NodeId};

/// The source of a read request.
#[derive(Debug)]
pub(crate) enum Origin {
    /// The caller, with the context of the request.
    Local(Bytes),
    /// Another node.
    Remote {
        /// The id of the node.
        from: NodeId,
        /// The id that the node assigned to the request.
        read: ReadId,
    },
}

/// A read that waits for a round of heartbeats.
#[derive(Debug)]
struct Waiting {
    read: ReadId,
    index: Index,
    origin: Origin,
}

/// The pending reads of a node.
#[derive(Debug)]
pub(crate) struct Reads {
    limit: usize,
    /// The last id that was assigned. Ids are never reused (trap 30), so a late response cannot be
    /// mistaken for the response to a newer request, even if both have the same context.
    last: u64,
    /// On a leader: reads that wait for heartbeat responses, oldest first.
    waiting: VecDeque<Waiting>,
    /// On a leader: reads that wait until an entry of the current term is committed.
    postponed: VecDeque<Origin>,
    /// On a leader: the latest read that each follower has confirmed with a heartbeat response.
    acknowledged: BTreeMap<NodeId, ReadId>,
    /// On a follower: reads that were forwarded to the leader.
    forwarded: BTreeMap<ReadId, Bytes>,
    lease: Lease,
}

/// The lease of a leader (dissertation, section 6.4.1).
///
/// After a follower hears from the leader, it votes for no other candidate until an election
/// timeout has passed. So once a majority has answered a round of heartbeats, no other leader can
/// be elected for one election timeout, counted from when the round was *sent*.
#[derive(Debug, Default)]
struct Lease {
    /// The lease clock, in ticks. It advances only on a leader.
    now: u64,
    /// Rounds of heartbeats that have not been answered by a majority yet, each with its send time.
    rounds: VecDeque<(ReadId, u64)>,
    /// The send time of the latest round that a majority has answered.
    start: Option<u64>,
    /// Whether the leader has told another node to start an election without waiting for a timeout.
    ended: bool,
}

// ANCHOR: lease
impl Lease {
    /// The maximum number of rounds that wait for responses.
    const MAX_ROUNDS: usize = 64;

    /// Returns `true` if no other leader can have been elected, provided that all clocks run at the
    /// same rate, and all nodes have the same `election_ticks`.
    fn holds(&self, election_ticks: u32) -> bool {
        // The ticks of two nodes are not synchronized, so one tick is needed as a margin.
        let held = |start: u64| self.now.saturating_sub(start) + 1 < u64::from(election_ticks);
        !self.ended && self.start.is_some_and(held)
    }
}
// ANCHOR_END: lease

impl Reads {
    /// `start` determines the first id. It should be different after each restart of a node.
    pub(crate) fn new(limit: usize, start: u64) -> Self {
        Reads {
            limit,
            // Start in the lower half of the range, so that at least half of all ids remain for new
            // reads.
            last: start >> 1,
            waiting: VecDeque::new(),
            postponed: VecDeque::new(),
            acknowledged: BTreeMap::new(),
            forwarded: BTreeMap::new(),
            lease: Lease::default(),
        }
    }

    /// Advances the clock of the lease.
    pub(crate) fn tick(&mut self) {
        self.lease.now = self.lease.now.saturating_add(1);
    }

    /// Starts a round of heartbeats with its own id, so that its responses can be recognized.
    pub(crate) fn begin_round(&mut self) -> ReadId {
        let round = self.next_id();
        if self.lease.rounds.len() >= Lease::MAX_ROUNDS {
            self.lease.rounds.pop_front();
        }
        self.lease.rounds.push_back((round, self.lease.now));
        round
    }

    /// Ends the lease for the rest of the term, because the leader has told another node to start
    /// an election. The `TimeoutNow` message may be delayed, so the election could start at any
    /// later time.
    pub(crate) fn end_lease(&mut self) {
        self.lease.ended = true;
    }

    /// Forgets all pending reads. After a change of the node's role or term, they can no longer be
    /// answered.
    pub(crate) fn reset(&mut self) {
        self.waiting.clear();
        self.postponed.clear();
        self.acknowledged.clear();
        self.forwarded.clear();
        self.lease = Lease {
            now: self.lease.now,
            ..Lease::default()
        };
    }

    fn next_id(&mut self) -> ReadId {
        self.last = self.last.wrapping_add(1);
        ReadId(self.last)
    }

    fn is_full(&self) -> bool {
        self.waiting.len() + self.postponed.len() >= self.limit
    }

    /// Returns the latest read that waits for heartbeat responses.
    pub(crate) fn newest(&self) -> Option<ReadId> {
        self.waiting.back().map(|waiting| waiting.read)
    }

    /// Returns the last id that was assigned.
    pub(crate) fn last_id(&self) -> ReadId {
        ReadId(self.last)
    }

    /// Handles the leader's response to a forwarded read.
    pub(crate) fn answered(&mut self, read: ReadId, index: Index) -> Option<ReadState> {
        self.forwarded
            .remove(&read)
            .map(|context| ReadState { index, context })
    }

    /// Records a read that is forwarded to the leader. If there are too many, the oldest one is
    /// forgotten, because its response was probably lost.
    // ANCHOR: forward
    fn forward(&mut self, context: Bytes) -> ReadId {
        while self.forwarded.len() >= self.limit.max(1) {
            self.forwarded.pop_first();
        }
        let read = self.next_id();
        self.forwarded.insert(read, context);
        read
    }
    // ANCHOR_END: forward
}

impl<S: Storage> Raft<S> {
    /// Requests a read index.
    pub(crate) fn read_index(&mut self, context: Bytes) -> Result<(), Error> {
        if self.role == Role::Leader {
            return self.handle_read_request(Origin::Local(context));
        }
        let leader = self
            .leader
            .ok_or(Error::RequestDropped(DropReason::NoLeader))?;
        // The ids would repeat after a restart, so a late response could confirm a new read. A
        // leader's ids may repeat, because it never leads the same term again.
        if self.has_default_seed {
            let why = "a follower cannot read with the default seed, 0; give Config::seed a \
                       random value at every start";
            return Err(Error::InvalidConfig(why.to_owned()));
        }
        let read = self.reads.forward(context);
        self.send(leader, MessageBody::ReadIndex { read });
        Ok(())
    }

    /// Handles a read request on the leader.
    // ANCHOR: handle_read_request
    pub(crate) fn handle_read_request(&mut self, origin: Origin) -> Result<(), Error> {
        if self.reads.is_full() {
            return Err(Error::RequestDropped(DropReason::TooManyReads));
        }
        if !self.committed_in_own_term()? {
            // The leader does not know yet which entries the previous leaders committed (trap 29).
            self.reads.postponed.push_back(origin);
            return Ok(());
        }
        let index = self.log.committed();
        let leads_for_certain = self.tracker.config.voters.is_singleton(self.id)
            || (self.read_mode == ReadMode::Lease
                && self.reads.lease.holds(self.election_timeout.base()));
        if leads_for_certain {
            self.answer_read(origin, index);
            return Ok(());
        }
        let read = self.reads.next_id();
        self.reads.waiting.push_back(Waiting {
            read,
            index,
            origin,
        });
        self.heartbeat_for_reads();
        Ok(())
    }
    // ANCHOR_END: handle_read_request

    /// Resumes the reads that were waiting for an entry of the current term to commit.
    // ANCHOR: release
    pub(crate) fn release_postponed_reads(&mut self) -> Result<(), Error> {
        if self.reads.postponed.is_empty() || !self.committed_in_own_term()? {
            return Ok(());
        }
        for origin in std::mem::take(&mut self.reads.postponed) {
            self.handle_read_request(origin)?;
        }
        Ok(())
    }
    // ANCHOR_END: release

    /// Handles a heartbeat response that carries the id `read`. The response confirms that read and
    /// all earlier reads.
    pub(crate) fn acknowledge_read(&mut self, from: NodeId, read: ReadId) {
        let newest = self.reads.acknowledged.entry(from).or_insert(read);
        *newest = (*newest).max(read);
        self.answer_confirmed_reads();
    }

    /// Answers all reads that a quorum has confirmed. This must also run after a configuration
    /// change, because a read may have been waiting only for nodes that the change has removed.
    // ANCHOR: confirmed
    pub(crate) fn answer_confirmed_reads(&mut self) {
        let acknowledged = &self.reads.acknowledged;
        let confirmed = self.tracker.config.voters.quorum_index(|id| {
            if id == self.id {
                u64::MAX
            } else {
                acknowledged.get(&id).map_or(0, |read| read.0)
            }
        });
        let lease = &mut self.reads.lease;
        while let Some((round, sent)) = lease.rounds.front()
            && round.0 <= confirmed
        {
            lease.start = Some(*sent);
            lease.rounds.pop_front();
        }
        while self
            .reads
            .waiting
            .front()
            .is_some_and(|waiting| waiting.read.0 <= confirmed)
        {
            if let Some(waiting) = self.reads.waiting.pop_front() {
                self.answer_read(waiting.origin, waiting.index);
            }
        }
    }
    // ANCHOR_END: confirmed

    fn answer_read(&mut self, origin: Origin, index: Index) {
        match origin {
            Origin::Local(context) => self.read_states.push(ReadState { index, context }),
            Origin::Remote { from, read } => {
                self.hurry_commit(from, index);
                self.send(from, MessageBody::ReadIndexResponse { read, index });
            }
        }
    }

    /// Forgets the leader, so that the node can vote for another candidate immediately.
    pub(crate) fn forget_leader(&mut self) {
        // With leases, the leader's reads are safe only if its followers do not vote for another
        // candidate, so a follower must not forget the leader.
        if self.role != Role::Follower || self.read_mode == ReadMode::Lease {
            return;
        }
        if let Some(leader) = self.leader.take() {
            self.events.emit(|| crate::Event::ForgotLeader { leader });
        }
    }
}
