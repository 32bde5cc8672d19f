//! Writes the trace behind chapter 11's diagram: a node is killed and restarts from its file.
//!
//! The nodes are those of the page, and they write real files. Only `peers` and `report` are
//! replaced: messages wait in one queue, and time passes only in `tick`, so every run is the same.

#[allow(dead_code, unreachable_pub)]
#[path = "../../../chapters/11-persistence-shutdown/src"]
mod program {
    pub mod contents;
    pub mod directory;
    pub mod disk;
    pub mod membership;
    pub mod node;
    pub mod protocol;
    pub mod record;
    pub mod state;
    pub mod wire;

    use crate::{Result, peers, report};
}

mod peers {
    use std::cell::RefCell;
    use std::net::SocketAddr;

    use crate::program::protocol::{ClusterId, Frame};

    thread_local! {
        pub(crate) static SENT: RefCell<Vec<Frame>> = const { RefCell::new(Vec::new()) };
    }

    #[derive(Default)]
    pub(crate) struct Peers {
        pub(crate) cluster: Option<ClusterId>,
    }

    impl Peers {
        /// Accepts every frame. The page's queue does so too, even if the receiver is down.
        #[expect(clippy::unused_self, reason = "the page's signature")]
        pub(crate) fn send(&mut self, _: SocketAddr, frame: Frame) -> bool {
            SENT.with_borrow_mut(|sent| sent.push(frame));
            true
        }
    }
}

mod report {
    pub(crate) fn say(_: String) {}

    pub(crate) fn complain(_: String) {}
}

use std::collections::{BTreeMap, VecDeque};
use std::io::{self, Write};

use program::disk::Disk;
use program::node::Node;
use program::protocol::{Frame, Member, Request};
use raft_kernel::{MemoryStorage, Message, NodeId, Storage};
use tokio::sync::oneshot;
use trace::Writer;

type Result<T, E = Box<dyn std::error::Error + Send + Sync>> = std::result::Result<T, E>;

const HEADING: [(&str, &str); 4] = [
    ("title", "A node is killed, and goes on from its file"),
    (
        "command",
        "cargo run -q -p recorders --example trace-killed",
    ),
    ("nodes", "2 1 3"),
    ("unit", "steps"),
];

fn main() -> Result<()> {
    let files = tempfile::tempdir()?;
    let directory = |id: NodeId| files.path().join(id.to_string());
    let mut cluster = Cluster::default();
    for id in [1, 2, 3] {
        cluster.start(Disk::create(&directory(id), member(id)?)?)?;
    }
    cluster.form()?;

    let trace = &mut Writer::begin(io::stdout(), describe, &HEADING)?;
    cluster.step = 0;
    for (id, running) in &mut cluster.nodes {
        let term = running.storage.hard_state().term;
        trace.node(*id, format_args!("is {} at term {term}", running.role()))?;
        running.traced_log.clear();
        running.trace_log(*id, trace)?;
    }

    cluster.next_step(trace);
    trace.cluster("node 3 is killed")?;
    cluster.nodes.remove(&3);
    trace.stops(3)?;

    cluster.next_step(trace);
    trace.node(1, "is asked: propose 5")?;
    cluster.ask_leader(Request::Add(5), trace)?;

    cluster.next_step(trace);
    let disk = Disk::open(&directory(3))?;
    trace.starts(3, disk.storage.hard_state().term)?;
    cluster.start(disk)?;
    cluster.settle(3, trace)?;

    cluster.next_step(trace);
    trace.node(1, "a tick passes")?;
    cluster.tick_leader(trace)
}

struct Running {
    node: Node,
    /// Shares its contents with the node's storage.
    storage: MemoryStorage,
    /// The last line about the log in the trace.
    traced_log: String,
}

impl Running {
    /// The role, from a status such as `node 1: leader, term 2, …`.
    fn role(&self) -> String {
        let status = self.node.status();
        status
            .split([':', ','])
            .nth(1)
            .unwrap_or_default()
            .trim()
            .to_owned()
    }

    fn trace_log(&mut self, id: NodeId, trace: &mut Writer<impl Write>) -> Result<()> {
        let (first, last) = (self.storage.first_index()?, self.storage.last_index()?);
        let log = format!(
            "log {first}..{last}, commit {}",
            self.storage.hard_state().commit
        );
        if log != self.traced_log {
            trace.node(id, &log)?;
            self.traced_log = log;
        }
        Ok(())
    }
}

#[derive(Default)]
struct Cluster {
    nodes: BTreeMap<NodeId, Running>,
    step: u64,
    /// The messages in flight, each with the step in which it was sent.
    in_flight: VecDeque<(u64, Message)>,
}

impl Cluster {
    fn start(&mut self, disk: Disk) -> Result<()> {
        let id = disk.member.id;
        let running = Running {
            storage: disk.storage.clone(),
            node: Node::new(disk)?,
            traced_log: String::new(),
        };
        self.nodes.insert(id, running);
        Ok(())
    }

    /// Makes node 1 the leader, and lets the others join. This part is not in the trace.
    fn form(&mut self) -> Result<()> {
        let untraced = &mut Writer::begin(io::sink(), describe, &HEADING)?;
        self.running(1)?.node.bootstrap()?;
        self.settle(1, untraced)?;
        while self.running(1)?.role() != "leader" {
            self.tick_leader(untraced)?;
        }
        for id in [2, 3] {
            self.ask_leader(Request::Join(member(id)?), untraced)?;
            self.tick_leader(untraced)?;
        }
        Ok(())
    }

    fn running(&mut self, id: NodeId) -> Result<&mut Running> {
        let running = self.nodes.get_mut(&id);
        Ok(running.ok_or_else(|| format!("node {id} is down"))?)
    }

    fn next_step(&mut self, trace: &mut Writer<impl Write>) {
        self.step += 1;
        trace.set_time(self.step);
    }

    fn ask_leader(&mut self, request: Request, trace: &mut Writer<impl Write>) -> Result<()> {
        self.running(1)?
            .node
            .handle(request, oneshot::channel().0)?;
        self.settle(1, trace)?;
        self.deliver_all(trace)
    }

    fn tick_leader(&mut self, trace: &mut Writer<impl Write>) -> Result<()> {
        self.running(1)?.node.tick()?;
        self.settle(1, trace)?;
        self.deliver_all(trace)
    }

    /// Lets a node do its work, and collects what it sends.
    fn settle(&mut self, id: NodeId, trace: &mut Writer<impl Write>) -> Result<()> {
        self.running(id)?.node.settle()?;
        for frame in peers::SENT.take() {
            if let Frame::Raft(_, message) = frame {
                self.in_flight.push_back((self.step, message));
            }
        }
        self.running(id)?.trace_log(id, trace)
    }

    /// Delivers one message in each step, until none is left.
    fn deliver_all(&mut self, trace: &mut Writer<impl Write>) -> Result<()> {
        while let Some((sent, message)) = self.in_flight.pop_front() {
            self.next_step(trace);
            let to = message.to;
            match self.running(to) {
                Ok(running) => {
                    trace.arrives(sent, &message)?;
                    running.node.step(member(message.from)?.address, message)?;
                    self.settle(to, trace)?;
                }
                Err(why) => trace.unheard(sent, &message, why)?,
            }
        }
        Ok(())
    }
}

/// Nothing connects to a member's address.
fn member(id: NodeId) -> Result<Member> {
    let address = ([127, 0, 0, 1], u16::try_from(id)?).into();
    Ok(Member {
        id,
        address,
        incarnation: id,
    })
}

/// Describes a command, such as `add 5`.
fn describe(command: &[u8]) -> String {
    match command.try_into().map(u64::from_le_bytes) {
        Ok(number) => format!("add {number}"),
        Err(_) => "no number".to_owned(),
    }
}
