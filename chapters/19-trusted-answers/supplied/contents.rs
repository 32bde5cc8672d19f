//! What a node stores.

use raft_kernel::{Entry, HardState, MemoryStorage, Snapshot, Storage};
use serde::{Deserialize, Serialize};

use super::protocol::Member;
use super::{Result, format};

#[derive(Serialize, Deserialize)]
struct Contents {
    member: Member,
    snapshot: Snapshot,
    /// The entries after the snapshot.
    entries: Vec<Entry>,
    hard_state: HardState,
}

/// Encodes everything that a node must remember.
pub fn encode(member: Member, storage: &MemoryStorage) -> Result<Vec<u8>> {
    let all = storage.first_index()?..storage.last_index()? + 1;
    format::encode(&Contents {
        member,
        snapshot: storage.snapshot()?,
        entries: storage.entries(all, u64::MAX)?.to_vec(),
        hard_state: storage.hard_state(),
    })
}

/// Decodes what [`encode`] returned.
pub fn decode(bytes: &[u8]) -> Result<(Member, MemoryStorage)> {
    let contents: Contents = format::decode(bytes)?;
    let storage = MemoryStorage::from_snapshot(contents.snapshot);
    storage.append(&contents.entries)?;
    storage.set_hard_state(contents.hard_state);
    Ok((contents.member, storage))
}
