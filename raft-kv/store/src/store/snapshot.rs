//! Snapshots: the whole store as a stream of bytes.
//!
//! The format: the magic bytes, the revision, the compacted revision or -1, the leases, the
//! application-defined records, and all changes in the order of revisions. Numbers are in
//! little-endian order.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, BufReader, BufWriter, Read, Write};
use std::sync::Arc;

use bytes::Bytes;
use raft_node::Image;

use crate::api::Revision;
use crate::background::flush::{write_extras, write_leases, write_meta};
use crate::background::index::{write_attached, write_index};
use crate::changes::layer::LeaseChange;
use crate::changes::record::{self, damaged};
use crate::changes::run::RunBuilder;
use crate::locks::read;
use crate::reader::View;
use crate::reader::history::History;
use crate::storage::disk::is_full;
use crate::storage::file::{File, create_private, failed, named, rename};
use crate::storage::summary;
use crate::storage::tables::{META, create_tables, number, pieces, put_number};
use crate::store::Store;
use crate::store::open::{RESTORING, view};
use crate::stream::{Head, MAGIC, write_end};

/// The maximum size of one record, in bytes. Commands are smaller.
const MAX_RECORD: u64 = 1 << 30;

/// The maximum number of changes in memory while a snapshot is read. Unit tests use a smaller
/// number, so that they can fill a chunk quickly.
pub(crate) const CHUNK: usize = if cfg!(test) { 1000 } else { 100_000 };

fn read_array<const N: usize>(from: &mut impl Read) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    from.read_exact(&mut bytes)?;
    Ok(bytes)
}

fn read_number(from: &mut impl Read) -> io::Result<i64> {
    Ok(i64::from_le_bytes(read_array(from)?))
}

fn read_bytes(from: &mut impl Read) -> io::Result<Vec<u8>> {
    let length = u64::from_le_bytes(read_array(from)?);
    if length > MAX_RECORD {
        return Err(damaged());
    }
    // Do not allocate much in advance: the number may be wrong.
    let mut bytes = Vec::with_capacity(u16::try_from(length).unwrap_or(u16::MAX).into());
    if from.by_ref().take(length).read_to_end(&mut bytes)? as u64 != length {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Ok(bytes)
}

/// The highest revision that leaves the store room to count on.
pub(super) const MAX_REVISION: Revision = 1 << 62;

/// Returns the revision of a snapshot, and its compacted revision or -1.
fn read_header(from: &mut impl Read) -> io::Result<(Revision, Revision)> {
    if read_array(from)? != *MAGIC {
        let message = "this is not a snapshot of a key-value store";
        return Err(io::Error::new(io::ErrorKind::InvalidData, message));
    }
    Ok((read_number(from)?, read_number(from)?))
}

/// Reads the revision of the store from the beginning of a snapshot.
pub fn snapshot_revision(mut snapshot: impl Read) -> io::Result<Revision> {
    Ok(read_header(&mut snapshot)?.0)
}

/// Returns a snapshot with the same keys as `snapshot`, but with `amount` added to the revision of
/// the store. Unless `amount` is 0, all earlier revisions count as compacted.
///
/// Use this to restore a backup when clients have already seen later revisions.
///
/// # Errors
/// Fails if this is not a snapshot, or if the new revision would exceed 2<sup>62</sup>.
pub fn bump_revision(mut snapshot: impl Read, amount: u64) -> io::Result<impl Read> {
    let (revision, compacted) = read_header(&mut snapshot)?;
    let revision = revision.saturating_add_unsigned(amount);
    if revision > MAX_REVISION {
        let message = "the new revision would be too large";
        return Err(io::Error::new(io::ErrorKind::InvalidInput, message));
    }
    let compacted = if amount == 0 { compacted } else { revision };
    let header = [
        &MAGIC[..],
        &revision.to_le_bytes(),
        &compacted.to_le_bytes(),
    ]
    .concat();
    Ok(io::Cursor::new(header).chain(snapshot))
}

/// Prepares a snapshot of the store's newest `view`, which can be written while commands go on.
pub(crate) fn image(view: &View) -> Image {
    let head = Head {
        revision: view.revision,
        compacted: view.compacted,
        leases: read(&view.leases).times(),
        extras: (*view.extras).clone(),
    };
    let history = History::new(view);
    Box::new(move |to| {
        history.file.check()?;
        let mut to = BufWriter::with_capacity(1 << 16, to);
        head.write(&mut to)?;
        history.write(&mut to)?;
        write_end(&mut to)?;
        to.flush()
    })
}

impl Store {
    /// Replaces the contents of the store with those of a snapshot. From then on,
    /// [`Reader`](crate::Reader)s see the new contents. The next [`save`](Store::save) makes these
    /// contents durable. If the store is closed before then, it reopens either empty or with the
    /// contents and the note of the previous save.
    ///
    /// The new contents are written to a second file, which then replaces the first. If that fails,
    /// the second file is deleted, and the store can be opened again as of its last save.
    pub fn restore_over(self, from: &mut dyn Read) -> io::Result<Store> {
        self.restore_over_with(from, |_| Ok(()))
    }

    /// Restores a snapshot like [`restore_over`](Store::restore_over), and calls `before_visible`
    /// with the new contents before any reader sees them. If that call fails, so does the restore.
    pub fn restore_over_with(
        self,
        from: &mut dyn Read,
        before_visible: impl FnOnce(&View) -> io::Result<()>,
    ) -> io::Result<Store> {
        // End the background work on the old state. The new store starts its own.
        drop(self.worker);
        let mut written = self.shared.written();
        let memory = self.file.memory;
        let fill = |file: File| {
            let file = Arc::new(file);
            file.disk.flush()?;
            let view = file.disk.without_backlog(|| {
                restore(&file, from, |extras| {
                    self.cluster_version >= pieces::SINCE_VERSION || (self.is_new_cluster)(extras)
                })?;
                view(&file)
            })?;
            before_visible(&view)?;
            Ok::<_, io::Error>(view)
        };
        let status = self.file.status.clone();
        let view = match self.file.path() {
            None => fill(File::in_memory(memory, status)?)?,
            Some(path) => {
                let new = || path.locate().map(|it| it.with_extension(RESTORING));
                let replace = || {
                    create_private(&new()?)?;
                    let view = fill(File::open(&new()?, path, memory, &status)?)?;
                    rename(&new()?, &path.locate()?)?;
                    view.state.saved.file.keep_checksums();
                    Ok(view)
                };
                replace().map_err(|error: io::Error| {
                    let _ = new().and_then(fs::remove_file);
                    // Other errors are those of the snapshot, not of the file.
                    if is_full(&error) {
                        named(&path.given.with_extension(RESTORING), &error)
                    } else {
                        error
                    }
                })?
            }
        };
        *written = view.revision;
        self.shared.replace(view);
        drop((written, self.file));
        let mut store = Store::start(self.shared, None)?;
        store.set_cluster_version(self.cluster_version);
        Ok(store)
    }
}

/// Writes the contents of a snapshot to a new file. They are marked as restored until the next
/// save, which writes the matching note.
fn restore(
    file: &File,
    from: &mut dyn Read,
    is_dense: impl Fn(&BTreeMap<String, Bytes>) -> bool,
) -> io::Result<()> {
    let from = &mut BufReader::with_capacity(1 << 16, from);
    let (revision, compacted) = read_header(from)?;
    let txn = file.begin_write()?;
    create_tables(&txn)?;
    for _ in 0..read_number(from)? {
        let grant = LeaseChange::Grant(read_number(from)?, read_number(from)?);
        write_leases(&txn, &[grant])?;
    }
    let mut extras = BTreeMap::new();
    for _ in 0..read_number(from)? {
        let name = String::from_utf8(read_bytes(from)?).map_err(|_| damaged())?;
        extras.insert(name, Bytes::from(read_bytes(from)?));
    }
    write_extras(&txn, &extras)?;
    while restore_changes(&txn, from, is_dense(&extras))? {}
    write_meta(&txn, revision, Some(compacted).filter(|it| *it >= 0), None)?;
    let mut meta = txn.open_table(META).map_err(failed)?;
    put_number(&mut meta, "indexed", revision)?;
    put_number(&mut meta, "reached", revision)?;
    drop(meta);
    txn.commit().map_err(failed)
}

/// Restores the next changes. Returns whether there may be more.
fn restore_changes(
    txn: &redb::WriteTransaction,
    from: &mut impl Read,
    is_dense: bool,
) -> io::Result<bool> {
    let mut run = RunBuilder::default();
    let more = pieces::append(txn, is_dense, |append| {
        for _ in 0..CHUNK {
            let place = (read_number(from)?, u32::from_le_bytes(read_array(from)?));
            let record = read_bytes(from)?;
            if place.0 == 0 {
                return Ok(false);
            }
            let change = record::decode(&record, place.0)?;
            append(place, &record)?;
            // `forget_detached` removes the attachments that are out of date.
            run.add(place, &change.kv.key, change.after(), 0);
        }
        Ok(true)
    })?;
    let run = run.finish();
    write_index(txn, run.versions(), 0)?;
    write_attached(txn, run.versions())?;
    summary::write(txn, &run)?;
    let mut meta = txn.open_table(META).map_err(failed)?;
    let before = number(&meta, "bytes")?.unwrap_or(0);
    let bytes = i64::try_from(run.bytes).unwrap_or(i64::MAX);
    put_number(&mut meta, "bytes", before.saturating_add(bytes))?;
    Ok(more)
}
