//! Configuration changes, and the rules for a valid change.
//!
//! A *simple* change adds or removes at most one voter. Every majority of the old configuration
//! then overlaps with every majority of the new one (dissertation, section 4.1). All other changes
//! use a *joint* configuration, in which decisions need a majority of both the old and the new
//! voters (section 4.3).
//!
//! This module only computes configurations. In the `proposals` module, `conf_change_refusal`
//! prevents a second change while one is in progress. The `membership` module puts a change into
//! effect.

use std::fmt;

use bytes::Bytes;

use crate::progress::{InflightLimit, Progress, ProgressMap};
use crate::quorum::JointConfig;
use crate::state::ConfState;
use crate::tracker::{Configuration, Tracker};
use crate::{Index, NodeId};

/// A single step of a [`ConfChange`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Change {
    /// Adds the node as a voter, or promotes it if it is a learner.
    AddVoter(NodeId),
    /// Adds the node as a learner, or demotes it if it is a voter. A learner receives the log,
    /// but its vote is not counted.
    AddLearner(NodeId),
    /// Removes the node.
    Remove(NodeId),
    /// Leaves the configuration unchanged. The `context` field of the `ConfChange` can carry new
    /// information about the node, such as a new address.
    Update(NodeId),
}

impl Change {
    /// Returns the node that the step applies to.
    pub fn node(self) -> NodeId {
        match self {
            Change::AddVoter(id)
            | Change::AddLearner(id)
            | Change::Remove(id)
            | Change::Update(id) => id,
        }
    }
}

/// How a [`ConfChange`] moves from the old configuration to the new one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Transition {
    /// Switches directly if the change has at most one step. Otherwise, behaves like
    /// [`JointImplicit`](Transition::JointImplicit).
    #[default]
    Auto,
    /// Switches through a joint configuration, which the leader leaves automatically.
    JointImplicit,
    /// Switches through a joint configuration, which stays in effect until
    /// [`ConfChange::leave_joint`] is proposed.
    JointExplicit,
}

/// A change of the cluster's configuration, which is proposed and committed like a command.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct ConfChange {
    /// How to move to the new configuration.
    pub transition: Transition,
    /// The steps, which take effect together. An empty list with [`Transition::Auto`] means "leave
    /// the joint configuration".
    pub changes: Vec<Change>,
    /// Arbitrary data for the application, such as the address of a new node.
    pub context: Bytes,
}

impl ConfChange {
    /// Creates a change with a single step.
    pub fn single(change: Change) -> Self {
        ConfChange {
            changes: vec![change],
            ..ConfChange::default()
        }
    }

    /// Creates the change that leaves a joint configuration.
    pub fn leave_joint() -> Self {
        ConfChange::default()
    }

    /// Sets the context of the change.
    #[must_use]
    pub fn with_context(mut self, context: impl Into<Bytes>) -> Self {
        self.context = context.into();
        self
    }

    /// Returns `true` if the change leaves a joint configuration.
    pub fn is_leave_joint(&self) -> bool {
        self.changes.is_empty() && self.transition == Transition::Auto
    }

    /// Returns the size in bytes that counts towards the limits in [`Config`](crate::Config). The
    /// size is 0 for [`leave_joint`](Self::leave_joint), which must never be refused because of a
    /// limit.
    #[cold]
    pub(crate) fn encoded_len(&self) -> u64 {
        const CHANGE: u64 = 9;
        (self.changes.len() as u64)
            .saturating_mul(CHANGE)
            .saturating_add(self.context.len() as u64)
    }

    /// Returns whether the leader leaves the joint configuration automatically, or `None` if the
    /// change needs no joint configuration.
    fn joint(&self) -> Option<AutoLeave> {
        match self.transition {
            Transition::Auto if self.changes.len() <= 1 => None,
            Transition::Auto | Transition::JointImplicit => Some(AutoLeave::Yes),
            Transition::JointExplicit => Some(AutoLeave::No),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum AutoLeave {
    Yes,
    No,
}

/// The reason why a change cannot be applied to the current configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ConfChangeError {
    /// There is no joint configuration to leave.
    NotJoint,
    /// The current configuration is already joint, and must be left first.
    AlreadyJoint,
    /// A configuration without voters cannot become joint.
    NoVotersForJoint,
    /// A simple change is not allowed in a joint configuration.
    SimpleWhileJoint,
    /// A change of more than one voter needs a joint configuration.
    MoreThanOneVoter,
    /// The change would remove all voters.
    RemovesAllVoters,
    /// 0 is not a valid node id.
    NodeZero,
    /// A [`ConfState`] from storage or from another node is inconsistent.
    Contradiction,
}

impl fmt::Display for ConfChangeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            ConfChangeError::NotJoint => "can't leave a non-joint config",
            ConfChangeError::AlreadyJoint => "config is already joint",
            ConfChangeError::NoVotersForJoint => "can't make a zero-voter config joint",
            ConfChangeError::SimpleWhileJoint => "can't apply simple config change in joint config",
            ConfChangeError::MoreThanOneVoter => {
                "more than one voter changed without entering joint config"
            }
            ConfChangeError::RemovesAllVoters => "removed all voters",
            ConfChangeError::NodeZero => "node id 0 does not exist",
            ConfChangeError::Contradiction => "the configuration is inconsistent",
        })
    }
}

impl std::error::Error for ConfChangeError {}

/// A configuration, and the progress of its members.
pub(crate) type Membership = (Configuration, ProgressMap);

type Outcome = Result<Membership, ConfChangeError>;

/// Computes the configuration that results from a change. The tracker itself does not change.
pub(crate) struct Changer<'a> {
    tracker: &'a Tracker,
    last_index: Index,
}

impl<'a> Changer<'a> {
    /// `last_index` is the end of the log, where the leader starts replicating to a new node.
    pub(crate) fn new(tracker: &'a Tracker, last_index: Index) -> Self {
        Changer {
            tracker,
            last_index,
        }
    }

    /// Returns the configuration after `change`.
    pub(crate) fn apply(&self, change: &ConfChange) -> Outcome {
        if change.is_leave_joint() {
            self.leave_joint()
        } else if let Some(auto_leave) = change.joint() {
            self.enter_joint(auto_leave == AutoLeave::Yes, &change.changes)
        } else {
            self.simple(&change.changes)
        }
    }

    /// Adds or removes at most one voter, and any number of learners.
    // ANCHOR: simple
    pub(crate) fn simple(&self, changes: &[Change]) -> Outcome {
        let (mut config, mut progress) = self.copy();
        if config.voters.is_joint() {
            return Err(ConfChangeError::SimpleWhileJoint);
        }
        self.apply_all(&mut config, &mut progress, changes)?;
        if config
            .voters
            .incoming
            .difference(&self.tracker.config.voters.incoming)
            > 1
        {
            return Err(ConfChangeError::MoreThanOneVoter);
        }
        checked(config, progress)
    }
    // ANCHOR_END: simple

    /// Enters a joint configuration with any number of changes. Decisions need a majority of both
    /// the old and the new voters until the joint configuration is left.
    // ANCHOR: enter_joint
    pub(crate) fn enter_joint(&self, auto_leave: bool, changes: &[Change]) -> Outcome {
        let (mut config, mut progress) = self.copy();
        if config.voters.is_joint() {
            return Err(ConfChangeError::AlreadyJoint);
        }
        if config.voters.incoming.is_empty() {
            return Err(ConfChangeError::NoVotersForJoint);
        }
        config.voters.outgoing = config.voters.incoming.clone();
        self.apply_all(&mut config, &mut progress, changes)?;
        config.auto_leave = auto_leave;
        checked(config, progress)
    }
    // ANCHOR_END: enter_joint

    /// Leaves the joint configuration. Outgoing voters in `learners_next` become learners.
    pub(crate) fn leave_joint(&self) -> Outcome {
        let (mut config, mut progress) = self.copy();
        if !config.voters.is_joint() {
            return Err(ConfChangeError::NotJoint);
        }
        for id in std::mem::take(&mut config.learners_next).iter() {
            config.learners.insert(id);
            if let Some(peer) = progress.get_mut(id) {
                peer.is_learner = true;
            }
        }
        for id in std::mem::take(&mut config.voters.outgoing).iter() {
            if !config.voters.incoming.contains(id) && !config.learners.contains(id) {
                progress.remove(id);
            }
        }
        config.auto_leave = false;
        checked(config, progress)
    }

    fn copy(&self) -> Membership {
        (self.tracker.config.clone(), self.tracker.progress.clone())
    }

    fn apply_all(
        &self,
        config: &mut Configuration,
        progress: &mut ProgressMap,
        changes: &[Change],
    ) -> Result<(), ConfChangeError> {
        for change in changes {
            // No node has id 0, so a step with that id changes nothing. In etcd, the application
            // cancels a step by setting its node id to 0.
            if change.node() == 0 {
                continue;
            }
            match *change {
                Change::AddVoter(id) => self.make_voter(config, progress, id),
                Change::AddLearner(id) => self.make_learner(config, progress, id),
                Change::Remove(id) => remove(config, progress, id),
                Change::Update(_) => {}
            }
        }
        if config.voters.incoming.is_empty() {
            return Err(ConfChangeError::RemovesAllVoters);
        }
        Ok(())
    }

    fn make_voter(&self, config: &mut Configuration, progress: &mut ProgressMap, id: NodeId) {
        config.learners.remove(id);
        config.learners_next.remove(id);
        config.voters.incoming.insert(id);
        match progress.get_mut(id) {
            Some(peer) => peer.is_learner = false,
            None => {
                progress.insert(id, self.newcomer(false));
            }
        }
    }

    fn make_learner(&self, config: &mut Configuration, progress: &mut ProgressMap, id: NodeId) {
        let Some(known) = progress.get(id) else {
            config.learners.insert(id);
            progress.insert(id, self.newcomer(true));
            return;
        };
        if known.is_learner {
            return;
        }
        // Remove the node as a voter, but keep its replication progress.
        let mut known = known.clone();
        remove(config, progress, id);
        if config.voters.outgoing.contains(id) {
            // The node remains a voter until the joint configuration is left, and cannot be a
            // learner at the same time.
            config.learners_next.insert(id);
        } else {
            known.is_learner = true;
            config.learners.insert(id);
        }
        progress.insert(id, known);
    }

    fn newcomer(&self, is_learner: bool) -> Progress {
        let next = self.last_index.max(1);
        let mut peer = Progress::new(next, self.tracker.inflight_limit, is_learner);
        // The new node has not had a chance to respond yet. If it counted as inactive, a leader
        // that checks its quorum might step down immediately.
        peer.recently_active = true;
        peer
    }
}

fn remove(config: &mut Configuration, progress: &mut ProgressMap, id: NodeId) {
    config.voters.incoming.remove(id);
    config.learners.remove(id);
    config.learners_next.remove(id);
    // An outgoing voter still votes, so the leader still needs its progress.
    if !config.voters.outgoing.contains(id) {
        progress.remove(id);
    }
}

/// Returns the configuration and the progress for a `ConfState` from a snapshot or from storage.
pub(crate) fn restore(
    state: &ConfState,
    inflight_limit: InflightLimit,
    last_index: Index,
) -> Outcome {
    let mut tracker = Tracker::new(inflight_limit);
    let ids = [
        &state.voters,
        &state.voters_outgoing,
        &state.learners,
        &state.learners_next,
    ];
    if ids.iter().any(|ids| ids.contains(&0)) {
        return Err(ConfChangeError::NodeZero);
    }
    tracker.config = Configuration {
        voters: JointConfig {
            incoming: state.voters.iter().copied().collect(),
            outgoing: state.voters_outgoing.iter().copied().collect(),
        },
        learners: state.learners.iter().copied().collect(),
        learners_next: state.learners_next.iter().copied().collect(),
        auto_leave: state.auto_leave,
    };
    let config = tracker.config.clone();
    let changer = Changer::new(&tracker, last_index);
    let mut progress = ProgressMap::default();
    for id in config.voters.ids().iter() {
        progress.insert(id, changer.newcomer(false));
    }
    for id in config.learners.iter() {
        if !progress.contains(id) {
            progress.insert(id, changer.newcomer(true));
        }
    }
    checked(config, progress)
}

/// Rejects an inconsistent configuration. `Changer` never turns a consistent configuration into an
/// inconsistent one, but a configuration from storage or from another node may be inconsistent.
fn checked(config: Configuration, progress: ProgressMap) -> Outcome {
    let learner_votes = config
        .learners
        .iter()
        .any(|id| config.voters.contains(id) || config.learners_next.contains(id));
    // Only outgoing voters can become learners when the joint configuration is left.
    let stray_next = config
        .learners_next
        .iter()
        .any(|id| !config.voters.outgoing.contains(id) || config.voters.incoming.contains(id));
    let auto_leave_alone = config.auto_leave && !config.voters.is_joint();
    let no_incoming = config.voters.incoming.is_empty() && !config.voters.outgoing.is_empty();
    if learner_votes || stray_next || auto_leave_alone || no_incoming {
        return Err(ConfChangeError::Contradiction);
    }
    Ok((config, progress))
}
