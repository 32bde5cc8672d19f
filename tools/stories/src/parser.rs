//! Understands the verbs and their assertions, and gives a hint for anything else.

use crate::tokens::{self, SyntaxError, Token};
use crate::verbs::{self, Arguments, PLACEHOLDERS, VERBS, Verb};
use crate::{MAX_NODES, MAX_STATEMENTS, punctuation, vocabulary};

const BEGINNING: &str = "A story begins with `let mut cluster = Cluster::of_three()?;`.";
const COMPARISON: &str =
    "Write it like this: `assert_eq!(cluster.describe(1)?, \"t2 leader [4 t2 -]\");`";
const UNKNOWN: &str = "Only verbs, their assertions and comments run in the page. \
    For other Rust, use `cargo test`.";

pub(crate) struct Statement {
    /// The first and the last line, counted from 1.
    pub(crate) lines: (usize, usize),
    pub(crate) action: Action,
}

pub(crate) enum Action {
    Evaluate(Expression),
    Compare { sides: [Expression; 2], equal: bool },
    AssertAgreement { call: Expression, expected: bool },
}

pub(crate) enum Expression {
    Call(&'static str, Arguments),
    Text(String),
}

impl Statement {
    /// Returns the nodes that can hear each other, if this is a conversation.
    pub(crate) fn talkers(&self) -> Option<&[u64]> {
        match &self.action {
            Action::Evaluate(Expression::Call("talk" | "talk_until", it)) => Some(&it.group),
            _ => None,
        }
    }
}

/// Parses a story that may use these verbs. Fails at the first statement that is not understood.
pub(crate) fn parse(text: &str, verbs: &[&str]) -> Result<Vec<Statement>, SyntaxError> {
    let mut parser = Parser {
        verbs,
        log: None,
        size: None,
    };
    let mut statements = Vec::new();
    for tokens in tokens::split(text)?.chunk_by(|a, b| !is_boundary(a.text, b.text)) {
        let lines = (tokens[0].line, tokens[tokens.len() - 1].line);
        if statements.len() == MAX_STATEMENTS {
            return Err(SyntaxError {
                line: lines.0,
                hint: format!("In the page, a story can have at most {MAX_STATEMENTS} statements."),
            });
        }
        let action = parser.statement(tokens)?;
        statements.push(Statement { lines, action });
    }
    if parser.size.is_none() {
        let hint = BEGINNING.to_owned();
        return Err(SyntaxError { line: 1, hint });
    }
    Ok(statements)
}

/// Whether a statement ends between these tokens, even if its `;` is missing.
fn is_boundary(before: &str, after: &str) -> bool {
    let begins = matches!(after, "cluster" | "let") || after.starts_with("assert");
    before == ";" || (before.ends_with(['?', ')', '"']) && begins)
}

/// Explains a statement that cannot begin with `first`, whatever words follow.
fn misplaced(first: &Token) -> Option<SyntaxError> {
    let hint = match first.text {
        "for" | "while" | "loop" => "The page has no loops. Repeat the lines.",
        "#" | "fn" | "mod" | "use" => "Paste one test at a time, without the rest of its file.",
        "+" | "-" | "*" | ">" | "`" => {
            "This line begins with a sign from a diff or from Markdown. Delete it."
        }
        "Ok" | "}" => "Leave this out: the function around your story is already there.",
        _ => return None,
    };
    let (line, hint) = (first.line, hint.to_owned());
    Some(SyntaxError { line, hint })
}

#[derive(Clone)]
struct Parser<'a> {
    verbs: &'a [&'a str],
    /// The value of the only variable besides `cluster`.
    log: Option<String>,
    /// The number of nodes in the latest cluster.
    size: Option<u64>,
}

impl Parser<'_> {
    fn statement(&mut self, tokens: &[Token]) -> Result<Action, SyntaxError> {
        let last = &tokens[tokens.len() - 1];
        let is_ended = last.text == ";";
        let body = &tokens[..tokens.len() - usize::from(is_ended)];
        match self.action(&tokens::words(body)) {
            Ok(action) if is_ended => Ok(action),
            Ok(_) => Err(SyntaxError {
                line: last.line,
                hint: "This statement lacks its semicolon. End it with `;`.".into(),
            }),
            Err(hint) => {
                let is_valid = |words: &[&str]| self.clone().action(words).is_ok();
                let line = tokens[0].line;
                Err(punctuation::diagnose(body, &is_valid)
                    .or_else(|| misplaced(&tokens[0]))
                    .or_else(|| vocabulary::diagnose(body, &hint))
                    .unwrap_or(SyntaxError { line, hint }))
            }
        }
    }

    fn action(&mut self, words: &[&str]) -> Result<Action, String> {
        match words {
            [
                name @ ("assert_eq" | "assert_ne"),
                "!",
                "(",
                inside @ ..,
                ")",
            ] => {
                let comma = inside.iter().position(|it| *it == ",").ok_or(COMPARISON)?;
                let sides = [
                    self.side(&inside[..comma])?,
                    self.side(&inside[comma + 1..])?,
                ];
                let equal = *name == "assert_eq";
                Ok(Action::Compare { sides, equal })
            }
            ["assert", ..] if words.contains(&"states_agree") => {
                let (call, expected) = match &words[1..] {
                    ["!", "(", "!", call @ .., ")"] => (call, false),
                    ["!", "(", call @ .., ")"] => (call, true),
                    _ => (words, true),
                };
                let call = self.call(call, "assert!({})")?;
                Ok(Action::AssertAgreement { call, expected })
            }
            ["assert" | "assert_eq" | "assert_ne", ..] => Err(COMPARISON.into()),
            ["let", "log", "=", text] => {
                let text = self.log.insert(string(text).ok_or(UNKNOWN)?);
                Ok(Action::Evaluate(Expression::Text(text.clone())))
            }
            ["let", ..] if !words.contains(&"Cluster") => {
                Err("The page knows only `let mut cluster = …;` and `let log = \"…\";`.".into())
            }
            ["if" | "match", ..] | [_, "!", ..] => Err(UNKNOWN.into()),
            [] => Err("There is one `;` too many.".into()),
            _ => self.call(words, "{}").map(Action::Evaluate),
        }
    }

    fn side(&mut self, words: &[&str]) -> Result<Expression, String> {
        let log = self.log.clone().ok_or("First write `let log = \"…\";`.");
        Ok(Expression::Text(match words {
            ["cluster", ".", "describe", "(", _, ")", "?"] => return self.call(words, "{}"),
            ["log"] => log?,
            [text] => string(text).ok_or(COMPARISON)?,
            ["format", "!", "(", text, ")"] => {
                let text = string(text).ok_or(COMPARISON)?;
                match text.matches(['{', '}']).count() {
                    0 => text,
                    2 if text.contains("{log}") => text.replace("{log}", &log?),
                    _ => return Err("In the page, `format!` fills in only one `{log}`.".into()),
                }
            }
            _ => return Err(COMPARISON.into()),
        }))
    }

    /// A hint puts the right call in place of the `{}` in `context`.
    fn call(&mut self, words: &[&str], context: &str) -> Result<Expression, String> {
        // This also finds the verb that was meant by `Timeout(1)`.
        let plain = |name: &str| name.replace('_', "").to_ascii_lowercase();
        let named = |word: &&str| VERBS.iter().find(|it| plain(it.name) == plain(word));
        let with_choices = |hint: &str| {
            let offered: Vec<_> = verbs::offered(self.verbs).map(|it| it.name).collect();
            format!("{hint} Here you have `{}`.", offered.join("`, `"))
        };
        // The hint for `node(1)?.tick()` is `tick(1)`.
        let counts = |it: &&Verb| it.name != "node" || words.contains(&"bootstrap");
        let verb = words.iter().filter_map(named).find(counts);
        let Verb { name, pattern, .. } = verb.ok_or_else(|| match words {
            ["let", ..] => BEGINNING.to_owned(),
            _ => with_choices(UNKNOWN),
        })?;
        if !self.verbs.contains(name) {
            return Err(with_choices(&format!(
                "The program gets `{name}` later in the book."
            )));
        }
        let is_constructor = pattern.starts_with("let");
        if self.size.is_none() && !is_constructor {
            return Err(BEGINNING.into());
        }
        let Some(arguments) = arguments(pattern, words) else {
            let example = context.replace("{}", pattern);
            let example = (PLACEHOLDERS.iter()).fold(example, |text, it| text.replace(it.0, it.1));
            let range = if *name == "propose" {
                ", with a command from 0 to 255"
            } else {
                ""
            };
            return Err(format!("Follow this example{range}: `{example};`"));
        };
        let is_empty = *name == "new" && arguments.size == 0;
        if is_empty || arguments.size > MAX_NODES as u64 || arguments.group.len() > MAX_NODES {
            return Err(format!("In the page, a story has 1 to {MAX_NODES} nodes."));
        }
        if is_constructor {
            self.size = Some(if *name == "new" { arguments.size } else { 3 });
        }
        if pattern.contains("NODE") {
            self.check_nodes(&[arguments.node])?;
        }
        let may_be_absent = match *name {
            // A voter need not run. `remarks.rs` names one that does not.
            "add_voters" | "node" => true,
            "bootstrap_voters" => false,
            // `ALL` has three nodes, but also serves a smaller cluster.
            _ => words.contains(&"ALL"),
        };
        if !may_be_absent {
            self.check_nodes(&arguments.group)?;
        }
        Ok(Expression::Call(name, arguments))
    }

    fn check_nodes(&self, ids: &[u64]) -> Result<(), String> {
        let size = self.size.ok_or(BEGINNING)?;
        let Some(id) = ids.iter().find(|id| !(1..=size).contains(id)) else {
            return Ok(());
        };
        Err(match size {
            1 => format!("There is no node {id}. This cluster has only node 1."),
            _ => format!("There is no node {id}. This cluster has nodes 1 to {size}."),
        })
    }
}

/// Returns the values of the placeholders, if `words` match the pattern.
fn arguments(pattern: &str, words: &[&str]) -> Option<Arguments> {
    let (mut found, mut words) = (Arguments::default(), words.iter().copied());
    for expected in tokens::split(pattern).ok()? {
        match (expected.text, words.next()?) {
            ("NODE", word) => found.node = word.parse().ok()?,
            ("NEWCOMER", word) => found.newcomer = word.parse().ok()?,
            ("SIZE", word) => found.size = word.parse().ok()?,
            ("COMMAND", word) => found.command = word.parse().ok()?,
            ("WORDS", word) => found.words = string(word)?,
            ("GROUP", word) => found.group = group(&mut words).filter(|_| word == "&")?,
            (expected, word) if expected == word => {}
            _ => return None,
        }
    }
    words.next().is_none().then_some(found)
}

fn group<'a>(words: &mut impl Iterator<Item = &'a str>) -> Option<Vec<u64>> {
    let list: Vec<&str> = match words.next()? {
        "ALL" => return Some(vec![1, 2, 3]),
        "[" => words.take_while(|it| *it != "]").collect(),
        _ => return None,
    };
    let items = list.split(|it| *it == ",").filter(|_| !list.is_empty());
    items.map(|item| item.join(" ").parse().ok()).collect()
}

fn string(word: &str) -> Option<String> {
    Some(word.strip_prefix('"')?.strip_suffix('"')?.to_owned())
}
