//! The state machine: carries out commands.

use std::io;
use std::sync::{Arc, RwLock};

use bytes::Bytes;

use crate::api::{
    Answer, Command, Delete, Error, Event, KeyValue, LeaseId, MAX_TTL, Outcome, Put, Revision,
};
use crate::keeper::Keeper;
use crate::layer::{LeaseChange, Previous};
use crate::lease::Leases;
use crate::reader::{Reader, Shared, View};
use crate::state::{State, write};

/// A key-value store with etcd's data model. All writes go through this type, while [`Reader`]s can
/// read on any thread.
///
/// A crash loses the changes since the last [`save`](Store::save), unless the caller can replay the
/// commands from a log, as `raft-node` does.
pub struct Store {
    pub(crate) shared: Arc<Shared>,
    /// The state, including the changes that readers do not see yet.
    pub(crate) next: View,
    /// Works on the file in the background.
    pub(crate) keeper: Keeper,
    /// The changes of the current command.
    events: Vec<Event>,
    /// Limits the total size of the previous values kept for the current command.
    previous: Previous,
    /// The revision at which the background thread was last woken.
    announced: Revision,
    /// The changes of leases since the last save.
    pub(crate) new_leases: Vec<LeaseChange>,
    /// The I/O error that interrupted a command, if any. The store is unusable after such an error.
    failed: Option<(io::ErrorKind, String)>,
    pub(crate) note: Option<Vec<u8>>,
    /// The last compaction that is in the file.
    pub(crate) saved_compaction: Option<Revision>,
    /// The version whose rules and formats are in effect.
    pub(crate) cluster_version: u32,
}

/// The newest cluster version that this store understands.
pub const CLUSTER_VERSION: u32 = 2;

impl Store {
    pub(crate) fn new(
        shared: Arc<Shared>,
        keeper: Keeper,
        view: View,
        note: Option<Vec<u8>>,
    ) -> Store {
        Store {
            shared,
            keeper,
            announced: view.revision,
            saved_compaction: view.compacted,
            next: view,
            events: Vec::new(),
            previous: Previous::default(),
            new_leases: Vec::new(),
            failed: None,
            note,
            cluster_version: CLUSTER_VERSION,
        }
    }

    /// Selects the rules by which later commands are applied. All replicas must change the version
    /// at the same command. The default is [`CLUSTER_VERSION`].
    pub fn set_cluster_version(&mut self, version: u32) {
        self.cluster_version = version;
    }

    /// Executes a command. If an I/O error occurs, the next [`commit`](Store::commit) returns the
    /// error, and the outcome is meaningless.
    pub fn apply(&mut self, command: Command) -> Outcome {
        let mut result = Ok(Answer::Done);
        if self.failed.is_none() {
            match self.carry_out(command) {
                Ok(answer) => result = answer,
                Err(error) => self.failed = Some((error.kind(), error.to_string())),
            }
        }
        self.end_revision();
        Outcome {
            revision: self.revision(),
            result,
        }
    }

    fn carry_out(&mut self, command: Command) -> io::Result<Result<Answer, Error>> {
        if let Err(error) = command.check() {
            return Ok(Err(error));
        }
        match command {
            Command::Put(put) => match self.next.is_possible(&put)? {
                Ok(()) => self.put(put).map(Ok),
                Err(error) => Ok(Err(error)),
            },
            Command::Delete(delete) => self.delete(&delete).map(Ok),
            Command::Txn(txn) => {
                let mut decisions = Vec::new();
                match self.next.decide(&txn, &mut decisions)? {
                    Ok(()) => self.run(txn, &mut decisions.into_iter()).map(Ok),
                    Err(error) => Ok(Err(error)),
                }
            }
            Command::Compact(revision) => Ok(self.compact(revision)),
            Command::Grant(id, ttl) => Ok(self.grant(id, ttl)),
            Command::Revoke(id) => self.revoke(id),
        }
    }

    // ANCHOR: put
    pub(crate) fn put(&mut self, put: Put) -> io::Result<Answer> {
        let revision = self.next_revision();
        let (previous, has_value) = self.overwritten_by(&put)?;
        let mut kv = KeyValue {
            key: put.key,
            create_revision: revision,
            mod_revision: revision,
            version: 1,
            value: put.value,
            lease: put.lease,
        };
        if let Some(previous) = &previous {
            kv.create_revision = previous.create_revision;
            kv.version = previous.version + 1;
            if put.ignore_value {
                kv.value = previous.value.clone();
            }
            if put.ignore_lease {
                kv.lease = previous.lease;
            }
        }
        let answer = previous.clone().filter(|_| put.prev_kv);
        self.write(kv.key.clone(), Some(kv), previous, has_value);
        Ok(Answer::Put(answer))
    }
    // ANCHOR_END: put

    /// Reads the state of a key before a put. Also returns whether that state includes the key's
    /// value. The value may be left out if the put does not need it.
    fn overwritten_by(&self, put: &Put) -> io::Result<(Option<KeyValue>, bool)> {
        let (state, revision) = (self.state(), self.next_revision());
        if put.prev_kv || put.ignore_value {
            Ok((state.get(&put.key, revision)?, true))
        } else {
            state.get_or_summary(&put.key, revision)
        }
    }

    pub(crate) fn delete(&mut self, delete: &Delete) -> io::Result<Answer> {
        let (mut found, mut answer) = (Vec::new(), Vec::new());
        let (state, mut previous) = (self.state(), self.previous);
        state.scan(&delete.keys, self.next_revision(), |item| {
            let kv = state.load(item)?;
            if delete.prev_kv {
                answer.push(kv.clone());
            }
            found.push((kv.key.clone(), kv.lease, previous.keep(kv)));
            Ok(())
        })?;
        self.previous = previous;
        let count = i64::try_from(found.len()).unwrap_or(i64::MAX);
        for (key, lease, previous) in found {
            self.add(key, None, lease, previous);
        }
        Ok(Answer::Delete(count, answer))
    }

    /// Adds a change to the revision of the current command. `kv` is `None` for a deletion.
    /// `has_value` says whether `previous` includes the key's value.
    fn write(
        &mut self,
        key: Bytes,
        kv: Option<KeyValue>,
        previous: Option<KeyValue>,
        has_value: bool,
    ) {
        let old_lease = previous.as_ref().map_or(0, |kv| kv.lease);
        let previous = previous.filter(|_| has_value);
        let prev_kv = previous.and_then(|kv| self.previous.keep(kv));
        self.add(key, kv, old_lease, prev_kv);
    }

    /// Adds a change. `prev_kv` is the state of the key before the change. It is `None` if the key
    /// is new, if the old value was not read, or if the size limit of [`Previous`] is exceeded.
    fn add(
        &mut self,
        key: Bytes,
        kv: Option<KeyValue>,
        old_lease: LeaseId,
        prev_kv: Option<KeyValue>,
    ) {
        let lease = kv.as_ref().map_or(0, |kv| kv.lease);
        if old_lease != lease {
            let mut leases = write(&self.next.leases);
            leases.detach(old_lease, &key);
            leases.attach(lease, &key);
        }
        // A command has far fewer than `u32::MAX` changes.
        let position = u32::try_from(self.events.len()).unwrap_or(u32::MAX);
        let place = (self.next_revision(), position);
        let event = self.state().write(place, key, kv, old_lease, prev_kv);
        self.events.push(event);
    }

    /// Ends the revision of the current command, if the command has changed a key.
    fn end_revision(&mut self) {
        self.previous = Previous::default();
        if !self.events.is_empty() {
            self.next.revision += 1;
            let events = std::mem::take(&mut self.events);
            self.state().end_revision(self.revision(), events);
        }
    }

    fn compact(&mut self, revision: Revision) -> Result<Answer, Error> {
        // As in etcd, -1 means that nothing was compacted yet. So a compaction at revision 0 is
        // accepted if it is the first compaction.
        if revision <= self.compacted().unwrap_or(-1) {
            return Err(Error::Compacted);
        }
        if revision > self.revision() {
            return Err(Error::Future);
        }
        self.next.compacted = Some(revision);
        Ok(Answer::Done)
    }

    fn grant(&mut self, id: LeaseId, ttl: i64) -> Result<Answer, Error> {
        let mut leases = write(&self.next.leases);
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

    fn revoke(&mut self, id: LeaseId) -> io::Result<Result<Answer, Error>> {
        let Some(keys) = write(&self.next.leases).revoke(id) else {
            return Ok(Err(Error::LeaseNotFound));
        };
        self.new_leases.push(LeaseChange::Revoke(id));
        for key in keys {
            if let Some(kv) = self.state().get(&key, self.next_revision())? {
                self.write(key, None, Some(kv), true);
            }
        }
        Ok(Ok(Answer::Done))
    }

    /// Makes all commands so far visible to readers. Their changes are not durable yet.
    pub fn commit(&mut self) -> io::Result<()> {
        if let Some((kind, error)) = &self.failed {
            return Err(io::Error::new(*kind, error.clone()));
        }
        self.keeper.check()?;
        self.next.state = self.shared.publish(&self.next);
        if self.revision() - self.announced >= self.state().write_ahead_size() {
            self.announced = self.revision();
            self.keeper.wake();
        }
        Ok(())
    }

    /// Returns the note that was passed to the last `save`.
    pub fn note(&self) -> Option<Vec<u8>> {
        self.note.clone()
    }

    /// Returns a small application-defined record.
    pub fn extra(&self, name: &str) -> Option<Bytes> {
        self.next.extra(name)
    }

    /// Sets or removes a small record. It is saved with the keys, but has no revisions.
    pub fn set_extra(&mut self, name: &str, value: Option<&[u8]>) {
        let extras = Arc::make_mut(&mut self.next.extras);
        match value {
            Some(value) => _ = extras.insert(name.to_owned(), Bytes::copy_from_slice(value)),
            None => _ = extras.remove(name),
        }
    }

    /// The current revision.
    pub fn revision(&self) -> Revision {
        self.next.revision
    }

    /// Returns a reader, which works on any thread.
    pub fn reader(&self) -> Reader {
        Reader::new(&self.shared)
    }

    pub(crate) fn compacted(&self) -> Option<Revision> {
        self.next.compacted
    }

    pub(crate) fn state(&self) -> &State {
        &self.next.state
    }

    pub(crate) fn leases(&self) -> &RwLock<Leases> {
        &self.next.leases
    }
}

impl std::fmt::Debug for Store {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut f = f.debug_struct("Store");
        f.field("revision", &self.revision())
            .finish_non_exhaustive()
    }
}
