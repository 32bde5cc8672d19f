//! Recorded directories still open. `tests/data/README.md` describes them.
//!
//! The nodes use a network in memory, because the recorded ports may belong to other programs.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use clap::Parser;
use harness::TIMEOUT;
use harness::poll::until;
use raft_kernel::Entry;
use raft_node::store::{PeerFile, PeerStore, Stable, StableFile};
use raft_node::testing::{Fate, SimulatedDirectory};
use raft_node::transport::MemoryTransport;
use raft_node::wal::read_stopped;
use raft_node::{Error, Node, offline};
use tempfile::TempDir;
use tokio::time::timeout;

use crate::cli::Flags;
use crate::conversion::{CONVERTED, OLD, convert};
use crate::options::Options;
use crate::starting::prepare;
use crate::sum::Sum;

fn recorded(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/data")
        .join(name)
}

/// A copy of a recorded cluster.
struct Cluster {
    copy: TempDir,
    network: MemoryTransport,
}

impl Cluster {
    fn copy(name: &str) -> Self {
        let copy = tempfile::tempdir().unwrap();
        for node in recorded(name).read_dir().unwrap().map(Result::unwrap) {
            let to = copy.path().join(node.file_name());
            fs::create_dir(&to).unwrap();
            for file in node.path().read_dir().unwrap().map(Result::unwrap) {
                fs::copy(file.path(), to.join(file.file_name())).unwrap();
            }
        }
        let network = MemoryTransport::new();
        Cluster { copy, network }
    }

    async fn start(&self, id: u64) -> Node<Sum> {
        let directory = self.copy.path().join(id.to_string());
        let directory = directory.to_str().unwrap();
        let flags = Flags::parse_from(["demo", "--tick-ms", "30", "--data-dir", directory]);
        let node = prepare(&flags).unwrap().node;
        let started = timeout(TIMEOUT, node.transport(self.network.clone()).start()).await;
        started.expect("the node starts in time").unwrap()
    }

    /// Starts nodes 1 to 3, and returns them with the sum on which they agree.
    async fn start_members(&self) -> ([Node<Sum>; 3], u128) {
        let nodes = [
            self.start(1).await,
            self.start(2).await,
            self.start(3).await,
        ];
        let sum = add(&nodes[0], 0).await;
        for (node, id) in nodes.iter().zip(1..) {
            assert_eq!((node.id(), add(node, 0).await), (id, sum));
            assert_eq!(node.status().await.unwrap().voters, [1, 2, 3]);
        }
        (nodes, sum)
    }

    /// Starts node 4, which has left. Its id must not be used again.
    async fn rejoin(&self, sum: u128) {
        let node = self.start(4).await;
        let joined = timeout(TIMEOUT, node.joined()).await;
        joined.expect("the node joins in time").unwrap();
        assert_eq!((node.id(), add(&node, 1).await), (5, sum + 1));
    }
}

async fn add(node: &Node<Sum>, number: u64) -> u128 {
    until("a leader", async || match node.propose(number).await {
        Err(Error::NotDone(_)) => None,
        sum => Some(sum.unwrap()),
    })
    .await
}

#[tokio::test]
async fn a_recorded_cluster_continues() {
    let cluster = Cluster::copy("chapter-12");
    let (_nodes, sum) = cluster.start_members().await;
    assert_eq!(sum, 754);
    cluster.rejoin(sum).await;
}

#[tokio::test]
async fn a_converted_cluster_continues_with_all_its_commands_and_members() {
    let cluster = Cluster::copy("chapter-11/cluster");
    let (nodes, sum) = cluster.start_members().await;
    assert!([784, 1784].contains(&sum), "{sum}");
    for node in nodes {
        node.stop().await;
    }
    let (_nodes, again) = cluster.start_members().await;
    assert_eq!(again, sum);
    cluster.rejoin(sum).await;
}

#[tokio::test]
async fn snapshots_without_former_members_are_converted() {
    let cluster = Cluster::copy("chapter-11/first-snapshot-format");
    assert_eq!(cluster.start_members().await.1, 3719);
}

fn old_file(name: &str) -> Vec<u8> {
    fs::read(recorded("chapter-11").join(name).join(OLD)).unwrap()
}

fn directory_with(old: &[u8]) -> SimulatedDirectory {
    let directory = SimulatedDirectory::new();
    directory.write(OLD, old.to_vec());
    directory
}

/// Everything that a conversion writes.
#[derive(Debug, PartialEq)]
struct Converted {
    stable: Option<Stable>,
    entries: Vec<Entry>,
    commit: u64,
    sum: Sum,
    peers: BTreeMap<u64, String>,
    options: Option<Options>,
    old_files: [Option<Vec<u8>>; 2],
}

fn converted(directory: &SimulatedDirectory) -> Converted {
    convert(directory).unwrap();
    let (report, log) = read_stopped(directory).unwrap();
    let all = report.before_first.index + 1..report.last.index + 1;
    Converted {
        stable: StableFile::inspect(directory).unwrap(),
        entries: log.entries(all, u64::MAX).unwrap().unwrap(),
        commit: report.commit,
        sum: offline::state(directory, &report, &log).unwrap().1,
        peers: PeerFile::new(directory.clone()).load().unwrap(),
        options: Options::load(directory).unwrap(),
        old_files: [OLD, CONVERTED].map(|name| directory.read(name)),
    }
}

#[test]
fn a_crash_at_any_step_of_the_conversion_loses_nothing() {
    let old = old_file("first-snapshot-format/2");
    let whole = directory_with(&old);
    convert(&whole).unwrap();
    let (steps, expected) = (whole.operations(), converted(&whole));
    assert_eq!(whole.operations(), steps, "a second conversion has written");
    assert_eq!(
        (expected.sum, expected.entries.len(), expected.commit),
        (Sum(3719), 8, 28)
    );
    assert_eq!(expected.old_files, [None, Some(old.clone())]);

    let mut random = 1_u32;
    for step in 0..steps {
        for fate in 0..6 {
            let directory = directory_with(&old);
            directory.fail_after(step);
            convert(&directory).expect_err("the disk fails");
            let mut choose = || {
                random = random.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
                random >> 31 == 1
            };
            let after = directory.after_crash(match fate {
                0 => Fate::Kept,
                1 => Fate::Lost,
                _ => Fate::Chosen(&mut choose),
            });
            assert_eq!(converted(&after), expected, "step {step}");
        }
    }
}

#[test]
fn an_uncommitted_entry_and_a_replacement_are_kept() {
    let leader = converted(&directory_with(&old_file("cluster/1")));
    assert_eq!(leader.sum, Sum(1784));
    assert!(leader.commit < leader.entries.last().unwrap().index);

    let replaced = converted(&directory_with(&old_file("replacement")));
    assert!(replaced.peers.contains_key(&4), "{replaced:?}");
}

#[test]
fn a_node_that_was_asking_to_join_asks_the_same_member() {
    let directory = directory_with(&old_file("asking"));
    convert(&directory).unwrap();
    let options = Options::load(&directory).unwrap().unwrap();
    assert_eq!((options.id, options.bootstrap), (Some(2), false));
    assert!(options.join.keys().eq(&[1]));
    assert_eq!(StableFile::inspect(&directory).unwrap(), None);
}

#[test]
fn a_damaged_file_is_refused_by_name_and_nothing_is_written() {
    let good = old_file("cluster/2");
    let changed = (0..good.len()).map(|at| {
        let mut bytes = good.clone();
        bytes[at] ^= 1;
        bytes
    });
    let truncated = (0..good.len()).map(|length| good[..length].to_vec());
    for bytes in changed.chain(truncated).chain([[&good[..], &[0]].concat()]) {
        let directory = directory_with(&bytes);
        let why = convert(&directory).expect_err("the file is damaged");
        assert!(why.contains("node.raft: it is damaged"), "{why}");
        assert_eq!(directory.operations(), 0);
    }
}

#[test]
fn a_conversion_never_overwrites_another_node() {
    let directory = directory_with(&old_file("cluster/1"));
    convert(&directory).unwrap();
    let before = directory.operations();
    directory.write(OLD, old_file("cluster/2"));
    let why = convert(&directory).expect_err("the directory contains node 1");
    assert!(why.contains("beside the files of another node"), "{why}");
    assert_eq!(directory.operations(), before);
}
