//! Write: a leftover from the list.

use story_bugs::ch07::Result;
use story_bugs::ch07::cluster::Cluster;
use story_bugs::ch07::script::ALL;

/// Checks that the whole sum survives a snapshot.
pub fn sum_story() -> Result<()> {
    // Node 3 is away while the sum outgrows a byte.
    let mut cluster = Cluster::led_by_node_1()?;
    cluster.propose(1, 200)?;
    cluster.propose(1, 100)?;
    cluster.talk(&[1, 2])?;
    cluster.compact(1)?;

    // Only node 3 restores the snapshot. With the bug, its sum is 44 instead of 300.
    cluster.tick(1)?;
    cluster.talk(&ALL)?;
    assert!(cluster.states_agree()?);
    Ok(())
}
