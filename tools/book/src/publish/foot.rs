//! Writes the links at the foot of a page, and points the arrow keys at the same pages.
//!
//! "Next" passes over optional pages, except within an optional chapter that the reader has begun.
//! Where the path forks, a smaller card offers the other way. `book/theme/place.css` shows the cards.

use std::sync::LazyLock;

use regex::{Captures, Regex};

use super::page::pattern;
use super::xml;
use crate::summary::Entry;

/// A page with this section offers the next part of the book as a second way to go on.
const FORK: &str = " id=\"fork\"";

/// A link at the foot of a page.
struct Card<'a> {
    label: String,
    target: &'a Entry,
}

impl<'a> Card<'a> {
    fn new(label: impl Into<String>, target: &'a Entry) -> Self {
        let label = label.into();
        Self { label, target }
    }

    fn href(&self, path_to_root: &str) -> String {
        let mut path = self.target.path.with_extension("html");
        // mdBook's `index` preprocessor renames it.
        if path.ends_with("README.html") {
            path.set_file_name("index.html");
        }
        let address = path.to_string_lossy().replace('\\', "/");
        xml::escape(&format!("{path_to_root}{address}"))
    }
}

/// Replaces mdBook's links to the neighbours of `page`, whose entry is `contents[index]`.
pub(super) fn link(page: &str, contents: &[Entry], index: usize) -> String {
    static CARDS: LazyLock<Regex> =
        LazyLock::new(|| pattern(r#"(?s)(<nav class="nav-wrapper"[^>]*>).*?</nav>"#));
    static ARROW: LazyLock<Regex> =
        LazyLock::new(|| pattern(r#"href="[^"]*"( class="nav-chapters (previous|next)")"#));
    let here = &contents[index];
    let path_to_root = "../".repeat(here.path.components().count().saturating_sub(1));
    let previous = contents[..index]
        .iter()
        .rfind(|it| here.is_optional || !it.is_optional)
        .map(|it| Card::new("Previous", it));
    let named = |word| named_way(page, word, contents, &path_to_root);
    let (next, other) = match named("Next") {
        Some(next) => (Some(next), named("Or")),
        None => ways_on(page, contents, index),
    };

    let html = |card: Option<&Card<'_>>, class: &str, attributes: &str| {
        card.map_or(String::new(), |card| {
            format!(
                "<a href=\"{}\" class=\"mobile-nav-chapters {class}\"{attributes}>\
                 <small>{}</small> {}</a>\n",
                card.href(&path_to_root),
                xml::escape(&card.label),
                xml::escape(&card.target.title),
            )
        })
    };
    let mut cards = [
        html(
            previous.as_ref(),
            "previous",
            r#" rel="prev" aria-keyshortcuts="Left""#,
        ),
        html(
            next.as_ref(),
            "next",
            r#" rel="next prefetch" aria-keyshortcuts="Right""#,
        ),
        html(other.as_ref(), "other-way", ""),
    ];
    if other.is_some() {
        // The choice comes first, as it does on a phone's screen.
        cards.rotate_left(1);
    }
    let page = CARDS.replace(page, |found: &Captures<'_>| {
        format!("{}\n{}</nav>", &found[1], cards.concat())
    });
    // The arrow keys and the lecture follow these hidden links.
    let page = ARROW.replace_all(&page, |found: &Captures<'_>| {
        match if &found[2] == "next" {
            &next
        } else {
            &previous
        } {
            Some(card) => format!("href=\"{}\"{}", card.href(&path_to_root), &found[1]),
            None => found[0].to_owned(),
        }
    });
    page.into_owned()
}

/// Returns the card for a link in the text whose title begins with `word`. The title is its label.
fn named_way<'a>(
    page: &str,
    word: &str,
    contents: &'a [Entry],
    path_to_root: &str,
) -> Option<Card<'a>> {
    static LINK: LazyLock<Regex> =
        LazyLock::new(|| pattern(r#"<a href="([^"]*)" title="((Next|Or)\b[^"]*)">"#));
    let found = LINK.captures_iter(page).find(|it| &it[3] == word)?;
    let mut cards = contents.iter().map(|it| Card::new(&found[2], it));
    cards.find(|it| it.href(path_to_root) == found[1])
}

/// Returns the card "Next" and, at a fork, the card for the other way.
fn ways_on<'a>(
    page: &str,
    contents: &'a [Entry],
    index: usize,
) -> (Option<Card<'a>>, Option<Card<'a>>) {
    let (here, later) = (&contents[index], &contents[index + 1..]);
    let Some(adjacent) = later.first() else {
        return (None, None);
    };
    let required = later.iter().find(|it| !it.is_optional);
    let next_part = later.iter().find(|it| it.part != here.part);
    let is_begun = here.is_optional && here.shares_chapter_with(adjacent);
    let (next, other) = match (required, next_part) {
        (Some(required), _) if adjacent.is_optional && is_begun => (
            Card::new("Next, also optional", adjacent),
            Some(Card::new("Or skip the optional pages", required)),
        ),
        (Some(required), _) if adjacent.is_optional => (
            Card::new("Next", required),
            Some(Card::new("Or take an optional page first", adjacent)),
        ),
        (_, Some(branch)) if page.contains(FORK) => (
            Card::new(format!("Next in {}", part_name(adjacent)), adjacent),
            Some(Card::new(format!("Or go to {}", part_name(branch)), branch)),
        ),
        _ => (Card::new("Next", adjacent), None),
    };
    (Some(next), other)
}

/// Shortens "Build with it, Part III: a test" to "Part III: a test".
fn part_name(entry: &Entry) -> &str {
    entry.part.split_once(", ").map_or(&entry.part, |it| it.1)
}
