//! When followers learn the commit index, especially with [`CommitMessages::Piggybacked`].

use crate::network::words::{accepted, append, message};
use crate::network::{Network, asynchronous, plain};
use raft_kernel::{
    AppendMessages, Change, CommitMessages, ConfChange, Config, Message, NodeId, ReadMode,
};

fn piggybacked(id: NodeId) -> Config {
    Config {
        commit_messages: CommitMessages::Piggybacked,
        ..plain(id)
    }
}

/// Creates three nodes. Node 1 is the leader, and all of them know the same commit index.
fn with_leader(config: impl Fn(NodeId) -> Config) -> Network {
    let mut network = Network::with(3, config);
    network.elect(1);
    network.tick_all(1);
    network
}

#[test]
fn the_next_append_carries_the_commit_index() {
    for config in [
        piggybacked,
        |id| Config {
            append_messages: AppendMessages::PerProposal,
            ..piggybacked(id)
        },
        |id| Config {
            commit_messages: CommitMessages::Piggybacked,
            ..asynchronous(id)
        },
    ] {
        let mut network = with_leader(config);
        network.propose(1, "a");
        assert_eq!(network.commands(1), ["a"], "the leader does not wait");
        assert!(network.commands(2).is_empty() && network.commands(3).is_empty());
        network.propose(1, "b");
        assert_eq!(network.commands(1), ["a", "b"]);
        assert_eq!((network.commands(2), network.commands(3)), {
            let first = vec!["a".to_owned()];
            (first.clone(), first)
        });
    }
}

#[test]
fn the_next_heartbeat_carries_the_commit_index_if_there_is_no_append() {
    let mut network = with_leader(piggybacked);
    network.propose(1, "a");
    network.tick(1);
    network.settle();
    for id in 1..=3 {
        assert_eq!(network.commands(id), ["a"], "node {id}");
    }
}

#[test]
fn the_commit_index_is_sent_in_a_separate_message_only_by_default() {
    for (config, expected) in [
        (plain as fn(NodeId) -> Config, vec![2, 3]),
        (piggybacked, vec![]),
    ] {
        let mut network = with_leader(config);
        network.node(1).propose("a").unwrap();
        network.answers(1);
        let sent = network.hear(message(2, 1, 2, accepted(3)));
        assert_eq!(network.commit(1), 3);
        let to: Vec<NodeId> = sent.iter().map(|message| message.to).collect();
        assert_eq!(to, expected);
    }
}

#[test]
fn a_configuration_change_takes_effect_on_all_nodes_immediately() {
    let mut network = with_leader(piggybacked);
    network.propose(1, "a");
    network.change(1, ConfChange::single(Change::Remove(3)));
    for id in 1..=2 {
        let voters = network.status(id).config.conf_state().voters;
        assert_eq!(voters, [1, 2], "node {id}");
    }
}

/// Makes node 3 acknowledge entry 3 late: after the other nodes, and after a heartbeat. Returns the
/// messages that node 1 then sends.
fn responses_to_a_late_acknowledgement(propose: impl Fn(&mut Network)) -> Vec<Message> {
    let mut network = with_leader(piggybacked);
    propose(&mut network);
    network.answers(1);
    network.hear(message(2, 1, 2, accepted(3)));
    assert_eq!(network.status(1).applied, 3);
    network.node(1).tick().unwrap();
    network.answers(1);
    network.hear(message(3, 1, 2, accepted(3)))
}

#[test]
fn a_slow_follower_learns_immediately_that_a_configuration_change_is_committed() {
    let sent = responses_to_a_late_acknowledgement(|network| {
        network.node(1).propose("a").unwrap();
    });
    assert_eq!(sent, [], "node 3 learns this from the next heartbeat");
    let sent = responses_to_a_late_acknowledgement(|network| {
        let change = ConfChange::single(Change::AddLearner(4));
        network.node(1).propose_conf_change(change).unwrap();
    });
    assert_eq!(sent, [message(1, 3, 2, append((3, 2), 3, &[]))]);
}

#[test]
fn a_read_on_a_follower_does_not_wait_for_a_heartbeat() {
    let by_lease = |id| Config {
        check_quorum: true,
        reads: ReadMode::Lease,
        ..piggybacked(id)
    };
    for config in [&piggybacked as &dyn Fn(NodeId) -> Config, &by_lease] {
        let mut network = with_leader(|id| Config {
            seed: id,
            ..config(id)
        });
        network.propose(1, "a");
        assert!(network.commands(2).is_empty());
        network.node(2).read_index("x").unwrap();
        network.settle();
        assert_eq!(network.take_reads(2), [(3, "x".to_owned())]);
        assert_eq!(network.commands(2), ["a"], "node 2 can serve the read");
    }
}

#[test]
fn a_proposal_through_a_follower_does_not_wait_for_a_heartbeat_there() {
    let mut network = with_leader(piggybacked);
    network.propose(2, "a");
    assert_eq!(network.commands(2), ["a"], "node 2's client is waiting");
    assert!(network.commands(3).is_empty());
}
