//! Why a set of options is refused.

use std::io;
use std::path::PathBuf;

use super::etcd::FileError;
use super::names::NameError;

/// Why a set of options is refused. The text includes the remedy.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "each text says what its variant means")]
pub enum OptionsError {
    #[error("{}", .0.join("\n"))]
    Environment(Vec<String>),
    #[error("cannot use the configuration file {0}: {1}")]
    ConfigFile(PathBuf, FileError),
    #[error("this program cannot listen at {0}. Use raft-kv")]
    Unsupported(&'static str),
    #[error("{0} needs {1}")]
    Needs(&'static str, &'static str),
    #[error(
        "--tls-min-version, --tls-max-version and --cipher-suites leave no cipher suite. TLS 1.2 \
         needs one with ECDHE, and with AES-GCM or ChaCha20"
    )]
    NoCipherSuite,
    #[error(
        "--listen-client-urls {0} is a wildcard address, which clients cannot connect to. Set \
             --advertise-client-urls to a specific address"
    )]
    WildcardClient(String),
    #[error(
        "--listen-peer-urls {0} is a wildcard address, which other members cannot connect to. Set \
             --initial-advertise-peer-urls to a specific address"
    )]
    WildcardPeer(String),
    #[error(
        "all default ports (22379, 32379, …, 62379) are in use. Choose another with \
             --listen-client-urls"
    )]
    NoFreePort,
    #[error("--heartbeat-interval must be between 1 and {0} milliseconds")]
    HeartbeatRange(u64),
    #[error("--election-timeout must be between 10 and 50000 milliseconds")]
    ElectionRange,
    #[error("--election-timeout {0} must be at least five times --heartbeat-interval {1}")]
    ElectionTooShort(u64, u64),
    #[error("--initial-cluster gives {0} and {1} the same address, {2}")]
    SharedAddress(String, String, String),
    #[error("--initial-cluster does not list this member, whose --name is {0}")]
    NotListed(String),
    #[error(transparent)]
    Name(#[from] NameError),
    #[error("--initial-cluster lists no other member to join")]
    NobodyToJoin,
    #[error("cannot resolve {0}: {1}")]
    Unresolved(String, io::Error),
    #[error(
        "other machines could reach {0} without TLS. Create certificates with `raft-kv certs` and \
             pass --tls-dir, or accept the risk with --allow-plaintext or \
             RAFT_KV_ALLOW_PLAINTEXT=true"
    )]
    Plaintext(String),
    #[error("http://{0}: the {1} port uses TLS, so write https://")]
    NeedsHttps(String, &'static str),
    #[error("https://{0}: the {1} port has no certificate. Pass --tls-dir")]
    NoCertificate(String, &'static str),
    #[error(
        "--join needs --trusted-ca-file to check the other member. If you have no such file, use \
             --initial-cluster with --initial-cluster-state existing"
    )]
    JoinUnchecked,
    #[error("TLS does not protect the gossip. Pass --gossip-key-file too")]
    GossipPlaintext,
    #[error(
        "other machines could reach {0}, and {1}. Create certificates with `raft-kv certs` and pass \
         --tls-dir, or accept the risk with --allow-plaintext or RAFT_KV_ALLOW_PLAINTEXT=true"
    )]
    Unauthenticated(String, &'static str),
    #[error("{0} has {1} with both http:// and https://. Give each scheme its own port")]
    BothSchemes(&'static str, String),
    #[error("cannot use --auth-token or ETCD_AUTH_TOKEN: {0}")]
    AuthToken(String),
}
