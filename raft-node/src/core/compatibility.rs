//! Keeps commands out of the log that some member could not read.
//!
//! The proposer has read its command back, which settles it for all members that run the same
//! program. The others are [asked](super::inquiries).

use std::sync::Arc;
use std::task::Poll;

use bytes::Bytes;
use raft_kernel::{NodeId, Term};

use super::ELECTION_TICKS;
use super::inquiries::Inquiries;
use crate::codec::{self, MAX_LARGE_VALUE};
use crate::error::Reason;
use crate::machine::Machine;
use crate::machine::encoding::{self, Types};
use crate::named::{self, Check, Defaults, Schema};
use crate::replica::{Encoding, Envelope, Members, Trial};

/// How many bytes a command may decode in search of defaults under `flatten`.
const SEARCH_BYTES: usize = 256 << 10;

type Rewrite = fn(&[u8], &[&Schema], Defaults, usize) -> Option<Vec<u8>>;

/// What a node knows about its own program and those of the other members.
pub(crate) struct Compatibility {
    id: NodeId,
    own: Types,
    /// Tells this start's announcement from earlier ones.
    nonce: u64,
    /// The cluster version from which types are stored by name, if the program has one.
    since: Option<u32>,
    /// The version to which this node lets the cluster rise.
    wanted: u32,
    is_named: bool,
    is_ready: bool,
    /// Whether this node has applied the entry that added it, and so could read all before it.
    has_joined: bool,
    /// The tick at which the announcement was last proposed.
    announced_at: Option<u64>,
    /// The programs that may lack fields of our commands: the first one, and those of members.
    others: Vec<Arc<Types>>,
    defaults: Defaults,
    trial: Trial,
    /// The last term in which this node has proposed a trial.
    pub(super) tried_in: Term,
    pub(super) inquiries: Inquiries,
    /// The time for the next commands, in microseconds since the Unix epoch.
    pub(super) clock: u64,
    rewrite_defaults: Rewrite,
    /// These two convert a command from the other encoding.
    by_position: fn(&[u8]) -> Option<Vec<u8>>,
    by_name: fn(&[u8]) -> Result<Vec<u8>, Reason>,
}

impl Compatibility {
    /// Returns `None` if `M` always stores its types by position.
    pub(super) fn of<M: Machine>(id: NodeId, build: u64, nonce: u64, wanted: u32) -> Option<Self> {
        encoding::has_both_encodings::<M>().then(|| Compatibility {
            since: M::NAMED_SINCE,
            id,
            own: M::NAMED_SINCE.map_or_default(|_| Types::of::<M>(build)),
            nonce,
            wanted,
            is_named: false,
            is_ready: false,
            has_joined: false,
            announced_at: None,
            others: Vec::new(),
            defaults: Defaults::Mark,
            trial: Trial::default(),
            tried_in: 0,
            inquiries: Inquiries::new::<M::Command>(id, nonce),
            clock: 0,
            rewrite_defaults: |bytes, schemas, how, budget| {
                named::rewrite_defaults::<M::Command>(bytes, &[], schemas, how, budget)
            },
            by_position: |bytes| {
                encoding::by_position::<MAX_LARGE_VALUE, M::Command>(
                    &named::decode(bytes, Check::Values).ok()?,
                )
            },
            by_name: |bytes| {
                let command: M::Command = codec::decode(bytes).map_err(|_| Reason::Unreadable)?;
                encoding::by_name(&command).map_err(Reason::Impossible)
            },
        })
    }

    /// Takes note of the applied state. Returns whether the encoding of commands has changed.
    pub(super) fn learn(&mut self, members: &Members) -> bool {
        let (was_named, programs) = (self.is_named, &members.programs);
        self.is_named = self.since.is_some_and(|since| members.version >= since);
        self.has_joined = members.by_id.contains_key(&self.id);
        self.trial.clone_from(&members.trial);
        self.is_ready = if self.is_named {
            matches!(programs.announced.get(&self.id), Some((nonce, _)) if *nonce == self.nonce)
        } else {
            // A sole member is about to raise the version.
            members.by_id.len() > 1
                || !self.brings_names(self.wanted)
                || self.trial.obstacle.is_some()
        };
        self.others = programs.distinct();
        self.others
            .retain(|it| **it != self.own && !self.own.command.has_same_names(&it.command));
        // The others mark the defaults that our schema hides. A retry must have the same marks.
        if !self.others.is_empty() && self.own.command.has_gaps() {
            self.others.push(Arc::new(self.own.clone()));
        }
        self.defaults = match programs.defaults() {
            Defaults::Mark => Defaults::Mark,
            // A command must keep the fields that the same command has on those members.
            _ => Defaults::OmitUnknown,
        };
        self.inquiries.learn(members, &self.own);
        was_named != self.is_named
    }

    /// Whether a rise to `version` would change the encoding.
    pub(super) fn brings_names(&self, version: u32) -> bool {
        !self.is_named && self.since.is_some_and(|since| version >= since)
    }

    /// Whether a trial in this term has shown that the data can be stored by name.
    pub(super) fn has_passed_trial(&self, term: Term) -> bool {
        self.trial.term == term && self.trial.obstacle.is_none()
    }

    /// Whether commands can be proposed.
    pub(super) fn is_ready(&self) -> bool {
        self.is_ready
    }

    /// The entry that announces this node's types, if it is time to propose it.
    pub(super) fn announcement(&mut self, now: u64) -> Option<Bytes> {
        let is_recent = |sent: u64| now < sent + u64::from(ELECTION_TICKS);
        let is_due = self.is_named && self.has_joined && !self.is_ready;
        if !is_due || self.announced_at.is_some_and(is_recent) {
            return None;
        }
        self.announced_at = Some(now);
        let envelope = Envelope::Program {
            node: self.id,
            nonce: self.nonce,
            types: Box::new(self.own.clone()),
        };
        Some(envelope.encode())
    }

    /// The announcement may have been lost with the old leader.
    pub(super) fn leader_changed(&mut self) {
        self.announced_at = None;
    }

    /// Turns a command of [`encoding::encode_command`] into the form that every member can read.
    /// While members are being asked, the result is pending.
    pub(super) fn prepare(
        &mut self,
        sequence: u64,
        command: &Bytes,
        now: u64,
    ) -> Poll<Result<(Bytes, Encoding), Reason>> {
        // The time 0 stands for none.
        let time = if self.is_named { self.clock.max(1) } else { 0 };
        if !self.inquiries.has(sequence) {
            let command = match encoding::untag(command) {
                None if self.is_named => (self.by_name)(command)?.into(),
                None => return Poll::Ready(Ok((command.clone(), Encoding::ByPosition))),
                Some(named) => command.slice_ref(named),
            };
            if !self.is_named
                && let Some(command) = (self.by_position)(&command)
            {
                return Poll::Ready(Ok((command.into(), Encoding::ByPosition)));
            }
            let schemas: Vec<_> = self.others.iter().map(|it| &it.command).collect();
            let rewritten =
                (self.rewrite_defaults)(&command, &schemas, self.defaults, SEARCH_BYTES);
            let command = rewritten.map_or(command, Bytes::from);
            if command.len() > codec::MAX_NAMED_VALUE {
                return Poll::Ready(Err(Reason::TooLarge(MAX_LARGE_VALUE)));
            }
            if !self.inquiries.are_needed() {
                return Poll::Ready(Ok((command, Encoding::ByName { time })));
            }
            self.inquiries.begin(sequence, command, now);
        }
        self.inquiries
            .outcome(sequence, now)
            .map_ok(|it| (it, Encoding::ByName { time }))
    }
}
