//! Finds out how much of the store's file is in use, so that tools can tell when to defragment.
//!
//! The database can only tell by reading every page. So that is done rarely and on request, and the
//! result is scaled with the quota's count, which is always known.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::time::timeout;

use super::space;
use crate::member::{Member, blocking};

/// The pause after a measurement is this many times as long as the measurement.
const PAUSE: u32 = 200;

/// How long a caller waits for a measurement. It goes on, and a later caller gets its result.
const TIMEOUT: Duration = Duration::from_millis(250);

/// The bytes in the pages in use, and the [`space::sizes`] at that time.
#[derive(Clone, Copy, Debug)]
pub(super) struct Measurement {
    pages: u64,
    sizes: (u64, u64),
    next: Instant,
}

/// Returns `dbSize`, `dbSizeInUse` and the quota's count, in bytes. None exceeds the one before it.
pub(crate) async fn sizes(member: &Member) -> io::Result<[u64; 3]> {
    let sizes @ (size, used) = space::sizes(&member.reader().view()?)?;
    let watchdog = member.watchdog();
    let is_near = |then: u64, now: u64| then.abs_diff(now) <= then / 8;
    let is_recent = |last: Measurement| {
        Instant::now() < last.next || is_near(last.sizes.0, size) && is_near(last.sizes.1, used)
    };
    if !watchdog.pages.borrow().is_some_and(is_recent)
        && let Ok(turn) = Arc::clone(&watchdog.measuring).try_acquire_owned()
    {
        let (reader, result) = (member.reader().clone(), watchdog.pages.clone());
        let measuring = blocking(move || {
            let (_turn, began) = (turn, Instant::now());
            if let Ok(pages) = reader.pages_in_use() {
                let next = began + PAUSE * began.elapsed();
                result.send_replace(Some(Measurement { pages, sizes, next }));
            }
        });
        let _ = timeout(TIMEOUT, measuring).await;
    }
    let scale = |it: Measurement| {
        let pages = u128::from(it.pages) * u128::from(used.max(1)) / u128::from(it.sizes.1.max(1));
        pages.try_into().ok()
    };
    let pages = watchdog.pages.borrow().and_then(scale).unwrap_or(size);
    Ok([size, pages.clamp(used, size), used])
}
