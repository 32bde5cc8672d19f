//! Raises the `NOSPACE` alarm when the store exceeds its quota, or before the disks are full.
//!
//! As in etcd, the alarm for the quota stays until an operator disarms it. The alarm for a disk
//! lasts only as long as the voters that have room are no majority: one full disk must not make a
//! healthy majority read-only.
//!
//! The rule: each decision is one entry, which changes an alarm together with its cause, and has no
//! effect unless the records are still those that the decision was based on.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use raft_kv_store::{Reader, View};
use tokio::time::sleep;
use tonic::Status;

use super::{alarm, in_one_term, records};
use crate::errors;
use crate::formats::{ALARMS_RECORD, DISK_PREFIX, QUOTA_RECORD};
use crate::limits::DEFAULT_QUOTA_BYTES;
use crate::member::{Member, Shared, blocking};
use crate::proto::etcdserverpb::{AlarmMember, AlarmType};
use crate::state::{Command, Output, RecordUpdate, RecordUpdateResult, Records};

const MIB: u64 = 1 << 20;

/// A disk is nearly full if less than a quarter of it is free, but always below the first of these
/// numbers of bytes, and never above the second. That leaves room for the writes in progress, a
/// save, and the deletions that free space.
const NEARLY_FULL: (u64, u64) = (32 * MIB, 96 * MIB);

/// With fewer free bytes than this, even a few puts are too many.
const FULL: u64 = 8 * MIB;

/// The interval between measurements while clients write.
const BUSY: Duration = Duration::from_millis(20);

/// The interval between measurements while nothing changes.
const IDLE: Duration = Duration::from_millis(250);

/// The values of a member's [`DISK_PREFIX`] record. With the second, the disk is the only cause of
/// the member's alarm.
const SHORT: &[u8] = b"short";
pub(crate) const ALARMED: &[u8] = b"alarmed";

/// The least that a change takes in etcd's file besides its key and its value, in bytes: bbolt's
/// element, the revision of a deletion, and the tag and the length of the key.
const CHANGE_OVERHEAD: u64 = 16 + 18 + 2;

/// Returns `dbSize` and the count that the quota limits, in bytes.
///
/// That covers only what etcd's file would have to contain too, so a
/// store that fits a quota there fits it here. Our file also has the index, which etcd keeps in
/// memory.
pub(crate) fn sizes(view: &View) -> io::Result<(u64, u64)> {
    let (size, data) = view.size()?;
    let used = data + view.stored_changes() * CHANGE_OVERHEAD;
    Ok((size.max(used), used))
}

/// A measurement, in bytes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Usage {
    /// What the store takes on the disk.
    pub(super) size: u64,
    /// What counts towards the quota: see [`sizes`].
    pub(super) used: u64,
    pub(super) free: u64,
    pub(super) capacity: u64,
}

impl Usage {
    fn measure(reader: &Reader, directory: &Path) -> io::Result<Self> {
        let (size, used) = sizes(&reader.view()?)?;
        // Some file systems report no size. The quota still applies there.
        let disk = fs4::statvfs(directory).ok();
        let disk = disk.filter(|disk| disk.total_space() > 0);
        let (free, capacity) = disk.map_or((u64::MAX, u64::MAX), |disk| {
            (disk.available_space(), disk.total_space())
        });
        Ok(Usage {
            size,
            used,
            // A file system may refuse writes although it reports free space.
            free: if reader.is_full() { 0 } else { free },
            capacity,
        })
    }

    fn threshold(self) -> u64 {
        (self.capacity / 4).clamp(NEARLY_FULL.0, NEARLY_FULL.1)
    }
}

/// Decides whether the disk is too full for more writes.
#[derive(Debug, Default)]
pub(super) struct Disk {
    /// The least that the store has used since the disk became nearly full.
    baseline: Option<u64>,
}

impl Disk {
    /// Returns whether the disk is short of space now.
    fn update(&mut self, usage: Usage, was_short: bool) -> bool {
        let threshold = usage.threshold();
        // The margin keeps the alarm from ending and beginning with every file that is deleted.
        if usage.free >= threshold + threshold / 4 {
            self.baseline = None;
            return false;
        }
        if usage.free >= threshold {
            return was_short;
        }
        let baseline = self.baseline.map_or(usage.used, |it| it.min(usage.used));
        self.baseline = Some(baseline);
        // Another program may have taken the space for a while. A store that hardly grows can keep
        // working meanwhile.
        was_short || usage.free < FULL || usage.used - baseline > usage.free / 32
    }
}

/// The quota of this member in bytes, if it has one.
pub(crate) fn quota(member: &Member) -> Option<u64> {
    let config = (*member.watchdog().config.borrow())?;
    match u64::try_from(config.quota_bytes).ok()? {
        0 => Some(recorded_default(&member.records()).unwrap_or(DEFAULT_QUOTA_BYTES)),
        bytes => Some(bytes),
    }
}

fn recorded_default(records: &Records) -> Option<u64> {
    str::from_utf8(records.get(QUOTA_RECORD)?)
        .ok()?
        .parse()
        .ok()
}

/// Returns the default quota to record for a store of `size` bytes, if the record must change.
///
/// Cluster version 1 had no quota, and an upgrade must not make a large store read-only. So a store
/// that is already near the default, or above it, gets twice its size. Any other store records
/// etcd's default when it is half full, so that it never passes for an upgraded one.
fn new_default(recorded: Option<u64>, size: u64, cluster_version: u32) -> Option<u64> {
    let is_near = size > recorded.unwrap_or(DEFAULT_QUOTA_BYTES) / 4 * 3;
    if is_near && (recorded.is_none() || cluster_version == 1) {
        Some(size.saturating_mul(2))
    } else {
        (recorded.is_none() && size > DEFAULT_QUOTA_BYTES / 2).then_some(DEFAULT_QUOTA_BYTES)
    }
}

/// Lets the member accept puts at once if its store has shrunk below the quota.
pub(crate) fn recheck_quota(member: &Member) {
    let measured = member.reader().view().and_then(|view| sizes(&view));
    if measured.is_ok_and(|(_, used)| quota(member).is_none_or(|quota| used <= quota)) {
        let is_over = &member.watchdog().is_over_quota;
        is_over.store(false, Ordering::Relaxed);
    }
}

/// Shrinks the store's file in `directory`. Blocks until that is done.
pub(crate) fn defragment(member: &Member, directory: &Path) -> io::Result<()> {
    let is_running = &member.watchdog().is_defragmenting;
    is_running.store(true, Ordering::Relaxed);
    let mut result = member.reader().defragment();
    let lacks_space = |error: &io::Error| error.kind() == io::ErrorKind::StorageFull;
    let files = member.node().directory();
    if result.as_ref().is_err_and(lacks_space)
        && files.is_some_and(|it| it.locate().is_ok())
        && raft_node::disk::release_reserve(directory)
    {
        result = member.reader().defragment();
    }
    is_running.store(false, Ordering::Relaxed);
    member.watchdog().pages.send_replace(None);
    recheck_quota(member);
    result
}

/// Watches the space of a member until it stops. `first_version` is the cluster version with which
/// it started: the last member to be upgraded sees the version rise before it has measured anything.
pub(crate) async fn run(member: Weak<Shared>, directory: PathBuf, first_version: u32) {
    let mut disk = Disk::default();
    let mut first_version = Some(first_version);
    while let Some(member) = member.upgrade().map(Member::from) {
        let mut progress = member.reader().progress();
        let mut records = member.watch_records();
        records.mark_unchanged();
        if progress.has_changed().is_err() {
            return;
        }
        let version = first_version.unwrap_or_else(|| member.cluster_version());
        if let Err(status) = check(&member, &directory, &mut disk, version).await {
            tracing::debug!("cannot act on the free space: {}", status.message());
            sleep(IDLE).await;
        } else {
            first_version = None;
        }
        drop(member);
        sleep(BUSY).await;
        tokio::select! {
            () = sleep(IDLE) => {}
            _ = progress.changed() => {}
            _ = records.changed() => {}
        }
    }
}

async fn check(
    member: &Member,
    directory: &Path,
    disk: &mut Disk,
    version: u32,
) -> Result<(), Status> {
    let mut situation = Situation::read(member, directory, version).await?;
    let mut result = Ok(());
    // There is rarely anything to do, and finding that out needs no quorum.
    if situation.decide(disk).is_some() {
        let act = async {
            situation = Situation::read(member, directory, version).await?;
            let Some(Decision { update, event }) = situation.decide(disk) else {
                return Ok(());
            };
            match member.propose(Command::Extra(update)).await? {
                Output::Extra(RecordUpdateResult::Yes) => event.log(member, situation.usage),
                // The next check sees the new records.
                Output::Extra(RecordUpdateResult::Unexpected) => {}
                _ => return Err(errors::record_too_large(ALARMS_RECORD)),
            }
            Ok(())
        };
        result = in_one_term(member, act).await;
    }
    // A store that is about to get a higher default quota must not refuse puts meanwhile.
    let is_over = situation.is_over_quota() && situation.new_default().is_none();
    member
        .watchdog()
        .is_over_quota
        .store(is_over, Ordering::Relaxed);
    result
}

/// Everything that a member's decision depends on.
pub(super) struct Situation {
    pub(super) id: u64,
    pub(super) is_leader: bool,
    pub(super) voters: Vec<u64>,
    pub(super) reachable: Vec<u64>,
    pub(super) records: Arc<Records>,
    pub(super) usage: Usage,
    pub(super) quota: Option<u64>,
    pub(super) version: u32,
}

/// An entry to propose, and what to log if it takes effect.
pub(super) struct Decision {
    pub(super) update: RecordUpdate,
    event: Event,
}

/// What the records say about the space of one member.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Condition {
    is_short: bool,
    alarm: Alarm,
}

/// The state of one member's `NOSPACE` alarm.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Alarm {
    Off,
    /// Ends by itself.
    ForDisk,
    /// Was raised for the disk, and an operator has disarmed it.
    Disarmed,
    /// Was raised for the quota, or by an operator.
    UntilDisarmed,
}

impl Situation {
    async fn read(member: &Member, directory: &Path, version: u32) -> Result<Self, Status> {
        // Read the alarms first. If an operator frees space and disarms the alarm meanwhile, an
        // outdated measurement must not raise it again.
        let records = member.records();
        let (reader, directory) = (member.reader().clone(), directory.to_owned());
        let usage = blocking(move || Usage::measure(&reader, &directory)).await?;
        let status = member.node().status().await.ok_or_else(errors::stopped)?;
        Ok(Situation {
            id: member.id(),
            is_leader: member.is_leader(),
            voters: status.voters.into_iter().collect(),
            reachable: status.reachable.into_iter().collect(),
            records,
            usage: usage.map_err(|error| Status::internal(error.to_string()))?,
            quota: quota(member),
            version,
        })
    }

    /// Returns the member's next step, if there is anything to do.
    pub(super) fn decide(&self, disk: &mut Disk) -> Option<Decision> {
        self.record_default()
            .or_else(|| self.judge_own_space(disk))
            .or_else(|| self.clear_for_absent())
    }

    fn is_over_quota(&self) -> bool {
        self.quota.is_some_and(|quota| self.usage.used > quota)
    }

    fn new_default(&self) -> Option<u64> {
        new_default(
            recorded_default(&self.records),
            self.usage.size,
            self.version,
        )
    }

    fn record_default(&self) -> Option<Decision> {
        let bytes = self.new_default()?;
        let update = RecordUpdate {
            expected: vec![self.current(QUOTA_RECORD.to_owned())],
            changes: vec![(QUOTA_RECORD.to_owned(), Some(bytes.to_string().into()))],
        };
        let event = Event::DefaultQuota(bytes);
        Some(Decision { update, event })
    }

    fn judge_own_space(&self, disk: &mut Disk) -> Option<Decision> {
        let old = self.condition(self.id);
        if old.alarm == Alarm::Disarmed {
            // Judge the disk afresh.
            *disk = Disk::default();
        }
        let is_short = disk.update(self.usage, old.is_short);
        let alarm = if self.is_over_quota() || old.alarm == Alarm::UntilDisarmed {
            Alarm::UntilDisarmed
        } else if is_short && !self.has_majority_without(self.id) {
            Alarm::ForDisk
        } else {
            Alarm::Off
        };
        let new = Condition { is_short, alarm };
        (new != old).then(|| Decision {
            update: self.change(self.id, new),
            event: Event::OwnSpace { old, new },
        })
    }

    /// Ends an alarm that a stopped or removed member has raised for its disk, once the cluster can
    /// go on without that member.
    fn clear_for_absent(&self) -> Option<Decision> {
        let alarms = alarm::alarms(&self.records);
        let id = alarms.iter().map(|alarm| alarm.member_id).find(|id| {
            self.is_leader
                && !self.reachable.contains(id)
                && self.condition(*id).alarm == Alarm::ForDisk
                && self.has_majority_without(*id)
        })?;
        let (is_short, alarm) = (true, Alarm::Off);
        Some(Decision {
            update: self.change(id, Condition { is_short, alarm }),
            event: Event::ClearedFor(id),
        })
    }

    /// Whether the cluster can go on without `short` and the others whose disks are nearly full.
    fn has_majority_without(&self, short: u64) -> bool {
        let has_room = |id: &&u64| {
            **id != short
                && self.reachable.contains(id)
                && !self.records.contains_key(&disk_record(**id))
        };
        self.voters.iter().filter(has_room).count() > self.voters.len() / 2
    }

    fn condition(&self, id: u64) -> Condition {
        let record = self.records.get(&disk_record(id)).map(|it| &it[..]);
        let is_raised = alarm::alarms(&self.records).contains(&no_space(id));
        let alarm = match (is_raised, record) {
            (true, Some(ALARMED)) => Alarm::ForDisk,
            (false, Some(ALARMED)) => Alarm::Disarmed,
            (true, _) => Alarm::UntilDisarmed,
            (false, _) => Alarm::Off,
        };
        let is_short = record.is_some() && alarm != Alarm::Disarmed;
        Condition { is_short, alarm }
    }

    /// The entry that gives the member `id` a new condition.
    fn change(&self, id: u64, new: Condition) -> RecordUpdate {
        let mut alarms = alarm::alarms(&self.records);
        alarms.retain(|alarm| *alarm != no_space(id));
        alarms.extend((new.alarm != Alarm::Off).then(|| no_space(id)));
        let record = match new.alarm {
            Alarm::ForDisk => Some(ALARMED),
            _ => new.is_short.then_some(SHORT),
        };
        let disks = self.voters.iter().copied().chain([id]).map(disk_record);
        let read = disks.chain([ALARMS_RECORD, QUOTA_RECORD].map(str::to_owned));
        RecordUpdate {
            expected: read.map(|name| self.current(name)).collect(),
            changes: vec![
                (ALARMS_RECORD.to_owned(), alarm::encode(alarms)),
                (disk_record(id), record.map(Bytes::from_static)),
            ],
        }
    }

    fn current(&self, name: String) -> (String, Option<Bytes>) {
        let value = self.records.get(&name).cloned();
        (name, value)
    }
}

fn disk_record(id: u64) -> String {
    records::name(DISK_PREFIX, id)
}

fn no_space(member_id: u64) -> AlarmMember {
    let alarm = AlarmType::Nospace.into();
    AlarmMember { member_id, alarm }
}

#[derive(Clone, Copy)]
enum Event {
    DefaultQuota(u64),
    OwnSpace { old: Condition, new: Condition },
    ClearedFor(u64),
}

impl Event {
    fn log(
        self,
        member: &Member,
        Usage {
            size, used, free, ..
        }: Usage,
    ) {
        let quota = quota(member);
        match self {
            Event::DefaultQuota(new) if new > DEFAULT_QUOTA_BYTES && quota == Some(new) => {
                tracing::warn!(
                    size,
                    "the store is too large for the default quota of 2 GiB, so this cluster's \
                     default is now {new} bytes. Choose a quota with --quota-backend-bytes"
                );
            }
            Event::DefaultQuota(_) => {}
            Event::ClearedFor(id) => {
                tracing::info!("ended the NOSPACE alarm of member {id:x}: a majority has room");
            }
            Event::OwnSpace { old, new } => {
                match (old.is_short, new.is_short) {
                    (false, true) => tracing::warn!(
                        free,
                        "the disk is nearly full, and this member stops when it is full. Free or \
                         add space"
                    ),
                    (true, false) => tracing::info!(free, "the disk has room again"),
                    _ => {}
                }
                match (new.alarm != old.alarm).then_some(new.alarm) {
                    Some(Alarm::UntilDisarmed) => tracing::warn!(
                        used,
                        quota,
                        "raised the NOSPACE alarm: the store exceeds its quota. Delete keys, \
                         compact and defragment, or raise --quota-backend-bytes. Then run \
                         `etcdctl alarm disarm`"
                    ),
                    Some(Alarm::ForDisk) => tracing::warn!(
                        free,
                        "raised the NOSPACE alarm: the disk is nearly full. Free or add space, or \
                         delete keys, compact and defragment. The alarm ends when the disk has \
                         room again"
                    ),
                    _ => {}
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use raft_kv_store::api::{self, Put};
    use raft_node::Machine;

    use super::*;
    use crate::state::State;

    #[test]
    fn the_quota_counts_a_little_less_than_a_densely_packed_file_of_etcd() -> io::Result<()> {
        for (count, key, value) in [(4000, 90, 0), (500, 90, 1000), (500, 1000, 0)] {
            let mut state = State::new();
            state.set_cluster_version(4);
            for number in 0..count {
                let put = Put {
                    key: format!("{:0key$}", number / 3).into(),
                    value: vec![0; value].into(),
                    ..Put::default()
                };
                state.apply(api::Command::Put(put).into());
            }
            state.save(b"")?;
            let mut file = tempfile::tempfile()?;
            crate::backup::save_state(&state, &mut file)?;
            let (_, used) = sizes(&state.reader().view()?)?;
            let percent = 100 * used / file.metadata()?.len();
            assert!(
                (70..100).contains(&percent),
                "{key} and {value} bytes: {percent}%"
            );
        }
        Ok(())
    }

    #[test]
    fn only_a_store_that_was_large_before_the_upgrade_gets_a_higher_default() {
        const GIB: u64 = 1 << 30;
        assert_eq!(new_default(None, GIB, 2), None);
        assert_eq!(new_default(None, GIB + MIB, 2), Some(2 * GIB));
        assert_eq!(new_default(Some(2 * GIB), 3 * GIB, 2), None);

        assert_eq!(new_default(None, 3 * GIB, 2), Some(6 * GIB));
        assert_eq!(new_default(Some(6 * GIB), 7 * GIB, 2), None);
        // During the upgrade, old members still accept any write.
        assert_eq!(new_default(Some(6 * GIB), 4 * GIB, 1), None);
        assert_eq!(new_default(Some(6 * GIB), 5 * GIB, 1), Some(10 * GIB));
    }

    #[test]
    fn a_nearly_full_disk_is_short_once_the_store_grows() {
        let (mut disk, mut was_short) = (Disk::default(), false);
        for (used, free, is_short) in [
            (100, 500, false),
            (200, 64, false),
            (201, 63, false),
            (203, 61, true),
            (10, 100, true),
            (10, 120, false),
            (10, 7, true),
        ] {
            let usage = Usage {
                size: 0,
                used: used * MIB,
                free: free * MIB,
                capacity: 1000 * MIB,
            };
            was_short = disk.update(usage, was_short);
            assert_eq!(was_short, is_short, "{used} used, {free} free");
        }
    }
}
