//! Turns the straight quotes and apostrophes of prose into typographic ones.
//!
//! mdBook's `smart-punctuation` is not used, because it misses the prose in raw HTML, and turns the
//! hyphens of a flag into a dash. A page is converted last, so that the rest of this tool can match
//! text as it is written.

use std::sync::LazyLock;

use regex::{Captures, Regex};

use super::page::pattern;

/// Elements whose content is not prose.
const VERBATIM: &[&str] = &["code", "kbd", "pre", "samp", "script", "style", "textarea"];

/// Elements that may begin or end inside a quotation, or just before an apostrophe.
const INLINE: &[&str] = &[
    "a", "abbr", "b", "cite", "del", "em", "i", "ins", "small", "span", "strong", "sub", "sup",
    "wbr",
];

/// Stands for a piece of code, which counts as a word.
const WORD: char = 'x';

/// Converts the prose of a page, or of a part of one.
pub(crate) fn in_html(html: &str) -> String {
    static MARKUP: LazyLock<Regex> = LazyLock::new(|| {
        let verbatim = VERBATIM
            .iter()
            .map(|name| format!("<{name}(?: [^>]*)?>.*?</{name}>"));
        let verbatim = verbatim.collect::<Vec<_>>().join("|");
        let code_in_drawing = r#"<(?:text|tspan) [^>]*class="(?:[^"]* )?code[ "][^<]*"#;
        let tag = r#"<(?:[^>"]|"[^"]*")*>"#;
        pattern(&format!(
            "(?s)<!--.*?-->|{verbatim}|{code_in_drawing}|{tag}"
        ))
    });
    let mut writer = Writer::new();
    let mut done = 0;
    for markup in MARKUP.find_iter(html) {
        writer.escaped_prose(&html[done..markup.start()]);
        writer.markup(markup.as_str());
        done = markup.end();
    }
    writer.escaped_prose(&html[done..]);
    writer.text
}

/// Converts plain text, in which code stands between backticks.
pub(crate) fn in_text(text: &str) -> String {
    let mut writer = Writer::new();
    for (index, piece) in text.split_inclusive('`').enumerate() {
        if index % 2 == 0 {
            writer.prose(piece);
        } else {
            writer.keep(piece, WORD);
        }
    }
    writer.text
}

struct Writer {
    text: String,
    /// The last character that a reader sees, or a space at the start of a block.
    previous: char,
}

impl Writer {
    fn new() -> Self {
        Self {
            text: String::new(),
            previous: ' ',
        }
    }

    fn keep(&mut self, text: &str, seen: char) {
        self.text.push_str(text);
        self.previous = seen;
    }

    fn markup(&mut self, markup: &str) {
        // These attributes repeat a heading or a title, for the stylesheet or a preview to show.
        // Its code is no longer marked there, so only apostrophes are safe to convert.
        static APOSTROPHE: LazyLock<Regex> = LazyLock::new(|| pattern(r"\b(?:'|&#39;|&#x27;)"));
        static SHOWN: LazyLock<Regex> =
            LazyLock::new(|| pattern(r#"(?: data-label| data-place|"og:title" content)="[^"]*"#));
        let mut words = markup.trim_start_matches(['<', '/']).split([' ', '>', '/']);
        let name = words.next().unwrap_or_default();
        if VERBATIM.contains(&name) {
            self.keep(markup, WORD);
        } else if INLINE.contains(&name) || markup.starts_with("<!--") {
            self.text.push_str(markup);
        } else {
            let convert =
                |found: &Captures<'_>| APOSTROPHE.replace_all(&found[0], "’").into_owned();
            self.keep(&SHOWN.replace_all(markup, convert), ' ');
        }
    }

    fn escaped_prose(&mut self, html: &str) {
        static QUOTE: LazyLock<Regex> = LazyLock::new(|| pattern("&(?:quot|#39|#x27);"));
        let unescape = |found: &Captures<'_>| if &found[0] == "&quot;" { "\"" } else { "'" };
        self.prose(&QUOTE.replace_all(html, unescape));
    }

    fn prose(&mut self, mut text: &str) {
        static QUOTE: LazyLock<Regex> = LazyLock::new(|| pattern("[\"']"));
        while let Some(quote) = QUOTE.find(text) {
            self.words(&text[..quote.start()]);
            text = &text[quote.end()..];
            let is_before_word = text.starts_with(char::is_alphanumeric);
            let may_open = self.previous.is_whitespace() || "([“‘–—".contains(self.previous);
            let opens = may_open && !text.starts_with(char::is_whitespace);
            self.words(match quote.as_str() {
                "'" if opens => "‘",
                "'" => "’",
                _ if opens || is_before_word => "“",
                _ => "”",
            });
        }
        self.words(text);
    }

    fn words(&mut self, text: &str) {
        self.keep(text, text.chars().next_back().unwrap_or(self.previous));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_face_the_words_that_they_enclose() {
        for expected in [
            "<p>“It’s the nodes’ turn”, (“5”) and “a ‘b’”.</p><p>“… or–” so</p>",
            "<code>Node</code>’s, <a href=\"a\">etcd</a>’s and <em>its</em>’",
            "“<code>a</code>”, “<a href=\"b\">b</a>” and <em>“<b>c</b>”</em>",
            "<td>a</td><td>“<code>b</code>”</td><span>“c”</span><span>“d”</span>",
            "<td data-label=\"the entry’s\">a</td><text x=\"1\">“2 is gone”</text>",
        ] {
            let straight = expected.replace(['“', '”'], "\"").replace(['‘', '’'], "'");
            assert_eq!(in_html(&straight), expected);
        }
    }

    #[test]
    fn escaped_quotes_are_converted_too() {
        assert_eq!(in_html("&quot;it&#39;s&quot; &lt;"), "“it’s” &lt;");
    }

    #[test]
    fn code_markup_and_other_punctuation_stay() {
        for html in [
            "<pre class=\"a\"><code>echo <b>'a'</b> &quot;b&quot;</code>'</pre>",
            "<code>&amp;'a str</code> <kbd>'</kbd> --join ... <!-- it's > \"a\" -->",
            "<script>if (a < b) { c('<p>', \"d\") }</script><style>a { content: '' }</style>",
            "<div title=\"a > b's\" data-steps=\"[&quot;it's&quot;]\"></div>",
            "<text class=\"end code\">get(\"a\")</text>",
        ] {
            assert_eq!(in_html(html), html);
        }
    }

    #[test]
    fn plain_text_keeps_what_is_between_backticks() {
        let text = "\"`a`\" is `\"b\"`'s.\n\"No\"";
        assert_eq!(in_text(text), "“`a`” is `\"b\"`’s.\n“No”");
    }
}
