//! The service that manages users and roles, and logs clients in.

use std::sync::Arc;

use tonic::{Request, Response, Status, async_trait};

use super::{Auth, Credentials, password};
use crate::errors;
use crate::formats::AUTH_RECORD;
use crate::limits::MAX_ACCESS;
use crate::member::{blocking, tokens};
use crate::proto::etcdserverpb::auth_server;
use crate::proto::etcdserverpb::{
    AuthDisableRequest, AuthDisableResponse, AuthEnableRequest, AuthEnableResponse,
    AuthRoleAddRequest, AuthRoleAddResponse, AuthRoleDeleteRequest, AuthRoleDeleteResponse,
    AuthRoleGetRequest, AuthRoleGetResponse, AuthRoleGrantPermissionRequest,
    AuthRoleGrantPermissionResponse, AuthRoleListRequest, AuthRoleListResponse,
    AuthRoleRevokePermissionRequest, AuthRoleRevokePermissionResponse, AuthStatusRequest,
    AuthStatusResponse, AuthUserAddRequest, AuthUserAddResponse, AuthUserChangePasswordRequest,
    AuthUserChangePasswordResponse, AuthUserDeleteRequest, AuthUserDeleteResponse,
    AuthUserGetRequest, AuthUserGetResponse, AuthUserGrantRoleRequest, AuthUserGrantRoleResponse,
    AuthUserListRequest, AuthUserListResponse, AuthUserRevokeRoleRequest,
    AuthUserRevokeRoleResponse, AuthenticateRequest, AuthenticateResponse, ResponseHeader,
};
use crate::state::access::hashes::UNUSABLE;
use crate::state::access::{Access, Caller, Permission, decode, encode};

/// The `Auth` service.
#[derive(Clone)]
pub struct AuthService {
    auth: Auth,
}

impl AuthService {
    /// Manages the users and roles of this member's cluster.
    pub fn new(auth: Auth) -> Self {
        AuthService { auth }
    }

    #[allow(
        clippy::unnecessary_wraps,
        reason = "the messages have an optional header"
    )]
    fn header(&self) -> Option<ResponseHeader> {
        let revision = *self.auth.member.reader().progress().borrow();
        Some(self.auth.member.header(revision))
    }

    /// Changes users and roles. Only root may do this.
    async fn change(
        &self,
        credentials: &Credentials,
        mut change: impl FnMut(&mut Access) -> Result<(), Status>,
    ) -> Result<Option<ResponseHeader>, Status> {
        let update = self.auth.member.update(AUTH_RECORD, |record| {
            let mut access = decode(record)?;
            credentials
                .identify(&self.auth.member, Arc::new(access.clone()))?
                .must_be_root()?;
            let before = access.size();
            change(&mut access)?;
            let changed = encode(&access)?;
            if changed.len() > MAX_ACCESS && access.size() > before {
                return Err(errors::too_many_users(MAX_ACCESS));
            }
            Ok(Some(changed))
        });
        update.await?;
        Ok(self.header())
    }

    /// Returns the hash to store. As in etcd, a password takes precedence over a hash.
    async fn new_hash(&self, password: String, hashed: &str) -> Result<String, Status> {
        if password.is_empty() && !hashed.is_empty() {
            return password::decode_hash(hashed);
        }
        password::hash(password, self.auth.member.config().bcrypt_cost).await
    }

    /// Returns the current users and roles, and the sender of the request.
    async fn read(&self, credentials: &Credentials) -> Result<(Arc<Access>, Caller), Status> {
        self.auth.member.catch_up().await?;
        let access = self.auth.member.access();
        let caller = credentials.identify(&self.auth.member, Arc::clone(&access))?;
        Ok((access, caller))
    }
}

fn random_key() -> Result<[u8; 32], Status> {
    let mut key = [0; 32];
    getrandom::fill(&mut key)
        .map_err(|error| Status::internal(format!("cannot create a random key: {error}")))?;
    Ok(key)
}

#[async_trait]
impl auth_server::Auth for AuthService {
    async fn auth_enable(
        &self,
        request: Request<AuthEnableRequest>,
    ) -> Result<Response<AuthEnableResponse>, Status> {
        let key = random_key()?;
        let credentials = Credentials::of(&request);
        let change = self.change(&credentials, |access| access.enable(key));
        let header = change.await?;
        Ok(Response::new(AuthEnableResponse { header }))
    }

    async fn auth_disable(
        &self,
        request: Request<AuthDisableRequest>,
    ) -> Result<Response<AuthDisableResponse>, Status> {
        let credentials = Credentials::of(&request);
        let change = self.change(&credentials, |access| {
            access.disable();
            Ok(())
        });
        let header = change.await?;
        Ok(Response::new(AuthDisableResponse { header }))
    }

    async fn auth_status(
        &self,
        request: Request<AuthStatusRequest>,
    ) -> Result<Response<AuthStatusResponse>, Status> {
        let (access, caller) = self.read(&Credentials::of(&request)).await?;
        caller.must_be_root()?;
        Ok(Response::new(AuthStatusResponse {
            header: self.header(),
            enabled: access.enabled,
            auth_revision: access.revision,
        }))
    }

    async fn authenticate(
        &self,
        request: Request<AuthenticateRequest>,
    ) -> Result<Response<AuthenticateResponse>, Status> {
        let AuthenticateRequest { name, password } = request.into_inner();
        self.auth.member.catch_up().await?;
        let access = self.auth.member.access();
        if !access.enabled {
            let text = "etcdserver: authentication is not enabled";
            return Err(Status::failed_precondition(text));
        }
        let user = access.user(&name).ok();
        let hash = user.and_then(|user| user.password.clone());
        // The name may be long, and the request may wait for a while.
        let name = user.map(|_| name);
        let member = self.auth.member.clone();
        let cost = member.config().bcrypt_cost;
        let is_correct = password::is_correct(password, hash, cost).await?;
        let Some(name) = name.filter(|_| is_correct) else {
            let text = "etcdserver: authentication failed, invalid user ID or password";
            return Err(Status::invalid_argument(text));
        };
        // If the password has changed in the meantime, this token will be rejected.
        let (mut access, version) = (access, member.cluster_version());
        if self.auth.lacks_key(&access) {
            let create = member.update(AUTH_RECORD, |record| {
                let mut latest = decode(record)?;
                let key = *latest.private_key.get_or_insert(random_key()?);
                Arc::make_mut(&mut access).private_key = Some(key);
                encode(&latest).map(Some)
            });
            create.await?;
        }
        let issue = move || member.tokens().issue(&access, version, name, tokens::now());
        let token = blocking(issue).await??;
        Ok(Response::new(AuthenticateResponse {
            header: self.header(),
            token,
        }))
    }

    async fn user_add(
        &self,
        request: Request<AuthUserAddRequest>,
    ) -> Result<Response<AuthUserAddResponse>, Status> {
        self.auth
            .current_caller(&Credentials::of(&request))
            .await?
            .must_be_root()?;
        let (credentials, user) = (Credentials::of(&request), request.into_inner());
        let password = if user.options.is_some_and(|options| options.no_password) {
            None
        } else {
            Some(self.new_hash(user.password, &user.hashed_password).await?)
        };
        let change = self.change(&credentials, |access| {
            access.add_user(&user.name, password.clone())
        });
        let header = change.await?;
        Ok(Response::new(AuthUserAddResponse { header }))
    }

    async fn user_get(
        &self,
        request: Request<AuthUserGetRequest>,
    ) -> Result<Response<AuthUserGetResponse>, Status> {
        let (access, caller) = self.read(&Credentials::of(&request)).await?;
        let name = &request.get_ref().name;
        // Users may see their own roles.
        if caller.name() != Some(name) {
            caller.must_be_root()?;
        }
        let roles = access.roles_of(name)?.iter().cloned().collect();
        let header = self.header();
        Ok(Response::new(AuthUserGetResponse { header, roles }))
    }

    async fn user_list(
        &self,
        request: Request<AuthUserListRequest>,
    ) -> Result<Response<AuthUserListResponse>, Status> {
        let (access, caller) = self.read(&Credentials::of(&request)).await?;
        caller.must_be_root()?;
        let users = access.users().cloned().collect();
        let header = self.header();
        Ok(Response::new(AuthUserListResponse { header, users }))
    }

    async fn user_delete(
        &self,
        request: Request<AuthUserDeleteRequest>,
    ) -> Result<Response<AuthUserDeleteResponse>, Status> {
        let name = &request.get_ref().name;
        let credentials = Credentials::of(&request);
        let change = self.change(&credentials, |access| access.delete_user(name));
        let header = change.await?;
        Ok(Response::new(AuthUserDeleteResponse { header }))
    }

    async fn user_change_password(
        &self,
        request: Request<AuthUserChangePasswordRequest>,
    ) -> Result<Response<AuthUserChangePasswordResponse>, Status> {
        self.auth
            .current_caller(&Credentials::of(&request))
            .await?
            .must_be_root()?;
        let (credentials, user) = (Credentials::of(&request), request.into_inner());
        // As in etcd, nobody can log in after a change to an empty password.
        let password = if user.password.is_empty() && user.hashed_password.is_empty() {
            UNUSABLE.to_owned()
        } else {
            self.new_hash(user.password, &user.hashed_password).await?
        };
        let change = self.change(&credentials, |access| {
            access.set_password(&user.name, password.clone())
        });
        let header = change.await?;
        Ok(Response::new(AuthUserChangePasswordResponse { header }))
    }

    async fn user_grant_role(
        &self,
        request: Request<AuthUserGrantRoleRequest>,
    ) -> Result<Response<AuthUserGrantRoleResponse>, Status> {
        let AuthUserGrantRoleRequest { user, role } = request.get_ref();
        let credentials = Credentials::of(&request);
        let change = self.change(&credentials, |access| access.grant_role(user, role));
        let header = change.await?;
        Ok(Response::new(AuthUserGrantRoleResponse { header }))
    }

    async fn user_revoke_role(
        &self,
        request: Request<AuthUserRevokeRoleRequest>,
    ) -> Result<Response<AuthUserRevokeRoleResponse>, Status> {
        let AuthUserRevokeRoleRequest { name, role } = request.get_ref();
        let credentials = Credentials::of(&request);
        let change = self.change(&credentials, |access| access.revoke_role(name, role));
        let header = change.await?;
        Ok(Response::new(AuthUserRevokeRoleResponse { header }))
    }

    async fn role_add(
        &self,
        request: Request<AuthRoleAddRequest>,
    ) -> Result<Response<AuthRoleAddResponse>, Status> {
        let name = &request.get_ref().name;
        let credentials = Credentials::of(&request);
        let change = self.change(&credentials, |access| access.add_role(name));
        let header = change.await?;
        Ok(Response::new(AuthRoleAddResponse { header }))
    }

    async fn role_get(
        &self,
        request: Request<AuthRoleGetRequest>,
    ) -> Result<Response<AuthRoleGetResponse>, Status> {
        let (access, caller) = self.read(&Credentials::of(&request)).await?;
        let role = &request.get_ref().role;
        // Users may see what their own roles permit.
        let own = caller.name().and_then(|name| access.roles_of(name).ok());
        if !own.is_some_and(|roles| roles.contains(role)) {
            caller.must_be_root()?;
        }
        let perm = access
            .role(role)?
            .iter()
            .map(Permission::to_proto)
            .collect();
        let header = self.header();
        Ok(Response::new(AuthRoleGetResponse { header, perm }))
    }

    async fn role_list(
        &self,
        request: Request<AuthRoleListRequest>,
    ) -> Result<Response<AuthRoleListResponse>, Status> {
        let (access, caller) = self.read(&Credentials::of(&request)).await?;
        caller.must_be_root()?;
        let roles = access.roles().cloned().collect();
        let header = self.header();
        Ok(Response::new(AuthRoleListResponse { header, roles }))
    }

    async fn role_delete(
        &self,
        request: Request<AuthRoleDeleteRequest>,
    ) -> Result<Response<AuthRoleDeleteResponse>, Status> {
        let role = &request.get_ref().role;
        let credentials = Credentials::of(&request);
        let change = self.change(&credentials, |access| access.delete_role(role));
        let header = change.await?;
        Ok(Response::new(AuthRoleDeleteResponse { header }))
    }

    async fn role_grant_permission(
        &self,
        request: Request<AuthRoleGrantPermissionRequest>,
    ) -> Result<Response<AuthRoleGrantPermissionResponse>, Status> {
        let AuthRoleGrantPermissionRequest { name, perm } = request.get_ref();
        let Some(perm) = perm else {
            let text = "etcdserver: permission not given";
            return Err(Status::invalid_argument(text));
        };
        let permission = Permission::from_proto(perm)?;
        let credentials = Credentials::of(&request);
        let change = self.change(&credentials, |access| {
            access.grant(name, permission.clone())
        });
        let header = change.await?;
        Ok(Response::new(AuthRoleGrantPermissionResponse { header }))
    }

    async fn role_revoke_permission(
        &self,
        request: Request<AuthRoleRevokePermissionRequest>,
    ) -> Result<Response<AuthRoleRevokePermissionResponse>, Status> {
        let revoked = request.get_ref();
        let credentials = Credentials::of(&request);
        let change = self.change(&credentials, |access| {
            access.revoke(&revoked.role, &revoked.key, &revoked.range_end)
        });
        let header = change.await?;
        Ok(Response::new(AuthRoleRevokePermissionResponse { header }))
    }
}
