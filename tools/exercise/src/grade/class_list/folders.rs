//! Decides whether Moodle has named the folders of a download after students or after groups.

use std::collections::{BTreeMap, BTreeSet, BinaryHeap};

use super::{ClassList, folded, moodle};
use crate::grade::names::{in_file, is_copy};

/// The name of each of Moodle's folders, and the row with its number.
pub(crate) type Folders<'a> = [(&'a str, Option<usize>)];

impl ClassList {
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
        let listed = folders.iter().filter_map(|it| Some((it.0, it.1?)));
        let has_copy = |column| {
            (listed.clone()).any(|(name, row)| is_copy(name, self.sheet.rows[row].cell(column)))
        };
        // If all work came by mail, no folder can show which column has the groups.
        let is_used = |it: &usize| names.is_empty() || has_folder(*it) || has_copy(*it);
        let titled = (0..header.len()).filter(|it| moodle::is_group(&header[*it]));
        let may_be_untitled =
            !names.is_empty() || self.layout.status.is_some() && !moodle::is_english(header);
        let placed = (grade.saturating_sub(2)..grade).filter(|it| {
            may_be_untitled && Some(*it) > self.layout.status && !self.layout.name.contains(it)
        });
        let Some(column) = titled
            .chain(placed)
            .find(|it| self.is_moodle() && is_used(it))
        else {
            return Ok(teams);
        };
        // Under another title, a teacher may have listed each student's partner.
        let is_doubtful = |&(name, row): &(&str, usize)| {
            self.is_named(name, row) && team(row, column) != in_file(name)
        };
        if let Some((name, _)) = listed.clone().find(is_doubtful)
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
        let confirmed = listed.clone().filter(|it| self.is_named(it.0, it.1));
        if 2 * confirmed.count() < listed.clone().count() {
            return Ok(false);
        }
        let names: BTreeSet<_> = self.students().map(|it| key(&self.name(it.0))).collect();
        let letters = |name: &str| name.chars().collect::<BinaryHeap<_>>().into_sorted_vec();
        for (folder, row) in listed {
            let (whole, own) = (key(folder), in_file(&self.name(row)));
            // A group's name may come first, and a site may put the last name before the first.
            let mut ends = whole.char_indices().map(|it| &whole[it.0..]);
            let owner = ends.find(|it| names.contains(*it));
            let is_anothers = owner.is_some_and(|it| letters(it) != letters(&folded(&own)));
            // Names in ASCII cannot have been garbled.
            let is_unrelated = whole.is_ascii()
                && own.is_ascii()
                && !own.split(' ').any(|it| whole.contains(&folded(it)));
            if is_anothers || is_unrelated && !self.is_named(folder, row) {
                return Err(format!(
                    "gives the number in the folder of \"{folder}\" to \"{own}\". Download both \
                     again from the same assignment. If you made that folder, name it with only \
                     its owner's mail address or full name"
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
