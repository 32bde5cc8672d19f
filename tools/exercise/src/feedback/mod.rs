//! The page that a student gets back from `grade`.
//!
//! The rule: a page shows only the student's own work, and what the checks say about it. The notes
//! for the teacher stay out, because they can name other students.

mod explanation;
mod page;
mod paths;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

pub(crate) use page::page;

use crate::failure::Failure;
use crate::progress;

const FOLDER: &str = "feedback";
const SUFFIX: &str = "_feedback.html";
/// The maximum length of a page's name without its suffix. File systems allow 255 bytes.
const MAX_NAME_BYTES: usize = 220;

/// Whether this is the name of the pages' folder, or of the archive that a teacher makes of it.
pub(crate) fn is_own(name: &str) -> bool {
    name.strip_suffix(".zip").unwrap_or(name) == FOLDER
}

/// The folder with the pages of one run.
pub(crate) struct Pages {
    pub(crate) folder: PathBuf,
    /// In lower case, because some file systems ignore case.
    names: BTreeSet<String>,
}

impl Pages {
    pub(crate) fn new(out: &Path) -> Self {
        Pages {
            folder: out.join(FOLDER),
            names: BTreeSet::new(),
        }
    }

    /// Removes the pages of an earlier run, which would be handed back with the new ones.
    fn clear(&self) -> Result<(), Failure> {
        for entry in fs::read_dir(&self.folder).into_iter().flatten().flatten() {
            let path = entry.path();
            if path.to_string_lossy().ends_with(SUFFIX)
                && fs::read_to_string(&path).is_ok_and(|it| it.ends_with(page::SIGNATURE))
            {
                fs::remove_file(&path).map_err(|error| Failure::file("delete", &path, &error))?;
            }
        }
        Ok(())
    }

    /// Writes a page under a new name that begins with `address`.
    pub(crate) fn write(&mut self, address: &str, page: &str) -> Result<(), Failure> {
        // The earlier pages stay as long as the earlier scores do.
        if self.names.is_empty() {
            self.clear()?;
        }
        let safe = address.replace(
            |it: char| it.is_control() || "/\\:*?\"<>|".contains(it),
            "-",
        );
        // Moodle skips hidden files, and needs only the end of an address.
        let mut safe = safe.trim_start_matches(['.', '~', '-', ' ']).to_owned();
        while safe.len() > MAX_NAME_BYTES {
            safe.remove(0);
        }
        let (mut name, mut number) = (safe.clone(), 1);
        while !self.names.insert(name.to_lowercase()) {
            number += 1;
            name = format!("{safe}_({number})");
        }
        progress::write(&self.folder.join(name + SUFFIX), page)
    }
}
