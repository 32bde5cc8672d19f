//! Finds the rows of the students whom a download or a teacher names.
//!
//! The rule: a name matches exactly, or not at all.

use std::collections::{BTreeMap, BTreeSet};

use unicode_normalization::UnicodeNormalization as _;

use super::ClassList;
use crate::grade::names::{Platform, Sender};

/// A person's name without its case and blanks. `Berg, Anna` is `Anna Berg`.
pub(crate) fn folded(name: &str) -> String {
    let (last, first) = name.split_once(',').unwrap_or(("", name));
    let name = [first, last]
        .concat()
        .nfkc()
        .collect::<String>()
        .to_lowercase();
    name.replace(char::is_whitespace, "")
}

impl ClassList {
    /// The rows by each id, login, mail address and full name in them.
    pub(super) fn index(&self) -> BTreeMap<String, Vec<usize>> {
        let mut index = BTreeMap::<_, Vec<_>>::new();
        for (at, row, _) in self.students() {
            let cells = self.layout.personal.iter().map(|it| row.cell(*it));
            let addresses = row
                .cells
                .iter()
                .filter(|it| it.contains('@') && !it.contains(' '));
            let names = cells.chain(addresses.map(|it| &**it)).map(folded);
            for name in names
                .chain([folded(&self.name(at))])
                .collect::<BTreeSet<_>>()
            {
                index.entry(name).or_default().push(at);
            }
        }
        index.remove("");
        index
    }

    /// The student's full name. An anonymous worksheet has only an identifier.
    pub(crate) fn name(&self, row: usize) -> String {
        let parts = self.layout.name.iter();
        parts
            .map(|it| self.sheet.rows[row].cell(*it))
            .collect::<Vec<_>>()
            .join(" ")
    }

    /// Each id, login, mail address and full name, [`folded`], with the rows that have it.
    pub(crate) fn rows_by_name(&self) -> &BTreeMap<String, Vec<usize>> {
        &self.rows_by_name
    }

    /// The row with the id that the platform has put into a file's name.
    pub(crate) fn row_of(&self, platform: Platform, id: &str) -> Option<usize> {
        let is_theirs = |it: &(_, _, &str)| it.2.eq_ignore_ascii_case(id);
        let mut rows = self.students().filter(is_theirs).map(|it| it.0);
        let row = rows.next().filter(|_| platform == self.layout.platform);
        row.filter(|_| rows.next().is_none())
    }

    /// A student, as the platform would name them in a download.
    pub(crate) fn sender<'a>(&self, name: &'a str, id: &'a str) -> Sender<'a> {
        Sender {
            platform: self.layout.platform,
            key: name,
            name,
            id,
            file: "",
            attempt: "",
        }
    }
}
