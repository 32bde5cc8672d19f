//! Writes the trace of two clients that increment the same counter. The diagram in chapter 14 is
//! drawn from this trace. The nodes run the real node code, one step at a time.

use std::io::{Write, stdout};
use std::process::ExitCode;

use raft_kernel::NodeId;
use raft_node::testing::SteppedCluster;
use test_services::store::{KeyValue, Keys, Operation, Outcome, Store, Txn};
use trace::Writer;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;
type Nodes = SteppedCluster<Store>;

const COUNTER: &str = "counter";

const HEADING: [(&str, &str); 4] = [
    ("title", "Two clients increment a counter at the same time"),
    (
        "command",
        "cargo run -q -p recorders --example trace-transaction",
    ),
    ("nodes", "2 1 3"),
    ("unit", "steps"),
];

fn main() -> ExitCode {
    let mut text = Vec::new();
    match run(&mut text) {
        // Ignore errors: the reader may have closed the pipe.
        Ok(()) => {
            let _ = stdout().write_all(&text);
            ExitCode::SUCCESS
        }
        Err(why) => {
            eprintln!("error: {why}");
            ExitCode::FAILURE
        }
    }
}

fn put(value: i64) -> Operation {
    Operation::Put(COUNTER.into(), value.to_string().into())
}

/// Returns a transaction that increments the counter if nobody has changed it since `seen` was
/// read. Otherwise, the transaction reads the counter again.
fn increment(seen: &KeyValue) -> Result<Txn> {
    let value: i64 = std::str::from_utf8(&seen.value)?.parse()?;
    Ok(Txn {
        compare: vec![(seen.key.clone(), seen.mod_revision)],
        success: vec![put(value + 1)],
        failure: vec![Operation::Get(Keys::one(&seen.key))],
    })
}

/// Describes a command built by [`increment`].
fn words(command: &[u8]) -> String {
    if let Some(txn) = Nodes::command_in(command)
        && let [(_, revision)] = &txn.compare[..]
        && let [Operation::Put(_, value)] = &txn.success[..]
    {
        let value = String::from_utf8_lossy(value);
        return format!("if revision {revision}, put {value}");
    }
    "another command".to_owned()
}

/// The nodes and their trace.
struct Story<W> {
    nodes: Nodes,
    trace: Writer<W>,
    /// The last step before the trace begins.
    begin: u64,
}

fn run(out: &mut Vec<u8>) -> Result<()> {
    let mut nodes = Nodes::new(3)?;
    // A node opens its session with its first command. Let each node propose one before the trace
    // begins.
    for (id, value) in [(1, 3), (2, 4), (3, 5)] {
        let txn = Txn {
            success: vec![put(value)],
            ..Txn::default()
        };
        nodes.propose(id, &txn)?;
        nodes.settle()?;
    }
    nodes.tick(1)?;
    nodes.settle()?;
    let mut story = Story {
        begin: nodes.step(),
        trace: Writer::begin(out, words, &HEADING)?,
        nodes,
    };
    for id in [1, 2, 3] {
        story.write_status(id)?;
    }

    let mut requests = Vec::new();
    for id in [2, 3] {
        let seen = story.read(id)?;
        requests.push((id, story.request(id, &seen)?));
    }
    while !requests.is_empty() {
        story.work()?;
        for (id, request) in std::mem::take(&mut requests) {
            let Some(answer) = story.nodes.answer(request).cloned() else {
                requests.push((id, request));
                continue;
            };
            if let Some(seen) = story.tell_answer(id, &answer?)? {
                requests.push((id, story.request(id, &seen)?));
            }
        }
    }
    Ok(())
}

impl<W: Write> Story<W> {
    fn note(&mut self, id: NodeId, what: &str) -> Result<()> {
        self.trace.set_time(self.nodes.step() - self.begin);
        self.trace.node(id, what)?;
        self.write_status(id)
    }

    /// Writes a node's state changes to the trace.
    fn write_status(&mut self, id: NodeId) -> Result<()> {
        let (status, log) = (self.nodes.status(id)?, self.nodes.log_range(id)?);
        Ok(self.trace.stands(&status, log)?)
    }

    /// Reads the counter from a node, as a client would.
    fn read(&mut self, id: NodeId) -> Result<KeyValue> {
        let store = self.nodes.machine(id)?;
        let found = store.range(&Keys::one(COUNTER.as_bytes()), store.revision());
        let seen = found
            .into_iter()
            .flatten()
            .next()
            .ok_or("there is no counter")?;
        Ok(seen)
    }

    /// Asks a node to increment the counter, as a client would.
    fn request(&mut self, id: NodeId, seen: &KeyValue) -> Result<u64> {
        let command = increment(seen)?;
        let request = self.nodes.propose(id, &command)?;
        let value = String::from_utf8_lossy(&seen.value);
        let what = format!(
            "a client has read {value}, of revision {}",
            seen.mod_revision
        );
        self.note(id, &what)?;
        Ok(request)
    }

    /// Applies entries on one node, or delivers a message if no node has any to apply.
    fn work(&mut self) -> Result<()> {
        let mut ids = self.nodes.ids().into_iter();
        if let Some(id) = ids.find(|id| self.nodes.has_to_apply(*id)) {
            return Ok(self.nodes.apply(id)?);
        }
        let delivery = self.nodes.deliver()?.ok_or("no message is under way")?;
        self.trace.set_time(self.nodes.step() - self.begin);
        let (sent, to) = (delivery.sent - self.begin, delivery.message.to);
        self.trace.arrives(sent, &delivery.message)?;
        self.write_status(to)
    }

    /// Writes a client's answer to the trace. If the client has to retry, returns the counter from
    /// that answer.
    fn tell_answer(&mut self, id: NodeId, answer: &Outcome) -> Result<Option<KeyValue>> {
        if answer.succeeded {
            let what = format!("the comparison holds: revision {}", answer.revision);
            self.note(id, &what)?;
            return Ok(None);
        }
        self.note(id, "the comparison fails, and the client has to retry")?;
        Ok(answer.found.first().cloned())
    }
}
