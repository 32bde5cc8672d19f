//! An in-memory directory that behaves like a disk when the power fails.
//!
//! Until a file is synced, any combination of its written sectors may be on disk. Until the
//! directory is synced, the latest name changes may be lost. In addition, any change or sync can be
//! made to fail, so that a test can stop a program at each of its steps.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::disk::{DataFile, Directory};

/// The unit that a disk writes atomically, in bytes.
const SECTOR: usize = 512;

/// What happens to unsynced data in a crash.
pub enum Fate<'f> {
    /// It is kept, as after `kill -9`: the operating system still writes it.
    Kept,
    /// It is lost.
    Lost,
    /// The function decides whether to keep each change to a sector, a file length or a file name.
    /// If a name change is lost, all later name changes are lost too.
    Chosen(&'f mut dyn FnMut() -> bool),
}

impl Fate<'_> {
    fn keeps(&mut self) -> bool {
        match self {
            Fate::Kept => true,
            Fate::Lost => false,
            Fate::Chosen(choose) => choose(),
        }
    }
}

/// A directory in memory. Clones refer to the same directory.
#[derive(Clone, Debug, Default)]
pub struct SimulatedDirectory {
    state: Arc<Mutex<State>>,
}

#[derive(Debug, Default)]
struct State {
    names: BTreeMap<String, Arc<Mutex<Contents>>>,
    durable_names: BTreeMap<String, Arc<Mutex<Contents>>>,
    /// The name changes since the last sync, in order.
    name_changes: Vec<NameChange>,
    operations: u64,
    /// The number of the first operation that fails. All later ones fail too.
    fail_at: Option<u64>,
    /// The maximum total length of the files, in bytes.
    capacity: Option<u64>,
}

#[derive(Clone, Debug)]
enum NameChange {
    Set(String, Arc<Mutex<Contents>>),
    Removed(String),
}

#[derive(Clone, Debug, Default)]
struct Contents {
    bytes: Vec<u8>,
    durable: Vec<u8>,
}

/// An open file of a [`SimulatedDirectory`].
#[derive(Debug)]
pub struct SimulatedFile {
    contents: Arc<Mutex<Contents>>,
    directory: SimulatedDirectory,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl SimulatedDirectory {
    /// Creates an empty directory.
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the directory as it would be found after a crash at this point. Handles to the
    /// original directory do not affect the copy.
    #[must_use]
    pub fn after_crash(&self, mut fate: Fate<'_>) -> SimulatedDirectory {
        let state = lock(&self.state);
        let mut names = state.durable_names.clone();
        // A file system's journal preserves the order of name changes: if one is lost, all later
        // ones are lost too.
        for change in &state.name_changes {
            if !fate.keeps() {
                break;
            }
            match change {
                NameChange::Set(name, contents) => {
                    names.insert(name.clone(), Arc::clone(contents));
                }
                NameChange::Removed(name) => {
                    names.remove(name);
                }
            }
        }
        let survivors = names.into_iter().map(|(name, contents)| {
            let bytes = lock(&contents).after_crash(&mut fate);
            let contents = Contents {
                durable: bytes.clone(),
                bytes,
            };
            (name, Arc::new(Mutex::new(contents)))
        });
        let names: BTreeMap<_, _> = survivors.collect();
        let state = State {
            durable_names: names.clone(),
            names,
            capacity: state.capacity,
            ..State::default()
        };
        SimulatedDirectory {
            state: Arc::new(Mutex::new(state)),
        }
    }

    /// The number of operations that have changed or synced something.
    pub fn operations(&self) -> u64 {
        lock(&self.state).operations
    }

    /// Lets the next `operations` changes and syncs succeed, and all later ones fail. Reads never
    /// fail.
    pub fn fail_after(&self, operations: u64) {
        let mut state = lock(&self.state);
        state.fail_at = Some(state.operations.saturating_add(operations));
    }

    /// Limits the total length of the files to `bytes`. An operation that would make the files
    /// grow beyond the limit fails with [`StorageFull`](io::ErrorKind::StorageFull).
    pub fn set_capacity(&self, bytes: u64) {
        lock(&self.state).capacity = Some(bytes);
    }

    /// The total length of the files, in bytes.
    pub fn used(&self) -> u64 {
        lock(&self.state).used()
    }

    /// The contents of a file.
    pub fn read(&self, name: &str) -> Option<Vec<u8>> {
        let contents = lock(&self.state).names.get(name).cloned()?;
        let bytes = lock(&contents).bytes.clone();
        Some(bytes)
    }

    /// Creates or replaces a file, as if it had always been there.
    pub fn write(&self, name: &str, bytes: Vec<u8>) {
        let contents = Arc::new(Mutex::new(Contents {
            durable: bytes.clone(),
            bytes,
        }));
        let mut state = lock(&self.state);
        state.names.insert(name.to_owned(), Arc::clone(&contents));
        state.durable_names.insert(name.to_owned(), contents);
    }

    /// Counts an operation, or fails if it is due to fail.
    fn operate(&self) -> io::Result<MutexGuard<'_, State>> {
        let mut state = lock(&self.state);
        if state.fail_at.is_some_and(|at| state.operations >= at) {
            return Err(io::Error::other("the simulated disk fails"));
        }
        state.operations += 1;
        Ok(state)
    }

    fn file(&self, contents: Arc<Mutex<Contents>>) -> SimulatedFile {
        SimulatedFile {
            contents,
            directory: self.clone(),
        }
    }
}

impl State {
    fn used(&self) -> u64 {
        let lengths = self.names.values().map(|file| lock(file).bytes.len());
        lengths.sum::<usize>() as u64
    }

    fn free(&self) -> Option<u64> {
        Some(self.capacity?.saturating_sub(self.used()))
    }

    /// Fails unless a file can grow from the length `from` to the length `to`.
    fn check_growth(&self, from: u64, to: u64) -> io::Result<()> {
        if self
            .free()
            .is_some_and(|free| free < to.saturating_sub(from))
        {
            return Err(io::ErrorKind::StorageFull.into());
        }
        Ok(())
    }

    fn change(&mut self, change: NameChange) {
        match &change {
            NameChange::Set(name, contents) => {
                self.names.insert(name.clone(), Arc::clone(contents));
            }
            NameChange::Removed(name) => {
                self.names.remove(name);
            }
        }
        self.name_changes.push(change);
    }
}

impl Contents {
    fn after_crash(&self, fate: &mut Fate<'_>) -> Vec<u8> {
        let length = if self.bytes.len() == self.durable.len() || fate.keeps() {
            self.bytes.len()
        } else {
            self.durable.len()
        };
        let mut bytes = self.durable.clone();
        bytes.resize(length, 0);
        for (old, new) in bytes.chunks_mut(SECTOR).zip(self.bytes.chunks(SECTOR)) {
            let common = old.len().min(new.len());
            if old[..common] != new[..common] && fate.keeps() {
                old[..common].copy_from_slice(&new[..common]);
            }
        }
        bytes
    }
}

fn not_found() -> io::Error {
    io::ErrorKind::NotFound.into()
}

impl Directory for SimulatedDirectory {
    type File = SimulatedFile;

    fn create(&self, name: &str, length: u64) -> io::Result<SimulatedFile> {
        lock(&self.state).check_growth(0, length)?;
        let length = usize::try_from(length).map_err(io::Error::other)?;
        let contents = Arc::new(Mutex::new(Contents {
            bytes: vec![0; length],
            durable: Vec::new(),
        }));
        let set = NameChange::Set(name.to_owned(), Arc::clone(&contents));
        self.operate()?.change(set);
        Ok(self.file(contents))
    }

    fn open(&self, name: &str) -> io::Result<SimulatedFile> {
        let contents = lock(&self.state).names.get(name).cloned();
        Ok(self.file(contents.ok_or_else(not_found)?))
    }

    fn names(&self) -> io::Result<Vec<String>> {
        Ok(lock(&self.state).names.keys().cloned().collect())
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        let mut state = self.operate()?;
        let contents = state.names.get(from).cloned().ok_or_else(not_found)?;
        state.change(NameChange::Set(to.to_owned(), contents));
        // The old name is removed last, so that the file always has a name. After a crash, the file
        // may have both names.
        state.names.remove(from);
        state
            .name_changes
            .push(NameChange::Removed(from.to_owned()));
        Ok(())
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        let mut state = self.operate()?;
        if !state.names.contains_key(name) {
            return Err(not_found());
        }
        state.change(NameChange::Removed(name.to_owned()));
        Ok(())
    }

    fn sync_names(&self) -> io::Result<()> {
        let mut state = self.operate()?;
        state.durable_names = state.names.clone();
        state.name_changes.clear();
        Ok(())
    }

    fn describe(&self, name: &str) -> String {
        format!("simulated/{name}")
    }

    fn available_space(&self) -> Option<u64> {
        lock(&self.state).free()
    }
}

impl DataFile for SimulatedFile {
    fn length(&self) -> io::Result<u64> {
        Ok(lock(&self.contents).bytes.len() as u64)
    }

    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        let contents = lock(&self.contents);
        let offset = usize::try_from(offset).unwrap_or(usize::MAX);
        let there = contents.bytes.get(offset..).unwrap_or_default();
        let length = there.len().min(buffer.len());
        buffer[..length].copy_from_slice(&there[..length]);
        Ok(length)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let state = self.directory.operate()?;
        state.check_growth(self.length()?, offset + bytes.len() as u64)?;
        let mut contents = lock(&self.contents);
        let begin = usize::try_from(offset).map_err(io::Error::other)?;
        let end = begin + bytes.len();
        if contents.bytes.len() < end {
            contents.bytes.resize(end, 0);
        }
        contents.bytes[begin..end].copy_from_slice(bytes);
        Ok(())
    }

    fn set_length(&self, length: u64) -> io::Result<()> {
        let state = self.directory.operate()?;
        state.check_growth(self.length()?, length)?;
        let length = usize::try_from(length).map_err(io::Error::other)?;
        lock(&self.contents).bytes.resize(length, 0);
        Ok(())
    }

    fn sync(&self) -> io::Result<()> {
        let _operating = self.directory.operate()?;
        let Contents { bytes, durable } = &mut *lock(&self.contents);
        durable.clone_from(bytes);
        Ok(())
    }
}
