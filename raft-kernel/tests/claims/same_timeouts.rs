//! A connected majority elects a leader even if its nodes draw the same timeouts.

use crate::network::Network;
use raft_kernel::{Config, NodeId};

/// Cancels what the engine adds to a seed for the node's id.
fn twin(id: NodeId) -> Config {
    let seed = id.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    Config {
        seed,
        ..Config::new(id)
    }
}

fn elects(network: &mut Network, step: impl Fn(&mut Network)) -> bool {
    (0..2000).any(|_| {
        step(network);
        network.leader().is_some()
    })
}

#[test]
fn a_shared_seed_survives_restarts_in_any_order() {
    for (seed, order) in [0, 42]
        .into_iter()
        .flat_map(|seed| (0..81).map(move |it| (seed, it)))
    {
        let mut network = Network::with(3, |id| Config {
            seed,
            ..Config::new(id)
        });
        network.tick_all(100);
        for id in [1, 3, 9, 27].map(|digit| order / digit % 3 + 1) {
            network.crash(id);
            assert!(
                elects(&mut network, |it| it.tick_all(1)),
                "seed {seed}, order {order}"
            );
            network.restart(id);
            network.tick_all(10);
        }
    }
}

#[test]
fn split_votes_end_although_some_requests_are_lost() {
    for (size, pre_vote) in [(2, false), (3, true), (5, false)] {
        let mut network = Network::with(size, |id| Config {
            pre_vote,
            ..twin(id)
        });
        network.drop_when(move |message| !pre_vote && message.term % 4 == 0);
        assert!(elects(&mut network, |it| it.tick_all(1)), "{size} nodes");
    }
}

#[test]
fn split_votes_end_with_delayed_requests_and_unequal_logs() {
    let mut network = Network::with_logs(&[&[], &[1], &[]], |id| Config {
        pre_vote: false,
        ..twin(id)
    });
    network.crash(3);
    // Node 1's requests take one tick.
    let step = |network: &mut Network| {
        network.tick(2);
        network.settle();
        network.tick(1);
        network.work(1);
    };
    network.campaign(1);
    network.tick(1);
    assert!(elects(&mut network, step));
}

/// Recorded runs with a long partition depend on this.
#[test]
fn a_minority_keeps_its_sequence_of_timeouts() {
    let timeouts_after_a_partition = |groups: &[&[NodeId]]| {
        let config = |id| Config {
            pre_vote: false,
            seed: 1000 * id,
            ..Config::new(id)
        };
        let mut network = Network::with_logs(&[&[], &[1], &[], &[], &[]], config);
        network.partition(groups);
        while network.term(1) < 200 {
            network.tick_all(1);
        }
        let terms = (0..200).map(|_| {
            network.tick(1);
            network.term(1)
        });
        terms.collect::<Vec<_>>()
    };
    assert_eq!(
        timeouts_after_a_partition(&[&[1, 2], &[3, 4, 5]]),
        timeouts_after_a_partition(&[&[1], &[2], &[3, 4, 5]])
    );
}
