//! The text, the terminal's diagram and the page point at the same step, or all at none.

use crate::{PYTHON, Project, edited};

/// The report on the Python solution with a mistake.
struct Failure {
    terminal: String,
    page: String,
}

impl Failure {
    fn of(case: &str, edits: &[(&str, &str)], says: &[&str]) -> Option<Self> {
        let project = Project::python()?;
        let edit = |code: String, (old, new): &(&str, &str)| edited(&code, old, new);
        project.write("raft.py", &edits.iter().fold(PYTHON.to_owned(), edit));
        let terminal = project.expect(&format!("check {case}"), 1, says);
        Some(Failure {
            terminal,
            page: project.read("run.html"),
        })
    }

    /// The line of the trace that the page marks.
    fn marked(&self) -> Option<&str> {
        let step = between(&self.page, "marked\" data-step=\"", "\"")?;
        let event = between(
            &self.page,
            &format!("data-step=\"{step}\" data-bottom"),
            "</g>",
        )?;
        between(event, "<title>", "</title>")
    }

    /// Both diagrams mark a step that has `words`, at the time that the text gives.
    #[track_caller]
    fn assert_marks(&self, words: &[&str]) {
        let terminal = &self.terminal;
        let on_page = self.marked().expect(terminal);
        let in_terminal: String = terminal
            .lines()
            .filter_map(|it| it.strip_prefix(">>"))
            .collect();
        let time = on_page.split(' ').next();
        assert_eq!(in_terminal.split_whitespace().next(), time, "{terminal}");
        assert_eq!(between(terminal, "Cause:  At ", " ms").or(time), time);
        for word in words {
            assert!(
                on_page.contains(word) && in_terminal.contains(word),
                "{word}: {on_page}\n{terminal}"
            );
        }
    }

    #[track_caller]
    fn assert_marks_nothing(&self) {
        assert_eq!(self.marked(), None);
        assert!(!self.terminal.contains(">>"), "{}", self.terminal);
    }
}

fn between<'a>(text: &'a str, before: &str, after: &str) -> Option<&'a str> {
    Some(text.split_once(before)?.1.split_once(after)?.0)
}

#[test]
fn a_follower_that_keeps_asking_for_votes_is_shown_its_lost_request() {
    let repeats = "def tick(self):
        if self.role is Role.FOLLOWER and self.leader not in (None, 1):
            if self.io.now() % 100 == 0 and self.id != 1:
                self.io.send(1, RequestVote(self.current_term, 0, 0))";
    let edits = [("def tick(self) -> None:", repeats)];
    let says = [
        "keeps asking for votes",
        "has heard from the leader",
        "Only a candidate asks",
    ];
    for case in ["leader-fails", "leader-fails --full"] {
        if let Some(failure) = Failure::of(&format!("raft.1 --scenario {case}"), &edits, &says) {
            failure.assert_marks(&["RequestVote", "(lost)"]);
        }
    }
}

#[test]
fn only_a_refusal_without_a_reason_is_marked() {
    let edits = [("self.voted_for = None", "pass")];
    let says = ["every vote is refused", "although it has not voted"];
    if let Some(failure) = Failure::of("raft.1 --scenario leader-fails", &edits, &says) {
        failure.assert_marks(&["RequestVoteResponse", "refused"]);
    }
    let edits = [("range(150, 300)", "range(150, 151)")];
    if let Some(failure) = Failure::of("raft.1 --scenario first-election", &edits, &["same moment"])
    {
        failure.assert_marks_nothing();
    }
}

#[test]
fn a_follower_is_not_blamed_for_its_leaders_silence() {
    let edits = [("INTERVAL = 50", "INTERVAL = 500")];
    let says = ["has sent it nothing for"];
    if let Some(failure) = Failure::of("raft.1 --scenario first-election", &edits, &says) {
        failure.assert_marks_nothing();
    }
}

#[test]
fn a_commit_that_is_not_applied_is_blamed_on_the_side_that_drops_it() {
    for (edit, says, word) in [
        (
            ("leader_commit=self.commit_index", "leader_commit=0"),
            "sends the commit index 0",
            "sends",
        ),
        (
            ("self.commit(min(request.leader_commit, covered))", "pass"),
            "receives the commit index",
            "(sent",
        ),
    ] {
        if let Some(failure) = Failure::of("raft.2 --scenario commands", &[edit], &[says]) {
            failure.assert_marks(&["AppendEntries", word]);
        }
    }
}

#[test]
fn a_lost_snapshot_that_is_never_repeated_is_shown_but_not_marked() {
    let send = "self.io.send(peer, InstallSnapshot(self.current_term, self.snapshot))";
    let once = format!("if -peer not in self.votes: self.votes.add(-peer); {send}");
    let says = ["without sending anything", "(lost)"];
    if let Some(failure) = Failure::of("raft.5 --scenario late-response", &[(send, &once)], &says) {
        failure.assert_marks_nothing();
        let lost = between(&failure.page, "↛", "</title>").unwrap();
        assert!(lost.contains("InstallSnapshot"), "{lost}");
    }
}

#[test]
fn an_entry_is_shown_as_deleted_from_the_request_that_cut_the_log() {
    let edits = [("self.merge(request.", "self.write_log(request.")];
    let says = ["Only conflicts are deleted", "afterwards lacks entry"];
    let Some(failure) = Failure::of("raft.2 --scenario commands", &edits, &says) else {
        return;
    };
    failure.assert_marks(&["AppendEntries", "(sent"]);
    let row = failure.page.lines().find(|it| it.contains("<br>deleted"));
    assert_eq!(
        between(row.unwrap(), "data-from=\"", "\""),
        between(&failure.page, "marked\" data-step=\"", "\"")
    );
}

#[test]
fn without_an_earlier_cause_the_step_that_breaks_the_rule_is_marked() {
    let edits = [("self.voted_for in (None, sender)", "True")];
    if let Some(failure) = Failure::of(
        "raft.1 --scenario two-candidates",
        &edits,
        &["votes for both"],
    ) {
        failure.assert_marks(&["sends", "granted"]);
    }
}

#[test]
fn an_answer_that_names_the_wrong_leader_is_marked() {
    // It takes the sender of a newer term for the leader.
    let edits = [
        (
            "self.adopt_term(message.term)",
            "self.adopt_term(message.term); self.leader = sender",
        ),
        (
            "self.leader = leader",
            "self.leader = self.leader or leader",
        ),
    ];
    if let Some(failure) = Failure::of("raft.6 --scenario retry-elsewhere", &edits, &["K3"]) {
        failure.assert_marks(&["answers client"]);
    }
}

#[test]
fn a_log_that_never_catches_up_is_blamed_on_the_right_side() {
    for (fields, says, marked) in [
        (
            "match_index=0",
            "acknowledges only index 0",
            "AppendEntriesResponse",
        ),
        (
            "match_index=0, prev_log_term=1",
            "gives index 0 the term 1",
            "AppendEntries",
        ),
    ] {
        // Overwrites these fields in every message that has them.
        let wrong = format!(
            "self.io = io
        from dataclasses import replace
        io.send = lambda to, it: Io.send(io, to, replace(it,
            **{{k: v for k, v in dict({fields}).items() if hasattr(it, k)}}))"
        );
        let edits = [("self.io = io", &*wrong)];
        if let Some(failure) = Failure::of("raft.2 --scenario commands", &edits, &[says]) {
            failure.assert_marks(&[marked]);
        }
    }
}
