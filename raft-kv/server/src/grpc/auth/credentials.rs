//! What a request says about its sender: a token, or the name in a certificate.

use std::sync::Arc;

use tonic::metadata::{AsciiMetadataValue, MetadataMap};
use tonic::{Request, Status};

use crate::member::{Member, tokens};
use crate::state::access::{Access, Caller};

/// The metadata keys that may carry the token, as in etcd.
const TOKEN: [&str; 2] = ["token", "authorization"];

/// A JSON gateway in front of the member adds this key. The certificate is then the gateway's own,
/// and says nothing about the client.
const FROM_GATEWAY: &str = "grpcgateway-accept";

/// The common name in a client's verified certificate. A listener adds it to the extensions of each
/// request on that connection. A gRPC call without a token then acts as the user with this name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CertificateName(Arc<str>);

impl CertificateName {
    /// Wraps a name. The caller must have verified the certificate.
    pub fn new(name: impl Into<Arc<str>>) -> Self {
        CertificateName(name.into())
    }

    /// The name.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// How a request identifies its sender.
#[derive(Clone)]
pub(super) enum Credentials {
    None,
    Token(AsciiMetadataValue),
    Certificate(CertificateName),
}

impl Credentials {
    /// As in etcd, a token takes precedence over a certificate, even if the token is invalid.
    pub(super) fn of<T>(request: &Request<T>) -> Self {
        let name = request.extensions().get::<CertificateName>();
        match (Credentials::in_metadata(request.metadata()), name) {
            (Credentials::None, Some(name))
                if !name.0.is_empty() && !request.metadata().contains_key(FROM_GATEWAY) =>
            {
                Credentials::Certificate(name.clone())
            }
            (credentials, _) => credentials,
        }
    }

    pub(super) fn in_metadata(metadata: &MetadataMap) -> Self {
        let token = TOKEN.iter().find_map(|name| metadata.get(*name));
        token.cloned().map_or(Credentials::None, Credentials::Token)
    }

    /// Returns the sender under these users and roles.
    pub(super) fn identify(&self, member: &Member, access: Arc<Access>) -> Result<Caller, Status> {
        match self {
            Credentials::None => Caller::with(access, None),
            Credentials::Token(token) => {
                let token = token.to_str().unwrap_or_default();
                let (version, now) = (member.cluster_version(), tokens::now());
                member.tokens().identify(access, version, token, now)
            }
            Credentials::Certificate(name) => Caller::with_name(access, name.as_str()),
        }
    }
}
