//! Opens stores.

use std::io;
use std::path::Path;
use std::sync::{Arc, RwLock};

use redb::backends::InMemoryBackend;
use redb::{Builder, Database, ReadableDatabase, ReadableTable};

use crate::api::LeaseId;
use crate::file::{
    ATTACHED, CHANGES, EXTRAS, FORMAT, File, LEASES, META, Saved, create_tables, failed, number,
};
use crate::keeper::Keeper;
use crate::layer::{Place, Previous};
use crate::lease::Leases;
use crate::reader::{Shared, View};
use crate::record;
use crate::state::{State, read};
use crate::store::Store;

/// The default number of revisions in a layer.
const LAYER_SIZE: usize = 100_000;

/// The size of the cache for the file, in bytes.
const CACHE: usize = 512 << 20;

/// Creates an empty database. After a crash, the file is either complete or does not exist.
fn create_file(path: &Path) -> io::Result<()> {
    let unfinished = path.with_extension("unfinished");
    // An earlier attempt may have left an incomplete file.
    std::fs::write(&unfinished, b"")?;
    drop(Database::create(&unfinished).map_err(failed)?);
    std::fs::rename(&unfinished, path)?;
    // Windows cannot open a directory like a file, so the sync is skipped there. A crash may then
    // undo the rename.
    #[cfg(unix)]
    if let Some(directory) = path.parent() {
        let is_here = directory.as_os_str().is_empty();
        std::fs::File::open(if is_here { Path::new(".") } else { directory })?.sync_all()?;
    }
    Ok(())
}

impl Store {
    /// Opens or creates the store in the file `store.redb` of a directory.
    pub fn open(directory: &Path) -> io::Result<Store> {
        std::fs::create_dir_all(directory)?;
        Store::open_file(&directory.join("store.redb"))
    }

    /// Opens or creates a store in a file.
    ///
    /// The file stays locked until this store and all its [`View`]s are dropped.
    pub fn open_file(path: &Path) -> io::Result<Store> {
        Store::open_with(path, LAYER_SIZE)
    }

    /// Opens or creates a store in a file, like [`open_file`](Store::open_file). The store has an
    /// index for finding changes by key. It updates this index in the background after every
    /// `layer_size` revisions, or earlier if the values are large. A larger `layer_size` makes the
    /// index cheaper to write, but the store then needs more memory and takes longer to open.
    pub fn open_with(path: &Path, layer_size: usize) -> io::Result<Store> {
        let named = |error| io::Error::other(format!("{}: {error}", path.display()));
        if !path.exists() {
            create_file(path).map_err(named)?;
        }
        // Verify all checksums now: the database may panic later if the file is damaged.
        let database = Builder::new()
            .set_check_integrity_on_open(true)
            .set_cache_size(CACHE)
            .open(path);
        let database = database.map_err(|error| named(failed(error)))?;
        let file = Arc::new(File::new(database, Some(path.to_owned())));
        Store::from_file(&file, layer_size).map_err(|error| file.name(&error))
    }

    /// Creates a store that is only in memory.
    ///
    /// # Panics
    ///
    /// If there is not enough memory, or if a thread cannot be started.
    pub fn in_memory() -> Store {
        let open = || {
            let backend = InMemoryBackend::new();
            let database = Database::builder().create_with_backend(backend);
            let database = database.map_err(failed)?;
            Store::from_file(&Arc::new(File::new(database, None)), LAYER_SIZE)
        };
        open().expect("there is memory for an empty store")
    }

    fn from_file(file: &Arc<File>, layer_size: usize) -> io::Result<Store> {
        let txn = file.database.begin_read().map_err(failed)?;
        let is_new = txn.list_tables().map_err(failed)?.next().is_none();
        if is_new {
            create(file)?;
        }
        let txn = file.database.begin_read().map_err(failed)?;
        let foreign = || {
            let message = "this is the database of another program";
            io::Error::new(io::ErrorKind::InvalidData, message)
        };
        let meta = txn.open_table(META).map_err(|_| foreign())?;
        let format = meta.get("format").map_err(failed)?;
        if format.is_none_or(|format| format.value() != FORMAT) {
            return Err(foreign());
        }
        if meta.get("restored").map_err(failed)?.is_some() {
            // The file contains a restored snapshot that was never saved. Nobody relies on this
            // state, so start again with an empty store.
            create(file)?;
        }
        forget_unsaved(file)?;
        let txn = file.database.begin_read().map_err(failed)?;
        let meta = txn.open_table(META).map_err(failed)?;
        let note = meta.get("note").map_err(failed)?;
        let note = note.map(|note| note.value().to_vec());
        let view = view(file, layer_size)?;
        let shared = Arc::new(Shared::new(view.clone()));
        let keeper = Keeper::start(&shared)?;
        Ok(Store::new(shared, keeper, view, note))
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
    drop(changes);
    txn.commit().map_err(failed)
}

/// Reads the state in a file.
pub(crate) fn view(file: &Arc<File>, layer_size: usize) -> io::Result<View> {
    let txn = file.database.begin_read().map_err(failed)?;
    let meta = txn.open_table(META).map_err(failed)?;
    let extras = txn.open_table(EXTRAS).map_err(failed)?;
    let extras = extras.iter().map_err(failed)?.map(|entry| {
        let (name, bytes) = entry.map_err(failed)?;
        Ok((name.value().to_owned(), bytes.value().to_vec().into()))
    });
    let mut state = State::new(Saved::read(file)?, layer_size);
    replay(&mut state)?;
    Ok(View {
        revision: number(&meta, "revision")?.unwrap_or(1),
        compacted: number(&meta, "compacted")?,
        extras: Arc::new(extras.collect::<io::Result<_>>()?),
        leases: Arc::new(RwLock::new(leases(&state)?)),
        state,
    })
}

/// Reads into memory the changes that are not in the index yet.
fn replay(state: &mut State) -> io::Result<()> {
    let saved = state.saved.clone();
    let first: Place = (saved.indexed + 1, 0);
    let (mut revision, mut events) = (first.0, Vec::new());
    let mut kept = Previous::default();
    for change in saved.changes.range(first..).map_err(failed)? {
        let (place, record) = change.map_err(failed)?;
        let place = place.value();
        if place.0 != revision {
            state.end_revision(revision, std::mem::take(&mut events));
            state.begin_layer_if_due();
            revision = place.0;
            kept = Previous::default();
        }
        let (key, kv) = record::decode(record.value(), revision)?;
        // After a crash, a partly written index may already contain this change, so the key's
        // newest state may not be the state before the change. Read the key at the previous
        // revision instead.
        let (previous, has_value) = state.get_or_summary(&key, revision - 1)?;
        let old_lease = previous.as_ref().map_or(0, |kv| kv.lease);
        let previous = previous.filter(|_| has_value);
        let previous = previous.and_then(|kv| kept.keep(kv));
        events.push(state.write(place, key, kv, old_lease, previous));
    }
    state.end_revision(revision, events);
    Ok(())
}

/// Deletes outdated attachments of keys to leases. Such attachments remain after a snapshot is
/// restored, and in files written by earlier versions of this program.
fn forget_detached(file: &File, detached: &[(LeaseId, Vec<u8>)]) -> io::Result<()> {
    if detached.is_empty() {
        return Ok(());
    }
    let mut txn = file.begin_write()?;
    // A durable commit here would also make a newly restored snapshot durable. That must wait for
    // the next save, which writes the matching note.
    let durability = txn.set_durability(redb::Durability::None);
    durability.map_err(|error| io::Error::other(error.to_string()))?;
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
    let txn = state.saved.file.database.begin_read().map_err(failed)?;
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
        match state.get(key, i64::MAX)?.filter(|kv| kv.lease == id) {
            Some(kv) => leases.attach(id, &kv.key),
            None => detached.push((id, key.to_vec())),
        }
    }
    forget_detached(&state.saved.file, &detached)?;
    for layer in &state.layers {
        for (key, versions) in &read(layer).keys {
            let last = versions.last().and_then(|last| last.kv.as_ref());
            let has_lease = last.is_some_and(|kv| kv.lease != 0);
            // A later layer may have changed the key's lease.
            if has_lease && let Some(kv) = state.get(key, i64::MAX)? {
                leases.attach(kv.lease, key);
            }
        }
    }
    Ok(leases)
}
