//! Writes the trace of a request that is retried after its node is killed. The diagram in chapter
//! 13 is drawn from this trace. The calculator's nodes run one step at a time.

use std::io::{Write, stdout};
use std::process::ExitCode;

use raft_kernel::NodeId;
use raft_node::once::{Key, Keyed, Once};
use raft_node::testing::SteppedCluster;
use test_services::calculator::{Calculator, Command};
use trace::Writer;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;
type Nodes = SteppedCluster<Once<Calculator>>;

const HEADING: [(&str, &str); 4] = [
    ("title", "A request is repeated, and counts once"),
    ("command", "cargo run -q -p recorders --example trace-retry"),
    ("nodes", "1 2 3"),
    ("unit", "steps"),
];

fn main() -> ExitCode {
    let mut text = Vec::new();
    match tell(&mut text) {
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

/// The request that is retried.
fn request() -> Keyed<Command> {
    let key = Key::new("k").expect("the key is short");
    Keyed::new(Command::Add(5), Some(key))
}

fn words(command: &[u8]) -> String {
    if Nodes::command_in(command) == Some(request()) {
        "add 5, key k".to_owned()
    } else {
        "another command".to_owned()
    }
}

/// The nodes and their trace.
struct Story<W> {
    nodes: Nodes,
    trace: Writer<W>,
    /// The last step before the trace begins.
    begin: u64,
}

fn tell(out: &mut Vec<u8>) -> Result<()> {
    let mut nodes = Nodes::new(3)?;
    // A node opens its session with its first command. Let each node propose one before the trace
    // begins.
    for (id, number) in [(1, 2), (2, 3), (3, 5)] {
        nodes.propose(id, &Keyed::new(Command::Add(number), None))?;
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
        story.stands(id)?;
    }

    story.nodes.propose(1, &request())?;
    story.note(1, "is asked: add 5, key k")?;
    while !story.nodes.has_to_apply(1) && story.deliver()? {}
    story.nodes.kill(1)?;
    story.nodes.lose();
    story.set_time();
    let what = "node 1 is killed before it answers, and all messages in flight are lost";
    story.trace.cluster(what)?;
    story.trace.stops(1)?;

    let leader = story.elect()?;
    let other = if leader == 2 { 3 } else { 2 };
    let answer = story.nodes.propose(other, &request())?;
    story.note(other, "is asked again: add 5, key k")?;
    while story.nodes.answer(answer).is_none() {
        story.deliver()?;
        story.apply(other)?;
    }
    let Some(Ok(Ok(Ok(answer)))) = story.nodes.answer(answer) else {
        return Err("the retry has no value".into());
    };
    let value = story.nodes.machine(other)?.machine().value();
    let what = format!("answers {answer}, and the value is {value}");
    story.note(other, &what)
}

impl<W: Write> Story<W> {
    fn set_time(&mut self) {
        self.trace.set_time(self.nodes.step() - self.begin);
    }

    fn note(&mut self, id: NodeId, what: &str) -> Result<()> {
        self.set_time();
        self.trace.node(id, what)?;
        self.stands(id)
    }

    /// Writes a node's state changes to the trace.
    fn stands(&mut self, id: NodeId) -> Result<()> {
        let (status, log) = (self.nodes.status(id)?, self.nodes.log_range(id)?);
        Ok(self.trace.stands(&status, log)?)
    }

    /// Delivers a message. Returns whether there was one.
    fn deliver(&mut self) -> Result<bool> {
        let Some(delivery) = self.nodes.deliver()? else {
            return Ok(false);
        };
        self.set_time();
        let (sent, to) = (delivery.sent - self.begin, delivery.message.to);
        if delivery.was_received {
            self.trace.arrives(sent, &delivery.message)?;
            self.stands(to)?;
        } else {
            let why = format!("node {to} is down");
            self.trace.unheard(sent, &delivery.message, why)?;
        }
        Ok(true)
    }

    /// Applies committed entries, and records the value in the trace if it changes.
    fn apply(&mut self, id: NodeId) -> Result<()> {
        if !self.nodes.has_to_apply(id) {
            return Ok(());
        }
        let before = self.nodes.machine(id)?.machine().value();
        self.nodes.apply(id)?;
        let after = self.nodes.machine(id)?.machine().value();
        if before == after {
            return Ok(());
        }
        let what = format!("applies the command, and the value is {after}");
        self.note(id, &what)
    }

    /// Ticks the nodes until there is a new leader, and returns its id.
    fn elect(&mut self) -> Result<NodeId> {
        loop {
            for id in self.nodes.ids() {
                self.nodes.tick(id)?;
                while self.deliver()? {}
                self.apply(id)?;
                let status = self.nodes.status(id)?;
                if status.soft_state.leader == Some(id) {
                    return Ok(id);
                }
            }
        }
    }
}
