//! One scene for each promise. It begins on three new nodes, and the stage judges every answer.
//!
//! A scene asks nothing of a later milestone: before 4, no id is repeated and each client gets one
//! address, and before 5, a balance is read only from a node that has caught up.

use std::slice;
use std::time::{Duration, Instant};

use testbed::Status;

use crate::customer::Customer;
use crate::rules::{Bank, Order, Receipt};
use crate::stage::{ANSWER_TIMEOUT, FILLER, RETRY_FOR, Result, Stage, Stop};

const ALL: [usize; 3] = [1, 2, 3];
/// How often a move is played if a client can miss its reply by chance.
const ROUNDS: u32 = 3;
/// The shortest time limit for a client's attempt that the scenes are designed for.
const SHORT_ATTEMPT: Duration = Duration::from_millis(500);
/// How many clients wait at a follower when it loses its leader.
const LISTENERS: usize = 6;
const COULD_BE_LOST: &str = "If it died now, the order could be lost.";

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
    if Status::parse(&stage.let_orders_arrive(node)?).is_some_and(|it| it.role == "leader") {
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
    stage.deposit(1, 100).map_err(|stop| match stop {
        Stop::Broken(why) => Stop::Broken(format!(
            "{why}\n\nIf you have not connected src/order.rs yet, begin with the comment at its top."
        )),
        other => other,
    })?;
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
    let mut was_in_time = false;
    for round in 0..ROUNDS {
        was_in_time |= replace_entries(stage, 100 * (round + 1))?;
    }
    if !was_in_time {
        let why = "The old leader came back too late to answer its customers.";
        return Err(Stop::Unstaged(why.into()));
    }
    abandon_a_transfer(stage)
}

/// While customers wait at a leader, its successor commits other orders at their indexes.
/// Uses accounts from `base` on, and returns whether the old leader came back in time to answer.
fn replace_entries(stage: &mut Stage<'_>, base: u32) -> Result<bool> {
    stage.deposit(base, 100)?;
    stage.catch_up()?;
    let nodes = stage.cast()?;
    // Paused followers would find the entries in their sockets.
    stage.kill(&nodes[1..]);
    let sent = Instant::now();
    // A hasty client hangs up during the election unless it is paused. But one that wakes up after
    // its time limit may overlook its answer, so we pause many, and leave a few running.
    let (accounts, paused) = ([1, 2, 3, 4, 5, 6, 7, 8, 9, 10].map(|it| base + it), 8);
    for to in accounts {
        let order = stage.order(None, to, 10);
        stage.send(&nodes[..1], &[order]);
    }
    expect_leader(stage, nodes[0])?;
    stage.statement.focus.push(base);
    expect_silence(stage, nodes[0], COULD_BE_LOST)?;
    let is_served = |it: &Stage<'_>| {
        let mut newcomers = it.customers.iter().skip(accounts.len());
        !newcomers.any(Customer::is_waiting)
    };
    let was_in_time = stage.with_clients_paused(paused, |stage| {
        stage.pause(&nodes[..1]);
        stage.revive(&nodes[1..])?;
        let (successor, order) = (stage.leader()?, stage.order(None, base, 500));
        stage.send(&[successor], &[order]);
        stage.wait_until("an answer", is_served)?;
        stage.revive(&nodes[..1])?;
        stage.operate("status", nodes[0], "")?;
        let was_in_time = sent.elapsed() < ANSWER_TIMEOUT;
        // A client that has tried again waits at a later index. These orders come only now,
        // because the old leader must get them as entries, and not in a snapshot.
        for first in (base + 20..).step_by(4).take(accounts.len()) {
            let orders = [0, 1, 2, 3].map(|it| first + it);
            let orders = orders.map(|to| stage.order(None, to, to.into()));
            stage.send(&[successor], &orders);
        }
        stage.wait_until("the answers", is_served)?;
        stage.let_orders_arrive(nodes[0])?;
        Ok(was_in_time)
    })?;
    stage.await_customers()?;
    expect_own_answers(stage)?;

    // The old leader's customers need not get an answer, but what they are told must be true.
    let mut certain = vec![base];
    for (customer, account) in stage.customers.drain(..accounts.len()).zip(accounts) {
        if customer.orders.is_empty() || customer.has_failed() {
            certain.push(account);
        }
        customer.leave(&mut stage.statement);
    }
    stage.settle()?;
    stage.audit(&certain)?;
    Ok(was_in_time)
}

/// Judges answers one at a time, which is possible if each order has an account of its own.
fn expect_own_answers(stage: &mut Stage<'_>) -> Result<()> {
    let (bank, receipts) = (&stage.bank, &stage.receipts);
    let is_right = |it: &&Receipt| it.answer == bank.right_answer(it.order);
    let Some(wrong) = receipts.iter().find(|it| !is_right(it)) else {
        return Ok(());
    };
    stage.statement.focus = wrong.order.accounts().into();
    let mut right = receipts.iter().filter(is_right);
    let Some(other) = right.find(|it| it.answer == wrong.answer) else {
        return Err(Stop::Broken(bank.object_to(slice::from_ref(wrong))));
    };
    stage.statement.focus.extend(other.order.accounts());
    let why = "A customer got the answer to another order, whose entry had replaced theirs.\n\
               An index alone does not identify an entry.";
    Err(Stop::Broken(why.into()))
}

/// A transfer's first entry commits after its leader and its client have died. Nobody repeats it.
fn abandon_a_transfer(stage: &mut Stage<'_>) -> Result<()> {
    stage.deposit(1, 100)?;
    stage.catch_up()?;
    let (order, sent) = (stage.order(Some(1), 2, 30), Instant::now());
    let nodes = hold(stage, &[order], 1)?;
    expect_silence(stage, nodes[0], COULD_BE_LOST)?;
    stage.dismiss();
    stage.statement.note("kill -9 on that client");
    stage.kill(&nodes[..1]);
    stage.revive(&nodes[1..])?;
    // The second round commits whatever the new leader proposed when it applied the old entries.
    stage.catch_up()?;
    stage.catch_up()?;
    let leader = stage.leader()?;
    // The transfer may take effect between two reads, so only a third exposes a lone credit.
    stage.send(&[leader], &[1, 2, 1].map(Order::Balance));
    stage.await_customers()?;
    if !stage.bank.explains(&stage.receipts) {
        let (answer, time) = (stage.bank.right_answer(order), [sent, Instant::now()]);
        stage.receipts.push(Receipt {
            order,
            answer,
            time,
        });
        if !stage.bank.explains(&stage.receipts) {
            let why = "The balances should be 100 and 0, or 70 and 30.\n\
                       A transfer changes both accounts or neither, even if nobody repeats it.";
            return Err(Stop::Broken(why.into()));
        }
    }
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
    // The leader goes last, so that it hands over only once.
    let (leader, mut founders) = (stage.leader()?, ALL);
    founders.sort_by_key(|&id| id == leader);
    for id in founders {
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
    let customer = &stage.customers[0];
    let (is_overdue, has_failed) = (customer.is_waiting(), customer.has_failed());
    stage.dismiss();
    // Of these two nodes, only the one with the order in its log can win the election.
    stage.revive(&nodes[1..2])?;
    stage.catch_up()?;
    if is_overdue {
        let what = "The client did not give up within 30 seconds";
        return Err(stage.explain_silence(what, Duration::ZERO));
    }
    if has_failed {
        expect_no_effect(stage, order)?;
    }
    stage.settle()?;
    stage.ask(nodes[0], order)?;
    stage.audit(&[1])?;

    // A follower may forward an order, and then lose its leader in one of two ways.
    let pair = [nodes[0], nodes[1]];
    leader_falls_silent(stage, pair)?;
    // Each round takes ten seconds, so only a busy machine gets more than one.
    for round in 0..ROUNDS {
        if leader_hangs_up(stage, pair, 200 + 100 * round)? < SHORT_ATTEMPT {
            break;
        }
    }
    Ok(())
}

/// Returns the two running nodes, the leader first.
fn leader_first(stage: &mut Stage<'_>, mut pair: [usize; 2]) -> Result<[usize; 2]> {
    let leader = stage.leader()?;
    pair.sort_by_key(|&id| id != leader);
    Ok(pair)
}

/// The follower cannot win an election alone, so the leader wakes up in the same term, and finds
/// the forwarded orders in its socket.
fn leader_falls_silent(stage: &mut Stage<'_>, pair: [usize; 2]) -> Result<()> {
    let [leader, follower] = leader_first(stage, pair)?;
    stage.pause(&[leader]);
    // A client that has hung up once exits with 3, whatever the follower says. So new ones keep
    // coming until the follower gives up on its leader, and the latest of them are still listening.
    for account in 100..160 {
        if stage.customers.len() == LISTENERS {
            stage.customers.remove(0).leave(&mut stage.statement);
        }
        let order = stage.order(None, account, 20);
        stage.send(&[follower], &[order]);
        let status = stage.ask_for_status(follower, 1, Duration::from_millis(50))?;
        if Status::parse(&status).is_some_and(|it| it.role != "follower") {
            break;
        }
    }
    check_failures(stage, leader)
}

/// The leader stores the forwarded orders, and dies before it can commit them.
/// Uses accounts from `base` on, and returns how long the first client had to wait for that.
fn leader_hangs_up(stage: &mut Stage<'_>, pair: [usize; 2], base: u32) -> Result<Duration> {
    let [leader, follower] = leader_first(stage, pair)?;
    let began = Instant::now();
    stage.pause(&[leader]);
    // These steps take no longer than they must, because a client's attempt may be short.
    for account in (base..).take(LISTENERS) {
        let order = stage.order(None, account, 20);
        stage.send(&[follower], &[order]);
        stage.operate("status", follower, "")?;
    }
    stage.with_clients_paused(LISTENERS, |stage| {
        stage.pause(&[follower]);
        stage.revive(&[leader])?;
        // The first answer may overtake the orders on their way to the disk.
        stage.ask_for_status(leader, 2, Duration::ZERO)?;
        stage.kill(&[leader]);
        stage.revive(&[follower])?;
        stage.operate("status", follower, "")
    })?;
    let waited = began.elapsed();
    check_failures(stage, leader)?;
    Ok(waited)
}

/// Lets the clients give up, brings `leader` back, and checks the deposits that ended with code 1.
fn check_failures(stage: &mut Stage<'_>, leader: usize) -> Result<()> {
    stage.await_customers()?;
    let failed = stage.customers.iter().filter(|it| it.has_failed());
    let deposits: Vec<Order> = failed.map(|it| it.orders[0]).collect();
    stage.dismiss();
    stage.revive(&[leader])?;
    stage.catch_up()?;
    (deposits.into_iter()).try_for_each(|it| expect_no_effect(stage, it))
}

/// Checks a deposit whose client has exited with 1.
fn expect_no_effect(stage: &mut Stage<'_>, deposit: Order) -> Result<()> {
    let (leader, carried_out) = (stage.leader()?, stage.bank.right_answer(deposit));
    stage.send(&[leader], &[Order::Balance(deposit.accounts()[0])]);
    stage.await_customers()?;
    if stage.receipts.iter().any(|it| it.answer == carried_out) {
        let why = "Exit code 1 says that the deposit had no effect, but it was carried out.";
        return Err(Stop::Broken(why.into()));
    }
    stage.settle()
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
