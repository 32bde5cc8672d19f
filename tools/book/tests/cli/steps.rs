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
        ">src/node.rs</b> · add at the end<",
        ">src/node.rs</b> · add after fn f<",
        ">Terminal 2</b> · in the same folder as terminal 1 · leave it running<",
        ">proto/a.proto</b> · nothing to type<",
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
fn an_excerpt_from_a_sitting_is_named_as_in_the_readers_crate() {
    let file = "chapters/01-page/sittings/01a/proto/a.proto";
    let book = chapter(&format!(
        "# Chapter\n\n```proto\n{{{{#include ../../{file}:service A}}}}\n```\n"
    ));
    book.write(file, "service A {\n}\n");
    book.check().assert_success();
    let html = book.read("target/book/01-page.html");
    assert!(html.contains(">proto/a.proto</b> · nothing to type<"));
}

#[test]
fn the_epub_names_the_folder_of_a_whole_program() {
    let book = chapter(
        "# Chapter\n\n```console,terminal=1\n$ cd mine/small\n```\n\n\
         ```toml,create=Cargo.toml\n[package]\n```\n\n{{#program 01}}\n\n\
         <details><summary>A hint</summary></details>\n",
    );
    book.run(&["build"]).assert_success();
    let page = crate::publish::file(&book, "OEBPS/01-page.xhtml");
    let texts = ["<code>chapters/01-page</code>", "fn main", "A hint"];
    assert_eq!(
        texts.map(|it| page.matches(it).count()),
        [1, 0, 1],
        "{page}"
    );
}

#[test]
fn a_caption_names_the_function_and_explains_diffs_once() {
    let book = chapter(
        "# Chapter\n\n```diff,edit=a.rs\n@@ fn f\n-a\n```\n\n\
         ```diff,edit=a.rs\n@@ impl From<A>\n-b\n```\n\n\
         ```diff,edit=a.rs\n@@ fn g\n-c\n@@ fn h\n-d\n```\n\n\
         ```diff,try=a.rs\n@@ fn i\n-e\n```\n",
    );
    book.run(&["build"]).assert_success();
    let html = book.read("target/book/01-page.html");
    for text in [
        "a.rs</b> · fn f · add the + lines, delete the − lines<",
        "a.rs</b> · impl From&lt;A&gt;<",
        "a.rs</b></figcaption>",
        ">fn g\n<",
        ">fn h\n<",
        "a.rs</b> · fn i · try this change, and undo it",
    ] {
        assert!(html.contains(text), "the page lacks {text}");
    }
    assert!(!html.contains("@@"));
}

#[test]
fn only_what_the_reader_types_is_marked_as_a_command() {
    let book = chapter(
        "# Chapter\n\n```console,terminal=1\n$ run \\\n  on\nready \\\nnow\n> get\n^C\n```\n\n\
         ```console\n$ show\n> quoted\n```\n\n```sh\nls\n```\n",
    );
    book.run(&["build"]).assert_success();
    let html = book.read("target/book/01-page.html");
    let marked = html.split("<span class=\"command\"").skip(1);
    let lines: Vec<&str> = marked
        .filter_map(|it| it.split(['>', '\n']).nth(1))
        .collect();
    assert_eq!(
        lines,
        ["$ run \\", "  on", "&gt; get", "^C", "$ show", "ls"]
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
