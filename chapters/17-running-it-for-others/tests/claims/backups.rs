//! Backups, and what can be recovered after losing a majority.

use std::fs;

use ch15_etcd_clients::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use ch15_etcd_clients::proto::etcdserverpb::{HashKvRequest, SnapshotRequest};

use crate::support::{Member, Sandbox};

/// Does what `etcdctl snapshot save` does.
pub(crate) async fn snapshot(member: &Member) -> Vec<u8> {
    let answer = MaintenanceClient::new(member.channel())
        .snapshot(SnapshotRequest {})
        .await;
    let (mut pieces, mut file) = (answer.unwrap().into_inner(), Vec::new());
    while let Some(piece) = pieces.message().await.unwrap() {
        file.extend(piece.blob);
    }
    file
}

#[tokio::test]
async fn a_restored_cluster_has_the_keys_and_never_reuses_a_revision() {
    let sandbox = Sandbox::new();
    let old = sandbox.member("old", "").await;
    old.put("color", "red").await;
    let revision = old.put("color", "blue").await;
    fs::write(sandbox.path("backup"), snapshot(&old).await).unwrap();
    let lost = old.put("color", "green").await;
    let hash = MaintenanceClient::new(old.channel())
        .hash_kv(HashKvRequest { revision })
        .await;
    let expected = format!(
        "The backup is intact: 1 key at revision 3, hash {}.\n",
        hash.unwrap().get_ref().hash
    );
    assert_eq!(sandbox.run("verify backup"), Ok(expected));

    sandbox.run("restore backup --data-dir a.etcd").unwrap();
    let mut members = sandbox.cluster("").await;
    let (before, after) = (
        old.all_at(revision).await.unwrap(),
        members[2].all_at(0).await.unwrap(),
    );
    assert_eq!(before.kvs, after.kvs);
    assert_ne!(
        before.header.unwrap().cluster_id,
        after.header.unwrap().cluster_id
    );
    let newest = members[1].put("size", "7").await;
    assert!(newest > lost);
    sandbox.run("restore backup --data-dir again.etcd").unwrap();
    assert!(sandbox.member("again", "").await.put("size", "8").await > newest);
    members[2].kill();
    members[2].start().await;
    assert_eq!(members[2].all_at(0).await.unwrap().count, 2);
    assert!(
        members[2]
            .all_at(lost)
            .await
            .unwrap_err()
            .message()
            .contains("compacted")
    );

    sandbox
        .run("restore backup --data-dir same.etcd --bump-revision 0")
        .unwrap();
    let same = sandbox.member("same", "").await;
    assert_eq!(same.all_at(2).await.unwrap().kvs[0].value, "red");
    assert_eq!(same.put("size", "7").await, lost);
}

#[tokio::test]
async fn a_damaged_backup_is_refused_and_nothing_is_overwritten() {
    let sandbox = Sandbox::new();
    let member = sandbox.member("a", "").await;
    let good = snapshot(&member).await;
    for at in [0, 20, good.len() - 33, good.len() - 1] {
        let mut flipped = good.clone();
        flipped[at] ^= 1;
        for (bytes, cause) in [(&flipped[..], "damaged"), (&good[..at], "incomplete")] {
            fs::write(sandbox.path("backup"), bytes).unwrap();
            for command in ["verify backup", "restore backup --data-dir new"] {
                assert!(
                    sandbox.run(command).unwrap_err().contains(cause),
                    "{command} {at}"
                );
            }
        }
    }
    fs::write(sandbox.path("backup"), good).unwrap();
    for (command, cause) in [
        ("restore backup --data-dir a.etcd", "is not empty"),
        (
            "restore backup --data-dir new --bump-revision 18446744073709551615",
            "too large",
        ),
        ("salvage backup --data-dir a.etcd", "already exists"),
        ("salvage new --data-dir a.etcd", "stop the node first"),
        ("salvage new --data-dir certs", "contains no node"),
        ("salvage new --data-dir new", "contains no node"),
    ] {
        let why = sandbox.run(command).unwrap_err();
        assert!(why.contains(cause), "{command}: {why}");
    }
    assert!(!sandbox.path("new").exists());
}

#[tokio::test]
async fn salvage_keeps_what_the_survivor_has_and_loses_the_rest() {
    let sandbox = Sandbox::new();
    // With this setting, some keys are in the saved state and the rest are only in the log.
    let [mut a, mut b, mut c] = sandbox.cluster("--snapshot-count 7").await;
    for number in 0..10 {
        c.put(&format!("key {number}"), "").await;
    }
    let received = c.all_at(0).await.unwrap().kvs;
    c.kill();
    a.put("only on a and b", "").await;
    a.kill();
    b.kill();

    let report = sandbox.run("salvage backup --data-dir c.etcd").unwrap();
    assert!(report.starts_with("Saved 10 keys"), "{report}");
    sandbox.run("restore backup --data-dir new.etcd").unwrap();
    let new = sandbox.member("new", "").await;
    assert_eq!(new.all_at(0).await.unwrap().kvs, received);

    // If a lost member turns up after all, the survivor's directory still works.
    a.spawn();
    c.start().await;
    assert_eq!(c.all_at(0).await.unwrap().count, 11);
}
