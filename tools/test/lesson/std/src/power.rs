//! What a power failure would leave of the files that this thread has written.
//!
//! A file keeps the bytes of its last sync, and a directory the names of its last sync.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, HashMap};
use std::fs;
use std::io::{Error, Result};
use std::path::{Path, PathBuf};

use lesson::{violation, watch};

/// Identifies a file across renames.
pub(crate) type FileId = usize;

#[derive(Default)]
struct Disk {
    names: HashMap<PathBuf, FileId>,
    durable_names: HashMap<PathBuf, FileId>,
    durable_bytes: Vec<Vec<u8>>,
}

thread_local! {
    static DISK: RefCell<Disk> = RefCell::default();
    static CALLS_UNTIL_FAILURE: Cell<Option<usize>> = Cell::default();
    static FAILED_CALL: Cell<Option<&'static str>> = Cell::default();
}

/// The contents of a directory's files, by their names.
pub type Files = BTreeMap<PathBuf, Vec<u8>>;

/// Returns what a power failure would leave of a directory.
pub fn durable(directory: &Path) -> Result<Files> {
    let directory = directory.canonicalize()?;
    DISK.with_borrow(|disk| {
        // Windows cannot sync a directory.
        let names = if cfg!(unix) {
            &disk.durable_names
        } else {
            &disk.names
        };
        if cfg!(unix) && !names.contains_key(&directory) {
            let why = "A power failure can lose the node's new directory. Sync its parent.";
            violation("11a A file that is replaced", why);
        }
        let inside = names
            .iter()
            .filter(|(path, _)| path.parent() == Some(&directory));
        Ok(inside
            .filter_map(|(path, id)| {
                Some((path.file_name()?.into(), disk.durable_bytes[*id].clone()))
            })
            .collect())
    })
}

/// Runs `action` without recording anything. It must use only files of its own.
pub fn unrecorded<T>(action: impl FnOnce() -> T) -> T {
    let disk = DISK.take();
    let result = action();
    DISK.set(disk);
    result
}

/// Runs `action`, and fails one write, sync or rename after `calls` successful ones. Also returns
/// the name of the failed call, if there were that many.
pub fn with_failure<T>(calls: usize, action: impl FnOnce() -> T) -> (T, Option<&'static str>) {
    CALLS_UNTIL_FAILURE.set(Some(calls));
    let result = action();
    CALLS_UNTIL_FAILURE.take();
    (result, FAILED_CALL.take())
}

pub(crate) fn may_fail(call: &'static str) -> Result<()> {
    let calls = CALLS_UNTIL_FAILURE.get();
    CALLS_UNTIL_FAILURE.set(calls.and_then(|it| it.checked_sub(1)));
    if calls == Some(0) {
        FAILED_CALL.set(Some(call));
        return Err(Error::other("the disk has failed"));
    }
    Ok(())
}

impl Disk {
    fn identify(&mut self, path: PathBuf) -> FileId {
        *self.names.entry(path).or_insert_with(|| {
            self.durable_bytes.push(Vec::new());
            self.durable_bytes.len() - 1
        })
    }
}

pub(crate) fn identify(path: &Path) -> Result<FileId> {
    let path = path.canonicalize()?;
    Ok(DISK.with_borrow_mut(|disk| disk.identify(path)))
}

pub(crate) fn sync(id: FileId) -> Result<()> {
    watch::before_write();
    may_fail("sync")?;
    DISK.with_borrow_mut(|disk| {
        // No restart will read a file that has lost its name.
        let Some((path, _)) = disk.names.iter().find(|(_, it)| **it == id) else {
            return Ok(());
        };
        if path.is_dir() {
            disk.durable_names
                .retain(|name, _| name.parent() != Some(path));
            for entry in fs::read_dir(path)? {
                let name = entry?.path();
                let id = disk.identify(name.clone());
                disk.durable_names.insert(name, id);
            }
        } else {
            let bytes = fs::read(path)?;
            if !bytes.starts_with(&disk.durable_bytes[id]) {
                not_atomic("overwrites its file in place");
            }
            disk.durable_bytes[id] = bytes;
        }
        Ok(())
    })
}

pub(crate) fn rename(from: &Path, to: &Path) -> Result<()> {
    may_fail("rename")?;
    let (id, from) = (identify(from)?, from.canonicalize()?);
    DISK.with_borrow_mut(|disk| {
        if fs::read(&from)? != disk.durable_bytes[id] || disk.durable_bytes[id].is_empty() {
            not_atomic("renames a file before it has written and synced it");
        }
        fs::rename(&from, to)?;
        disk.names.remove(&from);
        disk.names.insert(to.canonicalize()?, id);
        Ok(())
    })
}

pub(crate) fn remove(path: &Path) -> Result<()> {
    let path = path.canonicalize()?;
    DISK.with_borrow_mut(|disk| {
        if disk
            .durable_names
            .get(&path)
            .is_some_and(|id| !disk.durable_bytes[*id].is_empty())
        {
            not_atomic("deletes its file");
        }
        disk.names.remove(&path);
    });
    fs::remove_file(path)
}

fn not_atomic(action: &str) -> ! {
    let why = format!(
        "The node {action}. A power failure can then leave neither the old contents nor the new."
    );
    violation("11a A file that is replaced", why)
}
