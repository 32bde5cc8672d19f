//! Nodes in their own processes, controlled through their prompts. The demos of chapters 11 and 12
//! use this too.

use std::ops::{Deref, DerefMut};
use std::process::Command;
use std::time::{Duration, Instant};

use harness::Console;
use harness::poll::blocking::eventually;
pub(crate) use harness::run;
use serde_json::Value;

/// The prefix of the line that a node prints once it has joined.
const JOINED: &str = "joined cluster ";

/// A node. Dropping it kills the process.
pub(crate) struct Node(Console);

impl Node {
    /// Starts a program that runs a node.
    pub(crate) fn start(command: Command) -> Self {
        Node(Console::start(command))
    }

    /// Waits until the node is listening, and returns its address.
    pub(crate) fn address(&mut self) -> String {
        self.rest_of_line("listening on ")
    }

    /// Waits until the node reports that it has joined.
    pub(crate) fn joined(&mut self) {
        self.rest_of_line(JOINED);
    }

    /// Runs a command, and returns its one-line answer.
    pub(crate) fn ask(&mut self, command: &str) -> String {
        self.type_line(command);
        loop {
            let line = self.line();
            // The node can print this line at any time.
            if !line.starts_with(JOINED) {
                return line;
            }
        }
    }

    /// Returns the answer to `p NUMBER`.
    pub(crate) fn propose(&mut self, number: u64) -> String {
        self.type_line(&format!("p {number}"));
        self.rest_of_line(&format!("propose {number}: "))
    }

    /// Proposes a number, and checks that it is applied.
    pub(crate) fn add(&mut self, number: u64) {
        let answer = self.propose(number);
        assert!(answer.starts_with("applied at index "), "{answer}");
    }

    pub(crate) fn status(&mut self) -> Value {
        self.type_line("status --json");
        let line = format!("{{{}", self.rest_of_line("{"));
        serde_json::from_str(&line).expect("the status is JSON")
    }

    /// Polls the status until it meets a condition.
    pub(crate) fn until(&mut self, what: &str, holds: impl Fn(&Value) -> bool) -> Value {
        eventually(|| match self.status() {
            status if holds(&status) => Ok(status),
            status => Err(format!("{what}: the status is {status}")),
        })
    }

    pub(crate) fn until_sum(&mut self, sum: u64) -> Value {
        self.until(&format!("the sum is {sum}"), |status| status["sum"] == sum)
    }

    /// Types a command that stops the node, and checks that it exits with code 0.
    pub(crate) fn end_with(&mut self, command: &str) {
        self.type_line(command);
        let (status, _) = self.ended();
        assert!(status.success(), "the node exited with {status}");
    }
}

impl Deref for Node {
    type Target = Console;

    fn deref(&self) -> &Console {
        &self.0
    }
}

impl DerefMut for Node {
    fn deref_mut(&mut self) -> &mut Console {
        &mut self.0
    }
}

/// Returns one second plus an allowance for a busy machine. The allowance is based on how long the
/// program takes to start and print its help, which is slower than stopping a node.
pub(crate) fn a_second(help: Command) -> Duration {
    let began = Instant::now();
    run(help, "");
    Duration::from_secs(1) + 10 * began.elapsed()
}
