//! Writes a trace in which a follower forwards a proposal to its leader.

mod traced;

use std::io::Write;
use std::process::ExitCode;

use ch01_single_node_cluster::{Result, cli};
use ch10_separate_processes::machine::command;
use ch10_separate_processes::wire::frame::Proposal;
use raft_kernel::MemoryStorage;
use tokio::sync::oneshot;
use trace::Writer;
use traced::{Traced, number};

fn main() -> ExitCode {
    cli::run(env!("CARGO_PKG_NAME"), Ok(()), |(), out| tell(out))
}

fn tell(out: &mut dyn Write) -> Result<()> {
    let heading = [
        (
            "title",
            "A follower forwards a proposal and learns its outcome",
        ),
        (
            "command",
            "cargo run -q -p ch10-separate-processes --example trace-follower-asked",
        ),
        ("nodes", "3 1 2"),
        ("unit", "steps"),
    ];
    let trace = Writer::begin(out, number, &heading)?;
    let mut traced = Traced::cluster(trace, |_| Ok(MemoryStorage::new()))?;

    let asked = traced.next_step();
    traced.trace.node(3, "is asked: propose 5")?;
    traced.next_step();
    traced
        .trace
        .arrives_beside(asked, (3, 1), "Propose [add 5]")?;
    let place = traced.propose(1, Proposal::Command(command(5)))?;
    traced.turn(1)?;

    let answered = traced.next_step() - 1;
    let says = format!("Proposed at {} of term {}", place.index, place.term);
    traced.trace.arrives_beside(answered, (1, 3), says)?;
    let (answer, mut outcome) = oneshot::channel();
    traced.node(3)?.wait_for(place, answer, u64::MAX);
    traced
        .trace
        .node(3, format_args!("waits until it applies {}", place.index))?;
    while traced.deliver_next()? {
        if let Ok(outcome) = outcome.try_recv() {
            traced.trace.node(3, format_args!("answers: {outcome}"))?;
        }
    }
    Ok(())
}
