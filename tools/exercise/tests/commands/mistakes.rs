//! One mistake in a real chapter's program fails the claim about it, with its explanation.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::{Mutex, PoisonError};

use start::{Chapter, Sources};

use crate::assert_says;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
/// Testing a crate locks its target folder, and other suites may run at the same time.
const TARGET: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/mistakes");

const POWER: &str = "FAILS everything that a node has promised survives a power failure";
const KILL: &str = "holds the sum survives when all processes are killed";
const NO_SYNC: &str = "The node renames a file before it has written it and called `sync_all`.";

/// Tests the book's program with `old` replaced by `new`. Exactly one claim must fail.
#[track_caller]
fn expect(chapter: &str, file: &str, (old, new): (&str, &str), pieces: &[&str]) {
    expect_after(chapter, &[(file, old, new)], pieces);
}

#[track_caller]
fn expect_after(chapter: &str, edits: &[(&str, &str, &str)], pieces: &[&str]) {
    static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());
    let _guard = ONE_AT_A_TIME.lock().unwrap_or_else(PoisonError::into_inner);
    let folder = tempfile::tempdir().unwrap();
    let (own, ours) = (
        folder.path().join("small"),
        Chapter::parse(chapter).unwrap(),
    );
    let sources = Sources::finished(Path::new(ROOT), ours).unwrap();
    sources.write(&own).unwrap();
    for (file, old, new) in edits {
        let file = own.join("src").join(file);
        let code = fs::read_to_string(&file).unwrap();
        assert_eq!(code.matches(old).count(), 1, "`{old}` in {chapter}");
        fs::write(file, code.replace(old, new)).unwrap();
    }

    let mut command = Command::new(env!("CARGO_BIN_EXE_exercise-tool"));
    command.args(["--root", ROOT, "test", chapter]).arg(own);
    let output = command.env("CARGO_TARGET_DIR", TARGET).output().unwrap();
    let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert_eq!(output.status.code(), Some(1), "{said}");
    assert_eq!(said.matches("FAILS").count(), 1, "{chapter}:\n{said}");
    assert_says(&said, pieces);
}

#[test]
#[ignore = "compiles and runs the chapters' programs"]
fn a_missing_sync_fails_the_claim_about_syncing_and_not_the_one_about_kills() {
    let no_sync = ("file.sync_all()?;", "");
    let power = format!("{POWER} {NO_SYNC}");
    for chapter in ["11b", "11", "12"] {
        expect(chapter, "directory.rs", no_sync, &[&power, KILL]);
    }
    for (chapter, claim) in [
        ("11a", "leaves the old file or the new one"),
        ("11c", "the earlier claims still hold"),
    ] {
        let said = format!("{claim} {NO_SYNC}");
        expect(chapter, "directory.rs", no_sync, &[&said]);
    }
    let power = format!("{POWER} `save` returns before its record is synced.");
    let no_sync = ("self.file.sync_data()?", "()");
    expect(
        "12",
        "log.rs",
        no_sync,
        &[&power, KILL, "the failure above"],
    );
}

#[test]
#[ignore = "compiles and runs the chapters' programs"]
fn a_claim_that_another_mistake_stops_is_not_judged() {
    let persist = "self.storage.append(&ready.append.entries)?;";
    let send_first = format!("for it in ready.take_messages() {{ self.send(it) }} {persist}");
    let said = [
        "FAILS a node persists before it sends Node 2 sends",
        "? only a fatal error stops a node (not judged)",
    ];
    expect("05", "node.rs", (persist, &send_first), &said);

    let said = [
        "FAILS a replaced entry is never reported as done Another leader",
        "? idle connections cannot lock others out (not judged)",
    ];
    expect("10", "node.rs", ("term == entry.term", "term > 0"), &said);
}

#[test]
#[ignore = "compiles and runs the chapters' programs"]
fn a_thread_that_sends_before_its_disk_has_written_fails() {
    let store = "to_disk.send(write)?;";
    let send_first = format!("for it in write.messages() {{ node.send(it.clone()) }} {store}");
    let edits = [
        ("node.rs", "fn send(", "pub fn send("),
        ("threads.rs", store, &send_first),
    ];
    let said = [
        "FAILS on threads too a promise waits for its write",
        "let only `written` send its messages.",
    ];
    expect_after("09", &edits, &said);
}
