//! The claims of sitting 16c.

use lesson::{Result, claim, ensure};
use raft_kernel::{Change, NodeId, Status};

use crate::PROGRAM;
use crate::pings::{first_node, same, tell};
use crate::program::cluster::Cluster;
use crate::program::repair::plan;
use crate::program::rumour::Rumour;
use crate::program::rumour::State::{self, Gone, Suspected};
use crate::program::weekend::{self, Scenario};

/// The status of node 1 as the leader of voters 1 to 3. All six members have 1000 entries.
fn leader() -> Result<Status> {
    let mut cluster = Cluster::new(1).map_err(|error| error.to_string())?;
    cluster.run_period().map_err(|error| error.to_string())?;
    let mut status = cluster.nodes[&1].raft.status();
    status.hard_state.commit = 1000;
    for progress in status.progress.values_mut() {
        progress.match_index = 1000;
    }
    Ok(status)
}

/// The steps that `plan` returns after this gossip, with promotions first.
fn steps(status: &Status, gossip: &[(NodeId, State)], heard: &[NodeId]) -> Result<Vec<Change>> {
    let mut detector = first_node();
    for &(node, state) in gossip {
        tell(
            &mut detector,
            &[Rumour {
                state,
                ..Rumour::alive(node)
            }],
        )?;
    }
    let swap = plan(status, &detector, &heard.iter().copied().collect());
    let mut steps = swap.unwrap_or_default().changes;
    steps.sort_by_key(|step| !matches!(step, Change::AddVoter(_)));
    Ok(steps)
}

fn swap(voter: NodeId, spare: NodeId) -> [Change; 2] {
    [Change::AddVoter(spare), Change::AddLearner(voter)]
}

fn survives(scenario: Scenario, drop_percent: u8) -> Result {
    for seed in 1..=3 {
        let run = format!("{scenario:?}, --seed {seed} --drop-percent {drop_percent}");
        let monday = weekend::run(scenario, seed, drop_percent)
            .map_err(|error| format!("{error} ({run})"))?;
        for (holds, otherwise) in [
            (monday.lost == 0, "Acknowledged writes are lost"),
            (monday.is_serving, "Writes have stopped"),
            (monday.live_voters == 3, "Monday should have 3 live voters"),
            (monday.needless_swaps == 0, "A running voter is replaced"),
        ] {
            ensure!(holds, "{otherwise} ({run}):\n{}", monday.lines.join("\n"));
        }
    }
    Ok(())
}

#[test]
fn a_dead_voter_is_replaced_even_if_it_was_the_leader() {
    claim("16c Replacing a voter", || {
        let status = leader()?;
        let planned = steps(&status, &[(2, Gone)], &[3, 4])?;
        same("The plan for the dead voter 2", planned, swap(2, 4))?;
        let planned = steps(&status, &[(2, Suspected), (6, Gone)], &[3, 4])?;
        same(
            "The plan for a suspected voter and a dead learner",
            planned,
            [],
        )?;
        survives(Scenario::Follower, 0)?;
        survives(Scenario::Leader, 0)?;
        PROGRAM.prints(&["weekend", "leader"], &["Sunday", "yes", " 0 lost"])
    });
}

#[test]
fn a_spare_is_alive_and_has_caught_up() {
    claim("16c Choosing the spare", || {
        let mut status = leader()?;
        let planned = steps(&status, &[(2, Gone)], &[3])?;
        same("If no learner answers, the plan", planned, [])?;
        for (id, progress) in &mut status.progress {
            progress.match_index -= match id {
                4 | 6 => 101,
                5 => 1,
                _ => 0,
            };
        }
        let planned = steps(&status, &[(2, Gone)], &[3, 4, 5, 6])?;
        let what = "If learner 5 lacks one entry, and the others 101, the plan";
        same(what, planned, swap(2, 5))?;
        survives(Scenario::StuckSpare, 0)
    });
}

#[test]
fn wrong_gossip_neither_causes_a_repair_nor_blocks_one() {
    claim("16c Gossip may be wrong", || {
        let planned = steps(&leader()?, &[(1, Gone), (2, Gone)], &[2, 3, 4])?;
        let what = "If gossip gives up on the leader and on a voter that answers, the plan";
        same(what, planned, [])?;
        survives(Scenario::Follower, 60)?;
        survives(Scenario::Follower, 80)?;
        survives(Scenario::Leader, 100)
    });
}

#[test]
fn a_swap_goes_through_the_log() {
    claim("16c Break it: skip the log", || {
        survives(Scenario::Partition, 0)?;
        // Without gossip, the leader can plan a swap before it steps down.
        for seed in 1..=10 {
            let monday = weekend::run(Scenario::Partition, seed, 100);
            let lost = monday.map_err(|error| error.to_string())?.lost;
            let what = format!("In a partition without gossip, with seed {seed}, the lost writes");
            same(&what, lost, 0)?;
        }
        Ok(())
    });
}

#[test]
fn a_voter_that_others_can_reach_keeps_its_vote() {
    claim("16c What did gossip add?", || {
        survives(Scenario::BrokenLink, 0)
    });
}
