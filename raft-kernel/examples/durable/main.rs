//! Three nodes with a file each, which keep adding 1 to a sum until you kill them.
//!
//! The crate's documentation has the commands, and explains the duties D1 to D27.

// ANCHOR: types
use std::collections::{BTreeMap, VecDeque};
use std::fs::{self, File};
use std::hash::{BuildHasher, RandomState};
use std::io::{Seek, Write};
use std::path::{Path, PathBuf};

use raft_kernel::{AppendWork, Config, Entry, Error, HardState, Index, MemoryStorage, Message};
use raft_kernel::{NodeId, Payload, Proposed, RawNode, Role, Term};

/// D13: an error in a turn ends the process.
type Result<T = ()> = std::result::Result<T, Box<dyn std::error::Error>>;
/// One write, with its position in the file. Each has a line after the file's header.
/// Without snapshots, both the file and the `MemoryStorage` grow forever.
type Record = (u64, Vec<Entry>, Option<HardState>);

const FOUNDERS: [NodeId; 3] = [1, 2, 3];

enum Input {
    Tick,
    Message(Message),
    Add(u64),
}

struct Node {
    raft: RawNode<MemoryStorage>,
    path: PathBuf,
    file: File,
    _lock: File,
    proposals: BTreeMap<Index, Term>,
    sum: u64,
    applied: Index,
}
// ANCHOR_END: types

// ANCHOR: turn
impl Node {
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
                fs::rename(&self.path, self.path.with_extension("lost"))?; // D14: stay off.
                return sync_parent(&self.path).and(Err(error.into()));
            }
            Err(error) if error.is_fatal() => return Err(error.into()),
            Err(error) => eprintln!("{error}"), // D11
            Ok(()) => {}
        }
        while self.raft.has_ready() {
            let mut ready = self.raft.ready()?;
            self.persist(&ready.append)?;
            network.extend(ready.take_messages()); // D11, D12: this never blocks.
            for entry in &ready.apply.entries {
                self.apply(entry)?;
            }
            self.raft.advance(ready)?;
        }
        Ok(())
    }
}
// ANCHOR_END: turn

// ANCHOR: steps
impl Node {
    fn persist(&mut self, write: &AppendWork) -> Result {
        if write.snapshot.is_some() {
            return Err("this loop cannot install a snapshot".into());
        }
        if !write.entries.is_empty() || write.hard_state.is_some() {
            let position = self.file.stream_position()?;
            let record = (position, write.entries.to_vec(), write.hard_state);
            self.file.write_all(&line(&serde_json::to_vec(&record)?))?; // D8
            self.file.sync_data()?; // D3, D23: even without `must_sync`.
            remember(self.raft.storage(), &record)?;
        }
        Ok(())
    }

    /// D10: the new state depends only on the old one and the entry.
    fn apply(&mut self, entry: &Entry) -> Result {
        match &entry.payload {
            Payload::Command(command) => {
                // Only `Input::Add` proposes, so a newer version wrote any other command.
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
// ANCHOR_END: steps

// ANCHOR: open
impl Node {
    fn open(id: NodeId, path: PathBuf) -> Result<Node> {
        let lock = File::create(path.with_extension("lock"))?;
        lock.try_lock()?; // D1
        let bytes = fs::read(&path)?; // D1, D2: without its file, a node stays off.
        let (storage, mut kept) = (MemoryStorage::new(), header(id));
        let records = bytes.strip_prefix(&kept[..]).ok_or("wrong header")?;
        for json in records.split(|byte| *byte == b'\n').filter_map(checked) {
            let record: Record = serde_json::from_slice(json)?;
            // D3, D14: a crash tears only the last record, so one after a gap proves a loss,
            // and `CommitBeyondLog` cannot occur. A lost end passes for a torn write.
            if record.0 != kept.len() as u64 {
                return Err("a synced record is lost".into());
            }
            remember(&storage, &record)?;
            kept.extend(line(json));
        }
        let file = replace(&path, &kept)?; // D3, D4
        let mut config = Config::new(id); // D5: `applied` is 0, so the log is applied again.
        config.seed = RandomState::new().hash_one(id); // D6
        let mut raft = RawNode::new(&config, storage)?;
        match raft.bootstrap(FOUNDERS.map(|id| (id, ""))) {
            Ok(()) | Err(Error::AlreadyBootstrapped) => {} // D2: only founders call this.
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
}
// ANCHOR_END: open

// ANCHOR: records
fn header(id: NodeId) -> Vec<u8> {
    format!("node {id}, founders {FOUNDERS:?}\n").into_bytes()
}

fn remember(storage: &MemoryStorage, (_, entries, hard_state): &Record) -> Result {
    storage.append(entries)?; // D9: this replaces the old tail.
    if let Some(hard_state) = hard_state {
        storage.set_hard_state(*hard_state);
    }
    Ok(())
}

/// Has a newline at each end, so that damage to one cannot join two records.
fn line(json: &[u8]) -> Vec<u8> {
    let checksum = format!("\n{:08x} ", crc32fast::hash(json));
    [checksum.as_bytes(), json, b"\n"].concat()
}

/// Returns a line's JSON, unless the line is damaged.
fn checked(stored: &[u8]) -> Option<&[u8]> {
    let json = stored.get(9..)?;
    (line(json).trim_ascii() == stored).then_some(json)
}
// ANCHOR_END: records

// ANCHOR: files
/// Replaces a file atomically and durably.
fn replace(path: &Path, bytes: &[u8]) -> Result<File> {
    let mut file = File::create(path.with_extension("new"))?;
    file.write_all(bytes)?;
    file.sync_all()?;
    fs::rename(path.with_extension("new"), path)?;
    sync_parent(path)?;
    Ok(file)
}

/// Makes the name of `path` durable.
fn sync_parent(path: &Path) -> Result {
    let mut options = File::options();
    #[cfg(windows)] // It opens a directory only with `FILE_FLAG_BACKUP_SEMANTICS`.
    std::os::windows::fs::OpenOptionsExt::custom_flags(options.write(true), 0x0200_0000);
    let parent = std::path::absolute(path)?.with_file_name("");
    Ok(options.read(true).open(parent)?.sync_all()?)
}

/// D2: founds the cluster. On separate machines, create only each machine's own file.
/// D1: never create a lost file again.
fn init(dir: &Path) -> Result {
    fs::create_dir(dir)?;
    sync_parent(dir)?;
    for id in FOUNDERS {
        replace(&dir.join(format!("{id}.log")), &header(id))?;
    }
    Ok(())
}
// ANCHOR_END: files

// ANCHOR: run
fn run(dir: &Path) -> Result {
    let (mut nodes, mut network) = (BTreeMap::new(), VecDeque::new());
    for id in FOUNDERS {
        match Node::open(id, dir.join(format!("{id}.log"))) {
            Ok(node) => _ = nodes.insert(id, node),
            Err(error) => eprintln!("node {id} stays off: {error}"),
        }
    }
    if nodes.len() <= FOUNDERS.len() / 2 {
        return Err("there is no majority".into());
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
            if let Some(node) = nodes.get_mut(&message.to) {
                node.turn(Input::Message(message), &mut network)?;
            } else if let Some(sender) = nodes.get_mut(&message.from) {
                sender.raft.report_unreachable(message.to); // D11
            }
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
// ANCHOR_END: run

// Leave this out of a copy.
#[cfg(test)]
mod tests;
