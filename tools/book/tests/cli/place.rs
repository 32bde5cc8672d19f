//! A page says where it is in the book, and names its neighbours.

use std::fmt::Write;

use crate::fixture::Book;

/// Each entry's indentation, title and page, and the position that it shows.
const PAGES: [(&str, &str, &str, &str); 13] = [
    ("", "Page", "page", ""),
    ("", "Copies", "tour/copies", "The tour · 1 of 2"),
    ("", "Votes & terms", "tour/votes", "The tour · 2 of 2"),
    ("", "Other", "other", ""),
    ("", "Questions", "tour/questions", ""),
    ("", "01 · One", "one", "Chapter 1 of 2"),
    ("", "02a · Two", "two", "Chapter 2 of 2 · page 1 of 2"),
    ("", "02b · More", "more", "Chapter 2 of 2 · page 2 of 2"),
    ("", "Write it", "course", ""),
    ("  ", "Languages", "languages", "Write it"),
    ("  ", "Stage 1 · A", "a", "The course · stage 1 of 2"),
    ("  ", "Stage 2 · B", "b", "The course · stage 2 of 2"),
    ("  ", "Protocol", "protocol", "Write it"),
];

fn built() -> Book {
    let book = Book::new();
    let mut summary = String::new();
    for (indent, title, name, _) in PAGES {
        writeln!(summary, "{indent}- [{title}]({name}.md)").expect("to write to a string");
        book.write(&format!("book/src/{name}.md"), "# Title\n");
    }
    book.write("book/src/SUMMARY.md", &summary);
    book.run(&["build"]).assert_success();
    book
}

#[test]
fn the_position_follows_from_the_table_of_contents() {
    let book = built();
    for (_, _, name, position) in PAGES {
        let html = book.read(&format!("target/book/{name}.html"));
        let shown = html.split("<h1 data-place=\"").nth(1).unwrap_or_default();
        assert_eq!(shown.split('"').next(), Some(position), "{name}");
    }
}

#[test]
fn the_links_to_the_neighbours_have_their_titles() {
    let html = built().read("target/book/tour/copies.html");
    for link in [
        "<small>Previous</small> Page</a>",
        "<small>Next</small> Votes &amp; terms</a>",
        // The arrow keys and the lecture follow this one.
        "href=\"../tour/votes.html\" class=\"nav-chapters next\"",
    ] {
        assert!(html.contains(link), "{link} is missing in\n{html}");
    }
}

#[test]
fn only_the_front_page_has_a_link_to_continue() {
    let book = built();
    for (name, has_link) in [
        ("index", true),
        ("page", true),
        ("other", false),
        ("print", false),
    ] {
        let html = book.read(&format!("target/book/{name}.html"));
        assert_eq!(html.contains("class=\"resume\""), has_link, "{name}");
    }
}

#[test]
fn each_page_has_a_sidebar_that_is_open_at_its_own_entry() {
    let book = Book::new();
    let config = book.read("book.toml") + "[output.html]\nno-section-label = true\n";
    book.write("book.toml", &config);
    book.write(
        "book/src/SUMMARY.md",
        "[Page](page.md)\n\n# One\n\n- [01 · $1 & more](deep/a.md)\n\n\
         # Two\n\n- [B](other.md)\n  - [C](c.md)\n- [D](d.md)\n",
    );
    for name in ["page", "deep/a", "other", "c", "d"] {
        book.write(&format!("book/src/{name}.md"), "# Title\n\n## A `Vec<T>`\n");
    }
    book.run(&["build"]).assert_success();
    for (name, open_folds, piece) in [
        ("index", 0, "<a href=\"page.html\" aria-current=\"page\">"),
        ("deep/a", 1, "\"../deep/a.html\" aria-current=\"page\">"),
        ("c", 2, "<a href=\"#a-vect\">A Vec&lt;T&gt;</a>"),
        ("d", 1, " open><summary>Two</summary>"),
        ("print", 0, "<b>01<i hidden> ·</i></b> $1 &amp; more</a>"),
        ("404", 0, "<a href=\"deep/a.html\">"),
    ] {
        let html = book.read(&format!("target/book/{name}.html"));
        assert!(html.contains(piece), "{piece} is missing in\n{html}");
        assert_eq!(html.matches(" open>").count(), open_folds, "{name}");
        assert!(!html.contains("toc-"), "{name} loads mdBook's sidebar");
    }
}
