//! What `MemoryStorage` does with entries and snapshots.

use raft_kernel::{Entry, MemoryStorage, Payload, Snapshot, Storage, StorageError};

fn entry(index: u64, term: u64) -> Entry {
    Entry {
        term,
        index,
        payload: Payload::Empty,
    }
}

fn snapshot(index: u64, term: u64) -> Snapshot {
    Snapshot {
        index,
        term,
        ..Snapshot::default()
    }
}

fn example() -> MemoryStorage {
    let storage = MemoryStorage::from_snapshot(snapshot(3, 1));
    let entries = [entry(4, 1), entry(5, 2), entry(6, 2)];
    storage.append(&entries).unwrap();
    storage
}

#[test]
fn the_last_removed_entry_keeps_its_term() {
    let storage = example();
    assert_eq!(storage.term(2), Err(StorageError::Compacted));
    assert_eq!(storage.term(3), Ok(1));
    assert_eq!(storage.term(6), Ok(2));
    assert_eq!(storage.term(7), Err(StorageError::Unavailable));
}

#[test]
fn an_append_overwrites_the_rest_of_the_log_but_leaves_no_gap() {
    let storage = example();
    storage.append(&[entry(5, 3)]).unwrap();
    assert_eq!(storage.term(5), Ok(3));
    assert_eq!(storage.last_index(), Ok(5));

    let result = storage.append(&[entry(7, 3)]);
    assert!(matches!(result, Err(StorageError::Gap { .. })));
}

#[test]
fn only_entries_in_the_snapshot_can_be_removed() {
    let storage = example();
    assert_eq!(storage.compact(5), Err(StorageError::NotInSnapshot));

    let conf_state = raft_kernel::ConfState::of_voters([1]);
    storage.create_snapshot(5, conf_state, "state").unwrap();
    storage.compact(5).unwrap();
    assert_eq!(storage.first_index(), Ok(6));
}

#[test]
fn a_received_snapshot_replaces_the_log() {
    let storage = example();
    storage.apply_snapshot(snapshot(5, 3)).unwrap();
    storage.append(&[entry(6, 3)]).unwrap();
    assert_eq!(storage.first_index(), Ok(6));
    assert_eq!(storage.term(6), Ok(3));
}
