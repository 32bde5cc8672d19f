//! Pages show a lab's description, and link to its page.

use crate::fixture::Book;

/// Creates a book with lab 7, its page, and two other pages that contain `text`.
fn with_lab(text: &str) -> Book {
    let book = Book::with_page(text);
    book.write("book/src/inside/deep.md", text);
    book.write(
        "labs/07-two-leaders/lab.toml",
        "title = \"Two leaders\"\nrule = \"One leader a term.\"\nsource = \"Raft paper\"\n\
         property = \"election-safety\"\nlean = \"\"\nseeds = 10\n",
    );
    book.write("labs/07-two-leaders/change.diff", "");
    book.write(
        "book/src/labs/07-two-leaders.md",
        "# Two leaders\n\n{{#lab 7}}\n",
    );
    let summary = book.read("book/src/SUMMARY.md");
    let more = "- [Deep](inside/deep.md)\n- [Lab](labs/07-two-leaders.md)\n";
    book.write("book/src/SUMMARY.md", &format!("{summary}{more}"));
    book
}

#[test]
fn the_page_of_a_lab_shows_its_description() {
    let book = with_lab("# Page\n");
    book.run(&["build"]).assert_success();
    let html = book.read("target/book/labs/07-two-leaders.html");
    for shown in ["One leader a term.", "Raft paper", "cargo lab 7"] {
        assert!(html.contains(shown), "{shown} is missing in\n{html}");
    }
}

#[test]
fn pages_in_any_folder_can_link_to_a_lab() {
    let book = with_lab("# Page\n\nSee {{#lab 7 link}}.\n");
    book.run(&["build"]).assert_success();
    let link = |way| format!("See <a href=\"{way}labs/07-two-leaders.html\">lab 07</a>.");
    for (page, way) in [("page", ""), ("inside/deep", "../")] {
        let html = book.read(&format!("target/book/{page}.html"));
        assert!(html.contains(&link(way)), "{html}");
    }
}

#[test]
fn a_missing_lab_is_reported() {
    let book = with_lab("# Page\n");
    book.write("book/src/page.md", "# Page\n\n{{#lab 8}}\n");
    book.check()
        .finds("book/src/page.md:3", "there is no lab `8`\n");
}
