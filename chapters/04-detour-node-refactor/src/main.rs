//! A replicated system, built on the engine `raft-kernel`.

pub mod draw;
pub mod node;
pub mod show;
pub mod state;
#[cfg(test)]
mod stories;

use node::Node;
use raft_kernel::Role;

/// A result. Most errors are only ever printed, so their type does not matter.
pub type Result<T, E = Box<dyn std::error::Error + Send + Sync>> = std::result::Result<T, E>;

fn main() {
    if let Err(error) = run() {
        eprintln!("error: {error}");
        std::process::exit(1);
    }
}

fn run() -> Result<()> {
    if std::env::args().len() > 1 {
        return Err("expected no argument".into());
    }
    let mut node = Node::new(1)?;
    node.bootstrap(&[1])?;

    if let Err(error) = node.propose(&[10]) {
        println!("{error}");
    }
    while node.raft().role() != Role::Leader {
        node.tick()?;
        node.settle()?;
    }

    for number in [10, 20, 30] {
        println!("propose {number}: {:?}", node.propose(&[number])?);
    }
    node.settle()?;
    println!("{}", node.state());

    println!("Engine, storage and state now form a `Node`. Node 2 is one of three voters.");
    let mut other = Node::new(2)?;
    other.bootstrap(&[1, 2, 3])?;
    for _ in 0..40 {
        other.tick()?;
        other.settle()?;
    }
    Ok(())
}
