//! etcd's options for what clients may ask for.

use std::num::NonZeroU64;
use std::time::Duration;

use raft_kv_server::limits::{
    MAX_OPERATIONS, MAX_OPERATIONS_CEILING, MAX_REQUEST, MAX_REQUEST_CEILING, MAX_STREAMS,
};

use super::values::{Endpoint, Retention, Switch, interval};
use crate::run::Plan;

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Clients")]
pub(super) struct ApiOptions {
    /// More URLs to listen for clients at. Every client URL serves both gRPC and plain HTTP
    #[arg(long, value_name = "URLS", env = "ETCD_LISTEN_CLIENT_HTTP_URLS")]
    #[arg(value_delimiter = ',')]
    pub(super) listen_client_http_urls: Vec<Endpoint>,

    /// Whether --auto-compaction-retention is a time or a number of revisions. Compaction by
    /// revision runs every five minutes
    #[arg(long, value_name = "MODE", env = "ETCD_AUTO_COMPACTION_MODE")]
    #[arg(default_value = "periodic")]
    auto_compaction_mode: CompactionMode,

    /// How often an idle watch gets a progress notification, if it has asked for them. 0 selects
    /// the default of 10m
    #[arg(long, value_name = "TIME", env = "ETCD_WATCH_PROGRESS_NOTIFY_INTERVAL")]
    #[arg(value_parser = interval)]
    watch_progress_notify_interval: Option<Duration>,

    /// The maximum size of a write
    #[arg(long, value_name = "BYTES", env = "ETCD_MAX_REQUEST_BYTES")]
    #[arg(default_value_t = MAX_REQUEST)]
    max_request_bytes: usize,

    /// The maximum number of operations in a transaction
    #[arg(long, value_name = "N", env = "ETCD_MAX_TXN_OPS", default_value_t = MAX_OPERATIONS)]
    max_txn_ops: usize,

    /// The maximum number of open calls on each connection
    #[arg(long, value_name = "N", env = "ETCD_MAX_CONCURRENT_STREAMS")]
    #[arg(default_value_t = MAX_STREAMS)]
    max_concurrent_streams: u32,

    /// Serve the API as JSON too, below /v3
    #[arg(long, env = "ETCD_ENABLE_GRPC_GATEWAY", switch = true)]
    enable_grpc_gateway: bool,

    /// More host names under which a web page may call the API without TLS and authentication, or *
    /// for all. Programs, which send no Origin header, can use any name
    #[arg(long, value_name = "NAMES", env = "ETCD_HOST_WHITELIST")]
    #[arg(value_delimiter = ',')]
    host_whitelist: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum CompactionMode {
    Periodic,
    Revision,
}

impl ApiOptions {
    pub(super) fn apply(&self, retention: Option<Retention>, plan: &mut Plan) {
        let serve = &mut plan.serve;
        serve.is_gateway_disabled = !self.enable_grpc_gateway;
        serve.host_whitelist.clone_from(&self.host_whitelist);
        if self.max_concurrent_streams > 0 {
            let streams = self.max_concurrent_streams;
            serve.limits.streams = capped("--max-concurrent-streams", streams, MAX_STREAMS);
        }
        let (bytes, operations) = (self.max_request_bytes, self.max_txn_ops);
        serve.api.max_request_bytes = capped("--max-request-bytes", bytes, MAX_REQUEST_CEILING);
        serve.api.max_txn_ops = capped("--max-txn-ops", operations, MAX_OPERATIONS_CEILING);
        let progress = self.watch_progress_notify_interval;
        if let Some(interval) = progress.filter(|interval| !interval.is_zero()) {
            serve.api.progress_interval = interval;
        }
        if self.auto_compaction_mode == CompactionMode::Revision {
            let had_period = plan.settings.compaction.take().is_some();
            if let Some(Retention::Number(revisions)) = retention {
                serve.api.kept_revisions = NonZeroU64::new(revisions);
            } else if had_period {
                // etcd keeps as many revisions as the time has nanoseconds, so it never compacts.
                tracing::warn!(
                    "ignoring --auto-compaction-retention: in the mode `revision`, it must be a \
                     number"
                );
            }
        }
    }
}

/// Deployments often raise a limit far beyond their needs, so that is no reason to refuse a start.
fn capped<T: Ord + std::fmt::Display>(flag: &str, wanted: T, ceiling: T) -> T {
    if wanted > ceiling {
        tracing::warn!("{flag} is lowered to {ceiling}, the highest value that is supported");
    }
    wanted.min(ceiling)
}
