//! Programs that a test controls through their standard streams.

use std::io::{BufRead, BufReader, Read, Write};
use std::process::{ChildStdin, Command, ExitStatus, Stdio};
use std::sync::Mutex;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::{Duration, Instant};
use std::{mem, thread};

use crate::{Process, TIMEOUT};

/// A process whose input and output are pipes. Dropping it kills the process.
///
/// Every wait fails the test after [`TIMEOUT`]. A failing test shows what the process has printed.
pub struct Console {
    /// The process. Its standard streams have been taken.
    pub process: Process,
    input: Option<ChildStdin>,
    stdout: Stream,
    stderr: Stream,
}

impl Console {
    /// Starts `command`.
    pub fn start(mut command: Command) -> Console {
        command.stdin(Stdio::piped());
        command.stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut process = Process::start(&mut command).unwrap();
        Console {
            input: process.stdin.take(),
            stdout: Stream::new(process.stdout.take().unwrap()),
            stderr: Stream::new(process.stderr.take().unwrap()),
            process,
        }
    }

    /// Writes a line to the standard input.
    pub fn type_line(&mut self, line: &str) {
        let input = self.input.as_mut().expect("the input is open");
        writeln!(input, "{line}").expect("the program reads its input");
    }

    /// Closes the standard input.
    pub fn end_input(&mut self) {
        self.input = None;
    }

    /// Returns the next line of the standard output, or `None` at its end.
    pub fn next_line(&mut self) -> Option<String> {
        self.stdout.next_line(Instant::now() + TIMEOUT)
    }

    /// Returns the next line of the standard output, which must not end.
    pub fn line(&mut self) -> String {
        self.next_line().expect("the program has not ended")
    }

    /// Skips to the next line that starts with `prefix`, and returns the rest of that line.
    pub fn rest_of_line(&mut self, prefix: &str) -> String {
        loop {
            if let Some(rest) = self.line().strip_prefix(prefix) {
                return rest.to_owned();
            }
        }
    }

    /// Waits until the process has exited, and with it all processes that share its output. Returns
    /// the exit status and the time spent waiting.
    pub fn ended(&mut self) -> (ExitStatus, Duration) {
        let start = Instant::now();
        while self.stdout.next_line(start + TIMEOUT).is_some() {}
        while self.stderr.next_line(start + TIMEOUT).is_some() {}
        (self.process.wait().unwrap(), start.elapsed())
    }

    /// Kills the process, as `kill -9` does. It must still be running, or this would hide a crash.
    pub fn kill(&mut self) {
        assert_eq!(self.process.exit_status(), None, "it has already exited");
        self.process.kill().unwrap();
        self.ended();
    }

    /// The lines of the standard output that the test has read. Complete after [`Console::ended`].
    pub fn said(&self) -> &str {
        &self.stdout.text
    }

    /// The standard error so far. Complete after [`Console::ended`].
    pub fn log(&mut self) -> String {
        self.stderr.read_available().to_owned()
    }

    /// Takes the standard input and the further lines of the standard output, for another thread.
    pub fn detach(&mut self) -> (ChildStdin, Receiver<String>) {
        let input = self.input.take().expect("the input is open");
        (input, mem::replace(self.stdout.lines(), channel().1))
    }

    /// Undoes [`Console::detach`].
    pub fn attach(&mut self, input: ChildStdin, lines: Receiver<String>) {
        self.input = Some(input);
        *self.stdout.lines() = lines;
    }
}

impl Drop for Console {
    fn drop(&mut self) {
        if thread::panicking() {
            let (stdout, stderr) = (self.stdout.read_available(), self.stderr.read_available());
            let pid = self.process.id();
            eprintln!("--- process {pid}, stdout:\n{stdout}--- process {pid}, stderr:\n{stderr}");
        }
    }
}

/// Runs a command to its end with this input. Returns its exit code, stdout and stderr.
pub fn run(command: Command, input: &str) -> (Option<i32>, String, String) {
    let mut console = Console::start(command);
    // A program that exits immediately does not read its input.
    _ = console.input.take().unwrap().write_all(input.as_bytes());
    let (status, _) = console.ended();
    (status.code(), console.said().to_owned(), console.log())
}

/// An output of a process. A thread reads it, so that the process never blocks on a full pipe.
struct Stream {
    /// The mutex is never locked. It only lets threads share a `&Console`.
    lines: Mutex<Receiver<String>>,
    /// The lines that have been taken from `lines`.
    text: String,
}

impl Stream {
    fn new(pipe: impl Read + Send + 'static) -> Stream {
        let (sender, lines) = channel();
        thread::spawn(move || {
            let mut lines = BufReader::new(pipe).lines().map_while(Result::ok);
            lines.try_for_each(|line| sender.send(line))
        });
        Stream {
            lines: Mutex::new(lines),
            text: String::new(),
        }
    }

    fn lines(&mut self) -> &mut Receiver<String> {
        self.lines.get_mut().unwrap()
    }

    fn next_line(&mut self, deadline: Instant) -> Option<String> {
        let remaining = deadline.checked_duration_since(Instant::now());
        match remaining.map(|time| self.lines().recv_timeout(time)) {
            Some(Ok(line)) => {
                self.text.extend([&line, "\n"]);
                Some(line)
            }
            Some(Err(RecvTimeoutError::Disconnected)) => None,
            _ => panic!("timed out: still waiting for the program to print a line or to exit"),
        }
    }

    /// Reads the lines that have arrived, and returns all lines so far.
    fn read_available(&mut self) -> &str {
        while let Ok(line) = self.lines().try_recv() {
            self.text.extend([&line, "\n"]);
        }
        &self.text
    }
}
