//! Starts and stops a member. A program or a test can run members of its own.
//!
//! [`Server`] and [`Cluster`] are modelled on the two interfaces around which etcd's server is
//! built, `etcdserver.Server` and `api.Cluster`.
//!
//! ```no_run
//! # async fn example() -> Result<(), Box<dyn std::error::Error>> {
//! use raft_kv_server::server::{Server, Settings};
//! use raft_kv_server::proto::etcdserverpb::{PutRequest, kv_client::KvClient};
//!
//! let server = Server::start(Settings::new("data")).await?;
//! // A client that is generated from the `.proto` files calls the server directly.
//! let mut kv = KvClient::new(server.services());
//! let (key, value) = ("hello".into(), "world".into());
//! kv.put(PutRequest { key, value, ..PutRequest::default() }).await?;
//! server.stop().await;
//! # Ok(())
//! # }
//! ```

mod cluster;
mod directory;
mod error;
pub mod join;
mod ports;
mod process;
pub mod runtime;
mod settings;
mod socket;
mod startup;

use std::net::{SocketAddr, TcpListener};
use std::time::Duration;

use raft_node::Builder;
use raft_node::transport::Transport;
use tokio::time::timeout;
use tonic::Status;

use crate::grpc::middleware::GrpcMiddleware;
use crate::member::{Member, membership};
use crate::proto::etcdserverpb as pb;
use crate::state::State;
pub use cluster::Cluster;
pub use directory::{DirectoryError, has_etcd_data, has_member, stored_members};
pub use error::StartError;
use ports::Serving;
pub use settings::{
    Acceptor, ExpectsPeer, Handshake, NamingAcceptor, NamingHandshake, ServeOptions, Settings,
};
pub use startup::Startup;

/// How long shutdown waits for reads that are in progress.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(30);

/// A running member. Call [`stop`](Server::stop) to stop it.
///
/// The functions here that start one are shortcuts for [`Startup`], which has more options and
/// returns a [`StartError`] instead of its text.
pub struct Server {
    member: Member,
    calls: GrpcMiddleware,
    clients: Vec<SocketAddr>,
    client_port: Serving,
    _metrics_port: Serving,
}

impl Server {
    /// Starts a member. Returns once the member can answer requests. A new member must first be
    /// accepted by a majority of the existing members.
    pub async fn start(settings: Settings) -> Result<Self, String> {
        Server::start_on(settings.listen_for_clients()?, settings).await
    }

    /// Starts a member like [`start`](Server::start), but serves clients on these listeners instead
    /// of [`Settings::clients`].
    pub async fn start_on(listeners: Vec<TcpListener>, settings: Settings) -> Result<Self, String> {
        Server::start_with(listeners, settings, |node| node).await
    }

    /// Starts a member like [`start_on`](Server::start_on), and lets `configure` change the
    /// settings of its node, for example the transport.
    pub async fn start_with<T: Transport>(
        listeners: Vec<TcpListener>,
        settings: Settings,
        configure: impl FnOnce(Builder<State>) -> Builder<State, T>,
    ) -> Result<Self, String> {
        let options = ServeOptions {
            listeners: Some(listeners),
            ..ServeOptions::default()
        };
        let starting = async { Startup::bind(settings, options)?.start(configure).await };
        starting.await.map_err(|error| error.to_string())
    }

    /// Ends the connections of clients, transfers leadership, and stops the member. Afterwards,
    /// another member can use the directory, provided that every
    /// [`View`](raft_kv_store::View) has been dropped. Other handles, such as the one from
    /// [`services`](Server::services), may still exist.
    pub async fn stop(self) {
        // ANCHOR: stop
        self.calls.stop(); // `/readyz` fails. Watches end, and resume on another member.
        self.client_port.drain().await; // Requests in progress finish.
        self.member.node().stop().await; // A leader hands over, and the node saves its state.
        // ANCHOR_END: stop
        // Reads that are still in progress use the database file, so wait for them.
        let closed = timeout(CLOSE_TIMEOUT, self.member.reader().closed()).await;
        if closed.is_err() {
            tracing::warn!("the member has stopped, but a read still uses its data");
        }
    }

    /// Whether the member has stopped because it was removed from its cluster.
    pub fn is_removed(&self) -> bool {
        self.member.node().is_removed()
    }

    /// Waits until the member stops by itself, for example because it was removed. Returns the
    /// reason.
    pub async fn stopped_because(&self) -> String {
        self.member.node().stopped_because().await
    }

    /// The id of the member.
    pub fn id(&self) -> u64 {
        self.member.id()
    }

    /// The id of the leader, if it is known.
    pub fn leader(&self) -> Option<u64> {
        *self.member.leader().borrow()
    }

    /// The addresses where clients reach this member.
    pub fn clients(&self) -> &[SocketAddr] {
        &self.clients
    }

    /// Returns an in-process channel for the whole API. Pass it to a generated client, such as
    /// `KvClient`.
    pub fn services(&self) -> GrpcMiddleware {
        self.calls.clone()
    }

    /// Returns the member. Its methods, such as [`Member::write`], bypass the gRPC API.
    pub fn member(&self) -> &Member {
        &self.member
    }

    /// The cluster that this member belongs to.
    pub fn cluster(&self) -> Cluster {
        Cluster(self.member.clone())
    }

    /// Announces a new member with these peer URLs. The new member joins when it is started with
    /// [`Settings::join`].
    pub async fn add_member(&self, peer_urls: &[String]) -> Result<pb::Member, Status> {
        membership::announce(&self.member, peer_urls, false).await
    }

    /// Removes a member, which then stops.
    pub async fn remove_member(&self, id: u64) -> Result<(), Status> {
        membership::remove(&self.member, id).await
    }

    /// Changes the peer URL that the member list shows for a member.
    pub async fn update_member(&self, id: u64, peer_urls: &[String]) -> Result<(), Status> {
        membership::update(&self.member, id, peer_urls).await
    }
}
