//! `{{#diagram FILE}}` shows a trace as a sequence diagram, which readers can step through.
//!
//! The `diagram` crate defines the format of traces and draws them. This module adds a caption and,
//! for readers who cannot see the picture, the trace as text. The script `stepper.js` creates the
//! controls, so readers without scripts see the whole picture, and no useless controls.
//!
//! A series of heartbeats is folded into a single row of the diagram.

use std::path::Path;

use diagram::{KeepAlive, Look, Place, Trace, svg};

use super::{listing, typed};
use crate::finding::Problem;
use crate::workspace::Workspace;

/// The maximum size of a picture. A larger one is slow to load, and too long to read.
const MAX_BYTES: usize = 200 * 1024;

const HOW_TO_WRITE: &str = "fix the program that writes the trace, and run it again; the format \
     is described in the documentation of the crate `diagram`";

/// Returns the figure for a trace, with the trace as text below it.
pub(crate) fn expand(
    argument: &str,
    page_folder: &Path,
    workspace: &Workspace,
) -> Result<String, Problem> {
    let file = listing::read(argument, page_folder, workspace)?;
    draw(&file.lines().join("\n"), file.shown())
}

/// Returns the figure for the text of a trace. `shown` is the path to show in error messages.
pub(super) fn draw(text: &str, shown: &str) -> Result<String, Problem> {
    let trace = Trace::parse(text).map_err(|error| {
        let what = format!("{shown}:{}: {}", error.line, error.reason);
        Problem::new(what, HOW_TO_WRITE)
    })?;
    let look = Look {
        keep_alive: KeepAlive::Folded,
        place: Place::Page,
    };
    let picture = svg(&trace, &look);
    if picture.len() > MAX_BYTES {
        return Err(Problem::new(
            format!(
                "the diagram of {shown} is {} KiB, more than {}",
                picture.len() / 1024,
                MAX_BYTES / 1024
            ),
            "draw a shorter run",
        ));
    }
    Ok(figure(&trace, text, &picture))
}

/// Returns a single HTML block. It contains no empty line, because that would end the block.
fn figure(trace: &Trace, text: &str, picture: &str) -> String {
    let title = listing::escape(&trace.title());
    let mut text = text.to_owned();
    let mut again = String::new();
    if let Some(command) = trace.heading("command") {
        let (purpose, shown) = match typed::scenario(command) {
            Some(scenario) => {
                text = text.replace(&format!("# command: {command}\n"), "");
                ("run this scenario with your engine", scenario)
            }
            None => ("reproduce this run", command.to_owned()),
        };
        again = format!(" To {purpose}: <code>{}</code>", listing::escape(&shown));
    }
    let stop = if title.ends_with(['.', '?', '!']) {
        ""
    } else {
        "."
    };
    let text = listing::escape(&text);
    let html = format!(
        "<figure class=\"stepper\">\n\
         <div class=\"stepper-sheet\">\n{picture}</div>\n\
         <figcaption>{title}{stop}{again}</figcaption>\n\
         </figure>\n\
         <details class=\"stepper-trace\">\n\
         <summary>The same run as text</summary>\n\
         <pre>{text}</pre>\n\
         </details>\n"
    );
    // Text in the trace must not be read as an mdBook directive.
    html.replace("{{", "&#123;&#123;")
}
