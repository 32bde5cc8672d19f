//! Reads the metrics that describe the current state of a member.

use std::fs;
use std::path::Path;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use raft_node::Status;

use crate::member::watchdog::{alarm, pages, space};
use crate::member::{Member, blocking};
use crate::metrics::{Scrape, catalog};
use crate::proto::VERSION;
use crate::proto::etcdserverpb::AlarmType;

/// How long a voter may take to store a committed entry before the voter counts as failed.
const MAX_LAG: Duration = Duration::from_secs(1);

/// How long a scrape waits for the number of keys.
const COUNT_TIMEOUT: Duration = Duration::from_secs(2);

/// Adds the state of `member` to `scrape`. Omits what cannot be read.
pub(super) async fn sample(scrape: &mut Scrape, member: &Member, directory: Option<&Path>) {
    scrape.add(catalog::API_VERSION, &[VERSION], 1);
    let minor = VERSION.rsplit_once('.').map_or(VERSION, |(minor, _)| minor);
    scrape.add(catalog::API_CLUSTER_VERSION, &[minor], 1);
    scrape.add(catalog::SERVER_ID, &[&format!("{:x}", member.id())], 1);
    scrape.set(catalog::AUTH_REVISION, member.access().revision);
    scrape.add(catalog::BUILD_INFO, &[env!("CARGO_PKG_VERSION")], 1);
    scrape.set(catalog::CLUSTER_VERSION, member.cluster_version());
    scrape.set(catalog::HAS_LEADER, member.leader().borrow().is_some());
    scrape.set(catalog::IS_LEADER, member.is_leader());
    let forked = member.node().fork().map_or(0, |fork| fork.peers.len());
    scrape.set(catalog::FORKED_PEERS, forked as u64);
    scrape.add_times(catalog::SYNC_DURATION, &[], member.node().sync_times());
    for (id, traffic) in member.node().traffic() {
        let id = format!("{id:x}");
        let peer = [id.as_str()];
        scrape.add(catalog::PEER_RECEIVED, &peer, traffic.received_bytes());
        scrape.add(catalog::PEER_SENT, &peer, traffic.sent_bytes());
        scrape.add(catalog::PEER_FAILURES, &peer, traffic.send_failures());
        scrape.add_times(catalog::PEER_ROUND_TRIP, &peer, traffic.round_trips());
    }
    let mut counters = member.node().counters();
    counters.proposals_failed += member.refused_writes();
    scrape.add_counters(&counters);
    member.activity().add_to(scrape);
    scrape.add_memory();
    scrape.add_process();
    let (streams, watches) = member.hub().counts();
    scrape.set(catalog::WATCH_STREAMS, streams as u64);
    scrape.set(catalog::WATCHES, watches as u64);
    for (work, count) in member.node().failures().counts() {
        scrape.add(catalog::BACKGROUND_FAILURES, &[work], count);
    }
    if let Some(mut status) = member.node().status().await {
        scrape.set(catalog::IS_LEARNER, !status.voters.contains(&status.id));
        scrape.set(catalog::COMMITTED, status.commit);
        scrape.set(catalog::APPLIED, status.applied);
        for id in lagging(member, &status).await {
            status.reachable.remove(&id);
        }
        scrape.set(
            catalog::FAILURE_TOLERANCE,
            failure_tolerance(&status) as i64,
        );
    }
    if let Ok([total, used, counted]) = pages::sizes(member).await
        && let Ok(view) = member.reader().view()
    {
        scrape.set(catalog::DATABASE_SIZE, total);
        scrape.set(catalog::DATABASE_USED, used);
        scrape.set(catalog::QUOTA_USED, counted);
        scrape.set(catalog::REVISION, view.revision());
        scrape.set(catalog::COMPACT_REVISION, view.compacted().unwrap_or(-1));
    }
    let (activity, store) = (member.activity().clone(), member.reader().clone());
    // A slow count must not cost all other metrics. It goes on, and a later scrape gets its result.
    let counting = blocking(move || activity.count_keys(&store));
    if let Ok(Ok(Some(keys))) = tokio::time::timeout(COUNT_TIMEOUT, counting).await {
        scrape.set(catalog::KEYS, keys);
    }
    sample_watchdog(scrape, member);
    if let Some(directory) = directory.map(Path::to_owned) {
        for (metric, value) in blocking(move || resources(&directory))
            .await
            .unwrap_or_default()
        {
            scrape.set(metric, value);
        }
    }
}

fn sample_watchdog(scrape: &mut Scrape, member: &Member) {
    let watchdog = member.watchdog();
    scrape.set(catalog::QUOTA, space::quota(member).map_or(-1, i128::from));
    scrape.set(
        catalog::DEFRAGMENTING,
        watchdog.is_defragmenting.load(Relaxed),
    );
    scrape.set(catalog::HASH_CHECKS, watchdog.hashes.load(Relaxed));
    scrape.set(
        catalog::BACKUP_FAILURES,
        watchdog.failed_backups.load(Relaxed),
    );
    scrape.set(catalog::LOCAL_BACKUPS, watchdog.local_backups.load(Relaxed));
    let active = alarm::reported(member);
    let own = [AlarmType::Nospace, AlarmType::Corrupt].map(|kind| alarm::of(member, kind));
    let inactive = own.iter().filter(|alarm| !active.contains(alarm));
    for alarm in active.iter().chain(inactive) {
        let labels = [
            alarm.alarm().as_str_name(),
            &format!("{:x}", alarm.member_id),
        ];
        scrape.add(catalog::ALARMS, &labels, active.contains(alarm));
    }
}

/// The voters that are connected but do not keep up, for example because their disks hang. Only the
/// leader has this information. On other members, the list is empty.
async fn lagging(member: &Member, status: &Status) -> Vec<u64> {
    let start = Instant::now();
    let mut voters = status.voters.clone();
    voters.retain(|id| status.reachable.contains(id));
    while let Some(now) = member.node().replication().await {
        voters.retain(|id| now.stored.get(id) < Some(&status.commit));
        if voters.is_empty() || start.elapsed() > MAX_LAG {
            return voters;
        }
        tokio::time::sleep(MAX_LAG / 50).await;
    }
    Vec::new()
}

fn failure_tolerance(status: &Status) -> isize {
    let voters = status.voters.iter();
    let reachable = voters.filter(|id| status.reachable.contains(id)).count();
    let majority = status.voters.len() / 2 + 1;
    reachable.cast_signed() - majority.cast_signed()
}

/// Measures disk space and open files.
fn resources(directory: &Path) -> Vec<(catalog::Metric, u64)> {
    let mut values = Vec::new();
    if let Ok(files) = fs::read_dir(directory) {
        let (mut all, mut log) = (0, 0);
        let store = fs::read_dir(directory.join("snap")).into_iter().flatten();
        for path in files.chain(store).flatten().map(|file| file.path()) {
            let size = fs::metadata(&path).map_or(0, |file| allocated(&file));
            all += size;
            if path.extension().is_some_and(|extension| extension == "log") {
                log += size;
            }
        }
        values.extend([(catalog::DATA_BYTES, all), (catalog::LOG_BYTES, log)]);
    }
    if let Ok(free) = fs4::available_space(directory) {
        values.push((catalog::DISK_FREE, free));
    }
    if let Ok(open) = fs::read_dir("/proc/self/fd") {
        values.push((catalog::OPEN_FILES, open.count() as u64));
    }
    values
}

/// The bytes that a file takes on the disk. The store's file may have holes.
fn allocated(file: &fs::Metadata) -> u64 {
    #[cfg(unix)]
    return std::os::unix::fs::MetadataExt::blocks(file) * 512;
    #[cfg(not(unix))]
    file.len()
}
