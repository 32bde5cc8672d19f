//! The layout of a `Case`, which is one storage operation and its result. There is one column per
//! log index, and one row each for the initial state, the operation and the result.

use std::ops::RangeInclusive;

use raft_kernel::{EntryId, Index, Term};

use crate::case::Case;
use crate::operation::{Answer, Operation};
use crate::state::State;

/// The indexes that have a column in every picture, so that the pictures line up. A picture gets
/// more columns if it needs them.
const COLUMNS: RangeInclusive<Index> = 1..=8;

/// A case that is ready to be drawn.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Picture {
    /// The indexes that have a column.
    pub columns: RangeInclusive<Index>,
    /// The rows from top to bottom: the initial state, the operation, and the result if there is
    /// one.
    pub rows: Vec<Row>,
    /// The error, if the operation failed.
    pub refusal: Option<String>,
}

/// One row of a picture.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// What the row shows.
    pub kind: RowKind,
    /// A short description.
    pub label: String,
    /// The entries in the row, from left to right.
    pub cells: Vec<Cell>,
    /// The last entry that the row's snapshot contains. `None` if the row shows no snapshot.
    pub snapshot: Option<EntryId>,
}

/// The kind of a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RowKind {
    /// The contents of the storage.
    State,
    /// The operation.
    Order,
    /// The result of a read operation.
    Answer,
}

/// One index in one row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cell {
    /// The index, which determines the column.
    pub index: Index,
    /// The entry's term, if it is known.
    pub term: Option<Term>,
    /// What is at this index.
    pub kind: CellKind,
    /// What the operation does to the entry, if anything.
    pub mark: Option<Mark>,
}

/// What is at an index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CellKind {
    /// The dummy entry: the index and term of the last compacted entry.
    Dummy,
    /// An entry.
    Entry,
    /// An index that a read operation asks for.
    Question,
}

/// What an operation does to an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mark {
    /// The operation writes the entry.
    New,
    /// The operation removes the entry.
    Gone,
    /// The snapshot already contains the entry, so the operation does not write it.
    Skipped,
}

impl Mark {
    /// The mark as a word of at most four letters.
    pub fn word(self) -> &'static str {
        match self {
            Mark::New => "new",
            Mark::Gone => "gone",
            Mark::Skipped => "skip",
        }
    }
}

impl Picture {
    pub(crate) fn of(case: &Case) -> Picture {
        let mut rows = vec![before_row(case), operation_row(case)];
        rows.extend(result_row(case));
        let cells = || rows.iter().flat_map(|row| &row.cells);
        let lowest = cells().map(|cell| cell.index).min().unwrap_or(1);
        let highest = cells().map(|cell| cell.index).max().unwrap_or(1);
        Picture {
            columns: lowest.min(*COLUMNS.start())..=highest.max(*COLUMNS.end()),
            refusal: case.is_refused().then(|| case.outcome_in_words()),
            rows,
        }
    }
}

fn before_row(case: &Case) -> Row {
    let mut row = state_row("before", &case.before);
    for cell in &mut row.cells {
        if cell.kind == CellKind::Entry && !is_in(&case.after, cell) {
            cell.mark = Some(Mark::Gone);
        }
    }
    row
}

fn is_in(state: &State, cell: &Cell) -> bool {
    let same = |id: &EntryId| id.index == cell.index && Some(id.term) == cell.term;
    state.entries.iter().any(same)
}

/// A row with the dummy entry, the entries and the snapshot of a storage.
fn state_row(label: &str, state: &State) -> Row {
    let mut cells = vec![cell(state.dummy, CellKind::Dummy)];
    cells.extend(state.entries.iter().map(|id| cell(*id, CellKind::Entry)));
    Row {
        kind: RowKind::State,
        label: label.into(),
        cells,
        snapshot: (state.snapshot.index > 0).then_some(state.snapshot),
    }
}

fn cell(id: EntryId, kind: CellKind) -> Cell {
    Cell {
        index: id.index,
        term: Some(id.term),
        kind,
        mark: None,
    }
}

fn operation_row(case: &Case) -> Row {
    let question = |index| Cell {
        index,
        term: None,
        kind: CellKind::Question,
        mark: None,
    };
    let mut row = Row {
        kind: RowKind::Order,
        label: case.operation.in_words(),
        cells: Vec::new(),
        snapshot: None,
    };
    match &case.operation {
        Operation::Append(entries) => {
            row.cells = entries
                .iter()
                .map(|entry| cell(EntryId::from(entry), CellKind::Entry))
                .collect();
            let covered = case.before.snapshot.index;
            for cell in &mut row.cells {
                cell.mark = (cell.index <= covered).then_some(Mark::Skipped);
            }
        }
        Operation::ApplySnapshot(snapshot) => {
            row.snapshot = Some(EntryId {
                index: snapshot.index,
                term: snapshot.term,
            });
        }
        Operation::CreateSnapshot(_) | Operation::Compact(_) => {}
        Operation::Term(index) => row.cells = vec![question(*index)],
        Operation::Entries { range, .. } => row.cells = range.clone().map(question).collect(),
    }
    row
}

/// The row with the result, or `None` if the operation failed.
fn result_row(case: &Case) -> Option<Row> {
    let answered = |cells: Vec<Cell>| Row {
        kind: RowKind::Answer,
        label: if cells.is_empty() {
            "answer: no entries".into()
        } else {
            "answer".into()
        },
        cells,
        snapshot: None,
    };
    match (&case.operation, case.outcome.as_ref().ok()?) {
        (_, Answer::Done) => Some(after_row(case)),
        (_, Answer::Entries(entries)) => Some(answered(
            entries
                .iter()
                .map(|entry| cell(EntryId::from(entry), CellKind::Entry))
                .collect(),
        )),
        (Operation::Term(index), Answer::Term(term)) => {
            let id = EntryId {
                index: *index,
                term: *term,
            };
            let kind = if case.before.dummy == id {
                CellKind::Dummy
            } else {
                CellKind::Entry
            };
            Some(answered(vec![cell(id, kind)]))
        }
        (_, Answer::Term(_)) => None,
    }
}

fn after_row(case: &Case) -> Row {
    let label = if case.before == case.after {
        "after (unchanged)"
    } else {
        "after"
    };
    let mut row = state_row(label, &case.after);
    for cell in &mut row.cells {
        let is_new = match cell.kind {
            CellKind::Dummy => case.after.dummy != case.before.dummy,
            CellKind::Entry | CellKind::Question => was_written(case, cell.index),
        };
        cell.mark = is_new.then_some(Mark::New);
    }
    row
}

fn was_written(case: &Case, index: Index) -> bool {
    let Operation::Append(entries) = &case.operation else {
        return false;
    };
    index > case.before.snapshot.index && entries.iter().any(|entry| entry.index == index)
}
