//! All options of a member.
//!
//! [`Options`] is the whole tree. Its help texts are also the reference page for the flags.

mod api;
mod auth;
mod certificates;
pub mod environment;
mod error;
pub mod etcd;
mod maintenance;
mod member;
mod monitoring;
pub(crate) mod names;
mod tls;
mod values;

use std::path::PathBuf;
use std::sync::Arc;

use raft_kv_server::server::Settings;

use crate::run::Plan;
use crate::tls::Port;
use api::ApiOptions;
use auth::AuthOptions;
pub(crate) use certificates::Certificates;
pub use error::OptionsError;
pub use maintenance::MaintenanceOptions;
pub use member::MemberOptions;
use monitoring::MonitoringOptions;
pub use tls::TlsOptions;
use values::{Switch, Url, cache_size, cluster_version};

/// All options of a member.
#[derive(Debug, clap::Args)]
pub struct Options {
    /// Join a cluster through the client address of one of its members
    #[arg(long, value_name = "HOST:PORT", conflicts_with_all = ["initial_cluster", "discover"])]
    join: Option<Url>,

    /// Read etcd's settings from this YAML file. As in etcd, its flags and variables are then
    /// ignored. Options that etcd does not have still apply
    #[arg(long, value_name = "FILE", env = "ETCD_CONFIG_FILE")]
    config_file: Option<PathBuf>,

    #[command(flatten)]
    member: MemberOptions,

    /// After the majority is lost, make this member the only one of a new cluster with its data
    ///
    /// All other members must be stopped. The flag acts only at the first start that has it. It
    /// needs free space for three more copies of the data, and keeps the old files in the
    /// subdirectory before-force-new-cluster
    #[arg(long, env = "ETCD_FORCE_NEW_CLUSTER", switch = false)]
    force_new_cluster: bool,

    /// Keep the cluster at or below this version, so that the members can still be rolled back
    ///
    /// Without this option, the cluster moves to the newest version as soon as all members support
    /// it. From then on, it refuses older programs. The lowest value is 5
    #[arg(long, value_name = "VERSION", env = "RAFT_KV_MAX_CLUSTER_VERSION")]
    #[arg(value_parser = cluster_version)]
    max_cluster_version: Option<u32>,

    /// The memory for all caches together, such as 256MiB or 2GiB. The default is 32MiB
    ///
    /// Whatever does not fit is read through the operating system's cache, which takes more
    /// processor time
    #[arg(long, value_name = "SIZE", env = "RAFT_KV_CACHE_SIZE", value_parser = cache_size)]
    cache_size: Option<usize>,

    #[command(flatten)]
    api: ApiOptions,

    #[command(flatten)]
    auth: AuthOptions,

    #[command(flatten)]
    tls: TlsOptions,

    #[command(flatten)]
    pub(crate) monitoring: MonitoringOptions,

    #[command(flatten)]
    maintenance: MaintenanceOptions,

    #[command(flatten)]
    gossip: raft_kv_gossip::Args,
}

impl Options {
    /// Checks that the options fit together.
    pub fn plan(mut self) -> Result<Plan, OptionsError> {
        // `etcd::translate` replaces this option with the file's settings.
        if self.config_file.is_some() {
            return Err(OptionsError::Needs("--config-file", "the program raft-kv"));
        }
        let tls = self.tls;
        tls.check()?;
        let joins = self.join.is_some();
        self.member.discovers = self.gossip.discovers();
        self.member.allows_wildcard = true;
        let more_clients = &self.api.listen_client_http_urls;
        let (settings, addresses) = self.member.resolve(joins, &tls, more_clients)?;
        for address in &settings.clients {
            tls.check_exposure(&Port::Client, address, &addresses.plain_clients)?;
        }
        for address in [&settings.peers].into_iter().chain(&addresses.peers.more) {
            tls.check_exposure(&peer_port(&settings), address, &addresses.peers.plain)?;
        }
        if let Some(join) = &self.join {
            tls.check_scheme(&Port::Client, join)?;
            if tls
                .files(&Port::Client)
                .is_some_and(|files| files.authority.is_none())
            {
                return Err(OptionsError::JoinUnchecked);
            }
        }
        let mut gossip = Some(self.gossip).filter(raft_kv_gossip::Args::discovers);
        if let Some(gossip) = &mut gossip {
            gossip.gossip_key_file = tls.gossip_key(gossip.gossip_key_file.take())?;
        }
        let join = self.join.map(|url| url.address);
        let mut plan = Plan::new(settings, addresses.reserved, join);
        plan.serve.demands_client_certificates = addresses.plain_clients.is_empty()
            && addresses.mixed_clients.is_empty()
            && addresses.client_sockets.is_empty()
            && tls
                .files(&Port::Client)
                .is_some_and(|it| it.authority.is_some());
        plan.serve.plain_clients = addresses.plain_clients;
        plan.serve.mixed_clients = addresses.mixed_clients;
        plan.serve.client_sockets = addresses.client_sockets;
        plan.serve.allows_other_files = true;
        plan.serve.cache_bytes = self.cache_size;
        plan.max_cluster_version = self.max_cluster_version.unwrap_or(u32::MAX);
        plan.token = self.member.token(&plan.settings.directory);
        plan.serve.has_peer_tls = addresses.has_peer_tls;
        plan.serve.admits_any_peer =
            !addresses.peers.plain.is_empty() || tls.gap(&peer_port(&plan.settings)).is_some();
        plan.is_in_place = addresses.is_in_place;
        plan.peers = addresses.peers;
        plan.force_new_cluster = self.force_new_cluster;
        self.monitoring.apply(&tls, &mut plan.serve)?;
        let retention = self.member.auto_compaction_retention;
        self.api.apply(retention, &mut plan);
        self.auth
            .apply(&mut plan.serve)
            .map_err(|why| OptionsError::AuthToken(why.to_string()))?;
        if let Some(gossip) = gossip.clone() {
            plan.serve.expects_peer = Some(Arc::new(move |address| gossip.lists(address)));
        }
        plan.gossip = gossip;
        plan.tls = tls;
        plan.serve.watchdog = Some((&self.maintenance).into());
        Ok(plan)
    }
}

/// The peer port, with the address that its certificate must name.
pub(crate) fn peer_port(settings: &Settings) -> Port {
    Port::Peer(
        settings
            .advertised
            .as_ref()
            .unwrap_or(&settings.peers)
            .clone(),
    )
}
