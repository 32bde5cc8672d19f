//! The optional settings of a port: protocol versions, cipher suites, names and revoked certificates.

use std::collections::HashSet;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tokio_rustls::rustls::client::verify_server_name;
use tokio_rustls::rustls::crypto::CryptoProvider;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, CertificateRevocationListDer, ServerName};
use tokio_rustls::rustls::server::ParsedCertificate;
use tokio_rustls::rustls::version::{TLS12, TLS13};
use tokio_rustls::rustls::{SupportedCipherSuite, SupportedProtocolVersion};
use x509_parser::{parse_x509_certificate, parse_x509_crl};

use super::revocable::REVOKED;
use super::{pem, provider};

/// The maximum size of a revocation list in the DER format, in bytes.
const MAX_LIST: u64 = 8 << 20;

/// The first byte of a revocation list in the DER format.
const DER_SEQUENCE: u8 = 0x30;

/// A version of TLS.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Version {
    /// TLS 1.2.
    Tls12,
    /// TLS 1.3.
    Tls13,
}

/// Which connections are verified with the operating system's authorities. The variables
/// `SSL_CERT_FILE` and `SSL_CERT_DIR` replace them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum SystemStore {
    /// Only those that this node opens. Anyone can connect to it.
    Outgoing,
    /// All. Public authorities issue certificates to anyone, so also set [`Policy::hosts`].
    Mutual,
}

/// The optional settings of a port. By default, it demands only a valid certificate.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct Policy {
    /// The oldest version to use.
    pub min_version: Option<Version>,
    /// The newest version to use.
    pub max_version: Option<Version>,
    /// The suites for TLS 1.2, by their IANA names. If this is empty, all are allowed. Those of
    /// TLS 1.3 cannot be restricted.
    pub cipher_suites: Vec<String>,
    /// If this is not empty, the other side's common name must be in it.
    pub common_names: Vec<String>,
    /// If this is not empty, the other side's certificate must be valid for one of these.
    pub hosts: Vec<ServerName<'static>>,
    /// A file with revocation lists, in the DER or PEM format. It is reloaded with the certificate.
    /// Only the serial numbers count: the issuer and the signature of a list are not checked.
    pub revocation_list: Option<PathBuf>,
    /// What to trust if [`Files::authority`](super::Files::authority) is `None`.
    pub system_store: Option<SystemStore>,
    /// The files of another certificate and its key, for the connections that this node opens. If
    /// that certificate is only for clients, the peer port accepts such certificates too.
    pub outgoing: Option<(PathBuf, PathBuf)>,
}

impl Policy {
    /// Whether a supported cipher suite meets this policy. If not, no connection is possible.
    pub fn has_cipher_suite(&self) -> bool {
        !self.versions().is_empty()
    }

    fn allows(&self, suite: SupportedCipherSuite) -> bool {
        if suite.tls13().is_some() {
            return self.max_version != Some(Version::Tls12);
        }
        // Go also knows the ChaCha20 suites without their last part.
        let name = suite.suite().as_str().unwrap_or_default();
        let short = name.replace("POLY1305_SHA256", "POLY1305");
        let is_named = |listed: &String| [name, &short].contains(&listed.trim());
        self.min_version != Some(Version::Tls13)
            && (self.cipher_suites.is_empty() || self.cipher_suites.iter().any(is_named))
    }

    /// The provider with only the allowed suites.
    pub(super) fn provider(&self) -> Arc<CryptoProvider> {
        let mut provider = CryptoProvider::clone(&provider());
        provider.cipher_suites.retain(|suite| self.allows(*suite));
        Arc::new(provider)
    }

    /// The versions that have an allowed suite.
    pub(super) fn versions(&self) -> Vec<&'static SupportedProtocolVersion> {
        let suites = &self.provider().cipher_suites;
        let mut versions = vec![&TLS13, &TLS12];
        versions.retain(|version| suites.iter().any(|suite| suite.version() == *version));
        versions
    }
}

/// Checks the other side's certificates after the handshake has verified them.
pub(super) struct Screen {
    policy: Policy,
    /// As in etcd, only serial numbers count, whoever has issued the list.
    revoked: HashSet<Vec<u8>>,
}

impl Screen {
    /// `lists` is the result of [`read_lists`], or empty.
    pub(super) fn new(policy: &Policy, lists: &[Vec<u8>]) -> Result<Self, &'static str> {
        let mut revoked = HashSet::new();
        for list in lists {
            let mut rest = &list[..];
            while !rest.is_empty() {
                let list;
                (rest, list) = parse_x509_crl(rest).map_err(|_| NOT_A_LIST)?;
                let certificates = list.iter_revoked_certificates();
                revoked.extend(certificates.map(|it| it.serial().to_bytes_be()));
            }
        }
        let policy = policy.clone();
        Ok(Screen { policy, revoked })
    }

    pub(super) fn has_revocation_list(&self) -> bool {
        self.policy.revocation_list.is_some()
    }

    pub(super) fn revokes(&self, chain: &[CertificateDer<'_>]) -> bool {
        let is_revoked = |certificate: &CertificateDer<'_>| {
            let parsed = parse_x509_certificate(certificate).ok();
            parsed.is_none_or(|(_, it)| self.revoked.contains(&it.serial.to_bytes_be()))
        };
        !self.revoked.is_empty() && chain.iter().any(is_revoked)
    }

    /// Says why the owner of `chain` is not admitted.
    pub(super) fn check(&self, chain: &[CertificateDer<'_>]) -> Result<(), &'static str> {
        if self.revokes(chain) {
            return Err(REVOKED);
        }
        let (names, hosts) = (&self.policy.common_names, &self.policy.hosts);
        let has_name = |own| common_name(own).is_some_and(|name| names.contains(&name));
        if !names.is_empty() && !chain.first().is_some_and(has_name) {
            return Err("the certificate's common name is not among the allowed ones");
        }
        let has_host = |own| {
            ParsedCertificate::try_from(own)
                .is_ok_and(|own| hosts.iter().any(|it| verify_server_name(&own, it).is_ok()))
        };
        if !hosts.is_empty() && !chain.first().is_some_and(has_host) {
            return Err("the certificate is not valid for any of the allowed host names");
        }
        Ok(())
    }
}

const NOT_A_LIST: &str = "expected a certificate revocation list in the DER or PEM format";

/// Returns the revocation lists in a file, in the DER format. There is at least one.
pub(super) fn read_lists(path: &Path) -> Result<Vec<Vec<u8>>, String> {
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(MAX_LIST + 1).read_to_end(&mut bytes));
    if read.map_err(|error| error.to_string())? as u64 > MAX_LIST {
        return Err("it is larger than 8 MiB".to_owned());
    }
    if bytes.first() == Some(&DER_SEQUENCE) {
        return Ok(vec![bytes]);
    }
    let blocks = pem::read(path)?;
    let lists = CertificateRevocationListDer::pem_slice_iter(blocks.as_bytes());
    let lists: Result<Vec<_>, _> = lists.map(|list| list.map(|it| it.to_vec())).collect();
    let lists = lists.ok().filter(|lists| !lists.is_empty());
    lists.ok_or_else(|| NOT_A_LIST.to_owned())
}

/// The common name of a certificate's subject. Of several, Go uses the last one.
pub(super) fn common_name(certificate: &CertificateDer<'_>) -> Option<String> {
    let (_, parsed) = parse_x509_certificate(certificate).ok()?;
    let name = parsed.subject().iter_common_name().last()?.as_str().ok()?;
    (!name.is_empty()).then(|| name.to_owned())
}
