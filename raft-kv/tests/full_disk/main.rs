//! Makes each write, sync, rename and allocation of a real member fail once with a full disk.
//!
//! A test runs its work once to learn which calls the member makes, and then once more for each of
//! these calls, in a new directory. The member must continue or restart, lose nothing, and leave no
//! temporary file behind. If the call belongs to optional work, the member must continue.
//!
//! To try only one call, name it as a failure does: `FAULT='sync db 2'`.
#![cfg(target_os = "linux")]

#[path = "../common/mod.rs"]
mod common;
mod sweep;
mod trial;

use std::fs;

use common::Client;
use common::support::until;
use raft_kv_server::proto::etcdserverpb::LeaseTimeToLiveRequest;
use raft_kv_server::proto::etcdserverpb::lease_client::LeaseClient;
use sweep::{Calls, sweep};
use trial::Trial;

/// Checks that the sweep has made each of these calls fail, so that the filter cannot silently stop
/// catching them.
fn covers(failed: Option<Calls>, expected: &[&str]) {
    let Some(failed) = failed else { return };
    for call in expected {
        let is_covered = failed.iter().any(|fault| fault.starts_with(call));
        assert!(is_covered, "no `{call}` among {failed:?}");
    }
}

/// Writing the log is never optional, and can happen at any time.
fn is_outside_the_log(file: &str) -> bool {
    !file.contains("*.log")
}

/// Whether this file is a snapshot on its way from one member to another.
fn is_in_transfer(file: &str) -> bool {
    ["snapshot.tmp", "receiving.tmp", "*.snapshot"].contains(&file)
}

/// Starts a member that has some keys, and a history that is worth compacting. Returns the revision.
async fn start_with_history(trial: &mut Trial) -> i64 {
    trial.start().await;
    let mut revision = 0;
    for _ in 0..4 {
        let written = trial.client.put("history/key", &"x".repeat(5000)).await;
        revision = written.unwrap().revision;
    }
    trial.write().await;
    // Stopping saves the state, so that the history is in the file.
    trial.member.stop().await;
    trial.start().await;
    // A new leader writes an entry about leases, which must not count as part of the work. It
    // answers this call only afterwards.
    let mut leases = LeaseClient::new(trial.member.channel());
    let request = LeaseTimeToLiveRequest::default();
    leases.lease_time_to_live(request).await.unwrap();
    revision
}

/// Creates the directory of a restored member, whose log lacks the first entries. Every member that
/// joins it needs a snapshot.
fn restore(trial: &Trial, backup: &[u8], directory: &str) {
    fs::write(trial.sandbox.path("backup"), backup).unwrap();
    let command = format!("restore backup --data-dir {directory}");
    trial.sandbox.run(&command).unwrap();
}

#[test]
#[ignore = "takes long; run it with --ignored"]
fn during_the_first_start() {
    let failed = sweep("", async |trial| {
        trial.arm();
        trial.member.spawn();
        trial.write_unless_stopped().await;
        trial.recover(|_| false).await;
    });
    covers(
        failed,
        &["mkdir", "create", "allocate", "write", "sync", "rename"],
    );
}

#[test]
#[ignore = "takes long; run it with --ignored"]
fn during_a_save() {
    let failed = sweep("--snapshot-count 3", async |trial| {
        start_with_history(trial).await;
        trial.arm();
        for _ in 0..3 {
            trial.write_unless_stopped().await;
        }
        trial.wait_for("sync db").await;
        trial.recover(|_| false).await;
    });
    covers(
        failed,
        &["write *.log", "sync *.log", "write db", "sync db"],
    );
}

#[test]
#[ignore = "takes long; run it with --ignored"]
fn during_a_compaction() {
    let failed = sweep("", async |trial| {
        let revision = start_with_history(trial).await;
        trial.arm();
        let compacted = trial.client.compact(revision).await;
        trial.recover(is_outside_the_log).await;
        if compacted.is_ok() {
            let refusal = trial
                .client
                .list("history", revision - 1)
                .await
                .unwrap_err();
            assert!(refusal.message().contains("compacted"), "{refusal}");
        }
        assert_eq!(
            trial.client.list("history", revision).await.unwrap().count,
            1
        );
    });
    covers(failed, &["write db", "sync db"]);
}

#[test]
#[ignore = "takes long; run it with --ignored"]
fn during_a_defragmentation() {
    let failed = sweep("", async |trial| {
        let revision = start_with_history(trial).await;
        trial.client.compact(revision).await.unwrap();
        trial.arm();
        let _ = trial.client.defragment().await;
        trial.recover(is_outside_the_log).await;
        assert_eq!(
            trial.client.list("history", revision).await.unwrap().count,
            1
        );
        trial.client.defragment().await.unwrap();
    });
    covers(failed, &["write", "sync"]);
}

#[test]
#[ignore = "takes long; run it with --ignored"]
fn during_a_backup() {
    let failed = sweep("", async |trial| {
        start_with_history(trial).await;
        trial.arm();
        let backup = trial.client.back_up().await;
        trial.recover(is_outside_the_log).await;
        fs::write(trial.sandbox.path("backup"), backup.unwrap()).unwrap();
        trial.sandbox.run("verify backup").unwrap();
    });
    // A backup needs no space on the data disk.
    let mut failed = failed.unwrap_or_default();
    failed.retain(|call| is_outside_the_log(call));
    assert_eq!(failed, Calls::new());
}

#[test]
#[ignore = "takes long; run it with --ignored"]
fn while_sending_a_snapshot() {
    let failed = sweep("", async |trial| {
        trial.start().await;
        trial.write().await;
        let backup = trial.client.back_up().await.unwrap();
        trial.member.kill();
        fs::remove_dir_all(trial.sandbox.path("a.etcd")).unwrap();
        restore(trial, &backup, "a.etcd");
        trial.start().await;
        // After a save, the member no longer has the snapshot that it was restored from.
        trial.write().await;
        trial.member.stop().await;
        trial.start().await;

        trial.arm();
        let mut receiver = trial
            .sandbox
            .plain("b", &format!("--join {}", trial.member.client));
        receiver.spawn();
        trial.wait_for("rename snapshot.tmp").await;
        trial.recover(is_in_transfer).await;
        // The receiver gives up if the sender is down when it asks to join.
        until("the receiver", async || {
            if receiver.exit_status().is_some() {
                receiver.spawn();
            }
            receiver
                .probe("/readyz")
                .await
                .ok()
                .filter(|(status, _)| *status == 200)
        })
        .await;
        trial.check_keys(&Client::of(&receiver)).await;
        trial.partner = Some(receiver);
    });
    covers(
        failed,
        &[
            "write snapshot.tmp",
            "sync snapshot.tmp",
            "rename snapshot.tmp",
        ],
    );
}

#[test]
#[ignore = "takes long; run it with --ignored"]
fn while_receiving_a_snapshot() {
    let failed = sweep("", async |trial| {
        let mut sender = trial.sandbox.plain("b", "");
        sender.start().await;
        trial.write_through(&Client::of(&sender)).await.unwrap();
        let backup = Client::of(&sender).back_up().await.unwrap();
        sender.kill();
        fs::remove_dir_all(trial.sandbox.path("b.etcd")).unwrap();
        restore(trial, &backup, "b.etcd");
        sender.start().await;

        trial
            .member
            .add_options(&format!("--join {}", sender.client));
        trial.arm();
        trial.member.spawn();
        trial.write_unless_stopped().await;
        trial.recover(is_in_transfer).await;
        // A repeated first start must not leave a second member behind.
        until("two voters and no other member", async || {
            let members = trial.client.members().await.ok()?;
            (members.len() == 2 && members.iter().all(|member| !member.is_learner)).then_some(())
        })
        .await;
        assert_eq!(sender.exit_status(), None);
        trial.partner = Some(sender);
    });
    covers(
        failed,
        &[
            "write receiving.tmp",
            "sync receiving.tmp",
            "rename receiving.tmp",
        ],
    );
}
