//! The claims of sitting 16b.

use lesson::{claim, ensure};

use crate::PROGRAM;
use crate::pings::{answered, believed, check, deliver, first_node, same, tell};
use crate::program::detector::{Detector, PERIOD};
use crate::program::network::Network;
use crate::program::rumour::State::{self, Alive, Gone, Suspected};
use crate::program::rumour::{Body, NodeId, Rumour};

fn rumour(node: NodeId, state: State, refutations: u64) -> Rumour {
    Rumour {
        node,
        state,
        refutations,
    }
}

fn run(network: &mut Network, periods: u64) {
    for _ in 0..periods * PERIOD {
        network.tick();
    }
}

fn anybody_is(network: &Network, state: State) -> bool {
    network
        .nodes
        .values()
        .any(|node| !believed(node, state).is_empty())
}

#[test]
fn indirect_pings_get_around_a_broken_link() {
    claim("16b Indirect pings", || {
        for seed in 0..10 {
            let mut node = Detector::new(1, &[2, 3, 4, 5, 6], seed);
            let target = node.tick().pop().ok_or("The first tick sends no ping.")?.to;
            // An answer to another check does not count.
            deliver(&mut node, Body::Ack(check(1, 9)), &[]);
            let asked: Vec<_> = (1..PERIOD)
                .flat_map(|_| node.tick())
                .map(|it| it.to)
                .collect();
            ensure!(
                asked.len() == 3 && !asked.contains(&target),
                "Node {target} is silent, so node 1 should ask three others, not {asked:?}."
            );
        }
        let mut network = Network::new(6, 1);
        for _ in 0..50 * PERIOD {
            network.tick();
            network
                .in_flight
                .retain(|it| !matches!((it.from, it.to), (1, 2) | (2, 1)));
            ensure!(
                !anybody_is(&network, Suspected),
                "One broken link is enough for a suspicion."
            );
        }
        Ok(())
    });
}

#[test]
fn a_suspected_node_has_time_to_refute() {
    claim("16b Suspicion", || {
        let mut node = first_node();
        answered(&mut node, 10);
        tell(&mut node, &[rumour(3, Suspected, 0)])?;
        answered(&mut node, 6);
        same(
            "For six periods, the suspected nodes",
            believed(&node, Suspected),
            [3],
        )?;
        answered(&mut node, 1);
        same(
            "After six periods, the nodes that are gone",
            believed(&node, Gone),
            [3],
        )
    });
}

#[test]
fn a_refutation_beats_a_suspicion_and_nothing_beats_gone() {
    claim("16b Refutation", || {
        let order = [
            (Alive, 0),
            (Suspected, 0),
            (Alive, 1),
            (Suspected, 1),
            (Gone, 0),
        ];
        let order = order.map(|(state, refutations)| rumour(1, state, refutations));
        for (i, new) in order.iter().enumerate() {
            for (j, old) in order.iter().enumerate() {
                same(
                    &format!("`{new:?}.overrides({old:?})`"),
                    new.overrides(*old),
                    i > j,
                )?;
            }
        }
        Ok(())
    });
}

#[test]
fn a_node_refutes_a_suspicion_with_a_higher_count() {
    claim("16b Refutation", || {
        let mut node = first_node();
        for (heard, said) in [
            (rumour(7, Alive, 0), rumour(7, Alive, 0)),
            (rumour(1, Suspected, 0), rumour(1, Alive, 1)),
            (rumour(1, Suspected, 1), rumour(1, Alive, 2)),
            (rumour(1, Gone, 2), rumour(1, Gone, 2)),
        ] {
            let answer = tell(&mut node, &[heard])?;
            ensure!(
                answer.contains(&said),
                "Node 1 hears {heard:?}, but does not say {said:?}."
            );
        }
        Ok(())
    });
}

#[test]
fn every_node_notices_a_crash_but_lost_messages_remove_nobody() {
    claim("16b Refutation", || {
        let mut suspicions = 0;
        for seed in 0..20 {
            let mut network = Network::new(6, seed);
            network.drop_percent = 10;
            for _ in 0..100 {
                run(&mut network, 1);
                suspicions += u32::from(anybody_is(&network, Suspected));
            }
            ensure!(
                !anybody_is(&network, Gone),
                "With seed {seed} and 10% loss, a healthy node is gone."
            );
            network.drop_percent = 0;
            network.nodes.remove(&6);
            run(&mut network, 20);
            let what = format!("With seed {seed}, node 6 crashes. The nodes that are gone");
            for node in network.nodes.values() {
                same(&what, believed(node, Gone), [6])?;
            }
        }
        ensure!(suspicions > 0, "With 10% loss, no node is ever suspected.");
        PROGRAM.prints(&["crash"], &["......", ".....?", "100", ".....x"])
    });
}

#[test]
fn the_halves_of_a_long_partition_never_meet_again() {
    claim("16b A partition", || {
        PROGRAM.prints(&["partition"], &["100", "...xxx", "xxx..."])
    });
    claim("16b One loose cable", || {
        for seed in 0..20 {
            let mut network = Network::new(6, seed);
            network.cut_off.insert(6);
            run(&mut network, 7);
            network.cut_off.clear();
            run(&mut network, 30);
            for (id, node) in network.nodes.range(..6) {
                let gone = believed(node, Gone);
                ensure!(
                    gone.iter().all(|&it| it == 6),
                    "With seed {seed}, only node 6 is unplugged, but node {id} gives up on {gone:?}."
                );
            }
        }
        Ok(())
    });
}

#[test]
fn the_options_determine_the_run() {
    claim("16a A network", || {
        let output = |seed| PROGRAM.output(&["none", "--drop-percent", "20", "--seed", seed]);
        ensure!(
            output("1")? == output("1")?,
            "One seed gives two different runs."
        );
        ensure!(
            output("1")? != output("2")?,
            "With 20% loss, two seeds give the same run."
        );
        let (code, _) = PROGRAM.run(&["none", "--drop-percent", "101"]);
        same("The exit code for --drop-percent 101", code, 2)
    });
}
