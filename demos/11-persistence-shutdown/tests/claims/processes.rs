//! Nodes that are killed, quit, move or are replaced.

use harness::free_address;
use serde_json::json;

use crate::support::Site;
use crate::support::process::{Node, run};

#[test]
fn a_killed_node_still_has_everything_that_it_acknowledged() {
    const SNAPSHOTS: [&str; 2] = ["--snapshot-every", "8"];
    let site = Site::new();
    let (mut node, _) = site.founder(&SNAPSHOTS);
    let mut sum = 2;
    for number in 1..=20 {
        node.add(number);
        sum += number;
        node.kill();
        node = site.start(1, &SNAPSHOTS);
        node.joined();
        assert_eq!(node.status()["sum"], json!(sum));
    }
    assert!(node.status()["first"].as_u64() > Some(1), "no compaction");
}

#[test]
fn a_node_that_quits_is_not_a_member_and_rejoins_at_its_next_start() {
    let site = Site::new();
    let [mut first, mut second, mut third] = site.three(&[]);
    third.type_line("quit");
    third.rest_of_line("left the cluster; to rejoin, restart this node from ");
    assert!(third.ended().0.success());
    first.until("node 3 is gone", |status| {
        status["peers"].get("3").is_none()
    });
    first.add(100);
    // The other two nodes are still a majority, but now both of them are needed.
    second.until_sum(114);

    let mut third = site.again(3);
    let found = third.line();
    assert!(found.contains("which has left cluster "), "{found}");
    third.joined();
    third.until_sum(114);
    third.add(1);
    first.until_sum(115);
    third.end_with("stop");
    let mut third = site.again(3);
    let found = third.line();
    assert!(
        found.contains(", of cluster "),
        "node 3 is a member again: {found}"
    );
}

#[test]
fn the_last_member_can_quit_and_returns_with_its_cluster() {
    let site = Site::new();
    let (mut node, _) = site.founder(&[]);
    node.add(100);
    node.type_line("quit");
    node.rest_of_line("stopped the last member; the data remains in ");
    assert!(node.ended().0.success());
    let mut node = site.again(1);
    node.joined();
    node.add(1);
    node.until_sum(103);
}

/// Runs a command, and returns the resulting error.
fn refused(node: &mut Node, command: &str) -> String {
    node.type_line(command);
    node.rest_of_line("error: ")
}

#[test]
fn only_a_lost_member_is_removed_unless_the_user_insists() {
    let site = Site::new();
    let mut nodes = site.three(&[]);
    let why = refused(&mut nodes[1], "remove 3");
    assert!(
        why.contains("node 3 is alive") && why.contains("`remove 3 anyway`"),
        "{why}"
    );
    assert!(refused(&mut nodes[1], "remove 2").contains("cannot remove itself"));
    assert!(refused(&mut nodes[1], "remove 9").contains("is not a member"));

    // The leader can be removed too. It learns of its removal and exits.
    nodes[1].type_line("remove 1 anyway");
    nodes[1].rest_of_line("removed node 1; members 2 3");
    let (status, _) = nodes[0].ended();
    assert_eq!(status.code(), Some(1));
    let log = nodes[0].log();
    assert!(
        log.contains("node 1 was removed from the cluster, and that is final"),
        "{log}"
    );
    nodes[2].add(1);
    nodes[1].until_sum(15);
}

/// The member ids, as seen by this node.
fn members(node: &mut Node) -> Vec<String> {
    let status = node.status();
    let peers = status["peers"].as_object().expect("`peers` is a map");
    peers.keys().cloned().collect()
}

/// One of three members is lost and replaced. Afterwards, the cluster can tolerate the loss of
/// another one.
#[test]
fn a_replacement_joins_and_the_lost_member_is_removed_in_one_step() {
    let site = Site::new();
    let [mut first, second, mut third] = site.three(&[]);
    let address = first.status()["peers"]["1"]
        .as_str()
        .expect("an address")
        .to_owned();
    third.kill();
    let mut fourth = site.joiner(4, &address, &["--replace", "3"]);
    assert_eq!(members(&mut fourth), ["1", "2", "4"]);
    drop(second);
    fourth.add(100);
    first.until_sum(14 + 16 + 100);
    let (status, _) = site.again(3).ended();
    assert_eq!(status.code(), Some(1), "node 3 was replaced for good");
}

/// Checks the listen address and the advertised address, at the first start and after restarts.
#[test]
fn a_node_that_listens_on_all_interfaces_needs_advertise_at_each_move() {
    let site = Site::new();
    let (mut first, member) = site.founder(&[]);
    let join = format!("1={member}");
    let told = free_address();
    let everywhere = told.replace("127.0.0.1", "0.0.0.0");
    let begin = ["--id", "2", "--join", &join, "--listen", &everywhere];
    let mut second = site.start(2, &[&begin[..], &["--advertise", &told]].concat());
    second.joined();
    second.end_with("stop");

    // Both addresses are stored.
    let mut second = site.again(2);
    assert_eq!(second.address(), everywhere);
    assert_eq!(second.status()["peers"]["2"], json!(told));
    second.end_with("stop");

    // A new address without `--advertise` is refused, and nothing changes.
    let before = std::fs::read(site.file(2)).expect("the file exists");
    let elsewhere = free_address();
    let everywhere = elsewhere.replace("127.0.0.1", "0.0.0.0");
    let (code, output, errors) = run(site.command(2, &["--listen", &everywhere]), "");
    assert_eq!((code, output.as_str()), (Some(2), ""));
    assert!(errors.contains("with --advertise HOST:PORT"), "{errors}");
    assert_eq!(
        std::fs::read(site.file(2)).expect("the file exists"),
        before
    );

    // If the node moves to a specific interface, the others use that address instead of the old
    // advertised one.
    let mut second = site.start(2, &["--listen", &elsewhere]);
    for node in [&mut first, &mut second] {
        node.until("it knows the address", |status| {
            status["peers"]["2"] == json!(elsewhere)
        });
    }
}
