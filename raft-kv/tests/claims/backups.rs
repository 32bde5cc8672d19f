//! Backups, and what can be recovered after losing a majority.

pub(crate) mod etcd;

use std::fs;
use std::process::Command;
use std::time::UNIX_EPOCH;

use harness::{SmallDisk, needs};
use raft_kv_server::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use raft_kv_server::proto::etcdserverpb::{
    AlarmRequest, AlarmType, HashKvRequest, SnapshotRequest, WatchCreateRequest,
    alarm_request::AlarmAction,
};

use tonic::Code;

use self::etcd::Etcd;
use crate::previous_values::{next, watch};
use crate::space::{fill, status};
use crate::support::{Member, PROGRAM, Sandbox, output, start_all, until};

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

/// Saves a backup as the file `backup`, and returns what `raft-kv verify` says.
pub(crate) async fn verified(sandbox: &Sandbox, member: &Member) -> Result<String, String> {
    fs::write(sandbox.path("backup"), snapshot(member).await).unwrap();
    sandbox.run("verify backup")
}

#[tokio::test]
async fn a_backup_restored_with_the_same_list_on_every_host_starts_in_any_order() {
    let sandbox = Sandbox::new();
    let old = sandbox.member("old", "").await;
    old.put("color", "red").await;
    fs::write(sandbox.path("older"), snapshot(&old).await).unwrap();
    let revision = old.put("color", "blue").await;
    fs::write(sandbox.path("backup"), snapshot(&old).await).unwrap();
    let seen = old.put("color", "green").await;

    let [mut a, mut b, mut c] = sandbox.listed("");
    let mut list =
        [("a", &a), ("b", &b), ("c", &c)].map(|(name, it)| format!("{name}=http://{}", it.peer));
    let mut restore = |arguments: &str| {
        list.rotate_left(1);
        sandbox.run(&format!(
            "restore {arguments} --initial-cluster {}",
            list.join(",")
        ))
    };
    let report = restore("backup --name c").unwrap();
    let (_, id) = report.split_once("to cluster ").unwrap();
    let id = &id[..16];
    assert!(restore("backup --name b").unwrap().contains(id));
    for other in [
        "older --name a --data-dir 1",
        "backup --name a --data-dir 2 --initial-cluster-token other",
        "backup --name a --data-dir 3 --bump-revision 9 --mark-compacted",
    ] {
        assert!(!restore(other).unwrap().contains(id), "{other}");
    }
    let kept = restore("backup --name a --data-dir 4 --bump-revision 0").unwrap();
    assert!(kept.contains(&format!("at revision {revision},")), "{kept}");
    for (wrong, cause) in [
        ("backup", "no member named `default`"),
        (
            "backup --name a --initial-advertise-peer-urls http://127.0.0.1:1",
            "does not list it",
        ),
    ] {
        assert!(restore(wrong).unwrap_err().contains(cause), "{wrong}");
    }

    c.spawn();
    c.logged("waiting for a majority of the restored").await;
    for (path, status) in [("/health?serializable=true", 200), ("/health", 503)] {
        assert_eq!(c.probe(path).await.unwrap().0, status, "{path}");
    }
    b.start().await;
    let bumped = b.put("size", "7").await - 1;
    assert!(bumped > seen, "{bumped}");
    restore("backup --name a").unwrap();
    a.start().await;
    a.tolerates(1.0).await;
    let all = a.all_at(0).await.unwrap();
    assert_eq!(format!("{:016x}", all.header.unwrap().cluster_id), id);
    assert_eq!(all.kvs, c.all_at(0).await.unwrap().kvs);
    assert_eq!(all.count, 2);
    for member in [&a, &b, &c] {
        let resumed = WatchCreateRequest {
            start_revision: seen + 1,
            ..WatchCreateRequest::default()
        };
        let answer = next(&mut watch(member, resumed).await).await;
        assert_eq!((answer.canceled, answer.compact_revision), (true, bumped));
    }

    // The revision jumps only once for each restore, even if the next backup is an older one.
    let mut members = [a, b, c];
    members.iter_mut().for_each(Member::kill);
    start_all(&mut members).await;
    assert_eq!(members[0].put("size", "8").await, bumped + 2);
    members.iter_mut().for_each(Member::kill);
    for name in ["a", "b", "c"] {
        crate::identity::wipe(&sandbox, name);
        restore(&format!("older --name {name}")).unwrap();
    }
    start_all(&mut members).await;
    assert!(members[0].put("size", "9").await > bumped + 2);
}

#[tokio::test]
async fn a_forced_cluster_keeps_its_revision_only_if_there_was_no_other_voter() {
    let sandbox = Sandbox::new();
    let mut members = sandbox.listed("");
    start_all(&mut members).await;
    let [mut survivor, mut b, mut c] = members;
    survivor.stop().await;
    b.put("lost", "1").await;
    let seen = b.put("lost", "2").await;
    b.kill();
    c.kill();
    survivor.add_options("--force-new-cluster");
    survivor.start().await;
    let revision = survivor.put("new", "1").await;
    assert!(revision > seen, "{revision}");

    survivor.stop().await;
    fs::remove_file(sandbox.path("a.etcd/member/force-new-cluster.txt")).unwrap();
    survivor.start().await;
    survivor.logged("forced a new cluster with 1 key").await;
    assert_eq!(survivor.put("new", "2").await, revision + 1);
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

fn restored_revision(sandbox: &Sandbox, arguments: &str) -> u128 {
    let report = sandbox.run(&format!("restore {arguments}")).unwrap();
    let (_, rest) = report.split_once("revision ").unwrap();
    rest.split_once(',').unwrap().0.parse().unwrap()
}

#[tokio::test]
async fn a_restored_revision_has_at_most_14_digits_unless_clients_have_seen_more() {
    let sandbox = Sandbox::new();
    let member = sandbox.member("a", "").await;
    fs::write(sandbox.path("backup"), snapshot(&member).await).unwrap();
    assert!(restored_revision(&sandbox, "backup --data-dir short") < 10_u128.pow(14));

    let now = || UNIX_EPOCH.elapsed().unwrap().as_micros();
    // An early release restored to the Unix time in microseconds.
    for (name, bump) in [("ahead", 5 * 10_u128.pow(13)), ("released", now())] {
        let arguments = format!("backup --data-dir {name}.etcd --bump-revision {bump}");
        restored_revision(&sandbox, &arguments);
        let member = sandbox.member(name, "").await;
        fs::write(sandbox.path(name), snapshot(&member).await).unwrap();
        let seen = u128::try_from(member.put("a", "b").await).unwrap();
        let seen = if name == "released" { now() } else { seen };
        let new = restored_revision(&sandbox, &format!("{name} --data-dir {name}.new"));
        assert!(new > seen, "{name}");
        assert_eq!(new < 10_u128.pow(14), name == "ahead");
    }
}

#[tokio::test]
async fn a_backup_needs_no_space_on_the_data_disk() {
    let sandbox = Sandbox::new();
    let Some(disk) = SmallDisk::new(&sandbox.path("disk"), 400) else {
        return;
    };
    let member = sandbox.member("a", "--data-dir disk/a").await;
    fill(&member, 6).await;
    disk.leave_free(1 << 20);
    fs::write(sandbox.path("backup"), snapshot(&member).await).unwrap();
    assert!(sandbox.run("verify backup").unwrap().contains("6 keys"));
}

#[tokio::test]
async fn stalled_backups_are_limited_and_ended() {
    let sandbox = Sandbox::new();
    let member = sandbox.member("a", "").await;
    // This is more than the buffers between the member and a client hold.
    fill(&member, 8).await;
    let begin = async || {
        let mut client = MaintenanceClient::new(member.channel());
        client.snapshot(SnapshotRequest {}).await
    };
    let mut stalled = Vec::new();
    for _ in 0..4 {
        stalled.push(begin().await.unwrap().into_inner());
    }
    assert_eq!(begin().await.unwrap_err().code(), Code::ResourceExhausted);
    member.logged("too many backups").await;
    member.put("a", "b").await;

    until("the end of the stalled backups", async || {
        let failures = member.metric("raft_kv_backup_failures_total").await;
        (failures == Some(4.0)).then_some(())
    })
    .await;
    fs::write(sandbox.path("backup"), snapshot(&member).await).unwrap();
    assert!(sandbox.run("verify backup").unwrap().contains("9 keys"));
    let status = loop {
        match stalled[0].message().await {
            Ok(piece) => assert_ne!(piece.expect("no regular end").blob.len(), 32),
            Err(status) => break status,
        }
    };
    assert!(status.message().contains("too slowly"), "{status}");
}

#[tokio::test]
async fn a_restore_that_runs_out_of_space_leaves_nothing_and_can_be_repeated() {
    let sandbox = Sandbox::new();
    let Some(disk) = SmallDisk::new(&sandbox.path("disk"), 100) else {
        return;
    };
    let member = sandbox.member("a", "").await;
    fill(&member, 3).await;
    let backup = snapshot(&member).await;
    fs::write(sandbox.path("backup"), &backup).unwrap();
    let run = |scratch: &str, arguments: &str| {
        let mut command = Command::new(PROGRAM);
        command.current_dir(sandbox.path(""));
        command.env("TMPDIR", sandbox.path(scratch));
        output(command.args(arguments.split(' ')))
    };
    let restore = "restore backup --data-dir disk/new";
    // With the first amount, the snapshot fits but the log does not.
    for (free, scratch, command, cause) in [
        (backup.len() + 16_000, "", restore, "No space"),
        (1 << 20, "", restore, "No space"),
        (1 << 20, "disk", restore, "TMPDIR"),
        (1 << 20, "disk", "verify backup", "TMPDIR"),
    ] {
        disk.leave_free(free as u64);
        let why = run(scratch, command).unwrap_err();
        assert!(why.contains(cause), "{command}: {why}");
        let files = fs::read_dir(sandbox.path("disk")).unwrap();
        let files: Vec<_> = files.map(|file| file.unwrap().file_name()).collect();
        assert_eq!(files, ["ballast"], "{command}");
    }
    disk.release();

    // Older programs wrote no marker, so only their complete layout shows what `kill -9` has left.
    fs::create_dir_all(sandbox.path("disk/new/restore.tmp/new")).unwrap();
    fs::write(sandbox.path("disk/new/restore.tmp/new/snapshot.tmp"), "").unwrap();
    let why = run("", restore).unwrap_err();
    assert!(why.contains("restore.tmp is in the way"), "{why}");
    for directory in ["new/snap", "scratch"] {
        fs::create_dir(sandbox.path("disk/new/restore.tmp").join(directory)).unwrap();
    }
    let why = run("", "--data-dir disk/new").unwrap_err();
    assert!(why.contains("a restore was interrupted"), "{why}");
    run("", restore).unwrap();
    let new = sandbox.member("new", "--data-dir disk/new").await;
    assert_eq!(new.all_at(0).await.map(|all| all.count).ok(), Some(3));
}

const LOCAL_BACKUPS: &str = "raft_kv_local_backups_total";

#[tokio::test]
async fn a_member_that_can_reach_no_leader_sends_its_own_data_and_counts_that() {
    // Stopped processes keep their connections open, like machines that have lost power.
    let lose_majority = async |signal| {
        let sandbox = Sandbox::new();
        let mut members = sandbox.listed("");
        start_all(&mut members).await;
        members[0].put("key", "value").await;
        verified(&sandbox, &members[0]).await.unwrap();
        assert_eq!(members[0].metric(LOCAL_BACKUPS).await, Some(0.0));
        members[1..].iter().for_each(|it| it.signal(signal));
        for report in [
            verified(&sandbox, &members[0]).await.unwrap_err(),
            sandbox.run("verify backup --skip-hash-check").unwrap_err(),
            sandbox.run("restore backup --name new").unwrap(),
        ] {
            assert!(report.contains("1 key"), "{report}");
            assert!(report.contains("was cut off"), "{report}");
        }
        members[0].logged("its backup may be behind").await;
        assert_eq!(members[0].metric(LOCAL_BACKUPS).await, Some(1.0));
        // The mark belongs to the file, and not to the data.
        let new = sandbox.member("new", "").await;
        assert!(verified(&sandbox, &new).await.unwrap().contains("1 key"));
    };
    tokio::join!(lose_majority("KILL"), lose_majority("STOP"));
}

/// Returns a backup with one key, from a member that has lost its majority.
async fn cut_off_backup() -> Vec<u8> {
    let sandbox = Sandbox::new();
    let mut members = sandbox.listed("");
    start_all(&mut members).await;
    members[0].put("key", "value").await;
    members[1..].iter_mut().for_each(Member::kill);
    verified(&sandbox, &members[0]).await.unwrap_err();
    fs::read(sandbox.path("backup")).unwrap()
}

#[tokio::test]
async fn etcd_restores_the_backup_of_a_member_that_was_cut_off() {
    let Some(etcd) = Etcd::recent() else { return };
    fs::write(etcd.sandbox.path("backup"), cut_off_backup().await).unwrap();
    let theirs = etcd.start("theirs", Some("backup")).await;
    assert_eq!(etcd.ctl(&theirs, "get key"), "key\nvalue\n");
    // etcd keeps the bucket with the mark, which says nothing about its own snapshots.
    verified(&etcd.sandbox, &theirs).await.unwrap();
}

#[tokio::test]
async fn the_previous_release_restores_the_backup_of_a_member_that_was_cut_off() {
    let Some(old) = needs::variable("PREVIOUS_RELEASE") else {
        return;
    };
    let sandbox = Sandbox::new();
    fs::write(sandbox.path("backup"), cut_off_backup().await).unwrap();
    let mut restore = Command::new(old);
    restore.args(["restore", "backup"]);
    let report = output(restore.current_dir(sandbox.path(""))).unwrap();
    assert!(report.contains("1 key"), "{report}");
}

#[tokio::test]
async fn a_backup_is_not_marked_while_a_majority_runs() {
    let sandbox = Sandbox::new();
    let mut members = sandbox.listed("");
    start_all(&mut members).await;
    let load = async {
        loop {
            members[0].put("key", "value").await;
        }
    };
    let back_up_all = async || {
        for member in &members {
            verified(&sandbox, member).await.unwrap();
        }
    };
    tokio::select! {
        () = load => {}
        () = back_up_all() => {}
    }

    let leader = status(&members[0]).await.leader;
    let alarm = AlarmRequest {
        action: AlarmAction::Activate.into(),
        member_id: leader,
        alarm: AlarmType::Nospace.into(),
    };
    let mut client = MaintenanceClient::new(members[0].channel());
    client.alarm(alarm).await.unwrap();
    back_up_all().await;

    // The members' ids count from 1. A silent leader is replaced only after an election timeout.
    let leader = usize::try_from(leader).unwrap() - 1;
    members[leader].signal("STOP");
    let follower = &members[(leader + 1) % 3];
    verified(&sandbox, follower).await.unwrap();
}

#[tokio::test]
async fn a_member_that_is_behind_a_healthy_cluster_fails_the_backup() {
    let sandbox = Sandbox::new();
    let mut members = sandbox.listed("");
    start_all(&mut members).await;
    let [a, _, c] = &mut members;
    c.stop().await;
    a.put("missed", "1").await;
    // The member reaches the others, but they call it at its old port, so no heartbeat arrives.
    let elsewhere = sandbox.plain("elsewhere", "");
    let listen = |at| format!("--listen-peer-urls {at}");
    let options = c.options.clone();
    c.options = options.replace(&listen(&c.peer), &listen(&elsewhere.peer));
    c.add_options(&format!("--initial-advertise-peer-urls {}", c.peer));
    fs::remove_file(sandbox.path("c.log")).unwrap();
    c.spawn();
    c.logged("serving clients").await;
    let mut client = MaintenanceClient::new(c.channel());
    let refusal = client.snapshot(SnapshotRequest {}).await.unwrap_err();
    assert_eq!(refusal.code(), Code::Unavailable);
    assert_eq!(c.metric(LOCAL_BACKUPS).await, Some(0.0));
    assert_eq!(c.metric("raft_kv_backup_failures_total").await, Some(1.0));

    c.stop().await;
    c.options = options;
    c.start().await;
    fs::write(sandbox.path("backup"), snapshot(c).await).unwrap();
    assert!(sandbox.run("verify backup").unwrap().contains("1 key"));
}
