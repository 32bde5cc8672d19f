//! What a member knows about its own space and the integrity of its data.

pub(crate) mod alarm;
mod hashing;
mod pacing;
pub(crate) mod pages;
mod quarantine;
pub(crate) mod records;
pub(crate) mod space;
#[cfg(test)]
mod tests;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use raft_node::Leadership;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::time::timeout;
use tonic::Status;

pub use self::alarm::{alarms, has_no_space, is_corrupt};
use super::Member;
use crate::limits::{MAX_BACKUPS, MAX_SCANS, QUEUE_TIMEOUT};
use crate::{errors, limit_log};

/// Why a member does not serve clients. The text includes the remedy.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Fault {
    /// The store has found damage in its file, and describes it with this message.
    #[error("this member's data is damaged: {0}")]
    Damaged(String),
    /// A majority of the voters agrees on other data.
    #[error(
        "this member's data differs from that of the majority. Stop the member, and start it with an \
         empty data directory"
    )]
    Differs,
    /// The voters that can be reached have different data, and no majority agrees.
    #[error(
        "the members' data differs, and no majority agrees on which is right. Start the missing \
         voters. If none is missing, restore a backup"
    )]
    Disputed,
}

impl Fault {
    /// Unlike [`errors::corrupt`], this status makes clients try another member.
    pub(crate) fn status(&self) -> Status {
        Status::unavailable(format!("etcdserver: corrupt member: {self}"))
    }
}

/// The settings of a [`Watchdog`].
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Config {
    /// The quota of the store, in bytes. 0 selects the default, and a negative number disables it.
    pub quota_bytes: i64,
    /// How often the members compare their hashes. By default, this depends on the store's size.
    pub check_interval: Option<Duration>,
}

/// Watches the space and the data of a member. [`Member::watchdog`] returns it.
///
/// [`services`](crate::grpc::routes::services) starts its background tasks.
#[derive(Debug)]
pub struct Watchdog {
    has_started: AtomicBool,
    pub(crate) config: watch::Sender<Option<Config>>,
    pub(crate) fault: watch::Sender<Option<Fault>>,
    /// Keeps this member from accepting puts between an `alarm disarm` and the next alarm.
    pub(crate) is_over_quota: AtomicBool,
    pub(crate) is_defragmenting: AtomicBool,
    pages: watch::Sender<Option<pages::Measurement>>,
    measuring: Arc<Semaphore>,
    pub(crate) backups: Arc<Semaphore>,
    pub(crate) scans: Arc<Semaphore>,
    pub(crate) failed_backups: AtomicU64,
    pub(crate) local_backups: AtomicU64,
    pub(crate) hashes: AtomicU64,
}

impl Default for Watchdog {
    fn default() -> Self {
        Watchdog {
            has_started: AtomicBool::new(false),
            config: watch::Sender::new(None),
            fault: watch::Sender::new(None),
            is_over_quota: AtomicBool::new(false),
            is_defragmenting: AtomicBool::new(false),
            pages: watch::Sender::new(None),
            measuring: Arc::new(Semaphore::new(1)),
            backups: Arc::new(Semaphore::new(MAX_BACKUPS)),
            scans: Arc::new(Semaphore::new(MAX_SCANS as usize)),
            failed_backups: AtomicU64::new(0),
            local_backups: AtomicU64::new(0),
            hashes: AtomicU64::new(0),
        }
    }
}

impl Watchdog {
    /// Sets the quota and the interval between comparisons. A member has no quota until this is
    /// called.
    pub fn configure(&self, config: impl Into<Config>) {
        self.config.send_replace(Some(config.into()));
    }

    /// Why the member does not serve clients, or `None` if it does.
    pub fn fault(&self) -> Option<Fault> {
        self.fault.borrow().clone()
    }

    /// Returns an error if the member must not serve its data.
    pub(crate) fn check(&self) -> Result<(), Status> {
        match &*self.fault.borrow() {
            Some(fault) => Err(fault.status()),
            None => Ok(()),
        }
    }

    pub(crate) fn is_over_quota(&self) -> bool {
        self.is_over_quota.load(Ordering::Relaxed)
    }
}

/// Waits for one of `slots`. `kind` names the calls that share them, in the plural.
pub(crate) async fn admit(
    slots: &Arc<Semaphore>,
    kind: &'static str,
) -> Result<OwnedSemaphorePermit, Status> {
    if let Ok(Ok(slot)) = timeout(QUEUE_TIMEOUT, Arc::clone(slots).acquire_owned()).await {
        return Ok(slot);
    }
    let message = format!("refused a call: too many {kind} are in progress. Run fewer at a time");
    limit_log::reached(kind, message);
    Err(Status::resource_exhausted("etcdserver: too many requests"))
}

/// Runs `act` once the member has applied everything that is committed, and abandons it when the
/// term or its leader changes. What it has proposed by then may still take effect.
pub(super) async fn in_one_term<T>(
    member: &Member,
    act: impl Future<Output = Result<T, Status>>,
) -> Result<T, Status> {
    let mut leadership = member.node().leadership();
    let current = |now: &Leadership| (now.term, now.leader);
    let began = loop {
        let before = current(&leadership.borrow());
        member.catch_up().await?;
        if current(&leadership.borrow()) == before {
            break before;
        }
    };
    tokio::select! {
        biased;
        _ = leadership.wait_for(|now| current(now) != began) => Err(errors::no_leader()),
        result = act => result,
    }
}

/// Refuses a client's write if the member has a fault, or the `CORRUPT` alarm is active.
pub(crate) fn check_integrity(member: &Member) -> Result<(), Status> {
    member.watchdog().check()?;
    if alarm::is_corrupt(&member.records()) {
        return Err(errors::corrupt());
    }
    Ok(())
}

/// Starts the background tasks of `member`, whose data is in `directory`, unless they already run.
/// They end when the member stops or is dropped.
pub(crate) fn start(member: &Member, directory: &Path) {
    if member.watchdog().has_started.swap(true, Ordering::Relaxed) {
        return;
    }
    quarantine::resume(member);
    let version = member.cluster_version();
    tokio::spawn(space::run(
        member.downgrade(),
        directory.to_owned(),
        version,
    ));
    tokio::spawn(hashing::run(member.downgrade()));
    tokio::spawn(quarantine::run(member.downgrade()));
}
