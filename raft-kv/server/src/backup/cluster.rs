//! Creates the directory of a member from a restored state.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::io::{self, Write};
use std::path::Path;

use raft_kernel::{ConfState, EntryId, NodeId};
use raft_node::disk::RealDirectory;
use raft_node::import::{self, Data};
use raft_node::store::{Identity, Stable};
use raft_node::{Machine, Member};
use sha2::{Digest, Sha256};

use super::RestoreError;
use crate::formats::{AUTH_RECORD, MEMBERS_RECORD, member_directory};
use crate::member::watchdog::records::about_members;
use crate::state::access::{self, Access};
use crate::state::{Command, RecordUpdate, State};

/// The members of a cluster that is restored on each of its hosts, and which of them this one is.
#[derive(Clone, Debug)]
pub struct InitialCluster {
    /// The peer address of each member, by name.
    peers: BTreeMap<String, String>,
    own_id: NodeId,
    token: String,
}

impl InitialCluster {
    /// Describes the cluster of `peers`, which maps the name of each member to its peer address, as
    /// `HOST:PORT`. Clusters with different `token`s refuse each other. Returns `None` if `name` is
    /// not among the peers.
    pub fn new(name: &str, peers: BTreeMap<String, String>, token: &str) -> Option<Self> {
        let (own_id, _) = (1..).zip(peers.keys()).find(|(_, peer)| *peer == name)?;
        Some(InitialCluster {
            peers,
            own_id,
            token: token.to_owned(),
        })
    }

    /// Hashes all that the members must agree on. A host that was given another backup or another
    /// list gets another id, so it is refused instead of diverging.
    fn hash(&self, state: &State) -> io::Result<[u8; 32]> {
        let mut hash = Hashing(Sha256::new());
        serde_json::to_writer(&mut hash, &(&self.token, &self.peers))?;
        state.image()?(&mut hash)?;
        Ok(hash.0.finalize().into())
    }
}

/// Creates the first member of a new cluster with this state. The new cluster gets its own id, so
/// it refuses the members of the old cluster. The names and alarms of those members are removed
/// from the state.
///
/// # Errors
/// Fails if the directory cannot be written, or already has a member.
pub fn create_member(mut state: State, directory: &Path) -> Result<(), RestoreError> {
    forget_cluster(&mut state);
    let mut key = [0; 32];
    let filled = getrandom::fill(&mut key).map_err(io::Error::other);
    let replaced = filled.and_then(|()| replace_token_key(&mut state, key));
    replaced.map_err(|error| RestoreError::Directory(directory.into(), error))?;
    let random = RandomState::new().hash_one(directory).max(1);
    let member = Member {
        // The member publishes its real address when it starts.
        address: "127.0.0.1:2380".to_owned(),
        incarnation: random,
    };
    write(state, directory, (random, 1), BTreeMap::from([(1, member)]))
}

/// Creates one member of a new cluster with this state, and returns the id of the cluster. Members
/// that are created from the same state and the same list form one cluster, and can start in any
/// order. Otherwise, this is like [`create_member`].
///
/// # Errors
/// Fails if the directory cannot be written, or already has a member.
pub fn create_member_of(
    cluster: &InitialCluster,
    mut state: State,
    directory: &Path,
) -> Result<u64, RestoreError> {
    forget_cluster(&mut state);
    let id = cluster.hash(&state).and_then(|hash| {
        // The id is public, so it must not reveal the key. Older programs restore another key, and
        // so must get another id.
        let has_key = replace_token_key(&mut state, hash)?;
        Ok(nonzero(&if has_key {
            Sha256::digest(hash).into()
        } else {
            hash
        }))
    });
    let id = id.map_err(|error| RestoreError::Directory(directory.into(), error))?;
    let member = |(node, address): (NodeId, &String)| {
        let member = Member {
            address: address.clone(),
            incarnation: nonzero(&Sha256::digest([id, node].map(u64::to_le_bytes).concat())),
        };
        (node, member)
    };
    let members = (1..).zip(cluster.peers.values()).map(member).collect();
    write(state, directory, (id, cluster.own_id), members).map(|()| id)
}

fn forget_cluster(state: &mut State) {
    // Clients may have renewed their leases after the backup.
    state.reset_leases();
    let records = state.records().borrow().clone();
    let outdated = about_members(&records).chain([MEMBERS_RECORD]);
    state.apply(Command::Extra(RecordUpdate {
        expected: Vec::new(),
        changes: outdated.map(|name| (name.to_owned(), None)).collect(),
    }));
}

/// Keeps the tokens of the new cluster apart from those of the old one. Returns whether there are any.
fn replace_token_key(state: &mut State, key: [u8; 32]) -> io::Result<bool> {
    let mut access = Access::clone(&state.access().get());
    if access.enabled {
        (access.key, access.private_key) = (key, None);
        let record = access::encode(&access).map_err(super::unreadable)?;
        let (expected, changes) = (Vec::new(), vec![(AUTH_RECORD.to_owned(), Some(record))]);
        state.apply(Command::Extra(RecordUpdate { expected, changes }));
    }
    Ok(access.enabled)
}

/// Writes the files of `node`. The ids of `members` count from 1, and include `node`.
fn write(
    state: State,
    directory: &Path,
    (cluster, node): (u64, NodeId),
    members: BTreeMap<NodeId, Member>,
) -> Result<(), RestoreError> {
    let first = EntryId { index: 1, term: 1 };
    let data = Data {
        stable: Stable {
            identity: Identity {
                cluster,
                node,
                incarnation: members[&node].incarnation,
            },
            term: first.term,
            vote: None,
        },
        state: Some(import::State {
            last: first,
            conf_state: ConfState::of_voters(members.keys().copied()),
            highest_id: members.len() as u64,
            members,
            machine: state,
        }),
        entries: Vec::new(),
        commit: first.index,
    };
    let place = RealDirectory::open(&member_directory(directory))
        .map_err(|error| RestoreError::Directory(directory.into(), error))?;
    Ok(import::write(&place, data)?)
}

/// Makes an id from the beginning of a hash.
fn nonzero(hash: &[u8]) -> u64 {
    let start = hash.first_chunk().copied().unwrap_or_default();
    u64::from_le_bytes(start).max(1)
}

/// Hashes the bytes that are written.
pub(super) struct Hashing(pub(super) Sha256);

impl Write for Hashing {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.update(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
