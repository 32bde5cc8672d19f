//! Snapshots: the whole store as a stream of bytes.
//!
//! The format: the magic bytes, the revision, the compacted revision or -1, the leases, the
//! application-defined records, and all changes in the order of revisions. Numbers are in
//! little-endian order.

use std::collections::BTreeMap;
use std::io::{self, BufReader, BufWriter, Read, Write};
use std::sync::Arc;

use bytes::Bytes;
use redb::ReadableTable;

use crate::api::{KeyValue, LeaseId, Revision};
use crate::file::{CHANGES, File, META, create_tables, failed, number, put_number};
use crate::index::{write_attached, write_index};
use crate::keeper::Keeper;
use crate::layer::{LeaseChange, Place, Version};
use crate::open::view;
use crate::reader::View;
use crate::record::{self, damaged};
use crate::save::{write_extras, write_leases, write_meta};
use crate::state::read;
use crate::store::Store;
use crate::summary;

const MAGIC: &[u8; 16] = b"key-value store\x01";

/// The maximum size of one record, in bytes. Commands are smaller.
const MAX_RECORD: u64 = 1 << 30;

/// The maximum number of changes in memory while a snapshot is read. Unit tests use a smaller
/// number, so that they can fill a chunk quickly.
pub(crate) const CHUNK: usize = if cfg!(test) { 1000 } else { 100_000 };

/// A store at one revision, ready to be written.
pub(crate) struct Image {
    view: View,
    leases: Vec<(LeaseId, i64)>,
}

impl Image {
    // ANCHOR: image
    pub(crate) fn new(store: &Store) -> Self {
        Image {
            view: store.next.clone(),
            leases: read(store.leases()).times(),
        }
    }
    // ANCHOR_END: image

    pub(crate) fn write(&self, to: &mut dyn Write) -> io::Result<()> {
        let mut to = BufWriter::with_capacity(1 << 16, to);
        to.write_all(MAGIC)?;
        to.write_all(&self.view.revision.to_le_bytes())?;
        to.write_all(&self.view.compacted.unwrap_or(-1).to_le_bytes())?;
        write_length(&mut to, self.leases.len())?;
        for (id, ttl) in &self.leases {
            to.write_all(&id.to_le_bytes())?;
            to.write_all(&ttl.to_le_bytes())?;
        }
        write_length(&mut to, self.view.extras.len())?;
        for (name, value) in &*self.view.extras {
            write_bytes(&mut to, name.as_bytes())?;
            write_bytes(&mut to, value)?;
        }
        let mut change = |(revision, position): Place, record: &[u8]| {
            to.write_all(&revision.to_le_bytes())?;
            to.write_all(&position.to_le_bytes())?;
            write_bytes(&mut to, record)
        };
        let saved = &self.view.state.saved;
        let indexed = ..=(saved.indexed, u32::MAX);
        for entry in saved.changes.range(indexed).map_err(failed)? {
            let (place, record) = entry.map_err(failed)?;
            change(place.value(), record.value())?;
        }
        let mut record = Vec::new();
        for layer in &self.view.state.layers {
            let mut next = 0;
            // Lock the layer for one revision at a time, because commands may still be adding
            // changes to the layer.
            while let Some(changes) = read(layer).changes.get(next).cloned() {
                next += 1;
                if changes.revision > self.view.revision {
                    break;
                }
                for (position, event) in (0..).zip(&changes.events) {
                    let kv = Some(&event.kv).filter(|_| !event.is_delete);
                    record::encode(&event.kv.key, kv, &mut record);
                    change((changes.revision, position), &record)?;
                }
            }
        }
        // This marks the end: no change has revision 0.
        change((0, 0), &[])?;
        to.flush()
    }
}

fn write_length(to: &mut impl Write, length: usize) -> io::Result<()> {
    to.write_all(&(length as u64).to_le_bytes())
}

fn write_bytes(to: &mut impl Write, bytes: &[u8]) -> io::Result<()> {
    write_length(to, bytes.len())?;
    to.write_all(bytes)
}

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
    let mut bytes = Vec::new();
    // Do not allocate `length` bytes in advance: the number may be wrong.
    if from.by_ref().take(length).read_to_end(&mut bytes)? as u64 != length {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Ok(bytes)
}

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
    if revision > 1 << 62 {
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

impl Store {
    /// Replaces the contents of the store with those of a snapshot. From then on,
    /// [`Reader`](crate::Reader)s see the new contents. The next [`save`](Store::save) makes these
    /// contents durable. If the store is closed before then, it reopens either empty or with the
    /// contents and the note of the previous save.
    pub fn restore_over(self, from: &mut dyn Read) -> io::Result<Store> {
        let shared = self.shared;
        // End the background work on the old state. The new store starts its own.
        drop(self.keeper);
        let mut written = shared.written();
        let state = shared.view().state;
        let file = &state.saved.file;
        let view = restore(file, state.layer_size, from)?;
        shared.replace(view.clone());
        *written = view.revision;
        drop(written);
        let keeper = Keeper::start(&shared)?;
        Ok(Store::new(shared, keeper, view, None))
    }
}

/// Replaces the contents of a file with those of a snapshot, in one transaction.
pub(crate) fn restore(
    file: &Arc<File>,
    layer_size: usize,
    from: &mut dyn Read,
) -> io::Result<View> {
    let from = &mut BufReader::with_capacity(1 << 16, from);
    let (revision, compacted) = read_header(from)?;
    let mut txn = file.begin_write()?;
    // Do not make this transaction durable. The restored state must become durable only with the
    // next save, which writes the matching note.
    let durability = txn.set_durability(redb::Durability::None);
    durability.map_err(|error| io::Error::other(error.to_string()))?;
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
    while restore_changes(&txn, from)? {}
    write_meta(&txn, revision, Some(compacted).filter(|it| *it >= 0), None)?;
    let mut meta = txn.open_table(META).map_err(failed)?;
    put_number(&mut meta, "indexed", revision)?;
    put_number(&mut meta, "reached", revision)?;
    drop(meta);
    txn.commit().map_err(failed)?;
    view(file, layer_size)
}

/// Restores the next changes. Returns whether there may be more.
fn restore_changes(txn: &redb::WriteTransaction, from: &mut impl Read) -> io::Result<bool> {
    let mut keys: BTreeMap<Bytes, Vec<Version>> = BTreeMap::new();
    let mut changes = txn.open_table(CHANGES).map_err(failed)?;
    let (mut bytes, mut more) = (0, true);
    for _ in 0..CHUNK {
        let place = (read_number(from)?, u32::from_le_bytes(read_array(from)?));
        let record = read_bytes(from)?;
        if place.0 == 0 {
            more = false;
            break;
        }
        changes.insert(place, &record[..]).map_err(failed)?;
        bytes += record::size(&record);
        let (key, kv) = record::decode(&record, place.0)?;
        // The index does not need the value.
        let kv = kv.map(|kv| KeyValue {
            value: Bytes::new(),
            ..kv
        });
        let version = Version {
            place,
            kv,
            // `forget_detached` removes the attachments that are out of date.
            old_lease: 0,
        };
        keys.entry(key).or_default().push(version);
    }
    drop(changes);
    write_index(txn, keys.iter())?;
    write_attached(txn, keys.iter())?;
    summary::write(txn, keys.values())?;
    let mut meta = txn.open_table(META).map_err(failed)?;
    let before = number(&meta, "bytes")?.unwrap_or(0);
    let bytes = i64::try_from(bytes).unwrap_or(i64::MAX);
    put_number(&mut meta, "bytes", before.saturating_add(bytes))?;
    Ok(more)
}
