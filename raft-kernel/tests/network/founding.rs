//! Initial settings and storage contents.

use raft_kernel::{
    ConfState, Config, Entry, HardState, MemoryStorage, NodeId, Snapshot, StorageWrites, Term,
};

use super::words;

/// Returns the settings that most tests use: Raft as in the paper, with no pre-vote or check
/// quorum. Followers forward proposals, so that the tests cover that path too.
pub(crate) fn plain(id: NodeId) -> Config {
    Config {
        pre_vote: false,
        check_quorum: false,
        forward_proposals: true,
        ..Config::new(id)
    }
}

/// Returns the settings of [`plain`], but with a seed, which a follower needs for reads.
pub(crate) fn seeded(id: NodeId) -> Config {
    Config {
        seed: id,
        ..plain(id)
    }
}

/// Returns the settings of [`plain`], but with asynchronous writes.
pub(crate) fn asynchronous(id: NodeId) -> Config {
    Config {
        storage_writes: StorageWrites::Asynchronous,
        ..plain(id)
    }
}

/// Creates the initial storage of a member of a new cluster.
pub(crate) fn founded(conf_state: ConfState) -> MemoryStorage {
    let storage = MemoryStorage::from_snapshot(Snapshot {
        index: 1,
        term: 1,
        conf_state,
        ..Snapshot::default()
    });
    storage.set_hard_state(HardState {
        term: 1,
        vote: None,
        commit: 1,
    });
    storage
}

/// Creates the storage of a member whose log contains commands with the given terms, starting at
/// index 2. The node's current term is the last of these.
pub(crate) fn with_log(conf_state: ConfState, terms: &[Term]) -> MemoryStorage {
    let storage = founded(conf_state);
    let entries: Vec<Entry> = terms
        .iter()
        .zip(2..)
        .map(|(term, index)| words::command(index, *term, "old"))
        .collect();
    storage
        .append(&entries)
        .expect("entries that follow the log");
    storage.set_hard_state(HardState {
        term: terms.last().copied().unwrap_or(1),
        vote: None,
        commit: 1,
    });
    storage
}
