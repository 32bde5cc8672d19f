//! A plan: all external events of a run, as data.
//!
//! A run depends only on the plan and the engine. Random choices during a run, such as which
//! message is lost, depend on the plan's seed. These choices can be recorded as [`Mishap`]s.
//! Replacing the random faults (the *weather*) with the recorded mishaps produces the same run. The
//! shrinker can then remove mishaps one by one to shorten a failing run.

mod generate;
mod lean;
mod limits;
mod standard;
mod words;

use raft_kernel::{ConfChange, NodeId};
use serde::{Deserialize, Serialize};

use crate::check::Property;

pub use lean::Lean;
/// A step of a configuration change, and the transition to the new configuration.
pub use raft_kernel::{Change as Step, Transition as Way};
pub use standard::{MOST_NODES, standard_node};
pub(crate) use words::{Ticks, register};

/// A virtual time or duration, in hundredths of a tick.
pub type Moment = u64;

/// The duration of a tick on a clock that runs at normal speed.
pub const TICK: Moment = 100;

/// The minimum delay of a message, if there are no faults.
pub const LATENCY: Moment = 10;

/// A fault that lasts at least this long is described as permanent.
pub(crate) const FOR_GOOD: Moment = 1000 * TICK;

/// The longest possible duration. A fault with this duration lasts until another event in the plan
/// ends it.
pub const FOREVER: Moment = (u32::MAX >> 1) as Moment;

/// The number of registers that clients read and write.
pub const KEYS: u8 = 3;

/// The number of clients, each of which has at most one outstanding request. The last client is
/// only used during the recovery phase at the end of a run. Plans use the others.
pub const CLIENTS: u8 = 4;

/// All external events of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    /// The seed of the plan, which also determines the random faults (the weather).
    pub seed: u64,
    /// The settings of the cluster.
    pub settings: Settings,
    /// The time at which the run ends or, if `recovery` is set, the recovery begins.
    pub end: Moment,
    /// The events, usually sorted by time.
    pub events: Vec<Event>,
    /// Faults that affect individual messages and writes. They have no effect unless `fixed` is
    /// set.
    pub mishaps: Vec<Mishap>,
    /// Whether the faults in `mishaps` replace the random faults. If so, `Action::Weather` has no
    /// effect.
    pub fixed: bool,
    /// Whether the run continues after `end`: all faults end, and the cluster must recover.
    pub recovery: bool,
    /// The only property to check, or `None` for all. A plan that was shrunk to show the violation
    /// of one property may violate a second property earlier in the run. Checking the second
    /// property would then end the run too early.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only: Option<Property>,
}

/// The cluster-wide settings, which all nodes share.
///
/// `validate_conf_changes` is always on. Without it, two configuration changes can be pending at
/// once, which is unsafe with any engine (lab 22).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(clippy::struct_excessive_bools)] // Each is one switch of the engine's `Config`.
pub struct Settings {
    /// The number of founding voters, starting with n1.
    pub voters: u64,
    /// Whether the founders create the first entries with the engine's `bootstrap`. Otherwise,
    /// their disks contain the same initial snapshot.
    #[serde(default)]
    pub bootstraps: bool,
    /// See [`Config::check_quorum`](raft_kernel::Config::check_quorum).
    pub check_quorum: bool,
    /// See [`Config::pre_vote`](raft_kernel::Config::pre_vote).
    pub pre_vote: bool,
    /// See [`Config::step_down_on_removal`](raft_kernel::Config::step_down_on_removal).
    pub step_down_on_removal: bool,
    /// Whether reads use leases. If so, all clocks must run at the same rate, and a crashed node
    /// stays down for at least an election timeout.
    pub lease: bool,
    /// See [`Config::election_ticks`](raft_kernel::Config::election_ticks). It is the same for all
    /// nodes, because a node with a shorter timeout would keep disrupting elections whenever it
    /// could not win them itself.
    pub election_ticks: u32,
    /// The number of ticks after which a leader with a hanging disk steps down, or 0 for no limit.
    #[serde(default)]
    pub write_timeout: u32,
    /// The settings of each node, starting with n1.
    pub nodes: Vec<NodeSettings>,
}

/// The settings of a single node, its clock, its disk and its network.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(clippy::struct_excessive_bools)]
pub struct NodeSettings {
    /// The seed of the engine.
    pub seed: u64,
    /// The duration of a tick, or 0 for a clock that ticks only when an event in the plan says so.
    pub tick: Moment,
    /// The time of the first tick.
    pub first_tick: Moment,
    /// Whether the node writes and applies asynchronously.
    pub asynchronous: bool,
    /// Whether each proposal is sent in a separate message.
    pub message_per_proposal: bool,
    /// Whether a leader usually sends a new commit index only with its next append or heartbeat.
    /// See [`CommitMessages::Piggybacked`](raft_kernel::CommitMessages::Piggybacked).
    #[serde(default)]
    pub piggybacked_commits: bool,
    /// See [`Config::heartbeat_ticks`](raft_kernel::Config::heartbeat_ticks).
    pub heartbeat_ticks: u32,
    /// See [`Config::max_message_bytes`](raft_kernel::Config::max_message_bytes).
    pub max_message_bytes: u64,
    /// See [`Config::max_applying_bytes`](raft_kernel::Config::max_applying_bytes).
    pub max_applying_bytes: u64,
    /// See [`Config::max_uncommitted_bytes`](raft_kernel::Config::max_uncommitted_bytes).
    pub max_uncommitted_bytes: u64,
    /// The maximum number of unacknowledged messages to a follower.
    pub inflight_messages: u32,
    /// See [`InflightLimit::bytes`](raft_kernel::InflightLimit::bytes).
    pub inflight_bytes: u64,
    /// See [`Config::max_pending_reads`](raft_kernel::Config::max_pending_reads).
    pub max_pending_reads: u32,
    /// See [`Config::forward_proposals`](raft_kernel::Config::forward_proposals).
    pub forward_proposals: bool,
    /// The additional delay of each message from this node.
    pub latency: Moment,
    /// The duration of a disk write.
    pub write: Moment,
    /// On an asynchronous node, the delay before entries are applied. Write acknowledgements have
    /// the same delay.
    pub apply: Moment,
    /// How long the node's event loop waits for more input before it takes a `Ready`.
    pub pause: Moment,
}

/// An event in the plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Event {
    /// The time of the event.
    pub at: Moment,
    /// What happens.
    pub action: Action,
}

/// The node that an event affects.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Target {
    /// The node with this id.
    Node(NodeId),
    /// The running leader with the highest term. If there is none, the event has no effect.
    Leader,
}

/// An external action.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Action {
    /// A client writes a unique value to a register, and receives the previous value.
    Write {
        /// The client.
        client: u8,
        /// The node that receives the request.
        to: Target,
        /// The register.
        key: u8,
        /// The number of additional bytes in the command.
        filling: u16,
    },
    /// A client reads a register.
    Read {
        /// The client.
        client: u8,
        /// The node that receives the request.
        to: Target,
        /// The register.
        key: u8,
    },
    /// A client proposes a configuration change.
    Change {
        /// The node that receives the proposal.
        to: Target,
        /// The transition to the new configuration.
        way: Way,
        /// The steps. An empty list means "leave the joint configuration".
        steps: Vec<Step>,
    },
    /// A client requests a leadership transfer.
    Transfer {
        /// The node that receives the request.
        to: Target,
        /// The node that is to become the leader.
        transferee: NodeId,
    },
    /// A node creates a snapshot and compacts its log.
    Compact {
        /// The node.
        on: Target,
        /// The number of entries to keep in the log even though the snapshot includes them.
        keep: u64,
    },
    /// A node crashes, and restarts later.
    Crash {
        /// The node.
        on: Target,
        /// The effect on a pending write.
        write: WriteFate,
        /// Whether the state machine survives. Otherwise, it starts from the snapshot.
        keeps_machine: bool,
        /// The time until the restart.
        down: Moment,
    },
    /// A crashed node restarts. It does so immediately, unless the cluster uses leases: then it
    /// waits for an election timeout. Its state machine starts from the snapshot.
    Restart {
        /// The node.
        on: Target,
    },
    /// All messages to and from a node are lost until it is reconnected.
    Isolate {
        /// The node.
        on: Target,
    },
    /// All of a node's connections are restored, except those to isolated nodes.
    Reconnect {
        /// The node.
        on: Target,
    },
    /// All later messages from a node have this delay in addition to the usual one.
    Slow {
        /// The node.
        on: Target,
        /// The additional delay, or 0 for none.
        by: Moment,
    },
    /// A node crashes during its next write.
    CrashInWrite {
        /// The node.
        on: Target,
        /// The effect on this write.
        write: WriteFate,
        /// Whether the state machine survives. Otherwise, it starts from the snapshot.
        keeps_machine: bool,
        /// The time until the restart.
        down: Moment,
    },
    /// A node's disk completes no writes for some time.
    Hang {
        /// The node.
        on: Target,
        /// The duration. If the hang is permanent, it continues during the recovery, provided that
        /// enough other nodes can write and a write timeout is set.
        lasting: Moment,
    },
    /// A fault that hits the next leader shortly after it is elected. Most bugs show up soon after
    /// an election.
    Ambush {
        /// The time between the election and the fault.
        after: Moment,
        /// The fault.
        harm: Harm,
        /// The duration of the fault.
        lasting: Moment,
    },
    /// Messages in these directions are lost.
    Cut {
        /// The sender and the recipient of each direction.
        ways: Vec<(NodeId, NodeId)>,
        /// The duration.
        lasting: Moment,
    },
    /// Random faults.
    Weather {
        /// The frequency of each kind of fault.
        weather: Weather,
        /// The duration.
        lasting: Moment,
    },
    /// The caller tells a node to start an election.
    Campaign {
        /// The node.
        on: Target,
    },
    /// The clock of a node ticks once.
    Tick {
        /// The node.
        on: Target,
    },
    /// The caller tells a node to forget its leader.
    ForgetLeader {
        /// The node.
        on: Target,
    },
    /// The transport tells a node that another node is unreachable.
    Unreachable {
        /// The node that receives the report.
        on: Target,
        /// The unreachable node.
        peer: NodeId,
    },
}

/// The fault that an `Action::Ambush` causes after a new leader is elected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Harm {
    /// The node crashes, with this effect on a pending write.
    Crash(WriteFate),
    /// All messages to and from the node are lost.
    CutOff,
    /// All messages from the node are lost.
    Muted,
    /// The old leader is isolated while it still considers itself the leader. Then a client writes
    /// to the new leader, and clients read from the old leader.
    TwoLeaders,
}

/// The effect of a crash on a pending disk write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WriteFate {
    /// Nothing was written.
    Lost,
    /// Only the given number of records were written. The records of a write are, in order: the
    /// snapshot, each entry, and the hard state. The next record was written only partially, and is
    /// removed during the restart.
    Torn(u8),
    /// Everything was written except for the hard state, which is the last record.
    WithoutHardState,
    /// Everything was written, but not acknowledged.
    Whole,
    /// Nothing was written. In addition, the disk loses the given number of earlier entries, even
    /// though they were durable.
    Forgotten(u8),
}

/// The frequencies of random faults in percent, and the maximum delays.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Weather {
    /// Lost messages.
    pub lost: u64,
    /// Duplicated messages.
    pub twice: u64,
    /// Delayed messages.
    pub late: u64,
    /// The maximum additional delay of delayed and duplicated messages.
    pub latest: Moment,
    /// Slow writes.
    pub slow: u64,
    /// The maximum additional duration of slow writes.
    pub slowest: Moment,
}

/// A fault that affects a single message or write.
///
/// A message is identified by the time at which it is sent and not by its position among all
/// messages, so a mishap keeps its meaning if an earlier event is removed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Mishap {
    /// One message is lost, delayed or duplicated: a copy of it arrives after each delay in
    /// `after`. Only messages with this kind, sender and recipient count. Starting at time `at`,
    /// the mishap skips `nth` such messages and affects the next one.
    Message {
        /// The sender.
        from: NodeId,
        /// The recipient.
        to: NodeId,
        /// The name of the message in the protocol.
        kind: String,
        /// The earliest time at which the message is sent.
        at: Moment,
        /// The number of messages with this sender, recipient and kind to skip, starting at `at`.
        nth: u64,
        /// One delay per delivery. If the list is empty, the message is lost.
        after: Vec<Moment>,
    },
    /// One write has the given duration. The affected write is the `nth` write (counting from 0)
    /// that the node starts at or after `at`.
    Write {
        /// The node.
        on: NodeId,
        /// The earliest start of the write.
        at: Moment,
        /// The number of writes to skip, starting at `at`.
        nth: u64,
        /// The duration.
        takes: Moment,
    },
}

impl Mishap {
    /// Returns the earliest time at which the mishap can take effect.
    pub fn at(&self) -> Moment {
        match self {
            Mishap::Message { at, .. } | Mishap::Write { at, .. } => *at,
        }
    }

    /// Returns `true` if both mishaps affect messages of the same kind, sender and recipient.
    pub(crate) fn is_like(&self, other: &Mishap) -> bool {
        fn way(mishap: &Mishap) -> Option<(NodeId, NodeId, &str)> {
            match mishap {
                Mishap::Message { from, to, kind, .. } => Some((*from, *to, kind)),
                Mishap::Write { .. } => None,
            }
        }
        way(self).is_some() && way(self) == way(other)
    }

    pub(crate) fn at_mut(&mut self) -> &mut Moment {
        match self {
            Mishap::Message { at, .. } | Mishap::Write { at, .. } => at,
        }
    }
}

impl Plan {
    /// Returns the total number of events and mishaps. The shrinker can remove each one separately.
    pub fn len(&self) -> usize {
        self.events.len() + self.mishaps.len()
    }

    /// Returns the additional delay of a node's messages.
    pub(crate) fn latency_of(&self, id: NodeId) -> Moment {
        let node = self.settings.nodes.get(crate::check::place(id));
        node.map_or(0, |node| node.latency)
    }

    /// Returns `true` if a crash can remove durable data from a disk.
    pub(crate) fn has_forgetful_disks(&self) -> bool {
        self.events.iter().any(|event| {
            matches!(
                event.action,
                Action::Crash {
                    write: WriteFate::Forgotten(_),
                    ..
                } | Action::CrashInWrite {
                    write: WriteFate::Forgotten(_),
                    ..
                }
            )
        })
    }

    /// Returns `true` if there are no events and no mishaps.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Checks the plan, which may come from a file. Returns an explanation if it is invalid.
    pub fn validate(&self) -> Result<(), String> {
        let settings = &self.settings;
        let count = settings.nodes.len() as u64;
        if !(1..=7).contains(&count) {
            return Err(format!("a cluster has 1 to 7 nodes, not {count}"));
        }
        if !(1..=count).contains(&settings.voters) {
            return Err(format!(
                "the number of voters must be from 1 to {count}, not {}",
                settings.voters
            ));
        }
        let first_tick = settings.nodes.first().map(|node| node.tick);
        let skewed = settings
            .nodes
            .iter()
            .any(|node| Some(node.tick) != first_tick);
        if settings.lease && skewed {
            return Err("lease-based reads need clocks with the same speed".to_owned());
        }
        let unknown = |id: &NodeId| !(1..=count).contains(id);
        for event in &self.events {
            let exists = match &event.action {
                Action::Write { client, key, .. } | Action::Read { client, key, .. } => {
                    *client < CLIENTS && *key < KEYS
                }
                _ => true,
            };
            if !exists {
                return Err(format!("no such client or register: {}", event.action));
            }
        }
        let is_too_long = |moment: Moment| moment > Moment::from(u32::MAX >> 1);
        let too_late = self.events.iter().any(|event| {
            let has_long_duration = match &event.action {
                Action::Weather { weather, lasting } => {
                    is_too_long(*lasting)
                        || is_too_long(weather.latest)
                        || is_too_long(weather.slowest)
                }
                Action::Cut { lasting, .. } | Action::Hang { lasting, .. } => is_too_long(*lasting),
                Action::Ambush { after, lasting, .. } => {
                    is_too_long(*after) || is_too_long(*lasting)
                }
                Action::Crash { down, .. } | Action::CrashInWrite { down, .. } => {
                    is_too_long(*down)
                }
                Action::Slow { by, .. } => is_too_long(*by),
                _ => false,
            };
            has_long_duration || is_too_long(event.at)
        });
        if too_late || is_too_long(self.end) {
            return Err("a time or a duration is too long".to_owned());
        }
        self.check_numbers()?;
        self.check_lists()?;
        for mishap in &self.mishaps {
            let is_unknown = match mishap {
                Mishap::Message { from, to, .. } => unknown(from) || unknown(to),
                Mishap::Write { on, .. } => unknown(on),
            };
            if is_unknown {
                return Err(format!("no such node: {mishap}"));
            }
        }
        Ok(())
    }
}

impl Action {
    /// Returns the node that the action affects, if there is one.
    pub(crate) fn target(&self) -> Option<Target> {
        self.clone().target_mut().copied()
    }

    pub(crate) fn target_mut(&mut self) -> Option<&mut Target> {
        match self {
            Action::Write { to, .. }
            | Action::Read { to, .. }
            | Action::Change { to, .. }
            | Action::Transfer { to, .. } => Some(to),
            Action::Compact { on, .. }
            | Action::Crash { on, .. }
            | Action::Restart { on }
            | Action::Isolate { on }
            | Action::Reconnect { on }
            | Action::Slow { on, .. }
            | Action::CrashInWrite { on, .. }
            | Action::Hang { on, .. }
            | Action::Campaign { on }
            | Action::Tick { on }
            | Action::ForgetLeader { on }
            | Action::Unreachable { on, .. } => Some(on),
            Action::Ambush { .. } | Action::Cut { .. } | Action::Weather { .. } => None,
        }
    }

    /// Returns a copy of the action in which `Target::Leader` is replaced with the node `leader`.
    pub(crate) fn of(&self, leader: Option<NodeId>) -> Self {
        let mut action = self.clone();
        if let (Some(target), Some(leader)) = (action.target_mut(), leader)
            && *target == Target::Leader
        {
            *target = Target::Node(leader);
        }
        action
    }
}

/// Creates the configuration change for the engine.
pub(crate) fn conf_change(way: Way, steps: &[Step]) -> ConfChange {
    ConfChange {
        transition: way,
        changes: steps.to_vec(),
        ..ConfChange::default()
    }
}
