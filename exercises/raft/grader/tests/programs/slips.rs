//! Slips in Python that a compiler would catch in the other languages.

use super::{FIRST, PYTHON, Project, edited, python_leader_does};

/// A call of `io`, and a part of its error.
#[rustfmt::skip]
const SLIPS: &[(&str, &str)] = &[
    ("send(RequestVote(1), 2)", "`to` of io.send must be an int that is not negative, but is RequestVote("),
    ("send(None, RequestVote(1))", "`to` of io.send"),
    ("send(2, RequestVote)", "but is the class RequestVote itself"),
    ("send(2, {'term': 1})", "`message` of io.send"),
    ("send(2, RequestVote(1.0))", "`term` of RequestVote"),
    ("send(2, RequestVote(1, self.last_index))", "but is <bound method Raft.last_index"),
    ("send(2, RequestVoteResponse(True, 1))", "`term` of RequestVoteResponse"),
    ("send(2, RequestVoteResponse(1, None))", "`vote_granted` of RequestVoteResponse must be a bool"),
    ("send(2, AppendEntriesResponse(1, False, -1))", "`match_index` of AppendEntriesResponse"),
    ("send(2, AppendEntries(1, -1))", "`prev_log_index` of AppendEntries"),
    ("send(2, AppendEntries(1, entries=Entry(1)))", "must be a list of Entry"),
    ("send(2, AppendEntries(1, entries=[[Entry(1)]]))", "must be a list of Entry"),
    ("send(2, AppendEntries(1, entries=[Entry(1, 'no-op')]))", "`command` of Entry"),
    ("send(2, InstallSnapshot(1, Snapshot(sessions={1: 2})))", "a dict from int to Session"),
    ("send_custom(2, RequestVote(1))", "`message` of io.send_custom"),
    ("send_custom(2, CustomMessage('Ping', 1, 'Leader'))", "`role` of CustomMessage"),
    ("apply(Entry(1), 1)", "`index` of io.apply"),
    ("reply(None, Value(''))", "`command` of io.reply"),
    ("reply(Command(1, 1, Get('x')), NotLeader)", "the class NotLeader itself"),
    ("reply(Command(1, 1, Get('x')), NotLeader(-1))", "`leader` of NotLeader"),
    ("reply(Command(1, 1, Get('x')), Value(None))", "`result` of Value"),
    ("reply(Command(1, 1, Get('x')), 'ok')", "must be Value(result) or NotLeader(leader)"),
    ("save_term_and_vote(1, -1)", "`voted_for` of io.save_term_and_vote must be None or"),
    ("save_entries(1, Entry(1))", "`entries` of io.save_entries"),
    ("save_snapshot([], Snapshot())", "`snapshot` of io.save_snapshot"),
    ("restore(None)", "`snapshot` of io.restore"),
    ("random(range(300, 150))", "a range that is not empty"),
    ("get(Get('x'))", "`key` of io.get"),
];

#[test]
fn a_wrong_argument_is_named_with_the_students_line() {
    let Some(project) = Project::python() else {
        return;
    };
    for (call, says) in SLIPS {
        let code = format!("self.io.{call}");
        let engine = format!("from course import *\n{}", python_leader_does(&code));
        let line = 1 + engine.lines().position(|it| it.trim() == code).unwrap();
        project.write("raft.py", &engine);
        let place = format!("at raft.py:{line},");
        let advice = if call.contains("-1") {
            "A negative index"
        } else {
            "order of the arguments"
        };
        project.expect(FIRST, 1, &[says, &place, advice]);
    }
}

#[test]
fn whatever_encodes_as_the_protocol_demands_is_accepted() {
    let Some(project) = Project::python() else {
        return;
    };
    let code = [
        "import enum; peer = enum.IntEnum('Id', {'PEER': self.peers[0]}).PEER",
        "beat = AppendEntries(self.current_term, entries=()); beat.sent_at = -1.5",
        "self.io.send(peer, beat); self.io.send(peer, {'AppendEntries': vars(beat)})",
        "self.io.save_entries(1, iter([(1, None), {'term': 1}, type('Mine', (Entry,), {})(1)]))",
        "self.io.save_snapshot(Snapshot(sessions={'1': (1, ''), 2: vars(Session())}), ())",
        "self.io.random([150, 300]); self.io.note(None); self.io.get(None)",
    ];
    project.write("raft.py", &python_leader_does(&code.join("; ")));
    project.expect(FIRST, 0, &["holds"]);
}

#[test]
fn a_crash_before_the_greeting_gets_no_advice_about_calls() {
    let Some(project) = Project::python() else {
        return;
    };
    let crash = "before it has started";
    for (engine, says) in [
        (python_leader_does("  pass"), ["IndentationError", crash]),
        ("def (".to_owned(), ["SyntaxError", crash]),
        ("import nowhere".to_owned(), ["ModuleNotFoundError", crash]),
        (
            edited(PYTHON, "serve(Raft)", "pass"),
            ["status: 0", "`serve`"],
        ),
    ] {
        project.write("raft.py", &engine);
        let report = project.expect(FIRST, 1, &says);
        assert!(!report.contains("reading calls"), "{report}");
    }
}
