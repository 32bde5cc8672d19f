//! Turns a scene or a puzzle of the tour into HTML. `book/data/tour/README.md` has the format.
//!
//! The HTML is what readers see in print, in the EPUB and without scripts. Its logs come from a
//! run of the engine.

use std::fmt::Write as _;

use diagram::frame::escape;
use playground::{Board, Flaw, Game};
use serde::{Deserialize, Serialize};
use sim::NodeView;

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Script {
    /// The file's name, which identifies the board in a link.
    #[serde(skip_deserializing)]
    name: String,
    title: String,
    situation: String,
    #[serde(default)]
    indexes: bool,
    #[serde(default)]
    hides: Vec<Part>,
    board: Option<Board>,
    running: Option<Running>,
    /// The scene's moves or the puzzle's solution, each with its explanation.
    #[serde(default)]
    steps: Vec<(String, String)>,
    puzzle: Option<Puzzle>,
}

/// A part of the picture that a page may not have explained yet.
#[derive(Deserialize, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
enum Part {
    Terms,
    Votes,
    Logs,
    Checks,
    LastEntries,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Running {
    nodes: u64,
    #[serde(default)]
    slider: bool,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Puzzle {
    flaw: Flaw,
    rule: Option<String>,
    lesson: Option<String>,
    off: String,
    goal: String,
    hints: Vec<String>,
    on: String,
}

impl Script {
    pub(crate) fn parse(name: &str, text: &str) -> Result<Self, String> {
        let script = toml::from_str(text).map_err(|error| error.message().to_owned())?;
        let name = name.to_owned();
        Ok(Script { name, ..script })
    }
}

/// Returns the attributes and the content of the element for a board, and for the puzzles that the
/// reader can choose on it.
pub(crate) fn render(scripts: &[Script]) -> Result<(String, String), String> {
    let (first, others) = scripts.split_first().ok_or("there is no board")?;
    let (kind, nodes) = match (&first.board, &first.running) {
        (None, Some(running)) => ("demo", running.nodes),
        (Some(board), None) if first.puzzle.is_none() => ("scene", board.nodes),
        (Some(board), None) if others.is_empty() => ("puzzle", board.nodes),
        (Some(board), None) => ("game", board.nodes),
        _ => return Err("a file needs either `board` or `running`".to_owned()),
    };
    let is_game = kind == "game";
    let mut content = String::new();
    for script in if is_game { scripts } else { &scripts[..1] } {
        content += &as_text(script)?;
        let lesson = script.puzzle.as_ref().and_then(|it| it.lesson.as_ref());
        if let Some(lesson) = lesson.filter(|_| is_game) {
            let _ = writeln!(
                content,
                "<p><a href=\"{}\">The rule in the tour</a></p>",
                escape(lesson)
            );
        }
    }
    let json = escape(&serde_json::to_string(scripts).map_err(|error| error.to_string())?);
    let rows = if first.hides.contains(&Part::Logs) {
        0
    } else {
        nodes
    };
    let size = size(nodes, rows);
    Ok((
        format!(" data-kind=\"{kind}\"{size} data-scripts=\"{json}\""),
        content,
    ))
}

/// Returns the attribute from which the stylesheet reserves room for nodes and rows of logs.
pub(crate) fn size(nodes: u64, rows: u64) -> String {
    format!(" data-nodes=\"{nodes}\" data-rows=\"{rows}\"")
}

fn as_text(script: &Script) -> Result<String, String> {
    let (title, situation) = (escape(&script.title), escape(&script.situation));
    let Some(board) = &script.board else {
        return Ok(format!("<p><b>{title}</b><br>{situation}</p>\n"));
    };
    let moves: Vec<String> = script.steps.iter().map(|step| step.0.clone()).collect();
    let start = logs("At the start", &board.play(&[], None)?, &script.hides);
    let game = board.play(&moves, None)?;
    if let Some((property, what)) = &game.violation {
        return Err(format!(
            "with all rules on, the steps violate {property}: {what}"
        ));
    }
    let mut steps = String::new();
    for (turn, (_, why)) in game.turns.iter().zip(&script.steps) {
        // A puzzle's solution may need the missing rule, so only the browser can check it.
        if let (Some(refusal), None) = (&turn.refused, &script.puzzle) {
            return Err(format!("\"{}\" is impossible. {refusal}", turn.label));
        }
        let _ = write!(steps, "<li><b>{}.</b> {}</li>", turn.label, escape(why));
    }
    Ok(match &script.puzzle {
        None => {
            let steps = format!(
                "<ol>{steps}</ol>{}",
                logs("At the end", &game, &script.hides)
            );
            let steps = folded("The steps as text", &steps);
            format!("<p><b>Scene: {title}.</b> {situation}</p>\n{start}{steps}")
        }
        Some(puzzle) => {
            let [off, goal, on] = [&puzzle.off, &puzzle.goal, &puzzle.on].map(|it| escape(it));
            let hints: Vec<String> = puzzle.hints.iter().map(|hint| escape(hint)).collect();
            let hints = folded(
                "Hints",
                &format!("<ol><li>{}</li></ol>", hints.join("</li><li>")),
            );
            let solution = format!("<ol>{steps}</ol><p><b>With the rule on:</b> {on}</p>");
            let solution = folded("A solution", &solution);
            format!(
                "<p><b>Puzzle: {title}.</b> {off}</p>\n<p>{situation} You decide which nodes time \
                 out, crash, get requests and can reach each other.</p>\n\
                 <p><b>Goal:</b> {goal}</p>\n{start}{hints}{solution}"
            )
        }
    })
}

fn folded(summary: &str, content: &str) -> String {
    format!("<details><summary>{summary}</summary>{content}</details>\n")
}

/// Returns a table of the nodes and their logs after the last move.
fn logs(caption: &str, game: &Game, hides: &[Part]) -> String {
    let [has_terms, has_logs] = [Part::Terms, Part::Logs].map(|part| !hides.contains(&part));
    let mut rows = String::new();
    for node in game.frames.last().iter().flat_map(|frame| &frame.nodes) {
        let _ = write!(
            rows,
            "<tr><th scope=\"row\">n{}</th><td>{}",
            node.id, node.role
        );
        if has_terms {
            let _ = write!(rows, ", term {}", node.term);
        }
        if let Some(vote) = node.vote.filter(|_| !hides.contains(&Part::Votes)) {
            let _ = write!(rows, ", voted for n{vote}");
        }
        if has_logs {
            let _ = write!(rows, "</td><td>{}", entries(node, hides));
        }
        rows += "</td></tr>";
    }
    let key = if has_logs {
        " (bold: known to be committed)"
    } else {
        ""
    };
    format!(
        "<table class=\"board-position\"><caption>{caption}{key}</caption><tbody>{rows}</tbody></table>\n"
    )
}

fn entries(node: &NodeView, hides: &[Part]) -> String {
    let has_terms = !hides.contains(&Part::Terms);
    let mut entries = Vec::new();
    for entry in node.log.iter().filter(|it| has_terms || it.text != "no-op") {
        let mut text = escape(&entry.text);
        if has_terms {
            text = format!("{}: {text} (term {})", entry.index, entry.term);
        }
        let is_committed = entry.index <= node.commit;
        entries.push(if is_committed {
            format!("<b>{text}</b>")
        } else {
            text
        });
    }
    if entries.is_empty() {
        return "nothing yet".to_owned();
    }
    entries.join(", ")
}
