//! A log as a row of boxes: its last entries, and which of them are committed.

use super::layout::{TEXT, as_f64};
use crate::trace::Log;
use crate::words::width_of;

/// The maximum number of entries that are drawn. Dots stand for earlier ones.
const ENTRIES: u64 = 4;
/// The minimum distance from one box to the next.
const CELL: f64 = 15.0;
/// The width of the dots before the boxes.
const DOTS: f64 = 12.0;
/// The space between the boxes and the text.
const GAP: f64 = 4.0;

/// The part of a log that is drawn.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Strip {
    pub(super) first: u64,
    pub(super) last: u64,
    pub(super) commit: u64,
    /// The distance from one box to the next.
    pub(super) cell: f64,
}

impl Strip {
    /// The last entries that fit into this width, or `None` if no entry fits or the log is empty.
    pub(super) fn fit(log: Log, room: f64) -> Option<Self> {
        let (first, last) = log.entries?;
        let strips = (0..ENTRIES).rev().map(|before| Strip {
            first: last.saturating_sub(before).max(first),
            last,
            commit: log.commit,
            cell: (width_of(&last.to_string(), TEXT) + 8.0).max(CELL),
        });
        strips.into_iter().find(|strip| strip.width() <= room)
    }

    /// Whether all uncommitted entries are drawn.
    pub(super) fn shows_all_uncommitted(&self) -> bool {
        self.first <= self.commit.saturating_add(1)
    }

    pub(super) fn entries(&self) -> impl Iterator<Item = u64> + use<> {
        self.first..=self.last
    }

    /// Whether there are earlier entries, in the log or in a snapshot.
    pub(super) fn has_more(&self) -> bool {
        self.first > 1
    }

    /// The offset of the first box from the left edge.
    pub(super) fn boxes(&self) -> f64 {
        if self.has_more() { DOTS } else { 0.0 }
    }

    /// The offset of the text from the left edge.
    pub(super) fn words(&self) -> f64 {
        let entries = usize::try_from(self.last - self.first).unwrap_or(usize::MAX);
        self.boxes() + (as_f64(entries) + 1.0) * self.cell + GAP
    }

    pub(super) fn commit(&self) -> String {
        format!("commit {}", self.commit)
    }

    pub(super) fn width(&self) -> f64 {
        self.words() + width_of(&self.commit(), TEXT)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(entries: (u64, u64), room: f64) -> Option<Vec<u64>> {
        let log = Log {
            entries: Some(entries),
            commit: 1,
        };
        Strip::fit(log, room).map(|strip| strip.entries().collect())
    }

    #[test]
    fn the_last_entries_that_fit_are_drawn() {
        assert_eq!(shown((1, 2), 200.0), Some(vec![1, 2]));
        assert_eq!(shown((1, 9), 200.0), Some(vec![6, 7, 8, 9]));
        assert_eq!(shown((8, 9), 200.0), Some(vec![8, 9]));
        assert_eq!(shown((1, 9), 110.0), Some(vec![8, 9]));
        assert_eq!(shown((1, 9), 60.0), None);
        assert_eq!(shown((1, u64::MAX), 200.0), None);
    }
}
