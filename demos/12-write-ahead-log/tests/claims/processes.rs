//! Nodes that stop, quit or are killed, and then restart.

use std::time::Instant;

use harness::TIMEOUT;
use serde_json::json;

use crate::site::{Site, add};

#[test]
fn all_nodes_can_be_killed_at_once() {
    let site = Site::new();
    let mut nodes = site.three();
    for round in 1..=3 {
        for node in &mut nodes {
            add(node, 1);
        }
        for node in &mut nodes {
            node.kill();
        }
        nodes = [1, 2, 3].map(|id| site.start(id, &[]));
        for node in &mut nodes {
            node.joined();
            node.until_sum(3 * round);
        }
    }
}

#[test]
fn a_node_that_quits_joins_again_as_a_new_member() {
    let site = Site::new();
    let [mut first, mut second, mut third] = site.three();
    add(&mut third, 5);
    third.type_line("quit");
    third.rest_of_line("left the cluster; if you restart ");
    assert!(third.ended().0.success());
    first.until("node 3 is gone", |status| {
        status["peers"].get("3").is_none()
    });
    add(&mut second, 5);

    let mut third = site.start(3, &[]);
    third.joined();
    assert_eq!(third.until_sum(10)["id"], json!(4));
    second.end_with("quit");
    assert_eq!(add(&mut third, 1), 11);
}

#[test]
fn a_removed_node_ends_and_says_why() {
    let site = Site::new();
    let [mut first, mut second, _third] = site.three();
    second.end_with("stop");
    first.ask("remove 2 anyway");
    let mut second = site.start(2, &[]);
    assert_eq!(second.ended().0.code(), Some(1));
    assert!(second.log().contains("removed from its cluster"));
}

#[test]
fn the_last_member_can_quit_and_continue_its_cluster() {
    let site = Site::new();
    let mut node = site.start(1, &["--bootstrap"]);
    add(&mut node, 5);
    node.type_line("quit");
    node.rest_of_line("stopped the last member; the data remains in ");
    assert!(node.ended().0.success());
    let mut node = site.start(1, &[]);
    assert_eq!(add(&mut node, 1), 6);
}

#[test]
fn only_a_lost_member_is_removed_unless_the_user_insists() {
    let site = Site::new();
    let [mut first, _second, mut third] = site.three();
    let answer = first.ask("remove 3");
    assert!(answer.contains("node 3 is alive"), "{answer}");
    third.kill();
    // Node 1 may take a moment to notice that its connection to node 3 has closed.
    let deadline = Instant::now() + TIMEOUT;
    let mut removed = first.ask("remove 3");
    while removed.contains("is alive") && Instant::now() < deadline {
        removed = first.ask("remove 3");
    }
    assert_eq!(removed, "removed node 3; members 1 2");

    let member = format!(
        "1={}",
        first.status()["peers"]["1"].as_str().expect("an address")
    );
    let mut fourth = site.start(4, &["--join", &member, "--replace", "2"]);
    fourth.joined();
    first.until("node 4 has replaced node 2", |status| {
        let peers = status["peers"].as_object().expect("a map");
        peers.keys().eq(["1", "4"])
    });
}
