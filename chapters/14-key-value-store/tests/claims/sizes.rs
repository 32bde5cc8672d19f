//! Limits on the memory that one request can use.

use bytes::Bytes;
use ch14_key_value_store::Store;
use ch14_key_value_store::api::{
    Answer, Command, Delete, Error, Keys, MAX_ANSWER, Operation, Put, Range, Txn,
};

/// The size of each value, in bytes.
const SIZE: usize = 4 << 20;

/// Writes `count` keys with large values.
fn fill(store: &mut Store, count: u8) {
    let value = Bytes::from(vec![7; SIZE]);
    for key in 1..=count {
        let put = Put {
            key: vec![key].into(),
            value: value.clone(),
            ..Put::default()
        };
        assert!(store.apply(Command::Put(put)).result.is_ok());
    }
    store.commit().expect("the store commits");
}

fn delete(prev_kv: bool) -> Delete {
    let keys = Keys::all();
    Delete { keys, prev_kv }
}

#[test]
fn a_huge_deletion_keeps_64_mib_of_previous_values_for_watchers() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let mut store = Store::open(directory.path()).expect("the store opens");
    fill(&mut store, 18);
    let outcome = store.apply(Command::Delete(delete(false)));
    assert_eq!(outcome.result, Ok(Answer::Delete(18, Vec::new())));
    store.save(b"").expect("the store saves");
    let events = |store: &Store| {
        let changes = store
            .reader()
            .events(outcome.revision, 1)
            .expect("the read succeeds");
        let changes = changes.expect("the revision is not compacted");
        changes[0].events.clone()
    };
    let before = events(&store);
    assert_eq!(before.len(), 18);
    let with_previous = before.iter().take_while(|event| event.prev_kv.is_some());
    assert_eq!(with_previous.count(), (64 << 20) / SIZE);
    assert!(before[17].prev_kv.is_none());
    // A restart must not change the events, because all members send the same ones to watchers.
    drop(store);
    let store = Store::open(directory.path()).expect("the store opens");
    assert!(events(&store) == before, "a restart changed the events");
}

#[test]
fn transactions_and_deletions_return_a_limited_amount() {
    let mut store = Store::in_memory();
    fill(&mut store, 2);
    let range = Operation::Range(Range {
        keys: Keys::all(),
        ..Range::default()
    });
    let most = MAX_ANSWER / (2 * (SIZE + 1));
    let read = |count| Txn {
        success: vec![range.clone(); count],
        ..Txn::default()
    };
    let view = store.reader().view().expect("the read succeeds");
    let answer = view.txn(&read(most)).expect("the read succeeds");
    assert!(matches!(answer, Ok(Answer::Txn(true, answers)) if answers.len() == most));
    let refused = view.txn(&read(most + 1)).expect("the read succeeds");
    assert!(refused == Err(Error::AnswerTooLarge));

    let check = |store: &Store, command| {
        let view = store.reader().view().expect("the read succeeds");
        view.check_answer(&command).expect("the read succeeds")
    };
    let mut write = read(most + 1);
    write.success.push(Operation::Put(Put {
        key: "a".into(),
        ..Put::default()
    }));
    let write = Command::Txn(write);
    assert!(write.returns_ranges());
    assert_eq!(check(&store, write), Err(Error::AnswerTooLarge));
    assert_eq!(check(&store, Command::Delete(delete(true))), Ok(()));
    fill(&mut store, 32);
    let refused = check(&store, Command::Delete(delete(true)));
    assert_eq!(refused, Err(Error::AnswerTooLarge));
    assert_eq!(check(&store, Command::Delete(delete(false))), Ok(()));
}
