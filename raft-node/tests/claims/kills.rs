//! Repeated `kill -9`: no acknowledged command is lost, and none is applied twice.
//!
//! `KILL_ROUNDS=200 cargo test -p raft-node kills` runs more rounds.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::{Duration, Instant};

use raft_node::wal::WalSettings;
use raft_node::{Error, Machine, Node};

use crate::nodes::List;
use crate::own_state::OwnList;

/// How long a node may take to answer if nothing is wrong.
const DEADLINE: Duration = Duration::from_secs(60);

/// A node in a separate process: the test binary, re-executed to run only this test.
#[test]
#[ignore = "started by the other tests"]
fn node_process() {
    let Ok(directory) = std::env::var("NODE_DIRECTORY") else {
        return;
    };
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    if std::env::var_os("NODE_KEEPS_STATE").is_some() {
        runtime.block_on(serve(&directory, OwnList::numbers));
    } else {
        runtime.block_on(serve(&directory, |list: &List| list.0.clone()));
    }
}

/// Runs a node, and answers the test's requests.
async fn serve<M>(directory: &str, numbers: fn(&M) -> Vec<u64>)
where
    M: Machine<Command = u64, Output = u64>,
{
    let mut node = Node::<M>::open(directory)
        .tick(Duration::from_millis(30))
        .patience(Duration::from_secs(3))
        .snapshots(40, u64::MAX, 10)
        .saves(25, u64::MAX)
        .log(WalSettings {
            segment_bytes: 4096,
            cache_bytes: 2048,
        });
    if let Ok(member) = std::env::var("NODE_JOIN") {
        node = node.join(member);
    }
    let node = node.start().await.expect("the node starts");
    println!("\n> ready {}", node.address());
    for line in std::io::stdin().lines() {
        let line = line.expect("the test writes text");
        match line.parse() {
            Ok(number) => match node.propose(number).await {
                Ok(place) => println!("> done {place}"),
                Err(Error::NotDone(why)) => println!("> refused {why}"),
                Err(Error::Unknown(why)) => println!("> unknown {why}"),
            },
            Err(_) => match node.read(numbers).await {
                Ok(list) => println!("> list {list:?}"),
                Err(why) => println!("> refused {why}"),
            },
        }
    }
}

struct Process {
    child: Child,
    input: ChildStdin,
    replies: Receiver<String>,
}

impl Process {
    fn start(directory: &Path, join: Option<&str>, keeps_state: bool) -> Process {
        let program = std::env::current_exe().expect("this program has a path");
        let mut command = Command::new(program);
        command
            .args(["--exact", "kills::node_process", "--ignored", "--nocapture"])
            .env("NODE_DIRECTORY", directory)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped());
        if let Some(join) = join {
            command.env("NODE_JOIN", join);
        }
        if keeps_state {
            command.env("NODE_KEEPS_STATE", "1");
        }
        let mut child = command.spawn().expect("the process starts");
        let input = child.stdin.take().expect("stdin is piped");
        let output = child.stdout.take().expect("stdout is piped");
        let (send, replies) = channel();
        std::thread::spawn(move || {
            for line in BufReader::new(output).lines().map_while(Result::ok) {
                if let Some(reply) = line.strip_prefix("> ") {
                    let _ = send.send(reply.to_owned());
                }
            }
        });
        Process {
            child,
            input,
            replies,
        }
    }

    fn next_reply(&self) -> String {
        self.replies
            .recv_timeout(DEADLINE)
            .expect("an answer in time")
    }

    fn send(&mut self, question: &str) {
        // Ignore errors: if the process was killed, the missing answer shows it.
        let _ = writeln!(self.input, "{question}");
    }

    fn kill(&mut self) {
        self.child.kill().expect("the process can be killed");
        self.child.wait().expect("the process has ended");
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reply {
    Place(usize),
    Refused,
    Unknown,
}

fn parse_reply(line: &str) -> Reply {
    match line.split_once(' ') {
        Some(("done", place)) => Reply::Place(place.parse().expect("a position in the list")),
        Some(("refused", _)) => Reply::Refused,
        _ => Reply::Unknown,
    }
}

#[test]
fn nothing_acknowledged_is_lost_or_applied_twice() {
    kill_repeatedly(false);
}

#[test]
fn nothing_is_lost_or_applied_twice_if_the_state_machine_keeps_its_own_state() {
    kill_repeatedly(true);
}

fn kill_repeatedly(keeps_state: bool) {
    let rounds: u64 =
        std::env::var("KILL_ROUNDS").map_or(12, |text| text.parse().expect("a number"));
    let place = tempfile::tempdir().expect("a temporary directory");
    let directory = |id: usize| place.path().join(id.to_string());
    let mut nodes = Vec::new();
    let mut member = None;
    for id in 0..3 {
        let node = Process::start(&directory(id), member.as_deref(), keeps_state);
        let ready = node.next_reply();
        let address = ready.strip_prefix("ready ").expect("the node is ready");
        member.get_or_insert(address.to_owned());
        nodes.push(node);
    }

    let mut answers: BTreeMap<u64, Reply> = BTreeMap::new();
    let mut number = 0;
    for round in 0..rounds {
        // Each node has one command in flight at a time, until some of the nodes are killed.
        let until = Instant::now() + Duration::from_millis(80 + round * 37 % 200);
        let mut under_way = [None; 3];
        while Instant::now() < until {
            for (node, waiting) in nodes.iter_mut().zip(&mut under_way) {
                match (
                    *waiting,
                    node.replies.recv_timeout(Duration::from_millis(1)),
                ) {
                    (Some(asked), Ok(line)) => {
                        answers.insert(asked, parse_reply(&line));
                        *waiting = None;
                    }
                    (Some(_), Err(RecvTimeoutError::Timeout)) => continue,
                    _ => {}
                }
                number += 1;
                node.send(&number.to_string());
                answers.insert(number, Reply::Unknown);
                *waiting = Some(number);
            }
        }
        let victims: Vec<usize> = match round % 4 {
            0 => vec![0, 1, 2],
            1 => vec![usize::try_from(round / 4 % 3).expect("the index is small")],
            2 => vec![0, 2],
            _ => vec![1],
        };
        for id in &victims {
            nodes[*id].kill();
        }
        for id in &victims {
            nodes[*id] = Process::start(&directory(*id), None, keeps_state);
            assert!(
                nodes[*id].next_reply().starts_with("ready"),
                "round {round}"
            );
        }
        // The surviving nodes answer their pending commands.
        for (id, waiting) in under_way.into_iter().enumerate() {
            if let (Some(asked), false) = (waiting, victims.contains(&id)) {
                let line = nodes[id].next_reply();
                answers.insert(asked, parse_reply(&line));
            }
        }
    }

    let list = loop {
        nodes[0].send("list");
        let line = nodes[0].next_reply();
        if let Some(list) = line.strip_prefix("list ") {
            break list.to_owned();
        }
    };
    let numbers = list.trim_matches(['[', ']']).split(", ");
    let list: Vec<u64> = numbers
        .map(|number| number.parse().expect("a number"))
        .collect();
    let acknowledged = answers
        .values()
        .filter(|reply| matches!(reply, Reply::Place(_)));
    let acknowledged = acknowledged.count();
    println!(
        "{rounds} rounds, {number} commands, {acknowledged} acknowledged, {} applied",
        list.len()
    );
    assert!(acknowledged > 0, "a test without answers proves nothing");
    let mut places = BTreeMap::new();
    for (place, number) in (1..).zip(&list) {
        let earlier = places.insert(*number, place);
        assert_eq!(earlier, None, "{number} was applied twice");
    }
    for (number, reply) in answers {
        match reply {
            Reply::Place(place) => assert_eq!(places.get(&number), Some(&place), "{number}"),
            Reply::Refused => assert_eq!(places.get(&number), None, "{number} was refused"),
            Reply::Unknown => {}
        }
    }
}
