//! `{{#playground}}` shows a playground with a new cluster. `{{#playground FILE CAPTION}}` shows
//! the diagram of a run, which readers can continue in a playground. Without a caption, there is no
//! diagram: it fills many pages in print, so leave it out if the page has a better figure.
//!
//! FILE contains a `cargo sim` plan, or a link that was copied from a playground. A FILE that ends
//! in `.toml` is a running cluster or a puzzle, and may be followed by the names of more puzzles.
//!
//! `{{#story FILE}}` is the stage of a tour page, and `{{#passage NAME}}` moves it to a step.
//!
//! This module writes what readers see without scripts, in print and in the EPUB. The script
//! `live/start.js` puts the live cluster in its place.

use std::fmt::Display;
use std::path::Path;

use sim::{Link, Plan};

use super::{listing, sequence};
use crate::finding::Problem;
use crate::playground::story::Story;
use crate::playground::{Files, board};
use crate::workspace::Workspace;

/// The text for readers who cannot run a playground.
const WITHOUT_SCRIPTS: &str = "The web version of this book has a live cluster here. It needs a \
     browser with JavaScript.";

const HOW_TO_WRITE: &str = "write the plan with `cargo sim`, or copy a link from the playground \
     into the file";

/// Returns the HTML that replaces the directive. `files` is `None` if the book is built without its
/// playground.
pub(crate) fn expand(
    argument: &str,
    page_folder: &Path,
    workspace: &Workspace,
    files: Option<&Files>,
) -> Result<String, Problem> {
    if argument.is_empty() {
        return Ok(place(
            files,
            " data-kind=\"playground\" data-nodes=\"3\"",
            "",
        ));
    }
    let (path, caption) = argument.split_once(' ').unwrap_or((argument, ""));
    let file = listing::read(path, page_folder, workspace)?;
    if Path::new(path).extension() == Some("toml".as_ref()) {
        let path = Path::new(path);
        let first = path.file_stem().unwrap_or_default().to_string_lossy();
        let mut scripts = Vec::new();
        for name in [&*first].into_iter().chain(caption.split_whitespace()) {
            let path = path.with_file_name(format!("{name}.toml"));
            let file = listing::read(&path.to_string_lossy(), page_folder, workspace)?;
            let script = board::Script::parse(name, &file.lines().join("\n"));
            scripts.push(script.map_err(|why| invalid(file.shown(), why))?);
        }
        let (attributes, content) =
            board::render(&scripts).map_err(|why| invalid(file.shown(), why))?;
        return Ok(place(files, &attributes, &content));
    }
    let link = read_run(&file.lines().join("\n"))
        .map_err(|why| Problem::new(format!("{}: {why}", file.shown()), HOW_TO_WRITE))?;
    let nodes = link.plan.settings.nodes.len();
    let attributes = format!(" data-kind=\"run\" data-nodes=\"{nodes}\" data-link=\"{link}\"");
    let cluster = place(files, &attributes, "");
    let caption = caption.trim();
    if caption.is_empty() {
        return Ok(cluster);
    }
    let (story, violation) = sim::narrate(&link.plan, link.at);
    let trace = sim::trace(&link.plan, violation.as_ref(), &story);
    let trace = with_title(&trace, caption);
    let diagram = sequence::draw(&trace, file.shown())?;
    let name = listing::escape(caption);
    // Collapse the diagram: even a short run fills several screens, and readers mainly come here to
    // continue the run in the playground.
    let diagram = format!("<details>\n<summary>Diagram: {name}</summary>\n{diagram}</details>\n");
    Ok(cluster + &diagram)
}

/// Returns the story in the file at `path`, and the HTML of its stage.
pub(crate) fn story(
    path: &str,
    page_folder: &Path,
    workspace: &Workspace,
    files: Option<&Files>,
) -> Result<(Story, String), Problem> {
    let file = listing::read(path, page_folder, workspace)?;
    let recording = page_folder.join(path).with_extension("json");
    let story = Story::load(&file.lines().join("\n"), &recording);
    let story = story.map_err(|why| invalid(file.shown(), why))?;
    let stage = place(files, story.attributes(), "");
    Ok((story, stage))
}

/// A mistake in a story or a puzzle. `subject` names the file or the directive.
pub(crate) fn invalid(subject: &str, why: impl Display) -> Problem {
    Problem::new(format!("{subject}: {why}"), "see book/data/tour/README.md")
}

/// Parses either a simulator plan or a link to a moment of a run. For a plan, returns a link to the
/// end of the run.
fn read_run(text: &str) -> Result<Link, String> {
    if !text.trim_start().starts_with('{') {
        return text.parse();
    }
    let plan: Plan = serde_json::from_str(text).map_err(|error| error.to_string())?;
    plan.validate()?;
    Ok(Link { at: plan.end, plan })
}

/// Adds the caption to the header of a trace, after the line that names the format.
fn with_title(trace: &str, caption: &str) -> String {
    let (format, rest) = trace.split_once('\n').unwrap_or((trace, ""));
    format!("{format}\n# title: {caption}\n{rest}")
}

/// The element that the playground replaces. It contains no empty line, because that would end the
/// HTML block.
pub(super) fn place(files: Option<&Files>, attributes: &str, content: &str) -> String {
    let (folder, why) = match files {
        Some(files) => (
            format!(" data-files=\"{}/\"", files.folder()),
            WITHOUT_SCRIPTS.to_owned(),
        ),
        None => (
            String::new(),
            format!(
                "A live cluster belongs here, but this copy of the book was built without its engine. \
             To add it, run <code>{}</code>, and build the book again.",
                toolkit::wasm::HOW_TO_ADD
            ),
        ),
    };
    format!(
        "<div class=\"live\"{folder}{attributes}>\n<div class=\"live-text\">\n\
         <p class=\"live-without\">{why}</p>\n{content}</div>\n</div>\n"
    )
}
