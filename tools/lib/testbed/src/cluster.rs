//! The nodes: starts, kills and pauses them, and keeps asking for their status.

use std::fs::{self, File};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use harness::{Ports, Process};

use crate::program::{crashed, last_words, printable};
use crate::{Call, Error, Outcome, Program, Status, group};

const STATUS_INTERVAL: Duration = Duration::from_millis(150);
/// A node that leaves a question open for this long is shown as silent.
const SILENT_AFTER: Duration = Duration::from_secs(3);
/// At this size in bytes, the file with a node's output starts again.
const MAX_OUTPUT: u64 = 4 << 20;

/// What a node's process is doing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum State {
    /// It has not answered since it was started or resumed.
    Starting,
    /// Its status is current.
    Answering,
    /// It should answer, but does not.
    Silent,
    /// It has received SIGSTOP.
    Paused,
    /// It has received SIGKILL.
    Killed,
}

/// One node, through all its restarts.
pub struct Node {
    /// Counted from 1.
    pub id: usize,
    /// On loopback, as `HOST:PORT`.
    pub address: String,
    /// Says whether `status` is current.
    pub state: State,
    /// The last answer of the present process.
    pub status: Option<Status>,
    process: Option<Process>,
    question: Option<Call>,
    asked: Instant,
    output: File,
    output_path: PathBuf,
}

impl Node {
    /// Whether the node is neither killed nor paused.
    pub fn is_running(&self) -> bool {
        !matches!(self.state, State::Killed | State::Paused)
    }

    /// The status, if the node is answering.
    pub fn current(&self) -> Option<&Status> {
        (self.status.as_ref()).filter(|_| self.state == State::Answering)
    }

    /// The node's role, or why it has none.
    pub fn condition(&self) -> &str {
        match (self.current(), self.state) {
            (Some(status), _) => &status.role,
            (_, State::Killed) => "killed",
            (_, State::Paused) => "paused",
            (_, State::Silent) => "not answering",
            _ => "starting",
        }
    }

    /// Kills the process, as `kill -9` does, and waits for its end.
    pub fn kill(&mut self) {
        (self.process, self.question, self.status) = (None, None, None);
        self.state = State::Killed;
    }

    /// Pauses a running process, or lets a paused one continue.
    pub fn toggle_pause(&mut self) {
        if let Some(process) = &self.process {
            let pause = self.is_running();
            group::set_paused(process, pause);
            self.state = if pause {
                State::Paused
            } else {
                State::Starting
            };
            self.question = None;
        }
    }

    fn start(&mut self, program: &Program, arguments: &str) -> Result<(), Error> {
        self.kill();
        self.process = Some(program.serve(arguments, &self.output)?);
        (self.state, self.asked) = (State::Starting, Instant::now());
        Ok(())
    }

    fn poll(&mut self, program: &Program) -> Result<(), Error> {
        if let Some(exit) = self.process.as_mut().and_then(Process::exit_status) {
            let output = printable(&fs::read(&self.output_path).unwrap_or_default());
            return Err(crashed(&format!("node {}", self.id), exit, &output));
        }
        if self.output.metadata()?.len() > MAX_OUTPUT {
            self.output.set_len(0)?;
        }
        let Some(question) = &mut self.question else {
            if self.is_running() && self.asked.elapsed() >= STATUS_INTERVAL {
                self.question = Some(program.call(&format!("status {}", self.address))?);
                self.asked = Instant::now();
            }
            return Ok(());
        };
        match question.poll()? {
            Some(Outcome::Done(text)) => {
                self.status = Some(Status::parse(&text).ok_or_else(|| unreadable(&text))?);
                (self.state, self.question) = (State::Answering, None);
            }
            Some(_) => (self.state, self.question) = (State::Silent, None),
            None if question.age() >= SILENT_AFTER => self.state = State::Silent,
            None => {}
        }
        Ok(())
    }
}

fn unreadable(output: &str) -> Error {
    let (example, words) = (Status::EXAMPLE, last_words(output));
    Error::Program(format!(
        "`status` must print a line like `{example}`. {words}"
    ))
}

/// The nodes of one program. They are killed on drop.
pub struct Cluster<'a> {
    program: &'a Program,
    nodes: Vec<Node>,
    ports: Ports,
    /// The addresses of wiped nodes, with that of node 1 last.
    vacated: Vec<String>,
}

impl<'a> Cluster<'a> {
    /// Reserves ports for a cluster that has no nodes yet.
    pub fn new(program: &'a Program) -> Self {
        Self {
            program,
            nodes: Vec::new(),
            ports: Ports::reserve(),
            vacated: Vec::new(),
        }
    }

    /// Starts the next node. The first one founds the cluster, and the others join through it.
    pub fn add(&mut self) -> Result<(), Error> {
        let id = self.nodes.len() + 1;
        let unused = || group::exclusively(|| self.ports.next_address());
        let address = self.vacated.pop().or_else(unused);
        let address = address.ok_or_else(|| Error::Machine("no port is free".into()))?;
        let arguments = match self.nodes.first() {
            Some(via) => format!("join {address} node-{id} --id {id} --via {}", via.address),
            None => format!("bootstrap {address} node-{id}"),
        };
        let output_path = self.program.folder().join(format!("node-{id}.txt"));
        let output = File::options().create(true).append(true).open(&output_path);
        let mut node = Node {
            id,
            address,
            state: State::Killed,
            status: None,
            process: None,
            question: None,
            asked: Instant::now(),
            output: output?,
            output_path,
        };
        node.start(self.program, &arguments)?;
        self.nodes.push(node);
        Ok(())
    }

    /// Kills all nodes, and deletes their directories. New nodes get the same ids and addresses.
    pub fn wipe(&mut self) -> Result<(), Error> {
        self.kill_all();
        while let Some(node) = self.nodes.pop() {
            fs::remove_dir_all(self.program.folder().join(format!("node-{}", node.id)))?;
            self.vacated.push(node.address);
        }
        Ok(())
    }

    /// Whether there is a leader, and every node counts every node as a voter.
    pub fn is_complete(&self) -> bool {
        let voters = |node: &Node| node.current().map_or(0, |it| it.voters.len());
        self.leader().is_some() && self.nodes.iter().all(|it| voters(it) == self.nodes.len())
    }

    /// In the order of their ids.
    pub fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    /// Panics if no node has this id.
    pub fn node(&mut self, id: usize) -> &mut Node {
        &mut self.nodes[id - 1]
    }

    /// Of the answering nodes that say that they lead, the one with the highest term.
    pub fn leader(&self) -> Option<(&Node, &Status)> {
        let answering = self.nodes.iter().filter_map(|it| Some((it, it.current()?)));
        let leaders = answering.filter(|(_, status)| status.role == "leader");
        leaders.max_by_key(|(_, status)| status.term)
    }

    /// Sends SIGKILL to all nodes before it waits for any, so that they end at the same moment.
    pub fn kill_all(&mut self) {
        for process in self.nodes.iter_mut().filter_map(|it| it.process.as_mut()) {
            let _ = process.kill();
        }
        self.nodes.iter_mut().for_each(Node::kill);
    }

    /// Starts a node from its directory, after killing it if necessary. With `via`, it asks the
    /// node at that address to admit it again.
    pub fn restart(&mut self, id: usize, via: Option<&str>) -> Result<(), Error> {
        let via = via.map_or_default(|it| format!(" --via {it}"));
        self.nodes[id - 1].start(self.program, &format!("restart node-{id}{via}"))
    }

    /// Updates each node's state and status. A node that has exited is an error.
    pub fn poll(&mut self) -> Result<(), Error> {
        self.nodes
            .iter_mut()
            .try_for_each(|it| it.poll(self.program))
    }
}
