//! What a leader knows about the log of a follower (paper, section 5.3).
//!
//! In addition to `matchIndex` and `nextIndex`, each follower has a state that determines how many
//! messages the leader sends without waiting for a response.

use std::fmt;

pub use crate::inflights::InflightLimit;
use crate::inflights::Inflights;
use crate::{Index, NodeId};

/// How a leader replicates to a follower.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub enum ProgressState {
    /// The leader does not know yet where the logs match. It sends one message, and then waits for
    /// the response.
    #[default]
    Probe,
    /// The logs are known to match. The leader sends entries without waiting for earlier responses.
    Replicate,
    /// The follower needs a snapshot. The leader sends no entries until the snapshot has arrived or
    /// failed.
    Snapshot,
}

/// What a leader knows about a follower.
#[derive(Clone, Debug)]
pub struct Progress {
    /// The last index at which the follower's log is known to match and to be durable
    /// (`matchIndex`). Always less than `next`.
    pub match_index: Index,
    /// The index of the next entry to send (`nextIndex`).
    pub next: Index,
    /// How the leader replicates to this follower.
    pub state: ProgressState,
    /// In [`ProgressState::Snapshot`], the index of the pending snapshot.
    pub pending_snapshot: Index,
    /// Whether the follower has responded since the last quorum check.
    pub recently_active: bool,
    /// Whether the follower is a learner, whose vote is not counted.
    pub is_learner: bool,
    /// Whether appends are paused until the follower responds to an append or a heartbeat.
    pub(crate) paused_until_answer: bool,
    /// The commit index in the latest message to the follower. It is lowered when messages may have
    /// been lost.
    pub(crate) sent_commit: Index,
    /// The highest index that clients of the follower are waiting for.
    pub(crate) awaited_index: Index,
    pub(crate) inflights: Inflights,
}

impl Progress {
    pub(crate) fn new(next: Index, limit: InflightLimit, is_learner: bool) -> Self {
        Progress {
            match_index: 0,
            next,
            state: ProgressState::Probe,
            pending_snapshot: 0,
            recently_active: false,
            is_learner,
            paused_until_answer: false,
            sent_commit: 0,
            awaited_index: 0,
            inflights: Inflights::new(limit),
        }
    }

    /// Returns `true` if replication to this follower is paused.
    pub fn is_paused(&self) -> bool {
        match self.state {
            ProgressState::Probe | ProgressState::Replicate => self.paused_until_answer,
            ProgressState::Snapshot => true,
        }
    }

    /// Returns the number of non-empty appends in flight.
    pub fn inflight(&self) -> usize {
        self.inflights.count()
    }

    fn enter(&mut self, state: ProgressState) {
        self.state = state;
        self.paused_until_answer = false;
        self.pending_snapshot = 0;
        self.inflights.clear();
    }

    pub(crate) fn become_probe(&mut self) {
        // The follower may have received the pending snapshot, so resume after the snapshot's
        // index.
        let pending = self.pending_snapshot;
        self.enter(ProgressState::Probe);
        self.next = self.match_index.max(pending).saturating_add(1);
        self.sent_commit = self.sent_commit.min(self.next - 1);
    }

    pub(crate) fn become_replicate(&mut self) {
        self.enter(ProgressState::Replicate);
        self.next = self.match_index.saturating_add(1);
    }

    pub(crate) fn become_snapshot(&mut self, index: Index) {
        self.enter(ProgressState::Snapshot);
        self.pending_snapshot = index;
        self.next = index.saturating_add(1);
        self.sent_commit = index;
    }

    /// Handles the acknowledgement of all entries up to `match_index`. Returns `false` if they were
    /// already acknowledged.
    // ANCHOR: acknowledge
    pub(crate) fn acknowledge(&mut self, match_index: Index) -> bool {
        if match_index <= self.match_index {
            return false;
        }
        self.match_index = match_index;
        self.next = self.next.max(match_index.saturating_add(1));
        self.paused_until_answer = false;
        true
    }
    // ANCHOR_END: acknowledge

    /// Handles the rejection of an append whose previous index was `rejected`. `hint` is the
    /// highest index at which the follower's log might match the leader's.
    ///
    /// Moves `next` back, but never to an entry that is already acknowledged. Returns `false` if
    /// the rejection is outdated.
    // ANCHOR: reject
    pub(crate) fn reject(&mut self, rejected: Index, hint: Index) -> bool {
        // The follower has already acknowledged the entry at `rejected`. Either the rejection is
        // late, or the follower's disk has lost the entry. In both cases, sending the entry again
        // would not help.
        if rejected <= self.match_index {
            return false;
        }
        if self.state == ProgressState::Replicate {
            self.next = self.match_index + 1;
        } else {
            // The leader sends one probe at a time, so a rejection of anything but the latest probe
            // is outdated.
            if self.next - 1 != rejected {
                return false;
            }
            self.next = rejected
                .min(hint.saturating_add(1))
                .max(self.match_index + 1);
            self.paused_until_answer = false;
        }
        self.sent_commit = self.sent_commit.min(self.next - 1);
        true
    }
    // ANCHOR_END: reject

    /// Records that a message with `count` entries and a total size of `bytes` was sent.
    // ANCHOR: sent_entries
    pub(crate) fn sent_entries(&mut self, count: usize, bytes: u64) {
        match self.state {
            ProgressState::Replicate => {
                if count > 0 {
                    self.next = self.next.saturating_add(count as u64);
                    self.inflights.add(self.next - 1, bytes);
                }
                // Pause if the window of in-flight appends is full. An empty append sent with a
                // full window is a probe: its response shows whether earlier appends were lost.
                self.paused_until_answer = self.inflights.is_full();
            }
            ProgressState::Probe => self.paused_until_answer |= count > 0,
            ProgressState::Snapshot => {}
        }
    }
    // ANCHOR_END: sent_entries

    /// Returns `true` if `commit` must be sent to the follower immediately, instead of with the
    /// next message. That is the case if `commit` is new to the follower, and `sent_commit` is
    /// below either `urgent` or the index that a client of the follower is waiting for. `urgent`
    /// is the highest index whose commit must be announced immediately.
    pub(crate) fn lacks_commit(&self, commit: Index, urgent: Index) -> bool {
        commit > self.sent_commit && self.sent_commit < urgent.max(self.awaited_index)
    }

    /// Returns `true` if the follower [lacks](Self::lacks_commit) `commit`, and an append would
    /// allow it to commit more entries.
    pub(crate) fn can_advance_commit(&self, commit: Index, urgent: Index) -> bool {
        self.lacks_commit(commit, urgent) && self.sent_commit < self.next - 1
    }
}

/// Serializes the public state, for monitoring.
#[cfg(feature = "serde")]
impl serde::Serialize for Progress {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        use serde::ser::SerializeStruct;
        let mut fields = serializer.serialize_struct("Progress", 8)?;
        fields.serialize_field("match_index", &self.match_index)?;
        fields.serialize_field("next", &self.next)?;
        fields.serialize_field("state", &self.state)?;
        fields.serialize_field("pending_snapshot", &self.pending_snapshot)?;
        fields.serialize_field("recently_active", &self.recently_active)?;
        fields.serialize_field("is_learner", &self.is_learner)?;
        fields.serialize_field("paused", &self.is_paused())?;
        fields.serialize_field("inflight", &self.inflight())?;
        fields.end()
    }
}

/// The progress of all members, sorted by id.
///
/// A cluster has few members and the leader often iterates over them, so a sorted list is faster
/// than a tree.
#[derive(Clone, Debug, Default)]
pub(crate) struct ProgressMap(Vec<(NodeId, Progress)>);

impl ProgressMap {
    fn place(&self, id: NodeId) -> Result<usize, usize> {
        self.0.binary_search_by_key(&id, |(id, _)| *id)
    }

    pub(crate) fn get(&self, id: NodeId) -> Option<&Progress> {
        self.0
            .iter()
            .find(|(other, _)| *other == id)
            .map(|(_, peer)| peer)
    }

    pub(crate) fn get_mut(&mut self, id: NodeId) -> Option<&mut Progress> {
        self.0
            .iter_mut()
            .find(|(other, _)| *other == id)
            .map(|(_, peer)| peer)
    }

    pub(crate) fn contains(&self, id: NodeId) -> bool {
        self.get(id).is_some()
    }

    pub(crate) fn insert(&mut self, id: NodeId, peer: Progress) {
        match self.place(id) {
            Ok(place) => self.0[place].1 = peer,
            Err(place) => self.0.insert(place, (id, peer)),
        }
    }

    pub(crate) fn remove(&mut self, id: NodeId) {
        if let Ok(place) = self.place(id) {
            self.0.remove(place);
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the number of members.
    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns the id of the member at position `place`. This method allows callers to iterate over
    /// the members while mutating the node.
    pub(crate) fn id_at(&self, place: usize) -> Option<NodeId> {
        self.0.get(place).map(|(id, _)| *id)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (NodeId, &Progress)> {
        self.0.iter().map(|(id, peer)| (*id, peer))
    }

    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = (NodeId, &mut Progress)> {
        self.0.iter_mut().map(|(id, peer)| (*id, peer))
    }
}

/// Formats the progress as one line of a status report.
impl fmt::Display for Progress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let state = match self.state {
            ProgressState::Probe => "StateProbe",
            ProgressState::Replicate => "StateReplicate",
            ProgressState::Snapshot => "StateSnapshot",
        };
        write!(f, "{state} match={} next={}", self.match_index, self.next)?;
        if self.is_learner {
            f.write_str(" learner")?;
        }
        if self.is_paused() {
            f.write_str(" paused")?;
        }
        if self.pending_snapshot > 0 {
            write!(f, " pendingSnap={}", self.pending_snapshot)?;
        }
        if !self.recently_active {
            f.write_str(" inactive")?;
        }
        if self.inflights.count() > 0 {
            write!(f, " inflight={}", self.inflights.count())?;
            if self.inflights.is_full() {
                f.write_str("[full]")?;
            }
        }
        Ok(())
    }
}
