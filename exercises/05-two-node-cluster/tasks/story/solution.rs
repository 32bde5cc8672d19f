//! Write: a story of your own.

use test_nodes::page::ch05::Result;
use test_nodes::page::ch05::script::ALL;

use crate::stage::Cluster;

/// Tells the story. At its beginning, node 1 is the leader of term 2.
pub fn story(cluster: &mut Cluster) -> Result<()> {
    // Node 1 is cut off, and its log grows.
    cluster.propose(1, 98)?;
    cluster.propose(1, 99)?;
    cluster.talk(&[2, 3])?;

    // The others elect node 3, which commits its empty entry.
    cluster.give_up_on_leader(2)?;
    cluster.time_out(3)?;
    cluster.talk(&[2, 3])?;

    // Node 3 is gone. Node 1 is back, and learns the new term from node 2.
    cluster.tick(1)?;
    cluster.talk(&[1, 2])?;

    // Both time out. Node 1 has the longer log, but not the committed entry 5. With the bug, it
    // wins. Only a second guard then saves that entry: node 2 knows that it is committed.
    cluster.give_up_on_leader(2)?;
    cluster.time_out(1)?;
    cluster.talk(&[1, 2])?;
    let log = "[4 t2 -] [5 t2 98]? [6 t2 99]?";
    assert_eq!(cluster.describe(1)?, format!("t3 pre-candidate {log}"));
    Ok(())
}
