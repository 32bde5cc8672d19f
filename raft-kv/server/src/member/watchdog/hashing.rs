//! Hashes the data of all members at the same entry of the log.
//!
//! A member begins a *round* by changing a record. When a member applies that entry, it notes its
//! revision. It then hashes its data at this revision in the background, and publishes the result
//! in another record. The leader begins rounds periodically, and every member begins one when it
//! starts. [`quarantine`](super::quarantine) compares the results.
//!
//! A hash reads the whole history, so it also finds damage in old data before a backup or a follower
//! needs it. For that reason, a member that is alone hashes its history too.

use std::collections::BTreeMap;
use std::io;
use std::io::ErrorKind::{Interrupted, NotConnected};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use raft_kv_store::api::Revision;
use raft_kv_store::{HistoryHash, Reader};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use tokio::time::{Instant, sleep, timeout};
use tonic::Status;

use super::pacing::{Pacer, SLOWDOWN};
use super::records;
use super::space::ALARMED;
use crate::errors;
use crate::formats::{HASH_PREFIX, ROUND_RECORD};
use crate::member::{Member, Shared, blocking, membership, random_id};
use crate::state::Records;
use crate::state::checkpoint::Captured;

/// How often a member checks whether a round is due.
const TICK: Duration = Duration::from_millis(500);

/// The shortest default interval between rounds.
const BUSY_INTERVAL: Duration = Duration::from_secs(60);

/// The default interval while no key changes.
const IDLE_INTERVAL: Duration = Duration::from_secs(3600);

/// By default, the pause between rounds is at least this many times as long as a hash takes.
const PAUSE_FACTOR: u32 = 100;

/// How much longer the leader waits if a member has not answered the previous round.
const GRACE: Duration = Duration::from_secs(60);

/// The minimum interval between the rounds that a member begins for its own sake.
const RETRY: Duration = Duration::from_secs(10);

/// The minimum interval between the leader's warnings about one member.
const QUIET: Duration = Duration::from_secs(3600);

/// The summary of a member's data. Members of different versions compare these, so the way to
/// compute one must not change within a cluster version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Digest {
    pub(super) revision: Revision,
    /// The hash that `etcdctl endpoint hashkv` prints for this revision.
    pub(super) keys: u32,
    /// The hash of the leases and the records, which include users and roles.
    pub(super) other: [u8; 8],
}

/// The value of a [`HASH_PREFIX`] record, in JSON.
#[derive(Serialize, Deserialize)]
struct Report {
    round: Bytes,
    digest: Digest,
    /// Older programs neither write nor read this field.
    history: Option<HistoryHash>,
}

/// The answer of the member `id` to the current round.
fn report_of(records: &Records, id: u64) -> Option<Report> {
    let report = records.get(&records::name(HASH_PREFIX, id))?;
    let report: Report = serde_json::from_slice(report).ok()?;
    (Some(&report.round) == records.get(ROUND_RECORD)).then_some(report)
}

pub(super) fn digest_of(records: &Records, id: u64) -> Option<Digest> {
    Some(report_of(records, id)?.digest)
}

pub(super) fn history_of(records: &Records, id: u64) -> Option<HistoryHash> {
    report_of(records, id)?.history
}

impl Captured {
    /// Reads all data. Returns `None` if the revision has been compacted meanwhile.
    fn digest(
        &self,
        reader: &Reader,
        pacer: &mut Pacer,
    ) -> io::Result<Option<(Digest, HistoryHash)>> {
        let Some(history) = reader.history(self.revision)? else {
            return Ok(None);
        };
        let keys = history.hash_keys(&mut || pacer.pause())?;
        let mut hash = Sha256::new();
        for (name, value) in &self.records {
            for part in [name.as_bytes(), value] {
                hash.update((part.len() as u64).to_le_bytes());
                hash.update(part);
            }
        }
        for id in &self.leases {
            hash.update(id.to_le_bytes());
        }
        let mut other = [0; 8];
        other.copy_from_slice(&hash.finalize()[..8]);
        let digest = Digest {
            revision: self.revision,
            keys,
            other,
        };
        Ok(Some((digest, history.hash(&mut || pacer.pause())?)))
    }
}

/// What a member remembers about the rounds.
struct Rounds {
    /// The last round that this member has dealt with.
    handled: Option<Bytes>,
    /// When that was, and the revision at that time.
    ended: Instant,
    revision: Revision,
    /// How long the last hash took, without its pauses.
    took: Duration,
    /// When this member begins a round because its data has not been compared yet.
    own_round: Option<Instant>,
    /// When this member last warned about each of the others.
    warned: BTreeMap<u64, Instant>,
}

/// Takes part in rounds until the member stops.
pub(super) async fn run(member: Weak<Shared>) {
    let mut rounds = Rounds {
        handled: None,
        ended: Instant::now(),
        revision: 0,
        took: Duration::ZERO,
        own_round: Some(Instant::now()),
        warned: BTreeMap::new(),
    };
    while let Some(member) = member.upgrade().map(Member::from) {
        let Some(status) = member.node().status().await else {
            return;
        };
        let mut records = member.watch_records();
        records.mark_unchanged();
        if status.members.len() == 1 {
            rounds.scrub(&member).await;
        } else if status.members.len() > 1
            && status.leader.is_some()
            && let Err(status) = rounds.step(&member, &status).await
        {
            tracing::debug!("cannot compare hashes: {}", status.message());
            sleep(TICK).await;
        }
        drop(member);
        let _ = timeout(TICK, records.changed()).await;
    }
}

impl Rounds {
    async fn step(&mut self, member: &Member, status: &raft_node::Status) -> Result<(), Status> {
        let is_wanted = self.own_round.is_some_and(|time| time <= Instant::now());
        let is_due = member.is_leader() && self.is_due(member, status);
        self.warn(member, status, is_due).await;
        if is_wanted || is_due {
            begin(member).await?;
            self.own_round = None;
        }
        if member.records().get(ROUND_RECORD) != self.handled.as_ref() {
            self.answer(member).await?;
        }
        Ok(())
    }

    /// As the leader, names each connected member whose hash differs, or is missing when the round
    /// `is_over`. One whose log has diverged skips the others' reports, so it cannot judge itself.
    async fn warn(&mut self, member: &Member, status: &raft_node::Status, is_over: bool) {
        self.warned.retain(|_, when| when.elapsed() < QUIET);
        let records = member.records();
        let Some(Some(own)) = member.is_leader().then(|| digest_of(&records, status.id)) else {
            return;
        };
        for &id in &status.reachable {
            let fault = match digest_of(&records, id) {
                _ if self.warned.contains_key(&id) => continue,
                Some(digest) if digest != own => "a hash that differs from the leader's",
                None if is_over => "no hash in time: it is slow, or its log is not the leader's",
                _ => continue,
            };
            let name = membership::find(member, id).await.unwrap_or_default().name;
            tracing::warn!(
                "member {name:?} (id {id:x}) has reported {fault}. The wrong data may be the \
                 leader's, so first compare all members. Begin with `etcdctl endpoint hashkv`"
            );
            self.warned.insert(id, Instant::now());
        }
    }

    /// Reads the history of a member that is alone, if a round would be due.
    async fn scrub(&mut self, member: &Member) {
        if self.ended.elapsed() < self.interval(member) {
            return;
        }
        let revision = *member.reader().progress().borrow();
        let read = move |reader: &Reader, pacer: &mut Pacer| {
            let history = reader.history(revision)?;
            history.map(|it| it.hash(&mut || pacer.pause())).transpose()
        };
        let round = member.records().get(ROUND_RECORD).cloned();
        // The store logs and remembers any damage.
        let _ = self.scan(member, round, read).await;
        self.revision = revision;
    }

    /// Runs `read` on another thread for as long as `round` lasts, and notes how long it works.
    async fn scan<T: Send + 'static>(
        &mut self,
        member: &Member,
        round: Option<Bytes>,
        read: impl FnOnce(&Reader, &mut Pacer) -> T + Send + 'static,
    ) -> Result<T, Status> {
        let slot = Arc::clone(&member.watchdog().scans).acquire_owned().await;
        let (reader, mut pacer) = (member.reader().clone(), Pacer::new(member, round));
        let scanned = blocking(move || {
            let _slot = slot;
            (read(&reader, &mut pacer), pacer.worked())
        });
        let scanned = scanned.await;
        self.ended = Instant::now();
        let (result, took) = scanned?;
        self.took = took;
        Ok(result)
    }

    fn interval(&self, member: &Member) -> Duration {
        let config = *member.watchdog().config.borrow();
        let given = config.and_then(|config| config.check_interval);
        let is_idle = *member.reader().progress().borrow() == self.revision;
        let default = if is_idle {
            IDLE_INTERVAL
        } else {
            BUSY_INTERVAL
        };
        given.unwrap_or(default.max(self.took * PAUSE_FACTOR))
    }

    fn is_due(&self, member: &Member, status: &raft_node::Status) -> bool {
        let Some(late) = self.ended.elapsed().checked_sub(self.interval(member)) else {
            return false;
        };
        // A new round would discard the work of the members that are still hashing.
        let (records, mut members) = (member.records(), status.reachable.iter());
        late >= GRACE + self.took * SLOWDOWN || members.all(|id| digest_of(&records, *id).is_some())
    }

    async fn answer(&mut self, member: &Member) -> Result<(), Status> {
        let seen = member.node().read_stale(|state| {
            let round = state.records().borrow().get(ROUND_RECORD).cloned();
            (round, state.checkpoint().latest.clone())
        });
        let (round, captured) = seen.await.map_err(errors::from_node)?;
        let digest = |reader: &Reader, pacer: &mut Pacer| {
            captured.map_or(Ok(None), |it| it.digest(reader, pacer))
        };
        match (
            self.scan(member, round.clone(), digest).await?,
            round.clone(),
        ) {
            (Ok(Some((digest, history))), Some(round)) => {
                self.revision = digest.revision;
                let report = Report {
                    round,
                    digest,
                    history: Some(history),
                };
                let report = serde_json::to_vec(&report).ok();
                let name = records::name(HASH_PREFIX, member.id());
                records::set(member, [(name, report.map(Bytes::from))]).await?;
                member.watchdog().hashes.fetch_add(1, Ordering::Relaxed);
                self.own_round = None;
            }
            (Err(error), _) if !matches!(error.kind(), NotConnected | Interrupted) => {
                tracing::error!("cannot hash the store: {error}");
            }
            // The round is over or was part of a snapshot, or its revision is compacted.
            _ => self.own_round = Some(Instant::now() + RETRY.max(self.took * PAUSE_FACTOR)),
        }
        self.handled = round;
        Ok(())
    }
}

/// Begins a round, and deletes the records about former members.
async fn begin(member: &Member) -> Result<(), Status> {
    // Read the records first: every member in them has joined by the time of the status.
    let records = member.records();
    let status = member.node().status().await.ok_or_else(errors::stopped)?;
    let has_left = |id: u64| !status.members.contains_key(&id);
    // A record that explains an alarm stays until the leader has ended the alarm.
    let former = records.iter().filter(|(name, value)| {
        records::member_of(name).is_some_and(has_left) && value[..] != *ALARMED
    });
    let mut changes: Vec<_> = former.map(|(name, _)| (name.clone(), None)).collect();
    let round = Bytes::copy_from_slice(&random_id().to_le_bytes());
    changes.push((ROUND_RECORD.to_owned(), Some(round)));
    records::set(member, changes).await
}
