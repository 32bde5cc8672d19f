//! The options that decide who can reach a member.
//!
//! The rule: without TLS, or with TLS that authenticates nobody, the client and peer ports listen
//! only on loopback addresses, unless the operator passes `--allow-plaintext`. Secrets are passed as
//! file paths, because every user of a machine can see the command lines of all processes.

use std::net::ToSocketAddrs;
use std::path::PathBuf;

use raft_node::tls::rustls::pki_types::{InvalidDnsNameError, ServerName};
use raft_node::tls::{self, Policy, SystemStore};

use super::OptionsError;
use super::values::{Switch, Url};
use crate::tls::authority::GOSSIP_KEY;
use crate::tls::{Files, Port};

/// The peer port, where its address does not matter.
const PEER: Port = Port::Peer(String::new());

/// The options for TLS. By default, no port uses it.
#[derive(Debug, Default, clap::Args)]
#[command(next_help_heading = "TLS")]
#[allow(clippy::struct_excessive_bools, reason = "each one is a flag")]
pub struct TlsOptions {
    /// A directory with tls.crt, tls.key and ca.crt, as `raft-kv certs` creates it. Turns on TLS
    /// for the client port and the peer port, and requires certificates from clients and members
    #[arg(long, value_name = "DIR")]
    #[arg(conflicts_with_all = ["cert_file", "key_file", "trusted_ca_file"])]
    #[arg(conflicts_with_all = ["peer_cert_file", "peer_key_file", "peer_trusted_ca_file"])]
    tls_dir: Option<PathBuf>,

    /// The certificate that this member presents to clients
    #[arg(
        long,
        value_name = "FILE",
        env = "ETCD_CERT_FILE",
        requires = "key_file"
    )]
    cert_file: Option<PathBuf>,

    /// The private key for --cert-file
    #[arg(
        long,
        value_name = "FILE",
        env = "ETCD_KEY_FILE",
        requires = "cert_file"
    )]
    key_file: Option<PathBuf>,

    /// Accept only clients with a certificate from one of the authorities in this file
    #[arg(
        long,
        value_name = "FILE",
        env = "ETCD_TRUSTED_CA_FILE",
        requires = "cert_file"
    )]
    trusted_ca_file: Option<PathBuf>,

    /// Let a client without a token act as the user whom the common name in its certificate names.
    /// --trusted-ca-file requires certificates even without this option
    #[arg(long, env = "ETCD_CLIENT_CERT_AUTH", switch = false)]
    client_cert_auth: bool,

    /// Refuse and disconnect clients whose certificates are in this revocation list, in the
    /// DER or PEM format. The file is read again every second
    #[arg(long, value_name = "FILE", env = "ETCD_CLIENT_CRL_FILE")]
    client_crl_file: Option<PathBuf>,

    /// Accept only clients whose certificate has one of these common names
    #[arg(long, value_name = "NAMES", env = "ETCD_CLIENT_CERT_ALLOWED_CN")]
    #[arg(value_delimiter = ',')]
    client_cert_allowed_cn: Vec<String>,

    /// Accept only clients whose certificate is valid for one of these hosts
    #[arg(long, value_name = "HOSTS", env = "ETCD_CLIENT_CERT_ALLOWED_HOSTNAME")]
    #[arg(value_delimiter = ',', value_parser = host)]
    client_cert_allowed_hostname: Vec<ServerName<'static>>,

    /// The certificate that this member presents to other members
    #[arg(long, value_name = "FILE", env = "ETCD_PEER_CERT_FILE")]
    #[arg(requires = "peer_key_file")]
    peer_cert_file: Option<PathBuf>,

    /// The private key for --peer-cert-file
    #[arg(
        long,
        value_name = "FILE",
        env = "ETCD_PEER_KEY_FILE",
        requires = "peer_cert_file"
    )]
    peer_key_file: Option<PathBuf>,

    /// Another certificate for the connections that this member opens to other members. If it is
    /// valid only for clients, any client's certificate from the peers' authority can join
    #[arg(long, value_name = "FILE", env = "ETCD_PEER_CLIENT_CERT_FILE")]
    #[arg(requires_all = ["peer_client_key_file", "peer_cert_file"])]
    peer_client_cert_file: Option<PathBuf>,

    /// The private key for --peer-client-cert-file
    #[arg(long, value_name = "FILE", env = "ETCD_PEER_CLIENT_KEY_FILE")]
    #[arg(requires = "peer_client_cert_file")]
    peer_client_key_file: Option<PathBuf>,

    /// Accept only members with a certificate from one of the authorities in this file. Without
    /// it, the system's authorities are trusted
    #[arg(
        long,
        value_name = "FILE",
        env = "ETCD_PEER_TRUSTED_CA_FILE",
        requires = "peer_cert_file"
    )]
    peer_trusted_ca_file: Option<PathBuf>,

    /// Require a certificate from members that connect. --peer-trusted-ca-file implies it
    #[arg(long, env = "ETCD_PEER_CLIENT_CERT_AUTH", switch = false)]
    peer_client_cert_auth: bool,

    /// Refuse and disconnect members whose certificates are in this revocation list
    #[arg(long, value_name = "FILE", env = "ETCD_PEER_CRL_FILE")]
    peer_crl_file: Option<PathBuf>,

    /// Accept only members whose certificate has one of these common names
    #[arg(long, value_name = "NAMES", env = "ETCD_PEER_CERT_ALLOWED_CN")]
    #[arg(value_delimiter = ',')]
    peer_cert_allowed_cn: Vec<String>,

    /// Accept only members whose certificate is valid for one of these hosts
    #[arg(long, value_name = "HOSTS", env = "ETCD_PEER_CERT_ALLOWED_HOSTNAME")]
    #[arg(value_delimiter = ',', value_parser = host)]
    peer_cert_allowed_hostname: Vec<ServerName<'static>>,

    /// Without --cert-file, present a self-signed certificate to clients. It is kept in the data
    /// directory, as fixtures/client/cert.pem
    #[arg(long, env = "ETCD_AUTO_TLS", switch = false)]
    auto_tls: bool,

    /// Without --peer-cert-file, encrypt the connections between members, but authenticate nobody
    #[arg(long, env = "ETCD_PEER_AUTO_TLS", switch = false)]
    peer_auto_tls: bool,

    /// How long a self-signed certificate is valid, 1 year by default and 179 at most. An expired
    /// one is replaced at the next start
    #[arg(long, value_name = "YEARS", env = "ETCD_SELF_SIGNED_CERT_VALIDITY")]
    self_signed_cert_validity: Option<u16>,

    /// The oldest version of TLS to use
    #[arg(long, value_name = "VERSION", env = "ETCD_TLS_MIN_VERSION")]
    tls_min_version: Option<Version>,

    /// The newest version of TLS to use
    #[arg(long, value_name = "VERSION", env = "ETCD_TLS_MAX_VERSION")]
    tls_max_version: Option<Version>,

    /// Use only these cipher suites with TLS 1.2. Those without ECDHE, and those with CBC, are never
    /// used
    #[arg(long, value_name = "NAMES", env = "ETCD_CIPHER_SUITES")]
    #[arg(value_delimiter = ',')]
    cipher_suites: Vec<String>,

    /// Accept connections from other machines without TLS, or with TLS that authenticates nobody.
    /// Anyone on the network can then read and change all data
    #[arg(long, env = "RAFT_KV_ALLOW_PLAINTEXT", switch = false)]
    allow_plaintext: bool,
}

/// A version of TLS, as etcd's flags name it.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Version {
    #[value(name = "TLS1.2")]
    Tls12,
    #[value(name = "TLS1.3")]
    Tls13,
}

impl From<Version> for tls::Version {
    fn from(version: Version) -> Self {
        match version {
            Version::Tls12 => tls::Version::Tls12,
            Version::Tls13 => tls::Version::Tls13,
        }
    }
}

fn host(text: &str) -> Result<ServerName<'static>, InvalidDnsNameError> {
    ServerName::try_from(text.trim().to_owned())
}

impl TlsOptions {
    /// Refuses options that would only seem to protect a port.
    pub(super) fn check(&self) -> Result<(), OptionsError> {
        for (port, is_on, flags, needed) in [
            (
                Port::Client,
                self.client_cert_auth,
                "a check of the clients' certificates",
                "--trusted-ca-file",
            ),
            (
                PEER,
                self.peer_client_cert_auth,
                "a check of the members' certificates",
                "--peer-trusted-ca-file",
            ),
        ] {
            let policy = self.policy(&port);
            let has_names = !policy.common_names.is_empty() || !policy.hosts.is_empty();
            let has_authority = self.files(&port).is_some_and(|it| it.authority.is_some())
                || policy.system_store.is_some();
            if (is_on || has_names || policy.revocation_list.is_some()) && !has_authority {
                return Err(OptionsError::Needs(flags, needed));
            }
            if self.is_automatic(&port) && self.self_signed_days() == 0 {
                return Err(OptionsError::Needs(
                    "--self-signed-cert-validity",
                    "at least 1 year",
                ));
            }
            if !policy.has_cipher_suite() {
                return Err(OptionsError::NoCipherSuite);
            }
        }
        Ok(())
    }

    pub(super) fn policy(&self, port: &Port) -> Policy {
        let (list, names, hosts) = match port {
            Port::Client => (
                &self.client_crl_file,
                &self.client_cert_allowed_cn,
                &self.client_cert_allowed_hostname,
            ),
            Port::Peer(_) => (
                &self.peer_crl_file,
                &self.peer_cert_allowed_cn,
                &self.peer_cert_allowed_hostname,
            ),
        };
        let mut policy = Policy::default();
        policy.min_version = self.tls_min_version.map(Into::into);
        policy.max_version = self.tls_max_version.map(Into::into);
        policy.cipher_suites.clone_from(&self.cipher_suites);
        policy.common_names.clone_from(names);
        policy.hosts.clone_from(hosts);
        policy.revocation_list.clone_from(list);
        if *port != Port::Client {
            policy.system_store = self.system_store();
            let certificate = self.peer_client_cert_file.clone();
            policy.outgoing = certificate.zip(self.peer_client_key_file.clone());
        }
        policy
    }

    /// Whether the common name in a client's certificate is a user.
    pub(crate) fn names_users(&self) -> bool {
        self.client_cert_auth
    }

    /// The certificate and key files of a port, if the operator has provided any.
    pub(crate) fn files(&self, port: &Port) -> Option<Files> {
        if let Some(directory) = &self.tls_dir {
            return Some(Files::in_directory(directory));
        }
        let (certificate, key, authority) = match port {
            Port::Client => (&self.cert_file, &self.key_file, &self.trusted_ca_file),
            Port::Peer(_) => (
                &self.peer_cert_file,
                &self.peer_key_file,
                &self.peer_trusted_ca_file,
            ),
        };
        Some(Files {
            certificate: certificate.clone()?,
            key: key.clone()?,
            authority: authority.clone(),
        })
    }

    pub(super) fn has_certificate(&self, port: &Port) -> bool {
        self.files(port).is_some() || self.is_automatic(port)
    }

    /// Whether a port has a self-signed certificate. As in etcd, files take precedence.
    pub(super) fn is_automatic(&self, port: &Port) -> bool {
        let is_on = match port {
            Port::Client => self.auto_tls,
            Port::Peer(_) => self.peer_auto_tls,
        };
        is_on && self.files(port).is_none()
    }

    pub(super) fn self_signed_days(&self) -> u16 {
        self.self_signed_cert_validity
            .unwrap_or(1)
            .saturating_mul(365)
    }

    fn has_peer_names(&self) -> bool {
        !self.peer_cert_allowed_cn.is_empty() || !self.peer_cert_allowed_hostname.is_empty()
    }

    /// How the peer port uses the system's authorities, if it has no others.
    fn system_store(&self) -> Option<SystemStore> {
        if self.peer_cert_file.is_none() || self.peer_trusted_ca_file.is_some() {
            None
        } else if self.peer_client_cert_auth
            || self.has_peer_names()
            || self.peer_crl_file.is_some()
        {
            Some(SystemStore::Mutual)
        } else {
            Some(SystemStore::Outgoing)
        }
    }

    /// Says why the TLS of a port keeps strangers out no better than plain text, if that is so.
    pub(super) fn gap(&self, port: &Port) -> Option<&'static str> {
        match port {
            Port::Client if self.is_automatic(port) => Some("--auto-tls authenticates nobody"),
            Port::Peer(_) if self.is_automatic(port) => {
                Some("--peer-auto-tls authenticates nobody")
            }
            Port::Peer(_) if self.system_store().is_some() && !self.has_peer_names() => Some(
                "without --peer-trusted-ca-file or --peer-cert-allowed-hostname, strangers can join \
                 the cluster",
            ),
            _ => None,
        }
    }

    pub(super) fn warn_about_gaps(&self) {
        for gap in [Port::Client, PEER]
            .iter()
            .filter_map(|port| self.gap(port))
        {
            tracing::warn!("{gap}");
        }
        if self.cert_file.is_some() && self.trusted_ca_file.is_none() {
            tracing::warn!(
                "without --trusted-ca-file, anyone can connect. To require passwords, run \
                 `etcdctl auth enable`"
            );
        }
    }

    /// The file with the gossip key: the `given` one, or the one in `--tls-dir`.
    pub(crate) fn gossip_key(
        &self,
        given: Option<PathBuf>,
    ) -> Result<Option<PathBuf>, OptionsError> {
        let key = given.or_else(|| Some(self.tls_dir.as_ref()?.join(GOSSIP_KEY)));
        if key.is_none() && self.peer_cert_file.is_some() && !self.allow_plaintext {
            return Err(OptionsError::GossipPlaintext);
        }
        Ok(key)
    }

    /// Refuses to listen on `address` if strangers on other machines could use it. `plain` are the
    /// addresses of the port that need no TLS.
    pub(super) fn check_exposure(
        &self,
        port: &Port,
        address: &str,
        plain: &[String],
    ) -> Result<(), OptionsError> {
        let refusal = match self.gap(port) {
            _ if self.allow_plaintext => return Ok(()),
            _ if plain.iter().any(|it| it == address) => {
                OptionsError::Plaintext(address.to_owned())
            }
            Some(gap) => OptionsError::Unauthenticated(address.to_owned(), gap),
            None => return Ok(()),
        };
        let resolved = address.to_socket_addrs();
        let mut resolved =
            resolved.map_err(|error| OptionsError::Unresolved(address.to_owned(), error))?;
        if resolved.all(|address| address.ip().to_canonical().is_loopback()) {
            return Ok(());
        }
        Err(refusal)
    }

    /// Checks the URLs to listen for clients at, and returns the addresses that use no TLS. As in
    /// etcd, an `http://` URL does not use the certificate.
    pub(super) fn plain_clients(&self, urls: &[Url]) -> Result<Vec<String>, OptionsError> {
        let has_tls = self.has_certificate(&Port::Client);
        let (plain, secure): (Vec<_>, Vec<_>) = urls
            .iter()
            .partition(|url| !url.is_https.unwrap_or(has_tls));
        // `--tls-dir` promises TLS for clients.
        let is_promised = self.tls_dir.is_some() && secure.is_empty();
        for url in if is_promised { &plain } else { &secure } {
            self.check_scheme(&Port::Client, url)?;
        }
        for Url { address, .. } in plain.iter().filter(|_| has_tls) {
            tracing::warn!("http://{address} uses no TLS, so its clients need no certificate");
        }
        Ok(plain.iter().map(|url| url.address.clone()).collect())
    }

    /// As in etcd, a member with a certificate may have `http://` peer URLs. Only `--tls-dir`
    /// promises TLS.
    pub(super) fn check_peer_scheme(&self, url: &Url) -> Result<(), OptionsError> {
        if url.is_https == Some(false) && self.tls_dir.is_none() {
            return Ok(());
        }
        self.check_scheme(&PEER, url)
    }

    /// Refuses an `http://` URL for a port with TLS, and an `https://` URL for a port without TLS.
    pub(super) fn check_scheme(&self, port: &Port, url: &Url) -> Result<(), OptionsError> {
        let (address, name) = (url.address.clone(), port.name());
        match (self.has_certificate(port), url.is_https) {
            (true, Some(false)) => Err(OptionsError::NeedsHttps(address, name)),
            (false, Some(true)) => Err(OptionsError::NoCertificate(address, name)),
            _ => Ok(()),
        }
    }
}
