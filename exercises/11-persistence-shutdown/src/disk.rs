//! A simulated disk that can lose unsynced writes, for the task in `replace.rs`. You do not have to
//! change this file.
//!
//! It has one directory. As on a real disk, every process sees a change at once, but a power
//! failure may undo it until it has been synced:
//!
//! - A file may keep only its first few unsynced changes, or contain zeros instead of the data.
//! - The directory may keep only the first few unsynced changes to its file names.
//!
//! The tests use the rest of this module. They simulate a power failure after each step, and check
//! every possible resulting state.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// Why an operation failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failed(String);

impl fmt::Display for Failed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Failed {}

/// Maps each file name to an index into `Disk::files`.
type Names = BTreeMap<String, usize>;

/// The files in the directory, with their contents.
pub type Files = BTreeMap<String, Vec<u8>>;

/// A change to a file.
#[derive(Clone, Debug)]
enum Change {
    Empty,
    Append(Vec<u8>),
}

/// A file: its durable content and its unsynced changes.
#[derive(Clone, Debug, Default)]
struct File {
    synced: Vec<u8>,
    changes: Vec<Change>,
    /// What every process sees.
    seen: Vec<u8>,
}

/// A disk with one directory.
#[derive(Clone, Debug, Default)]
pub struct Disk {
    files: Vec<File>,
    /// The names that are durable.
    synced: Names,
    /// The names after each change since the last sync of the directory.
    changes: Vec<Names>,
    /// What every process sees.
    names: Names,
    /// A description of each operation so far.
    story: Vec<String>,
    /// How many more operations succeed before the process is killed.
    steps_left: Option<usize>,
    /// How many more operations succeed before one fails.
    fails_at: Option<usize>,
}

impl Disk {
    /// Creates an empty file. If the file exists, it is truncated.
    pub fn create(&mut self, name: &str) -> Result<(), Failed> {
        self.step(format!("create {name}"))?;
        if let Some(place) = self.names.get(name) {
            self.files[*place].change(Change::Empty);
            return Ok(());
        }
        self.files.push(File::default());
        let place = self.files.len() - 1;
        self.change_names(|names| {
            names.insert(name.to_owned(), place);
        });
        Ok(())
    }

    /// Appends bytes to a file.
    pub fn write(&mut self, name: &str, bytes: &[u8]) -> Result<(), Failed> {
        // A crash may happen in the middle.
        let (first, second) = bytes.split_at(bytes.len() / 2);
        for (half, bytes) in [("first", first), ("second", second)] {
            let length = bytes.len();
            self.step(format!("write the {half} {length} bytes to {name}"))?;
            self.file(name)?.change(Change::Append(bytes.to_vec()));
        }
        Ok(())
    }

    /// Makes the content of a file durable, but not its name.
    pub fn sync(&mut self, name: &str) -> Result<(), Failed> {
        let done = self.step(format!("sync {name}"));
        let file = self.file(name)?;
        // Even after a failure, the operating system treats the changes as written. So they are
        // lost.
        for change in file.changes.drain(..) {
            if done.is_ok() {
                change.make(&mut file.synced);
            }
        }
        done
    }

    /// Renames a file. If another file has the new name, it is replaced.
    pub fn rename(&mut self, from: &str, to: &str) -> Result<(), Failed> {
        self.step(format!("rename {from} to {to}"))?;
        let place = self.place(from)?;
        self.change_names(|names| {
            names.remove(from);
            names.insert(to.to_owned(), place);
        });
        Ok(())
    }

    /// Removes a file.
    pub fn remove(&mut self, name: &str) -> Result<(), Failed> {
        self.step(format!("remove {name}"))?;
        self.place(name)?;
        self.change_names(|names| {
            names.remove(name);
        });
        Ok(())
    }

    /// Makes the names in the directory durable.
    pub fn sync_directory(&mut self) -> Result<(), Failed> {
        self.step("sync the directory".to_owned())?;
        self.synced = self.names.clone();
        self.changes.clear();
        Ok(())
    }

    fn step(&mut self, what: String) -> Result<(), Failed> {
        if self.steps_left == Some(0) {
            return Err(Failed("the process was killed".to_owned()));
        }
        self.steps_left = self.steps_left.map(|left| left - 1);
        if self.fails_at == Some(0) {
            self.fails_at = None;
            self.story.push(format!("{what}: FAILS"));
            return Err(Failed(format!("cannot {what}: input/output error")));
        }
        self.fails_at = self.fails_at.map(|steps| steps - 1);
        self.story.push(what);
        Ok(())
    }

    fn place(&self, name: &str) -> Result<usize, Failed> {
        let place = self.names.get(name).copied();
        place.ok_or_else(|| Failed(format!("there is no file {name}")))
    }

    fn file(&mut self, name: &str) -> Result<&mut File, Failed> {
        let place = self.place(name)?;
        Ok(&mut self.files[place])
    }

    fn change_names(&mut self, change: impl FnOnce(&mut Names)) {
        change(&mut self.names);
        self.changes.push(self.names.clone());
    }
}

impl File {
    fn change(&mut self, change: Change) {
        change.make(&mut self.seen);
        self.changes.push(change);
    }

    /// Returns every state that the file can be in after a power failure.
    fn survivors(&self) -> BTreeSet<Vec<u8>> {
        let mut bytes = self.synced.clone();
        let mut zeros = self.synced.clone();
        let mut survivors = BTreeSet::from([bytes.clone()]);
        for change in &self.changes {
            change.make(&mut bytes);
            // The new length has reached the disk, but the bytes have not.
            change.make_zeros(&mut zeros);
            survivors.extend([bytes.clone(), zeros.clone()]);
        }
        survivors
    }
}

impl Change {
    fn make(&self, bytes: &mut Vec<u8>) {
        match self {
            Change::Empty => bytes.clear(),
            Change::Append(more) => bytes.extend_from_slice(more),
        }
    }

    fn make_zeros(&self, bytes: &mut Vec<u8>) {
        match self {
            Change::Empty => bytes.clear(),
            Change::Append(more) => bytes.resize(bytes.len() + more.len(), 0),
        }
    }
}

/// For the tests.
impl Disk {
    /// A disk on which these files are durable.
    pub fn with(files: &Files) -> Self {
        let mut disk = Disk::default();
        for (name, bytes) in files {
            disk.synced.insert(name.clone(), disk.files.len());
            disk.files.push(File {
                synced: bytes.clone(),
                changes: Vec::new(),
                seen: bytes.clone(),
            });
        }
        disk.names = disk.synced.clone();
        disk
    }

    /// Kills the process after `steps` operations.
    #[must_use]
    pub fn killed_after(mut self, steps: usize) -> Self {
        self.steps_left = Some(steps);
        self
    }

    /// Makes one operation fail after `steps` successful ones.
    #[must_use]
    pub fn failing_after(mut self, steps: usize) -> Self {
        self.fails_at = Some(steps);
        self
    }

    /// A description of each operation so far.
    pub fn story(&self) -> &[String] {
        &self.story
    }

    /// What the next process finds if this one is killed.
    pub fn after_a_kill(&self) -> Files {
        let names = self.names.iter();
        let files = names.map(|(name, place)| (name.clone(), self.files[*place].seen.clone()));
        files.collect()
    }

    /// Returns every state that the next process may find after a power failure.
    pub fn after_a_power_failure(&self) -> Vec<Files> {
        let mut all = BTreeSet::new();
        for names in std::iter::once(&self.synced).chain(&self.changes) {
            let mut found = vec![Files::new()];
            for (name, place) in names {
                let survivors = self.files[*place].survivors();
                found = found
                    .iter()
                    .flat_map(|files| survivors.iter().map(move |bytes| (files, bytes)))
                    .map(|(files, bytes)| {
                        let mut files = files.clone();
                        files.insert(name.clone(), bytes.clone());
                        files
                    })
                    .collect();
            }
            all.extend(found);
        }
        all.into_iter().collect()
    }
}
