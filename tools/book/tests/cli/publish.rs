//! Page metadata for search engines, and the EPUB edition.

use std::fs::File;
use std::io::Read;

use zip::{CompressionMethod, ZipArchive};

use crate::fixture::{Book, Said};

const EPUB: &str = "target/book/a-book.epub";

fn build_at(book: &Book, address: &str) -> Said {
    let mut command = book.command(&["build"]);
    command.env("BOOK_URL", address);
    Said::from(&command.output().expect("to run the tool"))
}

fn archive(book: &Book) -> ZipArchive<File> {
    let file = File::open(book.path(EPUB)).expect("the EPUB");
    ZipArchive::new(file).expect("an archive")
}

pub(crate) fn file(book: &Book, name: &str) -> String {
    let mut text = String::new();
    let mut archive = archive(book);
    let mut file = archive.by_name(name).expect(name);
    file.read_to_string(&mut text).expect("the file is text");
    text
}

#[test]
fn the_description_of_a_page_is_the_beginning_of_its_text() {
    let book = Book::with_page("# Page\n\nAbout *leaders*, and `a < b & c`.\n\n## More\n\nMore.\n");
    book.run(&["build"]).assert_success();
    let html = book.read("target/book/page.html");
    for meta in [
        "<meta name=\"description\" content=\"About leaders, and a &lt; b &amp; c.\">",
        "<meta property=\"og:title\" content=\"Page - A Book\">",
    ] {
        assert!(html.contains(meta), "{meta} is missing in\n{html}");
    }
    assert_eq!(html.matches("name=\"description\"").count(), 1, "{html}");
}

#[test]
fn an_option_in_a_text_is_kept_on_one_line() {
    let book = Book::with_page(
        "# Page\n\nTry `run --data-dir data/one`, `-q` or `first - 1`.\n\n```sh\nrun --join 1\n```\n",
    );
    book.run(&["build"]).assert_success();
    let html = book.read("target/book/page.html");
    for code in [
        "<code>run <span class=\"option\">--data-dir</span> data/one</code>",
        "<code><span class=\"option\">-q</span></code>",
        "<code>first - 1</code>",
        "run <span class=\"option\">--join</span> 1\n</span></code>",
    ] {
        assert!(html.contains(code), "{code} is missing in\n{html}");
    }
}

#[test]
fn without_a_known_address_no_page_contains_one() {
    let book = Book::new();
    book.run(&["build"]).assert_success();
    let html = book.read("target/book/page.html");
    assert!(
        !html.contains("canonical") && !html.contains("og:url"),
        "{html}"
    );
    assert!(!book.path("target/book/sitemap.xml").exists());
    assert!(!book.path("target/book/robots.txt").exists());
}

#[test]
fn every_page_and_the_sitemap_contain_the_address() {
    let book = Book::new();
    book.write("book/src/social-preview.png", "a picture");
    build_at(&book, "https://example.org/books/one").assert_success();
    let site = "https://example.org/books/one/";
    let html = book.read("target/book/other.html");
    for named in [
        format!("<link rel=\"canonical\" href=\"{site}other.html\">"),
        format!("<meta property=\"og:url\" content=\"{site}other.html\">"),
        format!("<meta property=\"og:image\" content=\"{site}social-preview.png\">"),
    ] {
        assert!(html.contains(&named), "{named} is missing in\n{html}");
    }
    // The first page has two URLs.
    for first in ["index.html", "page.html"] {
        let html = book.read(&format!("target/book/{first}"));
        assert!(
            html.contains(&format!("rel=\"canonical\" href=\"{site}\"")),
            "{html}"
        );
    }
    let sitemap = book.read("target/book/sitemap.xml");
    roxmltree::Document::parse(&sitemap).expect("XML");
    let pages = format!("<url><loc>{site}</loc></url>\n<url><loc>{site}other.html</loc></url>\n");
    assert!(sitemap.contains(&pages), "{sitemap}");
    let missing = book.read("target/book/404.html");
    assert!(missing.contains("<base href=\"/books/one/\">"), "{missing}");
    // Search engines read `robots.txt` only at the root of a host.
    assert!(!book.path("target/book/robots.txt").exists());

    build_at(&book, "https://example.org").assert_success();
    let robots = book.read("target/book/robots.txt");
    assert!(
        robots.ends_with("Sitemap: https://example.org/sitemap.xml\n"),
        "{robots}"
    );
}

#[test]
fn an_invalid_address_causes_a_clear_error() {
    let said = build_at(&Book::new(), "example.org/book");
    assert_eq!(said.code, Some(1), "{said}");
    let message = "error: BOOK_URL is `example.org/book`, which is not the address of a site; \
                   write it like https://example.org/book/, or unset it\n";
    assert_eq!(said.stderr, message);
}

#[test]
fn the_page_for_missing_addresses_links_from_the_root_of_the_site() {
    let book = Book::new();
    book.write("book/src/404.md", "# Gone\n\n[Other](other.md#a-heading)\n");
    book.check().assert_success();
    let html = book.read("target/book/404.html");
    assert!(
        html.contains("<meta name=\"robots\" content=\"noindex\">"),
        "{html}"
    );
    assert!(html.contains("href=\"404.html#mdbook-content\""), "{html}");
    assert!(html.contains("href=\"other.html#a-heading\""), "{html}");
}

#[test]
fn a_template_without_the_place_for_a_change_fails_the_build() {
    let book = Book::new();
    let with_theme = book.read("book.toml") + "[output.html]\ntheme = \"book/theme\"\n";
    book.write("book.toml", &with_theme);
    book.write(
        "book/theme/index.hbs",
        "<html><head><title>{{ title }}</title><meta name=\"description\" content=\"\"></head>\n\
         <body>\n<div id=\"mdbook-menu-bar\"><h1 class=\"menu-title\">A</h1></div>\n\
         <main>{{{ content }}}</main></body></html>\n",
    );
    let said = book.run(&["build"]);
    assert_eq!(said.code, Some(1), "{said}");
    let problem = "mdBook's page page.html has no `<div class=\"right-buttons\">`";
    assert!(said.stderr.contains(problem), "{said}");
}

#[test]
fn the_epub_is_an_archive_in_the_required_format() {
    let book = Book::new();
    book.run(&["build"]).assert_success();
    let mut archive = archive(&book);
    let first = archive.by_index(0).expect("a file");
    assert_eq!(first.name().expect("a name"), "mimetype");
    assert_eq!(first.compression(), CompressionMethod::Stored);
    drop(first);
    let names: Vec<String> = archive
        .file_names()
        .map(|name| name.expect("a name").into_owned())
        .collect();
    for name in names
        .iter()
        .filter(|name| !["mimetype", "OEBPS/style.css"].contains(&name.as_str()))
    {
        let options = roxmltree::ParsingOptions {
            allow_dtd: true,
            ..roxmltree::ParsingOptions::default()
        };
        let text = file(&book, name);
        let parsed = roxmltree::Document::parse_with_options(&text, options);
        assert!(parsed.is_ok(), "{name}: {parsed:?}\n{text}");
    }
    assert!(
        book.read("target/book/page.html")
            .contains("href=\"a-book.epub\" download")
    );
}

#[test]
fn an_answer_is_folded_on_the_page_and_open_in_the_epub() {
    let answer = "<details class=\"answer\">";
    let book = Book::with_page(&format!("# Page\n\n{answer}\n\nTwo.\n\n</details>\n"));
    book.run(&["build"]).assert_success();
    assert!(book.read("target/book/page.html").contains(answer));
    assert!(file(&book, "OEBPS/page.xhtml").contains("<details open=\"open\""));
}

#[test]
fn prose_has_typographic_quotes_everywhere_and_code_has_none() {
    let book = Book::with_page(
        "# Page\n\n\"`Node`'s\" --join `'a'`.\n\n## It's\n\n<aside>Don't</aside>\n\n\
         ```sh\necho 'a'\n```\n",
    );
    let settings = book.read("book.toml") + "[output.html]\nsmart-punctuation = false\n";
    book.write("book.toml", &settings);
    book.write("book/src/SUMMARY.md", "- [Ada's](page.md)\n");
    std::fs::remove_file(book.path("book/src/other.md")).expect("the other page");
    book.run(&["build"]).assert_success();
    let html = book.read("target/book/page.html");
    for page in [&html, &file(&book, "OEBPS/page.xhtml")] {
        for part in [
            "<title>Ada’s",
            "“<code>Node</code>’s” --join <code>'a'</code>.",
            "<h2 id=\"its\">",
            "<aside>Don’t</aside>",
            "echo 'a'",
        ] {
            assert!(page.contains(part), "{part} is missing in\n{page}");
        }
    }
    assert!(html.contains("content=\"“Node’s” --join 'a'.\""), "{html}");
    assert!(!html.contains("Ada's"), "{html}");
    assert!(file(&book, "OEBPS/nav.xhtml").contains("Ada’s"));
}

#[test]
fn the_epub_has_the_pages_in_their_order_with_links_among_them() {
    let book = Book::with_page("# Page\n\n[other](part/deep.md#there)\n\n[all](print.html)\n");
    book.write(
        "book/src/SUMMARY.md",
        "[Page](page.md)\n\n# Part\n\n- [Other](other.md)\n  - [Deep](part/deep.md)\n",
    );
    book.write(
        "book/src/part/deep.md",
        "# Deep\n\n## There\n\n[page](../page.md)\n",
    );
    book.run(&["build"]).assert_success();
    let package = file(&book, "OEBPS/package.opf");
    let places = ["page.xhtml", "other.xhtml", "part/deep.xhtml"].map(|name| package.find(name));
    assert!(
        places.is_sorted() && places.iter().all(Option::is_some),
        "{package}"
    );
    let page = file(&book, "OEBPS/page.xhtml");
    assert!(
        page.contains("<a href=\"part/deep.xhtml#there\">other</a>"),
        "{page}"
    );
    assert!(page.contains("<a>all</a>"), "{page}");
    let deep = file(&book, "OEBPS/part/deep.xhtml");
    assert!(
        deep.contains("<a href=\"../page.xhtml\">page</a>"),
        "{deep}"
    );
    assert!(deep.contains("href=\"../style.css\""), "{deep}");
    let navigation = file(&book, "OEBPS/nav.xhtml");
    let nested = "<li><span>Part</span>\n<ol>\n<li><a href=\"other.xhtml\">Other</a>\n<ol>\n\
                  <li><a href=\"part/deep.xhtml\">Deep</a></li>\n</ol>\n</li>\n</ol>\n</li>\n";
    assert!(navigation.contains(nested), "{navigation}");
}

#[test]
fn figures_and_images_are_in_the_epub() {
    let book = Book::with_page("# Page\n\n{{#curves ../data/speed.csv}}\n\n![a ring](ring.svg)\n");
    book.write(
        "book/data/speed.csv",
        "# title: Speed\n# note: Measured once.\n\
         # command: cargo run -p ch01-program\nclients,slow\n1,100\n2,150\n",
    );
    book.write(
        "book/src/ring.svg",
        "<svg xmlns=\"http://www.w3.org/2000/svg\"/>",
    );
    book.run(&["build"]).assert_success();
    let page = file(&book, "OEBPS/page.xhtml");
    assert!(page.contains("<svg role=\"img\" viewBox=\""), "{page}");
    // Variables are replaced by their values in the light theme.
    assert!(
        page.contains("fill=\"none\"") && !page.contains("var(--"),
        "{page}"
    );
    assert!(file(&book, "OEBPS/ring.svg").contains("<svg"));
    let package = file(&book, "OEBPS/package.opf");
    assert!(
        package.contains(
            "href=\"page.xhtml\" media-type=\"application/xhtml+xml\" properties=\"svg\""
        ),
        "{package}"
    );
    assert!(
        package.contains("href=\"ring.svg\" media-type=\"image/svg+xml\""),
        "{package}"
    );
}

/// A book with the real theme's rules for figures, and this figure on its page.
fn book_with_figure(class: &str, height: u32, content: &str) -> Book {
    let book = Book::with_page(&format!(
        "# Page\n\n<figure class=\"{class}\">\n\
         <svg aria-label=\"A &amp; B\" viewBox=\"0 0 360 {height}\">{content}</svg>\n</figure>\n"
    ));
    let rules = include_str!("../../../../book/theme/figure.css");
    let ink = ":root { --drawing-ink: #123; }";
    book.write("figure.css", &format!("{ink}\n{rules}"));
    book.write("diagram.css", diagram::STYLE);
    let config = book.read("book.toml");
    let files = "additional-css = [\"figure.css\", \"diagram.css\"]";
    book.write("book.toml", &format!("{config}\n[output.html]\n{files}\n"));
    book
}

#[test]
fn a_figure_in_the_epub_needs_no_stylesheet() {
    let content = "<desc>Two nodes</desc><rect width=\"9\" height=\"9\"/>\
                   <path class=\"dashed\" d=\"M0 5H14\"/>\
                   <text x=\"90\" y=\"20\">a <tspan class=\"strong\">leader</tspan></text>";
    let book = book_with_figure("drawing", 50, content);
    book.run(&["build"]).assert_success();
    let page = file(&book, "OEBPS/page.xhtml");
    for expected in [
        "aria-label=\"A &amp; B\"><desc>Two nodes</desc>",
        "fill=\"#112233\" fill-opacity=\"0.06\"",
        "M8.0 5.0L12.0 5.0",
        "x=\"63\" y=\"20\" text-anchor=\"start\"",
        "font-weight=\"600\"",
    ] {
        assert!(page.contains(expected), "{expected} is missing in\n{page}");
    }
    assert!(!page.contains("#000000"), "{page}");
}

#[test]
fn a_long_diagram_is_cut_between_events_and_each_part_names_the_lanes() {
    let baselines = [100, 300, 500];
    let events = baselines.map(|y| {
        let bottom = y + 100;
        format!("<g data-bottom=\"{bottom}\"><text y=\"{y}\">event {y}</text></g>")
    });
    let name = "<text class=\"name\" y=\"16\">n1</text>";
    let book = book_with_figure("sequence", 600, &format!("{name}{}", events.concat()));
    book.run(&["build"]).assert_success();
    let page = file(&book, "OEBPS/page.xhtml");
    let parts: Vec<_> = page.split("<svg").skip(1).collect();
    assert_eq!(parts.len(), baselines.len(), "{page}");
    for (part, y) in parts.iter().zip(baselines) {
        assert!(part.contains(">n1<"), "{part}");
        assert!(part.contains(&format!(">event {y}<")), "{part}");
        assert_eq!(part.matches(">event").count(), 1, "{part}");
    }
}

#[test]
fn a_figure_that_cannot_be_redrawn_fails_the_build() {
    let book = book_with_figure("drawing", 50, "<marker></marker>");
    book.run(&["build"]).finds(
        "book/src/page.md",
        "a figure cannot be converted for the EPUB: <marker> is not supported\n",
    );
}

#[test]
fn the_cover_is_the_first_page_and_is_declared_for_epub_2_and_3() {
    let book = Book::new();
    book.write("book/cover/cover.png", "a picture");
    book.run(&["build"]).assert_success();
    assert_eq!(file(&book, "OEBPS/cover.png"), "a picture");
    let package = file(&book, "OEBPS/package.opf");
    for expected in [
        "<meta name=\"cover\" content=\"item0\"/>",
        "\"item0\" href=\"cover.png\" media-type=\"image/png\" properties=\"cover-image\"",
        "\"item1\" href=\"cover.xhtml\"",
        "<spine>\n<itemref idref=\"item1\"/>\n<itemref idref=\"nav\"/>",
    ] {
        assert!(package.contains(expected), "{expected}\n{package}");
    }
}

#[test]
fn an_image_in_an_unsupported_format_fails_the_build() {
    let book = Book::with_page("# Page\n\n![a ring](ring.bmp)\n");
    book.write("book/src/ring.bmp", "a picture");
    book.run(&["build"]).finds(
        "book/src/page.md",
        "EPUB readers might not support the format of the image ring.bmp\n",
    );
}

#[test]
fn the_same_pages_produce_the_same_epub() {
    let book = Book::new();
    let bytes = || {
        book.run(&["build"]).assert_success();
        std::fs::read(book.path(EPUB)).expect("the EPUB")
    };
    assert_eq!(bytes(), bytes());
}
