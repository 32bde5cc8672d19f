//! Starting and recovering.

use raft_kernel::{
    Change, ConfChange, Config, Entry, Error, MemoryStorage, MessageBody, NodeId, RawNode, Role,
    Snapshot, Storage,
};

use super::{
    LONG, NOTHING, answer_to_read, copy_of, fail_over, next_write, relying_on_node_2, restart_from,
    try_to_write, unobserved, with_deposed_leader,
};
use crate::network::machine::Machine;
use crate::network::{Network, asynchronous, plain, seeded};

/// Nodes 1 and 2 commit "acknowledged". The machine of node 2 gets an empty disk, and returns with
/// the given id.
fn return_with_an_empty_disk(id: NodeId) -> Network {
    let mut network = relying_on_node_2();
    network.propose(1, "acknowledged");
    network.crash(2);
    network.add(plain(id));
    fail_over(&mut network);
    network
}

/// D1.
#[test]
fn a_wiped_node_loses_a_write_unless_it_takes_a_new_id() {
    let mut same_id = return_with_an_empty_disk(2);
    assert_eq!(same_id.commands(1), ["acknowledged"]);
    assert_eq!(same_id.commands(3), ["other"]);

    let mut new_id = return_with_an_empty_disk(4);
    assert_eq!(new_id.leader(), None, "node 3 has to wait for node 1");
    new_id.restart(1);
    try_to_write(&mut new_id, "other");
    new_id.change(1, ConfChange::single(Change::Remove(2)));
    new_id.change(1, ConfChange::single(Change::AddVoter(4)));
    assert_eq!(new_id.commands(3), ["acknowledged", "other"]);
    assert_eq!(new_id.commands(4), ["acknowledged", "other"]);
}

/// While node 2 is down, node 4 replaces node 3, whose machine is retired. Later, a new machine
/// starts with the given id. Node 2 returns, and can reach only that machine.
fn start_a_machine_after_a_removal(id: NodeId) -> Network {
    let mut network = unobserved(3, plain);
    network.elect(1);
    network.crash(2);
    network.add(plain(4));
    network.change(1, ConfChange::single(Change::AddVoter(4)));
    network.change(1, ConfChange::single(Change::Remove(3)));
    network.propose(1, "acknowledged");
    assert_eq!(network.commands(4), ["acknowledged"]);
    network.servers.remove(&3);

    network.add(plain(id));
    network.partition(&[&[1, 4], &[2, id]]);
    network.restart(2);
    network.campaign(2);
    try_to_write(&mut network, "other");
    network
}

/// D1.
#[test]
fn a_removed_nodes_id_splits_the_cluster_unless_it_is_never_reused() {
    let mut reused = start_a_machine_after_a_removal(3);
    assert_eq!([reused.role(1), reused.role(2)], [Role::Leader; 2]);
    assert_eq!(reused.commands(2), ["other"]);

    let mut unused = start_a_machine_after_a_removal(5);
    assert_eq!(unused.commands(1), ["acknowledged", "other"]);
    assert_eq!(unused.commands(2), NOTHING);
}

/// Node 1 founds a cluster. Node 2 starts later with an empty disk, does `on_empty_disk`, and is
/// added to the cluster. Then each node gets a command.
fn start_a_second_node(on_empty_disk: impl FnOnce(&mut RawNode<MemoryStorage>)) -> Network {
    let mut network = unobserved(0, plain);
    network.add(plain(1));
    network.node(1).bootstrap([(1, "")]).unwrap();
    network.tick_all(LONG);

    network.add(plain(2));
    on_empty_disk(network.node(2));
    network.tick_all(LONG);
    network.change(1, ConfChange::single(Change::AddLearner(2)));
    network.tick_all(LONG);

    network.propose(1, "a");
    network.propose(2, "b");
    network
}

/// D2.
#[test]
fn a_second_bootstrap_splits_the_cluster_unless_the_node_joins() {
    let mut split = start_a_second_node(|node| node.bootstrap([(2, "")]).unwrap());
    assert_eq!([split.role(1), split.role(2)], [Role::Leader; 2]);
    assert_eq!(split.commands(1), ["a"]);
    assert_eq!(split.commands(2), ["b"]);

    let mut joined = start_a_second_node(|_| {});
    assert_eq!(joined.commands(1), ["a", "b"]);
    assert_eq!(joined.commands(2), ["a", "b"]);
}

/// Node 1 appends the new entries 3 and 4 to its file. The power fails, and tears the first of the
/// two records. `recover` chooses the records to keep, and each replaces the log from its index on.
fn recover_from_a_torn_record(recover: fn(Vec<Option<Entry>>) -> Vec<Entry>) -> Network {
    let mut network = with_deposed_leader();
    let write = next_write(&mut network, 1);
    let records = vec![None, Some(write.entries[1].clone())];

    let disk = copy_of(&network.server(1).storage);
    disk.append(&recover(records)).unwrap();
    restart_from(&mut network, 1, disk);
    // A new leader compares only the last entry of the log, and trusts the rest if that matches.
    network.elect(3);
    network
}

/// D3.
#[test]
fn a_leftover_entry_is_applied_unless_recovery_stops_at_a_torn_record() {
    let mut skipped = recover_from_a_torn_record(|records| records.into_iter().flatten().collect());
    assert_eq!(skipped.commands(1), ["uncommitted 3", "agreed"]);
    assert_eq!(skipped.commands(2), ["agreed"]);

    let mut stopped =
        recover_from_a_torn_record(|records| records.into_iter().map_while(|it| it).collect());
    assert_eq!(stopped.commands(1), ["agreed"]);
}

/// Node 1 stores a snapshot from its leader, and crashes before it has removed its old log. It
/// keeps that log if `keeps_log` says so. Then a client writes "later".
fn recover_with_an_old_log(keeps_log: fn(&MemoryStorage, &Snapshot) -> bool) -> Network {
    let mut network = with_deposed_leader();
    network.server(2).compact(0);
    let snapshot = *next_write(&mut network, 1).snapshot.unwrap();

    let disk = copy_of(&network.server(1).storage);
    if keeps_log(&disk, &snapshot) {
        // Unlike `apply_snapshot`, this stores the state and leaves the log as it is.
        disk.create_snapshot(snapshot.index, snapshot.conf_state, snapshot.data)
            .unwrap();
    } else {
        disk.apply_snapshot(snapshot).unwrap();
    }
    restart_from(&mut network, 1, disk);
    try_to_write(&mut network, "later");
    network.tick_all(LONG);
    network
}

/// D3. The old log contradicts the leader's at an index that the node knows to be committed, so the
/// node rejects every later entry.
#[test]
fn an_old_log_stalls_a_follower_unless_recovery_discards_it() {
    let mut kept = recover_with_an_old_log(|_, _| true);
    assert_eq!(kept.commands(1), ["agreed"]);
    assert_eq!(kept.commands(2), ["agreed", "later"]);

    let mut discarded =
        recover_with_an_old_log(|log, snapshot| log.term(snapshot.index) == Ok(snapshot.term));
    assert_eq!(discarded.commands(1), ["agreed", "later"]);
}

#[derive(Clone, Copy)]
enum Recovery {
    OnlyReads,
    Rewrites,
}

/// Node 2 is killed between writing "acknowledged" and syncing it, and finds the entry in the
/// operating system's cache when it restarts. Later, the power fails.
fn restart_from_the_cache(recovery: Recovery) -> Network {
    let mut network = relying_on_node_2();
    network.node(1).propose("acknowledged").unwrap();
    let write = next_write(&mut network, 2);
    let mut disk = copy_of(&network.server(2).storage);
    let cache = copy_of(&disk);
    cache.append(&write.entries).unwrap();

    if matches!(recovery, Recovery::Rewrites) {
        disk = copy_of(&cache);
    }
    restart_from(&mut network, 2, cache);
    let syncs = network.server(2).syncs;
    network.tick_all(LONG);
    assert_eq!(network.commands(1), ["acknowledged"]);
    assert_eq!(network.server(2).syncs, syncs, "nothing asks for a sync");

    restart_from(&mut network, 2, disk);
    fail_over(&mut network);
    network
}

/// D4.
#[test]
fn a_restart_from_the_cache_loses_a_write_unless_it_is_made_durable() {
    let mut only_read = restart_from_the_cache(Recovery::OnlyReads);
    assert_eq!(only_read.commands(3), ["other"]);

    let mut rewritten = restart_from_the_cache(Recovery::Rewrites);
    assert_eq!(rewritten.commands(3), ["acknowledged", "other"]);
}

/// The new node 4 stores a snapshot that contains "a", and crashes before it has restored its state
/// machine, which survives restarts and is still at index 0. `prepare` runs before the next start.
fn crash_before_restoring(prepare: fn(&mut Machine, &Snapshot)) -> Network {
    let mut network = unobserved(3, plain);
    network.elect(1);
    network.propose(1, "a");
    network.server(1).compact(0);
    network.add(asynchronous(4));
    let add = ConfChange::single(Change::AddLearner(4));
    network.node(1).propose_conf_change(add).unwrap();

    let snapshot = *next_write(&mut network, 4).snapshot.unwrap();
    let server = network.server(4);
    server.storage.apply_snapshot(snapshot.clone()).unwrap();
    server.crash();

    prepare(&mut server.machine, &snapshot);
    network.restart(4);
    try_to_write(&mut network, "b");
    assert_eq!(network.commands(1), ["a", "b"]);
    network
}

/// D5.
#[test]
fn a_state_machine_behind_its_snapshot_skips_entries_unless_it_is_restored() {
    let mut behind = crash_before_restoring(|_, _| {});
    assert_eq!(behind.commands(4), ["b"]);

    let mut restored = crash_before_restoring(|machine, snapshot| {
        if machine.applied < snapshot.index {
            *machine = Machine::restored(snapshot);
        }
    });
    assert_eq!(restored.commands(4), ["a", "b"]);
}

/// The leader's answer to a read on node 2 is delayed. Node 2 restarts, misses a write, and starts
/// another read. Then the old answer arrives. Returns what the new read sees, if it is answered.
fn read_after_a_restart(next_seed: fn(u64) -> u64) -> Option<Vec<String>> {
    let mut network = Network::with(3, seeded);
    network.elect(1);
    network.drop_when(|message| matches!(message.body, MessageBody::ReadIndexResponse { .. }));
    network.node(2).read_index("old read").unwrap();
    network.settle();
    let delayed = network.lost.pop().unwrap();

    let config = &mut network.server(2).config;
    config.seed = next_seed(config.seed);
    network.restart(2);
    network.tick_all(1);
    network.isolate(2);
    network.propose(1, "acknowledged");
    assert_eq!(network.commands(1), ["acknowledged"]);

    network.node(2).read_index("new read").unwrap();
    network.hear(delayed);
    answer_to_read(&mut network, 2)
}

/// D6.
#[test]
fn an_old_answer_confirms_a_new_read_unless_the_seed_changes() {
    assert_eq!(read_after_a_restart(|seed| seed).unwrap(), NOTHING);
    assert_eq!(read_after_a_restart(|seed| seed + 1), None);
}

/// D6. The default seed is the same at every start.
#[test]
fn a_follower_with_the_default_seed_refuses_reads() {
    let mut network = Network::with(3, Config::new);
    network.elect(1);
    let error = network.node(2).read_index("x").unwrap_err();
    assert!(matches!(error, Error::InvalidConfig(_)), "{error}");
    assert!(error.to_string().contains("seed"), "{error}");
    assert!(!network.node(2).has_ready(), "nothing is sent");

    network.propose(1, "a");
    assert_eq!(network.commands(2), ["a"]);
}

/// D6 does not bind a leader: it repeats its read ids after a restart, but in a newer term.
#[test]
fn an_old_answer_confirms_no_read_of_a_leader_with_the_default_seed() {
    let mut network = Network::of(3);
    let read_unconfirmed = |network: &mut Network| {
        network.elect(1);
        network.drop_when(|it| matches!(it.body, MessageBody::HeartbeatResponse { .. }));
        network.node(1).read_index("x").unwrap();
        network.settle();
        network.heal();
        network.lost.pop().unwrap()
    };
    let old = read_unconfirmed(&mut network);
    network.restart(1);
    let new = read_unconfirmed(&mut network);
    assert_eq!(old.body, new.body);

    network.hear(old);
    assert_eq!(answer_to_read(&mut network, 1), None);
    network.hear(new);
    assert_eq!(answer_to_read(&mut network, 1).unwrap(), NOTHING);
}
