//! A silent node is suspected, and then declared gone unless it answers in time.
//! Watch one story with `cargo test -q --test story NAME -- --nocapture`.

#[allow(unreachable_pub)]
#[path = "../src/detector.rs"]
mod detector;
#[allow(unreachable_pub)]
#[path = "../src/network.rs"]
mod network;
#[allow(unreachable_pub)]
#[path = "../src/rumour.rs"]
mod rumour;

use network::Network;
use rumour::State::{self, Alive, Gone, Suspected};

/// Lets some periods pass, and returns what each running node then believes about node 4.
fn after(periods: u64, network: &mut Network) -> Vec<State> {
    for _ in 0..periods * detector::PERIOD {
        network.tick();
    }
    let rumours = network.nodes.values().flat_map(detector::Detector::view);
    let about_4 = rumours.filter(|rumour| rumour.node == 4);
    let beliefs = about_4.map(|rumour| rumour.state).collect();
    println!("{periods} periods later, the beliefs about node 4 are {beliefs:?}.");
    beliefs
}

#[test]
fn a_crashed_node_is_suspected_and_then_gone() {
    let mut network = Network::new(4, 1);
    println!("Node 4 crashes.");
    network.nodes.remove(&4);
    assert_eq!(after(3, &mut network), [Suspected, Suspected, Suspected]);
    assert_eq!(after(7, &mut network), [Gone, Gone, Gone]);
}

#[test]
fn a_node_that_is_back_in_time_refutes_the_suspicion() {
    let mut network = Network::new(4, 1);
    println!("Node 4 is cut off.");
    network.cut_off.insert(4);
    let beliefs = after(3, &mut network);
    assert_eq!(beliefs, [Suspected, Suspected, Suspected, Alive]);

    println!("The network heals.");
    network.cut_off.clear();
    assert_eq!(after(7, &mut network), [Alive, Alive, Alive, Alive]);
    let rumour = network.nodes[&1].view().last().unwrap();
    println!("Node 1 has heard {rumour:?}.");
    assert_eq!(rumour.refutations, 1);
}

#[test]
fn a_long_partition_looks_like_a_crash() {
    let mut network = Network::new(4, 1);
    println!("Node 4 is cut off.");
    network.cut_off.insert(4);
    assert_eq!(after(10, &mut network), [Gone, Gone, Gone, Alive]);

    println!("The network heals, but too late.");
    network.cut_off.clear();
    assert_eq!(after(100, &mut network), [Gone, Gone, Gone, Alive]);
}
