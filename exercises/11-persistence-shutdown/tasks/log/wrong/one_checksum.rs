//! An append-only log. Each record starts with the length of its contents (8 bytes) and their
//! checksum (4 bytes).

/// The length of the header, in bytes.
const HEADER: usize = 12;

/// The content of a log file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Log {
    /// The contents of the complete records, in order.
    pub records: Vec<Vec<u8>>,
    /// Where the last of them ends, in bytes from the start of the file. Everything after it
    /// belongs to an incomplete append, and the next record overwrites it.
    pub end: usize,
}

/// The file is damaged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Damaged {
    /// Where the first damaged record starts, in bytes from the start of the file.
    pub at: usize,
}

/// Returns the bytes to append to the file for a record with these contents.
pub fn record(contents: &[u8]) -> Vec<u8> {
    let length = (contents.len() as u64).to_le_bytes();
    let mut record = length.to_vec();
    record.extend(crc32fast::hash(contents).to_le_bytes());
    record.extend(contents);
    record
}

/// Reads a file of records. The last record may be incomplete.
pub fn read(file: &[u8]) -> Result<Log, Damaged> {
    let (mut records, mut end) = (Vec::new(), 0);
    loop {
        let mut rest = &file[end..];
        let (Some(length), Some(of_contents)) = (take(&mut rest), take(&mut rest)) else {
            break;
        };
        let Some(contents) = first(rest, u64::from_le_bytes(length)) else {
            break;
        };
        if crc32fast::hash(contents) != u32::from_le_bytes(of_contents) {
            return Err(Damaged { at: end });
        }
        records.push(contents.to_vec());
        end += HEADER + contents.len();
    }
    Ok(Log { records, end })
}

/// Returns the first `length` bytes, or `None` if there are too few.
fn first(bytes: &[u8], length: u64) -> Option<&[u8]> {
    bytes.get(..usize::try_from(length).ok()?)
}

/// Consumes the first `N` bytes of `rest`, or returns `None` if there are too few.
fn take<const N: usize>(rest: &mut &[u8]) -> Option<[u8; N]> {
    let (taken, after) = rest.split_first_chunk()?;
    *rest = after;
    Some(*taken)
}
