//! Log replication on the leader (paper, section 5.3), with the commit rule (section 5.4.2) and
//! pipelining (dissertation, section 10.2.2).
//!
//! Comments that say "trap N" refer to the table of known Raft bugs in `tests/claims/traps.rs`.

use crate::config::{AppendMessages, CommitMessages, ReadMode};
use crate::entry::{Entries, Entry, EntryId, Payload, payload_bytes};
use crate::error::Error;
use crate::event::Event;
use crate::message::{AppendOutcome, MessageBody, ReadId};
use crate::progress::ProgressState;
use crate::raft::Raft;
use crate::state::Role;
use crate::storage::Storage;
use crate::{Index, NodeId};

/// Whether to send an append without entries.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum WhenEmpty {
    Send,
    /// Send the empty append if the follower needs the new commit index.
    SendNewCommit,
    Skip,
}

/// What a leader has to send with the next `Ready`.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Due {
    /// The acknowledgement of the leader's own entries.
    own_acknowledgement: bool,
    /// Appends with new entries or a new commit index.
    appends: bool,
    /// A round of heartbeats for pending reads.
    heartbeats: bool,
}

impl Due {
    pub(crate) fn anything(self) -> bool {
        self.own_acknowledgement || self.appends || self.heartbeats
    }
}

impl<S: Storage> Raft<S> {
    /// Appends payloads to the leader's log, as entries of the current term.
    #[inline]
    pub(crate) fn append_as_leader(&mut self, payloads: impl IntoIterator<Item = Payload>) {
        let term = self.term;
        for payload in payloads {
            let index = self.log.last_index() + 1;
            self.log.push(Entry {
                term,
                index,
                payload,
            });
        }
        match self.append_messages {
            AppendMessages::PerReady => self.due.own_acknowledgement = true,
            AppendMessages::PerProposal => self.acknowledge_own_entries(),
        }
    }

    /// Acknowledges the leader's own entries. Like a follower, the leader counts towards a majority
    /// only once its write is durable.
    fn acknowledge_own_entries(&mut self) {
        let outcome = AppendOutcome::Accepted {
            match_index: self.log.last_index(),
        };
        self.send(self.id, MessageBody::AppendEntriesResponse(outcome));
    }

    /// Sends new entries and the commit index to all followers, either immediately or with the next
    /// `Ready`.
    pub(crate) fn broadcast_append(&mut self) -> Result<(), Error> {
        match self.append_messages {
            AppendMessages::PerReady => {
                self.due.appends = true;
                Ok(())
            }
            AppendMessages::PerProposal => self.send_to_all(WhenEmpty::Send),
        }
    }

    /// Sends the new commit index to all followers, or only to those that need it immediately.
    fn broadcast_commit(&mut self) -> Result<(), Error> {
        match self.commit_messages {
            CommitMessages::Immediate => self.broadcast_append(),
            CommitMessages::Piggybacked => {
                self.due.appends = true;
                Ok(())
            }
        }
    }

    /// Returns a threshold: when an entry up to this index is committed, the followers must be told
    /// immediately. For later entries, the commit index can wait for the next message.
    fn urgent_commit(&self) -> Index {
        match self.commit_messages {
            CommitMessages::Immediate => Index::MAX,
            CommitMessages::Piggybacked => self.pending_conf_index,
        }
    }

    /// Makes the leader send each new commit index to `follower` immediately, until the commit
    /// index has reached `index`. A client of the follower is waiting for that entry.
    pub(crate) fn hurry_commit(&mut self, follower: NodeId, index: Index) {
        if self.commit_messages == CommitMessages::Piggybacked
            && let Some(peer) = self.tracker.progress.get_mut(follower)
        {
            peer.awaited_index = peer.awaited_index.max(index);
            self.due.appends = true;
        }
    }

    /// Sends everything that was postponed until the next `Ready`.
    // ANCHOR: send_due
    pub(crate) fn send_due(&mut self) -> Result<(), Error> {
        if !self.due.anything() {
            return Ok(());
        }
        let due = std::mem::take(&mut self.due);
        if due.own_acknowledgement {
            self.acknowledge_own_entries();
        }
        if due.appends {
            self.send_to_all(WhenEmpty::SendNewCommit)?;
        }
        if due.heartbeats {
            self.broadcast_heartbeat();
        }
        Ok(())
    }
    // ANCHOR_END: send_due

    fn send_to_all(&mut self, when_empty: WhenEmpty) -> Result<(), Error> {
        for place in 0..self.tracker.progress.len() {
            if let Some(peer) = self.peer_at(place) {
                self.send_append(peer, when_empty)?;
            }
        }
        Ok(())
    }

    /// Sends an append to a follower, if possible. Returns `false` if nothing was sent.
    // ANCHOR: send_append
    pub(crate) fn send_append(&mut self, to: NodeId, when_empty: WhenEmpty) -> Result<bool, Error> {
        // ANCHOR: send_whether
        let Some(peer) = self.tracker.progress.get(to) else {
            return Ok(false);
        };
        if peer.is_paused() {
            return Ok(false);
        }
        let (next, prev_index) = (peer.next, peer.next - 1);
        // If the window is full, only an empty append is sent. If all messages in the window were
        // lost, the response to the empty append shows what is missing. Without that append, the
        // leader would never send anything to this follower again (trap 13).
        let full = peer.state == ProgressState::Replicate && peer.inflights.is_full();
        let commit = self.log.committed();
        let send_empty = match when_empty {
            WhenEmpty::Send => true,
            WhenEmpty::SendNewCommit => peer.lacks_commit(commit, self.urgent_commit()),
            WhenEmpty::Skip => false,
        };
        let has_entries = next <= self.log.last_index() && !full;
        if !has_entries && !send_empty {
            return Ok(false);
        }
        // ANCHOR_END: send_whether

        // ANCHOR: send_what
        let Some(prev_term) = self.log.term(prev_index)? else {
            return self.send_snapshot(to);
        };
        let entries = if has_entries {
            match self.log.entries_from(next, self.max_message_bytes)? {
                Some(entries) => entries,
                None => return self.send_snapshot(to),
            }
        } else {
            Entries::default()
        };
        let (count, bytes) = (entries.len(), payload_bytes(&entries));
        self.send(
            to,
            MessageBody::AppendEntries {
                prev_index,
                prev_term,
                commit,
                entries,
            },
        );
        if let Some(peer) = self.tracker.progress.get_mut(to) {
            peer.sent_entries(count, bytes);
            peer.sent_commit = commit;
        }
        Ok(true)
        // ANCHOR_END: send_what
    }
    // ANCHOR_END: send_append

    /// Sends a snapshot, because the entries that the follower needs are compacted.
    #[cold]
    // ANCHOR: send_snapshot
    fn send_snapshot(&mut self, follower: NodeId) -> Result<bool, Error> {
        let Some(peer) = self.tracker.progress.get_mut(follower) else {
            return Ok(false);
        };
        if !peer.recently_active {
            // The follower has not responded recently. A snapshot is large, so do not send one
            // until the follower is known to be reachable.
            return Ok(false);
        }
        let Some(snapshot) = self.log.snapshot()? else {
            return Ok(false);
        };
        if snapshot.is_empty() {
            return Err(Error::Invariant(
                "the log was compacted, but there is no snapshot",
            ));
        }
        let index = snapshot.index;
        peer.become_snapshot(index);
        self.events.emit(|| Event::SentSnapshot { follower, index });
        self.send(
            follower,
            MessageBody::InstallSnapshot {
                snapshot: Box::new(snapshot),
            },
        );
        Ok(true)
    }
    // ANCHOR_END: send_snapshot

    /// Starts a round of heartbeats for a pending read, either immediately or with the next
    /// `Ready`. One round serves all earlier reads.
    pub(crate) fn heartbeat_for_reads(&mut self) {
        match self.append_messages {
            AppendMessages::PerReady => self.due.heartbeats = true,
            AppendMessages::PerProposal => self.broadcast_heartbeat(),
        }
    }

    /// Sends a heartbeat to all followers.
    // ANCHOR: heartbeat
    pub(crate) fn broadcast_heartbeat(&mut self) {
        self.due.heartbeats = false;
        let read = match self.read_mode {
            ReadMode::Safe => self.reads.newest(),
            ReadMode::Lease => Some(self.reads.begin_round()),
        };
        let committed = self.log.committed();
        for place in 0..self.tracker.progress.len() {
            let Some(to) = self.peer_at(place) else {
                continue;
            };
            let Some(peer) = self.tracker.progress.get_mut(to) else {
                continue;
            };
            // The follower's log may differ from the leader's after `match_index`, so the commit
            // index in the heartbeat must not exceed `match_index` (trap 7).
            let commit = peer.match_index.min(committed);
            peer.sent_commit = commit;
            self.send(to, MessageBody::Heartbeat { commit, read });
        }
    }
    // ANCHOR_END: heartbeat

    /// Commits all entries that a majority has stored, and returns whether the commit index has
    /// changed.
    ///
    /// An entry is committed by counting its replicas only if it is from the current term. All
    /// earlier entries are then committed with it (paper, section 5.4.2 and figure 8, trap 1).
    // ANCHOR: maybe_commit
    pub(crate) fn maybe_commit(&mut self) -> Result<bool, Error> {
        let index = self.tracker.quorum_index();
        if index <= self.log.committed()
            || !self.log.contains(EntryId {
                index,
                term: self.term,
            })?
        {
            return Ok(false);
        }
        self.log.commit_to(index)?;
        Ok(true)
    }
    // ANCHOR_END: maybe_commit

    /// Returns `true` if an entry of the leader's own term is committed. Only then does the leader
    /// know which entries are committed (paper, section 8).
    pub(crate) fn committed_in_own_term(&self) -> Result<bool, Error> {
        Ok(self.log.term(self.log.committed())? == Some(self.term))
    }

    /// Handles the response to an append, from a follower or from the leader itself.
    pub(crate) fn handle_append_response(
        &mut self,
        from: NodeId,
        outcome: AppendOutcome,
    ) -> Result<(), Error> {
        let Some(peer) = self.tracker.progress.get_mut(from) else {
            return Ok(());
        };
        peer.recently_active = true;
        match outcome {
            AppendOutcome::Accepted { match_index } => self.handle_accepted(from, match_index),
            AppendOutcome::Rejected {
                prev_index,
                hint_index,
                hint_term,
            } => {
                let hint = EntryId {
                    index: hint_index,
                    term: hint_term,
                };
                self.handle_rejected(from, prev_index, hint)
            }
        }
    }

    /// Handles a rejected append. Moves the follower's `next` index back to where the logs might
    /// match, skipping whole terms at a time (paper, end of section 5.3).
    #[cold]
    fn handle_rejected(
        &mut self,
        follower: NodeId,
        prev_index: Index,
        hint: EntryId,
    ) -> Result<(), Error> {
        let probe = if hint.term > 0 {
            self.log.find_conflict_by_term(hint.index, hint.term)?.index
        } else {
            hint.index
        };
        let Some(peer) = self.tracker.progress.get_mut(follower) else {
            return Ok(());
        };
        if !peer.reject(prev_index, probe) {
            return Ok(());
        }
        if peer.state == ProgressState::Replicate {
            peer.become_probe();
        }
        self.announce_progress(follower);
        self.send_append(follower, WhenEmpty::Send)?;
        Ok(())
    }

    fn handle_accepted(&mut self, from: NodeId, match_index: Index) -> Result<(), Error> {
        let urgent_commit = self.urgent_commit();
        let Some(peer) = self.tracker.progress.get_mut(from) else {
            return Ok(());
        };
        // ANCHOR: accepted_state
        // While the leader is probing, even an acknowledgement that does not advance `match_index`
        // proves that the logs match. But it counts only if it answers the latest probe, not a
        // message from an earlier term.
        let matches_probe = peer.state == ProgressState::Probe
            && (peer.match_index, peer.next) == (match_index, match_index + 1);
        if !peer.acknowledge(match_index) && !matches_probe {
            return Ok(());
        }
        let state = peer.state;
        let log_continues =
            state == ProgressState::Snapshot && peer.match_index + 1 >= self.log.first_index()?;
        match state {
            ProgressState::Probe => peer.become_replicate(),
            // Resume normal replication if the leader's log still has all entries after the
            // acknowledged index. The leader must not insist on an acknowledgement of the snapshot:
            // a follower that has caught up by other means never sends one (trap 16).
            ProgressState::Snapshot if log_continues => {
                peer.become_probe();
                peer.become_replicate();
            }
            ProgressState::Snapshot => {}
            ProgressState::Replicate => peer.inflights.free_up_to(match_index),
        }
        // ANCHOR_END: accepted_state
        let lacks_commit = peer.can_advance_commit(self.log.committed(), urgent_commit);
        let lacks_entries = peer.next <= self.log.last_index();
        if state != ProgressState::Replicate {
            self.announce_progress(from);
        }
        // Only an acknowledgement beyond the commit index can commit anything new.
        if match_index > self.log.committed() && self.maybe_commit()? {
            self.release_postponed_reads()?;
            self.broadcast_commit()?;
        } else if from != self.id && lacks_commit {
            self.send_append(from, WhenEmpty::Send)?;
        }
        if from != self.id {
            if lacks_entries {
                // The window may have room for several messages.
                while self.send_append(from, WhenEmpty::Skip)? {}
            }
            self.finish_transfer(from);
        }
        Ok(())
    }

    pub(crate) fn handle_heartbeat_response(
        &mut self,
        from: NodeId,
        read: Option<ReadId>,
    ) -> Result<(), Error> {
        let last_index = self.log.last_index();
        let Some(peer) = self.tracker.progress.get_mut(from) else {
            return Ok(());
        };
        peer.recently_active = true;
        peer.paused_until_answer = false;
        // The follower is alive, so send what it may be missing.
        if peer.match_index < last_index || peer.state == ProgressState::Probe {
            self.send_append(from, WhenEmpty::Send)?;
        }
        if let Some(read) = read {
            self.acknowledge_read(from, read);
        }
        Ok(())
    }

    /// Handles the report that `follower` is unreachable. Messages in the window may be lost, so
    /// the leader starts to probe again.
    pub(crate) fn report_unreachable(&mut self, follower: NodeId) {
        if self.role != Role::Leader {
            return;
        }
        if let Some(peer) = self.tracker.progress.get_mut(follower)
            && peer.state == ProgressState::Replicate
        {
            peer.become_probe();
            self.announce_progress(follower);
        }
    }

    /// Handles a report that says whether a snapshot has arrived.
    pub(crate) fn report_snapshot(&mut self, follower: NodeId, arrived: bool) {
        if self.role != Role::Leader {
            return;
        }
        let Some(peer) = self.tracker.progress.get_mut(follower) else {
            return;
        };
        if peer.state != ProgressState::Snapshot {
            return;
        }
        if !arrived {
            peer.pending_snapshot = 0;
        }
        peer.become_probe();
        // Wait until the follower acknowledges the snapshot or, if the snapshot was lost, until it
        // responds to a heartbeat.
        peer.paused_until_answer = true;
        self.announce_progress(follower);
    }

    #[cold]
    fn announce_progress(&mut self, follower: NodeId) {
        if let Some(peer) = self.tracker.progress.get(follower) {
            let (state, next) = (peer.state, peer.next);
            self.events.emit(|| Event::FollowerProgress {
                follower,
                state,
                next,
            });
        }
    }
}
