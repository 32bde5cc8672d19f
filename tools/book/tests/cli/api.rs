//! `--api` adds the documentation of the engine and of `raft-node`, and links the pages to it.

use crate::fixture::Book;

const LINKS: &str = "book/data/api-links.toml";
const TICK: &str = "struct.RawNode.html#method.tick";
const LINK: &str =
    "<a href=\"api/raft_kernel/struct.RawNode.html#method.tick\"><code>tick</code></a>";

/// Creates a book with both crates, and with one entry for `page.md`.
fn book(page: &str, quote: &str, address: &str) -> Book {
    let book = Book::with_page(page);
    book.write(
        "chapters/engine/Cargo.toml",
        "[package]\nname = 'raft-kernel'\nedition = '2024'\n",
    );
    book.write(
        "chapters/engine/src/lib.rs",
        "pub struct RawNode;\nimpl RawNode { pub fn tick() {} }\n",
    );
    book.write(
        "chapters/node/Cargo.toml",
        "[package]\nname = 'raft-node'\nedition = '2024'\n[features]\ntls = []\n\
         [dependencies]\nraft-kernel.path = '../engine'\n",
    );
    book.write(
        "chapters/node/src/lib.rs",
        "#[cfg(feature = \"tls\")]\npub mod tls {}\npub fn run(_: raft_kernel::RawNode) {}\n",
    );
    book.write(LINKS, &format!("['page.md']\n'{quote}' = '{address}'\n"));
    book
}

#[test]
fn only_the_first_mention_in_the_prose_of_the_named_page_is_linked() {
    let page = "# `tick`\n\n[`tick`](other.md)\n\n```text\n`tick`\n```\n\n\
        > [!TIP]\n> **Predict.** What does [this](other.md) `tick` do?\n\n\
        <details class=\"answer\">\n<summary>Answer</summary>\n\n`tick`\n\n</details>\n\n\
        First `tick`, second `tick`.\n";
    let book = book(page, "`tick`", TICK);
    book.write("book/src/other.md", "# Other\n\n`tick`\n");
    book.run(&["check", "--api"]).assert_success();
    for file in ["target/book/page.html", "target/book/print.html"] {
        let html = book.read(file);
        assert!(html.contains(&format!("First {LINK}")), "{html}");
        assert_eq!(html.matches(TICK).count(), 1, "{html}");
    }
    assert!(!book.read("target/book/other.html").contains(TICK));
}

#[test]
fn the_words_around_a_name_select_its_mention() {
    let page = "# Page\n\nYour `tick` calls its `tick` once, and its `tick` again.\n";
    let book = book(page, "its `tick` again", TICK);
    book.run(&["build", "--api"]).assert_success();
    let html = book.read("target/book/page.html");
    assert!(html.contains(&format!("its {LINK} again")), "{html}");
}

#[test]
fn the_site_documents_raft_node_with_tls_and_links_it_to_the_engine() {
    let book = book("# Page\n\n`tick`\n", "`tick`", TICK);
    book.run(&["build", "--api"]).assert_success();
    for (file, link) in [
        ("index.html", "raft_kernel/index.html"),
        ("index.html", "raft_node/index.html"),
        ("raft_node/index.html", "tls/index.html"),
        ("raft_node/fn.run.html", "raft_kernel/struct.RawNode.html"),
    ] {
        let html = book.read(&format!("target/book/api/{file}"));
        assert!(html.contains(link), "{file} lacks {link}");
    }
}

#[test]
fn without_the_option_there_is_neither_documentation_nor_a_link() {
    let book = book("# Page\n\n`tick`\n", "`tick`", TICK);
    book.check().assert_success();
    assert!(!book.read("target/book/page.html").contains(TICK));
    assert!(!book.path("target/api").exists());
}

#[test]
fn a_stale_quotation_fails_the_check_but_not_the_build() {
    let book = book("# Page\n\nYour `tick`.\n", "its `tick`", TICK);
    book.check()
        .finds(LINKS, "\"its `tick`\" is not in the prose of page.md");
    book.run(&["build", "--api"]).assert_success();
    assert!(!book.read("target/book/page.html").contains(TICK));
}

#[test]
fn an_address_that_the_documentation_lacks_fails_the_check() {
    for (address, problem) in [
        ("struct.Node.html", "dead link"),
        ("struct.RawNode.html#method.tock", "dead fragment"),
    ] {
        let book = book("# Page\n\n`tick`\n", "`tick`", address);
        book.run(&["check", "--api"]).finds(LINKS, problem);
    }
}

#[test]
fn a_command_that_builds_no_site_refuses_the_option() {
    let said = Book::new().run(&["update", "--api"]);
    assert_eq!(said.code, Some(2), "{said}");
}
