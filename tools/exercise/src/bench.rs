//! A copy of the exercises, in which the student's answers can be replaced with other answers.
//!
//! The copy is a separate workspace in `target/exercises`. It contains only the exercises, and
//! refers to the engine and the chapters at their original paths. A single cargo invocation
//! compiles the answers to many tasks. The rule: this module never writes to the student's own
//! files.

use std::env;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::Duration;

use catalogue::{FOLDER, Task};
use toml::{Table, Value};
use toolkit::copy::{Files, gather, lock, read_bytes, workspace, write};

use crate::compile::{self, Compiled, Place, Reader};
use crate::failure::Failure;
use crate::process::Patience;

/// The name of cargo's target folder, which is next to the copy's folder.
const TARGET: &str = "target";
/// Where a copy that shares the repository's target folder keeps the exercises. Cargo identifies a
/// member by its path within the workspace, so at the same path it would replace the student's build.
const SHARED_PREFIX: &str = "verified";

#[derive(Debug)]
pub(crate) struct Bench {
    root: PathBuf,
    folder: PathBuf,
    /// Cargo's target folder.
    target: PathBuf,
    /// The folder within the copy that contains `exercises`.
    prefix: &'static Path,
    /// The files of the copy, before answers replace the student's files.
    files: Files,
    /// Locks the folder. The system releases the lock when this program ends, even after a crash.
    _lock: File,
}

impl Bench {
    /// Reads the crates of these tasks from the repository at `root`.
    pub(crate) fn open(root: &Path, tasks: &[&Task]) -> Result<Self, Failure> {
        let (folder, lock) = lock_folder(root, "exercises")?;
        let mut files = Files::new();
        let workspace = manifest(root, &["exercises/*"])?;
        files.insert("Cargo.toml".into(), workspace.to_string().into());
        let lock_file = root.join("Cargo.lock");
        if lock_file.is_file() {
            files.insert("Cargo.lock".into(), read_bytes(&lock_file)?);
        }
        for task in tasks {
            let manifest = task.folder.join("Cargo.toml");
            files.insert(manifest.clone(), read_bytes(&root.join(manifest))?);
            for part in ["src", "tests"] {
                gather(root, &task.folder.join(part), &mut files)?;
            }
        }
        Ok(Bench {
            root: root.to_owned(),
            target: folder.join(TARGET),
            prefix: Path::new(""),
            folder,
            files,
            _lock: lock,
        })
    }

    /// Like [`Bench::open`], but reuses the libraries in the repository's target folder. Compiling
    /// then waits for any other cargo, so this is not for answers that have a time limit.
    pub(crate) fn open_shared(root: &Path, tasks: &[&Task]) -> Result<Self, Failure> {
        let mut bench = Bench::open(root, tasks)?;
        let workspace = manifest(root, &[&format!("{SHARED_PREFIX}/exercises/*")])?;
        bench
            .files
            .insert("Cargo.toml".into(), workspace.to_string().into());
        bench.prefix = Path::new(SHARED_PREFIX);
        bench.target = target_folder(root);
        Ok(bench)
    }

    /// Appends text to a task's test file in the copy.
    pub(crate) fn add_to_tests(&mut self, task: &Task, text: &str) {
        if let Some(tests) = self.files.get_mut(&task.tests()) {
            tests.extend_from_slice(text.as_bytes());
        }
    }

    /// Writes each answer into the file of its task, and compiles the tests of these tasks.
    pub(crate) fn compile(&self, answers: &[(&Task, String)]) -> Result<Compiled, Failure> {
        self.fill_in(answers)?;
        let tasks: Vec<_> = answers.iter().map(|(task, _)| *task).collect();
        let copy = self.copy();
        let place = Place {
            selects_all_packages: true,
            ..self.place(&copy)
        };
        compile::compile(place, &tasks)
    }

    /// Writes these answers into the copy, and compiles the tests of the tasks in `wanted`. Some
    /// answers may fail to compile, so this method builds as many test programs as it can within
    /// the time limit.
    pub(crate) fn attempt(
        &self,
        answers: &[(&Task, String)],
        wanted: &[&Task],
        limit: Option<Duration>,
    ) -> Result<Compiled, Failure> {
        self.fill_in(answers)?;
        let copy = self.copy();
        let patience = Patience {
            limit,
            remark: None,
        };
        compile::attempt(self.place(&copy), wanted, Reader::Later, patience)
    }

    /// An empty working directory for the programs under test.
    pub(crate) fn scratch(&self) -> Result<PathBuf, Failure> {
        empty_folder(self.folder.join("scratch"))
    }

    fn fill_in(&self, answers: &[(&Task, String)]) -> Result<(), Failure> {
        let mut files = self.files.clone();
        for (task, answer) in answers {
            files.insert(task.file(), answer.clone().into_bytes());
        }
        let placed = files.into_iter().map(|(name, content)| {
            if name.starts_with(FOLDER) {
                (self.prefix.join(name), content)
            } else {
                (name, content)
            }
        });
        write(&self.copy(), &placed.collect())
    }

    fn copy(&self) -> PathBuf {
        self.folder.join("copy")
    }

    fn place<'a>(&'a self, copy: &'a Path) -> Place<'a> {
        Place {
            root: &self.root,
            copy: Some((copy, &self.target)),
            selects_all_packages: false,
        }
    }
}

fn target_folder(root: &Path) -> PathBuf {
    root.join(env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into()))
}

/// Creates and locks the folder `name` in cargo's target folder.
pub(crate) fn lock_folder(root: &Path, name: &str) -> Result<(PathBuf, File), Failure> {
    let folder = target_folder(root).join(name);
    fs::create_dir_all(&folder).map_err(|error| Failure::file("make", &folder, &error))?;
    let lock = lock(&folder, "cargo exercise")?;
    Ok((folder, lock))
}

/// Creates `folder`, or deletes its contents.
pub(crate) fn empty_folder(folder: PathBuf) -> Result<PathBuf, Failure> {
    // The folder may not exist, and files that cannot be deleted do no harm.
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).map_err(|error| Failure::file("make", &folder, &error))?;
    Ok(folder)
}

/// A copy's `Cargo.toml`: the repository's settings, with other members.
pub(crate) fn manifest(root: &Path, members: &[&str]) -> Result<Table, Failure> {
    let mut manifest = workspace(root, members)?;
    let dependencies = manifest
        .get_mut("workspace")
        .and_then(|workspace| workspace.get_mut("dependencies"))
        .and_then(Value::as_table_mut);
    for (_, dependency) in dependencies.into_iter().flatten() {
        if let Some(path) = dependency.get_mut("path") {
            let below_root = path.as_str().unwrap_or_default().to_owned();
            *path = root.join(below_root).display().to_string().into();
        }
    }
    Ok(manifest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_copy_is_a_workspace_of_exercises_that_uses_the_repository_s_crates() {
        let root = tempfile::tempdir().unwrap();
        let text = "[workspace]\nmembers = ['a']\ndefault-members = ['a']\n\
                    [workspace.dependencies]\na = { path = 'a' }\nserde = '1'\n";
        fs::write(root.path().join("Cargo.toml"), text).unwrap();
        let manifest = manifest(root.path(), &["exercises/*"]).unwrap();
        let workspace = &manifest["workspace"];
        assert_eq!(
            workspace["members"],
            Value::Array(vec!["exercises/*".into()])
        );
        assert!(workspace.get("default-members").is_none());
        let path = workspace["dependencies"]["a"]["path"].as_str().unwrap();
        assert_eq!(Path::new(path), root.path().join("a"));
        assert_eq!(workspace["dependencies"]["serde"].as_str(), Some("1"));
    }
}
