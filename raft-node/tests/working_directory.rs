//! This test changes the working directory, so it needs a process of its own.
#![cfg(unix)]

use std::env::set_current_dir;
use std::os::unix::fs::symlink;
use std::{fs, io};

use raft_node::disk::{Directory, RealDirectory};

#[test]
fn a_directory_is_found_through_a_link_and_from_a_new_working_directory() -> io::Result<()> {
    let root = tempfile::tempdir()?;
    let at = |name| root.path().join(name);
    fs::create_dir_all(at("first/volume"))?;
    fs::create_dir_all(at("second/data"))?;
    set_current_dir(at("first"))?;
    symlink("volume", "data")?;
    let directory = RealDirectory::open("data".as_ref())?;

    fs::rename(at("first"), at("renamed"))?;
    directory.create("one", 0)?;
    fs::rename(at("renamed"), at("first"))?;
    set_current_dir(at("second"))?;
    directory.create("two", 0)?;
    assert_eq!(fs::read_dir(at("first/volume"))?.count(), 2);

    fs::remove_file(at("first/data"))?;
    assert!(directory.create("three", 0).is_err());
    Ok(())
}
