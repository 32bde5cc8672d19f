//! A copy of a node's state. Taking it leaves the node as it is.

use raft_kernel::{AppendWork, Entry, EntryId, Index, MemoryStorage, NodeId, RawNode};
use raft_kernel::{HardState, Role, Storage};

use crate::Result;

#[derive(Clone, PartialEq)]
pub(crate) struct NodeView {
    pub(crate) id: NodeId,
    pub(crate) role: Role,
    pub(crate) voters: Vec<NodeId>,
    /// As the engine has it. The disk may be behind.
    pub(crate) hard_state: HardState,
    /// The last entry that a snapshot has replaced.
    pub(crate) snapshot: EntryId,
    /// The entries after the snapshot, including those that wait for the disk.
    pub(crate) entries: Vec<Entry>,
    /// The log is on disk up to this index.
    pub(crate) written: Index,
    /// The commit index on disk, which decides where a story prints a question mark.
    pub(crate) written_commit: Index,
    pub(crate) applied: Index,
    /// The state machine, as in `sum 10`.
    pub(crate) state: String,
}

impl NodeView {
    /// The node must have settled: until then, only its engine knows the newest entries.
    pub(crate) fn new(
        raft: &RawNode<MemoryStorage>,
        queued: &[&AppendWork],
        state: String,
    ) -> Result<Self> {
        let (storage, status) = (raft.storage(), raft.status());
        let (first, last) = (storage.first_index()?, storage.last_index()?);
        let entries = storage.entries(first..last + 1, u64::MAX)?;
        let mut view = Self {
            id: status.id,
            role: status.soft_state.role,
            voters: status.config.conf_state().voters,
            hard_state: status.hard_state,
            snapshot: EntryId {
                index: first - 1,
                term: storage.term(first - 1)?,
            },
            entries: entries.iter().cloned().collect(),
            written: last,
            written_commit: storage.hard_state().commit,
            applied: status.applied,
            state,
        };
        for write in queued {
            view.include(write);
        }
        Ok(view)
    }

    fn include(&mut self, write: &AppendWork) {
        if let Some(snapshot) = &write.snapshot {
            (self.snapshot.index, self.snapshot.term) = (snapshot.index, snapshot.term);
            self.entries.clear();
            self.written = 0;
        }
        for entry in &write.entries {
            self.entries.retain(|it| it.index < entry.index);
            self.entries.push(entry.clone());
            self.written = self.written.min(entry.index - 1);
        }
    }

    pub(crate) fn entry(&self, index: Index) -> Option<&Entry> {
        let place = index.checked_sub(self.snapshot.index + 1)?;
        self.entries.get(usize::try_from(place).ok()?)
    }

    pub(crate) fn last_index(&self) -> Index {
        self.snapshot.index + self.entries.len() as Index
    }

    /// A snapshot does not say which entries it has replaced, so it gets the benefit of the doubt.
    pub(crate) fn lacks(&self, entry: &Entry) -> bool {
        entry.index > self.snapshot.index && self.entry(entry.index) != Some(entry)
    }
}

/// Whether `bootstrap` has written this entry. The first leader has term 2.
pub(crate) fn is_bootstrap(entry: &Entry) -> bool {
    entry.term == 1
}

/// Returns the number that the story has proposed, if the entry has one.
pub(crate) fn command(entry: &Entry) -> Option<u8> {
    entry.command()?.first().copied()
}
