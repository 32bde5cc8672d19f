//! A CSV file in which cells can be replaced while every other byte stays as it is.

use std::collections::BTreeMap;
use std::ops::Range;

use csv_core::{ReadFieldResult, ReaderBuilder};

type Encode = fn(u16) -> [u8; 2];

const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

#[derive(Debug)]
pub(super) struct Sheet {
    /// The file, with UTF-16 converted to UTF-8. In other encodings, the separators are ASCII too,
    /// so there is no need to know which it is.
    bytes: Vec<u8>,
    /// Encodes a code unit, if the file is in UTF-16.
    utf16: Option<Encode>,
    separator: u8,
    pub(super) rows: Vec<Row>,
}

#[derive(Debug, Default)]
pub(super) struct Row {
    /// The cells, without quotes and surrounding spaces.
    pub(super) cells: Vec<String>,
    spans: Vec<Range<usize>>,
}

impl Row {
    /// A spreadsheet may leave out the empty cells at the end of a row.
    pub(super) fn cell(&self, column: usize) -> &str {
        self.cells.get(column).map_or("", String::as_str)
    }
}

impl Sheet {
    /// Returns `None` if the file is not text.
    pub(super) fn parse(file: &[u8], separator: u8) -> Option<Self> {
        let (bytes, utf16): (_, Option<Encode>) = match file {
            [0xFF, 0xFE, ..] | [_, 0, ..] => (
                from_utf16(file, u16::from_le_bytes)?,
                Some(u16::to_le_bytes),
            ),
            [0xFE, 0xFF, ..] | [0, ..] => (
                from_utf16(file, u16::from_be_bytes)?,
                Some(u16::to_be_bytes),
            ),
            _ => (file.to_vec(), None),
        };
        (!bytes.contains(&0)).then(|| Sheet {
            rows: rows(&bytes, separator),
            bytes,
            utf16,
            separator,
        })
    }

    /// Whether the last cell begins with a quotation mark that is never closed.
    pub(super) fn ends_in_quotes(&self) -> bool {
        let longer = [&self.bytes[..], b"\nrow"].concat();
        rows(&longer, self.separator).len() == self.rows.len()
    }

    /// The file with these `numbers`, by row, in `column`, which must not be the first.
    pub(super) fn with_numbers(&self, column: usize, numbers: &BTreeMap<usize, String>) -> Vec<u8> {
        let (mut file, mut copied) = (Vec::new(), 0);
        for (row, number) in numbers {
            let spans = &self.rows[*row].spans;
            let end = spans.last().map_or(copied, |it| it.end);
            let span = spans.get(column).cloned().unwrap_or(end..end);
            file.extend(&self.bytes[copied..span.start]);
            file.extend((spans.len()..=column).map(|_| self.separator));
            copied = span.end;
            let is_quoted =
                self.bytes[span].starts_with(b"\"") || number.as_bytes().contains(&self.separator);
            let quote = if is_quoted { "\"" } else { "" };
            file.extend(format!("{quote}{number}{quote}").bytes());
        }
        file.extend(&self.bytes[copied..]);
        match self.utf16 {
            Some(encode) => (String::from_utf8_lossy(&file).encode_utf16())
                .flat_map(encode)
                .collect(),
            None => file,
        }
    }
}

fn from_utf16(file: &[u8], decode: fn([u8; 2]) -> u16) -> Option<Vec<u8>> {
    let (pairs, []) = file.as_chunks() else {
        return None;
    };
    let units: Vec<_> = pairs.iter().copied().map(decode).collect();
    String::from_utf16(&units).ok().map(String::into_bytes)
}

fn rows(bytes: &[u8], separator: u8) -> Vec<Row> {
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
                let text = String::from_utf8_lossy(&cell[..length]);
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
