//! Engines that send messages of their own kinds.

use super::{FIRST, GO, PYTHON, Project, edited};

/// Makes the Python solution send every message as a custom one.
const TUNNEL: &str = r"
import course, json
def tunnel(self, to, message):
    role = self.role.name.lower()
    kind = type(message).__name__
    self.io.send_custom(to, course.CustomMessage(kind, self.current_term, role, course._encode(message)))
Raft.tunnel = tunnel
Raft.receive_custom = lambda self, sender, it: self.receive(sender, course._message(json.loads(it.body)))
";

/// The solution without any of the course's messages, and with `old` replaced by `new`.
fn tunnelled(old: &str, new: &str) -> String {
    let main = "if __name__";
    // The markers for earlier stages repeat some of the code, and separate its lines.
    let lines = PYTHON.split_inclusive('\n');
    let code: String = lines.filter(|line| !line.contains("# [")).collect();
    let engine = edited(&code, old, new).replace("self.io.send(", "self.tunnel(");
    edited(&engine, main, &format!("{TUNNEL}\n{main}"))
}

#[test]
fn an_engine_with_only_its_own_messages_is_judged_by_its_writes() {
    let Some(project) = Project::python() else {
        return;
    };
    project.write("raft.py", &tunnelled("", ""));
    project.expect("check raft.6 --seeds 7", 0, &["passes raft.6"]);
    let cases = [
        (
            "self.voted_for = sender\n            self.io.save_term_and_vote(self.current_term, self.voted_for)",
            "self.voted_for = sender",
            "raft.1 --scenario first-election",
            "1 of 3 nodes have saved a vote for it",
        ),
        (
            "and self.voted_for in (None, sender)",
            "",
            "raft.1 --scenario two-candidates",
            "One vote per term",
        ),
        (
            "and candidate_log >= (self.last_term(), self.last_index())",
            "",
            "raft.3 --scenario stale-candidate",
            "Leader Completeness",
        ),
        (
            "[-self.majority()]",
            "[-1]",
            "raft.2 --scenario no-majority",
            "A majority commits",
        ),
        (
            "self.propose(command)",
            "self.propose(command) if type(command.operation).__name__ != 'Get' \
             else self.io.reply(command, Value(self.io.get(command.operation.key)))",
            "raft.6 --scenario deposed-leader",
            "Linearizability",
        ),
    ];
    for (old, new, case, says) in cases {
        project.write("raft.py", &tunnelled(old, new));
        project.expect(&format!("check {case}"), 1, &[says]);
    }
}

#[test]
fn custom_messages_are_lost_delayed_and_repeated() {
    let Some(project) = Project::python() else {
        return;
    };
    project.write("raft.py", &tunnelled("", ""));
    let trace = project.expect(
        "check raft.1 --seed 1 --full --trace",
        0,
        &["(lost)", "a duplicate"],
    );
    let delay = |line: &str| {
        let sent: u64 = line
            .rsplit_once("(sent ")?
            .1
            .strip_suffix(')')?
            .parse()
            .ok()?;
        Some(line.split(' ').next()?.parse::<u64>().ok()? - sent)
    };
    assert!(trace.lines().filter_map(delay).max() > Some(300));
}

#[test]
fn a_custom_message_needs_a_name_and_the_current_term() {
    let Some(project) = Project::python() else {
        return;
    };
    let line = "self.votes = {self.id}";
    for (fields, says) in [
        ("'two words', 1", "\"two words\", which is not a name"),
        ("'PreVote', self.current_term + 1", "belongs in the body"),
    ] {
        let message = format!("__import__('course').CustomMessage({fields}, 'pre_candidate')");
        let code = format!("{line}; self.io.send_custom(self.peers[0], {message})");
        project.write("raft.py", &edited(PYTHON, line, &code));
        project.expect(FIRST, 1, &[says]);
    }
}

#[test]
fn an_engine_in_go_gets_its_custom_messages() {
    let Some(project) = Project::starter("go", "go run .") else {
        return;
    };
    let line = "r.propose(nil)";
    let send = r#"r.io.SendCustom(r.peers[0], course.CustomMessage{Kind: "Hello", Term: r.currentTerm, Role: "leader", Body: "é"})"#;
    let receive = "func (r *Raft) ReceiveCustom(from course.NodeID, m course.CustomMessage) { r.io.Note(m.Kind + m.Body) }";
    let engine = edited(GO, line, &format!("{line}; {send}"));
    project.write("raft.go", &format!("{engine}\n{receive}\n"));
    project.expect(&format!("{FIRST} --full --trace"), 0, &["note: Helloé"]);
}

#[test]
fn a_real_cluster_carries_custom_messages() {
    let Some(project) = Project::python() else {
        return;
    };
    project.write("raft.py", &tunnelled("", ""));
    project.expect_of_cluster("put city Bern\nget city\n", "city = \"Bern\"");
}
