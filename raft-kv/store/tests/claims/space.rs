//! How much disk space the store's file takes.

use std::io::{self, Write};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use raft_kv_store::Store;
use raft_kv_store::api::{Command, Delete, Keys, Put};
use raft_node::Machine;

/// The space that the file occupies, according to the file system.
pub(crate) fn size(directory: &Path) -> u64 {
    let file = std::fs::File::open(directory.join("store.redb")).expect("the file exists");
    fs4::FileExt::allocated_size(&file).expect("the file has a size")
}

/// Writes `count` values of `length` bytes to `keys` keys, in a scattered order.
pub(crate) fn put(store: &mut Store, count: usize, keys: usize, length: usize) {
    for number in 0..count {
        let key = (number.wrapping_mul(2_654_435_761) >> 7) % keys;
        store.apply(Command::Put(Put {
            key: format!("/registry/pods/default/pod-{key:08}").into(),
            value: vec![b'v'; length].into(),
            ..Put::default()
        }));
    }
    store.commit().expect("the store commits");
}

pub(crate) fn delete_all(store: &mut Store) {
    store.apply(Command::Delete(Delete {
        keys: Keys::all(),
        prev_kv: false,
    }));
}

pub(crate) fn compact(store: &mut Store) {
    store.apply(Command::Compact(store.revision()));
    store.save(b"").expect("the store saves");
}

pub(crate) fn wait_until_freed(store: &Store) {
    let deadline = Instant::now() + Duration::from_secs(120);
    while *store.reader().freed().borrow() < store.revision() {
        assert!(Instant::now() < deadline, "the space was not freed");
        std::thread::sleep(Duration::from_millis(5));
    }
}

pub(crate) fn hash(store: &Store) -> u32 {
    let hash = store.reader().view().and_then(|view| view.hash(0));
    let hash = hash.expect("the read succeeds");
    hash.expect("the revision exists")
}

pub(crate) fn image(store: &Store) -> Vec<u8> {
    let mut bytes = Vec::new();
    store.image().expect("there is an image")(&mut bytes).expect("the image is written");
    bytes
}

/// A store with a long history, most of which is indexed.
fn with_history(directory: &Path) -> Store {
    let mut store = Store::open_with(&directory.join("store.redb"), 2000).expect("it opens");
    put(&mut store, 20_000, 5000, 200);
    store.apply(Command::Compact(1));
    store.save(b"").expect("the store saves");
    put(&mut store, 1, 1, 1);
    store.reader().defragment().expect("the file shrinks");
    store
}

#[test]
fn a_restored_store_fits_into_the_space_that_was_announced() -> io::Result<()> {
    // The number and the length of the keys, the lengths of their values in turn, and their lease.
    for (count, length, values, lease) in [
        (20_000, 110, [2, 2], 0),
        (4000, 700, [0, 0], 1),
        (1500, 1400, [0, 0], 1),
        (1000, 2100, [0, 0], 1),
        (500, 4200, [0, 0], 0),
        (6000, 10, [1400, 1400], 0),
        (2000, 10, [4100, 1], 0),
        (1000, 10, [4100, 2100], 0),
        (100, 9000, [3000, 3000], 0),
        (300, 10, [17_000, 17_000], 0),
    ] {
        let mut store = Store::in_memory();
        store.apply(Command::Grant(1, 60));
        for number in 0..count {
            store.apply(Command::Put(Put {
                key: format!("{:0length$}", number * 7919 % count).into(),
                value: vec![b'v'; values[number % 2]].into(),
                lease,
                ..Put::default()
            }));
        }
        store.commit()?;
        let announced = Store::space_to_restore(store.image()?)?.unwrap_or(0);
        let (mut snapshot, directory) = (Vec::new(), tempfile::tempdir()?);
        store.image()?(&mut snapshot)?;
        let mut restored = Store::open(directory.path())?.restore_over(&mut &snapshot[..])?;
        restored.save(b"")?;
        let taken = size(directory.path());
        assert!(
            (taken..5 * taken).contains(&announced),
            "keys of {length} bytes with values of {values:?} take {taken} bytes, not {announced}"
        );
    }
    Ok(())
}

#[test]
fn compacting_an_idle_store_does_not_grow_the_file() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let mut store = Store::open(directory.path()).expect("the store opens");
    put(&mut store, 20_000, 5000, 200);
    store.save(b"").expect("the store saves");
    let saved = size(directory.path());
    compact(&mut store);
    wait_until_freed(&store);
    // The index is written only now.
    let after = size(directory.path());
    assert!(after < saved * 3 / 2, "from {saved} to {after} bytes");
}

#[test]
fn compacting_small_values_does_not_first_index_their_history() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let mut store = Store::open(directory.path()).expect("the store opens");
    put(&mut store, 30_000, 1000, 20);
    store.save(b"").expect("the store saves");
    let before = size(directory.path());
    compact(&mut store);
    wait_until_freed(&store);
    let after = size(directory.path());
    assert!(after < before * 5 / 4, "from {before} to {after} bytes");
    store.reader().defragment().expect("the file shrinks");
    assert!(size(directory.path()) < before / 5);
}

#[test]
fn compaction_waits_for_a_long_read_instead_of_growing_the_file() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let mut store = with_history(directory.path());
    let before = size(directory.path());
    let view = store.reader().view().expect("the read succeeds");
    compact(&mut store);
    // Give the cleanup the chance to do harm.
    let start = Instant::now();
    while *store.reader().freed().borrow() < store.revision() && start.elapsed().as_secs() < 2 {
        std::thread::sleep(Duration::from_millis(5));
    }
    drop(view);
    wait_until_freed(&store);
    let after = size(directory.path());
    assert!(after < before * 3 / 2, "from {before} to {after} bytes");
}

/// The size of a file with `count` values at cluster versions 3 and 4, in percent of the values.
fn percentages(count: usize, length: usize) -> [u64; 2] {
    [3, 4].map(|version| {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let mut store = Store::open(directory.path()).expect("the store opens");
        store.set_cluster_version(version);
        put(&mut store, count, count, length);
        let expected = image(&store);
        store.save(b"").expect("the store saves");
        drop(store);
        let store = Store::open(directory.path()).expect("the store opens");
        assert!(image(&store) == expected);
        size(directory.path()) * 100 / (count * length) as u64
    })
}

#[test]
fn large_values_fill_their_pages_from_cluster_version_4_on() {
    for length in [4050, 4200, 9000, 17_000, 70_000, 1_100_000] {
        let [before, after] = percentages(4_500_000 / length, length);
        assert!(
            before > 175 && after < 115,
            "{length} bytes: {before}% and {after}%"
        );
    }
}

#[test]
fn small_values_have_short_rows_from_cluster_version_4_on() {
    let [before, after] = percentages(20_000, 100);
    assert!(after + 15 < before, "{before}% and {after}%");
}

/// A receiver that does something else before it takes the first bytes.
struct Slow<F>(Option<F>, Vec<u8>);

impl<F: FnOnce()> Write for Slow<F> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if let Some(meanwhile) = self.0.take() {
            meanwhile();
        }
        self.1.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[test]
fn a_slow_image_neither_grows_the_file_nor_misses_a_change() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let mut store = with_history(directory.path());
    let (before, expected) = (size(directory.path()), image(&store));
    let write = store.image().expect("there is an image");
    let meanwhile = || {
        for _ in 0..100 {
            put(&mut store, 10, 5000, 1);
            compact(&mut store);
        }
        wait_until_freed(&store);
    };
    let mut receiver = Slow(Some(meanwhile), Vec::new());
    write(&mut receiver).expect("the image is written");
    assert!(receiver.1 == expected, "the image has changed");
    let after = size(directory.path());
    assert!(after < before * 3 / 2, "from {before} to {after} bytes");
    store.reader().defragment().expect("the file shrinks");
    assert!(size(directory.path()) < before / 2);
}

#[test]
fn a_slow_image_does_not_hold_up_commands() {
    let mut store = Store::in_memory();
    put(&mut store, 10, 10, 100_000);
    let write = store.image().expect("there is an image");
    let mut receiver = Slow(Some(|| put(&mut store, 1, 1, 1)), Vec::new());
    write(&mut receiver).expect("the image is written");
}

#[test]
fn images_and_hashes_do_not_depend_on_the_progress_of_cleaning() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let mut store = with_history(directory.path());
    delete_all(&mut store);
    put(&mut store, 50, 20, 10);
    store.apply(Command::Compact(store.revision()));
    store.commit().expect("the store commits");
    let (before, expected) = (image(&store), hash(&store));
    assert!(before.len() < 5000, "{} bytes", before.len());
    store.save(b"").expect("the store saves");
    loop {
        let is_done = *store.reader().freed().borrow() >= store.revision();
        assert!(image(&store) == before);
        assert_eq!(hash(&store), expected);
        if is_done {
            break;
        }
    }
    let restored = Store::in_memory().restore_over(&mut &before[..]);
    assert_eq!(hash(&restored.expect("the image is restored")), expected);
}

#[test]
fn defragmenting_shrinks_the_file_while_readers_and_commands_go_on() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let mut store = Store::open(directory.path()).expect("the store opens");
    put(&mut store, 200, 10, 100_000);
    put(&mut store, 100, 10, 100);
    compact(&mut store);
    assert!(size(directory.path()) > 20_000_000);
    let (reader, revision, expected) = (store.reader(), store.revision(), hash(&store));
    let is_done = AtomicBool::new(false);
    let defragmented = std::thread::scope(|scope| {
        scope.spawn(|| {
            while !is_done.load(Ordering::Relaxed) {
                let hash = reader.view().and_then(|view| view.hash(revision));
                assert_eq!(hash.expect("the read succeeds"), Ok(expected));
            }
        });
        let defragment = scope.spawn(|| reader.defragment());
        while !defragment.is_finished() {
            put(&mut store, 1, 10, 1);
            std::thread::sleep(Duration::from_millis(20));
        }
        is_done.store(true, Ordering::Relaxed);
        defragment.join().expect("nothing panics")
    });
    defragmented.expect("the file shrinks");
    let files = std::fs::read_dir(directory.path()).expect("the directory exists");
    let lengths = files.map(|file| file.and_then(|file| file.metadata()).expect("a file").len());
    let total: u64 = lengths.sum();
    assert!(total < 500_000, "{total} bytes");
    store.save(b"").expect("the store saves");
    let expected = hash(&store);
    drop(store);
    let store = Store::open(directory.path()).expect("the store opens");
    assert_eq!(hash(&store), expected);
}

#[test]
fn an_interrupted_cleanup_resumes_after_a_restart() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let mut store = Store::open(directory.path()).expect("the store opens");
    put(&mut store, 20_000, 10_000, 10);
    compact(&mut store);
    drop(store);
    wait_until_freed(&Store::open(directory.path()).expect("the store opens"));
}
