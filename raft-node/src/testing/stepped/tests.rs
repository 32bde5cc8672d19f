//! A stepped cluster does only what a test tells it.

use serde::{Deserialize, Serialize};

use super::*;

#[derive(Default, Serialize, Deserialize)]
struct Counter(i64);

impl crate::StateMachine for Counter {
    type Command = i64;
    type Output = i64;

    fn apply(&mut self, add: i64) -> i64 {
        self.0 += add;
        self.0
    }
}

#[test]
fn a_leader_that_is_killed_between_commit_and_answer_leaves_the_command_to_the_others() -> Done {
    let mut cluster = SteppedCluster::<Counter>::new(3)?;
    let before = cluster.propose(1, &1)?;
    cluster.settle()?;
    assert_eq!(cluster.answer(before), Some(&Ok(1)));

    let lost = cluster.propose(1, &5)?;
    while !cluster.has_to_apply(1) {
        assert!(cluster.deliver()?.is_some(), "the entry is not committed");
    }
    cluster.kill(1)?;
    let leader = cluster.elect()?;
    assert_eq!(cluster.machine(leader)?.0, 6);
    assert_eq!(cluster.answer(lost), None);

    cluster.restart(1)?;
    while cluster.machine(1)?.0 != 6 {
        [1, 2, 3].into_iter().try_for_each(|id| cluster.tick(id))?;
        cluster.settle()?;
        assert!(cluster.step() < 20_000, "node 1 does not catch up");
    }
    Ok(())
}

#[test]
fn a_command_that_has_reached_no_other_node_is_replaced() -> Done {
    let mut cluster = SteppedCluster::<Counter>::new(3)?;
    cluster.propose(1, &5)?;
    cluster.lose();
    cluster.kill(1)?;
    let leader = cluster.elect()?;
    cluster.propose(leader, &1)?;
    cluster.restart(1)?;
    for _ in 0..ELECTION_TICKS {
        cluster.tick(leader)?;
        cluster.settle()?;
    }
    for id in cluster.ids() {
        assert_eq!(cluster.machine(id)?.0, 1, "node {id}");
    }
    cluster.kill(1)?;
    cluster.kill(leader)?;
    assert!(cluster.elect().is_err(), "one of three is not a majority");
    Ok(())
}

#[test]
fn commands_that_arrive_during_a_sync_share_the_next_one() -> Done {
    let mut cluster = SteppedCluster::<Counter>::new(3)?;
    cluster.propose(1, &1)?;
    cluster.settle()?;
    cluster.hold_disk(1);
    let first = cluster.propose(1, &10)?;
    let later = cluster.propose_together(1, &[20, 30])?;
    cluster.settle()?;
    // The heartbeat carries the commit index.
    cluster.tick(1)?;
    cluster.settle()?;
    assert_eq!(cluster.machine(2)?.0, 61, "the others are a majority");
    assert_eq!(
        cluster.answer(first),
        None,
        "node 1 has not stored the entry"
    );

    assert_eq!(cluster.end_sync(1)?.len(), 1);
    cluster.settle()?;
    assert_eq!(cluster.answer(first), Some(&Ok(11)));
    assert_eq!(
        cluster.answer(later[0]),
        None,
        "the sync did not include this entry"
    );
    assert_eq!(cluster.end_sync(1)?.len(), 2);
    cluster.settle()?;
    assert_eq!(cluster.answer(later[1]), Some(&Ok(61)));
    Ok(())
}

#[test]
fn the_error_names_a_node_that_is_down() -> Done {
    let mut cluster = SteppedCluster::<Counter>::new(1)?;
    cluster.kill(1)?;
    let error = cluster.propose(1, &1);
    assert_eq!(error, Err(failed(1, "it is not running")));
    assert_eq!(cluster.kill(2), Err(failed(2, "it is not running")));
    Ok(())
}
