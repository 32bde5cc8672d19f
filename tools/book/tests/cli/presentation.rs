//! How code, output and commands are shown to readers.

use crate::fixture::Book;
use crate::languages::course;
use crate::publish::file;

/// Builds the book, and expects each text on the site, in print and in the EPUB.
fn assert_shows(book: &Book, texts: &[&str]) {
    book.run(&["build"]).assert_success();
    for html in [
        book.read("target/book/page.html"),
        book.read("target/book/print.html"),
        file(book, "OEBPS/page.xhtml"),
    ] {
        for text in texts {
            assert!(html.contains(text), "{text} is missing in\n{html}");
        }
    }
}

#[test]
fn changed_words_are_marked_only_in_lines_that_resemble_each_other() {
    let book = Book::with_page(
        "# Page\n\n```diff\n\
         -if index < commit {\n+// Something quite new.\n+if index <= commit {\n \n\
         -send(first, second);\n+send(\n+    first,\n+    größe,\n+    second);\n \n\
         -stop(now);\n+begin(later);\n```\n",
    );
    assert_shows(
        &book,
        &[
            "if index <del>&lt;</del> commit",
            "if index <ins>&lt;=</ins> commit",
            "</span>// Something quite new.\n",
            "</span>    first,\n",
            "<ins>größe,</ins>",
            "</span>begin(later);\n",
        ],
    );
}

#[test]
fn code_does_not_wrap_inside_an_operator() {
    let book = Book::with_page(
        "# Page\n\n`a != b`\n\n```diff\n\
         +fn unapplied(&self) -> Range { first_unapplied..last_committed }\n```\n",
    );
    assert_shows(
        &book,
        &[
            "<span class=\"operator\">-&gt;</span>",
            "first_unapplied..<wbr",
        ],
    );
    let html = book.read("target/book/page.html");
    assert!(
        html.contains("a <span class=\"operator\">!=</span> b"),
        "{html}"
    );
}

#[test]
fn the_headings_of_gits_diffs_become_words() {
    let book = Book::with_page(
        "# Page\n\n```diff\n--- a/log.rs\n+++ b/log.rs\n\
         @@ -3 +3 @@\n-a\n@@ -26,2 +26,1 @@ impl Log {\n-b\n```\n",
    );
    assert_shows(
        &book,
        &[">log.rs\n<", ">line 3\n<", ">line 26, below impl Log\n<"],
    );
}

#[test]
fn output_shows_what_varies_what_is_left_out_and_what_may_wrap() {
    let book = Book::with_page(
        "# Page\n\n```console\n$ run\nerror: node «2» is«» down\n[...]\n\
         a  b  c\n  |   ^^^\n  persist  an entry that is too long for a phone\n```\n\n\
         ```console\n$ run\nsame«»\n```\n",
    );
    assert_shows(
        &book,
        &[
            "node <span class=\"varies\" title=\"May differ in your run\">2</span> is down",
            ">⋯ lines left out\n<",
            "\"columns\" style=\"--indent:0\">a  b  c",
            "\"columns\" style=\"--indent:2\">  |   ^^^",
            "<span style=\"--indent:11\">  persist",
            "may differ in your run</small>",
            "same\n</code></pre>",
        ],
    );
    let site = std::fs::read_dir(book.path("target/book")).expect("the site");
    let mut names = site.filter_map(|it| it.ok()?.file_name().into_string().ok());
    let name = names
        .find(|it| it.starts_with("searchindex"))
        .expect("an index");
    let index = book.read(&format!("target/book/{name}"));
    assert!(index.contains("error: node 2 is down"), "{index}");
}

#[test]
fn the_graders_commands_are_shown_as_a_reader_types_them() {
    let command = "cargo run -p exercise-tool -- check raft.1 --file exercises/raft/starter.rs";
    let book = course(
        &("# Page\n\n{{#languages}}\n\n{{#diagram run.trace}}\n\n".to_owned()
            + &format!("```console\n$ {command}\n```\n")),
    );
    book.write(
        "book/src/run.trace",
        &format!("# trace 1\n# command: {command} --trace\n# nodes: 1\n0 n1: starts in term 0\n"),
    );
    assert_shows(
        &book,
        &[
            "$ cargo exercise check raft.1\n",
            "<code>cargo exercise check raft.1</code>",
        ],
    );
    let html = book.read("target/book/page.html");
    assert!(html.contains("<code>raft-grader check raft.1 "), "{html}");
    assert!(!html.contains("starter.rs"), "{html}");
}
