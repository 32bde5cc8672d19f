//! How the file and snapshots encode a change.

use std::borrow::Cow;
use std::io::{self, Write};

use bytes::Bytes;

use crate::api::{Event, KeyValue, Revision};
use crate::changes::layer::Place;

const PUT: u8 = 0;
/// In the file, the kind `DELETE + n` is a put that lacks `n` [pieces](crate::storage::tables::pieces).
const DELETE: u8 = 1;
/// Only in the file: a put whose [`Numbers`] are encoded with `postcard`, which saves about 20 bytes.
const SHORT_PUT: u8 = u8::MAX;

/// The `create_revision`, the `version` and the `lease` of a put.
type Numbers = [i64; 3];

/// The bytes of a put and of a deletion that are neither key nor value.
pub(crate) const PUT_HEADER: usize = 29;
const DELETE_HEADER: usize = 5;

impl Event {
    pub(crate) fn put(kv: KeyValue) -> Self {
        Event {
            kv,
            prev_kv: None,
            is_delete: false,
        }
    }

    pub(crate) fn deletion(key: Bytes, revision: Revision) -> Self {
        Event {
            kv: KeyValue {
                key,
                mod_revision: revision,
                ..KeyValue::default()
            },
            prev_kv: None,
            is_delete: true,
        }
    }

    /// The state of the key after this change. `None` after a deletion.
    pub(crate) fn after(&self) -> Option<&KeyValue> {
        (!self.is_delete).then_some(&self.kv)
    }
}

/// Encodes the state of a key after a change. `kv` is `None` after a deletion.
pub(crate) fn encode(key: &[u8], kv: Option<&KeyValue>, to: &mut Vec<u8>) {
    to.clear();
    to.push(if kv.is_some() { PUT } else { DELETE });
    // Keys are at most as long as a command, so this never truncates.
    to.extend(u32::try_from(key.len()).unwrap_or(u32::MAX).to_le_bytes());
    to.extend(key);
    if let Some(kv) = kv {
        for number in [kv.create_revision, kv.version, kv.lease] {
            to.extend(number.to_le_bytes());
        }
        to.extend(&kv.value);
    }
}

/// Decodes a change, which has no previous value.
pub(crate) fn decode(bytes: &[u8], revision: Revision) -> io::Result<Event> {
    if bytes.first() == Some(&SHORT_PUT) {
        return Err(damaged());
    }
    decode_row(bytes, revision)
}

/// Decodes a row of the file that has no pieces. Unlike [`decode`], it accepts a short row.
pub(crate) fn decode_row(row: &[u8], revision: Revision) -> io::Result<Event> {
    parse(row, revision).ok_or_else(damaged)
}

/// Returns the key of a change and whether it is a put, without copying anything.
pub(crate) fn peek(bytes: &[u8]) -> io::Result<(&[u8], bool)> {
    let (kind, key, _) = split(bytes).ok_or_else(damaged)?;
    Ok((key, kind != DELETE))
}

/// Where the value of a put begins. For a deletion, that is beyond its end.
pub(crate) fn value_start(bytes: &[u8]) -> io::Result<usize> {
    Ok(PUT_HEADER + peek(bytes)?.0.len())
}

/// The number of pieces that a row of the file lacks.
pub(crate) fn pieces(row: &[u8]) -> u8 {
    let kind = row.first().filter(|kind| **kind != SHORT_PUT);
    kind.map_or(0, |kind| kind.saturating_sub(DELETE))
}

/// Returns a put as a short row for the file, or `None` for any other change.
pub(crate) fn shorten(bytes: &[u8]) -> Option<Vec<u8>> {
    let (_, key, rest) = split(bytes).filter(|(kind, ..)| *kind == PUT)?;
    let (numbers, value) = split_numbers(PUT, rest)?;
    let mut buffer = [0; 30];
    let numbers = postcard::to_slice(&numbers, &mut buffer).ok()?;
    Some([&[SHORT_PUT], &bytes[1..DELETE_HEADER], key, numbers, value].concat())
}

/// Undoes [`shorten`], and leaves other rows as they are.
pub(crate) fn expand(row: &[u8]) -> io::Result<Cow<'_, [u8]>> {
    let (SHORT_PUT, key, rest) = split(row).ok_or_else(damaged)? else {
        return Ok(row.into());
    };
    let (numbers, value) = split_numbers(SHORT_PUT, rest).ok_or_else(damaged)?;
    let numbers = numbers.map(i64::to_le_bytes);
    Ok([
        &[PUT],
        &row[1..DELETE_HEADER],
        key,
        numbers.as_flattened(),
        value,
    ]
    .concat()
    .into())
}

/// Splits what follows the key of a put into its numbers and its value.
fn split_numbers(kind: u8, mut rest: &[u8]) -> Option<(Numbers, &[u8])> {
    if kind == SHORT_PUT {
        return postcard::take_from_bytes(rest).ok();
    }
    let mut number = || {
        let (number, after) = rest.split_first_chunk()?;
        rest = after;
        Some(i64::from_le_bytes(*number))
    };
    Some(([number()?, number()?, number()?], rest))
}

pub(crate) fn set_pieces(put: &mut [u8], count: u8) {
    put[0] = if count == 0 { PUT } else { DELETE + count };
}

/// Splits a change into its kind, its key and the rest.
fn split(bytes: &[u8]) -> Option<(u8, &[u8], &[u8])> {
    let (kind, rest) = bytes.split_first()?;
    let (length, rest) = rest.split_first_chunk()?;
    let length = usize::try_from(u32::from_le_bytes(*length)).ok()?;
    let (key, rest) = rest.split_at_checked(length)?;
    Some((*kind, key, rest))
}

fn parse(bytes: &[u8], revision: Revision) -> Option<Event> {
    let (kind, key, rest) = split(bytes)?;
    let key = Bytes::copy_from_slice(key);
    if kind == DELETE {
        return rest.is_empty().then(|| Event::deletion(key, revision));
    }
    let ([create_revision, version, lease], value) = split_numbers(kind, rest)?;
    let kv = KeyValue {
        key,
        create_revision,
        mod_revision: revision,
        version,
        lease,
        value: Bytes::copy_from_slice(value),
    };
    matches!(kind, PUT | SHORT_PUT).then(|| Event::put(kv))
}

/// The size of the key and the value in an encoded change.
pub(crate) fn size(bytes: &[u8]) -> usize {
    split(bytes).map_or(0, |(kind, key, rest)| {
        key.len() + split_numbers(kind, rest).map_or(0, |(_, value)| value.len())
    })
}

/// Appends an encoded change to a snapshot.
pub(crate) fn write_change(to: &mut impl Write, place: Place, record: &[u8]) -> io::Result<()> {
    to.write_all(&place.0.to_le_bytes())?;
    to.write_all(&place.1.to_le_bytes())?;
    write_bytes(to, record)
}

pub(crate) fn write_length(to: &mut impl Write, length: usize) -> io::Result<()> {
    to.write_all(&(length as u64).to_le_bytes())
}

pub(crate) fn write_bytes(to: &mut impl Write, bytes: &[u8]) -> io::Result<()> {
    write_length(to, bytes.len())?;
    to.write_all(bytes)
}

/// The error for data that no version of this program could have written.
pub(crate) fn damaged() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "the data is damaged")
}
