//! The queue between the loop and its disk.

use super::disks::{FOUNDED, TestLeader};

#[test]
fn acknowledgements_stay_in_order_even_if_jobs_share_a_write() {
    let mut leader = TestLeader::new();
    let closed = leader.gate.close();
    for place in 0..20 {
        leader.append(FOUNDED + place, FOUNDED, &[place]);
        // Wait for a turn, so that each message becomes a separate job.
        let turn = leader.follower.wait_until("a turn", |_| true);
        turn.expect("in time");
        leader.gate.wait_for_write();
    }
    drop(closed);
    let acknowledged: Vec<_> = (0..20).map(|_| leader.acknowledgement()).collect();
    let in_order: Vec<_> = (FOUNDED + 1..=FOUNDED + 20).collect();
    assert_eq!(acknowledged, in_order);
}
