//! A node's first start, in which it creates or joins a cluster, including interrupted starts.

use std::time::Duration;

use raft_node::transport::{MemoryTransport, Transport};
use raft_node::{Builder, Node, Promotion, StartErrorKind};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::nodes::{List, Site, until, within};

const NAMES: [&str; 5] = ["a", "b", "c", "d", "e"];

/// Configures the node `name` with a list of the first `count` names.
fn listed(site: &Site, name: &str, count: usize) -> Builder<List, MemoryTransport> {
    let addresses = NAMES[..count].iter().map(|name| format!("{name}:1"));
    addresses.fold(site.at(name), Builder::bootstrap_with)
}

async fn start_together(nodes: Vec<Builder<List, MemoryTransport>>) -> Vec<Node<List>> {
    let starting: JoinSet<_> = nodes.into_iter().map(Builder::start).collect();
    let started = timeout(Duration::from_secs(60), starting.join_all()).await;
    let started = started.expect("all nodes start in time").into_iter();
    started.map(|node| node.expect("the node starts")).collect()
}

async fn assert_one_cluster(nodes: &[Node<List>]) {
    for node in nodes {
        assert_eq!(node.cluster(), nodes[0].cluster());
    }
    for node in nodes {
        let count = nodes.len();
        until(node, |now| {
            now.members.len() == count && now.members.keys().all(|id| now.voters.contains(id))
        })
        .await;
    }
    within(Duration::from_secs(30), || {
        nodes[0].read(|list| list.0.len())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_same_list_on_all_nodes_makes_one_cluster() {
    for round in 0..3 {
        let site = Site::new();
        let names = &NAMES[..3];
        let configure = |name: &&str| {
            let all = names.iter().map(|name| format!("{name}:1"));
            let others = all.clone().filter(|other| !other.starts_with(name));
            match round % 3 {
                0 => others.fold(site.at(name), Builder::bootstrap_with),
                1 => listed(&site, name, 3),
                _ => all.fold(listed(&site, name, 3), Builder::join),
            }
        };
        assert_one_cluster(&start_together(names.iter().map(configure).collect()).await).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn any_majority_founds_the_cluster_and_the_others_join_later() {
    for (early, late) in [("bc", "a"), ("ac", "b"), ("cde", "ab")] {
        let (site, count) = (Site::new(), early.len() + late.len());
        let configure = |names: &str| {
            let node = |name: char| listed(&site, &name.to_string(), count);
            names.chars().map(node).collect()
        };
        let mut nodes = start_together(configure(early)).await;
        assert_one_cluster(&nodes).await;
        nodes.extend(start_together(configure(late)).await);
        assert_one_cluster(&nodes).await;
        until(&nodes[0], |now| now.voters.len() == count).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_list_on_one_node_is_enough_and_a_latecomer_gets_its_reserved_id() {
    let site = Site::new();
    let joining = |name| site.at(name).join("a:1");
    let mut nodes = start_together(vec![listed(&site, "a", 3), joining("b")]).await;
    nodes.extend(start_together(vec![joining("c")]).await);
    assert_one_cluster(&nodes).await;
    assert_eq!(nodes[2].id(), 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn half_of_the_listed_nodes_found_no_cluster() {
    let site = Site::new();
    // An address that is listed twice counts once.
    let node = |name| listed(&site, name, 4).bootstrap_with("b:1").start();
    // Founding would begin after 30 ticks.
    tokio::select! {
        started = node("a") => panic!("{:?}", started.err()),
        started = node("b") => panic!("{:?}", started.err()),
        () = sleep(Duration::from_secs(2)) => {}
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn starts_that_are_interrupted_again_and_again_make_one_cluster() {
    for round in 0..2 {
        let site = Site::new();
        let keep_starting = async |name: &str, step: u64| {
            for attempt in 1.. {
                let time = Duration::from_millis(attempt * (step + round) * 10);
                match timeout(time, listed(&site, name, 3).start()).await {
                    Ok(Ok(node)) => return node,
                    // The interrupted start may still be closing its files.
                    Ok(Err(why)) if why.to_string().contains("in use") => sleep(time).await,
                    Ok(Err(why)) => panic!("{why}"),
                    Err(_) => {}
                }
            }
            unreachable!()
        };
        let all = async {
            tokio::join!(
                keep_starting("a", 3),
                keep_starting("b", 5),
                keep_starting("c", 7)
            )
        };
        let nodes = timeout(Duration::from_secs(90), all).await;
        assert_one_cluster(&<[_; 3]>::from(nodes.expect("all nodes start"))).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_lost_its_directory_does_not_create_a_second_cluster() {
    let site = Site::new();
    // The third node never starts. The other two are a majority.
    let others = ["two:1", "three:1"];
    let first = || {
        let node = site.node("one").listen("one:1");
        others.into_iter().fold(node, Builder::bootstrap_with)
    };
    // The second node is already waiting for the first, and belongs to no cluster yet.
    let second = site.node("two").listen("two:1").join("one:1").start();
    let (one, two) = tokio::join!(first().start(), second);
    let (one, two) = (one.expect("node 1 starts"), two.expect("node 2 joins"));
    one.stop().await;
    std::fs::remove_dir_all(site.directory("one")).expect("the directory is not in use");
    let refused = first().start().await.err().expect("the start is refused");
    let refused = refused.to_string();
    assert!(
        refused.contains("two:1 already belongs to a cluster"),
        "{refused}"
    );
    two.stop().await;

    // Both nodes restart, and the second node drops the first connection without answering.
    let second = async {
        let network = site.network();
        let (mut starting, _) = network.listen("two:1").await.expect("nobody else listens");
        network
            .accept(&mut starting)
            .await
            .expect("the first node connects");
        drop(starting);
        site.node("two").listen("two:1").start().await
    };
    let both = async { tokio::join!(first().start(), second) };
    let both = timeout(Duration::from_secs(30), both).await;
    let (one, two) = both.expect("the first node retries");
    let refused = one.err().expect("the start is refused").to_string();
    assert!(
        refused.contains("two:1 already belongs to a cluster"),
        "{refused}"
    );
    two.expect("the node restarts").stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_was_joining_a_cluster_does_not_create_one() {
    let site = Site::new();
    let saved = async {
        while !site.directory("one").join("vote").exists() {
            sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::select! {
        started = site.node("one").join("two:1").start() => {
            panic!("the start should wait for the missing node: {:?}", started.err())
        }
        saved = timeout(Duration::from_secs(30), saved) => saved.expect("the vote file is written"),
    }
    let refused = site.node("one").start().await.err();
    let refused = refused.expect("the start is refused").to_string();
    assert!(refused.contains("was joining a cluster"), "{refused}");

    let two = site.node("two").listen("two:1").start().await;
    let two = two.expect("the node creates a cluster");
    let one = site.node("one").join("two:1").start().await;
    assert_eq!(one.expect("the node joins").cluster(), two.cluster());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_was_creating_a_cluster_continues_after_an_interruption() {
    let site = Site::new();
    let (mut silent, _) = site
        .network()
        .listen("two:1")
        .await
        .expect("the address is free");
    let asked = site.network().accept(&mut silent);
    tokio::select! {
        started = site.node("one").bootstrap_with("two:1").start() => {
            panic!("the start should wait for the silent node: {:?}", started.err())
        }
        asked = timeout(Duration::from_secs(30), asked) => {
            asked.expect("the node connects in time").expect("the connection is accepted");
        }
    }
    let has_begun = site.directory("one").join("vote").exists();
    assert!(
        has_begun,
        "other programs recognize the directory by this file"
    );
    let one = site
        .node("one")
        .start()
        .await
        .expect("the node creates a cluster");
    assert_eq!(one.propose(1).await, Ok(1));
}

/// Starts a node for each letter of `names`, and returns them in the order of their ids.
async fn start_listed(site: &Site, names: &str, count: usize) -> Vec<Node<List>> {
    let node = |name: char| listed(site, &name.to_string(), count);
    let mut nodes = start_together(names.chars().map(node).collect()).await;
    nodes.sort_by_key(Node::id);
    nodes
}

async fn failure(node: Builder<List, MemoryTransport>) -> Option<StartErrorKind> {
    let started = node.join_timeout(Duration::from_secs(5)).start().await;
    started.err().map(|error| error.kind())
}

/// Stops a node, deletes its directory, and returns its name.
async fn wipe<'a>(site: &Site, node: &'a Node<List>) -> &'a str {
    node.stop().await;
    let name = &node.address()[..1];
    std::fs::remove_dir_all(site.directory(name)).expect("the directory is not in use");
    name
}

async fn length(node: &Node<List>) -> usize {
    within(Duration::from_secs(30), || node.read(|list| list.0.len())).await
}

#[tokio::test(flavor = "multi_thread")]
async fn late_initial_members_complete_a_majority_with_any_survivor() {
    for (early, late, survivor) in [("ab", "c", 0), ("ab", "c", 1), ("abc", "de", 2)] {
        let (site, count) = (Site::new(), early.len() + late.len());
        let mut nodes = start_listed(&site, early, count).await;
        assert_one_cluster(&nodes).await;
        within(Duration::from_secs(30), || nodes[0].propose(7)).await;
        let _survivor = nodes.remove(survivor);
        for lost in nodes {
            lost.stop().await;
        }
        let late = start_listed(&site, late, count).await;
        assert_eq!(length(&late[0]).await, 1);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_founder_can_be_lost_before_the_first_election() {
    let site = Site::new();
    let nodes = start_listed(&site, "ab", 3).await;
    nodes[0].stop().await;
    assert_eq!(length(&start_listed(&site, "c", 3).await[0]).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_seat_is_not_taken_twice_even_if_the_log_does_not_name_its_node() {
    let site = Site::new();
    let mut nodes = start_listed(&site, "abc", 5).await;
    assert_one_cluster(&nodes).await;
    // Only `c` hears from the first `d`, and the second one asks `a` first.
    nodes.sort_by_key(|node| node.address() != "c:1");
    nodes[1].stop().await;
    nodes[2].stop().await;
    let first = start_listed(&site, "d", 5).await.remove(0);
    until(&nodes[0], |now| now.reachable.contains(&first.id())).await;
    wipe(&site, &first).await;
    nodes[0].stop().await;

    let nodes = start_listed(&site, "abc", 5).await;
    let second = start_together(vec![listed(&site, "d", 5).join("a:1")]).await;
    let (first, second) = (first.id(), second[0].id());
    assert_ne!(first, second);
    until(&nodes[0], |now| {
        now.voters.contains(&second) && !now.voters.contains(&first)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_initial_member_does_not_join_a_cluster_that_does_not_expect_it() {
    let site = Site::new();
    let live = start_together(vec![site.at("a")]).await;
    let refused = failure(listed(&site, "b", 3)).await;
    assert_eq!(refused, Some(StartErrorKind::NotAdmitted));
    assert_eq!(live[0].roster().len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_with_different_tokens_or_lists_found_no_cluster_together() {
    let site = Site::new();
    let failures = tokio::join!(
        failure(listed(&site, "a", 2).cluster_token("live")),
        failure(listed(&site, "b", 2).cluster_token("test")),
        failure(site.at("c").bootstrap_with("a:1")),
    );
    assert_eq!(
        <[_; 3]>::from(failures),
        [Some(StartErrorKind::TimedOut); 3]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_initial_member_stays_out_until_it_is_added_or_told_to_join() {
    let site = Site::new();
    let mut nodes = start_listed(&site, "abc", 3).await;
    for is_added in [true, false] {
        assert_one_cluster(&nodes).await;
        let removed = nodes.remove(2);
        let name = wipe(&site, &removed).await;
        within(Duration::from_secs(30), || nodes[0].remove(removed.id())).await;
        let refused = failure(listed(&site, name, 3)).await;
        assert_eq!(refused, Some(StartErrorKind::NotAdmitted));

        let mut node = listed(&site, name, 3);
        if is_added {
            let reserving = nodes[0].reserve(removed.address(), Promotion::Automatic);
            reserving.await.expect("the address is free");
        } else {
            node = node.join(nodes[0].address());
        }
        nodes.extend(start_together(vec![node]).await);
    }
    assert_one_cluster(&nodes).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn empty_members_found_no_cluster_while_an_unlisted_member_calls_them() {
    let site = Site::new();
    let pair = |patience| ["a", "b"].map(|name| listed(&site, name, 3).join_timeout(patience));
    let founders = start_together(pair(Duration::from_secs(60)).into()).await;
    let caller = site.at("x").join("a:1").start().await.unwrap();
    caller.joined().await.unwrap();
    for node in &founders {
        node.stop().await;
    }
    for name in ["a", "b"] {
        std::fs::rename(site.directory(name), site.directory(&format!("old {name}"))).unwrap();
    }
    let [a, b] = pair(Duration::from_secs(4));
    for started in <[_; 2]>::from(tokio::join!(a.start(), b.start())) {
        let why = started.err().expect("it waits").to_string();
        assert!(why.contains("the node at x:1 expects a member"), "{why}");
    }
    caller.stop().await;
    assert_one_cluster(&start_together(pair(Duration::from_secs(60)).into()).await).await;
}
