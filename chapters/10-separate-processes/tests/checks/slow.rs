//! The page's program as real processes, in scenarios that are too slow for its `lesson.rs`.

#[allow(dead_code, unreachable_pub)]
#[path = "../../src/main.rs"]
mod program;

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use harness::free_address;
use lesson::processes::{Node, Program};
use program::client::{self, Outcome};
use program::protocol::{Member, Request};

const SMALL: Program = Program(env!("CARGO_BIN_EXE_ch10-small"));

fn join(id: &str, via: &Node) -> Node {
    SMALL.join(&["join", &free_address(), "--id", id, "--via", &via.address])
}

/// Starts three nodes. The third joins through a follower.
fn cluster() -> Vec<Node> {
    let one = SMALL.start(&["bootstrap", &free_address()]);
    let two = join("2", &one);
    let three = join("3", &two);
    let nodes = vec![one, two, three];
    for node in &nodes {
        SMALL.until(node, "voters [1, 2, 3]");
    }
    nodes
}

#[test]
fn an_acknowledged_number_survives_the_loss_of_the_leader() {
    let mut nodes = cluster();
    for node in &nodes {
        SMALL.add(node, 5);
    }
    drop(nodes.remove(SMALL.leader(&nodes)));
    assert_eq!(SMALL.sum(&nodes[0]), 15);
    SMALL.add(&nodes[1], 7);
    for node in &nodes {
        SMALL.until(node, "sum 22,");
    }
}

#[test]
fn without_a_majority_nothing_is_acknowledged() {
    let mut nodes = cluster();
    let leader = nodes.remove(SMALL.leader(&nodes));
    drop(nodes);
    let (code, text) = SMALL.run(&["propose", &leader.address, "5"]);
    // The outcome is unknown if the node still took itself for the leader.
    assert!(code == 3 || code == 1, "{text}");
    SMALL.until(&leader, "sum 0,");
}

#[test]
fn a_node_that_has_lost_its_memory_cannot_use_its_id_again() {
    let mut nodes = cluster();
    let address = nodes.remove(2).address.clone();
    let (code, text) = SMALL.run(&["join", &address, "--id", "3", "--via", &nodes[0].address]);
    assert!(code == 1 && text.contains("id 3 is taken"), "{text}");
}

#[test]
fn a_new_node_cannot_take_the_address_of_a_voter() {
    let mut nodes = cluster();
    let address = nodes.remove(2).address.clone();
    SMALL.sum(&nodes[0]);
    let (code, text) = SMALL.run(&["join", &address, "--id", "4", "--via", &nodes[0].address]);
    assert!(code == 1 && text.contains("belongs to node 3"), "{text}");
}

#[tokio::test]
async fn a_join_can_be_repeated_even_if_the_cluster_now_waits_for_the_new_node() {
    let one = SMALL.start(&["bootstrap", &free_address()]);
    let silent = std::net::TcpListener::bind(free_address()).expect("a port");
    let member = Member {
        id: 2,
        address: silent.local_addr().expect("an address"),
        incarnation: 7,
    };
    let join = || client::ask(one.address.parse().expect("valid"), Request::Join(member));
    assert_eq!(join().await, Outcome::Done("the voters are [1, 2]".into()));
    SMALL.until(&one, "candidate");
    assert_eq!(join().await, Outcome::Done("node 2 is a member".into()));
}

#[tokio::test]
async fn a_late_node_catches_up_from_a_snapshot() {
    let one = SMALL.start(&["bootstrap", &free_address()]);
    let address = one.address.parse().expect("an address");
    for _ in 0..1100 {
        let outcome = client::ask(address, Request::Add(1)).await;
        assert!(matches!(outcome, Outcome::Done(_)), "{outcome:?}");
    }
    SMALL.until(&join("2", &one), "sum 1100, voters [1, 2]");
}

#[test]
fn an_invalid_frame_closes_only_its_connection() {
    let one = SMALL.start(&["bootstrap", &free_address()]);
    for bytes in [&[0xff; 4][..], &[4, 0, 0, 0, 9, 9, 9, 9], &[0; 4]] {
        let mut stream = TcpStream::connect(&one.address).expect("the node listens");
        let timeout = Some(Duration::from_secs(60));
        stream.set_read_timeout(timeout).expect("a socket");
        stream.write_all(bytes).expect("a connection");
        assert_eq!(stream.read(&mut [0]).expect("a closed connection"), 0);
    }
    assert_eq!(SMALL.sum(&one), 0);
}

/// The failure that the chapter demonstrates.
#[cfg(unix)]
#[test]
fn bootstrapping_a_member_again_makes_the_nodes_disagree() {
    let mut nodes = cluster();
    SMALL.add(&nodes[0], 5);
    for node in &nodes[1..] {
        SMALL.until(node, "sum 5,");
        node.signal("STOP");
    }
    let address = nodes.remove(0).address.clone();
    let one = SMALL.start(&["bootstrap", &address]);
    SMALL.add(&one, 100);
    for node in &nodes {
        node.signal("CONT");
    }
    SMALL.until(&one, "sum 105,");
    SMALL.until(&nodes[0], "sum 5,");
}
