//! The files of a reader's crate.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::Path;

use crate::{Chapter, Page, Replay};

/// Where a chapter's folder has the reader's program. A node that runs there adds its data.
const PROGRAM: [&str; 5] = ["build.rs", "examples", "proto", "src", "tests"];
/// The tests that the reader does not type.
const NOT_TYPED: [&str; 3] = ["tests/checks", "tests/lesson.rs", "tests/story.rs"];

/// The reader's manifest is only on the pages. A chapter's own also builds its checks.
pub const MANIFEST: &str = "Cargo.toml";

/// The source files of a crate, as the reader types them.
#[derive(Debug, Default, Hash)]
pub struct Sources {
    /// The text of each file, by its path in the crate. The separator is `/`.
    pub files: BTreeMap<String, String>,
}

impl Sources {
    /// The program in the folder of a chapter or a sitting, with the manifest that the pages give.
    /// Fails if the folder or a page cannot be read, or if the pages give no manifest.
    pub fn finished(repository: &Path, chapter: Chapter) -> io::Result<Self> {
        let chapter = chapter.without_stories();
        let mut sources = Self::read(&chapter.finished(repository)?)?;
        let mut replay = Replay::of_manifests(repository);
        for page in Page::all(repository)? {
            replay.follow(&page)?;
            if page
                .ends
                .is_some_and(|it| it == chapter || it.last_sitting() == Some(chapter))
            {
                let mut typed = replay.sources(chapter.crate_folder())?.files;
                sources.files.extend(typed.remove_entry(MANIFEST));
                return Ok(sources);
            }
        }
        Err(io::Error::other(format!(
            "SUMMARY.md has no page of chapter {chapter}"
        )))
    }

    /// Reads the program in the folder of a chapter or a sitting, without a manifest.
    pub fn read(folder: &Path) -> io::Result<Self> {
        let mut sources = Self::default();
        sources.add_folder(folder, "")?;
        Ok(sources)
    }

    fn add_folder(&mut self, folder: &Path, prefix: &str) -> io::Result<()> {
        for entry in fs::read_dir(folder).map_err(|error| unreadable(folder, &error))? {
            let entry = entry?;
            let name = format!("{prefix}{}", entry.file_name().to_string_lossy());
            if !is_typed(&name) {
                continue;
            }
            let path = entry.path();
            if path.is_dir() {
                self.add_folder(&path, &format!("{name}/"))?;
            } else {
                self.files.insert(name, read_text(&path)?);
            }
        }
        Ok(())
    }

    /// Writes the files into `folder`, and creates it if necessary. Never overwrites a file.
    pub fn write(&self, folder: &Path) -> io::Result<()> {
        for (name, text) in &self.files {
            let path = folder.join(name);
            fs::create_dir_all(path.parent().unwrap_or(folder))?;
            io::Write::write_all(&mut fs::File::create_new(path)?, text.as_bytes())?;
        }
        Ok(())
    }
}

/// Whether this path in a chapter's folder belongs to the reader's program.
pub(crate) fn is_typed(name: &str) -> bool {
    let is_in = |folder: &&str| Path::new(name).starts_with(folder);
    PROGRAM.iter().any(is_in) && !NOT_TYPED.iter().any(is_in) && !name.split('/').any(is_litter)
}

/// Whether an editor or a file manager has left this file behind.
pub(crate) fn is_litter(file_name: &str) -> bool {
    file_name.starts_with(['.', '#']) || file_name.ends_with('~')
}

/// Reads a file with the line endings that it has in Git. An error names the file.
pub(crate) fn read_text(path: &Path) -> io::Result<String> {
    let text = fs::read_to_string(path).map_err(|error| unreadable(path, &error))?;
    Ok(text.replace("\r\n", "\n"))
}

fn unreadable(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(
        error.kind(),
        format!("cannot read {}: {error}", path.display()),
    )
}
