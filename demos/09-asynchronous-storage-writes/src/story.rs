//! What `cargo run -p ch09-asynchronous-storage-writes -- --seed 1` prints.
//!
//! The first part has no threads, so the story decides when each disk writes. The second part has
//! threads, and prints only what is the same in every run.

use std::io::Write;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use ch01_single_node_cluster::Result;
use ch05_two_node_cluster::narration::describe_message;
use ch05_two_node_cluster::{Proposal, Replica};
use ch07_detour_change_state_machine::Sum;
use raft_kernel::{MemoryStorage, Message, NodeId, Storage};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use crate::manual::ManualCluster;
use crate::{Asynchronous, Cluster, Disk, Hands, SlowDisk, Write as DiskWrite};

/// The percentage of lost messages in the second part.
pub const LOSS: u32 = 25;

/// The number of commands that are proposed at each stage of the second part.
const NUMBERS: u64 = 50;

/// The time that each disk needs for a write.
const DELAY: Duration = Duration::from_millis(1);
const TICK: Duration = Duration::from_millis(1);

/// A snapshot interval that the nodes never reach. The story avoids snapshots, because a node that
/// installs one from the leader may be unable to report the outcome of a proposal.
const NEVER: u64 = u64::MAX;

/// Follows one proposal through an asynchronous cluster, then runs a cluster with threads.
pub fn tell(seed: u64, out: &mut dyn Write) -> Result<()> {
    tell_one_proposal(seed, out)?;
    writeln!(out)?;
    tell_threads(seed, out)
}

fn tell_one_proposal(seed: u64, out: &mut dyn Write) -> Result<()> {
    writeln!(out, "Three nodes without threads. Node 1 is the leader.")?;
    let mut cluster: ManualCluster<Sum> = ManualCluster::led_by_1(&[1, 2, 3], seed, NEVER)?;

    writeln!(
        out,
        "\nPropose 5 to node 1. It sends the entry immediately:"
    )?;
    let ticket = cluster.propose(1, Proposal::Command(5))?;
    let appends = cluster.sent()?;
    tell_messages(&appends, out)?;
    tell_log(&mut cluster, 1, out)?;

    writeln!(out, "\nNodes 2 and 3 receive it, but do not answer yet:")?;
    for message in appends {
        cluster.deliver(message)?;
    }
    tell_messages(&cluster.sent()?, out)?;

    for id in [2, 3] {
        writeln!(
            out,
            "\nNode {id} has finished its disk write. Now node {id} answers:"
        )?;
        let answers = cluster.write(id)?;
        tell_messages(&answers, out)?;
        for message in answers {
            cluster.deliver(message)?;
        }
    }
    tell_progress(&mut cluster, out)?;

    writeln!(
        out,
        "\nNode 1 finishes its disk write and applies the entry:"
    )?;
    cluster.write(1)?;
    cluster.apply(1)?;
    tell_progress(&mut cluster, out)?;
    let outcome = ticket.outcome().ok_or("the proposal has no answer")?;
    writeln!(out, "  node 1: {}", cluster.hands(1).machine.state())?;
    writeln!(out, "The client gets its answer: {outcome}.")?;
    Ok(())
}

fn tell_messages(messages: &[Message], out: &mut dyn Write) -> Result<()> {
    for message in messages {
        writeln!(out, "  {}", describe_message(message))?;
    }
    if messages.is_empty() {
        writeln!(out, "  (no messages)")?;
    }
    Ok(())
}

fn tell_log(cluster: &mut ManualCluster<Sum>, id: NodeId, out: &mut dyn Write) -> Result<()> {
    let last = cluster.hands(id).disk.storage.last_index()?;
    writeln!(out, "  node {id}: entries on its disk up to {last}")?;
    Ok(())
}

fn tell_progress(cluster: &mut ManualCluster<Sum>, out: &mut dyn Write) -> Result<()> {
    tell_log(cluster, 1, out)?;
    let status = cluster.node(1).status();
    writeln!(
        out,
        "  node 1: committed up to {}, applied up to {}",
        status.hard_state.commit, status.applied
    )?;
    Ok(())
}

/// Runs a cluster with threads on a network that loses messages. A node joins, and later its disk
/// fails.
pub fn tell_threads(seed: u64, out: &mut dyn Write) -> Result<()> {
    writeln!(
        out,
        "With threads: each node has a loop, an append thread and an apply thread.\n\
         Nodes 1 and 2 form a cluster. {LOSS} percent of all messages are lost."
    )?;
    let mut cluster = Cluster::new(TICK);
    let mut random = StdRng::seed_from_u64(seed);
    let mut sum = 0;
    for id in [1, 2] {
        let hands = Hands::new(disk(), NEVER)?;
        let node = Asynchronous::found(id, &[1, 2], seed, hands.disk.storage.clone())?;
        cluster.start(node, hands, LOSS, seed);
    }
    sum += add_numbers(&cluster, &mut random)?;
    writeln!(
        out,
        "{NUMBERS} numbers are acknowledged. Their sum is {sum}."
    )?;

    let is_broken = Arc::new(AtomicBool::new(false));
    let disk = BreakableDisk {
        disk: disk(),
        is_broken: Arc::clone(&is_broken),
    };
    let hands = Hands::new(disk, NEVER)?;
    let node = Asynchronous::join(3, seed, hands.disk.storage().clone())?;
    cluster.start(node, hands, LOSS, seed);
    cluster.admit(3)?;
    writeln!(out, "\nNode 3 has joined.")?;
    sum += add_numbers(&cluster, &mut random)?;
    writeln!(out, "{NUMBERS} more are acknowledged. The sum is {sum}.")?;
    tell_sums(&cluster, &[1, 2, 3], out)?;

    is_broken.store(true, Ordering::Relaxed);
    // Node 3's disk fails on its next write. Propose an entry to trigger that write.
    cluster.insist(&Proposal::Command(0))?;
    let failure = cluster.failure_of(3)?;
    writeln!(out, "\nNode 3 has stopped: {failure}.")?;
    sum += add_numbers(&cluster, &mut random)?;
    writeln!(out, "{NUMBERS} more are acknowledged. The sum is {sum}.")?;
    tell_sums(&cluster, &[1, 2], out)
}

/// Proposes random numbers one at a time, and retries any that is dropped or replaced. Returns
/// their sum.
fn add_numbers(cluster: &Cluster<Sum>, random: &mut StdRng) -> Result<u64> {
    let mut sum = 0;
    for _ in 0..NUMBERS {
        let number = random.random_range(0..1000);
        let acknowledged = cluster.insist(&Proposal::Command(number))?;
        acknowledged.ok_or("the outcome of a proposal is unknown")?;
        sum += number;
    }
    Ok(sum)
}

/// Waits until each node has applied everything that was acknowledged, and prints that node's sum.
fn tell_sums(cluster: &Cluster<Sum>, ids: &[NodeId], out: &mut dyn Write) -> Result<()> {
    let last = cluster.insist(&Proposal::Command(0))?;
    cluster.wait_for_all(last.ok_or("the outcome of a proposal is unknown")?)?;
    for id in ids {
        let state = cluster.look(*id, Sum::to_string)?;
        writeln!(out, "  node {id}: {state}")?;
    }
    Ok(())
}

/// A disk that fails once `is_broken` is set.
struct BreakableDisk {
    disk: SlowDisk,
    is_broken: Arc<AtomicBool>,
}

impl Disk for BreakableDisk {
    fn write(&mut self, writes: &[DiskWrite<'_>]) -> Result<()> {
        if self.is_broken.load(Ordering::Relaxed) {
            return Err("no space left on the device".into());
        }
        self.disk.write(writes)
    }

    fn storage(&self) -> &MemoryStorage {
        self.disk.storage()
    }
}

fn disk() -> SlowDisk {
    SlowDisk {
        storage: MemoryStorage::new(),
        delay: DELAY,
    }
}
