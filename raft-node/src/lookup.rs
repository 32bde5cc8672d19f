//! Looks up host names, so that a slow name server delays a connection but does not prevent it.
//!
//! A lookup outlives the attempt that started it, and its answer serves the next one. While it is
//! slow, callers get the previous answer, if there is one.
//!
//! The system's resolver blocks, and cannot be cancelled. So a name has one lookup at a time, on a
//! thread of its own: a runtime that shuts down would wait for one of its blocking threads.

mod race;

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout_at};

pub use race::race;
pub(crate) use race::{prefer, winner};

/// How long a lookup may take before the previous answer is used.
const FRESH_ANSWER_TIMEOUT: Duration = Duration::from_millis(250);

/// How long the first lookup of a peer's name may take before the peer counts as unreachable. With
/// one silent name server, it takes 5 s. A longer wait would let one dead name hold up a majority.
const FIRST_ANSWER_TIMEOUT: Duration = Duration::from_secs(6);

/// A lookup that takes this long is logged.
const SLOW: Duration = Duration::from_secs(1);

/// The maximum number of names that are remembered, and so of pending lookups.
const MAX_NAMES: usize = 256;

/// The maximum length of a name in bytes, as in DNS.
const MAX_NAME: usize = 255;

/// The maximum number of addresses of one name.
const MAX_ADDRESSES: usize = 256;

static SYSTEM: Resolver = Resolver::new();

/// Returns the addresses of `HOST:PORT`. If the name server is slow, they may be those of the
/// previous call.
///
/// # Errors
/// Fails if the address is malformed, the name cannot be resolved, or 256 lookups are pending.
pub async fn resolve(address: &str) -> io::Result<Vec<SocketAddr>> {
    SYSTEM.resolve(address, ask_system).await
}

/// Works like [`resolve`], for a caller that tries again later.
///
/// # Errors
/// Also fails while the first lookup of the name has been pending for more than six seconds.
pub async fn try_resolve(address: &str) -> io::Result<Vec<SocketAddr>> {
    SYSTEM.try_resolve(address, ask_system).await
}

/// Whether the latest lookup of `HOST:PORT` has found different addresses.
pub(crate) fn has_several_addresses(address: &str) -> bool {
    let latest = |(host, _)| SYSTEM.names().get(host)?.answer.borrow().clone();
    let found = split(address).and_then(latest).and_then(|it| it.found.ok());
    found.is_some_and(|found| found.iter().any(|it| *it != found[0]))
}

fn ask_system(host: &str) -> io::Result<Vec<SocketAddr>> {
    Ok((host, 0).to_socket_addrs()?.take(MAX_ADDRESSES).collect())
}

/// Runs `connecting`, which may begin with [`try_resolve`] of `address`. Returns `None` if it takes
/// longer than `limit`, not counting the first lookup of the name.
pub async fn timeout_after_lookup<F: Future>(
    address: &str,
    limit: Duration,
    connecting: F,
) -> Option<F::Output> {
    // Each layer would otherwise hold a copy of the future, which is large with TLS.
    let limited = SYSTEM.timeout(address, limit, Box::pin(connecting));
    race::report_timeout(address, limit, limited).await
}

/// How long it may take to open a connection, including TLS and the hello. That is three or four
/// round trips, and an election timeout should last ten. The extra second is for [`race()`].
pub fn connect_timeout(election_timeout: Duration) -> Duration {
    let second = Duration::from_secs(1);
    // A start may wait this long for a silent address. More would not help anybody, because a link
    // does not survive round trips of over four seconds.
    election_timeout.clamp(second, 19 * second) + second
}

#[derive(Clone)]
struct Answer {
    /// The addresses with port 0, or the resolver's error.
    found: Result<Vec<SocketAddr>, String>,
    was_slow: bool,
}

/// The latest lookup of a name.
#[derive(Clone)]
struct Lookup {
    started: Instant,
    /// Holds the previous answer at first. The channel closes when the lookup ends.
    answer: watch::Receiver<Option<Answer>>,
}

impl Lookup {
    fn start(host: String, previous: Option<Answer>, ask: impl Ask) -> io::Result<Self> {
        let has_warned = previous.as_ref().is_some_and(|it| it.was_slow);
        let (report, answer) = watch::channel(previous);
        let started = Instant::now();
        let thread = std::thread::Builder::new().name("raft-lookup".to_owned());
        thread.spawn(move || {
            let found = ask(&host).map_err(|error| error.to_string());
            let time = started.elapsed();
            let was_slow = time >= SLOW;
            if was_slow && !has_warned {
                tracing::warn!(
                    "looking up {host:?} took {time:.0?}. Check this machine's name servers"
                );
            }
            report.send_replace(Some(Answer { found, was_slow }));
        })?;
        Ok(Lookup { started, answer })
    }

    fn is_pending(&self) -> bool {
        self.answer.has_changed().is_ok()
    }

    async fn ended(&mut self) {
        while self.answer.changed().await.is_ok() {}
    }

    /// Waits only if the name has never had an answer.
    async fn latest(&mut self) -> Option<Answer> {
        self.answer.wait_for(Option::is_some).await.ok()?.clone()
    }
}

/// A blocking lookup of a host name.
trait Ask: FnOnce(&str) -> io::Result<Vec<SocketAddr>> + Send + 'static {}
impl<F: FnOnce(&str) -> io::Result<Vec<SocketAddr>> + Send + 'static> Ask for F {}

struct Resolver(Mutex<BTreeMap<String, Lookup>>);

impl Resolver {
    const fn new() -> Self {
        Resolver(Mutex::new(BTreeMap::new()))
    }

    fn names(&self) -> MutexGuard<'_, BTreeMap<String, Lookup>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn resolve(&self, address: &str, ask: impl Ask) -> io::Result<Vec<SocketAddr>> {
        if let Ok(numeric) = address.parse() {
            return Ok(vec![numeric]);
        }
        let malformed = || io::Error::new(io::ErrorKind::InvalidInput, "invalid socket address");
        let (host, port) = split(address).ok_or_else(malformed)?;
        let mut lookup = self.join_or_start(host, ask)?;
        let _ = timeout_at(lookup.started + FRESH_ANSWER_TIMEOUT, lookup.ended()).await;
        let answer = lookup.latest().await.ok_or(io::ErrorKind::Interrupted)?;
        let mut found = answer.found.map_err(io::Error::other)?;
        for address in &mut found {
            address.set_port(port);
        }
        Ok(found)
    }

    async fn try_resolve(&self, address: &str, ask: impl Ask) -> io::Result<Vec<SocketAddr>> {
        tokio::select! {
            biased;
            found = self.resolve(address, ask) => found,
            false = self.wait_for_first_answer(address) => {
                Err(io::Error::other("the name server has not answered yet"))
            }
        }
    }

    /// Returns `false` if the answer is overdue. Call this once the lookup has started.
    async fn wait_for_first_answer(&self, address: &str) -> bool {
        let lookup = split(address).and_then(|(host, _)| self.names().get(host).cloned());
        let Some(mut lookup) = lookup else {
            return true;
        };
        let deadline = lookup.started + FIRST_ANSWER_TIMEOUT;
        timeout_at(deadline, lookup.latest()).await.is_ok()
    }

    fn join_or_start(&self, host: &str, ask: impl Ask) -> io::Result<Lookup> {
        let mut names = self.names();
        let previous = match names.get(host) {
            Some(lookup) if lookup.is_pending() => return Ok(lookup.clone()),
            Some(lookup) => lookup.answer.borrow().clone(),
            None if names.len() < MAX_NAMES => None,
            None => {
                let idle = names.iter().filter(|(_, it)| !it.is_pending());
                let oldest = idle
                    .min_by_key(|(_, it)| it.started)
                    .map(|(name, _)| name.clone());
                let busy = || io::Error::other(format!("{MAX_NAMES} other lookups are pending"));
                names.remove(&oldest.ok_or_else(busy)?);
                None
            }
        };
        let lookup = Lookup::start(host.to_owned(), previous, ask)?;
        names.insert(host.to_owned(), lookup.clone());
        Ok(lookup)
    }

    async fn timeout<F: Future>(
        &self,
        address: &str,
        limit: Duration,
        connecting: F,
    ) -> Option<F::Output> {
        let expiry = async {
            self.wait_for_first_answer(address).await;
            sleep(limit).await;
        };
        tokio::select! {
            // `connecting` must have started its lookup before `expiry` looks for it.
            biased;
            output = connecting => Some(output),
            () = expiry => None,
        }
    }
}

fn split(address: &str) -> Option<(&str, u16)> {
    let (host, port) = address.rsplit_once(':')?;
    (host.len() <= MAX_NAME).then_some((host, port.parse().ok()?))
}

#[cfg(test)]
mod tests;
