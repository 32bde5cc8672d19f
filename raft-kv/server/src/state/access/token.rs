//! Signs simple tokens, so that every member accepts them without having to store them.
//!
//! A token is `EXPIRY.SINCE.USER.SIGNATURE`. `SINCE` is the user's [`User::since`], and
//! the signature is an HMAC-SHA256 (RFC 2104) of what comes before it.
//! The user name and the signature are hex-encoded, because the token travels in gRPC metadata,
//! which cannot hold arbitrary characters.

use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;

use super::caller::Login;
use super::{Access, User};
use crate::formats::PRIVATE_KEY_SINCE_VERSION;

/// The key that signs tokens, or `None` if the next login has to create one.
pub(crate) fn key(access: &Access, cluster_version: u32) -> Option<[u8; 32]> {
    // A snapshot of etcd has no key until a member is created from it.
    let is_usable = cluster_version < PRIVATE_KEY_SINCE_VERSION && access.key != [0; 32];
    access.private_key.or(is_usable.then_some(access.key))
}

/// A new token for a user who has just logged in. `expiry` is in seconds of Unix time.
pub(crate) fn sign(key: [u8; 32], name: &str, user: &User, expiry: u64) -> String {
    let content = format!("{expiry}.{}.{}", user.since, hex::encode(name));
    let signature = signature(key, &content).finalize().into_bytes();
    format!("{content}.{}", hex::encode(signature))
}

/// Returns the user and the expiry, if the token is otherwise valid.
pub(crate) fn verify(access: &Access, key: [u8; 32], token: &str) -> Option<(Login, u64)> {
    let (content, signed) = token.rsplit_once('.')?;
    // Compares in constant time.
    signature(key, content)
        .verify_slice(&hex::decode(signed).ok()?)
        .ok()?;
    let mut parts = content.split('.');
    let expiry: u64 = parts.next()?.parse().ok()?;
    let since: u64 = parts.next()?.parse().ok()?;
    let name = String::from_utf8(hex::decode(parts.next()?).ok()?).ok()?;
    let user = access.user(&name).ok()?;
    (user.since == since).then_some((Login { name, since }, expiry))
}

fn signature(key: [u8; 32], content: &str) -> Hmac<Sha256> {
    // Pad the key with zeros to SHA-256's block size, as HMAC itself would.
    let mut padded = [0; 64];
    padded[..key.len()].copy_from_slice(&key);
    let mut mac = Hmac::<Sha256>::new(&padded.into());
    mac.update(content.as_bytes());
    mac
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_valid_until_the_password_or_the_key_changes() {
        let mut access = Access::default();
        access.add_user("jürgen.1", Some("hash".into())).unwrap();
        access.add_user("other", Some("hash".into())).unwrap();
        let sign = |access: &Access, name| sign(access.key, name, access.user(name).unwrap(), 7);
        let verify = |access: &Access, token: &str| verify(access, access.key, token);
        let token = sign(&access, "jürgen.1");
        assert!(token.is_ascii());
        assert_eq!(verify(&access, &token).unwrap().0.name, "jürgen.1");

        // No part of the token can be changed or omitted.
        let other = sign(&access, "other");
        let mixed = [&other[..other.len() - 64], &token[token.len() - 64..]].concat();
        for wrong in [
            &mixed,
            &token[1..],
            &token[..token.len() - 1],
            "",
            ".",
            "a.b.c.d",
            "é",
        ] {
            assert_eq!(verify(&access, wrong), None, "{wrong}");
        }

        let mut changed = access.clone();
        changed.set_password("jürgen.1", "new".into()).unwrap();
        assert_eq!(verify(&changed, &token), None);
        let mut replaced = access.clone();
        replaced.delete_user("jürgen.1").unwrap();
        assert_eq!(verify(&replaced, &token), None);
        replaced.add_user("jürgen.1", Some("hash".into())).unwrap();
        assert_eq!(verify(&replaced, &token), None);
        access.key = [1; 32];
        assert_eq!(verify(&access, &token), None);
    }
}
