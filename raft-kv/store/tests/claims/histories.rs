//! Random histories, compared with the model.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use proptest::prelude::*;
use raft_kv_store::api::{
    Command, Compare, Delete, Error, Event, KeyValue, Keys, Operation, Property, Put, Range,
    Relation, SortBy, Txn,
};
use raft_kv_store::{Changes, HistorySearch, Reader, Store};
use raft_node::Machine;

use crate::model::Model;

/// One step of a history.
#[derive(Clone, Debug)]
enum Step {
    Command(Command),
    /// Makes the commands so far visible.
    Commit,
    Save,
    /// Saves the store, closes it and reopens it.
    Reopen,
    /// Closes the store without saving, and reopens it.
    Stop,
    /// Replaces the store with its own snapshot.
    Snapshot,
}

fn text() -> impl Strategy<Value = Bytes> {
    prop::sample::select(vec!["a", "ab", "b", "c", "d"]).prop_map(Bytes::from)
}

fn keys() -> impl Strategy<Value = Keys> {
    let end = prop_oneof![
        3 => Just(Bytes::new()),
        1 => Just(Bytes::from_static(&[0])),
        2 => text(),
    ];
    (text(), end).prop_map(|(key, end)| Keys { key, end })
}

fn revision() -> impl Strategy<Value = i64> {
    prop_oneof![3 => Just(0), 1 => 0_i64..30]
}

fn range() -> impl Strategy<Value = Range> {
    let sort_by = vec![
        SortBy::Key,
        SortBy::Version,
        SortBy::Create,
        SortBy::Mod,
        SortBy::Value,
    ];
    let order = (prop::sample::select(sort_by), any::<bool>());
    let filters = (revision(), revision(), revision(), revision());
    let flags = (any::<bool>(), prop::bool::weighted(0.2));
    (keys(), -1_i64..4, revision(), order, filters, flags).prop_map(
        |(keys, limit, revision, (sort_by, descending), filters, (keys_only, count_only))| Range {
            keys,
            limit,
            revision,
            sort_by,
            descending,
            keys_only,
            count_only,
            min_mod_revision: filters.0,
            max_mod_revision: filters.1,
            min_create_revision: filters.2,
            max_create_revision: filters.3,
        },
    )
}

fn put() -> impl Strategy<Value = Put> {
    let flags = (
        any::<bool>(),
        prop::bool::weighted(0.1),
        prop::bool::weighted(0.1),
    );
    (
        text(),
        text(),
        prop_oneof![3 => Just(0), 1 => 1_i64..4],
        flags,
    )
        .prop_map(
            |(key, value, lease, (prev_kv, ignore_value, ignore_lease))| Put {
                key,
                value: if ignore_value { Bytes::new() } else { value },
                lease: if ignore_lease { 0 } else { lease },
                prev_kv,
                ignore_value,
                ignore_lease,
            },
        )
}

fn delete() -> impl Strategy<Value = Delete> {
    (keys(), any::<bool>()).prop_map(|(keys, prev_kv)| Delete { keys, prev_kv })
}

fn compare() -> impl Strategy<Value = Compare> {
    let relations = vec![
        Relation::Equal,
        Relation::Greater,
        Relation::Less,
        Relation::NotEqual,
    ];
    let property = prop_oneof![
        (0_i64..4).prop_map(Property::Version),
        (0_i64..20).prop_map(Property::Create),
        (0_i64..20).prop_map(Property::Mod),
        text().prop_map(Property::Value),
        (0_i64..4).prop_map(Property::Lease),
    ];
    (keys(), prop::sample::select(relations), property).prop_map(|(keys, relation, property)| {
        Compare {
            keys,
            relation,
            property,
        }
    })
}

fn txn() -> impl Strategy<Value = Txn> {
    let operation = prop_oneof![
        range().prop_map(Operation::Range),
        put().prop_map(Operation::Put),
        delete().prop_map(Operation::Delete),
    ];
    let operation = operation.prop_recursive(2, 12, 3, |inner| {
        let branch = || prop::collection::vec(inner.clone(), 0..3);
        let parts = (prop::collection::vec(compare(), 0..2), branch(), branch());
        parts.prop_map(|(compare, success, failure)| {
            Operation::Txn(Txn {
                compare,
                success,
                failure,
            })
        })
    });
    let branch = || prop::collection::vec(operation.clone(), 0..4);
    let parts = (prop::collection::vec(compare(), 0..3), branch(), branch());
    parts.prop_map(|(compare, success, failure)| Txn {
        compare,
        success,
        failure,
    })
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        12 => put().prop_map(|put| Step::Command(Command::Put(put))),
        4 => delete().prop_map(|delete| Step::Command(Command::Delete(delete))),
        8 => txn().prop_map(|txn| Step::Command(Command::Txn(txn))),
        1 => (1_i64..30).prop_map(|revision| Step::Command(Command::Compact(revision))),
        3 => (1_i64..4, 1_i64..9).prop_map(|(id, ttl)| Step::Command(Command::Grant(id, ttl))),
        1 => (1_i64..4).prop_map(|id| Step::Command(Command::Revoke(id))),
        3 => Just(Step::Commit),
        2 => Just(Step::Save),
        1 => Just(Step::Reopen),
        1 => Just(Step::Stop),
        1 => Just(Step::Snapshot),
    ]
}

/// The keys that operations put, and the ranges with an end that they delete.
fn written(operations: &[Operation]) -> (Vec<Bytes>, Vec<Keys>) {
    let (mut put, mut deleted) = (Vec::new(), Vec::new());
    for operation in operations {
        match operation {
            Operation::Range(_) => {}
            Operation::Put(it) => put.push(it.key.clone()),
            Operation::Delete(it) if it.keys.end[..] == [0] => {}
            Operation::Delete(it) => deleted.push(it.keys.clone()),
            Operation::Txn(txn) => {
                for branch in [&txn.success, &txn.failure] {
                    let nested = written(branch);
                    put.extend(nested.0);
                    deleted.extend(nested.1);
                }
            }
        }
    }
    (put, deleted)
}

/// Whether two operations of one branch write the same key, and at least one of them puts it. A
/// nested transaction may delete what an earlier one puts.
fn has_duplicate(operations: &[Operation]) -> bool {
    let conflict = |a: &Operation, b: &Operation| {
        let are_nested = matches!((a, b), (Operation::Txn(_), Operation::Txn(_)));
        let (a, b) = (
            written(std::slice::from_ref(a)),
            written(std::slice::from_ref(b)),
        );
        let is_deleted = |key: &Bytes, by: &[Keys]| by.iter().any(|keys| keys.contains(key));
        a.0.iter()
            .any(|key| b.0.contains(key) || is_deleted(key, &b.1))
            || !are_nested && b.0.iter().any(|key| is_deleted(key, &a.1))
    };
    let pairs = operations.iter().enumerate();
    let mut pairs = pairs.flat_map(|(i, a)| operations[..i].iter().map(move |b| (a, b)));
    pairs.any(|(a, b)| conflict(a, b))
        || operations.iter().any(|operation| match operation {
            Operation::Txn(txn) => has_duplicate(&txn.success) || has_duplicate(&txn.failure),
            _ => false,
        })
}

/// Returns an event for each key that differs between two states.
fn difference(before: &BTreeMap<Bytes, KeyValue>, after: &BTreeMap<Bytes, KeyValue>) -> Vec<Event> {
    let keys: BTreeSet<&Bytes> = before.keys().chain(after.keys()).collect();
    let changed = keys
        .into_iter()
        .filter(|key| before.get(*key) != after.get(*key));
    let event = |key: &Bytes| Event {
        kv: after.get(key).cloned().unwrap_or_else(|| KeyValue {
            key: key.clone(),
            ..KeyValue::default()
        }),
        prev_kv: before.get(key).cloned(),
        is_delete: !after.contains_key(key),
    };
    changed.map(event).collect()
}

/// Compares everything that a reader can see.
fn compare_all(reader: &Reader, model: &Model) {
    let view = reader.view().expect("the read succeeds");
    assert_eq!(view.revision(), model.revision());
    assert_eq!(*reader.progress().borrow(), model.revision());
    let all = Keys {
        key: Bytes::from_static(&[0]),
        end: Bytes::from_static(&[0]),
    };
    for revision in 0..=model.revision() + 1 {
        let range = Range {
            keys: all.clone(),
            revision,
            ..Range::default()
        };
        let found = view.range(&range).expect("the read succeeds");
        assert_eq!(found, model.range(&range), "at revision {revision}");
        for key in ["a", "ab", "b", "c", "d"] {
            let mut page = Range {
                limit: 1,
                keys_only: key != "b",
                ..range.clone()
            };
            page.keys.key = key.into();
            let found = view.range(&page).expect("the read succeeds");
            assert_eq!(
                found,
                model.range(&page),
                "from {key} at revision {revision}"
            );
            let range = Range {
                keys: Keys {
                    key: key.into(),
                    end: Bytes::new(),
                },
                revision,
                ..Range::default()
            };
            let found = view.range(&range).expect("the read succeeds");
            assert_eq!(found, model.range(&range), "{key} at revision {revision}");
        }
    }

    let first = model.compacted.max(1);
    if first > 1 {
        let refused = reader
            .events(first - 1, usize::MAX)
            .expect("the read succeeds");
        assert_eq!(refused, Err(Error::Compacted));
    }
    let events = reader.events(first, usize::MAX).expect("the read succeeds");
    let events = events.expect("the events are not compacted");
    let mut expected = first.max(2);
    for changes in &events {
        assert_eq!(changes.revision, expected);
        let number = usize::try_from(expected).expect("the revision is positive");
        let mut difference = difference(&model.states[number - 2], &model.states[number - 1]);
        for event in &mut difference {
            event.kv.mod_revision = expected;
            if expected <= model.compacted || event.kv.version == 1 {
                event.prev_kv = None;
            }
        }
        let mut events = changes.events.clone();
        // The model knows only the last change to each key, and no key that came and went.
        events.reverse();
        events.sort_by(|a, b| a.kv.key.cmp(&b.kv.key));
        events.dedup_by(|a, b| a.kv.key == b.kv.key);
        events.retain(|it| !it.is_delete || model.states[number - 2].contains_key(&it.kv.key));
        assert_eq!(events, difference, "at revision {expected}");
        expected += 1;
    }
    assert_eq!(expected, model.revision() + 1);

    let leases = view.leases().expect("the read succeeds");
    assert!(leases.iter().eq(model.leases.keys()));
    for (id, ttl) in &model.leases {
        let lease = view
            .lease(*id)
            .expect("the read succeeds")
            .expect("the lease exists");
        let keys = model.states[model.states.len() - 1].values();
        let keys = keys.filter(|kv| kv.lease == *id).map(|kv| &kv.key);
        assert_eq!(lease.ttl, *ttl);
        assert!(lease.keys.iter().eq(keys), "lease {id}: {lease:?}");
    }
}

/// Compares searches from each revision with the whole history.
fn compare_searches(search: &HistorySearch, reader: &Reader, keys: &[Keys], model: &Model) {
    let wanted = |changes: &[Arc<Changes>]| -> Vec<_> {
        let events = changes.iter().flat_map(|changes| &changes.events);
        let events = events.filter(|event| keys.iter().any(|keys| keys.contains(&event.kv.key)));
        events
            .map(|event| (event.kv.clone(), event.is_delete))
            .collect()
    };
    for (from, max_bytes) in (0..=model.revision()).zip([0, 5, usize::MAX].into_iter().cycle()) {
        let search_all = || {
            let (mut found, mut next) = (Vec::new(), from);
            while next <= model.revision() {
                let matches = search
                    .bare_events(keys, next, max_bytes)
                    .expect("the read succeeds")?;
                assert!((next..=model.revision()).contains(&matches.until));
                found.extend(wanted(&matches.changes));
                next = matches.until + 1;
            }
            Ok(found)
        };
        let all = reader.events(from, usize::MAX).expect("the read succeeds");
        assert_eq!(search_all(), all.map(|all| wanted(&all)), "from {from}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]

    #[test]
    fn the_store_does_what_the_model_does(
        layer_size in 1_usize..20,
        steps in prop::collection::vec(step(), 1..60),
        searched in prop::collection::vec(keys(), 1..4),
        cache_bytes in prop::sample::select(vec![0, 1 << 10, 32 << 10, 1 << 20]),
    ) {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let file = directory.path().join("store.redb");
        let open = || Store::open_with(&file, layer_size).expect("the store opens");
        let mut store = open();
        let mut reader = store.reader();
        let mut search = HistorySearch::new(store.reader(), cache_bytes);
        let mut model = Model {
            states: vec![BTreeMap::new()],
            leases: BTreeMap::new(),
            compacted: -1,
        };
        let mut saved = model.clone();
        for (number, step) in steps.into_iter().enumerate() {
            match step {
                Step::Command(command) => {
                    let outcome = store.apply(command.clone());
                    if let Command::Txn(txn) = &command
                        && (has_duplicate(&txn.success) || has_duplicate(&txn.failure))
                    {
                        assert_eq!(outcome.result, Err(Error::DuplicateKey), "{command:?}");
                        continue;
                    }
                    assert_eq!(outcome, model.apply(&command), "{command:?}");
                    continue;
                }
                Step::Commit => store.commit().expect("the store commits"),
                Step::Save => {
                    store.save(&number.to_le_bytes()).expect("the store saves");
                    saved = model.clone();
                }
                Step::Stop => {
                    drop((store, reader));
                    store = open();
                    reader = store.reader();
                    search = HistorySearch::new(store.reader(), cache_bytes);
                    model = saved.clone();
                }
                Step::Reopen => {
                    store.save(&number.to_le_bytes()).expect("the store saves");
                    drop((store, reader));
                    store = open();
                    assert_eq!(store.note(), Some(number.to_le_bytes().to_vec()));
                    saved = model.clone();
                    reader = store.reader();
                    search = HistorySearch::new(store.reader(), cache_bytes);
                }
                Step::Snapshot => {
                    let mut image = Vec::new();
                    let write = store.image().expect("there is an image");
                    write(&mut image).expect("the image is written");
                    store = store.restore_over(&mut &image[..]).expect("the image is restored");
                    store.save(&number.to_le_bytes()).expect("the store saves");
                    saved = model.clone();
                }
            }
            compare_all(&reader, &model);
            compare_searches(&search, &reader, &searched, &model);
        }
        store.commit().expect("the store commits");
        compare_all(&reader, &model);
    }
}
