//! Users, roles and their permissions, and the rules for changing them.
//!
//! Everything is in one replicated record, so each change sees the latest state and applies
//! atomically. Nothing here does I/O.

mod caller;
mod etcd;
mod grants;
pub(crate) mod hashes;
pub(crate) mod token;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, PoisonError, RwLock};

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tonic::Status;

pub use caller::Caller;
pub(crate) use caller::{Login, denied, invalid_token};
use grants::{Grants, RoleGrants};
use hashes::Scheme;

/// The name of the superuser. It is also the name of the role that has all permissions.
pub(crate) const ROOT: &str = "root";

/// All users and roles.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Access {
    /// Whether clients have to log in.
    pub(crate) enabled: bool,
    /// Counts the changes. As in etcd, enabling authentication is not counted.
    pub(crate) revision: u64,
    /// Enabling authentication creates a new key. It signs tokens until [`token::key`] retires it.
    pub(crate) key: [u8; 32],
    /// Signs tokens from then on. The first login creates it, and no backup has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) private_key: Option<[u8; 32]>,
    users: BTreeMap<String, User>,
    /// The permissions of each role, ordered by range.
    roles: BTreeMap<String, Vec<Permission>>,
    #[serde(skip)]
    role_grants: RoleGrants,
}

/// A user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct User {
    /// The hash of the password. `None` if the user cannot log in with a password.
    pub(crate) password: Option<String>,
    /// The value of [`Access::revision`] when the password was set or authentication was enabled.
    /// A simple token with a different revision is invalid: it was issued before that, perhaps to an
    /// earlier user with this name.
    pub(crate) since: u64,
    roles: BTreeSet<String>,
}

/// What a role may do with a range of keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Permission {
    pub(crate) key: Bytes,
    /// As in [`Keys::end`](raft_kv_store::api::Keys::end).
    pub(crate) end: Bytes,
    pub(crate) read: bool,
    pub(crate) write: bool,
}

/// What a client wants to do with keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Use {
    /// Read or watch them.
    Read,
    /// Write or delete them.
    Write,
}

impl Default for Access {
    fn default() -> Self {
        Access {
            enabled: false,
            revision: 1,
            key: [0; 32],
            private_key: None,
            users: BTreeMap::new(),
            roles: BTreeMap::new(),
            role_grants: RoleGrants::default(),
        }
    }
}

impl Access {
    /// Permits nothing, because nobody can log in.
    pub(crate) fn locked() -> Self {
        Access {
            enabled: true,
            ..Access::default()
        }
    }

    /// Requires clients to log in. `key` signs their tokens.
    pub(crate) fn enable(&mut self, key: [u8; 32]) -> Result<(), Status> {
        if self.enabled {
            return Ok(());
        }
        let Some(root) = self.users.get(ROOT) else {
            return Err(precondition("root user does not exist"));
        };
        if !root.roles.contains(ROOT) {
            return Err(precondition("root user does not have root role"));
        }
        self.enabled = true;
        (self.key, self.private_key) = (key, None);
        // A member that lags behind still accepts the old tokens. Their writes must have no effect.
        for user in self.users.values_mut() {
            user.since = self.revision;
        }
        Ok(())
    }

    pub(crate) fn disable(&mut self) {
        if self.enabled {
            self.enabled = false;
            self.revision += 1;
        }
    }

    pub(crate) fn users(&self) -> impl Iterator<Item = &String> {
        self.users.keys()
    }

    /// The users whose password was hashed with `scheme`.
    pub(crate) fn users_with(&self, scheme: Scheme) -> Vec<String> {
        let users = self.users.iter();
        let users =
            users.filter(|(_, user)| user.password.as_deref().map(Scheme::of) == Some(scheme));
        users.map(|(name, _)| name.clone()).collect()
    }

    /// Whether there are users. Without users, no single change can enable authentication.
    pub(crate) fn has_users(&self) -> bool {
        self.enabled || !self.users.is_empty()
    }

    /// The number of users, roles, granted roles and permissions.
    pub(crate) fn size(&self) -> usize {
        let users = self.users.values().map(|user| 1 + user.roles.len());
        let roles = self.roles.values().map(|permissions| 1 + permissions.len());
        users.chain(roles).sum()
    }

    pub(crate) fn roles(&self) -> impl Iterator<Item = &String> {
        self.roles.keys()
    }

    pub(crate) fn user(&self, name: &str) -> Result<&User, Status> {
        self.users.get(name).ok_or_else(no_user)
    }

    /// The roles of a user.
    pub(crate) fn roles_of(&self, name: &str) -> Result<&BTreeSet<String>, Status> {
        self.user(name).map(|user| &user.roles)
    }

    /// The permissions of a role.
    pub(crate) fn role(&self, name: &str) -> Result<&[Permission], Status> {
        self.roles.get(name).map(Vec::as_slice).ok_or_else(no_role)
    }

    pub(crate) fn add_user(&mut self, name: &str, password: Option<String>) -> Result<(), Status> {
        if name.is_empty() {
            return Err(no_name());
        }
        if self.users.contains_key(name) {
            return Err(precondition("user name already exists"));
        }
        self.revision += 1;
        let user = User {
            password,
            since: self.revision,
            roles: BTreeSet::new(),
        };
        self.users.insert(name.to_owned(), user);
        Ok(())
    }

    pub(crate) fn delete_user(&mut self, name: &str) -> Result<(), Status> {
        if self.enabled && name == ROOT {
            return Err(invalid_management());
        }
        self.users.remove(name).ok_or_else(no_user)?;
        self.revision += 1;
        Ok(())
    }

    /// Replaces the password of a user. A user who was created without a password remains without
    /// one.
    pub(crate) fn set_password(&mut self, name: &str, password: String) -> Result<(), Status> {
        let user = self.users.get_mut(name).ok_or_else(no_user)?;
        self.revision += 1;
        user.since = self.revision;
        user.password = user.password.is_some().then_some(password);
        Ok(())
    }

    pub(crate) fn grant_role(&mut self, user: &str, role: &str) -> Result<(), Status> {
        let user = self.users.get_mut(user).ok_or_else(no_user)?;
        // The role `root` permits everything, so it can be granted even if nobody has created it.
        if role != ROOT && !self.roles.contains_key(role) {
            return Err(no_role());
        }
        if user.roles.insert(role.to_owned()) {
            self.revision += 1;
        }
        Ok(())
    }

    pub(crate) fn revoke_role(&mut self, user: &str, role: &str) -> Result<(), Status> {
        if self.enabled && user == ROOT && role == ROOT {
            return Err(invalid_management());
        }
        let user = self.users.get_mut(user).ok_or_else(no_user)?;
        if !user.roles.remove(role) {
            return Err(precondition("role is not granted to the user"));
        }
        self.revision += 1;
        Ok(())
    }

    pub(crate) fn add_role(&mut self, name: &str) -> Result<(), Status> {
        if name.is_empty() {
            return Err(Status::invalid_argument("etcdserver: role name is empty"));
        }
        if self.roles.contains_key(name) {
            return Err(precondition("role name already exists"));
        }
        self.roles.insert(name.to_owned(), Vec::new());
        self.revision += 1;
        Ok(())
    }

    pub(crate) fn delete_role(&mut self, name: &str) -> Result<(), Status> {
        if self.enabled && name == ROOT {
            return Err(invalid_management());
        }
        self.roles.remove(name).ok_or_else(no_role)?;
        for user in self.users.values_mut() {
            user.roles.remove(name);
        }
        self.revision += 1;
        Ok(())
    }

    /// Adds a permission, or replaces the one for the same range.
    pub(crate) fn grant(&mut self, role: &str, permission: Permission) -> Result<(), Status> {
        let Permission { key, end, .. } = &permission;
        if key.is_empty() || !matches!(end[..], [] | [0]) && end <= key {
            return Err(invalid_management());
        }
        let permissions = self.roles.get_mut(role).ok_or_else(no_role)?;
        match find(permissions, &permission.key, &permission.end) {
            Ok(index) => permissions[index] = permission,
            Err(index) => permissions.insert(index, permission),
        }
        self.revision += 1;
        Ok(())
    }

    pub(crate) fn revoke(&mut self, role: &str, key: &[u8], end: &[u8]) -> Result<(), Status> {
        let permissions = self.roles.get_mut(role).ok_or_else(no_role)?;
        let Ok(index) = find(permissions, key, end) else {
            return Err(precondition("permission is not granted to the role"));
        };
        permissions.remove(index);
        self.revision += 1;
        Ok(())
    }

    /// Whether a user may do everything.
    pub(crate) fn is_root(&self, user: &str) -> bool {
        self.users
            .get(user)
            .is_some_and(|user| user.roles.contains(ROOT))
    }

    /// The permissions of each of a user's roles. They are prepared only once, which is safe because
    /// a shared `Access` no longer changes.
    fn grants_by_role<'a>(self: &'a Arc<Self>, user: &str) -> impl Iterator<Item = &'a Grants> {
        let grants = self.role_grants.of(&self.roles);
        let roles = self
            .users
            .get(user)
            .into_iter()
            .flat_map(|user| &user.roles);
        roles.filter_map(|role| grants.get(role))
    }

    /// The permissions of all of a user's roles.
    pub(crate) fn grants(&self, user: &str) -> Grants {
        let roles = self.users.get(user).into_iter();
        let roles = roles.flat_map(|user| &user.roles);
        Grants::new(roles.filter_map(|role| self.roles.get(role)).flatten())
    }
}

fn find(permissions: &[Permission], key: &[u8], end: &[u8]) -> Result<usize, usize> {
    permissions.binary_search_by(|other| (&other.key[..], &other.end[..]).cmp(&(key, end)))
}

fn precondition(text: &str) -> Status {
    Status::failed_precondition(format!("etcdserver: {text}"))
}

fn no_user() -> Status {
    precondition("user name not found")
}

fn no_role() -> Status {
    precondition("role name not found")
}

/// The error for a request without a user name, or without a token.
pub(crate) fn no_name() -> Status {
    Status::invalid_argument("etcdserver: user name is empty")
}

/// The error for a change that could lock out all administrators, and for a permission that
/// covers no key.
fn invalid_management() -> Status {
    Status::invalid_argument("etcdserver: invalid auth management")
}

/// The users and roles as of the last command that a member has applied.
#[derive(Clone, Debug, Default)]
pub(crate) struct SharedAccess(Arc<RwLock<Arc<Access>>>);

impl SharedAccess {
    pub(crate) fn get(&self) -> Arc<Access> {
        Arc::clone(&self.0.read().unwrap_or_else(PoisonError::into_inner))
    }

    /// Publishes a new value of their record.
    pub(crate) fn set(&self, record: Option<&Bytes>) {
        let access = decode(record).unwrap_or_else(|status| {
            let why = status.message();
            tracing::error!("{why}. All clients are refused: restore the cluster from a backup");
            Access::locked()
        });
        *self.0.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(access);
    }
}

pub(crate) fn decode(record: Option<&Bytes>) -> Result<Access, Status> {
    let Some(record) = record else {
        return Ok(Access::default());
    };
    serde_json::from_slice(record)
        .map_err(|error| Status::internal(format!("etcdserver: cannot read the users: {error}")))
}

pub(crate) fn encode(access: &Access) -> Result<Bytes, Status> {
    let record = serde_json::to_vec(access).map(Bytes::from);
    record.map_err(|error| Status::internal(format!("etcdserver: cannot store the users: {error}")))
}
