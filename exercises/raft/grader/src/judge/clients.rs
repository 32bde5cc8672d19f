//! What clients send, and whether the answers are linearizable (section 8).
//!
//! A general checker has to search for an order of the writes. Here the committed log is that
//! order, and every write has a unique value. So a write must return its result in the log, and a
//! read must return a value no older than any that a client had seen when the read began.

use std::collections::{BTreeMap, BTreeSet};

use course_api::{Answer, ClientId, Command, Index, NodeId, Operation};

use super::commitment::SESSIONS_OF_SNAPSHOT;
use super::{Judge, Role};
use crate::message::Message;
use crate::rule::{Rule, Stop, Verdict};
use crate::story::describe_command;

/// A command without its sequence number, which depends on the steps that a shrunk run keeps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Request {
    /// Equal for a command and its retries.
    pub(crate) id: u64,
    pub(crate) client: ClientId,
    pub(crate) operation: Operation,
}

#[derive(Debug)]
struct Call {
    request: Request,
    command: Command,
    /// The nodes at which the client waits for the answer.
    waits_at: BTreeSet<NodeId>,
    /// The index of the newest change of the key that any client had seen when this call began.
    oldest_allowed: Index,
    is_answered: bool,
    /// The leader that a `NotLeader` has named since the command was last sent.
    redirect: Option<NodeId>,
}

#[derive(Debug, Default)]
pub(crate) struct Clients {
    /// Each client's calls, in order.
    calls: BTreeMap<ClientId, Vec<Call>>,
    /// For each key, the index of the newest change that a client has seen.
    seen: BTreeMap<String, Index>,
}

impl Clients {
    /// Returns the command to hand to `node`, and whether it is a retry. Returns `None` if the
    /// client cannot send it, because it still waits for another answer.
    pub(crate) fn send(&mut self, node: NodeId, request: &Request) -> Option<(Command, bool)> {
        let calls = self.calls.entry(request.client).or_default();
        if let Some(call) = calls.iter_mut().find(|call| call.request.id == request.id) {
            call.waits_at.insert(node);
            call.redirect = None;
            return Some((call.command.clone(), true));
        }
        if calls.last().is_some_and(|call| !call.is_answered) {
            return None;
        }
        let command = Command {
            client: request.client,
            sequence: calls.len() as u64 + 1,
            operation: request.operation.clone(),
        };
        calls.push(Call {
            request: request.clone(),
            command: command.clone(),
            waits_at: BTreeSet::from([node]),
            oldest_allowed: self.seen.get(request.operation.key()).copied().unwrap_or(0),
            is_answered: false,
            redirect: None,
        });
        Some((command, false))
    }

    /// The requests that have no answer yet.
    pub(crate) fn open(&self) -> impl Iterator<Item = &Request> {
        let last = self.calls.values().filter_map(|calls| calls.last());
        last.filter(|call| !call.is_answered)
            .map(|call| &call.request)
    }

    pub(crate) fn is_open(&self, request: &Request) -> bool {
        self.call(request).is_some_and(|call| !call.is_answered)
    }

    pub(crate) fn command(&self, request: &Request) -> Option<&Command> {
        self.call(request).map(|call| &call.command)
    }

    /// The node to which the last attempt at `request` was redirected, unless it has its result.
    pub(crate) fn redirect(&self, request: &Request) -> Option<NodeId> {
        self.call(request).filter(|it| !it.is_answered)?.redirect
    }

    /// Whether an answer to `command` from `node` would reach a client.
    pub(crate) fn waits(&self, node: NodeId, command: &Command) -> bool {
        let last = self
            .calls
            .get(&command.client)
            .and_then(|calls| calls.last());
        last.is_some_and(|call| {
            call.command.sequence == command.sequence && call.waits_at.contains(&node)
        })
    }

    fn call(&self, request: &Request) -> Option<&Call> {
        self.calls
            .get(&request.client)?
            .iter()
            .find(|call| call.request.id == request.id)
    }

    pub(super) fn has_sent(&self, command: &Command) -> bool {
        let calls = self.calls.get(&command.client);
        calls.is_some_and(|calls| calls.iter().any(|call| call.command == *command))
    }

    pub(super) fn disconnect(&mut self, node: NodeId) {
        for call in self.calls.values_mut().flatten() {
            call.waits_at.remove(&node);
        }
    }
}

impl Judge {
    pub(super) fn answered(&mut self, node: NodeId, command: &Command, answer: &Answer) -> Verdict {
        if !self.clients.waits(node, command) {
            return Ok(());
        }
        let Some(call) = self
            .clients
            .calls
            .get_mut(&command.client)
            .and_then(|it| it.last_mut())
        else {
            return Ok(());
        };
        let value = match answer {
            Answer::Value(value) => value,
            Answer::NotLeader(leader) => {
                call.redirect = *leader;
                return Ok(());
            }
        };
        call.is_answered = true;
        call.waits_at.remove(&node);
        let (command, oldest_allowed) = (call.command.clone(), call.oldest_allowed);
        let index = match command.operation {
            Operation::Get { .. } => self.check_read(node, &command, value, oldest_allowed)?,
            _ => self.check_write(node, &command, value)?,
        };
        let seen = self
            .clients
            .seen
            .entry(command.operation.key().to_owned())
            .or_default();
        *seen = index.max(*seen);
        Ok(())
    }

    fn check_write(&mut self, node: NodeId, command: &Command, value: &str) -> Verdict<Index> {
        let what = || {
            format!(
                "n{node} answers {} with {value:?}",
                describe_command(command)
            )
        };
        if self.index_of(command).is_none() {
            // The answer may be the first sign that the leader has committed the command.
            let has_it = |at: &_| {
                self.tree
                    .get(*at)
                    .is_some_and(|it| it.command.as_ref() == Some(command))
            };
            if let Some(at) = self
                .tree
                .back_from(self.nodes[node].log)
                .filter(has_it)
                .last()
            {
                match self.commits(node, at, "answers the client of") {
                    // Nothing but the answer suggests a commit, so the answer is what is wrong.
                    Err(Stop::Broken(it)) if !it.rule.is_precaution() => {}
                    verdict => verdict?,
                }
            }
        }
        let (seen, mistake) = match self.history.execution(command) {
            Some((index, result)) if result == value => return Ok(index),
            Some((index, result)) if self.nodes[node].applied < index => (
                format!(
                    "{}, but has not applied it; its result is {result:?}",
                    what()
                ),
                "A command is taken for a repetition. It is one only if its sequence number is at \
                 most that in its client's session.",
            ),
            Some((index, result)) if index <= self.nodes[node].restored => (
                format!("{}, but its result was {result:?}", what()),
                SESSIONS_OF_SNAPSHOT,
            ),
            Some((_, result)) => (
                format!("{}, but its result was {result:?}", what()),
                "Answer with what io.apply returned for this command. For a retry, that is the \
                 result in the session.",
            ),
            None => (
                format!("{}, but the command is not committed", what()),
                "Answer a command only when it is applied. Another leader may put a different \
                 command at its index.",
            ),
        };
        Rule::Linearizability.broken(seen).mistake(mistake).stop()
    }

    fn check_read(
        &self,
        node: NodeId,
        command: &Command,
        value: &str,
        oldest_allowed: Index,
    ) -> Verdict<Index> {
        let key = command.operation.key();
        let versions = || {
            self.history
                .changes()
                .filter(|(_, changed, _)| *changed == key)
        };
        let found = versions()
            .rfind(|(.., version)| *version == value)
            .map(|(index, ..)| index);
        let what = || {
            format!(
                "n{node} answers {} with {value:?}",
                describe_command(command)
            )
        };
        let Some(index) = found.or(value.is_empty().then_some(0)) else {
            return Rule::Linearizability
                .broken(format!("{}, a value that {key} never had", what()))
                .stop();
        };
        let Some((.., newer)) = versions().find(|(at, ..)| *at == oldest_allowed && index < *at)
        else {
            return Ok(index);
        };
        let view = &self.nodes[node];
        let is_deposed = self.leaderships.range(view.term + 1..).next().is_some();
        let is_confirming = matches!(
            self.handling.as_deref(),
            Some(Message::ConfirmLeaderResponse(_))
        );
        let mistake = if view.role != Role::Leader {
            "A follower answers a read from its own state, which may be behind."
        } else if is_deposed && is_confirming {
            "A deposed leader counts the wrong confirmations. A read needs a majority of different \
             nodes, for a round that began in this term and after the read arrived. Never reuse a \
             round, not even for a retry."
        } else if is_deposed {
            "A deposed leader answers a read from its own state. Put the read into the log, or \
             first hear from a majority after the read has arrived."
        } else {
            "A new leader answers a read before it has applied all committed entries. It knows \
             which those are only when it has committed an entry of its own term."
        };
        let seen = format!(
            "{}, but a client had seen the newer value {newer:?} before the read began",
            what()
        );
        Rule::Linearizability.broken(seen).mistake(mistake).stop()
    }
}
