//! Prepares mdBook's pages for publishing. Adds descriptions for search engines and previews,
//! corrected roles for screen readers, each page's place in the book, the sidebar, tables and
//! listings that fit a phone, a sitemap, and the book as an EPUB file.
//!
//! mdBook has no hook for most of this, so this module changes the pages after mdBook has written
//! them. This avoids keeping a copy of mdBook's templates. `page::changes` lists the pieces of HTML
//! to replace. If a page lacks one of them, the build reports a problem.

mod address;
mod description;
mod epub;
mod foot;
mod highlighter;
mod listings;
mod page;
mod place;
pub(crate) mod quotes;
mod sidebar;
mod sitemap;
mod storage;
mod tables;
mod xml;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use mdbook_driver::config::Config;

use crate::finding::{Finding, Problem};
use crate::site::{self, RenderedPage};
use crate::summary;
use crate::workspace::BOOK_TOML;

pub(crate) use address::Address;
pub(crate) use listings::GUILLEMETS;
use page::{Kind, PageContext};
use sidebar::Sidebar;

/// The image shown in link previews, relative to the site. `NAME.png` beside a page replaces it.
const PREVIEW: &str = "social-preview.png";

/// The rendered site, and information about the book.
pub(crate) struct Book<'a> {
    pub(crate) root: &'a Path,
    pub(crate) folder: &'a Path,
    pub(crate) config: &'a Config,
    pub(crate) pages: &'a [RenderedPage],
    pub(crate) has_epub: bool,
    /// The address of the published site, if it is known.
    pub(crate) address: Option<&'a Address>,
}

impl Book<'_> {
    pub(crate) fn title(&self) -> &str {
        self.config.book.title.as_deref().unwrap_or("Book")
    }

    fn read(&self, path: &Path) -> Result<String> {
        let path = self.folder.join(path);
        fs::read_to_string(&path).with_context(|| format!("cannot read {}", path.display()))
    }

    fn write(&self, path: &Path, content: impl AsRef<[u8]>) -> Result<()> {
        let path = self.folder.join(path);
        fs::write(&path, content).with_context(|| format!("cannot write {}", path.display()))
    }

    /// Changes one of mdBook's scripts. The file's name may continue with a hash after `start`.
    fn rewrite_script(&self, start: &str, change: fn(&str) -> String) -> Result<()> {
        let failed = || format!("cannot read {}", self.folder.display());
        for entry in fs::read_dir(self.folder).with_context(failed)? {
            let name = entry.with_context(failed)?.file_name();
            let path = Path::new(&name);
            let is_script = path.extension().is_some_and(|it| it == "js");
            if is_script && name.to_string_lossy().starts_with(start) {
                self.write(path, change(&self.read(path)?))?;
            }
        }
        Ok(())
    }

    /// The name of the EPUB file, which is derived from the book's title. A topic before a colon
    /// is left out, so that changing it does not change the file's address.
    fn epub_name(&self) -> String {
        let title = self.title();
        let words: Vec<String> = title
            .split_once(':')
            .map_or(title, |(_topic, rest)| rest)
            .split(|letter: char| !letter.is_alphanumeric())
            .filter(|word| !word.is_empty())
            .map(str::to_lowercase)
            .collect();
        format!("{}.epub", words.join("-"))
    }
}

/// Post-processes the rendered site, and returns any problems.
pub(crate) fn finish(book: &Book<'_>) -> Result<Vec<Finding>> {
    let mut findings = Vec::new();
    if book.has_epub {
        findings = epub::write(book)?;
    }
    let problems = amend_pages(book)?;
    findings.extend(problems.into_iter().map(|it| it.at(BOOK_TOML, None)));
    book.rewrite_script("highlight", highlighter::trimmed)?;
    book.rewrite_script("book", storage::guarded)?;
    sitemap::write(book)?;
    Ok(findings)
}

fn amend_pages(book: &Book<'_>) -> Result<Vec<Problem>> {
    let context = PageContext {
        title: book.title(),
        epub: &book.epub_name(),
        address: book.address,
        site: book.folder,
        // `book.pages` would not do: for a draft, it has only the pages that were edited.
        contents: &summary::entries(&site::source_folder(book.root, book.config))?,
        sidebar: &Sidebar::parse(&book.read(Path::new("toc.html"))?)?,
    };
    let mut problems = Vec::new();
    for (path, kind) in written_pages(book) {
        let text = book.read(&path)?;
        let (amended, missing_places) = page::amend(&text, &path, &kind, &context);
        problems.extend(missing_places);
        book.write(&path, quotes::in_html(&amended))?;
    }
    Ok(problems)
}

/// All pages that mdBook made from its template.
fn written_pages(book: &Book<'_>) -> Vec<(PathBuf, Kind)> {
    let index = PathBuf::from("index.html");
    let first = book.pages.first();
    let mut pages: Vec<(PathBuf, Kind)> = book
        .pages
        .iter()
        .map(|page| {
            // mdBook also writes the first page as index.html, which is served at the address of
            // the site itself.
            let canonical = match first {
                Some(first) if first.html == page.html => index.clone(),
                _ => page.html.clone(),
            };
            (page.html.clone(), Kind::Page { canonical })
        })
        .collect();
    if !pages.iter().any(|(path, _)| *path == index) {
        let canonical = index.clone();
        pages.push((index, Kind::Page { canonical }));
    }
    pages.push((PathBuf::from("404.html"), Kind::NotFound));
    pages.push((PathBuf::from("print.html"), Kind::Print));
    pages.retain(|(path, _)| book.folder.join(path).is_file());
    pages
}
