//! `update` replaces the output on the pages with what the programs print.

use crate::fixture::Book;

#[test]
fn an_update_makes_a_stale_block_pass_and_keeps_the_rest_of_the_page() {
    let book = Book::with_page(
        "# Page\n\nBefore.\n\n\
         ```console\n$ cargo run -p ch01-program\none\n2\nthree\nnode\n```\n\nAfter.\n",
    );
    let said = book.run(&["update"]);
    said.assert_success();
    assert!(said.stdout.contains("updated book/src/page.md\n"), "{said}");
    assert_eq!(
        book.read("book/src/page.md"),
        "# Page\n\nBefore.\n\n\
         ```console\n$ cargo run -p ch01-program\none\ntwo\nthree\nnode\n```\n\nAfter.\n",
    );
    book.check().assert_success();
}

#[test]
fn an_update_keeps_the_elisions_that_still_match() {
    let book = Book::with_page(
        "# Page\n\n```console\n$ cargo run -p ch01-program\no[..]\n[...]\nold\n\n\
         $ cargo run -p ch01-program -- x\nargument «y»\n```\n",
    );
    book.run(&["update"]).assert_success();
    assert_eq!(
        book.read("book/src/page.md"),
        "# Page\n\n```console\n$ cargo run -p ch01-program\no«ne»\n[...]\nnode\n\n\
         $ cargo run -p ch01-program -- x\nargument «y»\n```\n",
    );
}

#[test]
fn an_update_adds_missing_output() {
    let book = Book::with_page(
        "# Page\n\n- In a list:\n\n  ```console\n  $ cargo run -p ch01-program -- x\n  ```\n\n\
         ```console\n$ cargo run -p ch01-program -- y\n```\n",
    );
    book.run(&["update"]).assert_success();
    assert_eq!(
        book.read("book/src/page.md"),
        "# Page\n\n- In a list:\n\n  \
         ```console\n  $ cargo run -p ch01-program -- x\n  argument x\n  ```\n\n\
         ```console\n$ cargo run -p ch01-program -- y\nargument y\n```\n",
    );
}

#[test]
fn an_update_does_not_change_a_correct_page() {
    let page = "# Page\n\n```console\n$ cargo run -p ch01-program\n[...]\nnode\n\n```\n";
    let book = Book::with_page(page);
    let said = book.run(&["update"]);
    said.assert_success();
    assert!(!said.stdout.contains("updated"), "{said}");
    assert_eq!(book.read("book/src/page.md"), page);
}

#[test]
fn an_update_does_not_change_the_block_of_a_failing_command() {
    let page = "# Page\n\n```console\n$ cargo run -p ch01-program -- fail\nold\n```\n";
    let book = Book::with_page(page);
    book.run(&["update"]).finds(
        "book/src/page.md:4",
        "`cargo run -p ch01-program -- fail` ended with exit code 2",
    );
    assert_eq!(book.read("book/src/page.md"), page);
}

/// A book whose two pages both show outdated output.
fn two_stale_pages() -> Book {
    let book = Book::with_page(STALE);
    book.write("book/src/other.md", STALE);
    book
}

const STALE: &str = "# Page\n\n```console\n$ cargo run -p ch01-program -- x\nold\n```\n";

#[test]
fn the_option_page_limits_a_check_and_an_update_to_the_matching_pages() {
    let book = two_stale_pages();
    let differs = "`cargo run -p ch01-program -- x` prints different output";
    book.run(&["check", "--page", "oth"])
        .finds("book/src/other.md:4", differs);

    book.run(&["update", "--page", "oth"]).assert_success();
    assert_eq!(book.read("book/src/page.md"), STALE);
    book.run(&["check", "--page", "oth"]).assert_success();
    book.run(&["check", "--page", "oth", "--page", "page"])
        .finds("book/src/page.md:4", differs);
}

#[test]
fn the_option_page_must_match_a_page() {
    // `book` is in the path of every page, but in no file name.
    let said = two_stale_pages().run(&["check", "--page", "book"]);
    assert_eq!(said.code, Some(1), "{said}");
    assert!(said.stderr.contains("no page has `book`"), "{said}");
}
