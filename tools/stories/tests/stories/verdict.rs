//! Which of Raft's promises a story breaks, and when.

use std::path::Path;

use rand::prelude::*;
use serde_json::{Value, json};
use start::Story;

use crate::{START, ask, random, run};

/// The book's stories that break a promise. All others keep them.
const BROKEN: [(&str, &[&str]); 4] = [
    ("a_split_brain", &["leader", "entry", "state"]),
    ("two_majorities-without-the-rule", &["entry", "state"]),
    ("a_crashed_voter-with-the-bug", &["leader"]),
    ("a_lost_write-with-the-bug", &["entry", "state"]),
];

fn ids() -> Vec<String> {
    let stories = Story::all(Path::new("../..")).unwrap();
    stories.into_iter().map(|it| it.id).collect()
}

/// Runs a story of the book, with `new` in place of `old`, or at the end if `old` is empty.
fn changed(id: &str, old: &str, new: &str) -> Value {
    let book = ask(&json!({ "story": id }));
    let (before, after) = book["text"].as_str().unwrap().rsplit_once(old).unwrap();
    let answer = ask(&json!({ "story": id, "text": format!("{before}{new}{after}") }));
    let last = answer["steps"].as_array().unwrap().last().unwrap();
    assert!(last["error"].is_null(), "{id}: {last}");
    answer
}

fn broken(answer: &Value) -> Vec<&str> {
    let violations = answer["violations"].as_array().unwrap().iter();
    violations
        .map(|it| it["promise"].as_str().unwrap())
        .collect()
}

/// Returns the last line that was printed by the moment of the first violation.
fn fatal_line(answer: &Value) -> &Value {
    let number = |value: &Value| usize::try_from(value.as_u64().unwrap()).unwrap();
    let after = &answer["moments"][number(&answer["violations"][0]["moment"])]["after"];
    &answer["steps"][number(&after[0])]["printed"][number(&after[1]) - 1]
}

#[test]
fn every_story_gets_the_verdict_of_its_page() {
    for id in ids() {
        let expected = BROKEN.iter().find(|it| it.0 == id).map(|it| it.1);
        assert_eq!(
            broken(&changed(&id, "", "")),
            expected.unwrap_or_default(),
            "{id}"
        );
    }
}

#[test]
fn what_the_pages_call_harmless_gets_only_a_remark() {
    let crash = "cluster.crash(2)?;";
    let in_time = "cluster.stall_disks(&[]); cluster.crash(2)?;";
    let again = "cluster.time_out(3)?; cluster.talk(&[2, 3])?;";
    let heal = "cluster.tick(3)?; cluster.talk(&ALL)?;";
    for (id, old, new, remark) in [
        ("a_lost_leader", "", "", "The 99 of term 2 was not"),
        ("a_stale_candidate", "&[1, 2]", "&[1]", "node 3 leads"),
        ("a_split_brain", "&[1]", "&ALL", "node 2 leads"),
        ("two_majorities", "1, 4", "1, 2, 4", "3 and 5 are behind"),
        ("a_quiet_day", "&ALL", "&[1, 2]", "3 is behind"),
        ("a_crashed_voter", "", again, "Node 1 has not heard"),
        ("figure_8", "", heal, "The 10 of term 2 was not"),
        (
            "a_busy_leader",
            "// The",
            "cluster.crash(1)?; //",
            "1 is behind",
        ),
        ("a_lost_write-with-the-bug", crash, in_time, "3 is behind"),
    ] {
        let answer = changed(id, old, new);
        assert_eq!(answer["violations"], json!([]), "{id}");
        let remarks = answer["remarks"].to_string();
        assert!(remarks.contains(remark), "{id}: {remarks}");
    }
}

#[test]
fn a_leader_of_an_older_term_is_not_said_to_lead() {
    let split_vote = "cluster.time_out(2)?; cluster.time_out(3)?; cluster.talk(&[2, 3])?;";
    for text in [split_vote, "cluster.time_out(3)?;"] {
        let answer = run("a_lonely_follower-without-pre-vote", text);
        let expected = [
            "In the end, nobody leads term 3, the newest term.",
            "Node 1 still acts as the leader of term 2.",
        ];
        assert_eq!(answer["remarks"], json!(expected), "{text}");
    }
}

#[test]
fn a_command_that_survives_only_in_a_message_may_still_be_committed() {
    let text = "cluster.stall_disks(&[1]); cluster.propose(1, 10)?; cluster.crash(1)?;";
    let remarks = |text: &str| run("a_lost_write", text)["remarks"].to_string();
    assert!(!remarks(text).contains("never"));
    assert!(remarks(&format!("{text} cluster.talk(&[1])?;")).contains("never"));
}

#[test]
fn a_compacted_command_is_not_called_lost() {
    for id in ["a_newcomer", "a_blink"] {
        let remarks = &changed(id, "", "")["remarks"];
        assert_eq!(*remarks, json!(["In the end, node 1 leads term 2."]));
    }
}

#[test]
fn two_leaders_of_a_term_need_not_lead_at_the_same_time() {
    let both = "crash(1)?; cluster.crash(2)";
    let answer = changed("a_crashed_voter-with-the-bug", "crash(2)", both);
    assert_eq!(broken(&answer), ["leader"]);
    assert_eq!(fatal_line(&answer), "2 -> 3 t2 You have my vote.");
}

#[test]
fn entries_with_the_same_index_and_term_can_differ() {
    let commands = "cluster.propose(3, 99)?; cluster.talk(&[2, 3])?;
        cluster.propose(1, 10)?; cluster.tick(1)?; cluster.talk(&[1, 2])?;";
    let answer = changed("a_crashed_voter-with-the-bug", "", commands);
    let how = "Node 3 committed the command 99 of term 2 as entry 5, \
        but node 1 committed the command 10 of term 2 there.";
    assert_eq!(answer["violations"][1]["how"], how);
}

#[test]
fn an_entry_is_lost_once_a_leader_lacks_it_even_if_it_was_compacted_at_its_commit() {
    let text = "cluster.propose(1, 1)?;".repeat(5)
        + "cluster.talk(&ALL)?; cluster.stall_disks(&[2]);
        cluster.propose(1, 10)?; cluster.talk_until(&[1, 2], \"I match\")?;
        cluster.crash(2)?; cluster.stall_disks(&[]);
        cluster.time_out(3)?; cluster.talk_until(&[2, 3], \"my vote\")?;";
    let answer = run("a_lost_write-with-the-bug", &text);
    assert_eq!(broken(&answer), ["entry"]);
    assert_eq!(fatal_line(&answer), "2 -> 3 t3 You have my vote.");
}

#[test]
fn an_entry_is_lost_with_its_last_copy() {
    let text = "cluster.stall_disks(&ALL); cluster.propose(1, 10)?; cluster.talk(&ALL)?;
        cluster.crash(1)?; cluster.crash(2)?; cluster.crash(3)?; cluster.tick(1)?;";
    let answer = run("a_lost_write-with-the-bug", text);
    assert_eq!(broken(&answer), ["entry"]);
    assert_eq!(fatal_line(&answer), "Node 3 crashes, and restarts.");
    assert_eq!(run("a_lost_write", text)["violations"], json!([]));
}

#[test]
fn a_second_cluster_is_judged_on_its_own_and_excuses_nothing() {
    let other =
        "let mut cluster = Cluster::of_three()?; cluster.time_out(2)?; cluster.talk(&ALL)?;";
    assert_eq!(run("my_story", other)["violations"], json!([]));
    let answer = changed("a_crashed_voter-with-the-bug", "", START);
    assert_eq!(broken(&answer), ["leader"]);
}

/// `RUNS` is the number of random stories on the program of each story in the book.
#[test]
fn random_stories_on_a_correct_program_break_no_promise() {
    let variable = |name, default| std::env::var(name).map_or(default, |it| it.parse().unwrap());
    let (seed, runs) = (variable("SEED", 1), variable("RUNS", 2));
    println!("To repeat this run: SEED={seed} RUNS={runs} cargo test -p stories random_stories");
    let mut rng = StdRng::seed_from_u64(seed);
    for id in ids() {
        // A description in the id marks a flawed program.
        if id.contains('-') && BROKEN.iter().any(|it| it.0 == id) {
            continue;
        }
        for _ in 0..runs {
            let text = random::ordeal(&id, &mut rng);
            let answer = ask(&json!({ "story": id, "text": text }));
            assert_eq!(answer["violations"], json!([]), "in {id}:\n{text}");
        }
    }
}

#[test]
fn random_stories_are_harsh_enough_to_find_a_bug() {
    let (id, mut rng) = ("a_lost_write-with-the-bug", StdRng::seed_from_u64(1));
    let mut texts = (0..1000).map(|_| random::ordeal(id, &mut rng));
    assert!(texts.any(|text| !broken(&ask(&json!({ "story": id, "text": text }))).is_empty()));
}
