//! Writes the trace of a watch that resumes on another member. The diagram in chapter 15 is drawn
//! from this trace. The nodes run the chapter's state machine, one step at a time.

use std::io::{Write, stdout};
use std::process::ExitCode;
use std::time::Duration;

use raft_kernel::NodeId;
use raft_kv_server::state::{Command, State};
use raft_kv_server::watch::{Hub, Limits, News, Subscription};
use raft_kv_store::api::{self, Event, Keys, Put, Revision};
use raft_node::testing::SteppedCluster;
use tokio::time::timeout;
use trace::Writer;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;
type Nodes = SteppedCluster<State>;

const HEADING: [(&str, &str); 4] = [
    ("title", "A watch continues on another member"),
    ("command", "cargo run -q -p recorders --example trace-watch"),
    ("nodes", "1 2 3"),
    ("unit", "steps"),
];

/// How long a member may take to deliver an event that it has applied.
const TIMEOUT: Duration = Duration::from_secs(30);

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    let mut text = Vec::new();
    match run(&mut text).await {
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

fn put(key: &'static str, value: &'static str) -> Command {
    Command::Store(api::Command::Put(Put {
        key: key.into(),
        value: value.into(),
        ..Put::default()
    }))
}

fn words(command: &[u8]) -> String {
    match Nodes::command_in(command) {
        Some(Command::Store(api::Command::Put(put))) => {
            let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
            format!("put {} = {}", text(&put.key), text(&put.value))
        }
        _ => "another command".to_owned(),
    }
}

/// The nodes and their trace.
struct Story<W> {
    nodes: Nodes,
    trace: Writer<W>,
    /// The last step before the trace begins.
    begin: u64,
}

async fn run(out: &mut Vec<u8>) -> Result<()> {
    let mut nodes = Nodes::new(3)?;
    // A node opens its session with its first command.
    nodes.propose(1, &put("size", "7"))?;
    nodes.settle()?;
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

    let mut watch = story.watch(3, 3)?;
    story.put("blue")?;
    let seen = story.receive_event(3, &mut watch).await?;
    story.nodes.kill(3)?;
    drop(watch);
    story.set_time();
    story.trace.stops(3)?;

    story.put("green")?;
    let mut watch = story.watch(2, seen + 1)?;
    story.receive_event(2, &mut watch).await?;
    story.put("red")?;
    story.receive_event(2, &mut watch).await?;
    Ok(())
}

impl<W: Write> Story<W> {
    fn set_time(&mut self) {
        self.trace.set_time(self.nodes.step() - self.begin);
    }

    fn note(&mut self, id: NodeId, what: &str) -> Result<()> {
        self.set_time();
        self.trace.node(id, what)?;
        self.write_status(id)
    }

    /// Writes a node's state changes to the trace.
    fn write_status(&mut self, id: NodeId) -> Result<()> {
        let (status, log) = (self.nodes.status(id)?, self.nodes.log_range(id)?);
        Ok(self.trace.stands(&status, log)?)
    }

    /// Watches the key `color` on a member, starting at revision `from`.
    fn watch(&mut self, id: NodeId, from: Revision) -> Result<Subscription> {
        let hub = Hub::start(self.nodes.machine(id)?.reader(), Limits::default());
        let mut watch = hub.subscribe();
        let keys = Keys {
            key: "color".into(),
            ..Keys::default()
        };
        watch.watch(0, keys, from)?;
        self.note(id, &format!("is asked: watch color from revision {from}"))?;
        Ok(watch)
    }

    /// Writes the client's next event to the trace, and returns its revision.
    async fn receive_event(&mut self, id: NodeId, watch: &mut Subscription) -> Result<Revision> {
        let News::Events(_, events) = timeout(TIMEOUT, watch.next()).await?? else {
            return Err("the watch has ended".into());
        };
        let [Event { kv, .. }] = &events[..] else {
            return Err("the client gets several events at once".into());
        };
        let (revision, value) = (kv.mod_revision, String::from_utf8_lossy(&kv.value));
        self.note(
            id,
            &format!("tells the client: revision {revision}, color = {value}"),
        )?;
        Ok(revision)
    }

    /// Sets `color` through member 1, as another client would. Returns once all running members
    /// have applied the change.
    fn put(&mut self, color: &'static str) -> Result<()> {
        self.nodes.propose(1, &put("color", color))?;
        self.note(1, &format!("is asked: put color = {color}"))?;
        self.settle()?;
        // The next heartbeat tells the followers that the entry is committed.
        self.nodes.tick(1)?;
        self.settle()
    }

    /// Delivers messages and applies entries until nothing is left to do.
    fn settle(&mut self) -> Result<()> {
        loop {
            while self.deliver()? {}
            let ids = self.nodes.ids();
            let Some(id) = ids.into_iter().find(|id| self.nodes.has_to_apply(*id)) else {
                return Ok(());
            };
            self.nodes.apply(id)?;
        }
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
            self.write_status(to)?;
        } else {
            let why = format!("node {to} is down");
            self.trace.unheard(sent, &delivery.message, why)?;
        }
        Ok(true)
    }
}
