//! A node's first start, in which it creates or joins a cluster, including interrupted starts.

use std::time::Duration;

use raft_node::transport::{MemoryTransport, Transport};
use raft_node::{Builder, Node};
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
            now.voters.len() == count && now.members.len() == count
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
    }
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
