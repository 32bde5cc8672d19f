//! The failure detector in virtual time. The seeds are fixed, so running a test again replays it.

use std::time::Duration;

use proptest::prelude::*;
use raft_kv_gossip::Zone;
use raft_kv_gossip::simulation::{Event, PERIOD, Simulation};
use raft_kv_gossip::swim::{Liveness, Output, Swim};

fn events(simulation: &mut Simulation, periods: u32) -> Vec<Event> {
    let mut events = Vec::new();
    simulation.run(periods * PERIOD, |event| events.push(event));
    events
}

fn all_see(simulation: &Simulation, count: usize) -> bool {
    simulation
        .nodes()
        .values()
        .all(|node| node.present() == count)
}

#[test]
fn a_seed_determines_the_run() {
    let run = |seed| events(&mut Simulation::new(8, seed), 10);
    assert_eq!(run(1), run(1));
    assert_ne!(run(1), run(2));
}

#[test]
fn a_node_sends_two_messages_per_period_at_any_size() {
    for size in [5, 200] {
        let mut simulation = Simulation::new(size, 1);
        simulation.run(3 * PERIOD, drop);
        assert_eq!(events(&mut simulation, 5).len() as u64, 2 * 5 * size);
    }
}

#[test]
fn everybody_notices_each_crash_and_each_return() {
    for seed in 0..20 {
        let mut simulation = Simulation::new(5, seed);
        for zone in ["c", "c", "b", "a"] {
            simulation.crash(2);
            simulation.run(20 * PERIOD, drop);
            assert!(all_see(&simulation, 4), "seed {seed}");
            let zone: Zone = zone.parse().expect("the zone is valid");
            simulation.restart(2, zone.clone());
            simulation.run(10 * PERIOD, drop);
            for node in simulation.nodes().values() {
                assert_eq!(
                    node.view()[&2],
                    (Liveness::Alive, zone.clone()),
                    "seed {seed}"
                );
            }
        }
    }
}

#[test]
fn false_suspicions_are_refuted() {
    let mut simulation = Simulation::new(20, 1);
    simulation.loss = 0.1;
    let events = events(&mut simulation, 200);
    assert!(
        events
            .iter()
            .any(|event| matches!(event.output, Output::Suspect(_)))
    );
    assert_eq!(
        events
            .iter()
            .find(|event| matches!(event.output, Output::Gone(_))),
        None
    );
}

#[test]
fn the_sides_of_a_partition_give_up_on_each_other_and_meet_again() {
    for seed in 0..10 {
        let mut simulation = Simulation::new(20, seed);
        simulation.cut_off = (1..=10).collect();
        simulation.run(50 * PERIOD, drop);
        assert!(all_see(&simulation, 10), "seed {seed}");
        simulation.cut_off.clear();
        simulation.loss = 0.05;
        simulation.run(30 * PERIOD, drop);
        assert!(all_see(&simulation, 20), "seed {seed}");
    }
}

#[test]
fn the_verdicts_of_an_unplugged_node_expel_nobody_for_good() {
    for seed in 0..20 {
        for periods in 4..16 {
            let mut simulation = Simulation::new(6, seed);
            simulation.cut_off.insert(6);
            simulation.run(periods * PERIOD, drop);
            simulation.cut_off.clear();
            simulation.run(20 * PERIOD, drop);
            assert!(all_see(&simulation, 6), "seed {seed}, {periods} periods");
        }
    }
}

/// Messages to node 1 from a run with suspicions.
fn messages(seed: u64) -> Vec<Vec<u8>> {
    let mut simulation = Simulation::new(4, seed);
    simulation.loss = 0.5;
    let message = |event: Event| match event.output {
        Output::Send(1, message) => Some(message),
        _ => None,
    };
    events(&mut simulation, 15)
        .into_iter()
        .filter_map(message)
        .collect()
}

#[test]
fn former_members_are_forgotten() {
    let mut node = Swim::new(1, Zone::default(), PERIOD, 0);
    for message in messages(0) {
        node.receive(Duration::ZERO, &message);
    }
    assert_eq!(node.view().len(), 4);
    node.set_members([1, 2]);
    while node.deadline() < 700 * PERIOD {
        node.advance(node.deadline());
    }
    assert!(node.view().into_keys().eq([1, 2]));
}

proptest! {
    #[test]
    fn no_message_causes_a_panic(seed: u64, damage: Vec<(prop::sample::Index, u8, u8)>) {
        let mut node = Swim::new(1, Zone::default(), PERIOD, seed);
        for (mut message, (at, byte, shift)) in messages(seed).into_iter().zip(damage) {
            // Favour small bytes, which are more likely to leave the message valid.
            *at.get_mut(&mut message) = byte >> (shift % 8);
            node.receive(node.deadline(), &message);
            node.advance(node.deadline());
        }
    }
}
