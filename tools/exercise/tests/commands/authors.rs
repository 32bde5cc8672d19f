//! `verify` finds mistakes in a task.

use std::fs;
use std::process::Command;

use crate::assert_says;
use crate::tiny::{FILE, RIGHT, Tiny, WRONG};

const TASK_FOLDER: &str = "exercises/01-tiny/tasks/double";

fn assert_finds(tiny: &Tiny, pieces: &[&str]) {
    let (code, said) = tiny.run("verify");
    assert_eq!(code, 1, "{said}");
    assert_says(&said, pieces);
}

#[test]
fn valid_tasks_pass_the_verification() {
    let tiny = Tiny::new();
    let (code, said) = tiny.run("verify");
    assert_eq!(code, 0, "{said}");
    assert_says(&said, &["Tasks checked: 3. No problems"]);
    let file = "exercises/01-tiny/src/double.rs";
    assert!(
        tiny.read(file).contains("todo!"),
        "the student's file stays as it is"
    );
}

#[test]
fn a_starter_that_passes_is_found() {
    let tiny = Tiny::new();
    let dead = "    if number > 0 {\n        return number * 2;\n    }\n    todo!(";
    for file in [
        "exercises/01-tiny/src/double.rs",
        &format!("{TASK_FOLDER}/starter.rs"),
    ] {
        tiny.replace(file, "    todo!(", dead);
    }
    assert_finds(
        &tiny,
        &["starter.rs: ten_is_multiplied should reach a todo!"],
    );
}

#[test]
fn a_solution_that_fails_is_found() {
    let tiny = Tiny::new();
    tiny.replace(
        &format!("{TASK_FOLDER}/solution.rs"),
        "number * 2",
        "number * 3",
    );
    assert_finds(
        &tiny,
        &[
            "solution.rs: ten_is_multiplied should hold",
            "Of 10 you make 30",
        ],
    );
}

#[test]
fn a_solution_with_compiler_warnings_is_reported() {
    let tiny = Tiny::new();
    tiny.replace(
        &format!("{TASK_FOLDER}/solution.rs"),
        "number * 2",
        "let mut two = 2; number * two",
    );
    assert_finds(
        &tiny,
        &["solution.rs:\nwarning: variable does not need to be mutable"],
    );
}

#[test]
fn a_wrong_answer_with_another_message_is_reported() {
    let tiny = Tiny::new();
    tiny.replace(
        &format!("{TASK_FOLDER}/task.toml"),
        "to multiply is not to add",
        "read the page",
    );
    assert_finds(
        &tiny,
        &["wrong/adds.rs: ten_is_multiplied should fail with \"read the page\""],
    );
}

#[test]
fn a_wrong_answer_that_breaks_an_earlier_claim_is_reported() {
    let tiny = Tiny::new();
    tiny.replace(
        &format!("{TASK_FOLDER}/wrong/adds.rs"),
        "if number == 0",
        "if false",
    );
    assert_finds(
        &tiny,
        &["wrong/adds.rs: zero_stays_zero fails before ten_is_multiplied"],
    );
}

#[test]
fn a_wrong_answer_that_passes_is_reported() {
    let tiny = Tiny::new();
    tiny.write(&format!("{TASK_FOLDER}/wrong/adds.rs"), RIGHT);
    assert_finds(
        &tiny,
        &["wrong/adds.rs: ten_is_multiplied should fail", "Holds"],
    );
}

/// Turns the first task's wrong answer into an edit that replaces `old`.
fn store_as_edit(tiny: &Tiny, old: &str, new: &str) {
    let file = format!("{TASK_FOLDER}/task.toml");
    let edit = format!("replace = [[{old:?}, {new:?}]]\n");
    tiny.write(&file, &(tiny.read(&file) + &edit));
    fs::remove_dir_all(tiny.path(&format!("{TASK_FOLDER}/wrong"))).unwrap();
}

#[test]
fn a_wrong_answer_can_be_an_edit_of_the_solution() {
    let tiny = Tiny::new();
    store_as_edit(&tiny, "number*2", "number * 5");
    let (code, said) = tiny.run("verify");
    assert_eq!(code, 0, "{said}");
    assert_says(&said, &["wrong answers, round 1 (3)"]);

    tiny.replace(&format!("{TASK_FOLDER}/task.toml"), "* 5", "+ number");
    tiny.write("exercises/01-tiny/tasks/double/wrong/adds.rs", WRONG);
    assert_finds(
        &tiny,
        &[
            &format!("\"adds\" in {TASK_FOLDER}/task.toml: ten_is_multiplied should fail"),
            "adds has both `replace` and the file",
        ],
    );
}

#[test]
fn an_edit_must_apply_exactly_once() {
    for (old, problem) in [
        (
            "number * 7",
            "does not apply. This text is not in the solution: number * 7",
        ),
        (
            "u32",
            "is ambiguous. This text must occur once in the solution, but occurs 2 times: u32",
        ),
    ] {
        let tiny = Tiny::new();
        store_as_edit(&tiny, old, "0");
        let finding = format!("01.1: \"adds\" in {TASK_FOLDER}/task.toml {problem}");
        assert_finds(&tiny, &[&finding, "Problems: 1"]);
    }
}

/// Runs git in the repository, and returns its output.
fn git(tiny: &Tiny, words: &str) -> String {
    let output = Command::new("git")
        .args(["-c", "user.name=Test", "-c", "user.email=test@example.org"])
        .args(words.split(' '))
        .current_dir(tiny.path(""))
        // A hook sets these variables, and a user's settings may ask for signatures.
        .env_remove("GIT_DIR")
        .env_remove("GIT_INDEX_FILE")
        .env("GIT_CONFIG_GLOBAL", tiny.path("no-settings"))
        .output()
        .unwrap();
    assert!(output.status.success(), "git {words}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn a_sample_includes_what_changed_and_a_failure_says_how_to_repeat_it() {
    if harness::needs::program("git").is_none() {
        return;
    }
    let tiny = Tiny::new();
    for words in ["init", "add .", "commit -m Start"] {
        git(&tiny, words);
    }
    tiny.write(&format!("{TASK_FOLDER}/wrong/adds.rs"), RIGHT);
    tiny.write("exercises/01-tiny/tasks/triple/untracked.txt", "");
    let (code, said) = tiny.run("verify --sample a&b --since HEAD");
    assert_eq!(code, 1, "{said}");
    let commit = git(&tiny, "rev-parse HEAD");
    assert_says(
        &said,
        &[
            "Tasks changed: 2. Checked in full: 01.1 01.2\n",
            "3 of 3 starters, 3 of 3 solutions, 3 of 3 wrong answers",
            "wrong/adds.rs: ten_is_multiplied should fail",
            &format!("To repeat this run: cargo exercise verify --sample 'a&b' --since {commit}"),
        ],
    );
    let (code, said) = tiny.run("verify --sample a --since nowhere");
    assert_eq!(code, 1, "{said}");
    assert_says(&said, &["cannot find the commit `nowhere`"]);
}

#[test]
fn a_test_that_uses_the_equality_of_the_student_s_type_is_reported() {
    let tiny = Tiny::new();
    let defined = "\n/// A number.\n#[derive(Debug, PartialEq, Eq)]\npub struct Number(pub u32);\n";
    for (file, body) in [
        ("exercises/01-tiny/src/double.rs", ""),
        (&format!("{TASK_FOLDER}/starter.rs"), ""),
        (&format!("{TASK_FOLDER}/solution.rs"), "number * 2"),
        (
            &format!("{TASK_FOLDER}/wrong/adds.rs"),
            "if number == 0 { 0 } else { number + 2 }",
        ),
    ] {
        tiny.replace(file, "-> u32", "-> Number");
        if !body.is_empty() {
            tiny.replace(file, body, &format!("Number({body})"));
        }
        tiny.write(file, &(tiny.read(file) + defined));
    }
    tiny.replace(&format!("{TASK_FOLDER}/stubs.toml"), "1", "Number(1)");
    let tests = "exercises/01-tiny/tests/double.rs";
    tiny.replace(tests, "double::times", "double::{Number, times}");
    tiny.replace(tests, "{}", "{:?}");
    tiny.replace(tests, "== 0", "== Number(0)");
    tiny.replace(tests, "== 10 * 2", "== Number(10 * 2)");
    assert_finds(
        &tiny,
        &[
            "wrong/adds.rs, with types that are equal to everything: ten_is_multiplied should fail",
            "Holds",
            "Problems: 1",
        ],
    );
}

#[test]
fn a_test_that_the_grader_cannot_call_is_reported() {
    let tiny = Tiny::new();
    let tests = "exercises/01-tiny/tests/double.rs";
    tiny.replace(tests, "zero() {", "zero() -> Result<(), ()> {");
    tiny.replace(tests, "times(0));", "times(0)); Ok(())");
    assert_finds(&tiny, &["E0308", "solution.rs does not compile"]);
}

#[test]
fn contradictions_in_a_task_are_reported() {
    let tiny = Tiny::new();
    tiny.replace(
        &format!("{TASK_FOLDER}/task.toml"),
        "zero_stays_zero",
        "zero_remains",
    );
    tiny.replace("book/src/01-tiny.md", "The idea", "An idea");
    tiny.replace("book/src/01-tiny.md", "check 01.2", "check 01.9");
    tiny.replace(
        "exercises/01-tiny/tasks/triple/task.toml",
        ", \"Third hint.\"",
        "",
    );
    tiny.replace(
        "exercises/01-tiny/tasks/triple/task.toml",
        "moderate",
        "easy",
    );
    tiny.write("exercises/01-tiny/src/quadruple.rs", RIGHT);
    assert_finds(
        &tiny,
        &[
            "the claims are [\"ten_is_multiplied\", \"zero_remains\"]",
            "has no section #the-idea",
            "lacks the command: cargo exercise check 01.2",
            "01.2: it has fewer than 3 hints",
            "chapter 01: no task has the level Moderate",
            "quadruple.rs differs from exercises/01-tiny/tasks/quadruple/starter.rs",
        ],
    );
}

#[test]
fn verifying_does_not_replace_the_build_of_a_student_s_answer() {
    let tiny = Tiny::new();
    tiny.write(FILE, RIGHT);
    assert_eq!(tiny.run("check 01.1").0, 0);
    // The last answer that this compiles is a wrong one.
    assert_says(&tiny.run("verify 01.1").1, &["wrong answers, round 1"]);
    let (code, said) = tiny.run("check 01.1");
    assert_eq!(code, 0, "{said}");
}
