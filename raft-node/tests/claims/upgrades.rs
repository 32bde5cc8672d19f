//! Programs whose types change.

use std::time::{Duration, SystemTime};

use raft_node::once::{Key, KeyError, Keyed, Once};
use raft_node::testing::{NodeFailed, SteppedCluster};
use raft_node::{Context, Machine, Node, StartErrorKind, StateMachine, backup};
use serde::{Deserialize, Serialize};

use crate::nodes::Site;

const LONG: Duration = Duration::from_secs(120);

/// The first program. With version 1, its types are stored by position.
#[derive(Default, Serialize, Deserialize)]
struct Account<const VERSION: u32> {
    euros: i64,
}

#[derive(Serialize, Deserialize)]
enum Order {
    Deposit { euros: i64 },
    Withdraw { euros: i64 },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Receipt {
    euros: i64,
}

impl<const VERSION: u32> StateMachine for Account<VERSION> {
    type Command = Order;
    type Output = Receipt;
    const VERSION: u32 = VERSION;

    fn apply(&mut self, order: Order) -> Receipt {
        self.euros += match order {
            Order::Deposit { euros } => euros,
            Order::Withdraw { euros } => -euros,
        };
        Receipt { euros: self.euros }
    }
}

/// A program with other positions and new fields. Version 3 counts cents instead of euros.
#[derive(Default, Serialize, Deserialize)]
struct Changed<const VERSION: u32> {
    #[serde(default)]
    cents: Option<i64>,
    #[serde(default, skip_serializing_if = "is_zero")]
    euros: i64,
    #[serde(skip)]
    time: Option<SystemTime>,
}

#[expect(
    clippy::trivially_copy_pass_by_ref,
    reason = "serde passes a reference"
)]
fn is_zero(number: &i64) -> bool {
    *number == 0
}

#[derive(Serialize, Deserialize)]
enum ChangedOrder {
    Withdraw {
        euros: i64,
    },
    Deposit {
        #[serde(default)]
        note: String,
        euros: i64,
    },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct ChangedReceipt {
    #[serde(default)]
    time: Option<SystemTime>,
    euros: i64,
}

impl<const VERSION: u32> StateMachine for Changed<VERSION> {
    type Command = ChangedOrder;
    type Output = ChangedReceipt;
    const VERSION: u32 = VERSION;

    fn before_apply(&mut self, context: &Context) {
        self.time = Some(context.time);
    }

    fn migrate(&mut self, version: u32) {
        if version == 3 {
            self.cents = Some(100 * std::mem::take(&mut self.euros));
        }
    }

    fn apply(&mut self, order: ChangedOrder) -> ChangedReceipt {
        let change = match order {
            ChangedOrder::Deposit { euros, .. } => euros,
            ChangedOrder::Withdraw { euros } => -euros,
        };
        match &mut self.cents {
            Some(cents) => *cents += 100 * change,
            None => self.euros += change,
        }
        let euros = self.cents.map_or(self.euros, |cents| cents / 100);
        ChangedReceipt {
            time: self.time,
            euros,
        }
    }
}

fn deposit(euros: i64) -> ChangedOrder {
    let note = String::new();
    ChangedOrder::Deposit { note, euros }
}

fn keyed<C: Serialize>(command: C, key: &str) -> Keyed<C> {
    Keyed::new(command, Key::new(key).ok())
}

async fn start<M: Machine>(site: &Site, name: &str) -> Node<M> {
    site.node_with(name).patience(LONG).start().await.unwrap()
}

#[tokio::test]
async fn data_by_position_is_never_misread_and_can_be_converted() {
    let site = Site::new();
    let one = start::<Once<Account<1>>>(&site, "one").await;
    one.propose(keyed(Order::Deposit { euros: 5 }, "a"))
        .await
        .unwrap()
        .unwrap();
    one.backup(site.directory("old")).await.unwrap();
    one.stop().await;
    let error = backup::restore::<Once<Changed<2>>>(&site.directory("old"), &site.directory("new"));
    assert!(error.unwrap_err().to_string().contains("had 1 fields"));

    let error = site
        .node_with::<Once<Changed<1>>>("one")
        .start()
        .await
        .err()
        .unwrap();
    assert_eq!(error.kind(), StartErrorKind::Incompatible);
    assert!(error.to_string().contains("`Deposit` has moved"), "{error}");
    // Nor does it help to change the version together with the types.
    let started = site.node_with::<Once<Changed<2>>>("one").start().await;
    let why = started.err().unwrap().to_string();
    assert!(why.contains("`Deposit` has moved"), "{why}");

    let one = start::<Once<Account<2>>>(&site, "one").await;
    let retry = one.propose(keyed(Order::Deposit { euros: 5 }, "a")).await;
    assert_eq!(retry, Ok(Ok(Receipt { euros: 5 })));
    one.stop().await;

    // The log still has the first command, but a new member must not get it.
    let one = start::<Once<Changed<2>>>(&site, "one").await;
    let two = site.node_with::<Once<Changed<2>>>("two").patience(LONG);
    let two = two.join(one.address()).start().await.unwrap();
    let receipt = two.propose(keyed(deposit(2), "b")).await.unwrap().unwrap();
    assert_eq!(receipt.euros, 7);

    // The keys, the time and the version survive a restore.
    let file = site.directory("backup");
    two.backup(&file).await.unwrap();
    let too_old = backup::restore::<Once<Account<1>>>(&file, &site.directory("new"));
    assert!(too_old.unwrap_err().is_incompatible());
    backup::restore::<Once<Changed<2>>>(&file, &site.directory("new")).unwrap();
    let new = start::<Once<Changed<2>>>(&site, "new").await;
    assert_eq!(new.propose(keyed(deposit(2), "b")).await, Ok(Ok(receipt)));
}

#[test]
fn a_snapshot_with_more_fields_than_the_state_is_refused() -> Result<(), NodeFailed> {
    #[derive(Default, Serialize, Deserialize)]
    struct Longer(i64, i64);
    impl StateMachine for Longer {
        type Command = Order;
        type Output = Receipt;

        fn apply(&mut self, _: Order) -> Receipt {
            Receipt { euros: 0 }
        }
    }
    let mut cluster = SteppedCluster::<Account<1>, Longer>::new(1)?;
    cluster.upgrade(1)?;
    cluster.take_snapshot(1)?;
    let why = cluster.roll_back(1).unwrap_err().why;
    assert!(
        why.contains("more fields") && why.contains("Account"),
        "{why}"
    );
    Ok(())
}

#[test]
fn commands_go_on_while_the_encoding_changes() -> Result<(), NodeFailed> {
    let mut cluster = SteppedCluster::<Account<1>, Account<2>>::new(3)?;
    let mut requests = Vec::new();
    for node in [3, 2, 1] {
        cluster.upgrade(node)?;
        for _ in 0..30 {
            requests.push(cluster.propose_new(3, &Order::Deposit { euros: 1 })?);
            cluster.run(1)?;
        }
        assert_eq!(cluster.cluster_version(3)?, if node == 1 { 2 } else { 1 });
    }
    cluster.run(20)?;
    assert!(
        requests
            .iter()
            .all(|it| matches!(cluster.new_answer(*it), Some(Ok(_))))
    );
    assert_eq!(cluster.new_machine(1)?.euros, 90);
    Ok(())
}

#[test]
fn a_retry_through_another_program_and_at_another_time_is_recognized() -> Result<(), NodeFailed> {
    let mut cluster = SteppedCluster::<Once<Account<2>>, Once<Changed<2>>>::new(3)?;
    cluster.propose(1, &keyed(Order::Deposit { euros: 5 }, "a"))?;
    cluster.run(5)?;
    cluster.upgrade(2)?;
    cluster.advance_clocks(LONG);
    let retry = cluster.propose_new(2, &keyed(deposit(5), "a"))?;
    let misuse = cluster.propose_new(2, &keyed(deposit(6), "a"))?;
    cluster.run(30)?;
    assert!(matches!(cluster.new_answer(retry), Some(Ok(Ok(receipt))) if receipt.euros == 5));
    assert_eq!(cluster.new_answer(misuse), Some(&Ok(Err(KeyError::Reused))));
    // The new program's outputs, which have a time, do not prevent a rollback.
    cluster.take_snapshot(2)?;
    cluster.roll_back(2)?;
    let retry = cluster.propose(2, &keyed(Order::Deposit { euros: 5 }, "a"))?;
    cluster.run(30)?;
    assert_eq!(cluster.answer(retry), Some(&Ok(Ok(Receipt { euros: 5 }))));
    Ok(())
}

#[test]
fn the_state_is_migrated_once_when_all_nodes_are_upgraded() -> Result<(), NodeFailed> {
    let mut cluster = SteppedCluster::<Account<2>, Changed<3>>::new(3)?;
    cluster.propose(1, &Order::Deposit { euros: 5 })?;
    for node in 1..=3 {
        cluster.run(50)?;
        assert!(node == 1 || cluster.new_machine(1)?.cents.is_none());
        cluster.upgrade(node)?;
    }
    cluster.run(50)?;
    cluster.upgrade(2)?;
    cluster.run(50)?;
    for node in 1..=3 {
        assert_eq!(cluster.new_machine(node)?.cents, Some(500));
    }
    let why = cluster.roll_back(2).unwrap_err().why;
    assert!(
        why.contains("up to 2") && why.contains("version 3"),
        "{why}"
    );
    Ok(())
}

#[test]
fn a_program_that_is_too_old_is_told_so_although_its_types_differ_too() -> Result<(), NodeFailed> {
    let files = tempfile::tempdir().unwrap();
    let mut cluster = SteppedCluster::<Changed<3>, Account<2>>::with_files(1, files.path())?;
    cluster.run(5)?;
    let why = cluster.upgrade(1).unwrap_err().why;
    assert!(
        why.contains("too old") && !why.contains("position"),
        "{why}"
    );
    Ok(())
}

#[test]
fn the_time_comes_from_the_leader_and_never_goes_backwards() -> Result<(), NodeFailed> {
    let mut cluster = SteppedCluster::<Changed<2>>::new(3)?;
    let at = |seconds| SystemTime::UNIX_EPOCH + Duration::from_secs(seconds);
    cluster.set_clock(2, at(9999));
    for (clock, expected) in [(100, 100), (50, 100), (101, 101)] {
        cluster.set_clock(1, at(clock));
        cluster.propose(2, &deposit(1))?;
        cluster.run(3)?;
        for node in 1..=3 {
            assert_eq!(cluster.machine(node)?.time, Some(at(expected)));
        }
    }
    Ok(())
}

#[test]
fn a_later_program_can_delete_the_migrated_field() -> Result<(), NodeFailed> {
    #[derive(Default, Serialize, Deserialize)]
    struct Cents {
        cents: Option<i64>,
    }
    impl StateMachine for Cents {
        type Command = ChangedOrder;
        type Output = ChangedReceipt;
        const VERSION: u32 = 3;
        const OLDEST_VERSION: u32 = 3;

        fn apply(&mut self, _: ChangedOrder) -> ChangedReceipt {
            unreachable!("the snapshot has all commands")
        }
    }
    let mut cluster = SteppedCluster::<Changed<3>, Cents>::new(3)?;
    cluster.propose(1, &deposit(5))?;
    cluster.run(5)?;
    cluster.take_snapshot(2)?;
    cluster.upgrade(2)?;
    cluster.run(20)?;
    assert_eq!(cluster.new_machine(2)?.cents, Some(500));
    Ok(())
}
