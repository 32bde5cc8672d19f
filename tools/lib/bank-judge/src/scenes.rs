//! One scene for each promise. It begins on three new nodes, and the stage judges every answer.
//!
//! A scene asks nothing of a later milestone: before 4, no id is repeated and each client gets one
//! address, and before 5, a balance is read only from a node that has caught up.

use testbed::Outcome;

use crate::rules::{Answer, Bank, Order};
use crate::stage::{FILLER, RETRY_FOR, Result, Stage, Stop};

const ALL: [usize; 3] = [1, 2, 3];

/// Pauses the followers, and sends each order to the leader, which cannot commit any.
/// Returns the nodes, the leader first.
fn hold(stage: &mut Stage<'_>, orders: &[Order], addresses: usize) -> Result<[usize; 3]> {
    let nodes = stage.cast()?;
    stage.pause(&nodes[1..]);
    for &order in orders {
        stage.send(&nodes[..addresses], &[order]);
    }
    expect_leader(stage, nodes[0])?;
    Ok(nodes)
}

fn expect_leader(stage: &mut Stage<'_>, node: usize) -> Result<()> {
    if stage
        .let_orders_arrive(node)?
        .to_lowercase()
        .contains("leader")
    {
        return Ok(());
    }
    Err(Stop::Unstaged(
        "The leader stepped down before the orders had reached it.".into(),
    ))
}

/// All orders reach the leader before the first is applied.
fn together(stage: &mut Stage<'_>, orders: &[Order]) -> Result<()> {
    let nodes = hold(stage, orders, 1)?;
    stage.revive(&nodes[1..])?;
    stage.settle()
}

/// Sends enough orders for every node to take a snapshot, and to save it.
fn pass_a_snapshot(stage: &mut Stage<'_>) -> Result<()> {
    for _ in 0..22 {
        stage.deposit(FILLER, 1)?;
    }
    stage
        .statement
        .note("22 deposits to another account have led to snapshots");
    stage.statement.focus.clear();
    Ok(())
}

pub(crate) fn money_in_the_cluster(stage: &mut Stage<'_>) -> Result<()> {
    stage.deposit(1, 100)?;
    stage.catch_up()?;
    let leader = stage.leader()?;
    stage.kill(&[leader]);
    stage.catch_up()?;
    stage.deposit(1, 20)?;
    stage.cluster.wipe()?;
    stage
        .statement
        .note("delete all nodes' directories, and found a new cluster");
    stage.bank = Bank::default();
    stage.add_node()?;
    stage.deposit(1, 3).map(drop)
}

pub(crate) fn through_any_node(stage: &mut Stage<'_>) -> Result<()> {
    for node in ALL {
        for order in [stage.order(None, 1, 100), stage.order(Some(1), 2, 30)] {
            stage.ask(node, order)?;
        }
        stage.catch_up()?;
        for account in [1, 2, u32::MAX] {
            stage.ask(node, Order::Balance(account))?;
        }
    }
    Ok(())
}

pub(crate) fn awkward_orders(stage: &mut Stage<'_>) -> Result<()> {
    // Each case has its own accounts, which keeps its statement short.
    let cases = [
        (1, 2, 101),
        (3, 4, 100),
        (5, 6, 0),
        (7, 8, u64::MAX),
        (9, 9, 60),
        (10, 10, 101),
    ];
    for (from, to, amount) in cases {
        stage.deposit(from, 100)?;
        stage.transfer(from, to, amount)?;
        stage.audit(&[from, to])?;
    }
    stage.transfer(20, 21, 1)?;
    stage.transfer(20, 21, 0)?;
    stage.deposit(0, 0)?;
    stage.deposit(30, u64::MAX)?;
    stage.deposit(30, 1)?;
    stage.transfer(30, 30, 1)?;
    stage.deposit(31, 100)?;
    stage.transfer(31, 30, 10)?;
    stage.audit(&[30, 31])
}

pub(crate) fn transfers_together(stage: &mut Stage<'_>) -> Result<()> {
    stage.deposit(1, 100)?;
    let orders = [2, 3, 4, 5].map(|to| stage.order(Some(1), to, 80));
    together(stage, &orders)?;
    stage.audit(&[1, 2, 3, 4, 5])
}

pub(crate) fn deposits_together(stage: &mut Stage<'_>) -> Result<()> {
    stage.deposit(1, 100)?;
    let orders = [1, 2, 4, 8].map(|amount| stage.order(None, 1, amount));
    together(stage, &orders)?;
    stage.audit(&[1])
}

/// `danger` says what could make an answer of a leader without followers wrong.
fn expect_silence(stage: &Stage<'_>, leader: usize, danger: &str) -> Result<()> {
    if stage.receipts.is_empty() {
        return Ok(());
    }
    let why = format!("Node {leader} answered without hearing from any other node.\n{danger}");
    Err(Stop::Broken(why))
}

pub(crate) fn done_without_a_majority(stage: &mut Stage<'_>) -> Result<()> {
    stage.deposit(1, 100)?;
    let orders = [stage.order(None, 1, 5), stage.order(Some(1), 2, 30)];
    let nodes = hold(stage, &orders, 1)?;
    expect_silence(stage, nodes[0], "If it died now, the order could be lost.")?;
    stage.revive(&nodes[1..])?;
    stage.settle()
}

pub(crate) fn all_nodes_die(stage: &mut Stage<'_>) -> Result<()> {
    stage.deposit(1, 100)?;
    pass_a_snapshot(stage)?;
    // Every entry moves money, so a snapshot that is off by one entry shows.
    for amount in [30, 20, 10, 5] {
        stage.transfer(1, 2, amount)?;
    }
    stage.kill(&ALL);
    stage.revive(&ALL)?;
    stage.audit(&[1, 2, FILLER])
}

/// Afterwards, every answer comes from a node that began with the leader's snapshot.
fn replace_all_nodes(stage: &mut Stage<'_>) -> Result<()> {
    stage.statement.note("node 4 joins");
    stage.add_node()?;
    for id in stage.cast()?.into_iter().rev() {
        stage.operate("remove", 4, &id.to_string())?;
    }
    for id in ALL {
        stage.cluster.node(id).kill();
    }
    stage.statement.note("nodes 1, 2 and 3 have left");
    Ok(())
}

pub(crate) fn new_member(stage: &mut Stage<'_>) -> Result<()> {
    stage.deposit(1, 100)?;
    stage.transfer(1, 2, 30)?;
    pass_a_snapshot(stage)?;
    replace_all_nodes(stage)?;
    stage.audit(&[1, 2, FILLER])
}

/// Returns orders that would all get another answer if they were carried out again.
fn outdated_orders(stage: &mut Stage<'_>) -> Result<[Order; 3]> {
    let orders = [
        stage.deposit(1, 100)?,
        stage.transfer(1, 2, 70)?,
        stage.transfer(3, 4, 50)?,
    ];
    stage.deposit(3, 80)?;
    Ok(orders)
}

pub(crate) fn repeated_orders(stage: &mut Stage<'_>) -> Result<()> {
    for (node, order) in ALL.into_iter().zip(outdated_orders(stage)?) {
        stage.ask(node, order)?;
    }
    stage.deposit(5, u64::MAX)?;
    let refused = stage.deposit(5, 1)?;
    stage.transfer(5, 6, 1)?;
    stage.ask(1, refused)?;
    // With a new id, the same words are a new order.
    for id in [0, 1 << 32, u64::MAX, 0] {
        let (from, to, amount) = (None, 7, 100);
        stage.ask(
            1,
            Order::Pay {
                id,
                from,
                to,
                amount,
            },
        )?;
    }
    stage.audit(&[1, 2, 3, 4])
}

pub(crate) fn copies_together(stage: &mut Stage<'_>) -> Result<()> {
    stage.deposit(1, 100)?;
    let order = stage.order(Some(1), 2, 10);
    together(stage, &[order; 4])?;
    stage.audit(&[1, 2])
}

pub(crate) fn answers_survive(stage: &mut Stage<'_>) -> Result<()> {
    let orders = outdated_orders(stage)?;
    let repeat = |stage: &mut Stage<'_>| {
        let leader = stage.leader()?;
        orders
            .iter()
            .try_for_each(|&it| stage.ask(leader, it).map(drop))
    };
    let leader = stage.leader()?;
    stage.kill(&[leader]);
    repeat(stage)?;
    stage.revive(&[leader])?;
    pass_a_snapshot(stage)?;
    stage.kill(&ALL);
    stage.revive(&ALL)?;
    repeat(stage)?;
    replace_all_nodes(stage)?;
    repeat(stage)?;
    stage.audit(&[1, 2, 3, 4])
}

/// Waits for the clients to end. None may give up early.
fn expect_persistence(stage: &mut Stage<'_>) -> Result<()> {
    stage.await_customers()?;
    let mut given_up = stage.customers.iter().flat_map(|it| &it.gave_up);
    // A client may stop just before its deadline, if it has no time for another attempt.
    if let Some((_, after)) = given_up.find(|it| it.1 < RETRY_FOR * 9 / 10) {
        let seconds = after.as_secs_f32();
        let why = format!("A client gave up after {seconds:.2} seconds, but must try for 10.");
        return Err(Stop::Broken(why));
    }
    Ok(())
}

pub(crate) fn leader_dies(stage: &mut Stage<'_>) -> Result<()> {
    stage.deposit(1, 100)?;
    let orders = [stage.order(Some(1), 2, 30), stage.order(None, 1, 5)];
    let nodes = hold(stage, &orders, 3)?;
    stage.kill(&nodes[..1]);
    stage.revive(&nodes[1..])?;
    stage.send(&nodes, &[Order::Balance(3)]);
    expect_persistence(stage)?;
    stage.settle()?;
    stage.audit(&[1, 2])
}

pub(crate) fn client_gives_up(stage: &mut Stage<'_>) -> Result<()> {
    stage.deposit(1, 100)?;
    let (nodes, order) = (stage.cast()?, stage.order(None, 1, 5));
    stage.kill(&nodes[1..]);
    stage.send(&nodes, &[order]);
    expect_leader(stage, nodes[0])?;
    expect_persistence(stage)?;
    let ending = stage.customers[0].gave_up.take();
    if ending.is_none() && stage.receipts.is_empty() {
        let why = "The client must give up within 30 seconds.";
        return Err(Stop::Ignored(why.into()));
    }
    stage.dismiss();
    // Of these two nodes, only the one with the order in its log can win the election.
    stage.revive(&nodes[1..2])?;
    stage.catch_up()?;
    if let Some((Outcome::Failed(_), _)) = ending {
        stage.send(&nodes, &[Order::Balance(1)]);
        stage.await_customers()?;
        if stage
            .receipts
            .iter()
            .any(|it| it.answer == Answer::Balance(105))
        {
            let why = "Exit code 1 says that the deposit had no effect, but it was carried out.";
            return Err(Stop::Broken(why.into()));
        }
    }
    stage.settle()?;
    stage.ask(nodes[0], order)?;
    stage.audit(&[1])
}

pub(crate) fn node_behind(stage: &mut Stage<'_>) -> Result<()> {
    stage.deposit(1, 100)?;
    stage.catch_up()?;
    let nodes = stage.cast()?;
    let (ahead, behind) = nodes.split_at(2);
    stage.kill(behind);
    stage.transfer(1, 2, 30)?;
    stage.kill(ahead);
    stage.revive(behind)?;
    stage.operate("status", behind[0], "")?;
    stage.send(behind, &[Order::Balance(1)]);
    stage.let_orders_arrive(behind[0])?;
    stage.revive(ahead)?;
    stage.insist()?;
    stage.settle()
}

pub(crate) fn balance_without_a_majority(stage: &mut Stage<'_>) -> Result<()> {
    stage.deposit(1, 100)?;
    // Refusing every balance must not be a way to pass.
    stage.audit(&[1])?;
    let nodes = hold(stage, &[Order::Balance(1); 2], 1)?;
    // A bank may fall back on its own state only after a timeout.
    stage.await_customers()?;
    let danger = "For all that it knows, they have elected a leader, and emptied the account.";
    expect_silence(stage, nodes[0], danger)
}

/// Each gust has two accounts of its own, so a failure can be told in a few orders.
pub(crate) fn storm(stage: &mut Stage<'_>) -> Result<()> {
    const GUSTS: u32 = 10;
    for gust in 0..GUSTS {
        let (a, b) = (2 * gust + 1, 2 * gust + 2);
        let opening = stage.deposit(a, 100)?;
        let nodes = stage.cast()?;
        let transfers = [(a, b, 60), (a, b, 50), (b, a, 35), (a, b, 20)];
        let transfers = transfers.map(|(from, to, amount)| stage.order(Some(from), to, amount));
        let deposit = stage.order(None, b, 7);
        stage.send(&[1, 2, 3], &[transfers[0], Order::Balance(b), transfers[3]]);
        stage.send(&[2, 3, 1], &[transfers[1], deposit, Order::Balance(a)]);
        stage.send(&[3, 1, 2], &[Order::Balance(a), transfers[2], transfers[0]]);
        stage.wait_until("the first answers", |it| {
            it.receipts.len() > gust as usize % 4 || !it.customers[0].is_waiting()
        })?;
        let victims = [
            &nodes[..1],
            &nodes[..1],
            &nodes[..],
            &nodes[2..],
            &nodes[..2],
        ][gust as usize % 5];
        if gust % 2 == 0 {
            stage.kill(victims);
        } else {
            stage.pause(victims);
        }
        if victims.len() == 1 {
            // The others move on, and the victim comes back to a question about what it has missed.
            let (leader, missed) = (stage.leader()?, stage.order(None, a, 1));
            stage.send(&[leader], &[missed]);
            stage.wait_until("an answer", |it| !it.customers[3].is_waiting())?;
        }
        stage.send(&victims[..1], &[Order::Balance(a), opening]);
        stage.revive(victims)?;
        stage.insist()?;
        stage.settle()?;
        stage.catch_up()?;
    }
    (0..GUSTS).try_for_each(|gust| stage.audit(&[2 * gust + 1, 2 * gust + 2]))
}
