//! Finds an address of a name that works, as in RFC 8305 ("Happy Eyeballs").
//!
//! The attempts start one after another, and overlap. An address that has been silent comes last
//! next time. That also gets past one that accepts connections and then says nothing.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

/// How long an address may be silent before the next one is tried too.
const ATTEMPT_DELAY: Duration = Duration::from_millis(250);

/// All attempts start within this time, so that a long list cannot use up the caller's timeout.
const MAX_DELAY: Duration = Duration::from_millis(500);

/// The minimum time between two warnings about an address.
const WARN_AGAIN: Duration = Duration::from_secs(600);

/// The maximum number of silent addresses that are remembered.
const MAX_SILENT: usize = 4096;

/// The addresses that have been tried, each with its error unless it is silent.
type Tried = BTreeMap<SocketAddr, Option<String>>;

tokio::task_local! {
    /// What to report after a timeout. `Transport::connect` is cancelled then, and cannot return it.
    static TRIED: RefCell<Tried>;
}

struct Silence {
    noticed: Instant,
    next_warning: Instant,
}

fn silences() -> MutexGuard<'static, BTreeMap<(String, SocketAddr), Silence>> {
    static ALL: Mutex<BTreeMap<(String, SocketAddr), Silence>> = Mutex::new(BTreeMap::new());
    ALL.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Runs `attempt` for the addresses of `name`, and returns the first success. It has no time limit,
/// so call it within [`timeout_after_lookup`](super::timeout_after_lookup).
///
/// # Errors
/// Fails once all addresses have failed, with `ConnectionRefused` if any of them has refused.
pub async fn race<T: Send + 'static, F: Future<Output = io::Result<T>> + Send + 'static>(
    name: &str,
    mut addresses: Vec<SocketAddr>,
    attempt: impl Fn(SocketAddr) -> F,
) -> io::Result<T> {
    let publish = |tried| _ = TRIED.try_with(|it| it.replace(tried));
    let mut distinct = BTreeSet::new();
    addresses.retain(|address| distinct.insert(*address));
    if let [only] = addresses[..] {
        publish([(only, None)].into());
        return attempt(only).await;
    }
    addresses.sort_by_cached_key(|it| Some(silences().get(&(name.to_owned(), *it))?.noticed));
    let count = u32::try_from(addresses.len()).unwrap_or(u32::MAX);
    let delay = ATTEMPT_DELAY.min(MAX_DELAY / count.max(1));
    let (mut waiting, mut running) = (addresses.iter().copied(), JoinSet::new());
    let (mut tried, mut kind) = (Tried::new(), ErrorKind::InvalidInput);
    loop {
        if let Some(address) = waiting.next() {
            let attempt = attempt(address);
            running.spawn(async move { (address, attempt.await) });
            tried.insert(address, None);
        } else if tried.values().all(Option::is_some) {
            return Err(io::Error::new(kind, describe(&tried)));
        }
        publish(tried.clone());
        let (address, result) = tokio::select! {
            biased;
            Some(ended) = running.join_next() => ended?,
            () = sleep(delay) => continue,
        };
        match result {
            Ok(found) => {
                // An attempt that started after the winner has had less time, and proves nothing.
                for later in addresses.iter().skip_while(|it| **it != address) {
                    tried.remove(later);
                }
                report(name, &tried);
                publish([(address, None)].into());
                return Ok(found);
            }
            Err(error) => {
                if kind != ErrorKind::ConnectionRefused {
                    kind = error.kind();
                }
                tried.insert(address, Some(error.to_string()));
                // The peer may be restarting, and should not have to wait for a silent address.
                let attempt = attempt(address);
                running.spawn(async move {
                    sleep(ATTEMPT_DELAY).await;
                    (address, attempt.await)
                });
            }
        }
    }
}

/// Runs `connecting`. If that returns `None`, reports the addresses for which it was waiting.
pub(super) async fn report_timeout<T>(
    name: &str,
    connecting: impl Future<Output = Option<T>>,
) -> Option<T> {
    let reporting = async {
        let output = connecting.await;
        if output.is_none() && name.parse::<SocketAddr>().is_err() {
            report(name, &TRIED.with(RefCell::take));
        }
        output
    };
    TRIED.scope(RefCell::default(), reporting).await
}

/// Remembers the silent addresses, and logs a warning unless all of them were in a recent one.
fn report(name: &str, tried: &Tried) {
    let (now, mut is_news) = (Instant::now(), false);
    for (address, _) in tried.iter().filter(|(_, error)| error.is_none()) {
        let mut silences = silences();
        if silences.len() >= MAX_SILENT {
            silences.clear();
        }
        let silence = silences.entry((name.to_owned(), *address));
        let silence = silence.or_insert(Silence {
            noticed: now,
            next_warning: now,
        });
        silence.noticed = now;
        if silence.next_warning <= now {
            (silence.next_warning, is_news) = (now + WARN_AGAIN, true);
        }
    }
    if is_news {
        tracing::warn!("addresses of {name:?} have failed: {}", describe(tried));
    }
}

fn describe(tried: &Tried) -> String {
    let failures = tried.iter().map(|(address, error)| {
        format!("{} at {address}", error.as_deref().unwrap_or("no answer"))
    });
    failures.collect::<Vec<_>>().join(", ")
}
