//! Describes cases in sentences. The book uses them as alternative text for its pictures.

use raft_kernel::EntryId;

use crate::case::Case;
use crate::picture::{Cell, CellKind, Mark, Picture, Row, RowKind};

/// Describes the picture of the case, row by row.
pub fn in_words(case: &Case) -> String {
    let Picture { rows, refusal, .. } = case.picture();
    let mut sentences: Vec<String> = rows.iter().map(row_in_words).collect();
    if let Some(refusal) = refusal {
        sentences.push(format!("{}. Nothing changes.", capitalized(&refusal)));
    }
    sentences.join(" ")
}

fn row_in_words(row: &Row) -> String {
    let label = capitalized(&row.label);
    let things: Vec<String> = match row.kind {
        // The label already lists the entries. Only the skipped ones need to be mentioned.
        RowKind::Order => row
            .cells
            .iter()
            .filter(|cell| cell.mark.is_some())
            .map(cell_in_words)
            .collect(),
        RowKind::State | RowKind::Answer => snapshot_in_words(row)
            .into_iter()
            .chain(row.cells.iter().map(cell_in_words))
            .collect(),
    };
    match things.join(", ") {
        things if !things.is_empty() => format!("{label}: {things}."),
        _ => format!("{label}."),
    }
}

fn snapshot_in_words(row: &Row) -> Option<String> {
    let EntryId { index, term } = row.snapshot?;
    Some(format!("a snapshot up to {index} (term {term})"))
}

fn cell_in_words(cell: &Cell) -> String {
    let what = match cell.kind {
        CellKind::Dummy => "dummy entry",
        CellKind::Entry => "entry",
        CellKind::Question => "index",
    };
    let term = cell.term.map_or_default(|term| format!(" of term {term}"));
    let mark = match cell.mark {
        None => "",
        Some(Mark::New) => " (new)",
        Some(Mark::Gone) => " (to be removed)",
        Some(Mark::Skipped) => " (skipped)",
    };
    format!("{what} {}{term}{mark}", cell.index)
}

fn capitalized(text: &str) -> String {
    let mut rest = text.chars();
    match rest.next() {
        Some(first) => first.to_uppercase().chain(rest).collect(),
        None => String::new(),
    }
}
