//! Chapter 14: the rules of the store, which chapter 15 keeps.

use bytes::Bytes;
use lesson::{claim, ensure};
use raft_node::StateMachine;
use raft_node::testing::SteppedCluster;
use serde::de::DeserializeOwned;
use serde_json::{Value, from_value, json};

use crate::program::store::{KeyValue, Keys, Operation, Store, Txn};
use crate::service::same;

/// Builds a value whose fields may be named or, as in the book's first release, unnamed.
fn either<T: DeserializeOwned>(named: Value, unnamed: Value) -> T {
    from_value(unnamed)
        .or_else(|_| from_value(named))
        .expect("the tests need the page's names for variants and fields")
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
    let named = json!({"Put": {"key": key, "value": value}});
    txn(either(named, json!({"Put": [key, value]})))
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
            let named = json!({"key": key, "mod_revision": revision});
            either(named, json!([key, revision]))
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
