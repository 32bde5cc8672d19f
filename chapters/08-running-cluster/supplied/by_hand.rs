//! What `cargo run` shows: one run of the simulation.

use super::Result;
use super::simulation;

/// Plays one seed, and draws it.
pub fn run() -> Result<()> {
    println!("Three nodes on a faulty network. This is seed 7; try another as the argument.");
    simulation::show(7)
}
