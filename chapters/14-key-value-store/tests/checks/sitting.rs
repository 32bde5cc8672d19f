//! Sitting 14b: compaction.

use bytes::Bytes;
use lesson::{claim, ensure};
use raft_node::StateMachine;
use raft_node::testing::SteppedCluster;

use crate::console::Shell;
use crate::program::store::{KeyValue, Keys, Operation, Refusal, Revision, Store, Txn};
use crate::rules::{after, delete, put, put_value, txn};
use crate::service::{Data, same};

fn compact(revision: Revision) -> Txn {
    txn(Operation::Compact { revision })
}

/// Reduces an answer to its keys and revisions, so that a difference is easy to spot.
fn brief(answer: Result<Vec<KeyValue>, Refusal>) -> Result<Vec<(Bytes, Revision)>, Refusal> {
    let states = answer?.into_iter();
    Ok(states.map(|it| (it.key, it.mod_revision)).collect())
}

#[test]
fn the_store_is_saved_by_name() {
    claim("14a A map on a node", || {
        same("`VERSION`", Store::VERSION, 2)
    });
}

#[test]
fn a_compaction_changes_no_answer_from_its_revision_on() {
    claim("14b Compaction", || {
        let store = || {
            after([
                put(b"a"),
                put(b"b"),
                put(b"b"),
                delete(b"b"),
                put(b"b"),
                delete(b"a"),
            ])
        };
        let (whole, all) = (store(), Keys::prefix(b""));
        for at in 1..=7 {
            let mut store = store();
            same(
                "The revision after a compaction",
                store.apply(compact(at)).revision,
                7,
            )?;
            for read in at..=8 {
                let what = format!("After `compact {at}`, `get * at {read}`");
                same(
                    &what,
                    brief(store.range(&all, read)),
                    brief(whole.range(&all, read)),
                )?;
                let what = format!("After `compact {at}`, `history * from {read}`");
                same(
                    &what,
                    brief(store.changes(&all, read)),
                    brief(whole.changes(&all, read)),
                )?;
            }
        }
        Ok(())
    });
}

#[test]
fn a_compaction_frees_old_values_and_deleted_keys() {
    claim("14b Compaction", || {
        let with_key = |key| after([put(key), delete(key), put(b"a"), compact(4)]);
        let with_value = |value| after([put_value(b"a", value), put(b"a"), compact(3)]);
        ensure!(
            with_value("1") == with_value("2"),
            "An overwritten value is still in the store after a compaction."
        );
        ensure!(
            with_key(b"x") == with_key(b"y"),
            "A deleted key is still in the store after a compaction at a later revision."
        );
        Ok(())
    });
}

#[test]
fn a_forgotten_revision_stays_refused_even_after_a_snapshot() {
    claim("14b Refusing what is forgotten", || {
        let (mut nodes, all) = (SteppedCluster::<Store>::new(1)?, Keys::prefix(b""));
        for txn in [put(b"a"), put(b"a"), put(b"a"), compact(3), compact(4)] {
            nodes.propose(1, &txn)?;
            nodes.settle()?;
        }
        let mut store = nodes.snapshot(1)?;
        for next in [4, 2, 5] {
            let what =
                |read| format!("At revision 4, after `compact 4` and `compact {next}`, {read}");
            store.apply(compact(next));
            same(
                &what("`get * at 3`"),
                store.range(&all, 3),
                Err(Refusal::Compacted),
            )?;
            same(
                &what("`history * from 3`"),
                store.changes(&all, 3),
                Err(Refusal::Compacted),
            )?;
            same(
                &what("the number of keys"),
                store.range(&all, 4).map(|it| it.len()),
                Ok(1),
            )?;
        }
        Ok(())
    });
}

#[test]
fn a_client_cannot_forge_a_compaction() {
    claim("14b Your program", || {
        let mut nodes = SteppedCluster::<Store>::new(1)?;
        nodes.propose(1, &put(b""))?;
        nodes.settle()?;
        same(
            "After a put of the empty key and a snapshot, `compacted()`",
            nodes.snapshot(1)?.compacted(),
            0,
        )
    });
}

#[test]
fn the_shell_compacts_and_reports_each_refusal() {
    claim("14b Refusing what is forgotten", || {
        let data = Data::new()?;
        let shell = &mut Shell::cluster(&data, 1)?[0];
        shell.answers("put a 1", "ok, revision 2")?;
        shell.answers("del a", "ok, revision 3")?;
        shell.answers("history a from 3", "a deleted (revision 3)")?;
        shell.answers("history a from 4", "")?;
        for _ in 0..2 {
            shell.answers("compact 3", "ok, revision 3")?;
        }
        for command in ["get a at 2", "history a from 2", "compact 2", "compact 4"] {
            shell.refuses(command)?;
        }
        shell.answers("history *", "a deleted (revision 3)")
    });
}
