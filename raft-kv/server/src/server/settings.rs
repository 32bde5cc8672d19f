//! The settings of a member.

use std::io;
use std::net::TcpListener;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::net::TcpStream;

use super::ports;
use crate::grpc::auth::CertificateName;
use crate::http::listener::{Limits, Stream};
use crate::http::router::Sampler;
use crate::member::tokens::TokenSigner;
use crate::member::{ApiConfig, watchdog};

/// How to start a member. Addresses have the form `HOST:PORT`.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The name in the list of members.
    pub name: String,
    /// The directory of the data. Created if it does not exist.
    pub directory: PathBuf,
    /// The addresses for clients.
    pub clients: Vec<String>,
    /// The client URLs to publish in the member list. If empty, they are derived from `clients`.
    pub client_urls: Vec<String>,
    /// The address for the other members.
    pub peers: String,
    /// Where the other members reach this one, if that differs from `peers`.
    pub advertised: Option<String>,
    /// The peer addresses through which a new member joins a cluster. If this and `create_with` are
    /// empty, the member creates a cluster by itself. See [`raft_node::Builder::join`].
    pub join: Vec<String>,
    /// The peer addresses of the other initial members. Any majority of them creates the cluster,
    /// and the others join it. See [`raft_node::Builder::bootstrap_with`].
    pub create_with: Vec<String>,
    /// The interval of the leader's heartbeats. If no heartbeat arrives for ten to twenty
    /// intervals, the other members elect a new leader.
    pub heartbeat: Duration,
    /// The member saves its state after this number of log entries, or after 4 MiB of entries,
    /// whichever comes first. After a crash, it replays the entries that follow the last save.
    ///
    /// This setting is also the number of old entries that stay in the log, up to a maximum of
    /// 10 000. Members that are slightly behind use these entries to catch up.
    pub snapshot_entries: u64,
    /// How long clients can read old revisions. With `None`, old revisions are kept until a client
    /// compacts them.
    pub compaction: Option<Duration>,
}

impl Settings {
    /// Creates the settings for a single-member cluster on free ports of 127.0.0.1.
    pub fn new(directory: impl Into<PathBuf>) -> Self {
        Settings {
            name: "default".to_owned(),
            directory: directory.into(),
            clients: vec!["127.0.0.1:0".to_owned()],
            client_urls: Vec::new(),
            peers: "127.0.0.1:0".to_owned(),
            advertised: None,
            join: Vec::new(),
            create_with: Vec::new(),
            heartbeat: Duration::from_millis(100),
            snapshot_entries: 20_000,
            compaction: None,
        }
    }

    /// The election timeout, which is ten heartbeats.
    pub fn election_timeout(&self) -> Duration {
        self.heartbeat.saturating_mul(10)
    }

    /// Opens the ports of [`clients`](Settings::clients).
    pub fn listen_for_clients(&self) -> Result<Vec<TcpListener>, String> {
        ports::bind(ports::CLIENTS, &self.clients).map_err(|error| error.to_string())
    }
}

/// Performs the TLS handshake of a client's connection.
pub type Acceptor = Arc<dyn Fn(TcpStream) -> Handshake + Send + Sync>;

/// A handshake in progress.
pub type Handshake = Pin<Box<dyn Future<Output = io::Result<Box<dyn Stream>>> + Send>>;

/// An [`Acceptor`] that can also say which user the client's certificate stands for.
pub type NamingAcceptor = Arc<dyn Fn(TcpStream) -> NamingHandshake + Send + Sync>;

/// A handshake of a [`NamingAcceptor`] in progress.
pub type NamingHandshake =
    Pin<Box<dyn Future<Output = io::Result<(Box<dyn Stream>, Option<CertificateName>)>> + Send>>;

/// See [`ServeOptions::expects_peer`].
pub type ExpectsPeer = Arc<dyn Fn(&str) -> Option<bool> + Send + Sync>;

/// How a member serves and is monitored. By default, it has no TLS, metrics port or quota.
#[derive(Default)]
#[non_exhaustive]
#[allow(clippy::struct_excessive_bools, reason = "the options are independent")]
pub struct ServeOptions {
    /// Serve clients on these listeners instead of [`Settings::clients`].
    pub listeners: Option<Vec<TcpListener>>,
    /// The addresses that serve only metrics and health checks.
    pub metrics: Vec<String>,
    /// Those of [`metrics`](ServeOptions::metrics) that use the clients' TLS. The others use none.
    pub secure_metrics: Vec<String>,
    /// Those of [`Settings::clients`] that use no TLS although there is an acceptor.
    pub plain_clients: Vec<String>,
    /// Those of [`Settings::clients`] that serve clients both with and without TLS.
    pub mixed_clients: Vec<String>,
    /// The Unix sockets that serve clients, without TLS.
    pub client_sockets: Vec<PathBuf>,
    /// The Unix sockets that serve only metrics and health checks.
    pub metrics_sockets: Vec<PathBuf>,
    /// The limits and intervals of the API.
    pub api: ApiConfig,
    /// Whether a new member may start beside other files, such as an installer's, as etcd does.
    pub allows_other_files: bool,
    /// Replaces simple tokens, for example with JSON Web Tokens.
    pub token_signer: Option<Arc<dyn TokenSigner>>,
    /// Whether the API is served only as gRPC, and not as JSON.
    pub is_gateway_disabled: bool,
    /// The limits for each listener.
    pub limits: Limits,
    /// Turns on TLS for clients.
    pub acceptor: Option<Acceptor>,
    /// Turns on TLS for clients, in place of [`acceptor`](ServeOptions::acceptor).
    pub naming_acceptor: Option<NamingAcceptor>,
    /// Whether the node's transport uses TLS, so that its peer URL begins with `https`.
    pub has_peer_tls: bool,
    /// Whether a stranger can connect to the peer port in spite of its TLS. With authentication, a
    /// new member must then be added first, as it must without TLS.
    pub admits_any_peer: bool,
    /// Whether every client needs a certificate. For new members, that counts as authentication.
    pub demands_client_certificates: bool,
    /// Lets more addresses join without `member add`, unless they were removed. A node waits while
    /// this returns `None`. It must not block.
    pub expects_peer: Option<ExpectsPeer>,
    /// More host names under which a web page may call the API. `*` allows all.
    pub host_whitelist: Vec<String>,
    /// Key-value requests that take at least this long are logged.
    pub slow_request: Option<Duration>,
    /// The quota, and the interval between comparisons of hashes.
    pub watchdog: Option<watchdog::Config>,
    /// Adds the program's own values to the metrics.
    pub sampler: Option<Sampler>,
    /// The size of all caches together, in bytes. The default is
    /// [`DEFAULT_CACHE_BYTES`](crate::limits::DEFAULT_CACHE_BYTES).
    pub cache_bytes: Option<usize>,
}

impl ServeOptions {
    /// The acceptor that is in force.
    pub(super) fn tls(&self) -> Option<NamingAcceptor> {
        let without_names = |acceptor: Acceptor| -> NamingAcceptor {
            Arc::new(move |stream| {
                let handshake = acceptor(stream);
                Box::pin(async { Ok((handshake.await?, None)) })
            })
        };
        let other = || self.acceptor.clone().map(without_names);
        self.naming_acceptor.clone().or_else(other)
    }
}
