//! Members notice when their states differ, and only then.

use std::cell::Cell;
use std::collections::{HashMap, HashSet};

use harness::{TIMEOUT, poll};
use raft_node::divergence::OnDivergence;
use raft_node::once::{Keyed, Once};
use raft_node::testing::{NodeFailed, SteppedCluster};
use raft_node::{Error, Node, Reason, StateMachine, StopKind};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use crate::nodes::{Site, until};

#[derive(Serialize, Deserialize)]
enum Command {
    Open(u32),
    /// Is not deterministic.
    ListSeats,
    /// Depends on the program.
    Charge,
}

#[derive(Default, Serialize, Deserialize)]
struct Plain {}

#[derive(Default, Serialize, Deserialize)]
struct Extended {
    #[serde(default)]
    added: u32,
}

#[derive(Default, Serialize, Deserialize)]
struct Hall<const PRICE: u32, E = Plain> {
    rows: HashMap<u32, (HashSet<u32>, E)>,
    listed: Vec<(u32, u32)>,
    takings: u32,
}

impl<const PRICE: u32, E> StateMachine for Hall<PRICE, E>
where
    E: Default + Serialize + DeserializeOwned + Send + 'static,
{
    type Command = Command;
    type Output = ();
    const VERSION: u32 = 2;
    const IS_QUICK: bool = true;

    fn apply(&mut self, command: Command) {
        let seats: HashSet<u32> = (0..30).collect();
        match command {
            Command::Open(row) => _ = self.rows.insert(row % 5, (seats, E::default())),
            Command::ListSeats => self.listed.extend((0..).zip(seats)),
            Command::Charge => self.takings += PRICE,
        }
    }
}

#[test]
fn a_stepped_cluster_fails_at_the_first_command_that_diverges() -> Result<(), NodeFailed> {
    for size in [1, 3] {
        let mut cluster = SteppedCluster::<Once<Hall<1>>>::new(size)?;
        cluster.propose(1, &Keyed::new(Command::Charge, None))?;
        cluster.run(20)?;
        let entry = cluster.log_range(1)?.1 + 2;
        let batch = [Command::Open(1), Command::ListSeats, Command::ListSeats];
        cluster.propose_together(1, &batch.map(|it| Keyed::new(it, None)))?;
        if size == 1 {
            cluster.settle()?;
            cluster.kill(1)?;
            cluster.restart(1)?;
        }
        let why = cluster.run(50).unwrap_err().why;
        assert!(
            why.contains(&format!("diverged at entry {entry}.")),
            "{why}"
        );
        cluster.ignore_divergence();
        cluster.propose(1, &Keyed::new(Command::ListSeats, None))?;
        cluster.run(20)?;
    }
    Ok(())
}

#[test]
fn an_upgrade_with_a_new_field_fails_only_once_a_rule_differs() -> Result<(), NodeFailed> {
    let mut cluster = SteppedCluster::<Hall<1>, Hall<2, Extended>>::new(3)?;
    cluster.run(20)?;
    cluster.kill(3)?;
    for row in 0..60 {
        cluster.propose(1, &Command::Open(row))?;
        cluster.settle()?;
    }
    cluster.upgrade(2)?;
    cluster.restart(3)?;
    cluster.run(50)?;
    cluster.propose(1, &Command::Open(0))?;
    cluster.run(20)?;
    cluster.propose(1, &Command::Charge)?;
    let why = cluster.run(20).unwrap_err().why;
    assert!(why.contains("in `takings`"), "{why}");
    Ok(())
}

mod stored {
    #[derive(serde::Serialize, serde::Deserialize)]
    pub(super) struct Team {
        pub(super) members: Vec<u32>,
    }
}

thread_local! {
    /// The number of members that were serialized.
    static WRITTEN: Cell<usize> = const { Cell::new(0) };
}

/// Is written as a list, in the order of the set.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(into = "stored::Team", from = "stored::Team")]
struct Team<const IS_ORDERED: bool>(HashSet<u32>);

impl<const IS_ORDERED: bool> From<Team<IS_ORDERED>> for stored::Team {
    fn from(team: Team<IS_ORDERED>) -> Self {
        WRITTEN.set(WRITTEN.get() + team.0.len());
        let members = team.0.into_iter().collect();
        stored::Team { members }
    }
}

impl<const IS_ORDERED: bool> From<stored::Team> for Team<IS_ORDERED> {
    fn from(team: stored::Team) -> Self {
        Team(team.members.into_iter().collect())
    }
}

impl<const IS_ORDERED: bool> StateMachine for Team<IS_ORDERED> {
    /// A new member. `None` removes an arbitrary one, which is not deterministic.
    type Command = Option<u32>;
    type Output = ();
    const IS_ORDERED: bool = IS_ORDERED;

    fn apply(&mut self, member: Option<u32>) {
        match member {
            Some(member) => self.0.insert(member),
            None => self.0.remove(&self.0.iter().next().copied().unwrap()),
        };
    }
}

fn team<const IS_ORDERED: bool>(size: u32) -> Result<SteppedCluster<Team<IS_ORDERED>>, NodeFailed> {
    let mut cluster = SteppedCluster::new(3)?;
    for member in 0..size {
        cluster.propose(1, &Some(member))?;
        cluster.settle()?;
    }
    Ok(cluster)
}

#[test]
fn the_order_of_a_list_counts_only_on_request() {
    assert!(team::<false>(30).is_ok());
    let why = team::<true>(30).err().unwrap().why;
    assert!(why.contains("diverged"), "{why}");
}

#[test]
fn a_large_state_is_hashed_less_often_and_its_last_command_is_still_checked() {
    const SIZE: usize = 600;
    let mut cluster = team::<false>(600).unwrap();
    // Hashing after every entry would write 1.5 times this number, and snapshots write an eighth.
    assert!(WRITTEN.get() < SIZE * SIZE * 3 / 4, "{}", WRITTEN.get());
    cluster.propose_together(1, &[None; 3]).unwrap();
    let why = cluster.run(50).unwrap_err().why;
    assert!(
        why.contains("diverged") && why.contains("`members`"),
        "{why}"
    );
}

async fn start<M: StateMachine>(site: &Site, name: &str, response: OnDivergence) -> Node<M> {
    let node = site.node_with(name).listen(format!("{name}:1"));
    let node = node.patience(TIMEOUT).on_divergence(response);
    let node = if name == "one" {
        node
    } else {
        node.join("one:1")
    };
    let node = node.start().await.unwrap();
    node.joined().await.unwrap();
    node
}

/// Waits for a comparison that has begun after this call.
async fn compared<M: StateMachine>(node: &Node<M>) {
    let count = || node.counters().state_comparisons;
    let wanted = count() + 2;
    poll::until("a comparison", async || (count() >= wanted).then_some(())).await;
}

#[tokio::test]
async fn an_idle_cluster_notices_a_forgotten_version_and_only_the_minority_stops() {
    let site = Site::new();
    let one = start::<Hall<1>>(&site, "one", OnDivergence::Stop).await;
    let two = start::<Hall<1>>(&site, "two", OnDivergence::Stop).await;
    let odd = start::<Hall<2, Extended>>(&site, "odd", OnDivergence::Stop).await;
    until(&one, |status| status.voters.len() == 3).await;
    one.propose(Command::Open(1)).await.unwrap();
    compared(&odd).await;
    assert_eq!(odd.divergence(), None);

    let before = one.status().await.unwrap().applied;
    one.propose(Command::Charge).await.unwrap();
    let reason = timeout(TIMEOUT, odd.stopped()).await.unwrap();
    assert_eq!(reason.kind(), StopKind::Diverged);
    let found = odd.diverged().await.unwrap();
    assert_eq!(found.groups, [vec![one.id(), two.id()], vec![odd.id()]]);
    assert_eq!(found.field.as_deref(), Some("takings"));
    assert!(*found.entries.end() > before, "{found}");

    compared(&one).await;
    assert!(one.divergence().is_some() && one.counters().divergences > 0);
    poll::eventually(async || one.remove(odd.id()).await).await;
    assert_eq!(one.divergence(), None);
}

#[tokio::test]
async fn a_busy_cluster_notices_a_list_in_the_order_of_a_set_and_keeps_running() {
    let site = Site::new();
    let one = start::<Hall<1>>(&site, "one", OnDivergence::Report).await;
    let two = start::<Hall<1>>(&site, "two", OnDivergence::Report).await;
    let aside = site.node_with::<Hall<2>>("aside").stay_learner();
    let aside = aside.on_divergence(OnDivergence::Ignore).join("one:1");
    let aside = aside.start().await.unwrap();
    let load = async {
        for row in 0..u32::MAX {
            one.propose(Command::Open(row)).await.unwrap();
            one.propose(Command::Charge).await.unwrap();
        }
    };
    let check = async {
        compared(&two).await;
        assert_eq!(two.divergence(), None);
        two.propose(Command::ListSeats).await.unwrap();
        let found = timeout(TIMEOUT, two.diverged()).await.unwrap().unwrap();
        assert_eq!(found.groups, [[one.id()], [two.id()]]);
        assert!(*found.entries.start() > 1, "{found}");
        compared(&two).await;
        assert_eq!(two.counters().divergences, 1);
    };
    tokio::select! {
        () = load => unreachable!("the load outlasts the check"),
        () = check => {}
    }
    assert_eq!(aside.counters().state_comparisons, 0);
}

/// From version 3 on, a node takes a snapshot when it stops.
#[derive(Default, Serialize, Deserialize)]
struct Till<const PRICE: u32> {
    takings: u32,
}

impl<const PRICE: u32> StateMachine for Till<PRICE> {
    type Command = ();
    type Output = ();
    const VERSION: u32 = 3;

    fn apply(&mut self, (): ()) {
        self.takings += PRICE;
    }
}

#[tokio::test]
async fn a_rollback_heals_a_node_that_knew_of_its_divergence() {
    for response in [
        OnDivergence::Refuse,
        OnDivergence::Report,
        OnDivergence::Stop,
    ] {
        let site = Site::new();
        let one = start::<Till<1>>(&site, "one", response).await;
        let _two = start::<Till<1>>(&site, "two", response).await;
        let canary = start::<Till<2>>(&site, "canary", response).await;
        one.propose(()).await.unwrap();
        timeout(TIMEOUT, canary.diverged()).await.unwrap().unwrap();
        canary.stop().await;
        let healed = start::<Till<1>>(&site, "canary", response).await;
        let read = poll::eventually(async || healed.read(|till| till.takings).await).await;
        assert_eq!(read, 1);
    }
}

#[tokio::test]
async fn by_default_an_outvoted_node_refuses_to_answer_but_votes_and_can_be_backed_up() {
    let (site, default) = (Site::new(), OnDivergence::default());
    let one = start::<Till<1>>(&site, "one", default).await;
    let two = start::<Till<1>>(&site, "two", default).await;
    let odd = start::<Till<2>>(&site, "odd", default).await;
    until(&odd, |status| status.voters.len() == 3).await;
    one.propose(()).await.unwrap();
    let is_outvoted = async || odd.divergence().filter(|it| it.groups[0].len() == 2);
    poll::until("a comparison of all three", is_outvoted).await;
    let refuses = async || {
        let read = odd.read(|_| ()).await;
        for result in [read, odd.catch_up().await, odd.propose(()).await] {
            let Err(Error::NotDone(why @ Reason::Diverged(_))) = result else {
                panic!("{result:?}");
            };
            assert!(why.to_string().contains("roll it back"), "{why}");
        }
    };
    refuses().await;
    assert_eq!(odd.read_stale(|till| till.takings).await, Ok(2));
    odd.backup(site.directory("backup")).await.unwrap();

    // Now no majority lacks the odd node, and no comparison shows that it is outvoted.
    one.stop().await;
    let read = poll::eventually(async || two.read(|till| till.takings).await).await;
    assert_eq!(read, 1);
    two.propose(()).await.unwrap();
    compared(&odd).await;
    refuses().await;

    odd.stop().await;
    let odd = start::<Till<2>>(&site, "odd", default).await;
    let read = odd.read(|till| till.takings).await;
    assert!(
        matches!(read, Err(Error::NotDone(Reason::Diverged(_)))),
        "{read:?}"
    );
}

#[tokio::test]
async fn a_node_answers_again_once_those_that_differ_are_removed() {
    let (site, default) = (Site::new(), OnDivergence::default());
    let one = start::<Till<1>>(&site, "one", default).await;
    let two = start::<Till<2>>(&site, "two", default).await;
    until(&one, |status| status.voters.len() == 2).await;
    one.propose(()).await.unwrap();
    timeout(TIMEOUT, one.diverged()).await.unwrap().unwrap();
    assert!(one.propose(()).await.is_err());
    poll::eventually(async || one.remove(two.id()).await).await;
    assert_eq!(one.read(|till| till.takings).await, Ok(1));
}
