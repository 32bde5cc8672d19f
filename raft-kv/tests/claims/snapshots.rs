//! Snapshots for followers, and the log, on disks that run out of space.

use std::fs;
use std::process::Command;
use std::time::Duration;

use harness::SmallDisk;
use raft_kv_server::proto::etcdserverpb::kv_client::KvClient;
use raft_kv_server::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use raft_kv_server::proto::etcdserverpb::{
    CompactionRequest, DefragmentRequest, DeleteRangeRequest, RangeRequest,
};
use tokio::time::timeout;

use crate::support::{Member, PROGRAM, Sandbox, output, start_all, until};

const MIB: u64 = 1 << 20;

/// The number of values that [`fill`] writes. Each has 0.5 MB.
const KEYS: i64 = 24;

async fn fill(member: &Member) {
    for key in 0..KEYS {
        member.put(&format!("k{key}"), &"x".repeat(500_000)).await;
    }
}

/// The number of keys that begin with `k`, according to this member alone.
async fn count(member: &Member) -> Option<i64> {
    let request = RangeRequest {
        key: "k".into(),
        range_end: "l".into(),
        count_only: true,
        serializable: true,
        ..RangeRequest::default()
    };
    // A member that is still joining accepts connections, but does not answer.
    let mut client = KvClient::new(member.channel());
    let answer = timeout(Duration::from_secs(2), client.range(request)).await;
    Some(answer.ok()?.ok()?.into_inner().count)
}

async fn compact(member: &Member, revision: i64) {
    let request = CompactionRequest {
        revision,
        physical: true,
    };
    let compacted = KvClient::new(member.channel()).compact(request).await;
    compacted.unwrap();
}

/// The names of a member's files that end with `suffix`.
fn files(sandbox: &Sandbox, name: &str, suffix: &str) -> Vec<String> {
    let files = fs::read_dir(sandbox.path(&format!("{name}.etcd/member"))).unwrap();
    let names = files.map(|file| file.unwrap().file_name().into_string().unwrap());
    names.filter(|name| name.ends_with(suffix)).collect()
}

/// Starts a member with 12 MB of keys whose log no longer starts at the beginning.
async fn leader_with_compacted_log(sandbox: &Sandbox) -> Member {
    let mut member = sandbox.plain("a", "--snapshot-count 5");
    member.start().await;
    fill(&member).await;
    // The log is compacted in segments of 16 MiB. Deleting a long key that does not exist fills
    // them without making the store grow.
    let request = DeleteRangeRequest {
        key: "z".repeat(1_400_000).into(),
        ..DeleteRangeRequest::default()
    };
    let mut client = KvClient::new(member.channel());
    while !files(sandbox, "a", "000000000001.log").is_empty() {
        client.delete_range(request.clone()).await.unwrap();
    }
    member
}

fn joining(sandbox: &Sandbox, leader: &Member) -> Member {
    sandbox.plain("b", &format!("--join http://{}", leader.client))
}

#[tokio::test]
async fn a_leader_without_room_for_a_copy_still_brings_a_follower_up_to_date() {
    let sandbox = Sandbox::new();
    let Some(disk) = SmallDisk::new(&sandbox.path("a.etcd"), 600) else {
        return;
    };
    let mut a = leader_with_compacted_log(&sandbox).await;
    let mut b = joining(&sandbox, &a);
    b.start().await;
    b.tolerates(0.0).await;
    assert_eq!(count(&b).await, Some(KEYS));
    until("the removal of both snapshot files", async || {
        let is_gone = |name| files(&sandbox, name, ".snapshot").is_empty();
        (is_gone("a") && is_gone("b")).then_some(())
    })
    .await;

    disk.leave_free(8 * MIB);
    let mut c = sandbox.plain("c", &format!("--join http://{}", a.client));
    c.spawn();
    until("the keys on the new member", async || {
        assert_eq!(a.exit_status(), None);
        assert_eq!(files(&sandbox, "a", "snapshot.tmp"), [""; 0]);
        count(&c).await.filter(|count| *count == KEYS)
    })
    .await;
}

#[tokio::test]
async fn a_follower_without_room_says_so_on_both_ends_and_catches_up_later() {
    let sandbox = Sandbox::new();
    let Some(disk) = SmallDisk::new(&sandbox.path("disk"), 600) else {
        return;
    };
    let a = leader_with_compacted_log(&sandbox).await;
    // The first segment of the log takes 16 MiB.
    disk.leave_free(26 * MIB);
    let mut b = joining(&sandbox, &a);
    b.options += " --data-dir disk/b.etcd";
    b.spawn();
    let warning = b.logged("cannot receive a snapshot").await;
    for part in ["No space left", "disk/b.etcd", "Free some space"] {
        assert!(warning.contains(part), "{warning}");
    }
    let warning = a.logged("cannot send a snapshot").await;
    assert!(warning.contains("No space left"), "{warning}");
    until("the removal of the partial file", async || {
        files(&sandbox, "disk/b", ".tmp").is_empty().then_some(())
    })
    .await;

    disk.release();
    until("the keys on the follower", async || {
        assert_eq!(b.exit_status(), None);
        count(&b).await.filter(|count| *count == KEYS)
    })
    .await;
}

#[tokio::test]
async fn a_follower_that_gets_the_space_it_asks_for_catches_up() {
    let sandbox = Sandbox::new();
    let Some(disk) = SmallDisk::new(&sandbox.path("disk"), 600) else {
        return;
    };
    let a = leader_with_compacted_log(&sandbox).await;
    // Long keys take several times their size, because the index repeats them.
    for key in 0..300 {
        a.put(&format!("{}{key:03}", "0".repeat(66_000)), "").await;
    }
    disk.leave_free(26 * MIB);
    let mut b = joining(&sandbox, &a);
    b.options += " --data-dir disk/b.etcd";
    b.spawn();
    let warning = b.logged("cannot receive a snapshot").await;
    let mut words = warning.split(' ').skip_while(|word| *word != "needs");
    let asked: u64 = words.nth(1).unwrap().parse().unwrap();
    // The follower must not see more space than that, even for a moment.
    b.signal("STOP");
    disk.release();
    disk.leave_free(asked * MIB);
    b.signal("CONT");
    until("the keys on the follower", async || {
        assert_eq!(b.exit_status(), None);
        count(&b).await.filter(|count| *count == KEYS)
    })
    .await;
}

#[tokio::test]
async fn a_member_on_a_full_disk_can_be_started_read_and_shrunk() {
    let sandbox = Sandbox::new();
    let Some(disk) = SmallDisk::new(&sandbox.path("a.etcd"), 400) else {
        return;
    };
    let mut a = sandbox.plain("a", "--snapshot-count 5");
    a.start().await;
    fill(&a).await;
    // The second time, the reserve is gone as well.
    for _ in 0..2 {
        a.kill();
        disk.leave_free(0);
        a.spawn();
        until("the keys", async || {
            assert_eq!(a.exit_status(), None);
            count(&a).await.filter(|count| *count == KEYS)
        })
        .await;
    }
    let request = DeleteRangeRequest {
        key: "k".into(),
        range_end: "l".into(),
        ..DeleteRangeRequest::default()
    };
    let deleted = KvClient::new(a.channel()).delete_range(request).await;
    compact(&a, deleted.unwrap().into_inner().header.unwrap().revision).await;
    let mut maintenance = MaintenanceClient::new(a.channel());
    maintenance.defragment(DefragmentRequest {}).await.unwrap();
    assert!(disk.free() > 10 * MIB, "{}", disk.free());
    a.stop().await;
    a.spawn();
    until("an empty store", async || {
        count(&a).await.filter(|it| *it == 0)
    })
    .await;
}

#[tokio::test]
async fn a_start_removes_the_temporary_files_of_a_crash() {
    let sandbox = Sandbox::new();
    let mut members = sandbox.listed("");
    start_all(&mut members).await;
    members[1].kill();
    for name in ["snapshot", "receiving", "segment"] {
        fs::write(sandbox.path(&format!("b.etcd/member/{name}.tmp")), "left").unwrap();
    }
    members[1].start().await;
    assert_eq!(files(&sandbox, "b", ".tmp"), [""; 0]);
}

#[tokio::test]
async fn salvage_works_on_a_read_only_mount() {
    let sandbox = Sandbox::new();
    // A read-only mount needs the same privileges as a small disk.
    if SmallDisk::new(&sandbox.path("probe"), 1).is_none() {
        return;
    }
    let mut a = sandbox.plain("a", "--snapshot-count 7");
    a.start().await;
    for key in 0..10 {
        a.put(&format!("k{key}"), "").await;
    }
    a.kill();
    let script = "mount --bind a.etcd a.etcd && mount -o remount,bind,ro a.etcd \
        && ! touch a.etcd/vote && exec \"$0\" salvage backup --data-dir a.etcd";
    let mut command = Command::new("unshare");
    command.args(["-Urm", "sh", "-c", script, PROGRAM]);
    let report = output(command.current_dir(sandbox.path(""))).unwrap();
    assert!(report.starts_with("Saved 10 keys"), "{report}");
}
