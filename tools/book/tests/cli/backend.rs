//! Sends the tool what mdBook's own program would. `.ci/mdbook` runs that program itself.

use std::fs::File;

use serde_json::json;

use crate::fixture::{Book, Said};

/// Builds as `mdbook build -d FOLDER` does.
fn build_in(book: &Book, folder: &str) -> Said {
    let request = json!({
        "root": book.root(),
        "destination": book.path(folder),
        "config": { "build": { "build-dir": folder } },
    });
    book.write("request.json", &request.to_string());
    let input = File::open(book.path("request.json")).expect("the request");
    let output = book.command(&["backend"]).stdin(input).output();
    Said::from(&output.expect("to run the tool"))
}

#[test]
fn a_folder_that_contains_the_sources_is_refused() {
    let book = Book::new();
    for folder in [".", "book", "book/src", "chapters/../book"] {
        let said = build_in(&book, folder);
        assert_eq!(said.code, Some(1), "{said}");
        assert!(said.stderr.contains("delete the book's sources"), "{said}");
        assert_eq!(book.read("book/src/page.md"), "# Page\n");
    }
    build_in(&book, "public").assert_success();
    assert!(book.read("public/page.html").contains("Page"));
}

#[test]
fn output_html_overrides_single_settings_of_the_site() {
    let book = Book::new();
    let settings = "[output.site]\ncommand = 'unused'\n\
                    [output.site.html]\ndefault-theme = 'coal'\npreferred-dark-theme = 'ayu'\n\
                    [output.html]\ndefault-theme = 'rust'\n";
    book.write("book.toml", &(book.read("book.toml") + settings));
    book.run(&["build"]).assert_success();
    let html = book.read("target/book/page.html");
    assert!(html.contains("default_light_theme = \"rust\""), "{html}");
    assert!(html.contains("default_dark_theme = \"ayu\""), "{html}");
}
