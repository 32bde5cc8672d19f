//! The keys that changed in a range of revisions, sorted for searching.

use std::io;
use std::ops::{Range, RangeInclusive};

use redb::ReadableTable;

use crate::api::{Keys, Revision};
use crate::changes::layer::Place;
use crate::changes::record;
use crate::storage::file::failed;
use crate::storage::tables::Tables;

/// The work of handling a change or a key, as the number of bytes that take about as long to read.
pub(super) const CHANGE_COST: usize = 128;

/// The keys and places of all changes from revision `first` to `last`.
pub(super) struct Segment {
    pub(super) first: Revision,
    pub(super) last: Revision,
    /// The bytes that were read to build this, plus [`CHANGE_COST`] for each change.
    pub(super) cost: usize,
    /// The changes in the order of the file.
    rows: Vec<Row>,
    /// The keys of `rows`, concatenated.
    keys: Vec<u8>,
    /// The indexes of `rows`, sorted by key.
    by_key: Vec<u32>,
}

struct Row {
    revision: Revision,
    position: u32,
    /// Where the key ends in [`Segment::keys`], and that of the next row begins.
    key_end: u32,
}

impl Segment {
    /// Reads the revisions from `first` to `last`. Stops after `max_cost`, at the end of a revision.
    pub(super) fn read(
        tables: &Tables,
        first: Revision,
        mut last: Revision,
        max_cost: usize,
    ) -> io::Result<Self> {
        let (mut rows, mut keys, mut cost) = (Vec::<Row>::new(), Vec::new(), 0);
        let range = (first, 0)..=(last, u32::MAX);
        for entry in ReadableTable::range(&tables.changes, range).map_err(failed)? {
            let (place, record) = entry.map_err(failed)?;
            let (revision, position) = place.value();
            if cost >= max_cost && rows.last().is_some_and(|row| row.revision != revision) {
                last = revision - 1;
                break;
            }
            cost += record.value().len() + CHANGE_COST;
            keys.extend_from_slice(record::peek(record.value())?.0);
            let key_end = u32::try_from(keys.len()).map_err(io::Error::other)?;
            rows.push(Row {
                revision,
                position,
                key_end,
            });
        }
        rows.shrink_to_fit();
        keys.shrink_to_fit();
        let count = u32::try_from(rows.len()).map_err(io::Error::other)?;
        let unsorted = Segment {
            first,
            last,
            cost,
            rows,
            keys,
            by_key: Vec::new(),
        };
        let mut by_key: Vec<_> = (0..count).collect();
        by_key.sort_by_key(|row| unsorted.key(*row));
        Ok(Segment { by_key, ..unsorted })
    }

    /// The number of changes.
    pub(super) fn len(&self) -> usize {
        self.rows.len()
    }

    /// The memory that this takes, in bytes.
    pub(super) fn bytes(&self) -> usize {
        size_of::<Self>() + self.keys.len() + self.len() * (size_of::<Row>() + size_of::<u32>())
    }

    /// Returns the places of the changes to `keys` in `revisions`, in order. Adjacent changes form
    /// one range, which takes only one lookup in the file.
    pub(super) fn find(
        &self,
        keys: &[Keys],
        revisions: RangeInclusive<Revision>,
    ) -> Vec<RangeInclusive<Place>> {
        let spans = keys.iter().map(|keys| self.span(keys));
        let mut spans: Vec<_> = spans.filter(|span| !span.is_empty()).collect();
        spans.sort_unstable_by_key(|span| span.start);
        let (mut rows, mut done) = (Vec::new(), 0);
        for span in spans {
            // Ranges of keys may overlap, but each change must be found once.
            let start = span.start.max(done);
            done = span.end.max(done);
            rows.extend_from_slice(&self.by_key[start..done]);
        }
        rows.retain(|row| revisions.contains(&self.place(*row).0));
        rows.sort_unstable();
        rows.chunk_by(|a, b| a + 1 == *b)
            .map(|rows| self.place(rows[0])..=self.place(rows[rows.len() - 1]))
            .collect()
    }

    /// The part of `by_key` that matches `keys`.
    fn span(&self, keys: &Keys) -> Range<usize> {
        let start = self.by_key.partition_point(|row| self.key(*row) < keys.key);
        let count = self.by_key[start..].partition_point(|row| keys.contains(self.key(*row)));
        start..start + count
    }

    fn key(&self, row: u32) -> &[u8] {
        let end = |row: u32| self.rows[row as usize].key_end as usize;
        &self.keys[row.checked_sub(1).map_or(0, end)..end(row)]
    }

    fn place(&self, row: u32) -> Place {
        let row = &self.rows[row as usize];
        (row.revision, row.position)
    }
}
