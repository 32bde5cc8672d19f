//! Write: a restart that forgets the voters.

use story_bugs::ch08::Result;
use story_bugs::ch08::cluster::Cluster;
use story_bugs::ch08::script::ALL;

/// Checks that the voters survive a restart.
pub fn restart_story() -> Result<()> {
    // Node 2 restarts from a snapshot. Its engine reads the voters there, so all seems well.
    let mut cluster = Cluster::led_by_node_1()?;
    cluster.compact(2)?; // The entries that name the voters are gone.
    cluster.crash(2)?;

    // With the bug, its next snapshot lists no voters.
    cluster.propose(1, 10)?;
    cluster.talk(&ALL)?;
    cluster.compact(2)?;
    cluster.crash(2)?; // This time, the engine reads that snapshot.

    // Node 1 is gone. A node that is not a voter never stands for election.
    cluster.give_up_on_leader(3)?;
    cluster.time_out(2)?;
    cluster.talk(&[2, 3])?;
    assert_eq!(cluster.describe(2)?, "t3 leader [snapshot to 5] [6 t3 -]");
    Ok(())
}
