//! A page says where it is in the book, whether it is optional, and where to go from there.

use std::fmt::Write;

use regex::Regex;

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

const FORKS: &str = "[Page](page.md)\n\n# Build, Part I\n\n\
    - [01a · A](a.md)\n- [01b · B (optional)](b.md)\n- [02a · C (optional)](c.md)\n\
    - [02b · D (optional)](deep/d.md)\n- [03 · E](e.md)\n- [04 · F](f.md)\n\n\
    # Build, Part II\n\n- [Other](other.md)\n";

fn with_forks() -> Book {
    let book = Book::new();
    book.write("book/src/SUMMARY.md", FORKS);
    for name in ["a", "f", "deep/d", "other"] {
        book.write(&format!("book/src/{name}.md"), "# Title\n");
    }
    book.write("book/src/b.md", "# B\n\n**This page is optional.**\n");
    book.write("book/src/c.md", "# C\n\n**This chapter is optional.**\n");
    book.write("book/src/e.md", "# E\n\n## Two ways {#fork}\n");
    let ways = "# Page\n\n[One](f.md \"Or read\"), [two](e.md \"Next, to build\").\n";
    book.write("book/src/page.md", ways);
    book
}

#[test]
fn the_foot_of_a_page_offers_both_ways_at_a_fork() {
    let book = with_forks();
    book.run(&["build"]).assert_success();
    let card = Regex::new(r#"href="([^"]*)" class="mobile-nav-chapters ([\w-]+)".*?<small>(.*?)<"#)
        .expect("a constant pattern");
    for (name, expected) in [
        (
            "a",
            "Next e.html | Or take an optional page first b.html | Previous page.html",
        ),
        (
            "b",
            "Next e.html | Or take an optional page first c.html | Previous a.html",
        ),
        (
            "c",
            "Next, also optional deep/d.html | Or skip the optional pages e.html | Previous b.html",
        ),
        ("deep/d", "Previous ../c.html | Next ../e.html"),
        (
            "e",
            "Next in Part I f.html | Or go to Part II other.html | Previous a.html",
        ),
        ("other", "Previous f.html"),
        ("page", "Next, to build e.html | Or read f.html"),
    ] {
        let html = book.read(&format!("target/book/{name}.html"));
        let mut cards = Vec::new();
        for (_, [href, class, label]) in card.captures_iter(&html).map(|it| it.extract()) {
            cards.push(format!("{label} {href}"));
            let arrow = format!("href=\"{href}\" class=\"nav-chapters {class}\"");
            assert_eq!(
                html.contains(&arrow),
                class != "other-way",
                "{name}: {arrow}"
            );
        }
        assert_eq!(cards.join(" | "), expected, "{name}");
    }
}

#[test]
fn an_optional_page_is_marked_above_its_heading_and_in_the_sidebar() {
    let book = with_forks();
    book.run(&["build"]).assert_success();
    let html = book.read("target/book/b.html");
    assert!(html.contains("data-place=\"Optional · Chapter 1 of 4 · page 2 of 2\""));
    assert_eq!(html.matches("<small><i hidden>(</i>optional").count(), 3);
    assert!(
        book.read("target/book/a.html")
            .contains("data-place=\"Chapter 1")
    );
}

#[test]
fn a_page_cannot_call_itself_or_its_chapter_optional_unless_the_summary_does() {
    for (title, line) in [("01b · B", 6), ("02b · D", 8)] {
        let book = with_forks();
        let summary = FORKS.replace(&format!("{title} (optional)"), title);
        book.write("book/src/SUMMARY.md", &summary);
        let message = format!("the text calls \"{title}\" optional, but SUMMARY.md does not");
        book.run(&["build"])
            .finds(&format!("book/src/SUMMARY.md:{line}"), &message);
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
