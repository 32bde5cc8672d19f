//! Nodes whose directories were wiped, copied or mixed up.

use std::fs;
use std::time::Duration;

use raft_node::transport::MemoryTransport;
use raft_node::{Builder, Node, StopKind};
use tokio::time::timeout;

use crate::nodes::{List, Site, until, within};

const PATIENCE: Duration = Duration::from_secs(60);

pub(crate) fn copy(site: &Site, from: &str, to: &str) {
    let _ = fs::remove_dir_all(site.directory(to));
    fs::create_dir(site.directory(to)).expect("the disk works");
    for file in fs::read_dir(site.directory(from)).expect("the directory exists") {
        let file = file.expect("the directory can be read");
        fs::copy(file.path(), site.directory(to).join(file.file_name())).expect("the disk works");
    }
}

async fn start(node: Builder<List, MemoryTransport>) -> Node<List> {
    let started = timeout(PATIENCE, node.start()).await;
    started.expect("the start ends").expect("the node starts")
}

async fn refusal(node: Builder<List, MemoryTransport>) -> String {
    let started = timeout(PATIENCE, node.start()).await;
    let refused = started.expect("the start ends").err();
    refused.expect("the start is refused").to_string()
}

async fn stopped(node: &Node<List>) -> String {
    let why = timeout(PATIENCE, node.stopped_because()).await;
    why.expect("the node stops")
}

/// Makes each directory the only member of a cluster, as restoring a backup does.
async fn separate_clusters(site: &Site, names: &[&str]) {
    for name in names {
        start(site.at(name)).await.stop().await;
    }
}

fn listed(site: &Site, name: &str) -> Builder<List, MemoryTransport> {
    let list = ["a:1", "b:1", "c:1"].into_iter();
    list.fold(site.at(name), Builder::bootstrap_with)
}

#[tokio::test(flavor = "multi_thread")]
async fn of_several_clusters_that_start_together_at_most_one_runs() {
    let site = Site::new();
    separate_clusters(&site, &["a", "b", "c"]).await;
    let started = |name| listed(&site, name).start();
    let all = <[_; 3]>::from(tokio::join!(started("a"), started("b"), started("c")));
    assert!(all.iter().flatten().count() <= 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_has_given_way_does_not_serve_while_the_other_cluster_is_down() {
    let site = Site::new();
    separate_clusters(&site, &["a", "b"]).await;
    let a = start(listed(&site, "a")).await;
    let why = refusal(listed(&site, "b")).await;
    let expected = format!("a:1 belongs to cluster {:016x}", a.cluster());
    assert!(why.contains(&expected), "{why}");
    assert_eq!(a.propose(1).await, Ok(1));

    a.stop().await;
    let mut waiting = tokio::spawn(listed(&site, "b").start());
    assert!(timeout(Duration::from_secs(1), &mut waiting).await.is_err());
    // The operator decides to keep the cluster of `b`.
    fs::remove_dir_all(site.directory("a")).expect("the directory is not in use");
    let a = start(listed(&site, "a")).await;
    let b = waiting.await.expect("no panic").expect("the node starts");
    assert_eq!(a.cluster(), b.cluster());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_runs_alone_stops_when_a_peer_appears_in_another_cluster() {
    let site = Site::new();
    separate_clusters(&site, &["a"]).await;
    let a = start(listed(&site, "a")).await;
    let _b = start(site.at("b")).await;
    assert!(stopped(&a).await.contains("b:1 belongs to cluster"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_without_a_list_stops_when_its_old_cluster_returns() {
    let site = Site::new();
    let a = start(site.at("a")).await;
    let b = start(site.at("b").join("a:1")).await;
    b.joined().await.expect("the node runs");
    b.stop().await;
    a.stop().await;
    fs::remove_dir_all(site.directory("a")).expect("the directory is not in use");
    let a = start(site.at("a")).await;
    let _b = start(site.at("b")).await;
    assert!(stopped(&a).await.contains("which expects a member"));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_address_of_a_removed_member_is_free_for_another_cluster() {
    let site = Site::new();
    let a = start(site.at("a")).await;
    let b = start(site.at("b").join("a:1").stay_learner()).await;
    b.stop().await;
    a.remove(b.id()).await.expect("the only voter runs");
    let returned = start(site.at("b")).await;
    assert!(stopped(&returned).await.contains("removed"));
    returned.stop().await;
    let other = start(site.node("other").listen("b:1")).await;
    assert_eq!(other.propose(1).await, Ok(1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_ignores_listed_strangers_unless_they_have_replaced_half_of_its_members() {
    let site = Site::new();
    let [one, two, three] = site.three().await;
    let mut others = vec![start(site.at("a")).await, start(site.at("b")).await];
    three.stop().await;
    let three = start(site.node("three").peer("a:1").peer("b:1")).await;
    within(PATIENCE, || three.read(|list| list.0.len())).await;

    for node in [&three, &two, &one] {
        node.stop().await;
    }
    let listing = || site.node("three").peer(one.address()).peer(two.address());
    for (name, former) in [("c", &one), ("d", &two)] {
        start(listing()).await.stop().await;
        others.push(start(site.node(name).listen(former.address()).join("a:1")).await);
    }
    let why = refusal(listing()).await;
    assert_eq!(why.matches(" belongs to cluster").count(), 3, "{why}");
}

#[cfg(unix)]
#[tokio::test]
async fn only_the_owner_can_read_new_files() {
    use std::os::unix::fs::PermissionsExt;
    let site = Site::new();
    start(site.at("a")).await.stop().await;
    let files = site.directory("a").read_dir().unwrap();
    for path in files
        .map(|it| it.unwrap().path())
        .chain([site.directory("a")])
    {
        let mode = path.metadata().unwrap().permissions().mode();
        assert_eq!(mode & 0o77, 0, "{}", path.display());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_node_does_not_choose_between_two_clusters() {
    let site = Site::new();
    let _others = (start(site.at("a")).await, start(site.at("b")).await);
    let why = refusal(listed(&site, "c")).await;
    assert!(why.contains("but the node at b:1 belongs"), "{why}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wiped_node_replaces_its_former_self() {
    let site = Site::new();
    let [one, two, three] = site.three().await;
    three.stop().await;
    fs::remove_dir_all(site.directory("three")).expect("the directory is not in use");
    let new = start(site.node("three").join(one.address())).await;
    assert_eq!(new.address(), three.address());
    let expected = [one.id(), two.id(), new.id()];
    until(&one, |status| {
        assert!(status.voters.len() <= 3, "{status:?}");
        status.members.keys().eq(&expected) && status.voters == expected
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_of_a_running_node_does_not_start() {
    let site = Site::new();
    let [_one, _two, three] = site.three().await;
    three.stop().await;
    copy(&site, "three", "copy");
    let _three = start(site.node("three")).await;
    let why = refusal(site.node("copy")).await;
    assert!(why.contains("already running at three:1"), "{why}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_whose_copy_has_taken_its_place_stops() {
    let site = Site::new();
    let [one, two, three] = site.three().await;
    three.stop().await;
    copy(&site, "three", "copy");
    let moved = start(site.node("copy")).await;
    for node in [&one, &two] {
        until(node, |status| {
            status.members[&moved.id()] == "copy:1" && status.reachable.contains(&moved.id())
        })
        .await;
    }
    let original = start(site.node("three")).await;
    let why = stopped(&original).await;
    assert!(why.contains("already running at copy:1"), "{why}");
    within(PATIENCE, || moved.read(|list| list.0.len())).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_on_an_old_copy_of_its_directory_stops() {
    let site = Site::new();
    // A new leader would not know what the node has acknowledged, so avoid elections.
    let node = |name| site.node(name).tick(Duration::from_millis(500));
    let one = start(node("one")).await;
    let two = || node("two").join(one.address()).stay_learner();
    let first = start(two()).await;
    within(PATIENCE, || first.read(|list| list.0.len())).await;
    first.stop().await;
    copy(&site, "two", "old");
    let second = start(two()).await;
    within(PATIENCE, || one.propose(1)).await;
    let last = one.status().await.expect("the node runs").last;
    while one.replication().await.expect("node 1 leads").stored[&2] < last {
        tokio::task::yield_now().await;
    }
    second.stop().await;
    copy(&site, "old", "two");
    let old = start(two()).await;
    let why = stopped(&old).await;
    assert!(why.contains("old copy"), "{why}");
    assert_eq!(old.stopped().await.kind(), StopKind::LostEntries);
    // Without its leader, the node would not notice the loss again.
    one.stop().await;
    assert!(refusal(two()).await.contains("has lost entries"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_leaves_says_so() {
    let site = Site::new();
    let [one, _two, three] = site.three().await;
    three.leave().await.expect("two members remain");
    assert!(stopped(&three).await.contains("removed from its cluster"));
    one.stop().await;
    assert!(three.is_removed() && !one.is_removed());
}
