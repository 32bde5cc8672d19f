//! Reads ranges of keys, and applies the filters, the sort order and the limit.

use std::cmp::Ordering;
use std::io;
use std::ops::ControlFlow;

use bytes::Bytes;

use crate::api::check::Rules;
use crate::api::{Error, Found, KeyValue, Keys, Range, Revision, SortBy};
use crate::error::Failure;
use crate::reader::View;
use crate::reader::budget::{self, Budget};
use crate::state::State;
use crate::state::scan::Item;

impl Keys {
    /// A single key.
    pub fn one(key: impl Into<Bytes>) -> Self {
        Keys {
            key: key.into(),
            end: Bytes::new(),
        }
    }

    /// All keys.
    pub fn all() -> Self {
        Keys {
            key: Bytes::from_static(&[0]),
            end: Bytes::from_static(&[0]),
        }
    }

    /// Whether a key is in the range.
    pub fn contains(&self, key: &[u8]) -> bool {
        match &self.end[..] {
            [] => *key == self.key[..],
            [0] => *key >= self.key[..],
            end => *key >= self.key[..] && key < end,
        }
    }
}

impl Range {
    /// Returns the revision to read at, or `None` for the current one.
    pub(crate) fn at(
        &self,
        current: Revision,
        compacted: Option<Revision>,
    ) -> Result<Option<Revision>, Error> {
        if self.revision > current {
            Err(Error::Future)
        } else if self.revision <= 0 {
            Ok(None)
        } else if compacted.is_some_and(|compacted| self.revision < compacted) {
            Err(Error::Compacted)
        } else {
            Ok(Some(self.revision))
        }
    }

    /// Whether the range omits keys because of their revisions.
    pub fn has_filter(&self) -> bool {
        let limits = [
            self.min_mod_revision,
            self.max_mod_revision,
            self.min_create_revision,
            self.max_create_revision,
        ];
        limits != [0; 4]
    }

    /// Whether the keys have to be read before the result can be chosen.
    fn needs_record(&self) -> bool {
        self.sort_by != SortBy::Key || self.has_filter()
    }

    fn passes(&self, kv: &KeyValue) -> bool {
        let within =
            |revision, min, max| (min == 0 || revision >= min) && (max == 0 || revision <= max);
        within(
            kv.mod_revision,
            self.min_mod_revision,
            self.max_mod_revision,
        ) && within(
            kv.create_revision,
            self.min_create_revision,
            self.max_create_revision,
        )
    }
}

impl View {
    /// Reads the first keys of a range in ascending order, until they reach the range's limit or
    /// take `max_bytes`. Also returns whether more keys follow. Unlike [`range`](View::range), it
    /// does not visit those keys, and it ignores the filters, the sort order and `count_only`.
    pub fn page(
        &self,
        range: &Range,
        max_bytes: usize,
    ) -> io::Result<Result<(Vec<KeyValue>, bool), Error>> {
        self.answer(|| {
            range.check()?;
            Ok(self.first_keys(range, self.revision_of(range)?, max_bytes)?)
        })
    }

    fn first_keys(
        &self,
        range: &Range,
        at: Revision,
        max_bytes: usize,
    ) -> io::Result<(Vec<KeyValue>, bool)> {
        let limit = usize::try_from(range.limit).ok().filter(|it| *it > 0);
        let (mut kvs, mut bytes, mut more) = (Vec::new(), 0, false);
        self.state.scan_until(&range.keys, at, |key, item| {
            more = Some(kvs.len()) == limit || bytes > max_bytes;
            if more {
                return Ok(ControlFlow::Break(()));
            }
            let kv = if range.keys_only {
                KeyValue {
                    value: Bytes::new(),
                    ..self.state.load_metadata(key, item)?
                }
            } else {
                self.state.load(item)?
            };
            bytes += kv.answer_size();
            kvs.push(kv);
            Ok(ControlFlow::Continue(()))
        })?;
        Ok((kvs, more))
    }

    /// Reads a range at the committed revision `at`, unless it takes more than `max_bytes`.
    pub(crate) fn read(
        &self,
        range: &Range,
        at: Revision,
        max_bytes: usize,
    ) -> Result<Found, Failure> {
        if range.needs_record() || range.descending || range.count_only {
            let budget = &mut Budget::for_answer(max_bytes);
            let found = read(&self.state, range, at, budget)?;
            budget.check()?;
            return Ok(found);
        }
        let (kvs, more) = self.first_keys(range, at, max_bytes)?;
        if kvs.iter().map(KeyValue::answer_size).sum::<usize>() > max_bytes {
            return Err(Error::AnswerTooLarge.into());
        }
        let count = if more {
            self.count_of_page(&range.keys, at)?
        } else {
            i64::try_from(kvs.len()).unwrap_or(i64::MAX)
        };
        Ok(Found { kvs, more, count })
    }

    /// Counts the keys of a range that is being read in [pages](crate::storage::counts).
    fn count_of_page(&self, keys: &Keys, at: Revision) -> io::Result<i64> {
        let count = |keys: &Keys| {
            let mut count = 0;
            let scanned = self.state.scan(keys, at, |_| {
                count += 1;
                Ok(())
            });
            scanned.map(|()| count)
        };
        let counts = &self.state.saved.file.counts;
        let count = match counts.get(keys, at) {
            Some((key, earlier)) if key == keys.key => earlier,
            Some((key, earlier)) => {
                let end = keys.key.clone();
                earlier - count(&Keys { key, end })?
            }
            None => count(keys)?,
        };
        counts.set(keys, at, count);
        Ok(count)
    }
}

/// A key in the result, with its position in key order.
type Kept = (usize, Item);

/// Sorts as requested. Keys that compare equal are sorted by name, in the same direction.
fn sort(kept: &mut [Kept], range: &Range, rules: Rules) {
    let by = |a: &Kept, b: &Kept| {
        let ordering = match (&a.1, &b.1) {
            (Item::Loaded(a), Item::Loaded(b)) => match range.sort_by {
                SortBy::Key => Ordering::Equal,
                SortBy::Version => a.version.cmp(&b.version),
                SortBy::Create => a.create_revision.cmp(&b.create_revision),
                SortBy::Mod => a.mod_revision.cmp(&b.mod_revision),
                SortBy::Value => a.value.cmp(&b.value),
            },
            _ => Ordering::Equal,
        };
        let by_key = a.0.cmp(&b.0);
        if !range.descending {
            ordering.then(by_key)
        } else if range.sort_by == SortBy::Key || rules == Rules::Legacy {
            ordering.then(by_key).reverse()
        } else {
            ordering.reverse().then(by_key)
        }
    };
    kept.sort_unstable_by(by);
}

/// The size of the keys in `kept` that are in memory, in bytes.
fn loaded_bytes(kept: &[Kept]) -> usize {
    let size = |(_, item): &Kept| match item {
        Item::Loaded(kv) => kv.answer_size(),
        Item::Stored(_) => 0,
    };
    kept.iter().map(size).sum()
}

/// Reads the keys of a range at a revision. If they exceed the budget, the result is incomplete.
pub(crate) fn read(
    state: &State,
    range: &Range,
    at: Revision,
    budget: &mut Budget,
) -> io::Result<Found> {
    let limit = usize::try_from(range.limit).unwrap_or(0);
    let limit = if limit == 0 { usize::MAX } else { limit };
    // A limited budget is charged for the values even if the answer omits them.
    let skips_values = range.keys_only && range.sort_by != SortBy::Value && !budget.is_limited();
    let needs_record = range.needs_record() || skips_values && limit == usize::MAX;
    let is_in_order = range.sort_by == SortBy::Key && !range.descending;
    let (mut count, mut passed, mut kept) = (0, 0, Vec::new());
    let room = budget.answer.unwrap_or(0);
    let (mut bytes_read, mut bytes_kept, mut is_too_large) = (0, 0, false);
    state.scan_until(&range.keys, at, |key, mut item| {
        count += 1;
        // The scan reads the value of a single key even to count it.
        if let (Item::Loaded(kv), true) = (&item, range.count_only && range.keys.is_one()) {
            bytes_read += kv.answer_size();
        }
        if range.count_only {
            return Ok(ControlFlow::Continue(()));
        }
        if needs_record {
            let mut kv = if skips_values {
                state.load_metadata(key, item)?
            } else {
                state.load(item)?
            };
            bytes_read += kv.answer_size();
            if !range.passes(&kv) {
                return Ok(ControlFlow::Continue(()));
            }
            if range.keys_only && range.sort_by != SortBy::Value {
                kv.value = Bytes::new();
            }
            if !is_in_order || kept.len() < limit {
                bytes_kept += kv.answer_size();
            }
            item = Item::Loaded(kv);
        }
        passed += 1;
        if !is_in_order || kept.len() < limit {
            kept.push((passed, item));
        }
        // Unless the result is in ascending key order, any key may be among the first `limit`. So
        // look at all keys, and from time to time drop those beyond the limit.
        let is_many = !is_in_order && kept.len() >= limit.saturating_mul(2).max(1024);
        if is_many || bytes_kept > room.saturating_mul(2) {
            sort(&mut kept, range, budget.rules);
            kept.truncate(limit);
            if needs_record {
                bytes_kept = loaded_bytes(&kept);
                is_too_large = bytes_kept > room;
            }
        }
        // Even the keys that are not loaded yet take memory, so give up as soon as possible.
        is_too_large |= kept.len().min(limit) > room / budget::METADATA;
        if is_too_large {
            return Ok(ControlFlow::Break(()));
        }
        Ok(ControlFlow::Continue(()))
    })?;
    if !is_in_order {
        sort(&mut kept, range, budget.rules);
        kept.truncate(limit);
    }
    if is_too_large {
        budget.answer = None;
    }
    let mut kvs = Vec::new();
    for (_, item) in kept {
        let mut kv = state.load(item)?;
        if !needs_record {
            bytes_read += kv.answer_size();
        }
        if range.keys_only {
            kv.value = Bytes::new();
        }
        if !budget.spend(&kv) {
            break;
        }
        kvs.push(kv);
    }
    budget.charge(usize::try_from(count).unwrap_or(usize::MAX), bytes_read);
    Ok(Found {
        kvs,
        more: passed > limit,
        count,
    })
}
