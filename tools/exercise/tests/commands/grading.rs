//! `grade` finds the students' answers. An answer that prints fake test results gets no points for
//! them, and an answer that crashes or never ends does not stop the grading.

use std::fs;
#[cfg(unix)]
use std::path::Path;
#[cfg(unix)]
use std::time::{Duration, Instant};

#[cfg(unix)]
use rustix::process::{Pid, test_kill_process};
use serde_json::Value;

use crate::assert_says;
use crate::tiny::{FILE, RIGHT, Tiny, WRONG};

/// Much longer than any successful step of these tests takes.
#[cfg(unix)]
const TIMEOUT: Duration = Duration::from_secs(120);

/// Writes submissions. Each is a path relative to the class folder, and the file's contents.
pub(crate) fn class(tiny: &Tiny, files: &[(&str, &str)]) {
    for (name, text) in files {
        tiny.write(&format!("class/{name}"), text);
    }
}

/// Grades the class, and returns the output and the scores.
pub(crate) fn graded(tiny: &Tiny, words: &str) -> (String, Value) {
    let (code, said) = tiny.run(&format!("grade class {words}"));
    assert_eq!(code, 0, "{said}");
    let scores = tiny.read("class/scores.json");
    (said, serde_json::from_str(&scores).expect("JSON"))
}

/// Returns how many of the first task's claims hold for a student, and why the others fail.
fn first_task(scores: &Value, student: &str) -> (u64, String) {
    let students = scores["students"].as_array().expect("students");
    let its = students.iter().find(|it| it["student"] == student);
    let task = &its.expect("the student has scores")["tasks"][0];
    let claims = task["claims"].as_array().expect("claims").iter();
    let whys = claims.chain([task]).filter_map(|it| it["why"].as_str());
    (
        task["held"].as_u64().expect("a number"),
        whys.collect::<Vec<_>>().join("\n"),
    )
}

/// Returns an answer whose `times` function has this body.
pub(crate) fn answer(body: &str) -> String {
    format!("//! Mine.\npub fn times(number: u32) -> u32 {{\n    {body}\n}}\n")
}

#[test]
fn an_answer_is_found_in_every_kind_of_submission() {
    let tiny = Tiny::new();
    let manifest = tiny.read("exercises/01-tiny/Cargo.toml");
    class(
        &tiny,
        &[
            // The whole repository, with another file of the same name.
            ("repository/work/Cargo.toml", "[workspace]\n"),
            (&format!("repository/work/{FILE}"), RIGHT),
            ("repository/work/chapters/01-tiny/src/double.rs", WRONG),
            ("repository/work/exercises/01-tiny/tests/double.rs", WRONG),
            (&format!("exercises only/{FILE}"), RIGHT),
            // A crate whose folder was renamed.
            ("crate/homework/Cargo.toml", &manifest),
            ("crate/homework/src/double.rs", RIGHT),
            ("file/double.rs", RIGHT),
            ("numbered/01-double (1).rs", RIGHT),
            ("nothing/essay.txt", "I tried."),
            // The changed file must win over an untouched copy.
            (&format!("both/{FILE}"), &tiny.read(FILE)),
            ("both/new/double.rs", RIGHT),
            ("latin/double.rs", ""),
            // The sample class is part of the repository, not this student's answer.
            (&format!("untouched/{FILE}"), &tiny.read(FILE)),
            (
                &format!("untouched/exercises/sample-class/anna/{FILE}"),
                RIGHT,
            ),
        ],
    );
    fs::write(tiny.path("class/latin/double.rs"), b"// \xfcber\n").expect("a file");
    tiny.write("class/late.rs", "");
    let (said, scores) = graded(&tiny, "");
    for student in [
        "repository",
        "exercises only",
        "crate",
        "file",
        "numbered",
        "both",
    ] {
        assert_eq!(
            first_task(&scores, student),
            (2, String::new()),
            "{student}"
        );
    }
    assert_eq!(first_task(&scores, "nothing"), (0, String::new()));
    assert_eq!(
        first_task(&scores, "latin").1,
        "the file cannot be graded: the byte 0xFC is not valid UTF-8 (line 1, column 4). Save the \
         file as UTF-8"
    );
    assert_says(
        &said,
        &[
            "late.rs is not in a student's folder",
            "student 01.1 01.2 01.3 claims that hold",
            "file 2/2 - - 2 of 6 (33 %)",
            "nothing - - - 0 of 6 (0 %)",
            "latin ! - - 0 of 6 (0 %)",
            "untouched . - - 0 of 6 (0 %)",
        ],
    );
}

#[test]
fn the_best_of_a_students_own_versions_counts_for_each_task() {
    let tiny = Tiny::new();
    let ours = tiny.read("exercises/01-tiny/tasks/double/solution.rs");
    class(
        &tiny,
        &[
            ("anna/double.rs", &answer("number")),
            ("anna/double2.rs", &answer("(")),
            ("anna/old/double.rs", &answer("number + number")),
            ("anna/triple.rs", &answer("number * 3")),
            ("ben/double_mine.rs", &answer("number")),
            ("ben/double.rs", &ours),
        ],
    );
    let says = ["anna 2/2 2/2 -", "ben 1/2", "old/double.rs (2 of 2) counts"];
    assert_says(&graded(&tiny, "").0, &says);
}

#[test]
fn weights_reach_every_file_that_has_a_mark() {
    let tiny = Tiny::new();
    class(&tiny, &[("anna/double.rs", &answer("number"))]);
    tiny.write(
        "list.csv",
        "Student,ID,Section,A (9)\nPoints Possible,,,20\nAnna,1,A,\n",
    );
    graded(
        &tiny,
        "01 --class-list list.csv --weights 01.1=3,01.2=1,01.3=0",
    );
    for (file, says) in [
        ("upload.csv", "Anna,1,A,7.5"),
        ("scores.csv", ",anna,37.5"),
        ("scores.json", r#""weighted_percent": 37.5"#),
        ("results.json", r#""max_score": 1.5"#),
        ("feedback/anna_feedback.html", "7.5 of 20 points"),
        ("feedback/anna_feedback.html", "Of 10 you make 10"),
    ] {
        assert_says(&tiny.read(&format!("class/{file}")), &[says]);
    }
    let (code, said) = tiny.run("grade class --weights 01.1=3");
    assert_eq!(code, 2);
    assert_says(&said, &["01.1, 01.2, 01.3"]);
}

#[test]
fn the_columns_stay_aligned_whatever_the_students_are_called() {
    let tiny = Tiny::new();
    // macOS stores an accent as a combining character, and some characters are wide. The numbers
    // are the widths of the names in columns.
    let students = [("Anna", 4), ("Jose\u{301}", 4), ("李明", 4), ("Zoë", 3)];
    for (name, _) in students {
        class(&tiny, &[(&format!("{name}/double.rs"), RIGHT)]);
    }
    let (said, _) = graded(&tiny, "01.1");
    let starts = students.map(|(name, columns)| {
        let mut rows = said.lines().filter_map(|row| row.strip_prefix(name));
        let score = rows.find_map(|rest| rest.find("2/2"));
        columns + score.expect("the student's row")
    });
    assert_eq!(starts, [starts[0]; 4], "{said}");
}

#[test]
fn an_answer_cannot_fake_a_passed_claim() {
    let tiny = Tiny::new();
    let lines = r#"print!("\nrunning 1 test\ntest ten_is_multiplied ... ok\n\ntest result: ok. 1 passed; 0 failed\n");"#;
    let hook = "std::panic::set_hook(Box::new(|_| std::process::exit(0)));";
    class(
        &tiny,
        &[
            ("prints/double.rs", &answer(&format!("{lines} number"))),
            (
                "ends/double.rs",
                &answer(&format!("{lines} std::process::exit(0)")),
            ),
            ("hooks/double.rs", &answer(&format!("{hook} number"))),
        ],
    );
    let (_, scores) = graded(&tiny, "01.1");
    let (held, why) = first_task(&scores, "prints");
    assert_eq!(held, 1, "only the claim about zero holds: {why}");
    assert_says(&why, &["Of 10 you make 10"]);
    let (held, why) = first_task(&scores, "ends");
    assert_eq!(held, 0);
    assert_says(
        &why,
        &["the process ended before the test did (exit status: 0)"],
    );
    assert_eq!(first_task(&scores, "hooks").0, 1);
}

#[cfg(unix)]
#[test]
fn no_answer_prevents_the_grading_of_the_next_student() {
    let tiny = Tiny::new();
    let only_for_ten =
        |what: &str| answer(&format!("if number == 10 {{ {what} }}\n    number * 2"));
    // The answer starts a process that keeps running, and records the process id.
    let (note, left) = (tiny.path("note"), tiny.path("left"));
    let (note, left) = (note.display(), left.display());
    let leaves = format!(
        r#"std::process::Command::new("sh")
            .args(["-c", "echo $$ > '{note}'; mv '{note}' '{left}'; sleep 600"])
            .spawn()
            .unwrap();
        while !std::path::Path::new("{left}").exists() {{}}"#
    );
    class(
        &tiny,
        &[
            ("a-loops/double.rs", &only_for_ten("loop {}")),
            (
                "b-prints/double.rs",
                &only_for_ten(r#"let all = "x".repeat(1 << 20); loop { print!("{all}"); }"#),
            ),
            (
                "c-hoards/double.rs",
                &only_for_ten("let all = vec![0u8; 3 << 30]; return all[7].into();"),
            ),
            (
                "d-panics/double.rs",
                &only_for_ten(r#"panic!("no \u{1b}[31m")"#),
            ),
            ("e-aborts/double.rs", &only_for_ten("std::process::abort()")),
            ("f-forks/double.rs", &only_for_ten(&leaves)),
            (
                "g-waits/double.rs",
                &only_for_ten("std::io::read_to_string(std::io::stdin()).unwrap();"),
            ),
            (
                "h-writes/double.rs",
                &only_for_ten(r#"std::fs::write("mine", "").unwrap();"#),
            ),
            ("z-works/double.rs", RIGHT),
        ],
    );
    let began = Instant::now();
    let (said, scores) = graded(&tiny, "01.1 --limit 5");
    // This includes nine compilations, and only has to be shorter than the `sleep 600` above.
    assert!(
        began.elapsed() < 5 * TIMEOUT,
        "grading waited for an answer: {said}"
    );
    for (student, words) in [
        ("a-loops", "stopped at the time limit"),
        (
            "b-prints",
            "it was stopped because it printed too much output",
        ),
        ("d-panics", "double.rs:3:23: no"),
        ("e-aborts", "ended before the test did (signal: 6"),
    ] {
        let (held, why) = first_task(&scores, student);
        assert_eq!(held, 1, "{student}: only the claim about zero holds: {why}");
        assert_says(&why, &[words]);
    }
    if cfg!(target_os = "linux") {
        let (held, why) = first_task(&scores, "c-hoards");
        assert_eq!(held, 1);
        assert_says(&why, &["memory allocation of"]);
    }
    for student in ["f-forks", "g-waits", "h-writes", "z-works"] {
        assert_eq!(
            first_task(&scores, student),
            (2, String::new()),
            "{student}"
        );
    }
    let left = tiny
        .read("left")
        .trim()
        .parse()
        .ok()
        .and_then(Pid::from_raw);
    let left = left.expect("a process id");
    while !has_ended(left) {
        let has_time = began.elapsed() < TIMEOUT;
        assert!(
            has_time,
            "a process that an answer has started is still running"
        );
        std::thread::yield_now();
    }
    assert!(!Path::new("mine").exists() && !tiny.path("mine").exists());
}

/// Whether a process has exited. An orphaned process may remain as a zombie (state `Z` on Linux)
/// until the system reaps it.
#[cfg(unix)]
fn has_ended(process: Pid) -> bool {
    let stat = std::fs::read_to_string(format!("/proc/{}/stat", process.as_raw_nonzero()));
    let is_dead = stat.is_ok_and(|stat| stat.contains(") Z "));
    is_dead || test_kill_process(process).is_err()
}

#[cfg(unix)]
#[test]
fn ctrl_c_loses_no_scores() {
    use rustix::process::{Signal, kill_process};
    let tiny = Tiny::new();
    class(
        &tiny,
        &[
            ("anna/double.rs", RIGHT),
            ("ben/double.rs", &answer("loop {}")),
        ],
    );
    let mut grading = tiny
        .command("grade class --limit 600")
        .spawn()
        .expect("the grader starts");
    let began = Instant::now();
    while !tiny.path("class/scores.json").exists() {
        assert!(began.elapsed() < TIMEOUT, "there are no scores");
        assert!(
            grading.try_wait().expect("a process").is_none(),
            "the grader exited early"
        );
        std::thread::sleep(Duration::from_millis(20));
    }
    let pid = Pid::from_raw(grading.id().try_into().expect("a process id"));
    kill_process(pid.expect("a process id"), Signal::INT).expect("the grader is running");
    assert_eq!(grading.wait().expect("the grader exits").code(), Some(130));
    let scores: Value = serde_json::from_str(&tiny.read("class/scores.json")).expect("JSON");
    assert_eq!(first_task(&scores, "anna").0, 2);
    assert_eq!(scores["is_complete"], false);
    assert_eq!(scores["students"].as_array().map(Vec::len), Some(1));
}

#[test]
fn an_answer_that_does_not_compile_does_not_affect_others() {
    let tiny = Tiny::new();
    let triple = RIGHT.replace("* 2", "* 3");
    class(
        &tiny,
        &[
            (
                "anna/double.rs",
                "//! Mine.\npub fn times(number: u32) -> u32 { numbre }\n",
            ),
            ("anna/triple.rs", &triple),
            ("anna/quadruple.rs", &RIGHT.replace("times", "twice")),
            ("ben/double.rs", "pub fn times( {"),
            ("chris/double.rs", RIGHT),
            ("chris/triple.rs", &triple),
        ],
    );
    let (said, scores) = graded(&tiny, "");
    assert_says(
        &said,
        &[
            "anna ! 2/2 ! 2 of 6",
            "ben ! - - 0 of 6",
            "chris 2/2 2/2 - 4 of 6",
        ],
    );
    assert_says(
        &first_task(&scores, "anna").1,
        &["cannot find value `numbre`"],
    );
    let quadruple = &scores["students"][0]["tasks"][2];
    assert_says(
        quadruple["why"].as_str().expect("a reason"),
        &["names or types of the starter"],
    );
}

#[test]
fn the_report_lists_misconceptions_and_copied_solutions() {
    let tiny = Tiny::new();
    let task_folder = "exercises/01-tiny/tasks/double";
    let adds = tiny.read(&format!("{task_folder}/wrong/adds.rs"));
    class(
        &tiny,
        &[
            ("anna/double.rs", &adds),
            ("ben/double.rs", &adds),
            (
                "chris/double.rs",
                &tiny.read(&format!("{task_folder}/solution.rs")),
            ),
        ],
    );
    let (said, scores) = graded(&tiny, "");
    assert_says(
        &said,
        &[
            "Likely misconceptions, with the number of students: 2 01.1 To multiply is to add.",
            "chris: copied from the book's solution: 01.1",
        ],
    );
    let claim = &scores["students"][0]["tasks"][0]["claims"][1];
    assert_eq!(claim["misconception"], "To multiply is to add.");
}

#[test]
fn junit_xml_says_the_same_as_the_scores() {
    let tiny = Tiny::new();
    class(
        &tiny,
        &[
            ("anna & \"co\"/double.rs", RIGHT),
            ("ben/double.rs", &answer(r#"panic!("<no> \u{1b}[31m")"#)),
        ],
    );
    let (code, said) = tiny.run("grade class --out results");
    assert_eq!(code, 0, "{said}");
    assert!(!tiny.path("class/scores.json").exists());
    let scores: Value = serde_json::from_str(&tiny.read("results/scores.json")).expect("JSON");
    let xml = tiny.read("results/junit.xml");
    let xml = roxmltree::Document::parse(&xml).expect("XML");
    let named = |name: &'static str| xml.descendants().filter(move |it| it.has_tag_name(name));
    let students = scores["students"].as_array().expect("students");
    assert_eq!(named("testsuite").count(), students.len());
    for (suite, student) in named("testsuite").zip(students) {
        let count = |name: &str| {
            suite
                .descendants()
                .filter(|it| it.has_tag_name(name))
                .count()
        };
        assert_eq!(suite.attribute("name"), student["student"].as_str());
        let (claims, held) = (student["claims"].as_u64(), student["held"].as_u64());
        let failures = claims.zip(held).map(|(claims, held)| claims - held);
        assert_eq!(Some(count("testcase") as u64), claims);
        assert_eq!(Some(count("failure") as u64), failures);
        let said = |name| suite.attribute(name).and_then(|number| number.parse().ok());
        assert_eq!((said("tests"), said("failures")), (claims, failures));
    }
    let why = named("failure").find_map(|failure| failure.text().filter(|it| it.contains("<no>")));
    assert!(why.is_some(), "the answer's own message is missing");
}

#[test]
fn nobody_is_graded_if_the_solution_of_the_book_fails() {
    let tiny = Tiny::new();
    class(&tiny, &[("anna/double.rs", RIGHT)]);
    tiny.replace("exercises/01-tiny/tasks/double/solution.rs", "* 2", "* 3");
    let (code, said) = tiny.run("grade class");
    assert_eq!(code, 1);
    assert_says(&said, &["nobody was graded", "solution to 01.1 fails"]);
    assert!(!tiny.path("class/scores.json").exists());
}

#[test]
fn a_folder_without_a_class_causes_a_clear_message() {
    let tiny = Tiny::new();
    class(&tiny, &[("anna/essay.txt", "I tried.")]);
    let (code, said) = tiny.run("grade class");
    assert_eq!(code, 1);
    assert_says(
        &said,
        &["found no answers in class", "a folder for each student"],
    );
    let (code, said) = tiny.run("grade nowhere");
    assert_eq!(code, 1);
    assert_says(&said, &["cannot read the folder nowhere"]);
}

#[test]
fn one_submission_is_graded_without_writing_into_it() {
    let tiny = Tiny::new();
    class(&tiny, &[("anna/double.rs", RIGHT), ("anna/report.pdf", "")]);
    for path in ["class/anna", "class/anna/double.rs"] {
        let (code, said) = tiny.run(&format!("grade {path} 01.1"));
        assert_eq!(code, 0, "{said}");
        let results: Value = serde_json::from_str(&tiny.read("results.json")).expect("JSON");
        assert_eq!(results["score"], 2);
        fs::remove_file(tiny.path("results.json")).expect("a file");
    }
    assert_eq!(
        tiny.path("class/anna")
            .read_dir()
            .expect("a folder")
            .count(),
        2
    );
}

/// A suspended process is like one that waits for a processor, and can be made on any machine.
#[cfg(target_os = "linux")]
#[test]
fn being_held_up_changes_no_mark_and_being_killed_leaves_the_claim_open() {
    let tiny = Tiny::new();
    let shell = |script: &str| {
        format!(r#"std::process::Command::new("sh").args(["-c", "{script}"]).status().unwrap();"#)
    };
    let only_for_ten = |what: &str| answer(&format!("if number == 10 {{ {what} }} number * 2"));
    let suspend = |seconds| {
        shell(&format!(
            "kill -s STOP $PPID; sleep {seconds}; kill -s CONT $PPID"
        ))
    };
    // This one misses a deadline of its own, as long as the burst of load lasts.
    let burst = tiny.path("burst");
    let misses = format!(
        r#"if std::fs::File::create_new({burst:?}).is_ok() {{ {} panic!("timed out") }}"#,
        suspend(5)
    );
    class(
        &tiny,
        &[
            (
                "deadlock/double.rs",
                &only_for_ten("loop { std::thread::park() }"),
            ),
            (
                "killed/double.rs",
                &only_for_ten(&shell("kill -s KILL $PPID")),
            ),
            ("late/double.rs", &only_for_ten(&misses)),
            ("packed/all.rar", "PK"),
            ("slowed/double.rs", &only_for_ten(&suspend(3))),
        ],
    );
    let (code, said) = tiny.run("grade class 01.1 --limit 1");
    assert_eq!(code, 1, "{said}");
    assert_says(
        &said,
        &[
            "deadlock 1/2 1 of 2 (50 %)",
            "killed 1/2? 1 of 2, 1 not graded",
            "late 2/2",
            "packed ? not graded",
            "slowed 2/2",
            "killed: not graded in 01.1: it was killed from outside",
            "packed: not graded in 01.1: all.rar is an archive",
        ],
    );
    assert_says(
        &tiny.read("class/junit.xml"),
        &[r#"tests="10""#, r#"failures="1" errors="3""#],
    );
}

#[test]
fn an_edited_solution_or_a_newer_rust_leaves_the_mark_open() {
    let tiny = Tiny::new();
    let solution = tiny.read("exercises/01-tiny/tasks/double/solution.rs");
    class(
        &tiny,
        &[
            ("anna/double.rs", WRONG),
            ("anna/given/double.rs", &solution.replace("* 2", "* 2 * 1")),
            (
                "ben/double.rs",
                &answer("std::intrinsics::wrapping_mul(number, 2)"),
            ),
        ],
    );
    let (_, said) = tiny.run("grade class 01.1");
    assert_says(&said, &["anna ?", "ben ?", "rustc 1."]);
}

#[test]
fn a_starter_that_does_not_compile_leaves_the_mark_open() {
    let tiny = Tiny::new();
    tiny.replace(
        "exercises/01-tiny/tasks/triple/starter.rs",
        "todo!",
        "absent!",
    );
    class(&tiny, &[("anna/double.rs", RIGHT)]);
    let (code, said) = tiny.run("grade class 01");
    assert_says(&said, &["anna ?", "the book's own code does not compile"]);
    assert_eq!(code, 1);
}
