//! Walks through a submission, and decides which of its files to look at.

use std::fs;
use std::path::Path;

use catalogue::FOLDER;
use toml::Table;

use super::{Search, read_answer};
use crate::grade::{crate_search, engines, names};

/// The maximum depth of the search, and the maximum number of files and folders that it visits.
const MAX_DEPTH: usize = 16;
pub(crate) const MAX_ENTRIES: usize = 50_000;
/// Inside a crate, these folders contain files that came with the repository, not answers.
const NOT_ANSWERS: [&str; 9] = [
    "kernel", "tests", "tasks", "benches", "examples", "stages", "api", "grader", "host",
];
/// The book's own folders in a copy of the whole repository.
pub(crate) const OF_THE_BOOK: [&str; 8] = [
    "book",
    "chapters",
    "demo",
    "labs",
    "raft-kernel",
    "raft-kv",
    "raft-node",
    "tools",
];
/// Folders with generated files, the versions that `reset` has discarded, and the sample class.
pub(crate) const SKIPPED: [&str; 7] = [
    ".progress",
    "target",
    "vendor",
    "node_modules",
    "site-packages",
    "__pycache__",
    "sample-class",
];

/// What the folders above a file say about it.
#[derive(Clone, Copy, Default)]
pub(crate) struct Place {
    chapter: Option<u32>,
    depth: usize,
    scope: Scope,
}

/// Which files of a folder are considered.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Scope {
    #[default]
    All,
    /// Only files that are evidently answers, because the folder has another purpose.
    Evident,
    /// Only engines in other languages, and starters. Any other Rust code here is the book's.
    Engines,
}

impl Search<'_, '_> {
    pub(crate) fn look_into(&mut self, folder: &Path, place: Place) {
        // A bank has files such as `bank.rs` and `client.rs`, which are also the names of tasks.
        let is_bank = crate_search::is_bank(folder);
        let entries = match fs::read_dir(folder) {
            Ok(entries) => entries.flatten(),
            Err(error) => return self.obstacle(folder, &format!("cannot be read: {error}")),
        };
        let mut entries: Vec<_> = entries.collect();
        entries.sort_by_key(fs::DirEntry::file_name);
        let is_crate = folder.join("Cargo.toml").is_file();
        let is_repository = is_crate && folder.join(FOLDER).is_dir();
        let has_sources = is_crate || folder.join("src").is_dir();
        let chapter = self.chapter_of_crate(folder).or(place.chapter);
        for entry in entries {
            self.entries += 1;
            if self.entries > MAX_ENTRIES {
                if self.entries == MAX_ENTRIES + 1 {
                    let what = format!(
                        "and everything after it was skipped: there are more than \
                         {MAX_ENTRIES} files"
                    );
                    self.obstacle(&entry.path(), &what);
                }
                return;
            }
            let name = entry.file_name().to_string_lossy().into_owned();
            let Ok(kind) = entry.file_type() else {
                continue;
            };
            let path = entry.path();
            if names::is_litter(&name, kind.is_dir()) {
                continue;
            }
            if kind.is_dir() {
                if SKIPPED.contains(&&*name) || is_bank && name == "src" {
                    continue;
                }
                if place.depth == MAX_DEPTH {
                    self.obstacle(&path, "was not searched, because it is nested too deeply");
                    continue;
                }
                let is_the_books = is_repository && OF_THE_BOOK.contains(&&*name)
                    || has_sources && NOT_ANSWERS.contains(&&*name);
                // The chapters have readers keep their programs and data in the repository.
                let is_the_readers =
                    ["mine", "data"].contains(&&*name) && (is_bank || folder.join(FOLDER).is_dir());
                let scope = if is_the_books {
                    Scope::Engines
                } else if is_the_readers || names::is_hidden(&name) {
                    Scope::Evident
                } else {
                    Scope::All
                };
                let inside = Place {
                    chapter: self.known_chapter(names::chapter(&name)).or(chapter),
                    depth: place.depth + 1,
                    scope: scope.max(place.scope),
                };
                self.look_into(&path, inside);
            } else if kind.is_file() {
                if self.is_in(place.scope, &path, &name) {
                    self.look_at(&path, &name, chapter, is_crate);
                }
            } else if place.scope == Scope::All {
                self.obstacle(
                    &path,
                    "was not graded, because it is a link, not a regular file",
                );
            }
        }
    }

    fn is_in(&self, scope: Scope, path: &Path, name: &str) -> bool {
        let is_rust = path.extension().is_some_and(|it| it == "rs");
        match scope {
            // The READMEs in `exercises` are ours, whatever the student has called that folder.
            Scope::All => {
                let is_near = |folder| path.with_file_name(folder).is_dir();
                name != "README.md" || !is_near("raft/stages") && !is_near("../tasks")
            }
            // A student may have edited the starter in place of its copy.
            Scope::Engines if is_rust && name != "starter.rs" => false,
            Scope::Evident if name == engines::SCRIPT || names::archive(name).is_some() => true,
            _ => {
                engines::is_source(name)
                    && read_answer(path).is_ok_and(|it| self.is_evident(&it, is_rust))
            }
        }
    }

    /// If this folder contains the crate of a chapter, returns the chapter's number.
    fn chapter_of_crate(&self, folder: &Path) -> Option<u32> {
        let manifest: Table = read_answer(&folder.join("Cargo.toml")).ok()?.parse().ok()?;
        let name = manifest.get("package")?.get("name")?.as_str()?;
        let known = self.known.iter().find(|it| it.task.package == name);
        known.map(|it| it.task.chapter)
    }
}
