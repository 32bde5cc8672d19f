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
    let member = &until_status(&mut one, "leader 1", &[1])[0];
    let join = format!("--join {}", member.strip_prefix("1=").unwrap());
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

/// Waits until the node has printed `text` on its standard error.
fn until_remark(node: &mut Console, text: &str) {
    eventually(|| {
        let log = node.log();
        log.contains(text).then_some(()).ok_or(log)
    });
}

/// Waits until the last change that each node has reported fits one leader. Returns its term.
fn until_agreed(nodes: &mut [Console], ids: &[u64]) -> u64 {
    eventually(|| {
        let logs: Vec<String> = nodes.iter_mut().map(Console::log).collect();
        let last = logs
            .iter()
            .map(|log| changes(log).pop().unwrap_or_default());
        let last: Vec<&str> = last.collect();
        let agreed = last.iter().zip(ids).find_map(|(line, id)| {
            let term = line.strip_prefix("term ")?.strip_suffix(": leader")?;
            let follows = format!("term {term}: follower of node {id}");
            let followers = last.iter().filter(|line| **line == follows).count();
            (followers == ids.len() - 1).then(|| term.parse().unwrap())
        });
        agreed.ok_or(format!("{logs:?}"))
    })
}

fn changes(log: &str) -> Vec<&str> {
    log.lines().filter(|it| it.starts_with("term ")).collect()
}

#[test]
fn nodes_say_their_ids_and_survivors_report_the_election() {
    let data = tempdir().unwrap();
    let (mut nodes, _) = three(&data);
    for (node, id) in nodes.iter_mut().zip(1..) {
        until_remark(node, &format!("this is node {id}\n"));
        until_status(node, "", &[1, 2, 3]);
    }
    let before = until_agreed(&mut nodes, &[1, 2, 3]);
    let leads = |node: &mut Console| node.log().ends_with(": leader\n");
    let leader = nodes.iter_mut().position(leads).unwrap();
    let (mut nodes, mut ids) = (Vec::from(nodes), vec![1, 2, 3]);
    nodes.remove(leader).kill();
    ids.remove(leader);
    assert!(until_agreed(&mut nodes, &ids) > before);
}

#[test]
fn a_lone_node_reports_once_and_warns_of_an_old_sum_until_it_has_a_leader() {
    let data = tempdir().unwrap();
    let (mut nodes, _) = three(&data);
    add(&mut nodes[1], 5, 5);
    nodes.iter_mut().for_each(Console::kill);

    let mut two = start(&data, "two", "");
    two.rest_of_line("listening on ");
    // The proposal fails only after many election timeouts, in which a flood would show.
    two.type_line("p 1");
    until_remark(&mut two, "pre-candidate, looking for a majority");
    two.type_line("s");
    assert!(two.line().starts_with("error: not proposed"));
    assert!(two.line().starts_with("node 2: pre-candidate, term "));
    until_remark(&mut two, "this sum may be old");
    let log = two.log();
    assert!(changes(&log).len() <= 2, "{log}");

    let _others = ["one", "three"].map(|name| start(&data, name, ""));
    add(&mut two, 0, 5);
    two.type_line("s");
    two.type_line("stop");
    two.ended();
    let warnings = two.log().matches("this sum may be old").count();
    assert_eq!(warnings, two.said().matches("leader unknown").count());
    assert!(!two.said().contains("may be old") && changes(two.said()).is_empty());
}

#[test]
fn a_node_reports_while_a_command_waits() {
    let data = tempdir().unwrap();
    let mut one = start(&data, "one", "--bootstrap");
    let join = format!("--join {}", one.rest_of_line("listening on "));
    let mut two = new_member(&data, "two", &join);
    add(&mut one, 5, 5);
    two.kill();
    one.kill();

    let mut one = start(&data, "one", "");
    one.type_line("p 1");
    until_remark(&mut one, "pre-candidate");
    one.kill();
    assert!(!one.said().contains("not proposed"), "{}", one.said());
}

#[test]
fn a_wrong_id_in_join_is_reported_but_the_node_joins() {
    let data = tempdir().unwrap();
    let mut four = start(&data, "four", "--bootstrap --id 4");
    let at = four.rest_of_line("listening on ");
    let mut right = new_member(&data, "right", &format!("--join 4={at}"));

    let mut wrong = new_member(&data, "wrong", &format!("--join 1={at}"));
    let warning = format!("ignored the id in --join 1={at}: that is node 4");
    until_remark(&mut wrong, &warning);
    add(&mut wrong, 5, 5);

    let by_name = at.replace("127.0.0.1", "localhost");
    let mut named = new_member(&data, "named", &format!("--join 1={by_name}"));
    until_remark(&mut named, "node 1 is not a member");

    right.kill();
    assert!(!right.log().contains("ignored the id"));
}

#[test]
fn a_node_that_is_killed_before_it_joins_remembers_a_plain_address() {
    let data = tempdir().unwrap();
    let at = free_address();
    let mut two = start(&data, "two", &format!("--join {at}"));
    let options = data.path().join("two/options.json");
    eventually(|| fs::metadata(&options).map_err(|error| error.to_string()));
    two.kill();

    let mut one = start(&data, "one", &format!("--bootstrap --listen {at}"));
    let cluster = one.rest_of_line("joined cluster ");
    let mut two = start(&data, "two", "");
    assert_eq!(two.rest_of_line("joined cluster "), cluster);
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
        (&format!("--join one={at}"), "a member is HOST:PORT"),
        ("--join 8866", "an address is HOST:PORT"),
        ("--join 127.0.0.1:0", "the node's port"),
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
