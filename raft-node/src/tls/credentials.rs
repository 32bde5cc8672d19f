//! Loads a certificate, its key and the trusted authorities, and reloads them when they change.
//!
//! The rule: new files take effect only if they pass the checks of the start, and are valid now.

use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use time::OffsetDateTime;
use tokio::sync::watch;
use tokio_rustls::rustls::client::Resumption;
use tokio_rustls::rustls::client::danger::ServerCertVerifier;
use tokio_rustls::rustls::crypto::{CryptoProvider, ring};
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use tokio_rustls::rustls::server::danger::ClientCertVerifier;
use tokio_rustls::rustls::server::{NoClientAuth, NoServerSessionStorage};
use tokio_rustls::rustls::{self, ClientConfig, ServerConfig};
use x509_parser::parse_x509_certificate;

use super::identity::Identity;
use super::policy::{Policy, Screen, SystemStore, read_lists};
use super::refusals::explain;
use super::trust::{Authorities, Side, is_for};
use super::verifier::{ClientVerifier, ServerVerifier};
use super::{SelfSigned, pem};

/// How often the files are read again.
const RELOAD: Duration = Duration::from_secs(1);

/// Why [`Files`] cannot be used.
#[derive(Debug, PartialEq, thiserror::Error)]
#[non_exhaustive]
pub enum CredentialsError {
    /// This file is unreadable, malformed, expired, or does not match the others. The text says why.
    #[error("cannot use {0}: {1}")]
    File(PathBuf, String),
    /// The cryptography provider supports no safe protocol version.
    #[error(transparent)]
    Provider(#[from] rustls::Error),
    /// The thread that reloads the files does not start.
    #[error("cannot start a thread: {0}")]
    Thread(std::io::ErrorKind),
}

/// The files for one port, in the PEM format.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Files {
    /// This member's certificate, followed by those of any intermediate authorities.
    pub certificate: PathBuf,
    /// The private key of the certificate.
    pub key: PathBuf,
    /// The authorities that may sign the other side's certificate. With `None`, a client port
    /// accepts connections without a certificate. A peer port needs an authority, or
    /// [`Policy::system_store`].
    pub authority: Option<PathBuf>,
}

impl Files {
    /// The files for mutual TLS.
    pub fn new(
        authority: impl Into<PathBuf>,
        certificate: impl Into<PathBuf>,
        key: impl Into<PathBuf>,
    ) -> Self {
        Files {
            certificate: certificate.into(),
            key: key.into(),
            authority: Some(authority.into()),
        }
    }

    /// The files `tls.crt`, `tls.key` and `ca.crt` in a directory.
    pub fn in_directory(directory: &Path) -> Self {
        Files {
            certificate: directory.join("tls.crt"),
            key: directory.join("tls.key"),
            authority: Some(directory.join("ca.crt")),
        }
    }

    fn read(&self, policy: &Policy) -> Result<Contents, CredentialsError> {
        let lists = |path: &Path| read_lists(path).map_err(|why| unusable(path, why));
        let revocation_list = policy.revocation_list.as_deref();
        Ok(Contents {
            outgoing: match &policy.outgoing {
                Some((certificate, key)) => Some((read(certificate)?, read(key)?)),
                None => None,
            },
            revocation_lists: revocation_list.map_or(Ok(Vec::new()), lists)?,
            certificate: read(&self.certificate)?,
            key: read(&self.key)?,
            authority: self.authority.as_deref().map_or(Ok(Vec::new()), read)?,
        })
    }
}

/// The contents of [`Files`]. This type does not implement `Debug`, so the key cannot end up in a
/// log.
#[derive(Default, PartialEq)]
struct Contents {
    certificate: Vec<u8>,
    key: Vec<u8>,
    authority: Vec<u8>,
    revocation_lists: Vec<Vec<u8>>,
    outgoing: Option<(Vec<u8>, Vec<u8>)>,
}

impl Contents {
    fn own<'a>(&self, files: &'a Files) -> Result<Identity<'a>, CredentialsError> {
        let chain = (&*files.certificate, &*self.certificate);
        Identity::parse(chain, (&files.key, &self.key))
    }
}

/// The port that a certificate is for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Port {
    /// The port for clients.
    Client,
    /// The peer port. The value is the `HOST:PORT` at which other members reach this member.
    Peer(String),
}

impl Port {
    /// `client` or `peer`, for logs and metrics.
    pub fn name(&self) -> &'static str {
        match self {
            Port::Client => "client",
            Port::Peer(_) => "peer",
        }
    }
}

/// The TLS settings made from one version of the files.
#[derive(Clone)]
pub(super) struct Loaded {
    pub(super) server: Arc<ServerConfig>,
    pub(super) client: Arc<ClientConfig>,
    pub(super) screen: Arc<Screen>,
    /// Whether members connect with certificates that are also valid for servers.
    pub(super) members_are_servers: bool,
    expiry: OffsetDateTime,
}

/// The current certificate of a port. Cheap to clone.
#[derive(Clone)]
pub struct Credentials {
    port: Port,
    current: watch::Receiver<Loaded>,
}

impl Credentials {
    /// Loads the files. A thread reloads them after each change, until all clones of the returned
    /// `Credentials` are dropped.
    ///
    /// For [`Port::Client`], a certificate that has expired or is not valid yet only causes a
    /// warning, because the cluster still needs the node's vote.
    ///
    /// # Errors
    /// Says which file cannot be used, and why.
    pub fn open(files: Files, port: Port) -> Result<Self, CredentialsError> {
        Credentials::open_with(files, Policy::default(), port)
    }

    /// Loads the files like [`open`](Credentials::open), and applies `policy` to all connections.
    pub fn open_with(files: Files, policy: Policy, port: Port) -> Result<Self, CredentialsError> {
        let contents = files.read(&policy)?;
        let loaded = parse((&files, &contents), &policy, &port, Verification::On)?;
        if let Err(why) = contents.own(&files)?.check_dates() {
            tracing::warn!("clients will reject this member until its certificate is valid: {why}");
        }
        let (publish, current) = watch::channel(loaded);
        let credentials = Credentials {
            port: port.clone(),
            current,
        };
        let thread = std::thread::Builder::new().name("tls-reload".to_owned());
        let started =
            thread.spawn(move || keep_current(&files, &policy, contents, &port, &publish));
        started.map_err(|error| CredentialsError::Thread(error.kind()))?;
        Ok(credentials)
    }

    /// Encrypts connections, but **authenticates nobody**: the port asks for no certificate, and
    /// trusts any server. Only the versions and cipher suites of `policy` apply.
    ///
    /// # Errors
    /// Fails if `policy` leaves no cipher suite, or if a peer port's address has no valid host.
    pub fn unauthenticated(
        own: &SelfSigned,
        policy: Policy,
        port: Port,
    ) -> Result<Self, CredentialsError> {
        let policy = Policy {
            min_version: policy.min_version,
            max_version: policy.max_version,
            cipher_suites: policy.cipher_suites,
            ..Policy::default()
        };
        let contents = Contents {
            certificate: own.certificate.clone().into(),
            key: own.key.clone().into(),
            ..Contents::default()
        };
        let loaded = parse((&own.files, &contents), &policy, &port, Verification::Off)?;
        let current = watch::channel(loaded).1;
        Ok(Credentials { port, current })
    }

    /// Calls [`open`](Credentials::open), and returns only the text of an error.
    pub fn load(files: Files, port: Port) -> Result<Self, String> {
        Credentials::open(files, port).map_err(|error| error.to_string())
    }

    /// Returns credentials that use this same certificate for the client port. Both ports switch to
    /// new files together.
    #[must_use]
    pub fn for_clients(&self) -> Self {
        Credentials {
            port: Port::Client,
            current: self.current.clone(),
        }
    }

    /// The port that the certificate is for.
    pub fn port(&self) -> &Port {
        &self.port
    }

    /// The earliest expiry date of the certificate, its intermediates and the trusted authorities.
    pub fn expiry(&self) -> OffsetDateTime {
        self.current.borrow().expiry
    }

    /// Returns a future that ends once `chain` is revoked, if the port has a revocation list.
    pub(super) fn revocation(
        &self,
        chain: &[CertificateDer<'static>],
    ) -> Option<impl Future<Output = ()> + use<>> {
        let has_list = self.current.borrow().screen.has_revocation_list();
        let (mut current, chain) = has_list.then(|| (self.current.clone(), chain.to_vec()))?;
        Some(async move {
            if current
                .wait_for(|it| it.screen.revokes(&chain))
                .await
                .is_err()
            {
                std::future::pending::<()>().await;
            }
        })
    }

    pub(super) fn current(&self) -> Loaded {
        self.current.borrow().clone()
    }
}

/// Reloads the files whenever their contents change. Modification times are not reliable: they can
/// stay the same after `cp -p`, or after a symbolic link is changed.
fn keep_current(
    files: &Files,
    policy: &Policy,
    mut used: Contents,
    port: &Port,
    current: &watch::Sender<Loaded>,
) {
    let (file, mut reported) = (files.certificate.display(), Ok(()));
    while !current.is_closed() {
        std::thread::sleep(RELOAD);
        let result = files.read(policy).and_then(|contents| {
            if contents != used {
                let loaded = parse((files, &contents), policy, port, Verification::On)?;
                if contents.certificate != used.certificate {
                    contents.own(files)?.check_dates()?;
                }
                let expires = loaded.expiry.date();
                current.send_replace(loaded);
                used = contents;
                tracing::info!(%file, %expires, "reloaded the certificate");
            }
            Ok(())
        });
        if let Err(why) = &result
            && result != reported
        {
            tracing::warn!("keeping the previous certificate: {why}");
        }
        reported = result;
    }
}

fn read(path: &Path) -> Result<Vec<u8>, CredentialsError> {
    let blocks = pem::read(path).map_err(|why| unusable(path, why))?;
    Ok(blocks.into_bytes())
}

pub(super) fn unusable(path: &Path, why: impl Display) -> CredentialsError {
    CredentialsError::File(path.to_owned(), why.to_string())
}

/// Parses the certificates in a PEM file, and fails if there are none. The parser's error messages
/// are dropped, because they quote the file, and the file may contain a private key.
pub(super) fn certificates(
    path: &Path,
    pem: &[u8],
) -> Result<Vec<CertificateDer<'static>>, CredentialsError> {
    let all: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem).collect();
    let all = all.ok().filter(|all| !all.is_empty());
    all.ok_or_else(|| unusable(path, "expected certificates in the PEM format"))
}

/// Returns the cryptography provider, `ring`. By default, `rustls` uses `aws-lc-rs`, which has
/// post-quantum key exchange but is much larger.
#[allow(deprecated)]
pub fn provider() -> Arc<CryptoProvider> {
    Arc::new(ring::default_provider())
}

/// Whether a port verifies the certificates of others.
#[derive(Clone, Copy, PartialEq)]
enum Verification {
    On,
    Off,
}

fn parse(
    (files, contents): (&Files, &Contents),
    policy: &Policy,
    port: &Port,
    verification: Verification,
) -> Result<Loaded, CredentialsError> {
    let own = contents.own(files)?;
    let outgoing = match policy.outgoing.as_ref().zip(contents.outgoing.as_ref()) {
        Some((paths, pems)) => Identity::parse((&paths.0, &pems.0), (&paths.1, &pems.1))?,
        None => own.clone(),
    };
    let mut all = [own.chain(), outgoing.chain()].concat();
    let authorities = Arc::new(match &files.authority {
        Some(path) => {
            let listed = certificates(path, &contents.authority)?;
            all.extend_from_slice(&listed);
            Authorities::listed(listed).map_err(|error| unusable(path, error))?
        }
        None if policy.system_store.is_some() => Authorities::of_system(),
        None => Authorities::listed(Vec::new())?,
    });
    let no_authority = || unusable(own.path, "a member also needs the file of its authority");
    let is_mutual = files.authority.is_some() || policy.system_store == Some(SystemStore::Mutual);
    let of_clients: Arc<dyn ClientCertVerifier> = if is_mutual {
        Arc::new(ClientVerifier::new(Arc::clone(&authorities)).ok_or_else(no_authority)?)
    } else {
        Arc::new(NoClientAuth)
    };
    let of_servers = match verification {
        Verification::On if *port != Port::Client && authorities.is_empty() => {
            return Err(no_authority());
        }
        Verification::On => ServerVerifier::Trusting(authorities),
        Verification::Off => ServerVerifier::AcceptingAll,
    };
    // A member must not join with a certificate that the other members reject.
    if let Port::Peer(address) = port {
        check_as_server(&own, &of_servers, address)?;
        if is_mutual {
            check_as_client(&outgoing, &*of_clients)?;
        }
    }
    let mut server = ServerConfig::builder_with_provider(policy.provider())
        .with_protocol_versions(&policy.versions())?
        .with_client_cert_verifier(of_clients)
        .with_cert_resolver(own.resolver());
    let mut client = ClientConfig::builder_with_provider(policy.provider())
        .with_protocol_versions(&policy.versions())?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(of_servers))
        .with_client_cert_resolver(outgoing.resolver());
    // Disable session resumption. A resumed session skips the certificate check, and the
    // certificate may have expired since the first handshake.
    server.session_storage = Arc::new(NoServerSessionStorage {});
    client.resumption = Resumption::disabled();
    server.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    if *port != Port::Client {
        // An application may answer HTTP/1.1 on the peer port, but never gRPC.
        server.alpn_protocols.reverse();
    }
    let list = policy.revocation_list.clone().unwrap_or_default();
    let screen = Screen::new(policy, &contents.revocation_lists);
    let expiry = all.iter().filter_map(expiry_of).min();
    Ok(Loaded {
        screen: Arc::new(screen.map_err(|why| unusable(&list, why))?),
        server: Arc::new(server),
        client: Arc::new(client),
        members_are_servers: is_mutual && is_for(Side::Server, outgoing.certificate()),
        expiry: expiry.ok_or_else(|| unusable(own.path, "the certificate is malformed"))?,
    })
}

fn expiry_of(certificate: &CertificateDer<'_>) -> Option<OffsetDateTime> {
    let (_, parsed) = parse_x509_certificate(certificate).ok()?;
    Some(parsed.validity().not_after.to_datetime())
}

fn check_as_server(
    own: &Identity<'_>,
    verifier: &ServerVerifier,
    address: &str,
) -> Result<(), CredentialsError> {
    own.check_dates()?;
    let name = server_name(address).map_err(|why| unusable(own.path, why))?;
    let (certificate, now) = (own.certificate(), UnixTime::now());
    verifier
        .verify_server_cert(certificate, own.intermediates(), &name, &[], now)
        .map_err(|error| unusable(own.path, explain(&error)))?;
    Ok(())
}

fn check_as_client(
    own: &Identity<'_>,
    verifier: &dyn ClientCertVerifier,
) -> Result<(), CredentialsError> {
    if !is_for(Side::Client, own.certificate()) {
        let why = "a member's certificate must also allow client authentication";
        return Err(unusable(own.path, why));
    }
    verifier
        .verify_client_cert(own.certificate(), own.intermediates(), UnixTime::now())
        .map_err(|error| unusable(own.path, explain(&error)))?;
    Ok(())
}

/// The host in `HOST:PORT`.
pub(super) fn host(address: &str) -> &str {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    host.trim_matches(['[', ']'])
}

/// The name that the certificate of the server at `HOST:PORT` must contain.
pub(super) fn server_name(address: &str) -> Result<ServerName<'static>, String> {
    let host = host(address);
    ServerName::try_from(host.to_owned())
        .map_err(|_| format!("`{host}` is neither a host name nor an IP address"))
}
