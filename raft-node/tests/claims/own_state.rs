//! A state machine that keeps its own state resumes from what it has saved.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use raft_node::once::{Key, Keyed, Once};
use raft_node::testing::{NodeFailed, SteppedCluster};
use raft_node::{Builder, Image, Machine, Node};
use tokio::time::{Instant, sleep};

use crate::nodes::{List, Site, until, within};

const FILE: &str = "list";

/// A [`List`] that keeps its state in a file.
#[derive(Default)]
pub(crate) struct OwnList {
    pub(crate) list: List,
    /// The length of the list after the last complete batch.
    visible: usize,
    directory: Option<PathBuf>,
}

impl Machine for OwnList {
    type Command = u64;
    type Output = u64;

    fn new() -> Self {
        OwnList::default()
    }

    fn apply(&mut self, number: u64) -> u64 {
        Machine::apply(&mut self.list, number)
    }

    fn is_quick(&self, number: &u64) -> bool {
        !number.is_multiple_of(3)
    }

    fn image(&self) -> io::Result<Image> {
        self.list.image()
    }

    fn restore(from: &mut dyn Read) -> io::Result<Self> {
        OwnList::default().restore_over(from)
    }

    fn open(directory: &Path) -> io::Result<(Self, Option<Vec<u8>>)> {
        let mut list = OwnList {
            directory: Some(directory.to_owned()),
            ..OwnList::default()
        };
        let mut file = match File::open(directory.join(FILE)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok((list, None)),
            file => file?,
        };
        list = list.restore_over(&mut file)?;
        let mut note = Vec::new();
        file.read_to_end(&mut note)?;
        Ok((list, Some(note)))
    }

    fn end_batch(&mut self) -> io::Result<()> {
        self.visible = self.list.0.len();
        Ok(())
    }

    fn save(&mut self, note: &[u8]) -> io::Result<bool> {
        let Some(directory) = &self.directory else {
            return Ok(false);
        };
        let unfinished = directory.join("list.tmp");
        let mut file = File::create(&unfinished)?;
        self.list.image()?(&mut file)?;
        file.write_all(note)?;
        file.sync_all()?;
        fs::rename(unfinished, directory.join(FILE))?;
        Ok(true)
    }

    fn restore_over(self, from: &mut dyn Read) -> io::Result<Self> {
        let list = <List as Machine>::restore(from)?;
        Ok(OwnList {
            visible: list.0.len(),
            list,
            directory: self.directory,
        })
    }
}

impl OwnList {
    /// The numbers added by completed batches.
    pub(crate) fn numbers(&self) -> Vec<u64> {
        self.list.0[..self.visible].to_vec()
    }
}

type Settings = Builder<OwnList, raft_node::transport::MemoryTransport>;

/// Configures a node that saves often, retains few entries and uses small segments.
fn node(site: &Site, name: &str) -> Settings {
    let log = raft_node::wal::WalSettings {
        segment_bytes: 2048,
        cache_bytes: 1024,
    };
    let node = site.node_with::<OwnList>(name).log(log);
    node.saves(20, u64::MAX).snapshots(20, u64::MAX, 5)
}

async fn add<M: Machine<Command = u64, Output = u64>>(
    node: &Node<M>,
    numbers: std::ops::RangeInclusive<u64>,
) {
    for number in numbers {
        let place = within(Duration::from_secs(20), || node.propose(number)).await;
        assert_eq!(place, number);
    }
}

/// The names of the files in `directory` that end with `end`.
fn files(directory: &Path, end: &str) -> Vec<String> {
    let files = fs::read_dir(directory).expect("the directory exists");
    let names = files.map(|file| file.expect("the directory can be read").file_name());
    let names = names.map(|name| name.into_string().expect("the name is UTF-8"));
    names.filter(|name| name.ends_with(end)).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restart_continues_from_the_saved_state_without_any_snapshot() {
    let site = Site::new();
    let one = node(&site, "one")
        .start()
        .await
        .expect("the node creates a cluster");
    add(&one, 1..=300).await;
    until(&one, |status| status.first > 200).await;
    one.stop().await;
    let directory = site.directory("one");
    assert_eq!(files(&directory, ".snapshot"), [""; 0]);

    let one = node(&site, "one").start().await.expect("the node restarts");
    let applied = one.status().await.expect("the node is running").applied;
    assert!(applied >= 300, "a clean stop saves everything: {applied}");
    add(&one, 301..=310).await;
    let numbers = one.read(OwnList::numbers).await;
    assert_eq!(numbers, Ok((1..=310).collect()));
    one.stop().await;

    // Without the saved state, the log alone is not enough.
    fs::remove_file(directory.join(FILE)).expect("the state file exists");
    let refused = node(&site, "one").start().await.err();
    let refused = refused.expect("the start is refused").to_string();
    assert!(refused.contains("the log begins after entry"), "{refused}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_member_gets_a_snapshot_which_is_then_removed() {
    let site = Site::new();
    let one = node(&site, "one")
        .start()
        .await
        .expect("the node creates a cluster");
    add(&one, 1..=200).await;
    until(&one, |status| status.first > 100).await;
    let two = node(&site, "two").join(one.address()).start().await;
    let two = two.expect("the node joins");
    let numbers = within(Duration::from_secs(20), || two.read(OwnList::numbers)).await;
    assert_eq!(numbers, (1..=200).collect::<Vec<_>>());
    add(&two, 201..=210).await;

    let deadline = Instant::now() + Duration::from_secs(30);
    for name in ["one", "two"] {
        while !files(&site.directory(name), ".snapshot").is_empty() {
            assert!(Instant::now() < deadline, "node {name} keeps its snapshot");
            sleep(Duration::from_millis(5)).await;
        }
    }
    two.stop().await;
    let two = node(&site, "two").start().await.expect("the node restarts");
    let numbers = within(Duration::from_secs(20), || two.read(OwnList::numbers)).await;
    assert_eq!(numbers, (1..=210).collect::<Vec<_>>());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_machine_with_its_own_state_takes_over_the_snapshot_of_an_earlier_version() {
    let site = Site::new();
    let plain = || site.node("one").snapshots(20, u64::MAX, 5);
    let one = plain().start().await.expect("the node creates a cluster");
    add(&one, 1..=100).await;
    one.stop().await;
    let directory = site.directory("one");
    // The node may have stopped before removing the previous snapshot.
    assert!(!files(&directory, ".snapshot").is_empty());

    let one = node(&site, "one").start().await.expect("the node restarts");
    assert_eq!(files(&directory, ".snapshot"), [""; 0]);
    add(&one, 101..=200).await;
    let numbers = one.read(OwnList::numbers).await;
    assert_eq!(numbers, Ok((1..=200).collect()));
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_are_saved_with_the_state() {
    let site = Site::new();
    let start = || {
        let node = site.node_with::<Once<OwnList>>("one").saves(10, u64::MAX);
        node.start()
    };
    let keyed = |number: u64| Keyed::new(number, Key::new(number.to_string()).ok());
    let one = start().await.expect("the node creates a cluster");
    for number in 1..=50 {
        assert_eq!(one.propose(keyed(number)).await, Ok(Ok(number)));
    }
    one.stop().await;
    assert_eq!(files(&site.directory("one"), FILE), [FILE]);
    let one = start().await.expect("the node restarts");
    assert_eq!(one.propose(keyed(7)).await, Ok(Ok(7)), "not applied again");
    assert_eq!(one.propose(keyed(51)).await, Ok(Ok(51)));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_state_that_cannot_be_saved_stops_the_node_and_nothing_is_lost() {
    let site = Site::new();
    let one = node(&site, "one")
        .start()
        .await
        .expect("the node creates a cluster");
    add(&one, 1..=5).await;
    // Make saving fail by putting a directory at the temporary file's path.
    let obstacle = site.directory("one").join("list.tmp");
    fs::create_dir(&obstacle).expect("the name is free");
    let mut added = 5;
    while one.propose(added + 1).await.is_ok() {
        added += 1;
    }
    let why = one.stopped_because().await;
    assert!(why.contains("cannot save its state"), "{why}");
    one.stop().await;

    fs::remove_dir(obstacle).expect("the directory is empty");
    let one = node(&site, "one").start().await.expect("the node restarts");
    let numbers = one.read(OwnList::numbers).await.expect("the node answers");
    // The last command may have been applied without an answer.
    assert!(numbers.len() as u64 - added <= 1, "{numbers:?}");
    assert!((1..).zip(&numbers).all(|(place, number)| place == *number));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_saved_state_of_another_node_is_refused() {
    let site = Site::new();
    for name in ["one", "other"] {
        let node = node(&site, name)
            .start()
            .await
            .expect("the node creates a cluster");
        add(&node, 1..=30).await;
        node.stop().await;
    }
    let file = |name: &str| site.directory(name).join(FILE);
    fs::copy(file("other"), file("one")).expect("the file can be copied");
    let refused = node(&site, "one").start().await.err();
    let refused = refused.expect("the start is refused").to_string();
    assert!(
        refused.contains("but this is node 1 of cluster"),
        "{refused}"
    );
}

/// Kills the nodes in turn, each time after a different number of delivered messages.
#[test]
fn simulated_nodes_can_keep_their_state_in_files_or_in_snapshots() -> Result<(), NodeFailed> {
    let place = tempfile::tempdir().expect("a temporary directory");
    let with_files = SteppedCluster::<OwnList>::with_files(3, place.path())?;
    for mut cluster in [with_files, SteppedCluster::new(3)?] {
        let mut leader = 1;
        for number in 1..=120 {
            let request = cluster.propose(leader, &number)?;
            for _ in 0..number % 7 {
                cluster.deliver()?;
            }
            let victim = 1 + number % 3;
            cluster.kill(victim)?;
            leader = cluster.elect()?;
            cluster.restart(victim)?;
            cluster.settle()?;
            if cluster.answer(request).is_none() {
                // The node was killed, and the command may be lost.
                let numbers = cluster.machine(leader)?.numbers();
                if numbers.last() != Some(&number) {
                    cluster.propose(leader, &number)?;
                    cluster.settle()?;
                }
            }
        }
        for _ in 0..20 {
            cluster.tick(leader)?;
            cluster.settle()?;
        }
        for id in cluster.ids() {
            let numbers = cluster.machine(id)?.numbers();
            assert_eq!(numbers, (1..=120).collect::<Vec<_>>(), "node {id}");
        }
    }
    assert!(place.path().join("1").join(FILE).exists());
    Ok(())
}
