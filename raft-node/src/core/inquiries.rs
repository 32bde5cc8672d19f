//! Asks the members that run other programs to read a command before it is proposed.
//!
//! One refusal keeps the command out of the log, and a majority of the voters must be known to read
//! it. A member that does not answer is judged by the schema that it has announced: the command is
//! refused only if that schema shows that the member cannot read it.
//!
//! Questions and answers travel as proposals that the recipient takes out.

use std::any::type_name;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::task::Poll;

use bytes::Bytes;
use raft_kernel::{ConfState, Message, MessageBody, NodeId, Payload};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::ELECTION_TICKS;
use crate::codec::MAX_NAMED_VALUE;
use crate::error::Reason;
use crate::machine::encoding::Types;
use crate::named::{self, Schema};
use crate::replica::{Envelope, Members, Notice};

/// After this many ticks without an answer, a member is absent until it is heard from again.
const ABSENT_TICKS: u64 = 3;

type Reread = fn(&[u8]) -> Result<Vec<u8>, named::Error>;

pub(super) struct Inquiries {
    id: NodeId,
    /// The label of this program.
    program: Option<u64>,
    /// The members that may run another program, with their types if they have announced any.
    strangers: BTreeMap<NodeId, Option<Arc<Types>>>,
    /// The schema of this program's commands.
    schema: Schema,
    /// A member whose state would differ from ours after the same commands, and why.
    conflict: Option<(NodeId, String)>,
    absent: BTreeSet<NodeId>,
    conf_state: ConfState,
    /// By the sequence number of the command.
    open: BTreeMap<u64, Inquiry>,
    last_id: u64,
    pub(super) outbox: Vec<Message>,
    type_name: &'static str,
    reread: Reread,
}

struct Inquiry {
    id: u64,
    command: Bytes,
    began: u64,
    /// The tick at which the question is sent, or sent again.
    due: u64,
    /// Each with the label of the program that gave it.
    answers: BTreeMap<NodeId, (Option<u64>, Result<(), String>)>,
    /// The result of judging each member that gives no answer by its schema.
    misfits: BTreeMap<NodeId, Option<String>>,
}

fn message(from: NodeId, to: NodeId, notice: Notice) -> Message {
    let payloads = vec![Payload::Command(Envelope::Notice(notice).encode())];
    let body = MessageBody::Propose { payloads };
    Message {
        from,
        to,
        term: 0,
        body,
    }
}

impl Inquiries {
    /// `nonce` keeps answers to an earlier start of this node from being taken for new ones.
    pub(super) fn new<C: Serialize + DeserializeOwned>(id: NodeId, nonce: u64) -> Self {
        Inquiries {
            id,
            program: None,
            strangers: BTreeMap::new(),
            schema: Schema::default(),
            conflict: None,
            absent: BTreeSet::new(),
            conf_state: ConfState::default(),
            open: BTreeMap::new(),
            last_id: nonce.rotate_left(32),
            outbox: Vec::new(),
            type_name: type_name::<C>(),
            reread: named::reread::<C>,
        }
    }

    pub(super) fn learn(&mut self, members: &Members, own: &Types) {
        let types = |id| {
            members
                .programs
                .announced
                .get(id)
                .map(|it| Arc::clone(&it.1))
        };
        let all = members.by_id.keys().map(|id| (*id, types(id)));
        let strangers = all
            .filter(|(id, types)| *id != self.id && types.as_deref() != Some(own))
            .collect();
        self.program = own.label();
        self.conf_state.clone_from(&members.conf_state);
        if self.strangers != strangers {
            self.strangers = strangers;
            self.schema.clone_from(&own.command);
            self.conflict = self
                .strangers
                .iter()
                .find_map(|(id, types)| Some((*id, own.state.conflict(&types.as_ref()?.state)?)));
            // The answers may be those of programs that no longer run.
            self.open.clear();
            self.absent.clear();
        }
    }

    pub(super) fn are_needed(&self) -> bool {
        !self.strangers.is_empty()
    }

    pub(super) fn has(&self, sequence: u64) -> bool {
        self.open.contains_key(&sequence)
    }

    pub(super) fn begin(&mut self, sequence: u64, command: Bytes, now: u64) {
        self.last_id = self.last_id.wrapping_add(1);
        let inquiry = Inquiry {
            id: self.last_id,
            command,
            began: now,
            due: now,
            answers: BTreeMap::new(),
            misfits: BTreeMap::new(),
        };
        self.open.insert(sequence, inquiry);
    }

    /// Forgets about the commands that have failed.
    pub(super) fn retain(&mut self, is_pending: impl Fn(u64) -> bool) {
        self.open.retain(|sequence, _| is_pending(*sequence));
    }

    /// Forgets about a command that was proposed.
    pub(super) fn end(&mut self, sequence: u64) {
        self.open.remove(&sequence);
    }

    /// The command, once it is known to be safe. Sends the questions that are due.
    pub(super) fn outcome(&mut self, sequence: u64, now: u64) -> Poll<Result<Bytes, Reason>> {
        let Some(inquiry) = self.open.get_mut(&sequence) else {
            return Poll::Pending;
        };
        if let Some((node, why)) = &self.conflict {
            let (node, why) = (*node, format!("in the state, {why}"));
            return Poll::Ready(Err(Reason::Incompatible { node, why }));
        }
        let (age, is_due) = (now - inquiry.began, inquiry.due <= now);
        if is_due {
            inquiry.due = now + age.clamp(2, ELECTION_TICKS.into());
        }
        let (mut silent, mut must_wait) = (Vec::new(), false);
        let refusal = |node, why: &str| {
            let why = format!("{why} (the command is a `{}`)", self.type_name);
            Poll::Ready(Err(Reason::Incompatible { node, why }))
        };
        for (&node, types) in &self.strangers {
            let (types, command) = (types.as_ref(), &inquiry.command);
            // A member's answer holds for all that run the same program.
            let label = types.and_then(|it| it.label());
            let twin = inquiry
                .answers
                .values()
                .find(|it| label.is_some() && it.0 == label);
            match inquiry.answers.get(&node).or(twin).map(|it| &it.1) {
                Some(Ok(())) => continue,
                Some(Err(why)) => return refusal(node, why),
                None => silent.push(node),
            }
            if is_due {
                let (id, command) = (inquiry.id, command.clone());
                self.outbox
                    .push(message(self.id, node, Notice::Question { id, command }));
            }
            if age >= ABSENT_TICKS {
                self.absent.insert(node);
            }
            if !self.absent.contains(&node) {
                must_wait = true;
            } else if let Some(why) = inquiry.misfit(node, types, &self.schema) {
                let why = format!("{why}, and the node does not answer, so upgrade or remove it");
                return refusal(node, &why);
            }
        }
        let has_majority = |voters: &[NodeId]| {
            voters.is_empty()
                || 2 * voters.iter().filter(|it| silent.contains(it)).count() < voters.len()
        };
        if must_wait
            || !has_majority(&self.conf_state.voters)
            || !has_majority(&self.conf_state.voters_outgoing)
        {
            return Poll::Pending;
        }
        Poll::Ready(Ok(inquiry.command.clone()))
    }

    /// Handles a message if it is a question or an answer, and returns whether it was.
    pub(super) fn intercept(&mut self, received: &Message) -> bool {
        let MessageBody::Propose { payloads } = &received.body else {
            return false;
        };
        let [Payload::Command(bytes)] = &payloads[..] else {
            return false;
        };
        match Envelope::decode(bytes) {
            Some(Envelope::Notice(Notice::Question { id, command })) => {
                let reading = match (self.reread)(&command) {
                    Ok(bytes) if bytes.len() > MAX_NAMED_VALUE => Err("it is too large".to_owned()),
                    Ok(bytes) => Ok(bytes.into()),
                    Err(why) => Err(why.to_string().chars().take(1000).collect()),
                };
                self.outbox.push(message(
                    self.id,
                    received.from,
                    Notice::Answer {
                        id,
                        program: self.program,
                        reading,
                    },
                ));
            }
            Some(Envelope::Notice(Notice::Answer {
                id,
                program,
                reading,
            })) => {
                self.absent.remove(&received.from);
                if let Some(inquiry) = self.open.values_mut().find(|it| it.id == id) {
                    let answer = reading.and_then(|theirs| {
                        let same = named::same_reading(&inquiry.command, self.reread, &theirs);
                        same.map_err(|why| why.to_string())
                    });
                    inquiry.answers.insert(received.from, (program, answer));
                }
            }
            _ => return false,
        }
        true
    }
}

impl Inquiry {
    /// Why a member that gives no answer cannot read the command.
    fn misfit(&mut self, node: NodeId, types: Option<&Arc<Types>>, own: &Schema) -> Option<String> {
        // A member that has announced nothing is treated like one that joins later.
        let theirs = &types?.command;
        let judge = || named::misfit(&self.command, own, theirs);
        self.misfits.entry(node).or_insert_with(judge).clone()
    }
}
