//! Slows down the hashes that a member computes in the background.
//!
//! All members hash at the same time, and also whenever one of them starts. At full speed, that
//! would take a processor and the disk away from clients everywhere at once.

use std::io;
use std::sync::Weak;
use std::time::{Duration, Instant};

use bytes::Bytes;
use raft_kv_store::api::Revision;

use crate::formats::{FAULTY_PREFIX, ROUND_RECORD};
use crate::member::{Member, Shared};

/// A pause is this many times as long as the work before it.
pub(super) const SLOWDOWN: u32 = 9;

/// A member that stops has to wait for the end of a pause.
const MAX_PAUSE: Duration = Duration::from_millis(250);

/// Paces the hashes of one round.
pub(super) struct Pacer {
    member: Weak<Shared>,
    round: Option<Bytes>,
    compacted: Option<Revision>,
    resumed: Instant,
    /// The time spent working before `resumed`.
    worked: Duration,
}

impl Pacer {
    pub(super) fn new(member: &Member, round: Option<Bytes>) -> Self {
        Pacer {
            member: member.downgrade(),
            round,
            compacted: compacted(member),
            resumed: Instant::now(),
            worked: Duration::ZERO,
        }
    }

    /// The time so far, without the pauses.
    pub(super) fn worked(&self) -> Duration {
        self.worked + self.resumed.elapsed()
    }

    /// Blocks for a while. Fails with `Interrupted` if another round has begun.
    pub(super) fn pause(&mut self) -> io::Result<()> {
        let work = self.resumed.elapsed();
        std::thread::sleep(self.pause_after(work)?);
        (self.worked, self.resumed) = (self.worked + work, Instant::now());
        Ok(())
    }

    fn pause_after(&self, work: Duration) -> io::Result<Duration> {
        let member = Member::from(self.member.upgrade().ok_or(io::ErrorKind::NotConnected)?);
        let (records, watchdog) = (member.records(), member.watchdog());
        if records.get(ROUND_RECORD) != self.round.as_ref() {
            return Err(io::ErrorKind::Interrupted.into());
        }
        // A defragmentation waits for all slots, a cleanup for the history, and a member that is
        // out of service for the result.
        let is_awaited = watchdog.scans.available_permits() == 0
            || compacted(&member) != self.compacted
            || watchdog.fault().is_some()
            || records.keys().any(|name| name.starts_with(FAULTY_PREFIX));
        Ok(if is_awaited {
            Duration::ZERO
        } else {
            MAX_PAUSE.min(work * SLOWDOWN)
        })
    }
}

fn compacted(member: &Member) -> Option<Revision> {
    member.reader().view().ok()?.compacted()
}

#[cfg(test)]
mod tests {
    use raft_kv_store::api::Command;

    use super::*;
    use crate::limits::MAX_SCANS;

    #[tokio::test]
    async fn a_hash_pauses_unless_it_is_awaited_and_ends_with_its_round() {
        let (member, _directory) = crate::testing::member().await;
        let (pacer, work) = (Pacer::new(&member, None), Duration::from_millis(1));
        let slots = member.watchdog().scans.acquire_many(MAX_SCANS).await;
        assert_eq!(pacer.pause_after(work).unwrap(), Duration::ZERO);
        drop(slots);
        assert_eq!(pacer.pause_after(work).unwrap(), 9 * work);
        member.write(Command::Compact(1)).await.unwrap();
        assert_eq!(pacer.pause_after(work).unwrap(), Duration::ZERO);
        let next_round = member.update(ROUND_RECORD, |_| Ok(Some("next".into())));
        next_round.await.unwrap();
        let ended = pacer.pause_after(work).unwrap_err();
        assert_eq!(ended.kind(), io::ErrorKind::Interrupted);
        member.node().stop().await;
    }
}
