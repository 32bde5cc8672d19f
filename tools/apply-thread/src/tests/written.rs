//! What has to wait until a write has finished (dissertation, section 10.2.1).

use test_nodes::cluster::{Outcome, Proposal, Replica};
use test_nodes::disk_writes::ManualCluster;
use test_nodes::snapshots::Sum;

use crate::VOTERS;

fn led_by_1() -> ManualCluster<Sum> {
    ManualCluster::led_by_1(&VOTERS, 1, u64::MAX).expect("a cluster")
}

#[test]
fn a_leader_commits_an_entry_before_its_own_write_and_applies_it_after() {
    let mut cluster = led_by_1();
    let ticket = cluster
        .propose(1, Proposal::Command(5))
        .expect("a proposal");
    let before = cluster.node(1).status();
    for message in cluster.sent().expect("messages") {
        cluster.deliver(message).expect("no error");
    }
    for id in [2, 3] {
        for answer in cluster.write(id).expect("a write") {
            cluster.deliver(answer).expect("no error");
        }
    }
    cluster.apply(1).expect("nothing to apply");
    let status = cluster.node(1).status();
    assert_eq!(status.hard_state.commit, before.hard_state.commit + 1);
    assert_eq!(
        status.applied, before.applied,
        "the leader's own disk does not have the entry yet"
    );
    assert_eq!(ticket.outcome(), None);
    cluster.write(1).expect("a write");
    cluster.apply(1).expect("an entry");
    let index = before.applied + 1;
    assert_eq!(ticket.outcome(), Some(Outcome::Applied { index }));
}
