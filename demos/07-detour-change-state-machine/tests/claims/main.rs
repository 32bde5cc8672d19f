//! The demo's options and exit codes, and the format of its commands and snapshots.

use std::process::Command;

use ch06_two_node_snapshot::StateMachine;
use ch07_detour_change_state_machine::Sum;

const PROGRAM: &str = env!("CARGO_BIN_EXE_ch07-detour-change-state-machine");

harness::the_program_follows_the_common_rules!(PROGRAM);

#[test]
fn with_threads_every_node_has_the_sum_that_the_proposer_counted() {
    let printed = Command::new(PROGRAM).arg("--threads").output();
    let printed = printed.expect("the program starts");
    let text = String::from_utf8(printed.stdout).expect("a story is text");
    let number = |label: &str| {
        let mut lines = text.lines().map(str::trim_start);
        let rest = lines.find_map(|line| line.strip_prefix(label));
        let word = rest.and_then(|rest| rest.split_whitespace().next());
        word.unwrap_or_else(|| panic!("no number after '{label}':\n{text}"))
    };
    assert!(text.starts_with("With a thread for each node:"), "{text}");
    assert_eq!(number("accepted"), "10000", "{text}");
    for node in ["node 1 ", "node 2 ", "node 3 "] {
        assert_eq!(number(node), number("their sum"), "{text}");
    }
}

#[test]
fn commands_and_snapshots_are_eight_bytes_in_little_endian_and_the_sum_wraps() {
    assert_eq!(Sum::encode(&8), [8, 0, 0, 0, 0, 0, 0, 0]);
    let mut sum = Sum::restore(&[0xff; 8]).expect("a snapshot");
    sum.apply(&Sum::encode(&8)).expect("a command");
    assert_eq!(sum.snapshot(), [7, 0, 0, 0, 0, 0, 0, 0]);
}

#[test]
fn any_other_length_is_rejected_and_changes_nothing() {
    for length in [0, 7, 9] {
        let (mut sum, bytes) = (Sum::default(), vec![1; length]);
        let refused = sum.apply(&bytes).expect_err("not a number");
        let expected = format!("expected 8 bytes for a number, but got {length}");
        assert_eq!(refused.to_string(), expected);
        assert_eq!(sum.total(), 0);
        assert!(Sum::restore(&bytes).is_err());
    }
}
