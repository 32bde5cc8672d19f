//! One cluster, one identity: first starts, and directories that were wiped, copied or restored.

use std::fs;
use std::net::TcpListener;

use raft_kv_server::proto::etcdserverpb::cluster_client::ClusterClient;
use raft_kv_server::proto::etcdserverpb::{self as pb, MemberListRequest, MemberRemoveRequest};

use crate::backups::snapshot;
use crate::support::{Member, Sandbox, start_all, until};

pub(crate) const NAMES: [&str; 3] = ["a", "b", "c"];

/// The part of the message with which a member refuses to run next to another cluster.
const OTHER_CLUSTER: &str = "but among the listed peers";

async fn is_ready(member: &Member) -> bool {
    matches!(member.probe("/readyz").await, Ok((200, _)))
}

/// Waits until a member is ready or has exited, and returns whether it is ready.
pub(crate) async fn serves(member: &mut Member) -> bool {
    until("a member that serves or exits", async || {
        match member.exit_status() {
            Some(_) => Some(false),
            None => is_ready(member).await.then_some(true),
        }
    })
    .await
}

pub(crate) async fn list(member: &Member) -> Vec<pb::Member> {
    let request = MemberListRequest::default();
    let answer = ClusterClient::new(member.channel())
        .member_list(request)
        .await;
    answer.unwrap().into_inner().members
}

/// Waits until a member answers, and returns the id in its response header.
pub(crate) async fn own_id(member: &Member) -> u64 {
    let all = until("a read", async || member.all_at(0).await.ok()).await;
    all.header.unwrap().member_id
}

/// Checks that the members are the three voters of one cluster, and that it has `keys` keys.
pub(crate) async fn assert_one_cluster(members: &[Member; 3], keys: i64) {
    let mut clusters = Vec::new();
    for member in members {
        member.tolerates(1.0).await;
        let all = until("a read", async || member.all_at(0).await.ok()).await;
        assert_eq!(all.count, keys);
        clusters.push(all.header.unwrap().cluster_id);
    }
    assert_eq!(clusters, [clusters[0]; 3]);
}

pub(crate) fn wipe(sandbox: &Sandbox, name: &str) {
    let _ = fs::remove_dir_all(sandbox.path(&format!("{name}.etcd")));
}

fn restore(sandbox: &Sandbox, name: &str) {
    wipe(sandbox, name);
    let command = format!("restore backup --data-dir {name}.etcd");
    sandbox.run(&command).unwrap();
}

/// Writes the file `backup`, which has one key.
async fn take_backup(sandbox: &Sandbox) {
    let member = sandbox.member("source", "").await;
    member.put("color", "blue").await;
    fs::write(sandbox.path("backup"), snapshot(&member).await).unwrap();
}

/// Prepares three members that find each other with this option.
fn three(sandbox: &Sandbox, option: &str) -> [Member; 3] {
    if option == "--initial-cluster" {
        return sandbox.listed("");
    }
    let mut members = NAMES.map(|name| sandbox.plain(name, ""));
    let (value, first) = match option {
        "--join" => (members[0].client.clone(), 1),
        _ => (members.each_ref().map(|member| &*member.peer).join(","), 0),
    };
    for member in &mut members[first..] {
        member.add_options(&format!("{option} {value}"));
    }
    members
}

async fn restore_on_every_host(option: &str) {
    let sandbox = Sandbox::new();
    take_backup(&sandbox).await;
    let mut members = three(&sandbox, option);

    for name in NAMES {
        restore(&sandbox, name);
    }
    members.iter_mut().for_each(Member::spawn);
    let mut serving = 0;
    for member in &mut members {
        if serves(member).await {
            serving += 1;
        } else {
            member.logged(OTHER_CLUSTER).await;
        }
    }
    assert!(serving <= 1, "started together, {serving} clusters serve");

    members.iter_mut().for_each(Member::kill);
    for name in NAMES {
        restore(&sandbox, name);
    }
    for (at, member) in members.iter_mut().enumerate() {
        member.spawn();
        assert_eq!(serves(member).await, at == 0, "started one after another");
    }

    // Follow the advice in the message.
    for at in [1, 2] {
        wipe(&sandbox, NAMES[at]);
        members[at].spawn();
    }
    assert_one_cluster(&members, 1).await;
}

#[tokio::test]
async fn a_backup_restored_on_every_listed_host_gives_one_cluster() {
    restore_on_every_host("--initial-cluster").await;
}

#[tokio::test]
async fn a_backup_restored_on_every_discovering_host_gives_one_cluster() {
    restore_on_every_host("--discover").await;
}

#[tokio::test]
async fn a_backup_restored_on_every_joining_host_gives_one_cluster() {
    restore_on_every_host("--join").await;
}

#[tokio::test]
async fn a_restored_member_does_not_serve_next_to_the_old_cluster() {
    let sandbox = Sandbox::new();
    take_backup(&sandbox).await;
    let mut members = sandbox.listed("");
    start_all(&mut members).await;
    members[2].stop().await;
    restore(&sandbox, "c");
    members[2].spawn();
    assert!(!serves(&mut members[2]).await);
    members[2].logged(OTHER_CLUSTER).await;

    // With the old cluster stopped, the empty members join the restored one, although they are a
    // majority and start first.
    members.iter_mut().for_each(Member::kill);
    wipe(&sandbox, "a");
    wipe(&sandbox, "b");
    start_all(&mut members).await;
    assert_one_cluster(&members, 1).await;
}

#[tokio::test]
async fn the_member_that_the_others_joined_starts_no_second_cluster() {
    let sandbox = Sandbox::new();
    take_backup(&sandbox).await;
    let mut members = three(&sandbox, "--join");
    start_all(&mut members).await;
    // The options of this member name no other member.
    let [first, second, _] = &mut members;
    first.kill();
    for prepare in [restore, wipe] {
        prepare(&sandbox, "a");
        first.spawn();
        assert!(!first.exited().await.success());
    }
    assert_eq!(first.log().matches("which expects a member").count(), 2);
    first.add_options(&format!("--join {}", second.client));
    first.start().await;
    assert_one_cluster(&members, 0).await;
}

#[tokio::test]
async fn hosts_with_one_name_neither_create_nor_restore_a_cluster() {
    let sandbox = Sandbox::new();
    take_backup(&sandbox).await;
    let mut members = NAMES.map(|name| sandbox.plain(name, ""));
    let [a, b, c] = members.each_ref().map(|it| it.peer.clone());
    let all_alike = format!("--initial-cluster a=http://{a},a=http://{b},a=http://{c}");
    let swapped = format!("--initial-cluster a=http://{b},b=http://{a},c=http://{c}");
    let refusals = [
        (&all_alike, "under this member's --name `a`"),
        (&swapped, "under the name `b`, but its --name is `a`"),
    ];
    let options = members[0].options.clone();
    for (list, refusal) in refusals {
        members[0].options = format!("{options} {list}");
        members[0].spawn();
        assert_eq!(members[0].exited().await.code(), Some(2));
        members[0].logged(refusal).await;
    }

    let restore = format!("restore backup --name a --initial-advertise-peer-urls http://{a}");
    let error = sandbox.run(&format!("{restore} {all_alike}")).unwrap_err();
    assert!(error.contains(refusals[0].1), "{error}");
}

#[tokio::test]
async fn a_majority_without_the_first_member_creates_the_cluster() {
    let sandbox = Sandbox::new();
    let mut members = sandbox.listed("");
    members[1].spawn();
    members[2].start().await;
    members[2].put("color", "blue").await;
    members[0].spawn();
    assert_one_cluster(&members, 1).await;
}

#[tokio::test]
async fn the_last_initial_member_completes_a_majority_with_either_of_the_others() {
    for lost in [0, 1] {
        let sandbox = Sandbox::new();
        let mut members = sandbox.listed("");
        members[0].spawn();
        members[1].start().await;
        members[0].put("color", "blue").await;
        members[lost].kill();
        members[2].start().await;
        members[2].put("shape", "round").await;
        members[lost].spawn();
        assert_one_cluster(&members, 2).await;
    }
}

/// Starts two of three members, and kills the first one that writes `file`.
async fn lose_the_first_to_write(file: &str, is_wiped: bool) {
    eprintln!("killed at {file}; wiped: {is_wiped}");
    let sandbox = Sandbox::new();
    let mut members = sandbox.listed("");
    members[..2].iter_mut().for_each(Member::spawn);
    let paths = ["a", "b"].map(|name| sandbox.path(&format!("{name}.etcd/member/{file}")));
    let start = std::time::Instant::now();
    let lost = loop {
        if let Some(lost) = paths.iter().position(|path| path.exists()) {
            break lost;
        }
        assert!(start.elapsed().as_secs() < 90, "nobody writes {file}");
        tokio::time::sleep(std::time::Duration::from_millis(1)).await;
    };
    members[lost].kill();
    members[2].start().await;
    members[2].put("color", "blue").await;
    // The missing founder must not hold the cluster at version 1.
    let version = raft_kv_server::formats::CLUSTER_VERSION;
    crate::versions::reaches(&members[2], version.into()).await;
    if is_wiped {
        wipe(&sandbox, NAMES[lost]);
    }
    members[lost].spawn();
    assert_one_cluster(&members, 1).await;
}

#[tokio::test]
async fn the_other_members_finish_what_a_killed_founder_has_begun() {
    lose_the_first_to_write("initial-members.txt", false).await;
    if std::env::var("CI_ALL").is_ok_and(|it| it == "1") {
        for file in [
            "vote",
            "charter",
            "initial-members.txt",
            "peers.txt",
            "snap/db",
        ] {
            tokio::join!(
                lose_the_first_to_write(file, false),
                lose_the_first_to_write(file, true),
            );
        }
    }
}

#[tokio::test]
#[ignore = "needs a second release; run it with --ignored"]
async fn initial_members_of_two_releases_form_one_cluster() {
    let Some(old) = harness::needs::variable("PREVIOUS_RELEASE") else {
        return;
    };
    for older in [&[0][..], &[0, 1], &[2]] {
        let sandbox = Sandbox::new();
        let mut members = sandbox.listed("");
        for at in older {
            members[*at].program = (&old).into();
        }
        members[0].spawn();
        members[1].start().await;
        members[0].put("color", "blue").await;
        members[2].spawn();
        assert_one_cluster(&members, 1).await;
        members[2].kill();
        wipe(&sandbox, "c");
        members[2].start().await;
        assert_one_cluster(&members, 1).await;
    }
}

#[tokio::test]
async fn a_wiped_member_replaces_its_former_self() {
    let sandbox = Sandbox::new();
    let mut members = sandbox.listed("");
    start_all(&mut members).await;
    members[0].put("color", "blue").await;
    let mut highest_id = 3;
    for at in [0, 2] {
        members[at].kill();
        wipe(&sandbox, NAMES[at]);
        members[at].start().await;
        let id = own_id(&members[at]).await;
        assert!(id > highest_id, "the id {id} was used before");
        highest_id = id;
        assert_one_cluster(&members, 1).await;
        assert_eq!(list(&members[1]).await.len(), 3);
    }
}

#[tokio::test]
async fn a_copy_of_a_running_member_does_not_serve() {
    let sandbox = Sandbox::new();
    let mut members = sandbox.listed("");
    start_all(&mut members).await;
    members[2].stop().await;
    let mut copy = std::process::Command::new("cp");
    copy.args(["-R", "c.etcd", "copy.etcd"]);
    crate::support::output(copy.current_dir(sandbox.path(""))).unwrap();
    members[2].start().await;
    let mut copy = sandbox.plain("copy", "");
    copy.spawn();
    assert!(!serves(&mut copy).await);
    copy.logged("is already running at").await;
    assert_one_cluster(&members, 0).await;
}

#[tokio::test]
async fn members_that_all_move_find_each_other_through_the_list() {
    let sandbox = Sandbox::new();
    let mut old = sandbox.listed("");
    start_all(&mut old).await;
    old[0].put("color", "blue").await;
    old.iter_mut().for_each(Member::kill);
    let mut moved = sandbox.listed("");
    start_all(&mut moved).await;
    assert_one_cluster(&moved, 1).await;
}

#[tokio::test]
async fn a_first_start_that_finds_its_port_busy_can_be_repeated() {
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "");
    let busy = TcpListener::bind(&member.peer).unwrap();
    member.spawn();
    assert!(!serves(&mut member).await);
    drop(busy);
    member.spawn();
    assert!(serves(&mut member).await);
}

#[tokio::test]
async fn a_first_start_can_be_killed_after_each_new_file() {
    let sandbox = Sandbox::new();
    let mut members = sandbox.listed("");
    let files = |name: &str| {
        let directory = fs::read_dir(sandbox.path(&format!("{name}.etcd/member")));
        let files = directory.into_iter().flatten().flatten();
        files.map(|file| file.file_name()).collect::<Vec<_>>()
    };
    let mut seen = [const { Vec::new() }; 3];
    members.iter_mut().for_each(Member::spawn);
    let start = std::time::Instant::now();
    let has_store = |seen: &Vec<std::ffi::OsString>| seen.contains(&"snap".into());
    while !seen.iter().all(has_store) {
        for (at, member) in members.iter_mut().enumerate() {
            assert_eq!(member.exit_status(), None);
            let mut new = files(NAMES[at]);
            new.retain(|file| !seen[at].contains(file));
            if !new.is_empty() {
                member.kill();
                seen[at].extend(new);
                member.spawn();
            }
        }
        assert!(start.elapsed().as_secs() < 90, "{seen:?}");
        tokio::time::sleep(std::time::Duration::from_millis(1)).await;
    }
    assert_one_cluster(&members, 0).await;
}

#[tokio::test]
async fn data_without_an_identity_never_becomes_an_empty_cluster() {
    let sandbox = Sandbox::new();
    let mut lost = sandbox.member("lost", "").await;
    lost.stop().await;
    fs::remove_file(sandbox.path("lost.etcd/member/vote")).unwrap();
    fs::create_dir(sandbox.path("interrupted.etcd")).unwrap();
    fs::write(sandbox.path("interrupted.etcd/snapshot.tmp"), "half").unwrap();
    for mut member in [lost, sandbox.plain("interrupted", "")] {
        for _ in 0..2 {
            member.spawn();
            assert!(!serves(&mut member).await);
            member.logged("the file `vote` is missing").await;
        }
    }
}

#[tokio::test]
async fn a_member_that_removes_itself_says_so_and_is_not_restarted() {
    let sandbox = Sandbox::new();
    let mut members = sandbox.listed("");
    start_all(&mut members).await;
    let member = &mut members[2];
    let id = member.all_at(0).await.unwrap().header.unwrap().member_id;
    let mut cluster = ClusterClient::new(member.channel());
    cluster
        .member_remove(MemberRemoveRequest { id })
        .await
        .unwrap();
    // `Restart=on-failure` restarts a process only if its exit code is not 0.
    assert!(member.exited().await.success());
    member.logged("removed from its cluster").await;
    member
        .logged("the member has been permanently removed from the cluster")
        .await;
    member.spawn();
    assert!(member.exited().await.success());
}

#[cfg(unix)]
#[tokio::test]
async fn a_dangling_link_as_the_data_directory_is_named() {
    let sandbox = Sandbox::new();
    std::os::unix::fs::symlink("unmounted/data", sandbox.path("a.etcd")).unwrap();
    let mut member = sandbox.plain("a", "");
    member.spawn();
    assert!(!serves(&mut member).await);
    member.logged("is a symbolic link to unmounted/data").await;
}
