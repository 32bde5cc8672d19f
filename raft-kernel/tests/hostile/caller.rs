//! A well-behaved caller, for tests that send faulty messages.

use raft_kernel::{MemoryStorage, RawNode, Ready};

/// Persists and applies a `Ready`. The test must still acknowledge it.
///
/// # Panics
/// Panics if the storage refuses a write, or if a configuration change stops the node.
pub(crate) fn store_and_apply(node: &mut RawNode<MemoryStorage>, ready: &Ready) {
    let storage = node.storage().clone();
    if let Some(snapshot) = ready.append.snapshot.as_deref() {
        storage
            .apply_snapshot(snapshot.clone())
            .expect("a newer snapshot");
    }
    storage
        .append(&ready.append.entries)
        .expect("entries that follow the log");
    if let Some(hard_state) = ready.append.hard_state {
        storage.set_hard_state(hard_state);
    }
    for entry in &ready.apply.entries {
        // All nodes ignore an invalid change.
        if let Some(change) = entry.conf_change()
            && let Err(error) = node.apply_conf_change(change)
        {
            assert!(!error.is_fatal(), "a change stopped the node: {error}");
        }
    }
}
