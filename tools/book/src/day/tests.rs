//! The page's prose is not generated, so these tests compare it with the run.

use super::{MOMENTS, drawing, expand};
use crate::page;

const PAGE: &str = include_str!("../../../../book/src/inside/whole-algorithm.md");

/// A moment, what the page says about it, and what the picture's description must then say.
const CLAIMS: &[(&str, &str, &str)] = &[
    (
        "timeout",
        "n1 is alone in term 1",
        "n1 candidate, term 1, voted n1",
    ),
    ("vote", "n2 says yes", "From n2 to n1, term 1: vote."),
    ("vote", "n3 is still in term 0", "n3 follower, term 0"),
    (
        "elected",
        "becomes entry 1",
        "n1 leader, term 1, has no-op of term 1.",
    ),
    (
        "proposed",
        "After entry 1 of term 1, put these",
        "n1 to n2, term 1: AppendEntries, x=1, after 1 (t1)",
    ),
    (
        "proposed",
        "My commit index is 1",
        "n1 leader, term 1, has no-op of term 1 (committed), x=1 of term 1.",
    ),
    ("stored", "I match up to 2", "n2 to n1, term 1: stored 2"),
    (
        "stored",
        "its match for n2 is still 1",
        "n2 follower, term 1, next 2, match 1",
    ),
    (
        "committed",
        "at last she hears \"done\"",
        "Ada: x = 1 (n1: done",
    ),
    (
        "committed",
        "n2 does not know yet",
        "match 2, has no-op of term 1 (committed), x=1 of term 1.",
    ),
    (
        "cut-off",
        "It still accepts Ada's next write, `x=2`",
        "x=1 of term 1 (committed), x=2 of term 1.",
    ),
    (
        "vote-refused",
        "a shorter log. So it says no",
        "n2 to n3, term 2: vote refused",
    ),
    (
        "new-leader",
        "After entry 2 of term 1, put this",
        "n2 to n3, term 3: AppendEntries, no-op, after 2 (t1)",
    ),
    ("new-leader", "n1 still leads term 1", "n1 leader, term 1"),
    (
        "step-back",
        "lowers `next_index` from 3 to 2",
        "n3 follower, term 3, next 2",
    ),
    (
        "step-back",
        "sends entries 2 and 3",
        "n2 to n3, term 3: AppendEntries, x=1, no-op, after 1 (t1)",
    ),
    (
        "repaired",
        "overwrites `x=2`",
        "x=1 of term 1 (committed), no-op of term 3 (committed). n2 leader",
    ),
    (
        "repaired",
        "Ada never heard \"done\"",
        "Ada: x = 2 (waits for n1)",
    ),
    (
        "compacted",
        "they have applied 1000 entries",
        "snapshot up to 1000 (t3). n2 leader, term 3, x = 8, has a snapshot up to 1000",
    ),
    (
        "restarted",
        "n3 needs entry 4",
        "n3 follower, term 3, next 4, match 3, has no-op of term 1, x=1",
    ),
    (
        "restarted",
        "n2 sends its snapshot instead",
        "n2 to n3, term 3: InstallSnapshot, up to 1000",
    ),
    (
        "caught-up",
        "`next_index` becomes 1001",
        "n3 follower, term 3, x = 8, next 1001",
    ),
];

#[test]
fn the_run_does_what_the_page_says() {
    for (moment, prose, fact) in CLAIMS {
        assert!(PAGE.contains(prose), "the page no longer says: {prose}");
        let svg = drawing(moment).unwrap();
        assert!(svg.contains(fact), "\"{moment}\" lacks \"{fact}\":\n{svg}");
    }
}

#[test]
fn the_page_shows_every_moment_in_order() {
    let directives = page::directives(PAGE);
    let pictures = directives.iter().filter(|it| it.name == "day");
    let shown: Vec<&str> = pictures
        .filter_map(|it| it.argument.split(' ').next())
        .collect();
    let played: Vec<&str> = MOMENTS.iter().map(|(name, _)| *name).collect();
    assert_eq!(shown, played);
}

#[test]
fn a_picture_needs_a_known_moment_and_a_caption() {
    assert!(expand("vote").unwrap_err().what.contains("no caption"));
    assert!(expand("lunch Soup.").unwrap_err().fix.contains("timeout"));
    assert!(expand("vote 1 < 2").unwrap().contains(">1 &lt; 2<"));
}
