//! Changes a single page: adds its description for search engines and previews, and corrects what
//! mdBook's template gets wrong for screen readers.

use std::borrow::Cow;
use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use regex::{Captures, NoExpand, Regex};

use super::sidebar::Sidebar;
use super::{Address, PREVIEW, description, listings, place, tables, xml};
use crate::finding::Problem;
use crate::summary::Entry;

/// The purpose of a page, which determines the page's metadata.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Kind {
    Page {
        /// The file whose address search engines should show. This matters for the first page,
        /// which is also written as `index.html`.
        canonical: PathBuf,
    },
    NotFound,
    Print,
}

/// The information that is the same for all pages.
pub(super) struct PageContext<'a> {
    pub(super) title: &'a str,
    pub(super) epub: &'a str,
    pub(super) address: Option<&'a Address>,
    /// The folder of the rendered site.
    pub(super) site: &'a Path,
    pub(super) contents: &'a [Entry],
    pub(super) sidebar: &'a Sidebar,
}

/// A download icon (an arrow pointing into a tray), the same size as mdBook's own icons.
const DOWNLOAD_ICON: &str = "<span aria-hidden=\"true\" class=fa-svg>\
    <svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 512 512\">\
    <path d=\"M224 32h64v232l84-84 45 45-161 161L95 225l45-45 84 84zM64 416h384v64H64z\"/>\
    </svg></span>";

/// Returns the page ready for publishing. Also returns a problem for each replacement whose pattern
/// is not found in mdBook's output.
pub(super) fn amend(
    text: &str,
    path: &Path,
    kind: &Kind,
    context: &PageContext<'_>,
) -> (String, Vec<Problem>) {
    let mut page = keep_options_whole(&correct_content(&title_boxes(text)));
    page = add_print_button(&drop_unused_lecture(&page));
    if let Kind::Page { canonical } = kind {
        // The print page is for paper, and stacking all its tables would slow its loading.
        page = place::show(&tables::fit(&page), canonical, context.contents);
    }
    let mut problems = Vec::new();
    let mut changes = Vec::from(changes(path, context));
    changes.extend(sidebar_changes(&context.sidebar.render(text, path)));
    changes.extend(theme_names());
    if *kind != Kind::Print && page.contains("<div class=\"cover") {
        changes.extend(cover_changes());
    }
    for (place, change) in changes {
        if place.is_match(&page) {
            page = place.replace(&page, change.as_str()).into_owned();
        } else {
            problems.push(Problem::new(
                format!("mdBook's page {} has no `{place}`", path.display()),
                "mdBook's template has changed: amend it in tools/book/src/publish/page.rs",
            ));
        }
    }
    let head = head(&page, kind, context);
    page = DESCRIPTION.replace(&page, NoExpand(&head)).into_owned();
    if *kind == Kind::NotFound {
        // Links on this page are relative to the root of the site, so a link to an anchor on this
        // page must include the page's file name.
        page = page.replace("href=\"#", "href=\"404.html#");
    }
    (listings::mark(&page), problems)
}

/// Finds the command-line options in inline code, and wraps each in a `<span>` that the stylesheet
/// keeps on one line. Otherwise, a browser could break `--join` after the hyphens.
/// Operators are kept whole too.
fn keep_options_whole(text: &str) -> String {
    static INLINE_CODE: LazyLock<Regex> = LazyLock::new(|| pattern("<code>([^<]*)</code>"));
    static OPTION: LazyLock<Regex> = LazyLock::new(|| pattern(r"(^| )(--?[[:alnum:]][\w-]*)"));
    let mark = |found: &Captures<'_>| {
        let marked = OPTION.replace_all(&found[1], "$1<span class=\"option\">$2</span>");
        format!("<code>{}</code>", listings::keep_operators_whole(&marked))
    };
    INLINE_CODE.replace_all(text, mark).into_owned()
}

/// Gives predictions and asides about Rust their own titles. mdBook has only fixed ones.
pub(super) fn title_boxes(text: &str) -> String {
    text.replace("Tip</p>\n<p><strong>Predict.</strong> ", "Predict</p>\n<p>")
        .replace("Note</p>\n<p><strong>Rust.</strong> ", "Rust</p>\n<p>")
}

/// Leaves out the lecture's script and stylesheet, unless the page has notes for a speaker.
fn drop_unused_lecture(text: &str) -> Cow<'_, str> {
    static FILES: LazyLock<Regex> =
        LazyLock::new(|| pattern(r#"<(link|script) [^>]*/lecture[^/"]*\.(css">|js"></script>)"#));
    if text.contains("<aside class=\"notes") {
        return text.into();
    }
    FILES.replace_all(text, "")
}

/// Adds a button that prints the current page. It needs JavaScript; without it, the stylesheet shows
/// mdBook's link to the whole book instead.
fn add_print_button(text: &str) -> String {
    static LINK: LazyLock<Regex> = LazyLock::new(|| {
        pattern(
            r#"(?s)<a (href="[^"]*" title="Print this book"[^>]*>)(.*?) id="print-button"(.*?)</a>"#,
        )
    });
    let both = "<a class=\"print-book\" $1$2$3</a><button type=\"button\" id=\"print-button\" \
        class=\"icon-button\" title=\"Print this page\" aria-label=\"Print this page\">$2$3</button>";
    LINK.replace(text, both).into_owned()
}

/// Corrects elements that confuse screen readers.
fn correct_content(text: &str) -> String {
    // Hide these icons from screen readers: the adjacent text or the button's label already
    // describes them.
    text.replace(
        "<span class=fa-svg",
        "<span aria-hidden=\"true\" class=fa-svg",
    )
    .replace(
        "<p class=\"blockquote-tag-title\"><svg ",
        "<p class=\"blockquote-tag-title\"><svg aria-hidden=\"true\" ",
    )
    // The empty cell in the corner of a table is not a header.
    .replace("<th></th>", "<td></td>")
    // The template refers to the heading of the search results by the wrong id. The real id is
    // `mdbook-searchresults-header`.
    .replace(
        "aria-describedby=\"searchresults-header\"",
        "aria-label=\"Search this book\" aria-describedby=\"mdbook-searchresults-header\"",
    )
    .replace(
        "<div id=\"mdbook-search-wrapper\"",
        "<div role=\"search\" id=\"mdbook-search-wrapper\"",
    )
}

static DESCRIPTION: LazyLock<Regex> =
    LazyLock::new(|| pattern(r#"<meta name="description"[^>]*>"#));

pub(super) fn pattern(text: &str) -> Regex {
    Regex::new(text).expect("a constant pattern")
}

pub(super) fn without_tags(html: &str) -> String {
    static TAG: LazyLock<Regex> = LazyLock::new(|| pattern("<[^>]*>"));
    TAG.replace_all(html, "").into_owned()
}

/// Returns the replacements to make outside the page's content. Each replacement consists of a
/// pattern from mdBook's template and the new HTML.
fn changes(path: &Path, context: &PageContext<'_>) -> [(&'static Regex, String); 5] {
    static PLACES: LazyLock<[Regex; 4]> = LazyLock::new(|| {
        [
            "<body>",
            "<div id=\"mdbook-menu-bar\"",
            "<h1 class=\"menu-title\">([^<]*)</h1>",
            "<div class=\"right-buttons\">",
        ]
        .map(pattern)
    });
    let [body, menu_bar, menu_title, buttons] = &*PLACES;
    let up = "../".repeat(path.components().count().saturating_sub(1));
    let epub = context.epub;
    [
        (
            body,
            "<body>\n<a class=\"skip-link\" href=\"#mdbook-content\">Skip to the text</a>".into(),
        ),
        (
            menu_bar,
            "<div role=\"banner\" id=\"mdbook-menu-bar\"".into(),
        ),
        // The page's title must be its only `<h1>`, so the book's title in the menu bar becomes a
        // `<div>`.
        (menu_title, "<div class=\"menu-title\">$1</div>".into()),
        (
            buttons,
            format!(
                "<div class=\"right-buttons\">\n<a href=\"{up}{epub}\" download \
                 title=\"This book as an EPUB\" aria-label=\"This book as an EPUB\">\
                 {DOWNLOAD_ICON}</a>"
            ),
        ),
        // This entry changes nothing: it only detects a page without a description. The actual
        // replacement comes from `head`.
        (&*DESCRIPTION, "$0".into()),
    ]
}

/// Returns the replacements that put `sidebar` in the place of mdBook's table of contents.
fn sidebar_changes(sidebar: &str) -> [(&'static Regex, String); 3] {
    static PLACES: LazyLock<[Regex; 3]> = LazyLock::new(|| {
        [
            r"<!-- Start loading toc.js asap -->\s*<script [^>]*></script>",
            r"(?s)<!-- populated by js -->.*?</noscript>",
            r#"id="mdbook-sidebar-toggle-anchor""#,
        ]
        .map(pattern)
    });
    let [script, contents, checkbox] = &*PLACES;
    [
        (script, String::new()),
        // A `$` in a title must not be taken for a group of the pattern.
        (contents, sidebar.replace('$', "$$")),
        (checkbox, "$0 aria-label=\"Table of contents\"".into()),
    ]
}

/// Returns the replacements that make each theme's name say whether it is light or dark.
fn theme_names() -> impl Iterator<Item = (&'static Regex, String)> {
    static PLACES: LazyLock<[Regex; 4]> = LazyLock::new(|| {
        ["rust", "coal", "navy", "ayu"]
            .map(|id| pattern(&format!(r#"(id="mdbook-theme-{id}">)\w+"#)))
    });
    let names = ["Light beige", "Dark grey", "Dark blue", "Dark"];
    PLACES.iter().zip(names.map(|name| format!("${{1}}{name}")))
}

/// Returns the replacements for a page that begins with a `div.cover`, which takes the whole width
/// of the window. The reader's choice for the sidebar remains stored for the other pages.
fn cover_changes() -> [(&'static Regex, String); 2] {
    static PLACES: LazyLock<[Regex; 2]> = LazyLock::new(|| {
        [
            r#"(<html [^>]*class=")"#,
            r"sidebar = sidebar \|\| 'visible';",
        ]
        .map(pattern)
    });
    let [classes, sidebar] = &*PLACES;
    [
        (classes, "${1}with-cover ".into()),
        (sidebar, "sidebar = 'hidden';".into()),
    ]
}

/// Returns the metadata tags for this page. They replace mdBook's description tag, which is the
/// same on every page.
fn head(page: &str, kind: &Kind, context: &PageContext<'_>) -> String {
    static TITLE: LazyLock<Regex> = LazyLock::new(|| pattern("<title>([^<]*)</title>"));
    let mut head = DESCRIPTION
        .find(page)
        .map_or(String::new(), |found| format!("{}\n", found.as_str()));
    let canonical = match kind {
        Kind::Page { canonical } => canonical,
        Kind::NotFound => return head + "<meta name=\"robots\" content=\"noindex\">",
        // mdBook already hides this page from search engines.
        Kind::Print => return head,
    };
    let description = description::main_of(page).and_then(description::of);
    if description.is_some() {
        head.clear();
    }
    // Writing to a String cannot fail.
    let mut meta = |kind: &str, name: &str, content: &str| {
        let _ = writeln!(head, "<meta {kind}=\"{name}\" content=\"{content}\">");
    };
    if let Some(description) = description.as_deref().map(xml::escape) {
        meta("name", "description", &description);
        meta("property", "og:description", &description);
    }
    // The title is already escaped.
    let title = TITLE
        .captures(page)
        .map_or("", |found| found.get(1).map_or("", |title| title.as_str()));
    meta("property", "og:title", title);
    meta("property", "og:site_name", &xml::escape(context.title));
    meta("property", "og:type", "website");
    let Some(address) = context.address else {
        return head;
    };
    let whole = xml::escape(&address.of(canonical));
    meta("property", "og:url", &whole);
    let previews = [canonical.with_extension("png"), PathBuf::from(PREVIEW)];
    if let Some(preview) = previews.iter().find(|it| context.site.join(it).is_file()) {
        let preview = xml::escape(&address.of(preview));
        meta("property", "og:image", &preview);
        meta("name", "twitter:card", "summary_large_image");
    }
    let _ = writeln!(head, "<link rel=\"canonical\" href=\"{whole}\">");
    head
}
