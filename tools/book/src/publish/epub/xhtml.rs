//! Converts mdBook's HTML to XHTML, as EPUB requires.
//!
//! mdBook closes all elements, so no tree is necessary: a stack of open elements is enough. An end
//! tag that does not match the innermost open element is an error.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::path::{Component, Path, PathBuf};

use html5ever::tendril::StrTendril;
use html5ever::tokenizer::states::RawKind;
use html5ever::tokenizer::{
    BufferQueue, Tag, TagKind, Token, TokenSink, TokenSinkResult, Tokenizer, TokenizerOpts,
};
use percent_encoding::percent_decode_str;

use super::style::Style;
use super::{package, svg};
use crate::publish::{Address, Book, xml};
use crate::site::RenderedPage;

/// Elements that do not work without scripts, or that load other pages.
const DROPPED: &[&str] = &[
    "button", "form", "iframe", "input", "link", "noscript", "script", "select", "style",
    "template", "textarea",
];

/// Elements without an end tag.
const VOID: &[&str] = &[
    "area", "base", "br", "col", "embed", "hr", "img", "input", "link", "meta", "source", "track",
    "wbr",
];

/// The information needed to convert a page.
pub(super) struct PageContext<'a> {
    /// The page's path, relative to the site.
    pub(super) page: &'a Path,
    /// The file names of the pages in the EPUB.
    pub(super) names: &'a BTreeMap<PathBuf, String>,
    pub(super) style: &'a Style,
    pub(super) address: Option<&'a Address>,
}

#[derive(Debug, Default)]
pub(super) struct Body {
    pub(super) text: String,
    pub(super) has_svg: bool,
    /// The images on the page, relative to the site.
    pub(super) images: BTreeSet<PathBuf>,
}

/// Returns a complete page with this body.
pub(super) fn document(book: &Book<'_>, page: &RenderedPage, body: &str) -> String {
    let up = "../".repeat(page.html.components().count().saturating_sub(1));
    format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<!DOCTYPE html>\n\
         <html xmlns=\"http://www.w3.org/1999/xhtml\" lang=\"{0}\" xml:lang=\"{0}\">\n\
         <head><title>{1}</title><link rel=\"stylesheet\" href=\"{up}{2}\"/></head>\n\
         <body>\n{body}\n</body>\n</html>\n",
        package::language(book),
        xml::escape(&page.title),
        package::STYLE,
    )
}

/// Converts the body of a page. Returns an error if its elements are not closed correctly.
pub(super) fn from_html(main: &str, context: &PageContext<'_>) -> Result<Body, String> {
    let input = BufferQueue::default();
    input.push_back(StrTendril::from(main));
    let writer = Writer {
        context,
        state: RefCell::default(),
    };
    let tokenizer = Tokenizer::new(writer, TokenizerOpts::default());
    let _ = tokenizer.feed(&input);
    tokenizer.end();
    let state = tokenizer.sink.state.into_inner();
    match (state.fault, state.open.last()) {
        (Some(fault), _) => Err(fault),
        (None, Some(open)) => Err(format!("<{}> is not closed", open.name)),
        (None, None) => Ok(state.body),
    }
}

/// An element that has not been closed yet.
struct Open {
    /// The element's name on the page.
    name: String,
    /// The end tag to write. Empty if the element's tags are not written.
    end: String,
    /// Whether the element is left out with everything in it.
    is_dropped: bool,
    is_note_title: bool,
}

#[derive(Default)]
struct State {
    body: Body,
    open: Vec<Open>,
    fault: Option<String>,
}

struct Writer<'a> {
    context: &'a PageContext<'a>,
    state: RefCell<State>,
}

impl TokenSink for Writer<'_> {
    type Handle = ();

    fn process_token(&self, token: Token, _line: u64) -> TokenSinkResult<()> {
        let mut state = self.state.borrow_mut();
        match token {
            Token::CharacterTokens(text) if !state.is_dropping() => {
                state.body.text.push_str(&xml::escape(&text));
            }
            Token::TagToken(tag) if tag.kind == TagKind::EndTag => state.end(&tag.name),
            Token::TagToken(tag) => {
                state.start(&tag, self.context);
                match &*tag.name {
                    "script" => return TokenSinkResult::RawData(RawKind::ScriptData),
                    "style" => return TokenSinkResult::RawData(RawKind::Rawtext),
                    _ => {}
                }
            }
            _ => {}
        }
        TokenSinkResult::Continue
    }
}

impl State {
    fn is_dropping(&self) -> bool {
        self.open.last().is_some_and(|open| open.is_dropped)
    }

    fn is_in_svg(&self) -> bool {
        self.open.iter().any(|open| open.name == "svg")
    }

    fn start(&mut self, tag: &Tag, context: &PageContext<'_>) {
        let tag_name = &*tag.name;
        let is_in_svg = tag_name == "svg" || self.is_in_svg();
        let name = if is_in_svg {
            svg::name(tag_name)
        } else {
            tag_name
        };
        let is_void = tag.self_closing || VOID.contains(&tag_name);
        let class = attribute(tag, "class");
        let is_dropped = self.is_dropping()
            || DROPPED.contains(&tag_name)
            || has(tag, "hidden")
            // Without its switch, the course is in Rust.
            || attribute(tag, "data-language").is_some_and(|it| !it.contains("rust"))
            // The icon of a note stands beside a word that says the same.
            || (tag_name == "svg" && self.open.last().is_some_and(|it| it.is_note_title))
            // mdBook adds an enlarged copy of each image, which is shown on a click.
            || class == Some("img-wrapper");
        // Omit the tags of these elements, but keep their content. An `<a class="header">` is the
        // link that mdBook adds to every heading, pointing to the heading itself.
        let is_unwrapped = tag_name == "label" || (tag_name == "a" && class == Some("header"));
        let mut end = String::new();
        if !is_dropped && !is_unwrapped {
            let is_outermost_svg = tag_name == "svg" && !self.is_in_svg();
            self.body.has_svg |= is_outermost_svg;
            self.write_start(tag, name, is_in_svg, context);
            end = format!("</{name}>");
            if is_void {
                self.body.text.push_str("/>");
            } else {
                self.body.text.push('>');
            }
        }
        if !is_void {
            self.open.push(Open {
                name: tag_name.to_string(),
                end,
                is_dropped,
                is_note_title: class == Some("blockquote-tag-title"),
            });
        }
    }

    fn end(&mut self, name: &str) {
        match self.open.pop() {
            Some(open) if open.name == name => self.body.text.push_str(&open.end),
            Some(open) => self.fail(format!("expected </{}>, found </{name}>", open.name)),
            // One possible cause is an end tag that HTML does not allow, such as </br>.
            None => self.fail(format!("</{name}> closes nothing")),
        }
    }

    fn fail(&mut self, fault: String) {
        self.fault.get_or_insert(fault);
    }

    /// Writes a start tag without its closing bracket.
    fn write_start(&mut self, tag: &Tag, name: &str, is_in_svg: bool, context: &PageContext<'_>) {
        let mut text = format!("<{name}");
        if name == "svg" && !has(tag, "xmlns") {
            text.push_str(" xmlns=\"http://www.w3.org/2000/svg\"");
        }
        // Not every e-reader can unfold an answer.
        if name == "details" && attribute(tag, "class") == Some("answer") {
            text.push_str(" open=\"open\"");
        }
        for attribute in &tag.attrs {
            let html_name = &*attribute.name.local;
            let name = if is_in_svg {
                svg::name(html_name)
            } else {
                html_name
            };
            // Drop event handlers, which need scripts, and attributes with unusual characters in
            // their names, which may be invalid in XML.
            let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_".contains(c);
            if html_name.starts_with("on") || !name.chars().all(is_allowed) {
                continue;
            }
            let value = match name {
                "href" => context.resolve_link(&attribute.value),
                "src" => {
                    self.body.images.extend(context.file(&attribute.value));
                    Some(attribute.value.to_string())
                }
                _ => Some(context.style.resolve(&attribute.value)),
            };
            if let Some(value) = value {
                // Writing to a String cannot fail.
                let _ = write!(text, " {name}=\"{}\"", xml::escape(&value));
            }
        }
        self.body.text.push_str(&text);
    }
}

impl PageContext<'_> {
    /// The file of the site that a relative address refers to.
    fn file(&self, address: &str) -> Option<PathBuf> {
        let path = address.split(['#', '?']).next().unwrap_or_default();
        let path = percent_decode_str(path).decode_utf8().ok()?;
        if path.is_empty() || path.starts_with('/') || path.contains(':') {
            return None;
        }
        let mut file = self.page.parent().unwrap_or(Path::new("")).to_path_buf();
        for part in Path::new(path.as_ref()).components() {
            match part {
                Component::Normal(name) => file.push(name),
                Component::ParentDir if file.pop() => {}
                Component::CurDir => {}
                _ => return None,
            }
        }
        Some(file)
    }

    /// Rewrites a link for the EPUB. If the target exists only on the website, returns the target's
    /// web address, or `None` if the website's address is unknown.
    fn resolve_link(&self, address: &str) -> Option<String> {
        let Some(file) = self.file(address) else {
            // The address refers to another host, or to this page.
            return Some(address.to_string());
        };
        let fragment = address.find('#').map_or("", |start| &address[start..]);
        // The fragment may describe a simulator run. Such a link must lead to the website, because
        // the EPUB has no playground to open the run.
        let is_run = fragment
            .strip_prefix('#')
            .is_some_and(|id| id.parse::<sim::Link>().is_ok());
        if let Some(name) = self.names.get(&file).filter(|_| !is_run) {
            let up = "../".repeat(self.page.components().count().saturating_sub(1));
            return Some(format!("{up}{name}{fragment}"));
        }
        let address = self.address?;
        Some(format!("{}{fragment}", address.of(&file)))
    }
}

fn attribute<'a>(tag: &'a Tag, name: &str) -> Option<&'a str> {
    let found = tag.attrs.iter().find(|it| &*it.name.local == name);
    found.map(|attribute| &*attribute.value)
}

fn has(tag: &Tag, name: &str) -> bool {
    attribute(tag, name).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn convert(html: &str) -> Result<Body, String> {
        let names = ["index.html", "part/a.html", "part/b.html"]
            .map(|name| (PathBuf::from(name), name.replace(".html", ".xhtml")));
        from_html(
            html,
            &PageContext {
                page: Path::new("part/a.html"),
                names: &BTreeMap::from(names),
                style: &Style::default(),
                address: None,
            },
        )
    }

    fn text(html: &str) -> String {
        convert(html).expect(html).text
    }

    #[test]
    fn elements_without_an_end_tag_close_themselves() {
        assert_eq!(text("<p>a<br>b</p><hr>"), "<p>a<br/>b</p><hr/>");
    }

    #[test]
    fn characters_that_xml_reserves_stay_escaped() {
        assert_eq!(
            text("<p title=\"a&quot;b\">x &lt;&nbsp;&amp;&hellip;</p>"),
            "<p title=\"a&quot;b\">x &lt;\u{a0}&amp;…</p>"
        );
    }

    #[test]
    fn names_of_svg_get_their_capital_letters_back() {
        let body = convert("<svg viewbox=\"0 0 1 1\"><clippath></clippath></svg>").expect("XHTML");
        assert!(body.has_svg);
        assert_eq!(
            body.text,
            "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 1 1\">\
             <clipPath></clipPath></svg>"
        );
    }

    #[test]
    fn what_needs_a_script_is_left_out() {
        assert_eq!(
            text("<p>a<button onclick=\"x\">b<b>c</b></button><script>1 < 2</script></p>"),
            "<p>a</p>"
        );
        assert_eq!(
            text("<div hidden><p>a</p></div><p onclick=\"x\">b</p>"),
            "<p>b</p>"
        );
    }

    #[test]
    fn a_link_to_a_page_that_is_not_in_the_epub_loses_its_address() {
        assert_eq!(
            text("<a href=\"b.html#x\">b</a>"),
            "<a href=\"../part/b.xhtml#x\">b</a>"
        );
        assert_eq!(
            text("<a href=\"../index.html\">b</a>"),
            "<a href=\"../index.xhtml\">b</a>"
        );
        assert_eq!(text("<a href=\"#x\">b</a>"), "<a href=\"#x\">b</a>");
        assert_eq!(text("<a href=\"../print.html\">b</a>"), "<a>b</a>");
        let run = "<a href=\"b.html#p1.AwGIBIABiAQAQAVAAgACKA8CtAYAAAIAAAA\">b</a>";
        assert_eq!(text(run), "<a>b</a>");
        assert_eq!(
            text("<a href=\"https://a.org/\">b</a>"),
            "<a href=\"https://a.org/\">b</a>"
        );
    }

    #[test]
    fn a_heading_is_no_link_to_itself() {
        assert_eq!(
            text("<h2 id=\"a\"><a class=\"header\" href=\"#a\">A <code>b</code></a></h2>"),
            "<h2 id=\"a\">A <code>b</code></h2>"
        );
    }

    #[test]
    fn the_course_is_only_in_rust() {
        let rust = "<p data-language=\"rust go\">a</p>";
        assert_eq!(text(&format!("{rust}<p data-language=\"go\">b</p>")), rust);
    }

    #[test]
    fn images_are_listed() {
        let body = convert("<img src=\"../ring.svg\" alt=\"a ring\">").expect("XHTML");
        assert_eq!(body.images, BTreeSet::from([PathBuf::from("ring.svg")]));
    }

    #[test]
    fn a_tag_that_is_not_closed_is_an_error() {
        assert_eq!(convert("<p>a").unwrap_err(), "<p> is not closed");
        assert_eq!(
            convert("<p><b>a</p></b>").unwrap_err(),
            "expected </b>, found </p>"
        );
    }
}
