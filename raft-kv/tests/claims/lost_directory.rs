//! A member stops if its directory is gone, and leaves any other directory alone.

use raft_kv_server::proto::etcdserverpb::kv_client::KvClient;

use crate::directory::shell;
use crate::support::{Member, Sandbox, in_repository, put, start_all, until};

async fn stays_down(member: &mut Member) {
    stays_down_because(member, "deleted, moved or replaced").await;
}

/// Waits for the exit code of lost data, after which our unit must not restart the member.
async fn stays_down_because(member: &mut Member, why: &str) {
    assert_eq!(member.exited().await.code(), Some(3), "{}", member.log());
    member.logged(why).await;
    let unit = std::fs::read_to_string(in_repository("raft-kv/deploy/raft-kv.service")).unwrap();
    let lists = unit
        .lines()
        .filter_map(|it| it.strip_prefix("RestartPreventExitStatus="));
    assert!(lists.flat_map(str::split_whitespace).any(|it| it == "3"));
}

#[tokio::test]
async fn a_single_member_has_its_data_once_the_directory_is_back() {
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "");
    member.start().await;
    member.put("key", "value").await;
    shell(&sandbox, "mv a.etcd aside");
    stays_down(&mut member).await;
    shell(&sandbox, "test ! -e a.etcd; mv aside a.etcd");
    member.start().await;
    assert_eq!(member.all_at(0).await.unwrap().count, 1);
}

#[tokio::test]
async fn one_member_of_three_keeps_its_id_once_the_directory_is_back() {
    let sandbox = Sandbox::new();
    let mut members = sandbox.listed("");
    start_all(&mut members).await;
    let [a, b, _] = &mut members;
    let id = a.all_at(0).await.unwrap().header.unwrap().member_id;
    shell(&sandbox, "mv a.etcd aside");
    stays_down(a).await;
    until("a write without the member", async || {
        KvClient::new(b.channel()).put(put("key", "")).await.ok()
    })
    .await;
    shell(&sandbox, "test ! -e a.etcd; mv aside a.etcd");
    a.start().await;
    let all = a.all_at(0).await.unwrap();
    assert_eq!((all.header.unwrap().member_id, all.count), (id, 1));
}

#[tokio::test]
async fn a_member_that_has_lost_entries_stays_down() {
    // With much to replay, the member notices the loss before it has finished starting.
    for to_replay in [0, 300] {
        let sandbox = Sandbox::new();
        let mut leader = sandbox.plain("a", "--election-timeout 5000");
        leader.start().await;
        let join = format!("--election-timeout 5000 --join http://{}", leader.client);
        let [mut other, mut member] = ["b", "c"].map(|name| sandbox.plain(name, &join));
        other.start().await;
        member.start().await;
        leader.tolerates(1.0).await;
        for _ in 0..to_replay {
            member.put("key", &"x".repeat(50_000)).await;
        }
        member.kill();
        shell(&sandbox, "cp -r c.etcd old");
        member.start().await;
        // Without the third member, the leader needs this one's acknowledgement.
        other.kill();
        leader.put("key", "value").await;
        member.kill();
        shell(&sandbox, "rm -r c.etcd; mv old c.etcd");
        member.spawn();
        stays_down_because(&mut member, "has lost entries").await;

        // Without the leader, nothing would reveal the loss again.
        leader.kill();
        member.spawn();
        stays_down_because(&mut member, "lost-entries.txt").await;
        sandbox.run("salvage backup --data-dir c.etcd").unwrap();
        member.add_options("--force-new-cluster");
        member.start().await;
    }
}

#[tokio::test]
async fn a_member_that_waits_for_its_peers_stays_down_too() {
    for files in ["a.etcd", "a.etcd/member"] {
        let sandbox = Sandbox::new();
        let [mut member, ..] = sandbox.listed("");
        member.spawn();
        member.logged("waiting for").await;
        shell(&sandbox, &format!("mv {files} aside"));
        stays_down(&mut member).await;
    }
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_deletion_is_noticed_behind_a_directory_that_the_member_may_not_enter() {
    use std::os::unix::fs::MetadataExt;

    for script in [
        "rm -r a.etcd; mkdir -m 0 a.etcd",
        "rm -r a.etcd/member; mkdir -m 0 a.etcd/member",
        "rm -r a.etcd/member/*; chmod 0 a.etcd/member",
    ] {
        let sandbox = Sandbox::new();
        let mut member = sandbox.plain("a", "");
        if sandbox.path("").metadata().unwrap().uid() == 0 {
            let Some(setpriv) = harness::needs::program("setpriv") else {
                return;
            };
            // Without these capabilities, permissions apply to root as they do to a user.
            let without = "-dac_override,-dac_read_search";
            std::os::unix::fs::symlink(&member.program, sandbox.path("raft-kv")).unwrap();
            member.program = setpriv;
            member.options = format!(
                "--bounding-set={without} --inh-caps={without} ./raft-kv {}",
                member.options
            );
        }
        member.start().await;
        member.logged("ready to serve client requests").await;
        // The member must not see the moment in which the path leads nowhere.
        member.signal("STOP");
        shell(&sandbox, script);
        member.signal("CONT");
        stays_down(&mut member).await;
        shell(&sandbox, "chmod -R u+rwx a.etcd");
    }
}

#[tokio::test]
async fn an_empty_volume_for_the_log_is_not_taken_for_data() {
    let sandbox = Sandbox::new();
    for (name, has_run) in [("new", false), ("old", true)] {
        let mut member = sandbox.plain(name, "");
        if has_run {
            member.start().await;
            member.stop().await;
        }
        let wal = format!("{name}.etcd/member/wal");
        shell(&sandbox, &format!("mkdir -p {wal}/lost+found"));
        member.spawn();
        assert_eq!(member.exited().await.code(), Some(1));
        member.logged("contains an empty member/wal").await;
        shell(&sandbox, &format!("rm -r {wal}"));
        member.start().await;
    }
}

#[tokio::test]
async fn etcds_emptied_folders_are_not_taken_for_its_data() {
    let sandbox = Sandbox::new();
    shell(&sandbox, "mkdir -p a.etcd/member/wal a.etcd/member/snap");
    let mut member = sandbox.plain("a", "");
    member.spawn();
    assert_eq!(member.exited().await.code(), Some(1));
    let log = member.log();
    assert!(log.contains("delete all of `member`"), "{log}");
    shell(&sandbox, "rm -r a.etcd/member");
    member.start().await;
}

#[tokio::test]
async fn an_idle_member_fails_once_its_files_are_deleted() {
    for files in ["a.etcd", "a.etcd/member/*", "a.etcd/member/snap"] {
        let sandbox = Sandbox::new();
        let mut member = sandbox.plain("a", "");
        member.start().await;
        member.logged("ready to serve client requests").await;
        shell(&sandbox, &format!("rm -r {files}"));
        stays_down(&mut member).await;
        shell(&sandbox, &format!("! ls {files}"));
    }
}

#[tokio::test]
async fn a_signal_does_not_hide_that_the_directory_is_gone() {
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "");
    member.start().await;
    member.logged("ready to serve client requests").await;
    shell(&sandbox, &format!("mv a.etcd aside; kill {}", member.pid()));
    stays_down(&mut member).await;
}

#[tokio::test]
async fn replacing_the_directory_of_a_busy_member_spoils_neither() {
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "--snapshot-count 2");
    member.start().await;
    // The member would delete this reserve or resize it, and would finish this restore.
    let list = "find . -type f -exec cksum {} + | sort";
    let script = format!(
        "mkdir -p new/member/snap new/restore.tmp; cp a.etcd/member/vote new/member; cd new
         touch member/snap/db.reserve restore.tmp/created-by-raft-kv; {list} > ../before; cd ..
         mv a.etcd aside; mv new a.etcd"
    );
    shell(&sandbox, &script);
    let (mut client, mut acknowledged) = (KvClient::new(member.channel()), 0);
    until("a failed write", async || {
        let request = put(&acknowledged.to_string(), &"v".repeat(100_000));
        client.put(request).await.map(|_| acknowledged += 1).err()
    })
    .await;
    stays_down(&mut member).await;
    shell(&sandbox, &format!("cd a.etcd; {list} | diff - ../before"));
    member.add_options("--data-dir aside");
    member.start().await;
    // An empty store has revision 1.
    assert!(member.put("last", "").await > acknowledged + 1);
}

#[tokio::test]
async fn the_directory_of_another_service_is_refused() {
    let sandbox = Sandbox::new();
    shell(&sandbox, "mkdir a.etcd; touch a.etcd/vote a.etcd/types");
    let mut member = sandbox.plain("a", "");
    member.spawn();
    assert!(!member.exited().await.success());
    member.logged("holds the data of another service").await;
    let names = crate::directory::names(&sandbox.path("a.etcd"));
    assert_eq!(names, ["types", "vote"]);
}
