//! The public API of a node.
//!
//! Comments that say "trap N" refer to the table of known Raft bugs in `tests/claims/traps.rs`.

use bytes::Bytes;

use crate::NodeId;
use crate::conf_change::ConfChange;
use crate::config::{Config, StorageWrites};
use crate::entry::{Payload, total_size};
use crate::error::Error;
use crate::event::{Event, EventSink};
use crate::log::storage_failed;
use crate::message::Message;
use crate::proposals::Proposed;
use crate::raft::Raft;
use crate::ready::{AppendAck, AppendWork, ApplyAck, ApplyWork, Ready};
use crate::state::{ConfState, HardState, SoftState};
use crate::status::Status;
use crate::storage::Storage;

/// A node of a Raft cluster.
///
/// The node performs no I/O. The caller passes in clock ticks, messages and proposals, and
/// processes a [`Ready`] whenever [`has_ready`](RawNode::has_ready) returns `true`.
///
/// # Errors
/// No input makes the node panic. After most errors, the input had no effect and the node
/// continues. After a [fatal](Error::is_fatal) error, the node has stopped, and further calls
/// return [`Error::Stopped`]. Stopping is necessary because a node that cannot trust its storage or
/// its own state must not vote or acknowledge anything.
///
/// # Example
/// ```
/// use raft_kernel::{Config, MemoryStorage, RawNode, Role};
///
/// /// Processes everything that the node has to do.
/// fn run(
///     node: &mut RawNode<MemoryStorage>,
///     storage: &MemoryStorage,
/// ) -> Result<(), Box<dyn std::error::Error>> {
///     while node.has_ready() {
///         let ready = node.ready()?;
///         storage.append(&ready.append.entries)?;
///         if let Some(hard_state) = ready.append.hard_state {
///             storage.set_hard_state(hard_state);
///         }
///         for entry in &ready.apply.entries {
///             if let Some(change) = entry.conf_change() {
///                 match node.apply_conf_change(change) {
///                     Ok(_) | Err(raft_kernel::Error::ConfChange(_)) => {}
///                     Err(error) => return Err(error.into()),
///                 }
///             }
///         }
///         node.advance(ready)?;
///     }
///     Ok(())
/// }
///
/// let storage = MemoryStorage::new();
/// let mut node = RawNode::new(&Config::new(1), storage.clone())?;
/// node.bootstrap([(1, "")])?;
/// run(&mut node, &storage)?; // Applies the initial configuration. Then the node can campaign.
/// node.campaign()?;
/// run(&mut node, &storage)?;
/// assert_eq!(node.role(), Role::Leader);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub struct RawNode<S> {
    raft: Raft<S>,
    /// The state as of the last `Ready`. It is kept so that the next `Ready` reports only changes.
    last_hard_state: HardState,
    last_soft_state: SoftState,
    /// Whether the last `Ready` still awaits `advance` from a synchronous caller.
    outstanding: bool,
    /// Whether there was no work left after the last `advance`, and the node has had no input
    /// since.
    idle: bool,
    /// The reason why the node has stopped.
    stopped: Option<String>,
}

impl<S: Storage> RawNode<S> {
    /// Creates a node from the state in `storage`.
    ///
    /// With an empty storage, the node can [bootstrap](RawNode::bootstrap) a cluster or join one.
    /// Otherwise, it continues from its previous state.
    ///
    /// # Recovery
    /// A storage on a disk must be recovered before this call:
    ///
    /// - If you append to a file, give each record a checksum. Keep the records before the first
    ///   one that is torn or missing, and erase everything after them before you append again. That
    ///   is safe for a torn write, on which nobody has relied. Damage to a record that had been
    ///   synced can look the same, but then you must [replace the node](Config::id). If you sync
    ///   each record before you write the next, a valid record after a damaged one proves such a
    ///   loss.
    /// - Keep the log if it starts right after the stored snapshot, or contains the snapshot's last
    ///   entry with the same term. If it starts later, entries are lost, so replace the node. If it
    ///   ends before the snapshot or contradicts it, the crash came while a received snapshot was
    ///   replacing it, so discard it. The result must fulfil the invariants of [`Storage`].
    /// - Leave the hard state as it is. The engine copes with one that is behind the log or the
    ///   snapshot.
    /// - **Make what you recover durable.** After a process is killed, its unsynced writes are
    ///   still in the operating system's cache, and the node would acknowledge them without asking
    ///   for a sync. Write what you have read to new files, sync them, and rename them over the old
    ///   ones. Make each durable before the next: the snapshot, then the log, then the hard state.
    ///   Syncing the old files is not enough after a failed `fsync`, because the next one may
    ///   succeed without writing anything. The same goes for a state machine that is kept on a
    ///   disk.
    ///
    /// Then start the state machine as [`Config::applied`] describes. Only a node that is created
    /// [`with_events`](RawNode::with_events) can report [`Event::CommitBeyondLog`].
    ///
    /// # Errors
    /// Returns [`Error::InvalidConfig`] if a setting is invalid or does not match the storage,
    /// [`Error::Storage`] if the storage fails, and another error if its data is inconsistent.
    pub fn new(config: &Config, storage: S) -> Result<Self, Error> {
        Self::start(config, storage, EventSink::none())
    }

    /// Like [`new`](RawNode::new), but the node passes its events to `sink`.
    pub fn with_events(
        config: &Config,
        storage: S,
        sink: impl FnMut(Event) + Send + 'static,
    ) -> Result<Self, Error> {
        Self::start(config, storage, EventSink::new(Box::new(sink)))
    }

    fn start(config: &Config, storage: S, events: EventSink) -> Result<Self, Error> {
        config.validate()?;
        let initial = storage.initial_state().map_err(storage_failed)?;
        let mut raft = Raft::new(config, storage, &initial, events)?;
        // The log can prove that more entries are committed than the stored commit index says. In
        // this case, the first `Ready` must ask the caller to write the new commit index.
        let last_hard_state = HardState {
            commit: raft.log.committed(),
            ..initial.hard_state
        };
        raft.commit_proven_changes()?;
        Ok(RawNode {
            last_hard_state,
            last_soft_state: raft.soft_state(),
            raft,
            outstanding: false,
            idle: false,
            stopped: None,
        })
    }

    /// Runs `call` unless the node has stopped. A fatal error stops the node.
    #[inline]
    fn guarded<T>(
        &mut self,
        call: impl FnOnce(&mut Raft<S>) -> Result<T, Error>,
    ) -> Result<T, Error> {
        if let Some(why) = &self.stopped {
            return Err(stopped(why));
        }
        self.idle = false;
        match call(&mut self.raft) {
            Ok(value) => Ok(value),
            Err(error) => Err(self.failed(error)),
        }
    }

    /// Handles an error, and stops the node if the error is fatal. This is a separate function so
    /// that a successful call does not have to copy its result.
    #[cold]
    #[inline(never)]
    fn failed(&mut self, error: Error) -> Error {
        if error.is_fatal() {
            self.stopped = Some(error.to_string());
        }
        error
    }

    /// Bootstraps a new cluster with these voters.
    ///
    /// Each voter has a context, which is stored in the entry that adds the voter. Call this on
    /// every founding node, with the same voters and contexts, before the node gets any other
    /// input.
    ///
    /// A node that joins later starts empty, and never calls this. An empty storage does not make a
    /// node a founder, since its disk may have been replaced: that takes an explicit command from
    /// the operator. Otherwise, two clusters can accept writes under one name.
    ///
    /// A crash can tear or lose the first write, so first make the list of founders durable in the
    /// node's own directory. Call this at every start that finds this list. If the write was
    /// incomplete, the node bootstraps again. Otherwise, the call returns
    /// [`Error::AlreadyBootstrapped`], which you ignore.
    ///
    /// If you found a cluster from a snapshot instead, store a hard state with that snapshot's term
    /// before the first start.
    ///
    /// # Errors
    /// Returns [`Error::AlreadyBootstrapped`] if the node already has a term, a vote, or entries
    /// that differ from the initial ones. Returns [`Error::InvalidConfig`] if the list is empty,
    /// contains a duplicate id, or contains id 0.
    pub fn bootstrap<C: Into<Bytes>>(
        &mut self,
        founders: impl IntoIterator<Item = (NodeId, C)>,
    ) -> Result<(), Error> {
        let founders = founders
            .into_iter()
            .map(|(id, context)| (id, context.into()))
            .collect();
        self.guarded(|raft| raft.bootstrap(founders))
    }

    /// Advances the clock of the node by one tick. This triggers elections and heartbeats.
    ///
    /// Call this at a steady rate, and never let the loop wait for a peer or a client. Choose the
    /// length of a tick so that the [election timeout](Config::election_ticks) is long enough.
    /// [`ReadMode::Lease`](crate::ReadMode::Lease) has stricter conditions.
    pub fn tick(&mut self) -> Result<(), Error> {
        self.guarded(Raft::tick)
    }

    /// Processes a message from another node.
    ///
    /// The transport may lose, delay and reorder messages, and may duplicate any except
    /// [`Propose`](crate::MessageBody::Propose). It must never alter a message, or deliver one from
    /// another cluster. It must carry messages to and from nodes that the local configuration does
    /// not list yet, or a newcomer could never answer its leader.
    ///
    /// It must also be able to carry [the largest append](Config::max_message_bytes), and a
    /// [snapshot](crate::Snapshot) of any size.
    ///
    /// # Errors
    /// Unless the error [is fatal](Error::is_fatal), the message was ignored and the node
    /// continues. After [`Error::LostEntries`], the caller must stop the node.
    #[inline]
    pub fn step(&mut self, message: Message) -> Result<(), Error> {
        self.guarded(|raft| raft.check(&message))?;
        self.raft.step(message).map_err(|error| self.failed(error))
    }

    /// Starts an election immediately.
    ///
    /// If the node cannot start one, this does nothing and emits [`Event::CampaignRefused`] with
    /// the reason. This happens if the node is already the leader, is not a voter, has a pending
    /// snapshot, has heard from a leader that may use a lease, has storage that does not respond,
    /// or has reached the highest term or index. It also happens if the node has not applied a
    /// committed configuration change yet, as is the case right after a
    /// [bootstrap](RawNode::bootstrap).
    pub fn campaign(&mut self) -> Result<(), Error> {
        self.guarded(Raft::campaign)
    }

    /// Proposes a command. [`Proposed`] says when you may answer the client.
    ///
    /// The engine does not look at the command. Refuse it yourself if it is
    /// [too large](Config::max_message_bytes), or if any member could not [decode it](ApplyWork).
    ///
    /// # Errors
    /// Returns [`Error::ProposalDropped`] with the reason and the command.
    pub fn propose(&mut self, command: impl Into<Bytes>) -> Result<Proposed, Error> {
        let payload = Payload::Command(command.into());
        self.guarded(|raft| raft.propose([payload]))
    }

    /// Proposes a configuration change.
    ///
    /// If the leader refuses the change, it appends an empty entry instead; see
    /// [`Config::validate_conf_changes`]. [`Proposed`] says how to tell whether the change was
    /// made.
    ///
    /// Propose a change only if a majority of the new configuration's voters are running and have
    /// caught up. Otherwise, nothing commits after it, not even a change that would undo it. So add
    /// a new node as a learner, and promote it once it has caught up.
    ///
    /// After any change, switch off an old or a new voter only when a majority of all the new
    /// configuration's voters, not counting that node, have applied the change and have made its
    /// commit index [durable](RawNode::apply_conf_change). With a joint configuration, they must
    /// also have applied the change that leaves it. Otherwise, they may still need that node's
    /// vote, and have no leader until it returns with its storage. If the new configuration has
    /// only one or two voters, it needs each of them: switch one of those off, and the cluster has
    /// no leader until it returns.
    ///
    /// A node that has [lost entries](Error::LostEntries) must stay off even so. If the others have
    /// no majority without it, wait for a voter that can return with its storage. Only if none can,
    /// switch off all old members for good and start a new cluster from a survivor or a backup,
    /// which may lack acknowledged writes.
    ///
    /// # Errors
    /// Returns [`Error::ProposalDropped`] with the reason and the change.
    pub fn propose_conf_change(&mut self, change: ConfChange) -> Result<Proposed, Error> {
        self.guarded(|raft| raft.propose([Payload::from(change)]))
    }

    /// Applies a committed configuration change, and returns the new configuration.
    ///
    /// Call this for every configuration change in [`ApplyWork::entries`], before you acknowledge
    /// the entries. There is one exception: once you have called [`appended`](RawNode::appended)
    /// for a snapshot, do not pass this method a change that the snapshot covers.
    ///
    /// Keep the latest configuration for your next snapshot. It comes from this method, from a
    /// snapshot that you restore, or, right after a start, from [`status`](RawNode::status).
    ///
    /// **Every node** that applies the change must make a commit index that covers it durable,
    /// **even without [`must_sync`](AppendWork::must_sync)**. It must do so at once, and before it
    /// tells anybody that it has applied the change. Otherwise, a power failure brings back the old
    /// configuration, and the node may wait forever for the vote of a machine that is gone. Either
    /// sync every write that has a hard state, or sync the latest hard state just before you apply
    /// a change. With asynchronous writes, wait until the write of the same `Ready` and all earlier
    /// ones are finished and synced.
    ///
    /// # Errors
    /// Returns [`Error::ConfChange`] if the change is invalid. The configuration then stays the
    /// same. Every node rejects the same change, so ignore the error and continue.
    pub fn apply_conf_change(&mut self, change: &ConfChange) -> Result<ConfState, Error> {
        self.guarded(|raft| raft.apply_conf_change(change))
    }

    /// Requests a read index for a linearizable read (dissertation, section 6.4).
    ///
    /// 1. Call this *after* the read has arrived, with a `context` that no other read has used
    ///    since the start.
    /// 2. Wait for a [`ReadState`](crate::ReadState) with that `context` in a later [`Ready`].
    ///    There is no response if the leader changes or a message is lost, so try again after a
    ///    timeout.
    /// 3. Answer once the state machine has applied the response's index. Ask the state machine
    ///    itself, because [`Status::applied`] can run ahead of it.
    ///
    /// Each start of the node also needs a new [seed](Config::seed). Have at most
    /// [`max_pending_reads`](Config::max_pending_reads) reads waiting in step 2.
    ///
    /// # Errors
    /// Returns [`Error::RequestDropped`] with the reason, or [`Error::InvalidConfig`] if the node
    /// follows a leader and has the default seed.
    pub fn read_index(&mut self, context: impl Into<Bytes>) -> Result<(), Error> {
        self.guarded(|raft| raft.read_index(context.into()))
    }

    /// Transfers leadership to another voter (dissertation, section 3.10). The leader abandons the
    /// transfer after an election timeout.
    ///
    /// **During a transfer, the leader drops all proposals.** So choose a voter that is responding
    /// and has caught up. If the transfer fails, wait ten election timeouts before you start
    /// another, to any target. As in etcd-io/raft, each transfer also restarts the timer of
    /// [`check_quorum`](crate::Config::check_quorum), so frequent ones can keep a leader without a
    /// majority from stepping down.
    ///
    /// # Errors
    /// On the leader, returns [`Error::CannotTransfer`] if `transferee` is not a voter. On all
    /// other nodes, returns [`Error::RequestDropped`] if there is no known leader.
    pub fn transfer_leader(&mut self, transferee: NodeId) -> Result<(), Error> {
        self.guarded(|raft| raft.transfer_leader(transferee))
    }

    /// Forgets the leader, so that the node can vote for another candidate immediately.
    ///
    /// Call this if you know that the leader has failed. The call has no effect with
    /// [`ReadMode::Lease`](crate::ReadMode::Lease).
    pub fn forget_leader(&mut self) -> Result<(), Error> {
        self.guarded(|raft| {
            raft.forget_leader();
            Ok(())
        })
    }

    /// Sends a round of heartbeats without waiting for the next tick, for example because a
    /// follower has just reconnected. Does nothing unless the node is the leader.
    pub fn send_heartbeats(&mut self) -> Result<(), Error> {
        self.guarded(|raft| {
            if raft.role == crate::Role::Leader {
                raft.broadcast_heartbeat();
            }
            Ok(())
        })
    }

    /// Reports that the latest messages to `peer` may be lost. The leader then keeps at most one
    /// append in flight until `peer` responds. Without this report, the leader goes on sending
    /// entries until it reaches the [`inflight`](Config::inflight) limit.
    pub fn report_unreachable(&mut self, peer: NodeId) {
        self.idle = false;
        self.raft.report_unreachable(peer);
    }

    /// Reports whether a snapshot has arrived at `peer`.
    ///
    /// Call this for every [`InstallSnapshot`](crate::MessageBody::InstallSnapshot) message, even
    /// if it was lost. The leader sends no entries to `peer` until this report or an
    /// acknowledgement from `peer` arrives. There is no timeout.
    ///
    /// If you cannot tell what became of the message, report a failure after a timeout of your own.
    /// A wrong report costs only another transfer.
    pub fn report_snapshot(&mut self, peer: NodeId, outcome: SnapshotOutcome) {
        self.idle = false;
        self.raft
            .report_snapshot(peer, outcome == SnapshotOutcome::Arrived);
    }

    /// Returns `true` if there is work for the caller. With a synchronous caller, this is always
    /// `false` until the last [`Ready`] has been advanced.
    #[inline]
    pub fn has_ready(&self) -> bool {
        let raft = &self.raft;
        // The most frequent reasons come first.
        !self.idle
            && !self.outstanding
            && self.stopped.is_none()
            && (raft.due.anything()
                || !raft.messages_after_append.is_empty()
                || !raft.messages.is_empty()
                || raft.log.has_next_committed(self.is_synchronous())
                || raft.log.unstable.has_next_entries()
                || raft.log.unstable.next_snapshot().is_some()
                || !raft.read_states.is_empty()
                || raft.hard_state() != self.last_hard_state
                || raft.soft_state() != self.last_soft_state)
    }

    /// Returns `true` if the caller writes synchronously.
    fn is_synchronous(&self) -> bool {
        self.raft.storage_writes == StorageWrites::Synchronous
    }

    /// Returns the work for the caller. It is empty if [`has_ready`](RawNode::has_ready) returns
    /// `false`.
    ///
    /// # Errors
    /// Returns [`Error::NotAdvanced`] if a synchronous caller has not advanced the last `Ready`.
    // ANCHOR: ready
    pub fn ready(&mut self) -> Result<Ready, Error> {
        if self.outstanding && self.stopped.is_none() {
            return Err(Error::NotAdvanced);
        }
        // A synchronous caller persists the entries of a `Ready` before it applies them.
        let allow_unstable = self.is_synchronous();
        let committed = self.guarded(|raft| {
            raft.send_due()?;
            raft.log.next_committed(allow_unstable)
        })?;
        let (previous, raft) = (self.last_hard_state, &mut self.raft);

        // ANCHOR: ready_write
        let entries = raft.log.unstable.next_entries();
        let snapshot = raft.log.unstable.next_snapshot().cloned().map(Box::new);
        // The acknowledgement of each write covers all unstable entries, including those of earlier
        // writes. Otherwise, if an acknowledgement were ignored as stale, its entries would stay
        // unstable forever (trap 4).
        let last = raft.log.unstable.last_unstable();
        let (hard_state, soft_state) = (raft.hard_state(), raft.soft_state());
        let promised = (hard_state.term, hard_state.vote) != (previous.term, previous.vote);
        let must_sync = promised || !entries.is_empty() || snapshot.is_some();

        raft.log.unstable.accept_in_progress();
        // ANCHOR_END: ready_write
        let responses = take_filled(&mut raft.messages_after_append);
        let is_awaited = last.is_some()
            || snapshot.is_some()
            || responses.iter().any(|message| message.to == raft.id);
        let number = raft.stall.hand_out(is_awaited);
        if let Some(last) = committed.last() {
            let bytes = total_size(&committed);
            raft.log.accept_applying(last.index, bytes, allow_unstable);
        }
        let ready = Ready {
            soft_state: (soft_state != self.last_soft_state).then_some(soft_state),
            read_states: take_filled(&mut raft.read_states),
            messages: take_filled(&mut raft.messages),
            append: AppendWork {
                snapshot,
                entries,
                hard_state: (promised || hard_state.commit != previous.commit)
                    .then_some(hard_state),
                must_sync,
                responses,
                node: raft.id,
                term: raft.term,
                last: last.unwrap_or_default(),
                number,
            },
            apply: ApplyWork {
                entries: committed,
                node: raft.id,
            },
        };
        self.last_hard_state = hard_state;
        self.last_soft_state = soft_state;
        self.outstanding = self.is_synchronous();
        Ok(ready)
    }
    // ANCHOR_END: ready

    /// Acknowledges that everything in `ready` was persisted, sent and applied.
    ///
    /// # Errors
    /// Returns [`Error::ForeignAcknowledgement`] if `ready` belongs to another node.
    // ANCHOR: advance
    pub fn advance(&mut self, mut ready: Ready) -> Result<(), Error> {
        if ready.append.node != self.raft.id {
            return Err(Error::ForeignAcknowledgement(ready.append.node));
        }
        self.outstanding = false;
        // Reuse the memory for the next messages and reads.
        reuse(&mut self.raft.messages, &mut ready.messages);
        reuse(&mut self.raft.read_states, &mut ready.read_states);
        self.guarded(|raft| {
            raft.appended(ready.append.acknowledge())?;
            raft.applied(&ready.apply.acknowledge())
        })?;
        self.idle = !self.has_ready();
        Ok(())
    }
    // ANCHOR_END: advance

    /// Acknowledges a durable write, for asynchronous callers. Acknowledge all writes in the order
    /// in which they were handed out. An acknowledgement also covers all earlier writes, so after a
    /// failed write, acknowledge nothing more. [`StorageWrites::Asynchronous`] has all conditions.
    ///
    /// # Errors
    /// Returns [`Error::ForeignAcknowledgement`] if the write belongs to another node.
    pub fn appended(&mut self, ack: AppendAck) -> Result<(), Error> {
        self.guarded(|raft| raft.appended(ack))
    }

    /// Acknowledges applied entries, for asynchronous callers. Acknowledge all entries in the order
    /// in which they were handed out, after their configuration changes have taken effect.
    ///
    /// # Errors
    /// Returns [`Error::ForeignAcknowledgement`] if the entries belong to another node.
    #[allow(clippy::needless_pass_by_value)] // Each acknowledgement is used once.
    pub fn applied(&mut self, ack: ApplyAck) -> Result<(), Error> {
        self.guarded(|raft| raft.applied(&ack))
    }

    /// Returns the id of this node.
    pub fn id(&self) -> NodeId {
        self.raft.id
    }

    /// Returns the current role.
    pub fn role(&self) -> crate::Role {
        self.raft.role
    }

    /// Returns the leader of the current term, if the node knows it.
    pub fn leader(&self) -> Option<NodeId> {
        self.raft.leader
    }

    /// Returns the current term.
    pub fn term(&self) -> crate::Term {
        self.raft.term
    }

    /// Returns the index and the term of the last entry in the log, even if it is not stored yet.
    ///
    /// # Errors
    /// Fails if the storage cannot be read.
    pub fn last_entry_id(&self) -> Result<crate::EntryId, Error> {
        self.raft.log.last_id()
    }

    /// Returns the storage of this node.
    pub fn storage(&self) -> &S {
        self.raft.log.storage()
    }

    /// Returns a report of the node's state.
    pub fn status(&self) -> Status {
        Status::of(&self.raft)
    }

    /// Sets the current election timeout, for tests with a fixed sequence of events. The next
    /// timeout is random again.
    #[doc(hidden)]
    pub fn set_election_timeout(&mut self, ticks: u32) {
        self.raft.election_timeout.set(ticks);
    }
}

#[cold]
fn stopped(why: &str) -> Error {
    Error::Stopped(why.to_owned())
}

/// Like `mem::take`, except that an empty `list` keeps its allocation.
fn take_filled<T>(list: &mut Vec<T>) -> Vec<T> {
    if list.is_empty() {
        Vec::new()
    } else {
        std::mem::take(list)
    }
}

/// If `target` has no allocation yet, clears `used` and hands its allocation to `target`.
pub(crate) fn reuse<T>(target: &mut Vec<T>, used: &mut Vec<T>) {
    if used.capacity() > 0 && target.capacity() == 0 {
        used.clear();
        std::mem::swap(target, used);
    }
}

/// The result of sending a snapshot to a follower.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SnapshotOutcome {
    /// The follower has received it.
    Arrived,
    /// It was lost or refused.
    Failed,
}

impl<S: std::fmt::Debug> std::fmt::Debug for RawNode<S> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RawNode")
            .field("id", &self.raft.id)
            .field("term", &self.raft.term)
            .field("role", &self.raft.role)
            .field("stopped", &self.stopped)
            .finish_non_exhaustive()
    }
}
