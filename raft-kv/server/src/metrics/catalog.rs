//! All metrics. One that also exists in etcd has the same name and kind as there.

use prometheus::Opts;

/// The description of a metric.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Metric {
    /// The name, which dashboards and alerts depend on.
    pub name: &'static str,
    /// `counter`, `gauge` or `histogram`.
    pub kind: &'static str,
    /// The names of the labels.
    pub labels: &'static [&'static str],
    /// What it measures.
    pub help: &'static str,
}

impl Metric {
    pub(super) fn options(&self) -> Opts {
        Opts::new(self.name, self.help)
    }
}

macro_rules! catalog {
    ($($constant:ident: $kind:ident $name:ident $({ $($label:ident),* })? $help:literal)*) => {
        $(
            #[doc = $help]
            pub const $constant: Metric = Metric {
                name: stringify!($name),
                kind: stringify!($kind),
                labels: &[$($(stringify!($label)),*)?],
                help: $help,
            };
        )*

        /// Every metric, in the order of the reference.
        pub const ALL: &[Metric] = &[$($constant),*];
    };
}

catalog! {
    API_VERSION: gauge etcd_server_version { server_version }
        "The version of the etcd API that this member implements."
    API_CLUSTER_VERSION: gauge etcd_cluster_version { cluster_version }
        "The major and minor version of the etcd API."
    SERVER_ID: gauge etcd_server_id { server_id }
        "The id of this member, in hexadecimal."
    BUILD_INFO: gauge raft_kv_build_info { version }
        "The version of this program."
    CLUSTER_VERSION: gauge raft_kv_cluster_version
        "The version that all members have agreed to use."
    HAS_LEADER: gauge etcd_server_has_leader
        "Whether a leader is known."
    IS_LEADER: gauge etcd_server_is_leader
        "Whether this member leads."
    IS_LEARNER: gauge etcd_server_is_learner
        "Whether this member has no vote."
    LEADER_CHANGES: counter etcd_server_leader_changes_seen_total
        "The number of leaders that this member has seen."
    FAILURE_TOLERANCE: gauge raft_kv_failure_tolerance
        "How many more voters may fail. Negative if this member reaches no majority."
    FORKED_PEERS: gauge raft_kv_forked_peers
        "The number of members whose logs contradict this member's."
    COMMITTED: gauge etcd_server_proposals_committed_total
        "The last committed entry of the log."
    APPLIED: gauge etcd_server_proposals_applied_total
        "The last applied entry of the log."
    PROPOSALS_PENDING: gauge etcd_server_proposals_pending
        "The number of this member's proposals that wait to be applied."
    PROPOSALS_FAILED: counter etcd_server_proposals_failed_total
        "The number of this member's proposals that were refused, timed out or were abandoned."
    CALLS_STARTED: counter grpc_server_started_total { grpc_method, grpc_service, grpc_type }
        "The number of gRPC calls that began."
    CALLS_HANDLED: counter grpc_server_handled_total { grpc_code, grpc_method, grpc_service, grpc_type }
        "The number of gRPC calls that ended, by status code."
    CALL_DURATION: histogram grpc_server_handling_seconds { grpc_method, grpc_service, grpc_type }
        "How long gRPC calls take."
    CLIENT_RECEIVED: counter etcd_network_client_grpc_received_bytes_total
        "The size of the gRPC messages from clients."
    CLIENT_SENT: counter etcd_network_client_grpc_sent_bytes_total
        "The size of the gRPC messages to clients."
    PEER_RECEIVED: counter etcd_network_peer_received_bytes_total { From }
        "The size of the messages from each other member."
    PEER_SENT: counter etcd_network_peer_sent_bytes_total { To }
        "The size of the messages to each other member."
    PEER_FAILURES: counter etcd_network_peer_sent_failures_total { To }
        "How often a message could not be sent to another member."
    PEER_ROUND_TRIP: histogram etcd_network_peer_round_trip_time_seconds { To }
        "How long another member takes to answer."
    REQUEST_DURATION: histogram raft_kv_request_duration_seconds
        "How long key-value requests take, including those that fail."
    LIMIT_REACHED: counter raft_kv_limit_reached_total { limit }
        "How often each limit was reached."
    SYNC_DURATION: histogram etcd_disk_wal_fsync_duration_seconds
        "How long the disk takes to make the log durable."
    SAVE_DURATION: histogram etcd_disk_backend_commit_duration_seconds
        "How long it takes to save the store. That happens far less often than in etcd."
    REVISION: gauge etcd_debugging_mvcc_current_revision
        "The revision of the store."
    COMPACT_REVISION: gauge etcd_debugging_mvcc_compact_revision
        "The revision of the last compaction, or -1."
    KEYS: gauge etcd_debugging_mvcc_keys_total
        "The number of keys. Above 10 000, it is updated at most once a minute."
    PUTS: counter etcd_mvcc_put_total
        "The number of puts that this member has applied, also within transactions."
    DELETES: counter etcd_mvcc_delete_total
        "The number of deletes that this member has applied. The end of a lease does not count."
    RANGES: counter etcd_mvcc_range_total
        "The number of reads at this member, also within transactions. Comparisons do not count."
    TXNS: counter etcd_mvcc_txn_total
        "The number of transactions in which this member has run more than one operation."
    WATCH_STREAMS: gauge etcd_debugging_mvcc_watch_stream_total
        "The number of streams of watches, including those for locks and elections."
    WATCHES: gauge etcd_debugging_mvcc_watcher_total
        "The number of watches, as their limit counts them."
    LEASES_GRANTED: counter etcd_debugging_lease_granted_total
        "The number of leases that were granted."
    LEASES_REVOKED: counter etcd_debugging_lease_revoked_total
        "The number of leases that were revoked or have expired."
    LEASES_EXPIRED: counter etcd_debugging_server_lease_expired_total
        "The number of leases that have expired. Every member counts them, not only the leader."
    AUTH_REVISION: gauge etcd_debugging_auth_revision
        "The revision of the users and roles."
    DATABASE_SIZE: gauge etcd_mvcc_db_total_size_in_bytes
        "The size of the database."
    DATABASE_USED: gauge etcd_mvcc_db_total_size_in_use_in_bytes
        "The size of the database's pages that are in use. A defragmentation frees the rest."
    QUOTA_USED: gauge raft_kv_quota_used_bytes
        "The size of the keys and values with their history, as the quota counts it."
    QUOTA: gauge etcd_server_quota_backend_bytes
        "The value of `raft_kv_quota_used_bytes` at which writes stop. Negative if there is no quota."
    DATA_BYTES: gauge raft_kv_data_bytes
        "The disk space that the files in the data directory take."
    LOG_BYTES: gauge raft_kv_log_bytes
        "The disk space that the Raft log takes."
    DISK_FREE: gauge raft_kv_disk_free_bytes
        "The free space on the disk of the data directory."
    ALARMS: gauge etcd_debugging_server_alarms { alarm_type, server_id }
        "Whether an alarm is active for a member."
    DEFRAGMENTING: gauge etcd_disk_defrag_inflight
        "Whether the database is being defragmented."
    HASH_CHECKS: counter raft_kv_hash_checks_total
        "How often this member has hashed its data to compare it with the others."
    BACKUP_FAILURES: counter raft_kv_backup_failures_total
        "The number of backups that met an error or a stalled client."
    LOCAL_BACKUPS: counter raft_kv_local_backups_total
        "The number of backups that may lack writes, because the member could reach no leader."
    BACKGROUND_FAILURES: counter raft_kv_background_failures_total { work }
        "How often work has failed that the member can postpone, such as a snapshot."
    CERTIFICATE_EXPIRY: gauge raft_kv_certificate_expiry_timestamp_seconds { port }
        "When the certificate or one of its authorities expires, in Unix time."
    TLS_REFUSALS: counter raft_kv_tls_refusals_total { port }
        "The number of connections refused during the handshake."
    MEMORY: gauge process_resident_memory_bytes
        "The memory that this process uses."
    ANSWER_MEMORY: gauge raft_kv_answer_memory_bytes
        "The memory that is reserved for large answers."
    OPEN_FILES: gauge process_open_fds
        "The number of open files and connections."
    MAX_OPEN_FILES: gauge process_max_fds
        "The limit on open files and connections."
    START_TIME: gauge process_start_time_seconds
        "When this process started, in Unix time."
    PROCESSOR_TIME: counter process_cpu_seconds_total
        "The processor time that this process has used."
}
