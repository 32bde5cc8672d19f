//! Uses `raft-grader grade` as a teacher does, on untidy submissions.

#![cfg(all(unix, feature = "programs"))]

mod archives;
mod classes;
mod doubts;
mod feedback;
mod gradebook;
mod gradescope;
mod groups;
mod overlooked;
mod second_run;
mod versions;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use harness::needs;
use serde_json::Value;
use tempfile::TempDir;

const PYTHON: &str = include_str!("../../../python/solution.py");
const STARTER: &str = include_str!("../../../python/raft.py");
const LIBRARY: &str = include_str!("../../../python/course.py");
const GO: &str = include_str!("../../../go/solution/raft.go");
/// An engine that starts and fails every claim at once. It is enough to show that a file was found.
const QUITS: &str = "read l; echo '{\"protocol\":1}'\n";

/// A correct engine that is not a copy of the book's.
fn right() -> String {
    PYTHON.replace("votes", "ballots")
}

/// An engine that votes twice in a term.
fn wrong() -> String {
    right().replace("self.voted_for in (None, sender)", "True")
}

struct Teacher(TempDir);

impl Teacher {
    /// Writes these files into the folder `class`.
    fn of(files: &[(&str, &str)]) -> Self {
        let teacher = Teacher(TempDir::new().unwrap());
        fs::create_dir(teacher.path("class")).unwrap();
        for (name, text) in files {
            teacher.write(&format!("class/{name}"), text);
        }
        teacher
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        let path = self.path(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    fn page(&self, student: &str) -> String {
        self.read(&format!("feedback/{student}_feedback.html"))
    }

    fn json(&self, name: &str) -> Value {
        serde_json::from_str(&self.read(name)).unwrap()
    }

    /// Grades stage 1, which has 8 claims with one seed, into the teacher's folder.
    fn command(&self, path: &str, options: &[&str]) -> Command {
        let mut grader = Command::new(env!("CARGO_BIN_EXE_raft-grader"));
        grader.args(["grade", path, "raft.1", "--seeds=1", "--out=."]);
        grader.args(options).current_dir(&self.0);
        grader
    }

    /// Checks the exit code, the output without its line breaks, and that no submission changes.
    #[track_caller]
    fn expect(&self, mut grader: Command, code: i32, pieces: &[&str]) {
        let before = files(&self.path("class"));
        let output = grader.output().unwrap();
        let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "{said}");
        let flat = said.split_whitespace().collect::<Vec<_>>().join(" ");
        for piece in pieces {
            assert!(flat.contains(piece), "no `{piece}` in:\n{said}");
        }
        assert!(files(&self.path("class")) == before, "a submission changed");
    }
}

fn files(path: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    match fs::read_dir(path) {
        Ok(entries) => entries.flat_map(|it| files(&it.unwrap().path())).collect(),
        Err(_) => [(path.to_owned(), fs::read(path).unwrap())].into(),
    }
}

fn from_windows(text: &str) -> String {
    format!("\u{feff}{}", text.replace('\n', "\r\n"))
}

#[test]
fn every_student_gets_a_row_and_an_id_of_their_own() {
    let teacher = Teacher::of(&[
        ("2026_10_01_anna/run.sh", QUITS),
        ("hw_1_1001_ben/run.sh", QUITS),
        ("hw_1_1002_chris/run.sh", QUITS),
        ("HW_1_a_lee_attempt_2026-12-01_run.sh", QUITS),
        ("HW_1_b_lee_attempt_2026-12-01_run.sh", QUITS),
        ("HW_1_b_lee_attempt_2026-12-02_later.zip", "PK"),
        ("packed.zip", "PK"),
        ("unpacking-failed.zip", "PK"),
    ]);
    fs::create_dir(teacher.path("class/unpacking-failed")).unwrap();
    teacher.expect(teacher.command("class", &[]), 1, &[]);
    let scores = teacher.json("scores.json");
    let students = scores["students"].as_array().unwrap().iter();
    let open: Vec<_> = students
        .map(|it| format!("{} {}", it["id"].as_str().unwrap(), it["not_graded"]))
        .collect();
    let expected = [
        "2026_10_01_anna 0",
        "a_lee 0",
        "b_lee 8",
        "hw_1_1001_ben 0",
        "hw_1_1002_chris 0",
        "packed 8",
        "unpacking-failed 8",
    ];
    assert_eq!(open, expected);
}

#[test]
#[cfg(target_os = "linux")]
fn a_name_that_is_not_utf_8_costs_nobody_a_mark() {
    use std::os::unix::ffi::OsStrExt as _;
    let teacher = Teacher::of(&[("anna/work/run.sh", QUITS), ("ben/run.sh", QUITS)]);
    let name = std::ffi::OsStr::from_bytes(b"L\xf6sung");
    let folder = teacher.path("class/anna");
    fs::rename(folder.join("work"), folder.join(name)).unwrap();
    teacher.expect(teacher.command("class", &[]), 0, &["anna 0/8", "ben 0/8"]);
}

#[test]
fn packaging_costs_an_engine_in_python_no_marks() {
    if needs::program("python3").is_none() {
        return;
    }
    let (module, _) = PYTHON.split_once("if __name__").unwrap();
    let main = "import course, raft\ncourse.serve(raft.Raft)\n";
    let stale = LIBRARY.replace(r#""protocol":1"#, r#""protocol":0"#);
    let teacher = Teacher::of(&[
        ("anna_1_11_raft-1.py", module),
        ("anna_1_12_main-2.py", main),
        ("ben/report.pdf", ""),
        ("ben/my-raft/raft.py", STARTER),
        ("ben/my-raft/raft (1).py", &from_windows(PYTHON)),
        ("ben/__MACOSX/my-raft/._raft.py", "\0"),
        ("chris/raft.py", PYTHON),
        ("chris/course.py", &stale),
        (
            "dora/raft.py",
            &format!("from course import MINE\n{PYTHON}"),
        ),
        ("dora/course.py", &format!("{LIBRARY}\nMINE = 1\n")),
        ("emil/raft.py", STARTER),
        ("emil/solution.py", PYTHON),
        ("finn/raft.py", "print('hello')\nraise ValueError('oops')"),
    ]);
    let says = [
        "anna 8/8",
        "ben 8/8",
        "chris 8/8",
        "dora 8/8",
        "emil .",
        "finn !",
        "chris: graded with the current library",
        "finn: the engine does not start: ValueError: oops (raft.py, line 2",
    ];
    teacher.expect(teacher.command("class", &[]), 0, &says);
}

#[test]
fn an_engine_in_go_is_graded_although_the_command_is_for_python() {
    if needs::program("go").is_none() {
        return;
    }
    let teacher = Teacher::of(&[
        ("anna_1_11_raft.go", include_str!("../../../go/raft.go")),
        ("anna_1_12_raft-1.go", &from_windows(GO)),
        (
            "anna_1_13_course.go",
            include_str!("../../../go/course/course.go"),
        ),
    ]);
    let grader = teacher.command("class", &["--run", "python3 raft.py"]);
    teacher.expect(grader, 0, &["anna 8/8", "graded with `go run .`"]);
}

#[test]
fn a_script_or_the_teachers_command_starts_any_other_language() {
    let script = format!("#!/bin/sh\n{QUITS}");
    let teacher = Teacher::of(&[
        ("anna/README.md", ""),
        ("anna/a/run.sh", &from_windows("touch log\n./engine\n")),
        ("anna/a/engine", &from_windows(&script)),
        ("ben_2_12_raft-1.sh", QUITS),
        ("chris/old/raft.sh", "exit"),
        ("chris/raft.sh", QUITS),
        ("dora/report.pdf", ""),
    ]);
    let says = [
        "anna 0/8",
        "ben 0/8",
        "chris 0/8",
        "dora -",
        "raft.sh (0 of 8) counts, not old/raft.sh",
    ];
    teacher.expect(teacher.command("class", &["--run", "sh raft.sh"]), 0, &says);

    // This command names no file of the project, but one of the teacher's.
    let teacher = Teacher::of(&[
        ("anna/report.pdf", ""),
        ("anna/work/engine.c", QUITS),
        ("ben/work/engine.c", "("),
        ("chris/work/raft.js", "// Mine."),
    ]);
    fs::write(teacher.path("start"), "test -f engine.c && sh engine.c").unwrap();
    let grader = teacher.command("class", &["--run", "sh ../../../start"]);
    teacher.expect(grader, 1, &["anna 0/8", "ben !", "chris ?"]);
}

#[test]
fn work_that_this_machine_cannot_run_is_not_a_zero_in_any_file() {
    let teacher = Teacher::of(&[
        ("anna/raft.py", PYTHON),
        ("ben/raft.go", GO),
        ("chris/raft.js", "// Mine."),
        (
            "dora/raft.rs",
            include_str!("../../../stages/1/solution.rs"),
        ),
        ("emil/raft.zip", "PK"),
    ]);
    let mut grader = teacher.command("class", &[]);
    grader.env("PATH", teacher.path("nothing"));
    let reasons = [
        "`python3 raft.py` needs a program that this machine lacks",
        "`go run .` needs a program that this machine lacks",
        "found raft.js, but no way to start an engine",
        "raft.rs is in Rust",
        "raft.zip was not unpacked",
    ];
    teacher.expect(grader, 1, &[&reasons[..], &["anna ? not graded"]].concat());
    let (csv, scores) = (teacher.read("scores.csv"), teacher.json("scores.json"));
    for (place, reason) in reasons.into_iter().enumerate() {
        let row = csv.lines().nth(place + 1).unwrap();
        assert!(
            row.contains(r#",?,8,?,"not graded"#) && row.contains(reason),
            "{row}"
        );
        assert_eq!(scores["students"][place]["tasks"][0]["state"], "not_graded");
        assert!(teacher.read("junit.xml").contains(reason));
    }
}

#[test]
#[cfg(target_os = "linux")]
fn finished_claims_keep_their_marks_when_the_grader_is_killed() {
    if needs::program("python3").is_none() || needs::program("taskset").is_none() {
        return;
    }
    // On one processor, the checks run in turn. The first start is only a greeting, so the fourth
    // comes after two checks. Its process group is that of the stage's grader.
    let script = "echo >>starts; [ $(wc -l <starts) -lt 4 ] || kill -s KILL 0; python3 raft.py";
    let teacher = Teacher::of(&[("run.sh", script), ("raft.py", PYTHON)]);
    let status = fs::read_to_string("/proc/self/status").unwrap();
    let (_, allowed) = status.split_once("Cpus_allowed_list:").unwrap();
    let processor = allowed.trim().split(['-', ',', '\n']).next().unwrap();
    let (grader, mut pinned) = (teacher.command("class", &[]), Command::new("taskset"));
    pinned.args(["-c", processor]).arg(grader.get_program());
    pinned.args(grader.get_args()).current_dir(&teacher.0);
    teacher.expect(
        pinned,
        1,
        &["2/8? 2 of 8, 6 not graded", "killed from outside"],
    );

    let results = teacher.json("results.json");
    assert_eq!(results["score"], 2);
    assert!(
        results["output"]
            .as_str()
            .unwrap()
            .starts_with("NOT GRADED: 6 of 8")
    );
    let [held, open] = [1, 2].map(|place| &results["tests"][place]);
    assert_eq!([&held["score"], &held["max_score"]], [1, 1]);
    assert!(open["name"].as_str().unwrap().starts_with("NOT GRADED"));
    assert_eq!(open.get("score"), None);
}

#[test]
fn one_submission_gets_results_for_gradescope() {
    let teacher = Teacher::of(&[
        ("one/run.sh", QUITS),
        ("two/run.sh", QUITS),
        ("none/report.pdf", ""),
    ]);
    for (path, options, output) in [
        ("class/one", &[][..], "exits without an answer"),
        ("class/one/run.sh", &[], "exits without an answer"),
        ("class", &["--single"], "exits without an answer"),
        ("class/none", &["--single"], "not handed in"),
    ] {
        teacher.expect(teacher.command(path, options), 0, &["as one submission"]);
        let results = teacher.json("results.json");
        assert_eq!(results["score"], 0);
        assert_eq!(results["tests"].as_array().unwrap().len(), 8);
        let test = &results["tests"][0];
        assert_eq!([&test["score"], &test["max_score"]], [0, 1]);
        assert!(test["output"].as_str().unwrap().contains(output), "{test}");
        fs::remove_file(teacher.path("results.json")).unwrap();
    }
}

#[test]
fn a_spreadsheet_keeps_names_and_ids_as_they_are() {
    let Some(ssconvert) = needs::program("ssconvert") else {
        return;
    };
    let names = ["+1", "-2", "007", "3-4", "=1+1", "@a", "Li, \"Bo\"; 李"];
    let files = names.map(|name| format!("{name}/report.pdf"));
    let mut files: Vec<_> = files.iter().map(|it| (it.as_str(), "")).collect();
    files.push(("Zoë Núñez_42_assignsubmission_file_/run.sh", "exit"));
    let teacher = Teacher::of(&files);
    teacher.expect(teacher.command("class", &[]), 0, &[]);
    let mut convert = Command::new(ssconvert);
    convert.args([
        "-O",
        "separator=| quoting-mode=never",
        "scores.csv",
        "read.txt",
    ]);
    harness::output(convert.env("LC_ALL", "C.UTF-8").current_dir(&teacher.0)).unwrap();
    let read = teacher.read("read.txt");
    let rows: Vec<_> = read.lines().collect();
    assert!(rows[0].starts_with("name|id|score|out of|percent|status|score raft.1|status raft.1|"));
    for (row, name) in rows[1..].iter().zip(names) {
        assert!(
            row.starts_with(&format!("{name}|{name}|0|8|0|not handed in|")),
            "{read}"
        );
    }
    assert!(
        rows[8].starts_with("Zoë Núñez|42|0|8|0|does not compile or start|"),
        "{read}"
    );
}
