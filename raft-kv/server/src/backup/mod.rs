//! Backups: what `etcdctl snapshot save` stores, and how to create a member from it.
//!
//! A backup is a database of etcd, which etcd's own tools can restore. An extra bucket holds the
//! records. Older backups have the *stream format*, which is only read: the state, padding, and 8
//! bytes with the length of the state.
//!
//! In both formats, the size is a multiple of 512 bytes. In the file that `etcdctl` saves, the
//! backup is followed by its SHA-256, which takes 32 bytes. So the size of a complete file modulo
//! 512 is 32.
//!
//! The SHA-256 shows only that the file has not changed. So both formats also record the hash of the
//! keys as clients of the store read them: see [`check_against_source`].

mod bolt;
mod cluster;
mod export;
mod import;
mod schema;
#[cfg(test)]
mod tests;

use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use raft_kv_store::History;
use raft_kv_store::stream::Head;
use raft_node::store::StoreError;
use raft_node::{Image, Machine};
use sha2::{Digest, Sha256};
use tonic::Status;

use self::bolt::Database;
use self::cluster::Hashing;
pub use self::cluster::{InitialCluster, create_member, create_member_of};
use self::import::Import;
use crate::formats::{AUTH_RECORD, CUT_OFF_MARK, SOURCE_HASH, member_directory};
use crate::state::State;
use crate::state::access::{self, hashes::Scheme};

/// The length of the SHA-256, in bytes.
const HASH: usize = 32;

/// The length of a backup is a multiple of this, in bytes.
const BLOCK: u64 = 512;

/// The size of the trailing length field, in bytes.
const LENGTH: u64 = 8;

/// Why a backup cannot be restored.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RestoreError {
    /// The file cannot be read, is damaged, or has another format.
    #[error("cannot restore {}: {}", .0.display(), .1)]
    File(PathBuf, io::Error),
    /// The directory cannot be opened.
    #[error("cannot use {}: {}", .0.display(), .1)]
    Directory(PathBuf, io::Error),
    /// The directory cannot be written, or already has a member.
    #[error(transparent)]
    Import(#[from] StoreError),
}

/// Which program wrote a backup, and in which format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Origin {
    /// This program, in the stream format. etcd cannot restore it.
    Stream,
    /// This program, as a database of etcd.
    RaftKv,
    /// etcd.
    Etcd,
}

/// Whether a file must end with its SHA-256.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum HashCheck {
    /// It must, and the hash must match.
    #[default]
    Required,
    /// The hash is ignored. A database from etcd's data directory has none.
    Skipped,
}

/// The state that a backup is made from. Commands may go on while it is read.
pub(crate) struct Source {
    images: [Image; 2],
    history: History,
    /// Whether the member could not make sure that it has every acknowledged write.
    pub(crate) is_cut_off: bool,
}

impl Source {
    pub(crate) fn of(state: &State) -> io::Result<Self> {
        Ok(Source {
            images: [state.image()?, state.image()?],
            history: state.history(),
            is_cut_off: false,
        })
    }
}

/// A backup that is ready to be written in one pass.
pub(crate) struct Prepared {
    image: Image,
    /// The value of [`SOURCE_HASH`].
    source_note: Vec<u8>,
    meta: bolt::Meta,
}

impl Prepared {
    /// Goes through the state, to learn its hash and what the backup must begin with. Writes as many
    /// bytes to `measure` as the backup has, and ends early if flushing it fails.
    pub(crate) fn new(source: Source, measure: &mut dyn Write) -> io::Result<Self> {
        let [first, image] = source.images;
        let source_hash = source.history.hash_keys(&mut || measure.flush())?;
        let mut source_note = source_hash.to_le_bytes().to_vec();
        if source.is_cut_off {
            source_note.extend(CUT_OFF_MARK);
        }
        let meta = export::write_buckets(first, &source_note, measure)?;
        meta.write(measure)?;
        Ok(Prepared {
            image,
            source_note,
            meta,
        })
    }

    pub(crate) fn write(self, to: &mut dyn Write) -> io::Result<()> {
        self.meta.write(to)?;
        if export::write_buckets(self.image, &self.source_note, to)? != self.meta {
            return Err(io::Error::other("two images of the same state differ"));
        }
        Ok(())
    }
}

/// Removes what could sign tokens for the cluster. Below cluster version 5, a restored cluster signs
/// with `key`, so that one is replaced by its hash, which nobody without the backup can guess.
fn hide_token_keys(head: &mut Head) -> io::Result<()> {
    if let Some(record) = head.extras.get_mut(AUTH_RECORD) {
        let mut access = access::decode(Some(record)).map_err(unreadable)?;
        (access.key, access.private_key) = (Sha256::digest(access.key).into(), None);
        *record = access::encode(&access).map_err(unreadable)?;
    }
    Ok(())
}

/// Writes a backup and its SHA-256 to an empty file, as `etcdctl snapshot save` does.
pub fn save_state(state: &State, file: &mut File) -> io::Result<()> {
    let backup = Prepared::new(Source::of(state)?, &mut io::sink())?;
    let mut buffered = BufWriter::with_capacity(1 << 16, &mut *file);
    backup.write(&mut buffered)?;
    buffered.into_inner().map_err(io::Error::from)?;
    append_hash(file)
}

fn append_hash(file: &mut File) -> io::Result<()> {
    let size = file.stream_position()?;
    let hash = hash(file, size)?;
    file.write_all(&hash)?;
    file.sync_all()
}

/// Creates the first member of a new cluster from a backup.
///
/// # Errors
/// Fails if the file is damaged or not a snapshot of this program or of etcd, or if the directory
/// already has a member.
pub fn restore(file: &Path, directory: &Path) -> Result<(), RestoreError> {
    let state = open(file).and_then(|mut image| {
        let state = State::restore(&mut image)?;
        let hash = state.history().hash_keys(&mut || Ok(()))?;
        check_against_source(file, hash).map(|()| state)
    });
    let state = state.map_err(|error| RestoreError::File(file.into(), error))?;
    create_member(state, &member_directory(directory))
}

/// Checks a file written by `etcdctl snapshot save`, and returns a reader for the state in it.
///
/// # Errors
/// Fails if the file is damaged, or has another format.
pub fn open(file: &Path) -> io::Result<impl BufRead + use<>> {
    open_with(file, HashCheck::Required).map(|(state, _)| state)
}

/// Opens a file like [`open`], and also returns which program wrote it.
///
/// # Errors
/// Fails if the file is damaged, or has another format. So may the reader.
pub fn open_with(path: &Path, check: HashCheck) -> io::Result<(impl BufRead + use<>, Origin)> {
    let mut file = File::open(path)?;
    let is_database = begins_as_database(&file)?;
    let size = check_size_and_hash(&mut file, is_database, check)?;
    let (state, origin): (Box<dyn Read + Send + Sync>, _) = if is_database {
        let (import, origin) = Import::new(Database::open(file, size)?)?;
        (Box::new(import), origin)
    } else {
        let length = state_length(&mut file, size)?;
        file.rewind()?;
        (Box::new(file.take(length)), Origin::Stream)
    };
    Ok((BufReader::new(state), origin))
}

/// Compares `restored`, the [hash](raft_kv_store::View::hash) of the keys that a backup has given,
/// with that of the store that the backup came from. As in `HashKV`, 1 may stand for 0. A file of
/// etcd or of an older program records no such hash, and passes.
///
/// # Errors
/// Fails if the hashes differ, or if the file cannot be read.
pub fn check_against_source(path: &Path, restored: u32) -> io::Result<()> {
    match source_note(path)?.and_then(|it| noted_hash(&it)) {
        Some(source) if source != restored.max(1) => Err(invalid(format!(
            "the keys in the file have the hash {restored}, but those of the store that it came \
             from had {source}. Take a backup from another member, or pass --skip-hash-check to \
             use this one anyway"
        ))),
        _ => Ok(()),
    }
}

/// Whether a backup records that its member could reach no leader, so that it may lack acknowledged
/// writes. A file of etcd or of an older program never does, and neither does an unreadable one.
pub fn is_from_cut_off_member(path: &Path) -> bool {
    let note = source_note(path).ok().flatten().unwrap_or_default();
    note.get(size_of::<u32>()..)
        .is_some_and(|rest| rest.starts_with(CUT_OFF_MARK))
}

/// Whether a database of etcd began as a backup of this program, and still has that backup's keys.
/// `keys` is their [hash](raft_kv_store::View::hash) now.
///
/// # Errors
/// Fails if the file cannot be read.
pub fn has_keys_of_backup(path: &Path, keys: u32) -> io::Result<bool> {
    let mut file = File::open(path)?;
    let size = check_size_and_hash(&mut file, true, HashCheck::Skipped)?;
    let note = import::first_source_hash(&mut Database::open(file, size)?)?;
    Ok(note.and_then(|it| noted_hash(&it)) == Some(keys.max(1)))
}

fn noted_hash(note: &[u8]) -> Option<u32> {
    Some(u32::from_le_bytes(*note.first_chunk()?).max(1))
}

/// Reads the value of [`SOURCE_HASH`]. In the stream format, padding follows it.
fn source_note(path: &Path) -> io::Result<Option<Vec<u8>>> {
    let mut file = File::open(path)?;
    let is_database = begins_as_database(&file)?;
    let size = check_size_and_hash(&mut file, is_database, HashCheck::Skipped)?;
    if is_database {
        return import::source_hash(&mut Database::open(file, size)?);
    }
    let (length, mut padding) = (state_length(&mut file, size)?, Vec::new());
    file.seek(SeekFrom::Start(length))?;
    file.take(BLOCK).read_to_end(&mut padding)?;
    Ok(padding.strip_prefix(SOURCE_HASH.as_bytes()).map(Vec::from))
}

fn begins_as_database(file: &File) -> io::Result<bool> {
    let mut start = Vec::new();
    file.take(BLOCK).read_to_end(&mut start)?;
    Ok(bolt::has_magic(&start))
}

/// The length of the state in a backup of `size` bytes in the stream format.
fn state_length(file: &mut File, size: u64) -> io::Result<u64> {
    let mut length = [0; 8];
    file.seek(SeekFrom::Start(size - LENGTH))?;
    file.read_exact(&mut length)?;
    Ok(u64::from_le_bytes(length).min(size))
}

/// Returns the size of the backup, without its hash.
fn check_size_and_hash(file: &mut File, is_database: bool, check: HashCheck) -> io::Result<u64> {
    let total = file.metadata()?.len();
    let size = total.checked_sub(HASH as u64);
    match (size.filter(|size| size % BLOCK == 0 && *size > 0), check) {
        (Some(size), HashCheck::Required) => {
            let (hash, mut expected) = (hash(file, size)?, [0; HASH]);
            file.read_exact(&mut expected)?;
            if hash != expected {
                return Err(invalid("the file is damaged: its SHA-256 does not match"));
            }
            Ok(size)
        }
        (Some(size), HashCheck::Skipped) => Ok(size),
        (None, HashCheck::Skipped) if is_database => Ok(total),
        (None, _) if is_database => Err(invalid(
            "the file is incomplete: it does not end with a SHA-256. If it was copied from etcd's \
             data directory, pass --skip-hash-check",
        )),
        (None, _) => Err(invalid(
            "this is not a file from `etcdctl snapshot save`, or it is incomplete",
        )),
    }
}

/// The users whose password has a hash that only this program can verify. After a move to etcd, they
/// cannot log in until their password is set again.
pub fn users_locked_out_of_etcd(state: &State) -> Vec<String> {
    state.access().get().users_with(Scheme::Argon2)
}

/// The users whose password has a hash that this program cannot verify. They cannot log in until
/// their password is set again.
pub fn users_locked_out(state: &State) -> Vec<String> {
    state.access().get().users_with(Scheme::Unsupported)
}

/// Hashes the first `size` bytes, and leaves the file positioned after them.
fn hash(file: &mut File, size: u64) -> io::Result<[u8; HASH]> {
    file.rewind()?;
    let mut hash = Hashing(Sha256::new());
    io::copy(
        &mut BufReader::with_capacity(1 << 20, file.take(size)),
        &mut hash,
    )?;
    Ok(hash.0.finalize().into())
}

fn invalid(why: impl Into<String>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why.into())
}

#[allow(clippy::needless_pass_by_value, reason = "it is passed to `map_err`")]
fn unreadable(status: Status) -> io::Error {
    invalid(status.message().trim_start_matches("etcdserver: "))
}
