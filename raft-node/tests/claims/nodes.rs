//! The nodes of a test, each with its own directory.

use std::fmt::Debug;
use std::path::PathBuf;
use std::time::Duration;

use raft_node::transport::MemoryTransport;
use raft_node::{Builder, Error, Machine, Node, StateMachine, Status};
use serde::{Deserialize, Serialize};
use tempfile::TempDir;
use tokio::time::{Instant, sleep};

/// A state machine that appends each command to a list.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct List(pub(crate) Vec<u64>);

impl StateMachine for List {
    type Command = u64;
    type Output = u64;

    fn apply(&mut self, number: u64) -> u64 {
        self.0.push(number);
        self.0.len() as u64
    }
}

/// The directories and the network of the nodes in a test.
pub(crate) struct Site {
    root: TempDir,
    network: MemoryTransport,
}

impl Site {
    pub(crate) fn new() -> Self {
        Site {
            root: tempfile::tempdir().expect("a temporary directory"),
            network: MemoryTransport::new(),
        }
    }

    pub(crate) fn directory(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    pub(crate) fn network(&self) -> &MemoryTransport {
        &self.network
    }

    /// Configures a node with the directory `name`.
    pub(crate) fn node(&self, name: &str) -> Builder<List, MemoryTransport> {
        self.node_with(name)
    }

    /// Configures a node with the directory `name` and the address `name:1`.
    pub(crate) fn at(&self, name: &str) -> Builder<List, MemoryTransport> {
        self.node(name).listen(format!("{name}:1"))
    }

    /// Configures a node with a state machine other than `List`.
    pub(crate) fn node_with<M: Machine>(&self, name: &str) -> Builder<M, MemoryTransport> {
        Node::open(self.directory(name))
            .transport(self.network.clone())
            .listen(format!("{name}:0"))
            .tick(Duration::from_millis(20))
            .patience(Duration::from_secs(2))
    }

    pub(crate) async fn three(&self) -> [Node<List>; 3] {
        let one = self
            .node("one")
            .start()
            .await
            .expect("the node creates a cluster");
        let two = self.node("two").join(one.address()).start().await;
        let three = self.node("three").join(one.address()).start().await;
        let nodes = [
            one,
            two.expect("the node joins"),
            three.expect("the node joins"),
        ];
        for node in &nodes {
            until(node, |status| status.voters.len() == 3).await;
        }
        nodes
    }
}

/// Waits until the status of a node meets a condition.
pub(crate) async fn until<M: Machine>(node: &Node<M>, is_right: impl Fn(&Status) -> bool) {
    let deadline = Instant::now() + Duration::from_secs(30);
    loop {
        let status = node.status().await.expect("the node is running");
        if is_right(&status) {
            return;
        }
        assert!(Instant::now() < deadline, "{status:#?}");
        sleep(Duration::from_millis(5)).await;
    }
}

/// Sends a request, and retries it for at most `time` if the error says that it had no effect.
pub(crate) async fn within<T: Debug, F>(time: Duration, mut ask: impl FnMut() -> F) -> T
where
    F: Future<Output = Result<T, Error>>,
{
    let deadline = Instant::now() + time;
    loop {
        match ask().await {
            Ok(value) => return value,
            Err(Error::NotDone(_)) if Instant::now() < deadline => {}
            Err(error) => panic!("{error}"),
        }
    }
}
