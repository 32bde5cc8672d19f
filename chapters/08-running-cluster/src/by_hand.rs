//! What `cargo run` shows: one run, with the messages under their real names.

use super::Result;
use super::cluster::Cluster;

/// Adds a node, and restarts it.
pub fn run() -> Result<()> {
    let mut cluster = Cluster::new(2)?;
    cluster.bootstrap()?;
    for number in 1..=12_u64 {
        cluster.node(1)?.propose(&number.to_le_bytes())?;
    }

    println!("Node 2 joins.");
    cluster.node(1)?.add_voter(2)?;
    cluster.deliver_all()?;

    println!("Node 2 crashes.");
    cluster.node(2)?.restart()?;
    println!("  {}", cluster.node(2)?.status()?);
    cluster.deliver_all()
}
