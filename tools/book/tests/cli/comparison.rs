//! A lab's page lets readers compare the modified engine with the original one.
#![cfg(unix)]

use crate::fixture::Book;
use crate::playground::{build, with_module};

const MODULE: &str = "target/playground/lab-07.wasm";

/// Creates a book with lab 7, its recorded run, and its page.
fn with_lab() -> Book {
    let book = with_module();
    let lab = "labs/07-two-leaders";
    for (name, text) in [
        (
            "lab.toml",
            "title = 'Two leaders'\nrule = 'One leader a term.'\nsource = 'Raft paper'\n\
             property = 'election-safety'\nseeds = 10\n",
        ),
        ("change.diff", ""),
        ("run.link", "p1.AAAA\n"),
        (
            "story.trace",
            "# trace 1\n    1.30 n1: is follower at term 2\n   12.05 !: election-safety\n",
        ),
    ] {
        book.write(&format!("{lab}/{name}"), text);
    }
    let diagram = format!("# Page\n\n{{{{#diagram ../../../{lab}/story.trace}}}}\n\nAfter it.\n");
    book.write(&format!("book/src/{lab}.md"), &diagram);
    book.write("book/src/labs/another.md", &diagram);
    let summary = book.read("book/src/SUMMARY.md");
    let more = format!("- [Lab]({lab}.md)\n- [Another](labs/another.md)\n");
    book.write("book/src/SUMMARY.md", &format!("{summary}{more}"));
    book
}

#[test]
fn the_page_of_a_lab_names_the_module_and_the_run() {
    let book = with_lab();
    book.write(MODULE, "changed engine");
    build(&book).assert_success();
    let html = book.read("target/book/labs/07-two-leaders.html");
    let shown = "data-module=\"lab-07.wasm\" data-link=\"p1.AAAA\" data-first=\"130\" \
                 data-last=\"1205\" data-kind=\"comparison\"";
    assert!(html.contains(shown), "{html}");
    assert!(html.contains("<p>After it.</p>"), "{html}");
    let (_, files) = html.split_once("data-files=\"").expect("the files");
    let (folder, _) = files.split_once('"').expect("a folder");
    let module = book.read(&format!("target/book/{folder}lab-07.wasm"));
    assert_eq!(module, "changed engine");
    let other = book.read("target/book/labs/another.html");
    assert!(!other.contains("data-module"), "{other}");
}

#[test]
fn without_the_module_the_page_of_a_lab_offers_nothing() {
    let book = with_lab();
    build(&book).assert_success();
    let html = book.read("target/book/labs/07-two-leaders.html");
    assert!(!html.contains("data-module"), "{html}");
}
