//! A private certificate authority for one cluster.

use std::fs;
use std::io::{self, Write};
use std::ops::Range;
use std::path::{Component, Path, PathBuf};

use rcgen::ExtendedKeyUsagePurpose::{ClientAuth, ServerAuth};
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair, KeyUsagePurpose};
use time::{Duration, OffsetDateTime};

use super::{Files, pem, provider};
use crate::disk::{create_durably, sync_directory};

/// Why an [`Authority`] cannot be opened, or cannot issue a certificate.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum AuthorityError {
    /// This file of the authority is unreadable or malformed. The text says why.
    #[error("cannot read {0}: {1}")]
    Read(&'static str, String),
    /// A file cannot be written.
    #[error(transparent)]
    Write(#[from] io::Error),
    /// This name is not that of a file or directory within the authority's directory.
    #[error("`{0}` cannot be used as a name within the authority's directory")]
    Name(String),
    /// A key or a certificate cannot be created or used. The text says why.
    #[error("{0}")]
    Certificate(String),
}

type Result<T> = std::result::Result<T, AuthorityError>;

pub(super) fn invalid(error: impl std::fmt::Display) -> AuthorityError {
    AuthorityError::Certificate(error.to_string())
}

/// Returns a validity period that ends `days` days from now. It begins one hour in the past,
/// because the clocks of other machines may be behind.
pub fn valid_for(days: u16) -> Range<OffsetDateTime> {
    let now = OffsetDateTime::now_utc();
    now - Duration::HOUR..now + Duration::days(days.into())
}

/// Signs certificates, and keeps them in its directory. On Unix, only their owner can read them.
///
/// ```text
/// DIR/ca.crt, ca.key                  the authority; keep `ca.key` away from the nodes
/// DIR/NAME/ca.crt, tls.crt, tls.key   for each node or client
/// ```
pub struct Authority {
    directory: PathBuf,
    certificate: String,
    issuer: Issuer<'static, KeyPair>,
}

impl Authority {
    /// The number of days for which the authority's own certificate is valid.
    pub const DAYS: u16 = 3650;

    /// Whether `directory` has an authority.
    pub fn exists(directory: &Path) -> bool {
        directory.join("ca.crt").exists() || directory.join("ca.key").exists()
    }

    /// Opens the authority in `directory`, or creates one that is named after your `service`. An
    /// existing one is never replaced.
    pub fn open(directory: impl AsRef<Path>, service: &str) -> Result<Self> {
        let directory = directory.as_ref();
        if !Authority::exists(directory) {
            create(directory, service)?;
        }
        let read =
            |name| pem::read(&directory.join(name)).map_err(|why| AuthorityError::Read(name, why));
        let certificate = read("ca.crt")?;
        let key = KeyPair::from_pem(&read("ca.key")?).map_err(invalid)?;
        Ok(Authority {
            directory: directory.to_owned(),
            issuer: Issuer::from_ca_cert_pem(&certificate, key).map_err(invalid)?,
            certificate,
        })
    }

    /// Creates or renews the files of a node that is reached at these host names or IP addresses.
    /// `name` becomes the certificate's common name, and the name of its directory.
    pub fn node(&self, name: &str, hosts: &[&str], valid: Range<OffsetDateTime>) -> Result<Files> {
        let hosts: Vec<_> = hosts.iter().map(|host| (*host).to_owned()).collect();
        let mut certificate = CertificateParams::new(hosts).map_err(invalid)?;
        certificate.extended_key_usages = vec![ServerAuth, ClientAuth];
        self.issue(name, certificate, valid)
    }

    /// Creates or renews the files of a client. Its certificate cannot be used to join the cluster.
    pub fn client(&self, name: &str, valid: Range<OffsetDateTime>) -> Result<Files> {
        let mut certificate = CertificateParams::default();
        certificate.extended_key_usages = vec![ClientAuth];
        self.issue(name, certificate, valid)
    }

    /// Saves a secret of your own like the keys: atomically, and readable only by its owner. `path`
    /// is relative to the authority's directory.
    pub fn save_secret(&self, path: impl AsRef<Path>, contents: &[u8]) -> Result<()> {
        Ok(write(&self.place(path.as_ref())?, contents)?)
    }

    /// Resolves a path that must neither leave the directory nor replace the authority's files.
    fn place(&self, path: &Path) -> Result<PathBuf> {
        let is_inside = path
            .components()
            .all(|it| matches!(it, Component::Normal(_)));
        if !is_inside || ["", "ca.crt", "ca.key"].map(Path::new).contains(&path) {
            return Err(AuthorityError::Name(path.display().to_string()));
        }
        Ok(self.directory.join(path))
    }

    fn issue(
        &self,
        name: &str,
        mut certificate: CertificateParams,
        valid: Range<OffsetDateTime>,
    ) -> Result<Files> {
        let directory = self.place(Path::new(name))?;
        certificate
            .distinguished_name
            .push(DnType::CommonName, name);
        certificate.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        certificate.use_authority_key_identifier_extension = true;
        (certificate.not_before, certificate.not_after) = (valid.start, valid.end);
        let key = KeyPair::generate().map_err(invalid)?;
        let signed = certificate.signed_by(&key, &self.issuer).map_err(invalid)?;
        let files = Files::in_directory(&directory);
        write(&directory.join("ca.crt"), &self.certificate)?;
        write(&files.key, key.serialize_pem())?;
        write(&files.certificate, signed.pem())?;
        Ok(files)
    }
}

fn create(directory: &Path, service: &str) -> Result<()> {
    let mut certificate = CertificateParams::default();
    // Give each authority a unique name. A certificate from another authority then fails with
    // "unknown issuer" rather than with "bad signature".
    let mut number = [0; 4];
    let filled = provider().secure_random.fill(&mut number);
    filled.map_err(|_| invalid("the operating system provides no random numbers"))?;
    let name = format!("{service} authority {:08x}", u32::from_le_bytes(number));
    certificate
        .distinguished_name
        .push(DnType::CommonName, name);
    certificate.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    certificate.key_usages = vec![KeyUsagePurpose::KeyCertSign];
    let valid = valid_for(Authority::DAYS);
    (certificate.not_before, certificate.not_after) = (valid.start, valid.end);
    let key = KeyPair::generate().map_err(invalid)?;
    let signed = certificate.self_signed(&key).map_err(invalid)?;
    write(&directory.join("ca.key"), key.serialize_pem())?;
    Ok(write(&directory.join("ca.crt"), signed.pem())?)
}

/// Replaces a file atomically and durably. On Unix, only its owner can read it.
pub(super) fn write(path: &Path, contents: impl AsRef<[u8]>) -> io::Result<()> {
    let directory = path.parent().filter(|it| !it.as_os_str().is_empty());
    let directory = directory.unwrap_or(Path::new("."));
    create_durably(directory, &fs::DirBuilder::new())?;
    let mut file = tempfile::NamedTempFile::new_in(directory)?;
    file.write_all(contents.as_ref())?;
    file.as_file().sync_all()?;
    file.persist(path)?;
    sync_directory(directory)
}
