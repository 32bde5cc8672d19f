//! The program's side of the protocol, for an engine in Rust that needs other crates.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io::{self, BufRead, IsTerminal};
use std::panic::{self, AssertUnwindSafe};
use std::process::ExitCode;

use course_api::host::Host;
use course_api::{Command, Disk, Millis, Node, NodeId};
use serde::Deserialize;
use serde_json::Value;

use super::protocol::{Greeting, Output, Response, VERSION};
use crate::{Error, wire};

thread_local! {
    /// The message and the place of the engine's last panic.
    static PANIC: RefCell<String> = RefCell::default();
}

/// Any call. serde's tagged enums cannot read the integer keys of a snapshot's sessions.
#[derive(Deserialize)]
struct AnyCall {
    call: String,
    instance: u64,
    now: Millis,
    seed: String,
    #[serde(default, alias = "from")]
    id: NodeId,
    #[serde(default)]
    peers: Vec<NodeId>,
    #[serde(default)]
    disk: Disk,
    #[serde(default)]
    message: Value,
    command: Option<Command>,
}

/// Answers a host's calls with the engine `N`, until standard input ends. A panic of the engine is
/// reported to the host. The exit code is 1 if the input does not follow the protocol, and 2 if it
/// is a terminal.
pub fn serve<N: Node>() -> ExitCode {
    if io::stdin().is_terminal() {
        eprintln!("This is an engine for the grader: raft-grader check raft --run PROGRAM");
        return ExitCode::from(2);
    }
    panic::set_hook(Box::new(|info| PANIC.set(info.to_string())));
    match answer_all::<N>(&mut io::stdin().lock()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("cannot talk to the host: {error}");
            ExitCode::FAILURE
        }
    }
}

fn answer_all<N: Node>(input: &mut impl BufRead) -> Result<(), Error> {
    let _: Greeting = wire::read(input)?;
    wire::write(io::stdout(), &Greeting { protocol: VERSION })?;
    let mut instances: BTreeMap<u64, (Option<N>, Host)> = BTreeMap::new();
    while !input.fill_buf()?.is_empty() {
        let call = read_call(input)?;
        let (node, host) = instances.entry(call.instance).or_default();
        let error = match panic::catch_unwind(AssertUnwindSafe(|| make(call, node, host))) {
            Ok(made) => made.map(|()| None)?,
            Err(_) => Some(PANIC.take()),
        };
        respond(host, error)?;
    }
    Ok(())
}

// These two are not generic, so they are optimised with this crate even in a debug build.
fn read_call(mut input: &mut dyn BufRead) -> io::Result<AnyCall> {
    wire::read(&mut input)
}

fn respond(host: &mut Host, error: Option<String>) -> io::Result<()> {
    let effects = host.take_effects().into_iter();
    let outputs = effects.filter_map(Output::of).collect();
    wire::write(io::stdout(), &Response { outputs, error })
}

fn make<N: Node>(call: AnyCall, node: &mut Option<N>, host: &mut Host) -> Result<(), Error> {
    if call.call == "start" {
        *host = Host::default();
    }
    let io = host.io(call.now, call.seed.parse()?);
    match (call.call.as_str(), node) {
        ("start", node) => *node = Some(N::start(io, call.id, call.peers, call.disk)),
        ("tick", Some(node)) => node.tick(io),
        ("receive", Some(node)) => node.receive(io, call.id, serde_json::from_value(call.message)?),
        ("receive_custom", Some(node)) => {
            node.receive_custom(io, call.id, serde_json::from_value(call.message)?);
        }
        ("request", Some(node)) => node.request(io, call.command.ok_or("no command")?),
        ("compact", Some(node)) => node.compact(io),
        (other, _) => return Err(format!("unexpected call `{other}`").into()),
    }
    Ok(())
}
