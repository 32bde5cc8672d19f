//! An example of the asynchronous loop: three nodes, each with an append thread and an apply thread.
//!
//! [`threads`] has the loop and both threads. The node and its jobs are in
//! [`test_nodes::disk_writes`]. The book's page "The Ready loop" lists the duties of such a loop.

mod clock;
mod cluster;
mod member;
mod network;
#[cfg(test)]
mod tests;
mod threads;

use std::time::Duration;

use raft_kernel::{MemoryStorage, NodeId};
use test_nodes::Result;
use test_nodes::cluster::Proposal;
use test_nodes::disk_writes::{Asynchronous, Hands, SlowDisk};
use test_nodes::snapshots::Sum;

use crate::cluster::Cluster;

const VOTERS: [NodeId; 3] = [1, 2, 3];
const TICK: Duration = Duration::from_millis(20);
const WRITE_LATENCY: Duration = Duration::from_millis(2);
/// The snapshot interval, in entries.
const SNAPSHOT_INTERVAL: u64 = 30;

fn main() -> Result<()> {
    for (id, sum) in add_up_to(100)? {
        println!("node {id}: {sum}");
    }
    Ok(())
}

/// Proposes the numbers from 1 to `last`, and returns what each node's apply thread has added up.
fn add_up_to(last: u64) -> Result<Vec<(NodeId, Sum)>> {
    let mut cluster = Cluster::<Sum>::new(TICK);
    for id in VOTERS {
        let storage = MemoryStorage::new();
        let node = Asynchronous::found(id, &VOTERS, id, storage.clone())?;
        let disk = SlowDisk {
            storage,
            delay: WRITE_LATENCY,
        };
        let network = cluster.network().clone();
        cluster.start(
            node,
            Hands::new(disk, SNAPSHOT_INTERVAL)?,
            network.clone(),
            network,
        );
    }

    let mut index = 0;
    for number in 1..=last {
        let applied = cluster.insist(&Proposal::Command(number))?;
        index = applied.ok_or_else(|| format!("the outcome of adding {number} is unknown"))?;
    }
    cluster.wait_for_all(index)?;

    let mut sums = Vec::new();
    for id in VOTERS {
        sums.push((id, cluster.look(id, |sum| *sum)?));
        cluster.stop(id)?;
    }
    Ok(sums)
}
