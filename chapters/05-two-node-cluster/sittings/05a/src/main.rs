//! A replicated system, built on the engine `raft-kernel`.

pub mod cluster;
pub mod draw;
pub mod node;
pub mod peers;
pub mod show;
pub mod state;
#[cfg(test)]
mod stories;

use cluster::Cluster;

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
    let mut cluster = Cluster::new(2)?;
    cluster.bootstrap()?;
    for number in [10, 20, 30] {
        cluster.node(1)?.propose(&[number])?;
    }

    println!("Node 2 joins.");
    cluster.node(1)?.add_voter(2)?;
    cluster.deliver_all()?;

    println!("Propose 40.");
    cluster.node(1)?.propose(&[40])?;
    cluster.deliver_all()
}
