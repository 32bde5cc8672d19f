//! Runs a member: finds its cluster, starts it together with TLS and gossip, and stops it.

use std::io;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use raft_kv_gossip::Gossip;
use raft_kv_server::grpc::auth::CertificateName;
use raft_kv_server::member::Member;
use raft_kv_server::member::membership::updated_addresses;
use raft_kv_server::metrics::{Scrape, catalog};
use raft_kv_server::server::join::{NotAMember, resolve_join};
use raft_kv_server::server::runtime::attach;
use raft_kv_server::server::{ServeOptions, Server, Settings, StartError, Startup, has_member};
use raft_node::disk::RealDirectory;
use raft_node::lookup::connect_timeout;
use raft_node::{Builder, StopKind, StopReason};

use crate::address::Resolved;
use crate::force::{self, ForceError};
use crate::options::{Certificates, TlsOptions};
use crate::tls::{Connections, CredentialsError, PeerAddresses, Peers};
use crate::{address, exchange, logs, restored, system};

/// How to run a member.
pub struct Plan {
    pub(crate) settings: Settings,
    pub(crate) serve: ServeOptions,
    pub(crate) join: Option<String>,
    pub(crate) token: Option<String>,
    pub(crate) tls: TlsOptions,
    pub(crate) peers: PeerAddresses,
    pub(crate) force_new_cluster: bool,
    /// Whether [`exchange::finish`] has succeeded already.
    pub(crate) is_in_place: bool,
    /// The cluster's version does not rise above this one.
    pub(crate) max_cluster_version: u32,
    /// The options for gossip and repair, if they are enabled.
    pub gossip: Option<raft_kv_gossip::Args>,
}

impl Plan {
    /// Plans a member without TLS, gossip or a quota. It serves clients on `listener`, or else at
    /// the addresses in `settings`. If it is new, it joins the member whose client address is `join`.
    pub fn new(settings: Settings, listener: Option<TcpListener>, join: Option<String>) -> Self {
        let mut serve = ServeOptions::default();
        serve.listeners = listener.map(|listener| vec![listener]);
        serve.api.election_timeout = settings.election_timeout();
        // Stopping must not cut off a request that could still succeed.
        serve.limits.last_calls = serve.api.request_timeout();
        Plan {
            settings,
            serve,
            join,
            token: None,
            tls: TlsOptions::default(),
            peers: PeerAddresses::default(),
            force_new_cluster: false,
            is_in_place: false,
            max_cluster_version: u32::MAX,
            gossip: None,
        }
    }
}

/// Why a member has stopped without a failure.
#[derive(Debug)]
#[non_exhaustive]
pub enum Ending {
    /// Ctrl-C or SIGTERM.
    Signal,
    /// It was removed from its cluster. The text is the node's explanation.
    Removed(String),
}

/// Why a member does not start or continue.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RunError {
    /// The certificates cannot be used.
    #[error(transparent)]
    Tls(#[from] CredentialsError),
    /// The data directory cannot be created.
    #[error("cannot create {0}: {1}")]
    Directory(PathBuf, io::Error),
    /// `--force-new-cluster` is refused, or fails.
    #[error(transparent)]
    Force(#[from] ForceError),
    /// `--join` does not name a member.
    #[error(transparent)]
    Join(#[from] NotAMember),
    /// Gossip does not start, or finds several clusters.
    #[error(transparent)]
    Gossip(#[from] raft_kv_gossip::Error),
    /// The server does not start.
    #[error(transparent)]
    Start(#[from] StartError),
    /// The node has failed. The text is its explanation.
    #[error("the member has stopped: {0}")]
    Stopped(String),
    /// What `etcdutl` has restored into this directory cannot be converted.
    #[error("cannot convert the data that etcdutl has restored in {0}: {1}")]
    Restored(PathBuf, io::Error),
    /// The member's files in this directory cannot be put in place.
    #[error("cannot move the member's files in {0}: {1}")]
    Move(PathBuf, io::Error),
    /// The member listens elsewhere than at this peer address, which has only now become available.
    #[error(
        "{0} has become an address of this machine, so the member must restart to listen there"
    )]
    AddressChanged(String),
    /// The member's files are no longer at their path. Do not restart it automatically.
    #[error("the member has stopped: {0}, so a restart would not find its writes")]
    DirectoryLost(io::Error),
    /// The log lacks entries that the member has acknowledged. Do not restart it with this data.
    #[error("the member has stopped: {0}")]
    LostEntries(StopReason),
}

/// Runs a member until Ctrl-C or SIGTERM. Once it serves clients, calls `on_start` with the server
/// and its client URLs.
pub async fn run(plan: Plan, on_start: impl FnOnce(&Server, &str)) -> Result<Ending, RunError> {
    run_until(system::signal(), plan, on_start).await
}

/// Works like [`run`], for a caller that is already listening for the signal.
pub(crate) async fn run_until(
    signal: impl Future<Output = ()>,
    plan: Plan,
    on_start: impl FnOnce(&Server, &str),
) -> Result<Ending, RunError> {
    let data = plan.settings.directory.clone();
    let mut signal = std::pin::pin!(signal);
    let (late, peers) = (plan.peers.late.clone(), plan.settings.peers.clone());
    let mut opened = Vec::new();
    let starting = async {
        let address = match late {
            Some(late) => Resolved::elsewhere(late),
            None => Resolved::now(peers).await,
        };
        Box::pin(start(plan, &mut opened))
            .await
            .map(|started| (address, started))
    };
    let started = tokio::select! {
        // Poll this first, so that the program listens for signals before it says that it is ready.
        biased;
        () = &mut signal => return Ok(Ending::Signal),
        started = Box::pin(starting) => started,
    };
    let (address, (server, gossip, settings)) =
        started.map_err(|why| lost(&opened).unwrap_or(why))?;
    let (node, urls) = (server.member().node(), settings.client_urls.join(","));
    let files = node.directory();
    // A new member has created its lock file and its store only now.
    let store = files.as_ref().and_then(|it| store_directory(it.path()));
    opened.extend(files.iter().chain(&store).cloned());
    let remember = || {
        if is_in_place(files.as_ref()) {
            address::remember(&data, settings.advertised.is_some(), server.member());
        }
    };
    remember();
    tracing::info!(
        member = server.id(),
        clients = urls,
        peers = node.address(),
        "serving clients"
    );
    tokio::spawn(logs::report_leaders(node.leadership()));
    on_start(&server, &urls);

    let ending = tokio::select! {
        // The signal may come before the node has noticed that its directory is gone.
        () = &mut signal => lost(&opened).map_or(Ok(Ending::Signal), Err),
        changed = become_ready(server.member(), &address) => Err(changed),
        never = exchange::await_move(&data, server.member()) => match never {},
        Some(why) = async { Some(store.as_ref()?.lost().await) } => Err(RunError::DirectoryLost(why)),
        why = node.stopped() => match why.kind() {
            StopKind::Left | StopKind::Removed => Ok(Ending::Removed(why.to_string())),
            StopKind::LostEntries => Err(RunError::LostEntries(why)),
            _ => Err(RunError::Stopped(why.to_string())),
        },
    };
    let ending = ending.map_err(|why| lost(&opened).unwrap_or(why));
    tracing::info!("stopping");
    let restarts = matches!(ending, Err(RunError::AddressChanged(_)));
    if !restarts {
        system::notify("STOPPING=1");
    }
    if let Some(gossip) = gossip {
        gossip.stop().await;
    }
    remember();
    exchange::plan_move(&data, server.member());
    server.stop().await;
    // Slow clients may have delayed the stop.
    let ending = ending.map_err(|why| lost(&opened).unwrap_or(why));
    // Operators and their scripts look at the directory before the next start.
    if is_in_place(files.as_ref())
        && let Err(error) = exchange::finish(&data)
    {
        tracing::warn!("{}", RunError::Move(data, error));
    }
    tokio::select! {
        biased;
        // A restart would lose a signal that has arrived meanwhile.
        () = signal, if restarts => Ok(Ending::Signal),
        () = std::future::ready(()) => ending,
    }
}

/// Whether the data directory still holds these files of the member, and so may be changed.
pub(crate) fn is_in_place(files: Option<&RealDirectory>) -> bool {
    files.is_some_and(|it| it.locate().is_ok())
}

/// The store's subdirectory, if it has one. The node does not watch it.
fn store_directory(member: &Path) -> Option<RealDirectory> {
    let snap = Some(member.join("snap")).filter(|it| it.join("db").exists())?;
    Some(RealDirectory::existing(&snap))
}

/// Any file operation may be the first to fail without the directory, so every failure checks this.
fn lost(opened: &[RealDirectory]) -> Option<RunError> {
    let why = opened.iter().find_map(|it| it.locate().err())?;
    Some(RunError::DirectoryLost(why))
}

/// Reports that the member is ready once it has caught up. Returns only if it listens at the wrong
/// address, and has to start again.
async fn become_ready(member: &Member, address: &Resolved) -> RunError {
    let ready = async {
        while member.catch_up().await.is_err() {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        logs::report_readiness(member).await;
        system::notify("READY=1");
    };
    // A member can catch up without being reachable: it may be alone.
    let is_settled = async {
        ready.await;
        if !address.is_local() {
            std::future::pending::<()>().await;
        }
    };
    tokio::select! {
        changed = address.changed() => RunError::AddressChanged(changed),
        () = is_settled => std::future::pending().await,
    }
}

/// Returns the server, its gossip, and the settings with which it has started. Adds the member's
/// directories to `opened` once they are in their final place.
async fn start(
    plan: Plan,
    opened: &mut Vec<RealDirectory>,
) -> Result<(Server, Option<Gossip>, Settings), RunError> {
    let (directory, mut serve) = (plan.settings.directory.clone(), plan.serve);
    if !plan.is_in_place {
        exchange::finish(&directory).map_err(|error| RunError::Move(directory.clone(), error))?;
    }
    // This comes early, because nothing may be written to a directory on which etcd has run.
    let restore = restored::inspect(&directory).map_err(StartError::from)?;
    let certificates = Certificates::load(&plan.tls, &plan.settings, &plan.peers)?;
    let Certificates { clients, peers, .. } = &certificates;
    system::create_private(&directory)
        .map_err(|error| RunError::Directory(directory.clone(), error))?;
    let sockets = serve.client_sockets.len() + serve.metrics_sockets.len();
    let listeners = plan.settings.clients.len() + serve.metrics.len() + sockets;
    serve.limits.connections = system::connections_for_each(listeners);
    add_tls(&mut serve, &plan.tls, clients, peers);
    let election_timeout = plan.settings.election_timeout();
    let peers = Peers::new(peers.clone(), plan.peers, connect_timeout(election_timeout));
    // Binding may look up names, which must not delay a signal.
    let binding = tokio::task::spawn_blocking(move || Startup::bind(plan.settings, serve));
    let mut startup = binding
        .await
        .map_err(|error| StartError::System(error.into()))??;
    let metrics = Some(startup.metrics_urls().join(",")).filter(|urls| !urls.is_empty());
    tracing::info!(version = env!("CARGO_PKG_VERSION"), data = %directory.display(), metrics, "starting");

    let (settings, is_forced) = (startup.settings.clone(), plan.force_new_cluster);
    let preparing = tokio::task::spawn_blocking(move || {
        if let Some(members) = restore {
            restored::convert(&settings.directory, members)
                .map_err(|error| RunError::Restored(settings.directory.clone(), error))?;
        }
        force::prepare(&settings, is_forced).map_err(RunError::from)
    });
    let former_peers = preparing
        .await
        .map_err(|error| StartError::System(error.into()))??;
    // A member with a cluster of its own would wait for the lost member that it once joined.
    let is_founder = is_forced && has_member(&directory);
    if let Some(member) = plan.join.as_ref().filter(|_| !is_founder) {
        resolve_join(clients, member, &mut startup.settings).await?;
    }
    let mut prepared = None;
    if let Some(gossip) = plan.gossip {
        let gossip = gossip.election_timeout(election_timeout);
        let discovery = attach(gossip.discover(&directory, &startup.settings.peers));
        prepared = Some(discovery.await.map_err(StartError::System)??);
    }
    let (settings, own) = (startup.settings.clone(), startup.member_directory()?);
    // If the directory cannot be created, the node reports that.
    opened.extend(RealDirectory::open(&own));
    opened.extend(store_directory(&own));
    let starting = startup.start(|node| {
        let mut node = node.max_cluster_version(plan.max_cluster_version);
        if plan.join.is_none() {
            node = node.join_automatically();
        }
        if let Some(token) = &plan.token {
            node = node.cluster_token(token);
        }
        // The node stops if it finds a former peer in another cluster.
        let node = former_peers.iter().fold(node, Builder::peer);
        match &prepared {
            Some(prepared) => prepared.configure(node).transport(peers.clone()),
            None => node.transport(peers.clone()),
        }
    });
    let server = starting.await?;
    peers.follow(Box::new(updated_addresses(server.member())));
    peers.pages.describe(server.member());
    let node = server.member().node().clone();
    if is_in_place(node.directory().as_ref()) {
        certificates.save();
        if is_forced {
            force::remember(&directory)?;
        }
    }
    let gossip = attach(async { prepared.map(|prepared| prepared.run(node)) });
    Ok((server, gossip.await.map_err(StartError::System)?, settings))
}

fn add_tls(serve: &mut ServeOptions, tls: &TlsOptions, clients: &Connections, peers: &Connections) {
    if clients.credentials().is_some() {
        let (clients, names_users) = (clients.clone(), tls.names_users());
        serve.naming_acceptor = Some(Arc::new(move |stream| {
            let admitting = clients.clone().admit_named(stream);
            Box::pin(async move {
                let (stream, name) = admitting.await?;
                let user = name.filter(|_| names_users).map(CertificateName::new);
                Ok((stream, user))
            })
        }));
    }
    let ports = [clients.clone(), peers.clone()];
    serve.sampler = Some(Box::new(move |scrape: &mut Scrape| {
        for port in &ports {
            if let Some(credentials) = port.credentials() {
                let (name, expiry) = (credentials.port().name(), credentials.expiry());
                scrape.add(
                    catalog::CERTIFICATE_EXPIRY,
                    &[name],
                    expiry.unix_timestamp(),
                );
                scrape.add(catalog::TLS_REFUSALS, &[name], port.refused());
            }
        }
    }));
}
