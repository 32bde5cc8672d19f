//! What the node of chapter 10 prints. A reader's node may say it differently, or not at all.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{Child, Command};
use std::thread;

use harness::free_address;
use lesson::processes::{Node, Program, until};

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_ch10-small"));

/// Returns the node's next lines, up to and including the first that contains `last`.
fn lines_until(node: &mut Node, last: &str) -> Vec<String> {
    let mut lines = Vec::new();
    while !lines.last().is_some_and(|it: &String| it.contains(last)) {
        lines.push(until(last, || node.line_with("")));
    }
    lines
}

fn count(lines: &[String], part: &str) -> usize {
    lines.iter().filter(|it| it.contains(part)).count()
}

fn join(via: &Node) -> Node {
    PROGRAM.join(&["join", &free_address(), "--id", "2", "--via", &via.address])
}

#[test]
fn a_node_reports_each_change_and_each_snapshot() {
    let mut one = PROGRAM.start(&["bootstrap", &free_address()]);
    for _ in 0..8 {
        PROGRAM.add(&one, 1);
    }
    let lines = lines_until(&mut one, "took a snapshot at entry 10");
    assert_eq!(count(&lines, "leader, term 2, sum 0, voters [1]"), 1);
    lines_until(&mut join(&one), "received a snapshot at entry 10");
}

#[test]
fn a_dead_peer_is_reported_once() {
    let mut one = PROGRAM.start(&["bootstrap", &free_address()]);
    let two = join(&one);
    PROGRAM.sum(&two);
    drop(two);
    // The leader sends at least ten heartbeats before it steps down.
    let mut lines = lines_until(&mut one, "refused");
    PROGRAM.until(&one, "pre-candidate");
    send(&one, b"GET ");
    lines.extend(lines_until(&mut one, "too large"));
    assert_eq!(count(&lines, "refused"), 1, "{lines:#?}");
}

/// Sends bytes that are no frame, and waits until the node hangs up.
fn send(node: &Node, bytes: &[u8]) {
    let mut stream = TcpStream::connect(&node.address).unwrap();
    stream.write_all(bytes).unwrap();
    _ = stream.read(&mut [0]);
}

#[test]
fn an_invalid_frame_is_reported_once_and_a_client_that_leaves_is_not() {
    let mut one = PROGRAM.start(&["bootstrap", &free_address()]);
    PROGRAM.sum(&one);
    for _ in 0..3 {
        send(&one, &[1, 0, 0, 0, 9]);
    }
    let mut lines = lines_until(&mut one, "cannot decode a value");
    send(&one, b"GET ");
    lines.extend(lines_until(&mut one, "too large"));
    assert_eq!(count(&lines, "closed a connection"), 2, "{lines:#?}");
}

struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        _ = self.0.kill();
        _ = self.0.wait();
    }
}

fn bootstrap(address: &str, output: io::PipeWriter) -> Running {
    let mut command = Command::new(PROGRAM.0);
    let command = command.args(["bootstrap", address]).stdout(output);
    Running(command.spawn().unwrap())
}

#[test]
fn a_node_serves_although_its_output_is_closed() {
    let (address, (reader, writer)) = (free_address(), io::pipe().unwrap());
    drop(reader);
    let _node = bootstrap(&address, writer);
    assert!(PROGRAM.try_add(&address, 1));
}

#[test]
fn a_node_serves_although_nobody_reads_its_output() {
    let (address, (reader, mut writer)) = (free_address(), io::pipe().unwrap());
    let _node = bootstrap(&address, writer.try_clone().unwrap());
    let mut reader = BufReader::new(reader);
    reader.read_line(&mut String::new()).unwrap();
    // This keeps the pipe full until the reader is dropped.
    thread::spawn(move || while writer.write_all(b"x").is_ok() {});
    for _ in 0..20 {
        assert!(PROGRAM.try_add(&address, 1));
    }
}
