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
        let line = statement(verb["pattern"].as_str().unwrap(), size, 0.75, rng);
        let at = rng.random_range(first + 1..=lines.len());
        lines.insert(at, line);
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

/// Returns a long story about a rightly founded cluster, with any of the verbs that `id` has.
pub(crate) fn ordeal(id: &str, rng: &mut StdRng) -> String {
    let book = ask(&json!({ "story": id }));
    let mut verbs = book["verbs"].as_array().unwrap().clone();
    verbs.retain(|it| it["name"] != "bootstrap_voters");
    let can_propose = verbs.iter().any(|it| it["name"] == "propose");
    let (size, founders) = *[(3, 3), (3, 3), (3, 1), (5, 3), (5, 5)]
        .choose(rng)
        .unwrap();
    let founders: Vec<u64> = (1..=founders).collect();
    let mut lines = vec![format!("let mut cluster = Cluster::new({size})?;")];
    for id in &founders {
        lines.push(format!("cluster.node({id})?.bootstrap(&{founders:?})?;"));
    }
    for _ in 0..150 {
        // With equal weights, little would ever be committed.
        let pattern = match rng.random_range(0..10) {
            0..3 => "cluster.talk(GROUP)?",
            3 => "cluster.time_out(NODE)?",
            4 if can_propose => "cluster.propose(NODE, COMMAND)?",
            _ => verbs.choose(rng).unwrap()["pattern"].as_str().unwrap(),
        };
        let share = if pattern.contains("talk") { 0.75 } else { 0.3 };
        lines.push(statement(pattern, size, share, rng));
    }
    // A `talk_until` that waits in vain would end the story. Until then, it does what `talk` does.
    loop {
        let answer = ask(&json!({ "story": id, "text": lines.join("\n") }));
        let steps = answer["steps"].as_array().unwrap();
        let line = &mut lines[steps.len() - 1];
        match line.split_once(", \"") {
            Some((call, _)) => *line = call.replace("_until", "") + ")?;",
            None => return lines.join("\n"),
        }
    }
}

/// Fills in a verb's pattern. On average, a group has `share` of the nodes.
fn statement(pattern: &str, size: u64, share: f64, rng: &mut StdRng) -> String {
    let group: Vec<u64> = (1..=size).filter(|_| rng.random_bool(share)).collect();
    let words = ["I ", "my vote", "I match", "put"].choose(rng).unwrap();
    format!("{pattern};")
        .replace("NODE", &rng.random_range(1..=size).to_string())
        .replace("NEWCOMER", &rng.random_range(1..=size.max(4)).to_string())
        .replace("COMMAND", &rng.random::<u8>().to_string())
        .replace("GROUP", &format!("&{group:?}"))
        .replace("WORDS", &format!("{words:?}"))
}
