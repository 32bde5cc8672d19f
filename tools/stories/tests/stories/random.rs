//! Writes stories from a seed, with typing mistakes.

use rand::prelude::*;
use serde_json::json;

use crate::ask;

const SLIPS: &[&str] = &[
    "", "", " ", "\n", "\r", "\t", ",", ";", "?", "!", "&", "\"", "\\", "{", "}", ")", "]", "0",
    "9", "_", "+", "//", "///", "//!", "/*", "/**/", "é", "\u{a0}", "\u{202e}",
];

/// Returns the book's story with more verbs in it, and with those slips that the page accepts.
pub(crate) fn story(id: &str, rng: &mut StdRng) -> String {
    let book = ask(&json!({ "story": id }));
    let lines = book["text"].as_str().unwrap().lines();
    // `cargo test` ends at the first assertion that fails, so they go last.
    let (assertions, mut lines): (Vec<_>, Vec<_>) = lines
        .map(str::to_owned)
        .partition(|it| it.starts_with("assert"));
    let first = lines.iter().position(|it| it.starts_with("let")).unwrap();
    let size = if lines[first].contains("new(2)") {
        2
    } else {
        3
    };
    for _ in 0..rng.random_range(0..30) {
        let verb = book["verbs"].as_array().unwrap().choose(rng).unwrap();
        let group: Vec<u64> = (1..=size).filter(|_| rng.random_bool(0.75)).collect();
        let line = (verb["pattern"].as_str().unwrap())
            .replace("NODE", &rng.random_range(1..=size).to_string())
            .replace("NEWCOMER", &rng.random_range(1..=4).to_string())
            .replace("COMMAND", &rng.random::<u8>().to_string())
            .replace("GROUP", &format!("&{group:?}"))
            .replace("WORDS", "\"I \"");
        let at = rng.random_range(first + 1..=lines.len());
        lines.insert(at, line + ";");
        let answer = ask(&json!({ "story": id, "text": lines.join("\n") }));
        // Otherwise, nearly every story would end early.
        let last = answer["steps"].as_array().unwrap().last().unwrap();
        if last["error"].is_string() && rng.random_bool(0.95) {
            lines.remove(at);
        }
    }
    let mut text = [lines, assertions].concat().join("\n");
    for _ in 0..30 {
        let (at, old) = text.char_indices().choose(rng).unwrap();
        let end = at + old.len_utf8() * rng.random_range(0..2);
        let slipped = [&text[..at], SLIPS.choose(rng).unwrap(), &text[end..]].concat();
        let after = [rng.random_range(0..30), rng.random_range(1..9)];
        if ask(&json!({ "story": id, "text": slipped, "after": after }))["error"].is_null() {
            text = slipped;
        }
    }
    text
}
