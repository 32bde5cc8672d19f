//! The gossip key, which may be text that an editor has saved differently on each host.
//!
//! The key is the exact contents of its file, because that is what the nodes of version 1 expect.
//! So a node cannot normalize its key. Instead, it also accepts the other common forms of the text,
//! with and without its comment lines.

use raft_node::text;

use super::MIN_KEY;

/// The secrets that follow from a key file.
pub(super) struct Secrets {
    /// Each packet is sent once with each of these.
    pub(super) sent: Vec<Vec<u8>>,
    /// A packet may be encrypted with any of these.
    pub(super) accepted: Vec<Vec<u8>>,
}

impl Secrets {
    pub(super) fn of(file: &[u8]) -> Self {
        let text = text::decode(file);
        let bare = without_comments(&text);
        let mut sent = vec![file.to_vec()];
        let mut accepted = sent.clone();
        for text in [text].into_iter().chain(bare) {
            let forms = common_forms(&text);
            if !forms.contains(&sent[0]) {
                // Nodes with another copy of the text cannot guess this form.
                sent.extend(forms.first().cloned());
            }
            accepted.extend(forms.into_iter().filter(|form| form != file));
        }
        Secrets { sent, accepted }
    }
}

/// Removes the lines that begin with `#`. Returns `None` if there are none, or if the rest does not
/// look like a key: the secret itself may begin with `#`, and a note must not take its place.
fn without_comments(text: &str) -> Option<String> {
    let lines = text.split_inclusive('\n');
    let rest: String = lines.filter(|line| !line.starts_with('#')).collect();
    let has_key = rest.split_whitespace().any(|word| word.len() >= MIN_KEY);
    (has_key && rest != text).then_some(rest)
}

/// The ways in which `text` is commonly saved. Empty if it is too short, or not printable ASCII.
fn common_forms(text: &str) -> Vec<Vec<u8>> {
    let text = text.trim();
    let is_text = |byte: u8| byte.is_ascii_graphic() || byte.is_ascii_whitespace();
    if text.len() < MIN_KEY || !text.bytes().all(is_text) {
        return Vec::new();
    }
    let mut forms = Vec::new();
    for newline in ["\n", "\r\n"] {
        for end in [newline, ""] {
            let plain = text.replace('\n', newline) + end;
            let marked = format!("\u{feff}{plain}");
            let wide = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
            forms.extend([plain.into_bytes(), marked.into_bytes(), wide]);
        }
    }
    forms
}
