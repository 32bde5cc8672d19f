//! Reads the history for the streams that catch up.
//!
//! Each stream reads at its client's pace. They share only the cache of a [`HistorySearch`], so
//! together they pass over the history about once, and none waits for another's client.

use std::io;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use raft_kv_store::api::{Error, Keys, Revision};
use raft_kv_store::{HistorySearch, Matches};
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;

use super::Reader;
use super::stream::History;
use crate::limits::SMALL_ANSWER;

/// The size limit for one read, in bytes. Any number of streams may catch up, and each keeps what it
/// has read until its client takes it, so their answers must be small ones.
const STREAM_READ: usize = SMALL_ANSWER / 2;

/// The maximum number of streams that read the history at the same time. Without this limit, these
/// reads would hold up new writes when many clients reconnect after a failure.
pub(super) const READERS: usize = 4;

/// The size limit for the cache, in bytes.
const CACHE_BYTES: usize = 64 << 20;

/// The minimum lifetime of the cache. Clients that lost their connections at the same moment come
/// back at different times, because they back off.
const CACHE_LIFETIME: Duration = Duration::from_secs(60);

/// Reads the history for all streams of a hub.
pub(super) struct HistoryReader {
    reader: Reader,
    readers: Semaphore,
    /// Owned by a timer and by the reads in progress, so that an unused cache is freed.
    search: Mutex<Weak<HistorySearch>>,
}

impl HistoryReader {
    pub(super) fn new(reader: Reader) -> Self {
        HistoryReader {
            reader,
            readers: Semaphore::new(READERS),
            search: Mutex::default(),
        }
    }

    /// Reads the next changes to `keys`. Uses a blocking thread, because the read may wait for the
    /// disk.
    pub(super) async fn read(
        self: Arc<Self>,
        keys: Vec<Keys>,
        from: Revision,
    ) -> io::Result<History> {
        let (search, reader) = (self.get_or_start_search(), self.reader.clone());
        let _permit = self.readers.acquire().await.map_err(io::Error::other)?;
        let read = move || match search.bare_events(&keys, from, STREAM_READ)? {
            Ok(Matches { changes, until, .. }) => Ok(History::Changes { changes, until }),
            Err(Error::Compacted) => {
                let first = reader.view()?.compacted().unwrap_or(from);
                Ok(History::Compacted(first))
            }
            Err(error) => Err(io::Error::other(error)),
        };
        spawn_blocking(read).await.map_err(io::Error::other)?
    }

    fn get_or_start_search(&self) -> Arc<HistorySearch> {
        let mut current = self.search.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(search) = current.upgrade() {
            return search;
        }
        let search = Arc::new(HistorySearch::new(self.reader.clone(), CACHE_BYTES));
        *current = Arc::downgrade(&search);
        let (kept, reader) = (Arc::clone(&search), self.reader.clone());
        tokio::spawn(async move {
            let _ = tokio::time::timeout(CACHE_LIFETIME, reader.closed()).await;
            drop(kept);
        });
        search
    }
}

#[cfg(test)]
mod tests;
