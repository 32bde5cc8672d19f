//! Copies a repository's files into a separate workspace, and changes some files in the copy.
//!
//! The rule: the repository's own files are never written. Files of the copy that are up to date
//! are not written either, because cargo recompiles any source that is newer than its build output.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use toml::{Table, Value};

use crate::failure::Failure;

/// The contents of a copy's files, keyed by relative path.
pub type Files = BTreeMap<PathBuf, Vec<u8>>;

/// Returns the `Cargo.toml` of the workspace at `root`, with its member list replaced by `members`.
pub fn workspace(root: &Path, members: &[&str]) -> Result<Table, Failure> {
    let name = root.join("Cargo.toml");
    let wrong = |why: String| Failure::Failed(format!("{}: {why}", name.display()));
    let mut manifest: Table = read_text(&name)?
        .parse()
        .map_err(|error: toml::de::Error| wrong(error.to_string()))?;
    let workspace = manifest.get_mut("workspace").and_then(Value::as_table_mut);
    let workspace = workspace.ok_or_else(|| wrong("it is not a workspace".to_owned()))?;
    let members = members.iter().map(|member| Value::from(*member));
    workspace.insert("members".to_owned(), Value::Array(members.collect()));
    workspace.remove("default-members");
    workspace.remove("exclude");
    // The members use only some of the settings. A cargo without these lints warns about their
    // table instead, but not with `--quiet`.
    let allowed = toml::toml! {
        missing_lints_inheritance = "allow"
        unused_workspace_dependencies = "allow"
        unused_workspace_package_fields = "allow"
    };
    if let Some(lints) = workspace.get_mut("lints").and_then(Value::as_table_mut) {
        lints.insert("cargo".to_owned(), allowed.into());
    }
    Ok(manifest)
}

/// Makes `cargo` keep all its files in `target`. If the user has configured one build directory for
/// all workspaces, a copy's crates would otherwise replace the originals there.
pub fn build_in(cargo: &mut Command, target: &Path) {
    cargo.arg("--target-dir").arg(target);
    cargo.env("CARGO_BUILD_BUILD_DIR", target);
}

/// Reads a text file in UTF-8.
pub fn read_text(path: &Path) -> Result<String, Failure> {
    fs::read_to_string(path).map_err(|error| Failure::file("read", path, &error))
}

/// Folders with generated files.
pub const GENERATED: [&str; 3] = ["target", "node_modules", "__pycache__"];

/// Reads a folder below `root` with its subfolders, but without hidden and generated files.
pub fn gather(root: &Path, folder: &Path, files: &mut Files) -> Result<(), Failure> {
    let here = root.join(folder);
    let failed = |error: &_| Failure::file("read the folder", &here, error);
    for entry in fs::read_dir(&here).map_err(|error| failed(&error))? {
        let name = entry.map_err(|error| failed(&error))?.file_name();
        // Editors keep temporary files whose names start with a dot.
        let is_generated = GENERATED.iter().any(|generated| name == *generated);
        if is_generated || name.to_string_lossy().starts_with('.') {
            continue;
        }
        let name = folder.join(name);
        let path = root.join(&name);
        if path.is_dir() {
            gather(root, &name, files)?;
        } else {
            files.insert(name, read_bytes(&path)?);
        }
    }
    Ok(())
}

/// Makes a folder contain exactly these files, apart from hidden and generated ones. Files that are
/// up to date are not written, so cargo does not compile them again.
pub fn write(folder: &Path, files: &Files) -> Result<(), Failure> {
    let mut present = Files::new();
    if folder.is_dir() {
        gather(folder, Path::new(""), &mut present)?;
    }
    for name in present.keys().filter(|name| !files.contains_key(*name)) {
        let path = folder.join(name);
        fs::remove_file(&path).map_err(|error| Failure::file("delete", &path, &error))?;
    }
    for (name, content) in files {
        if present.get(name) != Some(content) {
            let path = folder.join(name);
            let parent = path.parent().unwrap_or(folder);
            fs::create_dir_all(parent).map_err(|error| Failure::file("create", parent, &error))?;
            fs::write(&path, content).map_err(|error| Failure::file("write", &path, &error))?;
        }
    }
    remove_empty_folders(folder)
}

/// Removes empty folders, because cargo would treat them as members of the workspace.
fn remove_empty_folders(folder: &Path) -> Result<(), Failure> {
    let failed = |error: &_| Failure::file("read the folder", folder, error);
    for entry in fs::read_dir(folder).map_err(|error| failed(&error))? {
        let path = entry.map_err(|error| failed(&error))?.path();
        if path.is_dir() {
            remove_empty_folders(&path)?;
            // This fails if the folder is not empty, which is intended.
            let _ = fs::remove_dir(&path);
        }
    }
    Ok(())
}

/// Reads a file.
pub fn read_bytes(path: &Path) -> Result<Vec<u8>, Failure> {
    fs::read(path).map_err(|error| Failure::file("read", path, &error))
}

/// Locks a folder until the returned file is dropped. `who` is the name of the calling command. No
/// other command uses this folder, so if the folder is already locked, the error says that another
/// instance of `who` is running.
pub fn lock(folder: &Path, who: &str) -> Result<File, Failure> {
    let name = folder.join("lock");
    let file = File::options()
        .write(true)
        .create(true)
        .truncate(false)
        .open(&name)
        .map_err(|error| Failure::file("open", &name, &error))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(fs::TryLockError::WouldBlock) => Err(Failure::Failed(format!(
            "another `{who}` is running in {}. Wait for it to finish",
            folder.display()
        ))),
        Err(fs::TryLockError::Error(error)) => Err(Failure::file("lock", &name, &error)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_written_folder_contains_exactly_the_given_files() {
        let folder = tempfile::tempdir().unwrap();
        let files = |names: &[&str]| -> Files {
            names
                .iter()
                .map(|name| (name.into(), name.as_bytes().to_vec()))
                .collect()
        };
        write(folder.path(), &files(&["a/old", "b/c/kept"])).unwrap();
        let kept = || {
            fs::metadata(folder.path().join("b/c/kept"))
                .unwrap()
                .modified()
                .unwrap()
        };
        let before = kept();
        write(folder.path(), &files(&["b/c/kept", "d"])).unwrap();
        let mut found = Files::new();
        gather(folder.path(), Path::new(""), &mut found).unwrap();
        assert_eq!(found, files(&["b/c/kept", "d"]));
        assert!(
            !folder.path().join("a").exists(),
            "a folder without files is removed"
        );
        assert_eq!(kept(), before, "an unchanged file is not written again");
    }
}
