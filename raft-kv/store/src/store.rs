//! The state machine: carries out commands.

mod footprint;
mod machine;
mod open;
mod save;
pub(crate) mod snapshot;

use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::Ordering;
use std::sync::{Arc, RwLock};

use bytes::Bytes;

use crate::api::check::Rules;
use crate::api::{Answer, Command, Error, LeaseId, MAX_OPERATIONS, MAX_TTL, Outcome, Revision};
use crate::background::BackgroundWorker;
use crate::changes::layer::LeaseChange;
use crate::changes::lease::Leases;
use crate::error::Failure;
use crate::execution::Execution;
use crate::locks::write;
use crate::reader::budget::Budget;
use crate::reader::history::History;
use crate::reader::{Reader, Shared, View};
use crate::storage::file::File;
use crate::storage::tables::pieces;

/// A key-value store with etcd's data model. All writes go through this type, while [`Reader`]s can
/// read on any thread.
///
/// A crash loses the changes since the last [`save`](Store::save), unless the caller can replay the
/// commands from a log, as `raft-node` does.
pub struct Store {
    pub(crate) shared: Arc<Shared>,
    /// Works on the file in the background.
    pub(crate) worker: BackgroundWorker,
    pub(crate) file: Arc<File>,
    // The next four fields include the changes that readers do not see yet. The store keeps no
    // `View`: while it is idle, that would keep the database from reusing pages.
    revision: Revision,
    pub(crate) compacted: Option<Revision>,
    extras: Arc<BTreeMap<String, Bytes>>,
    leases: Arc<RwLock<Leases>>,
    /// The changes of leases since the last save.
    pub(crate) new_leases: Vec<LeaseChange>,
    /// The I/O error that interrupted a command, if any. The store is unusable after such an error.
    failed: Option<(io::ErrorKind, String)>,
    pub(crate) note: Option<Vec<u8>>,
    /// The last compaction that is in the file.
    pub(crate) saved_compaction: Option<Revision>,
    /// The version whose rules and formats are in effect.
    pub(crate) cluster_version: u32,
    pub(crate) is_new_cluster: fn(&BTreeMap<String, Bytes>) -> bool,
}

/// The newest cluster version that this store understands.
pub const CLUSTER_VERSION: u32 = 5;

impl Store {
    pub(crate) fn start(shared: Arc<Shared>, note: Option<Vec<u8>>) -> io::Result<Store> {
        let view = shared.view();
        view.state.saved.file.adjust_reserve();
        Ok(Store {
            worker: BackgroundWorker::start(&shared)?,
            shared,
            file: view.state.saved.file.clone(),
            revision: view.revision,
            compacted: view.compacted,
            extras: view.extras,
            leases: view.leases,
            new_leases: Vec::new(),
            failed: None,
            note,
            saved_compaction: view.compacted,
            cluster_version: CLUSTER_VERSION,
            is_new_cluster: |_| false,
        })
    }

    /// Selects the rules by which later commands are applied. All replicas must change the version
    /// at the same command. The default is [`CLUSTER_VERSION`].
    ///
    /// From version 2 on, a command is refused if it exceeds
    /// [`MAX_ANSWER`](crate::api::MAX_ANSWER) or [`MAX_WORK`](crate::api::MAX_WORK). From
    /// version 4 on, large values are stored in a denser format, which older programs refuse, and
    /// a transaction may put and delete the same key wherever etcd allows that.
    pub fn set_cluster_version(&mut self, version: u32) {
        self.cluster_version = version;
        let is_dense = version >= pieces::SINCE_VERSION;
        self.shared.is_dense.store(is_dense, Ordering::SeqCst);
    }

    /// Lets the next [restore](Store::restore_over) use the newest file format at any cluster
    /// version, if `is_new_cluster` accepts the snapshot's records. A cluster that begins with that
    /// snapshot has no earlier program to roll back to.
    pub fn use_newest_format_if(&mut self, is_new_cluster: fn(&BTreeMap<String, Bytes>) -> bool) {
        self.is_new_cluster = is_new_cluster;
    }

    /// Executes a command.
    ///
    /// After an I/O error, this command and all later ones are refused with [`Error::ReadOnly`], and
    /// [`commit`](Store::commit) returns the cause. Other replicas may have applied the command, so
    /// pass on no outcome before it is committed.
    pub fn apply(&mut self, command: Command) -> Outcome {
        self.apply_within(command, MAX_OPERATIONS)
    }

    /// Executes a command like [`apply`](Store::apply), with `max_operations` in place of
    /// [`MAX_OPERATIONS`]. All replicas must pass the same value for the same command.
    pub fn apply_within(&mut self, command: Command, max_operations: usize) -> Outcome {
        let mut result = Err(Error::ReadOnly);
        if self.failed.is_none() {
            match self.dispatch(command, max_operations) {
                Ok(answer) => result = Ok(answer),
                Err(Failure::Refused(error)) => result = Err(error),
                Err(Failure::Io(error)) => {
                    let error = self.file.explain(&error);
                    self.failed = Some((error.kind(), error.to_string()));
                }
            }
        }
        Outcome {
            revision: self.revision(),
            result,
        }
    }

    fn dispatch(&mut self, command: Command, max_operations: usize) -> Result<Answer, Failure> {
        command.check_within(max_operations)?;
        match command {
            Command::Put(put) => self.execute(|execution| {
                execution.view.check_put(&put)?;
                Ok(execution.put(put)?)
            }),
            Command::Delete(delete) => self.execute(|execution| Ok(execution.delete(&delete)?)),
            Command::Txn(txn) => self.execute(|execution| {
                execution.budget.max_operations = max_operations;
                execution.txn(&txn)
            }),
            Command::Compact(revision) => Ok(self.compact(revision)?),
            Command::Grant(id, ttl) => Ok(self.grant(id, ttl)?),
            Command::Revoke(id) => self.revoke(id),
        }
    }

    /// Runs a command that may change keys. If the command is refused, nothing changes.
    fn execute(
        &mut self,
        command: impl FnOnce(&mut Execution) -> Result<Answer, Failure>,
    ) -> Result<Answer, Failure> {
        let mut budget = if self.cluster_version >= 2 {
            Budget::limited(MAX_OPERATIONS)
        } else {
            Budget::unlimited()
        };
        if self.cluster_version < 4 {
            budget.rules = Rules::Legacy;
        }
        let mut execution = Execution::new(self.view(), budget);
        let result = match command(&mut execution) {
            failed @ Err(Failure::Io(_)) => return failed,
            result => execution.budget.check().map_err(Failure::from).and(result),
        };
        if result.is_err() {
            execution.undo(0);
        } else if execution.finish() {
            self.revision += 1;
        }
        result
    }

    fn compact(&mut self, revision: Revision) -> Result<Answer, Error> {
        // As in etcd, -1 means that nothing was compacted yet. So a compaction at revision 0 is
        // accepted if it is the first compaction.
        if revision <= self.compacted.unwrap_or(-1) {
            return Err(Error::Compacted);
        }
        if revision > self.revision() {
            return Err(Error::Future);
        }
        self.compacted = Some(revision);
        Ok(Answer::Done)
    }

    fn grant(&mut self, id: LeaseId, ttl: i64) -> Result<Answer, Error> {
        let mut leases = write(&self.leases);
        if id == 0 {
            return Err(Error::LeaseNotFound);
        }
        if ttl > MAX_TTL {
            return Err(Error::TtlTooLarge);
        }
        if leases.contains(id) {
            return Err(Error::LeaseExists);
        }
        leases.grant(id, ttl);
        self.new_leases.push(LeaseChange::Grant(id, ttl));
        Ok(Answer::Done)
    }

    fn revoke(&mut self, id: LeaseId) -> Result<Answer, Failure> {
        let keys = write(&self.leases).revoke(id).ok_or(Error::LeaseNotFound)?;
        self.new_leases.push(LeaseChange::Revoke(id));
        self.execute(|execution| {
            keys.into_iter().try_for_each(|key| execution.expire(key))?;
            Ok(Answer::Done)
        })
    }

    /// Makes all commands so far visible to readers. Their changes are not durable yet.
    pub fn commit(&mut self) -> io::Result<()> {
        if let Some((kind, error)) = &self.failed {
            return Err(io::Error::new(*kind, error.clone()));
        }
        self.file.check()?;
        self.worker.check()?;
        if self.shared.publish(&self.view()) {
            self.worker.wake();
        }
        Ok(())
    }

    /// Returns the note that was passed to the last `save`.
    pub fn note(&self) -> Option<Vec<u8>> {
        self.note.clone()
    }

    /// Returns a small application-defined record.
    pub fn extra(&self, name: &str) -> Option<Bytes> {
        self.extras.get(name).cloned()
    }

    /// Sets or removes a small record. It is saved with the keys, but has no revisions.
    pub fn set_extra(&mut self, name: &str, value: Option<&[u8]>) {
        let extras = Arc::make_mut(&mut self.extras);
        match value {
            Some(value) => _ = extras.insert(name.to_owned(), Bytes::copy_from_slice(value)),
            None => _ = extras.remove(name),
        }
    }

    /// Raises the revision, and compacts the history up to it. A lower `revision` has no effect.
    pub fn jump_to(&mut self, revision: Revision) {
        if (self.revision + 1..=snapshot::MAX_REVISION).contains(&revision) {
            (self.revision, self.compacted) = (revision, Some(revision));
        }
    }

    /// The current revision.
    pub fn revision(&self) -> Revision {
        self.revision
    }

    /// Returns a reader, which works on any thread.
    pub fn reader(&self) -> Reader {
        Reader::new(&self.shared)
    }

    /// Returns the history up to the last command. Like an image, it can outlive the store.
    pub fn history(&self) -> History {
        History::new(&self.view())
    }

    /// The state after the last command, even if it is not committed yet.
    pub(crate) fn view(&self) -> View {
        View {
            state: self.shared.state(),
            revision: self.revision,
            compacted: self.compacted,
            extras: self.extras.clone(),
            leases: self.leases.clone(),
        }
    }
}

impl std::fmt::Debug for Store {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut f = f.debug_struct("Store");
        f.field("revision", &self.revision())
            .finish_non_exhaustive()
    }
}
