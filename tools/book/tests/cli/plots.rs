//! A plot is drawn from a file of measurements.

use crate::fixture::Book;

const NUMBERS: &str = "\
# title: Speed
# note: Measured once.
# command: cargo run -p ch01-program
clients,slow,quick
1,100,200
2,150,1300
";

fn with_plot(numbers: &str) -> Book {
    let book = Book::with_page("# Page\n\n{{#curves ../data/speed.csv}}\n\nAfter it.\n");
    book.write("book/data/speed.csv", numbers);
    book
}

#[test]
fn a_plot_describes_the_measurement() {
    let book = with_plot(NUMBERS);
    book.run(&["build"]).assert_success();
    let html = book.read("target/book/page.html");
    for shown in [
        "<figure class=\"diagram\">\n<svg role=\"img\"",
        "<title>Speed</title>",
        "<figcaption>Measured once. To measure again: <code>cargo run <span class=\"option\">-p</span> ch01-program</code>",
        "<p>After it.</p>",
    ] {
        assert!(html.contains(shown), "{shown} is missing in\n{html}");
    }
}

#[test]
fn invalid_numbers_are_reported_with_their_file() {
    let book = with_plot(&NUMBERS.replace("2,150", "2,quick"));
    book.check().finds(
        "book/src/page.md:3",
        "book/data/speed.csv: `quick` is not a non-negative number\n",
    );
}

#[test]
fn a_plot_of_a_missing_file_is_reported() {
    let book = Book::with_page("# Page\n\n{{#curves ../data/gone.csv}}\n");
    book.check().finds(
        "book/src/page.md:3",
        "the included file ../data/gone.csv does not exist\n",
    );
}
