//! Each turn of the loop.

use std::collections::BTreeMap;

use raft_kernel::{
    Change, ConfChange, ConfState, Config, DropReason, Error, MemoryStorage, MessageBody, Storage,
};

use super::{
    LONG, NOTHING, copy_of, entries_from, fail_over, next_write, relying_on_node_2, restart_from,
    try_to_write, unobserved, with_deposed_leader,
};
use crate::network::{Network, asynchronous, founded, plain};

#[derive(Clone, Copy)]
enum Step {
    Send,
    Persist,
}

/// Node 2 receives "x", and crashes after the first step of its turn.
fn crash_after(first: Step) -> Network {
    let mut network = relying_on_node_2();
    network.node(1).propose("x").unwrap();
    let write = next_write(&mut network, 2);
    match first {
        Step::Send => network.wire.extend(write.messages().cloned()),
        Step::Persist => network.server(2).storage.append(&write.entries).unwrap(),
    }
    network.crash(2);
    network.settle();

    network.restart(2);
    fail_over(&mut network);
    network
}

/// D7.
#[test]
fn an_acknowledged_write_is_lost_unless_it_is_persisted_first() {
    let mut sent = crash_after(Step::Send);
    assert_eq!(sent.commands(1), ["x"], "the client has heard \"done\"");
    assert_eq!(sent.commands(3), ["other"]);

    let mut persisted = crash_after(Step::Persist);
    assert_eq!(persisted.commands(1), NOTHING, "the client has no answer");
    assert_eq!(persisted.commands(3), ["x", "other"]);
}

#[derive(Clone, Copy)]
enum Part {
    HardState,
    Entries,
}

/// Node 1 is told to replace its entries 3 and 4, and that the new ones are committed. The power
/// fails when only the first part of this write has reached the disk.
fn lose_power_after(first: Part) -> Network {
    let mut network = with_deposed_leader();
    let write = next_write(&mut network, 1);
    let disk = copy_of(&network.server(1).storage);
    match first {
        Part::HardState => disk.set_hard_state(write.hard_state.unwrap()),
        Part::Entries => disk.append(&write.entries).unwrap(),
    }
    restart_from(&mut network, 1, disk);
    network.tick_all(LONG);
    assert_eq!(network.commands(2), ["agreed"]);
    network
}

/// D8.
#[test]
fn an_uncommitted_command_is_applied_unless_the_hard_state_is_written_last() {
    let mut unordered = lose_power_after(Part::HardState);
    assert_eq!(unordered.commands(1), ["uncommitted 3", "uncommitted 4"]);

    let mut ordered = lose_power_after(Part::Entries);
    assert_eq!(ordered.commands(1), ["agreed"]);
}

#[derive(Clone, Copy)]
enum Replacing {
    WriteNewEntries,
    RemoveOldTail,
}

/// Of five nodes, 1 and 2 have three entries that were never committed. Node 1 is told to replace
/// them with two newer ones, and crashes after the first step. After its restart, it completes the
/// majority for "acknowledged". Then the other two nodes of that majority go down.
fn crash_while_replacing(first: Replacing) -> Network {
    let mut network = unobserved(5, asynchronous);
    network.elect(1);
    network.partition(&[&[1, 2], &[3, 4, 5]]);
    for _ in 0..3 {
        network.propose(1, "old");
    }
    network.drop_when(|it| it.to == 5 && matches!(it.body, MessageBody::AppendEntries { .. }));
    network.elect(3);
    network.propose(3, "acknowledged");
    network.heal();
    network.partition(&[&[1, 3, 4], &[2], &[5]]);

    let new = next_write(&mut network, 1).entries;
    let storage = &network.server(1).storage;
    let mut log = entries_from(storage, 2);
    let place = log.iter().position(|it| it.index == new[0].index).unwrap();
    match first {
        Replacing::WriteNewEntries => log[place..][..new.len()].clone_from_slice(&new),
        Replacing::RemoveOldTail => log.truncate(place),
    }
    let disk = MemoryStorage::from_snapshot(storage.snapshot().unwrap());
    disk.append(&log).unwrap();
    disk.set_hard_state(storage.hard_state());
    restart_from(&mut network, 1, disk);
    network.tick_all(2);
    assert_eq!(network.commands(3), ["acknowledged"]);

    network.crash(3);
    network.crash(4);
    network.heal();
    // The first campaign only brings node 2 to the term of the others.
    network.campaign(2);
    network.campaign(2);
    try_to_write(&mut network, "other");
    network
}

/// D9.
#[test]
fn a_stale_tail_loses_a_write_unless_it_is_removed_first() {
    let mut stale = crash_while_replacing(Replacing::WriteNewEntries);
    assert_eq!(stale.commands(5), ["old", "old", "old", "other"]);

    let mut removed = crash_while_replacing(Replacing::RemoveOldTail);
    assert_eq!(removed.commands(5), ["acknowledged", "other"]);
}

/// At time 100, the leader proposes a lock with that time in the command. Node 3 is cut off until
/// time 105. Each node computes the lock's `expiry` from the command and its clock as it applies
/// it.
fn expiry_on_each_node(expiry: fn(&str, u32) -> u32) -> Vec<u32> {
    let mut network = Network::of(3);
    network.elect(1);
    network.isolate(3);
    network.propose(1, "100");

    let mut states = BTreeMap::new();
    for now in 100..110 {
        if now == 105 {
            network.heal();
        }
        network.tick_all(1);
        for id in network.ids() {
            if let [command] = &network.commands(id)[..] {
                states.entry(id).or_insert_with(|| expiry(command, now));
            }
        }
    }
    states.into_values().collect()
}

/// D10.
#[test]
fn states_diverge_unless_applying_is_deterministic() {
    let by_the_clock = expiry_on_each_node(|_, now| now + 60);
    assert_eq!(by_the_clock, [160, 160, 165]);

    let by_the_command = expiry_on_each_node(|command, _| command.parse::<u32>().unwrap() + 60);
    assert_eq!(by_the_command, [160, 160, 160]);
}

/// Only node 1 has been upgraded to version 2, whose new command is "multiply". A client asks for
/// that command, which the leader proposes if it `may_propose` it, given the versions of all
/// members. Then a client writes "add".
fn ask_for_a_new_command(may_propose: fn(&[u32]) -> bool) -> Network {
    let versions = [2, 1, 1];
    let mut network = Network::of(3);
    network.elect(1);
    if may_propose(&versions) {
        network.propose(1, "multiply");
    }
    for (id, version) in (1..).zip(versions) {
        if version < 2 && network.commands(id).contains(&"multiply".to_owned()) {
            network.crash(id);
        }
    }
    try_to_write(&mut network, "add");
    network
}

/// D10.
#[test]
fn a_new_command_stops_the_majority_unless_every_member_knows_it() {
    let mut early = ask_for_a_new_command(|versions| versions[0] >= 2);
    assert_eq!(early.commands(1), ["multiply"]);

    let mut patient = ask_for_a_new_command(|versions| versions.iter().all(|it| *it >= 2));
    assert_eq!(patient.commands(1), ["add"]);
}

/// Our node 3 has inherited the address of another cluster's node 3, so that cluster's leader keeps
/// sending to it. Our transport delivers a message if it `accepts` the name of the sender's
/// cluster.
fn share_an_address(accepts: fn(&str) -> bool) -> Network {
    let mut ours = unobserved(3, plain);
    ours.elect(1);
    ours.propose(1, "ours");

    let mut theirs = Network::of(3);
    theirs.crash(3);
    theirs.isolate(3);
    theirs.elect(1);
    theirs.elect(2);
    theirs.propose(2, "theirs");
    theirs.server(2).compact(0);
    theirs.lost.clear();

    for _ in 0..5 {
        theirs.tick_all(1);
        for message in std::mem::take(&mut theirs.lost) {
            if accepts("theirs") {
                for answer in ours.hear(message) {
                    theirs.deliver(answer);
                }
            }
        }
    }
    ours
}

/// D12.
#[test]
fn another_clusters_leader_takes_over_unless_its_messages_are_refused() {
    let mut open = share_an_address(|_| true);
    assert_eq!(open.commands(1), ["ours"]);
    assert_eq!(open.commands(3), ["theirs"]);

    let mut guarded = share_an_address(|cluster| cluster == "ours");
    assert_eq!(guarded.commands(3), ["ours"]);
}

/// A client asks a follower to propose "pay" and to add node 4, and turns to the leader if the
/// follower refuses. Node 4 is removed again. Then every message so far arrives a second time.
fn duplicate_all_messages(follower: Config) -> Network {
    let mut network = Network::of(3);
    network.add_with(follower, founded(ConfState::of_voters(1..=3)));
    network.elect(1);
    let (copy, copies) = std::sync::mpsc::channel();
    network.drop_when(move |message| {
        copy.send(message.clone()).unwrap();
        false
    });

    let add = ConfChange::single(Change::AddVoter(4));
    if let Err(Error::ProposalDropped { reason, .. }) = network.node(2).propose("pay") {
        assert_eq!(reason, DropReason::NotForwarding);
        network.propose(1, "pay");
        network.change(1, add);
    } else {
        network.change(2, add);
    }
    assert_eq!(network.server(1).machine.conf_state.voters, [1, 2, 3, 4]);
    network.change(1, ConfChange::single(Change::Remove(4)));
    assert_eq!(network.commands(1), ["pay"]);
    assert_eq!(network.server(1).machine.conf_state.voters, [1, 2, 3]);

    network.heal();
    network.wire.extend(copies.try_iter());
    network.settle();
    network
}

/// D12. Forwarding is off by default.
#[test]
fn duplicated_messages_repeat_proposals_unless_forwarding_is_off() {
    let mut forwarding = duplicate_all_messages(Config {
        forward_proposals: true,
        ..Config::new(2)
    });
    assert_eq!(forwarding.commands(1), ["pay", "pay"]);
    assert_eq!(forwarding.server(1).machine.conf_state.voters, [1, 2, 3, 4]);

    let mut direct = duplicate_all_messages(Config::new(2));
    assert_eq!(direct.commands(1), ["pay"]);
    assert_eq!(direct.server(1).machine.conf_state.voters, [1, 2, 3]);
}
