//! Runs the finale on chapter 11's program. A shell script around that program adds the faults.
#![cfg(unix)]

use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, LazyLock, Mutex};
use std::thread;

use harness::needs;
use harness::poll::blocking::{eventually, until};
use pty_process::blocking::Pty;
use tempfile::TempDir;

const FINALE: &str = env!("CARGO_BIN_EXE_finale");

static SMALL: LazyLock<PathBuf> = LazyLock::new(|| build("."));
static AFTER_11B: LazyLock<PathBuf> = LazyLock::new(|| build("sittings/11b"));
static AFTER_11C: LazyLock<PathBuf> = LazyLock::new(|| build("sittings/11c"));

/// Compiles the crate in `folder`, which is relative to chapter 11's.
fn build(folder: &str) -> PathBuf {
    let chapter =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../../chapters/11-persistence-shutdown");
    testbed::build(&chapter.join(folder)).unwrap()
}

/// A folder with the script `small`. The command line of each of its processes names the folder.
struct Reader(TempDir);

impl Reader {
    /// Wraps the chapter's finished program.
    fn new(cases: &str) -> Self {
        Self::wrapping(&SMALL, cases)
    }

    /// `cases` are arms of a `case` on the command. They run before the program, which is `$real`.
    fn wrapping(program: &Path, cases: &str) -> Self {
        let folder = TempDir::with_prefix("my crate ").unwrap();
        let real = folder.path().join("real");
        std::os::unix::fs::symlink(program, &real).unwrap();
        let real = real.display();
        let script =
            format!("#!/bin/sh\nreal='{real}'\ncase $1 in {cases} esac\nexec \"$real\" \"$@\"");
        // If we opened the file, another test's child could inherit it, and make it "busy".
        let write = [
            "-c",
            "printf '%s\\n' \"$0\" > small && chmod +x small",
            &script,
        ];
        harness::output(Command::new("sh").args(write).current_dir(&folder)).unwrap();
        Self(folder)
    }

    fn command(&self, arguments: &str) -> Command {
        let mut command = Command::new(FINALE);
        command
            .args(arguments.split(' '))
            .current_dir(&self.0)
            .env("TMPDIR", self.0.path());
        command
    }

    fn expect(&self, arguments: &str, code: i32, words: &[&str]) {
        let output = self.command(arguments).output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "{text}");
        assert!(words.iter().all(|it| text.contains(it)), "{text}");
        self.expect_no_process();
    }

    fn processes(&self) -> usize {
        let all = harness::output(Command::new("ps").args(["-Awwo", "args"])).unwrap();
        all.matches(self.0.path().to_str().unwrap()).count()
    }

    fn expect_no_process(&self) {
        if Command::new("ps").output().is_err() {
            return needs::skip_part("the search for leftover processes", "ps is not installed");
        }
        until("all processes end", || {
            (self.processes() == 0).then_some(())
        });
    }

    fn kept(&self) -> Option<PathBuf> {
        let mut paths = fs::read_dir(&self.0).unwrap().map(|it| it.unwrap().path());
        paths.find(|it| it.is_dir())
    }
}

struct Terminal {
    pty: Arc<Pty>,
    parser: Arc<Mutex<vt100::Parser>>,
    child: Child,
}

impl Terminal {
    fn open(reader: &Reader) -> Self {
        let (pty, pts) = pty_process::blocking::open().unwrap();
        pty.resize(pty_process::Size::new(24, 80)).unwrap();
        let command =
            pty_process::blocking::Command::new(FINALE).args(["small", "--timeout", "15"]);
        let command = command.env("TERM", "xterm").env("TMPDIR", reader.0.path());
        let terminal = Self {
            child: command.current_dir(&reader.0).spawn(pts).unwrap(),
            pty: Arc::new(pty),
            parser: Arc::default(),
        };
        let (pty, parser) = (terminal.pty.clone(), terminal.parser.clone());
        thread::spawn(move || {
            let mut bytes = [0; 4096];
            while let Ok(length @ 1..) = (&*pty).read(&mut bytes) {
                parser.lock().unwrap().process(&bytes[..length]);
            }
        });
        terminal.press("", "q quit");
        terminal
    }

    fn press(&self, keys: &str, expected: &str) {
        (&*self.pty).write_all(keys.as_bytes()).unwrap();
        self.wait_for(expected, 1);
    }

    fn contents(&self) -> String {
        self.parser.lock().unwrap().screen().contents()
    }

    fn wait_for(&self, expected: &str, times: usize) {
        eventually(|| {
            let text = self.contents();
            let is_there = text.matches(expected).count() >= times;
            is_there
                .then_some(())
                .ok_or(format!("no `{expected}` in\n{text}"))
        });
    }

    fn expect_exit(mut self, code: i32) {
        assert_eq!(self.child.wait().unwrap().code(), Some(code));
        let parser = self.parser.lock().unwrap();
        assert!(!parser.screen().alternate_screen() && !parser.screen().hide_cursor());
    }
}

#[test]
fn the_books_program_survives_every_kind_of_round_and_leaves_nothing() {
    let reader = Reader::new("propose | status) echo 'debugging: term 7' ;;");
    reader.expect(
        "small --rounds 4",
        0,
        &["round 4: pause", "No promise was broken"],
    );
    assert_eq!(reader.kept(), None);
}

#[test]
fn the_program_of_11b_survives_every_kind_of_round() {
    let reader = Reader::wrapping(&AFTER_11B, "");
    reader.expect("small --rounds 4", 0, &["No promise was broken"]);
}

/// Every restart goes back to the files as they were before the first proposal.
const FORGETFUL: &str = r#"
    propose) mkdir old 2>/dev/null && for n in 1 2 3; do cat node-$n/node > old/node-$n; done && touch done
        until [ -e done ]; do :; done ;;
    restart) cp "old/$2" "$2/node" ;;"#;

#[test]
fn a_lost_number_breaks_a_promise_and_the_evidence_is_kept() {
    let reader = Reader::new(FORGETFUL);
    reader.expect(
        "small",
        1,
        &["BROKEN", "added 0, and was told that the sum is 0."],
    );
    let read = |name| fs::read_to_string(reader.kept().unwrap().join(name)).unwrap();
    assert!(read("timeline.txt").contains("kill -9 on all nodes"));
    assert!(read("node-2.txt").contains("node 2 listens"));
}

#[test]
fn a_number_that_counts_twice_breaks_a_promise() {
    Reader::new(r#"propose) "$real" "$@" ;;"#).expect("small", 1, &["added twice?"]);
}

#[test]
fn a_program_that_exits_or_prints_something_else_is_quoted() {
    for (cases, words) in [
        (
            r"restart) printf 'oh\033dear' >&2; exit 101 ;;",
            ["unexpectedly", "oh dear"],
        ),
        (
            "propose) echo oops >&2; exit 101 ;;",
            ["`propose 127", "oops"],
        ),
        (
            "status) echo fine; exit ;;",
            ["`status` must print", "fine"],
        ),
        (
            "--help) echo bootstrap join propose status; exit ;;",
            ["`restart`", "cargo start 11e"],
        ),
    ] {
        Reader::new(cases).expect("small", 3, &words);
    }
}

#[test]
fn a_hang_gives_no_verdict_and_names_the_checks_for_that_program() {
    for (program, checks) in [(&SMALL, "test 11`"), (&AFTER_11B, "test 11b`")] {
        let reader = Reader::wrapping(program, "bootstrap) sleep 600 ;;");
        let words = ["waited 5 s in vain for node 1", checks];
        reader.expect("small --timeout 5", 3, &words);
    }
}

#[test]
fn a_crate_that_is_missing_or_does_not_compile_is_named() {
    let reader = Reader::new("");
    reader.expect("--rounds 1", 2, &["no crate in mine/small"]);
    let folder = reader.0.path();
    fs::create_dir(folder.join("src")).unwrap();
    fs::write(
        folder.join("Cargo.toml"),
        "[package]\nname = 'broken'\n[workspace]",
    )
    .unwrap();
    fs::write(folder.join("src/main.rs"), "fn main() { oops }").unwrap();
    reader.expect("--rounds 1", 3, &["`oops`", "does not compile"]);
}

#[test]
fn a_signal_or_a_closed_pipe_ends_the_rounds() {
    for signal in [Some("INT"), Some("HUP"), None] {
        let reader = Reader::new("");
        let mut child =
            harness::Process::start(reader.command("small").stdout(Stdio::piped())).unwrap();
        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
        assert!(
            lines
                .nth(1)
                .unwrap()
                .unwrap()
                .starts_with("round 1: kill all. Promised")
        );
        match signal {
            Some(name) => child.signal(name),
            None => drop(lines),
        }
        assert_eq!(child.wait().unwrap().code(), Some(130));
        reader.expect_no_process();
        assert_eq!(reader.kept(), None);
    }
}

#[test]
fn every_key_works_in_a_terminal_of_80_by_24() {
    let reader = Reader::new("");
    let terminal = Terminal::open(&reader);
    terminal.press("p", "you hear: the sum is 1");
    terminal.press("c", "the clients stop");
    terminal.wait_for("l the leader leaves", 1);
    terminal.press("l", "removed");
    terminal.wait_for(" [2, 3] ", 2);
    terminal.press("r", "node 1 is admitted");
    terminal.wait_for("[1, 2, 3]", 3);
    terminal.press("K", "killed");
    terminal.press("123", "Voters running: 0 of 3");
    terminal.press("a", "Press r.");
    terminal.press("r", ", found 1");
    terminal.press("q", "No promise was broken");
    terminal.expect_exit(0);
    reader.expect_no_process();
}

#[test]
fn a_program_without_remove_is_played_with_every_key_but_l() {
    for program in [&AFTER_11B, &AFTER_11C] {
        let reader = Reader::wrapping(program, "");
        let terminal = Terminal::open(&reader);
        assert!(!terminal.contents().contains("the leader leaves"));
        terminal.press("p", "you hear: the sum is 1");
        terminal.press("l", "gets `remove` on page 11d");
        terminal.press("r", "nothing to restart");
        terminal.press("k", "killed");
        terminal.press("123", "Voters running: 0 of 3");
        terminal.press("a", "Press r.");
        terminal.press("lr", ", found 1");
        terminal.press("q", "No promise was broken");
        terminal.expect_exit(0);
        reader.expect_no_process();
    }
}

#[test]
fn quitting_without_a_leader_keeps_the_nodes_output() {
    let reader = Reader::new("");
    let terminal = Terminal::open(&reader);
    terminal.press("123q", "The nodes' files and output are in");
    terminal.expect_exit(0);
    assert!(reader.kept().unwrap().join("node-2.txt").exists());
}

#[test]
fn a_broken_promise_ends_the_readers_own_game() {
    let reader = Reader::new(FORGETFUL);
    let terminal = Terminal::open(&reader);
    terminal.press("p", "you hear: the sum is 1");
    terminal.press("ar", "A PROMISE WAS BROKEN");
    terminal.expect_exit(1);
}

#[test]
fn nodes_that_disagree_do_not_pass_when_the_reader_quits() {
    let reader = Reader::new(r#"status) "$real" "$@" | sed '/^node 3/s/sum /sum 9/'; exit ;;"#);
    let terminal = Terminal::open(&reader);
    terminal.press("q", "in vain for the nodes to agree");
    terminal.expect_exit(3);
}

#[test]
fn not_even_a_paused_node_outlives_ctrl_c_or_kill_9() {
    if needs::program("ps").is_none() {
        return;
    }
    for is_killed in [false, true] {
        let reader = Reader::new("");
        let mut terminal = Terminal::open(&reader);
        terminal.press("2", "node 2 is paused");
        assert!(reader.processes() >= 3);
        if is_killed {
            terminal.child.kill().unwrap();
        } else {
            terminal.press("\x03", "stopped");
            terminal.expect_exit(130);
        }
        reader.expect_no_process();
    }
}
