//! What the store's file contains, and what happens if it is damaged.

use std::fs;
use std::io::ErrorKind;

use raft_kv_store::Store;
use raft_kv_store::api::{Command, Keys, Put, Range};
use raft_node::Machine;

use crate::space;

fn put(store: &mut Store, key: &str, value: &str) {
    let outcome = store.apply(Command::Put(Put {
        key: key.to_owned().into(),
        value: value.to_owned().into(),
        ..Put::default()
    }));
    assert!(outcome.result.is_ok(), "{outcome:?}");
}

fn count(store: &Store) -> i64 {
    let range = Range {
        keys: Keys {
            key: vec![0].into(),
            end: vec![0].into(),
        },
        count_only: true,
        ..Range::default()
    };
    let view = store.reader().view().expect("the read succeeds");
    let found = view.range(&range).expect("the read succeeds");
    found.expect("the request is valid").count
}

#[test]
fn a_store_continues_with_its_last_save() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let mut store = Store::open(directory.path()).expect("the store opens");
    assert_eq!(store.note(), None);
    put(&mut store, "a", "1");
    store.set_extra("name", Some(b"value"));
    store.save(b"entry 1").expect("the store saves");
    put(&mut store, "b", "2");
    store.set_extra("name", None);
    store.commit().expect("the store commits");
    assert_eq!(count(&store), 2);
    drop(store);

    // Changes since the last save survive only in the Raft log.
    let store = Store::open(directory.path()).expect("the store opens");
    assert_eq!(store.note().as_deref(), Some(&b"entry 1"[..]));
    assert_eq!((store.revision(), count(&store)), (2, 1));
    assert_eq!(store.extra("name").as_deref(), Some(&b"value"[..]));
}

#[test]
fn a_snapshot_that_was_not_saved_leaves_no_trace() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let mut other = Store::in_memory();
    put(&mut other, "a", "1");
    put(&mut other, "b", "1");
    other.commit().expect("the store commits");
    let mut image = Vec::new();
    other.image().expect("there is an image")(&mut image).expect("the image is written");

    for is_saved in [false, true] {
        let mut store = Store::open(directory.path()).expect("the store opens");
        put(&mut store, "old", "");
        store.save(b"old").expect("the store saves");
        let reader = store.reader();
        let mut store = store
            .restore_over(&mut &image[..])
            .expect("the image is restored");
        assert_eq!(count(&store), 2);
        assert_eq!(reader.view().expect("the read succeeds").revision(), 3);
        if is_saved {
            store.save(b"new").expect("the store saves");
        }
        drop((store, reader));
        let store = Store::open(directory.path()).expect("the store opens");
        let expected = if is_saved { Some(&b"new"[..]) } else { None };
        assert_eq!(store.note().as_deref(), expected);
        assert_eq!(count(&store), if is_saved { 2 } else { 0 });
    }
}

#[test]
fn an_incomplete_snapshot_is_refused_and_views_keep_the_old_state() {
    let mut store = Store::in_memory();
    put(&mut store, "a", "1");
    store.commit().expect("the store commits");
    let mut image = Vec::new();
    store.image().expect("there is an image")(&mut image).expect("the image is written");
    for length in 0..image.len() {
        let mut store = Store::in_memory();
        put(&mut store, "old", "");
        store.commit().expect("the store commits");
        let view = store.reader().view().expect("the read succeeds");
        assert!(
            store.restore_over(&mut &image[..length]).is_err(),
            "{length}"
        );
        let range = Range {
            keys: Keys::one("old"),
            ..Range::default()
        };
        let found = view
            .range(&range)
            .expect("the read succeeds")
            .expect("the range is valid");
        assert_eq!(found.count, 1);
    }
    let refused = Store::in_memory().restore_over(&mut &[b'x'; 100][..]);
    assert_eq!(
        refused.expect_err("the bytes are not a snapshot").kind(),
        ErrorKind::InvalidData
    );
}

#[test]
fn a_restored_state_can_be_inspected_before_readers_see_it() {
    let mut other = Store::in_memory();
    put(&mut other, "a", "1");
    other.set_extra("name", Some(b"value"));
    let store = Store::in_memory();
    let (reader, mut seen) = (store.reader(), None);
    let restored = store.restore_over_with(&mut &space::image(&other)[..], |view| {
        seen = Some((view.extra("name"), reader.view()?.revision()));
        Ok(())
    });
    assert_eq!(count(&restored.expect("the image is restored")), 1);
    assert_eq!(seen, Some((Some("value".into()), 1)));
}

#[test]
fn later_writes_do_not_affect_an_image() {
    let mut store = Store::in_memory();
    put(&mut store, "a", "1");
    store.commit().expect("the store commits");
    let write = store.image().expect("there is an image");
    put(&mut store, "b", "1");
    store.save(b"").expect("the store saves");
    let mut image = Vec::new();
    write(&mut image).expect("the image is written");
    let store = Store::in_memory().restore_over(&mut &image[..]);
    let store = store.expect("the image is restored");
    assert_eq!((store.revision(), count(&store)), (2, 1));
}

#[test]
fn a_file_of_another_kind_is_refused_by_name() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let file = directory.path().join("store.redb");
    let refused = || {
        let refused = Store::open(directory.path()).expect_err("the file is refused");
        let message = refused.to_string();
        assert!(message.contains(&file.display().to_string()), "{message}");
    };
    fs::write(&file, "").expect("the file is written");
    refused();
    fs::write(&file, "no database".repeat(1000)).expect("the file is written");
    refused();
    fs::remove_file(&file).expect("the file exists");
    let database = redb::Database::create(&file).expect("the file is created");
    let txn = database.begin_write().expect("a transaction begins");
    let table: redb::TableDefinition<u64, u64> = redb::TableDefinition::new("other");
    txn.open_table(table).expect("the table opens");
    txn.commit().expect("the transaction commits");
    refused();
    drop(database);
    refused();
}

#[test]
fn a_damaged_file_never_causes_a_panic() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let file = directory.path().join("store.redb");
    let mut store = Store::open_with(&file, 50).expect("the store opens");
    for number in 0..200 {
        put(
            &mut store,
            &format!("key {}", number % 70),
            &"value ".repeat(20),
        );
    }
    store.save(b"").expect("the store saves");
    drop(store);
    let intact = fs::read(&file).expect("the file exists");
    let mut refusals = 0;
    for position in (0..intact.len()).step_by(997) {
        let mut damaged = intact.clone();
        damaged[position] ^= 0x55;
        fs::write(&file, &damaged).expect("the file is written");
        let _ = fs::remove_file(directory.path().join("store.redb.checksums"));
        match Store::open(directory.path()) {
            // The byte may be unused.
            Ok(store) => assert_eq!(count(&store), 70),
            Err(error) => {
                assert!(error.to_string().contains("store.redb"), "{error}");
                assert!(error.to_string().contains("restore a backup"), "{error}");
                assert_eq!(error.kind(), ErrorKind::InvalidData);
                refusals += 1;
            }
        }
    }
    assert!(refusals > 0);
}

#[test]
fn a_file_that_is_truncated_after_a_kill_is_reported_as_damaged() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let files = ["store.redb", "store.redb.checksums"].map(|name| directory.path().join(name));
    let mut store = Store::open(directory.path()).expect("the store opens");
    space::put(&mut store, 100, 100, 1000);
    drop(store);
    // A kill leaves the files as they are while the store is open.
    let store = Store::open(directory.path()).expect("the store opens");
    let [file, checksums] = files
        .clone()
        .map(|it| fs::read(it).expect("the file exists"));
    let expected = count(&store);
    drop(store);
    let mut refusals = 0;
    for length in (4096..file.len()).step_by(4096).rev().step_by(7) {
        fs::write(&files[0], &file[..length]).expect("the file is written");
        fs::write(&files[1], &checksums).expect("the file is written");
        match Store::open(directory.path()) {
            // The end may be unused.
            Ok(store) => assert_eq!(count(&store), expected),
            Err(error) => {
                assert!(error.to_string().contains("restore a backup"), "{error}");
                refusals += 1;
            }
        }
    }
    assert!(refusals > 0);
}

#[test]
fn damage_to_a_closed_store_is_found_when_it_is_read_and_then_by_the_next_start() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let files = ["store.redb", "store.redb.checksums"].map(|name| directory.path().join(name));
    let mut store = Store::open(directory.path()).expect("the store opens");
    space::put(&mut store, 100, 100, 1000);
    space::compact(&mut store);
    space::wait_until_freed(&store);
    let expected = space::hash(&store);
    drop(store);
    let intact = files
        .clone()
        .map(|it| fs::read(it).expect("the file exists"));
    let (mut found_late, mut refused) = (0, 0);
    for position in (0..intact[0].len()).step_by(4099) {
        let mut damaged = intact.clone();
        damaged[0][position] ^= 0x55;
        for (file, bytes) in files.iter().zip(damaged) {
            fs::write(file, bytes).expect("the file is written");
        }
        let hash = Store::open(directory.path()).and_then(|store| {
            let hash = store.reader().view()?.hash(0);
            found_late += usize::from(hash.is_err());
            hash
        });
        match hash {
            // The byte may be unused.
            Ok(hash) => assert_eq!(hash, Ok(expected)),
            Err(error) => {
                assert!(error.to_string().contains("restore a backup"), "{error}");
                match Store::open(directory.path()) {
                    // The full check ignores the unused end of a page.
                    Ok(store) => assert_eq!(space::hash(&store), expected),
                    Err(error) => {
                        assert_eq!(error.kind(), ErrorKind::InvalidData);
                        refused += 1;
                    }
                }
            }
        }
    }
    assert!(found_late > 10 && refused > 10, "{found_late}, {refused}");
}

#[test]
fn compaction_frees_space() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let mut store = Store::open(directory.path()).expect("the store opens");
    let mut sizes = Vec::new();
    for _ in 0..4 {
        space::put(&mut store, 3000, 1000, 1000);
        space::compact(&mut store);
        space::wait_until_freed(&store);
        sizes.push(space::size(directory.path()));
    }
    // New changes reuse the space, and defragmenting returns it.
    assert!(sizes[3] < sizes[0] * 2, "{sizes:?}");
    store.reader().defragment().expect("the file shrinks");
    assert!(space::size(directory.path()) < sizes[0] / 2, "{sizes:?}");
}

#[test]
fn frequent_saves_do_not_waste_space() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let mut store = Store::open(directory.path()).expect("the store opens");
    for number in 0..300 {
        put(&mut store, &format!("key {number}"), "1");
        store.save(b"").expect("the store saves");
    }
    let size = store.reader().view().and_then(|view| view.size());
    let size = size.expect("the size is known").0;
    assert!(size < 1 << 20, "{size} bytes");
}

#[test]
#[cfg_attr(windows, ignore = "Windows cannot copy a locked file")]
fn a_crash_leaves_the_last_save() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let file = directory.path().join("store.redb");
    let copy = directory.path().join("copy.redb");
    let mut store = Store::open_file(&file).expect("the store opens");
    for number in 1..20 {
        put(&mut store, &format!("key {number}"), "1");
        store.save(&[number]).expect("the store saves");
        put(&mut store, "unsaved", "1");
        store.commit().expect("the store commits");
        // Copying the file while it is open captures what a crash would leave behind.
        fs::copy(&file, &copy).expect("the file is copied");
        let left = Store::open_file(&copy).expect("the store opens");
        assert_eq!(left.note(), Some(vec![number]));
        assert_eq!(left.revision(), store.revision() - 1);
    }
}

#[test]
fn a_store_whose_creation_was_interrupted_can_be_created_again() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let part = directory.path().join("store.unfinished");
    fs::write(&part, [0; 5000]).expect("the file is written");
    let mut store = Store::open(directory.path()).expect("the store opens");
    put(&mut store, "a", "1");
    store.save(b"").expect("the store saves");
    assert!(!part.exists());
}
