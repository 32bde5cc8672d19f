//! The commands with which the pages arrange source files: `cargo new`, `cd`, `cp`, `mkdir`, `mv`
//! and `rm`, with `*` and `{a,b}`.
//!
//! Other commands are ignored, and so are the files that they write. If one of them changes the
//! program, `cargo book follow`, which has a real shell, reports the difference.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use crate::chapter::MINE;
use crate::listing::Problem;
use crate::sources::{self, MANIFEST};

/// `mine/` in memory, over the repository on disk. Paths are relative to the repository.
pub(crate) struct Shell<'a> {
    repository: &'a Path,
    pub(crate) files: BTreeMap<String, String>,
    /// The folders that `mkdir` has made, which may be empty.
    folders: BTreeSet<String>,
}

impl<'a> Shell<'a> {
    pub(crate) fn new(repository: &'a Path) -> Self {
        Self {
            repository,
            files: BTreeMap::new(),
            folders: BTreeSet::new(),
        }
    }

    /// Runs a command line in a terminal whose folder is `here`.
    pub(crate) fn run(&mut self, here: &mut String, line: &str) -> Result<(), Problem> {
        for command in line.split([';', '&']) {
            let words = command.split_whitespace().filter(|it| !it.starts_with('-'));
            let words: Vec<String> = words.flat_map(expand_braces).collect();
            let words: Vec<&str> = words.iter().map(String::as_str).collect();
            match words[..] {
                ["cargo", "new", folder] => self.new_crate(&resolve(here, folder)),
                ["cd", folder] => *here = resolve(here, folder),
                ["mkdir", ref folders @ ..] => {
                    self.folders
                        .extend(folders.iter().map(|it| resolve(here, it)));
                }
                ["cp", ref from @ .., to] => self.copy(here, from, to)?,
                ["mv", ref from @ .., to] => {
                    self.copy(here, from, to)?;
                    self.remove(here, from);
                }
                ["rm", ref patterns @ ..] => self.remove(here, patterns),
                _ => {}
            }
        }
        Ok(())
    }

    fn new_crate(&mut self, folder: &str) {
        let manifest = format!(
            "[package]\nname = \"{}\"\nversion = \"0.1.0\"\nedition = \"2024\"\n\n[dependencies]\n",
            file_name(folder)
        );
        let main = "fn main() {\n    println!(\"Hello, world!\");\n}\n";
        self.files.insert(resolve(folder, MANIFEST), manifest);
        self.files
            .insert(resolve(folder, "src/main.rs"), main.into());
    }

    fn copy(&mut self, here: &str, patterns: &[&str], to: &str) -> Result<(), Problem> {
        let to = resolve(here, to);
        let is_folder = self.folders.contains(&to) || !self.list(&to).is_empty();
        for pattern in patterns {
            let path = resolve(here, pattern);
            let found = self.glob(&path);
            // Anything else in `mine/` may have been written by a command that was ignored.
            let in_crate = path.splitn(3, '/').nth(2);
            if found.is_empty() && (!is_mine(&path) || in_crate.is_some_and(sources::is_typed)) {
                return Err(Problem::new(
                    format!("{path} does not exist"),
                    "correct the command",
                ));
            }
            for from in found {
                if is_folder && file_name(pattern) != "." {
                    self.copy_tree(&from, &resolve(&to, file_name(&from)))?;
                } else {
                    self.copy_tree(&from, &to)?;
                }
            }
        }
        Ok(())
    }

    fn copy_tree(&mut self, from: &str, to: &str) -> Result<(), Problem> {
        if Path::new(to).starts_with(from) {
            return Err(Problem::new(
                format!("{from} is copied into itself"),
                "correct the command",
            ));
        }
        let on_disk = self.repository.join(from);
        if let Some(text) = self.files.get(from) {
            self.files.insert(to.to_owned(), text.clone());
        } else if !is_mine(from) && on_disk.is_file() {
            let text = sources::read_text(&on_disk)
                .map_err(|error| Problem::new(error.to_string(), "supply only text files"))?;
            self.files.insert(to.to_owned(), text);
        }
        for name in self.list(from) {
            self.copy_tree(&resolve(from, &name), &resolve(to, &name))?;
        }
        Ok(())
    }

    fn remove(&mut self, here: &str, patterns: &[&str]) {
        for pattern in patterns {
            for path in self.glob(&resolve(here, pattern)) {
                self.files.retain(|it, _| !Path::new(it).starts_with(&path));
                self.folders.retain(|it| !Path::new(it).starts_with(&path));
            }
        }
    }

    /// The existing paths that match. Each part of the pattern may have one `*`.
    fn glob(&self, pattern: &str) -> Vec<String> {
        if pattern.is_empty() || pattern == MINE {
            return vec![pattern.to_owned()];
        }
        let (parent, last) = pattern.rsplit_once('/').unwrap_or(("", pattern));
        let matches = |name: &String| match last.split_once('*') {
            Some((start, end)) => name.strip_prefix(start).is_some_and(|it| it.ends_with(end)),
            None => name == last,
        };
        let mut found = Vec::new();
        for folder in self.glob(parent) {
            let names = self.list(&folder).into_iter().filter(matches);
            found.extend(names.map(|name| resolve(&folder, &name)));
        }
        found
    }

    /// The names in a folder, or none if it is not one.
    fn list(&self, folder: &str) -> BTreeSet<String> {
        if is_mine(folder) {
            return (self.files.keys().chain(&self.folders))
                .filter_map(|it| {
                    it.strip_prefix(folder)?
                        .strip_prefix('/')?
                        .split('/')
                        .next()
                })
                .map(str::to_owned)
                .collect();
        }
        let entries = fs::read_dir(self.repository.join(folder))
            .into_iter()
            .flatten();
        let names = entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
        names.filter(|name| !sources::is_litter(name)).collect()
    }
}

fn is_mine(path: &str) -> bool {
    Path::new(path).starts_with(MINE)
}

fn file_name(path: &str) -> &str {
    path.rsplit_once('/').map_or(path, |it| it.1)
}

/// Joins two paths, and takes out each `.` and `..`.
fn resolve(folder: &str, path: &str) -> String {
    let mut parts = Vec::new();
    for part in folder.split('/').chain(path.split('/')) {
        match part {
            "" | "." => {}
            ".." => _ = parts.pop(),
            _ => parts.push(part),
        }
    }
    parts.join("/")
}

fn expand_braces(word: &str) -> Vec<String> {
    let parts: Vec<&str> = word.trim_matches(['"', '\'']).split(['{', '}']).collect();
    match parts[..] {
        [start, list, end] => list
            .split(',')
            .map(|it| [start, it, end].concat())
            .collect(),
        _ => vec![parts.concat()],
    }
}
