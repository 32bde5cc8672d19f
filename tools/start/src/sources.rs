//! The files of a reader's crate.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use crate::chapter::SITTINGS_FOLDER;

/// Where a chapter's folder has the reader's program. A node that runs there adds its data.
const PROGRAM: [&str; 5] = ["build.rs", "examples", "proto", "src", "tests"];
/// The tests that the reader does not type.
const NOT_TYPED: [&str; 3] = ["tests/checks", "tests/lesson.rs", "tests/story.rs"];

/// The reader's manifests, as `NN.toml`. A chapter's own manifest also builds its demo.
pub const MANIFESTS: &str = "tools/start/manifests";

/// The source files of a crate, as the reader types them: without the book's anchor comments.
#[derive(Debug, Default)]
pub struct Sources {
    /// The text of each file, by its path in the crate. The separator is `/`.
    pub files: BTreeMap<String, String>,
}

impl Sources {
    /// Reads the reader's crate from `folder`, which is the folder of a chapter or a sitting.
    pub fn read(folder: &Path) -> io::Result<Self> {
        let mut sources = Self::default();
        sources.add_folder(folder, "")?;
        let manifest = fs::read_to_string(manifest_of(folder))?;
        sources
            .files
            .insert("Cargo.toml".into(), without_anchors(&manifest));
        Ok(sources)
    }

    fn add_folder(&mut self, folder: &Path, prefix: &str) -> io::Result<()> {
        for entry in fs::read_dir(folder)? {
            let entry = entry?;
            let name = entry.file_name().to_string_lossy().into_owned();
            if name.starts_with('.')
                || (prefix.is_empty() && !PROGRAM.contains(&name.as_str()))
                || NOT_TYPED.contains(&format!("{prefix}{name}").as_str())
            {
                continue;
            }
            let path = entry.path();
            if path.is_dir() {
                self.add_folder(&path, &format!("{prefix}{name}/"))?;
            } else {
                let text = without_anchors(&fs::read_to_string(path)?);
                self.files.insert(format!("{prefix}{name}"), text);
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

/// A sitting without a manifest of its own has its chapter's.
fn manifest_of(folder: &Path) -> PathBuf {
    let sittings = folder.parent().filter(|it| it.ends_with(SITTINGS_FOLDER));
    let chapter = sittings.and_then(Path::parent).unwrap_or(folder);
    let manifests = chapter.join("..").join("..").join(MANIFESTS);
    let [own, shared] = [folder, chapter].map(|folder| {
        let name = folder.file_name().unwrap_or_default().to_string_lossy();
        let number = name.split('-').next().unwrap_or_default();
        manifests.join(format!("{number}.toml"))
    });
    if own.is_file() { own } else { shared }
}

fn without_anchors(text: &str) -> String {
    let is_anchor = |line: &str| line.contains("ANCHOR:") || line.contains("ANCHOR_END:");
    let lines = text.lines().filter(|line| !is_anchor(line));
    lines.flat_map(|line| [line, "\n"]).collect()
}
