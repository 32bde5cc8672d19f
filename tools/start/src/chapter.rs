//! Which crate each chapter works on.

use std::fmt;
use std::fs;
use std::io;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

/// The chapter that works in a copy of the crate. The next chapter goes back to the original.
const VARIATION: u8 = 9;

/// The chapters with a crate and tests for each of their pages, which are called sittings, and how
/// many each has. The last sitting ends with the chapter's own crate.
const IN_SITTINGS: [(u8, u8); 6] = [(5, 3), (10, 4), (11, 4), (14, 2), (15, 3), (16, 3)];
/// The subfolder of such a chapter that holds the crates of the other sittings.
const SITTINGS_FOLDER: &str = "sittings";

/// The chapters that can be named as in `06-stories`, and the stories that each adds. Crates that
/// were typed from an earlier release lack these, so the number alone does not ask for them.
const STORIES: [(u8, &[&str]); 5] = [
    (5, &["a_lost_leader", "a_stopped_leader"]),
    (6, &["a_newcomer", "a_long_sleep", "two_at_once"]),
    (7, &["a_quiet_day", "a_blink"]),
    (8, &["a_crashed_voter", "figure_8"]),
    (9, &["a_busy_leader", "a_lost_write"]),
];
const STORIES_SUFFIX: &str = "-stories";

/// The folder that the repository reserves for the reader's crates.
pub const MINE: &str = "mine";

/// The reader's crates, and their chapters. The first match counts.
const CRATES: [(&str, RangeInclusive<u8>); 6] = [
    ("mine/background", VARIATION..=VARIATION),
    ("mine/small", 1..=12),
    ("mine/calculator", 13..=13),
    ("mine/store", 14..=15),
    ("mine/detector", 16..=16),
    ("mine/small", 18..=19),
];

/// A chapter in which the reader writes code, or one sitting of it.
/// Displayed as `05`, `10b` or `06-stories`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Chapter {
    number: u8,
    /// Counted from 0.
    sitting: Option<u8>,
    stories: &'static [&'static str],
    crate_folder: &'static str,
}

impl Chapter {
    /// Returns `None` if there is no such chapter, or if the reader writes no code in it.
    pub fn new(number: u8) -> Option<Self> {
        let (crate_folder, _) = CRATES.iter().find(|(_, range)| range.contains(&number))?;
        Some(Self {
            number,
            sitting: None,
            stories: &[],
            crate_folder,
        })
    }

    /// Parses what a reader types, such as `5`, `05` or `10b`. Otherwise like [`Chapter::new`].
    pub fn parse(name: &str) -> Option<Self> {
        if let Ok(number) = name.parse() {
            return Self::new(number);
        }
        if let Some(number) = name.strip_suffix(STORIES_SUFFIX) {
            return Self::new(number.parse().ok()?)?.with_stories();
        }
        let (number, letter) = name.split_at_checked(name.len().checked_sub(1)?)?;
        let page = letter.as_bytes()[0]
            .to_ascii_lowercase()
            .checked_sub(b'a')?;
        Self::new(number.parse().ok()?)?.sitting(page.into())
    }

    /// The same chapter, named so that its checks include the reader's stories. Returns `None` for
    /// a sitting, or if there is no such name.
    pub fn with_stories(self) -> Option<Self> {
        let &(_, stories) = STORIES.iter().find(|it| it.0 == self.number)?;
        self.sitting.is_none().then_some(Self { stories, ..self })
    }

    pub(crate) fn without_stories(self) -> Self {
        let stories = &[];
        Self { stories, ..self }
    }

    /// The tests that the reader's `src/stories.rs` must have. If none, that file is not checked.
    pub fn required_stories(self) -> &'static [&'static str] {
        match (self.number, self.sitting) {
            (5, Some(1)) => &["a_lost_leader"],
            _ => self.stories,
        }
    }

    /// Names all sittings for a message, as in `05a to 05c, 10a to 10d`.
    pub fn all_sittings() -> String {
        let range = |(number, count)| format!("{number:02}a to {number:02}{}", letter(count - 1));
        IN_SITTINGS.map(range).join(", ")
    }

    /// The sitting on this page of the chapter, counted from 0, if the chapter has sittings.
    pub fn sitting(self, page: usize) -> Option<Self> {
        let sitting = Some(u8::try_from(page).ok().filter(|&it| it < self.sittings())?);
        Some(Self { sitting, ..self })
    }

    /// The last sitting, if this is a whole chapter that has sittings.
    pub fn last_sitting(self) -> Option<Self> {
        let last = self.sitting(self.sittings().checked_sub(1)?.into());
        last.filter(|_| self.sitting.is_none())
    }

    fn sittings(self) -> u8 {
        let found = IN_SITTINGS.iter().find(|it| it.0 == self.number);
        found.map_or(0, |it| it.1)
    }

    /// Returns the chapter of a page or a folder with a name such as `05-two-node-cluster`.
    pub fn of_name(name: &str) -> Option<Self> {
        Self::new(name.split_once('-')?.0.parse().ok()?)
    }

    /// The folder of the reader's crate at the end of the chapter, relative to the repository.
    pub fn crate_folder(self) -> &'static str {
        self.crate_folder
    }

    /// The chapter before this one, if the reader writes code in it.
    pub fn previous(self) -> Option<Self> {
        Self::new(self.number - 1)
    }

    /// The chapter whose crate this one continues, or `None` if it begins a new crate.
    pub fn continues(self) -> Option<Self> {
        if self.number == VARIATION || self.number == VARIATION + 1 {
            return Self::new(VARIATION - 1);
        }
        let mut earlier = (1..self.number).filter_map(Self::new);
        earlier.rfind(|earlier| earlier.crate_folder == self.crate_folder)
    }

    /// Finds the folder that holds the reader's crate as it stands at the end of this chapter.
    pub fn finished(self, repository: &Path) -> io::Result<PathBuf> {
        for entry in fs::read_dir(repository.join("chapters"))? {
            let entry = entry?;
            if Self::of_name(&entry.file_name().to_string_lossy()) == Self::new(self.number) {
                let mut folder = entry.path();
                if self.sitting.is_some_and(|page| page + 1 < self.sittings()) {
                    folder.extend([SITTINGS_FOLDER, &self.to_string()]);
                }
                return Ok(folder);
            }
        }
        let missing = format!("the folder chapters/{:02}-* is missing", self.number);
        Err(io::Error::new(io::ErrorKind::NotFound, missing))
    }
}

impl fmt::Display for Chapter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let letter: String = self.sitting.into_iter().map(letter).collect();
        write!(f, "{:02}{letter}", self.number)?;
        if !self.stories.is_empty() {
            f.write_str(STORIES_SUFFIX)?;
        }
        Ok(())
    }
}

pub(crate) fn letter(sitting: u8) -> char {
    char::from(b'a' + sitting)
}
