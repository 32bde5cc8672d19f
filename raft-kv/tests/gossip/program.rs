//! The program, as an operator uses it.

use std::fs;
use std::net::UdpSocket;
use std::process::Command;

use harness::poll::eventually;
use harness::{Process, free_address};
use tempfile::TempDir;

/// A working directory for commands, with two gossip keys.
struct Sandbox(TempDir);

impl Sandbox {
    fn new() -> Self {
        let sandbox = Sandbox(tempfile::tempdir().expect("there is a temporary directory"));
        sandbox.write("key", &"k".repeat(32));
        sandbox.write("other", &"o".repeat(32));
        sandbox
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.0.path().join(name), text).expect("the directory is writable");
    }

    fn command(&self, line: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_raft-kv"));
        command.args(line.split(' ')).current_dir(&self.0);
        command
    }

    /// Returns the exit code, followed by all output.
    fn run(&self, line: &str) -> String {
        let output = self.command(line).output().expect("the program starts");
        let text = [output.stdout, output.stderr].concat();
        format!(
            "{} {}",
            output.status.code().unwrap_or(-1),
            String::from_utf8_lossy(&text)
        )
    }

    fn start(&self, name: &str, address: &str) -> Process {
        let mut command = self.command(&format!(
            "--name {name} --listen-peer-urls {address} --listen-client-urls 127.0.0.1:0 \
             --discover file:nodes --gossip-key-file key --gossip-period 50ms \
             --replace-after 300ms --election-timeout 300"
        ));
        // A node that starts again gets an empty log.
        self.write(name, "");
        Process::with_log(&mut command, &self.0.path().join(name)).expect("the program starts")
    }

    async fn logs(&self, name: &str, text: &str) {
        let log = || fs::read_to_string(self.0.path().join(name)).unwrap_or_default();
        eventually(async || contains(log(), text)).await;
    }

    async fn shows(&self, address: &str, text: &str) {
        let line = format!("members {address} --gossip-key-file key");
        eventually(async || contains(self.run(&line), text)).await;
    }
}

fn contains(mut output: String, text: &str) -> Result<(), String> {
    if output.contains(text) {
        return Ok(());
    }
    output.extend(["\nexpected: ", text]);
    Err(output)
}

const INIT: &str = "init --discover file:nodes --gossip-key-file key";

#[tokio::test]
async fn there_is_one_cluster_even_if_its_founder_loses_its_disk() {
    let sandbox = Sandbox::new();
    let [a, b, c] = [(); 3].map(|()| free_address());
    let founder = sandbox.start("a", &a);
    let _others = [sandbox.start("b", &b), sandbox.start("c", &c)];
    for name in ["a", "b", "c"] {
        sandbox.logs(name, "cannot read nodes").await;
    }
    let named = c.replace("127.0.0.1", "localhost");
    sandbox.write("nodes", &format!("{named}\n{a}\n{b}\n"));
    let inits = std::thread::scope(|scope| {
        let threads = [(); 2].map(|()| scope.spawn(|| sandbox.run(INIT)));
        threads.map(|thread| thread.join().expect("no thread panics"))
    });
    assert!(
        inits.iter().any(|output| output.starts_with('0')),
        "{inits:?}"
    );
    sandbox.logs("a", "becomes a voter").await;
    // The joint configuration needs the founder, so wait until the other nodes have left that
    // configuration. A node has left it once the node knows about a member that joined later.
    let spare = sandbox.start("spare", &free_address());
    for address in [&b, &c] {
        sandbox.shows(&format!("{address} --local"), "\n4 ").await;
    }
    drop((spare, founder));

    let _new = sandbox.start("empty", &a);
    sandbox
        .shows(&b, "5 becomes a voter, 1 becomes a learner")
        .await;
    assert_eq!(contains(sandbox.run(INIT), "already belongs"), Ok(()));
}

#[tokio::test]
async fn init_needs_an_answer_from_every_node() {
    let (sandbox, address) = (Sandbox::new(), free_address());
    let silent = UdpSocket::bind("127.0.0.1:0").expect("a port is free");
    let other = silent.local_addr().expect("the socket is bound");
    sandbox.write("nodes", &format!("{address}\n{other}"));
    let _node = sandbox.start("a", &address);
    sandbox.logs("a", "no cluster found yet").await;
    assert_eq!(
        contains(
            sandbox.run(INIT),
            &format!("1 error: {other} does not answer")
        ),
        Ok(())
    );
    sandbox.shows(&address, "has not found a cluster").await;
}

#[tokio::test]
async fn a_wrong_key_is_refused_and_the_log_says_so() {
    let (sandbox, address) = (Sandbox::new(), free_address());
    let _node = sandbox.start("a", &address);
    sandbox.logs("a", "no cluster found yet").await;
    let output = sandbox.run(&format!(
        "init --discover {address} --gossip-key-file other"
    ));
    assert_eq!(contains(output, "does not answer"), Ok(()));
    sandbox.logs("a", "different gossip key").await;
}

#[test]
fn invalid_options_are_explained() {
    let sandbox = Sandbox::new();
    sandbox.write("short", "secret");
    for (line, code, text) in [
        ("--voters 4", '2', "3, 5 or 7"),
        ("--zone a/b", '2', "letters"),
        ("--gossip-period 0s", '2', "between"),
        ("--discover host", '2', "file:PATH"),
        ("--no-repair all", '2', "replace, promote"),
        (
            "init --discover file:nodes --gossip-key-file short",
            '1',
            "at least 32",
        ),
    ] {
        let output = sandbox.run(line);
        assert!(
            output.starts_with(code) && output.contains(text),
            "{line}: {output}"
        );
    }
}
