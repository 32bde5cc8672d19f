//! A node's first start, in which it creates or joins a cluster, including interrupted starts.

use std::time::Duration;

use raft_node::Builder;
use raft_node::transport::Transport;
use tokio::time::{sleep, timeout};

use crate::nodes::Site;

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
