//! The state is now a sum, and each node compacts its own log.
//! Watch one story with `cargo test -q --test story NAME -- --nocapture`.

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;

use program::Result;
use program::cluster::Cluster;
use raft_kernel::Storage;

/// Node 1 adds up the numbers from 1 to 100, in entries 3 to 102.
fn after_a_hundred_numbers() -> Result<Cluster> {
    let mut cluster = Cluster::new(2)?;
    cluster.bootstrap()?;
    println!("Propose the numbers from 1 to 100.");
    for number in 1..=100_u64 {
        cluster.node(1)?.propose(&number.to_le_bytes())?;
    }
    cluster.deliver_all()?;
    Ok(cluster)
}

#[test]
fn neither_the_log_nor_the_snapshot_grows() -> Result<()> {
    let mut cluster = after_a_hundred_numbers()?;
    let storage = cluster.node(1)?.raft().storage();
    assert_eq!(storage.first_index()?..=storage.last_index()?, 101..=102);
    assert_eq!(storage.snapshot()?.data.len(), 8);
    Ok(())
}

#[test]
fn a_newcomer_adds_the_last_entries_to_the_snapshot() -> Result<()> {
    let mut cluster = after_a_hundred_numbers()?;
    println!("Node 2 joins.");
    cluster.node(1)?.add_voter(2)?;
    cluster.deliver_all()?;
    assert_eq!(cluster.node(1)?.state().sum, 5050);
    assert_eq!(cluster.node(2)?.state().sum, 5050);
    Ok(())
}
