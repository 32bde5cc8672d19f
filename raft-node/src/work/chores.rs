//! The work of the disk thread that no client waits for.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use raft_kernel::NodeId;

use super::{Backoff, Chore, DiskWriter};
use crate::core::{Terms, Unneeded};
use crate::store::evidence::Evidence;
use crate::store::{LogStore, PeerStore, SnapshotStore, StableStore, StoreError};

/// How often the log and the reserve are adjusted to the free space.
const SPACE_CHECK: Duration = Duration::from_secs(2);

/// Removes old data and saves addresses and terms. After a failure, it tries again later.
pub(crate) struct Chores<P> {
    peers: P,
    /// The addresses that are not saved yet.
    addresses: Option<BTreeMap<NodeId, String>>,
    evidence: Evidence,
    /// The terms that are not saved yet.
    terms: Option<Terms>,
    /// What has yet to be removed, and the number of jobs that asked for it.
    removal: Option<(Unneeded, usize)>,
    backoff: Backoff,
    /// When to look at the free space again.
    next_check: Instant,
}

impl<P: PeerStore> Chores<P> {
    pub(crate) fn new(peers: P, evidence: Evidence) -> Self {
        Chores {
            peers,
            addresses: None,
            evidence,
            terms: None,
            removal: None,
            backoff: Backoff::default(),
            next_check: Instant::now(),
        }
    }

    pub(crate) fn set_addresses(&mut self, addresses: BTreeMap<NodeId, String>) {
        self.addresses = Some(addresses);
    }

    pub(crate) fn set_terms(&mut self, terms: Terms) {
        self.terms = Some(terms);
    }

    pub(crate) fn add_removal(&mut self, unneeded: Unneeded) {
        let (earlier, jobs) = self.removal.unwrap_or_default();
        self.removal = Some((earlier.followed_by(unneeded), jobs + 1));
    }

    /// The time until [`run`](Chores::run) has something to do.
    pub(crate) fn pause(&self) -> Duration {
        let check = || self.next_check.saturating_duration_since(Instant::now());
        self.backoff.remaining().unwrap_or_else(check)
    }

    /// Does what is due. Returns the number of removal jobs that have finished.
    pub(crate) fn run<L: LogStore, S: StableStore, N: SnapshotStore>(
        &mut self,
        disk_writer: &mut DiskWriter<L, S, N>,
    ) -> Result<usize, StoreError> {
        if !self.backoff.is_over() {
            return Ok(0);
        }
        let is_check_due = Instant::now() >= self.next_check;
        // The log has the terms until it shrinks, so the first writes after an election need not
        // wait for this file.
        if let Some(terms) = &self.terms
            && (is_check_due || self.removal.is_some())
        {
            match self.evidence.save_terms(terms) {
                Ok(()) => self.terms = None,
                Err(error) => tracing::debug!("{error}"),
            }
        }
        let upkeep = disk_writer.upkeep();
        let mut has_failed = false;
        let mut succeeded = |chore, what: &str, result: Result<(), StoreError>| match result {
            Ok(()) => Ok(true),
            Err(error) if error.is_retryable() => {
                upkeep.failures.record(chore, what, &error);
                has_failed = true;
                Ok(false)
            }
            Err(error) => Err(error),
        };
        let (mut finished, cleanup) = (0, "cannot remove old data");
        if let Some((unneeded, jobs)) = self.removal
            && succeeded(Chore::Cleanup, cleanup, disk_writer.compact(unneeded))?
        {
            (self.removal, finished) = (None, jobs);
        }
        if let Some(addresses) = &self.addresses {
            let saved = self.peers.save(addresses);
            if succeeded(Chore::Peers, "cannot save the members' addresses", saved)? {
                self.addresses = None;
            }
        }
        if is_check_due {
            self.next_check = Instant::now() + SPACE_CHECK;
            succeeded(Chore::Cleanup, cleanup, disk_writer.shrink_log())?;
            upkeep.refill_reserve();
        }
        if has_failed {
            self.backoff.failed();
        } else {
            self.backoff.reset();
        }
        Ok(finished)
    }
}
