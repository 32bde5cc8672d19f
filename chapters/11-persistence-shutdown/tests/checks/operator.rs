//! What the program of chapter 11 does about an operator's mistakes, and what it says about them.

use harness::free_address;
use lesson::processes::{Node, Program, until};
use tempfile::TempDir;

use crate::program::disk::Disk;
use crate::program::protocol::Member;

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_ch11-small"));

fn path(data: &TempDir, name: &str) -> String {
    data.path().join(name).display().to_string()
}

fn bootstrap(address: &str, directory: &str, sum: u64) -> Node {
    let node = PROGRAM.start(&["bootstrap", address, directory]);
    assert_eq!(PROGRAM.sum_after(&node, sum), sum);
    node
}

#[test]
fn a_second_bootstrap_does_not_mix_with_the_first_cluster() {
    let (data, address) = (TempDir::new().unwrap(), free_address());
    let one = bootstrap(&address, &path(&data, "one"), 5);
    let directory = path(&data, "two");
    let two = PROGRAM.join(&[
        "join",
        &free_address(),
        &directory,
        "--id",
        "2",
        "--via",
        &address,
    ]);
    PROGRAM.until(&two, "sum 5, voters [1, 2]");
    drop(one);
    let mut other = bootstrap(&address, &path(&data, "other"), 100);
    until("a complaint", || other.line_with("another cluster"));
    PROGRAM.until(&two, "sum 5, voters [1, 2]");
    assert_eq!(PROGRAM.sum(&other), 100);
}

#[test]
fn a_removed_node_is_not_admitted_by_another_cluster() {
    let data = TempDir::new().unwrap();
    let one = bootstrap(&free_address(), &path(&data, "one"), 5);
    let (directory, via) = (path(&data, "two"), &one.address);
    let two = PROGRAM.join(&[
        "join",
        &free_address(),
        &directory,
        "--id",
        "2",
        "--via",
        via,
    ]);
    PROGRAM.until(&two, "sum 5, voters [1, 2]");
    PROGRAM.output(&["remove", via, "2"]).unwrap();
    drop(two);

    let other = bootstrap(&free_address(), &path(&data, "other"), 100);
    let mut command = std::process::Command::new(PROGRAM.0);
    command.args(["restart", &directory, "--via", &other.address]);
    let mut two = harness::Console::start(command);
    let log = until("a refusal", || {
        Some(two.log()).filter(|it| it.contains("cannot join"))
    });
    assert!(
        log.contains("another cluster") && !log.contains("delete"),
        "{log}"
    );
    PROGRAM.until(&other, "sum 100, voters [1]");
    drop(two);
    PROGRAM.join(&["restart", &directory, "--via", via]);
}

#[test]
fn a_failed_start_says_whether_to_keep_the_directory() {
    let data = TempDir::new().unwrap();
    let fails_with = |arguments: &[&str], advice| {
        let (code, text) = PROGRAM.run(arguments);
        let deletes = |text: &str| text.contains("delete");
        let is_right = text.contains(advice) && deletes(&text) == deletes(advice);
        assert!(code == 1 && is_right, "{text}");
    };
    let one = bootstrap(&free_address(), &path(&data, "one"), 5);
    for (id, via, advice) in [
        ("1", &one.address, "delete"),
        ("2", &free_address(), "Keep"),
    ] {
        let directory = path(&data, id);
        fails_with(
            &[
                "join",
                &free_address(),
                &directory,
                "--id",
                id,
                "--via",
                via,
            ],
            advice,
        );
    }
    fails_with(&["restart", &path(&data, "2")], "pass --via");
    // The right cluster may have admitted this node, so a refusal alone is no reason to delete it.
    let again = ["restart", &path(&data, "1"), "--via", &one.address];
    fails_with(&again, "Keep");

    let founder = Member {
        id: 1,
        address: free_address().parse().unwrap(),
        incarnation: 7,
    };
    Disk::create(&data.path().join("founder"), founder).unwrap();
    fails_with(&["restart", &path(&data, "founder")], "delete");
}
