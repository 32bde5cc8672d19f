//! Marks stored data with its format, so that no other version of the program misreads it.

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{Result, wire};

/// Change this whenever the format of the file, the commands or the snapshots changes.
const FORMAT: &[u8] = b"sum, format 2";
const OTHER_FORMAT: &str = "this directory is from another version of the program; \
    run it with that version, or start a new cluster in new directories";

/// Encodes a value for a file, after the name of the format.
pub fn encode(value: &impl Serialize) -> Result<Vec<u8>> {
    Ok([FORMAT, &wire::encode_stored(value)?].concat())
}

/// Decodes what [`encode`] returned. Refuses any other format.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T> {
    wire::decode_stored(bytes.strip_prefix(FORMAT).ok_or(OTHER_FORMAT)?)
}
