//! Writes the trace behind the diagram on chapter 1's page. The trace counts time in ticks.

use std::io::{self, Write};

use raft_kernel::{MemoryStorage, RawNode, Role, Storage};
use test_nodes::Result;
use test_nodes::single_node::{NODE, start, turn};
use trace::Writer;

/// The seed that the page uses.
const SEED: u64 = 7;

fn main() -> Result<()> {
    let heading = [
        ("title", "A single node elects itself leader"),
        (
            "command",
            "cargo run -q -p recorders --example trace-election",
        ),
    ];
    let mut trace = Writer::begin(io::stdout().lock(), no_command, &heading)?;

    let (mut raft, storage) = start(SEED)?;
    trace.starts(NODE, raft.status().hard_state.term)?;
    settle(&mut raft, &storage, &mut trace)?;

    let mut ticks = 0;
    while raft.role() != Role::Leader {
        raft.tick()?;
        ticks += 1;
        trace.set_time(ticks);
        if raft.has_ready() {
            trace.node(NODE, format_args!("election timeout after {ticks} ticks"))?;
            record_state(&raft, &storage, &mut trace)?;
        }
        settle(&mut raft, &storage, &mut trace)?;
    }
    Ok(())
}

/// Describes a command. This chapter has none.
fn no_command(bytes: &[u8]) -> String {
    format!("command {bytes:?}")
}

/// Runs the loop until it is idle. Records the node's state after each turn, because the node
/// becomes leader in `advance`, the last step of a turn.
fn settle(
    raft: &mut RawNode<MemoryStorage>,
    storage: &MemoryStorage,
    trace: &mut Writer<impl Write>,
) -> Result<()> {
    while raft.has_ready() {
        let seen = turn(raft, storage)?;
        trace.written(NODE, &seen.entries, seen.hard_state)?;
        trace.applies(NODE, &seen.committed)?;
        record_state(raft, storage, trace)?;
    }
    Ok(())
}

/// Records any changes in the node's state since the last call.
fn record_state(
    raft: &RawNode<MemoryStorage>,
    storage: &MemoryStorage,
    trace: &mut Writer<impl Write>,
) -> Result<()> {
    let log = (storage.first_index()?, storage.last_index()?);
    Ok(trace.stands(&raft.status(), log)?)
}
