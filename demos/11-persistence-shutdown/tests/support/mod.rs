//! Nodes in their own processes, each with a data directory, controlled through their prompts.

#[path = "../../../10-separate-processes/tests/support/process.rs"]
#[allow(dead_code, reason = "the demos of chapters 10 and 12 use the rest")]
pub(crate) mod process;

use std::path::{Path, PathBuf};
use std::process::Command;

use harness::free_address;
use process::Node;
use tempfile::TempDir;

/// A shorter tick than the default.
const TICK_MS: &str = "20";

/// Returns a command that runs this chapter's program.
pub(crate) fn program(directory: Option<&Path>, arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_ch11-persistence-shutdown"));
    command.env("NO_DEMO_NOTICE", "1");
    if let Some(directory) = directory {
        command.arg("--data-dir").arg(directory);
    }
    command.args(arguments).env_remove("RUST_LOG");
    command
}

/// The parent directory for the nodes of a cluster.
pub(crate) struct Site {
    root: TempDir,
}

impl Site {
    pub(crate) fn new() -> Self {
        Site {
            root: tempfile::tempdir().expect("a temporary directory"),
        }
    }

    pub(crate) fn directory(&self, id: u64) -> PathBuf {
        self.root.path().join(format!("node-{id}"))
    }

    pub(crate) fn file(&self, id: u64) -> PathBuf {
        self.directory(id).join("node.raft")
    }

    /// The command that runs a node in its directory.
    pub(crate) fn command(&self, id: u64, arguments: &[&str]) -> Command {
        let mut command = program(Some(&self.directory(id)), arguments);
        command.args(["--tick-ms", TICK_MS]);
        command.env("RUST_LOG", "info");
        command
    }

    /// Starts a node in its directory.
    pub(crate) fn start(&self, id: u64, arguments: &[&str]) -> Node {
        Node::start(self.command(id, arguments))
    }

    /// Restarts a node with its stored options.
    pub(crate) fn again(&self, id: u64) -> Node {
        self.start(id, &[])
    }

    /// Bootstraps a cluster with node 1, and returns the node and its address.
    pub(crate) fn founder(&self, more: &[&str]) -> (Node, String) {
        for _ in 0..100 {
            let listen = free_address();
            let arguments = [&["--bootstrap", "--listen", &listen], more].concat();
            let mut node = self.start(1, &arguments);
            if is_listening(&mut node) {
                node.joined();
                return (node, listen);
            }
        }
        panic!("found no free address to listen on");
    }

    /// Starts a node that joins through node 1 at the address `member`.
    pub(crate) fn joiner(&self, id: u64, member: &str, more: &[&str]) -> Node {
        let (id_text, member) = (id.to_string(), format!("1={member}"));
        for _ in 0..100 {
            let listen = free_address();
            let arguments = ["--id", &id_text, "--join", &member, "--listen", &listen];
            let arguments = [arguments.as_slice(), more].concat();
            let mut node = self.start(id, &arguments);
            if is_listening(&mut node) {
                node.joined();
                return node;
            }
        }
        panic!("found no free address to listen on");
    }

    /// Starts three nodes, and waits until they have joined and proposed their numbers.
    pub(crate) fn three(&self, more: &[&str]) -> [Node; 3] {
        let (first, address) = self.founder(more);
        let second = self.joiner(2, &address, more);
        let third = self.joiner(3, &address, more);
        let mut nodes = [first, second, third];
        for node in &mut nodes {
            node.until_sum(14);
        }
        nodes
    }
}

/// Returns whether the node is listening. If not, its address was in use and it has exited.
fn is_listening(node: &mut Node) -> bool {
    while let Some(line) = node.next_line() {
        if line.starts_with("listening on ") {
            return true;
        }
    }
    let (status, _) = node.ended();
    let is_in_use = node.log().contains("cannot listen on");
    assert!(is_in_use, "it ended with {status}");
    false
}
