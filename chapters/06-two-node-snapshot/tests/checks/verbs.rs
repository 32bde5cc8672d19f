//! The verb that chapter 06 adds. `cargo exercise test 06-stories` checks it on your own crate.

use lesson::{Storage, claim, ensure};

use crate::program::cluster::Cluster;

#[test]
fn the_verb_compact_covers_exactly_the_applied_entries() {
    claim("06 A newcomer", || {
        let mut alone = Cluster::new(1)?;
        alone.bootstrap()?;
        alone.compact(1)?;
        let cases = [
            (alone, "A lone leader", 3),
            (Cluster::led_by_node_1()?, "A leader that is cut off", 4),
        ];
        for (mut cluster, who, expected) in cases {
            cluster.propose(1, 10)?;
            // The second call has nothing to do, and must not fail.
            cluster.compact(1)?;
            cluster.compact(1)?;
            let found = cluster.node(1)?.raft().storage().snapshot()?.index;
            ensure!(
                found == expected,
                "{who} gets a command, and compacts its log. It can apply the entries up to \
                 {expected}, but its snapshot ends at {found}."
            );
        }
        Ok(())
    });
}
