//! A tiny repository: its engine is a single number, and its simulator checks this number.

use std::fs;
#[cfg(unix)]
use std::path::Path;
use std::path::PathBuf;
use std::process::{Command, Output, Stdio};

use tempfile::TempDir;

pub(crate) const ENGINE: &str = "raft-kernel/src/lib.rs";

/// A node has one vote.
pub(crate) const VOTES: &str = "//! Tiny.\n\n/// Votes in a term.\npub const VOTES: u32 = 1;\n";

/// A fake simulator that reports a violation if `VOTES` is not 1 and the search includes seed 7. If
/// `VOTES` is 9, seed 3 hangs.
pub(crate) const SIMULATOR: &str = r##"
fn main() {
    let args: Vec<String> = std::env::args().collect();
    let after = |name: &str| args.iter().position(|it| it == name).map(|at| args[at + 1].clone());
    let seeds = after("--seeds").expect("seeds");
    let (first, last) = seeds.split_once("..").expect("the seeds are a range");
    let [first, last] = [first, last].map(|it| it.parse::<u32>().expect("a number"));
    if raft_kernel::VOTES == 9 && first <= 3 && 3 <= last {
        loop {
            std::thread::park();
        }
    }
    let property = if raft_kernel::VOTES == 0 { "liveness" } else { "one-vote" };
    let counts = after("--property").is_none_or(|only| only == property);
    if raft_kernel::VOTES == 1 || !counts || last < 7 {
        return;
    }
    let out = after("--out").expect("a folder");
    std::fs::create_dir_all(&out).expect("a folder");
    let votes = raft_kernel::VOTES;
    let trace = format!(
        "# trace 1\n# seed: 7\n# property: {property}\n       0 n1: has {votes} votes\n       1 !: that is wrong\n"
    );
    std::fs::write(format!("{out}/seed-7.trace"), trace).expect("a file");
    println!("open it in the playground: playground.html#p1.{votes}");
    std::process::exit(1);
}
"##;

pub(crate) const ABOUT: &str = "title = 'Two votes'\nrule = 'One vote a term.'\nsource = 'The paper'\n\
                     property = 'one-vote'\nseeds = 9\n";

pub(crate) fn diff(from: &str, to: &str) -> String {
    let path = ENGINE;
    let line = |votes: &str| format!("pub const VOTES: u32 = {votes};");
    format!(
        "--- a/{path}\n+++ b/{path}\n@@ -3,2 +3,2 @@\n /// Votes in a term.\n-{}\n+{}\n",
        line(from),
        line(to)
    )
}

/// The repository, which is deleted when this value is dropped.
pub(crate) struct Tiny {
    folder: TempDir,
}

impl Tiny {
    /// Creates a repository with one lab, whose failure is not recorded yet.
    pub(crate) fn new() -> Self {
        let tiny = Tiny {
            folder: tempfile::tempdir().expect("a folder"),
        };
        let members = "[workspace]\nresolver = '3'\nmembers = ['raft-kernel', 'tools/sim']\n";
        tiny.write("Cargo.toml", members);
        let package = |name: &str| {
            format!("[package]\nname = '{name}'\nversion = '0.1.0'\nedition = '2024'\n")
        };
        tiny.write("raft-kernel/Cargo.toml", &package("raft-kernel"));
        tiny.write(ENGINE, VOTES);
        let uses = "[dependencies]\nraft-kernel = { path = '../../raft-kernel' }\n";
        tiny.write("tools/sim/Cargo.toml", &(package("sim") + uses));
        tiny.write("tools/sim/src/main.rs", SIMULATOR);
        tiny.write("labs/01-two-votes/lab.toml", ABOUT);
        tiny.write("labs/01-two-votes/change.diff", &diff("1", "2"));
        tiny
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub(crate) fn write(&self, name: &str, text: &str) {
        let path = self.path(name);
        fs::create_dir_all(path.parent().expect("a folder")).expect("a folder");
        fs::write(path, text).expect("a file");
    }

    pub(crate) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).expect("a file")
    }

    /// Returns a command that runs `cargo lab` with these arguments.
    pub(crate) fn command(&self, words: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_lab"));
        command
            .args(words.split_whitespace())
            .current_dir(self.folder.path())
            .env("CARGO_TARGET_DIR", self.path("target"))
            .stdin(Stdio::null());
        command
    }

    /// Runs `cargo lab` with these arguments, and returns its exit code and its output.
    pub(crate) fn run(&self, words: &str) -> (i32, String) {
        finish(&mut self.command(words))
    }
}

pub(crate) fn finish(command: &mut Command) -> (i32, String) {
    let Output {
        status,
        stdout,
        stderr,
    } = command.output().expect("`cargo lab` runs");
    let said = String::from_utf8_lossy(&[stdout, stderr].concat()).into_owned();
    (status.code().expect("an exit code"), said)
}

#[track_caller]
pub(crate) fn assert_says(said: &str, pieces: &[&str]) {
    for piece in pieces {
        assert!(said.contains(piece), "nothing about {piece:?} in:\n{said}");
    }
}

/// Makes a file executable.
#[cfg(unix)]
pub(crate) fn make_executable(path: &Path) {
    use std::os::unix::fs::PermissionsExt as _;
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).expect("to set permissions");
}
