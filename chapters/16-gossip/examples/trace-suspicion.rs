//! Writes the trace for the chapter's diagram: a healthy node is suspected, and refutes it.

use std::error::Error;
use std::io::{self, Write};

use ch16_gossip::simulation::{DELAY, Event, PERIOD, Simulation};
use ch16_gossip::swim::{Identity, Output};
use foca::{Codec, Header, Member, PostcardCodec};

const HEADER: &str = "# trace 1
# title: A healthy node is suspected, and refutes the suspicion
# command: cargo run -q -p ch16-gossip --example trace-suspicion
# nodes: 1 2 3
# unit: seconds";

fn main() -> Result<(), Box<dyn Error>> {
    let mut simulation = Simulation::new(3, 1);
    let mut events = Vec::new();
    let mut lines = vec![(simulation.now(), "*: n3 is cut off".to_owned())];
    simulation.cut_off.insert(3);
    let is_indirect = |event: &Event| line(event).is_ok_and(|line| line.contains("IndirectPing"));
    while !events.iter().any(is_indirect) {
        simulation.run(DELAY, |event| events.push(event));
    }
    simulation.cut_off.clear();
    lines.push((simulation.now(), "*: the network heals".to_owned()));
    let is_refuting = |event: &Event| line(event).is_ok_and(|line| line.contains("Gossip"));
    while !events.iter().any(is_refuting) && simulation.now() < 10 * PERIOD {
        simulation.run(DELAY, |event| events.push(event));
    }
    for event in &events {
        let arrives = matches!(event.output, Output::Send(..)) && !event.is_lost;
        lines.push((event.at + DELAY * u32::from(arrives), line(event)?));
    }
    simulation.run(DELAY, drop);
    for id in [1, 2] {
        let (liveness, _) = simulation.nodes()[&id].view()[&3];
        lines.push((
            simulation.now(),
            format!("n{id}: believes that n3 is {liveness:?}").to_lowercase(),
        ));
    }
    lines.sort_by_key(|(at, _)| *at);
    writeln!(io::stdout(), "{HEADER}")?;
    for (at, line) in lines {
        writeln!(io::stdout(), "{:8.2} {line}", at.as_secs_f64())?;
    }
    Ok(())
}

fn line(event: &Event) -> postcard::Result<String> {
    let (node, sent) = (event.node, event.at.as_secs_f64());
    Ok(match &event.output {
        Output::Send(to, message) if event.is_lost => {
            format!("n{node} ↛ n{to} {} (lost)", describe(message)?)
        }
        Output::Send(to, message) => {
            format!("n{node} → n{to} {} (sent {sent:.2})", describe(message)?)
        }
        Output::Suspect(id) => format!("n{node}: suspects n{id}"),
        Output::Gone(id) => format!("n{node}: declares n{id} gone"),
        Output::Alive(id) => format!("n{node}: hears of n{id}"),
    })
}

/// The type of a message, the sender's incarnation if it has changed, and the rumours.
fn describe(mut message: &[u8]) -> postcard::Result<String> {
    let header: Header<Identity> = PostcardCodec.decode_header(&mut message)?;
    let kind = format!("{:?}", header.message);
    let mut words: Vec<String> = vec![kind.chars().take_while(char::is_ascii_alphabetic).collect()];
    if header.src_incarnation > 0 {
        words.push(format!("from incarnation {}", header.src_incarnation));
    }
    // Skip the two-byte rumour count.
    let mut rumours = message.get(2..).unwrap_or_default();
    while !rumours.is_empty() {
        let about: Member<Identity> = PostcardCodec.decode_member(&mut rumours)?;
        let (id, state) = (about.id().id, about.state());
        words
            .push(format!("[n{id} {state:?}, incarnation {}]", about.incarnation()).to_lowercase());
    }
    Ok(words.join(" "))
}
