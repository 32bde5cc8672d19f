//! Writes the trace of a cluster that loses its majority, for the diagram of chapter 17.

use std::error::Error;
use std::io::{Write, stdout};

use raft_kv_store::Store;
use raft_kv_store::api::{Command, Keys, Put, Range};
use raft_node::testing::SteppedCluster;
use trace::Writer;

type Nodes = SteppedCluster<Store>;

const HEADING: [(&str, &str); 4] = [
    ("title", "The survivor lacks an acknowledged write"),
    (
        "command",
        "cargo run -q -p recorders --example trace-lost-majority",
    ),
    ("nodes", "1 2 3"),
    ("unit", "steps"),
];

fn main() -> Result<(), Box<dyn Error>> {
    let mut nodes = Nodes::new(3)?;
    // The stored commit index lags behind. Repeat the write, so that a restarted node applies it.
    for _ in 0..2 {
        nodes.propose(1, &color("blue"))?;
        nodes.settle()?;
    }
    nodes.tick(1)?;
    nodes.settle()?;
    let start = nodes.step();
    let mut trace = Writer::begin(Vec::new(), words, &HEADING)?;
    for id in [1, 2, 3] {
        trace.stands(&nodes.status(id)?, nodes.log_range(id)?)?;
    }
    nodes.kill(3)?;
    trace.stops(3)?;

    let request = nodes.propose(1, &color("green"))?;
    trace.set_time(nodes.step() - start);
    trace.node(1, "is asked: put color = green")?;
    trace.stands(&nodes.status(1)?, nodes.log_range(1)?)?;
    while let Some(delivery) = nodes.deliver()? {
        let (sent, message) = (delivery.sent - start, &delivery.message);
        trace.set_time(nodes.step() - start);
        if delivery.was_received {
            trace.arrives(sent, message)?;
            trace.stands(&nodes.status(message.to)?, nodes.log_range(message.to)?)?;
        } else {
            trace.unheard(sent, message, "node 3 is down")?;
        }
    }
    nodes.apply(1)?;
    nodes
        .answer(request)
        .ok_or("the client gets no answer")?
        .clone()?;
    trace.node(1, "tells the client: done")?;

    for id in [1, 2] {
        nodes.kill(id)?;
        trace.set_time(nodes.step() - start);
        trace.node(id, "loses its disk")?;
        trace.stops(id)?;
    }
    nodes.restart(3)?;
    trace.set_time(nodes.step() - start);
    trace.starts(3, nodes.status(3)?.hard_state.term)?;
    nodes.settle()?;
    trace.stands(&nodes.status(3)?, nodes.log_range(3)?)?;
    let all = Range {
        keys: Keys::all(),
        ..Range::default()
    };
    let found = nodes.machine(3)?.reader().view()?.range(&all)??;
    let value = &found.kvs.first().ok_or("the survivor has no key")?.value;
    trace.node(3, format!("has color = {}", value.escape_ascii()))?;
    // Ignore errors: the reader may have closed the pipe.
    let _ = stdout().write_all(&trace.into_inner());
    Ok(())
}

fn color(value: &'static str) -> Command {
    Command::Put(Put {
        key: "color".into(),
        value: value.into(),
        ..Put::default()
    })
}

fn words(command: &[u8]) -> String {
    match Nodes::command_in(command) {
        Some(Command::Put(put)) => format!("put color = {}", put.value.escape_ascii()),
        _ => "another command".to_owned(),
    }
}
