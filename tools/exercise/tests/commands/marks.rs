//! What earns a point, which tasks count, and when a misconception is named.

use crate::assert_says;
use crate::grading::{answer, class, graded};
use crate::tiny::{FILE, RIGHT, Tiny};

const STUBS: &str = "exercises/01-tiny/tasks/double/stubs.toml";
const CONSTANTS: &str = "[[stubs]]\nbodies = ['0']\npasses = ['zero_stays_zero']\n\
                         [[stubs]]\nbodies = ['20']\npasses = ['ten_is_multiplied']\n";

/// Adds a chapter 02, whose only task is a copy of `double`.
fn add_second_chapter(tiny: &Tiny) {
    for file in [
        "Cargo.toml",
        "src/double.rs",
        "tests/double.rs",
        "tasks/double/task.toml",
        "tasks/double/starter.rs",
        "tasks/double/solution.rs",
    ] {
        let text = tiny.read(&format!("exercises/01-tiny/{file}"));
        tiny.write(
            &format!("exercises/02-tiny/{file}"),
            &text.replace("ex01", "ex02"),
        );
    }
    tiny.write("book/src/02-tiny.md", "# 02");
    tiny.write("exercises/02-tiny/src/lib.rs", "pub mod double;");
}

#[test]
fn an_answer_that_is_no_better_than_a_stub_earns_nothing() {
    let tiny = Tiny::new();
    tiny.write(STUBS, CONSTANTS);
    let adds = tiny.read("exercises/01-tiny/tasks/double/wrong/adds.rs");
    class(
        &tiny,
        &[
            ("anna/double.rs", RIGHT),
            ("ben/double.rs", &adds),
            ("chris/double.rs", &answer("20")),
        ],
    );
    let (said, _) = graded(&tiny, "01.1");
    assert_says(
        &said,
        &["anna 2/2", "ben 0/2", "chris 0/2", "1 01.1 zero stays zero"],
    );
    assert!(!said.contains("misconceptions"), "{said}");
    let page = tiny.read("class/feedback/ben_feedback.html");
    assert_says(&page, &["1 passed, but not counted", "<li>zero stays zero"]);
    assert_eq!(page.matches("Fails:").count(), 1);

    tiny.write(FILE, &adds);
    assert_says(&tiny.run("check 01.1").1, &["No points yet"]);
}

#[test]
fn verify_checks_what_each_stub_passes() {
    let tiny = Tiny::new();
    for (stubs, code, message) in [
        (CONSTANTS, 0, "stubs, round 2"),
        ("stubs = []", 1, "needs a stub"),
        (
            "stubs = [{ bodies = ['0'], passes = [] }]",
            1,
            "passes = [\"zero_stays_zero\"]",
        ),
        (
            "stubs = [{ bodies = ['1'], passes = ['zero_stays_zero'] }]",
            1,
            "passes = []",
        ),
        (
            "stubs = [{ bodies = ['2 * number'], passes = [] }]",
            1,
            "passes every claim",
        ),
    ] {
        tiny.write(STUBS, stubs);
        let (actual, said) = tiny.run("verify 01.1 --sample a");
        assert_eq!(actual, code, "{said}");
        assert_says(&said, &[message]);
    }
}

#[test]
fn a_misconception_is_named_only_if_the_failures_single_it_out() {
    let tiny = Tiny::new();
    let (adds, squares) = (answer("number + number.min(3)"), answer("number * number"));
    class(
        &tiny,
        &[("anna/triple.rs", &adds), ("ben/triple.rs", &squares)],
    );
    let (said, _) = graded(&tiny, "01.2");
    assert_says(
        &said,
        &["1 01.2 To multiply is to add.", "1 01.2 ten is multiplied"],
    );

    let about = "exercises/01-tiny/tasks/triple/task.toml";
    let twin = "[[wrong]]\nname = 'twin'\nmisconception = 'Another.'\nfails = 'ten_is_multiplied'\n\
                answer = '13'\nreplace = [['* 3', '* 13 / 10']]";
    tiny.write(about, &(tiny.read(about) + twin));
    let (said, _) = graded(&tiny, "01.2");
    assert_says(&said, &["2 01.2 ten is multiplied"]);
}

#[test]
fn a_file_of_an_unknown_task_is_not_taken_for_an_answer_because_of_its_name() {
    let tiny = Tiny::new();
    add_second_chapter(&tiny);
    let other = "pub fn halve(number: u32) -> u32 { number / 2 }\n";
    let titled = format!("//! Extend: a task that was deleted.\n{other}");
    class(
        &tiny,
        &[
            ("anna/02/double.rs", RIGHT),
            ("ben/02/double.rs", RIGHT),
            ("ben/triple.rs", &titled),
            ("chris/02/double.rs", RIGHT),
            ("chris/02/triple.rs", other),
        ],
    );
    let (said, _) = graded(&tiny, "");
    let totals = ["anna 2/2 2 of 2", "ben 2/2 2 of 2", "chris 2/2 2 of 2"];
    assert_says(&said, &totals);
    assert_says(&said, &["ben: triple.rs", "chris: 02/triple.rs"]);
}

#[test]
fn a_chapter_that_counts_because_of_other_students_is_reported() {
    let tiny = Tiny::new();
    add_second_chapter(&tiny);
    class(
        &tiny,
        &["anna/01/double.rs", "ben/01/double.rs", "ben/02/double.rs"].map(|it| (it, RIGHT)),
    );
    let note = "Please check: chapter 02 counts for everybody, but only these students have \
                answered it: ben.";
    assert_says(&graded(&tiny, "").0, &[note]);
    assert!(!graded(&tiny, "01 02").0.contains("for everybody"));
    let (code, said) = tiny.run("grade class --class-list list.csv");
    assert_eq!(code, 2);
    assert_says(&said, &["name the tasks that are due"]);
}
