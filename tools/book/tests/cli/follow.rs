//! `cargo book follow`, on a book with two small chapters.

use std::fs;
use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use harness::needs;
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

use crate::fixture::{Book, Said};

const FIRST: &str = "book/src/01-first.md";
const SECOND: &str = "book/src/02-second.md";

const WORKSPACE: &str = r#"
[workspace]
resolver = "3"
members = ["chapters/01", "engine"]
exclude = ["mine", "mine/small"]
"#;

const MAIN: &str = r#"mod sum;

fn main() {
    println!("the sum is {}", sum::of(engine::ONE, 2));
}
"#;

const SUM: &str = "pub fn of(a: u8, b: u8) -> u8 {\n    a + b\n}\n";

/// The blocks of the first page.
const BLOCKS: [&str; 8] = [
    "```console,terminal=1\n$ cargo new mine/small\n$ cd mine/small\n```",
    "```toml,append=Cargo.toml\nengine = { path = \"../../engine\" }\n```",
    "```rust,create=src/sum.rs\npub fn of(a: u8, b: u8) -> u8 {\n    a + b\n}\n```",
    "```rust,replace=src/main.rs\nfn main() {\n    println!(\"the sum is {}\", sum::of(engine::ONE, 2));\n}\n```",
    "```diff,edit=src/main.rs\n@@ fn main\n+mod sum;\n+\n fn main() {\n```",
    "```diff,try=src/sum.rs\n@@ fn of\n-    a + b\n+    a * b\n```",
    "```console,terminal=1\n$ cargo run -q\nthe sum is 2\n```",
    "```console,terminal=1\n$ cargo run\nthe sum is 3\n```",
];

const SECOND_PAGE: &str = "# Second

```diff,edit=src/main.rs
@@ fn main
-    println!(\"the sum is {}\", sum::of(engine::ONE, 2));
+    println!(\"the sum is {}\", sum::of(engine::ONE, 7));
```

```console,terminal=2
$ cargo run
the sum is 8
```
";

struct Tutorial {
    book: Book,
    /// Each test has its own temporary folder, so that the runs do not wait for each other.
    temporary: TempDir,
}

impl Tutorial {
    fn new() -> Self {
        let book = Book::new();
        book.write("Cargo.toml", WORKSPACE);
        book.write(
            "engine/Cargo.toml",
            "[package]\nname = \"engine\"\nedition = \"2024\"\n",
        );
        book.write("engine/src/lib.rs", "pub const ONE: u8 = 1;\n");
        for (chapter, main) in [
            ("01-first", MAIN),
            ("02-second", &MAIN.replace("2))", "7))")),
        ] {
            book.write(&format!("chapters/{chapter}/src/main.rs"), main);
            book.write(&format!("chapters/{chapter}/src/sum.rs"), SUM);
        }
        book.write(
            "book/src/SUMMARY.md",
            "- [First](01-first.md)\n- [Second](02-second.md)\n",
        );
        book.write(FIRST, &first_page(&BLOCKS));
        book.write(SECOND, SECOND_PAGE);
        let temporary = tempfile::tempdir().unwrap();
        Self { book, temporary }
    }

    /// A book whose second chapter changes no file, and shows these blocks.
    fn with_terminals(blocks: &str) -> Self {
        let tutorial = Self::new();
        tutorial.book.write("chapters/02-second/src/main.rs", MAIN);
        tutorial
            .book
            .write(SECOND, &format!("# Second\n\n{blocks}"));
        tutorial
    }

    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = self.book.command(&["follow"]);
        command.args(arguments).env("TMPDIR", self.temporary.path());
        command
            .env("NOTES", self.book.root())
            .env_remove("REQUIRE_ALL_CHECKS");
        command
    }

    fn follow(&self, arguments: &[&str]) -> Said {
        Said::from(&self.command(arguments).output().unwrap())
    }

    /// Asserts that the process that wrote its id to `$NOTES/pid` has ended.
    fn assert_no_survivor(&self) {
        let id = self.book.read("pid");
        let ps = Command::new("ps")
            .args(["-o", "stat=", "-p", id.trim()])
            .output();
        let state = String::from_utf8(ps.unwrap().stdout).unwrap();
        assert!(
            state.is_empty() || state.trim().starts_with('Z'),
            "{id} is in state {state}"
        );
    }
}

fn first_page(blocks: &[&str]) -> String {
    format!("# First\n\n## Adding up\n\n{}\n", blocks.join("\n\n"))
}

#[track_caller]
fn assert_says(said: &Said, text: &str) {
    assert!(
        said.stderr.contains(text),
        "expected `{text}`; the tool said\n{said}"
    );
}

#[test]
fn the_crate_is_built_from_the_pages_outside_the_repository() {
    if needs::program("pgrep").is_none() {
        return;
    }
    let tutorial = Tutorial::new();
    let said = tutorial.follow(&["--keep", "kept"]);
    assert!(
        said.assert_success()
            .stdout
            .contains("10 blocks on 2 pages"),
        "{said}"
    );
    assert!(
        tutorial
            .book
            .read("kept/small/src/main.rs")
            .contains("ONE, 7")
    );
    assert!(!tutorial.book.path("mine").exists());
    tutorial.follow(&["--page", "02-"]).assert_success();
}

#[test]
fn removing_any_one_listing_makes_it_fail() {
    if needs::program("pgrep").is_none() {
        return;
    }
    let tutorial = Tutorial::new();
    for missing in 0..=5 {
        let mut blocks = BLOCKS.to_vec();
        blocks.remove(missing);
        tutorial.book.write(FIRST, &first_page(&blocks));
        let said = tutorial.follow(&["--page", "01-"]);
        assert_eq!(said.code, Some(1), "without block {missing}:\n{said}");
    }
}

#[test]
fn a_line_that_is_on_no_page_fails_at_the_end_of_the_chapter() {
    if needs::program("pgrep").is_none() {
        return;
    }
    let tutorial = Tutorial::with_terminals("");
    tutorial.book.write(
        "chapters/02-second/src/sum.rs",
        &format!("//! Sums.\n{SUM}"),
    );
    let said = tutorial.follow(&["--page", "02-"]);
    assert_says(
        said.finds(SECOND, "at the end of chapter 02, src/sum.rs differs"),
        "-//! Sums.",
    );
}

#[test]
fn wrong_output_fails_and_an_update_corrects_it() {
    if needs::program("pgrep").is_none() {
        return;
    }
    let tutorial = Tutorial::new();
    let page = first_page(&BLOCKS);
    tutorial
        .book
        .write(FIRST, &page.replace("sum is 2", "sum is 9"));
    let said = tutorial.follow(&["--page", "01-"]);
    said.finds(FIRST, "section \"Adding up\", block 7 (Terminal 1)");
    assert_says(&said, "- the sum is 9\n    + the sum is 2");
    let said = tutorial.follow(&["--page", "01-", "--update"]);
    assert!(
        said.assert_success().stdout.contains("+ the sum is 2"),
        "{said}"
    );
    assert_eq!(tutorial.book.read(FIRST), page);
}

/// Two terminals print what the file `leader` says.
const ELECTION: &str = "```console,terminal=1,running\n\
    $ echo up; printf 'leader: '; cat $NOTES/leader -\nleader: [..]\n```\n\
    ```console,terminal=2\n$ echo ask $(cat $NOTES/leader) now\nask [..] now\n```\n\
    ```console,terminal=3,running\n$ echo not shown; cat\n```\n";
const UPDATE: [&str; 3] = ["--page", "02-", "--update"];

#[test]
fn all_holes_of_a_page_are_filled_from_one_run_and_only_when_necessary() {
    if needs::program("pgrep").is_none() {
        return;
    }
    let tutorial = Tutorial::with_terminals(ELECTION);
    let book = &tutorial.book;
    for unlisted in ["book/src/other.md", "book/src/page.md"] {
        fs::remove_file(book.path(unlisted)).unwrap();
    }
    let record = |leader| {
        book.write("leader", leader);
        tutorial.follow(&UPDATE).assert_success();
        book.read(SECOND)
    };
    book.check()
        .finds(&format!("{SECOND}:5"), "readers would see `[..]`");
    let first = record("one\n");
    assert!(
        first.contains("\nleader: «one»\n") && first.contains("\nask «one» now\n"),
        "{first}"
    );
    assert!(first.contains("; cat\n```"), "{first}");
    assert_eq!(record("two\n"), first);

    for (old, new) in [("» now", "» later"), ("ask «one»", "ask «invented»")] {
        book.write(SECOND, &first.replace(old, new));
        book.check()
            .finds(SECOND, "the terminal blocks are no longer those");
    }
    assert_eq!(record("two\n").matches("«two»").count(), 2);
    tutorial.follow(&UPDATE[..2]).assert_success();
}

#[test]
fn neither_half_a_run_nor_a_local_path_is_recorded() {
    if needs::program("pgrep").is_none() {
        return;
    }
    for (command, said) in [("false", "exit code 1"), ("pwd", "a path of this machine")] {
        let blocks = format!("{ELECTION}```console,terminal=2\n$ {command}\n[..]\n```\n");
        let tutorial = Tutorial::with_terminals(&blocks);
        tutorial.book.write("leader", "one\n");
        assert_says(&tutorial.follow(&UPDATE), said);
        assert!(tutorial.book.read(SECOND).ends_with(&blocks));
    }
}

#[test]
fn a_compiler_warning_fails_even_behind_an_elision() {
    if needs::program("pgrep").is_none() {
        return;
    }
    let tutorial = Tutorial::with_terminals(
        "```rust,append=src/sum.rs\nfn unused() {}\n```\n\
         ```console,terminal=1\n$ cargo run -q\n[...]\n```",
    );
    assert_says(&tutorial.follow(&["--page", "02-"]), "the compiler warns");
}

#[test]
fn a_copy_of_the_crate_is_edited_and_compiled_apart_from_the_original() {
    if needs::program("pgrep").is_none() {
        return;
    }
    let tutorial = Tutorial::with_terminals(
        "```console,terminal=1\n$ cp -R . ../copy\n$ cd ../copy\n```\n\
         ```diff,edit=src/sum.rs\n@@ fn of\n-    a + b\n+    a * b\n```\n\
         ```console,terminal=1\n$ cargo run\nthe sum is 2\n\
         $ cd ../small\n$ cargo run\nthe sum is 3\n```",
    );
    tutorial.follow(&["--page", "02-"]).assert_success();
}

#[test]
fn terminals_take_keys_typed_lines_and_signals() {
    if needs::program("pgrep").is_none() {
        return;
    }
    // Only this test's processes have this number in their command line.
    let seconds = format!("600.{}", std::process::id());
    let tutorial = Tutorial::with_terminals(&format!(
        r#"
```console,terminal=1,running
$ sh -c 'echo ready; while printf "> "; read x; do echo "got $x"; echo $x > last; done'
ready
> one
got one
```
```console,terminal=1,running
^Z
$ fg
> two
```
```console,terminal=2,repeat
$ cat \
    last
two
```
```console,terminal=1
got two
```
```console,terminal=1,running
^C
$ sleep {seconds}
```
```console,terminal=2
$ pkill -9 -f 'sleep {seconds}$'
```
```console,terminal=1,repository,exit=1
$ test -d engine
$ test -e chapters/01-first/src
```
"#
    ));
    let mut bystander = Command::new("sleep").arg(seconds).spawn().unwrap();
    let said = tutorial.follow(&["--page", "02-"]);
    let was_spared = bystander.try_wait().unwrap().is_none();
    bystander.kill().unwrap();
    bystander.wait().unwrap();
    said.assert_success();
    assert!(was_spared, "pkill reaches only the reader's programs");
}

/// Starts a program that outlives its terminal unless it is killed.
const STUBBORN: &str = "```console,terminal=1,running\n\
    $ sh -c 'trap \"\" HUP INT TERM; echo $$ > $NOTES/id; mv $NOTES/id $NOTES/pid; echo up; exec sleep 60'\n";

#[test]
fn no_process_survives_a_failure() {
    if needs::program("pgrep").is_none() {
        return;
    }
    let tutorial = Tutorial::with_terminals(&format!(
        "{STUBBORN}up\n```\n```console,terminal=2\n$ false\n```"
    ));
    assert_says(
        &tutorial.follow(&["--page", "02-"]),
        "`$ false`: ended with exit code 1, not 0",
    );
    tutorial.assert_no_survivor();
}

#[test]
fn no_process_survives_ctrl_c() {
    if needs::program("pgrep").is_none() {
        return;
    }
    let tutorial = Tutorial::with_terminals(&format!("{STUBBORN}never printed\n```"));
    let mut command = tutorial.command(&["--page", "02-"]);
    let mut tool = command.stderr(Stdio::null()).spawn().unwrap();
    let deadline = Instant::now() + Duration::from_secs(60);
    while !tutorial.book.path("pid").exists() && Instant::now() < deadline {
        thread::sleep(Duration::from_millis(10));
    }
    kill_process(Pid::from_child(&tool), Signal::INT).unwrap();
    assert_eq!(tool.wait().unwrap().code(), Some(130));
    tutorial.assert_no_survivor();
}

#[test]
fn output_that_never_appears_fails_at_the_time_limit() {
    if needs::program("pgrep").is_none() {
        return;
    }
    let tutorial = Tutorial::with_terminals(&format!("{STUBBORN}down\n```"));
    assert_says(
        &tutorial.follow(&["--page", "02-", "--time-limit", "2"]),
        "- down\n",
    );
}

#[test]
fn a_process_id_on_a_page_is_refused() {
    if needs::program("pgrep").is_none() {
        return;
    }
    // No system has this process id.
    let tutorial = Tutorial::with_terminals("```console,terminal=1\n$ kill -9 99999999\n```");
    assert_says(
        &tutorial.follow(&["--page", "02-"]),
        "that the reader has not started",
    );
}

#[test]
fn a_missing_program_is_skipped_unless_all_checks_are_required() {
    if needs::program("pgrep").is_none() {
        return;
    }
    let tutorial = Tutorial::with_terminals("```console,terminal=1\n$ etcdctl version\n```");
    let programs = tutorial.book.path("programs");
    fs::create_dir(&programs).unwrap();
    for name in ["bash", "pgrep", "ps", "rustc"] {
        let Some(path) = harness::needs::program(name) else {
            return;
        };
        std::os::unix::fs::symlink(path, programs.join(name)).unwrap();
    }
    let mut command = tutorial.command(&["--page", "02-"]);
    let said = Said::from(&command.env("PATH", programs).output().unwrap());
    assert_says(
        said.assert_success(),
        "skipped: the remaining commands of 02-second.md, because etcdctl is not installed",
    );
    let said = Said::from(&command.env("REQUIRE_ALL_CHECKS", "1").output().unwrap());
    assert_eq!(said.code, Some(1), "{said}");
}

#[test]
fn chapter_17_runs_raft_kv_and_needs_no_crate() {
    if needs::program("pgrep").is_none() {
        return;
    }
    let tutorial = Tutorial::new();
    let book = &tutorial.book;
    book.write(
        "Cargo.toml",
        &WORKSPACE.replace("engine", r#"raft-kv", "same-features"#),
    );
    for name in ["raft-kv", "same-features"] {
        book.write(
            &format!("{name}/Cargo.toml"),
            &format!("[package]\nname = \"{name}\"\n"),
        );
    }
    book.write("same-features/src/lib.rs", "");
    book.write("raft-kv/src/main.rs", r#"fn main() { println!("up") }"#);
    book.write("book/src/SUMMARY.md", "- [Last](17-last.md)\n");
    let page = "# Last\n\n```console,terminal=1\n$ target/debug/raft-kv\nup\n```\n";
    book.write("book/src/17-last.md", page);
    tutorial.follow(&[]).assert_success();

    book.write("book/src/17-last.md", &page.replace("up", "down"));
    assert_says(&tutorial.follow(&["--page", "17-"]), "- down\n");
}
