//! Finds an address of a name that accepts a connection.
//!
//! The attempts start one after another in the resolver's order, and overlap. That cannot get past an
//! address that accepts a connection and then says nothing, so such an address comes last for a few
//! seconds. Any longer memory would outlast the fault, and keep a node from the address that works.
//! While a link to a member is open, its address is known to work, and comes first.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

/// How long an address may be silent before the next one is tried too.
const ATTEMPT_DELAY: Duration = Duration::from_millis(250);

/// All attempts start within this time, so that a long list cannot use up the caller's timeout.
const MAX_DELAY: Duration = Duration::from_millis(500);

/// The minimum time for which an address comes last after its connection has timed out.
const DEMOTION_TIME: Duration = Duration::from_secs(5);

/// The minimum time between two warnings about an address.
const WARN_AGAIN: Duration = Duration::from_secs(600);

/// The maximum number of entries in each of the maps below.
const MAX_REMEMBERED: usize = 4096;

/// The addresses that have been tried, each with its error unless it is silent.
type Tried = BTreeMap<SocketAddr, Option<String>>;

tokio::task_local! {
    /// What to report after a timeout. `Transport::connect` is cancelled then, and cannot return it.
    static TRIED: RefCell<Tried>;
}

/// The address of a name at which a connection has last timed out. It comes last for `time`.
struct Demotion {
    address: SocketAddr,
    time: Duration,
    /// Set by the next attempt, because a caller may pause for longer than `time`.
    since: Option<Instant>,
}

static PREFERRED: Mutex<BTreeMap<String, Weak<SocketAddr>>> = Mutex::new(BTreeMap::new());
static DEMOTIONS: Mutex<BTreeMap<String, Demotion>> = Mutex::new(BTreeMap::new());
static NEXT_WARNINGS: Mutex<BTreeMap<(String, SocketAddr), Instant>> = Mutex::new(BTreeMap::new());

/// Locks a map, and empties it if it is full.
fn with_room<K, V>(map: &Mutex<BTreeMap<K, V>>) -> MutexGuard<'_, BTreeMap<K, V>> {
    let mut map = map.lock().unwrap_or_else(PoisonError::into_inner);
    if map.len() >= MAX_REMEMBERED {
        map.clear();
    }
    map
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
    if let Some(preferred) = with_room(&PREFERRED).get(name).and_then(Weak::upgrade) {
        addresses.sort_by_key(|it| *it != *preferred);
    } else if let Some(demotion) = with_room(&DEMOTIONS).get_mut(name)
        && demotion.since.get_or_insert_with(Instant::now).elapsed() < demotion.time
        && let Some(at) = addresses.iter().position(|it| *it == demotion.address)
    {
        // Rotating gives each address its turn, even if several of them say nothing.
        addresses.rotate_left(at + 1);
    }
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

/// The address that has accepted the connection, within [`report_timeout`].
pub(crate) fn winner() -> Option<SocketAddr> {
    let tried = TRIED.try_with(|it| it.borrow().clone()).ok()?;
    tried.keys().next().copied().filter(|_| tried.len() == 1)
}

/// Puts this address of `name` first, until the result is dropped.
pub(crate) fn prefer(name: &str, address: SocketAddr) -> Arc<SocketAddr> {
    let address = Arc::new(address);
    with_room(&PREFERRED).insert(name.to_owned(), Arc::downgrade(&address));
    address
}

/// Runs `connecting`. If that returns `None` after `limit`, reports the addresses that were silent.
pub(super) async fn report_timeout<T>(
    name: &str,
    limit: Duration,
    connecting: impl Future<Output = Option<T>>,
) -> Option<T> {
    let reporting = async {
        let output = connecting.await;
        if output.is_none() && name.parse::<SocketAddr>().is_err() {
            if let Some(address) = winner() {
                let demotion = Demotion {
                    address,
                    // Between two connections, a caller may wait a whole timeout for another peer.
                    time: DEMOTION_TIME.max(limit.saturating_mul(2)),
                    since: None,
                };
                with_room(&DEMOTIONS).insert(name.to_owned(), demotion);
            }
            report(name, &TRIED.with(RefCell::take));
        }
        output
    };
    TRIED.scope(RefCell::default(), reporting).await
}

/// Logs a warning about the silent addresses, unless all of them were in a recent one.
fn report(name: &str, tried: &Tried) {
    let (now, mut is_news) = (Instant::now(), false);
    for (address, _) in tried.iter().filter(|(_, error)| error.is_none()) {
        let mut warnings = with_room(&NEXT_WARNINGS);
        let next = warnings.entry((name.to_owned(), *address)).or_insert(now);
        if *next <= now {
            (*next, is_news) = (now + WARN_AGAIN, true);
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
