//! The state machine of the program that wrote the fixtures.
//!
//! Its types are part of the fixtures, so their names and fields must stay as they are.

use std::collections::BTreeMap;
use std::time::UNIX_EPOCH;

use raft_node::once::{Key, Keyed};
use raft_node::{Context, StateMachine};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Bank<const VERSION: u32> {
    pub(crate) balances: BTreeMap<String, i64>,
    pub(crate) orders: Vec<Order>,
    /// The index, the time in microseconds and the cluster version of each order.
    pub(crate) contexts: Vec<(u64, u64, u32)>,
    /// The arguments of `migrate`.
    pub(crate) migrations: Vec<u32>,
}

/// Has each kind of variant, because each has its own encoding.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Order {
    Open(String),
    Deposit {
        account: String,
        amount: i64,
        note: Option<String>,
    },
    Withdraw(String, i64),
    Audit,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Receipt {
    pub(crate) number: usize,
    pub(crate) total: i64,
}

impl<const VERSION: u32> StateMachine for Bank<VERSION> {
    type Command = Order;
    type Output = Receipt;
    const VERSION: u32 = VERSION;

    fn before_apply(&mut self, context: &Context) {
        let time = context.time.duration_since(UNIX_EPOCH).unwrap();
        let micros = time.as_micros().try_into().unwrap();
        self.contexts.push((context.index, micros, context.version));
    }

    fn apply(&mut self, order: Order) -> Receipt {
        self.orders.push(order.clone());
        match order {
            Order::Open(account) => _ = self.balances.insert(account, 0),
            Order::Deposit {
                account, amount, ..
            } => *self.balances.entry(account).or_default() += amount,
            Order::Withdraw(account, amount) => {
                *self.balances.entry(account).or_default() -= amount;
            }
            Order::Audit => {}
        }
        Receipt {
            number: self.orders.len(),
            total: self.balances.values().sum(),
        }
    }

    fn migrate(&mut self, version: u32) {
        self.migrations.push(version);
    }
}

/// The four orders that the program proposed for `account`.
pub(crate) fn orders(account: &str) -> [Order; 4] {
    [
        Order::Open(account.into()),
        Order::Deposit {
            account: account.into(),
            amount: 100,
            note: Some("wages".into()),
        },
        Order::Withdraw(account.into(), 30),
        Order::Audit,
    ]
}

/// The same orders, each with an idempotency key.
pub(crate) fn keyed_orders(account: &str) -> impl Iterator<Item = Keyed<Order>> {
    (1..).zip(orders(account)).map(move |(number, order)| {
        let key = Key::new(format!("{account}/{number}")).unwrap();
        Keyed::new(order, Some(key))
    })
}
