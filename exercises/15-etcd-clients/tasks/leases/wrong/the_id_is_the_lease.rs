//! Confuses a new lease with an old one with the same id.

use std::collections::BTreeSet;

/// Identifies a lease.
pub type LeaseId = i64;

/// A command in the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// A client creates a lease. If the id is already in use, nothing happens.
    Grant(LeaseId),
    /// A client renews its lease.
    Renew(LeaseId),
    /// A client ends its lease.
    Revoke(LeaseId),
    /// A new leader begins its epoch. Every lease is reset to its full TTL.
    Begin(u64),
    /// The leader of this epoch announces the leases that have expired. This replaces the previous
    /// announcement.
    Announce(u64, Vec<LeaseId>),
    /// The leader of this epoch ends these leases.
    End(u64, Vec<LeaseId>),
}

/// The leases of the store.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Leases {
    /// The leases that exist.
    alive: BTreeSet<LeaseId>,
    /// The epoch of the current leader.
    epoch: u64,
    /// The leases that the current leader has announced and that have not been renewed since.
    announced: BTreeSet<LeaseId>,
}

impl Leases {
    /// The leases that exist, in order.
    pub fn alive(&self) -> Vec<LeaseId> {
        self.alive.iter().copied().collect()
    }

    /// Applies a command.
    pub fn apply(&mut self, command: &Command) {
        match command {
            Command::Grant(id) => {
                self.alive.insert(*id);
            }
            Command::Renew(id) => {
                self.announced.remove(id);
            }
            Command::Revoke(id) => {
                self.alive.remove(id);
            }
            Command::Begin(epoch) => {
                self.epoch = *epoch;
                self.announced.clear();
            }
            Command::Announce(epoch, ids) => {
                if *epoch == self.epoch {
                    self.announced = ids.iter().copied().collect();
                }
            }
            Command::End(epoch, ids) => {
                if *epoch == self.epoch {
                    for id in ids {
                        if self.announced.remove(id) {
                            self.alive.remove(id);
                        }
                    }
                }
            }
        }
    }
}
