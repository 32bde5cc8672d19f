//! Every format that a member stores, and its version. Data in these formats must stay readable.
//!
//! | data | version | encoding | defined in |
//! |---|---|---|---|
//! | log segments, vote, snapshot files, peer list, peer frames | their own | see `raft-node` | `raft-node` |
//! | commands in the log; their outputs in sessions | [`CLUSTER_VERSION`] | `bincode` | [`Command`](crate::state::Command), [`Output`](crate::state::Output) |
//! | the sender of a command | [`HEADERS_SINCE_VERSION`] | a header before the command | `state/entry.rs` |
//! | the times of carried leases | [`LEASE_CALLS_SINCE_VERSION`] | little-endian integers | `state/carried.rs` |
//! | calls to the leader about leases | [`LEASE_CALLS_SINCE_VERSION`] | `bincode` | `member/leases/calls.rs` |
//! | a command with its user, before there were headers | [`CHECKED_SINCE_VERSION`] | `bincode`, within a record update | `state/checked.rs` |
//! | the places of a member's files | [`MEMBER_DIRECTORY_SINCE_VERSION`] | | `server/directory.rs` |
//! | the store's file | `key-value store 1` or `2` | `redb` tables | `tables.rs` in `raft-kv-store` |
//! | a snapshot of the store | `key-value store\x01` | length-prefixed records | `snapshot.rs` in `raft-kv-store` |
//! | a backup | | etcd's bbolt database, SHA-256 | [`backup`](crate::backup) |
//! | an older backup, which is only read | that of its snapshot | snapshot, padding, length, SHA-256 | [`backup`](crate::backup) |
//! | password hashes | | bcrypt or Argon2id, as text | `state/access/hashes.rs` |
//! | records | [`CLUSTER_VERSION`] | see the constants in this module | |
//! | gossip packets | their first byte | `postcard` | `wire.rs` in `raft-kv-gossip` |
//!
//! `bincode` is positional: adding, removing or reordering a field or a variant makes existing data
//! unreadable. That applies to every type within a command or an output. In JSON, the names matter
//! instead. Anything new in the log needs a new cluster version, and goes into the private header
//! in `state/entry.rs`. Members store records that they do not know like any other.

use std::path::{Path, PathBuf};

pub use raft_kv_store::CLUSTER_VERSION;
use raft_node::store::layout::IDENTITY;

/// The first cluster version whose commands carry their user.
pub const CHECKED_SINCE_VERSION: u32 = 2;

/// The first cluster version that enforces the limits on leases, records, answers and work when it
/// applies a command.
pub const LIMITS_SINCE_VERSION: u32 = 2;

/// The first cluster version whose members accept large commands, and transactions with more than
/// the default number of operations.
pub const RAISED_LIMITS_SINCE_VERSION: u32 = 3;

/// The bucket of a backup that holds all records, by name. etcd keeps it, and ignores it.
pub(crate) const RECORDS_BUCKET: &str = "raft-kv";

/// Names the hash of the keys in the store that a backup came from, as 4 little-endian bytes. In
/// etcd's format, this is a bucket and its only key. In the stream format, this text and the hash
/// begin the padding. The oldest backups lack it.
pub(crate) const SOURCE_HASH: &str = "raft-kv-source-hash";

/// Follows the bytes of [`SOURCE_HASH`] if the member could reach no leader. etcd ignores it.
pub(crate) const CUT_OFF_MARK: &[u8] = b"cut off";

/// The first cluster version in which the sender of a command is a header of its entry.
pub const HEADERS_SINCE_VERSION: u32 = 4;

/// The first cluster version in which members call the leader to renew leases in its memory, and
/// in which the time of a lease is carried from one leader to the next.
pub const LEASE_CALLS_SINCE_VERSION: u32 = 4;

/// The first cluster version whose members keep their files in the subdirectory `member`.
pub const MEMBER_DIRECTORY_SINCE_VERSION: u32 = 5;

/// The first cluster version that signs simple tokens with a key that no backup has.
pub(crate) const PRIVATE_KEY_SINCE_VERSION: u32 = 5;

/// Marks a record update as a command with its user, in the cluster versions 2 and 3. No real
/// record can have this name.
pub(crate) const CHECKED_RECORD: &str = "\0checked";

/// The names of all other records, separated by zero bytes.
pub(crate) const NAMES_RECORD: &str = "records";

/// The lease epoch and the leases that are about to end, as little-endian integers.
pub(crate) const LEASES_RECORD: &str = "leases";

/// Followed by a number or by `served`: the times of carried leases. See `state/carried.rs`.
pub(crate) const CARRIED_PREFIX: &str = "carried-leases/";

/// All users and roles, in JSON.
pub(crate) const AUTH_RECORD: &str = "auth";

/// The announced members, and the name and client URLs of each member that has joined, as a
/// protobuf `MemberListResponse`.
pub(crate) const MEMBERS_RECORD: &str = "members";

/// The ids and peer addresses of the members that an operator has removed, oldest first, as a
/// protobuf `MemberListResponse`. Its header names the cluster.
pub(crate) const REMOVED_RECORD: &str = "removed-members";

/// The peer URLs with their schemes, and those that `MemberUpdate` has set. The value is JSON:
/// `{"cluster": ID, "members": {"ID": {"own": URL, "updated": URL or null}}}`.
pub(crate) const PEER_URLS_RECORD: &str = "peer-urls";

/// The active alarms, as a protobuf `AlarmResponse`.
pub(crate) const ALARMS_RECORD: &str = "alarms";

/// Asks all members to hash their data. The value is 8 random bytes that identify the round.
pub(crate) const ROUND_RECORD: &str = "hash-round";

/// The revision of a restored state, in decimal, until the cluster has [jumped](crate::state::jump).
pub(crate) const JUMP_RECORD: &str = "jump-pending";

/// The default quota of this cluster, as a decimal number of bytes.
pub(crate) const QUOTA_RECORD: &str = "default-quota";

/// The minimum ages of some revisions, for the periodic compaction. The value is JSON:
/// `[[REVISION, {"secs": S, "nanos": N}], ...]`, the oldest first.
pub(crate) const AGES_RECORD: &str = "revision-ages";

/// Followed by a member's id: its answer to the latest round, in JSON.
pub(crate) const HASH_PREFIX: &str = "hash/";

/// Followed by a member's id: its data is known to be wrong. The value does not matter.
pub(crate) const FAULTY_PREFIX: &str = "faulty/";

/// Followed by a member's id: its disk is nearly full. The value is `short` or `alarmed`.
pub(crate) const DISK_PREFIX: &str = "disk/";

/// The directory that has the files of the member in the data directory `data`.
pub fn member_directory(data: &Path) -> PathBuf {
    let inner = data.join("member");
    if inner.exists() && !data.join(IDENTITY).exists() {
        return inner;
    }
    data.to_owned()
}
