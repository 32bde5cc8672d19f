//! Writes the trace behind the diagram on chapter 2's page. The trace counts time in turns of the
//! loop.

use std::io::{self, Write};

use raft_kernel::{MemoryStorage, Proposed, RawNode, Role, Storage};
use test_nodes::Result;
use test_nodes::command_list::{CommandList, propose, turn};
use test_nodes::single_node::{NODE, start};
use trace::Writer;

/// The seed that the page uses.
const SEED: u64 = 1;

fn main() -> Result<()> {
    let heading = [
        (
            "title",
            "Three commands become entries and reach the state machine",
        ),
        (
            "command",
            "cargo run -q -p recorders --example trace-commands",
        ),
        ("unit", "turns of the loop"),
    ];
    let mut trace = Writer::begin(io::stdout().lock(), describe_command, &heading)?;

    // Chapter 1 shows the election, so the trace starts after it.
    let (mut raft, storage) = start(SEED)?;
    let mut machine = CommandList::default();
    while raft.role() != Role::Leader {
        raft.tick()?;
        while raft.has_ready() {
            turn(&mut raft, &storage, &mut machine)?;
        }
    }
    record_state(&raft, &storage, &mut trace)?;

    for number in [10, 20, 30] {
        let Proposed::Appended { index, term } = propose(&mut raft, number)? else {
            return Err("a leader does not forward proposals".into());
        };
        let what = format_args!("appends command {number} as entry {index} of term {term}");
        trace.node(NODE, what)?;
    }
    let mut turns = 0;
    while raft.has_ready() {
        turns += 1;
        trace.set_time(turns);
        let seen = turn(&mut raft, &storage, &mut machine)?;
        trace.written(NODE, &seen.entries, seen.hard_state)?;
        trace.applies(NODE, &seen.committed)?;
        record_state(&raft, &storage, &mut trace)?;
    }
    trace.node(NODE, format_args!("its state machine holds {machine}"))?;
    Ok(())
}

/// Describes a command for the trace: its bytes as numbers.
fn describe_command(bytes: &[u8]) -> String {
    let numbers: Vec<String> = bytes.iter().map(u8::to_string).collect();
    format!("command {}", numbers.join(" "))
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
