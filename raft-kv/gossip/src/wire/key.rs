//! The gossip key, which may be text that an editor has saved differently on each host.
//!
//! A key has one form. For text, that is ASCII without comments and surrounding blanks, with LF at
//! the end of each line. For any other file, it is the exact contents.

use raft_node::text;

use super::MIN_KEY;

/// Returns the key in a file, or `None` if it is not text, or is too short or not printable ASCII.
pub(super) fn as_text(file: &[u8]) -> Option<String> {
    let text = text::decode(file).ok()?;
    let text = without_comments(&text).unwrap_or(text);
    let text = text.trim();
    (text.len() >= MIN_KEY && text.bytes().all(is_printable)).then(|| format!("{text}\n"))
}

/// Whether a person would take the file for text. Random bytes practically never pass.
pub(super) fn resembles_text(file: &[u8]) -> bool {
    let others = file.iter().filter(|it| **it != 0 && !is_printable(**it));
    others.count() <= file.len() / 8
}

fn is_printable(byte: u8) -> bool {
    byte.is_ascii_graphic() || byte.is_ascii_whitespace()
}

/// Removes the lines that begin with `#`. Returns `None` if the rest does not look like a key: the
/// secret itself may begin with `#`, and a note must not take its place.
fn without_comments(text: &str) -> Option<String> {
    let lines = text.split_inclusive('\n');
    let rest: String = lines.filter(|line| !line.starts_with('#')).collect();
    let has_key = rest.split_whitespace().any(|word| word.len() >= MIN_KEY);
    has_key.then_some(rest)
}
