use std::collections::VecDeque;
use std::path::Path;
use std::process::Command;
use std::{env, fs};

use harness::Console;
use raft_kernel::{Entry, Message, MessageBody, Payload};

use crate::{FOUNDERS, Input, Node, Record, header, init, line, run};

/// Makes the test that kills the nodes run them instead, in this directory.
const CHILD: &str = "DURABLE_EXAMPLE_DIRECTORY";

fn sums(console: &Console) -> Vec<u64> {
    let lines = console.said().lines();
    let sums = lines.filter_map(|it| it.split_once("the sum is "));
    sums.map(|it| it.1.parse().unwrap()).collect()
}

fn record(position: usize) -> Vec<u8> {
    let payload = Payload::Command(1000_u64.to_le_bytes().to_vec().into());
    let (term, index) = (99, 1);
    let entry = Entry {
        term,
        index,
        payload,
    };
    let record: Record = (position as u64, vec![entry], None);
    line(&serde_json::to_vec(&record).unwrap())
}

fn append(path: &Path, bytes: &[u8]) {
    fs::write(path, [&fs::read(path).unwrap(), bytes].concat()).unwrap();
}

fn founded() -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    fs::remove_dir(&dir).unwrap();
    init(dir.path()).unwrap();
    dir
}

fn refusal(id: u64, path: &Path) -> String {
    let node = Node::open(id, path.to_owned());
    node.err().expect("the node stays off").to_string()
}

#[test]
fn the_sum_survives_kills_and_torn_records() {
    if let Some(dir) = env::var_os(CHILD) {
        return run(dir.as_ref()).unwrap();
    }
    let dir = founded();
    let whole = record(0);
    let with_hole = [&whole[..20], &[0], &whole[21..]].concat();
    let torn = [&whole[..3], &whole[..whole.len() - 2], &with_hole, &[0; 64]];
    let mut acknowledged = 0;
    for round in 0..3 {
        for (id, end) in FOUNDERS.iter().zip(torn.iter().cycle().skip(round)) {
            append(&dir.path().join(format!("{id}.log")), end);
        }
        if round == 2 {
            // The other two go on.
            fs::remove_file(dir.path().join("1.log")).unwrap();
        }
        let mut command = Command::new(env::current_exe().unwrap());
        command.args(["the_sum_survives", "--nocapture"]);
        command.env(CHILD, dir.path());
        let mut nodes = Console::start(command);
        while sums(&nodes).len() < 3 {
            nodes.line();
        }
        nodes.kill();
        let sums = sums(&nodes);
        // The kill may have come between a commit and its line.
        let expected = [acknowledged + 1, acknowledged + 2];
        assert!(expected.contains(&sums[0]), "{acknowledged}, then {sums:?}");
        acknowledged = sums[sums.len() - 1];
    }
}

#[test]
fn a_node_starts_only_once_and_only_from_its_own_file() {
    let dir = founded();
    let [one, two, three] = FOUNDERS.map(|id| dir.path().join(format!("{id}.log")));
    assert!(init(dir.path()).is_err());
    assert!(refusal(2, &one).contains("wrong header"));
    let _running = Node::open(2, two.clone()).unwrap();
    assert!(refusal(2, &two).contains("lock"));
    fs::remove_file(&three).unwrap();
    refusal(3, &three);
}

#[test]
fn a_lost_record_stops_the_node_and_nothing_is_erased() {
    let dir = founded();
    let first = record(header(1).len());
    let second = record(header(1).len() + first.len());
    let damaged = (0..first.len()).map(|at| {
        let mut records = [&first[..], &second].concat();
        records[at] ^= 0x80;
        records
    });
    for (case, records) in damaged.chain([second.clone()]).enumerate() {
        // While another test starts a process, that process holds on to the previous case's lock.
        let path = dir.path().join(format!("case-{case}.log"));
        let bytes = [header(1), records].concat();
        fs::write(&path, &bytes).unwrap();
        let refusal = refusal(1, &path);
        assert!(refusal.contains("lost"), "{refusal}");
        assert_eq!(fs::read(&path).unwrap(), bytes);
    }
}

#[test]
fn a_node_that_has_lost_entries_does_not_start_again() {
    let dir = founded();
    let path = dir.path().join("1.log");
    let mut node = Node::open(1, path.clone()).unwrap();
    let (commit, read) = (10, None);
    let body = MessageBody::Heartbeat { commit, read };
    let (from, to, term) = (2, 1, 2);
    let input = Input::Message(Message {
        from,
        to,
        term,
        body,
    });
    assert!(node.turn(input, &mut VecDeque::new()).is_err());
    drop(node);
    refusal(1, &path);
}
