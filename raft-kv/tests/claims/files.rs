//! The files that the program writes are private and durable.

use std::fs;
use std::process::Command;

use raft_kv_server::proto::etcdserverpb::DefragmentRequest;
use raft_kv_server::proto::etcdserverpb::maintenance_client::MaintenanceClient;

use crate::backups::snapshot;
use crate::directory::shell;
use crate::support::{Sandbox, output};

/// Fails if another account has a permission for a file with data.
#[track_caller]
fn assert_private(sandbox: &Sandbox, directory: &str) {
    let mut find = Command::new("find");
    find.args([directory, "-type", "f", "-size", "+0"]);
    find.args(["(", "-perm", "-040", "-o", "-perm", "-004", ")"]);
    let open = output(find.current_dir(sandbox.path(""))).unwrap();
    // These have only zeros, or the addresses of members.
    let harmless = ["reserve", "address-source.txt", "force-new-cluster.txt"];
    let is_harmless = |name: &str| harmless.iter().any(|it| name.ends_with(it));
    assert!(open.lines().all(is_harmless), "{open}");
}

#[tokio::test]
async fn only_the_owner_can_read_the_data() {
    let sandbox = Sandbox::new();
    let mut a = sandbox.plain("a", "--initial-cluster-token secret");
    a.start().await;
    a.put("key", "value").await;
    let mut maintenance = MaintenanceClient::new(a.channel());
    maintenance.defragment(DefragmentRequest {}).await.unwrap();
    fs::write(sandbox.path("backup"), snapshot(&a).await).unwrap();
    a.stop().await;
    assert_private(&sandbox, "a.etcd");

    // Earlier releases left the store like this.
    shell(&sandbox, "chmod 644 a.etcd/member/snap/db*");
    a.start().await;
    a.stop().await;
    assert_private(&sandbox, "a.etcd");

    a.add_options("--force-new-cluster");
    a.start().await;
    a.stop().await;
    assert_private(&sandbox, "a.etcd");

    sandbox.run("restore backup --data-dir b.etcd").unwrap();
    assert_private(&sandbox, "b.etcd");

    // The log of a restored cluster lacks the first entries, so a new member needs a snapshot.
    let mut b = sandbox.plain("b", "");
    b.start().await;
    let mut c = sandbox.plain("c", &format!("--join {}", b.client));
    c.start().await;
    assert_eq!(c.all_at(0).await.unwrap().count, 1);
    c.stop().await;
    assert_private(&sandbox, "c.etcd");
}

#[cfg(target_os = "linux")]
#[test]
fn each_new_certificate_and_directory_is_synced_into_its_parent() {
    let Some(strace) = harness::needs::program("strace") else {
        return;
    };
    let sandbox = Sandbox::new();
    let work = sandbox.path("work");
    fs::create_dir(&work).unwrap();
    let mut command = Command::new(strace);
    command.args([
        "-fyzqq",
        "-o",
        "../calls",
        "-e",
        "trace=/^(rename|mkdir|fsync)",
    ]);
    command.args([crate::support::PROGRAM, "certs"]);
    output(command.current_dir(&work)).unwrap();

    let (work, mut changes) = (work.canonicalize().unwrap(), 0);
    let mut unsynced = Vec::new();
    for call in fs::read_to_string(sandbox.path("calls")).unwrap().lines() {
        if let Some(created) = call.rsplit('"').nth(1) {
            let directory = work.join(created).parent().unwrap().canonicalize();
            unsynced.push(format!("<{}>", directory.unwrap().display()));
            changes += 1;
        } else {
            unsynced.retain(|directory| !call.contains(directory));
        }
    }
    assert!(changes > 2 && unsynced.is_empty(), "{unsynced:?}");
}
