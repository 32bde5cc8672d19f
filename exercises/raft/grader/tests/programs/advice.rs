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

#[test]
fn clients_that_keep_asking_must_not_prevent_an_election() {
    let Some(project) = Project::python() else {
        return;
    };
    let reply = "self.io.reply(command, NotLeader";
    let (writes, reads) = (
        "raft.2 --scenario commands",
        "raft.6 --scenario retry-elsewhere",
    );
    for (condition, case) in [
        ("self.leader", writes),
        ("self.role is Role.FOLLOWER and not self.leader", writes),
        ("self.role is Role.CANDIDATE", writes),
        ("type(command.operation).__name__ == 'Get'", reads),
    ] {
        let code = format!("if {condition}: self.restart_election_timer()\n            {reply}");
        project.write("raft.py", &edited(PYTHON, reply, &code));
        let says = ["Rule: A leader emerges", "clients keep asking", "`request`"];
        project.expect(&format!("check {case}"), 1, &says);
    }
}

#[test]
fn refusing_entries_of_earlier_terms_is_not_blamed_on_the_timer() {
    let Some(project) = Project::python() else {
        return;
    };
    let is_old = "any(it.term < term for it in request.entries)";
    let (term_check, log_check) = ("request.term < term:", "not self.contains(request.prev");
    for (check, link, scenario) in [
        (term_check, " or", "catch-up"),
        (log_check, " or", "catch-up"),
        (log_check, " or", "diverging-logs"),
        (term_check, ": return\n        if", "split-vote"),
    ] {
        let engine = edited(PYTHON, check, &format!("{is_old}{link} {check}"));
        let engine = edited(&engine, "match_index=hint", "match_index=max(hint, 0)");
        project.write("raft.py", &engine);
        let command = format!("check raft.2 --scenario {scenario}");
        let report = project.expect(&command, 1, &["entries of earlier terms"]);
        assert!(!report.contains("timer"), "{report}");
    }
}

#[test]
fn advice_for_a_miscount_covers_votes_that_the_nodes_share() {
    let Some(project) = Project::python() else {
        return;
    };
    let engine = edited(PYTHON, "self.votes: set[int] = set()", "");
    let engine = edited(&engine, "def __init__", "votes = set()\n    def __init__");
    for (reset, scenario) in [
        ("pass", "two-candidates"),
        ("pass", "half-the-votes"),
        ("self.votes.clear()", "two-candidates"),
    ] {
        let code = format!("{reset}; self.votes.add(self.id)");
        project.write("raft.py", &edited(&engine, "self.votes = {self.id}", &code));
        let says = ["A majority elects", "shared between nodes", "a new set"];
        project.expect(&format!("check raft.1 --scenario {scenario}"), 1, &says);
    }
}
