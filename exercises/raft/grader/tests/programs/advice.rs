//! The advice for wrong engines in each language.

use super::{FIRST, GO, PYTHON, Project, edited, python_leader_does};

const OWN_RANDOMNESS: &str =
    "import random; self.io.save_term_and_vote(random.getrandbits(50), None)";

fn assert_has_no_rust_or_go(report: &str) {
    for word in ["panic", "cargo", "Rust", "HashMap", " Go ", "::"] {
        assert!(!report.contains(word), "`{word}` in:\n{report}");
    }
}

#[test]
fn advice_for_python_is_about_python() {
    let Some(project) = Project::python() else {
        return;
    };
    for (code, says) in [
        ("Heartbeat()", ["No uncaught errors", "from the imports"]),
        ("self.heard += 1", ["AttributeError", "set in `__init__`"]),
        ("Entry(1).command.client", ["NoneType", "a no-op entry"]),
        (OWN_RANDOMNESS, ["Determinism", "the module random or time"]),
    ] {
        project.write("raft.py", &python_leader_does(code));
        assert_has_no_rust_or_go(&project.expect(FIRST, 1, &says));
    }
    let trace = format!("{FIRST} --full --trace");
    project.expect(&trace, 0, &["# command: raft-grader check"]);
}

#[test]
fn advice_for_an_unknown_language_names_none() {
    let Some(mut project) = Project::python() else {
        return;
    };
    project.run = "sh engine".to_owned();
    project.write("engine", "exec python3 raft.py");
    project.write("raft.py", &python_leader_does(OWN_RANDOMNESS));
    assert_has_no_rust_or_go(&project.expect(FIRST, 1, &["the `seed` of each call"]));
}

#[test]
fn advice_for_go_has_the_names_of_its_starter() {
    let Some(project) = Project::starter("go", "go run .") else {
        return;
    };
    let line = "r.propose(nil)";
    for (code, says) in [
        ("r.votes = nil; r.votes[1] = true", ["No panics", "`make`"]),
        (
            "course.Entry{}.Command.Sequence++",
            ["`Receive` of n", "is nil"],
        ),
        (
            "r.votedFor = course.None",
            ["One vote per term", "in votedFor"],
        ),
    ] {
        project.write(
            "raft.go",
            &edited(GO, line, &format!("{code}; r.broadcast()")),
        );
        project.expect("check raft.1 --scenario two-candidates", 1, &says);
    }
}

#[test]
fn a_wrong_deletion_is_blamed_in_a_scenario_and_in_a_seed() {
    let Some(project) = Project::python() else {
        return;
    };
    let cut = "del self.log[self.position(self.commit_index + 1) :]; hint = min(";
    for (engine, cases, advice) in [
        (
            edited(PYTHON, "hint = min(", cut),
            ["raft.2 --scenario diverging-logs", "raft.3 --seed 3"],
            "everything after commit_index",
        ),
        (
            edited(PYTHON, "offset, entry.term)", "offset, self.current_term)"),
            ["raft.2 --scenario late-requests", "raft.3 --seed 1"],
            "conflict with the term of the request",
        ),
    ] {
        project.write("raft.py", &engine);
        for case in cases {
            let says = ["Rule: Only conflicts are deleted", advice];
            project.expect(&format!("check {case}"), 1, &says);
            project.expect(&format!("check {case} --full"), 1, &says);
        }
    }
}
