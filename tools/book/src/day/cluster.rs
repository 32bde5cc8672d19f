//! Three nodes of the course's solution, on a network that delivers only when it is told to.
//! A step that the run does not allow panics: the engine no longer does what the page says.

use std::collections::BTreeMap;

use course_api::host::{Host, Output};
use course_api::{Answer, Command, Disk, Io, Message, Millis, Node, NodeId, Operation, TICK};

use super::engine::Raft;

/// Each node's id and seed. With these, n1 always draws the shortest timeout, and n2 the longest.
const NODES: [(NodeId, u64); 3] = [(1, 2), (2, 5), (3, 10)];
const LONGEST_WAIT: Millis = 1000;

#[derive(Default)]
pub(super) struct Machine {
    /// `None` while the node is down.
    pub(super) raft: Option<Raft>,
    pub(super) disk: Disk,
    /// The value of `x` in the state machine.
    pub(super) value: Option<String>,
    host: Host,
    seed: u64,
}

pub(super) struct Envelope {
    pub(super) from: NodeId,
    pub(super) to: NodeId,
    pub(super) message: Message,
    pub(super) is_lost: bool,
}

/// Ada's latest write.
pub(super) struct Request {
    pub(super) node: NodeId,
    pub(super) command: Command,
    pub(super) is_done: bool,
}

#[derive(Default)]
pub(super) struct Cluster {
    pub(super) machines: BTreeMap<NodeId, Machine>,
    /// A lost message stays here until the next tick or delivery, so that a picture can show it.
    pub(super) network: Vec<Envelope>,
    pub(super) cut_off: Option<NodeId>,
    pub(super) request: Option<Request>,
    now: Millis,
}

impl Cluster {
    pub(super) fn new() -> Self {
        let mut cluster = Self::default();
        for (id, seed) in NODES {
            cluster.machines.entry(id).or_default().seed = seed;
            cluster.start(id);
        }
        cluster
    }

    pub(super) fn start(&mut self, id: NodeId) {
        let peers = NODES.iter().map(|it| it.0).filter(|peer| *peer != id);
        let now = self.now;
        let machine = self.machine(id);
        let io = machine.host.io(now, machine.seed);
        machine.raft = Some(Raft::start(io, id, peers.collect(), machine.disk.clone()));
    }

    pub(super) fn crash(&mut self, id: NodeId) {
        let machine = self.machine(id);
        machine.raft = None;
        machine.value = None;
        machine.host = Host::default();
    }

    pub(super) fn compact(&mut self, id: NodeId) {
        self.call(id, Raft::compact);
    }

    /// Lets time pass on all nodes, until a timer makes `sender` send something.
    pub(super) fn wait_for(&mut self, sender: NodeId) {
        for _ in 0..LONGEST_WAIT / TICK {
            self.forget_lost();
            self.now += TICK;
            for (id, _) in NODES {
                self.call(id, Raft::tick);
            }
            if self.network.iter().any(|it| it.from == sender) {
                return;
            }
        }
        panic!("n{sender} sends nothing within {LONGEST_WAIT} ms");
    }

    /// Ada sends her write number `sequence`. Its value is the last digit, which fits into a box.
    pub(super) fn write(&mut self, node: NodeId, sequence: u64) {
        let command = Command {
            client: 1,
            sequence,
            operation: Operation::Put {
                key: "x".to_owned(),
                value: (sequence % 10).to_string(),
            },
        };
        self.request = Some(Request {
            node,
            command: command.clone(),
            is_done: false,
        });
        self.call(node, |raft, io| raft.request(io, command));
    }

    pub(super) fn deliver(&mut self, from: NodeId, to: NodeId) {
        self.forget_lost();
        let envelope = self.network.remove(self.oldest(from, to));
        self.call(to, |raft, io| raft.receive(io, from, envelope.message));
    }

    /// Delivers messages, and the answers to them, until none is left.
    pub(super) fn settle(&mut self) {
        while let Some(next) = self.network.iter().find(|it| !it.is_lost) {
            self.deliver(next.from, next.to);
        }
    }

    pub(super) fn lose(&mut self, from: NodeId, to: NodeId) {
        let position = self.oldest(from, to);
        self.network[position].is_lost = true;
    }

    fn forget_lost(&mut self) {
        self.network.retain(|it| !it.is_lost);
    }

    fn oldest(&self, from: NodeId, to: NodeId) -> usize {
        let mut network = self.network.iter();
        let position = network.position(|it| (it.from, it.to) == (from, to));
        position.unwrap_or_else(|| panic!("no message is on its way from n{from} to n{to}"))
    }

    fn machine(&mut self, id: NodeId) -> &mut Machine {
        self.machines.get_mut(&id).expect("one of the three nodes")
    }

    /// Calls the engine of a node, unless the node is down.
    fn call(&mut self, id: NodeId, method: impl FnOnce(&mut Raft, &mut Io)) {
        let now = self.now;
        let machine = self.machine(id);
        let Some(raft) = &mut machine.raft else {
            return;
        };
        let io = machine.host.io(now, machine.seed);
        method(raft, io);
        machine.value = io.values().get("x").cloned();
        for output in machine.host.take_outputs() {
            self.carry_out(id, output);
        }
    }

    fn carry_out(&mut self, id: NodeId, output: Output) {
        match output {
            Output::Send { to, message } => self.network.push(Envelope {
                from: id,
                to,
                message,
                is_lost: self.cut_off.is_some_and(|it| it == id || it == to),
            }),
            Output::Save(write) => {
                let disk = &mut self.machine(id).disk;
                write.apply_to(disk).expect("a log without gaps");
            }
            Output::Reply { command, answer } => {
                if let Some(request) = &mut self.request
                    && (request.node, &request.command) == (id, &command)
                {
                    request.is_done = matches!(answer, Answer::Value(_));
                }
            }
            Output::Apply { .. } | Output::Restore(_) | Output::Note(_) => {}
        }
    }
}
