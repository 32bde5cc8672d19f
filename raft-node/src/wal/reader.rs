//! Reads entries while the log is being written.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard};

use bytes::Bytes;
use raft_kernel::{Entry, EntryId, Index, Term};

use super::error::{Damage, LogError};
use super::positions::{Place, Positions};
use super::{failed, frame, segment};
use crate::disk::{DataFile, Directory};

/// Reads the entries of a [`Wal`](super::Wal). Clones read the same log.
#[derive(Clone)]
pub struct WalReader<D> {
    directory: D,
    shared: Arc<RwLock<Positions>>,
    log: u64,
}

impl<D: Directory> WalReader<D> {
    pub(super) fn new(directory: D, shared: Arc<RwLock<Positions>>, log: u64) -> Self {
        WalReader {
            directory,
            shared,
            log,
        }
    }

    fn positions(&self) -> RwLockReadGuard<'_, Positions> {
        self.shared.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// The index and the term of the entry that immediately precedes the log. Both are 0 if the log
    /// starts at index 1.
    pub fn before_first(&self) -> EntryId {
        self.positions().before()
    }

    /// The index of the last entry, or the index just before the start of the log if it is empty.
    pub fn last_index(&self) -> Index {
        self.positions().last()
    }

    /// The term at `index`, if that index is in the log or immediately precedes the log.
    pub fn term(&self, index: Index) -> Option<Term> {
        self.positions().term(index)
    }

    /// Returns the entries of `range` that fit in `max_bytes`, and always at least one entry.
    /// Returns `None` if the range is not entirely in the log.
    pub fn entries(
        &self,
        range: Range<Index>,
        max_bytes: u64,
    ) -> Result<Option<Vec<Entry>>, LogError> {
        let positions = self.positions();
        if range.start <= positions.before().index || range.end > positions.last() + 1 {
            return Ok(None);
        }
        let mut budget = Budget::new(max_bytes);
        let in_files = range.start..range.end.min(positions.first_cached());
        if in_files.is_empty() {
            let cached = positions.cached(range);
            let cached = cached.take_while(|entry| budget.takes(entry)).cloned();
            return Ok(Some(cached.collect()));
        }
        let search = Search {
            from: positions.search_from(in_files.start),
            terms: positions.terms_of(in_files.clone()),
            ends: positions.ends.clone(),
        };
        // Do not block the writer while reading from disk.
        drop(positions);
        let mut entries = match self.search(&in_files, &search, &mut budget) {
            // The log was compacted meanwhile, and the files are gone.
            Err(_) if range.start <= self.before_first().index => return Ok(None),
            found => found?,
        };
        let next = in_files.start + entries.len() as u64;
        let positions = self.positions();
        // Use the cache only if it still continues what was read: entries may have been evicted,
        // removed or replaced meanwhile.
        if next == in_files.end
            && entries.last().map(|last| last.term) == positions.term(next - 1)
            && positions.first_cached() <= next
            && range.end <= positions.last() + 1
        {
            let cached = positions.cached(next..range.end);
            entries.extend(cached.take_while(|entry| budget.takes(entry)).cloned());
        }
        Ok(Some(entries))
    }

    /// Reads the entries of `range` from the files. Skips entries that precede the range, and
    /// entries that were replaced.
    fn search(
        &self,
        range: &Range<Index>,
        search: &Search,
        budget: &mut Budget,
    ) -> Result<Vec<Entry>, LogError> {
        let mut entries = Vec::new();
        let mut wanted = range.start;
        let Some(mut place) = search.from else {
            return Ok(entries);
        };
        let mut file = self.open(place.segment)?;
        while wanted < range.end {
            let end = search.ends.get(&place.segment).copied().unwrap_or(0);
            if place.offset >= end {
                place = Place {
                    segment: place.segment + 1,
                    offset: segment::HEADER as u64,
                };
                file = self.open(place.segment)?;
                continue;
            }
            let (frame, length) = self.frame(&file, place)?;
            for entry in frame {
                // If the index matches but the term does not, the entry was replaced later.
                if entry.index == wanted && search.term(wanted) == Some(entry.term) {
                    if !budget.takes(&entry) {
                        return Ok(entries);
                    }
                    entries.push(entry);
                    wanted += 1;
                    if wanted == range.end {
                        break;
                    }
                }
            }
            place.offset += length;
        }
        Ok(entries)
    }

    fn open(&self, segment: u64) -> Result<D::File, LogError> {
        let file = self.directory.open(&segment::name(segment));
        file.map_err(|error| failed(&self.directory, "open", segment, error))
    }

    /// Reads and verifies the frame at `place`. Returns its entries and its length.
    fn frame(&self, file: &D::File, place: Place) -> Result<(Vec<Entry>, u64), LogError> {
        let damaged = || LogError::Damaged {
            file: self.directory.describe(&segment::name(place.segment)),
            offset: place.offset,
            damage: Damage::Frame,
        };
        let io = |error| failed(&self.directory, "read", place.segment, error);
        let mut header = [0; frame::HEADER];
        file.read_at(&mut header, place.offset).map_err(io)?;
        let header = frame::Header::decode(&header, self.log).ok_or_else(damaged)?;
        let mut payload = vec![0; header.length];
        let begin = place.offset + frame::HEADER as u64;
        let read = file.read_at(&mut payload, begin).map_err(io)?;
        if read < payload.len() || !header.matches_checksum_of(&payload) {
            return Err(damaged());
        }
        let entries = frame::decode_entries(&Bytes::from(payload), &header);
        let entries = entries.ok_or_else(damaged)?;
        Ok((entries, header.frame_length() as u64))
    }
}

/// A copy of the parts of `Positions` that are needed to find entries in the files.
struct Search {
    from: Option<Place>,
    terms: Vec<EntryId>,
    ends: BTreeMap<u64, u64>,
}

impl Search {
    fn term(&self, index: Index) -> Option<Term> {
        let runs = self.terms.partition_point(|run| run.index <= index);
        self.terms.get(runs.checked_sub(1)?).map(|run| run.term)
    }
}

/// A limit in bytes that always admits the first entry.
struct Budget {
    left: u64,
    is_untouched: bool,
}

impl Budget {
    fn new(max_bytes: u64) -> Self {
        Budget {
            left: max_bytes,
            is_untouched: true,
        }
    }

    fn takes(&mut self, entry: &Entry) -> bool {
        let fits = self.is_untouched || entry.size() <= self.left;
        self.is_untouched = false;
        self.left = self.left.saturating_sub(entry.size());
        fits
    }
}
