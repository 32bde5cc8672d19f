//! Backups, and new clusters that are made from them.
//!
//! [`Node::backup`] writes a backup while the cluster runs. [`restore`] turns it into the first node
//! of a new cluster. [`recover`] does the same with the directory of a survivor, after the majority
//! of a cluster is lost.
//!
//! # Steps
//!
//! 1. Stop all nodes, and keep them from restarting. If you cannot reach a machine, make sure that
//!    it stays off: a majority of the old members would go on serving beside the new cluster.
//! 2. On every machine, move the node's directory aside, if it still has one.
//! 3. On one machine only, call [`restore`] or [`recover`] to create the node's directory again.
//! 4. Start all nodes, in any order, with [`join`](crate::Builder::join) for every member's address
//!    and without [`bootstrap_with`](crate::Builder::bootstrap_with). With `bootstrap_with`, the
//!    empty nodes would found a cluster of their own if the restored one started late.
//! 5. Wait until [`joined`](Node::joined) has returned on every node. Until then, the cluster
//!    depends on its first members.
//!
//! The new cluster has its own id, so the old members cannot mix with it. The time and the cluster's
//! version continue from the backup or the survivor. Whatever came later is forgotten, including
//! the keys of [`Once`](crate::once::Once). Indexes continue at the Unix time in microseconds, and
//! terms in milliseconds. So if the machine's clock is right, they stay valid as fencing tokens.
//!
//! # Format
//!
//! A backup has this form, with the size of each field in bytes:
//!
//! ```text
//! MAGIC (8)  format version (4)  index (8)  term (8)  the schemas of the program's types
//! the cluster's state without members  the state machine's image  CRC-32 of all of that (4)
//! ```

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufReader, BufWriter, Read, Seek, Write};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use raft_kernel::{ConfState, EntryId, Index, NodeId};

use crate::disk::{Directory, Lock, RealDirectory, private_file};
use crate::import::{self, Data};
use crate::machine::{Image, Machine};
use crate::named::Schema;
use crate::node::Node;
use crate::random::random;
use crate::replica::{Member, Replica};
use crate::store::{Identity, SnapshotStore, Stable, StoreError, WriteSnapshot};
use crate::work::positions;
use crate::{codec, offline};

const MAGIC: [u8; 8] = *b"RAFTBACK";
const VERSION: u32 = 1;

/// Why a backup was not written.
#[derive(Debug)]
#[non_exhaustive]
pub enum BackupError {
    /// The node could not confirm that its state is current.
    Read(crate::error::Error),
    /// This file could not be written. An earlier file with its name is unchanged.
    Write(PathBuf, io::Error),
}

impl std::fmt::Display for BackupError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            BackupError::Read(error) => write!(f, "cannot read the state: {error}"),
            BackupError::Write(file, why) => write!(f, "cannot write {}: {why}", file.display()),
        }
    }
}

impl std::error::Error for BackupError {}

impl<M: Machine> Node<M> {
    /// Writes a [backup](crate::backup) to `file`, and returns the index of its last entry. It
    /// contains every command that was acknowledged before this call. Commands are applied while
    /// the file is written. The file appears, or replaces an older one, only once it is durable.
    pub async fn backup(&self, file: impl Into<PathBuf>) -> Result<Index, BackupError> {
        let file = file.into();
        let image = self.export().await.map_err(BackupError::Read)?;
        let path = file.clone();
        let writing = tokio::task::spawn_blocking(move || write::<M>(image?, &path));
        let written = writing.await.unwrap_or_else(|it| Err(io::Error::other(it)));
        written.map_err(|error| BackupError::Write(file, error))
    }
}

fn write<M: Machine>((last, image): (EntryId, Image), path: &Path) -> io::Result<Index> {
    let mut unfinished = path.as_os_str().to_owned();
    unfinished.push(format!(".{:016x}.tmp", random()));
    let written = (|| {
        let file = private_file().create_new(true).open(&unfinished)?;
        let mut to = BufWriter::new(Summing(&file, crc32fast::Hasher::new()));
        let mut head = Vec::new();
        codec::write(&(MAGIC, VERSION, last.index, last.term), &mut head)?;
        let schemas = positions::schemas::<M>().map(|it| it.map(Schema::in_first_format));
        codec::write(&schemas, &mut head)?;
        to.write_all(&head)?;
        image(&mut to)?;
        to.flush()?;
        (&file).write_all(&to.get_ref().1.clone().finalize().to_le_bytes())?;
        file.sync_all()?;
        fs::rename(&unfinished, path)?;
        let parent = path.parent().filter(|it| !it.as_os_str().is_empty());
        RealDirectory::existing(parent.unwrap_or(Path::new("."))).sync_names()
    })();
    if written.is_err() {
        let _ = fs::remove_file(&unfinished);
    }
    written.map(|()| last.index)
}

/// Computes the checksum of what is written through it.
struct Summing<W>(W, crc32fast::Hasher);

impl<W: Write> Write for Summing<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.0.write(bytes)?;
        self.1.update(&bytes[..written]);
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

/// Checks a backup. Returns its last entry, its schemas, and a reader for the state.
fn open(path: &Path) -> io::Result<(EntryId, Option<[Schema; 3]>, impl Read + use<>)> {
    let invalid = |why: String| io::Error::new(io::ErrorKind::InvalidData, why);
    let mut file = File::open(path)?;
    let head = codec::read::<([u8; 8], u32, u64, u64)>(&mut file);
    let Ok((MAGIC, version, index, term)) = head else {
        return Err(invalid("it is not a backup of a node".to_owned()));
    };
    if version != VERSION {
        let why = format!("it uses format {version}, but this program reads format {VERSION}");
        return Err(invalid(why));
    }
    let (start, length) = (
        file.stream_position()?,
        file.metadata()?.len().saturating_sub(4),
    );
    file.rewind()?;
    let mut sum = Summing(io::sink(), crc32fast::Hasher::new());
    io::copy(&mut (&file).take(length), &mut sum)?;
    // The next leader needs room for its own term and entries.
    if codec::read::<u32>(&mut file)? != sum.1.finalize() || index.max(term) > u64::MAX / 4 {
        return Err(invalid("it is damaged or incomplete".to_owned()));
    }
    file.seek(io::SeekFrom::Start(start))?;
    let mut state = BufReader::new(file).take(length.saturating_sub(start));
    Ok((EntryId { index, term }, codec::read(&mut state)?, state))
}

/// Creates the first node of a new cluster in `directory`, from a backup. Returns the index of the
/// backup's last entry. Do this on one machine only, as one of [these steps](self#steps). If the
/// call is interrupted, repeat it.
///
/// # Errors
/// Fails if the file is damaged, if `M` cannot read it, or if the directory already has a node.
pub fn restore<M: Machine>(file: &Path, directory: &Path) -> Result<Index, StoreError> {
    let failed = |error| StoreError::about(format!("cannot restore {}", file.display()), &error);
    let (last, schemas, mut state) = open(file).map_err(failed)?;
    // Any other state may not fit in memory. The node checks it when it starts.
    if let Some(now) = positions::schemas::<M>() {
        let mut replica = Replica::<M>::new();
        // A backup has no commands.
        let schemas = schemas.filter(|_| !M::IS_LENIENT);
        replica.misreads = schemas.and_then(|it| positions::misreads(&now[1..], &it[1..]));
        let restored = replica.restore_over(last, ConfState::default(), &mut state);
        restored.map_err(failed)?;
        state = open(file).map_err(failed)?.2;
    }
    let incarnation = random();
    let members = sole_member(incarnation);
    let cluster = Replica::<M>::with_members(&mut state, members).map_err(failed)?;
    create::<M>(directory, incarnation, last, |to| {
        io::copy(&mut cluster.chain(state), to).map(|_| ())
    })
}

/// Creates the first node of a new cluster in `directory`, from the directory of a stopped
/// `survivor`. Returns the index of the last entry. Use this only if the majority of a cluster is
/// lost for good, and on one machine only, as one of [these steps](self#steps). Choose the survivor
/// whose [`Reach::last`](offline::Reach) has the highest term, and among those the highest index.
/// [`offline::salvage`] shows it.
///
/// The new cluster has all entries of the survivor, also those that were never acknowledged.
/// Commands that reached only the lost members are missing. The survivor's data stays in place.
///
/// # Errors
/// Fails like [`offline::salvage`], or if `directory` already has a node.
pub fn recover<M: Machine>(survivor: &Path, directory: &Path) -> Result<Index, StoreError> {
    offline::with_replica(survivor, &std::env::temp_dir(), |replica: Replica<M>, _| {
        let incarnation = random();
        let members = sole_member(incarnation);
        let (last, image) = replica.export(members).map_err(StoreError::new)?;
        create::<M>(directory, incarnation, last, image)
    })?
}

/// The members of a new cluster.
fn sole_member(incarnation: u64) -> BTreeMap<NodeId, Member> {
    let member = Member {
        // The node publishes its real address when it starts.
        address: "127.0.0.1:0".to_owned(),
        incarnation,
    };
    BTreeMap::from([(1, member)])
}

fn create<M: Machine>(
    directory: &Path,
    incarnation: u64,
    last: EntryId,
    state: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> Result<Index, StoreError> {
    let unusable = |error| StoreError::about(format!("cannot use {}", directory.display()), &error);
    let files = RealDirectory::open(directory).map_err(unusable)?;
    let _lock = Lock::take(directory).map_err(StoreError::new)?;
    let identity = Identity {
        cluster: random(),
        node: 1,
        incarnation,
    };
    // Clients may have seen later entries. No cluster averages one of them in each microsecond.
    let now = UNIX_EPOCH.elapsed().unwrap_or_default();
    let micros = u64::try_from(now.as_micros()).unwrap_or_default();
    let first = EntryId {
        index: last.index.max(micros),
        term: last.term.max(micros / 1000),
    };
    let data = Data::<M> {
        stable: Stable {
            identity,
            term: first.term,
            vote: None,
        },
        state: None,
        entries: Vec::new(),
        commit: first.index,
    };
    import::write_with(&files, data, |snapshots| {
        let mut to = snapshots.create(first.index, first.term, &ConfState::of_voters([1]))?;
        state(&mut to).map_err(StoreError::new)?;
        to.finish().map(|_| first)
    })?;
    Ok(last.index)
}
