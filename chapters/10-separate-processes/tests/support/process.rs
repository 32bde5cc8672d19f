//! Nodes in their own processes, controlled through their prompts. Chapter 11 uses this for its own
//! program.

use std::fmt::Write as _;
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, Command, ExitStatus, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use serde_json::Value;

/// The timeout for any wait in a test. It is generous, so that tests do not fail on a busy machine.
pub(crate) const DEADLINE: Duration = Duration::from_secs(60);

/// The polling interval.
const LOOK: Duration = Duration::from_millis(5);

/// The prefix of the line that a node prints once it has joined.
const JOINED: &str = "joined cluster ";

/// A node. Dropping it kills the process.
pub(crate) struct Node {
    pub(crate) child: Child,
    pub(crate) input: Option<ChildStdin>,
    pub(crate) lines: Receiver<String>,
    /// The output so far, for error messages.
    said: String,
    /// The log so far.
    log: Arc<Mutex<String>>,
    /// The thread that reads the log.
    logger: Option<JoinHandle<()>>,
}

impl Node {
    /// Starts a program that runs a node.
    pub(crate) fn start(mut command: Command) -> Self {
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the program starts");
        let output = BufReader::new(child.stdout.take().expect("a pipe"));
        let (sender, lines) = channel();
        thread::spawn(move || {
            for line in output.lines().map_while(Result::ok) {
                if sender.send(line).is_err() {
                    return;
                }
            }
        });
        let log = Arc::new(Mutex::new(String::new()));
        let mut errors = BufReader::new(child.stderr.take().expect("a pipe"));
        let written = Arc::clone(&log);
        let logger = thread::spawn(move || {
            let mut line = String::new();
            while errors.read_line(&mut line).is_ok_and(|read| read > 0) {
                written.lock().expect("no panic").push_str(&line);
                line.clear();
            }
        });
        Node {
            input: child.stdin.take(),
            child,
            lines,
            said: String::new(),
            log,
            logger: Some(logger),
        }
    }

    pub(crate) fn type_line(&mut self, line: &str) {
        let input = self.input.as_mut().expect("the input is open");
        writeln!(input, "{line}").expect("the node reads its input");
    }

    pub(crate) fn end_input(&mut self) {
        self.input = None;
    }

    /// Returns the next line of output, or `None` at EOF.
    pub(crate) fn next_line(&mut self) -> Option<String> {
        match self.lines.recv_timeout(DEADLINE) {
            Ok(line) => {
                let _ = writeln!(self.said, "{line}");
                Some(line)
            }
            Err(RecvTimeoutError::Disconnected) => None,
            Err(RecvTimeoutError::Timeout) => self.fail("no further line"),
        }
    }

    /// Returns the next line of output. Panics at EOF.
    pub(crate) fn line(&mut self) -> String {
        self.next_line()
            .unwrap_or_else(|| self.fail("it has ended"))
    }

    /// Skips to the next line that starts with `beginning`, and returns the rest of that line.
    pub(crate) fn rest_of_line(&mut self, beginning: &str) -> String {
        loop {
            if let Some(rest) = self.line().strip_prefix(beginning) {
                return rest.to_owned();
            }
        }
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
        if !answer.starts_with("applied at index ") {
            self.fail(&answer);
        }
    }

    pub(crate) fn status(&mut self) -> Value {
        self.type_line("status --json");
        let line = format!("{{{}", self.rest_of_line("{"));
        serde_json::from_str(&line).unwrap_or_else(|error| self.fail(&error.to_string()))
    }

    /// Polls the status until it meets a condition.
    pub(crate) fn until(&mut self, what: &str, holds: impl Fn(&Value) -> bool) -> Value {
        let deadline = Instant::now() + DEADLINE;
        loop {
            let status = self.status();
            if holds(&status) {
                return status;
            }
            if Instant::now() > deadline {
                self.fail(&format!("{what}: timed out with status {status}"));
            }
            thread::sleep(LOOK);
        }
    }

    pub(crate) fn until_sum(&mut self, sum: u64) -> Value {
        self.until(&format!("the sum is {sum}"), |status| status["sum"] == sum)
    }

    /// Waits until the log contains this text.
    pub(crate) fn until_logged(&mut self, what: &str) {
        let deadline = Instant::now() + DEADLINE;
        while !self.log().contains(what) {
            if Instant::now() > deadline {
                self.fail(&format!("not logged: {what}"));
            }
            thread::sleep(LOOK);
        }
    }

    /// Waits for the process to exit, and returns its exit status and the time spent waiting.
    /// Afterwards, [`said`](Node::said) and the log are complete.
    pub(crate) fn ended(&mut self) -> (ExitStatus, Duration) {
        let began = Instant::now();
        // Stdout closes when the process exits, so the wait after this loop is short.
        while self.next_line().is_some() {
            if began.elapsed() > DEADLINE {
                self.fail("the node keeps printing and does not exit");
            }
        }
        let status = self.child.wait().expect("waiting succeeds");
        let took = began.elapsed();
        self.end_log();
        (status, took)
    }

    /// Types a command that stops the node, and checks that it exits with code 0.
    pub(crate) fn end_with(&mut self, command: &str) {
        self.type_line(command);
        let (status, _) = self.ended();
        if !status.success() {
            self.fail(&format!("the node exited with {status}"));
        }
    }

    /// Kills the node like `kill -9`.
    pub(crate) fn kill(&mut self) {
        if let Some(status) = self.child.try_wait().expect("waiting succeeds") {
            self.fail(&format!("the node has already exited with {status}"));
        }
        self.child.kill().expect("the process is running");
        self.child.wait().expect("the process exits");
        self.end_log();
    }

    #[cfg(unix)]
    pub(crate) fn signal(&self, name: &str) {
        let id = self.child.id().to_string();
        let sent = Command::new("kill").args([name, &id]).status();
        assert!(sent.expect("`kill` is installed").success());
    }

    pub(crate) fn is_running(&mut self) -> bool {
        self.child.try_wait().expect("waiting succeeds").is_none()
    }

    /// The stdout read so far.
    pub(crate) fn said(&self) -> &str {
        &self.said
    }

    /// The stderr read so far.
    pub(crate) fn log(&self) -> String {
        self.log.lock().expect("no panic").clone()
    }

    fn end_log(&mut self) {
        if let Some(logger) = self.logger.take() {
            logger.join().expect("no panic");
        }
    }

    pub(crate) fn fail(&mut self, why: &str) -> ! {
        while let Ok(line) = self.lines.try_recv() {
            let _ = writeln!(self.said, "{line}");
        }
        let log = self.log();
        panic!("{why}\n\nstdout:\n{}\nstderr:\n{log}", self.said)
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        // If the process has already exited, there is nothing to kill.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Runs a program to completion, and returns its exit code, stdout and stderr.
pub(crate) fn run(command: Command, input: &str) -> (Option<i32>, String, String) {
    let mut node = Node::start(command);
    if let Some(mut typed) = node.input.take() {
        // A program that exits immediately does not read its input.
        let _ = typed.write_all(input.as_bytes());
    }
    let (status, _) = node.ended();
    (status.code(), node.said().to_owned(), node.log())
}

/// Returns one second plus an allowance for a busy machine. The allowance is based on how long the
/// program takes to start and print its help, which is slower than stopping a node.
pub(crate) fn a_second(help: Command) -> Duration {
    let began = Instant::now();
    run(help, "");
    Duration::from_secs(1) + 10 * began.elapsed()
}
