//! `--demo` starts three nodes, restarts those that are killed, and leaves nothing behind.

use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader, Lines};
use tokio::process::{Child, ChildStdout};
use tokio::time::timeout;

use crate::nodes::{DEADLINE, program};
#[cfg(unix)]
use crate::nodes::{Method, ask, until};

struct Demo {
    child: Child,
    lines: Lines<BufReader<ChildStdout>>,
    /// The address and process id of each node.
    nodes: Vec<(String, String)>,
    place: TempDir,
}

impl Demo {
    async fn start() -> Demo {
        let place = tempfile::tempdir().expect("a temporary directory");
        let mut command = program(&["--demo", "--restart-after", "100"]);
        let command = command.env("TMPDIR", place.path()).env("TMP", place.path());
        let mut child = command.spawn().expect("the program starts");
        let output = child.stdout.take().expect("stdout is piped");
        let mut demo = Demo {
            child,
            lines: BufReader::new(output).lines(),
            nodes: Vec::new(),
            place,
        };
        for id in 1..=3 {
            let line = demo.line().await;
            let node = line.strip_prefix(&format!("Node {id} answers at "));
            let node = node.and_then(|node| node.split_once(", process "));
            let (http, process) = node.unwrap_or_else(|| panic!("{line}"));
            demo.nodes.push((http.to_owned(), process.to_owned()));
        }
        while !demo.line().await.contains("Ctrl-C") {}
        demo
    }

    /// Waits until the demo and its nodes have exited. They share standard error, which closes when
    /// the last of them exits.
    async fn wait_for_end_of_all(&mut self) {
        let errors = self.child.stderr.as_mut().expect("stderr is piped");
        let mut text = String::new();
        let ended = timeout(DEADLINE, errors.read_to_string(&mut text)).await;
        assert!(
            ended.is_ok(),
            "a process is still running; stderr: {text:?}"
        );
    }

    /// Returns the next non-empty line.
    async fn line(&mut self) -> String {
        loop {
            let line = timeout(DEADLINE, self.lines.next_line()).await;
            let line = line.expect("a line in time").expect("stdout can be read");
            let line = line.expect("the demonstration goes on");
            if !line.is_empty() {
                return line;
            }
        }
    }
}

#[cfg(unix)]
async fn value(http: &str) -> Option<String> {
    let answer = ask(http, Method::GET, "/", &[]).await.ok()?;
    answer.status.is_success().then_some(answer.body)
}

#[cfg(unix)]
fn send(signal: &str, process: &str) {
    let sent = std::process::Command::new("kill")
        .args([signal, process])
        .status();
    assert!(sent.expect("there is a kill command").success());
}

#[cfg(unix)]
#[tokio::test]
async fn a_killed_node_starts_again_and_ctrl_c_ends_all() {
    let mut demo = Demo::start().await;
    let (second, process) = demo.nodes[1].clone();
    let added = ask(&second, Method::POST, "/add/5", &[]).await;
    assert_eq!(added.expect("an answer").body, "5\n");
    send("-KILL", &process);
    assert!(demo.line().await.starts_with("Node 2 has ended"));
    let others = until("an answer from another node", async || {
        value(&demo.nodes[2].0).await
    });
    assert_eq!(others.await, "5\n");
    let line = demo.line().await;
    let again = line.strip_prefix("Node 2 runs again at ");
    let (second, _) = again.and_then(|node| node.split_once(',')).expect(&line);
    let again = until("an answer from node 2", async || value(second).await);
    assert_eq!(again.await, "5\n");

    send(
        "-INT",
        &demo.child.id().expect("the process is running").to_string(),
    );
    let status = timeout(DEADLINE, demo.child.wait()).await;
    let status = status
        .expect("the demo exits in time")
        .expect("the process can be awaited");
    assert_eq!(status.code(), Some(0));
    demo.wait_for_end_of_all().await;
    let left = std::fs::read_dir(demo.place.path())
        .expect("the directory exists")
        .count();
    assert_eq!(left, 0, "the data is removed");
}

#[tokio::test]
async fn the_nodes_end_with_a_demonstration_that_is_killed() {
    let mut demo = Demo::start().await;
    demo.child.kill().await.expect("the process can be killed");
    demo.wait_for_end_of_all().await;
    demo.place.close().expect("no process uses the directory");
}
