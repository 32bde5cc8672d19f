//! Lets large writes wait for their turn. The node refuses commands beyond 64 MiB in all.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bincode::enc::write::SizeWriter;
use raft_kv_store::api::Command;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::timeout;
use tonic::Status;

use crate::errors;
use crate::limits::{QUEUED_WRITES, RUNNING_WRITES, SMALL_WRITE};

/// Each semaphore has one permit for each byte.
pub(super) struct WriteQueue {
    /// For the large writes that wait or run.
    queued: Semaphore,
    running: Semaphore,
    refused: AtomicU64,
}

impl Default for WriteQueue {
    fn default() -> Self {
        WriteQueue {
            queued: Semaphore::new(QUEUED_WRITES as usize),
            running: Semaphore::new(RUNNING_WRITES as usize),
            refused: AtomicU64::new(0),
        }
    }
}

impl WriteQueue {
    /// Waits until `command` may be proposed. Keep the result until the command has its outcome.
    pub(super) async fn enter(
        &self,
        command: &Command,
        patience: Duration,
    ) -> Result<Option<[SemaphorePermit<'_>; 2]>, Status> {
        let mut size = SizeWriter::default();
        // The node reports a command that cannot be encoded.
        let _ = bincode::serde::encode_into_writer(command, &mut size, bincode::config::legacy());
        let bytes = u32::try_from(size.bytes_written).unwrap_or(u32::MAX);
        if bytes <= SMALL_WRITE {
            return Ok(None);
        }
        let bytes = bytes.min(RUNNING_WRITES);
        if let Ok(queued) = self.queued.try_acquire_many(bytes)
            && let Ok(Ok(running)) = timeout(patience, self.running.acquire_many(bytes)).await
        {
            return Ok(Some([queued, running]));
        }
        self.refused.fetch_add(1, Ordering::Relaxed);
        Err(errors::too_many_requests())
    }

    /// The number of writes that have never reached the node.
    pub(super) fn refused(&self) -> u64 {
        self.refused.load(Ordering::Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use raft_kv_store::api::Put;
    use tokio::task::JoinSet;
    use tokio::time::{Instant, sleep};

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// When each of these puts, which take a second, has failed.
    async fn failures(count: u32, bytes: usize, patience: Duration) -> Vec<u64> {
        let (queue, began) = (Arc::new(WriteQueue::default()), Instant::now());
        let value = vec![0; bytes].into();
        let put = Command::Put(Put {
            value,
            ..Put::default()
        });
        let mut writes = JoinSet::new();
        for (queue, put) in vec![(Arc::clone(&queue), put); count as usize] {
            writes.spawn(async move {
                let Ok(_place) = queue.enter(&put, patience).await else {
                    return Some(began.elapsed().as_secs());
                };
                sleep(SECOND).await;
                None
            });
        }
        let failures: Vec<_> = writes.join_all().await.into_iter().flatten().collect();
        assert_eq!(queue.refused(), failures.len() as u64);
        failures
    }

    #[tokio::test(start_paused = true)]
    async fn large_writes_wait_within_limits_of_time_and_memory() {
        let large = (8 << 20) - 100;
        let (running, queued) = (RUNNING_WRITES >> 23, QUEUED_WRITES >> 23);
        assert_eq!(failures(queued + 1, large, 60 * SECOND).await, [0]);
        assert_eq!(failures(2 * running + 1, large, 3 * SECOND / 2).await, [1]);
        assert!(failures(20_000, 4000, Duration::ZERO).await.is_empty());
    }
}
