//! Finds the one punctuation mark that a statement lacks, or has too many of.

use crate::tokens::{self, SyntaxError, Token};

const MARKS: [&str; 11] = ["?", "&", "(", ")", "[", "]", ",", ".", "!", "=", "::"];

/// The search takes quadratic time, and no valid statement is this long.
const MAX_TOKENS: usize = 40;

/// Returns a hint if adding or deleting one mark makes the statement valid.
pub(crate) fn diagnose(
    statement: &[Token],
    is_valid: &dyn Fn(&[&str]) -> bool,
) -> Option<SyntaxError> {
    if statement.len() > MAX_TOKENS {
        return None;
    }
    let words = tokens::words(statement);
    statement.iter().enumerate().find_map(|(at, token)| {
        let Token { text, line } = *token;
        let works_with = |new: &[&str]| is_valid(&[&words[..at], new, &words[at + 1..]].concat());
        // Without its bracket, `tick(1` is a single word.
        let name = text.trim_end_matches(|it: char| it.is_ascii_digit());
        let hint = match MARKS.into_iter().find(|mark| works_with(&[text, mark])) {
            Some("?") => "This call can fail, so put a `?` after its `)`.".to_owned(),
            Some("&") => "The list of nodes is borrowed, so put a `&` before it.".to_owned(),
            Some(mark) => format!("A `{mark}` is missing after `{text}`."),
            None if MARKS.contains(&text) && works_with(&[]) => {
                format!("There is one `{text}` too many.")
            }
            None if works_with(&[name, "(", &text[name.len()..]]) => {
                format!("A `(` is missing in `{text}`.")
            }
            None => return None,
        };
        Some(SyntaxError { line, hint })
    })
}
