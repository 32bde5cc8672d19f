//! Loads or creates the certificates that the options ask for.

use raft_kv_server::server::Settings;
use raft_node::address::host_and_port;
use raft_node::tls::rustls::pki_types::ServerName;
use raft_node::tls::{SelfSigned, valid_for};

use super::{TlsOptions, peer_port};
use crate::tls::{Connections, Credentials, CredentialsError, Files, PeerAddresses, Port};

/// The connections of a member's two ports.
pub(crate) struct Certificates {
    pub(crate) clients: Connections,
    pub(crate) peers: Connections,
    self_signed: Vec<SelfSigned>,
}

impl Certificates {
    /// Writes nothing, because the member may yet refuse its data directory.
    pub(crate) fn load(
        tls: &TlsOptions,
        settings: &Settings,
        addresses: &PeerAddresses,
    ) -> Result<Self, CredentialsError> {
        let mut self_signed = Vec::new();
        let mut load = |port: Port| {
            let policy = tls.policy(&port);
            if let Some(files) = tls.files(&port) {
                return Credentials::open_with(files, policy, port).map(Some);
            }
            if !tls.is_automatic(&port) {
                return Ok(None);
            }
            let own = open_self_signed(settings, &port, tls.self_signed_days())?;
            let credentials = Credentials::unauthenticated(&own, policy, port);
            self_signed.push(own);
            credentials.map(Some)
        };
        let peer = peer_port(settings);
        let share_files = tls.files(&peer).is_some()
            && tls.files(&peer) == tls.files(&Port::Client)
            && tls.policy(&peer) == tls.policy(&Port::Client);
        let mut listening = addresses.more.iter().chain([&settings.peers]);
        let is_plain = listening.all(|address| addresses.plain.contains(address));
        let peers = match load(peer) {
            Err(why) if is_plain => {
                tracing::warn!("this member cannot reach members with https:// peer URLs: {why}");
                None
            }
            loaded => loaded?,
        };
        let clients = match &peers {
            Some(peers) if share_files => Some(peers.for_clients()),
            _ => load(Port::Client)?,
        };
        tls.warn_about_gaps();
        let [clients, peers] = [clients, peers].map(|it| it.map_or_default(Connections::new));
        Ok(Certificates {
            clients,
            peers,
            self_signed,
        })
    }

    /// Saves the self-signed certificates in the data directory, so that clients can pin them.
    pub(crate) fn save(&self) {
        if let Err(error) = self.self_signed.iter().try_for_each(SelfSigned::save) {
            tracing::warn!(
                "cannot save a self-signed certificate in the data directory, so the next start \
                 creates another: {error}"
            );
        }
    }
}

/// Uses the same paths as etcd, because installers' scripts pass them to `etcdctl`.
fn open_self_signed(
    settings: &Settings,
    port: &Port,
    days: u16,
) -> Result<SelfSigned, CredentialsError> {
    let directory = settings.directory.join("fixtures").join(port.name());
    let files = Files {
        certificate: directory.join("cert.pem"),
        key: directory.join("key.pem"),
        authority: None,
    };
    let urls = match port {
        Port::Client => [&settings.clients[..], &settings.client_urls].concat(),
        Port::Peer(address) => vec![address.clone()],
    };
    let mut hosts: Vec<_> = urls.iter().filter_map(|url| host(url)).collect();
    hosts.dedup();
    SelfSigned::open(files, &hosts, valid_for(days))
        .map_err(|error| CredentialsError::File(directory, error.to_string()))
}

fn host(url: &str) -> Option<ServerName<'static>> {
    let address = host_and_port(url).ok()?;
    let host = address.rsplit_once(':')?.0.trim_matches(['[', ']']);
    host.to_owned().try_into().ok()
}
