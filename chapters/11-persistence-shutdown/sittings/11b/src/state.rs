//! The replicated state machine.

use std::collections::BTreeMap;
use std::fmt;

use raft_kernel::{ConfChange, NodeId};
use serde::{Deserialize, Serialize};

use super::protocol::Member;
use super::{Result, wire};

/// The state that all nodes compute from the log.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct State {
    /// The sum of all commands, modulo 2^64.
    pub sum: u64,
    /// Every node that the cluster has ever admitted.
    pub admitted: BTreeMap<NodeId, Member>,
}

impl State {
    /// Applies a command, which is a number in eight bytes.
    pub fn add(&mut self, command: &[u8]) -> Result<()> {
        let bytes = command.try_into().or(Err("a command must be 8 bytes"))?;
        let number = u64::from_le_bytes(bytes);
        self.sum = self.sum.wrapping_add(number);
        Ok(())
    }

    /// Remembers the member that is encoded in the context of a configuration change.
    pub fn record(&mut self, change: &ConfChange) -> Result<()> {
        let member: Member = wire::decode(&change.context)?;
        self.admitted.insert(member.id, member);
        Ok(())
    }

    /// Returns the state as bytes.
    pub fn snapshot(&self) -> Result<Vec<u8>> {
        wire::encode(self)
    }

    /// Rebuilds a state from the bytes of a snapshot.
    pub fn restore(bytes: &[u8]) -> Result<Self> {
        wire::decode(bytes)
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "sum {}", self.sum)
    }
}
