//! What the small program promises once it has a disk. Chapter 12 runs these tests too.

use std::fs;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::thread;

use harness::poll::blocking::eventually;
use raft_kernel::{Config, Message, MessageBody, RawNode};
use tempfile::TempDir;

use crate::SMALL;
use crate::program::client::{self, Outcome};
use crate::program::disk::Disk;
use crate::program::protocol::{Member, Request};
use harness::free_address;
use lesson::processes::{Node, Program};

/// The directories of a cluster's nodes.
pub(crate) struct Data(TempDir);

impl Data {
    pub(crate) fn new() -> Self {
        Data(tempfile::tempdir().expect("a temporary directory"))
    }

    pub(crate) fn of(&self, id: usize) -> String {
        self.0.path().join(id.to_string()).display().to_string()
    }

    pub(crate) fn file(&self, id: usize) -> PathBuf {
        PathBuf::from(self.of(id)).join("node")
    }

    pub(crate) fn bootstrap(&self) -> Node {
        SMALL.start(&["bootstrap", &free_address(), &self.of(1)])
    }

    pub(crate) fn restart(&self, id: usize) -> Node {
        SMALL.start(&["restart", &self.of(id)])
    }

    pub(crate) fn cluster(&self, size: usize) -> Vec<Node> {
        let mut nodes = vec![self.bootstrap()];
        for id in 2..=size {
            let (address, directory, id) = (free_address(), self.of(id), id.to_string());
            let via = &nodes[0].address;
            nodes.push(SMALL.join(&["join", &address, &directory, "--id", &id, "--via", via]));
        }
        let voters: Vec<_> = (1..=size).collect();
        for node in &nodes {
            SMALL.until(node, &format!("voters {voters:?}"));
        }
        nodes
    }
}

pub(crate) fn member() -> Member {
    Member {
        id: 1,
        address: "127.0.0.1:4001".parse().expect("an address"),
        incarnation: 7,
    }
}

#[test]
fn no_acknowledged_number_is_lost_when_nodes_are_killed() {
    // Each command is another power of two, so the sum shows which commands it contains.
    const COMMANDS_PER_ROUND: u32 = 15;
    let data = Data::new();
    let mut nodes = data.cluster(3);
    let acknowledged = AtomicU64::new(0);
    for round in 0..4 {
        // Kill the leader in even rounds, and all nodes in odd ones.
        let leader = SMALL.leader(&nodes);
        let victims = if round % 2 == 0 {
            leader..leader + 1
        } else {
            0..3
        };
        let addresses: Vec<_> = nodes.iter().map(|node| node.address.clone()).collect();
        let is_busy = AtomicBool::new(false);
        thread::scope(|scope| {
            for (client, address) in addresses.iter().enumerate() {
                let (acknowledged, is_busy) = (&acknowledged, &is_busy);
                scope.spawn(move || {
                    for command in (0..COMMANDS_PER_ROUND).skip(client).step_by(3) {
                        let number = 1 << (round * COMMANDS_PER_ROUND + command);
                        if SMALL.try_add(address, number) {
                            acknowledged.fetch_or(number, SeqCst);
                            is_busy.store(true, SeqCst);
                        }
                    }
                });
            }
            eventually(|| is_busy.load(SeqCst).then_some(()).ok_or("no answer"));
            nodes.drain(victims.clone());
            for place in victims {
                nodes.insert(place, data.restart(place + 1));
            }
        });
    }
    let (sum, acknowledged) = (SMALL.sum(&nodes[0]), acknowledged.into_inner());
    assert_eq!(sum & acknowledged, acknowledged, "{sum:b} {acknowledged:b}");
}

#[tokio::test]
async fn a_node_restarts_from_its_snapshot_and_the_entries_after_it() {
    let data = Data::new();
    let one = data.bootstrap();
    SMALL.add(&one, 0);
    let address = one.address.parse().expect("an address");
    // Commands that arrive together share a write, which keeps this test short.
    for _ in 0..21 {
        let mut clients = tokio::task::JoinSet::new();
        for _ in 0..50 {
            clients.spawn(client::ask(address, Request::Add(1)));
        }
        for outcome in clients.join_all().await {
            assert!(matches!(outcome, Outcome::Done(_)), "{outcome:?}");
        }
    }
    let size = fs::metadata(data.file(1)).expect("a file").len();
    assert!(
        size < 10_000,
        "{size} bytes: the old entries are still there"
    );
    let (address, directory) = (free_address(), data.of(2));
    let two = SMALL.join(&[
        "join",
        &address,
        &directory,
        "--id",
        "2",
        "--via",
        &one.address,
    ]);
    SMALL.until(&two, "sum 1050, voters [1, 2]");
    drop((one, two));
    for node in &[data.restart(1), data.restart(2)] {
        SMALL.until(node, "sum 1050, voters [1, 2]");
    }
}

#[test]
fn a_vote_is_in_the_file_when_save_returns() {
    let data = Data::new();
    let path = PathBuf::from(data.of(1));
    let mut disk = Disk::create(&path, member()).expect("a new directory");
    let mut raft = RawNode::new(&Config::new(1), disk.storage.clone()).expect("an empty log");
    let body = MessageBody::RequestVote {
        last_index: 1,
        last_term: 1,
        committed: raft_kernel::EntryId::default(),
        transfer: false,
    };
    let (from, to, term) = (2, 1, 7);
    raft.step(Message {
        from,
        to,
        term,
        body,
    })
    .expect("a valid message");
    let ready = raft.ready().expect("a vote");
    disk.storage
        .set_hard_state(ready.append.hard_state.expect("a vote"));
    disk.save(&ready).expect("a working disk");
    drop(disk);
    // A process that another test is just starting can hold the lock for a moment.
    let disk = eventually(|| Disk::open(&path).map_err(|error| error.to_string()));
    let stored = disk.storage.hard_state();
    assert_eq!((stored.term, stored.vote), (7, Some(2)));
}

#[test]
fn a_directory_is_neither_shared_nor_overwritten() {
    let data = Data::new();
    let one = data.bootstrap();
    SMALL.until(&one, "voters [1]");
    let (code, text) = SMALL.run(&["restart", &data.of(1)]);
    assert!(code == 1 && text.contains("cannot lock"), "{text}");
    let (code, text) = SMALL.run(&["bootstrap", &free_address(), &data.of(1)]);
    assert!(code == 1 && text.contains("cannot create"), "{text}");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs more than 256 open files")]
fn idle_connections_neither_stop_a_node_nor_keep_clients_out_for_good() {
    let data = Data::new();
    let script = "ulimit -n 256 && exec \"$0\" bootstrap \"$@\"";
    let one = Program("sh").start(&["-c", script, SMALL.0, &free_address(), &data.of(1)]);
    let _idle = [(); 300].map(|()| std::net::TcpStream::connect(&one.address).expect("a port"));
    assert_eq!(SMALL.sum(&one), 0);
}
