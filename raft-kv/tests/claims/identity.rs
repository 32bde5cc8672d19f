//! One cluster, one identity: first starts, and directories that were wiped, copied or restored.

use std::fs;
use std::net::TcpListener;

use raft_kv_server::proto::etcdserverpb::cluster_client::ClusterClient;
use raft_kv_server::proto::etcdserverpb::{self as pb, MemberListRequest, MemberRemoveRequest};

use crate::backups::snapshot;
use crate::support::{Member, Sandbox, start_all, until};

const NAMES: [&str; 3] = ["a", "b", "c"];

/// The part of the message with which a member refuses to run next to another cluster.
const OTHER_CLUSTER: &str = "but among the listed peers";

async fn is_ready(member: &Member) -> bool {
    matches!(member.probe("/readyz").await, Ok((200, _)))
}

/// Waits until a member is ready or has exited, and returns whether it is ready.
async fn serves(member: &mut Member) -> bool {
    until("a member that serves or exits", async || {
        match member.exit_status() {
            Some(_) => Some(false),
            None => is_ready(member).await.then_some(true),
        }
    })
    .await
}

async fn list(member: &Member) -> Vec<pb::Member> {
    let request = MemberListRequest::default();
    let answer = ClusterClient::new(member.channel())
        .member_list(request)
        .await;
    answer.unwrap().into_inner().members
}

/// Checks that the members are the three voters of one cluster, and that it has `keys` keys.
async fn assert_one_cluster(members: &[Member; 3], keys: i64) {
    let mut clusters = Vec::new();
    for member in members {
        member.tolerates(1.0).await;
        let all = until("a read", async || member.all_at(0).await.ok()).await;
        assert_eq!(all.count, keys);
        clusters.push(all.header.unwrap().cluster_id);
    }
    assert_eq!(clusters, [clusters[0]; 3]);
}

fn wipe(sandbox: &Sandbox, name: &str) {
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
async fn lose_the_first_to_write(file: &str, is_wiped: bool, options: &str) {
    eprintln!("killed at {file}; wiped: {is_wiped}; options: {options}");
    let sandbox = Sandbox::new();
    let mut members = sandbox.listed(options);
    members[..2].iter_mut().for_each(Member::spawn);
    let paths = ["a", "b"].map(|name| sandbox.path(&format!("{name}.etcd/{file}")));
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
    let version = if options.is_empty() {
        raft_kv_server::formats::CLUSTER_VERSION
    } else {
        3
    };
    crate::versions::reaches(&members[2], version.into()).await;
    if is_wiped {
        wipe(&sandbox, NAMES[lost]);
    }
    members[lost].spawn();
    assert_one_cluster(&members, 1).await;
}

#[tokio::test]
async fn the_other_members_finish_what_a_killed_founder_has_begun() {
    lose_the_first_to_write("initial-members.txt", false, "--max-cluster-version 3").await;
    if std::env::var("CI_ALL").is_ok_and(|it| it == "1") {
        for file in [
            "vote",
            "charter",
            "initial-members.txt",
            "peers.txt",
            "store.redb",
        ] {
            tokio::join!(
                lose_the_first_to_write(file, false, ""),
                lose_the_first_to_write(file, true, ""),
            );
        }
    }
}

#[tokio::test]
async fn a_member_of_a_new_cluster_does_not_join_another_one() {
    let sandbox = Sandbox::new();
    let mut live = sandbox.listed("");
    start_all(&mut live).await;
    let mut stranger = sandbox.plain("x", "");
    let wrong = format!("--initial-cluster x={},y={}", stranger.peer, live[0].peer);
    stranger.add_options(&wrong);
    stranger.spawn();
    assert!(!serves(&mut stranger).await);
    stranger.logged("expects no member").await;

    // At a member's address, only the token shows that another cluster is meant.
    live[2].kill();
    wipe(&sandbox, "c");
    live[2].add_options("--initial-cluster-token test");
    live[2].spawn();
    assert!(!serves(&mut live[2]).await);
    live[2].logged("has another token").await;
    assert_eq!(list(&live[0]).await.len(), 3);
}

#[tokio::test]
async fn members_know_their_token_without_the_flag() {
    let sandbox = Sandbox::new();
    let mut founder = sandbox.plain("a", "");
    let without_token = founder.options.clone();
    founder.add_options("--initial-cluster-token live");
    founder.start().await;
    founder.kill();
    founder.options = without_token;
    founder.start().await;
    let mut joiner = sandbox.plain("b", &format!("--join {}", founder.client));
    joiner.spawn();
    own_id(&joiner).await;
    let mut stranger = sandbox.plain("x", "--initial-cluster-token test");
    add(&joiner, &stranger.peer, false).await.unwrap();
    founder.kill();

    let list = format!("x={},b={}", stranger.peer, joiner.peer);
    stranger.add_options(&format!("--initial-cluster {list}"));
    stranger.spawn();
    stranger.logged("has another token").await;
    assert!(!serves(&mut stranger).await);
}

#[tokio::test]
async fn a_token_counts_even_if_the_listed_members_do_not_know_it() {
    let sandbox = Sandbox::new();
    let mut a = sandbox.plain("a", "--initial-cluster-token live");
    a.start().await;
    let mut b = sandbox.plain("b", &format!("--join {}", a.client));
    b.spawn();
    until("a read", async || b.all_at(0).await.ok()).await;
    // Like a member that has joined with an older release.
    b.kill();
    fs::remove_file(sandbox.path("b.etcd/cluster-token")).unwrap();
    b.spawn();
    own_id(&b).await;
    let mut stranger = sandbox.plain("x", "--initial-cluster-token test");
    // Until a member is removed, `b` also names the one that it has joined through.
    let id = add(&b, &stranger.peer, false).await.unwrap();
    let mut cluster = ClusterClient::new(b.channel());
    cluster
        .member_remove(MemberRemoveRequest { id })
        .await
        .unwrap();
    add(&b, &stranger.peer, false).await.unwrap();
    stranger.add_options(&format!(
        "--initial-cluster x={},b={}",
        stranger.peer, b.peer
    ));
    stranger.spawn();
    assert!(!serves(&mut stranger).await);
    stranger.logged("has another token").await;
}

#[tokio::test]
async fn a_member_that_is_removed_after_an_update_stays_out_at_both_urls() {
    let sandbox = Sandbox::new();
    let mut members = sandbox.listed("");
    start_all(&mut members).await;
    let [a, _b, mut old] = members;
    let (id, new) = (own_id(&old).await, sandbox.plain("d", ""));
    let mut cluster = ClusterClient::new(a.channel());
    let peer_ur_ls = vec![format!("http://{}", new.peer)];
    let request = pb::MemberUpdateRequest { id, peer_ur_ls };
    cluster.member_update(request).await.unwrap();
    cluster
        .member_remove(MemberRemoveRequest { id })
        .await
        .unwrap();
    old.kill();
    wipe(&sandbox, "c");
    for (name, mut member) in [("c", old), ("d", new)] {
        start_existing(&mut member, name, &[("a", &a)]);
        assert!(!serves(&mut member).await, "{name}");
        member.logged("this node's address was removed").await;
    }
}

#[tokio::test]
async fn a_removed_member_stays_out_until_it_is_added_or_told_to_join() {
    let sandbox = Sandbox::new();
    let [mut a, mut b] = ["a", "b"].map(|name| sandbox.plain(name, ""));
    a.start().await;
    a.stop().await;
    let discover = format!("--discover {},{}", a.peer, b.peer);
    a.add_options(&discover);
    a.start().await;
    let new = format!("--initial-cluster a={},b={}", a.peer, b.peer);
    let existing = format!("{new} --initial-cluster-state existing");
    let join = format!("--join {}", a.client);
    let plain = b.options.clone();
    let mut enters = async |options: &str| {
        b.kill();
        wipe(&sandbox, "b");
        b.options = format!("{plain} {options}");
        b.spawn();
        // A learner serves reads, but does not report that it is ready.
        let has_entered = until("a read or an exit", async || match b.exit_status() {
            Some(_) => Some(false),
            None => b.all_at(0).await.ok().map(|_| true),
        });
        if !has_entered.await {
            b.logged("this node's address was removed").await;
            return false;
        }
        let request = MemberRemoveRequest {
            id: own_id(&b).await,
        };
        let mut cluster = ClusterClient::new(a.channel());
        cluster.member_remove(request).await.unwrap();
        true
    };
    assert!(enters(&discover).await);
    for options in [&new, &existing, &discover] {
        assert!(!enters(options).await, "{options}");
    }
    assert!(enters(&join).await);
    add(&a, &b.peer, false).await.unwrap();
    b.kill();
    wipe(&sandbox, "b");
    b.options = format!("{plain} {existing}");
    b.start().await;
}

#[tokio::test]
#[ignore = "needs a second release; run it with --ignored"]
async fn initial_members_of_two_releases_form_one_cluster() {
    let Some(old) = harness::needs::variable("PREVIOUS_RELEASE") else {
        return;
    };
    for older in [&[0][..], &[0, 1], &[2]] {
        let sandbox = Sandbox::new();
        let mut members = sandbox.listed("--max-cluster-version 3");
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
    fs::create_dir(sandbox.path("copy.etcd")).unwrap();
    for file in fs::read_dir(sandbox.path("c.etcd")).unwrap().flatten() {
        fs::copy(
            file.path(),
            sandbox.path("copy.etcd").join(file.file_name()),
        )
        .unwrap();
    }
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
        let directory = fs::read_dir(sandbox.path(&format!("{name}.etcd")));
        let files = directory.into_iter().flatten().flatten();
        files.map(|file| file.file_name()).collect::<Vec<_>>()
    };
    let mut seen = [const { Vec::new() }; 3];
    members.iter_mut().for_each(Member::spawn);
    let start = std::time::Instant::now();
    let has_store = |seen: &Vec<std::ffi::OsString>| seen.contains(&"store.redb".into());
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
    fs::remove_file(sandbox.path("lost.etcd/vote")).unwrap();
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

const NOT_IN_SYNC: &str =
    "etcdserver: can only promote a learner member which is in sync with leader";

/// Returns the id of the new member, or the error message.
async fn add(at: &Member, peer: &str, is_learner: bool) -> Result<u64, String> {
    let request = pb::MemberAddRequest {
        peer_ur_ls: vec![format!("http://{peer}")],
        is_learner,
    };
    let added = ClusterClient::new(at.channel()).member_add(request).await;
    let added = added.map_err(|status| status.message().to_owned())?;
    let pb::MemberAddResponse {
        member, members, ..
    } = added.into_inner();
    let member = member.unwrap();
    assert!(
        members.contains(&member),
        "{member:?} is not in {members:?}"
    );
    Ok(member.id)
}

async fn promote(at: &Member, id: u64) -> Result<(), String> {
    let mut cluster = ClusterClient::new(at.channel());
    let promoted = cluster
        .member_promote(pb::MemberPromoteRequest { id })
        .await;
    promoted
        .map(drop)
        .map_err(|status| status.message().to_owned())
}

/// Waits until `at` lists these ids, names and learner flags.
async fn lists(at: &Member, expected: &[(u64, &str, bool)]) {
    until(&format!("the members {expected:?}"), async || {
        let request = MemberListRequest { linearizable: true };
        let answer = ClusterClient::new(at.channel()).member_list(request).await;
        let members = answer.ok()?.into_inner().members;
        let found = members.iter().map(|it| (it.id, &*it.name, it.is_learner));
        found.eq(expected.iter().copied()).then_some(())
    })
    .await;
}

/// Waits until a member answers, and returns the id in its response header.
async fn own_id(member: &Member) -> u64 {
    let all = until("a read", async || member.all_at(0).await.ok()).await;
    all.header.unwrap().member_id
}

/// Starts a member with the flags that kubeadm derives from the member list.
fn start_existing(member: &mut Member, name: &str, others: &[(&str, &Member)]) {
    let mut list = vec![format!("{name}=http://{}", member.peer)];
    list.extend(
        others
            .iter()
            .map(|(name, it)| format!("{name}=http://{}", it.peer)),
    );
    let list = list.join(",");
    member.add_options(&format!(
        "--initial-cluster-state existing --initial-cluster {list}"
    ));
    member.spawn();
}

#[tokio::test]
async fn an_added_learner_keeps_its_id_and_its_role_until_any_member_promotes_it() {
    let sandbox = Sandbox::new();
    // With so few entries between snapshots, new members learn their roles from a snapshot.
    let [mut a, mut b, mut c] = NAMES.map(|name| sandbox.plain(name, "--snapshot-count 5"));
    a.start().await;

    // kubeadm's sequence: list, add a learner, start it, poll, and promote it by the first id.
    lists(&a, &[(1, "a", false)]).await;
    let second = add(&a, &b.peer, true).await.unwrap();
    let again = add(&a, &b.peer, true).await;
    assert_eq!(again.unwrap_err(), "etcdserver: Peer URLs already exists");
    assert_eq!(promote(&a, second).await.unwrap_err(), NOT_IN_SYNC);
    for _ in 0..20 {
        a.put("key", "value").await;
    }
    start_existing(&mut b, "b", &[("a", &a)]);
    let learning = [(1, "a", false), (second, "b", true)];
    lists(&a, &learning).await;
    assert_eq!(own_id(&b).await, second);

    b.signal("STOP");
    assert_eq!(promote(&a, second).await.unwrap_err(), NOT_IN_SYNC);
    a.put("key", "without the learner").await;
    for member in [&mut a, &mut b] {
        member.kill();
        member.spawn();
    }
    assert_eq!(own_id(&b).await, second);
    b.put("key", "through the learner").await;
    lists(&b, &learning).await;
    until("the promotion", async || promote(&a, second).await.ok()).await;
    let again = promote(&b, second).await.unwrap_err();
    assert_eq!(again, "etcdserver: can only promote a learner member");

    // A learner that loses its directory gets another id, but no vote.
    let third = add(&b, &c.peer, true).await.unwrap();
    start_existing(&mut c, "c", &[("a", &a), ("b", &b)]);
    assert_eq!(own_id(&c).await, third);
    c.kill();
    wipe(&sandbox, "c");
    c.spawn();
    let third = own_id(&c).await;
    c.put("key", "through the new learner").await;
    lists(
        &c,
        &[(1, "a", false), (second, "b", false), (third, "c", true)],
    )
    .await;
    let is_leader = a.metric("etcd_server_is_leader").await.unwrap() > 0.0;
    let follower = if is_leader { &b } else { &a };
    until("the promotion", async || {
        promote(follower, third).await.ok()
    })
    .await;
    assert_one_cluster(&[a, b, c], 1).await;
}

#[tokio::test]
async fn an_added_member_can_move_or_be_removed_before_it_starts_and_then_keeps_its_id() {
    let sandbox = Sandbox::new();
    let mut a = sandbox.plain("a", "--max-cluster-version 2");
    let [mut b, c] = ["b", "c"].map(|name| sandbox.plain(name, ""));
    a.start().await;
    let refused = add(&a, &b.peer, true).await.unwrap_err();
    assert!(refused.contains("needs cluster version 3"), "{refused}");
    let placeholder = add(&a, &b.peer, false).await.unwrap();
    a.stop().await;
    a.options = a.options.replace("--max-cluster-version 2", "");
    a.start().await;

    let mut cluster = ClusterClient::new(a.channel());
    let withdrawn = until("version 3", async || add(&a, &c.peer, true).await.ok()).await;
    for id in [placeholder, withdrawn] {
        cluster
            .member_remove(MemberRemoveRequest { id })
            .await
            .unwrap();
    }
    let id = add(&a, &c.peer, false).await.unwrap();
    assert_ne!(id, withdrawn);
    lists(&a, &[(1, "a", false), (id, "", false)]).await;
    a.put("key", "the new member costs no quorum yet").await;
    let peer_ur_ls = vec![format!("http://{}", b.peer)];
    let request = pb::MemberUpdateRequest { id, peer_ur_ls };
    cluster.member_update(request).await.unwrap();
    start_existing(&mut b, "b", &[("a", &a)]);
    lists(&a, &[(1, "a", false), (id, "b", false)]).await;
    assert_eq!(own_id(&b).await, id);
}

#[tokio::test]
async fn repair_does_not_promote_a_learner_that_an_operator_has_added() {
    let sandbox = Sandbox::new();
    let mut members = ["a", "b", "c", "d"].map(|name| sandbox.plain(name, ""));
    let peers = members.each_ref().map(|member| &*member.peer).join(",");
    for member in &mut members {
        member.add_options(&format!("--discover {peers}"));
    }
    let [a, b, c, d] = &mut members;
    a.spawn();
    a.logged("no cluster found yet").await;
    sandbox.run(&format!("init --discover {}", a.peer)).unwrap();
    own_id(a).await;
    let held = add(a, &b.peer, true).await.unwrap();
    // Repair promotes the first two learners that are ready, which would include `b`.
    for member in [b, c, d] {
        member.spawn();
        own_id(member).await;
    }
    a.tolerates(1.0).await;
    let voters = [
        (1, "a", false),
        (held, "b", true),
        (held + 1, "c", false),
        (held + 2, "d", false),
    ];
    lists(a, &voters).await;
}
