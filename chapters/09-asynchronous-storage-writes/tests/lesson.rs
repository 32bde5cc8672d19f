//! The claims of chapter 09. `cargo exercise test 09` checks them on your own crate.

// The program is compiled against wrappers, which fail a check if it breaks a rule of the loop.
// The rules are in `tools/test/lesson/src`; "persist, then send", for example, in `cluster.rs`.
extern crate lesson as raft_kernel;

#[allow(dead_code, unreachable_pub)]
#[path = "checks/program.rs"]
mod program;

// A call such as `replication::…` leads to one of these files, which has its scenario.
#[path = "../../05-two-node-cluster/tests/checks/channel_node.rs"]
mod channel_node;
#[path = "../../05-two-node-cluster/tests/checks/replication.rs"]
mod replication;
#[path = "../../08-running-cluster/tests/checks/restarts.rs"]
mod restarts;
#[path = "../../08-running-cluster/tests/checks/simulated.rs"]
mod simulated;
#[path = "../../08-running-cluster/tests/checks/simulation.rs"]
mod simulation;
#[path = "../../06-two-node-snapshot/tests/checks/snapshots.rs"]
mod snapshots;
#[path = "../../07-detour-change-state-machine/tests/checks/sum.rs"]
mod sum;

use channel_node::{Tested, prints_numbers};
use lesson::processes::Program;
use lesson::{Cluster, Result, Storage, Subject, claim, ensure, threads, violation};
use program::node::{Node, persist};
use sum::{command, describe};

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_ch09-small"));

fn settle(node: &mut Node) -> Result {
    node.settle()?;
    while let Some(write) = node.next_write() {
        persist(node.raft().storage(), &write)?;
        let storage = node.raft().storage();
        let (snapshot, last) = (storage.snapshot()?.index, storage.last_index()?);
        if write
            .snapshot
            .as_ref()
            .is_some_and(|it| it.index > snapshot)
            || write.entries.last().is_some_and(|it| it.index > last)
            || write
                .hard_state
                .is_some_and(|it| it != storage.hard_state())
        {
            violation(
                "09 Handling the results",
                "`persist` must store a write's snapshot, its entries and its hard state.",
            );
        }
        node.written(write)?;
        node.settle()?;
    }
    Ok(())
}

/// The earlier claims about the node. This chapter has rewritten its loop, so a failure names both
/// the section with the rule and the one with the new code.
fn node() {
    sum::adding();
    sum::restoring();
    lesson::given(write_order);
    claim("09 Handling the results", || {
        replication::joining::<Tested>();
        replication::promises::<Tested>();
        sum::node();
        Ok(())
    });
}

fn reporting() {
    claim("09 Handling the results", || {
        let mut node = Tested::new(1)?;
        node.bootstrap()?;
        node.0.settle()?;
        if let Some(mut write) = node.0.next_write() {
            // With a commit index, the storage would object first, and cite chapter 01.
            write.hard_state = None;
            persist(node.0.raft().storage(), &write)?;
            ensure!(
                node.0.raft().storage().last_index()? == 1,
                "`persist` does not store the entries of a write."
            );
        }
        Ok(())
    });
    claim("09 A turn that does not write", || {
        let mut node = Tested::new(1)?;
        node.bootstrap()?;
        node.settle()?;
        ensure!(
            node.0.raft().status().applied == 1,
            "The engine never learns that entry 1 is stored and applied. Does `turn` queue the \
             write and call `applied`, and does `written` call `appended`?"
        );
        Ok(())
    });
}

#[test]
fn a_leader_sends_at_once_but_a_follower_answers_only_after_its_write() {
    lesson::covers(&["05a Make it fail"]);
    reporting();
    claim("09 What must wait, and for what", || {
        let mut cluster = Cluster::<Tested>::new(2)?;
        let leader = cluster.node(1);
        leader.propose(5)?;
        leader.0.settle()?;
        ensure!(
            leader.0.raft().storage().last_index()? == 3,
            "A turn writes to the storage, instead of queueing the write."
        );
        let message = leader.outbox()()
            .pop()
            .ok_or("The leader sends nothing until it has written.")?;
        let follower = cluster.node(2);
        follower.step(message)?;
        follower.0.settle()?;
        ensure!(
            follower.outbox()().is_empty(),
            "A follower answers before it has written."
        );
        settle(&mut follower.0)?;
        ensure!(
            !follower.outbox()().is_empty(),
            "A follower does not answer after its write."
        );
        Ok(())
    });
}

#[test]
fn writes_are_persisted_in_the_order_of_the_queue() {
    write_order();
}

fn write_order() {
    lesson::given(reporting);
    claim("09 Handling the results", || {
        let mut cluster = Cluster::<Tested>::new(1)?;
        let node = cluster.node(1);
        for number in 1..=3 {
            node.propose(number)?;
            node.0.settle()?;
        }
        ensure!(
            node.0.state().sum == 0,
            "A lone node applies commands that it has not written."
        );
        settle(&mut node.0).map_err(|why| {
            format!("Three queued writes fail: {why}. Is the oldest one taken first?")
        })?;
        cluster.expect(1, 1..=3, "After three queued writes")
    });
}

#[test]
fn the_followers_commit_while_the_disk_of_the_leader_is_stalled() {
    stalled_leader();
}

fn stalled_leader() {
    lesson::given(write_order);
    claim("09 The leader's disk is busy", || {
        let mut cluster = program::cluster::Cluster::new(3)?;
        cluster.bootstrap()?;
        for id in [2, 3] {
            cluster.node(1)?.add_voter(id)?;
            cluster.deliver_all()?;
        }
        cluster.node(1)?.propose(&command(100))?;
        for (stalled, expected) in [(vec![1], [0, 100, 100]), (vec![], [100; 3])] {
            cluster.stalled.clone_from(&stalled);
            cluster.deliver_all()?;
            for (id, expected) in (1..).zip(expected) {
                let sum = cluster.node(id)?.state().sum;
                ensure!(
                    sum == expected,
                    "Node 1 has proposed 100, and the stalled disks are {stalled:?}. Node {id} \
                     should have the sum {expected}, but has {sum}."
                );
            }
        }
        PROGRAM.output(&[]).map(drop)
    });
}

#[test]
fn the_simulation_stalls_disks_and_a_crash_loses_their_writes() {
    lesson::given(node);
    lesson::given(stalled_leader);
    simulated::parts();
    claim("09 Make it fail", || {
        let mut cluster = Cluster::<Tested>::new(1)?;
        let node = &mut cluster.node(1).0;
        let stored = node.raft().storage().last_index()?;
        node.propose(&command(1))?;
        node.settle()?;
        node.restart()?;
        ensure!(
            node.next_write().is_none_or(|it| it.entries.is_empty())
                && node.raft().storage().last_index()? == stored,
            "A write that was still in the queue has survived a crash."
        );
        Ok(())
    });
    simulation::stalls(simulated::run);
}

#[test]
fn a_thousand_proposals_add_up_with_a_thread_for_each_disk() {
    lesson::given(node);
    claim("09 A thread for the disk", || {
        prints_numbers(&["threads"], &[500_500], 2)
    });
}

#[test]
fn on_threads_too_a_promise_waits_for_its_write() {
    threads::run_if_watched(program::main);
    lesson::given(node);
    claim("09 A thread for the disk", threads::keep_their_promises);
}

#[test]
fn the_earlier_claims_still_hold() {
    lesson::covers_all_before("09");
    node();
    replication::all::<Tested>();
    channel_node::full_inboxes();
    channel_node::forwarding();
    lesson::given(stalled_leader);
    simulated::parts();
    simulated::seeds();
    simulation::faults(simulated::run);
    simulation::bugs(simulated::run);
    simulation::search(program::simulation::search);
}
