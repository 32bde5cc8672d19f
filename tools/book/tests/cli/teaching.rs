//! The tables for teachers are generated from the exercises and the chapters' pages.

use crate::fixture::Book;

const TASK: &str = r#"
number = 1
title = "Count"
level = "easy"
kind = "predict"
minutes = 5
section = "count"
asks = "Count."
hints = []
claims = [{ test = "two", says = "one and one are two" }]
wrong = [{ name = "w", misconception = "Each | is one.", fails = "two", answer = "two" }]
"#;

#[test]
fn the_tables_match_the_exercises() {
    let book = Book::with_page(
        "# Page\n\n{{#timetable}}\n\n{{#misconceptions 01}}\n\n{{#misconceptions 02}}\n\nAfter.\n",
    );
    let chapter = "# 01 · Count {#count}\n\n**Minutes:** 10.\n\n`cargo exercise check 01.1`\n";
    book.write("book/src/01-count.md", chapter);
    let summary = book.read("book/src/SUMMARY.md") + "- [Count](01-count.md)\n";
    book.write("book/src/SUMMARY.md", &summary);
    book.write(
        "exercises/01-count/Cargo.toml",
        "[package]\nname = 'ex01'\n",
    );
    book.write("exercises/01-count/tasks/count/task.toml", TASK);
    book.run(&["build"]).assert_success();
    let html = book.read("target/book/page.html");
    for shown in [
        ">01 · Count</a>",
        "<td style=\"text-align: right\">15</td>",
        "<summary>Misconceptions behind wrong answers to the exercises</summary>",
        "<td>Each | is one.</td><td>one and one are two</td>",
        "<p>After.</p>",
    ] {
        assert!(html.contains(shown), "{shown} is missing in\n{html}");
    }
    assert_eq!(html.matches("<details>").count(), 1, "chapter 02 has none");
}

#[test]
fn a_book_without_exercises_has_no_timetable() {
    let book = Book::with_page("# Page\n\n{{#timetable}}\n");
    book.check()
        .finds("book/src/page.md:3", "cannot read the folder");
}
