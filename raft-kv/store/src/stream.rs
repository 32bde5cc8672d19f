//! Takes a snapshot apart and puts one together, for conversions to and from other formats.
//!
//! A snapshot consists of a [`Head`], the [`Change`]s in the order of their revisions, and an end
//! marker.

use std::collections::BTreeMap;
use std::io::{self, Write};

use bytes::Bytes;
use raft_node::Image;

use crate::api::{Event, KeyValue, LeaseId, Revision};
use crate::changes::record::{self, damaged, write_bytes, write_change, write_length};

pub(crate) const MAGIC: &[u8; 16] = b"key-value store\x01";

/// Everything in a snapshot except the changes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Head {
    /// The revision of the store.
    pub revision: Revision,
    /// The revision of the last compaction, if there was one.
    pub compacted: Option<Revision>,
    /// The leases, each with its time to live in seconds.
    pub leases: Vec<(LeaseId, i64)>,
    /// The application-defined records.
    pub extras: BTreeMap<String, Bytes>,
}

impl Head {
    /// Writes the beginning of a snapshot.
    pub fn write(&self, to: &mut impl Write) -> io::Result<()> {
        to.write_all(MAGIC)?;
        to.write_all(&self.revision.to_le_bytes())?;
        to.write_all(&self.compacted.unwrap_or(-1).to_le_bytes())?;
        write_length(to, self.leases.len())?;
        for (id, ttl) in &self.leases {
            to.write_all(&id.to_le_bytes())?;
            to.write_all(&ttl.to_le_bytes())?;
        }
        write_length(to, self.extras.len())?;
        for (name, value) in &self.extras {
            write_bytes(to, name.as_bytes())?;
            write_bytes(to, value)?;
        }
        Ok(())
    }
}

/// A put or a deletion of one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The order among the changes of the same revision.
    pub position: u32,
    /// The key after the change. A deletion has only a `key` and a `mod_revision`.
    pub kv: KeyValue,
    /// Whether the key was deleted.
    pub is_delete: bool,
}

impl Change {
    /// Appends this change to a snapshot. Its revision must be positive.
    pub fn write(&self, to: &mut impl Write) -> io::Result<()> {
        let size = record::PUT_HEADER + self.kv.key.len() + self.kv.value.len();
        let mut record = Vec::with_capacity(size);
        let kv = (!self.is_delete).then_some(&self.kv);
        record::encode(&self.kv.key, kv, &mut record);
        write_change(to, (self.kv.mod_revision, self.position), &record)
    }
}

/// Writes the end marker of a snapshot.
pub fn write_end(to: &mut impl Write) -> io::Result<()> {
    // No change has revision 0.
    write_change(to, (0, 0), &[])
}

/// Calls `each` for every change in an image of the store, and returns the rest of the image. Only a
/// few changes are in memory at a time.
pub fn split(image: Image, each: impl FnMut(Change) -> io::Result<()>) -> io::Result<Head> {
    let mut splitter = Splitter {
        pending: Vec::new(),
        head: None,
        has_ended: false,
        each,
    };
    image(&mut splitter)?;
    let head = splitter.head.filter(|_| splitter.has_ended);
    head.ok_or_else(damaged)
}

/// Parses the bytes of a snapshot as they are written.
struct Splitter<F> {
    /// The beginning of the next item.
    pending: Vec<u8>,
    head: Option<Head>,
    has_ended: bool,
    each: F,
}

impl<F: FnMut(Change) -> io::Result<()>> Write for Splitter<F> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.pending.extend_from_slice(bytes);
        let mut rest = Input(&self.pending);
        if self.head.is_none() {
            self.head = rest.attempt(Input::head).transpose()?;
        }
        while self.head.is_some()
            && let Some((revision, position, record)) = rest.attempt(Input::change)
        {
            if revision == 0 {
                self.has_ended = true;
                break;
            }
            let Event { kv, is_delete, .. } = record::decode(record, revision)?;
            (self.each)(Change {
                position,
                kv,
                is_delete,
            })?;
        }
        let used = self.pending.len() - rest.0.len();
        self.pending.drain(..used);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The bytes that have arrived. The methods return `None` if they need more.
#[derive(Clone, Copy)]
struct Input<'b>(&'b [u8]);

impl<'b> Input<'b> {
    /// Consumes nothing unless `parse` succeeds.
    fn attempt<T>(&mut self, parse: impl FnOnce(&mut Self) -> Option<T>) -> Option<T> {
        let mut copy = *self;
        parse(&mut copy).inspect(|_| *self = copy)
    }

    fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.0.split_off(..N)?.try_into().ok()
    }

    fn number(&mut self) -> Option<i64> {
        self.array().map(i64::from_le_bytes)
    }

    /// Reads a count, and then that many items of `size` bytes.
    fn items(&mut self, size: usize) -> Option<&'b [u8]> {
        let count = usize::try_from(self.number()?).ok()?;
        self.0.split_off(..count.checked_mul(size)?)
    }

    fn change(&mut self) -> Option<(Revision, u32, &'b [u8])> {
        let (revision, position) = (self.number()?, u32::from_le_bytes(self.array()?));
        Some((revision, position, self.items(1)?))
    }

    fn head(&mut self) -> Option<io::Result<Head>> {
        if self.array()? != *MAGIC {
            return Some(Err(damaged()));
        }
        let (revision, compacted) = (self.number()?, self.number()?);
        let mut leases = Input(self.items(16)?);
        let extras = (0..self.number()?).map(|_| Some((self.items(1)?, self.items(1)?)));
        // Copy nothing before the head is complete, because it may take many attempts.
        let extras = extras.collect::<Option<Vec<_>>>()?;
        let extras = extras.into_iter().map(|(name, value)| {
            let name = str::from_utf8(name).map_err(|_| damaged())?;
            Ok((name.to_owned(), Bytes::copy_from_slice(value)))
        });
        Some(extras.collect::<io::Result<_>>().map(|extras| Head {
            revision,
            compacted: Some(compacted).filter(|it| *it >= 0),
            leases: std::iter::from_fn(|| Some((leases.number()?, leases.number()?))).collect(),
            extras,
        }))
    }
}
