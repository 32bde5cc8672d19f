//! Carries out the writes of one command, which all get the same revision.

mod limits;
mod txn;

use std::io;
use std::ops::ControlFlow;

use bytes::Bytes;

use crate::api::{Answer, Delete, Event, KeyValue, Keys, LeaseId, Put, Revision};
use crate::changes::layer::{Previous, Version};
use crate::locks::{read, write};
use crate::reader::View;
use crate::reader::budget::Budget;
use crate::state::State;

/// A command in progress. Its changes go to the newest layer of the view, where no reader sees them
/// until their revision is committed.
pub(crate) struct Execution {
    /// The state before the command.
    pub(crate) view: View,
    pub(crate) budget: Budget,
    /// The changes so far.
    events: Vec<Event>,
    /// The keys that change their lease, each with the old and the new one.
    moved: Vec<(Bytes, LeaseId, LeaseId)>,
    /// Limits the total size of the previous values in `events`.
    previous: Previous,
}

impl Execution {
    pub(crate) fn new(view: View, budget: Budget) -> Self {
        Execution {
            view,
            budget,
            events: Vec::new(),
            moved: Vec::new(),
            previous: Previous::default(),
        }
    }

    pub(crate) fn state(&self) -> &State {
        &self.view.state
    }

    /// The revision of the command's writes.
    fn next_revision(&self) -> Revision {
        self.view.revision + 1
    }

    /// The revision at which a read sees the command's writes so far.
    pub(crate) fn current_revision(&self) -> Revision {
        self.view.revision + Revision::from(!self.events.is_empty())
    }

    /// The number of changes so far.
    pub(crate) fn changes(&self) -> usize {
        self.events.len()
    }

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

    /// Reads the state of a key before a put. Also returns whether that state includes the key's
    /// value. The value may be left out if the put does not need it.
    fn overwritten_by(&mut self, put: &Put) -> io::Result<(Option<KeyValue>, bool)> {
        let revision = self.current_revision();
        if !put.prev_kv && !put.ignore_value {
            return self.state().get_or_summary(&put.key, revision);
        }
        let previous = self.state().get(&put.key, revision)?;
        if let Some(kv) = &previous {
            // A value that is kept is written again, so it counts like one that is returned.
            self.budget.spend(kv);
            self.budget.charge(1, kv.answer_size());
        }
        Ok((previous, true))
    }

    /// Deletes keys, unless the answer exceeds the budget.
    pub(crate) fn delete(&mut self, delete: &Delete) -> io::Result<Answer> {
        self.charge_for_own_changes(&delete.keys);
        let (mut events, mut leases, mut answer) = (Vec::new(), Vec::new(), Vec::new());
        let (state, mut previous, mut budget) = (self.state(), self.previous, self.budget);
        state.scan_until(&delete.keys, self.current_revision(), |key, item| {
            if budget.answer.is_none() {
                return Ok(ControlFlow::Break(()));
            }
            let kv = if delete.prev_kv || previous.has_room() {
                state.load(item)?
            } else {
                state.load_metadata(key, item)?
            };
            if delete.prev_kv && budget.spend(&kv) {
                answer.push(kv.clone());
            }
            let mut event = Event::deletion(kv.key.clone(), self.next_revision());
            leases.push(kv.lease);
            // An event's previous value is that of the previous revision, not of an earlier put in
            // this one. A watch reads it if it needs it.
            let older = Some(kv).filter(|kv| kv.mod_revision <= self.view.revision);
            event.prev_kv = older.and_then(|kv| previous.keep(kv));
            events.push(event);
            Ok(ControlFlow::Continue(()))
        })?;
        (self.previous, self.budget) = (previous, budget);
        if budget.check().is_err() {
            events.clear();
        }
        let count = i64::try_from(events.len()).unwrap_or(i64::MAX);
        for ((position, event), lease) in (self.events.len()..).zip(&mut events).zip(leases) {
            // A watch would have to read all of them again.
            event.prev_kv.take_if(|_| !previous.has_room());
            self.add_version(position, event, lease);
        }
        if self.events.is_empty() {
            // The events of a large deletion must not be in memory twice.
            events.shrink_to_fit();
            self.events = events;
        } else {
            self.events.append(&mut events);
        }
        Ok(Answer::Delete(count, answer))
    }

    /// Deletes a key whose lease has ended.
    pub(crate) fn expire(&mut self, key: Bytes) -> io::Result<()> {
        if let Some(kv) = self.state().get(&key, self.current_revision())? {
            self.write(key, None, Some(kv), true);
        }
        Ok(())
    }

    /// Charges for the keys in a range that this command has changed. A scan has to step over the
    /// deleted ones, although it does not find them.
    pub(crate) fn charge_for_own_changes(&mut self, keys: &Keys) {
        if self.events.is_empty() || keys.is_one() {
            return;
        }
        let revision = self.next_revision();
        let changed = read(self.state().newest())
            .range(keys, revision)
            .filter(|(_, version)| version.place.0 == revision)
            .count();
        self.budget.charge(changed, 0);
    }

    /// Adds a change. `kv` is `None` for a deletion. `has_value` says whether `previous` includes
    /// the key's value.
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
        let change = kv.map_or_else(|| Event::deletion(key, self.next_revision()), Event::put);
        let event = Event { prev_kv, ..change };
        self.add_version(self.events.len(), &event, old_lease);
        if self.events.is_empty() {
            // Most commands have one change, and a `Vec` would make room for four.
            self.events.reserve_exact(1);
        }
        self.events.push(event);
    }

    /// Makes a change visible to the reads of this command.
    fn add_version(&mut self, position: usize, event: &Event, old_lease: LeaseId) {
        let KeyValue { key, lease, .. } = &event.kv;
        if old_lease != *lease {
            self.moved.push((key.clone(), old_lease, *lease));
        }
        // A command has far fewer than `u32::MAX` changes.
        let position = u32::try_from(position).unwrap_or(u32::MAX);
        let version = Version {
            place: (self.next_revision(), position),
            kv: event.after().cloned().map(Box::new),
            old_lease,
        };
        write(self.state().newest()).write(key, version);
    }

    /// Takes back all changes except the first `kept`. The execution cannot be finished afterwards.
    pub(crate) fn undo(&mut self, kept: usize) {
        let mut layer = write(self.view.state.newest());
        for event in self.events.drain(kept..) {
            layer.undo(&event.kv.key);
        }
    }

    /// Ends the command. Returns whether it has changed a key, and so has created a revision.
    pub(crate) fn finish(mut self) -> bool {
        if self.events.is_empty() {
            return false;
        }
        if !self.moved.is_empty() {
            let mut leases = write(&self.view.leases);
            for (key, old, new) in &self.moved {
                leases.detach(*old, key);
                leases.attach(*new, key);
            }
        }
        let events = std::mem::take(&mut self.events);
        self.state().end_revision(self.next_revision(), events);
        true
    }
}
