//! Cuts a rendered page into the passages that a search can find.

use std::cell::RefCell;
use std::sync::LazyLock;

use html5ever::tendril::StrTendril;
use html5ever::tokenizer::{
    BufferQueue, Tag, TagKind, Token, TokenSink, TokenSinkResult, Tokenizer, TokenizerOpts,
};
use regex::{Captures, Regex};

use crate::publish::GUILLEMETS;

/// What readers look up in a listing.
static NOTABLE: LazyLock<Regex> = LazyLock::new(|| {
    let patterns = [
        // Types that it defines, and names in camel case.
        r"(?-u:\b)(?:struct|enum|trait) ([A-Z][[:word:]]*)",
        r"(?-u:\b)((?:[A-Z][a-z]+){2,})",
        // Flags.
        r"[ `\x22](--[a-z][a-z0-9-]+)",
        // Error messages in a program's output, and in its code.
        r"(?m)^(?:.* )?((?:[Ee]rror(?:\[E[0-9]+\])?:|ERROR) .*)",
        r"(?:bail!|panic!|#\[error|Err)\(\s*(?:format!\(\s*)?\x22([^\x22]+)",
    ];
    Regex::new(&patterns.join("|")).expect("a constant pattern")
});

/// The text below a heading, or one row of a table of definitions.
#[derive(Debug, Default)]
pub(super) struct Passage {
    /// The id of the heading, or of the row's first cell.
    pub(super) id: String,
    pub(super) title: String,
    pub(super) body: String,
    listings: String,
}

impl Passage {
    fn finish(&mut self) {
        // These come last, so that they do not interrupt the sentences of a preview.
        for found in NOTABLE.captures_iter(&self.listings) {
            let (_, [notable]) = found.extract();
            if !self.body.contains(notable) {
                self.body.extend([" ", notable]);
            }
        }
        for text in [&mut self.title, &mut self.body] {
            *text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        }
    }
}

/// Gives an id to each first cell of a table's row, unless another row begins with the same words.
pub(super) fn name_rows(page: &str) -> String {
    static ROW: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"(?s)(<tr>\s*<td)([^>]*>(.*?)</td>)").expect("a constant pattern")
    });
    static SEPARATOR: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"(<[^>]*>|&\w+;|[^[:alnum:]])+").expect("a constant pattern"));
    let id_of = |row: &Captures<'_>| {
        let words = SEPARATOR.replace_all(&row[3], "-");
        format!("row-{}", words.trim_matches('-').to_lowercase())
    };
    let ids: Vec<String> = ROW.captures_iter(page).map(|it| id_of(&it)).collect();
    let name = |row: &Captures<'_>| {
        let id = id_of(row);
        match ids.iter().filter(|it| **it == id).count() {
            1 => format!("{} id=\"{id}\"{}", &row[1], &row[2]),
            _ => row[0].to_owned(),
        }
    };
    ROW.replace_all(page, name).into_owned()
}

/// A row whose first cell has an id is a passage of its own, with that cell as its title.
pub(super) fn of(page: &str) -> Vec<Passage> {
    let main = page.split_once("<main>").map_or("", |it| it.1);
    let main = main.rsplit_once("</main>").map_or(main, |it| it.0);
    let input = BufferQueue::default();
    input.push_back(StrTendril::from(main));
    let tokenizer = Tokenizer::new(Sink(RefCell::default()), TokenizerOpts::default());
    let _ = tokenizer.feed(&input);
    tokenizer.end();

    let Reader { mut done, open, .. } = tokenizer.sink.0.into_inner();
    done.push(open);
    done.iter_mut().for_each(Passage::finish);
    done.retain(|it| !it.body.is_empty());
    done
}

/// What becomes of an element's text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Role {
    Title,
    Body,
    Listing,
    Omitted,
}

#[derive(Default)]
struct Reader {
    done: Vec<Passage>,
    open: Passage,
    /// The section that a row interrupts.
    around_row: Option<Passage>,
    /// The names and roles of the open elements.
    elements: Vec<(String, Role)>,
}

impl Reader {
    fn role(&self) -> Role {
        self.elements.last().map_or(Role::Body, |it| it.1)
    }

    fn start(&mut self, tag: &Tag) {
        let role = match (&*tag.name, attribute(tag, "id")) {
            _ if self.role() == Role::Omitted || is_omitted(tag) => Role::Omitted,
            ("h1" | "h2" | "h3", Some(id)) => {
                let previous = self.begin(id.to_owned());
                self.done.push(previous);
                Role::Title
            }
            ("td", Some(id)) => {
                self.around_row = Some(self.begin(id.to_owned()));
                Role::Title
            }
            ("pre", _) => Role::Listing,
            ("figure", _) if has_class(tag, "listing") => Role::Listing,
            // Troubleshooting quotes error messages in blocks of plain text.
            ("code", _) if has_class(tag, "language-text") => Role::Body,
            _ => self.role(),
        };
        self.elements.push((tag.name.to_string(), role));
        // Elements separate words, and a listing's last line from the next one's first.
        self.text("\n");
        if tag.self_closing || matches!(&*tag.name, "br" | "hr" | "img" | "input") {
            self.elements.pop();
        }
    }

    fn end(&mut self, tag: &Tag) {
        if let Some(depth) = self.elements.iter().rposition(|it| *it.0 == *tag.name) {
            self.elements.truncate(depth);
        }
        if &*tag.name == "tr"
            && let Some(section) = self.around_row.take()
        {
            self.done.push(std::mem::replace(&mut self.open, section));
        }
    }

    fn text(&mut self, text: &str) {
        match self.role() {
            Role::Title => self.open.title += text,
            Role::Body => self.open.body += text,
            Role::Listing => self.open.listings += &text.replace(GUILLEMETS, ""),
            Role::Omitted => {}
        }
    }

    /// Opens a new passage, and returns the previous one.
    fn begin(&mut self, id: String) -> Passage {
        let next = Passage {
            id,
            ..Passage::default()
        };
        std::mem::replace(&mut self.open, next)
    }
}

/// Whether the element is hidden, repeats other text, or would make no sense in a preview.
fn is_omitted(tag: &Tag) -> bool {
    let is_translation = attribute(tag, "data-language").is_some_and(|it| !it.contains("rust"));
    matches!(&*tag.name, "svg" | "form" | "script" | "style")
        || is_translation && matches!(&*tag.name, "span" | "figure")
        || ["notes", "live-text", "program", "stepper-trace"]
            .iter()
            .any(|class| has_class(tag, class))
}

fn has_class(tag: &Tag, class: &str) -> bool {
    attribute(tag, "class").is_some_and(|all| all.split(' ').any(|it| it == class))
}

fn attribute<'a>(tag: &'a Tag, name: &str) -> Option<&'a str> {
    let found = tag.attrs.iter().find(|it| &*it.name.local == name);
    found.map(|it| &*it.value)
}

struct Sink(RefCell<Reader>);

impl TokenSink for Sink {
    type Handle = ();

    fn process_token(&self, token: Token, _line: u64) -> TokenSinkResult<()> {
        let mut reader = self.0.borrow_mut();
        match token {
            Token::TagToken(tag) if tag.kind == TagKind::StartTag => reader.start(&tag),
            Token::TagToken(tag) => reader.end(&tag),
            Token::CharacterTokens(text) => reader.text(&text),
            _ => {}
        }
        TokenSinkResult::Continue
    }
}
