//! A bad weekend: something fails on Friday, and a voter dies on Sunday.

use clap::ValueEnum;
use raft_kernel::NodeId;

use crate::cluster::Cluster;
use crate::node::{Node, Result};
use crate::tables::draw;

const FRIDAY: u64 = 30;
const SATURDAY: u64 = 50;
const SUNDAY: u64 = 70;
const MONDAY: u64 = 100;

/// What fails on Friday.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Scenario {
    /// A voter that does not lead dies
    Follower,
    /// The leader dies, and so does its successor on Sunday
    Leader,
    /// A voter dies, and learner 4 has never received an entry
    StuckSpare,
    /// The leader and the learners are cut off until Saturday
    Partition,
    /// The link between the leader and a voter is down until Saturday
    BrokenLink,
}

/// What the operator finds on Monday.
pub struct Outcome {
    /// The story of the weekend, as a table.
    pub lines: Vec<String>,
    /// The number of acknowledged writes that were lost.
    pub lost: usize,
    /// Whether a write was acknowledged in the last period.
    pub is_serving: bool,
    /// The number of voters that are running.
    pub live_voters: usize,
    /// How often a running voter lost its vote.
    pub needless_swaps: usize,
}

/// Runs one weekend. The network drops `drop_percent` of the gossip, but none of Raft's messages.
pub fn run(scenario: Scenario, seed: u64, drop_percent: u8) -> Result<Outcome> {
    let mut cluster = Cluster::new(seed)?;
    cluster.gossip.drop_percent = drop_percent;
    cluster.stuck = (scenario == Scenario::StuckSpare).then_some(4);
    let mut lines = vec!["period leader gossip voters writes".to_owned()];
    let (mut shown, mut needless_swaps) = (Vec::new(), 0);
    for period in 1..=MONDAY {
        lines.extend(cause_event(&mut cluster, scenario, period)?);
        let before = live_voters(&cluster)?;
        cluster.run_period()?;
        let after = live_voters(&cluster)?;
        needless_swaps += before.iter().filter(|id| !after.contains(id)).count();
        let rows = rows(&cluster);
        if rows != shown || period == MONDAY {
            lines.extend(rows.iter().map(|row| format!("{period:6} {row}")));
            shown = rows;
        }
    }
    let (acknowledged, lost) = (cluster.acknowledged.len(), cluster.lost()?);
    lines.push(format!("{acknowledged} writes acknowledged, {lost} lost"));
    Ok(Outcome {
        lines,
        lost,
        is_serving: !cluster.serving.is_empty(),
        live_voters: live_voters(&cluster)?.len(),
        needless_swaps,
    })
}

/// Causes the event of this period, if it has one, and describes it.
fn cause_event(cluster: &mut Cluster, scenario: Scenario, period: u64) -> Result<Option<String>> {
    let leader = cluster.most_up_to_date()?.raft.id();
    let follower = live_voters(cluster)?.into_iter().find(|&id| id != leader);
    let victim = match follower {
        Some(follower) if scenario != Scenario::Leader => follower,
        _ => leader,
    };
    Ok(Some(match (period, scenario) {
        (FRIDAY, Scenario::Partition) => {
            cluster.gossip.cut_off.extend([leader, 4, 5, 6]);
            format!("Friday: {:?} are cut off", cluster.gossip.cut_off)
        }
        (FRIDAY, Scenario::BrokenLink) => {
            cluster.broken_link = Some([leader, victim]);
            format!("Friday: the link {leader}-{victim} breaks")
        }
        (SATURDAY, Scenario::Partition | Scenario::BrokenLink) => {
            cluster.gossip.cut_off.clear();
            cluster.broken_link = None;
            "Saturday: the network heals".to_owned()
        }
        (FRIDAY | SUNDAY, _) => {
            cluster.crash(victim);
            let day = if period == FRIDAY { "Friday" } else { "Sunday" };
            format!("{day}: node {victim} dies")
        }
        _ => return Ok(None),
    }))
}

/// One row for each node that believes that it leads.
fn rows(cluster: &Cluster) -> Vec<String> {
    let mut rows = Vec::new();
    for (id, node) in cluster.nodes.iter().filter(|(_, node)| node.is_leader()) {
        let gossip = draw(&cluster.gossip.nodes[id]);
        let voters: Vec<_> = voters(node).iter().map(NodeId::to_string).collect();
        let is_serving = cluster.serving.contains(id);
        let writes = if is_serving { "yes" } else { "no" };
        rows.push(format!("{id:6} {gossip} {:6} {writes}", voters.join(" ")));
    }
    if rows.is_empty() {
        rows.push("  none               no".to_owned());
    }
    rows
}

fn voters(node: &Node) -> Vec<NodeId> {
    node.raft.status().config.conf_state().voters
}

fn live_voters(cluster: &Cluster) -> Result<Vec<NodeId>> {
    let mut voters = voters(cluster.most_up_to_date()?);
    voters.retain(|id| cluster.nodes.contains_key(id));
    Ok(voters)
}
