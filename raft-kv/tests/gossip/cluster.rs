//! Real members in one process, with sockets and files.

use std::time::Duration;

use clap::Parser;
use harness::free_address;
use harness::poll::eventually;
use raft_kernel::Change;
use raft_kv_gossip::repair::Health;
use raft_kv_gossip::{Args, Report};
use raft_kv_server::proto::etcdserverpb::MemberPromoteRequest;
use raft_kv_server::proto::etcdserverpb::cluster_client::ClusterClient;
use raft_kv_server::server::Settings;
use raft_node::{Error, Reason};
use tempfile::TempDir;

use crate::store::Store;

struct Cluster {
    root: TempDir,
    options: &'static str,
    stores: Vec<Store>,
}

impl Cluster {
    /// Starts one member in each of these zones. Ids start at 1.
    async fn new(zones: &str, options: &'static str) -> Self {
        let root = tempfile::tempdir().expect("there is a temporary directory");
        let mut cluster = Cluster {
            root,
            options,
            stores: Vec::new(),
        };
        for (id, zone) in (1..).zip(zones.chars()) {
            cluster.start(id, zone).await;
        }
        cluster
    }

    /// Starts or restarts a member, on a new port.
    async fn start(&mut self, id: u64, zone: char) {
        let line = format!("test --gossip-period 50ms --zone {zone} {}", self.options);
        let others = self
            .stores
            .iter()
            .flat_map(|store| ["--discover", store.peer_address()]);
        let args = Args::parse_from(line.split_whitespace().chain(others));
        let mut settings = Settings::new(self.root.path().join(id.to_string()));
        // With port 0, another test could take the TCP port while this member runs its discovery.
        settings.peers = free_address();
        settings.heartbeat = Duration::from_millis(30);
        let store = Box::pin(Store::start(&args, settings)).await;
        self.stores.push(store.expect("the member starts"));
    }

    fn take(&mut self, id: u64) -> Store {
        let at = self.stores.iter().position(|store| store.server.id() == id);
        self.stores.remove(at.expect("the member is running"))
    }

    /// Waits for a leader whose report meets a condition.
    async fn until(&self, condition: impl Fn(&Report) -> bool) -> Report {
        eventually(async || {
            let reports: Vec<_> = self
                .stores
                .iter()
                .map(|store| store.gossip.report())
                .collect();
            let found = reports
                .iter()
                .find(|it| !it.steps.is_empty() && condition(it));
            found.cloned().ok_or_else(|| format!("{reports:#?}"))
        })
        .await
    }

    /// Waits until all running members are ready, and `voters` of them vote.
    async fn settled(&self, voters: usize) -> Report {
        self.until(|report| {
            let is_ready = |id| health(report, id) == Some(Health::Ready);
            self.stores.iter().all(|store| is_ready(store.server.id()))
                && report
                    .voters()
                    .into_iter()
                    .filter(|id| is_ready(*id))
                    .count()
                    == voters
        })
        .await
    }
}

fn health(report: &Report, id: u64) -> Option<Health> {
    report.members.get(&id)?.health
}

async fn stops_as_removed(store: &Store) {
    let why = tokio::time::timeout(Duration::from_secs(60), store.server.stopped_because()).await;
    assert!(why.expect("the member stops").contains("removed"));
}

#[tokio::test]
async fn a_lost_leader_is_replaced_and_returns_as_a_learner() {
    let mut cluster = Cluster::new("aaaa", "--replace-after 300ms").await;
    let lost = cluster.settled(3).await.id;
    cluster.take(lost).stop().await;
    let is_replaced = |report: &Report| !report.voters().contains(&lost);
    let voters = cluster.until(is_replaced).await.voters();
    cluster.start(lost, 'a').await;
    assert_eq!(cluster.settled(3).await.voters(), voters);
}

#[tokio::test]
async fn a_vote_moves_to_a_new_zone() {
    let mut cluster = Cluster::new("aab", "").await;
    cluster.settled(3).await;
    cluster.start(4, 'c').await;
    cluster
        .until(|report| matches!(report.voters()[..], [_, 3, 4]))
        .await;
}

#[tokio::test]
async fn a_removed_node_that_returns_stops() {
    let mut cluster = Cluster::new("aa", "--remove-after 2s").await;
    cluster.take(2).stop().await;
    cluster
        .until(|report| report.repairs == ["2 is removed"])
        .await;
    cluster.start(2, 'a').await;
    stops_as_removed(&cluster.stores[1]).await;
    assert_eq!(cluster.stores[0].gossip.report().members.len(), 1);
}

#[tokio::test]
async fn a_running_learner_notices_its_removal() {
    let cluster = Cluster::new("aa", "").await;
    cluster.stores[0]
        .server
        .remove_member(2)
        .await
        .expect("member 2 is removed");
    stops_as_removed(&cluster.stores[1]).await;
}

#[tokio::test]
async fn a_voter_that_answers_the_leader_is_kept_whatever_gossip_says() {
    let mut cluster = Cluster::new("aaa", "--replace-after 1s").await;
    cluster.settled(3).await;
    cluster.start(4, 'a').await;
    cluster.start(5, 'a').await;
    let mute = cluster.take(3);
    mute.gossip.stop().await;
    // Member 5 really does stop. How long it has been away shows when we have waited long enough.
    cluster.take(5).stop().await;
    let long = Some(Health::Away(Duration::from_secs(2)));
    let report = cluster.until(|report| health(report, 5) > long).await;
    assert_eq!(report.voters(), [1, 2, 3]);
}

#[tokio::test]
async fn a_plan_from_another_term_or_configuration_is_dropped() {
    let cluster = Cluster::new("aaa", "--no-repair promote").await;
    cluster.settled(1).await;
    let [leader, learner] = [0, 1].map(|at| cluster.stores[at].server.member().node());
    let is_dropped = |result| matches!(result, Err(Error::NotDone(Reason::Impossible(_))));
    let seen = leader.replication().await.expect("member 1 leads");
    let mut earlier = seen.clone();
    earlier.term -= 1;
    let promote = [Change::AddVoter(2)];
    assert!(is_dropped(leader.reconfigure(&earlier, &promote).await));
    assert!(is_dropped(learner.reconfigure(&seen, &promote).await));
    assert!(is_dropped(
        leader.reconfigure(&seen, &[Change::AddVoter(9)]).await
    ));
    assert_eq!(
        leader.reconfigure(&seen, &[Change::Remove(3)]).await,
        Ok(())
    );
    assert!(is_dropped(leader.reconfigure(&seen, &promote).await));
}

#[tokio::test]
async fn an_operator_can_promote_a_learner() {
    let cluster = Cluster::new("aa", "--no-repair promote").await;
    cluster.settled(1).await;
    let mut client = ClusterClient::new(cluster.stores[0].server.services());
    eventually(async || {
        let promoted = client.member_promote(MemberPromoteRequest { id: 2 }).await;
        promoted.map_err(|status| status.to_string())
    })
    .await;
    cluster.settled(2).await;
}

#[tokio::test]
async fn a_new_node_does_not_choose_between_two_clusters() {
    let (one, other) = (Cluster::new("a", "").await, Cluster::new("a", "").await);
    let list = [&one, &other]
        .map(|it| it.stores[0].peer_address())
        .join(",");
    let args = Args::parse_from(["test", "--discover", &list]);
    let prepared = args
        .prepare(&one.root.path().join("new"), "127.0.0.1:0")
        .await;
    assert!(prepared.is_err_and(|why| why.contains("different clusters")));
}

#[tokio::test]
async fn members_that_all_restart_at_new_addresses_find_each_other() {
    let mut cluster = Cluster::new("aaa", "").await;
    cluster.settled(3).await;
    while let Some(store) = cluster.stores.pop() {
        store.stop().await;
    }
    // The file does not exist yet, so discovery at startup finds nothing.
    let file = cluster.root.path().join("nodes");
    let source = format!("file:{}", file.display());
    let args = Args::parse_from(["test", "--gossip-period", "50ms", "--discover", &source]);
    for id in ["1", "2", "3"] {
        let settings = Settings::new(cluster.root.path().join(id));
        let store = Box::pin(Store::start(&args, settings)).await;
        cluster.stores.push(store.expect("the member starts"));
    }
    std::fs::write(file, cluster.stores[0].peer_address()).expect("the directory exists");
    cluster.settled(3).await;
}
