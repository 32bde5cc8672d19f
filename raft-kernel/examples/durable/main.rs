//! Three nodes with a file each, which keep adding 1 to a sum until you kill them.
//!
//! The crate's documentation has the commands, and explains the duties D1 to D27.

// ANCHOR: program
use std::collections::{BTreeMap, VecDeque};
use std::fs::{self, File};
use std::hash::{BuildHasher, RandomState};
use std::io::Write;
use std::path::{Path, PathBuf};

use bincode::config::standard;
use raft_kernel::{Config, Entry, Error, HardState, Index, MemoryStorage, Message, NodeId};
use raft_kernel::{Payload, Proposed, RawNode, Role, Term};

/// D13: every error that is returned ends the process.
type Result<T = ()> = std::result::Result<T, Box<dyn std::error::Error>>;
/// A file has a header, and then a record for each write.
type Record = (Vec<Entry>, Option<HardState>);

const FOUNDERS: [NodeId; 3] = [1, 2, 3];

struct Node {
    raft: RawNode<MemoryStorage>,
    path: PathBuf,
    file: File,
    _lock: File,
    proposals: BTreeMap<Index, Term>,
    sum: u64,
    applied: Index,
}

impl Node {
    fn open(id: NodeId, path: PathBuf) -> Result<Node> {
        let lock = File::create(path.with_extension("lock"))?;
        lock.try_lock()?; // D1
        let bytes = fs::read(&path)?; // D1, D2: without its own file, a node stays off.
        let records = bytes.strip_prefix(header(id).as_bytes());
        let mut rest = records.ok_or("the file is not this node's")?;
        let storage = MemoryStorage::new();
        while let Some((body, next)) = split_record(rest) {
            let (record, _) = bincode::serde::decode_from_slice(body, standard())?;
            remember(&storage, &record)?;
            rest = next;
        }
        // D3, D14: only the last record can be torn.
        if (1..rest.len()).any(|at| split_record(&rest[at..]).is_some()) {
            return Err("a synced record is damaged, so this node must stay off".into());
        }
        let file = replace(&path, &bytes[..bytes.len() - rest.len()])?; // D3, D4
        let mut config = Config::new(id); // D5: `applied` is 0, so the log is applied again.
        config.seed = RandomState::new().hash_one(id); // D6
        let mut raft = RawNode::new(&config, storage)?;
        match raft.bootstrap(FOUNDERS.map(|id| (id, ""))) {
            Ok(()) | Err(Error::AlreadyBootstrapped) => {} // D2
            Err(error) => return Err(error.into()),
        }
        Ok(Node {
            raft,
            path,
            file,
            _lock: lock,
            proposals: BTreeMap::new(),
            sum: 0,
            applied: 0,
        })
    }

    /// Passes one input to the engine. Then persists, sends and applies, in that order (D7).
    fn turn(&mut self, input: Input, network: &mut VecDeque<Message>) -> Result {
        let result = match input {
            Input::Tick => self.raft.tick(),
            Input::Message(message) => self.raft.step(message),
            Input::Add(number) => self.raft.propose(number.to_le_bytes().to_vec()).map(|it| {
                if let Proposed::Appended { index, term } = it {
                    self.proposals.insert(index, term);
                }
            }),
        };
        match result {
            Err(error @ Error::LostEntries { .. }) => {
                fs::rename(&self.path, self.path.with_extension("lost"))?; // D14: no restart.
                sync_parent(&self.path)?;
                return Err(error.into());
            }
            Err(error) if error.is_fatal() => return Err(error.into()),
            Err(error) => eprintln!("{error}"), // D11
            Ok(()) => {}
        }
        while self.raft.has_ready() {
            let mut ready = self.raft.ready()?;
            if ready.append.snapshot.is_some() {
                return Err("this loop cannot install a snapshot".into());
            }
            let record = (ready.append.entries.to_vec(), ready.append.hard_state);
            if !record.0.is_empty() || record.1.is_some() {
                self.file.write_all(&encode(&record)?)?; // D8
                self.file.sync_data()?; // D3, D23: even without `must_sync`.
                remember(self.raft.storage(), &record)?;
            }
            network.extend(ready.take_messages()); // D11, D12: never full, and never blocks.
            for entry in &ready.apply.entries {
                self.apply(entry)?;
            }
            self.raft.advance(ready)?;
        }
        Ok(())
    }

    /// D10: the new state depends only on the old one and the entry.
    fn apply(&mut self, entry: &Entry) -> Result {
        match &entry.payload {
            Payload::Command(command) => {
                let number = u64::from_le_bytes(command[..].try_into()?);
                self.sum = self.sum.wrapping_add(number);
            }
            Payload::ConfChange(change) => match self.raft.apply_conf_change(change) {
                Ok(_) | Err(Error::ConfChange(_)) => {} // D22
                Err(error) => return Err(error.into()),
            },
            Payload::Empty => {}
        }
        self.applied = entry.index;
        // D15: success needs this index and this term. D16: nothing is ever retried.
        if self.proposals.remove(&entry.index) == Some(entry.term) {
            println!("at index {}, the sum is {}", self.applied, self.sum);
        }
        Ok(())
    }
}

enum Input {
    Tick,
    Message(Message),
    Add(u64),
}

fn header(id: NodeId) -> String {
    format!("node {id}, founders {FOUNDERS:?}\n")
}

fn remember(storage: &MemoryStorage, (entries, hard_state): &Record) -> Result {
    storage.append(entries)?; // D9: this replaces the old tail.
    if let Some(hard_state) = hard_state {
        storage.set_hard_state(*hard_state);
    }
    Ok(())
}

/// Returns a checksum, a length and a body.
fn encode(record: &Record) -> Result<Vec<u8>> {
    let body = bincode::serde::encode_to_vec(record, standard())?;
    let checked = [&u32::try_from(body.len())?.to_le_bytes(), &body[..]].concat();
    Ok([&crc32fast::hash(&checked).to_le_bytes(), &checked[..]].concat())
}

/// Returns the first record's body and what follows it, unless that record is damaged.
fn split_record(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (checksum, checked) = bytes.split_first_chunk()?;
    let (length, rest) = checked.split_first_chunk()?;
    let (body, next) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
    let actual = crc32fast::hash(&checked[..length.len() + body.len()]);
    (actual.to_le_bytes() == *checksum).then_some((body, next))
}

/// Replaces a file atomically and durably.
fn replace(path: &Path, bytes: &[u8]) -> Result<File> {
    let mut file = File::create(path.with_extension("new"))?;
    file.write_all(bytes)?;
    file.sync_all()?;
    fs::rename(path.with_extension("new"), path)?;
    sync_parent(path)?;
    Ok(file)
}

/// Makes the name of `path` durable. Windows cannot open a directory in this way.
fn sync_parent(path: &Path) -> Result {
    if cfg!(unix) {
        File::open(std::path::absolute(path)?.with_file_name(""))?.sync_all()?;
    }
    Ok(())
}

/// D2: the only way to found the cluster. It fails if `dir` exists.
fn init(dir: &Path) -> Result {
    fs::create_dir(dir)?;
    for id in FOUNDERS {
        replace(&dir.join(format!("{id}.log")), header(id).as_bytes())?;
    }
    sync_parent(dir)
}

fn run(dir: &Path) -> Result {
    let (mut nodes, mut network) = (BTreeMap::new(), VecDeque::new());
    for id in FOUNDERS {
        let node = Node::open(id, dir.join(format!("{id}.log")));
        nodes.insert(id, node.map_err(|error| format!("node {id}: {error}"))?);
    }
    loop {
        std::thread::sleep(std::time::Duration::from_millis(100));
        for node in nodes.values_mut() {
            node.turn(Input::Tick, &mut network)?; // D11
            if node.raft.role() == Role::Leader {
                node.turn(Input::Add(1), &mut network)?;
            }
        }
        while let Some(message) = network.pop_front() {
            let node = nodes.get_mut(&message.to).ok_or("no such node")?;
            node.turn(Input::Message(message), &mut network)?;
        }
    }
}

fn main() -> Result {
    match &std::env::args().collect::<Vec<_>>()[..] {
        [_, command, dir] if command == "init" => init(dir.as_ref()),
        [_, command, dir] if command == "run" => run(dir.as_ref()),
        _ => Err("usage: durable init|run DIRECTORY".into()),
    }
}
// ANCHOR_END: program

#[cfg(test)]
mod tests;
