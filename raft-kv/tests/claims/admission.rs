//! Who may join: added and removed members, and those of other clusters.

use std::fs;

use raft_kv_server::proto::etcdserverpb::cluster_client::ClusterClient;
use raft_kv_server::proto::etcdserverpb::{self as pb, MemberListRequest, MemberRemoveRequest};

use crate::identity::{NAMES, assert_one_cluster, list, own_id, serves, wipe};
use crate::support::{Member, Sandbox, start_all, until};

const NOT_IN_SYNC: &str =
    "etcdserver: can only promote a learner member which is in sync with leader";

/// Returns the id of the new member, or the error message.
pub(crate) async fn add(at: &Member, peer: &str, is_learner: bool) -> Result<u64, String> {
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
    // A forced cluster keeps the token too.
    founder.options = format!("{without_token} --force-new-cluster");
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
    fs::remove_file(sandbox.path("b.etcd/member/cluster-token")).unwrap();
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

/// Gives the member `id` the address `peer`.
async fn update(at: &Member, id: u64, peer: &str) {
    let peer_ur_ls = vec![format!("http://{peer}")];
    let request = pb::MemberUpdateRequest { id, peer_ur_ls };
    let mut cluster = ClusterClient::new(at.channel());
    cluster.member_update(request).await.unwrap();
}

#[tokio::test]
async fn a_member_that_moves_without_its_directory_replaces_its_former_self() {
    for state in ["existing", "new"] {
        let sandbox = Sandbox::new();
        let mut members = sandbox.listed("");
        start_all(&mut members).await;
        assert_one_cluster(&members, 0).await;
        let [a, mut b, mut old] = members;
        let mut new = sandbox.plain("d", &format!("--initial-cluster-state {state}"));
        let id = own_id(&old).await;
        update(&a, id, &new.peer).await;
        // After a read, these members know of the update too.
        tokio::join!(own_id(&b), own_id(&old));
        new.add_options(&format!(
            "--initial-cluster a={},b={},d={}",
            a.peer, b.peer, new.peer
        ));
        new.spawn();
        new.logged("and is running").await;
        old.kill();
        assert!(serves(&mut new).await, "{state}");
        until("three members", async || {
            (list(&a).await.len() == 3).then_some(())
        })
        .await;
        b.kill();
        assert_ne!(own_id(&new).await, id);
    }
}

#[tokio::test]
async fn a_member_that_has_missed_an_update_still_replaces_the_moved_member() {
    let sandbox = Sandbox::new();
    let mut members = sandbox.listed("");
    start_all(&mut members).await;
    assert_one_cluster(&members, 0).await;
    let [mut a, mut lagging, mut old] = members;
    let mut new = sandbox.plain("d", "");
    lagging.kill();
    // A read succeeds once there is a leader again.
    own_id(&a).await;
    update(&a, own_id(&old).await, &new.peer).await;
    old.kill();
    a.kill();
    lagging.spawn();
    start_existing(&mut new, "d", &[("b", &lagging)]);
    // From now on, a request to join waits at a member that has no leader.
    new.logged("cannot join").await;
    a.spawn();
    assert!(serves(&mut new).await);
    a.tolerates(1.0).await;
}

#[tokio::test]
async fn a_voter_at_the_url_of_a_learner_votes_again_after_losing_its_directory() {
    for has_run in [false, true] {
        let sandbox = Sandbox::new();
        let mut members = sandbox.listed("");
        start_all(&mut members).await;
        assert_one_cluster(&members, 0).await;
        let [a, b, mut old] = members;
        let mut new = sandbox.plain("d", "--initial-cluster-state existing");
        new.add_options(&format!("--initial-cluster a={},d={}", a.peer, new.peer));
        add(&a, &new.peer, true).await.unwrap();
        if has_run {
            new.start().await;
            new.kill();
            wipe(&sandbox, "d");
        }
        old.kill();
        fs::rename(sandbox.path("c.etcd"), sandbox.path("d.etcd")).unwrap();
        new.start().await;
        new.kill();
        wipe(&sandbox, "d");
        new.spawn();
        let mut voters = [
            (own_id(&a).await, "a", false),
            (own_id(&b).await, "b", false),
            (5, "d", false),
        ];
        voters.sort_unstable();
        lists(&a, &voters).await;
    }
}

#[tokio::test]
async fn a_member_that_is_removed_after_an_update_stays_out_at_both_urls() {
    let sandbox = Sandbox::new();
    let mut members = sandbox.listed("");
    start_all(&mut members).await;
    let [a, _b, mut old] = members;
    let (id, new) = (own_id(&old).await, sandbox.plain("d", ""));
    update(&a, id, &new.peer).await;
    ClusterClient::new(a.channel())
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
    let mut a = sandbox.plain("a", "");
    let [mut b, c] = ["b", "c"].map(|name| sandbox.plain(name, ""));
    a.start().await;
    let mut cluster = ClusterClient::new(a.channel());
    let withdrawn = add(&a, &c.peer, true).await.unwrap();
    let request = MemberRemoveRequest { id: withdrawn };
    cluster.member_remove(request).await.unwrap();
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

#[tokio::test]
async fn a_learner_sends_its_own_data_once_its_leader_has_lost_the_majority() {
    let sandbox = Sandbox::new();
    let [mut a, mut b, mut c] = NAMES.map(|name| sandbox.plain(name, ""));
    a.start().await;
    let second = add(&a, &b.peer, true).await.unwrap();
    start_existing(&mut b, "b", &[("a", &a)]);
    until("the promotion", async || promote(&a, second).await.ok()).await;
    let third = add(&a, &c.peer, true).await.unwrap();
    start_existing(&mut c, "c", &[("a", &a), ("b", &b)]);
    assert_eq!(own_id(&c).await, third);
    c.put("key", "value").await;
    crate::backups::verified(&sandbox, &c).await.unwrap();
    b.kill();
    let why = crate::backups::verified(&sandbox, &c).await.unwrap_err();
    assert!(why.contains("was cut off"), "{why}");
    assert_eq!(c.metric("raft_kv_local_backups_total").await, Some(1.0));
}

#[tokio::test]
async fn a_latecomer_with_join_waits_for_a_majority_and_completes_it_with_the_list() {
    let sandbox = Sandbox::new();
    let [mut a, mut b, mut c] = sandbox.listed("");
    tokio::join!(a.start(), b.start());
    a.put("key", "value").await;
    a.kill();

    let listed = c.options.clone();
    let (own, _) = listed.split_once("--initial-cluster").unwrap();
    c.options = format!("{own} --join http://{}", b.client);
    c.spawn();
    c.logged("`Builder::bootstrap_with`").await;
    c.kill();
    c.options = listed;
    c.start().await;
    assert_eq!(c.all_at(0).await.unwrap().count, 1);
}
