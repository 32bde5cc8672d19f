//! The tables on the book's pages for teachers.

use crate::tiny::Tiny;

#[test]
fn the_minutes_are_those_of_the_pages_and_the_tasks() {
    let tiny = Tiny::new();
    let root = tiny.path("");
    let error = exercise_tool::timetable(&root).expect_err("the page has no minutes");
    assert_eq!(
        error,
        "book/src/01-tiny.md does not state its duration in minutes"
    );
    tiny.replace(
        "book/src/01-tiny.md",
        "# 01 · Tiny",
        "# 01 · Tiny\n\n**Minutes:** 20.",
    );
    let later = "# 02 · Later\n\n**You need** nothing. **Minutes:** 5.\n";
    tiny.write("book/src/02-later.md", later);
    let table = exercise_tool::timetable(&root).expect("a table");
    let rows: Vec<_> = table.lines().skip(2).collect();
    assert_eq!(
        rows,
        [
            "| [01 · Tiny](../01-tiny.md) | 20 | 15 | 35 |",
            "| [02 · Later](../02-later.md) | 5 | 0 | 5 |",
            "| all | 25 | 15 | 40 |",
        ]
    );
}

#[test]
fn a_task_counts_under_the_page_that_sets_it() {
    let tiny = Tiny::new();
    let task = "`cargo exercise check 01.3`";
    tiny.replace("book/src/01-tiny.md", task, "**Minutes:** 20.");
    tiny.write("book/src/01-two.md", &format!("**Minutes:** 1. {task}"));
    let table = exercise_tool::timetable(&tiny.path("")).expect("a table");
    assert!(table.contains("01-two.md) | 1 | 5 | 6 |"), "{table}");
}

#[test]
fn a_misconception_is_listed_with_the_claim_that_it_breaks() {
    let tiny = Tiny::new();
    let root = tiny.path("");
    let table = exercise_tool::misconceptions(&root, 1).expect("a table");
    let row = "| 01.1 | To multiply is to add. | ten is multiplied by 2 |";
    assert!(table.lines().any(|line| line == row), "{table}");
    assert_eq!(exercise_tool::misconceptions(&root, 2), Ok(String::new()));
}
