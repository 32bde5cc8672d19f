//! A node's identity, term and vote, which it must never lose.

use std::io;

use raft_kernel::{NodeId, Term};

use super::StoreError;
use crate::disk::{self, DataFile, Directory};

/// The identity of a node, which never changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The id of the cluster, chosen at random by its founder. Nodes of different clusters refuse
    /// each other.
    pub cluster: u64,
    /// The node's id in the cluster.
    pub node: NodeId,
    /// Chosen at random when the node was created. A node that lost its disk gets a new
    /// incarnation, so that it cannot be mistaken for the node that it was before. This matters
    /// because a node without its disk has forgotten how it voted.
    pub incarnation: u64,
}

impl Identity {
    /// Whether this node has founded its cluster. A founder uses its own incarnation as the id of
    /// the cluster, so this needs no field on disk.
    pub(crate) fn is_founder(&self) -> bool {
        self.cluster == self.incarnation
    }
}

/// A node's identity, term and vote (Raft paper, figure 2).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stable {
    /// The node's identity.
    pub identity: Identity,
    /// The latest term that the node has seen.
    pub term: Term,
    /// The candidate that this node voted for in that term, if any.
    pub vote: Option<NodeId>,
}

/// Stores a [`Stable`].
pub trait StableStore: Send + 'static {
    /// The state that was saved last, if any.
    fn load(&self) -> Result<Option<Stable>, StoreError>;

    /// Saves the state, and returns once it would survive a power failure. A crash must leave
    /// either the whole old state or the whole new one.
    fn save(&mut self, stable: &Stable) -> Result<(), StoreError>;
}

/// A file with two copies of the state, which are written alternately. Each copy fits into one
/// sector, which a disk writes atomically. So both copies are readable after a crash. An unreadable
/// copy therefore indicates disk corruption.
///
/// ```text
/// offset  size  field
///      0     8  magic, "RSRVOTE\n"
///      8     4  version, 1
///     12     4  1 if there is a vote, else 0
///     16     8  how many times the state was saved
///     24     8  cluster
///     32     8  node
///     40     8  incarnation
///     48     8  term
///     56     8  vote
///     64     4  checksum of bytes 0 to 63
/// ```
///
/// The second copy begins at byte 4096, so that no disk writes both at once.
pub struct StableFile<D> {
    directory: D,
    saved: u64,
}

pub(super) const NAME: &str = "vote";
pub(super) const UNFINISHED: &str = "vote.tmp";
const MAGIC: [u8; 8] = *b"RSRVOTE\n";
const VERSION: u32 = 1;
const COPY: usize = 68;
const DISTANCE: u64 = 4096;

impl<D: Directory> StableFile<D> {
    /// Uses the file in this directory. The file need not exist yet.
    ///
    /// # Errors
    /// Fails if either copy is damaged. The damaged copy may have been the newer one, with a vote
    /// that must not be lost.
    pub fn open(directory: D) -> Result<Self, StoreError> {
        let mut file = StableFile {
            directory,
            saved: 0,
        };
        if let Some((saved, stable)) = file.read()? {
            file.saved = saved;
            // If an earlier write failed, the data just read may exist only in the page cache.
            // Write it again to make it durable. The bytes stay the same, because the node may yet
            // refuse this directory.
            let written = file.overwrite(&encode(saved, &stable));
            written.map_err(|error| file.failed("write", &error))?;
        }
        Ok(file)
    }

    /// Writes the copy with the current number into the existing file.
    fn overwrite(&self, bytes: &[u8]) -> io::Result<()> {
        let file = self.directory.open(NAME)?;
        file.write_at(bytes, self.saved % 2 * DISTANCE)?;
        file.sync()
    }

    /// Reads the file without changing anything. Returns `None` if there is none.
    ///
    /// # Errors
    /// Fails if the file cannot be read, or if a copy is damaged.
    pub fn inspect(directory: &D) -> Result<Option<Stable>, StoreError> {
        let file = StableFile {
            directory: directory.clone(),
            saved: 0,
        };
        file.load()
    }

    /// Removes the file, if there is one.
    pub(crate) fn remove(directory: &D) -> Result<(), StoreError> {
        disk::remove_if_there(directory, NAME).map_err(StoreError::new)
    }

    fn failed(&self, doing: &str, error: &io::Error) -> StoreError {
        StoreError::file(&self.directory, doing, NAME, error)
    }

    fn read(&self) -> Result<Option<(u64, Stable)>, StoreError> {
        let file = match self.directory.open(NAME) {
            Ok(file) => file,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(self.failed("open", &error)),
        };
        let mut newest: Option<(u64, Stable)> = None;
        for offset in [0, DISTANCE] {
            let mut bytes = [0; COPY];
            let read = file.read_at(&mut bytes, offset);
            read.map_err(|error| self.failed("read", &error))?;
            let copy = decode(&bytes).map_err(|why| {
                StoreError::new(format!(
                    "{}, byte {offset}: {why}. Nothing was changed. The node's last vote may be \
                     lost, so it must not run again: replace it with a new node",
                    self.directory.describe(NAME)
                ))
            })?;
            if newest.is_none_or(|(saved, _)| saved < copy.0) {
                newest = Some(copy);
            }
        }
        Ok(newest)
    }
}

fn encode(saved: u64, stable: &Stable) -> [u8; COPY] {
    let mut bytes = [0; COPY];
    let mut write = |at: usize, field: &[u8]| {
        bytes[at..at + field.len()].copy_from_slice(field);
    };
    write(0, &MAGIC);
    write(8, &VERSION.to_le_bytes());
    write(12, &u32::from(stable.vote.is_some()).to_le_bytes());
    write(16, &saved.to_le_bytes());
    write(24, &stable.identity.cluster.to_le_bytes());
    write(32, &stable.identity.node.to_le_bytes());
    write(40, &stable.identity.incarnation.to_le_bytes());
    write(48, &stable.term.to_le_bytes());
    write(56, &stable.vote.unwrap_or(0).to_le_bytes());
    let checksum = crc32fast::hash(&bytes[..COPY - 4]);
    bytes[COPY - 4..].copy_from_slice(&checksum.to_le_bytes());
    bytes
}

fn decode(bytes: &[u8; COPY]) -> Result<(u64, Stable), String> {
    let number4 = |at: usize| {
        let field = bytes[at..].first_chunk().copied();
        u32::from_le_bytes(field.unwrap_or_default())
    };
    let number8 = |at: usize| {
        let field = bytes[at..].first_chunk().copied();
        u64::from_le_bytes(field.unwrap_or_default())
    };
    if bytes[..8] != MAGIC {
        return Err("this is not a vote file".to_owned());
    }
    if crc32fast::hash(&bytes[..COPY - 4]) != number4(COPY - 4) {
        return Err("the data is damaged".to_owned());
    }
    if number4(8) != VERSION {
        return Err(format!("format version {} is not supported", number4(8)));
    }
    let stable = Stable {
        identity: Identity {
            cluster: number8(24),
            node: number8(32),
            incarnation: number8(40),
        },
        term: number8(48),
        vote: (number4(12) != 0).then(|| number8(56)),
    };
    Ok((number8(16), stable))
}

impl<D: Directory> StableStore for StableFile<D> {
    fn load(&self) -> Result<Option<Stable>, StoreError> {
        Ok(self.read()?.map(|(_, stable)| stable))
    }

    fn save(&mut self, stable: &Stable) -> Result<(), StoreError> {
        self.saved += 1;
        let bytes = encode(self.saved, stable);
        let write = || {
            if self.saved > 1 {
                return self.overwrite(&bytes);
            }
            // Write both copies before renaming the file into place.
            let file = self.directory.create(UNFINISHED, 2 * DISTANCE)?;
            file.write_at(&bytes, 0)?;
            file.write_at(&bytes, DISTANCE)?;
            file.sync()?;
            self.directory.rename(UNFINISHED, NAME)?;
            self.directory.sync_names()
        };
        write().map_err(|error| {
            disk::discard(&self.directory, UNFINISHED);
            self.failed("write", &error)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Fate, SimulatedDirectory};

    fn stable(term: Term, vote: Option<NodeId>) -> Stable {
        Stable {
            identity: Identity {
                cluster: 1,
                node: 2,
                incarnation: 3,
            },
            term,
            vote,
        }
    }

    #[test]
    fn a_crash_at_any_step_leaves_the_old_vote_or_the_new_one() {
        for operations in 0..20 {
            for seed in 0..8_u32 {
                let directory = SimulatedDirectory::new();
                directory.fail_after(operations);
                let mut saved = None;
                let mut tried = None;
                let mut file = StableFile::open(directory.clone()).expect("no file is needed");
                for term in 1..5 {
                    tried = Some(stable(term, Some(term)));
                    if file.save(&stable(term, Some(term))).is_err() {
                        break;
                    }
                    saved = tried;
                }
                let mut random = seed;
                let mut choose = || {
                    random = random.rotate_right(1) ^ 5;
                    random & 1 == 1
                };
                let after = directory.after_crash(Fate::Chosen(&mut choose));
                let found = StableFile::open(after)
                    .expect("a crash does no damage")
                    .load();
                let found = found.expect("the file is readable");
                assert!(
                    found == saved || found == tried,
                    "{found:?}, saved {saved:?}"
                );
            }
        }
    }

    #[test]
    fn no_changed_byte_restores_an_older_vote() {
        let directory = SimulatedDirectory::new();
        let mut file = StableFile::open(directory.clone()).expect("no file is needed");
        for term in 1..4 {
            file.save(&stable(term, None)).expect("the disk works");
        }
        let whole = directory.read(NAME).expect("the file exists");
        for at in 0..whole.len() {
            let mut changed = whole.clone();
            changed[at] ^= 0x10;
            directory.write(NAME, changed);
            let found = StableFile::open(directory.clone()).and_then(|file| file.load());
            match found {
                Ok(found) => assert_eq!(found, Some(stable(3, None)), "byte {at}"),
                Err(error) => assert!(error.to_string().contains("vote, byte"), "{error}"),
            }
        }
    }
}
