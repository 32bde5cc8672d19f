//! Escapes the characters that XML and HTML reserve.

/// Escapes text for use between tags and between double quotes.
pub(super) fn escape(text: &str) -> String {
    let mut escaped = diagram::frame::escape_content(text).replace('"', "&quot;");
    // XML cannot represent most control characters.
    escaped.retain(|letter| !letter.is_control() || "\t\n\r".contains(letter));
    escaped
}
