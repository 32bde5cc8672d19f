//! Stores large values in pieces that fill their pages.
//!
//! The database rounds the page of a large row up to a power of two, which can double its size. So
//! the end of such a value moves to the table [`PIECES`], in rows that are exactly one page long.
//! The row in [`CHANGES`] keeps the key and the rest, and says how many pieces there are.
//!
//! Small rows are [shortened](record::shorten) instead, which makes up for a part of the index.
//! Pieces and short rows together are the *dense format*.

use std::borrow::Cow;
use std::io;
use std::ops::Bound;

use redb::{AccessGuard, ReadableTable, Table, WriteTransaction};

use super::{CHANGES, DENSE_FORMAT, META, PIECES, Piece, Tables};
use crate::changes::layer::Place;
use crate::changes::record::{self, damaged};
use crate::storage::file::failed;

/// The first cluster version whose programs all read the dense format.
pub(crate) const SINCE_VERSION: u32 = 4;

/// The size of the smallest page, in bytes.
const PAGE: usize = 4096;

/// What a page with one piece needs for its header, the row's key and its length, in bytes.
const OVERHEAD: usize = 4 + 13 + 4;

/// Rows of up to this many bytes are shortened. In longer ones, the saving is not worth a copy.
const SMALL_ROW: usize = 1000;

/// The lengths of the pieces to cut off the end of a row of `length` bytes, in that order. Only the
/// bytes from `value_start` on may move.
pub(crate) fn lengths(mut length: usize, value_start: usize) -> impl Iterator<Item = usize> {
    // Each piece costs a read, so a small saving is not worth one.
    let tolerance = (length / 32).max(PAGE / 2);
    std::iter::from_fn(move || {
        let (needed, movable) = (length + OVERHEAD, length.saturating_sub(value_start));
        let wasted = needed.next_power_of_two() - needed;
        if needed <= PAGE || wasted <= tolerance || movable < PAGE / 2 {
            return None;
        }
        let page = PAGE.max(1 << (movable + OVERHEAD).ilog2());
        let piece = movable.min(page - OVERHEAD);
        length -= piece;
        Some(piece)
    })
}

/// Appends an encoded change, whose place must be after all others.
pub(crate) type Append<'a> = dyn FnMut(Place, &[u8]) -> io::Result<()> + 'a;

/// Appends the changes that `fill` provides. Unless `is_dense`, older programs can read the result.
pub(crate) fn append<T>(
    txn: &WriteTransaction,
    is_dense: bool,
    fill: impl FnOnce(&mut Append) -> io::Result<T>,
) -> io::Result<T> {
    let mut changes = txn.open_table(CHANGES).map_err(failed)?;
    let mut pieces = txn.open_table(PIECES).map_err(failed)?;
    // A cursor fills whole pages, while each single insert would search the tree and copy a page.
    let mut changes = changes
        .upper_bound_mut(Bound::<Place>::Unbounded)
        .map_err(failed)?;
    let mut pieces = pieces
        .upper_bound_mut(Bound::<Piece>::Unbounded)
        .map_err(failed)?;
    let mut needs_new_format = false;
    let result = fill(&mut |place, mut row| {
        let (value_start, mut count) = (record::value_start(row)?, 0);
        for length in lengths(row.len(), value_start).take_while(|_| is_dense) {
            let piece;
            (row, piece) = row.split_at(row.len() - length);
            let key = (place.0, place.1, count);
            pieces.insert_before(key, piece).map_err(failed)?;
            count += 1;
        }
        let mut row = Cow::from(row);
        if count > 0 {
            record::set_pieces(row.to_mut(), count);
        } else if is_dense
            && row.len() <= SMALL_ROW
            && let Some(short) = record::shorten(&row)
        {
            row = short.into();
        }
        needs_new_format |= matches!(row, Cow::Owned(_));
        changes.insert_before(place, &*row).map_err(failed)
    })?;
    changes.close().map_err(failed)?;
    pieces.close().map_err(failed)?;
    if needs_new_format {
        let mut meta = txn.open_table(META).map_err(failed)?;
        meta.insert("format", DENSE_FORMAT).map_err(failed)?;
    }
    Ok(result)
}

/// Deletes the pieces of a `row` of [`CHANGES`]. Returns their size, in bytes.
pub(crate) fn remove(
    pieces: &mut Table<Piece, &'static [u8]>,
    place: Place,
    row: &[u8],
) -> io::Result<usize> {
    let mut bytes = 0;
    for number in 0..record::pieces(row) {
        let piece = pieces.remove((place.0, place.1, number)).map_err(failed)?;
        bytes += piece.map_or(0, |piece| piece.value().len());
    }
    Ok(bytes)
}

impl Tables {
    /// The size of a `row` of [`CHANGES`] together with its pieces, in bytes.
    pub(crate) fn stored_size(&self, place: Place, row: &[u8]) -> io::Result<usize> {
        let sizes = (0..record::pieces(row)).map(|it| Ok(self.piece(place, it)?.value().len()));
        Ok(row.len() + sizes.sum::<io::Result<usize>>()?)
    }

    fn piece(&self, place: Place, number: u8) -> io::Result<AccessGuard<'_, &'static [u8]>> {
        let pieces = self.pieces.as_ref().ok_or_else(damaged)?;
        let piece = pieces.get((place.0, place.1, number)).map_err(failed)?;
        piece.ok_or_else(damaged)
    }

    /// Returns the encoded change that begins with a `row` of [`CHANGES`].
    pub(crate) fn join<'r>(&self, place: Place, row: &'r [u8]) -> io::Result<Cow<'r, [u8]>> {
        let count = record::pieces(row);
        if count == 0 {
            return record::expand(row);
        }
        let mut whole = row.to_vec();
        record::set_pieces(&mut whole, 0);
        for number in (0..count).rev() {
            whole.extend_from_slice(self.piece(place, number)?.value());
        }
        Ok(whole.into())
    }
}
