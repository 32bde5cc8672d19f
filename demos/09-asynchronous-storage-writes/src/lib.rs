//! Chapter 9: a node that keeps working while disk writes are in progress.
//!
//! So far, a node did nothing else while its disk was writing. Now an append thread writes, and an
//! apply thread runs the state machine. Meanwhile, the loop answers heartbeats, sends the messages
//! that do not depend on a write, and handles the next `Ready`.

mod asynchronous;
pub mod cli;
mod cluster;
mod disk;
mod engine;
mod lossy;
mod machine;
pub mod manual;
pub mod measure;
// The exercises use the page's program as a library, so nothing calls its `main`.
#[allow(dead_code)]
#[path = "../../../chapters/09-asynchronous-storage-writes/src/main.rs"]
pub mod small;
pub mod story;
pub mod synchronous;
pub mod threads;
mod work;

pub use asynchronous::Asynchronous;
pub use cluster::Cluster;
pub use disk::{Disk, SlowDisk, Write};
pub use lossy::Lossy;
pub use machine::{Hands, Machine};
pub use synchronous::Synchronous;
pub use work::{AppendJob, Applied, ApplyJob, Written, append, apply};

/// The earlier names of [`manual`] and its cluster, for programs that use them.
#[doc(hidden)]
pub mod held {
    pub use crate::manual::ManualCluster as Held;
}

use ch01_single_node_cluster::Result;
use ch05_two_node_cluster::{Lines, Replica, Tick, Watches};

/// The limit for one call to [`take_more`]. It applies separately to messages and to requests.
const BATCH: usize = 1024;

/// Handles the inputs that are already waiting, so that they share one `Ready` and one write. It
/// takes up to [`BATCH`] messages, a tick, and up to [`BATCH`] requests.
fn take_more<N: Replica>(node: &mut N, lines: &Lines<N>, watches: &mut Watches<N>) -> Result<()> {
    for message in lines.inbox.try_iter().take(BATCH) {
        node.step(message)?;
    }
    if let Ok(Tick) = lines.ticks.try_recv() {
        node.tick()?;
    }
    for request in lines.requests.try_iter().take(BATCH) {
        watches.serve(request, node)?;
    }
    Ok(())
}
