//! Extend: chain the checksums of the small program's log.
//!
//! `log::scan` checks each record by itself. It does not notice if a record is missing, or comes
//! from another log. Put a link to everything before it into each record. Keep the format of
//! `record::seal`, and use `log::scan` to read it; the link is part of the payload.
//!
//! When it works, use both functions in your `log.rs`. `Log` then has to keep the latest link.

use page_programs::ch12::log::{self, End};
use page_programs::ch12::{Result, record};

/// Returns the record for `payload`, and the link to pass in for the next record. The link for the
/// first record of a log is 0.
pub fn seal_linked(link: u32, payload: &[u8]) -> Result<(Vec<u8>, u32)> {
    let linked = [&link.to_le_bytes(), payload].concat();
    Ok((record::seal(&linked)?, next_link(link, payload)))
}

fn next_link(link: u32, payload: &[u8]) -> u32 {
    crc32fast::hash(&[&link.to_le_bytes(), payload].concat())
}

/// Works like `log::scan`, and returns the payloads without their links. A valid record that does
/// not continue the chain is damage.
pub fn scan_linked(bytes: &[u8]) -> (Vec<&[u8]>, End) {
    let (records, end) = log::scan(bytes);
    let (mut payloads, mut link, mut offset) = (Vec::new(), 0_u32, 0);
    for linked in records {
        let Some(payload) = linked.strip_prefix(&link.to_le_bytes()) else {
            return (payloads, End::Damaged(offset));
        };
        payloads.push(payload);
        link = next_link(link, payload);
        offset += record::HEADER + linked.len();
    }
    (payloads, end)
}
