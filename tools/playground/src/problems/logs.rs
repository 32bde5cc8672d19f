//! What the paper's rules say about a set of logs. All keys come from here, and none from the engine.

use serde::Serialize;

/// The term of each entry, for each node. Nodes are counted from 0, and indexes from 1.
#[derive(Clone, Debug, Hash, PartialEq, Eq, Serialize)]
pub(crate) struct Logs(pub(crate) Vec<Vec<usize>>);

/// A node and an index.
pub(super) type Cell = (usize, usize);

/// The last term and index. The greater pair belongs to the more up-to-date log (E4).
pub(super) fn end(log: &[usize]) -> (usize, usize) {
    (log.last().copied().unwrap_or(0), log.len())
}

impl Logs {
    pub(super) fn majority(&self) -> usize {
        self.0.len() / 2 + 1
    }

    /// Returns the nodes whose logs meet a condition.
    pub(super) fn nodes(&self, condition: impl Fn(&[usize]) -> bool) -> Vec<usize> {
        (0..self.0.len())
            .filter(|&it| condition(&self.0[it]))
            .collect()
    }

    /// Returns the nodes that would vote for this one, including itself.
    pub(super) fn voters(&self, node: usize) -> Vec<usize> {
        self.nodes(|log| end(log) <= end(&self.0[node]))
    }

    /// Returns the nodes that would get at least `votes` votes if voters compared logs by `rank`.
    pub(super) fn elected<R: Ord>(&self, votes: usize, rank: impl Fn(&[usize]) -> R) -> Vec<usize> {
        self.nodes(|own| self.0.iter().filter(|log| rank(log) <= rank(own)).count() >= votes)
    }

    pub(super) fn winners(&self) -> Vec<usize> {
        self.elected(self.majority(), end)
    }

    /// Returns the first node with the most up-to-date log.
    pub(super) fn best(&self) -> usize {
        self.elected(self.0.len(), end)[0]
    }

    /// Returns the nodes that have the best log's entry at this index.
    pub(super) fn holders(&self, index: usize) -> Vec<usize> {
        let prefix = &self.0[self.best()][..index];
        self.nodes(|log| log.starts_with(prefix))
    }

    /// Returns the last index of the best log that meets a condition, or 0.
    pub(super) fn last_index(&self, condition: impl Fn(usize) -> bool) -> usize {
        (1..=self.0[self.best()].len())
            .rfind(|&it| condition(it))
            .unwrap_or(0)
    }

    /// Returns a node that can win although it lacks the best log's entry at this index.
    pub(super) fn rival(&self, index: usize) -> Option<usize> {
        let holders = self.holders(index);
        self.winners().into_iter().find(|it| !holders.contains(it))
    }

    /// Returns the last index of the best log that every future leader has, if a short argument
    /// settles that. It is not enough that every *next* leader has it: with five nodes, that leader
    /// can shorten a follower's log, and so give a third node the vote that it lacked.
    pub(super) fn safe(&self) -> Option<usize> {
        let at_least = self.last_index(|index| {
            let (holders, entry) = (self.holders(index), end(&self.0[self.best()][..index]));
            holders.len() >= self.majority() && self.nodes(|log| end(log) >= entry) == holders
        });
        let at_most = self.last_index(|index| self.rival(index).is_none());
        (at_least == at_most).then_some(at_least)
    }

    pub(super) fn term(&self, (node, index): Cell) -> usize {
        self.0[node][index - 1]
    }

    fn find_pair(&self, condition: impl Fn(Cell, Cell) -> bool) -> Option<[Cell; 2]> {
        let cells = || {
            (0..self.0.len())
                .flat_map(|node| (1..=self.0[node].len()).map(move |index| (node, index)))
        };
        cells().find_map(|a| Some([a, cells().find(|&b| condition(a, b))?]))
    }

    /// Whether two logs have different entries at one index, which is allowed.
    pub(super) fn has_conflict(&self) -> bool {
        self.find_pair(|a, b| a.1 == b.1 && self.term(a) != self.term(b))
            .is_some()
    }

    /// Returns two entries that break each of these rules, if there are any: terms never fall;
    /// Log Matching; a term begins at one index.
    pub(super) fn violations(&self) -> [Option<[Cell; 2]>; 3] {
        let before = |(node, index): Cell| &self.0[node][..index - 1];
        let is_first = |cell| !before(cell).contains(&self.term(cell));
        let same_term = |a, b| self.term(a) == self.term(b);
        [
            self.find_pair(|a, b| b == (a.0, a.1 + 1) && self.term(a) > self.term(b)),
            self.find_pair(|a, b| a.1 == b.1 && same_term(a, b) && before(a) != before(b)),
            self.find_pair(|a, b| a.1 < b.1 && same_term(a, b) && is_first(a) && is_first(b)),
        ]
    }
}
