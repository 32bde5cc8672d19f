//! Applies committed entries, and answers reads.

use std::collections::BTreeMap;
use std::io::Read;
use std::sync::Arc;
use std::time::SystemTime;

use raft_kernel::{ApplyWork, Entry, EntryId, Index};

use super::imaging::Twin;
use super::recovery::restore;
use super::{Feed, Sample, Sampler, SnapshotImage, Trail};
use crate::core::{Apply, ReadyReads};
use crate::counters::Tally;
use crate::disk;
use crate::machine::encoding::is_incompatible;
use crate::machine::{Image, Machine};
use crate::replica::{Effect, Members, Replica, Transition};
use crate::stop::{StopKind, StopReason};
use crate::store::{Identity, SnapshotInfo, StoreError};

/// A full disk stops the node once the entries since the last save exceed this many bytes, because
/// the state machine holds their effects in memory.
const MAX_UNSAVED: u64 = 256 << 20;

/// When to make the state durable: as soon as either limit is reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Limits {
    /// The number of entries since the last save or snapshot.
    pub(crate) entries: u64,
    /// The size of the entries since the last save or snapshot, in bytes.
    pub(crate) bytes: u64,
}

/// How often the state becomes durable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SaveRules {
    /// When to write a snapshot.
    pub(crate) snapshots: Limits,
    /// When to save a state machine that keeps its state in files of its own.
    pub(crate) saves: Limits,
}

/// The replicated state, and the reads that wait for it.
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
pub(crate) struct Applying<M: Machine, R> {
    replica: Replica<M>,
    waiting: BTreeMap<Index, Vec<R>>,
    identity: Identity,
    /// Whether the state machine keeps its own state.
    keeps_state: bool,
    limits: Limits,
    /// The number and the size of the entries that were applied since the last save or snapshot.
    entries: u64,
    bytes: u64,
    /// Whether the state was restored from a snapshot and has not been saved since.
    has_restored: bool,
    /// Whether the version has risen since the last save or snapshot, with types stored by name.
    has_risen: bool,
    /// Whether another node needs a snapshot.
    is_snapshot_wanted: bool,
    tally: Tally,
    feed: Arc<Feed<M::Output>>,
    pub(crate) sampler: Sampler,
}

/// The result of applying entries.
pub(crate) struct Applied<O> {
    pub(crate) work: ApplyWork,
    pub(crate) effects: Vec<Effect<O>>,
    /// The members, if they may have changed.
    pub(crate) members: Option<Members>,
}

/// Why the state was not saved.
pub(crate) enum NotSaved {
    /// The disk is full. The state machine still works, and the log still has the entries.
    NoSpace(StoreError),
    /// The node must stop.
    Fatal(StopReason),
}

impl<M: Machine, R> Applying<M, R> {
    pub(crate) fn new(
        replica: Replica<M>,
        identity: Identity,
        keeps_state: bool,
        rules: SaveRules,
    ) -> Self {
        Applying {
            replica,
            waiting: BTreeMap::new(),
            identity,
            keeps_state,
            limits: if keeps_state {
                rules.saves
            } else {
                rules.snapshots
            },
            entries: 0,
            bytes: 0,
            has_restored: false,
            has_risen: false,
            is_snapshot_wanted: false,
            tally: Tally::default(),
            feed: Feed::new(),
            sampler: Sampler::default(),
        }
    }

    /// The node's counters, which include the commands applied here.
    pub(crate) fn tally(&self) -> Tally {
        self.tally.clone()
    }

    /// Applies a batch of entries.
    pub(crate) fn apply(&mut self, apply: Apply) -> Result<Applied<M::Output>, StopReason> {
        let Apply {
            work,
            conf_states,
            session: ours,
            nonce: wanted,
        } = apply;
        let mut conf_states = conf_states.into_iter();
        let mut effects = Vec::new();
        let mut members_changed = false;
        self.replica.is_followed = self.feed.has_subscribers();
        for entry in &work.entries {
            let next = self.applied().index + 1;
            debug_assert_eq!(entry.index, next, "each entry is applied once, in order");
            self.entries += 1;
            self.bytes += entry.size();
            let conf_state = entry
                .conf_change()
                .and_then(|_| conf_states.next().flatten());
            let effect = self.replica.apply(entry, conf_state);
            if self.replica.is_followed {
                match (&self.replica.transition, &effect) {
                    (Transition::Unchanged, _) => {}
                    (Transition::Command(context), Effect::Applied { output, .. }) => {
                        self.feed.add(context, output);
                    }
                    _ => self.feed.interrupt(),
                }
            }
            let is_wanted = match &effect {
                Effect::None => false,
                Effect::Unsupported(why) => {
                    return Err(StopReason::new(StopKind::Incompatible, why));
                }
                Effect::Members => {
                    members_changed = true;
                    // A later program may no longer read the entries of earlier versions, so
                    // replace them with a snapshot now.
                    if self.replica.programs().raised_at == entry.index {
                        self.has_risen = true;
                    }
                    false
                }
                Effect::Opened { nonce, .. } => wanted == Some(*nonce),
                Effect::Applied { session, .. }
                | Effect::Refused { session, .. }
                | Effect::OutputLost { session, .. } => ours == Some(*session),
            };
            if M::HAS_DIGEST {
                self.sampler.after_entry(&self.replica);
            }
            if is_wanted {
                effects.push(effect);
            }
        }
        self.tally.count_commands(self.replica.take_command_count());
        let ended = self.replica.end_batch();
        ended.map_err(|error| {
            let index = self.replica.applied().index;
            let why = format!("the state machine has failed at entry {index}: {error}");
            StopReason::new(kind_of(&error, StopKind::StateMachine), why)
        })?;
        self.feed.notify();
        Ok(Applied {
            work,
            effects,
            members: members_changed.then(|| self.members()),
        })
    }

    /// Whether these entries are quick to apply.
    pub(crate) fn is_quick(&mut self, entries: &[Entry]) -> bool {
        !self.sampler.is_due_in(entries) && self.replica.is_quick(entries)
    }

    /// Asks for the digest of the state at `index`.
    pub(crate) fn sample(&mut self, index: Index) -> Sample {
        self.sampler.request(index, &self.replica)
    }

    /// Adds the digest of the current state to `trail`, if it is wanted there.
    pub(crate) fn visit(&self, trail: &mut Trail) {
        trail.visit(&self.replica);
    }

    /// Whether reads are waiting, or whether the state is due to be saved or written as a snapshot.
    pub(crate) fn has_more_to_do(&self) -> bool {
        let is_due = self.has_reached_limit() || self.keeps_state && self.machine().wants_save();
        is_due || !self.waiting.is_empty()
    }

    /// The members and the configuration.
    pub(crate) fn members(&self) -> Members {
        Members {
            by_id: self.replica.members().clone(),
            admissions: self.replica.admissions().clone(),
            conf_state: self.replica.conf_state().clone(),
            highest_id: self.replica.highest_id(),
            version: self.replica.version(),
            programs: self.replica.programs().clone(),
            trial: self.replica.trial.clone(),
        }
    }

    /// Replaces the state with that of a snapshot. Returns the remembered outputs of `session`, or
    /// `None` if that session has expired.
    pub(crate) fn restore(
        &mut self,
        snapshot: &SnapshotInfo,
        reader: impl Read,
        session: Option<u64>,
    ) -> Result<Option<BTreeMap<u64, M::Output>>, StopReason> {
        debug_assert!(
            snapshot.index >= self.applied().index,
            "a snapshot never takes the state back"
        );
        let replica = std::mem::replace(&mut self.replica, Replica::new());
        self.replica = restore(replica, snapshot, reader).map_err(|error| {
            let index = snapshot.index;
            let why = format!("cannot restore the snapshot at entry {index}: {error}");
            StopReason::new(kind_of(&error, StopKind::Storage), why)
        })?;
        self.feed.interrupt();
        self.feed.notify();
        (self.entries, self.bytes) = (0, 0);
        self.has_restored = true;
        let outputs = session.and_then(|session| self.replica.outputs(session));
        Ok(outputs.cloned())
    }

    /// Adds reads, and returns those that can be answered now.
    pub(crate) fn take_reads(&mut self, reads: ReadyReads<R>) -> Vec<R> {
        self.waiting
            .entry(reads.index)
            .or_default()
            .extend(reads.tickets);
        self.due_reads()
    }

    /// Removes and returns the reads that can be answered now.
    pub(crate) fn due_reads(&mut self) -> Vec<R> {
        let applied = self.replica.applied().index;
        let later = self.waiting.split_off(&(applied + 1));
        let due = std::mem::replace(&mut self.waiting, later);
        due.into_values().flatten().collect()
    }

    fn has_reached_limit(&self) -> bool {
        let is_full = self.entries >= self.limits.entries || self.bytes >= self.limits.bytes;
        // With a limit of 0, an idle node would otherwise write one snapshot after another.
        self.has_risen || is_full && self.entries > 0
    }

    /// Saves a state machine that keeps its own state, if a save is due. Returns the index of the
    /// last entry that the saved state includes.
    pub(crate) fn save_if_due(&mut self) -> Result<Option<Index>, NotSaved> {
        let is_due =
            || self.has_restored || self.has_reached_limit() || self.machine().wants_save();
        if !self.keeps_state || !is_due() {
            return Ok(None);
        }
        self.save().map(Some)
    }

    /// Saves the state before the node stops, so that the next start need not apply the last
    /// entries again.
    pub(crate) fn save_at_end(&mut self) -> Result<(), StopReason> {
        if self.keeps_state && (self.has_restored || self.entries > 0) {
            match self.save() {
                Ok(_) => {}
                Err(NotSaved::NoSpace(error)) => tracing::warn!(
                    "cannot save the state machine: {error}. Nothing is lost: the next start \
                     applies the log again"
                ),
                Err(NotSaved::Fatal(why)) => return Err(why),
            }
        }
        Ok(())
    }

    fn save(&mut self) -> Result<Index, NotSaved> {
        let index = self.replica.applied().index;
        let (kind, why) = match self.replica.save(&self.identity) {
            Ok(true) => {
                (self.entries, self.bytes, self.has_restored) = (0, 0, false);
                self.has_risen = false;
                return Ok(index);
            }
            Ok(false) => (
                StopKind::StateMachine,
                "the state machine no longer keeps its own state".to_owned(),
            ),
            Err(error) if disk::is_full(&error) && self.bytes <= MAX_UNSAVED => {
                return Err(NotSaved::NoSpace(StoreError::new(error)));
            }
            Err(error) => (
                kind_of(&error, StopKind::StateMachine),
                format!("the state machine cannot save its state after entry {index}: {error}"),
            ),
        };
        Err(NotSaved::Fatal(StopReason::new(kind, why)))
    }

    /// Requests a snapshot: for another node, or because the last periodic one has failed.
    pub(crate) fn want_snapshot(&mut self) {
        self.is_snapshot_wanted = true;
    }

    /// Returns an image for the next start, if the cluster has been through a migration. The next
    /// program may have deleted fields that the last commands still have.
    pub(crate) fn image_at_end(&mut self) -> Result<Option<SnapshotImage>, StoreError> {
        let has_migrated = M::NAMED_SINCE.is_some_and(|since| self.version() > since);
        if !has_migrated || M::state_type().is_none() || self.entries == 0 {
            return Ok(None);
        }
        self.want_snapshot();
        self.image_if_due()
    }

    /// Returns an image of the state if a snapshot is due. An error does not affect the state.
    pub(crate) fn image_if_due(&mut self) -> Result<Option<SnapshotImage>, StoreError> {
        let is_periodic = !self.keeps_state && self.has_reached_limit();
        if !std::mem::take(&mut self.is_snapshot_wanted) && !is_periodic {
            return Ok(None);
        }
        if !self.keeps_state {
            (self.entries, self.bytes, self.has_risen) = (0, 0, false);
        } else if self.has_restored {
            // A new snapshot would replace the received one, which is still the only durable state.
            return Err(StoreError::new("the last snapshot is not saved yet"));
        }
        let twin = self.keeps_state.then(|| Twin::of(&self.replica));
        Ok(Some(SnapshotImage {
            at: self.replica.applied(),
            conf_state: self.replica.conf_state().clone(),
            image: self.replica.image().map_err(StoreError::new)?,
            twin: twin.transpose().map_err(StoreError::new)?,
        }))
    }

    /// Writes the state to memory, and restores a second state machine from it.
    pub(crate) fn round_trip(&self) -> std::io::Result<M> {
        let mut bytes = Vec::new();
        self.replica.image()?(&mut bytes)?;
        let (at, conf_state) = (self.applied(), self.replica.conf_state().clone());
        Replica::<M>::restore(at, conf_state, &mut &bytes[..]).map(Replica::into_machine)
    }

    /// Whether the state machine keeps its own state.
    pub(crate) fn keeps_state(&self) -> bool {
        self.keeps_state
    }

    /// Returns the last entry, and an image of the state for a backup.
    pub(crate) fn export(&self) -> std::io::Result<(EntryId, Image)> {
        self.replica.export(BTreeMap::new())
    }

    pub(crate) fn feed(&self) -> Arc<Feed<M::Output>> {
        Arc::clone(&self.feed)
    }

    /// The cluster's version.
    pub(crate) fn version(&self) -> u32 {
        self.replica.version()
    }

    /// The time of the last command.
    pub(crate) fn time(&self) -> SystemTime {
        self.replica.time()
    }

    pub(crate) fn machine(&self) -> &M {
        self.replica.machine()
    }

    pub(crate) fn applied(&self) -> EntryId {
        self.replica.applied()
    }
}

fn kind_of(error: &std::io::Error, otherwise: StopKind) -> StopKind {
    if is_incompatible(error) {
        StopKind::Incompatible
    } else if disk::is_full(error) {
        StopKind::StorageFull
    } else {
        otherwise
    }
}
