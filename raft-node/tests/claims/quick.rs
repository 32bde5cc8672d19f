//! Commands that the node's task applies without the state machine's thread.

use std::io::{self, Read};

use raft_node::transport::MemoryTransport;
use raft_node::{Image, Machine, Node};

/// Counts commands. Each command says whether it is quick.
struct Count(u8);

impl Machine for Count {
    type Command = bool;
    /// The number of commands so far, and whether this command ran on the state machine thread.
    type Output = (u8, bool);

    fn new() -> Self {
        Count(0)
    }

    fn apply(&mut self, _: bool) -> (u8, bool) {
        self.0 = self.0.checked_add(1).expect("the count fits in a u8");
        let thread = std::thread::current();
        (self.0, thread.name() == Some("raft-apply"))
    }

    fn is_quick(&self, is_quick: &bool) -> bool {
        *is_quick
    }

    fn image(&self) -> io::Result<Image> {
        let count = self.0;
        Ok(Box::new(move |to| to.write_all(&[count])))
    }

    fn restore(from: &mut dyn Read) -> io::Result<Self> {
        let mut count = [0];
        from.read_exact(&mut count)?;
        Ok(Count(count[0]))
    }
}

async fn start(directory: &tempfile::TempDir) -> Node<Count> {
    let node = Node::<Count>::open(directory.path()).transport(MemoryTransport::default());
    let node = node.listen("one:1").start().await;
    node.expect("the node creates a cluster")
}

#[tokio::test]
async fn only_quick_commands_do_without_the_thread_and_all_keep_their_order() {
    let directory = tempfile::tempdir().expect("a directory");
    let node = start(&directory).await;
    let mut on_task = 0;
    for number in 1..=200 {
        let is_quick = number % 4 != 0;
        let (count, is_on_thread) = node.propose(is_quick).await.expect("a sole voter commits");
        assert_eq!(count, number);
        assert!(is_quick || is_on_thread);
        on_task += u32::from(!is_on_thread);
    }
    assert!(on_task > 0, "no command was applied in the node's task");
    node.stop().await;
    // After a restart, the node applies both the quick and the slow commands again, from the
    // log.
    let node = start(&directory).await;
    assert_eq!(node.propose(true).await.map(|(count, _)| count), Ok(201));
    node.stop().await;
}

/// Fails at the end of any batch that contains the command `true`. The saved state records
/// whether that command was seen.
struct Fragile(std::path::PathBuf, bool);

impl Machine for Fragile {
    type Command = bool;
    type Output = ();

    fn new() -> Self {
        unreachable!("`Fragile` is created by `open`")
    }

    fn apply(&mut self, fails: bool) {
        self.1 |= fails;
    }

    fn is_quick(&self, _: &bool) -> bool {
        true
    }

    fn end_batch(&mut self) -> io::Result<()> {
        let result = if self.1 { Err("a full disk") } else { Ok(()) };
        result.map_err(io::Error::other)
    }

    fn image(&self) -> io::Result<Image> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn restore(_: &mut dyn Read) -> io::Result<Self> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn open(directory: &std::path::Path) -> io::Result<(Self, Option<Vec<u8>>)> {
        Ok((Fragile(directory.join("has-failed"), false), None))
    }

    fn save(&mut self, _: &[u8]) -> io::Result<bool> {
        std::fs::write(&self.0, self.1.to_string())?;
        Ok(true)
    }
}

#[tokio::test]
async fn a_state_is_not_saved_after_a_failure() {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::<Fragile>::open(directory.path()).transport(MemoryTransport::default());
    let node = node.listen("one:1").start().await;
    let node = node.expect("the node creates a cluster");
    for _ in 0..20 {
        assert_eq!(node.propose(false).await, Ok(()));
    }
    assert!(node.propose(true).await.is_err());
    let why = node.stopped_because().await;
    assert!(why.contains("a full disk"), "{why}");
    node.stop().await;
    let saved = std::fs::read_to_string(directory.path().join("has-failed"));
    assert_ne!(saved.ok().as_deref(), Some("true"));
}

#[tokio::test]
async fn a_panic_in_a_quick_command_stops_the_node() {
    let directory = tempfile::tempdir().expect("a directory");
    let node = start(&directory).await;
    while node.propose(true).await.is_ok() {}
    let why = node.stopped_because().await;
    assert!(why.contains("panicked at entry"), "{why}");
    assert_eq!(
        node.stopped().await.kind(),
        raft_node::StopKind::StateMachine
    );
}
