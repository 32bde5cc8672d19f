//! `MemoryStorage`: single cases here, and random operations against a model in `naive_model`.

mod naive;
mod naive_model;
mod operation;
mod state;

use raft_kernel::{
    Bytes, ConfState, Entry, HardState, MemoryStorage, Payload, Snapshot, Storage, StorageError,
};

fn snapshot(index: u64) -> Snapshot {
    Snapshot {
        index,
        term: 2,
        conf_state: ConfState::of_voters([1, 2, 3]),
        data: Bytes::from_static(b"balances"),
    }
}

#[test]
fn a_clone_is_a_second_handle_to_the_same_storage() {
    let storage = MemoryStorage::new();
    let handle = storage.clone();
    let entry = Entry {
        term: 1,
        index: 1,
        payload: Payload::Empty,
    };
    handle.append(&[entry]).unwrap();
    assert_eq!(storage.last_index(), Ok(1));
    assert_eq!(storage.len(), 1);
}

#[test]
fn a_storage_can_start_from_a_snapshot() {
    let storage = MemoryStorage::from_snapshot(snapshot(9));
    assert_eq!(storage.first_index(), Ok(10));
    assert_eq!(storage.last_index(), Ok(9));
    assert_eq!(storage.term(9), Ok(2));
    assert_eq!(storage.snapshot(), Ok(snapshot(9)));
    assert!(storage.is_empty());
}

#[test]
fn the_initial_configuration_comes_from_the_snapshot() {
    let state = MemoryStorage::from_snapshot(snapshot(9))
        .initial_state()
        .unwrap();
    assert_eq!(state.conf_state, ConfState::of_voters([1, 2, 3]));
    assert_eq!(state.conf_index, 9);
}

#[test]
fn installing_a_snapshot_keeps_the_hard_state() {
    let storage = MemoryStorage::new();
    let hard_state = HardState {
        term: 4,
        vote: Some(2),
        commit: 0,
    };
    storage.set_hard_state(hard_state);
    storage.apply_snapshot(snapshot(9)).unwrap();
    assert_eq!(storage.hard_state(), hard_state);
    assert_eq!(storage.initial_state().unwrap().hard_state, hard_state);
}

#[test]
fn a_created_snapshot_holds_the_given_state_and_configuration() {
    let storage = MemoryStorage::from_snapshot(snapshot(9));
    let next = Entry {
        term: 3,
        index: 10,
        payload: Payload::Empty,
    };
    storage.append(&[next]).unwrap();
    let made = storage
        .create_snapshot(10, ConfState::of_voters([1]), "new balances")
        .unwrap();
    assert_eq!(made.term, 3);
    assert_eq!(made.conf_state, ConfState::of_voters([1]));
    assert_eq!(made.data, "new balances");
    assert_eq!(storage.snapshot(), Ok(made));
}

#[test]
fn an_empty_snapshot_is_never_newer() {
    let storage = MemoryStorage::new();
    assert_eq!(
        storage.apply_snapshot(snapshot(0)),
        Err(StorageError::SnapshotOutOfDate)
    );
}

#[test]
fn the_greatest_index_works_in_every_method() {
    let storage = MemoryStorage::from_snapshot(snapshot(u64::MAX - 1));
    let last = Entry {
        term: 2,
        index: u64::MAX,
        payload: Payload::Empty,
    };
    storage.append(std::slice::from_ref(&last)).unwrap();
    assert_eq!(storage.last_index(), Ok(u64::MAX));
    storage
        .create_snapshot(u64::MAX, ConfState::default(), "")
        .unwrap();
    storage.compact(u64::MAX).unwrap();
    assert_eq!(storage.term(u64::MAX), Ok(2));
    assert!(storage.append(&[last]).is_ok());
    assert!(storage.entries(0..u64::MAX, 0).is_err());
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
