//! Judges and grades real banks: `cargo test -p exercise-tool --test bank`.
#![cfg(unix)]

use std::fs;
use std::path::Path;
use std::process::Command;

use start::{Chapter, Sources};

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
const TARGET: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/graded-banks");

/// Runs `cargo exercise` in `folder`, and looks for `pieces` in its output, whatever the spacing.
#[track_caller]
fn expect(folder: &Path, arguments: &str, code: i32, pieces: &[&str]) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_exercise-tool"));
    command.args(arguments.split(' ')).args(["--root", ROOT]);
    // Grading locks its target folder, and other suites may run at the same time.
    command.env("CARGO_TARGET_DIR", TARGET);
    let output = command.current_dir(folder).output().unwrap();
    let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert_eq!(output.status.code(), Some(code), "{said}");
    let words = said.split_whitespace().collect::<Vec<_>>().join(" ");
    for piece in pieces {
        assert!(words.contains(piece), "nothing about {piece:?} in:\n{said}");
    }
}

fn write_crate(folder: &Path, main: &str) {
    let manifest = "[workspace]\n[package]\nname = 'small'\nedition = '2024'\n";
    fs::create_dir_all(folder.join("src")).unwrap();
    fs::write(folder.join("Cargo.toml"), manifest).unwrap();
    fs::write(folder.join("src/main.rs"), main).unwrap();
}

#[test]
fn a_program_that_is_no_bank_is_sent_back_to_the_first_milestone() {
    let folder = tempfile::tempdir().unwrap();
    write_crate(&folder.path().join("own"), "fn main() { panic!() }");
    let said = [
        "BROKEN Money outlives",
        "they were not judged",
        "own/target/judge/cluster-",
        "cargo exercise hint bank.1",
    ];
    expect(folder.path(), "test bank.3 own", 1, &said);
}

#[test]
fn each_student_gets_one_mark_for_their_own_bank_and_tasks() {
    let (root, class) = (Path::new(ROOT), tempfile::tempdir().unwrap());
    let class = class.path();
    let ours = start::bank::solution(root).unwrap();
    for folder in ["anna", "chris/mine/theirs", "emil/mine/small"] {
        ours.write(&class.join(folder)).unwrap();
    }
    write_crate(&class.join("ben/bank"), "fn main() { typo }");
    let small = Sources::finished(root, Chapter::new(11).unwrap()).unwrap();
    for folder in ["chris/mine/bank", "dora/mine/small", "emil/mine/bank"] {
        small.write(&class.join(folder)).unwrap();
    }
    let starter = class.join("gus/bank");
    small.write(&starter).unwrap();
    fs::write(starter.join("src/order.rs"), &ours.files["src/order.rs"]).unwrap();
    // The judge takes SIGKILL for the machine's doing.
    let killed = r#"fn main() {
        let _ = std::process::Command::new("sh").args(["-c", "kill -9 $PPID"]).status();
    }"#;
    write_crate(&class.join("fay/bank"), killed);
    let said = [
        "anna 3/3 2/2",
        "ben ! !",
        "chris 0/3 0/2",
        "dora - -",
        "emil ? ?",
        "fay ? ?",
        "gus . .",
        "anna: copied from the book's solution",
        "mine/theirs/src/main.rs does not count",
        "the judge reached no verdict",
        "If the ? recurs",
        "fay, bank.1, no verdict: Money outlives",
        "the customer was told",
    ];
    expect(class, "grade . bank.1 bank.2", 1, &said);
    assert!(!class.join("anna/target").exists());
    let page =
        |name| fs::read_to_string(class.join(format!("feedback/{name}_feedback.html"))).unwrap();
    let statements = |name| page(name).matches("the customer was told").count();
    assert_eq!(["chris", "fay", "gus"].map(statements), [1, 1, 0]);
    assert!(page("chris").contains("<pre class=\"wide\" tabindex=\"0\"> sent"));
    assert!(!page("chris").contains("target/"));
    assert!(page("gus").contains("src/order.rs"));

    // The first promise's statement is shown even if its milestone is not due.
    expect(class, "grade chris bank.2 --single", 0, &["chris 0/2"]);
    assert_eq!(statements("chris"), 1);

    // Task 02.2 has a `bank.rs` too.
    let both = "grade anna 02.2 bank.2 --weights 02.2=1,bank.2=3";
    expect(class, both, 0, &["anna - 2/2", "weighted: 75 %"]);
}
