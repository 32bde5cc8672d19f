//! The bytes of every replicated command and output. Commands are in logs, and outputs are in saved
//! states and snapshots, so a line of `fixtures/encodings.txt` must never change.
//!
//! The encoding is positional. Fields of the same type have different values here, so that swapping
//! two of them changes the bytes.

use std::collections::BTreeMap;
use std::fmt::{Debug, Write};

use raft_kv_server::state::{
    Change, Command, LeaseCommand, LeaseOutput, Output, RecordUpdate, RecordUpdateResult,
};
use raft_kv_store::api::{
    self, Answer, Compare, Delete, Error, Found, KeyValue, Keys, Operation, Outcome, Property, Put,
    Range, Relation, SortBy, Txn,
};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// Checks that each value and the recorded bytes of its name convert into each other, and that
/// there is a value for every recorded name that begins with `kind`.
fn check<T: Serialize + DeserializeOwned + PartialEq + Debug>(kind: &str, values: &[(String, T)]) {
    // The configuration of `raft-node`'s codec.
    let format = bincode::config::legacy();
    let lines = include_str!("fixtures/encodings.txt").lines();
    let mut recorded: BTreeMap<_, _> = lines
        .filter_map(|line| line.strip_prefix(kind)?.trim().split_once(' '))
        .collect();
    for (name, value) in values {
        let bytes = bincode::serde::encode_to_vec(value, format).unwrap();
        let mut hex = String::new();
        for byte in &bytes {
            write!(hex, "{byte:02x}").unwrap();
        }
        assert_eq!(Some(&*hex), recorded.remove(&**name), "{kind} {name}");
        let (decoded, length) = bincode::serde::decode_from_slice::<T, _>(&bytes, format).unwrap();
        assert_eq!((&decoded, length), (value, bytes.len()), "{kind} {name}");
    }
    assert!(recorded.is_empty(), "no value for {recorded:?}");
}

/// The name of an enum's variant.
fn variant(value: &impl Debug) -> String {
    let mut name = format!("{value:?}");
    name.truncate(name.find('(').unwrap_or(name.len()));
    name
}

fn keys() -> Keys {
    Keys {
        key: "a".into(),
        end: "z".into(),
    }
}

/// A put that has only the flag with this number set.
fn put(flag: usize) -> Put {
    Put {
        key: "key".into(),
        value: "value".into(),
        lease: 7,
        prev_kv: flag == 0,
        ignore_value: flag == 1,
        ignore_lease: flag == 2,
    }
}

fn delete() -> Delete {
    Delete {
        keys: keys(),
        prev_kv: true,
    }
}

fn transactions() -> Vec<(String, Txn)> {
    let with = |operation| Txn {
        compare: Vec::new(),
        success: vec![operation],
        failure: Vec::new(),
    };
    let mut all = vec![
        ("Put".to_owned(), with(Operation::Put(put(0)))),
        ("Delete".to_owned(), with(Operation::Delete(delete()))),
        ("Txn".to_owned(), with(Operation::Txn(Txn::default()))),
    ];
    let orders = [
        SortBy::Key,
        SortBy::Version,
        SortBy::Create,
        SortBy::Mod,
        SortBy::Value,
    ];
    for (flag, sort_by) in orders.into_iter().enumerate() {
        let range = Range {
            keys: keys(),
            limit: 1,
            revision: 2,
            sort_by,
            descending: flag == 0,
            keys_only: flag == 1,
            count_only: flag == 2,
            min_mod_revision: 3,
            max_mod_revision: 4,
            min_create_revision: 5,
            max_create_revision: 6,
        };
        all.push((format!("Range/{sort_by:?}"), with(Operation::Range(range))));
    }
    for (relation, property) in [
        (Relation::Equal, Property::Version(1)),
        (Relation::Greater, Property::Create(2)),
        (Relation::Less, Property::Mod(3)),
        (Relation::NotEqual, Property::Value("value".into())),
        (Relation::Equal, Property::Lease(4)),
    ] {
        let name = format!("Compare/{relation:?}/{}", variant(&property));
        let compare = vec![Compare {
            keys: keys(),
            relation,
            property,
        }];
        all.push((
            name,
            Txn {
                compare,
                ..Txn::default()
            },
        ));
    }
    all
}

#[test]
fn commands_have_the_bytes_of_the_release() {
    let extra = RecordUpdate {
        expected: vec![("a".into(), None), ("b".into(), Some("old".into()))],
        changes: vec![("a".into(), Some("new".into())), ("b".into(), None)],
    };
    let mut all = vec![("Extra".to_owned(), Command::Extra(extra.clone()))];
    for flag in 0..3 {
        all.push((
            format!("Store/Put/{flag}"),
            api::Command::Put(put(flag)).into(),
        ));
    }
    for (name, txn) in transactions() {
        all.push((format!("Store/Txn/{name}"), api::Command::Txn(txn).into()));
    }
    for command in [
        api::Command::Delete(delete()),
        api::Command::Compact(1),
        api::Command::Grant(2, 3),
        api::Command::Revoke(-4),
    ] {
        all.push((format!("Store/{}", variant(&command)), command.into()));
    }
    for command in [
        LeaseCommand::Renew(vec![1, 2]),
        LeaseCommand::Begin(3),
        LeaseCommand::Announce(4, vec![5]),
        LeaseCommand::End(6, vec![7]),
        LeaseCommand::Ask,
        LeaseCommand::Times(vec![(8, 9)]),
    ] {
        all.push((
            format!("Lease/{}", variant(&command)),
            Command::Lease(command),
        ));
    }
    for change in [
        Change::Store(api::Command::Compact(1)),
        Change::Extra(extra),
    ] {
        let name = format!("Unauthenticated/{}", variant(&change));
        all.push((name, Command::Unauthenticated(change)));
    }
    all.push(("Jump".to_owned(), Command::Jump(9)));
    check("command", &all);
}

#[test]
fn outputs_have_the_bytes_of_the_release() {
    let kv = KeyValue {
        key: "key".into(),
        create_revision: 1,
        mod_revision: 2,
        version: 3,
        value: "value".into(),
        lease: 4,
    };
    let found = Found {
        kvs: vec![kv.clone()],
        more: true,
        count: 5,
    };
    let store = |result| {
        Output::Store(Outcome {
            revision: 9,
            result,
        })
    };
    let mut all = vec![("NotAuthenticated".to_owned(), Output::NotAuthenticated)];
    for answer in [
        Answer::Range(found),
        Answer::Put(Some(kv.clone())),
        Answer::Delete(6, vec![kv]),
        Answer::Txn(true, vec![Answer::Put(None)]),
        Answer::Done,
    ] {
        all.push((format!("Store/Ok/{}", variant(&answer)), store(Ok(answer))));
    }
    for error in [
        Error::NoKey,
        Error::ValueProvided,
        Error::LeaseProvided,
        Error::KeyNotFound,
        Error::DuplicateKey,
        Error::TooManyOperations,
        Error::Compacted,
        Error::Future,
        Error::LeaseNotFound,
        Error::LeaseExists,
        Error::TtlTooLarge,
        Error::ReadOnly,
        Error::AnswerTooLarge,
    ] {
        all.push((format!("Store/Err/{error:?}"), store(Err(error))));
    }
    for changed in [
        RecordUpdateResult::Yes,
        RecordUpdateResult::Unexpected,
        RecordUpdateResult::TooLarge,
    ] {
        all.push((format!("Extra/{changed:?}"), Output::Extra(changed)));
    }
    for output in [
        LeaseOutput::Renewed(vec![1, 0]),
        LeaseOutput::IsCurrent(true),
        LeaseOutput::Done,
    ] {
        all.push((format!("Lease/{}", variant(&output)), Output::Lease(output)));
    }
    check("output", &all);
}
