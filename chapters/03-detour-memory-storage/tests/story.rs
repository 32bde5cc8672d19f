//! What happens to a log, as the program draws it. `storage.rs` has the storage's exact answers.
//! Watch one story with `cargo test -q --test story NAME -- --nocapture`.

#[allow(unreachable_pub)]
#[path = "../src/draw.rs"]
mod draw;

use raft_kernel::{ConfState, Entry, HardState, MemoryStorage, Payload};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

fn entry(index: u64, term: u64, command: u8) -> Entry {
    Entry {
        term,
        index,
        payload: Payload::Command(vec![command].into()),
    }
}

/// Returns a log of three entries, of which the first is committed.
fn three_entries() -> Result<MemoryStorage> {
    let storage = MemoryStorage::new();
    storage.append(&[entry(1, 2, 10), entry(2, 2, 20), entry(3, 2, 30)])?;
    storage.set_hard_state(HardState {
        term: 2,
        vote: None,
        commit: 1,
    });
    println!("The log is {}", draw::log(&storage)?);
    assert_eq!(draw::log(&storage)?, "[1 t2 10] [2 t2 20]? [3 t2 30]?");
    Ok(storage)
}

#[test]
fn an_append_can_make_a_log_shorter() -> Result<()> {
    let storage = three_entries()?;
    storage.append(&[entry(2, 3, 99)])?;
    println!("A new leader sends entry 2: {}", draw::log(&storage)?);
    assert_eq!(draw::log(&storage)?, "[1 t2 10] [2 t3 99]?");
    Ok(())
}

#[test]
fn compaction_needs_a_snapshot() -> Result<()> {
    let storage = three_entries()?;
    let refused = storage.compact(1);
    println!("Compact it without a snapshot: {refused:?}");
    assert!(refused.is_err());

    storage.create_snapshot(1, ConfState::of_voters([1]), vec![10])?;
    storage.compact(1)?;
    println!("Compact it after a snapshot: {}", draw::log(&storage)?);
    assert_eq!(
        draw::log(&storage)?,
        "[snapshot to 1] [2 t2 20]? [3 t2 30]?"
    );
    Ok(())
}
