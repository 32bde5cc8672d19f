//! Draws a board as a still picture: a row for each node, and the messages between the rows.
//! The classes are those of `book/theme/figure.css`.

use std::fmt::Write as _;

use diagram::frame::escape;
use playground::Game;
use playground::picture::{Card, Cell, Node, Part, Picture};
use serde::{Deserialize, Serialize};

const WIDTH: usize = 360;
/// Where the logs begin.
const LEFT: usize = 100;
const LINE: usize = 18;
/// The room to allow for the width of a letter.
const LETTER: usize = 7;
const ROW: usize = 42;
const WIDEST_CELL: usize = 46;

/// A node, or the entry at `index` in its log, that a step is about.
#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Mark {
    node: u64,
    index: Option<u64>,
    /// A word or two beside the node.
    note: Option<String>,
}

impl Mark {
    pub(crate) fn entry(node: u64, index: u64) -> Self {
        Mark {
            node,
            index: Some(index),
            note: None,
        }
    }
}

/// Returns the picture after the last move of a game.
pub(super) fn picture(game: &Game, hides: &[Part]) -> Picture {
    let last = game.frames.last();
    last.map_or_default(|frame| frame.picture(hides))
}

/// Returns an `<svg>` element on one line, with a description for screen readers.
pub(crate) fn draw(picture: &Picture, marks: &[Mark]) -> String {
    let columns = picture.nodes.iter().map(|it| it.cells.len()).max();
    let mut still = Still {
        svg: String::new(),
        alt: Vec::new(),
        top: 2,
        cell: ((WIDTH - LEFT) / columns.unwrap_or(0).max(1)).min(WIDEST_CELL),
    };
    for client in &picture.clients {
        for bubble in client.bubbles.iter().filter(|it| it.tone != "idle") {
            let words = format!("{}: {} ({})", client.name, bubble.wish, bubble.status);
            still.line(&format!("start {}", colour(&bubble.tone)), 2, &words);
            still.alt.push(words);
        }
    }
    if let Some(indexes) = picture.indexes.as_ref().filter(|it| !it.is_empty()) {
        for (column, index) in indexes.iter().enumerate() {
            let follows_gap = column > 0 && indexes[column - 1] + 1 < *index;
            let heading = format!("{}{index}", if follows_gap { "…" } else { "" });
            still.text("faint", still.middle(column), 13, &heading);
        }
        still.line("faint start", 2, "index");
    }
    for node in &picture.nodes {
        let marks: Vec<&Mark> = marks.iter().filter(|it| it.node == node.id).collect();
        still.node(node, &marks);
        let next = picture.nodes.iter().find(|it| it.id == node.id + 1);
        if next.is_some_and(|it| it.apart.is_some() != node.apart.is_some()) {
            still.wall();
        }
        // As on the stage, a message is next to its recipient, on the side of its sender.
        let lane = |card: &&Card| card.to - u64::from(card.from < card.to) == node.id;
        for card in picture.cards.iter().filter(lane) {
            still.card(card);
        }
    }
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" role=\"img\" aria-label=\"{}.\" viewBox=\"0 0 {WIDTH} {}\">{}</svg>",
        escape(&still.alt.join(". ")),
        still.top,
        still.svg
    )
}

fn colour(tone: &str) -> &'static str {
    match tone {
        "yes" => "good",
        "no" => "bad",
        "request" => "accent",
        _ => "faint",
    }
}

struct Still {
    svg: String,
    /// The sentences of the description.
    alt: Vec<String>,
    /// Where the next row begins.
    top: usize,
    /// The width of a column of the logs.
    cell: usize,
}

impl Still {
    fn middle(&self, column: usize) -> usize {
        LEFT + column * self.cell + self.cell / 2 - 1
    }

    /// `below` is the distance of the baseline from the top of the row.
    fn text(&mut self, class: &str, x: usize, below: usize, text: &str) {
        let (y, text) = (self.top + below, escape(text));
        let _ = write!(
            self.svg,
            "<text class=\"{class}\" x=\"{x}\" y=\"{y}\">{text}</text>"
        );
    }

    fn line(&mut self, class: &str, x: usize, text: &str) {
        self.text(class, x, 13, text);
        self.top += LINE;
    }

    fn rect(&mut self, class: &str, x: usize, width: usize, height: usize) {
        let _ = write!(
            self.svg,
            "<rect class=\"{class}\" x=\"{x}\" y=\"{}\" width=\"{width}\" height=\"{height}\" rx=\"4\"/>",
            self.top
        );
    }

    fn node(&mut self, node: &Node, marks: &[&Mark]) {
        let look = match node.role.as_str() {
            "leader" => "accent",
            "down" => "faint dashed",
            _ => "",
        };
        let name = format!("n{} {}", node.id, node.role);
        let term = node.term.map(|term| format!("term {term}"));
        let state: Vec<String> = [term, node.value.clone()].into_iter().flatten().collect();
        self.rect(look, 1, LEFT - 6, ROW);
        self.text(&format!("strong {look}"), LEFT / 2 - 2, 17, &name);
        self.text("", LEFT / 2 - 2, 34, &state.join(", "));

        let vote = node.vote.as_ref().map(|(words, _)| words.clone());
        let progress = node
            .progress
            .map(|(next, matched)| format!("next {next}, match {matched}"));
        let notes = marks.iter().map(|it| it.note.clone());
        let asides = [vote, node.apart.clone(), progress]
            .into_iter()
            .chain(notes);
        let asides: Vec<String> = asides.flatten().collect();
        let mut told = [vec![name], state, asides.clone()].concat().join(", ");
        let is_marked = |cell: &Cell| marks.iter().any(|it| it.index == Some(cell.index));
        let compacted = node.cells.partition_point(|it| it.state == "compacted");
        if let Some(last) = node.cells[..compacted].last() {
            told += ", has a ";
            told += &self.snapshot(compacted, last, is_marked(last));
        }
        for (column, cell) in node.cells.iter().enumerate().skip(compacted) {
            if cell.state != "empty" {
                told += if column == 0 { ", has " } else { ", " };
                told += &self.entry(column, cell, is_marked(cell));
            }
        }
        self.alt.push(told);
        let beside = LEFT + node.cells.len() * self.cell + 2;
        let is_beside =
            asides.len() <= 2 && asides.iter().all(|it| beside + it.len() * LETTER <= WIDTH);
        for (aside, line) in asides.iter().zip(0..).filter(|_| is_beside) {
            self.text("start", beside, 35 - 9 * asides.len() + 18 * line, aside);
        }
        self.top += ROW + 2;
        if !is_beside {
            self.line("start", 2, &asides.join(", "));
        }
        self.top += 4;
    }

    fn wall(&mut self) {
        let top = self.top + 1;
        let _ = write!(self.svg, "<path class=\"wall\" d=\"M0 {top}H{WIDTH}\"/>");
        self.top += 8;
    }

    /// Draws a snapshot as one box across the first `columns`, and returns it in words.
    fn snapshot(&mut self, columns: usize, last: &Cell, is_marked: bool) -> String {
        let ink = if is_marked { "accent strong" } else { "" };
        let term = last.term.map(|term| format!(" (t{term})"));
        let words = format!("snapshot up to {}{}", last.index, term.unwrap_or_default());
        let width = columns * self.cell - 3;
        let label = if words.len() * LETTER <= width {
            &words
        } else {
            "snap"
        };
        self.rect(&format!("committed {ink}"), LEFT, width, ROW);
        self.text(ink, LEFT + width / 2, 26, label);
        words
    }

    /// Draws an entry, and returns it in words.
    fn entry(&mut self, column: usize, cell: &Cell, is_marked: bool) -> String {
        let is_committed = cell.state == "committed";
        let outline = if is_committed { "committed" } else { "dashed" };
        let tint = cell.term.map(|term| format!(" term-{}", term % 6));
        let ink = if is_marked { "accent strong" } else { "" };
        let class = format!("{outline} {ink}{}", tint.unwrap_or_default());
        self.rect(&class, LEFT + column * self.cell, self.cell - 3, ROW);
        let (x, mut words) = (self.middle(column), cell.text.clone());
        let size = if cell.text.len() > 4 {
            "small"
        } else {
            "strong"
        };
        let below = if cell.term.is_some() { 34 } else { 26 };
        self.text(&format!("{size} {ink}"), x, below, &cell.text);
        if let Some(term) = cell.term {
            self.text(ink, x, 17, &format!("t{term}"));
            let _ = write!(words, " of term {term}");
        }
        words + if is_committed { " (committed)" } else { "" }
    }

    fn card(&mut self, card: &Card) {
        let term = card.term.map_or_default(|term| format!(" (t{term})"));
        let heading = format!("n{} to n{}{term}: {}", card.from, card.to, card.name);
        let entries = card.entries.iter().map(|it| it.text.clone());
        let words: Vec<String> = [heading]
            .into_iter()
            .chain(entries)
            .chain(card.lines.clone())
            .collect();
        let tone = colour(if card.lost { "quiet" } else { &card.tone });
        let _ = write!(self.svg, "<g class=\"{tone}\">");
        // The arrow points at the recipient.
        let (tail, head, barb) = if card.from < card.to {
            (1, 15, -5)
        } else {
            (15, 1, 5)
        };
        let (tail, head) = (self.top + tail, self.top + head);
        let _ = write!(
            self.svg,
            "<path d=\"M10 {tail}V{head}l-4 {barb}m8 0L10 {head}\"/>"
        );
        self.line("start small", 20, &words.join(", "));
        self.svg += "</g>";
        self.top += 4;
        self.alt
            .push(card.description.trim_end_matches('.').to_owned());
    }
}
