//! Stories: tests that print what happens.
//! Watch one with `cargo test -q --bins NAME -- --nocapture`.

use super::cluster::Cluster;
use super::{Result, draw};

#[test]
fn a_lost_message() -> Result<()> {
    let mut cluster = Cluster::new(2)?;
    cluster.bootstrap()?;
    cluster.node(1)?.add_voter(2)?;
    cluster.deliver_all()?;

    println!("Propose 10, and lose the message.");
    cluster.node(1)?.propose(&[10])?;
    cluster.next_message()?;
    cluster.deliver_all()?;
    let log = draw::log(cluster.node(1)?.raft().storage())?;
    assert_eq!(log, "[2 t2 -] [3 t2 +node 2] [4 t2 10]?");

    println!("A tick passes.");
    cluster.node(1)?.tick()?;
    cluster.deliver_all()?;
    let log = draw::log(cluster.node(2)?.raft().storage())?;
    assert_eq!(log, "[2 t2 -] [3 t2 +node 2] [4 t2 10]");
    Ok(())
}
