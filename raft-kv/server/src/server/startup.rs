//! The sequence that starts a member.

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use raft_node::disk::RealDirectory;
use raft_node::transport::Transport;
use raft_node::wal::WalSettings;
use raft_node::{Builder, Node, StopKind};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::ExpectsPeer;
use super::ports::{self, Listeners, Serving};
use super::{ServeOptions, Server, Settings, StartError, directory, has_member, runtime};
use crate::grpc::middleware::GrpcMiddleware;
use crate::grpc::routes::services;
use crate::http::hosts::AllowedHosts;
use crate::http::router::{Router, RouterOptions};
use crate::limits::{DEFAULT_CACHE_BYTES, KEPT_ENTRIES, SAVED_BYTES, SEGMENT_BYTES};
use crate::member::compactor::compact;
use crate::member::{ApiConfig, Member, membership};
use crate::metrics::Metrics;
use crate::state::access::SharedAccess;
use crate::state::{Records, State};

/// How long startup waits for the member's name to be published.
const PUBLISH_TIMEOUT: Duration = Duration::from_secs(2);

/// How often a new member checks whether a majority of the initial members has joined.
const MAJORITY_POLL: Duration = Duration::from_millis(20);

/// A member whose ports are open. Its metrics port already answers, and its clients wait.
pub struct Startup {
    /// The settings. You can still change how the member finds its cluster.
    pub settings: Settings,
    options: ServeOptions,
    clients: Listeners,
    router: Arc<OnceLock<Router>>,
    metrics_port: Serving,
    metrics_urls: Vec<String>,
}

impl Startup {
    /// Opens the ports. Call it within a Tokio runtime.
    pub fn bind(mut settings: Settings, mut options: ServeOptions) -> Result<Self, StartError> {
        let (tls, mut metrics) = (options.tls(), Listeners::default());
        let bound = ports::bind(ports::METRICS, &options.metrics)?;
        if tls.is_none() && !options.secure_metrics.is_empty() {
            return Err(std::io::Error::other("secure metrics need an acceptor").into());
        }
        metrics.add_tcp(bound, &options.metrics, |address| {
            tls.clone()
                .filter(|_| options.secure_metrics.contains(address))
        })?;
        metrics.add_unix(ports::METRICS, &options.metrics_sockets)?;
        let metrics_urls = metrics.urls.clone();
        let router = Arc::new(OnceLock::new());
        let started = Arc::clone(&router);
        let metrics_port = Serving::start(metrics, options.limits, move |request| {
            let started = Arc::clone(&started);
            async move { Router::answer_probe(started.get(), request).await }
        })?;
        let (bound, typed) = match options.listeners.take() {
            Some(listeners) => (listeners, &[][..]),
            None => (
                ports::bind(ports::CLIENTS, &settings.clients)?,
                &settings.clients[..],
            ),
        };
        let mut clients = Listeners::default();
        clients.add_tcp(bound, typed, |address| {
            if options.mixed_clients.contains(address) {
                return tls.clone().map(ports::optional);
            }
            tls.clone()
                .filter(|_| !options.plain_clients.contains(address))
        })?;
        clients.add_unix(ports::CLIENTS, &options.client_sockets)?;
        if settings.client_urls.is_empty() {
            settings.client_urls.clone_from(&clients.urls);
        }
        Ok(Startup {
            settings,
            options,
            clients,
            router,
            metrics_port,
            metrics_urls,
        })
    }

    /// The URLs of the metrics port.
    pub fn metrics_urls(&self) -> &[String] {
        &self.metrics_urls
    }

    /// The directory for the member's files. Fails if the data directory cannot be used.
    pub fn member_directory(&self) -> Result<PathBuf, StartError> {
        Ok(directory::choose(&self.settings.directory, &self.options)?)
    }

    /// Creates a cluster, joins one, or resumes with the data in the directory. `configure` can
    /// change the settings of the node, for example the transport. Returns once the member answers
    /// requests. A new member must first be accepted by a majority of the existing members.
    pub async fn start<T: Transport>(
        self,
        configure: impl FnOnce(Builder<State>) -> Builder<State, T>,
    ) -> Result<Server, StartError> {
        let own = self.member_directory()?;
        let (mut settings, options) = (self.settings, self.options);
        let is_nested = own != std::mem::replace(&mut settings.directory, own.clone());
        let cache_bytes = options.cache_bytes.unwrap_or(DEFAULT_CACHE_BYTES);
        let configure = |node| configure(with_caches(node, cache_bytes, is_nested));
        let checks_peers = options.has_peer_tls && !options.admits_any_peer;
        let screen = (options.demands_client_certificates, options.expects_peer);
        let screen = (!checks_peers).then_some(screen);
        let member = start_member(&settings, options.api, screen, configure).await?;
        if options.has_peer_tls {
            member.set_peer_scheme("https");
        }
        let metrics = Arc::new(Metrics::default());
        if let Some(signer) = options.token_signer {
            member.tokens().signer.get_or_init(|| signer);
        }
        let services = services(&member, &settings.directory);
        let calls = GrpcMiddleware::for_member(services, metrics, &member);
        if let Some(kept) = settings.compaction {
            tokio::spawn(compact(member.clone(), kept));
        }
        let own_urls = settings.client_urls.iter().chain(&self.clients.urls);
        let hosts = AllowedHosts::new(own_urls, options.host_whitelist);
        let publishing = tokio::spawn(publish(member.clone(), settings.name, settings.client_urls));
        // Without a majority, the wait times out, and the task continues in the background.
        let _ = timeout(PUBLISH_TIMEOUT, publishing).await;
        if let Some(config) = options.watchdog {
            member.watchdog().configure(config);
        }

        let routing = RouterOptions {
            directory: Some(settings.directory),
            slow_request: options.slow_request,
            sampler: options.sampler,
            is_gateway_disabled: options.is_gateway_disabled,
            hosts,
        };
        let router = Router::with_options(member.clone(), calls.clone(), routing);
        self.router.get_or_init(|| router.clone());
        let answer = move |request| {
            let router = router.clone();
            async move { router.answer(request).await }
        };
        Ok(Server {
            member,
            calls,
            clients: self.clients.addresses.clone(),
            client_port: Serving::start(self.clients, options.limits, answer)?,
            _metrics_port: self.metrics_port,
        })
    }
}

/// Divides `bytes` of memory between the log and the store, and says how to open the latter.
fn with_caches(node: Builder<State>, bytes: usize, is_nested: bool) -> Builder<State> {
    // Only followers that lag behind need more than the last few entries.
    let for_log = (bytes / 8).min(16 << 20);
    let log = WalSettings {
        segment_bytes: SEGMENT_BYTES,
        cache_bytes: for_log as u64,
    };
    node.log(log).open_machine(move |directory| {
        if is_nested {
            RealDirectory::open(&directory.join("snap"))?;
        }
        let (mut state, saved) = State::open_with_cache(directory, bytes - for_log)?;
        state.restore_to_newest_format();
        Ok((state, saved))
    })
}

async fn start_member<T: Transport>(
    settings: &Settings,
    api: ApiConfig,
    screen: Option<(bool, Option<ExpectsPeer>)>,
    configure: impl FnOnce(Builder<State>) -> Builder<State, T>,
) -> Result<Member, StartError> {
    let is_new = !has_member(&settings.directory);
    let mut node = Node::<State>::open(&settings.directory)
        .listen(&settings.peers)
        .tick(settings.heartbeat)
        .patience(api.request_timeout())
        .saves(settings.snapshot_entries, SAVED_BYTES)
        .kept_entries(settings.snapshot_entries.min(KEPT_ENTRIES));
    if let Some(advertised) = &settings.advertised {
        node = node.advertise(advertised);
    }
    node = settings.join.iter().fold(node, Builder::join);
    node = settings
        .create_with
        .iter()
        .fold(node, Builder::bootstrap_with);
    if !settings.create_with.is_empty() {
        node = node.join_automatically();
    }
    let running = Arc::new(OnceLock::<(watch::Receiver<Arc<Records>>, u64)>::new());
    let source = Arc::clone(&running);
    node = node.removed_addresses(move || {
        let (records, cluster) = source.get()?;
        Some(membership::removed_addresses(&records.borrow(), *cluster))
    });
    let source = Arc::clone(&running);
    node = node.planned_moves(move |address| {
        let (records, cluster) = source.get()?;
        membership::updated_address(&records.borrow(), *cluster, address)
    });
    let users = Arc::new(OnceLock::<SharedAccess>::new());
    if let Some((checks_clients, expects_peer)) = screen {
        let (source, users) = (Arc::clone(&running), Arc::clone(&users));
        node = node.screen_unexpected(move |address| {
            let (access, (records, cluster)) = (users.get()?.get(), source.get()?);
            let records = records.borrow().clone();
            let verdict = membership::check_joiner(&access, checks_clients, &records, address);
            let removed = membership::removed_addresses(&records, *cluster);
            match &expects_peer {
                Some(expects) if verdict.is_err() && !removed.iter().any(|it| it == address) => {
                    Some(if expects(address)? { Ok(()) } else { verdict })
                }
                _ => Some(verdict),
            }
        });
    }
    let node = runtime::attach(configure(node).start()).await??;
    let member = async {
        let (records, access) = node.read_stale(|it| (it.records(), it.access())).await?;
        users.get_or_init(|| access);
        running.get_or_init(|| (records, node.cluster()));
        if is_new {
            node.joined().await?;
            // A founder that began as the only voter serves no client before a majority of the
            // initial members has joined it.
            let initial = settings.create_with.len() + 1;
            let lacks_majority = |status: raft_node::Status| 2 * status.reachable.len() <= initial;
            while node.id() == 1 && node.status().await.is_some_and(lacks_majority) {
                sleep(MAJORITY_POLL).await;
            }
        }
        Ok(Member::with_config(node.clone(), api).await?)
    };
    let member = member.await;
    // The leader may reveal a loss while the node is still replaying its log.
    if member.is_err() && node.status().await.is_none() {
        let why = node.stopped().await;
        if why.kind() == StopKind::LostEntries {
            return Err(StartError::LostEntries(why));
        }
    }
    member
}

/// Publishes the name and URLs of this member as soon as there is a majority.
async fn publish(member: Member, name: String, urls: Vec<String>) {
    while let Err(status) = membership::introduce(&member, &name, &urls).await {
        tracing::debug!("cannot publish the name of this member yet: {status}");
        if member.node().status().await.is_none() {
            return;
        }
        sleep(Duration::from_secs(1)).await;
    }
}
