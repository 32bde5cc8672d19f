//! Protects stored bytes with a checksum.

use super::Result;

/// The size of a record's header: a checksum and a length, of four bytes each.
pub const HEADER: usize = 8;

/// Returns a record that contains `payload`.
pub fn seal(payload: &[u8]) -> Result<Vec<u8>> {
    let length = u32::try_from(payload.len())?.to_le_bytes();
    // The checksum covers the length too. Otherwise, eight zeros would be a valid record.
    let checked = [&length, payload].concat();
    let checksum = crc32fast::hash(&checked).to_le_bytes();
    Ok([&checksum, &checked[..]].concat())
}

/// Returns the payload of the record at the start of `bytes`, and the bytes after that record.
/// Returns `None` if the record is incomplete or its checksum is wrong.
pub fn unseal(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (checksum, checked) = bytes.split_first_chunk::<4>()?;
    let (length, rest) = checked.split_first_chunk::<4>()?;
    let length = usize::try_from(u32::from_le_bytes(*length)).ok()?;
    let (payload, rest) = rest.split_at_checked(length)?;
    let is_valid = crc32fast::hash(&bytes[4..HEADER + length]) == u32::from_le_bytes(*checksum);
    is_valid.then_some((payload, rest))
}
