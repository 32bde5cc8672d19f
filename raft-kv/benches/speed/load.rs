//! The clients of a healthy cluster. They all call the leader, which answers fastest in both
//! programs.

use std::time::{Duration, Instant};

use bytes::Bytes;
use raft_kv_server::proto::etcdserverpb::kv_client::KvClient;
use raft_kv_server::proto::etcdserverpb::lease_client::LeaseClient;
use raft_kv_server::proto::etcdserverpb::request_op::Request;
use raft_kv_server::proto::etcdserverpb::{
    LeaseGrantRequest, LeaseKeepAliveRequest, LeaseRevokeRequest, PutResponse, RangeRequest,
    RangeResponse, RequestOp, TxnRequest, TxnResponse,
};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;

use super::Result;
use super::cluster::{Cluster, Dataset, TIMEOUT};

/// The number of pages in a list, and of keys in a page.
pub(crate) const PAGES: usize = 40;
pub(crate) const PAGE_KEYS: usize = 500;

/// Creates the keys of the cluster's dataset.
pub(crate) async fn fill(cluster: &mut Cluster) -> Result<()> {
    /// The number of clients, and the number of puts in each of their transactions.
    const CLIENTS: usize = 4;
    const PUTS: usize = 128;
    let leader = cluster.leader().await?;
    let mut clients = JoinSet::new();
    for at in 0..CLIENTS {
        let mut client = KvClient::new(cluster.connect(leader).await?);
        let dataset = cluster.dataset.clone();
        clients.spawn(async move {
            for first in (at * PUTS..dataset.keys).step_by(CLIENTS * PUTS) {
                let numbers = dataset.order[first..].iter().copied().take(PUTS);
                client.txn(txn(&dataset, numbers)).await?;
            }
            Result::Ok(())
        });
    }
    clients
        .join_all()
        .await
        .into_iter()
        .collect::<Result<()>>()?;
    cluster.settle().await
}

/// A transaction that puts these keys.
fn txn(dataset: &Dataset, numbers: impl IntoIterator<Item = usize>) -> TxnRequest {
    let puts = numbers.into_iter().map(|number| RequestOp {
        request: Some(Request::RequestPut(dataset.put(number))),
    });
    TxnRequest {
        success: puts.collect(),
        ..TxnRequest::default()
    }
}

/// What each client does with a random key.
#[derive(Clone, Copy)]
pub(crate) enum Operation {
    Put,
    /// A transaction with one put.
    Txn,
    LinearizableRead,
    /// A linearizable read of [`PAGE_KEYS`] adjacent keys.
    List,
}

/// The result of [`run`].
pub(crate) struct Throughput {
    pub(crate) per_second: f64,
    /// The processor time of all members for each operation, in seconds. It includes the background
    /// work that follows.
    pub(crate) cpu_time: f64,
}

impl Throughput {
    /// Ends a round of `count` operations. At its `start`, the members had used `cpu_before`.
    pub(crate) async fn of(
        cluster: &Cluster,
        count: f64,
        start: Instant,
        cpu_before: f64,
    ) -> Result<Self> {
        let per_second = count / start.elapsed().as_secs_f64();
        cluster.settle().await?;
        let cpu_time = (cluster.cpu_time()? - cpu_before) / count;
        Ok(Throughput {
            per_second,
            cpu_time,
        })
    }
}

/// Runs clients for `duration`. Each has its own connection, and awaits each answer.
pub(crate) async fn run(
    cluster: &mut Cluster,
    operation: Operation,
    clients: usize,
    duration: Duration,
) -> Result<Throughput> {
    let path = match operation {
        Operation::Put => "/etcdserverpb.KV/Put",
        Operation::Txn => "/etcdserverpb.KV/Txn",
        Operation::LinearizableRead | Operation::List => "/etcdserverpb.KV/Range",
    };
    let leader = cluster.leader().await?;
    let mut connected = Vec::new();
    for _ in 0..clients {
        connected.push(cluster.client(leader, path).await?);
    }
    let (cpu_before, start) = (cluster.cpu_time()?, Instant::now());
    let mut running = JoinSet::new();
    for mut client in connected {
        let dataset = cluster.dataset.clone();
        let mut random = StdRng::from_rng(&mut cluster.random);
        running.spawn(async move {
            let mut count = 0.0;
            while start.elapsed() < duration {
                let number = random.random_range(0..dataset.keys);
                match operation {
                    Operation::Put => _ = client.call::<PutResponse>(&dataset.put(number)).await?,
                    Operation::Txn => {
                        client.call::<TxnResponse>(&txn(&dataset, [number])).await?;
                    }
                    Operation::List => {
                        let first = number.min(dataset.keys - PAGE_KEYS);
                        let request = RangeRequest {
                            range_end: Dataset::key(first + PAGE_KEYS),
                            ..get(first)
                        };
                        expect_keys(&client.call(&request).await?, PAGE_KEYS)?;
                    }
                    Operation::LinearizableRead => {
                        expect_keys(&client.call(&get(number)).await?, 1)?;
                    }
                }
                count += 1.0;
            }
            Result::Ok(count)
        });
    }
    let counts = timeout(duration + TIMEOUT, running.join_all()).await?;
    let count: f64 = counts.into_iter().sum::<Result<f64>>()?;
    Throughput::of(cluster, count, start, cpu_before).await
}

/// A linearizable read of one key.
pub(crate) fn get(number: usize) -> RangeRequest {
    RangeRequest {
        key: Dataset::key(number),
        ..RangeRequest::default()
    }
}

pub(crate) fn expect_keys(response: &RangeResponse, expected: usize) -> Result<()> {
    match response.kvs.len() {
        found if found == expected => Ok(()),
        found => Err(format!("a read returned {found} keys, not {expected}").into()),
    }
}

/// The processor time of all members for a list, in seconds.
pub(crate) struct ListCost {
    pub(crate) all_pages: f64,
    /// The average of the pages after the first.
    pub(crate) later_page: f64,
}

/// Lists the first [`PAGES`] pages of all keys as Kubernetes does: each later page starts after the
/// last key, at the revision of the first page.
pub(crate) async fn list(cluster: &mut Cluster) -> Result<ListCost> {
    /// Linux counts processor time in steps of 10 ms, so short lists are repeated for this long.
    const MIN_DURATION: Duration = Duration::from_millis(700);
    let leader = cluster.leader().await?;
    let mut client = KvClient::new(cluster.connect(leader).await?);
    let keys = cluster.dataset.keys;
    let (mut lists, mut later_pages, mut first_time, mut later_time) = (0.0, 0.0, 0.0, 0.0);
    let start = Instant::now();
    while start.elapsed() < MIN_DURATION {
        // Each list has a revision of its own, so that it cannot reuse the count of an earlier one.
        client.put(cluster.dataset.put(0)).await?;
        let mut request = RangeRequest {
            range_end: Dataset::key(keys),
            limit: PAGE_KEYS.try_into()?,
            ..get(0)
        };
        let before = cluster.cpu_time()?;
        let mut after_first = before;
        for done in (0..keys).step_by(PAGE_KEYS).take(PAGES) {
            let page = client.range(request.clone()).await?.into_inner();
            expect_keys(&page, PAGE_KEYS.min(keys - done))?;
            if usize::try_from(page.count) != Ok(keys - done) {
                return Err(
                    format!("a page counts {} keys, not {}", page.count, keys - done).into(),
                );
            }
            let last = page.kvs.last().ok_or("a page is empty")?;
            request.key = Bytes::from([&last.key[..], b"\0"].concat());
            if done == 0 {
                request.revision = page.header.ok_or("a page has no header")?.revision;
                after_first = cluster.cpu_time()?;
            } else {
                later_pages += 1.0;
            }
        }
        first_time += after_first - before;
        later_time += cluster.cpu_time()? - after_first;
        lists += 1.0;
    }
    cluster.settle().await?;
    Ok(ListCost {
        all_pages: (first_time + later_time) / lists,
        later_page: later_time / later_pages,
    })
}

/// Renews a lease and puts a key in turn, and awaits each answer. Returns the latencies of each
/// renewal and the put after it.
pub(crate) async fn renew_and_put(cluster: &mut Cluster) -> Result<Vec<(Duration, Duration)>> {
    const DURATION: Duration = Duration::from_millis(500);
    let leader = cluster.leader().await?;
    let channel = cluster.connect(leader).await?;
    let (mut leases, mut kv) = (LeaseClient::new(channel.clone()), KvClient::new(channel));
    let granted = leases.lease_grant(LeaseGrantRequest { ttl: 600, id: 0 });
    let id = granted.await?.into_inner().id;
    let (requests, stream) = mpsc::channel(1);
    // etcd sends the stream's headers only with the first answer.
    requests.send(LeaseKeepAliveRequest { id }).await?;
    let answers = leases.lease_keep_alive(ReceiverStream::new(stream));
    let mut answers = answers.await?.into_inner();
    answers.message().await?;

    let (mut latencies, start) = (Vec::new(), Instant::now());
    while start.elapsed() < DURATION {
        let sent = Instant::now();
        requests.send(LeaseKeepAliveRequest { id }).await?;
        let answer = timeout(TIMEOUT, answers.message()).await??;
        if answer.is_none_or(|answer| answer.ttl <= 0) {
            return Err("a lease was not renewed".into());
        }
        let renewal = sent.elapsed();
        let number = cluster.random.random_range(0..cluster.dataset.keys);
        let sent = Instant::now();
        kv.put(cluster.dataset.put(number)).await?;
        latencies.push((renewal, sent.elapsed()));
    }
    leases.lease_revoke(LeaseRevokeRequest { id }).await?;
    Ok(latencies)
}
