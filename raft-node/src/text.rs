//! Reads text files that people edit, such as lists of addresses and certificates.
//!
//! The rule: files that look the same in an editor mean the same.
//!
//! ```
//! use raft_node::text;
//!
//! let file = text::decode(b"\xef\xbb\xbf# peers\r\n a:1  # rack 4\r\n\r\nb")?;
//! let lines: Vec<_> = text::entries(&file).collect();
//! assert_eq!(lines[0].text, "a:1");
//! assert_eq!(lines[1].expected("HOST:PORT"), "line 4: expected HOST:PORT, found `b`");
//! # Ok::<(), text::DecodeError>(())
//! ```

use std::fmt;

/// The maximum number of characters of a line that an error quotes.
const MAX_QUOTE: usize = 100;

/// A run of this many base64 characters may be a key. Parts of host names are rarely this long.
const SECRET_LENGTH: usize = 32;

/// Returns the text of a file as an editor shows it. Each line ends with `\n`, and has no blanks at
/// either end.
///
/// The file may be in UTF-8, or in UTF-16 with a byte order mark, and its lines may end with LF,
/// CRLF or CR. It may consist of concatenated files, if they have the same encoding.
/// Invisible characters that come from pasting, such as zero-width spaces, are dropped. Invalid
/// bytes become U+FFFD, so they matter only outside comments.
///
/// # Errors
/// Fails if the text has a NUL character, as it does if UTF-16 is read as UTF-8.
pub fn decode(bytes: &[u8]) -> Result<String, DecodeError> {
    let (file, ..) = encoding_rs::UTF_8.decode(bytes);
    if file.contains('\0') {
        return Err(DecodeError);
    }
    let mut text = String::new();
    for line in file.lines() {
        for line in line.trim_end_matches('\r').split('\r') {
            // A byte order mark within a line begins a file that was appended to one without a
            // final newline.
            for part in line.trim_matches('\u{feff}').split('\u{feff}') {
                text += part.replace(is_invisible, "").trim();
                text.push('\n');
            }
        }
    }
    Ok(text)
}

/// A file is not text in a supported encoding. The message includes the remedy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct DecodeError;

impl fmt::Display for DecodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(
            "it has NUL characters, so it is binary, mixes encodings, or is in UTF-16 without a \
             byte order mark. If it is text, save all of it as UTF-8",
        )
    }
}

impl std::error::Error for DecodeError {}

/// Whether a character is a soft hyphen, has no width, or is the end-of-file mark of DOS.
fn is_invisible(character: char) -> bool {
    matches!(
        character,
        '\u{1a}' | '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'
    )
}

/// A line of a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Line<'a> {
    /// The number of the line, from 1.
    pub number: usize,
    /// The contents, without a comment or surrounding blanks. Never empty.
    pub text: &'a str,
}

/// Returns the entries of a list with one entry on each line. A `#` begins a comment, and empty
/// lines are skipped. Pass the result of [`decode`].
pub fn entries(text: &str) -> impl Iterator<Item = Line<'_>> {
    text.lines().zip(1..).filter_map(|(line, number)| {
        let text = line.split('#').next()?.trim();
        (!text.is_empty()).then_some(Line { number, text })
    })
}

impl Line<'_> {
    /// Returns the error message for a line that does not have the form `what`. The message quotes
    /// the line, unless it may hold a secret: somebody may have passed a key file by mistake.
    pub fn expected(&self, what: &str) -> String {
        format!(
            "line {}: expected {what}, found {}",
            self.number,
            self.quoted()
        )
    }

    fn quoted(&self) -> String {
        let is_binary = |c: char| c == char::REPLACEMENT_CHARACTER || c.is_control() && c != '\t';
        if self.text.contains(is_binary) {
            return "bytes that are not text. Save the file as UTF-8".to_owned();
        }
        // This is what another encoding looks like at the end of a file in UTF-16.
        if !self.text.contains(|c: char| c.is_ascii()) {
            return "no ASCII text. If the file mixes encodings, save all of it as UTF-8"
                .to_owned();
        }
        let is_base64 = |c: char| c.is_ascii_alphanumeric() || "+/-_".contains(c);
        let mut runs = self.text.split(|c| !is_base64(c));
        // A URL may contain a password before its `@`.
        if self.text.contains('@') || runs.any(|run| run.len() >= SECRET_LENGTH) {
            return "text that is not shown, because it may be a key or a password".to_owned();
        }
        let mut shown: String = self.text.chars().take(MAX_QUOTE).collect();
        if shown.len() < self.text.len() {
            shown += "...";
        }
        // Escaping reveals characters that only look like ASCII, such as dashes.
        let escaped = shown.chars().map(|c| match c {
            ' '..='~' => c.to_string(),
            _ => c.escape_default().to_string(),
        });
        format!("`{}`", escaped.collect::<String>())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// `text` in UTF-8, UTF-16LE and UTF-16BE.
    fn encodings(text: &str) -> [Vec<u8>; 3] {
        [
            text.into(),
            text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        ]
    }

    #[test]
    fn files_of_one_encoding_can_be_concatenated() {
        for end in ["\n", "\r\n", " \t\r\n", "\r\r\n"] {
            // In UTF-16, one byte of the character in the comment is that of LF.
            let both = "\u{feff}# \u{4e0a}\n\na:1\n\u{feff}b:2\nc:3".replace('\n', end);
            for file in encodings(&both) {
                let text = decode(&file);
                assert_eq!(text.as_deref(), Ok("# \u{4e0a}\n\na:1\nb:2\nc:3\n"));
            }
        }
    }

    #[test]
    fn utf_16_needs_a_mark_at_the_start_of_the_file() {
        let [plain, little, big] = encodings("a:1\n");
        let [_, marked, _] = encodings("\u{feff}b:2\n");
        for file in [little, big, [plain, marked].concat()] {
            assert_eq!(decode(&file), Err(DecodeError), "{file:?}");
        }
    }

    #[test]
    fn what_an_editor_does_not_show_is_dropped() {
        for file in [
            "a:1\rb:2\r",
            "\u{feff}a:1\u{feff}b:2",
            "\u{a0}a:\u{200b}1\nb:2\u{1a}",
        ] {
            let text = decode(file.as_bytes());
            assert_eq!(text.as_deref(), Ok("a:1\nb:2\n"), "{file:?}");
        }
    }

    #[test]
    fn an_error_quotes_the_line_but_no_secret() {
        let error = |file: &[u8]| Some(entries(&decode(file).ok()?).next()?.expected("X"));
        let error = |file: &[u8]| error(file).expect("the file has an entry");
        assert_eq!(
            error("# a\n\na\u{2013}b # c".as_bytes()),
            "line 3: expected X, found `a\\u{2013}b`"
        );
        for secret in [
            &b"c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0c2U="[..],
            b"http://root:c2Vj@a:1",
            b"c2Vj\x93\x01\xfe",
        ] {
            assert!(!error(secret).contains("c2Vj"), "{}", error(secret));
        }
        assert!(error(b"\xff\xfe\n\0a:1\n").contains("mixes encodings"));
        assert!(error(&b"a.".repeat(9000)).len() < 2 * MAX_QUOTE);
    }

    proptest! {
        #[test]
        fn any_bytes_can_be_read(
            bytes in prop::collection::vec(prop::sample::select(b"\0\n\ra#\xff\xfe\xd8".to_vec()), 0..20)
        ) {
            for line in entries(&decode(&bytes).unwrap_or_default()) {
                prop_assert!(!line.expected("X").contains(char::is_control));
            }
        }
    }
}
