//! What `cargo run` shows: one run, with the messages under their real names.

use super::Result;
use super::cluster::Cluster;

/// Adds a node after a compaction, and loses its first snapshot.
pub fn run() -> Result<()> {
    let mut cluster = Cluster::new(2)?;
    cluster.bootstrap()?;
    let one = cluster.node(1)?;
    for number in 1..=10 {
        one.propose(&[number])?;
    }
    one.settle()?;
    one.compact(one.raft().status().applied)?;
    one.propose(&[11])?;
    one.propose(&[12])?;
    cluster.deliver_all()?;

    println!("Node 2 joins.");
    cluster.node(1)?.add_voter(2)?;
    while let Some(message) = cluster.next_message()? {
        if message.body.name() == "InstallSnapshot" {
            println!("The snapshot is lost, and a tick passes.");
            break;
        }
        cluster.deliver(message)?;
    }
    cluster.node(1)?.tick()?;
    cluster.deliver_all()
}
