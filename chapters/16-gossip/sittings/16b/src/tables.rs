//! Experiments with detectors. Each returns the lines of a table.

use clap::Subcommand;

use crate::detector::{Detector, PERIOD};
use crate::network::Network;
use crate::rumour::State;

/// What happens to six nodes.
#[derive(Clone, Copy, Subcommand)]
pub enum Fault {
    /// Run six healthy nodes
    None,
    /// Crash node 6 in period 3
    Crash,
    /// Cut off nodes 4 to 6 from period 3 until period 30
    Partition,
    /// Cut off node 6 from period 3 until period 10
    Unplug,
}

/// Shows what six nodes believe, in each period that changes it.
pub fn beliefs(fault: Fault, seed: u64, drop_percent: u8) -> Vec<String> {
    let mut network = Network::new(6, seed);
    network.drop_percent = drop_percent;
    let mut lines = vec!["period  node 1  node 2  node 3  node 4  node 5  node 6".to_owned()];
    let mut shown = String::new();
    for period in 1..=100 {
        match (fault, period) {
            (Fault::Crash, 3) => {
                network.nodes.remove(&6);
            }
            (Fault::Partition, 3) => network.cut_off.extend([4, 5, 6]),
            (Fault::Unplug, 3) => network.cut_off.extend([6]),
            (Fault::Partition, 30) | (Fault::Unplug, 10) => network.cut_off.clear(),
            _ => {}
        }
        run_period(&mut network);
        let views: Vec<String> = network.nodes.values().map(draw).collect();
        let views = views.join("  ");
        if views != shown || period == 100 {
            lines.push(format!("{period:6}  {views}"));
            shown = views;
        }
    }
    lines
}

/// Draws one character for each node that `detector` knows.
pub fn draw(detector: &Detector) -> String {
    let symbols = detector.view().map(|rumour| match rumour.state {
        State::Alive => '.',
        State::Suspected => '?',
        State::Gone => 'x',
    });
    symbols.collect()
}

/// Shows the messages of one healthy period, and how long the news of a crash then takes.
pub fn measure(sizes: &[u64], seed: u64, drop_percent: u8) -> Vec<String> {
    let mut lines = vec!["nodes  messages  first    all".to_owned()];
    for &size in sizes {
        let mut network = Network::new(size, seed);
        network.drop_percent = drop_percent;
        let messages = run_period(&mut network);
        network.nodes.remove(&1);
        let (mut first, mut all) = (None, None);
        // The limit ends the run of a detector that never notices.
        for period in 0..2 * size + 100 {
            run_period(&mut network);
            let nodes = network.nodes.values();
            let about_1: Vec<_> = nodes.filter_map(|node| node.view().next()).collect();
            if about_1.iter().any(|rumour| rumour.state != State::Alive) {
                first.get_or_insert(period);
            }
            if about_1.iter().all(|rumour| rumour.state == State::Gone) {
                all = Some(period);
                break;
            }
        }
        let [first, all] = [first, all].map(|it| it.map_or("never".into(), |it| it.to_string()));
        lines.push(format!("{size:5}  {messages:8}  {first:>5}  {all:>5}"));
    }
    lines
}

/// Returns the number of messages that were sent.
fn run_period(network: &mut Network) -> usize {
    let mut messages = 0;
    for _ in 0..PERIOD {
        network.tick();
        messages += network.in_flight.len();
    }
    messages
}
