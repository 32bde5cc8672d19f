//! A member of the cluster, as the services see it.

pub(crate) mod compactor;
mod config;
pub mod leases;
pub mod membership;
pub(crate) mod origin;
mod peer_urls;
pub mod tokens;
pub mod watchdog;
mod write_queue;

use std::hash::{BuildHasher, RandomState};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, MutexGuard, OnceLock, Weak};
use std::time::Duration;

use bytes::Bytes;
use raft_kv_store::{Reader, View, api};
use raft_node::{Leadership, Node};
use tokio::sync::watch;
use tonic::Status;

pub use self::config::{ApiConfig, ConfigError};
use self::leases::Queues;
use self::origin::Origin;
use self::tokens::Tokens;
use self::watchdog::Watchdog;
use self::write_queue::WriteQueue;
use crate::errors;
use crate::limits::MAX_LEASES;
use crate::metrics::Activity;
use crate::proto::etcdserverpb::ResponseHeader;
use crate::state::access::{self, Access, Caller, SharedAccess};
use crate::state::clocks::Clocks;
use crate::state::entry::Sender;
use crate::state::leases::SharedClocks;
use crate::state::{
    Command, LeaseCommand, LeaseOutput, Output, RecordUpdate, RecordUpdateResult, Records, State,
};
use crate::watch::{Hub, Limits};

/// A handle for a running member. Clones refer to the same member.
///
/// The handle from [`Member::new`] needs no permissions. The services derive a handle for each
/// request, whose reads and writes are checked against the permissions of the request's sender.
#[derive(Clone)]
pub struct Member {
    shared: Arc<Shared>,
    origin: Origin,
}

pub(crate) struct Shared {
    node: Node<State>,
    config: ApiConfig,
    activity: Activity,
    reader: Reader,
    records: watch::Receiver<Arc<Records>>,
    leadership: watch::Receiver<Leadership>,
    leader: watch::Receiver<Option<u64>>,
    clocks: SharedClocks,
    access: SharedAccess,
    tokens: Tokens,
    hub: OnceLock<Hub>,
    has_caught_up: AtomicBool,
    version: Arc<AtomicU32>,
    lease_queues: Queues,
    write_queue: WriteQueue,
    peer_scheme: OnceLock<&'static str>,
    watchdog: Watchdog,
}

impl From<Arc<Shared>> for Member {
    fn from(shared: Arc<Shared>) -> Self {
        let origin = Origin::Member;
        Member { shared, origin }
    }
}

impl Member {
    /// Wraps a running node. The node should have been built with [`REQUEST_TIMEOUT`](crate::limits::REQUEST_TIMEOUT). Waits until
    /// the node has applied the entries that it knows to be committed. That needs no quorum,
    /// unless a restored cluster has yet to [raise its revision](crate::state::jump).
    ///
    /// # Errors
    /// Fails if the node has stopped.
    pub async fn new(node: Node<State>) -> Result<Self, Status> {
        Member::with_config(node, ApiConfig::default()).await
    }

    /// Wraps a running node like [`new`](Member::new), with other settings than the default ones.
    /// The node should have been built with [`ApiConfig::request_timeout`].
    ///
    /// # Errors
    /// Fails if the node has stopped, or [`ApiConfig::check`] fails.
    pub async fn with_config(node: Node<State>, config: ApiConfig) -> Result<Self, Status> {
        let checked = config.check();
        checked.map_err(|error| Status::invalid_argument(error.to_string()))?;
        replayed(&node).await?;
        crate::state::jump::finish(&node).await?;
        let handles = node.read_stale(|state| {
            let shared = (
                state.clocks(),
                state.access(),
                state.version(),
                state.activity(),
            );
            (state.reader(), state.records(), shared)
        });
        let (reader, records, shared) = handles.await.map_err(errors::from_node)?;
        let (clocks, access, version, activity) = shared;
        let leadership = node.leadership();
        let (leads, leader) = watch::channel(leadership.borrow().leader);
        let shared = Arc::new_cyclic(|weak| Shared {
            node,
            config,
            activity,
            reader,
            records,
            leadership: leadership.clone(),
            leader,
            clocks,
            access,
            hub: OnceLock::new(),
            tokens: Tokens::new(config.token_lifetime),
            has_caught_up: AtomicBool::new(false),
            version,
            lease_queues: Queues::start(weak),
            write_queue: WriteQueue::default(),
            peer_scheme: OnceLock::new(),
            watchdog: Watchdog::default(),
        });
        tokio::spawn(follow_leader(leadership, leads));
        let member = Member::from(shared);
        leases::start(&member);
        if let Some(kept) = config.kept_revisions {
            tokio::spawn(compactor::keep_revisions(member.clone(), kept));
        }
        Ok(member)
    }

    /// The counters of proposals and saves.
    pub(crate) fn activity(&self) -> &Activity {
        &self.shared.activity
    }

    /// The number of writes that were refused before the node could count them.
    pub(crate) fn refused_writes(&self) -> u64 {
        self.shared.write_queue.refused()
    }

    /// The settings of this member.
    pub fn config(&self) -> &ApiConfig {
        &self.shared.config
    }

    /// Proposes a command, and returns its output once this member has applied it.
    ///
    /// # Errors
    /// Returns the status to send to the client. After `UNAVAILABLE`, the command may still take
    /// effect.
    pub async fn propose(&self, command: Command) -> Result<Output, Status> {
        let sender = match &self.origin {
            Origin::Member => Sender::Member,
            Origin::Unchecked => Sender::Unchecked,
            Origin::User(user) => Sender::User(user.clone()),
        };
        match self.propose_as(sender, command).await? {
            Output::NotAuthenticated => Err(self.refusal()),
            output => Ok(output),
        }
    }

    async fn propose_as(&self, sender: Sender, command: Command) -> Result<Output, Status> {
        let encoded = sender.encode(command, self.cluster_version());
        let (header, command) = encoded.ok_or_else(errors::too_large)?;
        let output = if !header.is_empty() {
            self.node().propose_with_header(&header, command).await
        } else if self.has_raised_limits() {
            self.node().propose_large(command).await
        } else {
            self.node().propose(command).await
        };
        output.map_err(errors::from_node)
    }

    /// Why a command of this handle was refused. A login that is still valid lacked a permission.
    fn refusal(&self) -> Status {
        match &self.origin {
            Origin::User(user) if Caller::with(self.access(), Some(user.clone())).is_ok() => {
                access::denied()
            }
            _ => errors::auth_changed(),
        }
    }

    /// Proposes a command for the key-value store. Returns the revision after the command, and the
    /// result.
    pub async fn write(&self, command: api::Command) -> Result<(i64, api::Answer), Status> {
        let checked = command.check_within(self.max_txn_ops());
        checked.map_err(errors::from_store)?;
        watchdog::check_integrity(self)?;
        // Cluster version 1 has only this check. Later versions repeat it when applying the grant.
        if matches!(command, api::Command::Grant(..)) && self.clocks().count() >= MAX_LEASES {
            return Err(errors::too_many_leases());
        }
        let patience = self.config().request_timeout();
        let _place = self.shared.write_queue.enter(&command, patience).await?;
        let outcome = match self.propose(Command::Store(command)).await? {
            Output::Store(outcome) => outcome,
            // The refusal of the cluster versions 2 and 3.
            Output::Extra(RecordUpdateResult::Unexpected) => return Err(access::denied()),
            Output::Extra(RecordUpdateResult::TooLarge) => return Err(errors::too_many_leases()),
            _ => return Err(errors::unexpected_output()),
        };
        let answer = outcome.result.map_err(errors::from_store)?;
        Ok((outcome.revision, answer))
    }

    pub(crate) async fn lease(&self, command: LeaseCommand) -> Result<LeaseOutput, Status> {
        match self.propose(Command::Lease(command)).await? {
            Output::Lease(output) => Ok(output),
            _ => Err(errors::unexpected_output()),
        }
    }

    /// The time that leases have left.
    pub(crate) fn clocks(&self) -> MutexGuard<'_, Clocks> {
        self.shared.clocks.lock()
    }

    /// The queues of requests about leases.
    pub(crate) fn lease_queues(&self) -> &Queues {
        &self.shared.lease_queues
    }

    /// Changes a record: `change` receives the current value and returns the new one. `None` means
    /// that the record does not exist. If another client changes the record meanwhile, `change` is
    /// called again.
    ///
    /// # Errors
    /// Returns any error from `change` or [`propose`](Member::propose).
    pub async fn update(
        &self,
        name: &str,
        mut change: impl FnMut(Option<&Bytes>) -> Result<Option<Bytes>, Status>,
    ) -> Result<(), Status> {
        loop {
            self.catch_up().await?;
            let old = self.records().get(name).cloned();
            let new = change(old.as_ref())?;
            if new == old {
                return Ok(());
            }
            let change = RecordUpdate {
                expected: vec![(name.to_owned(), old)],
                changes: vec![(name.to_owned(), new)],
            };
            let Output::Extra(changed) = self.propose(Command::Extra(change)).await? else {
                return Err(errors::unexpected_output());
            };
            match changed {
                RecordUpdateResult::Yes => return Ok(()),
                RecordUpdateResult::Unexpected => {}
                RecordUpdateResult::TooLarge => return Err(errors::record_too_large(name)),
            }
        }
    }

    /// Waits until this member has applied everything that any member acknowledged before this
    /// call.
    pub async fn catch_up(&self) -> Result<(), Status> {
        self.shared
            .node
            .catch_up()
            .await
            .map_err(errors::from_node)?;
        self.shared.has_caught_up.store(true, Ordering::Release);
        self.recheck_auth()
    }

    /// Whether this member may have lost or missed a change of permissions while it was down.
    ///
    /// A crash can lose the knowledge that the last entries of the log are committed, and one of
    /// them may enable authentication or delete a user. That cannot happen without users: a change
    /// is proposed only after the previous one is committed, and the log stores the commit index
    /// with each new entry. So a cluster without users serves local reads right after a start.
    pub(crate) fn may_have_outdated_users(&self) -> bool {
        !self.shared.has_caught_up.load(Ordering::Acquire) && self.access().has_users()
    }

    /// Refuses the current request if it was accepted without a token and this member has since
    /// learned that authentication is enabled.
    pub(crate) fn recheck_auth(&self) -> Result<(), Status> {
        if self.origin == Origin::Unchecked && self.needs_token() {
            return Err(errors::auth_changed());
        }
        Ok(())
    }

    /// Whether authentication is enabled, as far as this member knows.
    pub(crate) fn needs_token(&self) -> bool {
        self.access().enabled
    }

    /// The users and roles, as far as this member knows. They are never older than the keys of a
    /// view that was taken before this call.
    pub(crate) fn access(&self) -> Arc<Access> {
        self.shared.access.get()
    }

    /// The hub that follows the store for the watches, locks and elections of all clients.
    pub(crate) fn hub(&self) -> &Hub {
        let start = || Hub::start(self.reader().clone(), Limits::default());
        self.shared.hub.get_or_init(start)
    }

    /// Issues and verifies the tokens of clients.
    pub(crate) fn tokens(&self) -> &Tokens {
        &self.shared.tokens
    }

    /// A linearizable view: it contains every write that was acknowledged before this call.
    pub async fn view(&self) -> Result<View, Status> {
        // Take the view in the caller's task, not on the thread that applies commands. That way, a
        // large number of readers cannot delay that thread.
        self.catch_up().await?;
        self.local_view()
    }

    /// The state that this member has applied. Reading it needs no quorum, but it may miss the
    /// newest writes.
    pub fn local_view(&self) -> Result<View, Status> {
        self.shared.watchdog.check()?;
        self.shared
            .reader
            .view()
            .map_err(|error| errors::from_io(&error))
    }

    /// Returns a reader for this member's applied state. The reader also reports changes to that
    /// state.
    pub fn reader(&self) -> &Reader {
        &self.shared.reader
    }

    /// The records that this member has applied.
    pub fn records(&self) -> Arc<Records> {
        Arc::clone(&self.shared.records.borrow())
    }

    /// Returns a receiver that is notified when the records change.
    pub fn watch_records(&self) -> watch::Receiver<Arc<Records>> {
        self.shared.records.clone()
    }

    /// The header of an answer.
    pub fn header(&self, revision: i64) -> ResponseHeader {
        ResponseHeader {
            cluster_id: self.shared.node.cluster(),
            member_id: self.id(),
            revision,
            raft_term: self.shared.leadership.borrow().term,
        }
    }

    /// Sets the scheme of this member's peer URL. The default is `http`. Pass `https` if the
    /// node's transport uses TLS. Only the first call has an effect.
    pub fn set_peer_scheme(&self, scheme: &'static str) {
        self.shared.peer_scheme.get_or_init(|| scheme);
    }

    pub(crate) fn peer_scheme(&self) -> &'static str {
        self.shared.peer_scheme.get().unwrap_or(&"http")
    }

    /// The version that all members have agreed on, as of the last entry that this member has
    /// applied. It never falls, so a command that needs this version is safe to propose.
    pub fn cluster_version(&self) -> u32 {
        self.shared.version.load(Ordering::Relaxed)
    }

    /// The id of this member.
    pub fn id(&self) -> u64 {
        self.shared.node.id()
    }

    /// Returns a receiver that tracks the leader's id.
    pub fn leader(&self) -> watch::Receiver<Option<u64>> {
        self.shared.leader.clone()
    }

    /// Whether this member leads.
    pub fn is_leader(&self) -> bool {
        *self.shared.leader.borrow() == Some(self.id())
    }

    /// Returns an error while an alarm says that a member has no space left.
    pub fn check_space(&self) -> Result<(), Status> {
        if self.shared.watchdog.is_over_quota()
            || watchdog::has_no_space(&self.shared.records.borrow())
        {
            return Err(errors::no_space());
        }
        Ok(())
    }

    /// Watches this member's space and the integrity of its data.
    pub fn watchdog(&self) -> &Watchdog {
        &self.shared.watchdog
    }

    /// A handle that does not keep the member alive.
    pub(crate) fn downgrade(&self) -> Weak<Shared> {
        Arc::downgrade(&self.shared)
    }

    /// The underlying node, for membership changes, status and leadership transfers.
    pub fn node(&self) -> &Node<State> {
        &self.shared.node
    }
}

/// Waits until a node has applied the entries that it knows to be committed. Before that, its state
/// may have permissions that were revoked long ago.
async fn replayed(node: &Node<State>) -> Result<(), Status> {
    let status = async || node.status().await.ok_or_else(errors::stopped);
    let commit = status().await?.commit;
    while status().await?.applied < commit {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    Ok(())
}

/// Publishes changes of the leader until the node stops.
async fn follow_leader(
    mut leadership: watch::Receiver<Leadership>,
    leads: watch::Sender<Option<u64>>,
) {
    loop {
        let now = leadership.borrow_and_update().leader;
        leads.send_if_modified(|leader| std::mem::replace(leader, now) != now);
        if leadership.changed().await.is_err() {
            return;
        }
    }
}

/// A random positive number.
pub(crate) fn random_id() -> i64 {
    // The standard library seeds `RandomState` from the system's random number generator.
    let random = RandomState::new().hash_one(()) >> 1;
    random.cast_signed().max(1)
}

/// Runs `work` on a thread that may block.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Status> {
    let result = tokio::task::spawn_blocking(work).await;
    result.map_err(|error| Status::internal(format!("etcdserver: {error}")))
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use tokio::time::timeout;
    use tokio_stream::StreamExt;
    use tonic::Code;

    use super::*;
    use crate::limits::REQUEST_TIMEOUT;
    use crate::proto::etcdserverpb::LeaseKeepAliveRequest;

    #[tokio::test]
    async fn a_record_changes_atomically_and_is_visible_on_the_member() {
        let (member, _directory) = crate::testing::member().await;
        let add = |old: Option<&Bytes>| {
            let old = old.map_or(0, |old| old[0]);
            Ok(Some(Bytes::copy_from_slice(&[old + 1])))
        };
        let (one, other) = tokio::join!(member.update("n", add), member.update("n", add));
        one.and(other).expect("a single member has a quorum");
        assert_eq!(member.records()["n"][..], [2]);
        member
            .update("n", |_| Ok(None))
            .await
            .expect("a record can be deleted");
        assert!(member.records().is_empty());
        member.node().stop().await;
    }

    #[tokio::test]
    async fn reads_that_ask_the_cluster_together_see_all_earlier_writes() {
        let (members, _directories) = crate::testing::cluster(2).await;
        for number in 0..50 {
            let put = api::Put {
                key: "a".into(),
                ..api::Put::default()
            };
            let (written, _) = members[number % 2]
                .write(api::Command::Put(put))
                .await
                .expect("there is a quorum");
            let reads = (0..8).map(|reader: usize| {
                let member = members[reader % 2].clone();
                tokio::spawn(async move { member.view().await.map(|view| view.revision()) })
            });
            for read in reads.collect::<Vec<_>>() {
                let read = read.await.expect("the reader does not panic");
                assert!(read.expect("there is a quorum") >= written);
            }
        }
        for member in members {
            member.node().stop().await;
        }
    }

    #[tokio::test]
    async fn a_restarted_member_has_its_keys_leases_and_records() {
        let (member, directory) = crate::testing::member().await;
        leases::grant(&member, 7, 60)
            .await
            .expect("the lease is granted");
        let put = api::Put {
            key: "a".into(),
            lease: 7,
            ..api::Put::default()
        };
        let put = member.write(api::Command::Put(put)).await;
        put.expect("a single member has a quorum");
        let record = || Some(Bytes::from("1"));
        let updated = member.update("n", |_| Ok(record())).await;
        updated.expect("a single member has a quorum");
        let before = member.local_view().expect("the store works").revision();
        member.node().stop().await;
        drop(member);

        let member = crate::testing::start(directory.path(), None).await;
        let view = member.view().await.expect("a single member has a quorum");
        assert_eq!(view.revision(), before);
        let lease = view.lease(7).expect("the store works").expect("it lives");
        assert_eq!((lease.ttl, lease.keys), (60, vec![Bytes::from("a")]));
        assert_eq!(member.records().get("n"), record().as_ref());
        member.node().stop().await;
    }

    #[tokio::test]
    async fn without_a_quorum_writes_fail_with_the_errors_of_etcd_and_local_reads_work() {
        let (members, _directories) = crate::testing::cluster(2).await;
        let [member, other] = &members[..] else {
            panic!("there are two members");
        };
        let put = api::Put {
            key: "a".into(),
            ..api::Put::default()
        };
        let put = || member.write(api::Command::Put(put.clone()));
        put().await.expect("there is a quorum");
        other.node().stop().await;
        let mut leader = member.leader();
        let lost = leader.wait_for(Option::is_none);
        let lost = timeout(Duration::from_secs(20), lost).await;
        assert!(lost.is_ok_and(|lost| lost.is_ok()), "it notices");

        let renewals = [Ok(LeaseKeepAliveRequest { id: 1 })];
        let mut renewed = crate::grpc::lease::keep_alive(member, tokio_stream::iter(renewals));
        let began = Instant::now();
        let (put, view, grant, renewed) = tokio::join!(
            put(),
            member.view(),
            leases::grant(member, 0, 60),
            renewed.next()
        );
        let took = began.elapsed();
        assert!(
            took >= REQUEST_TIMEOUT && took < 2 * REQUEST_TIMEOUT,
            "{took:?}"
        );
        let renewed = renewed.expect("an answer");
        let statuses = [put.err(), view.err(), grant.err(), renewed.err()];
        let statuses = statuses.map(|status| {
            let status = status.expect("there is no quorum");
            (status.code(), status.message().to_owned())
        });
        let timed_out = (
            Code::Unavailable,
            "etcdserver: request timed out".to_owned(),
        );
        let exceeded = (
            Code::DeadlineExceeded,
            "context deadline exceeded".to_owned(),
        );
        let no_leader = (Code::Unavailable, "etcdserver: no leader".to_owned());
        assert_eq!(
            statuses,
            [timed_out.clone(), timed_out, exceeded, no_leader]
        );

        let mut range = api::Range::default();
        range.keys.key = "a".into();
        let view = member.local_view().expect("a local view needs no quorum");
        let found = view.range(&range).expect("the store works");
        assert_eq!(found.expect("the range is valid").count, 1);
        member.node().stop().await;
    }
}
