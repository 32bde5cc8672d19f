//! Extend: chain the checksums of the small program's log.
//!
//! The tests use our copy of the chapter's program, not your crate.
//!
//! `log::scan` checks each record by itself. It does not notice if a record is missing, or comes
//! from another log. Put a link to everything before it into each record. Keep the format of
//! `record::seal`, and use `log::scan` to read it; the link is part of the payload.
//!
//! When it works, use both functions in your `log.rs`. `Log` then has to keep the latest link.

use page_programs::ch12::Result;
use page_programs::ch12::log::End;

/// Returns the record for `payload`, and the link to pass in for the next record. The link for the
/// first record of a log is 0.
pub fn seal_linked(link: u32, payload: &[u8]) -> Result<(Vec<u8>, u32)> {
    todo!("seal_linked: what must the next link depend on?")
}

/// Works like `log::scan`, and returns the payloads without their links. A valid record that does
/// not continue the chain is damage.
pub fn scan_linked(bytes: &[u8]) -> (Vec<&[u8]>, End) {
    todo!("scan_linked: follow the chain")
}
