//! Three simulated hosts, each of which runs the real program.

use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use turmoil::{Builder, Result, Sim};

use super::{fs, system};
use crate::start::{self, Start};

/// The ids of the nodes.
pub const NODES: [u8; 3] = [1, 2, 3];

/// The machine of a node or a client.
pub fn host(id: u8) -> IpAddr {
    IpAddr::from([10, 0, 0, id])
}

/// Where a node listens.
pub fn address(id: u8) -> SocketAddr {
    SocketAddr::new(host(id), 4000)
}

/// Where a node keeps its file.
pub fn directory(id: u8) -> PathBuf {
    format!("node{id}").into()
}

/// The id of a random node.
pub fn any_node() -> u8 {
    NODES[system::below(NODES.len())]
}

/// Creates a cluster that has not run yet. A thread can have only one at a time.
pub fn new(seed: u64) -> Sim<'static> {
    system::set_seed(seed);
    fs::erase();
    let mut sim = Builder::new()
        .rng_seed(seed)
        .tick_duration(Duration::from_millis(40))
        .simulation_duration(Duration::from_secs(120))
        .build();
    for id in NODES {
        sim.host(host(id), move || node(id));
    }
    sim
}

/// The simulated time since the run began. A reboot does not reset it.
fn now() -> Duration {
    turmoil::sim_elapsed().unwrap_or_default()
}

/// The command that an operator would type to start this node now.
fn command(id: u8) -> Start {
    let (via, address, directory) = (address(1), address(id), directory(id));
    match id {
        _ if now() > Duration::ZERO => Start::Restart {
            directory,
            via: (id != 1).then_some(via),
        },
        1 => Start::Bootstrap { address, directory },
        _ => Start::Join {
            address,
            directory,
            id: id.into(),
            via,
        },
    }
}

/// Runs a node until it stops. An error fails the test.
async fn node(id: u8) -> Result {
    let why = start::run(command(id)).await.unwrap_err().to_string();
    let event = format!("{:.2?}: node {id} stops: {why}", now());
    if why.contains("power failure") {
        fs::lose_power(&directory(id));
    } else if !why.contains("cannot join") {
        return Err(event.into());
    }
    println!("{event}");
    Ok(())
}
