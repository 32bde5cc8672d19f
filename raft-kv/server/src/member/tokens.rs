//! Issues tokens, and remembers those that this member has verified.
//!
//! So a signature is checked once, not for each request. As in etcd, each use of a simple token
//! extends its life at the member that sees the use. All times here are Unix times.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, UNIX_EPOCH};

use tonic::Status;

use crate::limits::TOKEN_MEMORY;
use crate::state::access::{Access, Caller, Login, invalid_token, token};
use crate::{errors, limit_log};

/// What a token says about its bearer.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Claims {
    /// The name of the user.
    pub user: String,
    /// The revision of the users and roles that the token was issued for.
    pub revision: u64,
    /// When the token expires, in seconds of Unix time.
    pub expiry: u64,
}

impl Claims {
    /// Collects the claims of a token.
    pub fn new(user: String, revision: u64, expiry: u64) -> Self {
        Claims {
            user,
            revision,
            expiry,
        }
    }
}

/// Signs and verifies tokens with an operator's keys, in place of simple tokens.
pub trait TokenSigner: Send + Sync {
    /// Returns a token in ASCII, or `None` if this member cannot issue tokens.
    fn sign(&self, claims: &Claims) -> Option<String>;

    /// Returns the claims of a genuine token. The member checks the expiry, and keeps the result.
    fn verify(&self, token: &str) -> Option<Claims>;
}

/// The tokens of one member.
pub(crate) struct Tokens {
    lifetime: Duration,
    pub(crate) signer: OnceLock<Arc<dyn TokenSigner>>,
    cache: Mutex<Cache>,
}

/// The current Unix time.
pub(crate) fn now() -> Duration {
    UNIX_EPOCH.elapsed().unwrap_or_default()
}

impl Tokens {
    pub(super) fn new(lifetime: Duration) -> Self {
        Tokens {
            lifetime,
            signer: OnceLock::new(),
            cache: Mutex::default(),
        }
    }

    /// Returns a token for a user who has just logged in. This may take some milliseconds.
    pub(crate) fn issue(
        &self,
        access: &Access,
        cluster_version: u32,
        name: String,
        now: Duration,
    ) -> Result<String, Status> {
        let expiry = self.expiry(now);
        let Some(signer) = self.signer.get() else {
            let key = token::key(access, cluster_version).ok_or_else(errors::auth_changed)?;
            return Ok(token::sign(key, &name, access.user(&name)?, expiry));
        };
        signer
            .sign(&Claims::new(name, access.revision, expiry))
            .ok_or_else(|| {
                Status::unknown(
                    "auth: this member issues no tokens: its --auth-token is empty or has no priv-key",
                )
            })
    }

    /// Returns the sender of `token`.
    pub(crate) fn identify(
        &self,
        access: Arc<Access>,
        cluster_version: u32,
        token: &str,
        now: Duration,
    ) -> Result<Caller, Status> {
        if !access.enabled {
            return Caller::with(access, None);
        }
        let token = token.strip_prefix("Bearer ").unwrap_or(token);
        let key = self.signer.get().map(|_| access.key);
        let key = key.or_else(|| token::key(&access, cluster_version));
        let claims = key.and_then(|key| self.claims(&access, key, token, now));
        let claims = claims.ok_or_else(invalid_token)?;
        if self.signer.get().is_some() {
            return Caller::with_revision(access, claims.user, claims.revision);
        }
        let (name, since) = (claims.user, claims.revision);
        Caller::with(access, Some(Login { name, since }))
    }

    /// The end of a lifetime that begins `now`. It is rounded up, so no token is born expired.
    fn expiry(&self, now: Duration) -> u64 {
        let end = now.saturating_add(self.lifetime);
        end.as_secs()
            .saturating_add((end.subsec_nanos() > 0).into())
    }

    fn claims(&self, access: &Access, key: [u8; 32], token: &str, now: Duration) -> Option<Claims> {
        let renew = |claims: &mut Claims| {
            let is_alive = now.as_secs() < claims.expiry;
            if is_alive && self.signer.get().is_none() {
                claims.expiry = claims.expiry.max(self.expiry(now));
            }
            is_alive.then(|| claims.clone())
        };
        if let Some((known, claims)) = self.cache().tokens.get_mut(token)
            && *known == key
        {
            return renew(claims);
        }
        let claims = renew(&mut match self.signer.get() {
            Some(signer) => signer.verify(token)?,
            None => {
                let (login, expiry) = token::verify(access, key, token)?;
                Claims::new(login.name, login.since, expiry)
            }
        })?;
        self.cache().insert(token, (key, claims.clone()), now);
        Some(claims)
    }

    fn cache(&self) -> MutexGuard<'_, Cache> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The key under which a token was verified, and its claims.
type Verified = ([u8; 32], Claims);

#[derive(Default)]
struct Cache {
    tokens: HashMap<Box<str>, Verified>,
    bytes: usize,
    /// The size at which expired tokens are next removed, in bytes.
    next_cleanup: usize,
}

impl Cache {
    fn insert(&mut self, token: &str, verified: Verified, now: Duration) {
        if self.bytes >= self.next_cleanup {
            self.keep_beyond(now.as_secs());
            while self.bytes > TOKEN_MEMORY / 2 {
                limit_log::reached(
                    "tokens",
                    "too many tokens are in use, so some clients may have to log in again",
                );
                let mut expiries: Vec<_> = self.tokens.values().map(|it| it.1.expiry).collect();
                expiries.sort_unstable();
                self.keep_beyond(expiries[expiries.len() / 2]);
            }
            self.next_cleanup = 2 * self.bytes;
        }
        self.bytes += size(token);
        self.tokens.insert(token.into(), verified);
    }

    fn keep_beyond(&mut self, time: u64) {
        self.tokens.retain(|_, (_, claims)| claims.expiry > time);
        self.bytes = self.tokens.keys().map(|token| size(token)).sum();
    }
}

/// An upper estimate of the bytes that a token takes in the cache. It is longer than its user's name.
fn size(token: &str) -> usize {
    2 * (token.len() + size_of::<(Box<str>, Verified)>())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn setup(lifetime: u64) -> (Tokens, Arc<Access>) {
        let mut access = Access::locked();
        access.key = [7; 32];
        access.add_user("a", Some("hash".into())).unwrap();
        (Tokens::new(Duration::from_secs(lifetime)), Arc::new(access))
    }

    fn accepts(tokens: &Tokens, access: &Arc<Access>, token: &str, second: u64) -> bool {
        tokens
            .identify(Arc::clone(access), 4, token, Duration::from_secs(second))
            .is_ok()
    }

    #[test]
    fn a_simple_token_lives_on_where_it_is_used() {
        let (tokens, access) = setup(10);
        let token = tokens
            .issue(&access, 4, "a".into(), Duration::ZERO)
            .unwrap();
        let seen = [9, 18, 27, 37, 38].map(|second| accepts(&tokens, &access, &token, second));
        assert_eq!(seen, [true, true, true, false, false]);
        let elsewhere = [9, 10].map(|second| accepts(&setup(10).0, &access, &token, second));
        assert_eq!(elsewhere, [true, false]);
    }

    #[test]
    fn a_remembered_token_ends_with_its_password_or_its_key() {
        let (tokens, access) = setup(10);
        let token = tokens
            .issue(&access, 4, "a".into(), Duration::ZERO)
            .unwrap();
        assert!(accepts(&tokens, &access, &token, 1));
        let mut changed = [(); 2].map(|()| Access::clone(&access));
        changed[0].set_password("a", "new".into()).unwrap();
        changed[1].key = [1; 32];
        for access in changed {
            assert!(!accepts(&tokens, &Arc::new(access), &token, 1));
        }
    }

    #[test]
    fn many_tokens_take_limited_memory_and_do_not_displace_a_busy_one() {
        let (tokens, access) = setup(500);
        let issue = |second| {
            tokens
                .issue(&access, 4, "a".into(), Duration::from_secs(second))
                .unwrap()
        };
        let busy = issue(0);
        for second in 0..1000 {
            assert!(accepts(&tokens, &access, &issue(second), second));
            assert!(accepts(&tokens, &access, &busy, second));
            assert!(tokens.cache().tokens.len() <= TOKEN_MEMORY / size(&busy) + 1);
        }
    }
}
