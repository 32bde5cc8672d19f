//! Reads the data of a stopped node.

use std::collections::BTreeMap;
use std::collections::hash_map::RandomState;
use std::fs::{self, File};
use std::hash::{BuildHasher, Hasher};
use std::io::{self, BufReader};
use std::path::{Path, PathBuf};

use raft_kernel::{Entry, EntryId, Index};

use crate::disk::{Directory, Lock, RealDirectory, StoppedDirectory, reserve};
use crate::machine::Machine;
use crate::machine::encoding::Incompatible;
use crate::replica::{Effect, Replica};
use crate::store::open::{Files, Stores};
use crate::store::{LogReader, SnapshotFiles, SnapshotStore, Stable, StableFile, StoreError};
use crate::wal::{LogReport, WalReader};
use crate::work::{Recovered, recover};

/// The maximum size of the entries that are read at once, in bytes. A larger entry is read alone.
const AT_ONCE: u64 = 1 << 20;

/// Computes the state of a node from its newest snapshot and all later entries in its log, even
/// those that are not known to be committed. Returns the state with the index of the last entry
/// that it includes. Changes no files.
///
/// Pass the results of [`read_stopped`](crate::wal::read_stopped). If the log is damaged, the
/// result is the newest state that can be recovered. Entries after the damage are used if the
/// snapshot covers the entries that were lost.
///
/// # Errors
/// Fails if the state depends on a snapshot that is missing or damaged, or on a command that `M`
/// cannot decode.
pub fn state<M: Machine, D: Directory>(
    directory: &D,
    report: &LogReport,
    log: &WalReader<D>,
) -> Result<(Index, M), StoreError> {
    let mut replica = restore::<M, D>(directory, report.before_first.index)?;
    apply_up_to(&mut replica, log, report.last.index)?;
    let mut later = BTreeMap::new();
    report.visit_after_damage(directory, |entry| {
        if entry.index > replica.applied().index {
            // An entry supersedes all previously written entries at the same or a higher index.
            later.split_off(&entry.index);
            later.insert(entry.index, entry);
        }
    })?;
    for (index, entry) in later {
        if index != replica.applied().index + 1 {
            break;
        }
        apply(&mut replica, &entry)?;
    }
    replica.end_batch().map_err(StoreError::new)?;
    Ok((replica.applied().index, replica.into_machine()))
}

/// The extent of a node's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reach {
    /// The last entry of the log.
    pub last: EntryId,
    /// The last entry that the node has recorded as committed.
    pub commit: Index,
    /// Whether the node is the only voter, so that no other node can have a longer log.
    pub is_sole_voter: bool,
}

/// Calls `read` with the newest state of a stopped node, including the entries that are not known
/// to be committed. Unlike [`state`], this also works for a state machine that [keeps its own
/// state](Machine::save).
///
/// The files are recovered just as at startup: for example, a torn last write is dropped. The state
/// that `read` sees is not saved, so the node can still be started afterwards. If the
/// directory is read-only, its files are first copied to the system's temporary directory.
///
/// # Errors
/// Fails if the directory's node is missing, running or damaged, or never joined a cluster.
pub fn salvage<M: Machine, T>(
    directory: &Path,
    read: impl FnOnce(&M, Reach) -> T,
) -> Result<T, StoreError> {
    salvage_in(directory, &std::env::temp_dir(), read)
}

/// Salvages a node like [`salvage`]. If `directory` is read-only, its files are copied to a new
/// directory in `scratch`, which is removed afterwards.
///
/// # Errors
/// Fails like [`salvage`], or if the copy cannot be written.
pub fn salvage_in<M: Machine, T>(
    directory: &Path,
    scratch: &Path,
    read: impl FnOnce(&M, Reach) -> T,
) -> Result<T, StoreError> {
    with_replica(directory, scratch, |replica, reach| {
        read(replica.machine(), reach)
    })
}

/// Salvages a node like [`salvage_in`], with all of its replicated state.
pub(crate) fn with_replica<M: Machine, T>(
    directory: &Path,
    scratch: &Path,
    read: impl FnOnce(Replica<M>, Reach) -> T,
) -> Result<T, StoreError> {
    let no_node = || StoreError::new(format!("{} contains no node", directory.display()));
    if !directory.is_dir() {
        return Err(no_node());
    }
    // This takes the shared lock, whose error message tells the user to stop a running node.
    let stopped = StoppedDirectory::open(directory).map_err(StoreError::new)?;
    let saved = StableFile::inspect(&stopped)?.ok_or_else(no_node)?;
    if saved.identity.cluster == 0 {
        let why = format!("the node in {} never joined a cluster", directory.display());
        return Err(StoreError::new(why));
    }
    if StableFile::inspect(&RealDirectory::existing(directory)).is_ok() {
        drop(stopped);
        return recover_and_read(directory, saved, read);
    }
    // The files can be read, but not opened for writing.
    let name = format!(
        "salvage-{:016x}",
        RandomState::new().build_hasher().finish()
    );
    let copy = Scratch(scratch.join(name));
    copy_files(directory, &copy.0).map_err(|error| {
        let (from, to) = (directory.display(), copy.0.display());
        StoreError::new(format!(
            "{from} is read-only, and cannot be copied to {to}: {error}"
        ))
    })?;
    recover_and_read(&copy.0, saved, read)
        .map_err(|error| StoreError::new(format!("in a copy of {}: {error}", directory.display())))
}

/// A directory that is removed when this value is dropped.
struct Scratch(PathBuf);

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

/// Copies the data in a node's directory into a new one, which only this user can read.
fn copy_files(from: &Path, to: &Path) -> io::Result<()> {
    RealDirectory::open(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (name, path) = (entry.file_name(), entry.path());
        if name == reserve::NAME || name == "lost+found" {
            continue;
        }
        if entry.file_type()?.is_dir() {
            copy_files(&path, &to.join(name))?;
        } else if path.is_file() {
            // `fs::copy` would also copy permissions that forbid writing.
            let copy = || io::copy(&mut File::open(&path)?, &mut File::create(to.join(&name))?);
            copy().map_err(|error| io::Error::other(format!("{}: {error}", path.display())))?;
        }
    }
    Ok(())
}

fn recover_and_read<M: Machine, T>(
    directory: &Path,
    saved: Stable,
    read: impl FnOnce(Replica<M>, Reach) -> T,
) -> Result<T, StoreError> {
    let _lock = Lock::take(directory).map_err(StoreError::new)?;
    let stores = Files::default().open(directory)?;
    let stores = (stores.log, stores.stable, stores.snapshots);
    let Recovered {
        mut replica, start, ..
    } = recover(stores, saved, Some(directory), &M::open)?;
    apply_up_to(&mut replica, &start.log, start.log.last_index())?;
    replica.end_batch().map_err(StoreError::new)?;
    let reach = Reach {
        last: replica.applied(),
        commit: start.hard_state.commit,
        is_sole_voter: {
            let conf = replica.conf_state();
            conf.voters == [saved.identity.node] && conf.voters_outgoing.is_empty()
        },
    };
    Ok(read(replica, reach))
}

fn apply_up_to<M: Machine>(
    replica: &mut Replica<M>,
    log: &impl LogReader,
    last: Index,
) -> Result<(), StoreError> {
    let end = last + 1;
    while replica.applied().index + 1 < end {
        let next = replica.applied().index + 1;
        let entries = log.entries(next..end, AT_ONCE)?.unwrap_or_default();
        if entries.is_empty() {
            return Err(StoreError::new(format!("entry {next} cannot be read")));
        }
        entries.iter().try_for_each(|entry| apply(replica, entry))?;
    }
    Ok(())
}

fn apply<M: Machine>(replica: &mut Replica<M>, entry: &Entry) -> Result<(), StoreError> {
    // Pass no configuration, because it does not affect the state machine.
    if let Effect::Unsupported(why) = replica.apply(entry, None) {
        return Err(StoreError::new(Incompatible(why)));
    }
    Ok(())
}

/// The state in the newest snapshot, or the initial state if the log starts at index 1 and there is
/// no usable snapshot.
fn restore<M: Machine, D: Directory>(
    directory: &D,
    before: Index,
) -> Result<Replica<M>, StoreError> {
    let snapshots = SnapshotFiles::new(directory.clone());
    let restored = snapshots.newest().and_then(|newest| {
        let Some(info) = newest else {
            return Ok(Replica::new());
        };
        let at = EntryId {
            index: info.index,
            term: info.term,
        };
        let mut reader = BufReader::new(snapshots.open(&info)?);
        Replica::restore(at, info.conf_state, &mut reader).map_err(StoreError::new)
    });
    match restored {
        Err(_) if before == 0 => Ok(Replica::new()),
        Ok(replica) if replica.applied().index < before => Err(StoreError::new(format!(
            "there is no snapshot of the state after entry {before}"
        ))),
        restored => restored,
    }
}
