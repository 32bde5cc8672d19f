//! Does the work that a [`Core`](crate::core::Core) returns. Real nodes and the simulator share
//! this code.

mod applying;
mod chores;
mod disk_writer;
mod feed;
mod imaging;
pub(crate) mod positions;
mod recovery;
mod sampler;
mod sync_times;
mod upkeep;

pub(crate) use applying::{Applied, Applying, Limits, NotSaved, SaveRules};
pub(crate) use chores::Chores;
pub(crate) use disk_writer::DiskWriter;
pub(crate) use feed::{Feed, Gap, Queue, lock};
pub(crate) use imaging::{Made, SnapshotImage};
pub(crate) use recovery::{Open, Recovered, recover};
pub(crate) use sampler::{Sample, Sampler, Trail};
pub use sync_times::SyncTimes;
pub use upkeep::Failures;
pub(crate) use upkeep::{Backoff, Chore, Upkeep};
