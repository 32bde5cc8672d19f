//! Uses `raft-grader` as a class without Rust does: in a folder outside the repository.

#![cfg(all(unix, feature = "programs"))]

mod advice;
mod aid;
mod custom_messages;
mod reports;
mod slips;

use std::fs::{self, File};
use std::io::Write as _;
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, Stdio};
use std::thread;

use harness::{needs, poll};
use serde_json::Value;
use tempfile::TempDir;

const PYTHON: &str = include_str!("../../../python/solution.py");
const GO: &str = include_str!("../../../go/solution/raft.go");
const FIRST: &str = "check raft.1 --scenario first-election";
/// The beginning of an engine that is a shell script.
const GREET: &str = r#"read l; echo '{"protocol":1}'; read l"#;

/// A student's folder, and the command that starts the engine in it.
struct Project {
    folder: TempDir,
    run: String,
}

impl Project {
    fn new(run: &str) -> Self {
        Project {
            folder: TempDir::new().unwrap(),
            run: run.to_owned(),
        }
    }

    fn starter(language: &str, run: &str) -> Option<Self> {
        needs::program(run.split(' ').next().unwrap())?;
        let project = Project::new(run);
        project.expect(&format!("new {language} ."), 0, &[run]);
        Some(project)
    }

    fn python() -> Option<Self> {
        Project::starter("python", "python3 raft.py")
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.folder.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.folder.path().join(name)).unwrap_or_default()
    }

    /// Starts the grader, with its output in the file `output`.
    fn spawn(&self, words: &str) -> Child {
        let output = File::create(self.folder.path().join("output")).unwrap();
        let mut grader = Command::new(env!("CARGO_BIN_EXE_raft-grader"));
        // As if it were on the PATH: the commands that it suggests begin with this name.
        grader.arg0("raft-grader");
        grader.args(words.split(' ')).current_dir(&self.folder);
        if !words.starts_with("new") && !words.starts_with("hint") {
            grader.args(["--run", &self.run]);
        }
        grader
            .stdin(Stdio::piped())
            .stdout(output.try_clone().unwrap())
            .stderr(output);
        grader.spawn().unwrap()
    }

    /// Checks the exit code and the output, whose line breaks do not count. Returns the output.
    fn expect(&self, words: &str, code: i32, pieces: &[&str]) -> String {
        let status = self.spawn(words).wait().unwrap();
        let output = self.read("output");
        assert_eq!(status.code(), Some(code), "{}:\n{output}", self.run);
        let flat = output.split_whitespace().collect::<Vec<_>>().join(" ");
        for piece in pieces {
            assert!(
                flat.contains(piece),
                "{}: no `{piece}` in:\n{output}",
                self.run
            );
        }
        output
    }

    /// Runs `commands` in the shell of a real cluster, whose output must contain `piece`.
    fn expect_of_cluster(&self, commands: &str, piece: &str) {
        let mut cluster = self.spawn("cluster --timeout 120");
        let mut input = cluster.stdin.take().unwrap();
        input.write_all(commands.as_bytes()).unwrap();
        drop(input);
        let status = cluster.wait().unwrap();
        let output = self.read("output");
        assert!(status.success() && output.contains(piece), "{output}");
    }

    fn wait_for(&self, what: &str, is_done: impl Fn() -> bool) {
        poll::blocking::eventually(|| {
            is_done()
                .then_some(())
                .ok_or_else(|| format!("no {what}:\n{}", self.read("output")))
        });
    }
}

fn edited(text: &str, old: &str, new: &str) -> String {
    // The markers for earlier stages contain code too.
    let is_marker = |line: &str| {
        ["# [", "// ["]
            .iter()
            .any(|it| line.trim_start().starts_with(it))
    };
    let text: String = text
        .split_inclusive('\n')
        .filter(|it| !is_marker(it))
        .collect();
    assert!(text.contains(old), "{old}");
    text.replacen(old, new, 1)
}

/// The Python solution, with `code` at the point where a node becomes the leader.
fn python_leader_does(code: &str) -> String {
    let line = "self.role = Role.LEADER";
    edited(PYTHON, line, &format!("{line}\n        {code}"))
}

fn interrupt(mut child: Child) -> Option<i32> {
    harness::signal(child.id(), "INT");
    child.wait().unwrap().code()
}

#[test]
fn a_student_in_python_gets_explained_failures() {
    let Some(project) = Project::python() else {
        return;
    };
    let replay = format!("Replay: raft-grader {FIRST} --run \"python3 raft.py\"");
    project.expect(
        "check raft",
        1,
        &["FAILS first-election", &replay, "raft-grader hint raft.1"],
    );
    assert!(project.read("run.svg").contains("<svg"));
    project.expect("hint raft.1 2", 0, &["Hint 2 of", "hint raft.1 3"]);

    project.write("raft.py", "def (");
    project.expect("new python .", 1, &["raft.py already exists"]);
    project.expect(FIRST, 1, &["does not start", "SyntaxError"]);

    project.write(
        "raft.py",
        &python_leader_does("print('elected!'); self.log[7]"),
    );
    project.expect(
        FIRST,
        1,
        &["IndexError", "at raft.py:", "The shortest run", "elected!"],
    );
}

#[test]
fn a_student_in_go_gets_explained_failures() {
    let Some(project) = Project::starter("go", "go run .") else {
        return;
    };
    let line = "r.propose(nil)";
    for (code, says) in [
        ("r.termAt(7)", ["index out of range", "at raft.go:"]),
        (
            "var f func(); f = func() { f() }; f()",
            ["overflows the stack", "recursion"],
        ),
        (
            // One small map can have the same order twice.
            "for i := 0; i < 200; i++ { for p := range r.nextIndex { r.replicateTo(p) } }",
            ["Determinism", "map in Go"],
        ),
    ] {
        project.write("raft.go", &edited(GO, line, &format!("{line}; {code}")));
        project.expect(FIRST, 1, &says);
    }
}

#[test]
fn a_seed_means_the_same_run_in_python_and_go() {
    let (Some(python), Some(go)) = (Project::python(), Project::starter("go", "go run .")) else {
        return;
    };
    python.write("raft.py", PYTHON);
    go.write("raft.go", GO);
    let [python, go] = [python, go].map(|it| {
        let trace = it.expect(
            "check raft.6 --seed 7 --full --trace",
            0,
            &["AppendEntries"],
        );
        trace.split_once("# nodes").unwrap().1.to_owned()
    });
    assert_eq!(
        python
            .lines()
            .zip(go.lines())
            .find(|(one, other)| one != other),
        None
    );
    assert_eq!(python.len(), go.len());
}

#[test]
fn each_breach_of_the_protocol_is_named() {
    let done = r#"'{"outputs":[]}'"#;
    let cases = [
        ("no-such-program".to_owned(), "not found"),
        (
            "read l; echo hello; read l".to_owned(),
            "prints `hello` in place of an answer",
        ),
        (
            r#"echo '{"protocol":2}'; read l; read l"#.to_owned(),
            "speaks version 2",
        ),
        (
            format!("{GREET}; exit 3"),
            "`start` of n1 exits without an answer (exit status: 3)",
        ),
        (format!("{GREET}; sleep 600 & exit 4"), "exit status: 4"),
        (format!("{GREET}; yes"), "output without end"),
        (
            format!(r"{GREET}; printf '\377\n'; read l"),
            "in place of an answer",
        ),
        (
            format!(r"{GREET}; printf '%s\n%s\n' {done} {done}; read l"),
            "exactly one answer",
        ),
        (
            format!(r#"{GREET}; echo '{{"outputs":[{{"send":{{"to":-1}}}}]}}'"#),
            "Rule: The protocol. A program answers",
        ),
        (
            format!(r#"{GREET}; echo '{{"outputs":[{{"send":{{"to":"2"}}}}]}}'"#),
            "expected an integer that is not negative",
        ),
        (format!("{GREET}; cat /dev/zero"), "output without end"),
        (
            format!(r#"{GREET}; echo '{{"outputs":[{{"sned":1}}]}}'"#),
            "unknown kind `sned`",
        ),
        (
            format!("{GREET}; echo '{{'; read l"),
            "An answer is one line of JSON",
        ),
        (format!("{GREET}; read l; echo {done}"), "Unflushed output"),
        (
            format!("{GREET}; printf {done}; read l"),
            "End each answer with a line break",
        ),
        (format!("{GREET}; read l"), "waits and does not answer"),
    ];
    // Several of them wait for seconds.
    thread::scope(|scope| {
        for (run, says) in &cases {
            scope.spawn(|| Project::new(run).expect(FIRST, 1, &[says]));
        }
    });
}

#[test]
fn prints_on_standard_output_fail_no_engine() {
    let Some(project) = Project::python() else {
        return;
    };
    let prints = "print({'term': 1}, '{\"log\": {\"outputs\": 1}}', '', sep='\\n', file=__import__('sys').__stdout__, \
                  flush=True)";
    let loads = "print('loading')\nprint('no line break', end='')";
    project.write(
        "raft.py",
        &format!("{loads}\n{}", python_leader_does(prints)),
    );
    project.expect(FIRST, 0, &["holds"]);
}

#[test]
fn an_engine_that_is_killed_once_keeps_its_mark() {
    let Some(project) = Project::python() else {
        return;
    };
    let code = "import os\n        if not os.path.exists('killed'): open('killed', 'w'); \
                os.kill(os.getpid(), 9)";
    project.write("raft.py", &python_leader_does(code));
    project.expect(FIRST, 0, &["holds"]);
    assert!(project.folder.path().join("killed").exists());
}

#[test]
fn an_endless_loop_is_reported_and_no_process_is_left() {
    let Some(project) = Project::python() else {
        return;
    };
    let code = "import fcntl; lock = open('lock', 'w'); fcntl.flock(lock, fcntl.LOCK_SH)\n        \
                print('held', file=lock, flush=True)\n        while True: pass";
    project.write("raft.py", &python_leader_does(code));
    let is_gone = || {
        File::open(project.folder.path().join("lock"))
            .unwrap()
            .try_lock()
            .is_ok()
    };
    project.expect(
        FIRST,
        1,
        &["keeps computing", "An endless loop", "RequestVote"],
    );
    project.wait_for("end of the engine", is_gone);

    project.write("lock", "");
    let grader = project.spawn("watch raft.1");
    project.wait_for("loop", || !project.read("lock").is_empty());
    assert_eq!(interrupt(grader), Some(0));
    project.wait_for("end of the engine", is_gone);
}

#[test]
fn watch_checks_again_when_any_source_file_is_saved() {
    let Some(project) = Project::python() else {
        return;
    };
    project.write(
        "raft.py",
        "import course, engine\ncourse.serve(engine.Raft)",
    );
    let grader = project.spawn("watch raft.1 --scenario first-election");
    project.wait_for("first check", || {
        project.read("output").contains("Watching")
    });
    project.write("engine.py", PYTHON);
    project.wait_for("second check", || project.read("output").contains("holds"));
    assert_eq!(interrupt(grader), Some(0));
}

#[test]
fn a_teacher_grades_projects_and_single_files() {
    let Some(project) = Project::python() else {
        return;
    };
    // It fails at once, which keeps the test short.
    project.write(
        "class/anna/unpacked/raft.py",
        "import course\ncourse.serve(None)",
    );
    project.write("class/anna/unpacked/course.py", &project.read("course.py"));
    project.write("class/ben_12_345_raft.py", PYTHON);
    project.write("class/chris/raft.py", "print(");
    project.write("class/dora/.hidden", "");
    let says = [
        "ben: copied from the book's solution",
        "chris: the engine does not start",
    ];
    project.expect(
        "grade class raft.1 --secret spring --seeds 2 --limit 100",
        0,
        &says,
    );
    let scores: Value = serde_json::from_str(&project.read("class/scores.json")).unwrap();
    for (place, (state, percent)) in [("tried", 0), ("tried", 100), ("broken", 0), ("missing", 0)]
        .into_iter()
        .enumerate()
    {
        let student = &scores["students"][place];
        assert_eq!(student["tasks"][0]["state"], state, "{student}");
        assert_eq!(student["percent"], percent, "{student}");
        assert_eq!(student["claims"], scores["students"][1]["held"]);
    }
}

#[test]
fn a_program_runs_as_a_real_cluster_and_keeps_its_data() {
    let Some(project) = Project::python() else {
        return;
    };
    project.write("raft.py", PYTHON);
    for commands in ["put city Zü\nkill 1\nappend city rich\n", "get city\n"] {
        project.expect_of_cluster(commands, "city = \"Zürich\"");
    }
}

#[test]
fn the_client_finds_the_leader_although_a_follower_names_a_dead_node() {
    let Some(project) = Project::python() else {
        return;
    };
    let engine = edited(PYTHON, "NotLeader(self.leader)", "NotLeader(1)");
    let only_n3 = "self.id == 3 and self.start_election()";
    project.write(
        "raft.py",
        &edited(&engine, "self.start_election()", only_n3),
    );
    project.expect_of_cluster("kill 1\nput city Bern\n", "city = \"Bern\"");
}

#[test]
fn the_example_on_the_protocols_page_is_what_the_solution_answers() {
    let Some(project) = Project::python() else {
        return;
    };
    let page = include_str!("../../../../../book/src/course/protocol.md");
    let lines = |arrow| {
        page.lines()
            .filter_map(|line| line.strip_prefix(arrow))
            .collect::<Vec<_>>()
    };
    project.write("raft.py", PYTHON);
    project.write("calls", &lines("→ ").join("\n"));
    let mut engine = Command::new("sh");
    engine
        .args(["-c", "python3 raft.py <calls"])
        .current_dir(&project.folder);
    let answers = String::from_utf8(engine.output().unwrap().stdout).unwrap();
    assert_eq!(answers.lines().collect::<Vec<_>>(), lines("← "));
}
