//! Tells the reader where a page is in the book, and whether it is optional.
//!
//! All of it follows from SUMMARY.md. `book/theme/place.css` shows it.

use std::path::Path;
use std::sync::LazyLock;

use regex::{Captures, Regex};

use super::page::pattern;
use super::{foot, xml};
use crate::summary::Entry;

/// The link to where the reader left off. It is hidden until `place.js` gives it an address.
const RESUME: &str = "<a class=\"resume\"><small>Continue where you left off</small> \
    <span></span></a><div class=\"right-buttons\">";

/// Adds the position and the links at the foot to the page at `path`.
pub(super) fn show(page: &str, path: &Path, contents: &[Entry]) -> String {
    static TITLE: LazyLock<Regex> = LazyLock::new(|| pattern(r"(?s)<main>.*?<h1\b"));
    let is_front = path == Path::new("index.html");
    let is_this = |entry: &Entry| is_front || entry.path.with_extension("html") == path;
    let Some(index) = contents.iter().position(is_this) else {
        return page.to_owned();
    };
    let page = foot::link(page, contents, index);
    let optional = contents[index].is_optional.then(|| "Optional".to_owned());
    let pieces = optional.into_iter().chain(position(contents, index));
    let place = pieces.collect::<Vec<_>>().join(" · ");
    // An attribute, because the lecture makes a step of each element in `main`, and takes the
    // heading's text for the page's title.
    let page = TITLE.replace(&page, |found: &Captures<'_>| {
        if place.is_empty() {
            return found[0].to_owned();
        }
        format!("{} data-place=\"{}\"", &found[0], xml::escape(&place))
    });
    if is_front {
        return page.replacen("<div class=\"right-buttons\">", RESUME, 1);
    }
    page.into_owned()
}

/// Says where the entry is in its sequence. A nested page outside any sequence is there to be looked
/// up, so it gets only the title of the page above it.
fn position(contents: &[Entry], index: usize) -> Option<String> {
    let entry = &contents[index];
    // The entry's number among the adjacent ones that are like it, as in "3 of 7".
    let among = |is_like: &dyn Fn(&Entry) -> bool| {
        let before = contents[..index]
            .iter()
            .rev()
            .take_while(|it| is_like(it))
            .count();
        let others = contents[index..]
            .iter()
            .take_while(|it| is_like(it))
            .count();
        (others > 0 && before + others > 1)
            .then(|| format!("{} of {}", before + 1, before + others))
    };
    if let Some(number) = entry.chapter() {
        let last = contents.iter().filter_map(Entry::chapter).max()?;
        let page = among(&|it| it.chapter() == Some(number));
        let page = page.map_or(String::new(), |it| format!(" · page {it}"));
        return Some(format!("Chapter {number} of {last}{page}"));
    }
    let named =
        |name: &str, is_like: &dyn Fn(&Entry) -> bool| Some(format!("{name} {}", among(is_like)?));
    named("The tour ·", &|it| it.path.starts_with("tour"))
        .or_else(|| named("The course · stage", &|it| it.title.starts_with("Stage ")))
        .or_else(|| named("The labs ·", &|it| it.title.starts_with("Lab ")))
        .or_else(|| {
            let above = contents[..index].iter().rfind(|it| !it.is_nested)?;
            entry.is_nested.then(|| above.title.clone())
        })
}
