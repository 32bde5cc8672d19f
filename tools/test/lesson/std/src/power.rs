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
    static CAN_FAIL: Cell<bool> = const { Cell::new(true) };
}

/// The contents of a directory's files, by their names.
pub type Files = BTreeMap<PathBuf, Vec<u8>>;

/// Runs checks that are not about syncs. As after a kill, whatever was written counts as durable.
pub fn stays_on(checks: impl FnOnce()) {
    let outer = CAN_FAIL.replace(false);
    checks();
    CAN_FAIL.set(outer);
}

fn written(directory: &Path) -> Result<Files> {
    let mut files = Files::new();
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        // Windows does not let us read the lock file, which is empty.
        let has_bytes = fs::metadata(entry.path()).is_ok_and(|it| it.is_file() && it.len() > 0);
        let bytes = has_bytes.then(|| fs::read(entry.path())).transpose()?;
        files.insert(entry.file_name().into(), bytes.unwrap_or_default());
    }
    Ok(files)
}

/// Returns what a power failure would leave of a directory.
pub fn durable(directory: &Path) -> Result<Files> {
    if !CAN_FAIL.get() {
        return written(directory);
    }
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
            not_atomic("renames a file before it has written it and called `sync_all`");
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

fn not_atomic(action: &str) {
    if !CAN_FAIL.get() {
        return;
    }
    let why = format!(
        "The node {action}. A power failure can then leave neither the old contents nor the new."
    );
    violation("11a A file that is replaced", why);
}
