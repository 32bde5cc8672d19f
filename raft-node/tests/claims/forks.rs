//! Nodes whose logs contradict each other, because a voter has started from an old copy.

use std::collections::BTreeSet;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use raft_node::transport::{MemoryTransport, Transport};
use raft_node::wal::WalSettings;
use raft_node::{Builder, Fork, Machine, Node, StartErrorKind, StateMachine, offline};
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex, split};
use tokio::time::{sleep, timeout};

use crate::identity::copy;
use crate::nodes::{List, Site, until, within};

const PATIENCE: Duration = Duration::from_secs(60);

/// The pairs of nodes between which frames vanish, although their connections stay open.
type Cuts = Arc<Mutex<BTreeSet<(char, char)>>>;

#[derive(Clone)]
struct Lossy {
    network: MemoryTransport,
    name: char,
    cuts: Cuts,
}

impl Transport for Lossy {
    type Stream = DuplexStream;
    type Listener = <MemoryTransport as Transport>::Listener;

    async fn listen(&self, address: &str) -> io::Result<(Self::Listener, String)> {
        self.network.listen(address).await
    }

    async fn accept(&self, listener: &mut Self::Listener) -> io::Result<(DuplexStream, String)> {
        self.network.accept(listener).await
    }

    async fn connect(&self, address: &str) -> io::Result<DuplexStream> {
        let (mut replies, mut to_peer) = split(self.network.connect(address).await?);
        let (own, relay) = duplex(1 << 20);
        let (mut questions, mut to_node) = split(relay);
        let peer = address.chars().next().unwrap();
        let (pair, cuts) = (
            (self.name.min(peer), self.name.max(peer)),
            self.cuts.clone(),
        );
        let forward = async move {
            let mut frames = vec![0; 1 << 20];
            while let length @ 1.. = questions.read(&mut frames).await? {
                if !cuts.lock().unwrap().contains(&pair) {
                    to_peer.write_all(&frames[..length]).await?;
                }
            }
            io::Result::Ok(())
        };
        tokio::spawn(async move {
            tokio::select! {
                _ = forward => {}
                _ = tokio::io::copy(&mut replies, &mut to_node) => {}
            }
        });
        Ok(own)
    }
}

struct Cluster {
    site: Site,
    cuts: Cuts,
}

impl Cluster {
    fn node(&self, name: char) -> Builder<List, Lossy> {
        let log = WalSettings {
            segment_bytes: 4096,
            ..WalSettings::default()
        };
        let node = self.site.at(&name.to_string()).log(log);
        let node = node.patience(PATIENCE);
        let node = if name == 'a' { node } else { node.join("a:1") };
        node.snapshots(20, 1 << 20, 0).transport(Lossy {
            network: self.site.network().clone(),
            name,
            cuts: self.cuts.clone(),
        })
    }

    async fn start(&self, name: char) -> Node<List> {
        self.node(name).start().await.expect("the node starts")
    }

    fn cut(&self, pairs: &[(char, char)]) {
        *self.cuts.lock().unwrap() = pairs.iter().copied().collect();
    }

    /// Makes `a` have the list `[1, 2]`, and the others `[1, 3]`. `a` is left without contact.
    async fn forked() -> (Self, [Node<List>; 3]) {
        Self::forked_after(async |_, _| {}).await
    }

    /// `more` lets `a` and `c` do more that `c` then forgets.
    async fn forked_after(
        more: impl AsyncFnOnce(&Node<List>, &Node<List>),
    ) -> (Self, [Node<List>; 3]) {
        let cluster = Cluster {
            site: Site::new(),
            cuts: Cuts::default(),
        };
        let a = cluster.start('a').await;
        let (b, c) = (cluster.start('b').await, cluster.start('c').await);
        within(PATIENCE, || a.propose(1)).await;
        for node in [&a, &b, &c] {
            until(node, |it| it.voters.len() == 3 && it.reachable.len() == 3).await;
            assert_eq!(list(node).await, [1]);
        }
        a.stop().await;
        copy(&cluster.site, "a", "early");
        let a = cluster.start('a').await;
        until(&a, |it| it.reachable.len() == 3).await;
        until(&b, |it| it.reachable.len() == 3).await;
        c.stop().await;
        copy(&cluster.site, "c", "old");
        cluster.cut(&[('a', 'b'), ('b', 'c')]);
        let c = cluster.start('c').await;
        within(PATIENCE, || a.propose(2)).await;
        more(&a, &c).await;
        c.stop().await;
        copy(&cluster.site, "old", "c");
        cluster.cut(&[('a', 'b'), ('a', 'c')]);
        let c = cluster.start('c').await;
        within(PATIENCE, || b.propose(3)).await;
        assert_eq!(list(&c).await, [1, 3]);
        (cluster, [a, b, c])
    }
}

async fn list(node: &Node<List>) -> Vec<u64> {
    within(PATIENCE, || node.read(|list| list.0.clone())).await
}

/// A request for a transfer is sent only once, and is lost if the node knows no leader.
async fn lead(node: &Node<List>) {
    for _ in 0..10 {
        list(node).await;
        if node.lead(node.id()).await.is_ok() {
            return;
        }
    }
    panic!("node {} does not become the leader", node.id());
}

async fn until_fork<M: Machine>(node: &Node<M>, is_right: impl Fn(Option<Fork>) -> bool) {
    let waiting = async {
        while !is_right(node.fork()) {
            sleep(Duration::from_millis(5)).await;
        }
    };
    let waited = timeout(PATIENCE, waiting).await;
    waited.unwrap_or_else(|_| panic!("node {} reports {:?}", node.id(), node.fork()));
}

/// Writes until these nodes have compacted everything that they have now.
async fn compact(nodes: [&Node<List>; 2]) {
    let last = nodes[0].status().await.unwrap().last;
    for node in nodes {
        while node.status().await.unwrap().first <= last + 1 {
            within(PATIENCE, || node.propose(0)).await;
        }
    }
}

async fn assert_cut_off(a: &Node<List>) {
    // This is 50 heartbeats, after which a leader that talks to `a` would have sent its snapshot.
    let read = timeout(Duration::from_secs(1), a.read(|_| ())).await;
    assert!(!matches!(read, Ok(Ok(()))));
    assert_eq!(a.read_stale(|list| list.0.clone()).await.unwrap(), [1, 2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fork_is_noticed_on_an_old_connection_and_outlasts_its_evidence() {
    let (cluster, [a, b, c]) = Cluster::forked().await;
    cluster.cut(&[('a', 'c')]);
    // If `c` leads, nothing would make `a` and `b` talk.
    lead(&b).await;
    assert_cut_off(&a).await;
    until_fork(&a, |it| it.is_some()).await;
    compact([&b, &c]).await;
    b.stop().await;
    let b = cluster.start('b').await;
    lead(&b).await;
    assert_cut_off(&a).await;
    assert!(a.fork().is_some_and(|it| !it.is_outvoted));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_outvoted_node_keeps_its_data_until_it_is_replaced() {
    let (cluster, [a, b, c]) = Cluster::forked().await;
    cluster.cut(&[]);
    assert_cut_off(&a).await;
    until_fork(&a, |it| it.is_some_and(|it| it.is_outvoted)).await;
    for node in [&b, &c] {
        let names_a = |it: Fork| !it.is_outvoted && it.peers.into_values().eq(["a:1"]);
        until_fork(node, |it| it.is_some_and(names_a)).await;
    }

    // A new member has never seen the evidence.
    compact([&b, &c]).await;
    let d = cluster
        .site
        .at("d")
        .join("b:1")
        .stay_learner()
        .start()
        .await
        .unwrap();
    until_fork(&d, |it| it.is_some()).await;
    assert_cut_off(&a).await;

    a.stop().await;
    let refusal = cluster.node('a').start().await.err().expect("it stays out");
    assert_eq!(refusal.kind(), StartErrorKind::LostEntries);
    let kept = offline::salvage(&cluster.site.directory("a"), |it: &List, _| it.0.clone());
    assert_eq!(kept.unwrap(), [1, 2]);

    within(PATIENCE, || b.remove(a.id())).await;
    for node in [&b, &c, &d] {
        until_fork(node, |it| it.is_none()).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fork_is_noticed_although_the_majority_has_compacted_it() {
    let (cluster, [a, b, c]) = Cluster::forked().await;
    compact([&b, &c]).await;
    // After a restart, only a file can tell what the compacted entries were.
    b.stop().await;
    c.stop().await;
    cluster.cut(&[('a', 'b'), ('a', 'c')]);
    let _majority = tokio::join!(cluster.start('b'), cluster.start('c'));
    cluster.cut(&[]);
    until_fork(&a, |it| it.is_some_and(|it| it.is_outvoted)).await;
    assert_cut_off(&a).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fork_is_noticed_although_the_outvoted_node_has_compacted_it() {
    // With a higher term and a longer log, `a` would win an election.
    let (cluster, [a, b, c]) = Cluster::forked_after(async |a, c| {
        for node in [c, a].repeat(5) {
            lead(node).await;
        }
        compact([a, c]).await;
    })
    .await;
    cluster.cut(&[]);
    until_fork(&a, |it| it.is_some()).await;
    assert_eq!([list(&b).await, list(&c).await], [[1, 3], [1, 3]]);
}

#[tokio::test(flavor = "multi_thread")]
async fn two_old_copies_do_not_elect_each_other_beside_a_newer_node() {
    let site = Site::new();
    let node = |name: &str| site.at(name).patience(PATIENCE);
    let a = node("a").start().await.unwrap();
    let b = node("b").join("a:1").start().await.unwrap();
    let c = node("c").join("a:1").start().await.unwrap();
    within(PATIENCE, || a.propose(1)).await;
    until(&b, |it| it.voters.len() == 3).await;
    until(&c, |it| it.voters.len() == 3).await;
    for other in [b, c] {
        other.stop().await;
    }
    for name in ["b", "c"] {
        copy(&site, name, &format!("old {name}"));
    }
    let (b, c) = (
        node("b").start().await.unwrap(),
        node("c").start().await.unwrap(),
    );
    // A node stores that a write is committed together with the next one.
    for number in [2, 3] {
        within(PATIENCE, || a.propose(number)).await;
    }
    for node in [b, c, a] {
        node.stop().await;
    }

    // The slow clock leaves the first elections to the others.
    let a = node("a")
        .tick(Duration::from_millis(150))
        .start()
        .await
        .unwrap();
    for name in ["b", "c"] {
        copy(&site, &format!("old {name}"), name);
    }
    let (b, _c) = (
        node("b").start().await.unwrap(),
        node("c").start().await.unwrap(),
    );
    assert_eq!(list(&b).await, [1, 2, 3]);
    assert_eq!(a.fork(), None);
}

/// A restore on every host does this, if the cluster keeps its token.
#[tokio::test(flavor = "multi_thread")]
async fn a_node_is_heard_again_once_its_id_belongs_to_a_log_that_agrees() {
    let (cluster, [a, b, c]) = Cluster::forked().await;
    // Without a majority, `b` ends its term, and no leader remembers what `a` has acknowledged.
    c.stop().await;
    until(&b, |it| it.leader.is_none()).await;
    cluster.cut(&[]);
    until_fork(&b, |it| it.is_some()).await;
    a.stop().await;
    copy(&cluster.site, "early", "a");
    let a = cluster.start('a').await;
    assert_eq!(list(&a).await, [1, 3]);
    assert_eq!([a.fork(), b.fork()], [None, None]);
}

static GATE: Mutex<()> = Mutex::new(());

/// The command `true` waits while `GATE` is locked.
#[derive(Default, Serialize, Deserialize)]
struct Gated(u64);

impl StateMachine for Gated {
    type Command = bool;
    type Output = ();

    fn apply(&mut self, waits: bool) {
        drop(waits.then(|| GATE.lock()));
    }
}

#[tokio::test(flavor = "multi_thread")]
#[expect(clippy::await_holding_lock, reason = "only the node's thread waits")]
async fn a_node_that_replays_its_log_is_not_outvoted_by_the_voters_of_its_snapshot() {
    let site = Site::new();
    let node = |name: &str| {
        let node = site.node_with::<Gated>(name).listen(format!("{name}:1"));
        node.patience(PATIENCE).snapshots(40, 1 << 20, 0)
    };
    let a = node("a").start().await.unwrap();
    let b = node("b").join("a:1").stay_learner().start().await.unwrap();
    while b.counters().snapshots_taken == 0 {
        within(PATIENCE, || b.propose(false)).await;
    }
    b.stop().await;
    a.stop().await;
    copy(&site, "a", "only voter");

    let a = node("a").start().await.unwrap();
    let b = node("b").start().await.unwrap();
    within(PATIENCE, || b.propose(true)).await;
    let c = node("c").join("a:1").start().await.unwrap();
    until(&b, |it| it.voters.len() == 3).await;
    for node in [a, b, c] {
        node.stop().await;
    }

    copy(&site, "only voter", "a");
    let a = node("a").start().await.unwrap();
    for _ in 0..20 {
        within(PATIENCE, || a.propose(false)).await;
    }
    let gate = GATE.lock().unwrap();
    let b = node("b").start().await.unwrap();
    until_fork(&b, |it| it.is_some()).await;
    assert_eq!(b.status().await.unwrap().voters, [a.id()]);
    drop(gate);
    until(&b, |it| it.voters.len() == 3).await;
    assert!(!b.fork().unwrap().is_outvoted);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_from_when_a_node_was_the_only_voter_stops_once_it_meets_the_others() {
    let site = Site::new();
    let node = |name: &str| site.at(name).patience(PATIENCE);
    node("a").start().await.unwrap().stop().await;
    copy(&site, "a", "only voter");
    let a = node("a").start().await.unwrap();
    let b = node("b").join("a:1").start().await.unwrap();
    let c = node("c").join("a:1").start().await.unwrap();
    for node in [&a, &b, &c] {
        until(node, |it| it.voters.len() == 3).await;
    }
    within(PATIENCE, || b.propose(1)).await;
    for node in [a, b, c] {
        node.stop().await;
    }

    copy(&site, "only voter", "a");
    let a = node("a").start().await.unwrap();
    within(PATIENCE, || a.propose(2)).await;
    let b = node("b").start().await.unwrap();
    let c = node("c").start().await.unwrap();
    let why = timeout(PATIENCE, a.stopped()).await.expect("it stops");
    assert!(why.to_string().contains("This node is outvoted"), "{why}");
    assert_eq!([list(&b).await, list(&c).await], [[1], [1]]);
}
