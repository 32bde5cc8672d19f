//! The hints for punctuation that is missing or doubled.

use serde_json::json;

use crate::{ask, run};

#[test]
fn any_mark_that_is_left_out_is_named_with_its_line() {
    for story in ["figure_8", "a_split_brain", "a_lost_write", "a_lost_leader"] {
        let book = ask(&json!({ "story": story }));
        let text = book["text"].as_str().unwrap();
        for (at, mark) in text.match_indices([';', '?', '&', '(', ')', '[', ']', ',', '=']) {
            let (before, after) = (&text[..at], &text[at + 1..]);
            let line = before.rsplit('\n').next().unwrap();
            if line.contains("//") || line.matches('"').count() % 2 == 1 {
                continue;
            }
            let answer = ask(&json!({ "story": story, "text": format!("{before} {after}") }));
            let hint = answer["error"].as_str().unwrap();
            assert!(hint.contains(&format!("`{mark}`")), "{line}: {hint}");
            assert_eq!(answer["line"], before.split('\n').count(), "{line}");
        }
    }
}

#[test]
fn a_hint_points_into_a_statement_of_several_lines() {
    let answer = run("my_story", "assert_eq!(\ncluster.describe(1),\n\"\",\n);");
    assert_eq!(answer["line"], 3, "{answer}");
}

#[test]
fn other_slips_are_named() {
    for (text, hint) in [
        ("cluster.tick(1))?;", "one `)` too many"),
        ("cluster.stall_disks(&[1])?;", "one `?` too many"),
        ("cluster.tick1)?;", "A `(` is missing"),
        ("cluster.tick(1)\ncluster.tick(1)", "put a `?`"),
        ("- cluster.tick(1)?;", "from a diff"),
        ("cluster.tick(1)¿;", "`¿`"),
        ("let log = «t2;", "at each end"),
        ("fn another() {}", "one test at a time"),
    ] {
        let answer = run("a_lost_write", text);
        assert_eq!(answer["line"], 2, "{text}: {answer}");
        assert!(answer["error"].as_str().unwrap().contains(hint), "{answer}");
    }
}
