//! The work that a node hands to its caller.
//!
//! For a synchronous caller, the order of the steps is essential: persist, then send, then apply.

use crate::entry::{Entries, EntryId, payload_bytes, size_with};
use crate::message::{Message, ReadState};
use crate::state::{HardState, Snapshot, SoftState};
use crate::{Index, NodeId, Term};

/// The work that a node has for its caller. It does not change after it has been handed out.
///
/// A synchronous caller performs these steps in order, and then calls
/// [`RawNode::advance`](crate::RawNode::advance):
///
/// 1. Persist [`append`](Ready::append), so that the [`Storage`](crate::Storage) returns the new
///    data. [`AppendWork`] says in which order, and when to sync.
/// 2. Send the messages from [`take_messages`](Ready::take_messages). If you cannot send one, drop
///    it and call [`report_unreachable`](crate::RawNode::report_unreachable). A snapshot always
///    needs [`report_snapshot`](crate::RawNode::report_snapshot).
/// 3. If `append` contains a snapshot, restore the state machine from it.
/// 4. Apply the entries in [`apply`](Ready::apply).
///
/// Step 2 may also come last.
///
/// An asynchronous caller sends [`messages`](Ready::messages) immediately, passes `append` and
/// `apply` to separate threads, and requests the next `Ready` in the meantime; see
/// [`StorageWrites::Asynchronous`](crate::StorageWrites::Asynchronous).
// Each call of `advance` copies a `Ready`, so its size matters.
#[derive(Debug)]
#[must_use = "process the `Ready`, and then acknowledge it"]
pub struct Ready {
    /// The leader and the role, if either has changed. Informational only.
    pub soft_state: Option<SoftState>,
    /// Reads that can be served as soon as the state machine has applied their index.
    pub read_states: Vec<ReadState>,
    /// Messages that do not depend on the write.
    ///
    /// An asynchronous caller can send them before the write is complete (dissertation, section
    /// 10.2.1). A synchronous caller must send them after the write, with
    /// [`take_messages`](Ready::take_messages), because in synchronous mode a vote request may
    /// refer to entries that are part of that write.
    pub messages: Vec<Message>,
    /// The data to persist.
    pub append: AppendWork,
    /// The entries to apply to the state machine.
    pub apply: ApplyWork,
}

impl Ready {
    /// Returns all messages to other nodes. Call this only after persisting `append`, because some
    /// of the messages depend on that write. A second call returns those messages again.
    pub fn take_messages(&mut self) -> impl Iterator<Item = Message> {
        self.messages
            .drain(..)
            .chain(self.append.messages().cloned())
    }

    /// Moves all messages for other nodes to the end of `outbox`. This is faster than
    /// [`take_messages`](Ready::take_messages) if you collect messages in a list.
    #[inline]
    pub fn move_messages(&mut self, outbox: &mut Vec<Message>) {
        move_all(&mut self.messages, outbox);
        let (node, responses) = (self.append.node, &mut self.append.responses);
        if responses.iter().all(|message| message.to != node) {
            move_all(responses, outbox);
        } else if responses.iter().any(|message| message.to != node) {
            outbox.extend(responses.extract_if(.., |message| message.to != node));
        }
    }
}

/// Like [`Vec::append`], but faster for the usual lists, which have at most one message.
#[inline]
fn move_all(messages: &mut Vec<Message>, outbox: &mut Vec<Message>) {
    if messages.len() > 1 {
        outbox.append(messages);
    } else if let Some(message) = messages.pop() {
        outbox.push(message);
    }
}

/// Data to persist, and the messages that depend on it.
///
/// If [`must_sync`](AppendWork::must_sync) is set, all of this data must be durable before you send
/// any of the [`messages`](AppendWork::messages) or acknowledge the write.
///
/// # The order of the writes
/// The simple way is one atomic write, such as a transaction, a replaced file, or a record with a
/// checksum. If you use separate writes, **make each of these durable before you begin the next**.
/// One `fsync` at the end keeps no order, and a commit index that survives without its entries
/// makes the node apply the old entries in their place.
///
/// 1. The snapshot. Once it is durable, remove the old log. Do that in one atomic step, or go from
///    the newest entry to the oldest and make each removal durable before the next.
/// 2. The removal of the entries that are being replaced; see [`entries`](AppendWork::entries).
/// 3. The new entries, in one write or in several, oldest first. A crash may cut them short, but
///    [recovery](crate::RawNode::new) must leave no gap.
/// 4. The hard state, in one atomic piece.
///
/// Steps 3 and 4 must be one atomic write if
/// [`validate_conf_changes`](crate::Config::validate_conf_changes) is off.
///
/// No write may endanger what is already durable, not even a write that you do not sync. So never
/// overwrite the only copy of the hard state or the snapshot, and sync a new file before you rename
/// it over an old one.
///
/// # Failed writes
/// If any write, sync, rename or removal in the storage fails, stop the node, even during a
/// compaction or a recovery. Do not retry the operation. Do not send the messages that waited for
/// it, or acknowledge it or any later write. The node may start again once all its threads have
/// ended, but only from what is on the disk, and after [recovery](crate::RawNode::new).
///
/// There is one exception. If writing a snapshot of your own fails before it has touched any file
/// that recovery reads, the node may go on. Discard no entries, and write the next snapshot to a
/// new file.
#[derive(Debug)]
#[must_use = "persist the data, and then acknowledge it"]
pub struct AppendWork {
    /// A snapshot that replaces the whole log and the state of the state machine.
    ///
    /// Check that the state machine can decode it, and stop the node if it cannot. Make it durable
    /// before you remove the old log, and before you write the entries that follow it. Then restore
    /// the state machine from it, before you apply any later entry.
    ///
    /// Boxed because it is rare and much larger than the rest of a `Ready`.
    pub snapshot: Option<Box<Snapshot>>,
    /// Entries to append.
    ///
    /// If the log already has an entry at the first new index, remove that entry and *all* later
    /// ones. Do so atomically with the write of the new entries, or make the removal durable first:
    /// an old entry must never survive behind newer ones. A crash during the removal must leave no
    /// gap. In an append-only file, you need not remove anything, provided that recovery treats
    /// each record as replacing all entries from its index on.
    pub entries: Entries,
    /// The hard state, if it has changed.
    pub hard_state: Option<HardState>,
    /// Whether the write must be synced to disk before the steps that depend on it.
    ///
    /// If `false`, the write contains at most a new commit index, which must still be written. It
    /// does not have to survive a crash, **unless it covers a configuration change**; see
    /// [`RawNode::apply_conf_change`](crate::RawNode::apply_conf_change).
    pub must_sync: bool,
    pub(crate) responses: Vec<Message>,
    pub(crate) node: NodeId,
    pub(crate) term: Term,
    /// The last entry that is not durable yet, or the default value if there is none.
    pub(crate) last: EntryId,
    /// A sequence number, used to detect stalled storage.
    pub(crate) number: u64,
}

impl AppendWork {
    /// Returns `true` if there is nothing to write, send or acknowledge.
    pub fn is_empty(&self) -> bool {
        self.snapshot.is_none()
            && self.entries.is_empty()
            && self.hard_state.is_none()
            && self.responses.is_empty()
            && self.last.index == 0
    }

    /// Returns all messages that depend on the write, in order. They include messages from the node
    /// to itself, which [`done`](AppendWork::done) delivers.
    pub fn responses(&self) -> &[Message] {
        &self.responses
    }

    /// Returns the index and term of the last entry that the acknowledgement will cover.
    pub fn last_entry(&self) -> Option<(Index, Term)> {
        self.last().map(|last| (last.index, last.term))
    }

    fn last(&self) -> Option<EntryId> {
        (self.last.index > 0).then_some(self.last)
    }

    /// Returns the node's term when the work was handed out.
    pub fn term(&self) -> Term {
        self.term
    }

    /// Returns the messages to other nodes that can be sent when this write and all earlier ones
    /// are durable.
    pub fn messages(&self) -> impl Iterator<Item = &Message> {
        self.responses
            .iter()
            .filter(|message| message.to != self.node)
    }

    /// Creates the acknowledgement of a durable write. Pass it to
    /// [`RawNode::appended`](crate::RawNode::appended), in the order in which the writes were
    /// handed out.
    pub fn done(mut self) -> AppendAck {
        self.acknowledge()
    }

    /// Like [`done`](AppendWork::done), but borrows `self`, which is expensive to move.
    #[inline]
    pub(crate) fn acknowledge(&mut self) -> AppendAck {
        let mut to_self = std::mem::take(&mut self.responses);
        to_self.retain(|message| message.to == self.node);
        AppendAck {
            node: self.node,
            term: self.term,
            to_self,
            last: self.last(),
            snapshot: self.snapshot.as_ref().map(|snapshot| snapshot.index),
            number: self.number,
        }
    }
}

/// The acknowledgement of an [`AppendWork`].
#[derive(Debug)]
#[must_use = "the node waits for this acknowledgement"]
pub struct AppendAck {
    pub(crate) node: NodeId,
    pub(crate) term: Term,
    /// The node's messages to itself: its own votes, and the acknowledgements of its own entries.
    pub(crate) to_self: Vec<Message>,
    /// The last entry of the log when the work was handed out, or `None` if that entry was already
    /// durable. All entries up to that entry are now stored, unless they have since been replaced.
    pub(crate) last: Option<EntryId>,
    pub(crate) snapshot: Option<Index>,
    /// The sequence number of the [`AppendWork`].
    pub(crate) number: u64,
}

impl AppendAck {
    /// Splits the acknowledgement into parts: one for each message from the node to itself, and
    /// then one for the write. Pass them to [`RawNode::appended`](crate::RawNode::appended) in this
    /// order.
    ///
    /// This is for callers that put the parts into the same queue as messages from other nodes, and
    /// for tests that print them.
    pub fn into_parts(mut self) -> Vec<AppendAck> {
        let to_self = std::mem::take(&mut self.to_self);
        let (node, term, number) = (self.node, self.term, self.number);
        let mut parts: Vec<AppendAck> = to_self
            .into_iter()
            .map(|message| AppendAck {
                node,
                term,
                to_self: vec![message],
                last: None,
                snapshot: None,
                number,
            })
            .collect();
        if self.last.is_some() || self.snapshot.is_some() {
            parts.push(self);
        }
        parts
    }

    /// Returns the messages from the node to itself: its votes for itself, and the acknowledgements
    /// of its own entries.
    pub fn to_self(&self) -> &[Message] {
        &self.to_self
    }

    /// Returns the index and term of the last entry that this acknowledgement covers.
    pub fn last_entry(&self) -> Option<(Index, Term)> {
        self.last.map(|last| (last.index, last.term))
    }

    /// Returns the index of the snapshot that this acknowledgement covers.
    pub fn snapshot_index(&self) -> Option<Index> {
        self.snapshot
    }

    /// Returns the node's term when the write was handed out.
    pub fn term(&self) -> Term {
        self.term
    }
}

/// Committed entries to apply.
///
/// Apply every entry once, in order. The new state and the result may depend only on the old state
/// and the entry, and never on a clock, a random number, local settings or the program's version. A
/// command that is invalid gets an error as its result, the same on every node. But stop the node
/// if the state machine fails for a local reason, such as a full disk, or if this version cannot
/// decode a command that a newer one could.
///
/// A committed command reaches every member, and stops each one that cannot decode it. So check
/// that a command decodes before you propose it. Use a new kind of command, or a new format of
/// snapshots, only once every member understands it, including the learners. From then on, start no
/// older version.
///
/// Record the index of each entry that you apply, including empty entries. Pass configuration
/// changes to [`RawNode::apply_conf_change`](crate::RawNode::apply_conf_change).
#[derive(Debug)]
#[must_use = "apply the entries, and then acknowledge them"]
pub struct ApplyWork {
    /// The entries, in order. A [`RawNode`](crate::RawNode) hands out each entry only once.
    pub entries: Entries,
    pub(crate) node: NodeId,
}

impl ApplyWork {
    /// Returns `true` if there are no entries.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Creates the acknowledgement of the applied entries. Pass it to
    /// [`RawNode::applied`](crate::RawNode::applied), in the order in which the entries were handed
    /// out.
    pub fn done(self) -> ApplyAck {
        self.acknowledge()
    }

    /// Like [`done`](ApplyWork::done), but borrows `self`, so it can stay inside its `Ready`.
    pub(crate) fn acknowledge(&self) -> ApplyAck {
        let payload_bytes = payload_bytes(&self.entries);
        ApplyAck {
            node: self.node,
            index: self.entries.last().map(|entry| entry.index),
            bytes: size_with(payload_bytes, self.entries.len()),
            payload_bytes,
        }
    }
}

/// The acknowledgement of an [`ApplyWork`].
#[derive(Debug)]
#[must_use = "the node waits for this acknowledgement"]
pub struct ApplyAck {
    pub(crate) node: NodeId,
    pub(crate) index: Option<Index>,
    pub(crate) bytes: u64,
    pub(crate) payload_bytes: u64,
}
