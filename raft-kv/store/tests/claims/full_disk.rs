//! The store on a real file system that has no space left.

use std::io::ErrorKind;

use harness::SmallDisk;
use raft_kv_store::Store;

use crate::space::{compact, delete_all, hash, image, put, size};

#[test]
fn a_store_on_a_full_disk_can_be_opened_read_and_shrunk() {
    for (count, length) in [(20_000, 500), (100, 200_000)] {
        let sandbox = tempfile::tempdir().expect("a temporary directory");
        let directory = sandbox.path().join("disk");
        let Some(disk) = SmallDisk::new(&directory, 100) else {
            return;
        };
        let mut store = Store::open(&directory).expect("the store opens");
        put(&mut store, count, count / 4, length);
        store.save(b"").expect("the store saves");
        let (expected, before) = (hash(&store), size(&directory));
        drop(store);
        disk.leave_free(0);

        let mut store = Store::open(&directory).expect("the store opens");
        assert_eq!(hash(&store), expected);
        put(&mut store, 1, 1, 300_000);
        let full = store.save(b"").expect_err("the disk is full");
        assert_eq!(full.kind(), ErrorKind::StorageFull);
        assert!(full.to_string().contains("store.redb"), "{full}");
        delete_all(&mut store);
        put(&mut store, 1, 1, 1);
        compact(&mut store);
        store.reader().defragment().expect("the file shrinks");
        assert!(disk.free() > before * 9 / 10, "{} of {before}", disk.free());
        put(&mut store, 10, 10, 100_000);
        store.save(b"").expect("there is space again");
    }
}

#[test]
fn a_snapshot_that_does_not_fit_leaves_the_old_state_and_no_file() {
    let sandbox = tempfile::tempdir().expect("a temporary directory");
    let directory = sandbox.path().join("disk");
    let Some(disk) = SmallDisk::new(&directory, 4) else {
        return;
    };
    let mut large = Store::in_memory();
    put(&mut large, 60, 60, 100_000);
    let mut store = Store::open(&directory).expect("the store opens");
    put(&mut store, 10, 10, 10);
    store.save(b"old").expect("the store saves");
    let (expected, free) = (hash(&store), disk.free());
    let full = store.restore_over(&mut &image(&large)[..]);
    let full = full.expect_err("the snapshot is too large");
    assert_eq!(full.kind(), ErrorKind::StorageFull, "{full}");
    assert!(disk.free() + 100_000 > free);
    let store = Store::open(&directory).expect("the store opens");
    assert_eq!(store.note().as_deref(), Some(&b"old"[..]));
    assert_eq!(hash(&store), expected);
}
