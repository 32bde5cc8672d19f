//! A replicated system, built on the engine `raft-kernel`.

pub mod by_hand;
pub mod cluster;
pub mod draw;
pub mod live;
pub mod node;
pub mod peers;
pub mod script;
pub mod show;
pub mod state;
#[cfg(test)]
mod stories;
pub mod threads;
pub mod verbs;
pub mod words;

/// A result. Most errors are only ever printed, so their type does not matter.
pub type Result<T, E = Box<dyn std::error::Error + Send + Sync>> = std::result::Result<T, E>;

fn main() {
    if let Err(error) = run() {
        eprintln!("error: {error}");
        std::process::exit(1);
    }
}

fn run() -> Result<()> {
    match std::env::args().nth(1).as_deref() {
        None => by_hand::run(),
        Some("threads") => threads::demo(),
        Some(_) => Err("expected no argument, or `threads`".into()),
    }
}
