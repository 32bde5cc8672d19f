//! Users, roles and permissions: who may do what.
//!
//! A client logs in with a name and a password. The client gets a token, and sends this token with
//! each request. Without a token, the [`CertificateName`] of the client is its user. [`Guard`]
//! checks the requests before they reach a service, so the services know nothing about users.
//!
//! Permissions can change while a request is in progress. So a read is checked again when its
//! answer is ready, and a write when the members apply it.
//!
//! As in etcd, the user `root` and all other users with the role `root` may do everything. Clients
//! need no token until somebody enables authentication.

mod credentials;
mod election;
mod guard;
mod lease;
mod password;
mod service;
mod stream;
#[cfg(test)]
mod tests;
mod watch;

use std::sync::Arc;

use tonic::Status;
use tonic::metadata::MetadataMap;

pub use credentials::CertificateName;
use credentials::Credentials;
pub use guard::Guard;
pub use service::AuthService;
pub(crate) use watch::Watcher;

use crate::errors;
use crate::member::Member;
use crate::member::origin::sent_by;
use crate::state::access::{Access, Caller, Use, token};

/// Identifies the senders of requests. Cheap to clone.
#[derive(Clone)]
pub struct Auth {
    member: Member,
}

impl Auth {
    /// Creates an authenticator for the users and roles of this member's cluster.
    pub fn new(member: Member) -> Self {
        Auth { member }
    }

    /// Returns the sender of a request with this metadata, and the sender's latest permissions.
    ///
    /// # Errors
    /// Fails if the token is invalid, or the cluster does not answer.
    pub async fn caller(&self, metadata: &MetadataMap) -> Result<Caller, Status> {
        self.current_caller(&Credentials::in_metadata(metadata))
            .await
    }

    /// Returns the sender and the sender's latest permissions.
    async fn current_caller(&self, credentials: &Credentials) -> Result<Caller, Status> {
        if self.member.needs_token() {
            // A permission that was revoked before this request must no longer apply.
            self.member.catch_up().await?;
        }
        self.recent_caller(credentials).await
    }

    /// Returns the sender of a request with this metadata, and the sender's permissions as this
    /// member knows them. This needs no quorum.
    ///
    /// # Errors
    /// Fails if the token is invalid. In a cluster with users, it also fails until the member has
    /// caught up for the first time since its start.
    pub fn local_caller(&self, metadata: &MetadataMap) -> Result<Caller, Status> {
        self.known_caller(&Credentials::in_metadata(metadata))
    }

    /// Returns the sender and the sender's permissions as this member knows them.
    fn known_caller(&self, credentials: &Credentials) -> Result<Caller, Status> {
        if self.member.may_have_outdated_users() {
            return Err(errors::no_leader());
        }
        credentials.identify(&self.member, self.member.access())
    }

    /// Returns the sender like [`local_caller`](Auth::local_caller), but waits for the cluster if
    /// the member has only just started.
    async fn recent_caller(&self, credentials: &Credentials) -> Result<Caller, Status> {
        self.prepare_for(credentials).await?;
        self.known_caller(credentials)
    }

    /// Waits for the cluster if this member cannot judge `credentials` yet.
    async fn prepare_for(&self, credentials: &Credentials) -> Result<(), Status> {
        // The first login creates the key. It may have happened at another member a moment ago.
        let has_token = matches!(credentials, Credentials::Token(_));
        if self.member.may_have_outdated_users()
            || (has_token && self.lacks_key(&self.member.access()))
        {
            self.member.catch_up().await?;
        }
        Ok(())
    }

    /// Whether tokens are in use, and this member knows no key to sign or verify them with.
    fn lacks_key(&self, access: &Access) -> bool {
        access.enabled
            && self.member.tokens().signer.get().is_none()
            && token::key(access, self.member.cluster_version()).is_none()
    }

    /// Repeats `check` if the users or roles have changed since `caller` was identified. Call it
    /// after a read, which may have seen keys that are newer than the caller's permissions.
    fn recheck_auth(
        &self,
        caller: &Caller,
        check: impl FnOnce(&Caller) -> Result<(), Status>,
    ) -> Result<(), Status> {
        let access = self.member.access();
        if Arc::ptr_eq(&access, &caller.access) {
            return Ok(());
        }
        check(&caller.under(access)?)
    }
}
