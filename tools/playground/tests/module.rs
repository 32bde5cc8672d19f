//! The WebAssembly module gives the same answers as the native program.

mod support;

use std::io::Write as _;
use std::process::{Command, Stdio};

use harness::needs;
use support::Player;

/// A page shows 60 frames a second, so an answer must take less than 16 milliseconds.
const FRAME: f64 = 16.0;

/// The module is not built here: `.ci/run` builds it once, and passes its path in
/// `PLAYGROUND_WASM`.
#[test]
fn a_hundred_sessions_give_the_same_bytes_in_the_module() {
    let (Some(module), Some(node)) = (needs::variable("PLAYGROUND_WASM"), needs::program("node"))
    else {
        return;
    };
    let mut requests = Vec::new();
    let mut answers = Vec::new();
    for seed in 1..=100 {
        let mut player = Player::default();
        player.play(seed, 40);
        requests.push(player.requests.join("\n"));
        answers.extend(player.answers);
    }
    let mut node = Command::new(node)
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/module.mjs"))
        .arg(module)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("node runs");
    let mut input = node.stdin.take().expect("stdin is piped");
    // The script reads everything before it writes.
    let sent = input.write_all(requests.join("\n\n").as_bytes());
    sent.expect("node reads the requests");
    drop(input);
    let output = node.wait_with_output().expect("node ends");
    assert!(output.status.success());
    let output = String::from_utf8(output.stdout).expect("the output is UTF-8");
    let mut lines = output.lines();
    for (place, answer) in answers.iter().enumerate() {
        assert_eq!(lines.next(), Some(answer.as_str()), "answer {place}");
    }
    let times = lines.next().expect("the times follow the answers");
    eprintln!("milliseconds per answer, median and maximum: {times}");
    let median: f64 = times
        .split(' ')
        .next()
        .unwrap_or("")
        .parse()
        .expect("the median is a number");
    assert!(median < FRAME, "an answer takes {median} ms");
}
