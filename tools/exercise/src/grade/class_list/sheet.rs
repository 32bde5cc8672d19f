//! A CSV file in which cells can be replaced while every other byte stays as it is.

use std::collections::BTreeMap;
use std::ops::Range;

use csv_core::{ReadFieldResult, ReaderBuilder};

type Encode = fn(u16) -> [u8; 2];

const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

#[derive(Debug)]
pub(crate) struct Sheet {
    /// The file, with UTF-16 converted to UTF-8. In other encodings, the separators are ASCII too,
    /// so there is no need to know which it is.
    bytes: Vec<u8>,
    /// Encodes a code unit, if the file is in UTF-16.
    utf16: Option<Encode>,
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
        let all: Option<_> = b",;\t".iter().map(|it| Self::parse(file, *it)).collect();
        all.ok_or("is not a text file. If it is a workbook, save it as CSV")
    }

    fn parse(file: &[u8], separator: u8) -> Option<Self> {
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

    /// Fails if the last cell begins with a quotation mark that is never closed.
    pub(crate) fn check_quotes(&self) -> Result<(), String> {
        let longer = [&self.bytes[..], b"\nrow"].concat();
        match rows(&longer, self.separator).len() {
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
        match self.utf16 {
            Some(encode) => (String::from_utf8_lossy(&file).encode_utf16())
                .flat_map(encode)
                .collect(),
            None => file,
        }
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
                // Excel's older Western encoding has the letters of Latin-1.
                let latin = |_| cell[..length].iter().copied().map(char::from).collect();
                let text = String::from_utf8(cell[..length].to_vec()).unwrap_or_else(latin);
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
