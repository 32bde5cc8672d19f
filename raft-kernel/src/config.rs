//! The settings of a node.

use crate::error::Error;
use crate::progress::InflightLimit;
use crate::{Index, NodeId};

/// The highest value of `election_ticks`. Randomized timeouts are up to twice as long, and must not
/// overflow.
const MAX_ELECTION_TICKS: u32 = 1_000_000;

/// The settings of a node. Create them with [`Config::new`] and change individual fields.
///
/// All durations are in ticks; the caller decides how long a tick is. Unless stated otherwise,
/// sizes are in bytes and include a small overhead per entry, as in
/// [`Entry::size`](crate::Entry::size).
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(clippy::struct_excessive_bools)] // Each bool is a named switch for one feature.
pub struct Config {
    /// The id of this node. Must not be 0.
    ///
    /// It belongs to one storage and one process, so store it with the data, lock the directory,
    /// and never start a copy. A removed node may return with its id and its storage. But a node
    /// whose storage was lost or rolled back, for example from a backup, must stay off, and be
    /// removed from the cluster. It may return only as an empty node with a new id.
    ///
    /// **A new id is one that the cluster has never used**, not even for a node that was removed
    /// long ago. A member that missed the removal would count the newcomer's vote as that of the
    /// old node. So do not derive an id from an address or a host name.
    pub id: NodeId,
    /// The seed for randomized election timeouts and for the ids of read requests.
    ///
    /// The same seed and the same inputs produce the same outputs. Outside tests, give each node a
    /// random seed. A seed is combined with the node's id, but with some shared seeds, including the
    /// default 0, nodes draw the same timeouts a few draws apart. If they also tick in step, they
    /// can split the vote about 30 times in a row, before they notice and reseed themselves.
    ///
    /// A node that calls [`read_index`](crate::RawNode::read_index) must use a new seed for every
    /// start. Otherwise, the late response to a read from before the restart can confirm a new
    /// read, which is then stale. With the default seed, only a leader accepts reads.
    pub seed: u64,
    /// The minimum election timeout in ticks. The actual timeout is randomized between this value
    /// and twice this value (paper, section 5.2).
    ///
    /// Must be greater than `heartbeat_ticks`, and at most 1,000,000.
    ///
    /// Give every node the same timeout. Make it about ten heartbeat intervals, and at least ten
    /// times a slow round trip, including the time that a message waits behind others, and the
    /// turn and the `fsync` at each end. With a timeout that is too short, no leader lasts.
    pub election_ticks: u32,
    /// The interval in ticks at which a leader sends heartbeats.
    pub heartbeat_ticks: u32,
    /// The index of the last entry that the state machine has applied, if the state machine
    /// survived the restart. The node then continues with the next entry.
    ///
    /// 0 means that you have restored the state machine from the snapshot in storage, if there is
    /// one. The engine does not hand out that snapshot, and continues with the entry after it.
    /// Return the snapshot's configuration and index in the [`InitialState`](crate::InitialState).
    ///
    /// A state machine that survives restarts must store its index atomically with its state. If
    /// that index is below the stored snapshot's, **even if it is 0**, restore the snapshot first.
    /// Any value other than 0 must also be at least
    /// [`InitialState::conf_index`](crate::InitialState::conf_index).
    pub applied: Index,
    /// Whether the caller writes to storage synchronously.
    pub storage_writes: StorageWrites,
    /// How long a leader waits for its storage to acknowledge a write. After this time, the leader
    /// steps down, so that a node with working storage can take over. A leader that is the only
    /// voter does not step down.
    ///
    /// Each acknowledgement restarts the timeout, so slow storage is fine as long as it completes
    /// at least one write per timeout. Choose a value that is longer than the longest pause of a
    /// healthy disk, or healthy leaders step down too. With asynchronous writes, choose `Never`
    /// only if you stop the node yourself when a write takes too long.
    ///
    /// Unresponsive storage also keeps a node from starting an election, because the node's own
    /// vote would be stored too late. This rule applies once storage has been unresponsive for
    /// `write_timeout` or `election_ticks`, whichever is shorter. With `Never`, unresponsive
    /// storage neither makes a leader step down nor prevents an election.
    pub write_timeout: WriteTimeout,
    /// When a leader sends new entries to its followers.
    pub append_messages: AppendMessages,
    /// When a leader sends a new commit index to its followers.
    pub commit_messages: CommitMessages,
    /// The maximum size of the entries in one message. A message can always contain one entry,
    /// whatever its size. The default is 1 MiB.
    ///
    /// If your transport has a size limit, keep both this value and every proposal well below it,
    /// to leave room for your encoding. Refuse a larger command before you propose it. An entry
    /// that cannot be sent blocks all later ones, and the leader is not replaced, because its
    /// heartbeats still arrive. This setting does not limit the size of a
    /// [`Snapshot`](crate::Snapshot).
    ///
    /// Nor does it limit an [`AppendWork`](crate::AppendWork), which can hold the entries of many
    /// messages. If your storage limits the size of a write, keep proposals below that too, and
    /// split the work into separate writes, under the conditions that its documentation gives.
    pub max_message_bytes: u64,
    /// The maximum total size of the entries that have been handed to the state machine but not yet
    /// acknowledged. The last entry handed out may take the total over this limit, so an entry of
    /// any size can be applied.
    pub max_applying_bytes: u64,
    /// The maximum total size of the payloads that a leader has appended but not applied yet. The
    /// leader drops proposals that would exceed this limit, with
    /// [`DropReason::TooMuchUncommitted`](crate::DropReason::TooMuchUncommitted). If no other
    /// proposal is pending, the leader accepts a proposal of any size.
    ///
    /// The count starts afresh in each term, so repeated elections can leave more than this in the
    /// log.
    pub max_uncommitted_bytes: u64,
    /// The maximum amount of unacknowledged data that is sent to each follower.
    pub inflight: InflightLimit,
    /// Enables two rules: a leader steps down if it has not heard from a majority for an election
    /// timeout, and a voter ignores candidates if it has heard from a leader recently
    /// (dissertation, sections 6.2 and 4.2.3).
    ///
    /// Leave this on. Otherwise, a leader that can send but not receive commits nothing, and its
    /// heartbeats keep the others from electing a new one.
    pub check_quorum: bool,
    /// Whether a node checks that it could win an election before it starts a new term
    /// (dissertation, section 9.6).
    ///
    /// Leave this on. Otherwise, a node that was cut off deposes the leader whenever it returns.
    pub pre_vote: bool,
    /// How a leader makes sure that reads are linearizable.
    pub reads: ReadMode,
    /// The maximum number of pending reads. A leader drops further reads with
    /// [`DropReason::TooManyReads`](crate::DropReason::TooManyReads). A follower instead discards
    /// its oldest pending read to make room.
    ///
    /// Keep this above 0, and have no more reads than this waiting for an answer on a node.
    /// Otherwise, a busy follower may discard every read before its answer arrives.
    pub max_pending_reads: usize,
    /// Whether a follower forwards proposals to its leader. By default, it drops them.
    ///
    /// A duplicate of a [forwarded proposal](crate::MessageBody::Propose) can commit twice. So
    /// leave this off, unless the transport never repeats a message, not even after a reconnect.
    /// You may also turn it on if the state machine skips repeated commands and you propose
    /// configuration changes only on the leader. A repeated change cannot be skipped, because the
    /// engine may replay it at a restart.
    pub forward_proposals: bool,
    /// Whether a leader refuses configuration changes that come too early: before the previous
    /// change has been applied, or before a joint configuration has been left. If this is `true`,
    /// the leader also refuses a request to leave a joint configuration when there is none. An
    /// empty entry takes the place of a refused change.
    ///
    /// An invalid change that does reach the log has no effect:
    /// [`apply_conf_change`](crate::RawNode::apply_conf_change) returns an error.
    ///
    /// Leave this on. It also enables a repair at the start of a node, for entries that were stored
    /// without their hard state. If it is `false`, the caller must write the entries and the hard
    /// state atomically, and a leader may propose a change only after it has applied all earlier
    /// changes and all entries of earlier terms. Otherwise, committed entries can be lost.
    pub validate_conf_changes: bool,
    /// Whether a leader steps down as soon as it applies a change that removes it or makes it a
    /// learner.
    ///
    /// Leave this on. Otherwise, a removed leader drops all proposals, and its heartbeats keep the
    /// others from electing a new one.
    pub step_down_on_removal: bool,
}

/// How the caller writes to storage.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum StorageWrites {
    /// The caller persists and applies each [`Ready`](crate::Ready), and then calls
    /// [`advance`](crate::RawNode::advance) before it requests the next `Ready`. The same `Ready`
    /// can ask you both to persist an entry and to apply it, so persist first.
    #[default]
    Synchronous,
    /// The caller can request further `Ready`s while it is still writing and applying. Committed
    /// entries are handed out only after their write was acknowledged.
    ///
    /// The caller sends [`Ready::messages`](crate::Ready::messages) at once. Instead of `advance`,
    /// it calls [`appended`](crate::RawNode::appended) and [`applied`](crate::RawNode::applied).
    ///
    /// **Writes.** Put every [`AppendWork`](crate::AppendWork) into one queue, unless it
    /// `is_empty`. Even one without data must wait its turn, because its messages may depend on an
    /// earlier write. Send its `messages` and call `appended` only when it and all earlier writes
    /// are stored, and synced if they have `must_sync`. Make those calls in order. To save syncs,
    /// you may merge several writes into one, and store that as `AppendWork` describes. It has
    /// their last snapshot, the entries that remain after it, and their last hard state. Let the
    /// same thread store your own snapshots and compact the log, between two writes.
    ///
    /// **Applying.** Put every [`ApplyWork`](crate::ApplyWork) into a second queue, and call
    /// `applied` for each in order, after its configuration changes have taken effect. When a
    /// received snapshot is durable, call `appended` and put it into that queue, both *before you
    /// take the next `Ready`*, which may contain newer entries. After that call, skip every
    /// configuration change that the snapshot covers, even if it was already waiting in the queue.
    /// If a client is waiting for such a change, its outcome is unknown.
    ///
    /// **Threads.** If a queue is full, keep the job and take no more messages or proposals, but go
    /// on taking results. If a thread ends, or the apply thread makes no progress for too long,
    /// stop the node. The engine has a [timeout for writes](Config::write_timeout), which you
    /// should leave on, but none for applying. That leaves two limits:
    ///
    /// - A leader whose apply thread hangs never steps down. It drops new commands once
    ///   [`max_uncommitted_bytes`](Config::max_uncommitted_bytes) are waiting.
    /// - A voter with an unapplied configuration change does not campaign. Nor does it vote for a
    ///   node whose log is behind its own. If the other survivors are behind it and need its vote,
    ///   there is no leader until it has applied the change.
    Asynchronous,
}

/// How long storage may take to acknowledge a write; see [`Config::write_timeout`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriteTimeout {
    /// A multiple of [`Config::election_ticks`].
    ElectionTimeouts(u32),
    /// A number of ticks.
    Ticks(u32),
    /// No limit. A leader whose disk hangs remains the leader, although it can no longer complete
    /// the writes of its clients.
    Never,
}

/// Five election timeouts. With 100 ms per tick and the default `election_ticks`, this is 5 s.
///
/// Storage that is merely slow rarely triggers this limit: a node whose writes take more than two
/// election timeouts is unlikely to win an election in the first place.
impl Default for WriteTimeout {
    fn default() -> Self {
        WriteTimeout::ElectionTimeouts(5)
    }
}

impl WriteTimeout {
    /// Returns the timeout in ticks, or `None` if there is no limit.
    pub(crate) fn ticks(self, election_ticks: u32) -> Option<u32> {
        match self {
            WriteTimeout::ElectionTimeouts(count) => Some(election_ticks.saturating_mul(count)),
            WriteTimeout::Ticks(ticks) => Some(ticks),
            WriteTimeout::Never => None,
        }
    }
}

/// When a leader sends new entries to its followers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum AppendMessages {
    /// The leader sends new entries with the next [`Ready`](crate::Ready). Each follower receives
    /// all new entries and the new commit index in one message, size limits permitting. One round
    /// of heartbeats serves all reads.
    #[default]
    PerReady,
    /// The leader sends new entries immediately, as in etcd-io/raft. Each proposal, each new commit
    /// index and each read triggers a separate message.
    PerProposal,
}

/// When a leader sends a new commit index to its followers.
///
/// This has no effect on how quickly the leader itself commits entries, applies them and answers
/// its clients.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum CommitMessages {
    /// The leader sends a new commit index immediately. If there are no entries to send, it sends
    /// an append without entries.
    #[default]
    Immediate,
    /// The leader sends a new commit index with the next append or heartbeat. This saves up to half
    /// of the messages if there are only a few proposals at a time.
    ///
    /// In exchange, a follower applies an entry later: when the next proposal reaches it, or else
    /// with the first heartbeat after the follower has acknowledged the entry. The delay is at most
    /// [`heartbeat_ticks`](Config::heartbeat_ticks), unless that heartbeat is lost.
    ///
    /// There are two exceptions. After a configuration change, the leader sends the commit index to
    /// all followers immediately. And if a follower's client is waiting for a proposal or a read,
    /// that follower gets the commit index immediately.
    Piggybacked,
}

/// How a leader makes sure that it is still the leader before it serves a read (dissertation,
/// section 6.4).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ReadMode {
    /// The leader waits until a majority has answered a round of heartbeats. This does not rely on
    /// clocks.
    #[default]
    Safe,
    /// The leader relies on a lease, which needs no additional messages. Requires `check_quorum`.
    ///
    /// A lease starts with a round of heartbeats that a majority answers, and lasts for one tick
    /// less than `election_ticks`. A leader without a lease, for example after an election or
    /// during a leadership transfer, confirms reads with a round of heartbeats, as in `Safe` mode.
    ///
    /// A read can be stale unless all of the following hold, and the engine cannot check any of
    /// them:
    ///
    /// - Every node has this mode, the same `election_ticks`, and the same length of a tick. To
    ///   change one of these three, even to switch to `Safe`, stop all nodes before you start any
    ///   with the new setting.
    /// - All clocks run at the same rate, even while a process or its machine is suspended. The
    ///   engine leaves no margin for drift.
    /// - **Ticks keep up with the clock.** After you receive a message or a read, and before you
    ///   pass it to the engine, look at the clock and deliver every tick that is due. That includes
    ///   those that you missed during a pause, such as a long `fsync`. Never deliver a tick early.
    /// - For its first `election_ticks` ticks after a start, a node gets no messages and no call to
    ///   `campaign`, because it has forgotten whose lease it supported.
    Lease,
}

impl Config {
    /// Creates the default settings for the node `id`.
    pub fn new(id: NodeId) -> Self {
        Config {
            id,
            seed: 0,
            election_ticks: 10,
            heartbeat_ticks: 1,
            applied: 0,
            storage_writes: StorageWrites::Synchronous,
            write_timeout: WriteTimeout::default(),
            append_messages: AppendMessages::PerReady,
            commit_messages: CommitMessages::Immediate,
            max_message_bytes: 1 << 20,
            max_applying_bytes: 4 << 20,
            max_uncommitted_bytes: 64 << 20,
            inflight: InflightLimit {
                messages: 256,
                bytes: 0,
            },
            check_quorum: true,
            pre_vote: true,
            reads: ReadMode::Safe,
            max_pending_reads: 4096,
            forward_proposals: false,
            validate_conf_changes: true,
            step_down_on_removal: true,
        }
    }

    /// Checks the settings.
    ///
    /// # Errors
    /// Returns [`Error::InvalidConfig`] with an explanation if a setting is invalid.
    pub fn validate(&self) -> Result<(), Error> {
        let wrong = |what: &str| Err(Error::InvalidConfig(what.to_owned()));
        if self.id == 0 {
            return wrong("id must not be 0");
        }
        if self.heartbeat_ticks == 0 {
            return wrong("heartbeat_ticks must be at least 1");
        }
        if self.election_ticks <= self.heartbeat_ticks {
            return wrong("election_ticks must be greater than heartbeat_ticks");
        }
        if self.election_ticks > MAX_ELECTION_TICKS {
            return wrong("election_ticks must be at most 1000000");
        }
        if self.write_timeout.ticks(self.election_ticks) == Some(0) {
            return wrong("write_timeout must be at least 1; WriteTimeout::Never turns it off");
        }
        if self.inflight.messages == 0 {
            return wrong("inflight.messages must be at least 1");
        }
        if self.inflight.bytes != 0 && self.inflight.bytes < self.max_message_bytes {
            return wrong("inflight.bytes must be 0 or at least max_message_bytes");
        }
        if self.reads == ReadMode::Lease && !self.check_quorum {
            return wrong("ReadMode::Lease requires check_quorum");
        }
        Ok(())
    }
}
