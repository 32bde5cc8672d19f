//! Goes through all keys of the store, in batches that are sorted by their place in the file.
//!
//! The index is in the order of keys, and the changes are in the order of revisions. Looking up
//! each key in the other table would read a page for each of them. A batch reads a page only once.

use std::io;
use std::ops::ControlFlow;

use bytes::Bytes;
use crc32fast::Hasher;
use redb::ReadableTable;

use crate::api::{Keys, Revision};
use crate::changes::layer::Place;
use crate::changes::record::{self, damaged};
use crate::memory::Memory;
use crate::state::State;
use crate::state::scan::Item;
use crate::storage::file::failed;

/// The number of bytes of changes that one database transaction reads.
pub(super) const PART_BYTES: usize = 1 << 20;

/// The number of keys that one database transaction lists.
const PART_KEYS: usize = 10_000;

/// The memory for a batch, in bytes.
const BATCH_BYTES: usize = 12 << 20;

/// Stepping over this many bytes of changes takes about as long as a search.
const MAX_SKIPPED: usize = 4096;

/// The keys that exist at one revision.
pub(super) struct Listing<'l> {
    pub(super) revision: Revision,
    pub(super) memory: Memory,
    /// Begins a database transaction.
    pub(super) state: &'l dyn Fn() -> io::Result<State>,
    /// Called between transactions. If it fails, so does the listing.
    pub(super) pause: &'l mut dyn FnMut() -> io::Result<()>,
}

/// The places of existing keys in a section of the file.
pub(super) struct Section {
    /// In ascending order.
    pub(super) places: Vec<Place>,
    /// Where the next section begins, if there is one.
    pub(super) end: Option<Place>,
    /// The number of all keys, also outside the section.
    pub(super) keys: usize,
}

/// The checksum of one key, and the number of bytes that it covers.
#[derive(Clone, Copy, Default)]
struct KeyHash(u32, u32);

impl KeyHash {
    fn of(revision: Revision, record: &[u8]) -> io::Result<Self> {
        let (mut hash, revision) = (Hasher::new(), revision.to_le_bytes());
        hash.update(&revision);
        hash.update(record);
        let length = u32::try_from(revision.len() + record.len()).map_err(|_| damaged())?;
        Ok(KeyHash(hash.finalize(), length))
    }
}

/// A [`Place`] to read, and the number of its key within the batch.
type Unread = (Revision, u32, u32);

impl Listing<'_> {
    /// The number of items in a batch. Tests get the smallest one that can make progress.
    fn batch(&self, item_bytes: usize) -> usize {
        self.memory.step(BATCH_BYTES / item_bytes).max(2)
    }

    /// Returns the section that begins at `from`. Each call reads the whole index.
    pub(super) fn section(&mut self, from: Place) -> io::Result<Section> {
        let capacity = self.batch(size_of::<Place>());
        let (mut places, mut end, mut keys) = (Vec::new(), None, 0);
        self.list(Keys::all(), usize::MAX, |item| {
            keys += 1;
            if let Item::Stored(place) = item
                && place >= from
                && end.is_none_or(|end| place < end)
            {
                places.push(place);
                if places.len() == capacity {
                    let kept = capacity * 3 / 4;
                    end = Some(*places.select_nth_unstable(kept).1);
                    places.truncate(kept);
                }
            }
            Ok(())
        })?;
        places.sort_unstable();
        Ok(Section { places, end, keys })
    }

    /// Computes the CRC-32 of each key's revision and encoded change, in the order of keys.
    pub(super) fn hash(&mut self) -> io::Result<u32> {
        let capacity = self.batch(size_of::<KeyHash>() + size_of::<Unread>());
        let (mut hashes, mut unread, mut record) = (Vec::new(), Vec::new(), Vec::new());
        let (mut whole, mut rest) = (Hasher::new(), Some(Keys::all()));
        while let Some(keys) = rest {
            rest = self.list(keys, capacity, |item| {
                let number = u32::try_from(hashes.len()).map_err(io::Error::other)?;
                hashes.push(match item {
                    Item::Loaded(kv) => {
                        record::encode(&kv.key, Some(&kv), &mut record);
                        KeyHash::of(kv.mod_revision, &record)?
                    }
                    Item::Stored((revision, position)) => {
                        unread.push((revision, position, number));
                        KeyHash::default()
                    }
                });
                Ok(())
            })?;
            unread.sort_unstable();
            let mut left = &unread[..];
            while !left.is_empty() {
                (self.pause)()?;
                let limit = self.memory.step(PART_BYTES);
                left = self.in_transaction(|state| hash_part(state, left, &mut hashes, limit))?;
            }
            unread.clear();
            for KeyHash(hash, length) in hashes.drain(..) {
                whole.combine(&Hasher::new_with_initial_len(hash, length.into()));
            }
        }
        Ok(whole.finalize())
    }

    /// Visits the first `count` of `keys`, which extend to the last key. Returns the others.
    fn list(
        &mut self,
        mut keys: Keys,
        mut count: usize,
        mut visit: impl FnMut(Item) -> io::Result<()>,
    ) -> io::Result<Option<Keys>> {
        loop {
            let (mut left, mut next) = (count.min(self.memory.step(PART_KEYS)), None);
            count -= left;
            self.in_transaction(|state| {
                state.scan_until(&keys, self.revision, |key, item| {
                    if left == 0 {
                        next = Some(Bytes::copy_from_slice(key));
                        return Ok(ControlFlow::Break(()));
                    }
                    left -= 1;
                    visit(item).map(ControlFlow::Continue)
                })
            })?;
            let Some(next) = next else { return Ok(None) };
            keys.key = next;
            if count == 0 {
                return Ok(Some(keys));
            }
            (self.pause)()?;
        }
    }

    fn in_transaction<T>(&self, read: impl FnOnce(&State) -> io::Result<T>) -> io::Result<T> {
        let state = (self.state)()?;
        read(&state).map_err(|error| state.saved.file.explain(&error))
    }
}

/// Hashes the first changes of `unread`, up to about `limit` bytes. Returns the others.
fn hash_part<'u>(
    state: &State,
    mut unread: &'u [Unread],
    hashes: &mut [KeyHash],
    limit: usize,
) -> io::Result<&'u [Unread]> {
    let (tables, mut rows, mut bytes) = (state.saved.tables()?, None, 0);
    while bytes < limit
        && let Some(&(revision, position, number)) = unread.split_off_first()
    {
        let (place, mut skipped) = ((revision, position), 0);
        let row = loop {
            let rows = match &mut rows {
                Some(rows) if skipped < MAX_SKIPPED => rows,
                _ => rows.insert(ReadableTable::range(&tables.changes, place..).map_err(failed)?),
            };
            let (found, row) = rows.next().ok_or_else(damaged)?.map_err(failed)?;
            if found.value() >= place {
                break (found.value() == place).then_some(row);
            }
            skipped += row.value().len();
        };
        let row = row.ok_or_else(damaged)?;
        let record = tables.join(place, row.value())?;
        let (_, true) = record::peek(&record)? else {
            return Err(damaged());
        };
        hashes[number as usize] = KeyHash::of(revision, &record)?;
        bytes += skipped + record.len();
    }
    Ok(unread)
}
