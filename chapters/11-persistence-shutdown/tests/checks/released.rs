//! The programs of chapters 11, 12, 18 and 19 open the directories of their released versions.
//!
//! Chapter NN's `released.hex` is the file `node` that its program wrote at commit 3fc570d7, as
//! node 1 at `127.0.0.1:40NN`. Node 2 joined and was removed, and 1 to 12 were added.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::time::{Duration, Instant};
use std::{fs, thread};

const PROGRAMS: [Option<&str>; 4] = [
    option_env!("CARGO_BIN_EXE_ch11-small"),
    option_env!("CARGO_BIN_EXE_ch12-small"),
    option_env!("CARGO_BIN_EXE_ch18-whole-program"),
    option_env!("CARGO_BIN_EXE_ch19-trusted-answers"),
];
const DEADLINE: Duration = Duration::from_secs(60);
const RECOVERED: &str = "sum 78, voters [1]";

/// Restarts the node, and returns what it prints until it has recovered, ends or falls silent.
fn restart(directory: &Path) -> String {
    let mut command = Command::new(PROGRAMS.into_iter().flatten().next().unwrap());
    let command = command.arg("restart").arg(directory).stdout(Stdio::piped());
    let mut node = command.spawn().unwrap();
    let output = BufReader::new(node.stdout.take().unwrap());
    let (sender, lines) = mpsc::channel();
    thread::spawn(move || output.lines().try_for_each(|it| sender.send(it).ok()));
    let mut printed = String::new();
    while !printed.contains(RECOVERED)
        && let Ok(Ok(line)) = lines.recv_timeout(DEADLINE)
    {
        printed += &(line + "\n");
    }
    _ = node.kill();
    node.wait().unwrap();
    printed
}

#[test]
fn a_directory_of_the_release_opens_with_its_snapshot_and_its_entries() {
    let chapter = &env!("CARGO_PKG_NAME")[2..4];
    let fixture = "tests/checks/released.hex";
    let hex = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(fixture)).unwrap();
    let byte = |digits| u8::from_str_radix(digits, 16).unwrap();
    let bytes: Vec<u8> = hex.split_whitespace().map(byte).collect();
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("released-{chapter}"));
    fs::create_dir_all(&directory).unwrap();
    fs::write(directory.join("node"), bytes).unwrap();

    // The port is part of the file, so wait for any other run of this test to release it.
    let (began, mut printed) = (Instant::now(), String::new());
    while printed.is_empty() && began.elapsed() < DEADLINE {
        printed = restart(&directory);
    }
    for part in ["restored the snapshot", "replaying the log", RECOVERED] {
        assert!(printed.contains(part), "no `{part}` in:\n{printed}");
    }
}
