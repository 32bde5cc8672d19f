//! A command is committed when a majority of the disks have it, whichever these are.
//! Watch one story with `cargo test -q --test story NAME -- --nocapture`.

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;

use program::Result;
use program::cluster::Cluster;
use program::script::ALL;

#[test]
fn the_followers_can_commit_without_the_leaders_disk() -> Result<()> {
    let mut cluster = Cluster::led_by_node_1()?;
    println!("The disk of node 1 stalls.");
    cluster.stalled = vec![1];
    cluster.propose(1, 10)?;
    cluster.talk(&ALL)?;

    assert_eq!(cluster.describe(1)?, "t2 leader [4 t2 -]");
    assert_eq!(cluster.describe(2)?, "t2 follower [4 t2 -] [5 t2 10]");
    assert_eq!(cluster.node(2)?.state().sum, 10);
    Ok(())
}

#[test]
fn a_follower_acknowledges_only_what_its_disk_has() -> Result<()> {
    let mut cluster = Cluster::led_by_node_1()?;
    println!("The disks of both followers stall.");
    cluster.stalled = vec![2, 3];
    cluster.propose(1, 10)?;
    cluster.talk(&ALL)?;
    assert_eq!(cluster.describe(1)?, "t2 leader [4 t2 -] [5 t2 10]?");

    println!("The disk of node 2 finishes.");
    cluster.stalled = vec![3];
    cluster.talk(&ALL)?;
    assert_eq!(cluster.describe(1)?, "t2 leader [4 t2 -] [5 t2 10]");
    Ok(())
}
