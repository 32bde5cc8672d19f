//! Nodes that end on a signal or a failed write, and what they leave on disk.
#![cfg(unix)]

use std::{fs, thread};

use serde_json::json;

use crate::support::process::{Node, a_second};
use crate::support::{Site, program};

/// Sends a signal, and waits for the node to exit.
fn end_with_signal(node: &mut Node, signal: &str, code: i32) {
    node.process.signal(signal);
    let (status, took) = node.ended();
    assert_eq!(status.code(), Some(code), "{signal}: {}", node.log());
    let limit = a_second(program(None, &["--help"]));
    assert!(took < limit, "{signal}: {took:?} of {limit:?}");
}

/// Runs a test once per signal, in parallel.
fn with_each_signal(claim: impl Fn(&str) + Sync) {
    thread::scope(|scope| {
        for signal in ["INT", "TERM"] {
            scope.spawn(|| claim(signal));
        }
    });
}

#[test]
fn ctrl_c_and_sigterm_end_a_node_within_a_second_and_its_state_is_stored() {
    with_each_signal(|signal| {
        let site = Site::new();
        let (mut first, address) = site.founder(&[]);
        let mut second = site.joiner(2, &address, &[]);
        second.add(100);
        first.kill();
        // One of two nodes is not a majority, so this proposal and this `quit` both wait.
        second.type_line("p 1");
        second.type_line("quit");
        end_with_signal(&mut second, signal, 0);
        let (mut first, mut second) = (site.again(1), site.again(2));
        first.joined();
        second.joined();
        second.until("it has what was acknowledged", |status| {
            status["sum"] == json!(106) || status["sum"] == json!(107)
        });
    });
}

/// Checks that a node that cannot store a proposal does not acknowledge it, reports the reason, and
/// exits with code 1.
fn has_stopped_because(mut node: Node, why: &str) {
    let (status, _) = node.ended();
    assert_eq!(status.code(), Some(1), "{}", node.log());
    assert!(
        !node.said().contains("propose 1000: applied"),
        "{}",
        node.said()
    );
    let log = node.log();
    let told = format!("error: the node has stopped: {why}");
    assert!(log.contains(&told), "{log}");
    assert!(!log.contains("panicked"), "{log}");
}

#[test]
fn a_file_that_cannot_be_created_stops_the_node_without_losing_acknowledged_data() {
    let site = Site::new();
    let (mut node, _) = site.founder(&[]);
    node.add(100);
    let taken = site.directory(1).join("node.raft.tmp");
    fs::create_dir(&taken).expect("the directory can be created");
    node.type_line("p 1000");
    has_stopped_because(node, "cannot create ");

    fs::remove_dir(&taken).expect("the directory is empty");
    let mut node = site.again(1);
    node.joined();
    assert_eq!(node.status()["sum"], json!(102));
}

#[test]
fn the_remains_of_an_interrupted_write_are_removed() {
    let site = Site::new();
    let (mut node, _) = site.founder(&[]);
    node.add(100);
    node.kill();
    let left = site.directory(1).join("node.raft.tmp");
    fs::write(&left, b"half a fi").expect("the file is writable");
    let mut node = site.again(1);
    node.joined();
    assert_eq!(node.status()["sum"], json!(102));
    node.end_with("stop");
    assert!(!left.exists());
}
