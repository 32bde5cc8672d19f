//! Initial members that are killed at any step of founding their cluster.
//!
//! A step is a write to a connection. The seed decides who is killed at which step, and how it
//! returns. The nodes have real threads and files, so the order of their steps varies between runs.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use raft_node::transport::{MemoryTransport, Transport};
use raft_node::{Node, StartErrorKind};
use tokio::io::{AsyncRead, AsyncWrite, DuplexStream, ReadBuf};
use tokio::sync::watch;
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::{Instant, sleep, timeout};

use crate::nodes::{List, Site, until, within};

const NAMES: [&str; 5] = ["a", "b", "c", "d", "e"];
const TIME: Duration = Duration::from_secs(60);

/// A transport or a stream that falls silent when its node has no steps left.
#[derive(Clone)]
struct Mortal<T> {
    inner: T,
    steps: watch::Sender<usize>,
    /// Steps count once this file exists. Before that, the node has only sent probes.
    first_file: PathBuf,
}

impl Mortal<MemoryTransport> {
    fn wrap(&self, inner: DuplexStream) -> Mortal<DuplexStream> {
        Mortal {
            inner,
            steps: self.steps.clone(),
            first_file: self.first_file.clone(),
        }
    }
}

impl Transport for Mortal<MemoryTransport> {
    type Stream = Mortal<DuplexStream>;
    type Listener = <MemoryTransport as Transport>::Listener;

    async fn listen(&self, address: &str) -> io::Result<(Self::Listener, String)> {
        self.inner.listen(address).await
    }

    async fn accept(&self, listener: &mut Self::Listener) -> io::Result<(Self::Stream, String)> {
        let (stream, from) = self.inner.accept(listener).await?;
        Ok((self.wrap(stream), from))
    }

    async fn connect(&self, address: &str) -> io::Result<Self::Stream> {
        Ok(self.wrap(self.inner.connect(address).await?))
    }
}

impl AsyncRead for Mortal<DuplexStream> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_read(context, buffer)
    }
}

impl AsyncWrite for Mortal<DuplexStream> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        if self.first_file.exists() {
            self.steps
                .send_modify(|left| *left = left.saturating_sub(1));
        }
        if *self.steps.borrow() == 0 {
            return Poll::Ready(Err(io::ErrorKind::BrokenPipe.into()));
        }
        Pin::new(&mut self.inner).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_shutdown(context)
    }
}

/// What a node has seen before it was killed.
#[derive(Default)]
struct Life {
    /// Its cluster and its id, if it got that far.
    identity: Option<(u64, u64)>,
    has_written: bool,
}

#[derive(Clone)]
struct Hosts {
    site: Arc<Site>,
    size: usize,
}

impl Hosts {
    fn new(size: usize) -> Self {
        Hosts {
            site: Arc::new(Site::new()),
            size,
        }
    }

    async fn start(self, at: usize, steps: watch::Sender<usize>) -> Node<List> {
        let transport = Mortal {
            inner: self.site.network().clone(),
            steps,
            first_file: self.site.directory(NAMES[at]).join("charter"),
        };
        let began = Instant::now();
        loop {
            let mut node = self.site.at(NAMES[at]).join_automatically();
            for name in &NAMES[..self.size] {
                let address = format!("{name}:1");
                node = node.bootstrap_with(&address).join(address);
            }
            match node
                .transport(transport.clone())
                .join_timeout(TIME)
                .start()
                .await
            {
                Ok(node) => return node,
                // The killed node may still be closing its files.
                Err(why) if why.kind() == StartErrorKind::Locked && began.elapsed() < TIME => {
                    sleep(Duration::from_millis(5)).await;
                }
                Err(why) => panic!("{why}"),
            }
        }
    }

    fn spawn(&self, at: usize) -> JoinHandle<Node<List>> {
        tokio::spawn(self.clone().start(at, watch::Sender::new(usize::MAX)))
    }

    /// Runs a node that tries to write its position, and kills it at its `step`.
    async fn run_until(self, at: usize, step: usize) -> Life {
        let (steps, mut left) = watch::channel(step);
        let (mut node, mut life) = (None, Life::default());
        let living = async {
            let node = node.insert(self.start(at, steps).await);
            life.identity = Some((node.cluster(), node.id()));
            life.has_written = node.propose(at as u64).await.is_ok();
        };
        tokio::select! {
            () = living => {}
            _ = left.wait_for(|left| *left == 0) => {}
        }
        if let Some(node) = node {
            node.stop().await;
        }
        life
    }

    async fn wipe(&self, at: usize) {
        let directory = self.site.directory(NAMES[at]);
        let lock = std::fs::File::open(directory.join("lock")).expect("the node has run");
        let began = Instant::now();
        while lock.try_lock().is_err() {
            assert!(began.elapsed() < TIME, "the killed node keeps its lock");
            sleep(Duration::from_millis(5)).await;
        }
        drop(lock);
        std::fs::remove_dir_all(directory).expect("the directory is not in use");
    }
}

async fn started(starting: Vec<JoinHandle<Node<List>>>) -> Vec<Node<List>> {
    let mut nodes = Vec::new();
    for node in starting {
        nodes.push(node.await.expect("the node starts"));
    }
    nodes
}

/// Loses a minority. Each 16 consecutive seeds try all variants of one step.
async fn lose_a_minority(seed: usize) {
    let [is_large, is_wiped, has_latecomers, is_restarted] =
        [1, 2, 4, 8].map(|bit| seed & bit != 0);
    let (size, step) = (if is_large { 5 } else { 3 }, 1 + seed / 16);
    let (hosts, lost) = (Hosts::new(size), size / 2);
    let early = if has_latecomers { lost + 1 } else { size };

    let launch = |at: usize| tokio::spawn(hosts.clone().run_until(at, step + at * (seed % 7)));
    let mut dying = JoinSet::new();
    for at in 0..lost {
        let life = launch(at);
        dying.spawn(async move { (at, life.await.expect("the node runs")) });
    }
    let (restarting, first_life) = (hosts.clone(), is_restarted.then(|| launch(lost)));
    let mut starting = vec![tokio::spawn(async move {
        if let Some(life) = first_life {
            life.await.expect("the node runs");
        }
        restarting.spawn(lost).await.expect("the node starts")
    })];
    starting.extend((lost + 1..early).map(|at| hosts.spawn(at)));
    let (mut lives, mut late) = (BTreeMap::new(), early..size);
    while let Some(life) = dying.join_next().await {
        lives.extend([life.expect("the node runs")]);
        starting.extend(late.next().map(|at| hosts.spawn(at)));
    }
    let majority = started(starting).await;
    let writing = async { while majority[0].propose(100).await.is_err() {} };
    timeout(TIME, writing)
        .await
        .expect("the majority accepts a write");

    for at in (0..lost).filter(|_| is_wiped) {
        hosts.wipe(at).await;
    }
    let returned = started((0..lost).map(|at| hosts.spawn(at)).collect()).await;
    let all = || returned.iter().chain(&majority);
    for node in all() {
        assert_eq!(node.cluster(), majority[0].cluster());
        until(node, |now| {
            now.voters.len() == size && all().all(|it| now.voters.contains(&it.id()))
        })
        .await;
        let written = within(TIME, || node.read(|list| list.0.clone())).await;
        assert!(written.contains(&100), "{written:?}");
        for (at, life) in (0..).zip(lives.values()) {
            assert!(!life.has_written || written.contains(&at), "{written:?}");
        }
    }
    for (node, life) in returned.iter().zip(lives.values()) {
        if let Some((cluster, id)) = life.identity {
            assert_eq!(cluster, node.cluster());
            // A latecomer that nobody has heard from leaves its seat vacant.
            if has_latecomers || life.has_written || !is_wiped {
                assert_eq!(id != node.id(), is_wiped, "the id was {id}");
            }
        }
    }
    for node in all() {
        node.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn any_majority_accepts_writes_and_the_lost_members_return_to_it() {
    let is_exhaustive = std::env::var("CI_ALL").is_ok_and(|it| it == "1");
    let mut seeds = match std::env::var("FOUNDING_SEED").as_deref() {
        Ok("all") => (0..16 * 100).collect(),
        Ok(seed) => vec![seed.parse().expect("the seed is a number, or `all`")],
        _ if is_exhaustive => (0..48).map(|at| at * 15).collect(),
        _ => (0..8).map(|at| at * 61).collect::<Vec<usize>>(),
    }
    .into_iter();
    let run = |seed| async move { (seed, tokio::spawn(lose_a_minority(seed)).await) };
    let mut running: JoinSet<_> = seeds.by_ref().take(8).map(run).collect();
    while let Some(ended) = running.join_next().await {
        let (seed, result) = ended.expect("the inner task catches a panic");
        assert!(
            result.is_ok(),
            "replay: FOUNDING_SEED={seed} cargo test -p raft-node --test claims founding"
        );
        if let Some(seed) = seeds.next() {
            running.spawn(run(seed));
        }
    }
}

/// Starts two of three nodes, and stops both as soon as one is a member. Returns its position.
async fn stop_after_the_choice(hosts: &Hosts) -> usize {
    let start = |at| hosts.clone().start(at, watch::Sender::new(usize::MAX));
    let (at, node) = tokio::select! {
        node = start(0) => (0, node),
        node = start(1) => (1, node),
    };
    node.stop().await;
    at
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wiped_node_does_not_get_its_seat_back_from_nodes_that_never_heard_from_it() {
    let hosts = Hosts::new(3);
    let first = stop_after_the_choice(&hosts).await;
    hosts.wipe(1 - first).await;
    // Without this node, two empty directories would look like a first start.
    let _first = started(vec![hosts.spawn(first)]).await;
    let nodes = started(vec![hosts.spawn(1 - first), hosts.spawn(2)]).await;
    assert_eq!(nodes[0].id(), 4);
}
