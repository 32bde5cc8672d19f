//! Finds the parts of an arrow that do not cross a label.

use std::ops::Range;

use super::layout::{BOLD, LINE, Row, Side, TEXT, as_f64};
use crate::words::width_of;

type Point = (f64, f64);

/// The space that an arrow leaves to the left and to the right of a label.
const CLEARANCE: f64 = 2.0;

/// The pieces of the line from `start` down to `end` that are clear of the labels in `rows`.
pub(super) fn clear_pieces(start: Point, end: Point, rows: &[Row]) -> Vec<[Point; 2]> {
    let (dx, dy) = (end.0 - start.0, end.1 - start.1);
    let first = rows.partition_point(|row| row.bottom() <= start.1);
    let passed = rows[first..].iter().take_while(|row| row.top < end.1);
    // Positions along the line run from 0 to 1. The labels come in that order.
    let (mut pieces, mut reached) = (Vec::new(), 0.0);
    for (xs, ys) in passed.flat_map(text_boxes) {
        let [left, right] = [xs.start, xs.end].map(|x| (x - start.0) / dx);
        let [top, bottom] = [ys.start, ys.end].map(|y| (y - start.1) / dy);
        let hidden = left.min(right).max(top)..left.max(right).min(bottom).min(1.0);
        if !hidden.is_empty() {
            pieces.push([reached, hidden.start]);
            reached = hidden.end;
        }
    }
    pieces.push([reached, 1.0]);
    pieces.retain(|[from, to]| from < to);
    let point = |at: f64| (start.0 + at * dx, start.1 + at * dy);
    pieces.into_iter().map(|piece| piece.map(point)).collect()
}

/// The horizontal and the vertical extent of each line of a row's label.
fn text_boxes(row: &Row) -> impl Iterator<Item = (Range<f64>, Range<f64>)> {
    let words = &row.words;
    let lines = words.lines.iter().filter(|_| row.strip.is_none());
    lines.enumerate().map(move |(number, line)| {
        let is_bold = number == 0 && words.bold > 0;
        let width = width_of(line, TEXT) * if is_bold { BOLD } else { 1.0 };
        let left = match words.side {
            Side::Left => words.x - width,
            Side::Right => words.x,
        };
        let top = row.baseline + as_f64(number) * LINE - TEXT + 1.0;
        (left - CLEARANCE..left + width + CLEARANCE, top..top + LINE)
    })
}
