//! Compares the throughput of the synchronous and the asynchronous loop.
//!
//! Each loop is measured in a cluster of three nodes, with the same disk delay and the same
//! proposals. The measurements of the two loops alternate, so that other load on the machine
//! affects both.

use std::fmt::Write as _;
use std::thread;
use std::time::{Duration, Instant};

use ch01_single_node_cluster::Result;
use ch05_two_node_cluster::{Clock, Member, Network, Outcome, PATIENCE, Proposal, Replica};
use ch07_detour_change_state_machine::Sum;
use raft_kernel::{MemoryStorage, NodeId};

use crate::{Asynchronous, Hands, SlowDisk, Synchronous, synchronous, threads};

const VOTERS: [NodeId; 3] = [1, 2, 3];

/// The minimum length of a tick. With a slow disk, ticks are longer.
const TICK: Duration = Duration::from_millis(10);

/// A snapshot interval that the nodes never reach, so that no snapshots affect the measurements.
const NEVER: u64 = u64::MAX;

/// The parameters of a comparison.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The time that the disk needs for a write.
    pub delay: Duration,
    /// The concurrency levels to measure, as numbers of proposals in flight. Each yields one row.
    pub under_way: Vec<usize>,
    /// The number of measurements for each row. The result is their median.
    pub rounds: usize,
    /// The length of a measurement.
    pub lasting: Duration,
}

impl Plan {
    /// The plan for the plot in chapter 9, with a disk that needs `delay` for a write.
    pub fn of_the_page(delay: Duration) -> Self {
        Plan {
            delay,
            under_way: vec![1, 2, 4, 8, 16, 32, 64],
            rounds: 9,
            lasting: Duration::from_millis(400),
        }
    }

    /// The length of a tick. It is chosen so that an election timeout, which is at least ten ticks,
    /// lasts longer than a disk write. Otherwise, a new election would start before the nodes had
    /// written their votes for the current election to disk.
    fn tick(&self) -> Duration {
        TICK.max(self.delay / 5)
    }
}

/// The throughput of both loops with a certain number of concurrent proposals.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Row {
    /// The number of concurrent proposals.
    pub under_way: usize,
    /// Applied proposals per second with the synchronous loop.
    pub synchronous: u64,
    /// Applied proposals per second with the asynchronous loop.
    pub asynchronous: u64,
}

/// Runs all measurements of the plan. Before each round, calls `progress` with the round number,
/// which starts at 1.
pub fn measure(plan: &Plan, mut progress: impl FnMut(usize)) -> Result<Vec<Row>> {
    let mut measured = vec![(Vec::new(), Vec::new()); plan.under_way.len()];
    for round in 0..plan.rounds {
        progress(round + 1);
        for (under_way, (synchronous, asynchronous)) in plan.under_way.iter().zip(&mut measured) {
            synchronous.push(synchronous_rate(plan, *under_way)?);
            asynchronous.push(asynchronous_rate(plan, *under_way)?);
        }
    }
    let rows = plan.under_way.iter().zip(measured);
    Ok(rows
        .map(|(under_way, (synchronous, asynchronous))| Row {
            under_way: *under_way,
            synchronous: median(synchronous),
            asynchronous: median(asynchronous),
        })
        .collect())
}

fn hands(plan: &Plan) -> Result<Hands<Sum, SlowDisk>> {
    let disk = SlowDisk {
        storage: MemoryStorage::new(),
        delay: plan.delay,
    };
    Hands::new(disk, NEVER)
}

fn synchronous_rate(plan: &Plan, under_way: usize) -> Result<u64> {
    let (network, clock) = (Network::default(), Clock::start(plan.tick()));
    let members = VOTERS.map(|id| {
        let node = Synchronous::found(id, &VOTERS, id, hands(plan)?)?;
        Ok(Member::start_with(node, &network, &clock, synchronous::run))
    });
    rate(members, plan, under_way)
}

fn asynchronous_rate(plan: &Plan, under_way: usize) -> Result<u64> {
    let (network, clock) = (Network::default(), Clock::start(plan.tick()));
    let members = VOTERS.map(|id| {
        let hands = hands(plan)?;
        let node = Asynchronous::found(id, &VOTERS, id, hands.disk.storage.clone())?;
        let (post, answers) = (network.clone(), network.clone());
        let run = move |node, lines| threads::run(node, &lines, hands, post, answers);
        Ok(Member::start_with(node, &network, &clock, run))
    });
    rate(members, plan, under_way)
}

/// Measures how many proposals per second the leader applies with `under_way` concurrent clients.
fn rate<N: Replica<Command = u64>>(
    members: [Result<Member<N>>; 3],
    plan: &Plan,
    under_way: usize,
) -> Result<u64> {
    let [one, two, three] = members;
    let members = [one?, two?, three?];
    let leader = leader_of(&members)?;
    let start = Instant::now();
    let applied = thread::scope(|scope| {
        let clients: Vec<_> = (0..under_way)
            .map(|_| scope.spawn(|| ask_until(leader, start + plan.lasting)))
            .collect();
        let counts = clients.into_iter().map(|client| match client.join() {
            Ok(count) => count,
            Err(panic) => std::panic::resume_unwind(panic),
        });
        counts.sum::<Result<u64>>()
    })?;
    let took = start.elapsed();
    for member in members {
        member.stop()?;
    }
    Ok(per_second(applied, took))
}

/// Runs a client that proposes, waits for the answer and proposes again. Returns the number of
/// applied proposals.
fn ask_until<N: Replica<Command = u64>>(leader: &Member<N>, end: Instant) -> Result<u64> {
    let mut applied = 0;
    loop {
        match leader.propose(Proposal::Command(1)).wait(PATIENCE) {
            Some(Outcome::Applied { .. }) => applied += 1,
            other => return Err(format!("the leader did not apply a proposal: {other:?}").into()),
        }
        if Instant::now() >= end {
            return Ok(applied);
        }
    }
}

fn leader_of<N: Replica>(members: &[Member<N>]) -> Result<&Member<N>> {
    for member in members {
        member.wait_until("it knows a leader", |node| {
            node.status().soft_state.leader.is_some() && node.status().applied > 3
        })?;
        if member.ask(|node| node.status().soft_state.leader)? == Some(member.id()) {
            return Ok(member);
        }
    }
    Err("there is no leader".into())
}

fn per_second(count: u64, took: Duration) -> u64 {
    let nanoseconds = took.as_nanos().max(1);
    let rate = u128::from(count) * 1_000_000_000 / nanoseconds;
    u64::try_from(rate).unwrap_or(u64::MAX)
}

fn median(mut numbers: Vec<u64>) -> u64 {
    numbers.sort_unstable();
    numbers.get(numbers.len() / 2).copied().unwrap_or(0)
}

/// Formats the rows as CSV, with the comments that the plot in chapter 9 needs.
pub fn as_csv(plan: &Plan, rows: &[Row]) -> String {
    let processors = thread::available_parallelism().map_or(1, usize::from);
    let (delay, lasting) = (plan.delay.as_millis(), plan.lasting.as_millis());
    let mut text = format!(
        "\
# title: Throughput with a disk that needs {delay} ms for each write
# x: concurrent proposals
# y: applied proposals per second
# note: Three nodes in one process on {processors} processors, {delay} ms for each write, no lost messages. Each number is the median of {} measurements of {lasting} ms; the measurements of the two loops alternated.
# command: cargo run --release -p ch09-asynchronous-storage-writes -- --measure --delay-ms {delay}
concurrent proposals,synchronous loop,asynchronous loop
",
        plan.rounds
    );
    for row in rows {
        let Row {
            under_way,
            synchronous,
            asynchronous,
        } = row;
        // Writing to a string cannot fail.
        let _ = writeln!(text, "{under_way},{synchronous},{asynchronous}");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_median_is_the_middle_value() {
        assert_eq!(median(vec![9, 1, 5]), 5);
        assert_eq!(median(vec![]), 0);
        assert_eq!(per_second(100, Duration::from_millis(500)), 200);
    }

    #[test]
    fn a_disk_slower_than_the_default_election_timeout_can_be_measured() {
        let plan = Plan {
            delay: 25 * TICK,
            under_way: vec![1],
            rounds: 1,
            lasting: Duration::ZERO,
        };
        measure(&plan, |_| {}).expect("a leader is elected");
    }

    #[test]
    fn every_row_of_the_plan_is_measured_in_both_loops() {
        let plan = Plan {
            delay: Duration::ZERO,
            under_way: vec![1, 3],
            rounds: 1,
            lasting: Duration::from_millis(20),
        };
        let rows = measure(&plan, |_| {}).expect("the run succeeds");
        let under_way: Vec<_> = rows.iter().map(|row| row.under_way).collect();
        assert_eq!(under_way, [1, 3]);
        let csv = as_csv(&plan, &rows);
        let numbers: Vec<_> = csv.lines().filter(|line| !line.starts_with('#')).collect();
        assert_eq!(numbers.len(), 3, "{csv}");
    }
}
