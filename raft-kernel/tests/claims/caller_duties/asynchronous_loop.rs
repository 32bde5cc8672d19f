//! The asynchronous loop.

use raft_kernel::{AppendWork, Change, ConfChange, Config, Index, NodeId, WriteTimeout};

use super::{LONG, NOTHING, fail_over, relying_on_node_2, try_to_write, unobserved, voters};
use crate::network::{Network, asynchronous};

/// Node 2 has a slow disk. While "x" waits in its queue, a heartbeat leads to another write, which
/// has a message but no data. A write that `skips_the_queue` is finished at once. Then node 2
/// crashes, and its queue is lost.
fn crash_with_queued_writes(skips_the_queue: fn(&AppendWork) -> bool) -> Network {
    let mut network = relying_on_node_2();
    network.server(2).holds_appends = true;
    network.propose(1, "x");
    network.tick_all(1);

    let write = network.server(2).appends.pop_back().unwrap();
    if skips_the_queue(&write) {
        network.wire.extend(write.messages().cloned());
    }
    network.crash(2);
    network.settle();

    network.server(2).holds_appends = false;
    network.restart(2);
    fail_over(&mut network);
    assert_eq!(network.commands(3), ["other"]);
    network
}

/// D25.
#[test]
fn an_empty_write_acknowledges_unstored_entries_unless_it_waits_its_turn() {
    let mut skipped = crash_with_queued_writes(|write| {
        write.snapshot.is_none() && write.entries.is_empty() && write.hard_state.is_none()
    });
    assert_eq!(skipped.commands(1), ["x"], "the client has heard \"done\"");

    let mut in_order = crash_with_queued_writes(|_| false);
    assert_eq!(in_order.commands(1), NOTHING, "the client has no answer");
}

/// The change that adds node 4 waits in the apply queue of node 3. Meanwhile, node 4 is removed
/// again, and node 3 stores a snapshot that says so. Then it works through its queue, where
/// `is_skipped` gets the indexes of the change and of the snapshot. Returns the voters of node 3.
fn apply_a_change_after_a_snapshot(is_skipped: fn(Index, Index) -> bool) -> Vec<NodeId> {
    let mut network = unobserved(3, asynchronous);
    network.elect(1);
    network.server(3).holds_applies = true;
    network.add(asynchronous(4));
    network.change(1, ConfChange::single(Change::AddVoter(4)));

    network.isolate(3);
    network.change(1, ConfChange::single(Change::Remove(4)));
    network.server(1).compact(0);
    network.heal();
    network.tick_all(2);

    let server = network.server(3);
    let snapshot = server.snapshot();
    assert_eq!(snapshot.conf_state.voters, [1, 2, 3]);
    while let Some(work) = server.applies.pop_front() {
        for entry in &work.entries {
            if let Some(change) = entry.conf_change()
                && !is_skipped(entry.index, snapshot.index)
            {
                server.node().apply_conf_change(change).unwrap();
            }
        }
        server.node().applied(work.done()).unwrap();
    }
    voters(&mut network, 3)
}

/// D26.
#[test]
fn an_old_change_restores_a_removed_voter_unless_it_is_skipped() {
    let applied = apply_a_change_after_a_snapshot(|_, _| false);
    assert_eq!(applied, [1, 2, 3, 4]);

    let skipped = apply_a_change_after_a_snapshot(|change, snapshot| change <= snapshot);
    assert_eq!(skipped, [1, 2, 3]);
}

/// The leader's apply thread hangs, with `max_uncommitted_bytes` waiting for it. After a while, its
/// caller reacts with `on_no_progress`. Then a client writes "next".
fn hang_the_apply_thread(on_no_progress: impl FnOnce(&mut Network)) -> Network {
    let mut network = Network::with(3, |id| Config {
        max_uncommitted_bytes: 4,
        check_quorum: true,
        pre_vote: true,
        ..asynchronous(id)
    });
    network.elect(1);
    network.server(1).holds_applies = true;
    network.propose(1, "last");
    network.tick_all(LONG);
    on_no_progress(&mut network);

    network.tick_all(1000);
    try_to_write(&mut network, "next");
    network
}

/// D27. `stalled_state_machine.rs` has the details of this limit, and of the one for a voter.
#[test]
fn a_hung_apply_thread_blocks_the_cluster_unless_the_node_is_stopped() {
    let mut running = hang_the_apply_thread(|_| {});
    assert_eq!(running.leader(), Some(1));
    assert_eq!(running.commands(2), ["last"]);

    let mut stopped = hang_the_apply_thread(|network| network.crash(1));
    assert_eq!(stopped.commands(2), ["last", "next"]);
}

/// The leader's disk stops responding for `ticks`.
fn pause_the_leaders_disk(ticks: u32, write_timeout: WriteTimeout) -> Network {
    let mut network = Network::with(3, |id| Config {
        write_timeout,
        check_quorum: true,
        pre_vote: true,
        ..asynchronous(id)
    });
    network.elect(1);
    network.server(1).holds_appends = true;
    network.propose(1, "last");
    network.tick_all(ticks);
    network
}

/// D27.
#[test]
fn a_hung_disk_blocks_the_leaders_clients_unless_writes_time_out() {
    let mut waiting = pause_the_leaders_disk(1000, WriteTimeout::Never);
    assert_eq!(waiting.leader(), Some(1));
    assert_eq!(waiting.commands(1), NOTHING, "its clients get no answer");

    let mut replaced = pause_the_leaders_disk(1000, WriteTimeout::default());
    try_to_write(&mut replaced, "next");
    let leader = replaced.leader().unwrap();
    assert_eq!(replaced.commands(leader), ["last", "next"]);
}

/// D27.
#[test]
fn a_short_pause_deposes_the_leader_unless_the_write_timeout_is_longer() {
    let impatient = pause_the_leaders_disk(5, WriteTimeout::Ticks(3));
    assert_eq!(impatient.leader(), None);

    let patient = pause_the_leaders_disk(5, WriteTimeout::default());
    assert_eq!(patient.leader(), Some(1));
}
