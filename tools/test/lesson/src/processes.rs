//! Runs a chapter's program as real processes.

use std::process::Command;
use std::time::{Duration, Instant};

use harness::Console;
use harness::poll::blocking;

use crate::{Result, ensure};

/// Enough for several elections on a busy machine. A reader is waiting for the verdict.
const DEADLINE: Duration = Duration::from_secs(20);

/// The path of a chapter's program.
#[derive(Clone, Copy)]
pub struct Program(pub &'static str);

/// A running node. Dropping it is `kill -9`.
pub struct Node {
    /// Where the node listens.
    pub address: String,
    console: Console,
}

impl Program {
    fn command(self, arguments: &[&str]) -> Command {
        let mut command = Command::new(self.0);
        command.args(arguments);
        command
    }

    /// Starts a node that will listen at `address`.
    pub fn start_at(self, address: &str, arguments: &[&str]) -> Node {
        let (address, console) = (address.into(), Console::start(self.command(arguments)));
        Node { address, console }
    }

    /// Starts a node, and waits until it prints where it listens.
    pub fn start(self, arguments: &[&str]) -> Node {
        let mut node = self.start_at("", arguments);
        let host = "127.0.0.1:";
        let line = until("a node to print where it listens", || node.line_with(host));
        node.address = format!("{host}{}", number_after(host, &line).expect("a port"));
        node
    }

    /// Starts a node, and waits until it is admitted.
    pub fn join(self, arguments: &[&str]) -> Node {
        let mut node = self.start(arguments);
        until("a new node to print `joined`", || node.line_with("joined"));
        node
    }

    /// Runs a command to its end. Returns the exit code and everything that it printed.
    pub fn run(self, arguments: &[&str]) -> (i32, String) {
        let (code, stdout, stderr) = harness::run(self.command(arguments), "");
        (code.expect("no signal ends the program"), stdout + &stderr)
    }

    /// Runs a command that must succeed, and returns what it printed.
    pub fn output(self, arguments: &[&str]) -> Result<String> {
        let (code, stdout, stderr) = harness::run(self.command(arguments), "");
        ensure!(code == Some(0), "`{}` fails: {stderr}", as_typed(arguments));
        Ok(stdout)
    }

    /// Checks that a command prints these parts, in this order.
    pub fn prints(self, arguments: &[&str], parts: &[&str]) -> Result {
        let (output, command) = (self.output(arguments)?, as_typed(arguments));
        let mut rest = &*output;
        for part in parts {
            let missing =
                || format!("`{command}` should print `{part}`, but goes on with:\n{rest}");
            rest = rest.split_once(part).ok_or_else(missing)?.1;
        }
        Ok(())
    }

    /// Checks that this command does not run a node that the cluster refuses.
    pub fn is_refused(self, arguments: &[&str]) -> Result {
        let mut node = self.start_at("", arguments);
        let what = format!(
            "`{}` to exit, since the cluster has not admitted its node",
            arguments[0]
        );
        let status = until(&what, || {
            let status = node.console.process.exit_status();
            let has_joined = node.printed_line_with("joined").is_some();
            assert!(!has_joined, "A node that must be refused has joined.");
            status
        });
        ensure!(
            status.code() == Some(1),
            "A refused node should exit with 1, not with {status}."
        );
        Ok(())
    }

    /// Adds a number through the node at `address`. Returns `false` if the outcome is unknown.
    pub fn try_add(self, address: &str, number: u64) -> bool {
        let number = number.to_string();
        eventually(|| match self.run(&["propose", address, &number]) {
            (0, _) => Ok(true),
            (3, _) => Ok(false),
            (_, why) => Err(why),
        })
    }

    /// Adds a number to a healthy cluster.
    pub fn add(self, node: &Node, number: u64) {
        assert!(self.try_add(&node.address, number), "no answer");
    }

    /// Returns the sum after every command that has been acknowledged so far.
    pub fn sum(self, node: &Node) -> u64 {
        self.sum_after(node, 0)
    }

    /// Adds a number at least once, and returns the acknowledged sum.
    pub fn sum_after(self, node: &Node, number: u64) -> u64 {
        eventually(|| {
            let sum = self.output(&["propose", &node.address, &number.to_string()]);
            sum.and_then(|it| sum_in(&it))
                .map_err(|why| why.to_string())
        })
    }

    /// Waits until the node's status contains `part`.
    pub fn until(self, node: &Node, part: &str) {
        eventually(|| match self.run(&["status", &node.address]) {
            (_, status) if status.contains(part) => Ok(()),
            (_, status) => Err(format!("expected `{part}` in: {status}")),
        });
    }

    /// Waits until one of the nodes is the leader, and returns its position.
    pub fn leader(self, nodes: &[Node]) -> usize {
        let leads = |node: &Node| {
            self.run(&["status", &node.address])
                .1
                .to_lowercase()
                .contains("leader")
        };
        until("a leader", || nodes.iter().position(leads))
    }
}

fn as_typed(arguments: &[&str]) -> String {
    match arguments {
        [] => "cargo run".to_owned(),
        _ => format!("cargo run -- {}", arguments.join(" ")),
    }
}

/// Finds the number after the word `sum`, however the program spells the rest.
pub fn sum_in(text: &str) -> Result<u64> {
    let sum = number_after("sum", &text.to_lowercase());
    Ok(sum.ok_or_else(|| format!("The tests need the word `sum` and then the sum, in: {text}"))?)
}

fn number_after(word: &str, text: &str) -> Option<u64> {
    let mut numbers = text
        .split_once(word)?
        .1
        .split(|it: char| !it.is_ascii_digit());
    numbers.find_map(|it| it.parse().ok())
}

/// Calls `check` until it returns a value. Fails the test after 20 seconds.
pub fn until<T>(what: &str, mut check: impl FnMut() -> Option<T>) -> T {
    eventually(|| check().ok_or_else(|| format!("still waiting for {what}")))
}

fn eventually<T>(mut attempt: impl FnMut() -> Result<T, String>) -> T {
    let began = Instant::now();
    blocking::eventually(|| {
        attempt().inspect_err(|why| assert!(began.elapsed() < DEADLINE, "timed out: {why}"))
    })
}

impl Node {
    /// Skips to the next line that contains `part` in any case, if the node has printed one yet.
    /// Fails the test if the node has exited instead.
    pub fn line_with(&mut self, part: &str) -> Option<String> {
        let line = self.printed_line_with(part);
        if line.is_some() || self.console.process.exit_status().is_none() {
            return line;
        }
        self.console.ended();
        let (log, mut rest) = (self.console.log(), self.console.said().lines());
        let line = rest.find(|it| it.to_lowercase().contains(part));
        assert!(
            line.is_some(),
            "A node has exited instead of running: {log}"
        );
        line.map(String::from)
    }

    fn printed_line_with(&mut self, part: &str) -> Option<String> {
        let (input, lines) = self.console.detach();
        let line = lines.try_iter().find(|it| it.to_lowercase().contains(part));
        self.console.attach(input, lines);
        line
    }

    /// Sends a signal, such as `STOP`, to the node's process.
    pub fn signal(&self, name: &str) {
        self.console.process.signal(name);
    }

    /// Waits until the node ends by itself, and returns its exit code.
    pub fn exit_code(&mut self) -> Option<i32> {
        self.console.ended().0.code()
    }
}
