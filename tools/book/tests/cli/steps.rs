//! The blocks that a reader acts on: their captions, and the mistakes that an author can make.

use crate::fixture::Book;

pub(crate) const PAGE: &str = "book/src/01-page.md";

pub(crate) fn chapter(text: &str) -> Book {
    let book = Book::new();
    let summary = book.read("book/src/SUMMARY.md") + "- [Chapter](01-page.md)\n";
    book.write("book/src/SUMMARY.md", &summary);
    book.write(
        "chapters/01-page/proto/a.proto",
        "service A {\n}\nmessage B {\n}\nmessage C {\n}\n",
    );
    book.write(
        "chapters/01-page/Cargo.toml",
        "[package]\nname = \"page\"\nedition = \"2024\"\n",
    );
    book.write("chapters/01-page/src/main.rs", "fn main() {}\n");
    book.write(PAGE, text);
    book
}

#[test]
fn captions_say_what_to_do_and_the_check_runs_no_terminal_block() {
    let book = chapter(
        "# Chapter\n\n```rust,append=src/node.rs\nfn f() {}\n```\n\n\
         ```rust,append=src/node.rs,after=fn-f\nfn g() {}\n```\n\n\
         ```console,terminal=2,running\n$ false\n```\n\n\
         ```console,terminal=1\n$ cd mine/small\n```\n\n\
         ```toml,create=Cargo.toml\n[package]\n```\n\n\
         ```proto\n{{#include ../../chapters/01-page/proto/a.proto:service A..message B}}\n```\n\n\
         {{#program 01}}\n",
    );
    book.check().assert_success();
    let html = book.read("target/book/01-page.html");
    for text in [
        ">src/node.rs · add at the end<",
        ">src/node.rs · add after fn f<",
        ">Terminal 2 · in the same folder as terminal 1 · leave it running<",
        ">proto/a.proto · nothing to type<",
        "<summary><code>Cargo.toml</code> (1 line)</summary>",
    ] {
        assert!(html.contains(text), "the page lacks {text}");
    }
    // The whole program has each item once more.
    assert_eq!(
        ["message B", "message C"].map(|it| html.matches(it).count()),
        [2, 1]
    );
}

#[test]
fn a_block_that_cannot_be_followed_is_a_problem() {
    let long = "//\n".repeat(41);
    for (info, body, problem) in [
        (
            "rust,create=a.rs",
            long.as_str(),
            "listing of 41 lines of a.rs, more than 40",
        ),
        (
            "rust,create=../a.rs",
            "//\n",
            "`rust,create=../a.rs` is not a change",
        ),
        (
            "rust,edit=a.rs",
            "+//\n",
            "`rust,edit=a.rs` is not a change",
        ),
        (
            "diff,edit=a.rs",
            "x\n",
            "the line `x` of the diff has no sign",
        ),
        ("diff,edit=a.rs", "-x\n", "a hunk does not name its place"),
        (
            "rust,create=a.rs,after=fn-f",
            "//\n",
            "`rust,create=a.rs,after=fn-f` is not a change",
        ),
        (
            "console,terminal=1,fast",
            "$ ls\n",
            "unknown attribute `fast`",
        ),
    ] {
        let book = chapter(&format!("# Chapter\n\n```{info}\n{body}```\n"));
        book.run(&["build"]).finds(&format!("{PAGE}:3"), problem);
    }
}
