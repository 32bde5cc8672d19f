//! A CSV file in which cells can be replaced while every other byte stays as it is.

use std::collections::BTreeMap;
use std::ops::Range;

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use csv_core::{ReadFieldResult, ReaderBuilder};
use encoding_rs::{Encoding, UTF_16BE, UTF_16LE};

const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

#[derive(Debug)]
pub(crate) struct Sheet {
    /// The file, with UTF-16 converted to UTF-8. In other encodings, the separators are ASCII too,
    /// and decoding a whole file could change bytes.
    bytes: Vec<u8>,
    encoding: &'static Encoding,
    separator: u8,
    pub(crate) rows: Vec<Row>,
}

#[derive(Debug, Default)]
pub(crate) struct Row {
    /// The cells, without quotes and surrounding spaces.
    pub(crate) cells: Vec<String>,
    spans: Vec<Range<usize>>,
}

impl Row {
    /// A spreadsheet may leave out the empty cells at the end of a row.
    pub(crate) fn cell(&self, column: usize) -> &str {
        self.cells.get(column).map_or("", String::as_str)
    }
}

impl Sheet {
    /// The file as it would be with each possible separator.
    pub(crate) fn readings(file: &[u8]) -> Result<Vec<Self>, &'static str> {
        let encoding = Encoding::for_bom(file).map_or_else(|| guess(file), |it| it.0);
        let bytes = if encoding.is_ascii_compatible() {
            Some(file.to_vec())
        } else {
            let text = encoding.decode_without_bom_handling_and_without_replacement(file);
            text.map(|it| it.as_bytes().to_vec())
        };
        let bytes = (bytes.filter(|it| !it.contains(&0))).ok_or(
            "is not a text file, or is in UTF-16 without a byte-order mark. In a spreadsheet, save it as CSV",
        )?;
        let sheet = |separator| Sheet {
            rows: rows(&bytes, separator, encoding),
            bytes: bytes.clone(),
            encoding,
            separator,
        };
        Ok(b",;\t".map(sheet).into())
    }

    /// Fails if the last cell begins with a quotation mark that is never closed.
    pub(crate) fn check_quotes(&self) -> Result<(), String> {
        let longer = [&self.bytes[..], b"\nrow"].concat();
        match rows(&longer, self.separator, self.encoding).len() {
            row if row == self.rows.len() => {
                Err(format!("has an unclosed quotation mark in row {row}"))
            }
            _ => Ok(()),
        }
    }

    /// The file with these `cells`, by row and column. They are in ASCII, and in no first column.
    pub(super) fn with_cells(&self, cells: &BTreeMap<(usize, usize), String>) -> Vec<u8> {
        let (mut file, mut copied, mut previous) = (Vec::new(), 0, None);
        for (&(row, column), text) in cells {
            let spans = &self.rows[row].spans;
            let end = spans.last().map_or(copied, |it| it.end);
            let span = spans.get(column).cloned().unwrap_or(end..end);
            file.extend(&self.bytes[copied..span.start]);
            let missing = (spans.len()..=column).filter(|it| Some((row, *it)) > previous);
            file.extend(missing.map(|_| self.separator));
            (copied, previous) = (span.end, Some((row, column)));
            let is_quoted = self.bytes[span].starts_with(b"\"");
            file.extend(field(text, self.separator, is_quoted).bytes());
        }
        file.extend(&self.bytes[copied..]);
        // `encoding_rs` does not write UTF-16.
        let encode = match self.encoding {
            it if it == UTF_16LE => u16::to_le_bytes,
            it if it == UTF_16BE => u16::to_be_bytes,
            _ => return file,
        };
        let text = String::from_utf8_lossy(&file);
        text.encode_utf16().flat_map(encode).collect()
    }

    /// A row of a new file, with commas unless this one has semicolons.
    pub(super) fn line<'a>(&self, cells: impl Iterator<Item = &'a str>) -> String {
        let separator = if self.separator == b';' { b';' } else { b',' };
        let fields: Vec<_> = cells.map(|it| field(it, separator, false)).collect();
        fields.join(&char::from(separator).to_string()) + "\n"
    }
}

fn field(text: &str, separator: u8, is_quoted: bool) -> String {
    if is_quoted || text.contains([separator.into(), '"', '\r', '\n']) {
        format!("\"{}\"", text.replace('"', "\"\""))
    } else {
        text.to_owned()
    }
}

/// Excel saves CSV in the older encoding of the computer's language.
fn guess(file: &[u8]) -> &'static Encoding {
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(file, true);
    detector.guess(None, Utf8Detection::Allow)
}

fn rows(bytes: &[u8], separator: u8, encoding: &'static Encoding) -> Vec<Row> {
    // For UTF-16, this is UTF-8.
    let encoding = encoding.output_encoding();
    let mut reader = ReaderBuilder::new().delimiter(separator).build();
    let (mut rows, mut row) = (Vec::new(), Row::default());
    let (mut cell, mut length) = (vec![0; bytes.len() + 1], 0);
    let mut start = bytes.len() - bytes.strip_prefix(BYTE_ORDER_MARK).unwrap_or(bytes).len();
    let mut at = start;
    loop {
        let (result, read, written) = reader.read_field(&bytes[at..], &mut cell[length..]);
        (at, length) = (at + read, length + written);
        match result {
            ReadFieldResult::InputEmpty => {}
            ReadFieldResult::Field { record_end } => {
                let (text, _) = encoding.decode_without_bom_handling(&cell[..length]);
                row.cells.push(text.trim().to_owned());
                // The reader has consumed the byte that ends the cell, unless the file ends here.
                row.spans.push(start..at - read.min(1));
                (start, length) = (at, 0);
                if record_end {
                    rows.push(std::mem::take(&mut row));
                }
            }
            ReadFieldResult::OutputFull | ReadFieldResult::End => return rows,
        }
    }
}
