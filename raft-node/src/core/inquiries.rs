//! Asks the members that run other programs to read a command before it is proposed.
//!
//! One refusal keeps the command out of the log, and a majority of the voters must be known to read
//! it. A member that does not answer is judged by the schema that it has announced. What that leaves
//! in doubt is refused, unless the log has a command of the same form, which the member has to read
//! anyway. A part that has another Rust type in that schema is always refused.
//!
//! Questions and answers travel as proposals that the recipient takes out. A release that does not
//! know them appends them to the log, where they have no effect.

use std::any::type_name;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::task::Poll;

use bytes::Bytes;
use raft_kernel::{ConfState, Index, Message, MessageBody, NodeId, Payload};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{ELECTION_TICKS, View};
use crate::codec::MAX_NAMED_VALUE;
use crate::error::Reason;
use crate::machine::encoding::Types;
use crate::named::{self, Doubt, Schema};
use crate::replica::{Encoding, Envelope, Members, Notice};
use crate::store::LogReader;

/// After this many ticks without an answer, a member is absent until it is heard from again.
const ABSENT_TICKS: u64 = 3;

/// How long a command waits for an absent member whose schema leaves doubts, in ticks.
const DOUBT_TICKS: u64 = ELECTION_TICKS as u64;

/// How many of the newest entries are searched for forms, and how many bytes of them in one step.
const SEARCHED_ENTRIES: u64 = 4096;
const SEARCHED_BYTES: u64 = 1 << 20;

/// The maximum number of known forms, each of which takes 8 bytes.
const MAX_FORMS: usize = 1 << 17;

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
    /// The doubtful forms that committed commands have, up to the entry `searched`.
    forms: BTreeSet<u64>,
    searched: Index,
    pub(super) outbox: Vec<Message>,
    type_name: &'static str,
    reread: Reread,
    fits_first_decoder: fn(&[u8]) -> bool,
}

struct Inquiry {
    id: u64,
    command: Bytes,
    began: u64,
    /// The tick at which the question is sent, or sent again.
    due: u64,
    /// Each with the label of the program that gave it.
    answers: BTreeMap<NodeId, (Option<u64>, Result<(), String>)>,
    /// The doubts about each member that had to be judged by its schema, and any other Rust type.
    doubts: BTreeMap<NodeId, (Vec<Doubt>, Option<String>)>,
}

/// Whether a member answers questions. One that has announced nothing may.
fn can_answer(types: Option<&Arc<Types>>) -> bool {
    types.is_none_or(|it| it.label().is_some())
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
            forms: BTreeSet::new(),
            searched: 0,
            outbox: Vec::new(),
            type_name: type_name::<C>(),
            reread: named::reread::<C>,
            fits_first_decoder: named::fits_first_decoder::<C>,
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
            (self.strangers, self.searched) = (strangers, 0);
            self.schema.clone_from(&own.command);
            self.conflict = self
                .strangers
                .iter()
                .find_map(|(id, types)| Some((*id, own.state.conflict(&types.as_ref()?.state)?)));
            // The answers may be those of programs that no longer run.
            self.open.clear();
            self.absent.clear();
            self.forms.clear();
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
            doubts: BTreeMap::new(),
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
            inquiry.due = now + age.clamp(2, DOUBT_TICKS);
        }
        let (mut silent, mut must_wait, mut doubted) = (Vec::new(), false, None);
        let refusal = |node, why: &str| {
            let why = format!("{why} (the command is a `{}`)", self.type_name);
            Poll::Ready(Err(Reason::Incompatible { node, why }))
        };
        for (&node, types) in &self.strangers {
            let (types, command) = (types.as_ref(), &inquiry.command);
            if !can_answer(types) {
                if !(self.fits_first_decoder)(command) {
                    return refusal(node, "its release of raft-node does not support this type");
                }
                if let Some(why) =
                    inquiry.doubt(node, types, &self.schema, self.reread, &self.forms)
                {
                    return refusal(node, &why);
                }
                continue;
            }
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
            } else if let Some(why) =
                inquiry.doubt(node, types, &self.schema, self.reread, &self.forms)
            {
                doubted = Some((node, why));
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
        match doubted {
            None => Poll::Ready(Ok(inquiry.command.clone())),
            Some(_) if age < DOUBT_TICKS => Poll::Pending,
            Some((node, why)) => refusal(
                node,
                &format!("{why}, and the node does not answer, so start or remove it"),
            ),
        }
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
                        let same = (self.reread)(&inquiry.command)
                            .and_then(|ours| named::same_reading(&inquiry.command, &ours, &theirs));
                        same.map_err(|why| why.to_string())
                    });
                    inquiry.answers.insert(received.from, (program, answer));
                }
            }
            _ => return false,
        }
        true
    }

    /// Collects the forms of the newest applied commands, while a member has to be judged by them.
    pub(super) fn search_log<L: LogReader>(&mut self, log: &View<L>, applied: Index) {
        let is_judged = |(id, types): (_, &Option<_>)| {
            types.is_some() && (self.absent.contains(id) || !can_answer(types.as_ref()))
        };
        if !self.strangers.iter().any(is_judged) {
            return;
        }
        let first = self.searched.max(applied.saturating_sub(SEARCHED_ENTRIES)) + 1;
        for entry in log.stored_entries(first..applied + 1, SEARCHED_BYTES) {
            self.searched = entry.index;
            if let Payload::Command(bytes) = &entry.payload
                && let Some((command, Encoding::ByName { .. })) =
                    Envelope::decode(bytes).and_then(Envelope::into_command)
            {
                for types in self.strangers.values().flatten() {
                    let doubts = named::doubts(&command, &types.command);
                    let room = MAX_FORMS - self.forms.len();
                    self.forms
                        .extend(doubts.iter().map(|it| it.form).take(room));
                }
            }
        }
    }
}

impl Inquiry {
    /// Why a member that gives no answer may be unable to read the command.
    fn doubt(
        &mut self,
        node: NodeId,
        types: Option<&Arc<Types>>,
        own: &Schema,
        reread: Reread,
        forms: &BTreeSet<u64>,
    ) -> Option<String> {
        // A member that has announced nothing is treated like one that joins later.
        let schema = &types?.command;
        let (doubts, other_type) = self.doubts.entry(node).or_insert_with(|| {
            let mut doubts = named::doubts(&self.command, schema);
            // With unchanged types, such a field is an alias, or was skipped.
            doubts.retain(|it| !it.is_about_default || own != schema);
            named::allow_any_list_length(&mut doubts, &reread(&self.command).unwrap_or_default());
            (doubts, named::other_type(&self.command, own, schema))
        });
        // The first release can never dispel a doubt, and its unchanged types have to keep working.
        let counts =
            |it: &&Doubt| !forms.contains(&it.form) && (!it.is_slight || can_answer(types));
        let doubt = doubts.iter().find(counts).map(|it| &it.why);
        other_type.as_ref().or(doubt).cloned()
    }
}
