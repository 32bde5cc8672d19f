//! What searches of the history cost. `histories` checks their results.

use raft_kv_store::api::{Command, Keys, Put, Revision};
use raft_kv_store::{HistorySearch, Store};
use raft_node::Machine;

const CHANGES: usize = 2000;

/// The revision of the last change.
const LAST: Revision = 2001;

/// A cache that holds the keys of about half of the changes.
const SMALL_CACHE: usize = 64 << 10;

/// A snapshot in which `key` has changed in each revision.
fn snapshot(key: &'static str) -> Vec<u8> {
    let mut store = Store::in_memory();
    for _ in 0..CHANGES {
        let put = Put {
            key: key.into(),
            ..Put::default()
        };
        assert!(store.apply(Command::Put(put)).result.is_ok());
    }
    store.commit().expect("the store is in memory");
    let mut snapshot = Vec::new();
    let image = store.image().expect("the store is in memory");
    image(&mut snapshot).expect("the store is in memory");
    snapshot
}

/// A store with all changes in its file.
fn restored() -> Store {
    Store::restore(&mut &snapshot("a key that changes all the time")[..])
        .expect("the snapshot is complete")
}

/// Lets searches for the key `quiet` take turns, one from each revision in `next`. Returns the
/// number of revisions that they find.
fn search_in_turns(search: &HistorySearch, next: &mut [Revision]) -> usize {
    let mut found = 0;
    while next.iter().any(|next| *next <= LAST) {
        for next in &mut *next {
            let matches = search.bare_events(&[Keys::one("quiet")], *next, usize::MAX);
            let matches = matches
                .expect("the read succeeds")
                .expect("nothing is compacted");
            found += matches.changes.len();
            *next = matches.until + 1;
        }
    }
    found
}

#[test]
fn a_full_cache_keeps_only_the_newest_revisions() {
    let store = restored();
    let search = HistorySearch::new(store.reader(), SMALL_CACHE);
    search_in_turns(&search, &mut [1]);
    search_in_turns(&search, &mut [1]);
    let again = search.changes_read() - CHANGES;
    assert!((CHANGES / 2..CHANGES * 3 / 4).contains(&again), "{again}");
}

#[test]
fn searches_that_move_together_share_a_pass_even_if_the_cache_is_full() {
    let store = restored();
    let search = HistorySearch::new(store.reader(), SMALL_CACHE);
    search_in_turns(&search, &mut [1]);
    search_in_turns(&search, &mut [1; 20]);
    assert!(search.changes_read() <= 2 * CHANGES);
}

#[test]
fn a_search_forgets_the_file_that_a_snapshot_has_replaced() {
    let store = restored();
    let search = HistorySearch::new(store.reader(), 1 << 20);
    assert_eq!(search_in_turns(&search, &mut [1]), 0);
    let replaced = store.restore_over(&mut &snapshot("quiet")[..]);
    let _store = replaced.expect("the snapshot is complete");
    assert_eq!(search_in_turns(&search, &mut [1]), CHANGES);
}
