//! Checks that a connected majority makes progress. Every run ends with this check, so an engine
//! cannot be safe by doing nothing.
//!
//! These are the only assumptions about an engine's timing:
//!
//! - A node that hears nothing starts an election within `probe::MAX_TIMEOUT`.
//! - On a network with delays of 1 to 5 ms and no loss, a leader is elected and stays for two
//!   election timeouts. This takes at most `waits::allowance`.
//! - Each command, and each compaction, then takes at most that long again.

mod no_leader;
mod no_progress;
mod probe;
mod repair;
mod traffic;
mod waits;
mod workload;

use course_api::NodeId;

pub(crate) use probe::{choose_evidence, measure_timeout};
pub(crate) use repair::{SNAPSHOT_ASSUMED, SNAPSHOT_REPEATED};
pub(crate) use waits::allowance;

use crate::Stage;
use crate::cluster::Action;
use crate::nodes::{PerNode, names};
use crate::random::{Random, mix};
use crate::rule::Verdict;
use crate::simulation::{KEYS, Network, Recovery, Simulation, Ticks};

/// A recovery repeats at most this many of the unanswered requests.
const MAX_RETRIES: usize = 10;

impl Simulation<'_> {
    /// Ends all faults for `group`, a majority, and cuts off the other nodes. Checks that the
    /// group makes progress, and returns its leader.
    pub(crate) fn recover(&mut self, group: &[NodeId]) -> Verdict<NodeId> {
        self.recover_as(self.recovery_of(group))
    }

    /// Ends a run with a recovery that also checks compaction. An earlier one must not, because a
    /// scenario may need the log.
    pub(crate) fn finish(&mut self, group: &[NodeId]) -> Verdict {
        self.recover_as(self.final_recovery(group)).map(drop)
    }

    pub(crate) fn final_recovery(&self, group: &[NodeId]) -> Recovery {
        Recovery {
            compacts: self.stage() >= Stage::Snapshots,
            ..self.recovery_of(group)
        }
    }

    /// Checks that `group` makes progress without the fresh start that an election would give it.
    pub(crate) fn recover_with_leader(&mut self, group: &[NodeId]) -> Verdict {
        self.recover_as(Recovery {
            keeps_leader: true,
            ..self.recovery_of(group)
        })
        .map(drop)
    }

    fn recovery_of(&self, group: &[NodeId]) -> Recovery {
        Recovery {
            compacts: false,
            keeps_leader: false,
            repeats_old_requests: false,
            after_steps: self.cluster.records.len(),
            group: group.to_vec(),
            time: self.now,
            next_ids: self.next_ids,
        }
    }

    /// What happens depends only on `recovery` and on the nodes, so that it can be repeated after
    /// a shrunk run.
    pub(crate) fn recover_as(&mut self, recovery: Recovery) -> Verdict<NodeId> {
        let (setup, group, compacts) = (
            self.cluster.setup,
            recovery.group.clone(),
            recovery.compacts,
        );
        self.restart_network(recovery.time);
        self.next_ids = recovery.next_ids;
        self.random = Random::new(mix(setup.seed, recovery.next_ids.0));
        let (keeps_leader, repeats_old_requests) =
            (recovery.keeps_leader, recovery.repeats_old_requests);
        self.recovery = Some(recovery);
        (self.network, self.ticks) = (Network::HEALTHY, Ticks::All);
        self.drop_if = |_| false;
        (self.paused_until, self.crash_after) =
            (PerNode::new(setup.size), PerNode::new(setup.size));
        self.cut_between(&[&group]);
        if let Some(story) = &mut self.cluster.story {
            story.now = self.now;
            story.remark(&format!(
                "from here on, nothing fails between {}",
                names(group.iter().copied())
            ));
            story.begin_recovery();
        }
        for node in &group {
            self.act(*node, Action::Start)?;
        }
        if keeps_leader {
            self.await_heartbeats(&group)?;
        }
        if repeats_old_requests {
            self.await_campaign_despite_old_requests(&group)?;
        }
        let is_followed = |leader: &NodeId| {
            group
                .iter()
                .all(|node| self.view(*node).term == self.view(*leader).term)
        };
        // Watching a stable leader takes many calls, and the other recoveries do it often enough.
        let leader = match self.leader_among(&group).filter(is_followed) {
            Some(leader) if keeps_leader && setup.stage > Stage::Elections => leader,
            _ => self.await_leader(&group)?,
        };
        self.await_backlog(&group, leader)?;
        if setup.stage >= Stage::Clients {
            // Reads come first: they must not depend on a write in the leader's term.
            let open: Vec<_> = self.cluster.judge.clients.open().cloned().collect();
            let sample = open.iter().step_by(open.len() / MAX_RETRIES + 1);
            for request in [self.get(None, KEYS[0])].iter().chain(sample) {
                self.await_answer(&group, request)?;
            }
        }
        if setup.stage >= Stage::Replication {
            self.await_write(&group)?;
        }
        if setup.stage >= Stage::Clients {
            for key in KEYS {
                let read = self.get(None, key);
                self.await_answer(&group, &read)?;
            }
        }
        if compacts {
            group
                .iter()
                .try_for_each(|node| self.await_compaction(*node))?;
        }
        Ok(self.leader_among(&group).unwrap_or(leader))
    }
}
