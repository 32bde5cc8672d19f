//! Reads text files that people edit, such as lists of addresses and certificates.
//!
//! The rule: files that look the same in an editor mean the same.
//!
//! ```
//! use raft_node::text;
//!
//! let file = text::decode(b"\xef\xbb\xbf# peers\r\n a:1  # rack 4\r\n\r\nb");
//! let lines: Vec<_> = text::entries(&file).collect();
//! assert_eq!(lines[0].text, "a:1");
//! assert_eq!(lines[1].expected("HOST:PORT"), "line 4: expected HOST:PORT, found `b`");
//! ```

/// The maximum number of characters of a line that an error quotes.
const MAX_QUOTE: usize = 100;

/// A run of this many base64 characters may be a key. Parts of host names are rarely this long.
const SECRET_LENGTH: usize = 32;

/// Returns the text of a file as an editor shows it. Each line ends with `\n`, and has no blanks at
/// either end.
///
/// The file may be in UTF-8 or UTF-16, with or without byte order marks, and its lines may end with
/// LF, CRLF or CR. The encoding may change between lines, as it does when files are concatenated.
/// Invisible characters that come from pasting, such as zero-width spaces, are dropped. Invalid
/// bytes become U+FFFD, so they matter only outside comments.
pub fn decode(mut bytes: &[u8]) -> String {
    let (mut text, mut encoding) = (String::new(), Encoding::Utf8);
    while !bytes.is_empty() {
        encoding = encoding.of_next_line(bytes);
        let line = encoding.take_line(&mut bytes);
        let line = line.trim_end_matches('\n').trim_end_matches('\r');
        for line in line.split('\r') {
            // A byte order mark within a line begins a file that was appended to one without a
            // final newline.
            for part in line.trim_matches('\u{feff}').split('\u{feff}') {
                text += part.replace(is_invisible, "").trim();
                text.push('\n');
            }
        }
    }
    text
}

/// Whether a character is a soft hyphen, has no width, or is the end-of-file mark of DOS.
fn is_invisible(character: char) -> bool {
    matches!(
        character,
        '\u{1a}' | '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'
    )
}

#[derive(Clone, Copy)]
enum Encoding {
    Utf8,
    Utf16(fn([u8; 2]) -> u16),
}

impl Encoding {
    /// Returns the encoding of the line at the start of `bytes`. `self` is that of the line before.
    fn of_next_line(self, bytes: &[u8]) -> Encoding {
        match bytes {
            [0xff, 0xfe, ..] | [1..0x80, 0, ..] => Encoding::Utf16(u16::from_le_bytes),
            [0xfe, 0xff, ..] | [0, 1..0x80, ..] => Encoding::Utf16(u16::from_be_bytes),
            [0xef, 0xbb, 0xbf, ..] | [1..0x80, 1..0x80, ..] | [_] => Encoding::Utf8,
            _ => self,
        }
    }

    /// Removes the first line from `bytes`, and returns it with its LF.
    fn take_line(self, bytes: &mut &[u8]) -> String {
        let (line, length) = match self {
            Encoding::Utf8 => {
                let end = bytes.iter().position(|byte| *byte == b'\n');
                let length = end.map_or(bytes.len(), |end| end + 1);
                (String::from_utf8_lossy(&bytes[..length]).into(), length)
            }
            Encoding::Utf16(unit) => {
                let units = bytes.as_chunks().0.iter().map(|pair| unit(*pair));
                let end = units.clone().position(|unit| unit == u16::from(b'\n'));
                let count = end.map_or(units.len(), |end| end + 1);
                let line: Vec<_> = units.take(count).collect();
                (String::from_utf16_lossy(&line), 2 * count)
            }
        };
        *bytes = &bytes[length..];
        line
    }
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

    /// `text` in each encoding, with and without a byte order mark, and with each line ending.
    fn forms(text: &str) -> Vec<Vec<u8>> {
        let mut forms = Vec::new();
        for mark in ["", "\u{feff}"] {
            for end in ["\n", "\r\n", " \t\r\n", "\r\r\n"] {
                let text = mark.to_owned() + &text.replace('\n', end);
                forms.push(text.encode_utf16().flat_map(u16::to_le_bytes).collect());
                forms.push(text.encode_utf16().flat_map(u16::to_be_bytes).collect());
                forms.push(text.into_bytes());
            }
        }
        forms
    }

    #[test]
    fn files_of_any_two_forms_can_be_concatenated() {
        // In UTF-16, one byte of the character in the comment is that of LF.
        for first in forms("# \u{4e0a}\n\na:1\n") {
            for second in forms("b:2\nc:3") {
                let both = [&first[..], &second].concat();
                assert_eq!(decode(&both), "# \u{4e0a}\n\na:1\nb:2\nc:3\n", "{both:?}");
            }
        }
    }

    #[test]
    fn what_an_editor_does_not_show_is_dropped() {
        for file in [
            "a:1\rb:2\r",
            "\u{feff}a:1\u{feff}b:2",
            "\u{a0}a:\u{200b}1\nb:2\u{1a}",
        ] {
            assert_eq!(decode(file.as_bytes()), "a:1\nb:2\n", "{file:?}");
        }
    }

    #[test]
    fn an_error_quotes_the_line_but_no_secret() {
        let error = |file: &[u8]| entries(&decode(file)).next().map(|it| it.expected("X"));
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
        assert!(error(&b"a.".repeat(9000)).len() < 2 * MAX_QUOTE);
    }

    proptest! {
        #[test]
        fn any_bytes_can_be_read(
            bytes in prop::collection::vec(prop::sample::select(b"\0\n\ra#\xff\xfe\xd8".to_vec()), 0..20)
        ) {
            for line in entries(&decode(&bytes)) {
                prop_assert!(!line.expected("X").contains(char::is_control));
            }
        }
    }
}
