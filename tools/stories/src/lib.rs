//! Runs a story in its page, on the reader's program as it is at that point of the book.
//!
//! The page and this crate exchange JSON. Nothing is kept between requests: for a picture, the
//! story runs again, and stops at the moment that the reader has picked.

mod cards;
#[path = "../../playground/src/exports.rs"]
mod exports;
mod judge;
mod parser;
mod picture;
mod programs;
mod punctuation;
mod remarks;
mod run;
mod timeline;
mod tokens;
mod transcript;
mod verbs;
mod view;
mod vocabulary;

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
    /// For a picture: the value that the whole run has reported, so that no column moves.
    first_column: Option<u64>,
}

/// Answers a request:
///
/// | request | answer |
/// |---|---|
/// | `story` | the `text` in the book, and the `verbs` to offer |
/// | and `text` | the `steps`: what each statement prints, and how it fails; and the timeline's report |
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
    if let Some((at, _)) = request.after {
        run::run(&mut *cluster, &statements, request.after);
        let statement = statements.get(at).or(statements.last());
        let statement = statement.ok_or("The story is empty.")?;
        let first_column = request.first_column.unwrap_or(1);
        return Ok(picture::picture(
            &cluster.inspect()?,
            statement,
            first_column,
        ));
    }
    let (steps, timeline) = timeline::record(|| -> Result<_> {
        let steps = run::run(&mut *cluster, &statements, None);
        // The last verb may have left work to do, whose result the last picture shows.
        cluster.inspect()?;
        Ok(steps)
    });
    let mut report = timeline.report();
    report["steps"] = json!(steps?);
    Ok(report)
}
