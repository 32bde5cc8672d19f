//! A node that needs discarded entries gets a snapshot instead.
//! Watch one story with `cargo test -q --test story NAME -- --nocapture`.

#[allow(dead_code, unreachable_pub, clippy::unnecessary_wraps)]
#[path = "../src/main.rs"]
mod program;

use program::Result;
use program::cluster::Cluster;
use raft_kernel::Storage;

/// Node 1 applies 10 and 20, discards its log, and applies 30. Then it adds node 2.
fn node_2_is_added() -> Result<Cluster> {
    let mut cluster = Cluster::new(2)?;
    cluster.bootstrap()?;
    let one = cluster.node(1)?;
    one.propose(&[10])?;
    one.propose(&[20])?;
    one.settle()?;
    one.compact(4)?;
    one.propose(&[30])?;
    one.add_voter(2)?;
    println!("Node 1 has a snapshot up to entry 4, and node 2 joins.");
    Ok(cluster)
}

#[test]
fn a_newcomer_gets_the_state_without_the_entries() -> Result<()> {
    let mut cluster = node_2_is_added()?;
    cluster.deliver_all()?;

    let two = cluster.node(2)?;
    assert_eq!(two.state().to_string(), "commands [10, 20, 30]");
    assert_eq!(two.raft().storage().first_index()?, 5);
    Ok(())
}

#[test]
fn a_newcomer_survives_the_loss_of_its_first_snapshot() -> Result<()> {
    let mut cluster = node_2_is_added()?;
    while let Some(message) = cluster.next_message()? {
        if message.body.name() == "InstallSnapshot" {
            break;
        }
        cluster.deliver(message)?;
    }
    println!("The snapshot is lost.");
    cluster.deliver_all()?;
    assert_eq!(cluster.node(2)?.state().to_string(), "commands []");

    println!("A tick passes.");
    cluster.node(1)?.tick()?;
    cluster.deliver_all()?;
    let two = cluster.node(2)?;
    assert_eq!(two.state().to_string(), "commands [10, 20, 30]");
    Ok(())
}
