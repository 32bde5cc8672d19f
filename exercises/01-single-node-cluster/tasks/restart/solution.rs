//! Extend: start again after a crash.

use raft_kernel::{Config, MemoryStorage, RawNode};
use test_nodes::Result;

/// Starts the only node of a cluster. Creates the cluster, unless the storage already holds it.
pub fn start(config: &Config, storage: &MemoryStorage) -> Result<RawNode<MemoryStorage>> {
    let mut raft = RawNode::new(config, storage.clone())?;
    // The hard state is written last, so it shows that the first turn's writes are complete.
    if storage.hard_state().term == 0 {
        raft.bootstrap([(config.id, "")])?;
    }
    Ok(raft)
}
