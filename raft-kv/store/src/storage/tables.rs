//! The tables in the file.
//!
//! Like etcd, the store writes every change once, in the order of revisions, so new values go to
//! the end of one B-tree. Two smaller B-trees index the changes by key: one holds the newest change
//! to each key, and the other holds the older changes. So reading the newest state costs the same
//! however long the history is.

pub(crate) mod pieces;
mod scan;

use std::io;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use redb::{
    Database, ReadOnlyTable, ReadTransaction, ReadableDatabase, ReadableTable,
    ReadableTableMetadata, Table, TableDefinition, TableError, WriteTransaction,
};

use crate::api::{Event, KeyValue, LeaseId, Revision};
use crate::changes::layer::Place;
use crate::changes::record;
use crate::storage::file::{File, failed};
use crate::storage::summary::{self, SUMMARIES};

/// Every change, in the order of revisions.
pub(crate) const CHANGES: TableDefinition<Place, &[u8]> = TableDefinition::new("changes");
/// The ends of large values: see [`pieces`].
pub(crate) const PIECES: TableDefinition<Piece, &[u8]> = TableDefinition::new("pieces");
/// The last change of each key that exists.
pub(crate) const CURRENT: TableDefinition<&[u8], Place> = TableDefinition::new("current");
/// All other changes: maps a key and a revision to the change's position within that revision.
/// A revision may change a key twice. Reads see only the later change, so that one wins.
pub(crate) const PAST: TableDefinition<(&[u8], Revision), u32> = TableDefinition::new("past");
/// The time to live of each lease.
pub(crate) const LEASES: TableDefinition<LeaseId, i64> = TableDefinition::new("leases");
/// The keys that are attached to each lease. An entry may be out of date: a change that is not in
/// the index yet may have detached the key from the lease.
pub(crate) const ATTACHED: TableDefinition<(LeaseId, &[u8]), ()> = TableDefinition::new("attached");
/// Single values, such as the note that the caller passed to the last `Store::save`, and the
/// store's revision at that time.
pub(crate) const META: TableDefinition<&str, &[u8]> = TableDefinition::new("meta");
/// Small application-defined records.
pub(crate) const EXTRAS: TableDefinition<&str, &[u8]> = TableDefinition::new("extras");

/// The place of a change, and the number of one of its pieces, counted from the end of the value.
pub(crate) type Piece = (Revision, u32, u8);

/// Identifies the format of the file.
pub(crate) const FORMAT: &[u8] = b"key-value store 1";
/// Replaces [`FORMAT`] with the first piece or short row, so that older programs refuse the file.
pub(crate) const DENSE_FORMAT: &[u8] = b"key-value store 2";

/// Deletes everything, and creates the tables of an empty store. Tables that this version of the
/// program does not know are deleted too, so that a later version never finds stale data in them.
pub(crate) fn create_tables(txn: &WriteTransaction) -> io::Result<()> {
    for table in txn.list_tables().map_err(failed)?.collect::<Vec<_>>() {
        txn.delete_table(table).map_err(failed)?;
    }
    txn.open_table(CHANGES).map_err(failed)?;
    txn.open_table(CURRENT).map_err(failed)?;
    txn.open_table(PAST).map_err(failed)?;
    txn.open_table(LEASES).map_err(failed)?;
    txn.open_table(ATTACHED).map_err(failed)?;
    let mut meta = txn.open_table(META).map_err(failed)?;
    meta.insert("format", FORMAT).map_err(failed)?;
    put_cleaned(&mut meta, 0)?;
    txn.open_table(EXTRAS).map_err(failed)?;
    Ok(())
}

/// A number from [`META`].
pub(crate) fn number(
    meta: &impl ReadableTable<&'static str, &'static [u8]>,
    name: &str,
) -> io::Result<Option<Revision>> {
    let Some(bytes) = meta.get(name).map_err(failed)? else {
        return Ok(None);
    };
    let bytes = bytes.value().try_into().map_err(|_| record::damaged())?;
    Ok(Some(Revision::from_le_bytes(bytes)))
}

impl File {
    /// Reads a number from [`META`].
    pub(crate) fn number(&self, name: &str) -> io::Result<Option<Revision>> {
        number(&self.begin_read()?.open_table(META).map_err(failed)?, name)
    }
}

/// Writes a number to [`META`].
pub(crate) fn put_number(
    meta: &mut Table<&'static str, &'static [u8]>,
    name: &str,
    number: Revision,
) -> io::Result<()> {
    let inserted = meta.insert(name, &number.to_le_bytes()[..]);
    inserted.map(|_| ()).map_err(failed)
}

/// Records that the garbage of a compaction at `revision` has been deleted.
pub(crate) fn put_cleaned(
    meta: &mut Table<&'static str, &'static [u8]>,
    revision: Revision,
) -> io::Result<()> {
    put_number(meta, "cleaned", revision)?;
    // Older programs do not write this copy, which tells `repair` where they have cleaned.
    put_number(meta, "verified", revision)
}

/// A read-only view of the file as of one transaction. Later transactions do not affect the view,
/// but the database cannot reuse the pages that they free. So nothing may keep a view for long.
pub(crate) struct Saved {
    /// Unset while the file is being defragmented, and `None` if that has left it unusable.
    tables: OnceLock<Option<Tables>>,
    pub(crate) file: Arc<File>,
    /// All changes up to this revision are in the index.
    pub(crate) indexed: Revision,
    /// The changes that a compaction at this revision discards have been deleted.
    pub(crate) cleaned: Revision,
    /// The total size of the keys and values that are still in the file, in bytes. Only changes up
    /// to the revision `indexed` count.
    pub(crate) bytes: u64,
    /// The number of changes in the file.
    pub(crate) rows: u64,
}

/// The tables of a read transaction.
pub(crate) struct Tables {
    /// No change after this revision is in the index. The changes between [`Saved::indexed`] and
    /// this revision may be only partly indexed, because the index is written in steps.
    reached: Revision,
    pub(crate) changes: ReadOnlyTable<Place, &'static [u8]>,
    current: ReadOnlyTable<&'static [u8], Place>,
    pub(crate) past: ReadOnlyTable<(&'static [u8], Revision), u32>,
    /// `None` until this program has written changes.
    pieces: Option<ReadOnlyTable<Piece, &'static [u8]>>,
    /// `None` until the first summaries are written.
    summaries: Option<ReadOnlyTable<Place, &'static [u8]>>,
    /// Dropped last, when the transaction has ended.
    _pin: Arc<u64>,
}

impl Saved {
    pub(crate) fn read(file: &Arc<File>) -> io::Result<Saved> {
        file.with_database(|database| {
            let txn = database.begin_read().map_err(failed)?;
            let meta = txn.open_table(META).map_err(failed)?;
            let tables = Tables::read(&txn, file)?;
            Ok(Saved {
                rows: tables.changes.len().map_err(failed)?,
                tables: Some(tables).into(),
                file: file.clone(),
                indexed: number(&meta, "indexed")?.unwrap_or(1),
                cleaned: number(&meta, "cleaned")?.unwrap_or(0),
                bytes: number(&meta, "bytes")?.unwrap_or(0).unsigned_abs(),
            })
        })
    }

    /// Returns a view of the same contents that has no transaction yet. Its reads wait until
    /// [`resume`](Saved::resume) is called.
    pub(crate) fn pending(&self) -> Saved {
        Saved {
            tables: OnceLock::new(),
            file: self.file.clone(),
            ..*self
        }
    }

    pub(crate) fn is_pending(&self) -> bool {
        self.tables.get().is_none()
    }

    pub(crate) fn resume(&self, database: Option<&Database>) {
        let txn = database.and_then(|database| database.begin_read().ok());
        let tables = txn.and_then(|txn| Tables::read(&txn, &self.file).ok());
        let _ = self.tables.set(tables);
    }

    pub(crate) fn tables(&self) -> io::Result<&Tables> {
        self.tables.wait().as_ref().ok_or_else(record::damaged)
    }
}

fn optional<T>(table: Result<T, TableError>) -> io::Result<Option<T>> {
    match table {
        Err(TableError::TableDoesNotExist(_)) => Ok(None),
        table => table.map(Some).map_err(failed),
    }
}

impl Tables {
    fn read(txn: &ReadTransaction, file: &File) -> io::Result<Tables> {
        let meta = txn.open_table(META).map_err(failed)?;
        Ok(Tables {
            reached: number(&meta, "reached")?.unwrap_or(1),
            changes: txn.open_table(CHANGES).map_err(failed)?,
            current: txn.open_table(CURRENT).map_err(failed)?,
            past: txn.open_table(PAST).map_err(failed)?,
            pieces: optional(txn.open_table(PIECES))?,
            summaries: optional(txn.open_table(SUMMARIES))?,
            _pin: file.readers.add(file.bytes_cleaned.load(Ordering::Relaxed)),
        })
    }

    /// Reads the state of a key after a change. Returns `None` after a deletion.
    pub(crate) fn load(&self, place: Place) -> io::Result<Option<KeyValue>> {
        let bytes = self.changes.get(place).map_err(failed)?;
        let bytes = bytes.ok_or_else(record::damaged)?;
        let change = self.decode(place, bytes.value())?;
        Ok((!change.is_delete).then_some(change.kv))
    }

    /// Decodes a `row` of [`CHANGES`].
    pub(crate) fn decode(&self, place: Place, row: &[u8]) -> io::Result<Event> {
        if record::pieces(row) == 0 {
            return record::decode_row(row, place.0);
        }
        record::decode(&self.join(place, row)?, place.0)
    }

    /// Reads the state of a key after a change, without its value. Returns `None` if the change has
    /// no [`summary`].
    pub(crate) fn summary(&self, key: &Bytes, place: Place) -> io::Result<Option<KeyValue>> {
        let table = self.summaries.as_ref();
        table.map_or(Ok(None), |table| summary::find(table, key, place))
    }

    /// Finds the last change to a key up to the revision `at`. That change may be a deletion.
    pub(crate) fn find(&self, key: &[u8], at: Revision) -> io::Result<Option<Place>> {
        if let Some(place) = self.current.get(key).map_err(failed)?
            && place.value().0 <= at
        {
            return Ok(Some(place.value()));
        }
        if at >= self.reached {
            return Ok(None);
        }
        self.find_in_past(key, at)
    }

    /// The first revision, from `from` on, in which the index has a change to `key`.
    pub(crate) fn first_revision_from(
        &self,
        key: &[u8],
        from: Revision,
    ) -> io::Result<Option<Revision>> {
        let later = self.past.range((key, from)..=(key, Revision::MAX));
        if let Some(entry) = later.map_err(failed)?.next() {
            return Ok(Some(entry.map_err(failed)?.0.value().1));
        }
        let newest = self.current.get(key).map_err(failed)?;
        Ok(newest.map(|it| it.value().0).filter(|it| *it >= from))
    }

    fn find_in_past(&self, key: &[u8], at: Revision) -> io::Result<Option<Place>> {
        let range = (key, Revision::MIN)..=(key, at);
        let mut range = self.past.range(range).map_err(failed)?;
        let Some(last) = range.next_back() else {
            return Ok(None);
        };
        let (key, position) = last.map_err(failed)?;
        Ok(Some((key.value().1, position.value())))
    }
}
