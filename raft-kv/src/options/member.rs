//! etcd's options for a member's name, data, addresses and timing.

use std::collections::BTreeMap;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::ValueEnum;
use raft_kv_server::formats::member_directory;
use raft_kv_server::server::{Settings, has_etcd_data, has_member, stored_members};
use raft_node::address::is_wildcard;
use raft_node::store::layout::{IDENTITY, TOKEN};

use super::values::{Endpoint, Retention, Url, by_kind, named_url, with_both_schemes};
use super::{OptionsError, TlsOptions, names};
use crate::address::{self, port};
use crate::tls::{PeerAddresses, Port};

/// The default interval of the leader's heartbeats, in milliseconds.
const HEARTBEAT: u64 = 100;

/// The default of `--snapshot-count`.
const SNAPSHOT_COUNT: u64 = 20_000;

/// The options of a member.
#[derive(Debug, clap::Args)]
pub struct MemberOptions {
    /// The name of this member
    #[arg(long, env = "ETCD_NAME")]
    name: Option<String>,

    /// The data directory. Defaults to NAME.etcd in the current directory
    #[arg(long, value_name = "DIR", env = "ETCD_DATA_DIR")]
    data_dir: Option<PathBuf>,

    /// Where to listen for clients. Defaults to <http://127.0.0.1:2379>
    #[arg(
        long,
        value_name = "URLS",
        env = "ETCD_LISTEN_CLIENT_URLS",
        value_delimiter = ','
    )]
    listen_client_urls: Vec<Endpoint>,

    /// The client URLs to publish in the member list. Defaults to --listen-client-urls
    #[arg(
        long,
        value_name = "URLS",
        env = "ETCD_ADVERTISE_CLIENT_URLS",
        value_delimiter = ','
    )]
    advertise_client_urls: Vec<Endpoint>,

    /// Where to listen for other members. Defaults to <http://127.0.0.1:2380>
    #[arg(long, value_name = "URLS", env = "ETCD_LISTEN_PEER_URLS")]
    #[arg(value_delimiter = ',')]
    listen_peer_urls: Vec<Url>,

    /// The URL that other members connect to, if it differs from --listen-peer-urls. Of several,
    /// only one is used. A member remembers it, so later starts need it only to change it
    #[arg(long, value_name = "URLS", env = "ETCD_INITIAL_ADVERTISE_PEER_URLS")]
    #[arg(value_delimiter = ',')]
    initial_advertise_peer_urls: Vec<Url>,

    /// The names and peer URLs of all initial members. Any majority of them creates the cluster, and
    /// the others join it. After that, the list may be out of date
    #[arg(long, value_name = "NAME=URL,…", env = "ETCD_INITIAL_CLUSTER", value_delimiter = ',', value_parser = named_url)]
    initial_cluster: Vec<(String, Url)>,

    /// Whether --initial-cluster describes a new cluster, or an existing one to join
    #[arg(
        long,
        value_name = "STATE",
        env = "ETCD_INITIAL_CLUSTER_STATE",
        default_value = "new"
    )]
    initial_cluster_state: ClusterState,

    /// The name of a new cluster, etcd-cluster by default. With the state `new`, a member with an empty
    /// directory stays apart from members that have another token
    #[arg(long, value_name = "TOKEN", env = "ETCD_INITIAL_CLUSTER_TOKEN")]
    initial_cluster_token: Option<String>,

    /// The heartbeat interval in milliseconds. Values below 100 are raised to 100, and the election
    /// timeout is ten intervals. --election-timeout overrides this option: the interval is then a
    /// tenth of that timeout
    #[arg(long, value_name = "MS", env = "ETCD_HEARTBEAT_INTERVAL")]
    heartbeat_interval: Option<u64>,

    /// The election timeout in milliseconds, 1000 by default. A follower that hears no heartbeat
    /// starts an election after one to two timeouts
    #[arg(long, value_name = "MS", env = "ETCD_ELECTION_TIMEOUT")]
    election_timeout: Option<u64>,

    /// Save the state after every N changes or 4 MiB of changes, whichever comes first. After a
    /// crash, the member replays the changes made since the last save. 0 selects the default
    #[arg(long, value_name = "N", env = "ETCD_SNAPSHOT_COUNT", default_value_t = SNAPSHOT_COUNT)]
    snapshot_count: u64,

    /// Compact revisions older than TIME: a number of hours, or a duration such as 30m. By default,
    /// revisions are compacted only when a client requests it
    #[arg(long, value_name = "TIME", env = "ETCD_AUTO_COMPACTION_RETENTION")]
    pub(super) auto_compaction_retention: Option<Retention>,

    /// Whether the member has `--discover`.
    #[arg(skip)]
    pub(super) discovers: bool,

    /// Whether a member without peers advertises the loopback address in place of a wildcard. etcd
    /// starts with such settings, and the commands for its container image have them.
    #[arg(skip)]
    pub(super) allows_wildcard: bool,
}

/// What the options say about a member's addresses beyond its [`Settings`].
pub(super) struct Addresses {
    /// A port that is reserved for clients.
    pub(super) reserved: Option<TcpListener>,
    /// Those of [`Settings::clients`] that need no TLS.
    pub(super) plain_clients: Vec<String>,
    /// Those of `plain_clients` that accept TLS too.
    pub(super) mixed_clients: Vec<String>,
    pub(super) client_sockets: Vec<PathBuf>,
    pub(super) peers: PeerAddresses,
    /// Whether the advertised peer URL begins with `https`.
    pub(super) has_peer_tls: bool,
    /// Whether the files with the stored addresses have been put in place.
    pub(super) is_in_place: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum ClusterState {
    New,
    Existing,
}

impl MemberOptions {
    /// Returns this member's settings. Also reserves a free client port if the member `joins` a
    /// cluster with `--join` and the user has not chosen a port.
    pub fn settings(
        &self,
        joins: bool,
        tls: &TlsOptions,
    ) -> Result<(Settings, Option<TcpListener>), OptionsError> {
        let (settings, addresses) = self.resolve(joins, tls, &[])?;
        if !addresses.client_sockets.is_empty() {
            return Err(OptionsError::Unsupported("a Unix socket"));
        }
        // The caller would take the certificate for a sign that the peer port demands TLS.
        if !addresses.has_peer_tls && tls.has_certificate(&super::peer_port(&settings)) {
            return Err(OptionsError::NeedsHttps(settings.peers, "peer"));
        }
        if !addresses.peers.more.is_empty() {
            return Err(OptionsError::Unsupported("several peer URLs"));
        }
        Ok((settings, addresses.reserved))
    }

    /// The cluster's token. The default applies only to initial members, because a member that joins
    /// need not know the token, and it never replaces a stored one.
    pub(super) fn token(&self, data: &Path) -> Option<String> {
        let has_default = self.initial_cluster_state == ClusterState::New
            && !self.initial_cluster.is_empty()
            && ![IDENTITY, TOKEN]
                .iter()
                .all(|it| member_directory(data).join(it).exists());
        let token = self.initial_cluster_token.clone();
        token.or_else(|| has_default.then(|| "etcd-cluster".to_owned()))
    }

    /// Like [`settings`](MemberOptions::settings), for a member that also serves `more_clients`.
    pub(super) fn resolve(
        &self,
        joins: bool,
        tls: &TlsOptions,
        more_clients: &[Endpoint],
    ) -> Result<(Settings, Addresses), OptionsError> {
        // Each member on this machine needs its own name and ports.
        let (number, reserved) =
            if joins && self.listen_client_urls.is_empty() && more_clients.is_empty() {
                reserve_number()?
            } else {
                (1, None)
            };
        let ports = if number == 1 {
            String::new()
        } else {
            number.to_string()
        };
        let name = self.name.clone().unwrap_or_else(|| match number {
            1 => "default".to_owned(),
            number => format!("member-{number}"),
        });
        let directory = self.data_dir.clone();
        let mut settings =
            Settings::new(directory.unwrap_or_else(|| format!("{name}.etcd").into()));
        // The defaults depend on what is stored. If this fails, the start repeats it and says why.
        let is_in_place = crate::exchange::finish(&settings.directory).is_ok();
        let mut endpoints = self.listen_client_urls.clone();
        if endpoints.is_empty() {
            endpoints.push(Endpoint::Tcp(Url {
                address: format!("127.0.0.1:{ports}2379"),
                is_https: None,
            }));
        }
        let (mut clients, client_sockets) = by_kind(&[&endpoints[..], more_clients].concat());
        let plain_clients = tls.plain_clients(&clients)?;
        let mixed_clients = with_both_schemes(&clients);
        clients.retain(|url| url.is_https == Some(true) || !mixed_clients.contains(&url.address));
        settings.clients = clients.into_iter().map(|url| url.address).collect();
        settings.client_urls = self.client_urls(tls, &plain_clients)?;
        if settings.client_urls.is_empty()
            && let Some(every) = settings.clients.iter().find(|client| is_wildcard(client))
        {
            return Err(OptionsError::WildcardClient(every.clone()));
        }
        settings.heartbeat = self.heartbeat()?;
        settings.snapshot_entries = match self.snapshot_count {
            0 => SNAPSHOT_COUNT,
            count => count,
        };
        let period = self.auto_compaction_retention.map(Retention::period);
        settings.compaction = period.filter(|time| !time.is_zero());
        settings.name = name;
        settings.peers = format!("127.0.0.1:{ports}2380");
        let (more, late) = self.place_peers(&mut settings, joins, number != 1)?;
        let (peers, has_peer_tls) = self.peer_schemes(&settings, more, tls)?;
        let addresses = Addresses {
            reserved,
            plain_clients,
            mixed_clients,
            client_sockets,
            peers: PeerAddresses { late, ..peers },
            has_peer_tls,
            is_in_place,
        };
        Ok((settings, addresses))
    }

    /// Finds out which peer addresses accept plain text, and whether the advertised one demands TLS.
    fn peer_schemes(
        &self,
        settings: &Settings,
        more: Vec<String>,
        tls: &TlsOptions,
    ) -> Result<(PeerAddresses, bool), OptionsError> {
        let port = super::peer_port(settings);
        let own = self.listen_peer_urls.iter();
        let own = own.chain(&self.initial_advertise_peer_urls);
        let is_new = !has_data(&settings.directory);
        let listed = self.initial_cluster.iter().map(|(_, url)| url);
        let listens_at =
            |url: &Url| self.listen_peer_urls.is_empty() && url.address == settings.peers;
        let urls =
            own.chain(listed.filter(|url| is_new || url.is_https != Some(true) || listens_at(url)));
        urls.clone()
            .try_for_each(|url| tls.check_peer_scheme(url))?;
        if let Some(address) = with_both_schemes(&self.listen_peer_urls).pop() {
            return Err(OptionsError::BothSchemes("--listen-peer-urls", address));
        }
        // The first mention decides, because the options `--initial-…` are often left outdated.
        let is_plain = |address: &&String| {
            let url = urls.clone().find(|url| url.address == **address);
            !tls.has_certificate(&port) || url.is_some_and(|url| url.is_https == Some(false))
        };
        let mut listening = std::iter::once(&settings.peers).chain(&more);
        let plain: Vec<_> = listening.clone().filter(is_plain).cloned().collect();
        for address in plain.iter().filter(|_| tls.has_certificate(&port)) {
            tracing::warn!("http://{address} needs no TLS, so members need no certificate there");
        }
        let advertised = settings.advertised.as_ref().unwrap_or(&settings.peers);
        let reached = listening.find(|it| it.rsplit(':').next() == advertised.rsplit(':').next());
        let has_tls = !plain.contains(reached.unwrap_or(&settings.peers));
        Ok((
            PeerAddresses {
                more,
                plain,
                late: None,
            },
            has_tls,
        ))
    }

    /// The client URLs to advertise. `plain` are the client addresses without TLS.
    fn client_urls(&self, tls: &TlsOptions, plain: &[String]) -> Result<Vec<String>, OptionsError> {
        let has_tls = tls.has_certificate(&Port::Client);
        let advertise = |endpoint: &Endpoint| match endpoint {
            Endpoint::Unix(path) => Ok(format!("unix://{}", path.display())),
            Endpoint::Tcp(url) if !url.is_https.unwrap_or(has_tls) && !plain.is_empty() => {
                Ok(format!("http://{}", url.address))
            }
            Endpoint::Tcp(url) => {
                tls.check_scheme(&Port::Client, url)?;
                let scheme = if has_tls { "https" } else { "http" };
                Ok(format!("{scheme}://{}", url.address))
            }
        };
        self.advertise_client_urls.iter().map(advertise).collect()
    }

    /// Puts the peer addresses into `settings`, and returns the other addresses to listen at and
    /// [`PeerAddresses::late`].
    /// `is_numbered` means that the member has taken the first free ports of this machine.
    fn place_peers(
        &self,
        settings: &mut Settings,
        joins: bool,
        is_numbered: bool,
    ) -> Result<(Vec<String>, Option<String>), OptionsError> {
        let addresses = |urls: &[Url]| urls.iter().map(|url| url.address.clone()).collect();
        let advertised: Vec<String> = addresses(&self.initial_advertise_peer_urls);
        let mut own = advertised.first().cloned();
        if !self.initial_cluster.is_empty() {
            match self.place_in_cluster(&advertised, settings) {
                Ok(listed) => own = Some(listed),
                // The list may be out of date, but can still show that the directory is wrong.
                Err(why) if has_data(&settings.directory) => {
                    tracing::warn!("{why}. That matters only at the first start");
                    let listed = self.initial_cluster.iter();
                    settings.join = listed.map(|(_, url)| url.address.clone()).collect();
                }
                Err(why) => return Err(why),
            }
        }
        let (stored, count) = address::stored(&settings.directory).unzip();
        // An address that the options name may only be late at boot, and other members rely on it.
        let may_be_elsewhere = own.is_none() || count == Some(1);
        own = stored.clone().filter(|it| advertised.contains(it)).or(own);
        if let (Some(own), [_, _, ..]) = (&own, &advertised[..]) {
            tracing::warn!("other members use only {own} of --initial-advertise-peer-urls");
        }
        let mut listen: Vec<String> = addresses(&self.listen_peer_urls);
        // The first address is advertised by default, and gossip uses only that one.
        let is_local = |it: &str| {
            ["127.", "localhost:", "[::1]"]
                .iter()
                .any(|s| it.starts_with(s))
        };
        listen.sort_by_key(|address| is_local(address));
        let is_dynamic = joins || self.discovers;
        let first = listen.first().cloned();
        if advertised.iter().all(|it| is_wildcard(it)) && (first.is_some() || !is_numbered) {
            let is_alone = !is_dynamic && settings.join.is_empty();
            let wildcard = own.as_deref().or(first.as_deref());
            let wildcard =
                wildcard.filter(|it| self.allows_wildcard && is_alone && is_wildcard(it));
            let initial = own.as_deref().filter(|it| !is_wildcard(it));
            // A list without any stored member describes a move of all of them, or another cluster.
            if listen.is_empty() && self.lists_no_stored_member(&settings.directory) {
                listen.extend(
                    initial
                        .filter(|it| address::leads_to(it, &[]))
                        .map(String::from),
                );
            }
            let chosen = address::choose(&settings.directory, &listen, initial, is_dynamic);
            if let Some((chosen, initial)) = chosen.as_ref().zip(initial).filter(|(a, b)| a != b) {
                tracing::warn!(
                    "advertising {chosen}, although --initial-cluster says {initial}. To change \
                     that, pass --initial-advertise-peer-urls"
                );
            }
            own = chosen.or_else(|| wildcard.map(loopback)).or(own);
        }
        // This may be a copy on another machine, or the address may be late at boot.
        let late =
            stored.filter(|it| may_be_elsewhere && listen.is_empty() && own.as_ref() == Some(it));
        let late = late.filter(|it| !address::leads_to(it, &[]));
        if let Some(own) = &late {
            let default = settings.peers.clone();
            tracing::warn!(
                "{own} is not an address of this machine. Until it is, the member listens at {default}"
            );
            listen.push(default);
        }
        // The first address decides whether the member may send plain text, so it must be the one
        // behind the advertised URL, even if that has a host name.
        let is_http = |urls: &[Url], address: &str| {
            let mut urls = urls.iter().filter(|url| url.address == address);
            urls.any(|url| url.is_https == Some(false))
        };
        let wanted = own
            .as_deref()
            .map(|own| (port(own), is_http(&self.initial_advertise_peer_urls, own)));
        listen.sort_by_key(|it| {
            let has_port = wanted.is_some_and(|(wanted, _)| wanted == port(it));
            let has_scheme =
                wanted.is_some_and(|(_, http)| http == is_http(&self.listen_peer_urls, it));
            (
                own.as_ref() != Some(it),
                !has_port,
                !(has_port && has_scheme),
            )
        });
        listen.dedup();
        let mut listen = listen.into_iter();
        if let Some(first) = listen.next().or_else(|| own.clone()) {
            settings.peers = first;
        }
        settings.advertised = own.filter(|own| *own != settings.peers);
        if settings.advertised.is_none() && is_wildcard(&settings.peers) {
            return Err(OptionsError::WildcardPeer(settings.peers.clone()));
        }
        Ok((listen.collect(), late))
    }

    fn lists_no_stored_member(&self, data: &Path) -> bool {
        let is_listed = |it| {
            self.initial_cluster
                .iter()
                .any(|(_, url)| url.address == it)
        };
        stored_members(data).is_ok_and(|(_, all)| !all.into_values().any(is_listed))
    }

    /// Returns the interval of the heartbeats. The election timeout is always ten times this
    /// interval, so `--heartbeat-interval` and `--election-timeout` can conflict. In that case,
    /// `--election-timeout` takes precedence. Giving precedence to `--heartbeat-interval` could
    /// make the election timeout shorter than requested, and members might then replace a leader
    /// that is merely slow.
    fn heartbeat(&self) -> Result<Duration, OptionsError> {
        let heartbeat = self.heartbeat_interval.unwrap_or(HEARTBEAT);
        // Without --election-timeout, the election timeout is ten times this interval. The timeout
        // must not exceed 50 000 ms, so the interval is then limited to 5000 ms.
        let most = if self.election_timeout.is_some() {
            10_000
        } else {
            5000
        };
        if !(1..=most).contains(&heartbeat) {
            return Err(OptionsError::HeartbeatRange(most));
        }
        let Some(election) = self.election_timeout else {
            return Ok(Duration::from_millis(heartbeat.max(HEARTBEAT)));
        };
        if !(10..=50_000).contains(&election) {
            return Err(OptionsError::ElectionRange);
        }
        if self.heartbeat_interval.is_some() && heartbeat * 5 > election {
            return Err(OptionsError::ElectionTooShort(election, heartbeat));
        }
        let tick = election.div_ceil(10);
        if self.heartbeat_interval.is_some() && heartbeat < tick {
            tracing::warn!(
                "the leader sends a heartbeat every {tick} ms, not every {heartbeat} ms: the \
                 interval is always a tenth of --election-timeout"
            );
        }
        Ok(Duration::from_millis(tick))
    }

    /// Puts the other members of `--initial-cluster` into `settings`. Returns this member's peer
    /// address: one of `advertised`, or else the one in the list.
    fn place_in_cluster(
        &self,
        advertised: &[String],
        settings: &mut Settings,
    ) -> Result<String, OptionsError> {
        let name = &*settings.name;
        // As in etcd, a member may be listed with several URLs. It still counts once.
        let mut members = BTreeMap::new();
        for (member, Url { address: peer, .. }) in &self.initial_cluster {
            let mut listed = self.initial_cluster.iter();
            if let Some((other, _)) =
                listed.find(|other| other.0 != *member && other.1.address == *peer)
            {
                return Err(OptionsError::SharedAddress(
                    member.clone(),
                    other.clone(),
                    peer.clone(),
                ));
            }
            members.entry(member.as_str()).or_insert(peer.clone());
        }
        let listed = members
            .remove(name)
            .ok_or_else(|| OptionsError::NotListed(name.to_owned()))?;
        // A member that joins creates no cluster, and `member add` allows namesakes.
        if self.initial_cluster_state == ClusterState::New && !has_data(&settings.directory) {
            let list = self.initial_cluster.iter();
            let list = list.map(|(name, url)| (name.clone(), url.address.clone()));
            let bound = self.listen_peer_urls.iter().map(|url| url.address.clone());
            names::check(
                name,
                &Vec::from_iter(list),
                advertised,
                &Vec::from_iter(bound),
            )?;
        }
        // The other members expect this one at the first address in the list.
        let other = advertised.first().filter(|_| !advertised.contains(&listed));
        let own = other.cloned().unwrap_or(listed);
        match (self.initial_cluster_state, members.first_key_value()) {
            (ClusterState::Existing, None) if !has_data(&settings.directory) => {
                return Err(OptionsError::NobodyToJoin);
            }
            (ClusterState::Existing, Some(_)) => settings.join = members.into_values().collect(),
            (_, None) => {}
            // With an address to join, a member that has lost its directory replaces its former self.
            (ClusterState::New, Some((_, peer))) => {
                settings.join = vec![peer.clone()];
                settings.create_with = members.into_values().collect();
            }
        }
        Ok(own)
    }
}

/// Whether the member is past its first start, or was restored.
fn has_data(data: &Path) -> bool {
    has_member(data) || has_etcd_data(data).unwrap_or(true)
}

/// The address that a member without peers advertises in place of `wildcard`.
fn loopback(wildcard: &str) -> String {
    let address = format!(
        "127.0.0.1:{}",
        wildcard.rsplit(':').next().unwrap_or_default()
    );
    tracing::warn!(
        "advertising {address} to other members. Before you add one on another machine, set \
         --initial-advertise-peer-urls to a specific address"
    );
    address
}

/// Finds an unused member number on this machine, and reserves that member's client port. As in
/// etcd's own example, member 2 uses ports 22379 and 22380, member 3 uses 32379 and 32380, and so
/// on.
fn reserve_number() -> Result<(u16, Option<TcpListener>), OptionsError> {
    let reserve = |number| {
        let listener = TcpListener::bind(format!("127.0.0.1:{number}2379"));
        listener.ok().map(|listener| (number, Some(listener)))
    };
    (2..=6).find_map(reserve).ok_or(OptionsError::NoFreePort)
}
