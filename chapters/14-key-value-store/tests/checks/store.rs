//! Chapter 14: the rules of the store, which chapter 15 keeps.

use bytes::Bytes;
use lesson::{claim, ensure};
use raft_node::StateMachine;
use raft_node::testing::SteppedCluster;
use serde::de::value::{Error, MapAccessDeserializer, MapDeserializer, SeqDeserializer};
use serde::de::{Deserialize, Deserializer, IntoDeserializer, Visitor};

use crate::program::store::{KeyValue, Keys, Operation, Store, Txn};
use crate::service::same;

/// Describes a value whose fields may be named or, as in the book's first release, unnamed. No
/// expression compiles for both, so serde builds it.
#[derive(Clone, Copy)]
enum Value<'a> {
    Bytes(&'a [u8]),
    Number(i64),
    Fields(&'a [(&'a str, Value<'a>)]),
    Variant(&'a str, &'a Value<'a>),
}

impl Value<'_> {
    fn build<T: Deserialize<'static>>(self) -> T {
        T::deserialize(self).expect("the tests need the page's names for variants and fields")
    }
}

impl<'de> Deserializer<'de> for Value<'_> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self {
            Value::Bytes(bytes) => visitor.visit_bytes(bytes),
            Value::Number(number) => visitor.visit_i64(number),
            Value::Fields(all) => visitor.visit_map(MapDeserializer::new(all.iter().copied())),
            Value::Variant(name, fields) => {
                let map = MapDeserializer::new([(name, *fields)].into_iter());
                visitor.visit_enum(MapAccessDeserializer::new(map))
            }
        }
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Error> {
        match self {
            Value::Fields(all) => {
                visitor.visit_seq(SeqDeserializer::new(all.iter().map(|it| it.1)))
            }
            _ => self.deserialize_any(visitor),
        }
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit
        unit_struct newtype_struct seq tuple_struct map struct enum identifier ignored_any
    }
}

impl IntoDeserializer<'_> for Value<'_> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

/// What `Store::changes` returns, in a store with or without compaction.
trait Changes {
    fn list(self) -> Vec<KeyValue>;
}

impl Changes for Vec<KeyValue> {
    fn list(self) -> Vec<KeyValue> {
        self
    }
}

impl<E> Changes for Result<Vec<KeyValue>, E> {
    fn list(self) -> Vec<KeyValue> {
        self.unwrap_or_default()
    }
}

pub(crate) fn put(key: &'static [u8]) -> Txn {
    put_value(key, "value")
}

pub(crate) fn put_value(key: &[u8], value: &str) -> Txn {
    let (key, value) = (Value::Bytes(key), Value::Bytes(value.as_bytes()));
    txn(Value::Variant("Put", &Value::Fields(&[("key", key), ("value", value)])).build())
}

pub(crate) fn delete(prefix: &[u8]) -> Txn {
    txn(Operation::Delete(Keys::prefix(prefix)))
}

pub(crate) fn txn(operation: Operation) -> Txn {
    Txn {
        success: vec![operation],
        ..Txn::default()
    }
}

pub(crate) fn after(txns: impl IntoIterator<Item = Txn>) -> Store {
    let mut store = Store::default();
    for txn in txns {
        store.apply(txn);
    }
    store
}

pub(crate) fn revisions() {
    claim("14a Revisions", || {
        let mut store = Store::default();
        for (step, txn, revision) in [
            (
                "reading an empty store",
                txn(Operation::Get(Keys::one(b"a"))),
                1,
            ),
            ("the first put", put(b"a"), 2),
            ("the second put", put(b"b"), 3),
            ("deleting both keys at once", delete(b""), 4),
            ("deleting them again", delete(b""), 4),
        ] {
            same(
                &format!("After {step}, the revision"),
                store.apply(txn).revision,
                revision,
            )?;
        }
        Ok(())
    });
}

pub(crate) fn ranges() {
    claim("14b Ranges and prefixes", || {
        let all: [&[u8]; 6] = [b"a", b"a\0", b"a\xff", b"a\xff\xff", b"b", b"\xff"];
        let (store, all) = (after(all.map(put)), all.map(Bytes::from));
        let (start, end) = ("b".into(), Some("a".into()));
        for (name, keys, expected) in [
            ("the single key a", Keys::one(b"a"), &all[..1]),
            ("the prefix a", Keys::prefix(b"a"), &all[..4]),
            ("the prefix a\\xff", Keys::prefix(b"a\xff"), &all[2..4]),
            ("the prefix \\xff", Keys::prefix(b"\xff"), &all[5..]),
            ("the empty prefix", Keys::prefix(b""), &all),
            ("the range from b to a", Keys { start, end }, &[]),
        ] {
            let found = store.range(&keys, store.revision()).into_iter().flatten();
            let found: Vec<_> = found.map(|it| it.key).collect();
            same(&format!("The result for {name}"), found, expected)?;
        }
        Ok(())
    });
}

pub(crate) fn history() {
    let store = after([b"b", b"a", b"b", b"a"].map(|key| put(key)));
    let all = Keys::prefix(b"");
    claim("14b Reading the past", || {
        ensure!(
            store.range(&all, 6).into_iter().next().is_none(),
            "A future revision can be read."
        );
        Ok(())
    });
    claim("14b Catching up", || {
        let changes: Vec<_> = store
            .changes(&all, 3)
            .list()
            .iter()
            .map(|it| it.mod_revision)
            .collect();
        same("The revisions of the changes from 3 on", changes, [3, 4, 5])
    });
    let lives = || [put(b"a"), put(b"a"), put(b"a"), delete(b"a"), put(b"a")];
    let check = |store: &Store, revision, expected: &[(i64, i64)]| {
        let found = store
            .range(&Keys::one(b"a"), revision)
            .into_iter()
            .flatten();
        let found: Vec<_> = found.map(|it| (it.create_revision, it.version)).collect();
        let what = format!(
            "A key is put three times, deleted and put again. At revision {revision}, its \
             (create_revision, version)"
        );
        same(&what, found, expected)
    };
    claim("14b Keeping every change", || {
        check(&after(lives()), 1, &[])?;
        check(&after(lives()), 2, &[(2, 1)])?;
        check(&after(lives()), 4, &[(2, 3)])
    });
    claim("14b Deleting", || {
        check(&after(lives()), 5, &[])?;
        check(&after(lives()), 6, &[(6, 1)])
    });
}

pub(crate) fn transactions() {
    claim("14a Transactions", || {
        // Version, creation and last change all differ for `a`. `b` is deleted.
        let mut store = after([put(b"a"), put(b"b"), put(b"a"), delete(b"b")]);
        let read = || vec![Operation::Get(Keys::prefix(b""))];
        let compare = |key: &str, revision: i64| {
            let (key, revision) = (Value::Bytes(key.as_bytes()), Value::Number(revision));
            Value::Fields(&[("key", key), ("mod_revision", revision)]).build()
        };
        for (a, b, expected) in [
            (4, 5, (false, 5, 1)),
            (2, 0, (false, 5, 1)),
            (5, 0, (false, 5, 1)),
            (4, 0, (true, 6, 3)),
        ] {
            let outcome = store.apply(Txn {
                compare: vec![compare("a", a), compare("b", b)],
                success: [put(b"b").success, put(b"c").success, read()].concat(),
                failure: read(),
            });
            let what = format!(
                "Key a was written at revision 4, and b deleted at 5. For `if a revision {a} if b \
                 revision {b} put b 1 put c 1 get * else get *`, (succeeded, revision, keys found)"
            );
            same(
                &what,
                (outcome.succeeded, outcome.revision, outcome.found.len()),
                expected,
            )?;
        }
        Ok(())
    });
}

pub(crate) fn snapshots() {
    claim("14b Keeping every change", || {
        let mut nodes = SteppedCluster::<Store>::new(1)?;
        let txns = [put(b"a"), put(b"a"), delete(b"a")];
        for txn in &txns {
            nodes.propose(1, txn)?;
            nodes.settle()?;
        }
        same(
            "A store that is restored from a snapshot",
            nodes.snapshot(1)?,
            after(txns),
        )
    });
}
