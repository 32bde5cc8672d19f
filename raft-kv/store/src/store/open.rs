//! Opens stores.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, RwLock};

use bytes::Bytes;
use redb::{Database, ReadableTable};

use crate::api::LeaseId;
use crate::changes::layer::Place;
use crate::changes::lease::Leases;
use crate::changes::run::{Run, RunBuilder};
use crate::memory::Memory;
use crate::reader::{Shared, View};
use crate::state::State;
use crate::storage::file::{File, Status, create_private, failed, named, rename};
use crate::storage::path::StorePath;
use crate::storage::repair::repair;
use crate::storage::tables::{
    ATTACHED, CHANGES, DENSE_FORMAT, EXTRAS, FORMAT, LEASES, META, PIECES, Saved, create_tables,
    number,
};
use crate::store::Store;

/// The extension of the file that a snapshot is restored to.
pub(crate) const RESTORING: &str = "restoring";

/// The store's file in a directory.
fn file_in(directory: &Path) -> PathBuf {
    let (own, snap) = (directory.join("store.redb"), directory.join("snap"));
    if snap.is_dir() && !own.exists() {
        return snap.join("db");
    }
    own
}

/// Creates an empty database. After a crash, the file is either complete or does not exist.
fn create_file(path: &Path) -> io::Result<()> {
    let unfinished = path.with_extension("unfinished");
    let create = || {
        // An earlier attempt may have left an incomplete file.
        create_private(&unfinished)?;
        let database = Database::create(&unfinished).map_err(failed)?;
        database.close().map_err(failed)?;
        rename(&unfinished, path)
    };
    create().inspect_err(|_| _ = fs::remove_file(&unfinished))
}

fn open_existing(path: &Path, memory: Memory) -> io::Result<File> {
    // The database would take an empty file for a new one.
    if fs::metadata(path)?.len() == 0 {
        let message = "the file is empty";
        return Err(io::Error::new(io::ErrorKind::InvalidData, message));
    }
    File::open(path, &StorePath::new(path), memory, &Status::default())
}

/// Whether a file is a new database, or that of a store.
fn is_ours(file: &File) -> io::Result<bool> {
    let txn = file.begin_read()?;
    if txn.list_tables().map_err(failed)?.next().is_none() {
        return Ok(true);
    }
    let Ok(meta) = txn.open_table(META) else {
        return file.check().map(|()| false);
    };
    let format = meta.get("format").map_err(failed)?;
    Ok(format.is_some_and(|format| [FORMAT, DENSE_FORMAT].contains(&format.value())))
}

impl Store {
    /// Opens or creates the store in the file `store.redb` of a directory. If the directory lacks
    /// that file and has a subdirectory `snap`, the file is `snap/db`, as in etcd.
    pub fn open(directory: &Path) -> io::Result<Store> {
        fs::create_dir_all(directory)?;
        Store::open_file(&file_in(directory))
    }

    /// Opens or creates a store like [`open`](Store::open), with about `cache_bytes` of memory for
    /// pages of the file and for recent changes. The default is
    /// [`DEFAULT_CACHE_BYTES`](crate::DEFAULT_CACHE_BYTES).
    ///
    /// Leases and answers take extra memory. So does a single large command until it is written
    /// to the file, and so do all changes while the disk is full.
    pub fn open_with_cache(directory: &Path, cache_bytes: usize) -> io::Result<Store> {
        fs::create_dir_all(directory)?;
        Store::open_within(&file_in(directory), Memory::new(cache_bytes))
    }

    /// Opens or creates a store in a file.
    ///
    /// The file stays locked until this store and all its [`View`]s are dropped. An existing file
    /// opens even if its disk is full or read-only.
    pub fn open_file(path: &Path) -> io::Result<Store> {
        Store::open_within(path, Memory::default())
    }

    /// Opens or creates a store in a file, like [`open_file`](Store::open_file). The store has an
    /// index for finding changes by key. It updates this index in the background after every
    /// `layer_size` revisions, or earlier if the changes are large. A larger `layer_size` makes the
    /// index cheaper to write, but the store then takes longer to open.
    pub fn open_with(path: &Path, layer_size: usize) -> io::Result<Store> {
        Store::open_within(path, Memory::default().with_run_revisions(layer_size))
    }

    fn open_within(path: &Path, memory: Memory) -> io::Result<Store> {
        if !path.exists() {
            create_file(path).map_err(|error| named(path, &error))?;
        }
        let file = Arc::new(open_existing(path, memory).map_err(|error| named(path, &error))?);
        if !is_ours(&file).map_err(|error| file.explain(&error))? {
            let path = path.display();
            let message =
                format!("{path}: this is the database of another program, or of a newer version");
            return Err(io::Error::new(io::ErrorKind::InvalidData, message));
        }
        // Earlier releases let everybody read the file. This fails on a read-only disk, or if the
        // file has another owner, and neither may keep the store from opening.
        #[cfg(unix)]
        let _ = fs::set_permissions(path, std::os::unix::fs::PermissionsExt::from_mode(0o600));
        // The store is locked now, so this can only be left over from a crash.
        let _ = fs::remove_file(path.with_extension(RESTORING));
        file.keep_checksums();
        Store::from_file(&file).map_err(|error| file.explain(&error))
    }

    /// Creates a store that is only in memory.
    ///
    /// # Panics
    ///
    /// If there is not enough memory, or if a thread cannot be started.
    pub fn in_memory() -> Store {
        let file = File::in_memory(Memory::default(), Status::default());
        let store = file.and_then(|file| Store::from_file(&Arc::new(file)));
        store.expect("there is memory for an empty store")
    }

    pub(crate) fn from_file(file: &Arc<File>) -> io::Result<Store> {
        let is_new = file
            .begin_read()?
            .list_tables()
            .map_err(failed)?
            .next()
            .is_none();
        if is_new {
            create(file)?;
        } else if file.number("restored")?.is_some() {
            // The file contains a restored snapshot that was never saved. Nobody relies on this
            // state, so start again with an empty store, and try to make room for the next attempt.
            create(file)?;
            file.disk.set_shrinking(true);
            if file.disk.flush().is_ok() {
                let _ = file.compact(&mut file.lock());
            }
        }
        forget_unsaved(file)?;
        repair(&Saved::read(file)?)?;
        if !file.has_opened_quickly {
            // Only a commit records the free pages, which the next start needs to be quick.
            file.begin_write()?.commit().map_err(failed)?;
        }
        let note = {
            let meta = file.begin_read()?.open_table(META).map_err(failed)?;
            let note = meta.get("note").map_err(failed)?;
            note.map(|note| note.value().to_vec())
        };
        Store::start(Arc::new(Shared::new(view(file)?)), note)
    }
}

/// Creates an empty store in a file.
fn create(file: &File) -> io::Result<()> {
    let txn = file.begin_write()?;
    create_tables(&txn)?;
    txn.commit().map_err(failed)
}

/// Deletes the changes that are newer than the last save. The file can contain such changes because
/// the background thread writes them ahead of the next save.
fn forget_unsaved(file: &File) -> io::Result<()> {
    let first: Place = (file.number("revision")?.unwrap_or(1) + 1, 0);
    let txn = file.begin_write()?;
    let mut changes = txn.open_table(CHANGES).map_err(failed)?;
    if changes.range(first..).map_err(failed)?.next().is_none() {
        return Ok(());
    }
    changes.retain_in(first.., |_, _| false).map_err(failed)?;
    let mut pieces = txn.open_table(PIECES).map_err(failed)?;
    let unsaved = (first.0, 0, 0)..;
    pieces.retain_in(unsaved, |_, _| false).map_err(failed)?;
    drop((changes, pieces));
    txn.commit().map_err(failed)
}

/// Reads the state in a file.
pub(crate) fn view(file: &Arc<File>) -> io::Result<View> {
    let txn = file.begin_read()?;
    let meta = txn.open_table(META).map_err(failed)?;
    let extras = txn.open_table(EXTRAS).map_err(failed)?;
    let extras = extras.iter().map_err(failed)?.map(|entry| {
        let (name, bytes) = entry.map_err(failed)?;
        Ok((name.value().to_owned(), bytes.value().to_vec().into()))
    });
    let saved = Saved::read(file)?;
    let run = not_indexed(&saved)?;
    let state = State::new(saved, run);
    Ok(View {
        revision: number(&meta, "revision")?.unwrap_or(1),
        compacted: number(&meta, "compacted")?,
        extras: Arc::new(extras.collect::<io::Result<_>>()?),
        leases: Arc::new(RwLock::new(leases(&state)?)),
        state,
    })
}

/// Reads the changes that are not in the index yet.
fn not_indexed(saved: &Saved) -> io::Result<Run> {
    let first: Place = (saved.indexed + 1, 0);
    let mut run = RunBuilder::default();
    for change in saved.tables()?.changes.range(first..).map_err(failed)? {
        let (place, record) = change.map_err(failed)?;
        let change = saved.tables()?.decode(place.value(), record.value())?;
        // The old lease is not needed, because `forget_detached` has removed the key from it by the
        // time that the run is indexed.
        run.add(place.value(), &change.kv.key, change.after(), 0);
    }
    Ok(run.finish())
}

/// Deletes outdated attachments of keys to leases. Such attachments remain after a snapshot is
/// restored, and until the change that has detached the key is indexed.
fn forget_detached(file: &File, detached: &[(LeaseId, Vec<u8>)]) -> io::Result<()> {
    if detached.is_empty() {
        return Ok(());
    }
    let txn = file.begin_write()?;
    let mut attached = txn.open_table(ATTACHED).map_err(failed)?;
    for (id, key) in detached {
        attached.remove((*id, &key[..])).map_err(failed)?;
    }
    drop(attached);
    txn.commit().map_err(failed)
}

/// Reads the leases, and finds their keys.
fn leases(state: &State) -> io::Result<Leases> {
    let mut leases = Leases::default();
    let txn = state.saved.file.begin_read()?;
    for entry in txn
        .open_table(LEASES)
        .map_err(failed)?
        .iter()
        .map_err(failed)?
    {
        let (id, ttl) = entry.map_err(failed)?;
        leases.grant(id.value(), ttl.value());
    }
    let attached = txn.open_table(ATTACHED).map_err(failed)?;
    let mut detached = Vec::new();
    for entry in attached.iter().map_err(failed)? {
        let (attached, _) = entry.map_err(failed)?;
        let (id, key) = attached.value();
        let (kv, _) = state.get_or_summary(&Bytes::copy_from_slice(key), i64::MAX)?;
        match kv.filter(|kv| kv.lease == id) {
            Some(kv) => leases.attach(id, &kv.key),
            None => detached.push((id, key.to_vec())),
        }
    }
    forget_detached(&state.saved.file, &detached)?;
    // A state that was just read has at most one run.
    for (key, versions) in state.runs.iter().flat_map(|run| run.versions()) {
        if let Some(last) = versions.last().filter(|last| last.lease != 0) {
            leases.attach(last.lease, &Bytes::copy_from_slice(key));
        }
    }
    Ok(leases)
}
