//! Does the work that a [`Core`](crate::core::Core) returns. Real nodes and the simulator share
//! this code.

mod applying;
mod recovery;
mod storing;
mod sync_times;

pub(crate) use applying::{Applied, Applying, Limits, Members, SaveRules, SnapshotImage};
pub(crate) use recovery::{Recovered, recover};
pub(crate) use storing::Storing;
pub use sync_times::SyncTimes;
