//! The table of etcd's settings. The reference page "etcd's flags" is generated from it.

use super::Support::{Alias, Essential, Ignored, Refused, Works};
use super::{FALSE, Kind, Setting, Support, TRUE};

const ENGINE: Support = Ignored("it tunes etcd's storage engine, and this program has another one");
const OLD_FILES: Support = Ignored("old files are deleted as soon as they are not needed");
const KEEPALIVE: Support = Ignored(
    "clients may ping at any rate, and a client that is silent for 30 seconds is pinged in turn",
);
const PEER_TIMEOUT: Support = Ignored("the connections between members have their own timeouts");
const ALWAYS_CHECKED: Support = Ignored("the integrity checks are always on");
const CHECKPOINTS: Support = Ignored("this program has its own way to keep the time of leases");
const NO_V2: Support = Ignored("there is no v2 API, as in etcd 3.6");
const NO_TRACING: Support =
    Ignored("there is no tracing. Slow requests are logged with their steps");
const FOR_PROXY: Support = Ignored("it applies only to etcd's proxy mode");
const FOR_DISCOVERY: Support = Ignored("it applies only to etcd's discovery");
const FOR_GATEWAY: Support = Ignored("the JSON gateway opens no connection that would need it");
const OLD_LOGGER: Support =
    Ignored("etcd 3.5 has dropped it too. Use --log-level and --log-outputs");
const OBSOLETE: Support = Ignored("etcd ignores it too");

const DISCOVERY: Support = Refused(
    "etcd's discovery is not supported, so each member would create a cluster of its own. List the \
     members in --initial-cluster",
    &[],
);
const OLD_AUTHORITY: Support = Refused(
    "ignoring it would admit anyone. Use --trusted-ca-file or --peer-trusted-ca-file",
    &[],
);

/// Every setting of etcd 3.5 to 3.7, and a few older ones.
#[rustfmt::skip]
pub const SETTINGS: &[Setting] = &[
    // The member and its cluster.
    value("config-file", Essential(&[])),
    value("name", Works),
    value("data-dir", Works),
    value("wal-dir", Ignored("the log is kept in the data directory, which holds all of a member's data")),
    value("listen-client-urls", Works),
    value("listen-client-http-urls", Works),
    value("advertise-client-urls", Works),
    value("listen-peer-urls", Works),
    value("initial-advertise-peer-urls", Works),
    value("initial-cluster", Works),
    value("initial-cluster-state", Works),
    value("initial-cluster-token", Works),
    switch("force-new-cluster", Essential(FALSE)),
    number("heartbeat-interval", Works),
    number("election-timeout", Works),
    switch("initial-election-tick-advance", Ignored("a member that is alone leads at once, and the others wait for a whole timeout")),
    switch("pre-vote", Ignored("pre-vote is always on")),
    switch("strict-reconfig-check", Ignored("changes of the membership are always checked")),
    value("max-learners", Ignored("the number of learners cannot be configured")),
    time("raft-read-timeout", PEER_TIMEOUT),
    time("raft-write-timeout", PEER_TIMEOUT),
    time("downgrade-check-time", Ignored("the cluster version is controlled with --max-cluster-version")),
    time("experimental-downgrade-check-time", Alias("downgrade-check-time")),
    value("feature-gates", Ignored("the integrity checks are always on, StopGRPCServiceOnDefrag is not implemented, and the other gates tune etcd's internals")),

    // Storage.
    number("snapshot-count", Works),
    value("snapshot-catchup-entries", Ignored("the log keeps as many old entries as --snapshot-count says, up to 10000")),
    value("experimental-snapshot-catchup-entries", Alias("snapshot-catchup-entries")).key("experimental-snapshot-catch-up-entries"),
    value("max-snapshots", OLD_FILES),
    value("max-wals", OLD_FILES),
    number("quota-backend-bytes", Works),
    value("auto-compaction-mode", Essential(&["periodic"])),
    value("auto-compaction-retention", Works),
    value("compaction-batch-limit", ENGINE),
    value("experimental-compaction-batch-limit", Alias("compaction-batch-limit")),
    time("compaction-sleep-interval", ENGINE),
    time("experimental-compaction-sleep-interval", Alias("compaction-sleep-interval")),
    time("backend-batch-interval", ENGINE),
    value("backend-batch-limit", ENGINE),
    value("backend-bbolt-freelist-type", ENGINE),
    value("bootstrap-defrag-threshold-megabytes", ENGINE),
    value("experimental-bootstrap-defrag-threshold-megabytes", Alias("bootstrap-defrag-threshold-megabytes")),
    switch("memory-mlock", ENGINE),
    switch("experimental-memory-mlock", Alias("memory-mlock")),
    switch("experimental-stop-grpc-service-on-defrag", Ignored("a member stays in service during a defragmentation, and its requests wait")),
    switch("experimental-txn-mode-write-with-shared-buffer", ENGINE),
    switch("unsafe-no-fsync", Ignored("writes are always synced to the disk")),
    time("corrupt-check-time", Works),
    time("experimental-corrupt-check-time", Alias("corrupt-check-time")),
    time("compact-hash-check-time", Works),
    time("experimental-compact-hash-check-time", Alias("compact-hash-check-time")),
    switch("experimental-compact-hash-check-enabled", ALWAYS_CHECKED),
    switch("experimental-initial-corrupt-check", ALWAYS_CHECKED),
    switch("experimental-enable-lease-checkpoint", CHECKPOINTS),
    switch("experimental-enable-lease-checkpoint-persist", CHECKPOINTS),

    // Clients.
    number("max-request-bytes", Works),
    number("max-txn-ops", Works),
    number("max-concurrent-streams", Works),
    time("watch-progress-notify-interval", Works),
    time("experimental-watch-progress-notify-interval", Alias("watch-progress-notify-interval")),
    switch("enable-grpc-gateway", Essential(TRUE)),
    time("grpc-keepalive-interval", KEEPALIVE),
    time("grpc-keepalive-min-time", KEEPALIVE),
    time("grpc-keepalive-timeout", KEEPALIVE),
    switch("socket-reuse-address", Ignored("a restarted member can always use its ports at once")).key("socket-options.reuse-address"),
    switch("socket-reuse-port", Ignored("a member never shares a port with another process")).key("socket-options.reuse-port"),
    switch("enable-v2", NO_V2),
    value("experimental-enable-v2v3", NO_V2),
    value("v2-deprecation", NO_V2),

    // Security.
    value("cert-file", Essential(&[])).key("client-transport-security.cert-file"),
    value("key-file", Essential(&[])).key("client-transport-security.key-file"),
    value("trusted-ca-file", Essential(&[])).key("client-transport-security.trusted-ca-file"),
    switch("client-cert-auth", Essential(FALSE)).key("client-transport-security.client-cert-auth"),
    value("client-crl-file", Essential(&[])),
    // etcd has this one only as a key.
    value("client-cert-allowed-cn", Essential(&[])).key("client-transport-security.allowed-cn"),
    value("client-cert-allowed-hostname", Essential(&[])).key("client-transport-security.allowed-hostname"),
    value("client-cert-file", FOR_GATEWAY).key("client-transport-security.client-cert-file"),
    value("client-key-file", FOR_GATEWAY).key("client-transport-security.client-key-file"),
    switch("auto-tls", Essential(FALSE)).key("client-transport-security.auto-tls"),
    value("peer-cert-file", Essential(&[])).key("peer-transport-security.cert-file"),
    value("peer-key-file", Essential(&[])).key("peer-transport-security.key-file"),
    value("peer-trusted-ca-file", Essential(&[])).key("peer-transport-security.trusted-ca-file"),
    switch("peer-client-cert-auth", Essential(FALSE)).key("peer-transport-security.client-cert-auth"),
    value("peer-crl-file", Essential(&[])),
    value("peer-cert-allowed-cn", Essential(&[])).key("peer-transport-security.allowed-cn"),
    value("peer-cert-allowed-hostname", Essential(&[])).key("peer-transport-security.allowed-hostname"),
    value("peer-client-cert-file", Essential(&[])).key("peer-transport-security.client-cert-file"),
    value("peer-client-key-file", Essential(&[])).key("peer-transport-security.client-key-file"),
    switch("peer-auto-tls", Essential(FALSE)).key("peer-transport-security.auto-tls"),
    switch("peer-skip-client-san-verification", Ignored("the address that a member connects from is never compared with its certificate")).key("peer-transport-security.skip-client-san-verification"),
    switch("experimental-peer-skip-client-san-verification", Alias("peer-skip-client-san-verification")),
    number("self-signed-cert-validity", Works),
    value("ca-file", OLD_AUTHORITY).key("client-transport-security.ca-file"),
    value("peer-ca-file", OLD_AUTHORITY).key("peer-transport-security.ca-file"),
    value("cipher-suites", Essential(&[])),
    value("tls-min-version", Essential(&["TLS1.2"])),
    value("tls-max-version", Essential(&["TLS1.3"])),
    value("auth-token", Essential(&["simple"])),
    number("auth-token-ttl", Essential(&["300"])),
    number("bcrypt-cost", Essential(&["4", "5", "6", "7", "8", "9", "10"])),
    value("cors", Ignored("no web page of another origin may call the API")),
    value("host-whitelist", Essential(&["*"])),

    // Logs and metrics.
    value("log-level", Works),
    value("log-format", Works),
    value("log-outputs", Works),
    value("logger", Ignored("there is only one logger")),
    switch("enable-log-rotation", Essential(FALSE)),
    value("log-rotation-config-json", Works),
    switch("debug", OLD_LOGGER),
    value("log-output", OLD_LOGGER),
    value("log-package-levels", OLD_LOGGER),
    time("warning-unary-request-duration", Works),
    time("experimental-warning-unary-request-duration", Alias("warning-unary-request-duration")),
    time("warning-apply-duration", Ignored("slow requests are logged as a whole. See --warning-unary-request-duration")),
    time("experimental-warning-apply-duration", Alias("warning-apply-duration")),
    value("listen-metrics-urls", Works),
    value("metrics", Works),
    switch("enable-pprof", Ignored("pprof profiles only programs that are written in Go")),
    switch("enable-distributed-tracing", NO_TRACING),
    switch("experimental-enable-distributed-tracing", Alias("enable-distributed-tracing")),
    value("distributed-tracing-address", NO_TRACING),
    value("experimental-distributed-tracing-address", Alias("distributed-tracing-address")),
    value("distributed-tracing-instance-id", NO_TRACING),
    value("experimental-distributed-tracing-instance-id", Alias("distributed-tracing-instance-id")),
    value("distributed-tracing-sampling-rate", NO_TRACING),
    value("experimental-distributed-tracing-sampling-rate", Alias("distributed-tracing-sampling-rate")),
    value("distributed-tracing-service-name", NO_TRACING),
    value("experimental-distributed-tracing-service-name", Alias("distributed-tracing-service-name")),

    // Discovery and the proxy.
    value("discovery", DISCOVERY),
    value("discovery-srv", DISCOVERY),
    value("discovery-endpoints", DISCOVERY).key("discovery-config.client.endpoints"),
    value("discovery-token", DISCOVERY).key("discovery-config.token"),
    value("discovery-srv-name", FOR_DISCOVERY),
    value("discovery-fallback", FOR_DISCOVERY),
    value("discovery-proxy", FOR_DISCOVERY),
    time("discovery-dial-timeout", FOR_DISCOVERY).key("discovery-config.client.dial-timeout"),
    time("discovery-request-timeout", FOR_DISCOVERY).key("discovery-config.client.request-timeout"),
    time("discovery-keepalive-time", FOR_DISCOVERY).key("discovery-config.client.keepalive-time"),
    time("discovery-keepalive-timeout", FOR_DISCOVERY).key("discovery-config.client.keepalive-timeout"),
    switch("discovery-insecure-transport", FOR_DISCOVERY).key("discovery-config.client.secure.insecure-transport"),
    switch("discovery-insecure-skip-tls-verify", FOR_DISCOVERY).key("discovery-config.client.secure.insecure-skip-tls-verify"),
    value("discovery-cert", FOR_DISCOVERY).key("discovery-config.client.secure.cert"),
    value("discovery-key", FOR_DISCOVERY).key("discovery-config.client.secure.key"),
    value("discovery-cacert", FOR_DISCOVERY).key("discovery-config.client.secure.cacert"),
    value("discovery-user", FOR_DISCOVERY).key("discovery-config.client.auth.username"),
    value("discovery-password", FOR_DISCOVERY).key("discovery-config.client.auth.password"),
    value("proxy", Refused("there is no proxy mode, so this process would become a member", &["off"])),
    value("proxy-dial-timeout", FOR_PROXY),
    value("proxy-failure-wait", FOR_PROXY),
    value("proxy-read-timeout", FOR_PROXY),
    value("proxy-refresh-interval", FOR_PROXY),
    value("proxy-write-timeout", FOR_PROXY),

    // Flags that etcd still accepts from its first versions.
    switch("cluster-active-size", OBSOLETE),
    switch("cluster-remove-delay", OBSOLETE),
    switch("cluster-sync-interval", OBSOLETE),
    switch("config", OBSOLETE),
    switch("force", OBSOLETE),
    switch("max-result-buffer", OBSOLETE),
    switch("max-retry-attempts", OBSOLETE),
    switch("peer-election-timeout", OBSOLETE),
    switch("peer-heartbeat-interval", OBSOLETE),
    switch("retry-interval", OBSOLETE),
    switch("snapshot", OBSOLETE),
    switch("test.coverprofile", OBSOLETE),
    switch("test.outputdir", OBSOLETE),
    switch("v", OBSOLETE),
    switch("vv", OBSOLETE),
];

const fn value(name: &'static str, support: Support) -> Setting {
    Setting {
        name,
        key: name,
        support,
        kind: Kind::Other,
    }
}

const fn switch(name: &'static str, support: Support) -> Setting {
    Setting {
        kind: Kind::Switch,
        ..value(name, support)
    }
}

const fn number(name: &'static str, support: Support) -> Setting {
    Setting {
        kind: Kind::Number,
        ..value(name, support)
    }
}

const fn time(name: &'static str, support: Support) -> Setting {
    Setting {
        kind: Kind::Time,
        ..value(name, support)
    }
}

impl Setting {
    const fn key(self, key: &'static str) -> Self {
        Setting { key, ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_agrees_with_the_options() {
        let command = crate::cli::command();
        for setting in SETTINGS {
            let name = setting.name;
            let is_same = |other: &&Setting| other.name == name || other.key == setting.key;
            assert_eq!(SETTINGS.iter().filter(is_same).count(), 1, "{name}");
            let mut options = command.get_arguments();
            let option = options.find(|option| option.get_long() == Some(name));
            match setting.support {
                Works | Essential(_) => {
                    let option = option.expect(name);
                    assert_eq!(option.get_env(), Some(setting.variable().as_ref()));
                    let is_switch = setting.kind == Kind::Switch;
                    assert_eq!(option.is_require_equals_set(), is_switch, "{name}");
                }
                Alias(other) => assert_eq!(Setting::named(other).expect(other).kind, setting.kind),
                Ignored(_) | Refused(..) => {}
            }
        }
    }
}
