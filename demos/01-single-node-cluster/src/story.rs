//! What `cargo run -p ch01-single-node-cluster -- --seed 1` prints.

use std::io::Write;

use raft_kernel::{Entry, MemoryStorage, RawNode, Role, Storage};

use crate::narration::describe_entry;
use crate::{NODE, Result, start, turn};

/// Prints how a single node elects itself leader.
pub fn tell(seed: u64, out: &mut dyn Write) -> Result<()> {
    let (mut raft, storage) = start(seed)?;
    writeln!(
        out,
        "Node {NODE} starts with an empty log and bootstraps a cluster of one."
    )?;

    let mut ticks = 0;
    let mut turns = 0;
    turns += settle(&mut raft, &storage, turns, out)?;

    writeln!(
        out,
        "\nNode {NODE} is a {} and waits to hear from a leader.",
        raft.role()
    )?;
    while raft.role() != Role::Leader {
        raft.tick()?;
        ticks += 1;
        if raft.has_ready() {
            writeln!(
                out,
                "Tick {ticks}: the election timeout has expired, so the node starts an election."
            )?;
            turns += settle(&mut raft, &storage, turns, out)?;
        }
    }

    writeln!(
        out,
        "\nNode {NODE} is the leader of term {}.",
        raft.status().hard_state.term
    )?;
    writeln!(
        out,
        "It took {ticks} ticks and {turns} turns of the loop. Its log:"
    )?;
    for entry in stored_entries(&storage)? {
        writeln!(out, "  {}", describe_entry(&entry))?;
    }
    Ok(())
}

/// Runs the loop until there is nothing left to do, and returns the number of turns. In the output,
/// the numbering of the turns continues from `earlier_turns`.
fn settle(
    raft: &mut RawNode<MemoryStorage>,
    storage: &MemoryStorage,
    earlier_turns: usize,
    out: &mut dyn Write,
) -> Result<usize> {
    let mut turns = 0;
    while raft.has_ready() {
        turns += 1;
        let seen = turn(raft, storage)?;
        write!(out, "\nReady {}\n{seen}", earlier_turns + turns)?;
    }
    Ok(turns)
}

/// Reads all entries that the storage holds. This excludes compacted entries.
pub fn stored_entries(storage: &impl Storage) -> Result<Vec<Entry>> {
    let (first, last) = (storage.first_index()?, storage.last_index()?);
    Ok(storage.entries(first..last + 1, u64::MAX)?.to_vec())
}
