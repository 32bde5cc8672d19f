//! Putting configuration changes into effect (dissertation, chapter 4).
//!
//! In the dissertation, a node uses a new configuration as soon as the change is in its log. Here,
//! as in etcd, a node waits until the change is applied. Both approaches are safe as long as there
//! is only one change at a time. The advantage of waiting is that a change never has to be undone,
//! because a committed entry cannot be overwritten.

use crate::conf_change::{self, Changer, ConfChange, Membership};
use crate::entry::Payload;
use crate::error::Error;
use crate::event::Event;
use crate::raft::Raft;
use crate::replication::WhenEmpty;
use crate::state::{ConfState, Role, Snapshot};
use crate::storage::Storage;
use crate::{Index, NodeId};

impl<S: Storage> Raft<S> {
    /// Applies a committed configuration change.
    pub(crate) fn apply_conf_change(&mut self, change: &ConfChange) -> Result<ConfState, Error> {
        let last_index = self.log.last_index();
        let outcome = Changer::new(&self.tracker, last_index).apply(change)?;
        self.switch_to(outcome)
    }

    /// Switches to another configuration.
    // ANCHOR: switch_to
    pub(crate) fn switch_to(&mut self, (config, progress): Membership) -> Result<ConfState, Error> {
        self.tracker.config = config;
        self.tracker.progress = progress;
        let config = &self.tracker.config;
        self.events
            .emit(|| Event::SwitchedConfiguration(config.clone()));
        let state = config.conf_state();

        if self.role != Role::Leader {
            return Ok(state);
        }
        let leads_as_voter = self
            .tracker
            .progress
            .get(self.id)
            .is_some_and(|own| !own.is_learner);
        if !leads_as_voter && self.step_down_on_removal {
            // The change removed or demoted this leader (dissertation, section 4.2.2).
            self.become_follower(self.term, None);
            return Ok(state);
        }
        self.answer_confirmed_reads();
        if self.maybe_commit()? {
            // If voters were removed, more entries may now be stored on a majority.
            self.release_postponed_reads()?;
            self.broadcast_append()?;
        } else {
            // Start replication to new nodes immediately, without waiting for the next proposal.
            for place in 0..self.tracker.progress.len() {
                if let Some(peer) = self.peer_at(place) {
                    self.send_append(peer, WhenEmpty::Skip)?;
                }
            }
        }
        self.abort_transfer_to_non_voter();
        Ok(state)
    }
    // ANCHOR_END: switch_to

    /// Switches to the configuration of a snapshot that has been persisted.
    #[cold]
    pub(crate) fn adopt_configuration_of(&mut self, snapshot: &Snapshot) -> Result<(), Error> {
        let limit = self.tracker.inflight_limit;
        let restored = conf_change::restore(&snapshot.conf_state, limit, snapshot.index)?;
        self.switch_to(restored).map(|_| ())
    }

    /// Reapplies the configuration changes in entries `from + 1..=to`. A restarted node must do so
    /// if its stored configuration lags behind its state machine.
    pub(crate) fn replay_conf_changes(&mut self, from: Index, to: Index) -> Result<(), Error> {
        const PAGE: u64 = 1 << 20;
        let mut low = from.saturating_add(1).max(self.log.first_index()?);
        while low <= to {
            let page = self.log.slice(low, to + 1, PAGE)?;
            for change in page.iter().filter_map(|entry| entry.conf_change()) {
                // If the change is invalid, all nodes ignored it the first time, so ignore it
                // again.
                match self.apply_conf_change(change) {
                    Ok(_) | Err(Error::ConfChange(_)) => {}
                    Err(error) => return Err(error),
                }
            }
            low += (page.len() as Index).max(1);
        }
        Ok(())
    }

    /// After a restart, commits all configuration changes in the log except the last one.
    ///
    /// A leader proposes a change only after it has applied the previous one, so a later change
    /// proves that the earlier one is committed. But a crash can leave both changes in the log and
    /// lose the commit index that arrived with the later change. The node would then campaign with
    /// a configuration that is two changes out of date, and could win even though the current
    /// voters have elected another leader.
    // ANCHOR: proven_changes
    pub(crate) fn commit_proven_changes(&mut self) -> Result<(), Error> {
        if !self.validate_conf_changes {
            return Ok(());
        }
        let last_index = self.log.last_index();
        // When a cluster is bootstrapped, its first members write several changes at once, and a
        // crash may lose some of them. The node can be sure that it has all of these changes only
        // if an entry from a leader follows them.
        let mut founding = 0;
        while founding < last_index
            && self.log.next_conf_change(founding + 1, founding + 1)? == Some(founding + 1)
        {
            founding += 1;
        }
        if founding == last_index {
            return Ok(());
        }
        self.log.commit_to(founding)?;
        let mut next = self.log.committed() + 1;
        let mut before = None;
        while let Some(change) = self.log.next_conf_change(next, last_index)? {
            if let Some(proven) = before.replace(change) {
                self.log.commit_to(proven)?;
            }
            next = change + 1;
        }
        Ok(())
    }
    // ANCHOR_END: proven_changes

    /// Records that all entries up to `index`, with a total size of `bytes`, have been applied.
    pub(crate) fn applied_to(&mut self, index: Index, bytes: u64) -> Result<(), Error> {
        self.log.applied_to(index.max(self.log.applied()), bytes)?;
        self.leave_joint_automatically()
    }

    /// Proposes to leave a joint configuration if `auto_leave` is set. If the proposal is dropped,
    /// the leader tries again later.
    // ANCHOR: leave_automatically
    pub(crate) fn leave_joint_automatically(&mut self) -> Result<(), Error> {
        let due = self.tracker.config.auto_leave
            && self.role == Role::Leader
            && self.log.applied() >= self.pending_conf_index;
        if !due {
            return Ok(());
        }
        match self.propose([Payload::from(ConfChange::leave_joint())]) {
            Ok(_) | Err(Error::ProposalDropped { .. }) => Ok(()),
            Err(error) => Err(error),
        }
    }
    // ANCHOR_END: leave_automatically

    /// Initializes a new cluster. The first entries of its log add the `founders` as voters.
    pub(crate) fn bootstrap(&mut self, founders: Vec<(NodeId, bytes::Bytes)>) -> Result<(), Error> {
        use crate::conf_change::Change;
        let has_promised = self.term != 0 || self.log.committed() != 0;
        if has_promised || !self.tracker.progress.is_empty() {
            return Err(Error::AlreadyBootstrapped);
        }
        // All founders must write the same entries, regardless of the order of their arguments.
        let mut founders = founders;
        founders.sort_by_key(|(id, _)| *id);
        if founders.is_empty() || founders.windows(2).any(|pair| pair[0].0 == pair[1].0) {
            return Err(Error::InvalidConfig(
                "the list of founders is empty or contains an id twice".to_owned(),
            ));
        }
        if founders.iter().any(|(id, _)| *id == 0) {
            return Err(Error::InvalidConfig("0 is not a valid node id".to_owned()));
        }
        let changes: Vec<ConfChange> = founders
            .into_iter()
            .map(|(id, context)| ConfChange::single(Change::AddVoter(id)).with_context(context))
            .collect();
        let entries: Vec<_> = changes
            .iter()
            .zip(1..)
            .map(|(change, index)| crate::Entry {
                term: 1,
                index,
                payload: change.clone().into(),
            })
            .collect();
        // A torn write during an earlier bootstrap can leave entries in the log but no hard state.
        // Bootstrapping may be repeated if those entries match the new ones.
        let last_index = self.log.last_index();
        if last_index > entries.len() as Index {
            return Err(Error::AlreadyBootstrapped);
        }
        let written = self.log.slice(1, last_index + 1, u64::MAX)?;
        if written.iter().zip(&entries).any(|(old, new)| old != new) {
            return Err(Error::AlreadyBootstrapped);
        }
        self.become_follower(1, None);
        self.log.append(entries.into())?;
        self.log.commit_to(changes.len() as Index)?;
        // The entries are handed out to be applied like all others. But the configuration takes
        // effect now, so the node knows the other members from the start.
        for change in &changes {
            self.apply_conf_change(change)?;
        }
        Ok(())
    }
}
