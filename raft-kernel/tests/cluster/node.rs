//! A node with its storage, a state machine that only counts commands, and the `Ready` loop.

use std::collections::VecDeque;

use raft_kernel::{
    AppendWork, ApplyWork, Bytes, ConfState, Config, Entries, Entry, HardState, Index,
    MemoryStorage, Message, NodeId, Payload, ProgressState, RawNode, Ready, Snapshot,
    StorageWrites, Term,
};

use super::storage::CountingStorage;

/// A node's initial log. It follows a snapshot at index 1 of term 1 that contains the voters.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Past {
    /// The number of committed and applied entries, which have term 1.
    pub(crate) applied: u64,
    /// The number of entries after them, which are not known to be committed.
    pub(crate) open: u64,
    /// The term of the entries counted by `open`.
    pub(crate) open_term: Term,
}

impl Past {
    /// Creates a past in which all entries are applied.
    pub(crate) fn applied(applied: u64) -> Self {
        Past {
            applied,
            open: 0,
            open_term: 1,
        }
    }

    fn last_applied(&self) -> Index {
        1 + self.applied
    }

    /// Creates storage with this past.
    pub(crate) fn storage(&self, voters: u64) -> CountingStorage {
        /// The entries are created in chunks, so that a long log is never in memory twice. The
        /// capacity of the storage starts at this value and then doubles, so it is never a power of
        /// 10 or 2. Appending to a log of such a length therefore does not trigger a reallocation.
        const CHUNK: u64 = 768;
        let conf_state = ConfState::of_voters(1..=voters);
        let memory = MemoryStorage::from_snapshot(Snapshot {
            index: 1,
            term: 1,
            conf_state: conf_state.clone(),
            ..Snapshot::default()
        });
        let end = self.last_applied() + self.open + 1;
        let mut next = 2;
        while next < end {
            let chunk: Vec<Entry> = (next..end.min(next + CHUNK))
                .map(|i| self.entry(i))
                .collect();
            next += chunk.len() as u64;
            memory.append(&chunk).expect("entries that follow the log");
        }
        if self.applied > 0 {
            let snapshot = memory.create_snapshot(self.last_applied(), conf_state, "");
            snapshot.expect("a snapshot of stored entries");
        }
        memory.set_hard_state(HardState {
            term: self.open_term,
            vote: None,
            commit: self.last_applied(),
        });
        CountingStorage::new(memory)
    }

    fn entry(&self, index: Index) -> Entry {
        Entry {
            term: if index <= self.last_applied() {
                1
            } else {
                self.open_term
            },
            index,
            payload: Payload::Command(Bytes::from_static(b"from the past...")),
        }
    }
}

/// A node and its environment.
pub(crate) struct Node {
    pub(crate) raft: RawNode<CountingStorage>,
    pub(crate) storage: CountingStorage,
    /// The number of applied commands.
    pub(crate) commands: u64,
    writes: StorageWrites,
    /// Writes for the storage thread, oldest first.
    appends: VecDeque<AppendWork>,
    /// Entries for the state machine thread, oldest first.
    applies: VecDeque<ApplyWork>,
}

impl Node {
    pub(crate) fn start(id: NodeId, voters: u64, writes: StorageWrites, past: &Past) -> Self {
        let storage = past.storage(voters);
        let config = Config {
            seed: id,
            storage_writes: writes,
            ..Config::new(id)
        };
        Node {
            raft: RawNode::new(&config, storage.clone()).expect("a node"),
            storage,
            commands: 0,
            writes,
            appends: VecDeque::new(),
            applies: VecDeque::new(),
        }
    }

    /// Processes `Ready`s until there are none left. Returns `false` if there was none.
    pub(crate) fn work(&mut self, outbox: &mut Vec<Message>) -> bool {
        let mut busy = false;
        while self.raft.has_ready() {
            busy = true;
            match self.writes {
                StorageWrites::Synchronous => self.turn(outbox),
                StorageWrites::Asynchronous => {
                    self.hand_out(outbox);
                    while self.append_next(outbox).is_some() {}
                    while self.apply_next() {}
                }
            }
        }
        busy
    }

    fn turn(&mut self, outbox: &mut Vec<Message>) {
        let mut ready = self.raft.ready().expect("a Ready");
        write(&self.storage, &ready.append);
        outbox.extend(ready.take_messages());
        self.apply(&ready.apply.entries);
        self.raft.advance(ready).expect("an advance");
    }

    /// Takes a `Ready`, and passes its work to the threads of an asynchronous node.
    pub(crate) fn hand_out(&mut self, outbox: &mut Vec<Message>) {
        let Ready {
            messages,
            append,
            apply,
            ..
        } = self.raft.ready().expect("a Ready");
        outbox.extend(messages);
        if !append.is_empty() {
            self.appends.push_back(append);
        }
        if !apply.is_empty() {
            self.applies.push_back(apply);
        }
    }

    /// Completes the storage thread's oldest write. Returns the number of entries written, or
    /// `None` if there was no write.
    pub(crate) fn append_next(&mut self, outbox: &mut Vec<Message>) -> Option<usize> {
        let work = self.appends.pop_front()?;
        write(&self.storage, &work);
        outbox.extend(work.messages().cloned());
        let entries = work.entries.len();
        self.raft
            .appended(work.done())
            .expect("a write that was handed out");
        Some(entries)
    }

    /// Applies the oldest entries in the state machine's queue. Returns `false` if there were none.
    pub(crate) fn apply_next(&mut self) -> bool {
        let Some(work) = self.applies.pop_front() else {
            return false;
        };
        self.apply(&work.entries);
        self.raft
            .applied(work.done())
            .expect("entries that were handed out");
        true
    }

    fn apply(&mut self, entries: &Entries) {
        for entry in entries {
            match &entry.payload {
                Payload::Empty => {}
                Payload::Command(_) => self.commands += 1,
                Payload::ConfChange(change) => {
                    self.raft.apply_conf_change(change).expect("a valid change");
                }
            }
        }
    }

    /// Returns the leader's replication state for a follower.
    pub(crate) fn replication_state(&self, follower: NodeId) -> ProgressState {
        self.raft.status().progress[&follower].state
    }

    /// Creates a snapshot of all applied entries. The log does not change.
    pub(crate) fn snapshot(&mut self) {
        let status = self.raft.status();
        let conf_state = ConfState {
            learners: status.config.learners.iter().collect(),
            ..ConfState::of_voters(status.config.voters.incoming.iter())
        };
        // This fails if nothing was applied since the last snapshot.
        let _ = self
            .storage
            .memory
            .create_snapshot(status.applied, conf_state, "");
    }

    /// Creates a snapshot, and keeps at most `length` applied entries in the log.
    pub(crate) fn compact_to(&mut self, length: u64) {
        self.snapshot();
        let applied = self.raft.status().applied;
        // This fails if the log is already short enough.
        let _ = self.storage.memory.compact(applied.saturating_sub(length));
    }
}

/// Persists what a `Ready` asks for.
pub(crate) fn write(storage: &CountingStorage, work: &AppendWork) {
    let memory = &storage.memory;
    if let Some(snapshot) = work.snapshot.as_deref() {
        memory
            .apply_snapshot(snapshot.clone())
            .expect("a newer snapshot");
    }
    memory
        .append(&work.entries)
        .expect("entries that follow the log");
    if let Some(hard_state) = work.hard_state {
        memory.set_hard_state(hard_state);
    }
}
