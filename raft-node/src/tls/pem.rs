//! Reads PEM files as people save and concatenate them.
//!
//! PEM parsers skip whatever they do not recognize, so a damaged boundary line would drop a
//! certificate in silence. Here it is an error. No error quotes the contents of a block, because the
//! block may be a private key.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use crate::text::{self, Line};

/// The maximum size of a file, in bytes.
const MAX_FILE: u64 = 1 << 20;

/// The dashes of a boundary in UTF-8, and in the other byte order, when they are read as UTF-16.
/// Such a block would pass for the text between two blocks.
const MISREAD_DASHES: [&str; 2] = ["\u{2d2d}\u{2d2d}", "\u{2d00}\u{2d00}"];

/// Returns the blocks of a file in the standard form, without the text around them.
pub(super) fn read(path: &Path) -> Result<String, String> {
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(MAX_FILE + 1).read_to_end(&mut bytes));
    if read.map_err(|error| error.to_string())? as u64 > MAX_FILE {
        return Err("it is larger than 1 MiB".to_owned());
    }
    let text = text::decode(&bytes).map_err(|error| {
        format!("expected the PEM format, but {error}. To convert DER, use `openssl`")
    })?;
    if MISREAD_DASHES.iter().any(|dashes| text.contains(dashes)) {
        return Err(
            "it begins in UTF-16 and goes on in another encoding. Save each part as UTF-8, and \
             concatenate them again"
                .to_owned(),
        );
    }
    blocks(&text)
}

fn blocks(text: &str) -> Result<String, String> {
    let mut pem = String::new();
    // The label of the current block, and the number of its first line.
    let mut open: Option<(String, usize)> = None;
    for line in text::entries(text) {
        // Concatenating files without final newlines puts two boundaries on one line.
        let parts = line.text.replace("-----BEGIN ", "\n-----BEGIN ");
        for part in parts.lines().map(str::trim).filter(|part| !part.is_empty()) {
            match (&open, label(part, "BEGIN"), label(part, "END")) {
                (None, Some(label), _) => open = Some((label.to_owned(), line.number)),
                (None, ..) if resembles_boundary(part) => {
                    return Err(unexpected(line, "BEGIN ..."));
                }
                (None, ..) => continue,
                (Some((label, _)), _, Some(end)) if label == end => open = None,
                (Some(_), ..) if part.contains("ENCRYPTED") && part.starts_with("Proc-Type") => {
                    return Err("expected a private key without a password".to_owned());
                }
                (Some(_), ..) if is_base64(part) => {}
                (Some((label, _)), ..) => return Err(unexpected(line, &format!("END {label}"))),
            }
            pem.extend([part, "\n"]);
        }
    }
    match open {
        Some((label, number)) => Err(format!(
            "line {number}: the PEM block has no `-----END {label}-----`. Was the file cut off?"
        )),
        None => Ok(pem),
    }
}

/// Returns the label of a boundary such as `-----BEGIN CERTIFICATE-----`.
fn label<'a>(line: &'a str, word: &str) -> Option<&'a str> {
    let inner = line.strip_prefix("-----")?.strip_suffix("-----")?;
    let label = inner.strip_prefix(word)?.strip_prefix(' ')?;
    let is_valid = |c: char| c.is_ascii_uppercase() || c.is_ascii_digit() || c == ' ';
    label.chars().all(is_valid).then_some(label)
}

fn resembles_boundary(line: &str) -> bool {
    let has = |words: &[&str]| words.iter().any(|word| line.contains(word));
    has(&["BEGIN ", "END "]) && has(&["CERTIFICATE", "PRIVATE KEY", "X509 CRL"])
}

fn is_base64(line: &str) -> bool {
    line.chars()
        .all(|c| c.is_ascii_alphanumeric() || "+/= \t".contains(c))
}

fn unexpected(line: Line<'_>, boundary: &str) -> String {
    // A damaged boundary is safe to quote, unless it shares its line with a part of the block.
    let has_data = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    if resembles_boundary(line.text) && !line.text.contains(has_data) {
        return line.expected(&format!("the PEM boundary `-----{boundary}-----`"));
    }
    format!(
        "line {}: expected base64 or the PEM boundary `-----{boundary}-----`, on a line of its own",
        line.number
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn concatenated_files_give_all_their_blocks_or_an_error() {
        let block = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
        let mut forms = Vec::new();
        for text in [block, block.trim_end(), &block.replace('\n', "\r\n")] {
            let marked = format!("\u{feff}{text}");
            let units = || marked.encode_utf16();
            forms.extend([
                ("UTF-8", Vec::from(text)),
                ("UTF-8", marked.clone().into()),
                ("UTF-16LE", units().flat_map(u16::to_le_bytes).collect()),
                ("UTF-16BE", units().flat_map(u16::to_be_bytes).collect()),
            ]);
        }
        let file = tempfile::NamedTempFile::new().expect("a file can be created");
        for (first, a) in &forms {
            for (second, b) in &forms {
                std::fs::write(&file, [&a[..], b].concat()).expect("the file can be written");
                let read = read(file.path());
                if first == second {
                    assert_eq!(read, Ok(block.repeat(2)), "{first}");
                } else {
                    let why = read.expect_err("the encodings differ");
                    assert!(why.contains("as UTF-8"), "{first}, {second}: {why}");
                }
            }
        }
    }
}
