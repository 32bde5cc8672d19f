//! What `cargo run` shows: one run, with the messages under their real names.

use super::Result;
use super::cluster::Cluster;

/// Commits a command while the leader's disk is stalled.
pub fn run() -> Result<()> {
    let mut cluster = Cluster::new(3)?;
    cluster.bootstrap()?;
    for number in 1..=12_u64 {
        cluster.node(1)?.propose(&number.to_le_bytes())?;
    }

    println!("Node 2 joins.");
    cluster.node(1)?.add_voter(2)?;
    cluster.deliver_all()?;

    cluster.node(1)?.add_voter(3)?;
    cluster.deliver_all()?;

    println!("\nWrites are now asynchronous, so a node keeps working while its disk is busy.");
    println!("Propose 100 while the leader's disk is stalled.");
    cluster.stalled = vec![1];
    cluster.node(1)?.propose(&100_u64.to_le_bytes())?;
    cluster.deliver_all()?;

    println!("The leader's disk finishes.");
    cluster.stalled.clear();
    cluster.deliver_all()
}
