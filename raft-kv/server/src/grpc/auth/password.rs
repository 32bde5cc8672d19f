//! Hashes passwords. This is slow on purpose, so it does not run on the threads that answer
//! requests, and its queue is limited.

use std::fmt::Display;

use argon2::Argon2;
use argon2::password_hash::phc::PasswordHash;
use argon2::password_hash::{PasswordHasher, PasswordVerifier};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use tokio::sync::Semaphore;
use tonic::Status;

use crate::errors;
use crate::limits::MAX_WAITING_LOGINS;
use crate::state::access::hashes::Scheme;

/// The maximum number of passwords that are hashed at the same time. Argon2 needs 19 MiB for each.
static RUNNING: Semaphore = Semaphore::const_new(2);

/// The places for requests that wait for a hash.
static WAITING: Semaphore = Semaphore::const_new(MAX_WAITING_LOGINS);

/// A request takes another place for this many bytes of its password. So the queue holds at most
/// 4 MiB of passwords.
const PLACE: usize = 16 << 10;

/// bcrypt ignores the rest of a longer password, in bytes.
const BCRYPT_LENGTH: usize = 72;

/// Hashes a new password with a random salt. The hash is one that etcd can verify, unless the
/// password is too long for bcrypt.
pub(super) async fn hash(password: String, cost: u32) -> Result<String, Status> {
    run(password.len(), move || new_hash(&password, cost)).await?
}

/// Checks the field `hashedPassword` of a request, and returns the hash in it.
pub(super) fn decode_hash(encoded: &str) -> Result<String, Status> {
    let hash = STANDARD.decode(encoded.replace(['\r', '\n'], "")).ok();
    let hash = hash.and_then(|hash| String::from_utf8(hash).ok());
    hash.filter(|hash| Scheme::of(hash) == Scheme::Bcrypt)
        .ok_or_else(|| {
            Status::invalid_argument(
                "etcdserver: hashedPassword must be a bcrypt hash with a cost of 4 to 16, in base64",
            )
        })
}

/// Whether `password` matches `hash`. Without a usable hash, this returns `false`, but takes as
/// long as with a new one, so timing does not reveal which users exist.
pub(super) async fn is_correct(
    password: String,
    hash: Option<String>,
    cost: u32,
) -> Result<bool, Status> {
    run(password.len(), move || {
        let hash = hash.unwrap_or_default();
        match Scheme::of(&hash) {
            Scheme::Bcrypt => bcrypt::verify(&password, &hash).unwrap_or(false),
            Scheme::Argon2 => PasswordHash::new(&hash).is_ok_and(|hash| {
                Argon2::default()
                    .verify_password(password.as_bytes(), &hash)
                    .is_ok()
            }),
            Scheme::Locked | Scheme::Unsupported => {
                _ = std::hint::black_box(new_hash("", cost));
                false
            }
        }
    })
    .await
}

fn new_hash(password: &str, cost: u32) -> Result<String, Status> {
    if password.len() > BCRYPT_LENGTH {
        let hash = Argon2::default().hash_password(password.as_bytes());
        return hash.map(|hash| hash.to_string()).map_err(failed);
    }
    let hash = bcrypt::hash_with_result(password, cost).map_err(failed)?;
    Ok(hash.format_for_version(bcrypt::Version::TwoA))
}

fn failed(error: impl Display) -> Status {
    Status::internal(format!("cannot hash a password: {error}"))
}

/// Runs `work` on a password of `size` bytes.
async fn run<T: Send + 'static>(
    size: usize,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Status> {
    let places = u32::try_from(1 + size / PLACE).unwrap_or(u32::MAX);
    let Ok(_waiting) = WAITING.try_acquire_many(places) else {
        return Err(errors::too_many_logins());
    };
    let running = RUNNING.acquire().await;
    let work = tokio::task::spawn_blocking(move || {
        // Hold the permit until the work is done, even if the client has disconnected.
        let _running = running;
        work()
    });
    work.await.map_err(failed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_new_hash_covers_the_whole_password() {
        for (length, scheme) in [(72, Scheme::Bcrypt), (73, Scheme::Argon2)] {
            let password = |last| format!("{}{last}", "x".repeat(length - 1));
            let hash = hash(password('a'), 4).await.unwrap();
            assert_eq!(Scheme::of(&hash), scheme);
            for last in ['a', 'b'] {
                let verdict = is_correct(password(last), Some(hash.clone()), 4).await;
                assert_eq!(verdict.unwrap(), last == 'a', "{hash}");
            }
        }
    }

    #[test]
    fn only_an_affordable_bcrypt_hash_is_accepted_from_a_client() {
        let hash = new_hash("secret", 5).unwrap();
        assert_eq!(decode_hash(&STANDARD.encode(&hash)).unwrap(), hash);
        let wrapped = STANDARD.encode(&hash) + "\r\n";
        assert_eq!(decode_hash(&wrapped).unwrap(), hash);
        let costly = hash.replace("$05$", "$31$");
        let argon2 = new_hash(&"x".repeat(73), 4).unwrap();
        for wrong in [&costly, &hash[..59], &argon2, "é", "!"] {
            assert!(decode_hash(&STANDARD.encode(wrong)).is_err(), "{wrong}");
        }
        assert!(decode_hash(&hash).is_err());
    }
}
