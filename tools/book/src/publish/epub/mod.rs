//! Writes the book as an EPUB 3 file. It is made from the rendered pages, so it has the same
//! figures and listings as the site, but no scripts and no whole programs.
//!
//! The rule: building the book again without any change produces the same file. An EPUB is an
//! archive with these files:
//!
//! - `mimetype`, first and uncompressed, as the format requires,
//! - `META-INF/container.xml`, which points to `package.opf`,
//! - `OEBPS/package.opf` and `OEBPS/nav.xhtml`: the list of files and the table of contents,
//! - `OEBPS/style.css`, the cover, and a file for each page and each image.

mod cover;
mod figure;
mod package;
mod style;
mod svg;
mod xhtml;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{Cursor, Write};
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::time::SystemTime;

use anyhow::{Context, Result};
use regex::Regex;
use simplecss::StyleSheet;
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipWriter};

use super::page::{pattern, title_boxes};
use super::{Book, description, listings, quotes};
use crate::finding::{Finding, Problem};
use package::Item;
use style::Style;
use xhtml::PageContext;

const CONTAINER: &str = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
    <container version=\"1.0\" xmlns=\"urn:oasis:names:tc:opendocument:xmlns:container\">\n\
    <rootfiles><rootfile full-path=\"OEBPS/package.opf\" \
    media-type=\"application/oebps-package+xml\"/></rootfiles>\n\
    </container>\n";

/// Writes the EPUB into the site's folder. Returns the problems of pages that cannot be converted.
pub(super) fn write(book: &Book<'_>) -> Result<Vec<Finding>> {
    let mut findings = Vec::new();
    let mut items = cover::items(book)?;
    let mut images = BTreeSet::new();
    let names = page_names(book);
    let style = Style::read(book)?;
    let figure_rules = StyleSheet::parse(style.for_figures());
    for page in book.pages {
        let html = book.read(&page.html)?;
        let main = without_programs(description::main_of(&html).unwrap_or_default());
        let page_context = PageContext {
            page: &page.html,
            names: &names,
            style: &style,
            address: book.address,
        };
        let mut found = |problem: Problem| findings.push(problem.at(&page.markdown, None));
        match xhtml::from_html(&listings::mark(&title_boxes(&main)), &page_context) {
            Ok(body) => {
                for image in body.images.difference(&images) {
                    // The link check reports missing images.
                    let Ok(content) = fs::read(book.folder.join(image)) else {
                        continue;
                    };
                    match Item::image(image, content) {
                        Ok(item) => items.push(item),
                        Err(problem) => found(problem),
                    }
                }
                let mut text = quotes::in_html(&xhtml::document(book, page, &body.text));
                if body.has_svg {
                    match figure::redraw_all(&text, &figure_rules) {
                        Ok(redrawn) => text = redrawn,
                        Err(what) => found(Problem::new(
                            format!("a figure cannot be converted for the EPUB: {what}"),
                            "draw it with basic shapes, paths and text in plain colours",
                        )),
                    }
                }
                items.push(Item::page(&names[&page.html], body.has_svg, text));
                images.extend(body.images);
            }
            Err(what) => found(Problem::new(
                format!("the page cannot be converted for the EPUB: {what}"),
                "write its HTML so that every tag is closed where it was opened",
            )),
        }
    }
    items.push(Item::style(style::sheet()));
    let archive = archive(book, &items).context("cannot make the EPUB")?;
    book.write(Path::new(&book.epub_name()), archive)?;
    Ok(findings)
}

/// Names the folder in place of each whole program. Few e-readers can fold its files, which would
/// fill hundreds of pages.
fn without_programs(html: &str) -> String {
    static PROGRAM: LazyLock<Regex> = LazyLock::new(|| {
        pattern(r#"(?s)(?:<details class="program" data-folder="([^"]+)">.*?</details>\s*)+"#)
    });
    let note = "<p>The program’s source files are in the repository, in <code>$1</code>.</p>\n";
    PROGRAM.replace_all(html, note).into_owned()
}

/// The file name of each page inside the EPUB.
fn page_names(book: &Book<'_>) -> BTreeMap<PathBuf, String> {
    let name = |html: &Path| {
        let path = html.with_extension("xhtml");
        let parts: Vec<_> = path.iter().map(|part| part.to_string_lossy()).collect();
        parts.join("/")
    };
    let mut names: BTreeMap<PathBuf, String> = book
        .pages
        .iter()
        .map(|page| (page.html.clone(), name(&page.html)))
        .collect();
    if let Some(first) = book.pages.first() {
        let first = names[&first.html].clone();
        names.entry(PathBuf::from("index.html")).or_insert(first);
    }
    names
}

fn archive(book: &Book<'_>, items: &[Item]) -> Result<Vec<u8>> {
    let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
    let plain = SimpleFileOptions::default();
    let mut add = |name: &str, method, content: &[u8]| -> Result<()> {
        archive.start_file(name, plain.compression_method(method))?;
        archive.write_all(content)?;
        Ok(())
    };
    let stored = CompressionMethod::Stored;
    let deflated = CompressionMethod::Deflated;
    add("mimetype", stored, b"application/epub+zip")?;
    add("META-INF/container.xml", deflated, CONTAINER.as_bytes())?;
    let package = package::package(book, items, newest(book));
    add("OEBPS/package.opf", deflated, package.as_bytes())?;
    let navigation = quotes::in_html(&package::navigation(book));
    add("OEBPS/nav.xhtml", deflated, navigation.as_bytes())?;
    for item in items {
        add(&format!("OEBPS/{}", item.name), deflated, &item.content)?;
    }
    Ok(archive.finish()?.into_inner())
}

/// The most recent modification time among the pages.
fn newest(book: &Book<'_>) -> SystemTime {
    let times = book.pages.iter().filter_map(|page| {
        let file = fs::metadata(book.root.join(&page.markdown)).ok()?;
        file.modified().ok()
    });
    times.max().unwrap_or(SystemTime::UNIX_EPOCH)
}
