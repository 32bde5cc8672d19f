//! Write: a snapshot that is replayed.

use story_bugs::ch06::Result;
use story_bugs::ch06::cluster::Cluster;
use story_bugs::ch06::script::ALL;

/// Checks that a snapshot replaces the state.
pub fn snapshot_story() -> Result<()> {
    // Node 3 applies the 10 before it falls asleep.
    let mut cluster = Cluster::led_by_node_1()?;
    cluster.propose(1, 10)?;
    cluster.talk(&ALL)?;
    cluster.propose(1, 20)?;
    cluster.talk(&[1, 2])?;
    cluster.compact(1)?;

    // The snapshot includes the 10 too. With the bug, node 3 ends up with [10, 10, 20].
    cluster.tick(1)?;
    cluster.talk(&ALL)?;
    assert!(cluster.states_agree()?);
    Ok(())
}
