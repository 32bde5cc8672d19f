//! Functions to import another program's data into a node's directory, or to remove a node's files.
//!
//! Migrate the whole cluster at once: stop all nodes, convert each node's data, and restart them.
//! The nodes may have different snapshots and different uncommitted entries. If several nodes have
//! the same entry, all of them must convert it to the same new entry:
//!
//! - Use [`command`] and [`conf_change`] for the payloads, and keep each entry's index and term.
//! - A command without an effect becomes [`Payload::Empty`].
//!
//! [`write`](fn@write) can be interrupted at any point. After an interruption, the directory
//! contains either a complete node or no node at all. If there is no node, call `write` again.

use std::collections::BTreeMap;

use raft_kernel::{ConfChange, ConfState, Entry, EntryId, Index, NodeId, Payload};
use serde::Serialize;

use crate::codec;
use crate::disk::{self, Directory};
use crate::machine::Machine;
use crate::replica::{Envelope, Member, Replica};
use crate::store::charter::Ballots;
use crate::store::{
    PeerFile, PeerStore, SnapshotFiles, SnapshotStore, Stable, StableFile, StableStore, StoreError,
    WriteSnapshot,
};
use crate::wal::{Wal, WalSettings};

/// The size of the first segment of the log. Once it is full, the node creates larger segments.
const SEGMENT: u64 = 64 << 10;

/// The data of a node.
pub struct Data<M> {
    /// The node's identity, term and vote.
    pub stable: Stable,
    /// The replicated state from which the log continues; `None` if the log starts at index 1.
    pub state: Option<State<M>>,
    /// The entries after that state.
    pub entries: Vec<Entry>,
    /// The last entry that is known to be committed.
    pub commit: Index,
}

/// The replicated state after an entry.
pub struct State<M> {
    /// The last entry that the state includes.
    pub last: EntryId,
    /// The configuration.
    pub conf_state: ConfState,
    /// The members of the cluster.
    pub members: BTreeMap<NodeId, Member>,
    /// The highest id ever assigned to a member. New members get higher ones.
    pub highest_id: NodeId,
    /// The state machine.
    pub machine: M,
}

/// Encodes a command as an entry payload. No client will receive the command's output.
///
/// # Errors
/// Fails if the command exceeds the limit of 2 MiB.
pub fn command<C: Serialize>(command: &C) -> Result<Payload, StoreError> {
    let mut bytes = Vec::new();
    codec::encode_into(command, &mut bytes)
        .map_err(|_| StoreError::new(format!("a command exceeds {} bytes", codec::MAX_VALUE)))?;
    let command = bytes.into();
    Ok(Payload::Command(Envelope::Plain { command }.encode()))
}

/// Encodes a configuration change as an entry payload. `member` describes the node that is added or
/// updated by the first step of `change`.
pub fn conf_change(change: ConfChange, member: Option<&Member>) -> Payload {
    let context = member.map_or_default(Member::context);
    change.with_context(context).into()
}

/// Creates the files of a node in `directory`, which must not contain a node yet.
///
/// # Errors
/// Fails if the directory already contains a node, if the entries are not consecutive, or if a file
/// cannot be written.
pub fn write<D: Directory, M: Machine>(directory: &D, data: Data<M>) -> Result<(), StoreError> {
    write_with(directory, data, |_| Ok(EntryId::default()))
}

/// Creates a node like [`write`](fn@write). If `data` has no state, `snapshot` may write one, and
/// returns its last entry.
pub(crate) fn write_with<D: Directory, M: Machine>(
    directory: &D,
    data: Data<M>,
    snapshot: impl FnOnce(&SnapshotFiles<D>) -> Result<EntryId, StoreError>,
) -> Result<(), StoreError> {
    if StableFile::inspect(directory)?.is_some() {
        let place = directory.describe("");
        return Err(StoreError::new(format!("{place} already contains a node")));
    }
    let mut peers = BTreeMap::new();
    let snapshots = SnapshotFiles::new(directory.clone());
    // An interrupted call may have left a snapshot.
    snapshots.remove_before(Index::MAX)?;
    let last = if let Some(state) = data.state {
        let members = state.members.iter();
        peers.extend(members.map(|(id, member)| (*id, member.address.clone())));
        let last = state.last;
        write_snapshot(&snapshots, state)?;
        last
    } else {
        snapshot(&snapshots)?
    };
    for change in data.entries.iter().filter_map(Entry::conf_change) {
        if let (Some(step), Ok(member)) = (
            change.changes.first(),
            codec::decode::<Member>(&change.context),
        ) {
            peers.insert(step.node(), member.address);
        }
    }
    PeerFile::new(directory.clone()).save(&peers)?;

    let settings = WalSettings {
        segment_bytes: SEGMENT,
        ..WalSettings::default()
    };
    let mut log = Wal::open(directory.clone(), settings)?;
    log.begin_after(last)?;
    log.append(&data.entries)?;
    log.set_commit(data.commit);
    log.sync()?;
    // Write the file `vote` last: once it exists, the directory contains a node.
    StableFile::open(directory.clone())?.save(&data.stable)
}

/// Removes the files of a node, so that another node can use the directory. Other files are left
/// alone.
///
/// Call this only after the node has left its cluster. Until then, the other members rely on the
/// node's vote and entries. If the call is interrupted, repeat it.
pub fn remove<D: Directory>(directory: &D) -> Result<(), StoreError> {
    let snapshots = SnapshotFiles::new(directory.clone());
    snapshots.remove_before(Index::MAX)?;
    snapshots.discard_created();
    snapshots.discard_received();
    disk::discard(directory, disk::reserve::NAME);
    disk::discard(directory, crate::work::positions::NAME);
    Wal::remove(directory)?;
    PeerFile::new(directory.clone()).remove()?;
    PeerFile::initial_members(directory.clone()).remove()?;
    Ballots::remove(directory)?;
    crate::store::token::replace(directory, None)?;
    crate::store::evidence::remove(directory)?;
    // Remove the file `vote` last, in case the removal is interrupted: a node that has this file
    // but no log refuses to start.
    StableFile::remove(directory)
}

fn write_snapshot<D: Directory, M: Machine>(
    snapshots: &SnapshotFiles<D>,
    state: State<M>,
) -> Result<(), StoreError> {
    let State {
        last,
        conf_state,
        members,
        highest_id,
        machine,
    } = state;
    let mut writer = snapshots.create(last.index, last.term, &conf_state)?;
    let replica = Replica::imported(last, conf_state, members, highest_id, machine);
    let written = replica.image().and_then(|image| image(&mut writer));
    written.map_err(StoreError::new)?;
    writer.finish()?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use raft_kernel::Change;
    use serde::{Deserialize, Serialize};

    use super::*;
    use crate::offline;
    use crate::store::Identity;
    use crate::testing::SimulatedDirectory;
    use crate::wal::read_stopped;

    #[derive(Default, Serialize, Deserialize)]
    struct Counter(i64);

    impl crate::StateMachine for Counter {
        type Command = i64;
        type Output = i64;

        fn apply(&mut self, add: i64) -> i64 {
            self.0 += add;
            self.0
        }
    }

    /// A node whose state is 100 after entry 7, with three later entries.
    fn data() -> Data<Counter> {
        let member = Member {
            address: "b:2".to_owned(),
            incarnation: 5,
        };
        let joined = ConfChange::single(Change::AddVoter(2));
        let payloads = [
            command(&20_i64).expect("the command is small"),
            conf_change(joined, Some(&member)),
            command(&3_i64).expect("the command is small"),
        ];
        let entries = (8..).zip(payloads).map(|(index, payload)| Entry {
            term: 4,
            index,
            payload,
        });
        Data {
            stable: Stable {
                identity: Identity {
                    cluster: 1,
                    node: 2,
                    incarnation: 5,
                },
                term: 4,
                vote: None,
            },
            state: Some(State {
                last: EntryId { index: 7, term: 3 },
                conf_state: ConfState::of_voters([1]),
                members: BTreeMap::new(),
                highest_id: 1,
                machine: Counter(100),
            }),
            entries: entries.collect(),
            commit: 9,
        }
    }

    #[test]
    fn imported_data_can_be_read_like_that_of_a_node_and_can_be_removed() {
        let directory = SimulatedDirectory::new();
        directory.write("notes.log", b"not a segment".to_vec());
        write(&directory, data()).expect("the disk works");
        let (report, log) = read_stopped(&directory).expect("the log is readable");
        assert!(report.damage.is_none(), "{report:?}");
        assert_eq!((report.before_first.index, report.commit), (7, 9));
        let state = offline::state::<Counter, _>(&directory, &report, &log);
        let (index, Counter(sum)) = state.expect("the state can be recovered");
        assert_eq!((index, sum), (10, 123));
        let peers = PeerFile::new(directory.clone()).load();
        assert_eq!(peers.expect("the peer file is readable")[&2], "b:2");

        let refused = write(&directory, data()).expect_err("there is a node");
        assert!(refused.to_string().contains("already contains a node"));

        remove(&directory).expect("the disk works");
        assert_eq!(directory.names().expect("listing works"), ["notes.log"]);
        remove(&directory).expect("there is nothing to do");
    }
}
