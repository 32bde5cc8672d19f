//! A replicated system, built on the engine `raft-kernel`.

pub mod show;

use raft_kernel::{Config, MemoryStorage, RawNode, Role};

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
    let storage = MemoryStorage::new();
    let config = Config {
        seed: 7,
        pre_vote: false,
        ..Config::new(1)
    };
    let mut raft = RawNode::new(&config, storage.clone())?;
    raft.bootstrap([(1, "")])?;

    for tick in 1..=100 {
        raft.tick()?;
        while raft.has_ready() {
            turn(&mut raft, &storage)?;
        }
        if raft.role() == Role::Leader {
            println!("node 1 is the leader after {tick} ticks");
            return Ok(());
        }
    }
    Err(format!("node 1 is still a {}", raft.role()).into())
}

/// Does the work of one `Ready`.
pub fn turn(raft: &mut RawNode<MemoryStorage>, storage: &MemoryStorage) -> Result<()> {
    let ready = raft.ready()?;
    show::ready(&ready);

    // Persist.
    storage.append(&ready.append.entries)?;
    if let Some(hard_state) = ready.append.hard_state {
        storage.set_hard_state(hard_state);
    }

    // Apply.
    for entry in &ready.apply.entries {
        if let Some(change) = entry.conf_change() {
            raft.apply_conf_change(change)?;
        }
    }

    Ok(raft.advance(ready)?)
}
