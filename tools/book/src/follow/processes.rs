//! Finds the processes that a terminal has started. They are those in the session of its shell.

use std::os::unix::process::CommandExt;
use std::process::Command;

use rustix::process::Pid;

pub(super) struct Process {
    pub(super) id: Pid,
    /// The file name of the program.
    pub(super) name: String,
}

/// Returns the living processes of the session, including its shell.
pub(super) fn of_session(session: Pid) -> Vec<Process> {
    let ids = output_of(
        "pgrep",
        &["-d,", "-s", &session.as_raw_nonzero().to_string()],
    );
    let columns = ["-o", "pid=", "-o", "stat=", "-o", "comm=", "-p", ids.trim()];
    let parse = |line: &str| {
        let mut words = line.split_whitespace();
        let id = Pid::from_raw(words.next()?.parse().ok()?)?;
        let is_zombie = words.next()?.starts_with('Z');
        let name = words.next_back()?.rsplit('/').next()?.to_owned();
        (!is_zombie).then_some(Process { id, name })
    };
    output_of("ps", &columns)
        .lines()
        .filter_map(parse)
        .collect()
}

fn output_of(program: &str, arguments: &[&str]) -> String {
    // Its own process group keeps a second Ctrl-C from ending it during the cleanup.
    let output = Command::new(program)
        .args(arguments)
        .process_group(0)
        .output();
    String::from_utf8_lossy(&output.map_or_default(|it| it.stdout)).into_owned()
}
