//! `verify` finds mistakes in a task.

use crate::assert_says;
use crate::tiny::{RIGHT, Tiny};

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
