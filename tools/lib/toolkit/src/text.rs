//! Reads text files in common encodings, with any line endings.
//!
//! Editors and shells save the same text in different forms: with a byte-order mark, as UTF-16 (`>`
//! in Windows PowerShell), with CRLF line endings, without a newline at the end. All these forms
//! are normalized to text that has no byte-order mark and ends each line with `\n`. A file that is
//! neither UTF-8 nor UTF-16 with a mark causes an error that gives the line and the column. This
//! module does not try other encodings, because a wrong guess would change the text silently.

use std::fmt;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use encoding_rs::UTF_8;

use crate::failure::Failure;

/// The longest file that [`read`] accepts, in bytes.
pub const MAX_BYTES: u64 = 64 << 20;

/// The byte-order mark, as a character.
const MARK: char = '\u{feff}';

/// Reads the text file at `path`.
pub fn read(path: &Path) -> Result<String, ReadError> {
    let failed = |reason| ReadError {
        path: path.to_owned(),
        reason,
    };
    let mut bytes = Vec::new();
    File::open(path)
        .and_then(|file| file.take(MAX_BYTES + 1).read_to_end(&mut bytes))
        .map_err(|error| failed(Reason::Io(error)))?;
    if bytes.len() as u64 > MAX_BYTES {
        return Err(failed(Reason::TooLong));
    }
    decode(&bytes).map_err(|error| failed(Reason::Encoding(error)))
}

/// Decodes the content of a text file: UTF-8, or UTF-16 with a byte-order mark.
pub fn decode(bytes: &[u8]) -> Result<String, DecodeError> {
    let (text, encoding, is_malformed) = UTF_8.decode(bytes);
    if let Some((before, _)) = text.split_once('\0') {
        return Err(DecodeError::after(before, Found::Nul));
    }
    if !is_malformed {
        return Ok(with_plain_lines(text.trim_start_matches(MARK)));
    }
    Err(match bytes.utf8_chunks().next() {
        Some(chunk) if encoding == UTF_8 => {
            DecodeError::after(chunk.valid(), Found::NotUtf8(chunk.invalid()[0]))
        }
        _ => {
            let before = text.split(char::REPLACEMENT_CHARACTER).next();
            DecodeError::after(before.unwrap_or_default(), Found::NotUtf16)
        }
    })
}

/// Whether a program that reads only UTF-8, such as the Rust compiler, can read `bytes`.
pub fn is_utf8(bytes: &[u8]) -> bool {
    // ASCII text that is encoded as UTF-16 is also valid UTF-8, but every second byte is NUL. So
    // reject text that contains a NUL.
    str::from_utf8(bytes).is_ok_and(|text| !text.contains('\0'))
}

/// Ends each line with `\n`, including the last.
fn with_plain_lines(text: &str) -> String {
    // Some old programs end lines with a carriage return alone.
    let line_end = if text.contains('\n') { "\r\n" } else { "\r" };
    let mut text = text.replace(line_end, "\n");
    if !text.is_empty() && !text.ends_with('\n') {
        text.push('\n');
    }
    text
}

/// Why a text file could not be read. The message names the file.
#[derive(Debug)]
pub struct ReadError {
    path: PathBuf,
    reason: Reason,
}

#[derive(Debug)]
enum Reason {
    Io(io::Error),
    TooLong,
    Encoding(DecodeError),
}

impl fmt::Display for ReadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "cannot read {}: ", self.path.display())?;
        match &self.reason {
            Reason::Io(error) => error.fmt(f),
            Reason::TooLong => write!(f, "it is longer than {} MiB", MAX_BYTES >> 20),
            Reason::Encoding(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for ReadError {}

impl From<ReadError> for Failure {
    fn from(error: ReadError) -> Self {
        Failure::Failed(error.to_string())
    }
}

/// An error for bytes that are not valid text. The message gives their position, and says what to
/// do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DecodeError {
    line: usize,
    column: usize,
    found: Found,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Found {
    /// The first invalid byte.
    NotUtf8(u8),
    NotUtf16,
    Nul,
}

impl DecodeError {
    fn after(text: &str, found: Found) -> Self {
        let line_start = text.rfind('\n').map_or(0, |end| end + 1);
        DecodeError {
            line: text.matches('\n').count() + 1,
            column: text[line_start..].chars().count() + 1,
            found,
        }
    }
}

impl fmt::Display for DecodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.found {
            Found::NotUtf8(byte) => write!(f, "the byte 0x{byte:02X} is not valid UTF-8")?,
            Found::NotUtf16 => f.write_str("the text is not valid UTF-16")?,
            Found::Nul => f.write_str(
                "there is a NUL character, so this is UTF-16 without a byte-order mark, or not a \
                 text file",
            )?,
        }
        let DecodeError { line, column, .. } = self;
        write!(f, " (line {line}, column {column}). Save the file as UTF-8")
    }
}

impl std::error::Error for DecodeError {}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "// Zoë, 李\nfn main() {}\n";

    fn utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn every_form_of_a_text_is_read_as_the_same_text() {
        let marked = format!("{MARK}{TEXT}");
        let windows = TEXT.replace('\n', "\r\n");
        for (form, bytes) in [
            ("UTF-8", TEXT.as_bytes().to_vec()),
            ("UTF-8 with a mark", marked.as_bytes().to_vec()),
            ("CRLF", windows.as_bytes().to_vec()),
            ("CR", TEXT.replace('\n', "\r").into_bytes()),
            ("no final newline", TEXT.trim_end().as_bytes().to_vec()),
            ("UTF-16LE", utf16(&marked, u16::to_le_bytes)),
            ("UTF-16BE", utf16(&marked, u16::to_be_bytes)),
            (
                "as PowerShell writes it",
                utf16(&format!("{MARK}{windows}"), u16::to_le_bytes),
            ),
        ] {
            assert_eq!(decode(&bytes).as_deref(), Ok(TEXT), "{form}");
            let is_utf16 = form.contains("UTF-16") || form.contains("PowerShell");
            assert_eq!(is_utf8(&bytes), !is_utf16, "{form}");
        }
    }

    #[test]
    fn a_file_without_text_stays_empty() {
        for bytes in [&b""[..], b"\xEF\xBB\xBF", b"\xFF\xFE", b"\xFE\xFF"] {
            assert_eq!(decode(bytes).as_deref(), Ok(""));
        }
    }

    #[test]
    fn bytes_that_are_not_text_are_an_error_with_their_position() {
        for (bytes, expected) in [
            (
                &b"// caf\xE9\n"[..],
                "byte 0xE9 is not valid UTF-8 (line 1, column 7)",
            ),
            (b"a\nb\xC3", "0xC3 is not valid UTF-8 (line 2, column 2)"),
            (b"\xFF\xFEa\0\n\0b", "not valid UTF-16 (line 2, column 1)"),
            (
                b"\xFF\xFEa\0\0\xD8b\0",
                "not valid UTF-16 (line 1, column 2)",
            ),
            (
                b"PK\x03\x04\x14\0\0\0\x08\0",
                "not a text file (line 1, column 6)",
            ),
            (b"a\0\xEB\0", "UTF-16 without a byte-order mark"),
            (b"\0a\0\n", "UTF-16 without a byte-order mark"),
            (b"a stray NUL\0 in a text", "(line 1, column 12)"),
        ] {
            let error = decode(bytes).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
            assert!(error.ends_with("Save the file as UTF-8"), "{error}");
        }
    }

    #[test]
    fn an_error_names_the_file() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("notes.txt");
        let error = read(&file).unwrap_err().to_string();
        assert!(error.contains("notes.txt: "), "{error}");
        std::fs::write(&file, b"\xE9").unwrap();
        let error = read(&file).unwrap_err().to_string();
        assert!(error.contains("notes.txt: the byte 0xE9"), "{error}");
        std::fs::write(&file, TEXT).unwrap();
        assert_eq!(read(&file).unwrap(), TEXT);
    }

    #[test]
    fn a_file_beyond_the_limit_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("huge.txt");
        // A sparse file: it takes no space.
        File::create(&file).unwrap().set_len(1 << 40).unwrap();
        let error = read(&file).unwrap_err().to_string();
        assert!(error.contains("longer than 64 MiB"), "{error}");
    }
}
