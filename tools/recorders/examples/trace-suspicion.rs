//! Writes the trace for the chapter's diagram: a healthy node is suspected, and refutes it.

use std::fmt::Write as _;
use std::io::{self, Write};

use page_detector::detector::PERIOD;
use page_detector::network::Network;
use page_detector::rumour::{Body, Message, Rumour, State};

const HEADER: &str = "# trace 1
# title: A healthy node is suspected, and refutes the suspicion
# command: cargo run -q -p recorders --example trace-suspicion
# nodes: 1 2 3
# unit: ticks";

const SEED: u64 = 1;

fn main() -> io::Result<()> {
    let out = &mut io::stdout();
    writeln!(out, "{HEADER}")?;
    let mut network = Network::new(3, SEED);
    let mut belief = Rumour::alive(3);
    for now in 0..5 * PERIOD {
        for message in &network.in_flight {
            let (from, to, text) = (message.from, message.to, describe(message));
            writeln!(out, "{now:8} n{from} → n{to} {text} (sent {})", now - 1)?;
        }
        network.tick();
        let latest = network.nodes[&1].view().find(|rumour| rumour.node == 3);
        if let Some(latest) = latest.filter(|latest| *latest != belief) {
            belief = latest;
            writeln!(out, "{now:8} n1: believes {}", words(belief))?;
        }
        let is_dropped =
            |it: &mut Message| now < PERIOD && it.to == 3 && matches!(it.body, Body::Ping(_));
        for message in network.in_flight.extract_if(.., is_dropped) {
            let (from, to, text) = (message.from, message.to, describe(&message));
            writeln!(out, "{now:8} n{from} ↛ n{to} {text} (lost)")?;
        }
        if belief.refutations > 0 {
            break;
        }
    }
    Ok(())
}

/// The kind of a message, and those of its rumours that can be news.
fn describe(message: &Message) -> String {
    let mut text = match message.body {
        Body::Ping(_) => "Ping".to_owned(),
        Body::PingRequest(check) => format!("PingRequest for n{}", check.target),
        Body::Ack(_) => "Ack".to_owned(),
    };
    for &rumour in &message.rumours {
        if rumour != Rumour::alive(rumour.node) {
            let _ = write!(text, " [{}]", words(rumour));
        }
    }
    text
}

fn words(rumour: Rumour) -> String {
    let state = match rumour.state {
        State::Alive => "alive",
        State::Suspected => "suspected",
        State::Gone => "gone",
    };
    format!("n{} {state} {}", rumour.node, rumour.refutations)
}
