//! What `cargo run` shows: one run, with the messages under their real names.

use super::Result;
use super::cluster::Cluster;

/// Adds up twelve numbers, and then adds a node.
pub fn run() -> Result<()> {
    let mut cluster = Cluster::new(2)?;
    cluster.bootstrap()?;
    println!("The state is now a sum. Node 1 adds up 1 to 12, and compacts its own log.");
    for number in 1..=12_u64 {
        cluster.node(1)?.propose(&number.to_le_bytes())?;
    }

    println!("Node 2 joins.");
    cluster.node(1)?.add_voter(2)?;
    cluster.deliver_all()
}
