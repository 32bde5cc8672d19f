//! Tests the student's lock on its own and on the chapter's nodes.

use std::panic::{catch_unwind, resume_unwind};

use ch01_single_node_cluster::Result;
use ch05_two_node_cluster::by_hand::ByHand;
use ch05_two_node_cluster::{Proposal, Replica};
use ch06_two_node_snapshot::{Node, StateMachine};
use ch07_detour_change_state_machine::Paced;
use ex07_detour_change_state_machine::lock::{Lock, Question};
use raft_kernel::{NodeId, Role};

const SEED: u64 = 1;

/// The fields of a lock. The tests compare these because they cannot trust the student's `==` on
/// locks.
fn fields(lock: &Lock) -> [u64; 3] {
    [lock.holder, lock.until, lock.number]
}

/// The lock after these requests. Each request is a client id and the time on that client's clock.
fn after(questions: &[(u64, u64)]) -> Lock {
    let mut lock = Lock::default();
    for (client, now) in questions {
        ask(&mut lock, *client, *now);
    }
    lock
}

fn ask(lock: &mut Lock, client: u64, now: u64) {
    let question = Lock::encode(&Question { client, now });
    let applied = lock.apply(&question);
    assert!(
        applied.is_ok(),
        "Client {client} asked at second {now}, and apply() returned an error. A node stops if \
         apply() fails. It is not an error if a client does not get the lock: nothing changes."
    );
}

#[test]
fn the_first_client_gets_the_lock() {
    let lock = after(&[(7, 100), (8, 105)]);
    assert!(
        [lock.holder, lock.number] == [7_u64, 1],
        "Client 7 asked at second 100, and client 8 at second 105. Client 7 should have the lock, \
         with number 1. Your lock says: {lock}."
    );
}

#[test]
fn the_lock_expires() {
    let lock = after(&[(7, 100), (8, 110)]);
    assert!(
        [lock.holder, lock.number] == [8_u64, 2],
        "Client 7 asked at second 100, so the lock expired at second 110. Client 8 asked at second \
         110 and should have it, with number 2. Your lock says: {lock}. The request contains the \
         time, and apply() must not use the node's clock. The nodes apply the request at different \
         times, perhaps a week later after a restart, and must still agree."
    );
}

#[test]
fn the_holder_can_keep_the_lock() {
    let lock = after(&[(7, 100), (7, 105), (8, 112)]);
    assert!(
        [lock.holder, lock.until] == [7_u64, 115],
        "Client 7 asked at second 100 and again at second 105. So it has the lock until second \
         115, and client 8 does not get it at second 112. Your lock says: {lock}."
    );
    assert!(
        lock.number == 1_u64,
        "Client 7 got the lock once and kept it. The number should still be 1, but it is {}. Once \
         it has seen a higher number, the disk would reject the requests that client 7 has already \
         sent with the old one.",
        lock.number
    );
}

#[test]
fn a_holder_that_asks_too_late_gets_a_new_number() {
    let lock = after(&[(7, 100), (7, 110)]);
    assert!(
        [lock.holder, lock.until] == [7_u64, 120],
        "Client 7 asked at second 100, and again at second 110. By then the lock had expired, so \
         client 7 should get it again, until second 120. Your lock says: {lock}."
    );
    assert!(
        lock.number == 2_u64,
        "Client 7 had the lock until second 110. It asked again at second 110, which is too late \
         to keep it. So it got the lock a second time, and the number should be 2, but it is {}. \
         With the old number, the disk would still accept requests that client 7 sent under the \
         expired lock.",
        lock.number
    );
}

#[test]
fn a_wrong_clock_of_a_client_stops_no_node() {
    let asked = catch_unwind(|| after(&[(7, u64::MAX), (8, 100)]));
    let Err(panic) = asked else { return };
    let words = panic.downcast_ref::<String>().map(String::as_str);
    let words = words.or_else(|| panic.downcast_ref::<&str>().copied());
    if words.is_some_and(|words| words.starts_with("not yet implemented")) {
        resume_unwind(panic);
    }
    panic!(
        "The clock of client 7 is wrong and says {}. This makes your apply() panic. The request is \
         committed, so every node applies it and stops, and stops again after every restart. One \
         client has stopped the cluster for good.",
        u64::MAX
    );
}

#[test]
fn a_snapshot_contains_the_complete_state() {
    let lock = after(&[(7, 100), (8, 110), (9, 120)]);
    let restored = Lock::restore(&lock.snapshot());
    assert!(
        restored
            .as_ref()
            .is_ok_and(|restored| fields(restored) == fields(&lock)),
        "Before the snapshot, the lock said: {lock}. After restoring the snapshot, the result is: \
         {}. The earlier entries are discarded, and no later entry brings this information back. \
         The snapshot must contain everything that later requests depend on.",
        restored.map_or_else(|error| error.to_string(), |lock| lock.to_string())
    );
}

/// Node 3 compacts its log after each entry, and restarts from its snapshot each time.
#[test]
fn all_nodes_agree_on_the_lock() {
    let story = || -> Result<[Lock; 3]> {
        let mut nodes = ByHand::default();
        for (id, pace) in [(1, 1000), (2, 4), (3, 1)] {
            let node = Node::<Lock>::found(id, &[1, 2, 3], SEED)?;
            nodes.add(Paced::new(node, pace)?);
        }
        while nodes.node(1).status().soft_state.role != Role::Leader {
            nodes.tick(1)?;
            nodes.settle(|_| Ok(()))?;
        }
        for now in 100..150 {
            let client = now * now % 5;
            let question = Question { client, now };
            drop(nodes.propose(1, Proposal::Command(question))?);
            nodes.settle(|_| Ok(()))?;
            let stopped = nodes.remove(3).ok_or("node 3 is there")?;
            nodes.add(Paced::new(
                Node::start(3, SEED, stopped.into_storage())?,
                1,
            )?);
        }
        let mut lock = |id: NodeId| *nodes.node(id).node().machine();
        Ok([lock(1), lock(2), lock(3)])
    };
    let locks = story().unwrap_or_else(|error| panic!("a node stopped: {error}"));
    let [one, two, three] = locks;
    assert!(
        fields(&one) == fields(&two) && fields(&two) == fields(&three),
        "Three nodes have applied the same fifty requests, but their locks differ.\n\
         node 1, which never compacted its log:  {one}\n\
         node 2, which did so after every fourth entry: {two}\n\
         node 3, which restarted after each entry: {three}"
    );
}
