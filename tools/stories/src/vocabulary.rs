//! Finds a method, macro or variable that the page does not know.

use crate::tokens::{self, SyntaxError, Token};
use crate::verbs::VERBS;

const MACROS: [&str; 4] = ["assert", "assert_eq", "assert_ne", "format"];
const OTHERS: [&str; 6] = ["let", "mut", "cluster", "Cluster", "log", "ALL"];

/// Begins `hint` with the statement's first unknown word, if it has one.
pub(crate) fn diagnose(statement: &[Token], hint: &str) -> Option<SyntaxError> {
    let words = tokens::words(statement);
    statement.iter().enumerate().find_map(|(at, token)| {
        let Token { text, line } = *token;
        let is_verb = VERBS.iter().any(|it| it.name == text);
        let is_macro = MACROS.contains(&text);
        let (is_known, mark) = match (&words[..at], &words[at + 1..]) {
            (_, ["!", "(" | "[" | "{", ..]) => (is_macro, "!"),
            ([.., "." | "::"], _) => (is_verb, ""),
            _ => (is_verb || is_macro || OTHERS.contains(&text), ""),
        };
        let is_name = text.starts_with(|it: char| it.is_ascii_alphabetic() || it == '_');
        (is_name && !is_known).then(|| SyntaxError {
            line,
            hint: format!("The page does not know `{text}{mark}`. {hint}"),
        })
    })
}
