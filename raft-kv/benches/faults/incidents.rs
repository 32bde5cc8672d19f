//! Records the five key metrics during four consecutive incidents. Also prints the trace of a slow
//! request to standard error.

use std::process::{Child, Command};
use std::time::Duration;

use raft_kv_server::proto::etcdserverpb::CompactionRequest;
use raft_kv_server::proto::etcdserverpb::kv_client::KvClient;
use tokio::time::interval;

use crate::support::{Member, Sandbox, output, sample};
use crate::{COMMAND, MIB, load};

pub(crate) async fn run() {
    let sandbox = Sandbox::new();
    let mut members = sandbox.cluster("").await;
    let _load = load::start(&members);
    println!("# title: The five numbers during four incidents");
    println!(
        "# note: Three members with TLS on one machine, and 48 clients. The curves are from the metrics of member 2."
    );
    println!("# command: {COMMAND} incidents");
    println!("# periods: 20-40 A, 60-70 B, 90-110 C, 130-180 D");
    println!(
        "seconds,failure tolerance,leader changes,mean sync time in ms,mean request time in ms,data in use in MiB"
    );
    let (mut before, mut tracers) = (String::new(), Vec::new());
    let mut samples = interval(Duration::from_secs(2));
    for second in (0..=180).step_by(2) {
        samples.tick().await;
        let (_, now) = members[1].probe("/metrics").await.unwrap();
        if second > 0 {
            print_row(second, &before, &now);
        }
        if second <= 130 {
            compact(&members[1], &now);
        }
        before = now;
        match second {
            20 => members[2].kill(),
            40 => members[2].spawn(),
            60 => {
                assert_eq!(members[0].metric("etcd_server_is_leader").await, Some(1.0));
                members[0].signal("STOP");
            }
            70 => members[0].signal("CONT"),
            90 => tracers.extend(members.iter().map(slow_down_disk)),
            110 => {
                let log = members[1].log();
                let trace = log.lines().rfind(|line| line.contains("synced"));
                eprintln!("{}", trace.expect("strace has slowed down the disk"));
                for mut tracer in tracers.drain(..) {
                    output(Command::new("kill").arg(tracer.id().to_string())).unwrap();
                    tracer.wait().unwrap();
                }
            }
            _ => {}
        }
    }
}

fn print_row(second: u32, before: &str, now: &str) {
    let value = |name: &str| sample(now, name).expect(name);
    let increase = |name: &str| value(name) - sample(before, name).expect(name);
    let mean = |name| {
        1000.0 * increase(&format!("{name}_sum")) / increase(&format!("{name}_count")).max(1.0)
    };
    println!(
        "{second},{},{},{:.1},{:.1},{:.1}",
        value("raft_kv_failure_tolerance"),
        value("etcd_server_leader_changes_seen_total"),
        mean("etcd_disk_wal_fsync_duration_seconds"),
        mean("raft_kv_request_duration_seconds"),
        value("etcd_mvcc_db_total_size_in_use_in_bytes") / MIB,
    );
}

/// Compacts the history in the background, so that an outage does not delay the next sample.
fn compact(member: &Member, metrics: &str) {
    #[allow(
        clippy::cast_possible_truncation,
        reason = "a revision is a whole number"
    )]
    let revision = sample(metrics, "etcd_debugging_mvcc_current_revision").unwrap() as i64;
    let mut kv = KvClient::new(member.channel());
    tokio::spawn(async move {
        kv.compact(CompactionRequest {
            revision,
            physical: false,
        })
        .await
    });
}

/// Delays each sync of the member's log by 150 ms, until the returned process exits.
fn slow_down_disk(member: &Member) -> Child {
    let mut threads = std::fs::read_dir(format!("/proc/{}/task", member.pid()))
        .unwrap()
        .flatten();
    let disk = threads.find(|thread| {
        std::fs::read(thread.path().join("comm")).is_ok_and(|name| name == b"raft-disk\n")
    });
    let mut strace = Command::new("strace");
    strace.args([
        "-q",
        "-o",
        "/dev/null",
        "-e",
        "inject=fdatasync:delay_enter=150ms",
        "-p",
    ]);
    strace
        .arg(disk.unwrap().file_name())
        .spawn()
        .expect("strace is installed")
}
