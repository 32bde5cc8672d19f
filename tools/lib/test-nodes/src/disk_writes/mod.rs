//! Two nodes with a slow disk: one waits for each write, and the other keeps working.
//!
//! `tools/apply-thread` runs the second one on real threads.

mod asynchronous;
mod disk;
mod engine;
mod machine;
mod manual;
mod synchronous;
mod work;

pub use asynchronous::Asynchronous;
pub use disk::{Disk, SlowDisk, Write};
pub use machine::{Hands, Machine};
pub use manual::ManualCluster;
pub use synchronous::Synchronous;
pub use work::{AppendJob, Applied, ApplyJob, Written, append, apply};
