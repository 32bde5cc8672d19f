//! A soak test that injects a fault every minute. Fails if a member's resource usage keeps growing.
//!
//! The measured member is never restarted, because that would hide a leak. Its pauses are short for
//! the same reason: a long one closes its connections, and frees whatever they have accumulated.

use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use raft_kv_server::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use raft_kv_server::proto::etcdserverpb::{HashKvRequest, SnapshotRequest};
use tokio::time::{Instant, sleep, sleep_until};

use crate::support::{Member, Sandbox, http};
use crate::{COMMAND, MIB, load};

/// The measured metrics, with their units.
const METRICS: [(&str, f64); 3] = [
    ("process_resident_memory_bytes", MIB),
    ("process_open_fds", 1.0),
    ("raft_kv_data_bytes", MIB),
];

/// The maximum ratio of the peak in the last third of the run to the peak before it.
const GROWTH: f64 = 1.15;

pub(crate) async fn run(minutes: u32) {
    let sandbox = Sandbox::new();
    sandbox.run("certs --dir foreign").unwrap();
    let mut members = sandbox
        .discovering_cluster("--auto-compaction-retention 1m")
        .await;
    let (mut clients, counts) = load::start(&members);
    println!("# title: Resources of one member under load and faults");
    println!("# command: {COMMAND} soak {minutes}");
    println!("minutes,memory in MiB,open files and connections,data directory in MiB");
    let (start, mut rows) = (Instant::now(), Vec::new());
    for minute in 1..=minutes {
        inject(minute, &sandbox, &mut members).await;
        sleep_until(start + Duration::from_secs(60) * minute).await;
        assert!(
            clients.try_join_next().is_none(),
            "a client has found an error"
        );
        let mut row = Vec::new();
        for (name, unit) in METRICS {
            row.push(members[0].metric(name).await.expect(name) / unit);
        }
        println!("{minute},{:.0},{},{:.0}", row[0], row[1], row[2]);
        rows.push(row);
    }
    clients.shutdown().await;
    assert_same_data(&members).await;
    println!(
        "# note: Three members with TLS and gossip on one machine, values of 1 KiB, one minute of history. \
         {} operations succeeded, and {} failed or timed out.",
        counts.succeeded.load(Relaxed),
        counts.failed.load(Relaxed)
    );
    let (early, late) = rows.split_at(rows.len() * 2 / 3);
    for (column, (name, _)) in METRICS.iter().enumerate() {
        let peak = |rows: &[Vec<f64>]| rows.iter().map(|row| row[column]).fold(0.0, f64::max);
        assert!(
            peak(late) <= GROWTH * peak(early),
            "{name} is still growing"
        );
    }
}

async fn inject(minute: u32, sandbox: &Sandbox, members: &mut [Member; 3]) {
    let [measured, b, c] = members;
    let other = if minute.is_multiple_of(2) { b } else { c };
    match minute % 5 {
        0 => {
            other.kill();
            sleep(Duration::from_secs(40)).await;
            other.start().await;
        }
        1 => pause(measured, 2).await,
        2 => pause(other, 8).await,
        3 => {
            sandbox.run("certs").unwrap();
            other.stop().await;
            other.start().await;
        }
        _ => {
            let foreign = sandbox.connections("foreign/client");
            for address in [&measured.client, &measured.peer].repeat(100) {
                assert!(http(&foreign, address, "GET /", "").await.is_err());
            }
            // A client starts a backup, and hangs up.
            drop(
                MaintenanceClient::new(measured.channel())
                    .snapshot(SnapshotRequest {})
                    .await,
            );
        }
    }
}

async fn pause(member: &Member, seconds: u64) {
    member.signal("STOP");
    sleep(Duration::from_secs(seconds)).await;
    member.signal("CONT");
}

async fn assert_same_data(members: &[Member]) {
    let revision = members[0].put("end", "").await;
    let mut hashes = Vec::new();
    for member in members {
        // Once a member has served a later write, it has also applied `revision`.
        member.put("end", "").await;
        let answer = MaintenanceClient::new(member.channel())
            .hash_kv(HashKvRequest { revision })
            .await;
        hashes.push(answer.unwrap().get_ref().hash);
    }
    assert_eq!(hashes, [hashes[0]; 3]);
}
