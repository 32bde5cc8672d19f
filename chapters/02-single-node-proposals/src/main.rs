//! A replicated system, built on the engine `raft-kernel`.

pub mod show;
pub mod state;
#[cfg(test)]
mod stories;

use raft_kernel::{Config, MemoryStorage, Payload, RawNode, Role};
use state::State;

type Raft = RawNode<MemoryStorage>;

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
    let mut state = State::default();

    if let Err(error) = raft.propose(vec![10]) {
        println!("{error}");
    }
    while raft.role() != Role::Leader {
        raft.tick()?;
        settle(&mut raft, &storage, &mut state)?;
    }

    for number in [10, 20, 30] {
        println!("propose {number}: {:?}", raft.propose(vec![number])?);
    }
    settle(&mut raft, &storage, &mut state)?;
    println!("{state}");
    Ok(())
}

/// Handles one `Ready` after another, until the engine has no more work.
pub fn settle(raft: &mut Raft, storage: &MemoryStorage, state: &mut State) -> Result<()> {
    while raft.has_ready() {
        turn(raft, storage, state)?;
    }
    Ok(())
}

/// Does the work of one `Ready`.
pub fn turn(raft: &mut Raft, storage: &MemoryStorage, state: &mut State) -> Result<()> {
    let ready = raft.ready()?;
    show::ready(&ready);

    // Persist.
    storage.append(&ready.append.entries)?;
    if let Some(hard_state) = ready.append.hard_state {
        storage.set_hard_state(hard_state);
    }

    // Apply.
    for entry in &ready.apply.entries {
        match &entry.payload {
            Payload::Command(command) => state.add(command)?,
            Payload::ConfChange(change) => {
                raft.apply_conf_change(change)?;
            }
            Payload::Empty => {}
        }
    }

    Ok(raft.advance(ready)?)
}
