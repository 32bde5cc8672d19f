//! Write: a vote that does not wait.

use story_bugs::ch09::Result;
use story_bugs::ch09::cluster::Cluster;
use story_bugs::ch09::script::ALL;

/// Checks that a vote waits for its write.
pub fn disk_story() -> Result<()> {
    // Node 2's disk is busy, so it does not answer. With the bug, it makes node 1 the leader.
    let mut cluster = Cluster::of_three()?;
    cluster.stall_disks(&[2]);
    cluster.time_out(1)?;
    cluster.talk(&[1, 2])?;

    // Its queue of writes is lost, so it is free to vote in term 2.
    cluster.crash(2)?;
    cluster.stall_disks(&[]);
    cluster.time_out(3)?;
    cluster.talk(&[2, 3])?;
    assert_eq!(cluster.describe(3)?, "t2 leader [4 t2 -]");
    assert_eq!(cluster.describe(1)?, "t1 pre-candidate");
    Ok(())
}
