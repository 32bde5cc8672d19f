//! The course's disk as a storage for `raft-kernel`. Commands and snapshots are stored as JSON.

use std::cell::RefCell;
use std::convert::Infallible;
use std::ops::Range;

use course_api::host::Write;
use course_api::{Disk, Entry, Index, Io, NodeId, Term};
use raft_kernel::{AppendWork, ConfState, Entries, HardState, InitialState, Payload, StorageError};
use serde::Serialize;
use serde::de::DeserializeOwned;

type Result<T> = std::result::Result<T, StorageError<Infallible>>;

/// A copy of what the node has saved.
pub(crate) struct Storage {
    disk: RefCell<Disk>,
    members: ConfState,
}

impl Storage {
    pub(crate) fn new(disk: Disk, members: impl Iterator<Item = NodeId>) -> Self {
        Storage {
            disk: RefCell::new(disk),
            members: ConfState::of_voters(members),
        }
    }

    pub(crate) fn save(&self, io: &mut Io, write: Write) {
        match &write {
            Write::TermAndVote { term, voted_for } => io.save_term_and_vote(*term, *voted_for),
            Write::Entries { first, entries } => io.save_entries(*first, entries),
            Write::Snapshot { snapshot, log } => io.save_snapshot(snapshot, log),
        }
        let disk = &mut self.disk.borrow_mut();
        write.apply_to(disk).expect("the entries continue the log");
    }

    /// Saves the work of a `Ready`. The term goes first, because a crash can come between two saves.
    pub(crate) fn append(&self, io: &mut Io, work: &AppendWork) {
        if let Some(HardState { term, vote, .. }) = work.hard_state
            && (term, vote) != self.term_and_vote()
        {
            let voted_for = vote;
            self.save(io, Write::TermAndVote { term, voted_for });
        }
        if let Some(snapshot) = &work.snapshot {
            let (snapshot, log) = (decode(&snapshot.data), Vec::new());
            self.save(io, Write::Snapshot { snapshot, log });
        }
        if let Some(first) = work.entries.first().map(|entry| entry.index) {
            let entries = work.entries.iter().map(course_entry).collect();
            self.save(io, Write::Entries { first, entries });
        }
    }

    /// The term at `index`, and the entries after it.
    pub(crate) fn split_after(&self, index: Index) -> (Term, Vec<Entry>) {
        let term = raft_kernel::Storage::term(self, index).expect("the index is in the log");
        let disk = self.disk.borrow();
        let after = (disk.snapshot.last_index + 1..).zip(&disk.log);
        let after = after.filter(|(at, _)| *at > index);
        (term, after.map(|(_, entry)| entry.clone()).collect())
    }

    fn term_and_vote(&self) -> (Term, Option<NodeId>) {
        let disk = self.disk.borrow();
        (disk.current_term, disk.voted_for)
    }

    fn entry(&self, index: Index) -> Result<Entry> {
        let disk = self.disk.borrow();
        let place = index.checked_sub(disk.snapshot.last_index + 1);
        let place = usize::try_from(place.ok_or(StorageError::Compacted)?).ok();
        let entry = place.and_then(|place| disk.log.get(place));
        entry.cloned().ok_or(StorageError::Unavailable)
    }
}

impl raft_kernel::Storage for Storage {
    type Error = Infallible;

    fn initial_state(&self) -> Result<InitialState> {
        let ((term, vote), commit) = (self.term_and_vote(), self.first_index()? - 1);
        Ok(InitialState {
            hard_state: HardState { term, vote, commit },
            conf_state: self.members.clone(),
            conf_index: commit,
        })
    }

    fn entries(&self, range: Range<Index>, max_bytes: u64) -> Result<Entries> {
        let (mut entries, mut bytes) = (Vec::new(), 0);
        for index in range {
            let Entry { term, command } = self.entry(index)?;
            let payload = command.map_or(Payload::Empty, |it| Payload::Command(encode(&it).into()));
            let entry = raft_kernel::Entry {
                term,
                index,
                payload,
            };
            bytes += entry.size();
            if bytes > max_bytes && !entries.is_empty() {
                break;
            }
            entries.push(entry);
        }
        Ok(entries.into())
    }

    fn term(&self, index: Index) -> Result<Term> {
        match &self.disk.borrow().snapshot {
            snapshot if snapshot.last_index == index => Ok(snapshot.last_term),
            _ => Ok(self.entry(index)?.term),
        }
    }

    fn first_index(&self) -> Result<Index> {
        Ok(self.disk.borrow().snapshot.last_index + 1)
    }

    fn last_index(&self) -> Result<Index> {
        Ok(self.first_index()? - 1 + self.disk.borrow().log.len() as Index)
    }

    fn snapshot(&self) -> Result<raft_kernel::Snapshot> {
        let snapshot = &self.disk.borrow().snapshot;
        Ok(raft_kernel::Snapshot {
            index: snapshot.last_index,
            term: snapshot.last_term,
            conf_state: self.members.clone(),
            data: encode(snapshot).into(),
        })
    }
}

pub(crate) fn course_entry(entry: &raft_kernel::Entry) -> Entry {
    Entry {
        term: entry.term,
        command: entry.command().map(|bytes| decode(bytes)),
    }
}

pub(crate) fn encode(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("the value has a form in JSON")
}

pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> T {
    serde_json::from_slice(bytes).expect("this program has encoded the value")
}
