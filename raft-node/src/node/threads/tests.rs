//! Running nodes whose background work fails.

use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::transport::MemoryTransport;
use crate::{Builder, Image, Machine, Node, StateMachine};

fn builder<M: Machine>(directory: &Path) -> Builder<M, MemoryTransport> {
    let node = Node::<M>::open(directory).transport(MemoryTransport::default());
    node.listen("one:1").patience(Duration::from_secs(60))
}

async fn until(what: &str, mut holds: impl AsyncFnMut() -> bool) {
    let waiting = async {
        while !holds().await {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    let waited = tokio::time::timeout(Duration::from_secs(60), waiting).await;
    assert!(waited.is_ok(), "timed out waiting for {what}");
}

async fn has_failed<M: Machine>(node: &Node<M>, work: &str) {
    let counted = |(name, count)| name == work && count > 0;
    until(work, async || node.failures().counts().any(counted)).await;
}

/// The total length of the files whose names end with `suffix`.
fn size(directory: &Path, suffix: &str) -> u64 {
    let files = std::fs::read_dir(directory).expect("the directory exists");
    let files = files.flatten();
    let files = files.filter(|file| file.file_name().to_string_lossy().ends_with(suffix));
    files
        .filter_map(|file| Some(file.metadata().ok()?.len()))
        .sum()
}

/// Counts commands. It cannot be restored, because its `note` is never written.
#[derive(Default, Serialize, Deserialize)]
struct Sparse {
    #[serde(skip_serializing)]
    #[expect(dead_code, reason = "it is only deserialized")]
    note: Option<String>,
    count: u64,
}

impl StateMachine for Sparse {
    type Command = ();
    type Output = u64;

    fn apply(&mut self, (): ()) -> u64 {
        self.count += 1;
        self.count
    }
}

#[tokio::test]
async fn a_state_that_cannot_be_restored_never_replaces_the_log() {
    let directory = tempfile::tempdir().expect("a directory");
    let start = || builder::<Sparse>(directory.path()).snapshots(5, u64::MAX, 0);
    let node = start().start().await.expect("the node creates a cluster");
    for count in 1..=20 {
        assert_eq!(node.propose(()).await, Ok(count));
    }
    has_failed(&node, "snapshot_write").await;
    node.stop().await;
    assert_eq!(size(directory.path(), ".snapshot"), 0);
    assert_eq!(size(directory.path(), ".tmp"), 0);
    let node = start().start().await.expect("the node restarts");
    assert_eq!(node.propose(()).await, Ok(21));
    node.stop().await;
}

/// Counts commands, and keeps the count in a file. While a file `full` exists in its directory, it
/// cannot be saved. While a file `damaged` exists, its images fail.
struct Count(u8, PathBuf);

impl Machine for Count {
    type Command = String;
    type Output = u8;

    fn new() -> Self {
        Count(0, PathBuf::new())
    }

    fn apply(&mut self, _: String) -> u8 {
        self.0 = self.0.wrapping_add(1);
        self.0
    }

    fn image(&self) -> io::Result<Image> {
        let (count, is_damaged) = (self.0, self.1.join("damaged").exists());
        Ok(Box::new(move |to| {
            to.write_all(&[count])?;
            if is_damaged {
                return Err(io::ErrorKind::InvalidData.into());
            }
            Ok(())
        }))
    }

    fn restore(from: &mut dyn Read) -> io::Result<Self> {
        Count::new().restore_over(from)
    }

    fn restore_over(self, from: &mut dyn Read) -> io::Result<Self> {
        let mut count = [0];
        from.read_exact(&mut count)?;
        Ok(Count(count[0], self.1))
    }

    fn open(directory: &Path) -> io::Result<(Self, Option<Vec<u8>>)> {
        let mut note = std::fs::read(directory.join("count")).ok();
        let count = note.as_mut().and_then(Vec::pop).unwrap_or(0);
        Ok((Count(count, directory.to_owned()), note))
    }

    fn save(&mut self, note: &[u8]) -> io::Result<bool> {
        if self.1.join("full").exists() {
            return Err(io::ErrorKind::StorageFull.into());
        }
        std::fs::write(self.1.join("count"), [note, &[self.0]].concat())?;
        Ok(true)
    }
}

#[tokio::test]
async fn a_save_that_finds_the_disk_full_is_retried_even_if_the_node_is_idle() {
    let directory = tempfile::tempdir().expect("a directory");
    let path = |name| directory.path().join(name);
    let node = builder::<Count>(directory.path()).saves(1, u64::MAX);
    let node = node.start().await.expect("the node creates a cluster");
    std::fs::write(path("full"), "").expect("the directory exists");
    for count in 1..=10 {
        assert_eq!(node.propose(String::new()).await, Ok(count));
    }
    has_failed(&node, "save").await;
    std::fs::remove_file(path("full")).expect("the file exists");
    let is_saved = async || std::fs::read(path("count")).is_ok_and(|it| it.last() == Some(&10));
    until("the save", is_saved).await;
    node.stop().await;
}

#[tokio::test]
async fn the_log_is_limited_in_bytes() {
    let directory = tempfile::tempdir().expect("a directory");
    let node = builder::<Count>(directory.path()).start().await;
    let node = node.expect("the node creates a cluster");
    for _ in 0..270 {
        let proposed = node.propose("x".repeat(1 << 20)).await;
        proposed.expect("a sole voter commits");
    }
    let is_small = async || size(directory.path(), ".log") <= 210 << 20;
    until("a small log", is_small).await;
    node.stop().await;
}

#[tokio::test]
async fn a_damaged_state_is_not_sent_and_does_not_stop_the_leader() {
    let [first, second] = [(); 2].map(|()| tempfile::tempdir().expect("a directory"));
    let transport = MemoryTransport::default();
    let log = crate::wal::WalSettings {
        segment_bytes: 2048,
        cache_bytes: 1024,
    };
    let start = |directory: &Path, address: &str| {
        let node = Node::<Count>::open(directory).transport(transport.clone());
        let node = node.listen(address).patience(Duration::from_secs(60));
        node.log(log).saves(1, u64::MAX).snapshots(1, u64::MAX, 0)
    };
    let one = start(first.path(), "one:1").start().await;
    let one = one.expect("the node creates a cluster");
    for count in 1..=10 {
        assert_eq!(one.propose("x".repeat(1000)).await, Ok(count));
    }
    let is_compacted = async || one.status().await.is_some_and(|status| status.first > 1);
    until("a compaction", is_compacted).await;
    std::fs::write(first.path().join("damaged"), "").expect("the directory exists");
    let two = start(second.path(), "two:1").join("one:1").start().await;
    let two = two.expect("the node joins");
    has_failed(&one, "snapshot_write").await;
    assert_eq!(one.propose(String::new()).await, Ok(11));
    assert_eq!(two.status().await.map(|status| status.applied), Some(0));

    std::fs::remove_file(first.path().join("damaged")).expect("the file exists");
    assert_eq!(two.read(|count| count.0).await, Ok(11));
    two.stop().await;
    one.stop().await;
}

/// Counts commands. No snapshot of it is written before `DISK_IS_READY` is set.
struct Slow(u8);

static DISK_IS_READY: OnceLock<()> = OnceLock::new();
static WRITTEN_COUNT: AtomicU8 = AtomicU8::new(0);

impl Machine for Slow {
    type Command = ();
    type Output = u8;

    fn new() -> Self {
        Slow(0)
    }

    fn apply(&mut self, (): ()) -> u8 {
        self.0 += 1;
        self.0
    }

    fn image(&self) -> io::Result<Image> {
        let count = self.0;
        Ok(Box::new(move |to| {
            DISK_IS_READY.wait();
            WRITTEN_COUNT.store(count, Ordering::Relaxed);
            to.write_all(&[count])
        }))
    }

    fn restore(from: &mut dyn Read) -> io::Result<Self> {
        let mut count = [0];
        from.read_exact(&mut count)?;
        Ok(Slow(count[0]))
    }
}

#[tokio::test]
async fn an_idle_node_takes_the_snapshot_that_became_due_during_the_previous_one() {
    let directory = tempfile::tempdir().expect("a directory");
    let node = builder::<Slow>(directory.path()).snapshots(1, u64::MAX, 0);
    let node = node.start().await.expect("the node creates a cluster");
    let counts = [node.propose(()).await, node.propose(()).await];
    // The thread handles jobs in order, so it is done with the commands once it answers a read.
    let count = node.read(|state| state.0).await;
    DISK_IS_READY.get_or_init(|| ());
    assert_eq!((counts, count), ([Ok(1), Ok(2)], Ok(2)));
    let is_written = async || WRITTEN_COUNT.load(Ordering::Relaxed) == 2;
    until("a snapshot of both commands", is_written).await;
    node.stop().await;
}
