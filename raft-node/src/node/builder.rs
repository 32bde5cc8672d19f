//! The settings of a node.

use std::io;
use std::panic::AssertUnwindSafe;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use raft_kernel::NodeId;

use crate::divergence::OnDivergence;
use crate::machine::Machine;
use crate::membership::admission::{Intent, Moves, Removed, Screen};
use crate::store::open::{Files, Stores};
use crate::transport::{Preferences, Tcp, Transport, Versions};
use crate::wal::WalSettings;
use crate::work::{Limits, Open, SaveRules};

/// Configures and starts a node.
///
/// # On real machines
///
/// - **Starting.** `start` waits until a majority of the list is there, or until
///   `Builder::join_timeout`. `StartError::kind` and `StopReason::kind` give the cause of a failure.
/// - **Logging.** The node logs through [`tracing`](https://docs.rs/tracing). Without a subscriber,
///   it prints only the most important warnings on standard error, such as what it waits for,
///   diverging states, failing snapshots, and addresses that cannot work.
/// - **After the first start,** give the list to `join` *instead of* `bootstrap_with`. A node with
///   `bootstrap_with` and an empty directory may found a new cluster, even if it also has `join`.
/// - **A lost directory.** With `join`, the node waits until the other members have a majority, and
///   then replaces its former self. If no majority is left, see [`backup`](crate::backup).
/// - **A copy of a directory,** such as a snapshot of its volume, is no backup. A node that goes
///   back to it forgets its later votes and entries, so the cluster can lose acknowledged writes.
///   Join with an empty directory instead.
/// - **Initial members.** All of them are voters from the start, so a node that starts late can
///   complete a majority, unless it has only `join`. `Builder::bootstrap_with` lists the exceptions.
/// - **A removed node, or a wrong list.** A new node enters only a cluster that expects it at its
///   address. Otherwise, it fails with `StartErrorKind::NotAdmitted`, unless you add `join` or
///   `reserve` an id for it.
/// - **A directory that has left its cluster** still starts, because only the other members know.
///   The node stops with `StopKind::Removed` after it has asked them, within about five seconds.
/// - **A dead leader.** If its process dies, the followers see their connections refused, and elect
///   another leader at once. A reset connection or one follower's broken link does not depose a
///   healthy leader. A machine that loses power refuses nothing, so replacing it takes an election
///   timeout of one to two seconds.
/// - **Security.** Connections are neither encrypted nor authenticated unless you enable the
///   feature `tls` and use its transport.
#[must_use = "the node does not run until `start` is called"]
pub struct Builder<M, T = Tcp, S = Files> {
    pub(super) directory: PathBuf,
    pub(super) transport: T,
    pub(super) listen: String,
    pub(super) advertise: Option<String>,
    pub(super) id: Option<NodeId>,
    pub(super) join: Vec<String>,
    pub(super) bootstrap_with: Vec<String>,
    pub(super) peers: Vec<String>,
    /// The checksum of the cluster token.
    pub(super) token: Option<u32>,
    joins_automatically: bool,
    pub(super) removed: AssertUnwindSafe<Option<Arc<Removed>>>,
    pub(super) moves: AssertUnwindSafe<Option<Arc<Moves>>>,
    pub(super) screen: AssertUnwindSafe<Option<Arc<Screen>>>,
    pub(super) replace: Option<NodeId>,
    pub(super) asks_for_vote: bool,
    pub(super) tick: Duration,
    pub(super) patience: Duration,
    pub(super) join_timeout: Duration,
    pub(super) on_divergence: OnDivergence,
    pub(super) stores: S,
    pub(super) saves: SaveRules,
    pub(super) kept_entries: u64,
    pub(super) versions: Versions,
    /// The wrapper keeps the builder unwind safe, which a trait object is not.
    pub(super) open_machine: AssertUnwindSafe<Arc<Open<M>>>,
}

impl<M: Machine> Builder<M> {
    pub(super) fn new(directory: PathBuf) -> Self {
        Builder {
            directory,
            transport: Tcp,
            listen: "127.0.0.1:0".to_owned(),
            advertise: None,
            id: None,
            join: Vec::new(),
            bootstrap_with: Vec::new(),
            peers: Vec::new(),
            token: None,
            joins_automatically: false,
            removed: AssertUnwindSafe(None),
            moves: AssertUnwindSafe(None),
            screen: AssertUnwindSafe(None),
            replace: None,
            asks_for_vote: true,
            tick: Duration::from_millis(100),
            patience: Duration::from_secs(10),
            join_timeout: Duration::MAX,
            on_divergence: OnDivergence::default(),
            stores: Files::default(),
            saves: SaveRules {
                snapshots: Limits {
                    entries: 100_000,
                    bytes: 64 << 20,
                },
                saves: Limits {
                    entries: 20_000,
                    bytes: 16 << 20,
                },
            },
            kept_entries: 10_000,
            versions: Versions::new(&M::CLUSTER_VERSIONS, None),
            open_machine: AssertUnwindSafe(Arc::new(M::open)),
        }
    }
}

impl<M: Machine, T: Transport> Builder<M, T> {
    /// Configures how the log uses disk and memory.
    pub fn log(mut self, settings: WalSettings) -> Self {
        self.stores.log = settings;
        self
    }
}

impl<M: Machine, T: Transport, S: Stores> Builder<M, T, S> {
    /// Uses this transport instead of TCP.
    pub fn transport<U: Transport>(self, transport: U) -> Builder<M, U, S> {
        self.with(|_, stores| (transport, stores))
    }

    /// Uses these stores instead of the default files.
    pub fn stores<U: Stores>(self, stores: U) -> Builder<M, T, U> {
        self.with(|transport, _| (transport, stores))
    }

    fn with<U, V>(self, change: impl FnOnce(T, S) -> (U, V)) -> Builder<M, U, V> {
        let (transport, stores) = change(self.transport, self.stores);
        Builder {
            transport,
            stores,
            directory: self.directory,
            listen: self.listen,
            advertise: self.advertise,
            id: self.id,
            join: self.join,
            bootstrap_with: self.bootstrap_with,
            peers: self.peers,
            token: self.token,
            joins_automatically: self.joins_automatically,
            removed: self.removed,
            moves: self.moves,
            screen: self.screen,
            replace: self.replace,
            asks_for_vote: self.asks_for_vote,
            tick: self.tick,
            patience: self.patience,
            join_timeout: self.join_timeout,
            on_divergence: self.on_divergence,
            saves: self.saves,
            kept_entries: self.kept_entries,
            versions: self.versions,
            open_machine: self.open_machine,
        }
    }

    /// Listens on this address, `HOST:PORT`. The default is a free port on 127.0.0.1, which only
    /// this machine can reach.
    pub fn listen(mut self, address: impl Into<String>) -> Self {
        self.listen = address.into();
        self
    }

    /// Sets the address at which other nodes reach this one, if it differs from the listen address.
    /// The node warns, through `tracing` or else on standard error, if that is a wildcard such as
    /// `0.0.0.0`, or if no member has connected to it after 50 ticks without a leader.
    pub fn advertise(mut self, address: impl Into<String>) -> Self {
        self.advertise = Some(address.into());
        self
    }

    /// Joins the cluster through the member at this address. Can be called for several members,
    /// including this node, so that all nodes can have the same list.
    ///
    /// A node with this setting waits for a cluster and never creates one, unless it also has
    /// [`bootstrap_with`](Builder::bootstrap_with). A new node with neither creates one by itself.
    ///
    /// If a member that does not answer has the same address as the new node, the new node
    /// [replaces](Builder::replace) it, unless the node [stays a learner](Builder::stay_learner).
    ///
    /// For a node that is already a member, the address is a [`peer`](Builder::peer).
    pub fn join(mut self, address: impl Into<String>) -> Self {
        self.join.push(address.into());
        self
    }

    /// Adds the address of an initial member. Give every node the same list, with or without its own
    /// address, and leave the [`id`](Builder::id) to the cluster. Once any majority of the listed
    /// nodes has started, they create the cluster together, and the others join it when they
    /// start. If some are missing, the majority first waits 30 ticks for them.
    /// It is also fine to give the list to one node only, and let the others [`join`](Builder::join)
    /// that node. But a latecomer with only `join` waits until the others have a majority without
    /// it, because it may have lost its directory. If no member has ever run at its address,
    /// **first stop all other nodes that have no data**, because even those with only `join` would
    /// help it to found an empty cluster. Then give it the list once, and start the others again
    /// when its [`start`](Builder::start) has returned.
    ///
    /// All listed nodes are voters from the start, so any majority that has the list can work,
    /// whichever nodes are lost at whichever step. But if one of the first nodes has an `id` or
    /// [stays a learner](Builder::stay_learner), the cluster begins with one voter, whom the others
    /// then join. It depends on its first members until three have joined.
    ///
    /// **Once the cluster exists, give the list to [`join`](Builder::join) instead.** Nodes that
    /// have lost their directories cannot tell that from a first start. If they are a majority of
    /// the list and no member answers, they found a second, empty cluster. One alone can pass for a
    /// latecomer, and lose acknowledged writes. Calling `join` as well prevents neither.
    ///
    /// If a member does answer, a new node refuses to start in two cases, unless `join` was called
    /// too. If the cluster already has a member at its address, the node has probably lost its
    /// directory. If the cluster does not expect it, the node was removed, or the list names a
    /// member of another cluster.
    ///
    /// For a node that is already a member, the address is a [`peer`](Builder::peer).
    pub fn bootstrap_with(mut self, address: impl Into<String>) -> Self {
        self.bootstrap_with.push(address.into());
        self
    }

    /// Names the cluster. A new node with [initial members](Builder::bootstrap_with) neither founds a
    /// cluster with nodes that have another token, nor joins theirs. It is not a secret.
    ///
    /// Without this call, a node keeps the token that it last had, and a new one adopts that of its
    /// peers.
    pub fn cluster_token(mut self, token: &str) -> Self {
        self.token = Some(crc32fast::hash(token.as_bytes()));
        self
    }

    /// Declares that the addresses given to [`join`](Builder::join) come from permanent settings or
    /// from discovery, and not from an operator who wants this node added. The node still replaces
    /// its former self after it has lost its directory. But it stays out if its address was
    /// [removed](Builder::removed_addresses), or if it has
    /// [initial members](Builder::bootstrap_with) and the cluster does not expect it. With initial
    /// members, it may still found a new cluster while no member answers. And if no running member
    /// remembers its former self, it may vote at once as a latecomer, which can lose writes.
    pub fn join_automatically(mut self) -> Self {
        self.joins_automatically = true;
        self
    }

    /// Keeps nodes at the addresses that `removed` returns from
    /// [joining automatically](Builder::join_automatically), unless an id is
    /// [reserved](crate::Node::reserve) for them. Keep the addresses in the state machine, so that
    /// all members agree. `removed` must not block. While it returns `None`, new nodes wait.
    pub fn removed_addresses(
        mut self,
        removed: impl Fn() -> Option<Vec<String>> + Send + Sync + 'static,
    ) -> Self {
        self.removed = AssertUnwindSafe(Some(Arc::new(removed)));
        self
    }

    /// Tells the node where members are about to move. `moves` maps a member's address to its new
    /// one, and must not block. The cluster expects that member at both, so a node that starts at
    /// either with an empty directory replaces it. Keep the moves in the state machine, so that all
    /// members agree. A member that keeps its directory can move without this.
    #[doc(hidden)]
    pub fn planned_moves(
        mut self,
        moves: impl Fn(&str) -> Option<String> + Send + Sync + 'static,
    ) -> Self {
        self.moves = AssertUnwindSafe(Some(Arc::new(moves)));
        self
    }

    /// Lets `screen` refuse, with a reason, a new node whose address the cluster does not expect.
    /// It must not block. While it returns `None`, such a node waits.
    #[doc(hidden)]
    pub fn screen_unexpected(
        mut self,
        screen: impl Fn(&str) -> Option<Result<(), String>> + Send + Sync + 'static,
    ) -> Self {
        self.screen = AssertUnwindSafe(Some(Arc::new(screen)));
        self
    }

    pub(super) fn intent(&self) -> Intent {
        if !self.join.is_empty() && !self.joins_automatically {
            Intent::Join
        } else if self.bootstrap_with.is_empty() {
            Intent::JoinAutomatically
        } else {
            Intent::Found
        }
    }

    pub(super) fn preferences(&self) -> Preferences {
        Preferences {
            token: self.token,
            takes_seat: self.id.is_none() && self.asks_for_vote,
        }
    }

    /// Adds an address at which a member of this node's cluster is expected. It is not used to
    /// create or to join a cluster.
    ///
    /// A member asks its peers where the others are, which is needed if all of them have moved. It
    /// also refuses to start, or stops, if half of the listed nodes belong to another cluster that
    /// expects a member at its address, or if other clusters have replaced half of its members. If
    /// it has always been alone, as after a restore, one peer in another cluster is enough.
    /// Otherwise, an outdated list does no harm.
    pub fn peer(mut self, address: impl Into<String>) -> Self {
        self.peers.push(address.into());
        self
    }

    /// All addresses at which the settings expect members.
    pub(super) fn listed(&self) -> Vec<String> {
        let mut listed = [&self.join[..], &self.bootstrap_with, &self.peers].concat();
        listed.sort_unstable();
        listed.dedup();
        listed
    }

    /// Replaces a lost member: that member is removed in the same configuration change that makes
    /// this node a voter.
    pub fn replace(mut self, id: NodeId) -> Self {
        self.replace = Some(id);
        self
    }

    /// Keeps the node from requesting promotion to voter, unless it
    /// [replaces](Builder::replace) a member. A new node stays a learner until the leader promotes
    /// it with [`reconfigure`](crate::Node::reconfigure). A node that is already a voter keeps its
    /// vote.
    ///
    /// If such a node loses its directory, it joins under a new id, but the old id stays a member.
    /// That member never answers and is never upgraded, so it blocks new commands and versions.
    /// [`Node::status`](crate::Node::status) lists both ids at the node's address:
    /// [`remove`](crate::Node::remove) the one that is not the `id` of the node running there.
    pub fn stay_learner(mut self) -> Self {
        self.asks_for_vote = false;
        self
    }

    /// Sets the id of a new node, which must be higher than that of every earlier member. By
    /// default, the cluster assigns one.
    pub fn id(mut self, id: NodeId) -> Self {
        self.id = Some(id);
        self
    }

    /// Sets the node's unit of time, 100 ms by default. A leader sends a heartbeat every tick, and
    /// the other nodes elect a new leader after 10 to 20 ticks without a heartbeat. All nodes
    /// should use the same tick, and an election timeout should be many times longer than a disk
    /// write or a round trip. Opening a connection may take ten ticks plus one second, within a
    /// range of 2 to 20 seconds.
    ///
    /// A value below one millisecond or above one day is replaced by that limit.
    pub fn tick(mut self, tick: Duration) -> Self {
        self.tick = tick.clamp(Duration::from_millis(1), Duration::from_hours(24));
        self
    }

    /// Keeps the [cluster's version](Machine::CLUSTER_VERSIONS) from rising above `version` while
    /// this node is a member, so that the members can still be rolled back to the previous program.
    /// A version that is already higher stays as it is.
    pub fn max_cluster_version(mut self, version: u32) -> Self {
        self.versions = Versions::new(&M::CLUSTER_VERSIONS, Some(version));
        self
    }

    /// Sets what the node does if the members' states [diverge](crate::divergence). By default, it
    /// reports that, and [refuses](OnDivergence::Refuse) to answer while it is outvoted.
    pub fn on_divergence(mut self, response: OnDivergence) -> Self {
        self.on_divergence = response;
        self
    }

    /// Sets the timeout of commands and reads, 10 seconds by default.
    pub fn patience(mut self, patience: Duration) -> Self {
        self.patience = patience;
        self
    }

    /// Sets how long a new node waits to join or to create a cluster, before [`start`](Builder::start)
    /// fails. By default there is no limit, so the nodes can start in any order.
    pub fn join_timeout(mut self, timeout: Duration) -> Self {
        self.join_timeout = timeout;
        self
    }

    /// Takes a snapshot after `entries` entries or `bytes` bytes of entries, whichever comes first.
    /// The log keeps the last `kept_entries` entries that the snapshot covers, for nodes that are
    /// slightly behind. The defaults are 100 000 entries, 64 MiB, and 10 000 entries.
    ///
    /// The log frees only whole [segments](WalSettings), so it usually keeps more.
    pub fn snapshots(mut self, entries: u64, bytes: u64, kept_entries: u64) -> Self {
        self.saves.snapshots = Limits { entries, bytes };
        self.kept_entries = kept_entries;
        self
    }

    /// Sets only the last argument of [`snapshots`](Builder::snapshots). The others do not apply to
    /// a state machine that [keeps its own state](Machine::save).
    pub fn kept_entries(mut self, kept_entries: u64) -> Self {
        self.kept_entries = kept_entries;
        self
    }

    /// Calls `open` in place of [`Machine::open`], with the same rules. Use this to pass settings to
    /// a state machine that [keeps its own state](Machine::save), such as the size of its cache.
    /// They must not affect the results of commands.
    pub fn open_machine(
        mut self,
        open: impl Fn(&Path) -> io::Result<(M, Option<Vec<u8>>)> + Send + Sync + 'static,
    ) -> Self {
        self.open_machine = AssertUnwindSafe(Arc::new(open));
        self
    }

    /// Saves the state after `entries` entries or `bytes` bytes of entries, whichever comes first.
    /// This applies only to a state machine that [keeps its own state](Machine::save) and so needs
    /// no periodic snapshots. The defaults are 20 000 entries and 16 MiB. No commands are applied
    /// during a save. After a crash, the node reapplies all entries since the last save.
    pub fn saves(mut self, entries: u64, bytes: u64) -> Self {
        self.saves.saves = Limits { entries, bytes };
        self
    }
}
