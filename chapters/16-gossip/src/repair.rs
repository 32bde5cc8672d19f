//! Decides which voter the leader replaces, and with which learner.

use std::collections::BTreeSet;

use raft_kernel::{Change, ConfChange, NodeId, Status};

use crate::detector::Detector;
use crate::rumour::State;

/// The number of committed entries that a spare may lack.
const MAX_LAG: u64 = 10;

/// Returns the swap that the leader should propose, if any.
pub fn plan(status: &Status, detector: &Detector, heard: &BTreeSet<NodeId>) -> Option<ConfChange> {
    let gone = detector.view().filter(|rumour| rumour.state == State::Gone);
    let gone: Vec<NodeId> = gone.map(|rumour| rumour.node).collect();
    let answers = |id: &NodeId| *id == status.id || heard.contains(id);
    let is_away = |id: &NodeId| gone.contains(id) && !answers(id);
    let is_ready = |id: &NodeId| {
        let has_caught_up = status.progress[id].match_index + MAX_LAG >= status.hard_state.commit;
        has_caught_up && answers(id)
    };

    let members = status.config.conf_state();
    let voter = members.voters.into_iter().find(is_away)?;
    let spare = members.learners.into_iter().find(is_ready)?;
    Some(ConfChange {
        changes: vec![Change::AddVoter(spare), Change::AddLearner(voter)],
        ..ConfChange::default()
    })
}

#[test]
fn the_cluster_is_whole_again_on_monday() {
    use crate::weekend::{self, Scenario};

    for scenario in [Scenario::Follower, Scenario::Leader, Scenario::Partition] {
        for drop_percent in [0, 80] {
            for seed in 1..=20 {
                let run = format!("{scenario:?}, --seed {seed} --drop-percent {drop_percent}");
                let monday = weekend::run(scenario, seed, drop_percent).expect(&run);
                assert_eq!(monday.lost, 0, "writes were lost: {run}");
                assert!(monday.is_serving, "writes have stopped: {run}");
                assert_eq!(monday.live_voters, 3, "a voter is missing: {run}");
                assert_eq!(monday.needless_swaps, 0, "a needless swap: {run}");
            }
        }
    }
}
