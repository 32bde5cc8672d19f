//! Copies a submission to a temporary folder, and undoes there what happened to it on its way:
//! changed names, line endings and encodings, lost permissions, and a library that was left out.
//!
//! The rule: an engine runs only in the copy, so the student's files never change.

use std::fs;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use tempfile::TempDir;
use walkdir::{DirEntry, WalkDir};

use super::crate_search::{is_of_book, walk_without};
use super::engines::{self, Form, SCRIPT};
use super::handed_in::{self, Entry};
use super::names;
use super::search::{Answer, MAX_BYTES, MAX_ENTRIES};
use crate::course::Language;
use crate::failure::Failure;
use crate::{copy, progress, text};

/// The maximum size of a copy, in bytes.
const MAX_COPY: u64 = 2 << 30;
/// The folder for the files that were uploaded one by one.
const LOOSE: &str = "files";

/// What to do with a starter's library that differs from the grader's.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Library {
    Keep,
    Replace,
}

pub(super) struct Project<'a> {
    pub(super) folder: Rc<TempDir>,
    entries: &'a [Entry],
    /// Whether the student has a library that differs from the grader's.
    pub(super) has_other_library: bool,
}

/// The repository's own `target` does not count, since running the grader makes one.
pub(super) fn has_cargo_output(entry: &Entry) -> bool {
    let mut folders = walk_without(entry, is_of_book).filter(|it| it.file_type().is_dir());
    folders.any(|it| {
        it.path().join("target/CACHEDIR.TAG").exists() && !it.path().join("chapters").is_dir()
    })
}

impl<'a> Project<'a> {
    /// Cargo's output is copied only if `command` mentions it.
    pub(super) fn copy(entries: &'a [Entry], command: &str) -> Result<Self, Failure> {
        let project = Project {
            folder: TempDir::with_prefix("raft-grader-")
                .map(Rc::new)
                .map_err(|error| {
                    Failure::Failed(format!("cannot make a temporary folder: {error}"))
                })?,
            entries,
            has_other_library: false,
        };
        let is_copied = |it: &DirEntry| {
            let name = it.file_name().to_string_lossy();
            let is_cache = it.path().join("CACHEDIR.TAG").exists() && !command.contains(&*name);
            let is_litter = [".git", "__MACOSX", "__pycache__"].contains(&&*name);
            it.depth() == 0 || !is_cache && !is_litter && !name.starts_with("._")
        };
        let (mut bytes, mut links) = (0, Vec::new());
        let walks = entries.iter().flat_map(|it| {
            let walk = WalkDir::new(&it.path).follow_root_links(false);
            walk.into_iter().filter_entry(is_copied)
        });
        for (count, entry) in walks.enumerate() {
            let entry = entry.map_err(|error| Failure::Failed(error.to_string()))?;
            bytes += entry.metadata().map_or(0, |it| it.len());
            if count > MAX_ENTRIES || bytes > MAX_COPY {
                return Err(Failure::Failed(format!(
                    "the submission has more than {MAX_ENTRIES} files or {MAX_COPY} bytes"
                )));
            }
            let to = project.place_of(entry.path());
            if entry.file_type().is_dir() {
                fs::create_dir_all(&to).map_err(|error| Failure::file("make", &to, &error))?;
            } else if entry.file_type().is_file() {
                copy_file(entry.path(), &to)?;
            } else if entry.depth() > 0
                && let Ok(target) = fs::read_link(entry.path())
            {
                links.push((target, to));
            }
        }
        link(links);
        Ok(project)
    }

    pub(super) fn root(&self) -> &Path {
        self.folder.path()
    }

    /// Whether a folder `target` has a file.
    pub(super) fn has_target(&self) -> bool {
        let entries = WalkDir::new(self.root()).into_iter().flatten();
        entries.filter(|it| it.file_type().is_file()).any(|file| {
            let mut folders = file.path().iter().rev().take(file.depth()).skip(1);
            folders.any(|it| it == "target")
        })
    }

    /// Where the copy of a submitted file is.
    fn place_of(&self, path: &Path) -> PathBuf {
        let place = self.entries.iter().find_map(|entry| {
            let below = path.strip_prefix(&entry.path).ok()?;
            Some(match entry.path.file_name() {
                Some(name) if entry.is_folder => Path::new(name).join(below),
                _ => Path::new(LOOSE).join(&entry.name),
            })
        });
        self.root().join(place.unwrap_or_default())
    }

    /// The submitted folder of which `folder` is the copy.
    pub(super) fn original_of(&self, folder: &Path) -> Option<PathBuf> {
        self.entries.iter().find_map(|entry| {
            let below = folder.strip_prefix(self.place_of(&entry.path)).ok()?;
            Some(entry.path.join(below))
        })
    }

    /// Puts an answer under the name that its command expects. Returns the folder in which to run
    /// that command, and the name.
    pub(super) fn install(
        &mut self,
        answer: &Answer<'_>,
        library: Library,
    ) -> Result<(PathBuf, PathBuf), Failure> {
        let copied = self.place_of(&answer.path);
        let mut folder = copied.parent().unwrap_or(self.root()).to_owned();
        restore_names(&folder)?;
        let name = match &answer.form {
            Form::Named(name) => {
                let inner = name.parent().filter(|it| folder.ends_with(it));
                for _ in inner.into_iter().flat_map(Path::components) {
                    folder.pop();
                }
                name.clone()
            }
            Form::Source { language, .. } => {
                let name = safe_name(&copied, language);
                if language.has_modules {
                    remove_rivals(&folder, &copied, language)?;
                }
                self.supply(&folder, language, library)?;
                name
            }
            Form::Script | Form::Rust => SCRIPT.into(),
        };
        self.unlink(&folder.join(&name));
        copy_file(&answer.path, &folder.join(&name))?;
        Ok((folder, name))
    }

    fn supply(
        &mut self,
        folder: &Path,
        language: &Language,
        library: Library,
    ) -> Result<(), Failure> {
        // Go's library belongs beside the module's manifest, which is the first of its files.
        let mut above = folder.ancestors().take_while(|it| *it != self.root());
        let is_module =
            |it: &&Path| language.has_modules && it.join(language.library[0].0).exists();
        let base = above.find(is_module).unwrap_or(folder);
        for (name, ours) in language.library {
            let path = base.join(name);
            let is_missing = !path.is_file();
            let differs = text::read(&path).ok() != text::decode(ours.as_bytes()).ok();
            self.has_other_library |= !is_missing && differs;
            if is_missing || library == Library::Replace {
                self.unlink(&path);
                progress::write(&path, ours)?;
            }
        }
        Ok(())
    }

    /// Removes the links on the way to `path`, so that writing it stays inside the copy.
    fn unlink(&self, path: &Path) {
        let inside = path.ancestors().take_while(|it| *it != self.root());
        // The links below a link are not in the copy.
        if let Some(link) = inside.filter(|it| it.is_symlink()).last() {
            let _ = fs::remove_file(link);
        }
    }

    /// The folder for a command that names no file: the first one that is more than a wrapper
    /// around another folder and some documents.
    pub(super) fn top(&self, command: &str) -> Result<PathBuf, Failure> {
        let is_document = |it: &DirEntry| {
            let name = it.file_name().to_string_lossy();
            it.file_type().is_dir() || names::is_document(&name)
        };
        let is_named =
            |name: &str| engines::words(command).any(|it| Path::new(it).starts_with(name));
        let mut folder = self.root().to_owned();
        loop {
            let mut entries = handed_in::entries(&folder)?;
            entries.retain(|it| {
                !names::is_hidden(&it.name)
                    && names::archive(&it.name).is_none()
                    && !WalkDir::new(&it.path)
                        .into_iter()
                        .flatten()
                        .all(|it| is_document(&it))
            });
            match entries.pop() {
                Some(only) if entries.is_empty() && only.is_folder => {
                    if folder != self.root() && is_named(&only.name) {
                        return Ok(folder);
                    }
                    folder = only.path;
                }
                _ => return restore_names(&folder).map(|()| folder),
            }
        }
    }
}

/// The name of an engine's file without a platform's suffix, and safe to put into a command.
fn safe_name(file: &Path, language: &Language) -> PathBuf {
    let plain = names::plain(&file.file_name().unwrap_or_default().to_string_lossy());
    let is_safe = |it: char| it.is_ascii_alphanumeric() || "_.".contains(it);
    if plain.eq_ignore_ascii_case(language.file) {
        language.file.into()
    } else if plain.chars().all(is_safe) {
        plain.into()
    } else {
        format!("submitted_{}", language.file).into()
    }
}

/// Copies `log-1.py` to `log.py`, unless that exists. Of several numbers, the highest wins.
fn restore_names(folder: &Path) -> Result<(), Failure> {
    let mut files = handed_in::entries(folder)?;
    files.retain(|it| it.path.is_file() && !it.path.is_symlink());
    // Go would compile both, and imports no file by its name.
    files.retain(|it| it.path.extension().is_none_or(|it| it != "go"));
    files.sort_by_cached_key(|it| names::numbered(&it.name));
    for file in files.iter().rev() {
        let plain = folder.join(names::plain(&file.name));
        if fs::symlink_metadata(&plain).is_err() {
            copy_file(&file.path, &plain)?;
        }
    }
    Ok(())
}

/// Go compiles all files of a folder together. So this removes `chosen` with its other versions,
/// and a library that was uploaded without its folder.
fn remove_rivals(folder: &Path, chosen: &Path, language: &Language) -> Result<(), Failure> {
    let has_line = |file: &Path, start: &str| {
        text::read(file).is_ok_and(|text| text.lines().any(|line| line.starts_with(start)))
    };
    let is_main = has_line(chosen, language.main);
    for Entry { path, .. } in handed_in::entries(folder)? {
        let is_rival = || {
            path == chosen
                || is_main && has_line(&path, language.main)
                || has_line(&path, "package course")
        };
        if path.extension() == Path::new(language.file).extension() && path.is_file() && is_rival()
        {
            fs::remove_file(&path).map_err(|error| Failure::file("delete", &path, &error))?;
        }
    }
    Ok(())
}

/// Copies a file. Code becomes UTF-8 with Unix line endings.
fn copy_file(from: &Path, to: &Path) -> Result<(), Failure> {
    let failed = |error| Failure::file("copy", from, &error);
    fs::create_dir_all(to.parent().unwrap_or(to)).map_err(failed)?;
    let is_small = fs::metadata(from).map_err(failed)?.len() <= MAX_BYTES;
    let is_code = engines::is_source(to) || to.extension().is_none_or(|it| it == "mod");
    if is_small && is_code {
        let bytes = copy::read_bytes(from)?;
        let bytes = match text::decode(&bytes) {
            Ok(text) => text.into_bytes(),
            // A shell accepts a comment in any encoding, but no carriage return.
            Err(_) if to.extension().is_some_and(|it| it == "sh") => {
                bytes.into_iter().filter(|it| *it != b'\r').collect()
            }
            Err(_) => bytes,
        };
        fs::write(to, bytes).map_err(failed)?;
    } else {
        fs::copy(from, to).map_err(failed)?;
    }
    // Archives and uploads lose the permission to execute a file.
    #[cfg(unix)]
    fs::set_permissions(to, std::os::unix::fs::PermissionsExt::from_mode(0o700)).map_err(failed)?;
    Ok(())
}

/// Recreates symbolic links, such as those in `node_modules`. A missing one shows when the engine
/// starts.
pub(super) fn link(links: Vec<(PathBuf, PathBuf)>) {
    for (target, place) in links {
        #[cfg(unix)]
        let _ = std::os::unix::fs::symlink(target, place);
        #[cfg(not(unix))]
        let _ = (target, place);
    }
}
