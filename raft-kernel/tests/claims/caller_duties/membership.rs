//! Membership.

use raft_kernel::{
    Change, ConfChange, ConfState, Config, MemoryStorage, MessageBody, NodeId, RawNode, Role,
};

use super::{LONG, NOTHING, copy_of, next_write, restart_from, try_to_write, unobserved, voters};
use crate::network::server::{MachineFate, Server};
use crate::network::{Network, asynchronous};

/// Node 1 adds nodes 4 and 5 to the three voters, one at a time.
fn grow_to_five(network: &mut Network) {
    for id in [4, 5] {
        network.add(asynchronous(id));
        network.change(1, ConfChange::single(Change::AddVoter(id)));
    }
    assert_eq!(voters(network, 1), [1, 2, 3, 4, 5]);
}

/// Cuts off nodes 2 and 3, which are a majority of the old voters, but not of the new ones. Node 1
/// commits "acknowledged". Node 2 campaigns, and proposes "other" if it wins.
fn write_on_both_sides(network: &mut Network) {
    network.partition(&[&[1, 4, 5], &[2, 3]]);
    network.propose(1, "acknowledged");
    assert_eq!(network.commands(1), ["acknowledged"]);
    network.campaign(2);
    if network.role(2) == Role::Leader {
        network.propose(2, "other");
    }
}

/// The cluster grows to five voters. Node 2 passes each change that it applies to `on_change`.
fn apply_two_changes(on_change: fn(&mut RawNode<MemoryStorage>, &ConfChange)) -> Network {
    let mut network = unobserved(3, asynchronous);
    network.elect(1);
    network.server(2).holds_applies = true;
    grow_to_five(&mut network);

    let server = network.server(2);
    while let Some(work) = server.applies.pop_front() {
        for entry in &work.entries {
            server.machine.apply(entry);
            if let Some(change) = entry.conf_change() {
                on_change(server.node(), change);
            }
        }
        server.node().applied(work.done()).unwrap();
    }
    server.holds_applies = false;
    write_on_both_sides(&mut network);
    network
}

/// D22.
#[test]
fn two_majorities_form_unless_every_change_is_applied() {
    let mut ignored = apply_two_changes(|_, _| {});
    assert_eq!(ignored.commands(2), ["other"]);

    let mut applied = apply_two_changes(|node, change| {
        node.apply_conf_change(change).unwrap();
    });
    assert_eq!(applied.role(2), Role::Candidate);
    assert_eq!(applied.commands(2), NOTHING);
}

/// The cluster grows to five voters while node 2 is cut off. Node 2 then gets both changes in one
/// write, and crashes between the entries and the hard state.
fn tear_a_write_of_two_changes(config: fn(NodeId) -> Config) -> Network {
    let mut network = unobserved(3, config);
    network.elect(1);
    network.crash(2);
    grow_to_five(&mut network);

    network.restart(2);
    let write = next_write(&mut network, 2);
    let disk = copy_of(&network.server(2).storage);
    disk.append(&write.entries).unwrap();
    restart_from(&mut network, 2, disk);
    network.work(2);
    write_on_both_sides(&mut network);
    network
}

/// D22. Without validation, the old majority elects node 2, and commits that leader's empty entry
/// at the index of "acknowledged".
#[test]
fn a_torn_write_loses_a_write_unless_changes_are_validated() {
    let mut unvalidated = tear_a_write_of_two_changes(|id| Config {
        validate_conf_changes: false,
        ..asynchronous(id)
    });
    assert_eq!(unvalidated.role(2), Role::Leader);
    assert_eq!(unvalidated.commit(2), unvalidated.commit(1));
    assert_eq!(
        unvalidated.commands(2),
        NOTHING,
        "it has replaced the write"
    );

    let mut validated = tear_a_write_of_two_changes(asynchronous);
    assert_eq!(validated.role(2), Role::Candidate);
    assert!(validated.commit(2) < validated.commit(1));
}

/// Node 3 is down. The operator adds node 4 with this change, but has mistyped its address. Then a
/// client writes "x".
fn add_an_unreachable_node(change: Change) -> Network {
    let mut network = Network::with(3, Config::new);
    network.elect(1);
    network.crash(3);
    network.change(1, ConfChange::single(change));
    try_to_write(&mut network, "x");
    network
}

/// D22.
#[test]
fn an_unreachable_newcomer_costs_the_majority_unless_it_is_a_learner() {
    let as_voter = add_an_unreachable_node(Change::AddVoter(4));
    assert_eq!(as_voter.leader(), None);

    let mut as_learner = add_an_unreachable_node(Change::AddLearner(4));
    assert_eq!(as_learner.commands(2), ["x"]);
}

/// The leader removes itself, and keeps running. Much later, a client writes "x".
fn remove_the_leader(config: fn(NodeId) -> Config) -> Network {
    let mut network = Network::with(3, config);
    network.elect(1);
    network.change(1, ConfChange::single(Change::Remove(1)));
    network.tick_all(1000);
    try_to_write(&mut network, "x");
    network
}

/// D22.
#[test]
fn a_removed_leader_blocks_the_cluster_unless_it_steps_down() {
    let mut staying = remove_the_leader(|id| Config {
        step_down_on_removal: false,
        ..Config::new(id)
    });
    assert_eq!(staying.leader(), Some(1));
    assert_eq!(staying.commands(2), NOTHING);

    let mut stepping_down = remove_the_leader(Config::new);
    assert_eq!(stepping_down.commands(2), ["x"]);
}

/// Node 1 removes the only other voter, and does `before_answering` the operator, who then switches
/// node 2 off for good. Later, node 1 loses power. Returns the leader after its restart.
fn lose_power_after_a_removal(before_answering: fn(&mut Server)) -> Option<NodeId> {
    let mut network = Network::of(2);
    network.elect(1);
    network.change(1, ConfChange::single(Change::Remove(2)));
    assert_eq!(voters(&mut network, 1), [1]);
    before_answering(network.server(1));
    network.crash(2);
    network.tick_all(LONG);

    network.server(1).crash_losing_unsynced();
    network.server(1).start(MachineFate::Lost);
    network.tick_all(1000);
    network.leader()
}

/// D23.
#[test]
fn a_removed_voter_is_needed_again_unless_the_commit_index_is_synced() {
    assert_eq!(lose_power_after_a_removal(|_| {}), None);
    assert_eq!(lose_power_after_a_removal(Server::sync), Some(1));
}

/// Nodes 1 and 2 are the voters, node 3 is a learner, and node 1 is the leader.
fn about_to_promote_node_3() -> Network {
    let conf_state = ConfState {
        voters: vec![1, 2],
        learners: vec![3],
        ..ConfState::default()
    };
    let mut network = Network::founded_as(&conf_state, (1..=3).map(Config::new));
    network.elect(1);
    network
}

/// All three nodes apply the promotion of node 3, and those in `syncing` sync. Later the power
/// fails, and node 1 does not come back. Returns the next leader.
fn lose_power_after_a_promotion(syncing: &[NodeId]) -> Option<NodeId> {
    let mut network = about_to_promote_node_3();
    network.change(1, ConfChange::single(Change::AddVoter(3)));
    for id in syncing {
        network.server(*id).sync();
    }
    network.tick_all(LONG);

    for id in 1..=3 {
        assert_eq!(voters(&mut network, id), [1, 2, 3]);
        network.server(id).crash_losing_unsynced();
    }
    for id in [2, 3] {
        network.server(id).start(MachineFate::Lost);
    }
    network.tick_all(1000);
    network.leader()
}

/// D23.
#[test]
fn a_promotion_is_forgotten_unless_every_node_syncs_it() {
    assert_eq!(lose_power_after_a_promotion(&[1]), None);
    assert!(lose_power_after_a_promotion(&[1, 2, 3]).is_some());
}

/// Node 2 is the leader of two voters, and removes itself. The news of the commit is lost. The
/// operator switches node 2 off once node `witness` has applied the removal. Returns the next
/// leader.
fn switch_off_when_applied_by(witness: NodeId) -> Option<NodeId> {
    let mut network = Network::of(2);
    network.elect(2);
    network.drop_when(|it| matches!(it.body, MessageBody::AppendEntries { commit: 3.., .. }));
    network.change(2, ConfChange::single(Change::Remove(2)));
    network.heal();

    for _ in 0..LONG {
        if voters(&mut network, witness) == [1] {
            network.crash(2);
            network.tick_all(1000);
            return network.leader();
        }
        network.tick_all(1);
    }
    panic!("n{witness} never applies the removal");
}

/// D24.
#[test]
fn no_leader_is_elected_unless_a_removed_voter_keeps_running() {
    assert_eq!(switch_off_when_applied_by(2), None);
    assert_eq!(switch_off_when_applied_by(1), Some(1));
}

/// Node 1 promotes node 3, and the news of the commit is lost. The operator switches node 1 off
/// once the `witnesses` have applied the promotion. Returns the next leader.
fn switch_off_after_a_promotion(witnesses: &[NodeId]) -> Option<NodeId> {
    let mut network = about_to_promote_node_3();
    network.drop_when(|it| matches!(it.body, MessageBody::AppendEntries { commit: 3.., .. }));
    network.change(1, ConfChange::single(Change::AddVoter(3)));
    network.heal();

    for _ in 0..LONG {
        if witnesses
            .iter()
            .all(|id| voters(&mut network, *id) == [1, 2, 3])
        {
            network.crash(1);
            network.tick_all(1000);
            return network.leader();
        }
        network.tick_all(1);
    }
    panic!("{witnesses:?} never apply the promotion");
}

/// D24.
#[test]
fn no_leader_follows_a_promotion_unless_the_old_one_waits_for_the_others() {
    assert_eq!(switch_off_after_a_promotion(&[1]), None);
    assert!(switch_off_after_a_promotion(&[2, 3]).is_some());
}
