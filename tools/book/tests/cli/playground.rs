//! The playground: its place in the page, and its files in the site.

use crate::fixture::Book;
#[cfg(unix)]
use crate::fixture::Said;

const PAGE: &str = "# Page\n\n{{#playground}}\n\nAfter it.\n";

/// A run of three nodes, which elect a leader and store a write.
const LINK: &str = "p1.AweQDAAAAAAAAvAVAAADAADyAQIDAAAAAA";

/// Creates a book with a playground, and a fake cargo that writes a file instead of compiling.
#[cfg(unix)]
pub(crate) fn with_module() -> Book {
    let book = Book::with_page(PAGE);
    book.write(
        "chapters/playground/Cargo.toml",
        "[package]\nname = \"playground\"\nversion = \"0.1.0\"\nedition = \"2024\"\n",
    );
    book.write("chapters/playground/src/lib.rs", "");
    book.write("book/theme/live/board.js", "// The page's part.\n");
    program(&book, "bin/rustc", "echo \"$PWD\"");
    program(
        &book,
        "bin/cargo",
        concat!(
            "[ $1 = build ] || exec '",
            env!("CARGO"),
            "' \"$@\"\n\
         folder=target/playground/wasm32-unknown-unknown/playground\n\
         mkdir -p $folder && echo module > $folder/playground.wasm"
        ),
    );
    book
}

#[cfg(unix)]
pub(crate) fn program(book: &Book, path: &str, text: &str) {
    use std::os::unix::fs::PermissionsExt;
    book.write(path, &format!("#!/bin/sh\n{text}\n"));
    std::fs::set_permissions(book.path(path), std::fs::Permissions::from_mode(0o755))
        .expect("to make a program");
}

#[cfg(unix)]
pub(crate) fn build(book: &Book) -> Said {
    let mut command = book.command(&["build"]);
    command.env("WASM_CARGO", book.path("bin/cargo"));
    Said::from(&command.output().expect("to run the tool"))
}

/// Returns the folder from which the page loads the playground's files.
#[cfg(unix)]
fn folder(book: &Book) -> String {
    let html = book.read("target/book/page.html");
    let (_, rest) = html
        .split_once("<div class=\"live\" data-files=\"")
        .expect("a playground");
    rest.split_once("/\"").expect("a folder").0.to_string()
}

#[test]
fn a_book_without_the_module_shows_a_sentence_and_names_no_files() {
    let book = Book::with_page(PAGE);
    book.run(&["build"]).assert_success();
    let html = book.read("target/book/page.html");
    assert!(!html.contains("data-files"), "{html}");
    assert!(html.contains("was built without its engine."), "{html}");
    assert!(html.contains("<p>After it.</p>"), "{html}");
}

#[test]
#[cfg(unix)]
fn the_files_of_the_playground_are_in_a_folder_that_the_page_names() {
    let book = with_module();
    build(&book).assert_success();
    let first = folder(&book);
    let site = format!("target/book/{first}");
    assert_eq!(book.read(&format!("{site}/playground.wasm")), "module\n");
    assert_eq!(
        book.read(&format!("{site}/board.js")),
        "// The page's part.\n"
    );
    // The folder name must change, so that a browser cannot mix cached files with new ones.
    book.write("book/theme/live/board.js", "// Changed.\n");
    build(&book).assert_success();
    assert_ne!(folder(&book), first);
}

#[test]
#[cfg(unix)]
fn without_the_target_the_book_is_built_and_one_command_is_named() {
    let book = with_module();
    program(&book, "bin/rustc", "exit 1");
    let said = build(&book);
    said.assert_success();
    assert!(
        said.stderr
            .contains("rustup target add wasm32-unknown-unknown"),
        "{said}"
    );
    assert!(!book.read("target/book/page.html").contains("data-files"));
}

#[test]
#[cfg(unix)]
fn a_module_that_does_not_compile_fails_the_build() {
    let book = with_module();
    program(&book, "bin/cargo", "exit 101");
    let said = build(&book);
    assert_eq!(said.code, Some(1), "{said}");
    assert!(
        said.stderr.contains("playground does not compile"),
        "{said}"
    );
}

#[test]
fn a_run_is_shown_as_a_diagram_with_its_link_and_its_caption() {
    let book = Book::with_page("# Page\n\n{{#playground ../data/run.link Stop node 2}}\n");
    book.write(
        "book/data/run.link",
        &format!("https://example.org/#{LINK}\n"),
    );
    book.run(&["build"]).assert_success();
    let html = book.read("target/book/page.html");
    for shown in [
        &format!(" data-link=\"{LINK}\">"),
        "<figcaption>Stop node 2.</figcaption>",
        "became leader at term 2",
    ] {
        assert!(html.contains(shown), "{shown} is missing in\n{html}");
    }
}

#[test]
fn a_run_without_a_caption_has_no_diagram() {
    let book = Book::with_page("# Page\n\n{{#playground ../data/run.link}}\n");
    book.write("book/data/run.link", LINK);
    book.run(&["build"]).assert_success();
    let html = book.read("target/book/page.html");
    assert!(html.contains(&format!(" data-link=\"{LINK}\">")), "{html}");
    assert!(!html.contains("became leader at term 2"), "{html}");
}

#[test]
fn a_file_without_a_run_is_reported() {
    for (text, why) in [
        ("p1.!", "This link is incomplete or damaged."),
        ("{}", "missing field"),
    ] {
        let book = Book::with_page("# Page\n\n{{#playground ../data/run.json}}\n");
        book.write("book/data/run.json", text);
        book.run(&["build"])
            .finds("book/src/page.md:3", &format!("book/data/run.json: {why}"));
    }
}

#[test]
fn a_page_can_link_to_a_run() {
    let book = Book::with_page(&format!("# Page\n\n[A run](page.md#{LINK})\n"));
    book.run(&["check"]).assert_success();
    book.write(
        "book/src/page.md",
        "# Page\n\n[A run](page.md#p1.damaged)\n",
    );
    book.run(&["check"])
        .finds("book/src/page.md:3", "dead fragment");
}

const STORY: &str = r#"
[clusters.three]
board = { nodes = 3, setup = ["timeout 1"] }

[[steps]]
name = "write"
cluster = "three"
moves = ["write 1"]
says = "A <b> is copied."

[[steps]]
name = "crash"
moves = ["crash 3"]
says = "n3 crashes."
"#;

fn story(passages: &str, story: &str) -> Book {
    let book = Book::with_page(&format!(
        "# Page\n\n{{{{#story ../data/story.toml}}}}\n\n{passages}\n"
    ));
    book.write("book/data/story.toml", story);
    book
}

const PASSAGES: &str = "{{#passage write}}\n\n{{#passage crash}}";

#[test]
fn a_story_is_drawn_for_print_even_without_the_module() {
    let book = story(PASSAGES, STORY);
    book.run(&["build"]).assert_success();
    let html = book.read("target/book/page.html");
    for shown in [
        "<figcaption>A &lt;b&gt; is copied.</figcaption>",
        "n3 down, term 1, voted n1, next 3, match 2, has no-op of term 1 (committed), x=1 of term 1 (committed).",
    ] {
        assert!(html.contains(shown), "{shown} is missing in\n{html}");
    }
}

#[test]
fn a_story_must_be_possible_and_told_completely_and_in_order() {
    let impossible = STORY.replace("write 1", "write 2");
    let unrecorded = format!("{STORY}off = true\n");
    for (passages, text, line, why) in [
        (
            PASSAGES,
            &*impossible,
            3,
            "impossible move \"Write to n2\". n2 is not a leader.",
        ),
        (
            PASSAGES,
            &unrecorded,
            3,
            "has a rule off, and is not recorded",
        ),
        (
            "{{#passage crash}}",
            STORY,
            5,
            "the story's next step is \"write\"",
        ),
        (
            "{{#passage write}}",
            STORY,
            5,
            "crash: this step of the story has no passage",
        ),
    ] {
        let said = story(passages, text).run(&["build"]);
        assert_eq!(said.code, Some(1), "{said}");
        let place = format!("book/src/page.md:{line}: ");
        let is_named = |it: &str| it.contains(&place) && it.contains(why);
        assert!(said.stderr.lines().any(is_named), "{said}");
    }
}

#[test]
fn a_cover_page_has_a_closed_sidebar_and_a_description_without_its_board() {
    let page = "<div class=\"cover\">\n\n# Page\n\nPlay.\n\n{{#playground}}\n\n</div>\n";
    let book = Book::with_page(page);
    book.run(&["build"]).assert_success();
    let html = book.read("target/book/page.html");
    assert!(
        html.contains("name=\"description\" content=\"Play.\""),
        "{html}"
    );
    let opens = "sidebar || 'visible'";
    assert!(!html.contains(opens) && book.read("target/book/print.html").contains(opens));
}
