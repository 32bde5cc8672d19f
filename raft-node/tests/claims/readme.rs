//! Follows the instructions of the README and of the module `backup` to the letter.

use std::fs;
use std::time::Duration;

use harness::TIMEOUT;
use harness::poll::eventually;
use raft_node::transport::MemoryTransport;
use raft_node::{Builder, Error, Machine, Node, Reason, StartErrorKind, StateMachine, backup};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::nodes::{List, Site, until};

/// Several times as long as two nodes wait for a third before they found a cluster.
const LONG_OUTAGE: Duration = Duration::from_secs(4);

/// Fails if the instructions have changed, so that the rehearsal must change with them.
#[track_caller]
fn says(words: &str) {
    let steps = include_str!("../../src/backup.rs").replace("//!", "");
    let flatten = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    let text = flatten(include_str!("../../README.md")) + &flatten(&steps);
    assert!(text.contains(&flatten(words)), "nobody says: {words}");
}

/// The README's function for real machines, on a network in memory.
fn configure<M: Machine>(
    site: &Site,
    host: &str,
    is_founding: bool,
) -> Builder<M, MemoryTransport> {
    says(
        r#"let members = ["a.example:7000", "b.example:7000", "c.example:7000"];
        let add = if is_founding { Builder::bootstrap_with } else { Builder::join };
        members.into_iter().fold(node, add).start().await"#,
    );
    let node = site.node_with(host).patience(TIMEOUT);
    let node = node.listen(format!("{host}.example:7000"));
    let members = ["a.example:7000", "b.example:7000", "c.example:7000"];
    let add = if is_founding {
        Builder::bootstrap_with
    } else {
        Builder::join
    };
    members.into_iter().fold(node, add)
}

async fn start_all<M: Machine>(site: &Site, is_founding: bool) -> [Node<M>; 3] {
    let start = |host| configure(site, host, is_founding).start();
    let nodes = <[_; 3]>::from(tokio::join!(start("a"), start("b"), start("c")));
    let nodes = nodes.map(Result::unwrap);
    for node in &nodes {
        node.joined().await.unwrap();
    }
    nodes
}

/// Creates a cluster that has sold seat 7, writes a backup, and stops all nodes.
async fn stopped_cluster() -> Site {
    let site = Site::new();
    says("Set `is_founding` by hand, and only to create the cluster.");
    let nodes = start_all::<List>(&site, true).await;
    nodes[2].propose(7).await.unwrap();
    let file = site.directory("backup");
    eventually(async || nodes[2].backup(&file).await).await;
    for node in &nodes {
        node.stop().await;
    }
    site
}

fn lose(site: &Site, hosts: &[&str]) {
    for host in hosts {
        fs::remove_dir_all(site.directory(host)).unwrap();
    }
}

/// Starts `a` and `b`, and checks that they get no cluster.
async fn two_empty_nodes_only_wait(site: &Site) {
    says("Leave it off for every later start, including automatic restarts.");
    let start = |host| configure::<List>(site, host, false).join_timeout(LONG_OUTAGE);
    for started in <[_; 2]>::from(tokio::join!(start("a").start(), start("b").start())) {
        let kind = started.err().map(|error| error.kind());
        assert_eq!(kind, Some(StartErrorKind::TimedOut));
    }
}

async fn all_have_the_data(nodes: &[Node<List>]) {
    for node in nodes {
        until(node, |it| it.voters.len() == 3 && it.members.len() == 3).await;
        let list = eventually(async || node.read(Clone::clone).await).await;
        assert_eq!(list, List(vec![7]));
    }
}

/// Carries out steps 2 to 5. The restored node is `c`, which starts last.
async fn follow_the_steps(site: &Site, create: impl FnOnce()) {
    says("On every machine, move the node's directory aside, if it still has one.");
    for host in ["a", "b", "c"] {
        let directory = site.directory(host);
        if directory.exists() {
            fs::rename(&directory, directory.with_extension("aside")).unwrap();
        }
    }
    says("On one machine only, call [`restore`] or [`recover`]");
    create();
    says(
        "Start all nodes, in any order, with [`join`](crate::Builder::join) for every member's \
         address and without [`bootstrap_with`]",
    );
    two_empty_nodes_only_wait(site).await;
    all_have_the_data(&start_all(site, false).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_has_lost_its_directory_replaces_its_old_membership() {
    let site = stopped_cluster().await;
    lose(&site, &["a"]);
    says("waits until the others have a majority, and replaces its old membership");
    all_have_the_data(&start_all(&site, false).await).await;
}

/// Founds a cluster with `a` and `b`, while `c` has never run.
async fn found_without_c(site: &Site) -> [Node<List>; 2] {
    let start = |host| configure(site, host, true).start();
    let nodes = <[_; 2]>::from(tokio::join!(start("a"), start("b"))).map(Result::unwrap);
    for node in &nodes {
        node.joined().await.unwrap();
    }
    nodes
}

/// Starts a node without `is_founding`, and returns why it is still waiting after `time`.
async fn reason_to_wait(site: &Site, host: &str, time: Duration) -> String {
    let node = configure::<List>(site, host, false).join_timeout(time);
    let error = node.start().await.err().expect("the node waits");
    assert_eq!(error.kind(), StartErrorKind::TimedOut);
    error.to_string()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wiped_node_waits_even_if_the_only_running_member_has_never_heard_from_it() {
    let site = Site::new();
    let [a, b] = found_without_c(&site).await;
    b.stop().await;
    let c = configure::<List>(&site, "c", true).start().await.unwrap();
    c.joined().await.unwrap();
    c.propose(7).await.unwrap();
    a.stop().await;
    c.stop().await;
    lose(&site, &["c"]);

    let start = |host| configure::<List>(&site, host, false).start();
    let b = start("b").await.unwrap();
    says("waits until the others have a majority");
    reason_to_wait(&site, "c", LONG_OUTAGE).await;
    let (a, c) = tokio::join!(start("a"), start("c"));
    all_have_the_data(&[a.unwrap(), b, c.unwrap()]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_latecomer_that_only_joins_is_told_how_to_complete_the_majority() {
    let site = Site::new();
    let [a, b] = found_without_c(&site).await;
    a.propose(7).await.unwrap();
    a.stop().await;

    let why = reason_to_wait(&site, "c", LONG_OUTAGE).await;
    let advice = "if no member has ever run at this address, first stop all other nodes that have \
        no data, or together they could found an empty cluster. Then start this node once with the \
        list of initial members (`Builder::bootstrap_with`), and start the others again when its \
        `start` has returned";
    assert!(why.contains(advice), "{why}");
    // `b` still holds the request to join, and must not add `c` a second time.
    let c = configure::<List>(&site, "c", true).start().await.unwrap();
    c.joined().await.unwrap();
    let list = eventually(async || c.read(Clone::clone).await).await;
    assert_eq!(list, List(vec![7]));

    c.stop().await;
    let start = |host| configure::<List>(&site, host, false).start();
    all_have_the_data(&[start("a").await.unwrap(), b, start("c").await.unwrap()]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_advice_to_a_latecomer_founds_nothing_if_the_last_member_with_data_fails() {
    let site = Site::new();
    let [a, b] = found_without_c(&site).await;
    a.propose(7).await.unwrap();
    b.stop().await;
    lose(&site, &["b"]);
    let why = reason_to_wait(&site, "c", LONG_OUTAGE).await;
    assert!(why.contains("stop all other nodes that have no"), "{why}");

    a.stop().await;
    let start = |host, is_founding| configure::<List>(&site, host, is_founding);
    let alone = start("c", true).join_timeout(LONG_OUTAGE).start().await;
    assert_eq!(
        alone.err().expect("it waits").kind(),
        StartErrorKind::TimedOut
    );
    let a = start("a", false).start().await.unwrap();
    let c = start("c", true).start().await.unwrap();
    all_have_the_data(&[a, start("b", false).start().await.unwrap(), c]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_whose_first_start_lacks_is_founding_are_told_to_found_the_cluster() {
    let site = Site::new();
    let wait = |host| reason_to_wait(&site, host, 2 * LONG_OUTAGE);
    for why in <[_; 2]>::from(tokio::join!(wait("a"), wait("b"))) {
        assert!(
            why.contains("Only if this cluster has never existed, found it"),
            "{why}"
        );
        // The manual of raft-kv recognises the advice to a latecomer by this name.
        assert!(!why.contains("bootstrap_with"), "{why}");
    }
    start_all::<List>(&site, true).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_that_wait_for_a_lost_majority_point_to_the_steps_for_recovery() {
    let site = stopped_cluster().await;
    lose(&site, &["a", "b"]);
    let wait = |host| reason_to_wait(&site, host, 2 * LONG_OUTAGE);
    for why in <[_; 2]>::from(tokio::join!(wait("a"), wait("b"))) {
        assert!(why.contains("`raft_node::backup`"), "{why}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn two_nodes_without_directories_found_no_cluster_and_the_survivor_is_recovered() {
    let site = stopped_cluster().await;
    lose(&site, &["a", "b"]);
    two_empty_nodes_only_wait(&site).await;
    let survivor = configure::<List>(&site, "c", false).start().await.unwrap();
    two_empty_nodes_only_wait(&site).await;

    says("If a majority has lost its directories, or you need to restore a backup, follow");
    says("Stop all nodes, and keep them from restarting.");
    survivor.stop().await;
    follow_the_steps(&site, || {
        backup::recover::<List>(&site.directory("c.aside"), &site.directory("c")).unwrap();
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restored_node_may_start_last() {
    let site = stopped_cluster().await;
    follow_the_steps(&site, || {
        backup::restore::<List>(&site.directory("backup"), &site.directory("c")).unwrap();
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn two_nodes_that_keep_founding_do_create_an_empty_cluster_even_with_join() {
    let site = stopped_cluster().await;
    lose(&site, &["a", "b"]);
    says("two nodes that have lost their directories found an empty cluster while the third");
    let start = |host| configure::<List>(&site, host, true).join("c.example:7000");
    let (a, b) = tokio::join!(start("a").start(), start("b").start());
    let (a, _b) = (a.unwrap(), b.unwrap());
    let list = eventually(async || a.read(Clone::clone).await).await;
    assert_eq!(list, List::default());
}

#[derive(Default, Serialize, Deserialize)]
struct Hall<C>(Vec<C>);

impl<C: Default + Serialize + DeserializeOwned + Send + 'static> StateMachine for Hall<C> {
    type Command = C;
    type Output = ();
    const VERSION: u32 = 2;

    fn apply(&mut self, command: C) {
        self.0.push(command);
    }
}

#[derive(Default, Serialize, Deserialize)]
enum Old {
    #[default]
    Sell,
}

#[derive(Default, Serialize, Deserialize)]
enum New {
    #[default]
    Sell,
    Refund,
}

#[tokio::test(flavor = "multi_thread")]
async fn the_old_id_of_a_wiped_learner_blocks_an_upgrade_until_it_is_removed_as_the_error_says() {
    let site = Site::new();
    let voter = site.node_with::<Hall<Old>>("a").listen("a.example:7000");
    let voter = voter.start().await.unwrap();
    let learner = configure::<Hall<Old>>(&site, "b", false).stay_learner();
    let learner = learner.start().await.unwrap();
    learner.propose(Old::Sell).await.unwrap();
    learner.stop().await;
    voter.stop().await;
    lose(&site, &["b"]);

    let upgraded = |host| configure::<Hall<New>>(&site, host, false);
    let voter = upgraded("a").start().await.unwrap();
    let successor = upgraded("b").stay_learner().start().await.unwrap();
    successor.propose(New::Sell).await.unwrap();
    let refusal = voter.propose(New::Refund).await.unwrap_err();
    assert!(
        matches!(refusal, Error::NotDone(Reason::Incompatible { .. })),
        "{refusal}"
    );
    let advice = format!("call `Node::remove({})`", learner.id());
    assert!(refusal.to_string().contains(&advice), "{refusal}");

    says("[`remove`] the one that the node running there does not report as its own");
    let mut members = voter.status().await.unwrap().members;
    members.retain(|_, address| address == successor.address());
    members.remove(&successor.id());
    assert_eq!(members.into_keys().collect::<Vec<_>>(), [learner.id()]);
    voter.remove(learner.id()).await.unwrap();
    eventually(async || voter.propose(New::Refund).await).await;
}
