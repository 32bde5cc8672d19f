//! The claims of chapter 16. `cargo exercise test 16` checks them on your own crate.

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;
// This lets the program say `crate::` as well as `super::`.
#[allow(unused_imports, clippy::wildcard_imports)]
use program::*;

// A call such as `service::…` leads to one of these files, which has its scenario.
#[path = "../../11-persistence-shutdown/tests/checks/data.rs"]
mod data;
#[path = "../../13-replicated-calculator/tests/checks/service.rs"]
mod service;

use std::collections::BTreeSet;

use lesson::processes::Program;
use lesson::{Result, claim, ensure};
use program::detector::{Detector, PERIOD};
use program::network::Network;
use program::rumour::State::{self, Alive, Gone, Suspected};
use program::rumour::{Body, Check, Message, NodeId, Rumour};
use service::same;

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_detector"));

/// Node 1 of six.
fn first_node() -> Detector {
    Detector::new(1, &[2, 3, 4, 5, 6], 1)
}

fn rumour(node: NodeId, state: State, refutations: u64) -> Rumour {
    Rumour {
        node,
        state,
        refutations,
    }
}

/// Delivers a message from node 2 to node 1.
fn deliver(node: &mut Detector, body: Body, rumours: &[Rumour]) -> Option<Message> {
    let (from, to, rumours) = (2, 1, rumours.to_vec());
    node.step(&Message {
        from,
        to,
        body,
        rumours,
    })
}

fn check(origin: NodeId, target: NodeId) -> Check {
    Check { origin, target }
}

/// Pings node 1 with these rumours, and returns those in its answer.
fn tell(node: &mut Detector, rumours: &[Rumour]) -> Result<Vec<Rumour>> {
    let answer = deliver(node, Body::Ping(check(2, 1)), rumours);
    Ok(answer.ok_or("A ping gets no answer.")?.rumours)
}

/// Lets time pass while every ping of node 1 is answered. Returns the receivers of its messages.
fn answered(node: &mut Detector, periods: u64) -> Vec<NodeId> {
    let mut receivers = Vec::new();
    for _ in 0..periods * PERIOD {
        for message in node.tick() {
            receivers.push(message.to);
            deliver(node, Body::Ack(check(1, message.to)), &[]);
        }
    }
    receivers
}

fn run(network: &mut Network, periods: u64) {
    for _ in 0..periods * PERIOD {
        network.tick();
    }
}

/// The nodes that `node` believes to be in `state`.
fn believed(node: &Detector, state: State) -> Vec<NodeId> {
    let rumours = node.view().filter(|rumour| rumour.state == state);
    rumours.map(|rumour| rumour.node).collect()
}

fn anybody_is(network: &Network, state: State) -> bool {
    network
        .nodes
        .values()
        .any(|node| !believed(node, state).is_empty())
}

#[test]
fn a_refutation_beats_a_suspicion_and_nothing_beats_gone() {
    claim("16 Rumours", || {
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
fn a_node_refutes_a_suspicion_and_repeats_news_for_a_while() {
    claim("16 The detector", || {
        let (mut node, news) = (first_node(), rumour(3, Suspected, 0));
        let mut repeats = 0;
        for _ in 0..20 {
            repeats += u32::from(tell(&mut node, &[news])?.contains(&news));
        }
        same(
            "With six nodes, the number of messages that repeat a rumour",
            repeats,
            6,
        )?;
        same(
            "Without news, the rumours from node 1 to node 2",
            tell(&mut node, &[])?,
            [rumour(1, Alive, 0), rumour(2, Alive, 0)],
        )?;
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
fn a_node_pings_one_other_per_period_in_a_shuffled_order() {
    claim("16 Pings", || {
        let mut node = first_node();
        let orders: BTreeSet<_> = (0..5).map(|_| answered(&mut node, 5)).collect();
        for mut order in orders.clone() {
            order.sort_unstable();
            same(
                "The nodes that node 1 pings in five periods",
                order,
                [2, 3, 4, 5, 6],
            )?;
        }
        ensure!(orders.len() > 1, "Every round has the same order.");
        let gone = if answered(&mut node, 1) == [6] { 5 } else { 6 };
        tell(&mut node, &[rumour(gone, Gone, 0)])?;
        ensure!(
            !answered(&mut node, 200).contains(&gone),
            "A node that is gone still gets pings."
        );
        Ok(())
    });
}

#[test]
fn indirect_pings_get_around_a_broken_link() {
    claim("16 Pings", || {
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
        let answer = deliver(&mut first_node(), Body::Ping(check(2, 3)), &[]);
        same(
            "The answer to a ping that is meant for another node",
            answer,
            None,
        )
    });
}

#[test]
fn a_suspected_node_has_time_to_refute() {
    claim("16 Suspicion", || {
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
fn every_node_notices_a_crash_but_lost_messages_remove_nobody() {
    claim("16 A network", || {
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
fn a_node_sends_two_messages_per_period_at_any_size() {
    claim("16 A network", || {
        for size in [2, 6, 200] {
            let (mut network, mut sent) = (Network::new(size, 1), 0);
            for _ in 0..5 * PERIOD {
                network.tick();
                sent += network.in_flight.len() as u64;
            }
            let what = format!("The number of messages from {size} nodes in five periods");
            same(&what, sent, 2 * 5 * size)?;
        }
        Ok(())
    });
}

#[test]
fn the_halves_of_a_long_partition_never_meet_again() {
    claim("16 Break it: a partition", || {
        PROGRAM.prints(&["partition"], &["100", "...xxx", "xxx..."])
    });
}

#[test]
fn the_options_determine_the_run() {
    claim("16 A network", || {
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
