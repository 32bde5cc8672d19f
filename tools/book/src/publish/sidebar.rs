//! Writes the table of contents into each page, folded by part, and open where that page is.
//!
//! It replaces mdBook's script and frame, so it is the same with and without JavaScript, and no
//! cache can pair a page with an older list. `book/theme/sidebar.css` lays it out.

use std::path::Path;
use std::sync::LazyLock;

use anyhow::{Result, ensure};
use regex::{Captures, Regex};

use super::description;
use super::page::{pattern, without_tags};
use crate::summary::OPTIONAL;

/// The table of contents. Its titles and addresses are HTML.
pub(super) struct Sidebar {
    parts: Vec<Part>,
}

struct Part {
    /// `None` for the pages before the first part.
    title: Option<String>,
    links: Vec<Link>,
}

struct Link {
    /// Relative to the root of the site.
    address: String,
    title: String,
    nested: Vec<Link>,
}

/// The page that shows the sidebar.
struct Viewpoint<'a> {
    address: &'a str,
    path_to_root: String,
    sections: String,
}

impl Sidebar {
    /// Reads mdBook's `toc.html`, which lists all pages even in a draft.
    pub(super) fn parse(toc: &str) -> Result<Self> {
        ensure!(
            toc.contains("<ol class=\"chapter\">"),
            "mdBook's toc.html has changed: amend tools/book/src/publish/sidebar.rs"
        );
        let token = pattern(r#"<a href="([^"]+)"[^>]*>(.*?)</a>|<ol class="section">|</ol>"#);
        let part = |(index, html): (usize, &str)| {
            let title = html.split("</li>").next().filter(|_| index > 0);
            Part {
                title: title.map(str::to_owned),
                links: parse_list(&mut token.captures_iter(html)),
            }
        };
        let pieces = toc.split("<li class=\"part-title\">");
        let parts = pieces.enumerate().map(part).collect();
        Ok(Self { parts })
    }

    /// Returns the sidebar for `page`, which is the content of the file at `path`.
    pub(super) fn render(&self, page: &str, path: &Path) -> String {
        let address = path.to_string_lossy().replace('\\', "/");
        let first = self.parts.iter().find_map(|part| part.links.first());
        let viewpoint = Viewpoint {
            address: match first {
                // mdBook also writes the first page as index.html.
                Some(first) if address == "index.html" => &first.address,
                _ => &address,
            },
            path_to_root: "../".repeat(address.matches('/').count()),
            sections: sections(page),
        };
        let parts: String = self.parts.iter().map(|it| viewpoint.part(it)).collect();
        format!("<div class=\"toc\">{parts}</div>")
    }
}

/// Takes the links up to the end of the current list.
fn parse_list<'a>(tokens: &mut impl Iterator<Item = Captures<'a>>) -> Vec<Link> {
    let mut links: Vec<Link> = Vec::new();
    while let Some(token) = tokens.next() {
        match (&token[0], links.last_mut()) {
            ("</ol>", _) => break,
            ("<ol class=\"section\">", Some(last)) => last.nested.extend(parse_list(tokens)),
            ("<ol class=\"section\">", None) => links = parse_list(tokens),
            _ => links.push(Link {
                address: token[1].to_owned(),
                title: without_tags(&token[2]),
                nested: Vec::new(),
            }),
        }
    }
    links
}

impl Viewpoint<'_> {
    fn is_within(&self, link: &Link) -> bool {
        link.address == self.address || link.nested.iter().any(|it| self.is_within(it))
    }

    fn part(&self, part: &Part) -> String {
        let list = self.list(&part.links);
        let Some(title) = &part.title else {
            return list;
        };
        let is_current = part.links.iter().any(|it| self.is_within(it));
        let open = if is_current { " open" } else { "" };
        // Of the elements that share a name, the browser keeps only one open.
        format!("<details name=\"part\"{open}><summary>{title}</summary>{list}</details>")
    }

    fn list(&self, links: &[Link]) -> String {
        let item = |link| format!("<li>{}{}</li>", self.link(link), self.nested(link, links));
        format!("<ol>{}</ol>", links.iter().map(item).collect::<String>())
    }

    fn link(&self, link: &Link) -> String {
        static NUMBER: LazyLock<Regex> = LazyLock::new(|| pattern(r"^((?:\w+ )?\d+[a-z]?) · "));
        // The dot and the parentheses stay in the text, which place.js takes for the page's title.
        let title = NUMBER.replace(&link.title, "<b>$1<i hidden> ·</i></b> ");
        let title = match title.strip_suffix(OPTIONAL) {
            Some(title) => format!("{title} <small><i hidden>(</i>optional<i hidden>)</i></small>"),
            None => title.into_owned(),
        };
        let href = format!("{}{}", self.path_to_root, link.address);
        if link.address == self.address {
            format!("<a href=\"{href}\" aria-current=\"page\">{title}</a>") + &self.sections
        } else {
            format!("<a href=\"{href}\">{title}</a>")
        }
    }

    /// Nested pages are there to be looked up, so they start folded. The exceptions are the
    /// course's stages, which are required reading, and pages without which their list would have a
    /// single entry.
    fn nested(&self, link: &Link, siblings: &[Link]) -> String {
        if link.nested.is_empty() {
            return String::new();
        }
        let list = self.list(&link.nested);
        if siblings.len() == 1 || link.nested.iter().any(|it| it.title.starts_with("Stage ")) {
            return list;
        }
        let open = if self.is_within(link) { " open" } else { "" };
        let label = format!("Pages in \"{}\"", link.title).replace('"', "&quot;");
        format!("<details{open}><summary aria-label=\"{label}\"></summary>{list}</details>")
    }
}

/// Lists the page's sections and subsections.
fn sections(page: &str) -> String {
    static HEADING: LazyLock<Regex> = LazyLock::new(|| {
        pattern(r#"<h([23]) [^>]*><a class="header" href="([^"]+)">(.*?)</h[23]>"#)
    });
    let item = |found: Captures<'_>| {
        let (_, [level, href, title]) = found.extract();
        let class = if level == "3" { " class=\"sub\"" } else { "" };
        let title = without_tags(title);
        format!("<li{class}><a href=\"{href}\">{title}</a></li>")
    };
    let main = description::main_of(page).unwrap_or_default();
    let items: String = HEADING.captures_iter(main).map(item).collect();
    if items.is_empty() {
        return items;
    }
    format!("<ul aria-label=\"On this page\">{items}</ul>")
}
