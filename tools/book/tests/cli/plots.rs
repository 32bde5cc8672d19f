//! A plot and the table below it are generated from the same file.

use crate::fixture::Book;

const NUMBERS: &str = "\
# title: Speed
# x: clients
# y: answers a second
# note: Measured once.
# command: cargo run -p ch01-program
clients,slow,quick
1,100,200
2,150,1300
";

fn with_plot(numbers: &str) -> Book {
    let book = Book::with_page("# Page\n\n{{#plot ../data/speed.csv}}\n\nAfter it.\n");
    book.write("book/data/speed.csv", numbers);
    book
}

#[test]
fn a_plot_has_a_table_and_describes_the_measurement() {
    let book = with_plot(NUMBERS);
    book.run(&["build"]).assert_success();
    let html = book.read("target/book/page.html");
    for shown in [
        "<figure class=\"diagram\">\n<svg role=\"img\"",
        "<title>Speed</title>",
        "<figcaption>Measured once. To measure again: <code>cargo run <span class=\"option\">-p</span> ch01-program</code>",
        "<th style=\"text-align: right\">quick</th>",
        "<td style=\"text-align: right\">1\u{202f}300</td>",
        "<td style=\"text-align: right\">8.7</td>",
        "<p>After it.</p>",
    ] {
        assert!(html.contains(shown), "{shown} is missing in\n{html}");
    }
}

#[test]
fn invalid_numbers_are_reported_with_file_and_line() {
    let book = with_plot(&NUMBERS.replace("2,150", "2,quick"));
    book.check().finds(
        "book/src/page.md:3",
        "book/data/speed.csv:8: `quick` is not a positive number\n",
    );
}

#[test]
fn a_plot_of_a_missing_file_is_reported() {
    let book = Book::with_page("# Page\n\n{{#plot ../data/gone.csv}}\n");
    book.check().finds(
        "book/src/page.md:3",
        "the included file ../data/gone.csv does not exist\n",
    );
}
