//! A write appends a record. A bad record is a torn write only if no good one follows it.
//! Watch one story with `cargo test -q --test story NAME -- --nocapture`.

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;

use std::fs;
use std::path::Path;

use program::log::{End, scan};
use program::protocol::{Member, Request};
use program::{Result, disk::Disk, node::Node};
use raft_kernel::Storage;
use tempfile::tempdir;
use tokio::sync::oneshot;

/// A new node adds 5 and 7, in entries 3 and 4, and stops. Returns its file after each of them.
fn add_5_and_7(directory: &Path) -> Result<[Vec<u8>; 2]> {
    let member = Member {
        id: 1,
        address: "127.0.0.1:0".parse()?,
        incarnation: 1,
    };
    let mut node = Node::new(Disk::create(directory, member)?)?;
    node.bootstrap()?;
    // Enough ticks for an election.
    for _ in 0..20 {
        node.settle()?;
        node.tick()?;
    }
    node.settle()?;
    let mut add = |number| -> Result<Vec<u8>> {
        node.handle(Request::Add(number), oneshot::channel().0)?;
        node.settle()?;
        let file = fs::read(directory.join("node"))?;
        let (records, bytes) = (scan(&file).0.len(), file.len());
        println!("With the {number}, the log has {records} records in {bytes} bytes.");
        Ok(file)
    };
    Ok([add(5)?, add(7)?])
}

#[test]
fn a_write_appends_one_record_and_changes_no_other() -> Result<()> {
    let data = tempdir()?;
    let [before, after] = add_5_and_7(&data.path().join("one"))?;
    assert!(after.starts_with(&before));
    assert_eq!((scan(&before).0.len(), scan(&after).0.len()), (5, 6));
    Ok(())
}

#[test]
fn a_torn_write_is_dropped() -> Result<()> {
    let data = tempdir()?;
    let directory = data.path().join("one");
    let [before, mut after] = add_5_and_7(&directory)?;

    println!("Suppose that the power failed before the last byte was written.");
    after.pop();
    fs::write(directory.join("node"), &after)?;
    assert_eq!(scan(&after).1, End::Torn(before.len()));

    let last = Disk::open(&directory)?.storage.last_index()?;
    println!("The node can start, with the entries up to {last}.");
    assert_eq!(last, 3);
    Ok(())
}

#[test]
fn a_bad_record_before_a_good_one_is_damage() -> Result<()> {
    let data = tempdir()?;
    let directory = data.path().join("one");
    let [before, mut after] = add_5_and_7(&directory)?;

    println!("A bit flips in the record of the 5.");
    after[before.len() - 1] ^= 1;
    fs::write(directory.join("node"), &after)?;

    let error = Disk::open(&directory).err().expect("a refusal");
    println!("The restart fails: {error}");
    assert!(error.to_string().ends_with("node is damaged at byte 329"));
    Ok(())
}
