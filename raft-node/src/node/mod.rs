//! A running node, and its handle.

mod basics;
mod builder;
mod calls;
mod clock_check;
mod driver;
mod executable;
mod forks;
mod members;
#[cfg(debug_assertions)]
mod precompiled;
mod process;
mod reading;
mod run;
mod start;
mod state_check;
mod state_machine;
mod threads;
mod waiting;

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::{Arc, Weak};
use std::time::Duration;

use raft_kernel::{NodeId, Role};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::codec;
use crate::control::{Ask, Control, Status};
use crate::core::{Error, Leadership, Reason};
use crate::counters::{Counters, Tally};
use crate::disk::RealDirectory;
use crate::divergence::Findings;
use crate::machine::{Machine, encoding};
use crate::membership::changes::Membership;
use crate::membership::leaving;
use crate::replica::Member;
use crate::stop::{StopKind, StopReason};
use crate::timeline::{self, Step};
use crate::transport::{
    CallPool, Inbox, Local, PeerTraffic, Question, Reply, Transport, ask, exchange, open,
};
use crate::work::{Failures, Feed, SyncTimes};
pub use builder::Builder;
use driver::{Answer, Request};
use reading::{Export, Read, ReadFn};
pub use waiting::{Subscription, Update};

/// How long to wait for a connection to the next leader, which may have just started.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(300);

/// How long to wait for a leadership transfer.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(2);

/// A handle to a running node. Clones refer to the same node.
///
/// Start one with [`open`](Node::open), change its state with [`propose`](Node::propose), and query
/// it with [`read`](Node::read).
///
/// The futures of all methods can be dropped at any point. The request may then still take effect.
///
/// The node's tasks run on the Tokio runtime that starts it. If other tasks can occupy all workers
/// of that runtime for as long as an election timeout, start the node on a runtime of its own. To
/// find out where a slow request waits, run it in a `timeline::Timeline`.
///
/// # Limits
///
/// | what | limit |
/// |---|---|
/// | size of a command | 2 MiB; 12 MiB with `Node::propose_large` |
/// | size of an output | none |
/// | outputs kept for a node that skips its own commands through a snapshot | 1 GiB in total; from cluster version 2, 64 KiB each and 2 MiB in total. Beyond that, such a command fails with `Reason::OutputLost` |
/// | pending commands per node | 4096, and 64 MiB in total |
/// | pending reads per node | 65 536 |
/// | commands that wait for a subscriber of `follow` | 16 MiB; beyond that, it gets the state again |
/// | memory for the log | 16 MiB (`Builder::log`) |
/// | log that is kept for slow followers | 10 000 entries (`Builder::snapshots`), 128 MiB, and no more than the free disk space. While a follower catches up from a snapshot, twice the snapshot's size (at least 256 MiB; 4 GiB while the snapshot is being written) |
/// | entries between snapshots | 100 000 or 64 MiB, whichever comes first (`Builder::snapshots`) |
/// | entries between saves, if the state machine keeps its own state | 20 000 or 16 MiB (`Builder::saves`) |
/// | sessions (one per node, and a new one after each restart) | 4096, and from cluster version 2, 131 072 unconfirmed commands in total; beyond that, the least recently used one expires |
/// | keys that `Once` remembers | the last 65 536, of up to 255 bytes each; at most 32 MiB in total, including their outputs. Outputs above 1 MiB are not remembered |
///
/// If a request exceeds a limit, the error names it. The log frees only whole segments, so it keeps
/// up to 64 MiB more than these limits say.
pub struct Node<M: Machine> {
    requests: mpsc::Sender<Request<M>>,
    membership: Membership,
    leadership: watch::Receiver<Leadership>,
    findings: watch::Receiver<Findings>,
    sync_times: SyncTimes,
    failures: Failures,
    tally: Tally,
    feed: Arc<Feed<M::Output>>,
    inbox: Inbox,
    ask: Ask,
    introductions: mpsc::Sender<String>,
    listed: watch::Sender<Vec<String>>,
    local: Arc<Local>,
    listening: Arc<str>,
    /// A handle to a stopped node must not keep its volume from being unmounted.
    directory: Weak<RealDirectory>,
    patience: Duration,
}

impl<M: Machine> Clone for Node<M> {
    fn clone(&self) -> Self {
        Node {
            requests: self.requests.clone(),
            membership: self.membership.clone(),
            leadership: self.leadership.clone(),
            findings: self.findings.clone(),
            sync_times: self.sync_times.clone(),
            failures: self.failures.clone(),
            tally: self.tally.clone(),
            feed: Arc::clone(&self.feed),
            inbox: self.inbox.clone(),
            ask: Arc::clone(&self.ask),
            introductions: self.introductions.clone(),
            listed: self.listed.clone(),
            local: Arc::clone(&self.local),
            listening: Arc::clone(&self.listening),
            directory: self.directory.clone(),
            patience: self.patience,
        }
    }
}

impl<M: Machine> Node<M> {
    /// The directory that the node has opened, or `None` once the node has stopped.
    pub fn directory(&self) -> Option<RealDirectory> {
        self.directory.upgrade().map(Arc::unwrap_or_clone)
    }

    /// Proposes a command like [`propose`](Node::propose), but accepts up to
    /// [`MAX_LARGE_COMMAND`](crate::MAX_LARGE_COMMAND) bytes. Heartbeats wait while such a command
    /// is sent, so the network must carry it well within an election timeout.
    ///
    /// A node whose version of this library lacks this method cannot receive or apply a large
    /// command. Use a [cluster version](Machine::CLUSTER_VERSIONS) to rule out such nodes.
    ///
    /// # Errors
    /// The same as for [`propose`](Node::propose).
    pub async fn propose_large(&self, command: M::Command) -> Result<M::Output, Error> {
        self.propose_within::<{ codec::MAX_LARGE_VALUE }>(&[], command)
            .await
    }

    /// Proposes a command like [`propose_large`](Node::propose_large), with a header before it in
    /// the same entry. See [`Machine::header_length`].
    ///
    /// # Errors
    /// The same as for [`propose`](Node::propose). The reason is [`Reason::Unreadable`] if the
    /// machine does not recognize the header.
    #[doc(hidden)]
    pub async fn propose_with_header(
        &self,
        header: &[u8],
        command: M::Command,
    ) -> Result<M::Output, Error> {
        self.propose_within::<{ codec::MAX_LARGE_VALUE }>(header, command)
            .await
    }

    async fn propose_within<const LIMIT: usize>(
        &self,
        header: &[u8],
        command: M::Command,
    ) -> Result<M::Output, Error> {
        let proposal = self.tally.begin_proposal();
        let bytes = encoding::encode_command::<M, LIMIT>(&command).map_err(Error::NotDone)?;
        let bytes = encoding::add_header::<M, LIMIT>(header, bytes).map_err(Error::NotDone)?;
        timeline::record(Step::Proposed);
        let (client, result) = oneshot::channel();
        let timeline = timeline::current();
        let request = Request::Propose(bytes.into(), Answer { client, timeline });
        if self.requests.send(request).await.is_err() {
            return Err(Error::NotDone(self.membership.stop_reason()));
        }
        let mut result = result.await;
        if let Ok(Err(Error::NotDone(Reason::Incompatible { node, why }))) = &mut result
            && let members = &self.membership.shared.borrow().members
            && let Some(Member { address, .. }) = members.get(node)
        {
            let mut later = members.iter().filter(|(id, _)| *id > node);
            *why = match later.find(|(_, it)| it.address == *address) {
                None => format!("{why}. That node is at {address}"),
                Some((successor, _)) => format!(
                    "{why}. That node was at {address}, where node {successor} has joined since. \
                     If it has lost its directory, call `Node::remove({node})`"
                ),
            };
        }
        let output =
            result.unwrap_or_else(|_| Err(Error::Unknown(self.membership.stop_reason())))?;
        proposal.succeed();
        timeline::record(Step::Applied);
        Ok(output)
    }

    /// Waits for a linearizable read, until the timeout.
    async fn confirmed<T>(
        &self,
        reading: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        timeline::record(Step::ReadRequested);
        self.tally.count_read();
        // The timeout must cover the whole read: even if the leader confirms the read, the entries
        // up to the read index may never arrive.
        let answer = timeout(self.patience, reading).await;
        let answer = answer.unwrap_or(Err(Error::NotDone(Reason::TooSlow)));
        let answer = answer.inspect_err(|_| self.tally.count_failed_read());
        answer.inspect(|_| timeline::record(Step::ReadConfirmed))
    }

    /// Waits until this node has applied every command that any node acknowledged before this call.
    /// If you then read the state directly, through a handle that the state machine has given you,
    /// that read is linearizable, like a [`read`](Node::read).
    pub async fn catch_up(&self) -> Result<(), Error> {
        let (answer, result) = oneshot::channel();
        let request = Request::Read(Read::CatchUp(answer));
        self.confirmed(self.send_read(request, result)).await
    }

    /// Takes a linearizable image of the state.
    pub(crate) async fn export(&self) -> Result<Export, Error> {
        let (answer, result) = oneshot::channel();
        let request = Request::Read(Read::Export(answer));
        self.confirmed(self.send_read(request, result)).await
    }

    /// Reads the local state of this node. This is faster than [`read`](Node::read) and needs no
    /// majority, but may miss the newest commands. Just after a restart, it may even miss commands
    /// that this node had applied before.
    pub async fn read_stale<T: Send + 'static>(
        &self,
        read: impl FnOnce(&M) -> T + Send + 'static,
    ) -> Result<T, Error> {
        self.ask_machine(read, Request::StaleRead).await
    }

    async fn ask_machine<T: Send + 'static>(
        &self,
        read: impl FnOnce(&M) -> T + Send + 'static,
        request: impl FnOnce(ReadFn<M>) -> Request<M>,
    ) -> Result<T, Error> {
        let (answer, result) = oneshot::channel();
        let read: ReadFn<M> = Box::new(move |machine| {
            // The closure has only a shared reference, so a panic leaves the state intact.
            let outcome = machine.map(|it| catch_unwind(AssertUnwindSafe(|| read(it))));
            // The client may have dropped the future.
            let _ = answer.send(outcome);
        });
        let outcome = self.send_read(request(read), result).await?;
        Ok(outcome.unwrap_or_else(|panic| resume_unwind(panic)))
    }

    async fn send_read<T>(
        &self,
        request: Request<M>,
        result: oneshot::Receiver<Result<T, Error>>,
    ) -> Result<T, Error> {
        // If the node has stopped, the request is dropped, and with it the sender of the result.
        let _ = self.requests.send(request).await;
        if let Ok(result) = result.await {
            return result;
        }
        // A thread that fails drops its reads before the node has published the reason.
        Err(Error::NotDone(Reason::Stopped(
            self.stopped_because().await,
        )))
    }

    /// The [cluster's version](crate::upgrades), as of the last entry that this node has applied. A
    /// command that is proposed afterwards is applied under this version or a later one.
    pub fn cluster_version(&self) -> u32 {
        self.local.versions.get().current
    }

    /// The status of the node, or `None` once it has stopped.
    pub async fn status(&self) -> Option<Status> {
        self.membership.status().await
    }

    /// Returns a channel that tracks the leader and term as this node sees them. Once the node has
    /// stopped, there is no leader, and the channel is closed.
    pub fn leadership(&self) -> watch::Receiver<Leadership> {
        self.leadership.clone()
    }

    /// What this node has done since it started. This is cheap, and also works after a stop.
    pub fn counters(&self) -> Counters {
        self.tally.read()
    }

    /// How long the disk takes to make the log durable.
    pub fn sync_times(&self) -> &SyncTimes {
        &self.sync_times
    }

    /// How often background work has failed and was postponed.
    pub fn failures(&self) -> &Failures {
        &self.failures
    }

    /// What this node has exchanged with each of its current peers.
    pub fn traffic(&self) -> BTreeMap<NodeId, PeerTraffic> {
        self.local.traffic.peers().clone()
    }

    /// The id of this node.
    pub fn id(&self) -> NodeId {
        self.local.id
    }

    /// The address at which other nodes reach this one.
    pub fn address(&self) -> &str {
        &self.local.member.address
    }

    /// The address on which this node listens.
    pub fn listening(&self) -> &str {
        &self.listening
    }

    /// The id of the cluster.
    pub fn cluster(&self) -> u64 {
        self.local.cluster
    }

    /// Waits until this node is a voter and knows the leader. If this node is new to the cluster,
    /// it has received the log by then. If this node [stays a learner](Builder::stay_learner) or
    /// is [held](crate::Promotion::Manual), the call does not wait for a promotion to voter.
    /// If its promotion [replaces](Builder::replace) a member, that one no longer counts by then.
    /// There is no timeout. The node warns if no member reaches its [address](Builder::advertise).
    ///
    /// # Errors
    /// [`Reason::Stopped`] if the node stops first.
    pub async fn joined(&self) -> Result<(), Error> {
        let mut shared = self.membership.shared.clone();
        let joined = shared.wait_for(|shared| {
            let has_role = self.membership.has_wanted_role(shared, self.id());
            // In a joint configuration, the old voters still need a majority of their own.
            let is_complete = shared.conf_state.voters_outgoing.is_empty();
            shared.stopped.is_some() || has_role && is_complete && shared.leader.is_some()
        });
        let has_stopped = joined.await.map_or(true, |shared| shared.stopped.is_some());
        if has_stopped {
            return Err(Error::NotDone(self.membership.stop_reason()));
        }
        self.membership.synced().await.map_err(Error::NotDone)
    }

    /// Makes one attempt, in the background, to contact a member at `address`. If it succeeds, both
    /// nodes learn each other's current address. Use this when members may have moved. The call has
    /// no effect while 16 attempts are pending.
    pub fn contact(&self, address: impl Into<String>) {
        let _ = self.introductions.try_send(address.into());
    }

    /// Replaces the addresses with which this node [compares its cluster](Builder::peer). Use this
    /// if the list of peers can change while the node runs.
    pub fn set_peers(&self, addresses: Vec<String>) {
        self.listed.send_replace(addresses);
    }

    /// Transfers leadership to another voter.
    ///
    /// # Errors
    /// [`Reason::Impossible`] if `id` is not a voter, or if this node has no connection to it. The
    /// leader accepts no commands during a transfer, so one that cannot succeed is not attempted.
    pub async fn lead(&self, id: NodeId) -> Result<(), Error> {
        let voters = self.membership.shared.borrow().conf_state.voters.clone();
        if !voters.contains(&id) {
            let legend = self.membership.shared.borrow().legend();
            let why = format!("node {id} is not a voter; the voters are {voters:?} ({legend})");
            return Err(Error::NotDone(Reason::Impossible(why)));
        }
        let deadline = Instant::now() + CONNECT_TIMEOUT;
        while self
            .status()
            .await
            .is_some_and(|it| !it.reachable.contains(&id))
        {
            if Instant::now() >= deadline {
                let legend = self.membership.shared.borrow().legend();
                let why = format!("node {id} cannot be reached ({legend})");
                return Err(Error::NotDone(Reason::Impossible(why)));
            }
            sleep(CONNECT_TIMEOUT / 20).await;
        }
        let _ = self.membership.control.send(Control::Transfer(id)).await;
        let mut shared = self.membership.shared.clone();
        let deadline = Instant::now() + TRANSFER_TIMEOUT;
        let leads = shared.wait_for(|shared| shared.leader == Some(id) || shared.stopped.is_some());
        match timeout_at(deadline, leads).await {
            Ok(Ok(shared)) if shared.stopped.is_none() => Ok(()),
            Ok(_) => Err(Error::NotDone(self.membership.stop_reason())),
            Err(_) => Err(Error::Unknown(Reason::TooSlow)),
        }
    }

    /// Removes a member, for example one that is permanently lost.
    ///
    /// Success proves that this node does not list the member, and that a power failure cannot undo
    /// a removal that it has applied. The other members may not know of the removal yet. Until they
    /// do, they may need the removed node's vote to elect a leader.
    ///
    /// So if the removed node is a running voter, switch it off only after a majority of the
    /// remaining voters have applied its removal. To wait for that, call [`read`](Node::read) and
    /// then `remove` on each of them. Without the read, a node that lags behind may succeed only
    /// because it has never heard of the member.
    ///
    /// A removed node also stops by itself, once it has had no leader for several election timeouts
    /// and one member confirms its removal. It does not wait for a majority. **So keep its directory
    /// until the others have a leader without it.** If they cannot elect one, start it again.
    ///
    /// # Errors
    /// [`Reason::Impossible`] if no majority of the remaining voters is reachable, because the
    /// cluster could then commit nothing. [`remove_anyway`](Node::remove_anyway) skips this check.
    /// After [`Error::Unknown`], the member may still be removed. It is safe to repeat the call.
    pub async fn remove(&self, id: NodeId) -> Result<(), Error> {
        self.membership.remove_member(id, false).await
    }

    /// Removes a member, even if the cluster then has no majority until other members return.
    pub async fn remove_anyway(&self, id: NodeId) -> Result<(), Error> {
        self.membership.remove_member(id, true).await
    }

    /// Leaves the cluster and stops the node. It can rejoin only with an empty directory.
    ///
    /// Success proves that the removal is committed, and that one other member has applied it
    /// durably. The node stops without waiting for the others. If a voter fails before they have
    /// heard of the removal, they may need this node's vote. **So keep its directory until they have
    /// a leader without it,** and start it again if they cannot elect one. To keep this node running
    /// longer, [`remove`](Node::remove) it through another member instead.
    ///
    /// # Errors
    /// Fails like [`remove`](Node::remove), and also if this node has no connection to another
    /// member. The node then continues to run. After [`Error::Unknown`], it may still be removed,
    /// and then stops by itself.
    pub async fn leave(&self) -> Result<(), Error> {
        self.hand_over().await;
        let others: Vec<(NodeId, String)> = match self.status().await {
            Some(status) => status
                .members
                .into_iter()
                .filter(|(id, _)| *id != status.id && status.reachable.contains(id))
                .collect(),
            None => return Err(Error::NotDone(self.membership.stop_reason())),
        };
        leaving::request_removal(&self.ask, self.id(), others).await?;
        self.end(Control::Left).await;
        Ok(())
    }

    async fn hand_over(&self) {
        let Some(status) = self.status().await else {
            return;
        };
        // The successor must catch up first, so choose the voter that has the most entries.
        let stored = self.replication().await.unwrap_or_default().stored;
        let others = status.voters.iter();
        let others = others.filter(|id| **id != status.id && status.reachable.contains(id));
        let other = others.min_by_key(|id| std::cmp::Reverse(stored.get(id)));
        if let (Role::Leader, Some(other)) = (status.role, other) {
            // If this fails, the others elect a leader a little later.
            let _ = self.lead(*other).await;
        }
    }

    /// Stops the node. A leader first tries to transfer its leadership. Returns once the directory
    /// can be used again.
    pub async fn stop(&self) {
        self.hand_over().await;
        self.end(Control::Stop).await;
    }

    async fn end(&self, reason: Control) {
        let _ = self.membership.control.send(reason).await;
        // The channel closes when the node's last task ends, because that task owns the receiver.
        self.membership.control.closed().await;
    }

    /// Whether the node has stopped because it has left its cluster or was removed from it. Starting
    /// it again would not help.
    pub fn is_removed(&self) -> bool {
        let kind = self.membership.shared.borrow().stop_kind;
        matches!(kind, StopKind::Left | StopKind::Removed)
    }

    /// Waits until the node stops, and returns the reason.
    pub async fn stopped(&self) -> StopReason {
        let message = self.stopped_because().await;
        StopReason::new(self.membership.shared.borrow().stop_kind, message)
    }

    /// Waits until the node stops, and returns the text of the [reason](Node::stopped).
    pub async fn stopped_because(&self) -> String {
        let mut shared = self.membership.shared.clone();
        let stopped = shared.wait_for(|shared| shared.stopped.is_some()).await;
        let why = stopped.ok().and_then(|shared| shared.stopped.clone());
        why.unwrap_or_else(|| "a stop was requested".to_owned())
    }
}

fn asking<T: Transport>(transport: T, local: Arc<Local>) -> Ask {
    let pool = Arc::new(CallPool::new());
    Arc::new(move |id, address, question| {
        let (transport, hello) = (transport.clone(), local.hello(id));
        let pool = Arc::clone(&pool);
        Box::pin(async move {
            match question {
                Question::Call(_) | Question::Sample(_) | Question::Compared(_) => {
                    pool.call(&transport, &address, &hello, &question).await
                }
                // An error must mean that the request was not sent.
                Question::Remove(_) => {
                    let mut opened = open(&transport, &address, &hello).await?;
                    let reply = exchange(&mut opened, &question).await;
                    Ok(reply.unwrap_or_else(|why| Reply::Removed(Err(why.to_string()))))
                }
                _ => ask(&transport, &address, &hello, &question).await,
            }
        })
    })
}
