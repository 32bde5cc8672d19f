//! What a state machine can know about the entry that it applies.

use std::time::{Duration, SystemTime};

use bytes::Bytes;
use raft_kernel::Index;

/// The circumstances of a command. They are the same on every node, and after every restart.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Context {
    /// The index of the command's entry in the log. It rises with each command, but not by one.
    pub index: Index,
    /// The leader's clock when it received the command, or the time of the previous command if
    /// that is later, so it never goes backwards. It is the Unix epoch until the cluster has reached
    /// [version 2](crate::StateMachine::VERSION).
    ///
    /// **One command under a clock that is a year ahead stops this time for a year.** Neither a new
    /// leader nor the restore of a later backup resets it. The leader warns every ten minutes while
    /// it is more than ten seconds ahead of its clock.
    ///
    /// If your service relies on it, start each node only once its clock is synchronized, and alert
    /// on that warning. After a jump, correct the clock. Then wait, restore a backup from before
    /// the jump, or copy the data into a new cluster with your own commands.
    ///
    /// An expiry that must survive a wrong clock should not use this time. Let a
    /// [`while_leader`](crate::Node::while_leader) task measure it with an
    /// [`Instant`](std::time::Instant), and propose a command that names what has expired, and
    /// its last renewal. `apply` must ignore that command if there has been another renewal since.
    pub time: SystemTime,
    /// The cluster's version.
    pub version: u32,
    /// The command as it is in the log.
    pub(crate) command: Bytes,
    pub(crate) header: Bytes,
    pub(crate) is_named: bool,
}

impl Context {
    /// Creates a context, for a test that calls a state machine directly.
    pub fn new(index: Index, time: SystemTime, version: u32) -> Self {
        Context {
            index,
            time,
            version,
            command: Bytes::new(),
            header: Bytes::new(),
            is_named: false,
        }
    }

    /// The command's [header](crate::Machine::header_length). It is empty if there is none.
    pub fn header(&self) -> &[u8] {
        &self.header
    }
}

/// Microseconds since the Unix epoch: the form of times in the log.
pub(crate) fn to_micros(time: SystemTime) -> u64 {
    let since = time.duration_since(SystemTime::UNIX_EPOCH);
    u64::try_from(since.unwrap_or_default().as_micros()).unwrap_or(u64::MAX)
}

pub(crate) fn from_micros(micros: u64) -> SystemTime {
    // The year 9999, which every platform can represent.
    const LAST: u64 = 253_402_300_799_000_000;
    SystemTime::UNIX_EPOCH + Duration::from_micros(micros.min(LAST))
}
