//! The replicated state: the user's state machine, client sessions, and members.
//!
//! This state depends on the log alone, not on clocks, files or networks. So the same entries
//! produce the same state on every node, and in the simulator.

mod admissions;
mod cluster_state;
mod commands;
mod envelope;
mod image;
mod members;
mod note;
mod programs;
mod sessions;
#[cfg(test)]
mod tests;
mod versions;

use std::collections::{BTreeMap, VecDeque};
use std::io;

use raft_kernel::{ConfState, Entry, EntryId, Index, NodeId, Payload};

use crate::digest::{Digest, DigestRules};
use crate::machine::{Machine, encoding};
use crate::store::Identity;
pub(crate) use admissions::{Admission, Admissions};
use cluster_state::ClusterState;
pub(crate) use commands::{Observer, Transition};
pub use envelope::Content;
pub(crate) use envelope::{Encoding, Envelope, Notice};
pub use members::Member;
pub(crate) use members::{Members, is_address};
pub(crate) use programs::Programs;
use sessions::Verdict;
pub use sessions::{MAX_SESSIONS, MAX_UNANSWERED};
pub(crate) use versions::Trial;

/// The replicated state of one node.
pub(crate) struct Replica<M: Machine> {
    machine: M,
    cluster: ClusterState<M::Output>,
    conf_state: ConfState,
    applied: EntryId,
    /// The commands that were applied since the last `take_command_count`. Not replicated.
    commands: u64,
    /// Why this program must not read anything that is stored by position, if it must not.
    pub(crate) misreads: Option<String>,
    pub(crate) observer: Option<Observer<M::Command>>,
    /// The label with which this program announces its types.
    pub(crate) label: Option<u64>,
    pub(crate) trial: Trial,
    /// The commands that [`is_quick`](Replica::is_quick) has decoded, with their indexes.
    decoded: VecDeque<(Index, M::Command)>,
    /// Whether anyone needs `transition`. Otherwise, a retry is not told from other commands.
    pub(crate) is_followed: bool,
    /// What the last entry did to the state machine.
    pub(crate) transition: Transition,
}

/// The effect of a log entry.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Effect<O> {
    /// The entry has no effect that a client is waiting for.
    None,
    /// The session that was requested with this nonce is open.
    Opened { nonce: u64, session: u64 },
    /// A command was applied, by this entry or an earlier one.
    Applied {
        session: u64,
        sequence: u64,
        output: O,
    },
    /// A command was not applied by this entry, because its session refused it.
    Refused { session: u64, sequence: u64 },
    /// A command was applied by an earlier entry, and its output is no longer known.
    OutputLost { session: u64, sequence: u64 },
    /// This program cannot apply the entry, for the given reason. The node has to stop, because its
    /// state would diverge if it skipped the entry.
    Unsupported(String),
    /// The members, their addresses, their programs or the cluster's version may have changed.
    Members,
}

impl<M: Machine> Replica<M> {
    /// The state before the first entry.
    pub(crate) fn new() -> Self {
        Replica::begin(M::new())
    }

    /// The state before the first entry, with a state machine that has applied nothing.
    pub(crate) fn begin(machine: M) -> Self {
        let cluster = ClusterState::new(BTreeMap::new(), 0, 1);
        Replica::with(machine, cluster, ConfState::default(), EntryId::default())
    }

    fn with(
        mut machine: M,
        mut cluster: ClusterState<M::Output>,
        conf_state: ConfState,
        applied: EntryId,
    ) -> Self {
        cluster.is_named = encoding::is_named::<M>(cluster.version);
        machine.set_cluster_version(cluster.version);
        Replica {
            machine,
            cluster,
            conf_state,
            applied,
            commands: 0,
            misreads: None,
            observer: None,
            label: None,
            trial: Trial::default(),
            decoded: VecDeque::new(),
            is_followed: false,
            transition: Transition::Unchanged,
        }
    }

    /// Builds a state from data that was imported from another program. `applied` is the last entry
    /// that this state includes. No session is open.
    pub(crate) fn imported(
        applied: EntryId,
        conf_state: ConfState,
        members: BTreeMap<NodeId, Member>,
        highest_id: NodeId,
        machine: M,
    ) -> Self {
        let cluster = ClusterState::new(members, highest_id, *M::CLUSTER_VERSIONS.start());
        Replica::with(machine, cluster, conf_state, applied)
    }

    /// The number of commands that the state machine has applied since the last call.
    pub(crate) fn take_command_count(&mut self) -> u64 {
        std::mem::take(&mut self.commands)
    }

    /// Tells the state machine that a batch of entries is complete.
    pub(crate) fn end_batch(&mut self) -> io::Result<()> {
        self.machine.end_batch()
    }

    /// If the state machine keeps its state in files of its own, saves the state and returns
    /// `true`.
    pub(crate) fn save(&mut self, identity: &Identity) -> io::Result<bool> {
        let note = self.note(identity)?;
        self.machine.save(&note)
    }

    /// Applies the next entry. For a configuration change, `conf_state` is the resulting
    /// configuration, or `None` if the change was invalid.
    pub(crate) fn apply(
        &mut self,
        entry: &Entry,
        conf_state: Option<ConfState>,
    ) -> Effect<M::Output> {
        self.applied = EntryId {
            index: entry.index,
            term: entry.term,
        };
        self.transition = Transition::Unchanged;
        match &entry.payload {
            Payload::Empty => Effect::None,
            Payload::ConfChange(change) => {
                if let Some(conf_state) = conf_state {
                    self.change(change, conf_state);
                }
                Effect::Members
            }
            Payload::Command(bytes) => match Envelope::decode(bytes) {
                None => Effect::Unsupported(format!(
                    "entry {} cannot be read: another node runs a newer version of raft-node. \
                     Upgrade this node",
                    entry.index
                )),
                Some(Envelope::Open { nonce }) => {
                    self.cluster.sessions.open(entry.index);
                    Effect::Opened {
                        nonce,
                        session: entry.index,
                    }
                }
                Some(Envelope::Version {
                    version,
                    highest_id,
                }) => self.raise_version(version, highest_id),
                Some(Envelope::Program { node, nonce, types }) => {
                    if self.cluster.members.contains_key(&node) {
                        self.cluster.programs.announce(node, nonce, *types);
                    }
                    Effect::Members
                }
                Some(Envelope::Notice(Notice::TryNames)) => self.try_names(),
                Some(Envelope::Notice(_)) => Effect::None,
                Some(Envelope::Plain { command }) => {
                    let output = self.execute(command, Encoding::ByPosition);
                    output.map_or_else(Effect::Unsupported, |_| Effect::None)
                }
                // The version has risen since this was sent, so its node sends it again by name.
                Some(Envelope::Command {
                    encoding: Encoding::ByPosition,
                    ..
                }) if self.cluster.is_named => Effect::None,
                Some(Envelope::Command {
                    session,
                    sequence,
                    answered_before,
                    encoding,
                    command,
                }) => {
                    let sessions = &mut self.cluster.sessions;
                    let output =
                        match sessions.check(entry.index, session, sequence, answered_before) {
                            Verdict::Answered => return Effect::None,
                            Verdict::Refused => return Effect::Refused { session, sequence },
                            Verdict::OutputLost => return Effect::OutputLost { session, sequence },
                            Verdict::Applied(output) => output,
                            Verdict::Apply => match self.execute(command, encoding) {
                                Ok(output) => {
                                    self.cluster.sessions.remember(session, sequence, &output);
                                    output
                                }
                                Err(why) => return Effect::Unsupported(why),
                            },
                        };
                    Effect::Applied {
                        session,
                        sequence,
                        output,
                    }
                }
            },
        }
    }

    /// Summarizes the state machine.
    pub(crate) fn digest(&self) -> Option<Digest> {
        self.machine.state_digest(DigestRules {
            is_named: self.cluster.is_named,
            ..DigestRules::default()
        })
    }

    /// The last applied entry.
    pub(crate) fn applied(&self) -> EntryId {
        self.applied
    }

    pub(crate) fn conf_state(&self) -> &ConfState {
        &self.conf_state
    }

    pub(crate) fn members(&self) -> &BTreeMap<NodeId, Member> {
        &self.cluster.members
    }

    pub(crate) fn admissions(&self) -> &Admissions {
        &self.cluster.admissions
    }

    pub(crate) fn programs(&self) -> &Programs {
        &self.cluster.programs
    }

    /// The highest id ever assigned to a member.
    pub(crate) fn highest_id(&self) -> NodeId {
        self.cluster.highest_id
    }

    /// The cluster's version.
    pub(crate) fn version(&self) -> u32 {
        self.cluster.version
    }

    pub(crate) fn machine(&self) -> &M {
        &self.machine
    }

    pub(crate) fn into_machine(self) -> M {
        self.machine
    }

    /// The remembered outputs of a session, or `None` if the session has expired.
    pub(crate) fn outputs(&self, session: u64) -> Option<&BTreeMap<u64, M::Output>> {
        self.cluster.sessions.outputs(session)
    }
}
