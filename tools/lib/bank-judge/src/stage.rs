//! The moves that scenes are made of. Each waits for a condition that an operator could see.

use std::time::{Duration, Instant};
use std::{mem, thread};

use testbed::{Cluster, Node, Outcome, Program, State, number_after};

use crate::customer::Customer;
use crate::rules::{Bank, Order, Receipt};
use crate::statement::Statement;

const POLL: Duration = Duration::from_millis(4);
/// The longest wait for anything. It exceeds the 30 seconds after which a client must have ended.
const TIMEOUT: Duration = Duration::from_secs(35);
/// How long the client keeps trying, and so does `join`.
pub(crate) const RETRY_FOR: Duration = Duration::from_secs(10);
/// How long a node keeps a client's connection open for an answer.
pub(crate) const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
/// An addition or a step of the judge that takes longer shows that the machine is slow.
const PROMPT: Duration = Duration::from_secs(1);
/// Enough for a client's first few retries, and well below an election timeout.
const HOLD: Duration = Duration::from_millis(300);
/// The account for orders that only make the log longer.
pub(crate) const FILLER: u32 = 99;

pub(crate) type Result<T> = std::result::Result<T, Stop>;

/// Why a scene has ended early.
pub(crate) enum Stop {
    Broken(String),
    /// An order got no answer from a cluster that was working.
    Ignored(String),
    Unstaged(String),
    Interrupted,
}

impl From<testbed::Error> for Stop {
    fn from(error: testbed::Error) -> Self {
        match error {
            testbed::Error::Program(why) => Stop::Broken(format!("Error: {why}")),
            other => Stop::Unstaged(format!("Error: {other}")),
        }
    }
}

pub(crate) struct Stage<'a> {
    program: &'a Program,
    pub(crate) cluster: Cluster<'a>,
    pub(crate) statement: Statement,
    pub(crate) customers: Vec<Customer>,
    /// The answers that have not been judged yet.
    pub(crate) receipts: Vec<Receipt>,
    /// The state after all other answers.
    pub(crate) bank: Bank,
    orders: u64,
    /// The leader's term, and since when it has been leading without a hitch.
    steady: Option<(u64, Instant)>,
}

impl<'a> Stage<'a> {
    pub(crate) fn new(program: &'a Program) -> Self {
        Self {
            program,
            cluster: Cluster::new(program),
            statement: Statement::new(),
            customers: Vec::new(),
            receipts: Vec::new(),
            bank: Bank::default(),
            orders: 0,
            steady: None,
        }
    }

    pub(crate) fn close(mut self) -> Statement {
        self.dismiss();
        self.statement
    }

    fn step(&mut self) -> Result<()> {
        let began = Instant::now();
        thread::sleep(POLL);
        if toolkit::process::was_interrupted() {
            return Err(Stop::Interrupted);
        }
        self.cluster.poll()?;
        for customer in &mut self.customers {
            self.receipts
                .extend(customer.poll(self.program, &mut self.statement)?);
        }
        let term = self.cluster.leader().map(|(_, status)| status.term);
        if term != self.steady.map(|it| it.0) || began.elapsed() > PROMPT {
            self.steady = term.map(|term| (term, Instant::now()));
        }
        Ok(())
    }

    /// Plays on until `check` returns something. `what` completes "Waited in vain for …".
    fn wait<T>(
        &mut self,
        what: &str,
        check: impl FnMut(&mut Self) -> Result<Option<T>>,
    ) -> Result<T> {
        testbed::wait(self, TIMEOUT, Self::step, check)?
            .ok_or_else(|| Stop::Unstaged(format!("Waited in vain for {what}.")))
    }

    pub(crate) fn wait_until(&mut self, what: &str, is_done: impl Fn(&Self) -> bool) -> Result<()> {
        self.wait(what, |stage| Ok(is_done(stage).then_some(())))
    }

    /// Runs one of chapter 11's commands on a node, and returns its output.
    pub(crate) fn operate(&mut self, command: &str, node: usize, argument: &str) -> Result<String> {
        let line = format!("{command} {} {argument}", self.cluster.node(node).address);
        let line = line.trim_end();
        let mut call = self.program.call(line)?;
        match self.wait(&format!("`{line}`"), |_| Ok(call.poll()?))? {
            Outcome::Done(output) => Ok(output),
            Outcome::Failed(why) => Err(Stop::Unstaged(format!(
                "`{line}` failed: {}",
                testbed::reason(&why)
            ))),
            _ => Err(Stop::Unstaged(format!("`{line}` got no answer."))),
        }
    }

    pub(crate) fn found(&mut self) -> Result<()> {
        (0..3).try_for_each(|_| self.add_node())
    }

    pub(crate) fn add_node(&mut self) -> Result<()> {
        let began = Instant::now();
        self.cluster.add()?;
        match self.wait_until("a new node to become a voter", |it| {
            it.cluster.is_complete()
        }) {
            // On a slow machine, `join` runs out of time, and exits.
            Err(Stop::Broken(why)) if began.elapsed() >= RETRY_FOR => Err(Stop::Unstaged(why)),
            other => other,
        }
    }

    pub(crate) fn leader(&mut self) -> Result<usize> {
        self.wait("a leader", |it| {
            Ok(it.cluster.leader().map(|(node, _)| node.id))
        })
    }

    /// Returns the nodes of a cluster of three, the leader first.
    pub(crate) fn cast(&mut self) -> Result<[usize; 3]> {
        let leader = self.leader()?;
        Ok([leader, leader % 3 + 1, (leader + 1) % 3 + 1])
    }

    /// Waits until the running nodes have applied all acknowledged orders. After that, even a bank
    /// that has not reached milestone 5 knows the right balances.
    pub(crate) fn catch_up(&mut self) -> Result<()> {
        let leader = self.leader()?;
        let sum = number_after("sum", &self.operate("propose", leader, "1")?.to_lowercase());
        let sum = sum.ok_or(Stop::Broken("`propose` must still print the sum.".into()))?;
        let has_it =
            |node: &Node| !node.is_running() || node.current().is_some_and(|it| it.sum == sum);
        self.wait_until(
            &format!("`status` to show the sum {sum} on all nodes"),
            |it| it.cluster.nodes().iter().all(has_it),
        )
    }

    pub(crate) fn kill(&mut self, ids: &[usize]) {
        self.statement
            .note(&format!("kill -9 on {}", self.name(ids)));
        if ids.len() == self.cluster.nodes().len() {
            self.cluster.kill_all();
        }
        for &id in ids {
            self.cluster.node(id).kill();
        }
    }

    pub(crate) fn pause(&mut self, ids: &[usize]) {
        self.statement.note(&format!("pause {}", self.name(ids)));
        for &id in ids {
            self.cluster.node(id).toggle_pause();
        }
    }

    /// Undoes [`Stage::kill`] or [`Stage::pause`].
    pub(crate) fn revive(&mut self, ids: &[usize]) -> Result<()> {
        let is_paused = self.cluster.node(ids[0]).state == State::Paused;
        let verb = if is_paused { "resume" } else { "restart" };
        self.statement.note(&format!("{verb} {}", self.name(ids)));
        for &id in ids {
            if is_paused {
                self.cluster.node(id).toggle_pause();
            } else {
                self.cluster.restart(id, None)?;
            }
        }
        Ok(())
    }

    /// Pauses the clients of the first `count` customers during `act`, so that they cannot hang up.
    /// Their own time limits keep running, so a scene must not require answers from them afterwards.
    /// If `act` fails, the scene ends, which kills them.
    pub(crate) fn with_clients_paused<T>(
        &mut self,
        count: usize,
        act: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<T> {
        self.statement.note(&format!("pause {count} clients"));
        (self.customers.iter_mut().take(count)).for_each(|it| it.set_paused(true));
        let outcome = act(self)?;
        self.statement.note("resume those clients");
        (self.customers.iter_mut().take(count)).for_each(|it| it.set_paused(false));
        Ok(outcome)
    }

    fn name(&self, ids: &[usize]) -> String {
        match *ids {
            [id] if self.cluster.leader().is_some_and(|it| it.0.id == id) => {
                format!("node {id}, the leader")
            }
            [id] => format!("node {id}"),
            [a, b] => format!("nodes {} and {}", a.min(b), a.max(b)),
            _ => "all nodes".into(),
        }
    }

    /// Makes an order with a new id. Without `from`, it is a deposit.
    pub(crate) fn order(&mut self, from: Option<u32>, to: u32, amount: u64) -> Order {
        self.orders += 1;
        // Different customers do not choose their ids in rising order. These repeat after 900.
        let id = 100 + self.orders * 377 % 900;
        Order::Pay {
            id,
            from,
            to,
            amount,
        }
    }

    /// Adds a customer, who sends `orders` one after another, with the addresses of `via`.
    pub(crate) fn send(&mut self, via: &[usize], orders: &[Order]) {
        if self.customers.is_empty() {
            self.statement.focus.clear();
        }
        self.statement
            .focus
            .extend(orders.iter().flat_map(|it| it.accounts()));
        let addresses: Vec<&str> = via
            .iter()
            .map(|id| &*self.cluster.nodes()[id - 1].address)
            .collect();
        self.customers
            .push(Customer::new(orders, via, addresses.join(",")));
    }

    /// Gives the customers the time to reach `node`, however slow the machine is: clients that
    /// start later must first get there and back. Returns the node's status.
    pub(crate) fn let_orders_arrive(&mut self, node: usize) -> Result<String> {
        self.ask_for_status(node, 3, HOLD)?;
        self.operate("status", node, "")
    }

    /// Asks `node` for its status at least `trips` times, and for at least `duration`.
    /// Returns the last answer.
    pub(crate) fn ask_for_status(
        &mut self,
        node: usize,
        trips: usize,
        duration: Duration,
    ) -> Result<String> {
        let (began, mut made) = (Instant::now(), 0);
        loop {
            let status = self.operate("status", node, "")?;
            made += 1;
            if made >= trips && began.elapsed() >= duration {
                return Ok(status);
            }
        }
    }

    /// Waits until each customer has all answers or has given up, or else until the timeout.
    pub(crate) fn await_customers(&mut self) -> Result<()> {
        let check =
            |it: &mut Self| Ok((!it.customers.iter().any(Customer::is_waiting)).then_some(()));
        testbed::wait(self, TIMEOUT, Self::step, check).map(drop)
    }

    /// Lets the customers who have given up send their orders again.
    pub(crate) fn insist(&mut self) -> Result<()> {
        self.await_customers()?;
        self.leader()?;
        self.customers.iter_mut().for_each(|it| it.gave_up = None);
        Ok(())
    }

    /// Sends the customers home, whether or not they have their answers.
    pub(crate) fn dismiss(&mut self) {
        for customer in self.customers.drain(..) {
            customer.leave(&mut self.statement);
        }
    }

    /// Waits for an answer to every order, and judges them together.
    ///
    /// Judging a history in such batches is as strict as judging it whole: no order spans two
    /// batches, and every sequence that explains a batch's answers leaves the same state.
    pub(crate) fn settle(&mut self) -> Result<()> {
        self.await_customers()?;
        if let Some(customer) = self.customers.iter().find(|it| !it.orders.is_empty()) {
            let waited = customer.gave_up.as_ref().map_or(TIMEOUT, |it| it.1);
            let what = "A customer got neither a balance nor one of the two refusals";
            return Err(self.explain_silence(what, waited / 2));
        }
        self.dismiss();
        let receipts = mem::take(&mut self.receipts);
        if !self.bank.explains(&receipts) {
            return Err(Stop::Broken(self.bank.object_to(&receipts)));
        }
        for receipt in receipts {
            self.bank.book(receipt.order, receipt.answer);
        }
        Ok(())
    }

    /// Blames the bank for `what` only if one node has led for `steady_for`, and is prompt now.
    pub(crate) fn explain_silence(&mut self, what: &str, steady_for: Duration) -> Stop {
        let was_steady = self.steady.is_some_and(|it| it.1.elapsed() >= steady_for);
        let began = Instant::now();
        match self
            .leader()
            .and_then(|id| self.operate("propose", id, "0").map(|_| id))
        {
            Ok(leader) if was_steady && began.elapsed() < PROMPT => Stop::Ignored(format!(
                "{what}.\nThe cluster was not slow: node {leader} answered `propose` at once."
            )),
            Ok(_) => Stop::Unstaged(format!("{what}.")),
            Err(Stop::Unstaged(why)) => Stop::Unstaged(format!(
                "{what}.\n{why}\nIf this recurs at the same order, that order probably hangs the nodes."
            )),
            Err(stop) => stop,
        }
    }

    /// Sends one order through one node, and judges the answer.
    pub(crate) fn ask(&mut self, via: usize, order: Order) -> Result<Order> {
        self.send(&[via], &[order]);
        self.settle().map(|()| order)
    }

    pub(crate) fn deposit(&mut self, to: u32, amount: u64) -> Result<Order> {
        let (leader, order) = (self.leader()?, self.order(None, to, amount));
        self.ask(leader, order)
    }

    pub(crate) fn transfer(&mut self, from: u32, to: u32, amount: u64) -> Result<Order> {
        let (leader, order) = (self.leader()?, self.order(Some(from), to, amount));
        self.ask(leader, order)
    }

    /// Asks the leader for these balances, once it has caught up.
    pub(crate) fn audit(&mut self, accounts: &[u32]) -> Result<()> {
        self.catch_up()?;
        let leader = self.leader()?;
        for &account in accounts {
            self.send(&[leader], &[Order::Balance(account)]);
            // The other side of a transfer may explain it.
            self.statement
                .focus
                .extend(accounts.iter().filter(|&&it| it != FILLER));
            self.settle()?;
        }
        Ok(())
    }
}
