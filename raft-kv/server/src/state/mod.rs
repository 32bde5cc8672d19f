//! The replicated state: the store, and what etcd's API needs besides the keys.
//!
//! The additional data is a small set of named *records*: users and roles, alarms, and the members'
//! names and addresses. The records are saved together with the keys and included in snapshots, but
//! have no revisions.
//!
//! The log stores [`Command`]s. Saved states and snapshots store [`Output`]s, as the answers that a
//! client may ask for again. Read [`formats`](crate::formats) before you change these types.

pub(crate) mod access;
mod carried;
pub(crate) mod checked;
pub(crate) mod checkpoint;
pub(crate) mod clocks;
pub(crate) mod entry;
pub mod jump;
pub(crate) mod leases;

use std::collections::BTreeMap;
use std::io::{self, Read};
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use bytes::Bytes;
use raft_kv_store::{CLUSTER_VERSION, History, Reader, Store, api};
use raft_node::{Context, Image, Machine};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

pub use self::access::{Caller, Use};
use self::access::{Login, SharedAccess};
use self::checkpoint::Checkpoint;
use self::entry::{Action, Entry, Sender};
pub use self::leases::{LeaseCommand, LeaseOutput};
use self::leases::{Leases, SharedClocks};
use crate::formats::{
    AUTH_RECORD, CARRIED_PREFIX, HEADERS_SINCE_VERSION, LEASES_RECORD, LIMITS_SINCE_VERSION,
    NAMES_RECORD, RAISED_LIMITS_SINCE_VERSION,
};
use crate::limits::{
    MAX_LEASES, MAX_OPERATIONS, MAX_OPERATIONS_CEILING, MAX_RECORD, MAX_RECORDS, MAX_RECORDS_SIZE,
};
use crate::metrics::Activity;

/// The names of the records that the state machine maintains itself. `Command::Extra` cannot change
/// these records.
const RESERVED: [&str; 2] = [NAMES_RECORD, LEASES_RECORD];

/// All records by name. They are small, and every request may need them, so they are in memory.
pub type Records = BTreeMap<String, Bytes>;

/// A change of the replicated state, as the log stores it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Changes keys or leases.
    Store(api::Command),
    /// Changes records.
    Extra(RecordUpdate),
    /// Changes how long leases have left.
    Lease(LeaseCommand),
    /// A change by a client whose token has not been checked. It has no effect if authentication is
    /// enabled. From cluster version 4 on, members say this in the entry's header instead.
    Unauthenticated(Change),
    /// Raises the revision of a restored cluster, if it still [has to](jump).
    Jump(api::Revision),
}

/// What a client can change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// As [`Command::Store`].
    Store(api::Command),
    /// As [`Command::Extra`].
    Extra(RecordUpdate),
}

impl Command {
    /// Wraps a `Store` or `Extra` command so that it has no effect if authentication is enabled.
    /// Returns other commands unchanged.
    pub(crate) fn unauthenticated(self) -> Self {
        match self {
            Command::Store(command) => Command::Unauthenticated(Change::Store(command)),
            Command::Extra(change) => Command::Unauthenticated(Change::Extra(change)),
            other => other,
        }
    }
}

impl From<api::Command> for Command {
    fn from(command: api::Command) -> Self {
        Command::Store(command)
    }
}

/// An atomic change to one or more records.
///
/// If the new value of a record depends on the old one, use
/// [`Member::update`](crate::member::Member::update).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordUpdate {
    /// The change is applied only if these records still have these values. `None` means that the
    /// record does not exist.
    pub expected: Vec<(String, Option<Bytes>)>,
    /// The new values. `None` deletes the record.
    pub changes: Vec<(String, Option<Bytes>)>,
}

/// The result of a [`Command`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Output {
    /// The result of [`Command::Store`].
    Store(api::Outcome),
    /// The result of [`Command::Extra`]. A grant that would exceed [`MAX_LEASES`] also has this
    /// result, with [`RecordUpdateResult::TooLarge`].
    Extra(RecordUpdateResult),
    /// The result of [`Command::Lease`].
    Lease(LeaseOutput),
    /// The command had no effect, because authentication is enabled and the sender has no valid
    /// token or lacks a permission.
    NotAuthenticated,
}

/// The result of an [`RecordUpdate`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RecordUpdateResult {
    /// The records have their new values.
    Yes,
    /// An expected value differed. Below cluster version 4, also: the user lacks a permission.
    Unexpected,
    /// The change would exceed [`MAX_RECORD`], [`MAX_RECORDS`] or [`MAX_RECORDS_SIZE`], or the name
    /// of a record is not allowed.
    TooLarge,
}

/// The replicated state of one member.
pub struct State {
    store: Store,
    records: watch::Sender<Arc<Records>>,
    leases: Leases,
    access: SharedAccess,
    /// The cluster's version, as of the last applied entry.
    version: Arc<AtomicU32>,
    checkpoint: Checkpoint,
    activity: Activity,
    /// The sender in the header of the entry that is about to be applied.
    sender: Sender,
    /// Whether a restart would replay a [`Command::Jump`], which older programs cannot read.
    has_unsaved_jump: bool,
}

impl State {
    /// Creates the state from a store. `records` and `clocks` are shared handles, and may come from
    /// the state that this one replaces. Code that holds these handles then sees the new state.
    fn with(
        store: Store,
        records: watch::Sender<Arc<Records>>,
        clocks: SharedClocks,
        access: SharedAccess,
        version: Arc<AtomicU32>,
    ) -> io::Result<Self> {
        let mut loaded = Records::new();
        let names = store.extra(NAMES_RECORD).unwrap_or_default();
        for name in names
            .split(|byte| *byte == 0)
            // An import from etcd lists every record that it finds.
            .filter(|name| !name.is_empty() && !name.starts_with(CARRIED_PREFIX.as_bytes()))
        {
            let name = std::str::from_utf8(name)
                .map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))?;
            let record = store.extra(name).ok_or_else(|| {
                let why = format!("the store has no record `{}`", name.escape_debug());
                io::Error::new(io::ErrorKind::InvalidData, why)
            })?;
            loaded.insert(name.to_owned(), record);
        }
        access.set(loaded.get(AUTH_RECORD));
        records.send_replace(Arc::new(loaded));
        Ok(State {
            leases: Leases::load(&store, clocks)?,
            store,
            records,
            access,
            version,
            checkpoint: Checkpoint::default(),
            activity: Activity::default(),
            sender: Sender::Member,
            has_unsaved_jump: false,
        })
    }

    /// Opens the state like [`Machine::open`], with `bytes` of memory for the store's caches.
    pub(crate) fn open_with_cache(
        directory: &Path,
        bytes: usize,
    ) -> io::Result<(Self, Option<Vec<u8>>)> {
        let store = Store::open_with_cache(directory, bytes)?;
        let note = store.note();
        let state = State::with(
            store,
            watch::Sender::default(),
            SharedClocks::default(),
            SharedAccess::default(),
            Arc::new(AtomicU32::new(1)),
        );
        Ok((state?, note))
    }

    /// Lets a restored backup have the newest file format, although its cluster begins at version 1.
    pub(crate) fn restore_to_newest_format(&mut self) {
        // A restore deletes this record, and every member writes to it when it starts.
        let is_restored = |records: &Records| !records.contains_key(crate::formats::MEMBERS_RECORD);
        self.store.use_newest_format_if(is_restored);
    }

    /// Gives every lease its full time to live.
    pub(crate) fn reset_leases(&mut self) {
        self.leases.reset(&mut self.store);
    }

    /// Returns a reader for the keys. The reader can be used on any thread.
    pub fn reader(&self) -> Reader {
        self.store.reader()
    }

    /// The revision after the last command.
    pub(crate) fn revision(&self) -> api::Revision {
        self.store.revision()
    }

    /// The history of the keys, up to the last command.
    pub(crate) fn history(&self) -> History {
        self.store.history()
    }

    /// Returns a receiver that tracks the records.
    pub fn records(&self) -> watch::Receiver<Arc<Records>> {
        self.records.subscribe()
    }

    /// The time that leases have left.
    pub(crate) fn clocks(&self) -> SharedClocks {
        self.leases.clocks()
    }

    /// A handle that tracks the users and roles.
    pub(crate) fn access(&self) -> SharedAccess {
        self.access.clone()
    }

    /// The state as of the last comparison of hashes.
    pub(crate) fn checkpoint(&self) -> &Checkpoint {
        &self.checkpoint
    }

    /// A handle that tracks the cluster's version.
    pub(crate) fn version(&self) -> Arc<AtomicU32> {
        Arc::clone(&self.version)
    }

    /// The counters of proposals and saves.
    pub(crate) fn activity(&self) -> Activity {
        self.activity.clone()
    }

    fn has_version(&self, version: u32) -> bool {
        self.version.load(Ordering::Relaxed) >= version
    }

    /// Applies a command with the sender from its header.
    pub(crate) fn apply_from(&mut self, sender: Sender, command: Command) -> Output {
        let version = self.version.load(Ordering::Relaxed);
        let Entry { sender, action } = Entry::new(sender, command, version);
        match (sender, action) {
            (sender, Action::Lease(command)) => {
                let before = self.leases.count();
                let output = self
                    .leases
                    .apply(&mut self.store, &sender, command, version);
                let expired = before.saturating_sub(self.leases.count()) as u64;
                self.activity.expired.inc_by(expired);
                self.activity.revoked.inc_by(expired);
                Output::Lease(output)
            }
            (Sender::Unchecked, _) if self.access.get().enabled => Output::NotAuthenticated,
            (Sender::User(user), Action::Store(command)) => self.apply_checked(user, command),
            (_, Action::Store(command)) => self.apply_to_store(command),
            (_, Action::Records(update)) => Output::Extra(self.change(&update)),
            (_, Action::Jump(revision)) => {
                self.has_unsaved_jump = true;
                let result = self.change(&jump::end(self.store.revision()));
                if result == RecordUpdateResult::Yes {
                    self.store.jump_to(revision);
                }
                Output::Extra(result)
            }
        }
    }

    fn apply_checked(&mut self, user: Login, command: api::Command) -> Output {
        let Ok(caller) = Caller::with(self.access.get(), Some(user)) else {
            return Output::NotAuthenticated;
        };
        if caller.may_apply(&command, &self.store.reader()).is_ok() {
            self.apply_to_store(command)
        } else if self.has_version(HEADERS_SINCE_VERSION) {
            Output::NotAuthenticated
        } else {
            Output::Extra(RecordUpdateResult::Unexpected)
        }
    }

    fn apply_to_store(&mut self, command: api::Command) -> Output {
        if matches!(command, api::Command::Grant(..))
            && self.has_version(LIMITS_SINCE_VERSION)
            && self.leases.count() >= MAX_LEASES
        {
            return Output::Extra(RecordUpdateResult::TooLarge);
        }
        let lease = match &command {
            api::Command::Grant(id, ttl) => Some((*id, Some(*ttl))),
            api::Command::Revoke(id) => Some((*id, None)),
            _ => None,
        };
        // The member that proposed the command has checked its own, lower limit.
        let max_operations = if self.has_version(RAISED_LIMITS_SINCE_VERSION) {
            MAX_OPERATIONS_CEILING
        } else {
            MAX_OPERATIONS
        };
        let outcome = self.store.apply_within(command, max_operations);
        if let Ok(answer) = &outcome.result {
            self.activity.count(answer);
        }
        if let Some((id, ttl)) = lease
            && outcome.result.is_ok()
        {
            self.leases.changed(&mut self.store, id, ttl);
            match ttl {
                Some(_) => self.activity.granted.inc(),
                None => self.activity.revoked.inc(),
            }
        }
        Output::Store(outcome)
    }

    fn change(&mut self, change: &RecordUpdate) -> RecordUpdateResult {
        let mut records = Records::clone(&self.records.borrow());
        let is_as_expected =
            |(name, value): &(String, Option<Bytes>)| records.get(name) == value.as_ref();
        if !change.expected.iter().all(is_as_expected) {
            return RecordUpdateResult::Unexpected;
        }
        let is_allowed = |(name, value): &(String, Option<Bytes>)| {
            let size = name.len() + value.as_ref().map_or(0, Bytes::len);
            // Zero bytes separate the names in the stored list.
            size <= MAX_RECORD
                && !name.is_empty()
                && !name.contains('\0')
                && !name.starts_with(CARRIED_PREFIX)
                && !RESERVED.contains(&&name[..])
        };
        if !change.changes.iter().all(is_allowed) {
            return RecordUpdateResult::TooLarge;
        }
        let (had, had_bytes) = (records.len(), size(&records));
        for (name, value) in &change.changes {
            match value {
                Some(value) => records.insert(name.clone(), value.clone()),
                None => records.remove(name),
            };
        }
        // A state that is beyond a limit can still be changed, but cannot grow.
        let is_too_large = self.has_version(LIMITS_SINCE_VERSION)
            && size(&records) > MAX_RECORDS_SIZE.max(had_bytes);
        if is_too_large || records.len() > MAX_RECORDS.max(had) {
            return RecordUpdateResult::TooLarge;
        }
        for (name, value) in &change.changes {
            self.store.set_extra(name, value.as_deref());
        }
        let names: Vec<&str> = records.keys().map(String::as_str).collect();
        self.store
            .set_extra(NAMES_RECORD, Some(names.join("\0").as_bytes()));
        self.checkpoint.capture(change, &self.store, &records);
        if change.changes.iter().any(|(name, _)| name == AUTH_RECORD) {
            self.access.set(records.get(AUTH_RECORD));
        }
        self.records.send_replace(Arc::new(records));
        RecordUpdateResult::Yes
    }
}

/// The size of the records, including their names, in bytes.
fn size(records: &Records) -> usize {
    let sizes = records.iter().map(|(name, value)| name.len() + value.len());
    sizes.sum()
}

impl Machine for State {
    type Command = Command;
    type Output = Output;

    const CLUSTER_VERSIONS: RangeInclusive<u32> = 1..=CLUSTER_VERSION;

    fn new() -> Self {
        State {
            store: Store::in_memory(),
            records: watch::Sender::default(),
            leases: Leases::default(),
            access: SharedAccess::default(),
            version: Arc::new(AtomicU32::new(1)),
            checkpoint: Checkpoint::default(),
            activity: Activity::default(),
            sender: Sender::Member,
            has_unsaved_jump: false,
        }
    }

    fn header_length(entry: &[u8]) -> usize {
        entry::header_length(entry)
    }

    fn before_apply(&mut self, context: &Context) {
        self.sender = Sender::in_header(context.header());
    }

    fn apply(&mut self, command: Command) -> Output {
        let sender = std::mem::take(&mut self.sender);
        self.apply_from(sender, command)
    }

    fn is_quick(&self, command: &Command) -> bool {
        match command {
            Command::Store(command) | Command::Unauthenticated(Change::Store(command)) => {
                // The permission for a lease depends on all of its keys.
                let has_lease = matches!(command, api::Command::Put(put) if put.lease != 0);
                self.store.is_quick(command) && !(has_lease && self.access.get().enabled)
            }
            Command::Extra(_)
            | Command::Lease(_)
            | Command::Unauthenticated(_)
            | Command::Jump(_) => false,
        }
    }

    fn set_cluster_version(&mut self, version: u32) {
        self.store.set_cluster_version(version);
        self.version.store(version, Ordering::Relaxed);
    }

    fn image(&self) -> io::Result<Image> {
        self.checkpoint.check()?;
        self.store.image()
    }

    fn restore(from: &mut dyn Read) -> io::Result<Self> {
        State::new().restore_over(from)
    }

    fn open(directory: &Path) -> io::Result<(Self, Option<Vec<u8>>)> {
        State::open_with_cache(directory, raft_kv_store::DEFAULT_CACHE_BYTES)
    }

    fn end_batch(&mut self) -> io::Result<()> {
        self.store.commit()
    }

    fn save(&mut self, note: &[u8]) -> io::Result<bool> {
        let _timer = self.activity.saves.start_timer();
        Machine::save(&mut self.store, note).inspect(|_| self.has_unsaved_jump = false)
    }

    fn wants_save(&self) -> bool {
        self.has_unsaved_jump || self.store.wants_save()
    }

    fn space_to_restore(image: Image) -> io::Result<Option<u64>> {
        Store::space_to_restore(image)
    }

    fn restore_over(self, from: &mut dyn Read) -> io::Result<Self> {
        let clocks = self.clocks();
        // Nobody may read the new keys under the old permissions.
        let store = self.store.restore_over_with(from, |view| {
            self.access.set(view.extra(AUTH_RECORD).as_ref());
            Ok(())
        })?;
        let mut state = State::with(store, self.records, clocks, self.access, self.version)?;
        state.activity = self.activity;
        Ok(state)
    }
}

#[cfg(test)]
mod tests;
