//! The demo's options, exit codes and snapshots.

use std::process::Command;

use ch02_single_node_proposals::CommandList;
use ch06_two_node_snapshot::StateMachine;
use raft_kernel::{Entry, MemoryStorage, Payload, Snapshot, StorageError};

const PROGRAM: &str = env!("CARGO_BIN_EXE_ch06-two-node-snapshot");

harness::the_program_follows_the_common_rules!(PROGRAM);

#[test]
fn the_option_threads_prints_only_the_last_part() {
    let printed = |option| {
        let output = Command::new(PROGRAM).arg(option).output();
        let output = output.expect("the program starts");
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).expect("a story is text")
    };
    let (whole, threads) = (printed("--seed=1"), printed("--threads"));
    assert!(threads.starts_with("With a thread for each node:\n"));
    assert!(whole.ends_with(&format!("\n\n{threads}")));
}

#[test]
fn a_snapshot_of_a_list_has_one_byte_for_each_command() {
    let list = CommandList::restore(&[10, 20, 30]).expect("any bytes are a valid list");
    assert_eq!(list.commands(), [10, 20, 30]);
    assert_eq!(list.snapshot(), [10, 20, 30]);
}

#[test]
fn entries_cannot_be_stored_before_the_snapshot_that_they_follow() {
    let snapshot = Snapshot {
        index: 12,
        term: 2,
        ..Snapshot::default()
    };
    let entries = [Entry {
        term: 2,
        index: 13,
        payload: Payload::Empty,
    }];
    let storage = MemoryStorage::new();
    let (expected, found) = (1, 13);
    assert_eq!(
        storage.append(&entries),
        Err(StorageError::Gap { expected, found })
    );

    storage
        .apply_snapshot(snapshot)
        .expect("the snapshot is newer");
    storage.append(&entries).expect("there is no gap now");
    assert_eq!(storage.len(), 1);
}
