//! Applies the parts of a diff to the engine's files: edits, additions, deletions and renames.
//! A part is what the diff changes in one file.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use toolkit::copy::Files;

use crate::diff::{FileDiff, Hunk, Kind, Name};
use crate::engine::{CRATES, ENGINE};
use crate::hunks;
use crate::locate::{Place, Repository, is_source};

/// If a part of a diff has an unknown file name, all of the engine's files are searched for the
/// part's lines. This search is slow, so it is done only for diffs with at most this many parts.
const MAX_SEARCHED_PARTS: usize = 20;

/// The engine's files while the parts of a diff are applied to them.
#[derive(Debug, Default)]
pub(crate) struct Patching {
    pub(crate) files: Files,
    /// The number of changes that were made.
    pub(crate) made: usize,
    /// The number of changes that the files already contained.
    pub(crate) present: usize,
    /// Remarks for the user, for example about ignored files.
    pub(crate) remarks: Vec<String>,
    /// An inserted line that may be damaged.
    pub(crate) doubtful: Option<String>,
}

impl Patching {
    /// Applies the parts to the files of the repository at `root`, one after the other.
    pub(crate) fn with(parts: &[FileDiff], root: &Path, files: &Files) -> Result<Self, String> {
        let repository = Repository { root, files };
        let places: Vec<Place> = parts.iter().map(|it| repository.locate(it)).collect();
        let is_named = places.iter().any(|it| matches!(it, Place::Engine(_)));
        let mut patching = Patching {
            files: files.clone(),
            ..Patching::default()
        };
        let mut ignored = BTreeSet::new();
        for (part, place) in parts.iter().zip(places) {
            let path = match place {
                Place::Engine(path) => Some(path),
                // If any part of the diff names a file of the engine, ignore the parts for other
                // files. If no part does, the diff may have been made between two copies of the
                // engine that are stored elsewhere. In that case, search the engine's files for
                // this part's lines.
                Place::Elsewhere if is_named => None,
                Place::Elsewhere | Place::Unknown if parts.len() > MAX_SEARCHED_PARTS => None,
                Place::Elsewhere | Place::Unknown => patching.path_by_lines(part)?,
            };
            match path {
                Some(path) => patching.apply(part, &path, repository)?,
                None => {
                    ignored.insert(shown_name(part));
                }
            }
        }
        let ignored = some_of(&ignored);
        if patching.made + patching.present == 0 && !ignored.is_empty() {
            return Err(format!(
                "it changes {ignored}. A lab changes only files in {}/",
                CRATES.join("/ and ")
            ));
        }
        if !ignored.is_empty() {
            patching.remarks.push(format!(
                "Ignored, because a lab changes only {}: {ignored}",
                CRATES.join(" and ")
            ));
        }
        Ok(patching)
    }

    /// Searches the engine's files for the lines that this part changes. Used when the file names
    /// in the diff do not identify the file.
    fn path_by_lines(&mut self, part: &FileDiff) -> Result<Option<PathBuf>, String> {
        let mut old_lines = part.hunks.iter().flat_map(Hunk::old_lines);
        if old_lines.all(|line| line.trim().is_empty()) {
            return Ok(None);
        }
        let fits = |path: &&PathBuf| {
            let text = String::from_utf8_lossy(&self.files[*path]);
            path.starts_with(ENGINE) && is_source(path) && hunks::apply(&text, &part.hunks).is_ok()
        };
        let mut fitting: Vec<&PathBuf> = self.files.keys().filter(fits).collect();
        let name = shown_name(part);
        let has_name = |path: &&&PathBuf| path.file_name() == Path::new(&name).file_name();
        if let Some(named) = fitting.iter().find(has_name) {
            fitting = vec![named];
        }
        let path = match fitting[..] {
            [] => return Ok(None),
            [path] => path.clone(),
            [one, other, ..] => {
                return Err(format!(
                    "it does not say which file it changes: its lines occur in {} and in {}. Write \
                     the path after `+++`",
                    one.display(),
                    other.display()
                ));
            }
        };
        self.remarks.push(format!(
            "The diff does not name a file of the engine, but its lines are in {}.",
            path.display()
        ));
        Ok(Some(path))
    }

    fn apply(
        &mut self,
        part: &FileDiff,
        path: &Path,
        repository: Repository<'_>,
    ) -> Result<(), String> {
        let path = match part.kind {
            Kind::Edit => path.to_owned(),
            Kind::Rename => self.rename(part, path, repository)?,
            Kind::Copy => {
                return Err(format!(
                    "it describes {} as a copy. Regenerate it with `git diff --no-renames`",
                    shown_name(part)
                ));
            }
        };
        let shown = path.display();
        let is_there = self.files.contains_key(&path);
        let adds_file = part.hunks.iter().all(|hunk| hunk.old_lines().is_empty());
        if !is_there && (part.new == Name::NoFile || deletes_file(part)) {
            self.present += 1;
            return Ok(());
        }
        if !is_there && !adds_file {
            return Err(format!("there is no file {shown}"));
        }
        let text = self.files.get(&path).map_or_default(Vec::as_slice);
        let applied = hunks::apply(&String::from_utf8_lossy(text), &part.hunks).map_err(|why| {
            format!(
                "it does not apply to {shown}, which may have changed since the diff was made. \
                 {why}"
            )
        })?;
        if is_there && part.old == Name::NoFile && applied.made > 0 {
            return Err(format!(
                "it adds {shown}, but a file with that name already exists"
            ));
        }
        self.made += applied.made;
        self.present += applied.present;
        self.doubtful = self.doubtful.take().or(applied.doubtful);
        if applied.text.is_empty() {
            self.files.remove(&path);
        } else {
            self.files.insert(path, applied.text.into_bytes());
        }
        Ok(())
    }

    /// Renames the file at `path`, unless that has happened already. Returns the new path.
    fn rename(
        &mut self,
        part: &FileDiff,
        path: &Path,
        repository: Repository<'_>,
    ) -> Result<PathBuf, String> {
        let target = match &part.new {
            Name::Path(name) => repository.place_of_new(name),
            Name::Missing | Name::NoFile => None,
        };
        let target = target.ok_or_else(|| format!("it moves {} elsewhere", path.display()))?;
        if path == target {
            self.present += 1;
        } else if let Some(content) = self.files.remove(path) {
            self.files.insert(target.clone(), content);
            self.made += 1;
        }
        Ok(target)
    }
}

/// Whether a part removes all lines of a file, which is how `diff -N` shows a deleted file.
fn deletes_file(part: &FileDiff) -> bool {
    let is_whole = |hunk: &Hunk| hunk.old_start == 0 && hunk.new_lines().is_empty();
    part.hunks.len() == 1 && part.hunks.iter().all(is_whole)
}

/// The name of the file for messages.
fn shown_name(part: &FileDiff) -> String {
    let name = match (&part.new, &part.old) {
        (Name::Path(name), _) | (_, Name::Path(name)) => name.as_str(),
        _ => "a file without a name",
    };
    let is_prefix = |it: &str| part.is_from_git && it.len() == 1;
    let inside = name.split_once('/').filter(|(prefix, _)| is_prefix(prefix));
    inside.map_or(name, |(_, inside)| inside).to_owned()
}

/// The first few of many names.
fn some_of(names: &BTreeSet<String>) -> String {
    const MAX: usize = 5;
    let shown: Vec<&str> = names.iter().take(MAX).map(String::as_str).collect();
    let shown = shown.join(", ");
    match names.len().saturating_sub(MAX) {
        0 => shown,
        more => format!("{shown} and {more} more"),
    }
}
