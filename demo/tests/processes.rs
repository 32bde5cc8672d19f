//! The program as real processes.

use std::fs;
use std::path::Path;
use std::process::Command;

use harness::poll::blocking::eventually;
use harness::{Console, free_address, run};
use tempfile::{TempDir, tempdir};

fn command(data: &TempDir, name: &str, flags: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_demo"));
    command
        .current_dir(data)
        .args(["--tick-ms", "30", "--data-dir", name]);
    command.args(flags.split_whitespace());
    command
}

fn start(data: &TempDir, name: &str, flags: &str) -> Console {
    Console::start(command(data, name, flags))
}

/// Starts a new node, and waits until it has joined.
fn new_member(data: &TempDir, name: &str, flags: &str) -> Console {
    let mut node = start(data, name, &format!("--listen {} {flags}", free_address()));
    node.rest_of_line("joined cluster ");
    node
}

/// Returns three members, and the flag with which another node joins them.
fn three(data: &TempDir) -> ([Console; 3], String) {
    let mut one = new_member(data, "one", "--bootstrap");
    let join = format!("--join {}", until_status(&mut one, "leader 1", &[1])[0]);
    let [two, three] = ["two", "three"].map(|name| new_member(data, name, &join));
    ([one, two, three], join)
}

/// Waits for a status that contains `text` and lists exactly the members `ids`. Returns them.
fn until_status(node: &mut Console, text: &str, ids: &[u64]) -> Vec<String> {
    eventually(|| {
        node.type_line("s");
        let status = format!("node {}", node.rest_of_line("node "));
        let (_, members) = status.split_once("members ").unwrap();
        let members: Vec<String> = members.split_whitespace().map(str::to_owned).collect();
        let listed = members.iter().map(|it| it.split_once('=').unwrap().0);
        let is_right = status.contains(text) && listed.eq(ids.iter().map(u64::to_string));
        is_right.then_some(members).ok_or(status)
    })
}

fn add(node: &mut Console, number: u64, sum: u64) {
    node.type_line(&format!("p {number}"));
    let answer = node.rest_of_line(&format!("propose {number}: "));
    assert_eq!(answer, format!("applied, the sum is {sum}"));
}

#[test]
fn a_cluster_survives_a_kill_of_all_nodes_and_a_member_leaves_and_returns() {
    let data = tempdir().unwrap();
    let (mut nodes, _) = three(&data);
    for (node, sum) in nodes.iter_mut().zip([5, 10, 15]) {
        add(node, 5, sum);
    }
    nodes.iter_mut().for_each(Console::kill);

    let [mut one, mut two, mut three] = ["one", "two", "three"].map(|name| start(&data, name, ""));
    add(&mut two, 1, 16);
    add(&mut three, 1, 17);
    three.type_line("q");
    three.rest_of_line("left the cluster");
    assert!(three.ended().0.success());
    until_status(&mut one, "sum 17,", &[1, 2]);

    let (code, _, errors) = run(command(&data, "three", "--id 3"), "");
    assert!(
        code == Some(1) && errors.contains("omit the id"),
        "{errors}"
    );
    let mut three = start(&data, "three", "");
    add(&mut three, 1, 18);
    until_status(&mut three, "node 4:", &[1, 2, 4]);
}

#[test]
fn a_lost_member_is_replaced_or_removed_and_stays_out() {
    let data = tempdir().unwrap();
    let ([mut one, mut two, mut three], join) = three(&data);
    until_status(&mut one, "", &[1, 2, 3]);
    one.type_line("remove 3");
    one.rest_of_line("error: node 3 is alive");
    three.kill();
    let _four = new_member(&data, "four", &format!("{join} --replace 3"));
    until_status(&mut one, "", &[1, 2, 4]);

    two.kill();
    // Node 1 may take a moment to notice that the connection has closed.
    eventually(|| {
        one.type_line("remove 2");
        let answer = one.line();
        (answer == "removed node 2").then_some(()).ok_or(answer)
    });
    let mut two = start(&data, "two", "");
    assert_eq!(two.ended().0.code(), Some(1));
    assert!(two.log().contains("removed from its cluster"));
}

#[test]
fn a_node_listens_on_the_loopback_address_and_is_never_overwritten() {
    let data = tempdir().unwrap();
    let mut node = start(&data, "one", "--bootstrap");
    node.rest_of_line("listening on 127.0.0.1:");
    add(&mut node, 5, 5);
    let (code, _, errors) = run(command(&data, "one", "--bootstrap"), "");
    assert!(code == Some(1) && errors.contains("is in use"), "{errors}");
    node.type_line("q");
    node.rest_of_line("stopped the last member");
    assert!(node.ended().0.success());

    let input = "p -1\nsum\n\np\r\n";
    let (code, said, _) = run(command(&data, "one", "--bootstrap --stop-at-end"), input);
    assert_eq!(code, Some(0));
    for part in [
        "has no effect",
        "is not a number",
        "try `help`",
        "the sum is 8",
    ] {
        assert!(said.contains(part), "{part}: {said}");
    }
}

#[test]
fn the_first_start_converts_an_old_file() {
    let data = tempdir().unwrap();
    let old = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/chapter-11/alone/node.raft");
    fs::copy(old, data.path().join("node.raft")).unwrap();
    let mut node = start(&data, ".", &format!("--listen {}", free_address()));
    assert!(node.line().starts_with("converted node 1"));
    add(&mut node, 1, 8);
    node.kill();
    let mut node = start(&data, ".", "");
    assert!(node.line().starts_with("found node 1"));
    add(&mut node, 1, 9);
}

#[test]
fn a_wrong_flag_says_what_to_do_and_creates_nothing() {
    let data = tempdir().unwrap();
    let (at, other) = (free_address(), free_address());
    for (flags, advice) in [
        ("", "Pass --bootstrap"),
        (&format!("--bootstrap --join 1={at}"), "cannot be used with"),
        (&format!("--join {at}"), "a member is ID=HOST:PORT"),
        (&format!("--id 1 --join 1={at}"), "name a member"),
        (&format!("--join 1={at} --join 1={other}"), "keep one"),
        ("--join 1=127.0.0.1:0", "the node's port"),
        ("--bootstrap --listen 8866", "an address is HOST:PORT"),
        ("--listen 0.0.0.0:0", "Add --advertise"),
        ("--bootstrap --replace 2", "cannot be used with"),
    ] {
        let (code, _, errors) = run(command(&data, "one", flags), "");
        assert!(
            code == Some(2) && errors.contains(advice),
            "{flags}: {errors}"
        );
        assert!(!data.path().join("one").exists(), "{flags}");
    }
    fs::write(data.path().join("node"), "").unwrap();
    let (code, _, errors) = run(command(&data, ".", "--bootstrap"), "");
    assert!(
        code == Some(2) && errors.contains("a chapter's program"),
        "{errors}"
    );
}
