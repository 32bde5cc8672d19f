//! Visits the keys of a range in byte order, wherever their changes are.
//!
//! A scan reads its sources as it goes, so one that ends early costs only what it has visited.

use std::borrow::Cow;
use std::io;
use std::iter::Peekable;
use std::ops::ControlFlow;

use bytes::Bytes;

use crate::api::{KeyValue, Keys, Revision};
use crate::changes::layer::Place;
use crate::changes::record::damaged;
use crate::locks::read;
use crate::state::{SharedLayer, State};

/// The numbers of keys that a scan copies from a layer at first, and at most.
const FIRST_PART: usize = 16;
const MAX_PART: usize = 1024;

/// A key that a scan has found.
pub(crate) enum Item {
    /// In memory.
    Loaded(KeyValue),
    /// In the file.
    Stored(Place),
}

/// A key in a layer or in a run, and its state. `None` if it is deleted.
type Changed<'s> = (Cow<'s, [u8]>, Option<Item>);

type Source<'s> = Box<dyn Iterator<Item = Changed<'s>> + 's>;

/// Merges sources, the oldest first. For each key, the newest source that has it wins.
struct Merge<'s>(Vec<Peekable<Source<'s>>>);

impl<'s> Iterator for Merge<'s> {
    type Item = Changed<'s>;

    fn next(&mut self) -> Option<Changed<'s>> {
        let heads = self.0.iter_mut().enumerate().rev();
        let heads = heads.filter_map(|(at, source)| Some((at, &source.peek()?.0)));
        // Among equal keys, this finds the first, which is the newest.
        let (newest, _) = heads.min_by_key(|(_, key)| *key)?;
        let changed = self.0[newest].next()?;
        for older in &mut self.0[..newest] {
            older.next_if(|(key, _)| *key == changed.0);
        }
        Some(changed)
    }
}

/// Reads a layer one part at a time, so that commands can write to it in between.
fn in_parts<'s>(layer: &'s SharedLayer, keys: &Keys, at: Revision) -> Source<'s> {
    let (mut rest, mut size) = (Some(keys.clone()), FIRST_PART);
    let parts = std::iter::from_fn(move || {
        let keys = rest.take()?;
        let part: Vec<Changed> = read(layer)
            .range(&keys, at)
            .take(size)
            .map(|(key, version)| (key.to_vec().into(), version.kv().map(Item::Loaded)))
            .collect();
        rest = part.get(size - 1).map(|(last, _)| Keys {
            key: [last, &[0][..]].concat().into(),
            ..keys
        });
        size = MAX_PART.min(2 * size);
        Some(part)
    });
    Box::new(parts.flatten())
}

impl State {
    /// Calls `each` for every key that is in the range and exists at the revision `at`.
    pub(crate) fn scan(
        &self,
        keys: &Keys,
        at: Revision,
        mut each: impl FnMut(Item) -> io::Result<()>,
    ) -> io::Result<()> {
        self.scan_until(keys, at, |_, item| each(item).map(ControlFlow::Continue))
    }

    /// Scans like [`scan`](State::scan), but also passes the key, and lets `each` end the scan.
    pub(crate) fn scan_until(
        &self,
        keys: &Keys,
        at: Revision,
        mut each: impl FnMut(&[u8], Item) -> io::Result<ControlFlow<()>>,
    ) -> io::Result<()> {
        if keys.is_one() {
            let found = self.get(&keys.key, at)?;
            return found.map_or(Ok(()), |kv| each(&keys.key, Item::Loaded(kv)).map(drop));
        }
        let mut visit = |key: &[u8], item: Option<Item>| {
            item.map_or(Ok(ControlFlow::Continue(())), |item| each(key, item))
        };
        let mut changed = self.not_indexed(keys, at).peekable();
        let scanned = self.saved.tables()?.scan(keys, at, |key, place| {
            while let Some((key, item)) = changed.next_if(|(changed, _)| **changed < *key) {
                if visit(&key, item)?.is_break() {
                    return Ok(ControlFlow::Break(()));
                }
            }
            let newer = changed.next_if(|(changed, _)| **changed == *key);
            visit(key, newer.map_or(Some(Item::Stored(place)), |it| it.1))
        })?;
        if scanned.is_continue() {
            for (key, item) in changed {
                if visit(&key, item)?.is_break() {
                    break;
                }
            }
        }
        Ok(())
    }

    /// The keys of a range that the runs and the layers have changed.
    fn not_indexed<'s>(&'s self, keys: &'s Keys, at: Revision) -> Merge<'s> {
        let runs = self.runs.iter().map(|run| -> Source<'s> {
            Box::new(run.range(keys, at).map(|(key, entry)| {
                let item = (!entry.is_delete).then(|| Item::Stored(entry.place()));
                (key.into(), item)
            }))
        });
        let layers = self.layers.iter().map(|layer| in_parts(layer, keys, at));
        Merge(runs.chain(layers).map(Iterator::peekable).collect())
    }

    /// Reads a key that a scan has found.
    pub(crate) fn load(&self, item: Item) -> io::Result<KeyValue> {
        match item {
            Item::Loaded(kv) => Ok(kv),
            Item::Stored(place) => self.saved.tables()?.load(place)?.ok_or_else(damaged),
        }
    }

    /// Reads a key that a scan has found, but may leave out its value if that saves a read.
    pub(crate) fn load_metadata(&self, key: &[u8], item: Item) -> io::Result<KeyValue> {
        if let Item::Stored(place) = item {
            let key = Bytes::copy_from_slice(key);
            let kv = match self.find_in_runs(&key, place.0) {
                Some(entry) => entry.without_value(key),
                None => self.saved.tables()?.summary(&key, place)?,
            };
            if let Some(kv) = kv {
                return Ok(kv);
            }
        }
        self.load(item)
    }
}
