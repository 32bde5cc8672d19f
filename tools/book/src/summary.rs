//! Reads SUMMARY.md, and checks that every entry has a page, and that every page has an entry.
//!
//! SUMMARY.md also decides which pages are optional, so no page may claim that on its own.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use pulldown_cmark::{Event, Tag, TagEnd};
use walkdir::WalkDir;

use crate::finding::{Finding, Problem};
use crate::page;
use crate::workspace::Workspace;

const SUMMARY: &str = "SUMMARY.md";
/// The source of mdBook's 404 page. It needs no entry in SUMMARY.md.
const NOT_FOUND: &str = "404.md";
/// How the title of an optional page ends. It is plain text, so the EPUB's contents and the search's
/// results show it too.
pub(crate) const OPTIONAL: &str = " (optional)";

/// The problems with SUMMARY.md.
#[derive(Debug, Default)]
pub(crate) struct SummaryCheck {
    /// Entries without a file. mdBook cannot build such a book.
    pub(crate) missing: Vec<Finding>,
    /// Pages without an entry, and pages that call themselves optional although their entry does not.
    pub(crate) unlisted: Vec<Finding>,
}

/// Returns every Markdown file below the book's source folder except SUMMARY.md, sorted.
pub(crate) fn pages(source: &Path) -> Vec<PathBuf> {
    let mut pages: Vec<PathBuf> = WalkDir::new(source)
        .into_iter()
        .filter_map(Result::ok)
        .filter(|entry| entry.file_type().is_file())
        .map(walkdir::DirEntry::into_path)
        .filter(|path| path.extension().is_some_and(|it| it == "md"))
        .filter(|path| path.file_name().is_some_and(|it| it != SUMMARY))
        .collect();
    pages.sort();
    pages
}

/// A page as SUMMARY.md lists it.
#[derive(Debug)]
pub(crate) struct Entry {
    /// The title without [`OPTIONAL`].
    pub(crate) title: String,
    pub(crate) is_optional: bool,
    /// The heading that the entry stands under.
    pub(crate) part: String,
    /// The Markdown file, relative to the book's source folder.
    pub(crate) path: PathBuf,
    /// Whether the entry is indented below another one.
    pub(crate) is_nested: bool,
    line: usize,
}

impl Entry {
    /// The chapter of a page with a title such as "07 · …" or "10b · …".
    pub(crate) fn chapter(&self) -> Option<u32> {
        let (label, _) = self.title.split_once(" · ")?;
        label.trim_end_matches(char::is_lowercase).parse().ok()
    }

    pub(crate) fn shares_chapter_with(&self, other: &Self) -> bool {
        self.chapter().is_some() && self.chapter() == other.chapter()
    }
}

/// Returns the entries of the SUMMARY.md in `source`, in their order.
pub(crate) fn entries(source: &Path) -> Result<Vec<Entry>> {
    let summary = source.join(SUMMARY);
    let text = fs::read_to_string(&summary)
        .with_context(|| format!("cannot read {}", summary.display()))?;
    let mut entries = Vec::new();
    let mut open = None;
    let mut lists = 0;
    let mut part = "";
    for (event, range) in page::parse(&text) {
        match event {
            Event::Start(Tag::Heading { .. }) => part = text[range].trim_matches(['#', ' ', '\n']),
            Event::Start(Tag::List(_)) => lists += 1,
            Event::End(TagEnd::List(_)) => lists -= 1,
            // A link without an address is a draft in mdBook: its page is not written yet.
            Event::Start(Tag::Link { dest_url, .. }) if !dest_url.is_empty() => {
                let path = percent_encoding::percent_decode_str(&dest_url).decode_utf8_lossy();
                open = Some(Entry {
                    title: String::new(),
                    is_optional: false,
                    part: part.to_owned(),
                    path: path.as_ref().into(),
                    is_nested: lists > 1,
                    line: page::line_of(&text, range.start),
                });
            }
            Event::Text(words) | Event::Code(words) => {
                if let Some(entry) = &mut open {
                    entry.title.push_str(&words);
                }
            }
            Event::End(TagEnd::Link) => entries.extend(open.take()),
            _ => {}
        }
    }
    for entry in &mut entries {
        if let Some(title) = entry.title.strip_suffix(OPTIONAL) {
            entry.title = title.to_owned();
            entry.is_optional = true;
        }
    }
    Ok(entries)
}

pub(crate) fn check(source: &Path, workspace: &Workspace) -> Result<SummaryCheck> {
    let summary = source.join(SUMMARY);
    let mut check = SummaryCheck::default();
    let mut listed = BTreeSet::new();
    let entries = entries(source)?;
    for Entry { path, line, .. } in &entries {
        let file = source.join(path);
        match file.canonicalize() {
            Ok(file) => {
                listed.insert(file);
            }
            Err(_) => check.missing.push(
                Problem::new(
                    format!("SUMMARY.md lists {}, which does not exist", path.display()),
                    "write the page, correct the path, or leave the destination empty for a draft",
                )
                .at(workspace.relative(&summary), *line),
            ),
        }
    }
    for page in pages(source) {
        let known = page.canonicalize().is_ok_and(|file| listed.contains(&file));
        if !known && page != source.join(NOT_FOUND) {
            check.unlisted.push(
                Problem::new(
                    "the page is not in SUMMARY.md, so no reader will find it",
                    "list it in SUMMARY.md, or delete it",
                )
                .at(workspace.relative(&page), None),
            );
        }
    }
    for entry in wrongly_required(&entries, source) {
        check.unlisted.push(
            Problem::new(
                format!(
                    "the text calls \"{}\" optional, but SUMMARY.md does not",
                    entry.title
                ),
                format!("end its title with \"{OPTIONAL}\", or remove the bold sentence"),
            )
            .at(workspace.relative(&summary), entry.line),
        );
    }
    Ok(check)
}

/// Returns the entries that lack [`OPTIONAL`], although a page's bold sentence calls them optional.
fn wrongly_required<'a>(entries: &'a [Entry], source: &Path) -> Vec<&'a Entry> {
    let mut claimed = Vec::new();
    for entry in entries {
        // A missing file has a finding of its own.
        let text = fs::read_to_string(source.join(&entry.path)).unwrap_or_default();
        if text.contains("**This chapter is optional") {
            claimed.extend(entries.iter().filter(|it| it.shares_chapter_with(entry)));
        } else if text.contains("**This page is optional") {
            claimed.push(entry);
        }
    }
    claimed.retain(|it| !it.is_optional);
    claimed
}
