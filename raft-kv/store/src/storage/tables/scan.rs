//! Visits the indexed keys of a range at any revision.
//!
//! At an older revision, keys may exist that have since been deleted. Those are only in
//! [`PAST`](super::PAST), so the scan reads both indexes side by side.

use std::io;
use std::ops::{Bound, ControlFlow};

use bytes::Bytes;
use redb::ReadableTable;

use super::Tables;
use crate::api::{Keys, Revision};
use crate::changes::layer::Place;
use crate::storage::file::failed;

impl Tables {
    /// Calls `each` for every key that is in the range and exists at the revision `at`, until it
    /// breaks.
    pub(crate) fn scan(
        &self,
        keys: &Keys,
        at: Revision,
        mut each: impl FnMut(&[u8], Place) -> io::Result<ControlFlow<()>>,
    ) -> io::Result<ControlFlow<()>> {
        let mut current = self.current.range(keys.bounds()).map_err(failed)?;
        // At the newest revision, no deleted key exists.
        let mut past = PastKeys::new(self, (at < self.reached).then_some(keys))?;
        loop {
            let entry = current.next().transpose().map_err(failed)?;
            let entry = entry.as_ref().map(|(key, at)| (key.value(), at.value()));
            while let Some(deleted) = past.next_before(entry.map(|(key, _)| key))? {
                if let Some(place) = self.find_put_in_past(&deleted, at)?
                    && each(&deleted, place)?.is_break()
                {
                    return Ok(ControlFlow::Break(()));
                }
            }
            let place = match entry {
                None => return Ok(ControlFlow::Continue(())),
                Some((key, place)) if place.0 <= at => Some((key, place)),
                Some((key, _)) => self.find_put_in_past(key, at)?.map(|place| (key, place)),
            };
            if let Some((key, place)) = place
                && each(key, place)?.is_break()
            {
                return Ok(ControlFlow::Break(()));
            }
        }
    }

    /// Finds a key's last change in the past up to the revision `at`, unless that is a deletion.
    fn find_put_in_past(&self, key: &[u8], at: Revision) -> io::Result<Option<Place>> {
        let Some(place) = self.find_in_past(key, at)? else {
            return Ok(None);
        };
        // Only puts have summaries.
        let is_put = self.summary(&Bytes::new(), place)?.is_some() || self.load(place)?.is_some();
        Ok(is_put.then_some(place))
    }
}

/// Lists the keys of a range that have changes in the past, each of them once.
struct PastKeys<'t> {
    tables: &'t Tables,
    /// The range, and its entries after `next`. `None` at the end.
    rest: Option<(&'t Keys, PastEntries<'t>)>,
    next: Vec<u8>,
}

type PastEntries<'t> = redb::Range<'t, (&'static [u8], Revision), u32>;

impl<'t> PastKeys<'t> {
    /// The number of entries that take about as long to step over as a search takes.
    const STEPS: usize = 8;

    fn new(tables: &'t Tables, keys: Option<&'t Keys>) -> io::Result<Self> {
        let mut past = PastKeys {
            tables,
            rest: None,
            next: Vec::new(),
        };
        if let Some(keys) = keys {
            let entries = tables.past.range((&keys.key[..], Revision::MIN)..);
            past.rest = Some((keys, entries.map_err(failed)?));
            // No key is empty.
            past.advance()?;
        }
        Ok(past)
    }

    /// Returns the next key if it comes before `existing`, and skips it if it is the same.
    fn next_before(&mut self, existing: Option<&[u8]>) -> io::Result<Option<Vec<u8>>> {
        if self.rest.is_none() || existing.is_some_and(|existing| *existing < *self.next) {
            return Ok(None);
        }
        let key = (existing != Some(&self.next)).then(|| self.next.clone());
        self.advance()?;
        Ok(key)
    }

    fn advance(&mut self) -> io::Result<()> {
        let Some((keys, mut entries)) = self.rest.take() else {
            return Ok(());
        };
        for step in 0.. {
            // The cost must not depend on how many versions a key has.
            if step == Self::STEPS {
                let after = Bound::Excluded((&self.next[..], Revision::MAX));
                let found = self.tables.past.range((after, Bound::Unbounded));
                entries = found.map_err(failed)?;
            }
            let Some((entry, _)) = entries.next().transpose().map_err(failed)? else {
                break;
            };
            let (key, _) = entry.value();
            if *key != *self.next {
                key.clone_into(&mut self.next);
                self.rest = keys.contains(key).then_some((keys, entries));
                break;
            }
        }
        Ok(())
    }
}
