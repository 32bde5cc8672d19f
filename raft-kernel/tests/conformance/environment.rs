//! The environment of a script: its nodes, a queue of all messages between them, and the operations
//! that drive them.

use raft_kernel::{AppendAck, AppendWork, ApplyAck, Error, Message, NodeId, StorageWrites};

use super::node::{Journal, Node};
use super::rendering;
use super::wire::Wire;

/// etcd's error for a dropped proposal.
const DROPPED: &str = "raft proposal dropped";
/// etcd's error for a response from a node that is not in the configuration.
const STRANGER: &str = "raft: cannot step as peer not found";

#[derive(Default)]
pub(crate) struct Environment {
    pub(crate) nodes: Vec<Node>,
    pub(crate) messages: Vec<InFlight>,
    pub(crate) output: String,
    pub(crate) level: LogLevel,
    /// Whether to print role and configuration changes at every log level.
    always_prints_changes: bool,
    pub(crate) journal: Journal,
    indent: usize,
}

/// The lowest log level that is printed. `None` also hides the output of commands.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum LogLevel {
    #[default]
    Debug,
    Info,
    Warn,
    Error,
    Fatal,
    None,
}

/// An item in the queue for a node.
pub(crate) struct InFlight {
    to: NodeId,
    wire: Wire,
    content: Content,
}

enum Content {
    /// A message from another node.
    Message(Message),
    /// The node's vote for itself, or its acknowledgement of its own entries.
    ToSelf(AppendAck),
    /// An acknowledgement from the append thread.
    Appended(AppendAck),
    /// An acknowledgement from the apply thread.
    Applied(ApplyAck),
}

impl InFlight {
    pub(crate) fn message(message: Message) -> Self {
        InFlight {
            to: message.to,
            wire: Wire::message(&message),
            content: Content::Message(message),
        }
    }

    fn is_local(&self) -> bool {
        !matches!(self.content, Content::Message(_))
    }
}

/// What `deliver-msgs` does with the messages for a node.
#[derive(Clone, Copy)]
pub(crate) enum Delivery {
    To(NodeId),
    Drop(NodeId),
}

impl Delivery {
    pub(crate) fn recipient(self) -> NodeId {
        match self {
            Delivery::To(id) | Delivery::Drop(id) => id,
        }
    }

    fn takes(self, in_flight: &InFlight) -> bool {
        let loses = matches!(self, Delivery::Drop(_));
        in_flight.to == self.recipient() && !(loses && in_flight.is_local())
    }
}

impl Environment {
    /// Creates an environment that prints role and configuration changes at every log level.
    pub(crate) fn always_printing_changes() -> Self {
        Environment {
            always_prints_changes: true,
            ..Environment::default()
        }
    }

    /// Prints lines with the current indentation.
    pub(crate) fn print(&mut self, text: &str) {
        self.print_journal();
        if self.level < LogLevel::None {
            self.print_lines(text);
        }
    }

    /// Prints the events that the nodes have logged since the last call.
    pub(crate) fn print_journal(&mut self) {
        let lines = self.journal.take();
        if self.always_prints_changes || self.level <= LogLevel::Info {
            self.print_lines(&lines.join("\n"));
        }
    }

    fn print_lines(&mut self, text: &str) {
        for line in text.lines() {
            self.output.push_str(&" ".repeat(self.indent));
            self.output.push_str(line);
            self.output.push('\n');
        }
    }

    /// Prints `> N …`, followed by the indented output of `work`.
    pub(crate) fn under_header<T>(
        &mut self,
        node: usize,
        doing: &str,
        work: impl FnOnce(&mut Self) -> T,
    ) -> T {
        let id = node + 1;
        self.print(&format!("> {id} {doing}"));
        self.indent += 2;
        let result = work(self);
        self.print_journal();
        self.indent -= 2;
        result
    }

    /// Takes a `Ready` from the node, and either processes it or passes its work to the node's
    /// threads.
    pub(crate) fn process_ready(&mut self, at: usize) -> Result<(), String> {
        let node = &mut self.nodes[at];
        let id = node.id();
        let asynchronous = node.config.storage_writes == StorageWrites::Asynchronous;
        let mut ready = node.engine.ready().map_err(|error| error.to_string())?;
        let must_sync = node.must_sync(&ready.append);
        let messages = if asynchronous {
            std::mem::take(&mut ready.messages)
        } else {
            ready.take_messages().collect()
        };
        let mut wires: Vec<Wire> = messages.iter().map(Wire::message).collect();
        if asynchronous {
            if asks_for_write(&ready.append) {
                wires.push(Wire::storage_append(id, &ready.append));
            }
            if !ready.apply.is_empty() {
                wires.push(Wire::storage_apply(id, &ready.apply));
            }
        }
        let text = rendering::ready(&ready, must_sync, &wires);
        self.print(&text);

        let node = &mut self.nodes[at];
        if !asynchronous {
            node.write(&ready.append)?;
            node.apply(&ready.apply.entries)?;
        }
        self.messages
            .extend(messages.into_iter().map(InFlight::message));
        if !asynchronous {
            return node
                .engine
                .advance(ready)
                .map_err(|error| error.to_string());
        }
        if asks_for_write(&ready.append) {
            node.append_queue.push_back(ready.append);
        }
        if !ready.apply.is_empty() {
            node.apply_queue.push_back(ready.apply);
        }
        Ok(())
    }

    /// Performs the oldest write queued for the node's append thread. Queues its responses in the
    /// order in which the engine created them.
    pub(crate) fn process_append(&mut self, at: usize) -> Result<(), String> {
        let node = &mut self.nodes[at];
        let id = node.id();
        let Some(work) = node.append_queue.pop_front() else {
            self.print("no append work to perform");
            return Ok(());
        };
        let mut order = Wire::storage_append(id, &work);
        order.responses.clear();
        self.begin(&order);
        self.nodes[at].write(&work)?;

        let responses = work.responses().to_vec();
        let snapshot = work.snapshot.as_deref().cloned();
        let mut parts = work.done().into_parts().into_iter();
        let mut answers = Vec::new();
        for message in responses {
            if message.to == id {
                let ack = parts
                    .next()
                    .ok_or("the acknowledgement lacks a message from the node to itself")?;
                answers.push(InFlight {
                    to: id,
                    wire: Wire::message(&message),
                    content: Content::ToSelf(ack),
                });
            } else {
                answers.push(InFlight::message(message));
            }
        }
        answers.extend(parts.map(|ack| InFlight {
            to: id,
            wire: Wire::storage_append_response(
                id,
                ack.term(),
                ack.last_entry(),
                snapshot.as_ref(),
            ),
            content: Content::Appended(ack),
        }));
        self.answer(answers);
        Ok(())
    }

    /// Applies the oldest batch of entries queued for the node's apply thread.
    pub(crate) fn process_apply(&mut self, at: usize) -> Result<(), String> {
        let node = &mut self.nodes[at];
        let id = node.id();
        let Some(work) = node.apply_queue.pop_front() else {
            self.print("no apply work to perform");
            return Ok(());
        };
        let mut order = Wire::storage_apply(id, &work);
        order.responses.clear();
        self.begin(&order);
        self.nodes[at].apply(&work.entries)?;
        let answer = InFlight {
            to: id,
            wire: Wire::storage_apply_response(id, &work.entries),
            content: Content::Applied(work.done()),
        };
        self.answer(vec![answer]);
        Ok(())
    }

    fn begin(&mut self, order: &Wire) {
        self.print("Processing:");
        self.print(&order.text());
    }

    fn answer(&mut self, answers: Vec<InFlight>) {
        self.print("Responses:");
        for answer in &answers {
            self.print(&answer.wire.text());
        }
        self.messages.extend(answers);
    }

    /// Delivers the messages for a node, optionally only those of one type. Returns how many there
    /// were.
    pub(crate) fn deliver(&mut self, delivery: Delivery, kind: Option<&str>) -> usize {
        let queued = std::mem::take(&mut self.messages);
        let (taken, left): (Vec<_>, Vec<_>) = queued
            .into_iter()
            .partition(|it| delivery.takes(it) && kind.is_none_or(|kind| it.wire.kind == kind));
        self.messages = left;
        let count = taken.len();
        for InFlight { to, wire, content } in taken {
            if matches!(delivery, Delivery::Drop(_)) {
                self.print(&format!("dropped: {}", wire.text()));
                continue;
            }
            self.print(&wire.text());
            match self.hand_over(to, content) {
                Ok(()) => {}
                Err(text) => self.print(&text),
            }
        }
        count
    }

    fn hand_over(&mut self, to: NodeId, content: Content) -> Result<(), String> {
        let node = self.node(to)?;
        let result = match content {
            Content::Message(message) => node.engine.step(message),
            Content::ToSelf(_) if !node.is_member() => Err(Error::UnknownPeer(to)),
            Content::ToSelf(ack) | Content::Appended(ack) => node.engine.appended(ack),
            Content::Applied(ack) => node.engine.applied(ack),
        };
        result.or_else(|error| error_text(&error))
    }

    /// Returns the node with the given id.
    pub(crate) fn node(&mut self, id: NodeId) -> Result<&mut Node, String> {
        let at = self.place(id)?;
        Ok(&mut self.nodes[at])
    }

    /// Returns the position of a node in `nodes`.
    pub(crate) fn place(&self, id: NodeId) -> Result<usize, String> {
        usize::try_from(id)
            .ok()
            .and_then(|id| id.checked_sub(1))
            .filter(|at| *at < self.nodes.len())
            .ok_or_else(|| format!("there is no node {id}"))
    }

    /// Processes the nodes at the given positions until there is nothing left to do.
    pub(crate) fn stabilize(&mut self, places: &[usize]) -> Result<(), String> {
        let mut done = false;
        while !done {
            done = true;
            for &at in places {
                if self.nodes[at].engine.has_ready() {
                    self.under_header(at, "handling Ready", |env| env.process_ready(at))?;
                    done = false;
                }
            }
            for &at in places {
                let delivery = Delivery::To(self.nodes[at].id());
                if self.messages.iter().any(|it| delivery.takes(it)) {
                    self.under_header(at, "receiving messages", |env| env.deliver(delivery, None));
                    done = false;
                }
            }
            for &at in places {
                if !self.nodes[at].append_queue.is_empty() {
                    self.under_header(at, "processing append thread", |env| {
                        while !env.nodes[at].append_queue.is_empty() {
                            env.process_append(at)?;
                        }
                        Ok::<_, String>(())
                    })?;
                    done = false;
                }
            }
            for &at in places {
                if !self.nodes[at].apply_queue.is_empty() {
                    self.under_header(at, "processing apply thread", |env| {
                        while !env.nodes[at].apply_queue.is_empty() {
                            env.process_apply(at)?;
                        }
                        Ok::<_, String>(())
                    })?;
                    done = false;
                }
            }
        }
        Ok(())
    }

    /// Crashes a node and restarts it from its storage. Acknowledgements from its threads are lost,
    /// but messages to other nodes are not.
    pub(crate) fn restart(&mut self, id: NodeId) -> Result<(), String> {
        let node = self.node(id)?;
        *node = node.restarted().map_err(|error| error.to_string())?;
        self.messages.retain(|it| it.to != id || !it.is_local());
        Ok(())
    }
}

/// Returns `true` if the work needs the append thread: for a write, or for a response that depends
/// on earlier writes.
fn asks_for_write(work: &AppendWork) -> bool {
    work.snapshot.is_some()
        || !work.entries.is_empty()
        || work.hard_state.is_some()
        || !work.responses().is_empty()
}

/// Returns etcd's error message, or `Ok` if etcd only writes a line to its log.
pub(crate) fn error_text(error: &Error) -> Result<(), String> {
    match error {
        Error::ProposalDropped { .. } => Err(DROPPED.to_owned()),
        Error::UnknownPeer(_) => Err(STRANGER.to_owned()),
        Error::RequestDropped(_) | Error::CannotTransfer(_) => Ok(()),
        other => Err(other.to_string()),
    }
}
