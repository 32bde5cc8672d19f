//! Extend: leases that end on the leader's decision.
//!
//! This task stands alone: its tests use neither your crate nor our copy of it.
//!
//! Only the leader checks its clock. When a lease expires, the leader announces the expiry, and
//! then ends the lease. Both steps are commands in the log. Other commands may be appended between
//! the two:
//!
//! - The client may renew the lease after the announcement. Then the lease must not end.
//! - There may be a new leader, which resets every lease to its full TTL. Nothing that an earlier
//!   leader has announced or ended may have an effect after that.
//!
//! `apply` runs on every member, so it may use only the state and the command. It already handles
//! the client commands. Add the leader's three commands, and adapt the existing code where
//! necessary.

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
            Command::Renew(_) => {}
            Command::Revoke(id) => {
                self.alive.remove(id);
            }
            Command::Begin(_) | Command::Announce(..) | Command::End(..) => {
                todo!("apply: which leases may this leader end?")
            }
        }
    }
}
