//! A student's progress.
//!
//! It is kept in `exercises/.progress`, which git ignores and `cargo clean` leaves alone:
//! `hints.toml` counts the hints shown, `done/` has the latest correct answer to each task, and
//! `backup/` has what `reset` replaced. The rule: backups are never deleted.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use catalogue::{COURSE, FOLDER, Task};

use crate::code;
use crate::copy;
use crate::failure::Failure;
use crate::text;

/// The maximum number of backups of a student's file. When it is reached, `back_up` fails instead
/// of deleting a backup.
const MAX_BACKUPS: usize = 50;

/// The progress in one task.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Status {
    /// The student's file has the starter's code.
    NotBegun,
    Begun,
    /// All claims hold for the current version of the file.
    Done,
    /// All claims held, but the file has changed since.
    ChangedSinceDone,
}

impl Status {
    pub(crate) fn words(self) -> &'static str {
        match self {
            Status::NotBegun => "not started",
            Status::Begun => "started",
            Status::Done => "done",
            Status::ChangedSinceDone => "changed since it passed",
        }
    }
}

/// The progress in all tasks, which is stored in a folder.
#[derive(Clone, Debug)]
pub(crate) struct Progress {
    root: PathBuf,
    folder: PathBuf,
}

impl Progress {
    pub(crate) fn of(root: &Path) -> Self {
        Progress {
            root: root.to_owned(),
            folder: root.join(FOLDER).join(".progress"),
        }
    }

    pub(crate) fn status(&self, task: &Task) -> Result<Status, Failure> {
        // The stages share one file, so it is expected to change after a stage is done.
        if task.is_stage() && self.done_file(task).exists() {
            return Ok(Status::Done);
        }
        let Ok(answer) = text::read(&self.root.join(task.file())) else {
            // An unreadable file must not stop commands for other tasks. `check` reports the error.
            return Ok(Status::Begun);
        };
        if code::is_same(&answer, &text::read(&self.root.join(task.starter()))?) {
            return Ok(Status::NotBegun);
        }
        if task.is_stage() && task.about.number > 1 {
            // A stage begins with the first edit after the stage before it has passed.
            let before = self
                .folder
                .join("done")
                .join(format!("{COURSE}.{}.rs", task.about.number - 1));
            let is_edited =
                text::read(&before).is_ok_and(|before| !code::is_same(&answer, &before));
            return Ok(if is_edited {
                Status::Begun
            } else {
                Status::NotBegun
            });
        }
        let done = self.done_file(task);
        if !done.exists() {
            return Ok(Status::Begun);
        }
        if text::read(&done)? == answer {
            Ok(Status::Done)
        } else {
            Ok(Status::ChangedSinceDone)
        }
    }

    /// Records that all claims hold for this answer.
    pub(crate) fn mark_done(&self, task: &Task, answer: &str) -> Result<(), Failure> {
        write(&self.done_file(task), answer)
    }

    /// Makes a task count as not done. The answer that passed is kept under another name.
    pub(crate) fn unmark_done(&self, task: &Task) -> Result<(), Failure> {
        let done = self.done_file(task);
        if !done.exists() {
            return Ok(());
        }
        let kept = done.with_extension("before-reset.rs");
        fs::rename(&done, kept).map_err(|error| Failure::file("rename", &done, &error))
    }

    /// The number of hints that the student has seen for the task with this `key`.
    pub(crate) fn hints(&self, key: &str) -> Result<usize, Failure> {
        Ok(self.read_hints()?.get(key).copied().unwrap_or(0))
    }

    pub(crate) fn set_hints(&self, key: &str, given: usize) -> Result<(), Failure> {
        let mut hints = self.read_hints()?;
        hints.insert(key.to_owned(), given);
        let text = toml::to_string(&hints).map_err(|error| {
            Failure::Failed(format!("cannot store the number of hints: {error}"))
        })?;
        write(&self.hints_file(), &text)
    }

    /// Copies the student's file and returns the path of the copy, or `None` if there is no file.
    pub(crate) fn back_up(&self, task: &Task) -> Result<Option<PathBuf>, Failure> {
        let file = self.root.join(task.file());
        if !file.exists() {
            return Ok(None);
        }
        let answer = copy::read_bytes(&file)?;
        let folder = self.folder.join("backup");
        for number in 1..=MAX_BACKUPS {
            let name = folder.join(format!("{}-{number}.rs", task.key()));
            if !name.exists() {
                write(&name, &answer)?;
                return Ok(Some(self.below_root(&name)));
            }
        }
        Err(Failure::Failed(format!(
            "{} already has {MAX_BACKUPS} copies of this task. Delete those that you do not need, \
             then try again",
            self.below_root(&folder).display()
        )))
    }

    /// Whether the student's file is identical to the starter.
    pub(crate) fn is_starter(&self, task: &Task) -> Result<bool, Failure> {
        let starter = text::read(&self.root.join(task.starter()))?;
        Ok(text::read(&self.root.join(task.file())).is_ok_and(|answer| answer == starter))
    }

    /// Replaces the student's file with the starter.
    pub(crate) fn restore_starter(&self, task: &Task) -> Result<(), Failure> {
        let starter = text::read(&self.root.join(task.starter()))?;
        write(&self.root.join(task.file()), &starter)
    }

    fn below_root(&self, path: &Path) -> PathBuf {
        path.strip_prefix(&self.root).unwrap_or(path).to_owned()
    }

    fn done_file(&self, task: &Task) -> PathBuf {
        self.folder.join("done").join(format!("{}.rs", task.key()))
    }

    fn hints_file(&self) -> PathBuf {
        self.folder.join("hints.toml")
    }

    fn read_hints(&self) -> Result<BTreeMap<String, usize>, Failure> {
        let file = self.hints_file();
        if !file.exists() {
            return Ok(BTreeMap::new());
        }
        toml::from_str(&text::read(&file)?).map_err(|error| {
            Failure::Failed(format!(
                "{} is damaged: {error}Delete it to start again with the first hint",
                self.below_root(&file).display()
            ))
        })
    }
}

/// Writes a file atomically.
pub(crate) fn write(path: &Path, content: impl AsRef<[u8]>) -> Result<(), Failure> {
    let failed = |error: &_| Failure::file("write", path, error);
    if let Some(folder) = path.parent() {
        fs::create_dir_all(folder).map_err(|error| failed(&error))?;
    }
    let mut beside = path.as_os_str().to_owned();
    beside.push(".tmp");
    fs::write(&beside, content).map_err(|error| failed(&error))?;
    fs::rename(&beside, path).map_err(|error| failed(&error))
}
