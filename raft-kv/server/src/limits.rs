//! The limits that clients and operators can run into.
//!
//! Those for keys and transactions are defined by the store, because applying a command enforces
//! them. A limit that is enforced when a command is applied can change only with a new cluster
//! version. Reaching a limit leaves a trace: see [`limit_log`](crate::limit_log).

use std::time::Duration;

pub use raft_kv_store::api::{MAX_ANSWER, MAX_OPERATIONS, MAX_TTL, MAX_WORK};

/// How long requests wait for a quorum by default. Pass it to `raft_node::Builder::patience`.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(7);

/// The default maximum size of a request that changes the state, in bytes.
pub const MAX_REQUEST: usize = 1_572_864;

/// The highest value to which a member's limit on requests can be raised, in bytes. It is the
/// largest value that etcd recommends.
pub const MAX_REQUEST_CEILING: usize = 10 << 20;

/// The highest value to which a member's limit on the operations of a transaction can be raised.
/// From cluster version 3 on, every member applies transactions of up to this size.
pub const MAX_OPERATIONS_CEILING: usize = 65_536;

/// The size at which a message of `RangeStream` is complete, in bytes. It needs no reservation.
pub const RANGE_STREAM_CHUNK: usize = SMALL_ANSWER;

/// The default maximum size of any gRPC message from a client, in bytes.
pub const MAX_GRPC_MESSAGE: usize = 2 << 20;

/// The default maximum length of a message as JSON, in bytes. It leaves room for the largest message
/// that gRPC accepts, with its values in base64.
pub const MAX_JSON_MESSAGE: usize = 4 << 20;

/// The maximum size of the answer to a `Range` request, in bytes. The member holds an answer in
/// memory several times while it encodes and sends it.
pub const MAX_RANGE: usize = 1 << 30;

/// The memory that the large answers of a member share, in bytes.
pub const ANSWER_MEMORY: u32 = 512 << 20;

/// The memory that pages have to themselves besides, in bytes. Medium answers have as much.
pub const OWN_MEMORY: u32 = 128 << 20;

/// A read is a *page* if it asks for at most this many keys: the most that Kubernetes asks for.
pub const PAGE_KEYS: i64 = 10_000;

/// A page of up to this many bytes reserves [`MEDIUM_SHARE`] while it is built.
pub const PAGE_ANSWER: usize = 16 << 20;

/// An answer of up to this many bytes takes nothing from [`ANSWER_MEMORY`], and so never waits.
pub const SMALL_ANSWER: usize = 256 << 10;

/// An answer of up to this many bytes reserves [`MEDIUM_SHARE`] while it is built.
pub const MEDIUM_ANSWER: usize = 8 << 20;

/// The bytes that it takes to build a medium answer, even from tiny keys.
pub const MEDIUM_SHARE: u32 = 48 << 20;

/// The bytes that any larger answer reserves while it is built. It may need more, so this share is
/// large enough that only one such answer is built at a time.
pub const LARGE_SHARE: u32 = 288 << 20;

/// Has no effect: a `RangeStream` reserves no memory.
pub const STREAM_SHARE: u32 = 8 << 20;

/// How long the client of a large answer may stall while other answers wait for memory.
pub const MAX_ANSWER_STALL: Duration = Duration::from_secs(10);

/// How many bytes per second that client must read on average.
pub const MIN_ANSWER_RATE: u32 = 128 << 10;

/// The default maximum number of open connections on each address.
pub const MAX_CONNECTIONS: u32 = 4096;

/// The default maximum number of open calls on each connection.
pub const MAX_STREAMS: u32 = 16_384;

/// The maximum number of HTTP connections to the peer port.
pub const MAX_PEER_PAGE_CONNECTIONS: u32 = 32;

/// How long such a connection stays open.
pub const PEER_PAGE_TIME: Duration = Duration::from_secs(5);

/// The maximum size of the headers of an HTTP/1.1 request, in bytes.
pub const MAX_HTTP1_HEADERS: usize = 64 << 10;

/// The default maximum number of watches on one stream.
pub const MAX_STREAM_WATCHES: usize = 100_000;

/// The default maximum number of watches on one member.
pub const MAX_WATCHES: usize = 1_000_000;

/// The default maximum size of the unread events of a stream, in bytes. Later events are read from
/// the history.
pub const MAX_WATCH_BACKLOG: usize = 1 << 20;

/// The maximum number of leases. Every member keeps them in memory. Unit tests use a smaller
/// number, so that they can reach it quickly.
pub const MAX_LEASES: usize = if cfg!(test) { 20_000 } else { 1_000_000 };

/// The minimum time to live, in seconds. A lease should outlast a leader election, and an election
/// may take this long.
pub const MIN_TTL: i64 = 2;

/// The maximum number of unanswered renewals per stream.
pub const MAX_RENEWALS: usize = 1024;

/// The maximum size of a record, including its name, in bytes.
pub const MAX_RECORD: usize = 1 << 20;

/// The maximum number of records.
pub const MAX_RECORDS: usize = 4096;

/// The maximum size of all records together, including their names, in bytes. Each save writes them
/// all.
pub const MAX_RECORDS_SIZE: usize = 16 << 20;

/// The size up to which users, roles and permissions can be added, in bytes. The rest of the record
/// is left for changes that must always succeed, such as disabling authentication.
pub const MAX_ACCESS: usize = MAX_RECORD - (16 << 10);

/// How long a token is valid by default, as in etcd. For a simple token, each use starts this time
/// again.
pub const TOKEN_LIFETIME: Duration = Duration::from_secs(300);

/// The memory in which a member remembers the tokens that it has verified, in bytes.
pub(crate) const TOKEN_MEMORY: usize = if cfg!(test) { 64 << 10 } else { 16 << 20 };

/// The maximum number of logins that wait for their password to be checked.
pub const MAX_WAITING_LOGINS: usize = 256;

/// The maximum number of announced members.
pub const MAX_ANNOUNCED: usize = 64;

/// How many addresses of removed members the cluster remembers.
pub const MAX_REMOVED: usize = 256;

/// The maximum length of the `HOST:PORT` in a peer URL, in bytes: the longest DNS name, and a port.
pub(crate) const MAX_PEER_ADDRESS: usize = 259;

/// A learner can be promoted only if it lags behind by at most this many committed entries.
pub const MAX_LEARNER_LAG: u64 = 1000;

/// The default quota of the store, in bytes, as in etcd.
pub const DEFAULT_QUOTA_BYTES: u64 = 2 << 30;

/// The maximum number of backups in progress. Each takes a thread.
pub const MAX_BACKUPS: usize = 4;

/// How long the client of a backup may read nothing.
pub const MAX_BACKUP_STALL: Duration = Duration::from_secs(30);

/// How many bytes per second that client must read on average. Without this limit, a client that
/// reads a little now and then could keep compacted history alive for weeks.
pub const MIN_BACKUP_RATE: u64 = 128 << 10;

/// The maximum number of hashes in progress. Each takes a thread, and keeps a processor busy.
pub const MAX_SCANS: u32 = 2;

/// The size up to which a write never waits for others, in bytes. The node takes 4096 commands at
/// a time, so these leave room for [`RUNNING_WRITES`].
pub const SMALL_WRITE: u32 = 4 << 10;

/// The total size of the larger writes that a member proposes at a time, in bytes.
pub const RUNNING_WRITES: u32 = 40 << 20;

/// The total size of those, and of the ones that wait for them, in bytes.
pub const QUEUED_WRITES: u32 = 512 << 20;

/// How long a backup or a hash waits for others of its kind before it is refused.
pub const QUEUE_TIMEOUT: Duration = Duration::from_secs(10);

/// A member saves its state after this many bytes of log entries at the latest.
pub const SAVED_BYTES: u64 = 4 << 20;

/// The default size of a member's caches, in bytes: the log's newest entries, the store's newest
/// changes, and pages of the store's file.
pub const DEFAULT_CACHE_BYTES: usize = 32 << 20;

/// The size of a segment of the log, in bytes. A member that starts reads each segment in one piece.
pub const SEGMENT_BYTES: u64 = 16 << 20;

/// The maximum number of log entries to keep for members that are slightly behind.
pub const KEPT_ENTRIES: u64 = 10_000;

// The largest write must fit into a gRPC message, into its JSON form with base64, and into a log
// entry. A change of the users must fit too, and has both their old and their new record.
const _: () = {
    assert!(MAX_REQUEST < MAX_GRPC_MESSAGE);
    assert!(MAX_GRPC_MESSAGE / 3 * 4 < MAX_JSON_MESSAGE);
    assert!(MAX_REQUEST < raft_node::MAX_COMMAND);
    assert!(MAX_REQUEST_CEILING < raft_node::MAX_LARGE_COMMAND);
    assert!(2 * MAX_ACCESS < raft_node::MAX_COMMAND);
    assert!(MAX_ACCESS < MAX_RECORD && MAX_RECORD <= MAX_RECORDS_SIZE);
    assert!(SMALL_ANSWER < MEDIUM_ANSWER && MEDIUM_ANSWER < MAX_ANSWER);
    assert!(ANSWER_MEMORY < 2 * LARGE_SHARE && MEDIUM_SHARE <= OWN_MEMORY);
    assert!(MAX_ANSWER <= MAX_RANGE && MAX_STREAM_WATCHES <= MAX_WATCHES);
};
