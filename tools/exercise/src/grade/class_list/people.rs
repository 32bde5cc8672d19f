//! Finds the rows of the students and groups whom a download or a teacher names.
//!
//! The rule: a name matches exactly, or not at all.

use std::collections::{BTreeMap, BTreeSet};

use unicode_normalization::UnicodeNormalization as _;

use super::{ClassList, moodle};
use crate::grade::names::{Platform, Sender, in_file};

/// The name of each of Moodle's folders, and the row with its number.
pub(crate) type Folders<'a> = [(&'a str, Option<usize>)];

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

    /// Each group's rows, if Moodle has named these folders after the groups of this worksheet.
    /// Their column comes after the status, and before the grade and perhaps a marker.
    pub(crate) fn teams(
        &self,
        folders: &Folders<'_>,
    ) -> Result<BTreeMap<&str, Vec<usize>>, String> {
        let mut teams = BTreeMap::<_, Vec<_>>::new();
        let (header, grade) = (self.header(), self.assignment.column);
        let names: BTreeSet<_> = folders.iter().map(|it| in_file(it.0)).collect();
        let team = |row: usize, column: usize| in_file(self.sheet.rows[row].cell(column));
        let has_folder = |column| {
            self.students()
                .any(|it| names.contains(&team(it.0, column)))
        };
        // Up to version 4.0, each member gets a copy of the group's folder: `Red-Anna Berg`.
        let has_copy = |column| {
            let mut prefixes = folders
                .iter()
                .filter_map(|it| Some((it.0, team(it.1?, column) + "-")));
            prefixes.any(|(name, prefix)| prefix != "-" && in_file(name).starts_with(&prefix))
        };
        // If all work came by mail, no folder can show which column has the groups.
        let is_used = |it: &usize| names.is_empty() || has_folder(*it) || has_copy(*it);
        let titled = (0..header.len()).filter(|it| moodle::is_group(&header[*it]));
        let may_be_untitled =
            !names.is_empty() || self.layout.status.is_some() && !moodle::is_english(header);
        let placed = (grade.saturating_sub(2)..grade).filter(|it| {
            may_be_untitled && Some(*it) > self.layout.status && !self.layout.name.contains(it)
        });
        let is_moodle = self.layout.platform == Platform::Moodle;
        let Some(column) = titled.chain(placed).find(|it| is_moodle && is_used(it)) else {
            return Ok(teams);
        };
        // Under another title, a teacher may have listed each student's partner.
        let is_doubtful = |(name, row): &&(&str, Option<usize>)| {
            row.is_some_and(|row| self.is_named(name, row) && team(row, column) != in_file(name))
        };
        if let Some((name, _)) = folders.iter().find(is_doubtful)
            && !moodle::is_group(&header[column])
            && has_folder(column)
        {
            return Err(format!(
                "does not tell whether the folder of \"{name}\" is a student's, or that of a group \
                 in \"{}\". Download it again in English, and leave its columns as they are",
                header[column]
            ));
        }
        for (at, row, _) in self.students() {
            teams.entry(row.cell(column)).or_default().push(at);
        }
        teams.remove("");
        Ok(teams)
    }

    /// Whether the numbers of Moodle's folders are those of participants. A worksheet without groups
    /// does not prove that, since it may have lost that column or be another assignment's.
    pub(crate) fn numbers_participants(&self, folders: &Folders<'_>) -> Result<bool, String> {
        let listed = folders.iter().filter_map(|it| Some((it.0, it.1?)));
        let named = listed.clone().filter(|it| self.is_named(it.0, it.1));
        if 2 * named.count() < listed.clone().count() {
            return Ok(false);
        }
        let names: BTreeSet<_> = self.students().map(|it| key(&self.name(it.0))).collect();
        for (folder, row) in listed {
            let (whole, own) = (key(folder), self.name(row));
            // A group's name may come first, and one student's name may end with another's.
            let mut ends = whole.char_indices().map(|it| &whole[it.0..]);
            if (ends.find(|it| names.contains(*it))).is_some_and(|it| it != key(&own)) {
                return Err(format!(
                    "gives the number in the folder of \"{folder}\" to \"{own}\". Download both \
                     again from the same assignment, and name your own folders after logins"
                ));
            }
        }
        Ok(true)
    }

    /// Whether Moodle's folder has each word of this row's name, to which a site may add a login or
    /// a group. With anonymous marking, it has the word "Participant" instead.
    fn is_named(&self, folder: &str, row: usize) -> bool {
        let (folder, name) = (key(folder), in_file(&self.name(row)));
        // An archive or a spreadsheet may garble all other letters.
        let ascii = |it: &str| it.replace(|it: char| !it.is_ascii_alphabetic(), "");
        let is_found = |word: String| {
            folder.contains(&word)
                || !ascii(&word).is_empty() && ascii(&folder).contains(&ascii(&word))
        };
        let identifier = self.sheet.rows[row].cell(0);
        !name.is_empty() && name.split(' ').map(folded).all(is_found)
            || folder.ends_with(&key(identifier.trim_end_matches(char::is_numeric)))
    }
}

/// What a name in the worksheet and the name of its folder have in common.
fn key(name: &str) -> String {
    folded(&in_file(name))
}
