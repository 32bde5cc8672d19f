//! The files of the playground: its scripts and its WebAssembly modules.
//!
//! The name of their folder changes whenever their contents change, so a browser never mixes files
//! from different versions. A page loads none of them until a live cluster is nearly in view; see
//! `book/theme/live/start.js`.

pub(crate) mod board;
mod module;
mod offline;
pub(crate) mod still;
pub(crate) mod story;

use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;

use anyhow::{Context, Result};
use toolkit::wasm;

use crate::workspace::Workspace;
pub(crate) use module::add_target;

/// The folder of the scripts and styles.
pub(crate) const THEME: &str = "book/theme/live";

#[derive(Debug)]
pub(crate) struct Files {
    folder: String,
    files: Vec<(String, Vec<u8>)>,
}

impl Files {
    /// Compiles the modules and reads the other files. Returns `None` if the book
    /// has no playground, or if the module cannot be compiled on this computer.
    pub(crate) fn prepare(workspace: &Workspace) -> Result<Option<Self>> {
        if !workspace.has_package(wasm::PACKAGE) {
            return Ok(None);
        }
        let Some(compiler) = module::compiler() else {
            return Ok(None);
        };
        let root = &workspace.root;
        let mut modules = vec![(wasm::PACKAGE, module::playground(&compiler, root)?)];
        if workspace.has_package(module::STORIES) {
            modules.push((module::STORIES, module::stories(&compiler, root)?));
        }
        let scripts = read_files(&root.join(THEME), "", ".js")?;
        let mut files = read_files(&root.join(THEME), "", ".css")?;
        for (name, module) in modules {
            files.push((
                format!("{name}-offline.js"),
                offline::pack(&scripts, &module),
            ));
            files.push((format!("{name}.wasm"), module));
        }
        files.extend(scripts);
        // `cargo lab module` compiles the modified engines of the labs, which takes many minutes.
        // So do not compile them here: add only the modules that already exist.
        let modules = workspace.root.join(wasm::FOLDER);
        files.extend(read_files(&modules, "lab-", ".wasm")?);
        files.sort();
        let mut hasher = DefaultHasher::new();
        files.hash(&mut hasher);
        let folder = format!("playground-{:08x}", hasher.finish() >> 32);
        Ok(Some(Self { folder, files }))
    }

    /// The folder's name in the site.
    pub(crate) fn folder(&self) -> &str {
        &self.folder
    }

    /// Whether there is a file with this name.
    pub(crate) fn contain(&self, name: &str) -> bool {
        self.files.iter().any(|(file, _)| file == name)
    }

    /// Writes the files into the site.
    pub(crate) fn write(&self, site: &Path) -> Result<()> {
        let folder = site.join(&self.folder);
        fs::create_dir_all(&folder)
            .with_context(|| format!("cannot create {}", folder.display()))?;
        for (name, content) in &self.files {
            let path = folder.join(name);
            fs::write(&path, content)
                .with_context(|| format!("cannot write {}", path.display()))?;
        }
        Ok(())
    }
}

/// Reads a folder's files, but only those whose names begin with `start` and end with `end`.
fn read_files(folder: &Path, start: &str, end: &str) -> Result<Vec<(String, Vec<u8>)>> {
    let failed = || format!("cannot read {}", folder.display());
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).with_context(failed)? {
        let path = entry.with_context(failed)?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if name.starts_with(start) && name.ends_with(end) {
            let content = fs::read(&path).with_context(failed)?;
            files.push((name.into_owned(), content));
        }
    }
    Ok(files)
}
