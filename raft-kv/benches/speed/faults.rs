//! What clients see after a member is killed.

use std::time::{Duration, Instant};

use raft_kv_server::proto::etcdserverpb::kv_client::KvClient;
use tokio::task::JoinSet;
use tokio::time::{interval, sleep};

use super::Result;
use super::cluster::{Cluster, MEMBERS, TIMEOUT};
use super::load::{self, Operation};

/// The interval between a client's attempts, and so the resolution of the results.
const RETRY_INTERVAL: Duration = Duration::from_millis(5);

/// Kills the leader right after a write. Returns the time until a survivor acknowledges a new one.
///
/// A put that a survivor forwards to the dead leader may hang for seconds. The client therefore
/// does not await its puts, so that the result does not depend on a client's timeout.
pub(crate) async fn failover(cluster: &mut Cluster) -> Result<Duration> {
    let leader = cluster.leader().await?;
    let mut survivors = Vec::new();
    for member in (0..MEMBERS).filter(|member| *member != leader) {
        let mut client = KvClient::new(cluster.connect(member).await?);
        client.put(cluster.dataset.put(0)).await?;
        survivors.push(client);
    }
    let killed = Instant::now();
    cluster.members[leader].kill()?;
    let (mut attempts, mut ticks) = (JoinSet::new(), interval(RETRY_INTERVAL));
    let pause = loop {
        tokio::select! {
            _ = ticks.tick() => {
                survivors.rotate_left(1);
                let (mut client, put) = (survivors[0].clone(), cluster.dataset.put(0));
                attempts.spawn(async move { client.put(put).await });
            }
            Some(Ok(Ok(_))) = attempts.join_next() => break killed.elapsed(),
        }
        if killed.elapsed() > TIMEOUT {
            return Err("the survivors accept no writes".into());
        }
    };
    drop(attempts);
    start_again(cluster, leader).await?;
    Ok(pause)
}

/// Kills a follower that has recent writes. Returns the time from its next start until it answers a
/// linearizable read.
pub(crate) async fn restart(cluster: &mut Cluster) -> Result<Duration> {
    load::run(cluster, Operation::Put, 64, Duration::from_millis(300)).await?;
    let follower = (cluster.leader().await? + 1) % MEMBERS;
    cluster.members[follower].kill()?;
    start_again(cluster, follower).await
}

/// Starts a member that was killed, and returns the time until it answers a linearizable read.
async fn start_again(cluster: &mut Cluster, member: usize) -> Result<Duration> {
    cluster.members[member].wait()?;
    let start = Instant::now();
    start_and_read(cluster, member).await?;
    let elapsed = start.elapsed();
    cluster.settle().await?;
    Ok(elapsed)
}

/// Starts a member that has exited, and waits until it answers a linearizable read.
pub(crate) async fn start_and_read(cluster: &mut Cluster, member: usize) -> Result<()> {
    let start = Instant::now();
    cluster.members[member].restart()?;
    while let Err(error) = read(cluster, member).await {
        cluster.members[member].check_running()?;
        if start.elapsed() > TIMEOUT {
            return Err(format!("a restarted member does not answer: {error}").into());
        }
        sleep(RETRY_INTERVAL).await;
    }
    Ok(())
}

async fn read(cluster: &Cluster, member: usize) -> Result<()> {
    let mut client = KvClient::new(cluster.connect(member).await?);
    let last = load::get(cluster.dataset.keys - 1);
    load::expect_keys(client.range(last).await?.get_ref(), 1)
}
