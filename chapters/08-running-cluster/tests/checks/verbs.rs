//! The verb `crash`. `cargo exercise test 08-stories` checks it on your own crate.

use lesson::{Role, Storage, claim, ensure};

use crate::program::cluster::Cluster;

#[test]
fn the_verb_crash_restarts_a_node_between_two_turns() {
    claim("08a Crash and restart", || {
        let mut cluster = Cluster::led_by_node_1()?;
        cluster.propose(1, 10)?;
        cluster.crash(1)?;
        let raft = cluster.node(1)?.raft();
        ensure!(
            raft.role() == Role::Follower,
            "A leader is still in office after `crash`. Does that call `restart`?"
        );
        ensure!(
            raft.storage().last_index()? == 5,
            "A command from just before `crash` is not stored. Does that call `settle` first?"
        );
        Ok(())
    });
}
