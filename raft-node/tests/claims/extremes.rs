//! The smallest and the largest value of every setting.

use std::process::Command;
use std::time::Duration;

use harness::TIMEOUT;
use raft_node::testing::{SimulatedDirectory, SteppedCluster};
use raft_node::transport::MemoryTransport;
use raft_node::wal::WalSettings;
use raft_node::{Builder, Error, Promotion, Reason};
use tokio::time::timeout;

use crate::nodes::{List, Site, until};

type Settings = Builder<List, MemoryTransport>;
type Setting = fn(Settings, u64) -> Settings;

/// Each is tried with 0 and with `u64::MAX`.
const SETTINGS: [(&str, Setting); 11] = [
    ("tick", |it, n| it.tick(duration(n))),
    ("patience", |it, n| it.patience(duration(n))),
    ("join_timeout", |it, n| it.join_timeout(duration(n))),
    ("id", Builder::id),
    ("replace", Builder::replace),
    ("snapshots", |it, n| it.snapshots(n, n, n)),
    ("kept_entries", |it, n| {
        it.snapshots(1, 1, 1).kept_entries(n)
    }),
    ("saves", |it, n| it.saves(n, n)),
    ("max_cluster_version", |it, n| {
        it.max_cluster_version(n.try_into().unwrap_or(u32::MAX))
    }),
    ("segment_bytes", |it, segment_bytes| {
        it.log(WalSettings {
            segment_bytes,
            ..WalSettings::default()
        })
    }),
    ("cache_bytes", |it, cache_bytes| {
        it.log(WalSettings {
            cache_bytes,
            ..WalSettings::default()
        })
    }),
];

fn duration(extreme: u64) -> Duration {
    if extreme == 0 {
        Duration::ZERO
    } else {
        Duration::MAX
    }
}

/// Founds a cluster, restarts its node and joins another cluster. Returns whether a write and a
/// read have worked each time.
async fn works_with(setting: impl Fn(Settings) -> Settings) -> bool {
    let site = Site::new();
    let log = WalSettings {
        segment_bytes: 1 << 20,
        ..WalSettings::default()
    };
    let usual = |name| site.at(name).patience(TIMEOUT).log(log);
    let other = usual("other").start().await.unwrap();
    let mut works = true;
    for node in [usual("a"), usual("a"), usual("b").join(other.address())] {
        let Ok(node) = setting(node).start().await else {
            works = false;
            continue;
        };
        works &= node.joined().await.is_ok();
        works &= node.propose(1).await.is_ok();
        works &= node.read(|list| list.0.len()).await.is_ok();
        node.stop().await;
    }
    works
}

/// Runs in a process of its own, because only standard error shows a panic in a background task.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "started by the next test"]
async fn try_all_settings() {
    let mut tries = tokio::task::JoinSet::new();
    for (name, setting) in SETTINGS {
        for value in [0, u64::MAX] {
            // Some values make a cluster useless. They may fail or take forever, but not panic.
            let may_fail = matches!(
                (name, value),
                ("tick", _) | ("patience" | "join_timeout" | "id", 0) | ("segment_bytes", u64::MAX)
            );
            let limit = if may_fail { TIMEOUT / 4 } else { TIMEOUT };
            tries.spawn(async move {
                let works = timeout(limit, works_with(|it| setting(it, value))).await;
                assert!(may_fail || works == Ok(true), "{name} fails with {value}");
            });
        }
    }
    tries.join_all().await;
}

#[test]
fn no_setting_panics_at_its_extremes() {
    let mut command = Command::new(std::env::current_exe().unwrap());
    let options = ["--ignored", "--nocapture", "--exact"];
    command.args(options).arg("extremes::try_all_settings");
    let (code, output, errors) = harness::run(command, "");
    assert!(!errors.contains("panicked"), "{errors}");
    assert_eq!(code, Some(0), "{output}{errors}");
    assert!(output.contains("1 passed"), "{output}");
}

#[tokio::test]
async fn a_cluster_that_has_used_the_highest_id_refuses_new_members() {
    let site = Site::new();
    let node = site.at("a").id(u64::MAX).patience(TIMEOUT).start().await;
    let node = node.unwrap();
    node.propose(1).await.unwrap();
    let reserved = node.reserve("b:1", Promotion::Automatic).await;
    assert!(
        matches!(reserved, Err(Error::NotDone(Reason::Impossible(_)))),
        "{reserved:?}"
    );
    let why = site.at("b").join("a:1").start().await.err().unwrap();
    assert!(why.to_string().contains("no id is left"), "{why}");
}

#[tokio::test]
async fn limits_of_zero_take_no_snapshot_without_a_new_entry() {
    let site = Site::new();
    let node = site.at("a").snapshots(0, 0, 0).patience(TIMEOUT);
    let node = node.start().await.unwrap();
    node.propose(1).await.unwrap();
    until(&node, |_| node.counters().snapshots_taken > 0).await;
    // Each of these takes longer than a snapshot.
    for _ in 0..30 {
        node.backup(site.directory("backup")).await.unwrap();
    }
    let entries = node.status().await.unwrap().last;
    assert!(node.counters().snapshots_taken <= entries);
}

#[test]
fn the_tools_for_tests_take_extreme_values() {
    assert!(SteppedCluster::<List>::new(0).is_err());
    let mut cluster = SteppedCluster::<List>::new(1).unwrap();
    cluster.advance_clocks(Duration::MAX);
    let request = cluster.propose(1, &7).unwrap();
    cluster.run(5).unwrap();
    assert_eq!(cluster.answer(request), Some(&Ok(1)));

    let directory = SimulatedDirectory::new();
    let sync = || raft_node::disk::Directory::sync_names(&directory);
    sync().unwrap();
    directory.fail_after(u64::MAX);
    sync().unwrap();
}
