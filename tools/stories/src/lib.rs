//! Runs a story in its page, on the reader's program as it is at that point of the book.
//!
//! The page and this crate exchange JSON. Nothing is kept between requests: for a picture, the
//! story runs again, and stops at the moment that the reader has picked.

#[path = "../../playground/src/exports.rs"]
mod exports;
mod parser;
mod picture;
mod programs;
mod run;
mod tokens;
mod transcript;
mod verbs;

use serde::Deserialize;
use serde_json::{Value, json};

pub use exports::{allocate, call, release};

const MAX_BYTES: usize = 10_000;
const MAX_STATEMENTS: usize = 200;
/// The picture has no room for more.
const MAX_NODES: usize = 7;
const MAX_MESSAGES: usize = 2000;
/// Only `bootstrap` can tick more than 20 times: it waits until node 1 leads.
const MAX_TICKS: usize = 20 * MAX_STATEMENTS;

type Result<T, E = Box<dyn std::error::Error + Send + Sync>> = std::result::Result<T, E>;
type Session = ();

#[derive(Deserialize)]
struct Request {
    story: String,
    text: Option<String>,
    /// The index of a statement, and how many of its lines have been printed.
    after: Option<(usize, usize)>,
}

/// Answers a request:
///
/// | request | answer |
/// |---|---|
/// | `story` | the `text` in the book, and the `verbs` to offer |
/// | and `text` | the `steps`: what each statement prints, and how it fails |
/// | and `after` | what `picture.js` draws |
///
/// If nothing can run, the answer has an `error`, and perhaps its `line`.
pub fn answer(_: &mut Option<Session>, request: &[u8]) -> String {
    let answer = respond(request).unwrap_or_else(|error| json!({ "error": error.to_string() }));
    answer.to_string()
}

fn respond(request: &[u8]) -> Result<Value> {
    let request: Request = serde_json::from_slice(request)?;
    let story = programs::STORIES.iter().find(|it| it.id == request.story);
    let story = story.ok_or("There is no such story.")?;
    let Some(text) = request.text else {
        let verbs: Vec<_> = verbs::offered(story.verbs)
            .map(|it| json!({ "name": it.name, "pattern": it.pattern, "meaning": it.meaning }))
            .collect();
        return Ok(json!({ "text": story.text, "verbs": verbs }));
    };
    if text.len() > MAX_BYTES {
        return Err(format!("In the page, a story can have at most {MAX_BYTES} bytes.").into());
    }
    let statements = match parser::parse(&text, story.verbs) {
        Ok(statements) => statements,
        Err(error) => return Ok(json!({ "error": error.hint, "line": error.line })),
    };
    let mut cluster = (story.start)()?;
    let steps = run::run(&mut *cluster, &statements, request.after);
    match request.after {
        None => Ok(json!({ "steps": steps })),
        Some((at, _)) => {
            let group = statements.get(at).and_then(parser::Statement::talkers);
            Ok(picture::picture(&cluster.inspect()?, group))
        }
    }
}
