//! Raises the cluster's version, after a trial of the encoding that the version brings.

use raft_kernel::{NodeId, Term};

use super::{Effect, Replica, Transition, cluster_state};
use crate::alert::alert;
use crate::machine::{Machine, encoding};

/// What this program has found out about storing the cluster's data by name. Not replicated.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Trial {
    /// The term of the last [`Notice::TryNames`].
    pub(crate) term: Term,
    /// Why the state or a command cannot be stored by name, if it cannot.
    pub(crate) obstacle: Option<String>,
}

impl<M: Machine> Replica<M> {
    pub(super) fn try_names(&mut self) -> Effect<M::Output> {
        self.trial.term = self.applied.term;
        if let (Some(version), None) = (M::NAMED_SINCE, &self.trial.obstacle) {
            let checked = encoding::check_state(&self.machine, version);
            self.trial.obstacle = checked.err().map(|why| why.to_string());
        }
        if let Some(why) = &self.trial.obstacle {
            let version = self.version();
            alert!(
                warn,
                "the cluster stays at version {version}, because with names, {why}"
            );
        }
        Effect::Members
    }

    pub(super) fn raise_version(&mut self, version: u32, highest_id: NodeId) -> Effect<M::Output> {
        if version <= self.cluster.version || highest_id != self.cluster.highest_id {
            return Effect::None;
        }
        if version > *M::CLUSTER_VERSIONS.end() {
            return Effect::Unsupported(cluster_state::too_new(version, &M::CLUSTER_VERSIONS));
        }
        let next = self.cluster.version + 1;
        self.cluster.set_version(version);
        self.machine.set_cluster_version(version);
        (next..=version).for_each(|version| self.machine.migrate(version));
        self.transition = Transition::Other;
        self.cluster.is_named = encoding::is_named::<M>(version);
        if self.cluster.is_named {
            self.cluster.programs.raised_at = self.applied.index;
        }
        Effect::Members
    }
}
