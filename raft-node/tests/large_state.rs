//! What a large state costs. This is a program of its own, because it measures the whole process.

use std::collections::{HashMap, HashSet};
use std::fs;

use raft_node::testing::SteppedCluster;
use raft_node::{Machine, StateMachine};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

#[derive(Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Account {
    name: String,
    balance: i64,
}

#[derive(Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct WithFee {
    name: String,
    balance: i64,
    #[serde(default)]
    fee: u8,
}

/// With a JSON value, the schema has a gap, and the decoder compares what it has read with the data.
#[derive(Default, Serialize, Deserialize)]
struct Bank<A> {
    accounts: A,
    settings: serde_json::Value,
}

fn account(id: u32) -> Account {
    let name = format!("account {id}");
    Account { name, balance: 0 }
}

impl<A: Default + Serialize + DeserializeOwned + Send + 'static> StateMachine for Bank<A> {
    type Command = ();
    type Output = ();
    const VERSION: u32 = 2;

    fn apply(&mut self, (): ()) {}
}

#[derive(Default, Serialize, Deserialize)]
struct Growing(Bank<HashMap<u32, WithFee>>);

impl StateMachine for Growing {
    type Command = ();
    type Output = ();
    const VERSION: u32 = 2;

    fn apply(&mut self, (): ()) {
        let with_fee = |Account { name, balance }| WithFee {
            name,
            balance,
            fee: 0,
        };
        self.0.accounts = (0..50_000).map(|id| (id, with_fee(account(id)))).collect();
    }
}

/// The first number after `label` in a file of `/proc`.
fn number(file: &str, label: &str) -> u64 {
    let text = fs::read_to_string(format!("/proc/{file}")).unwrap();
    let rest = text.split_once(label).unwrap().1;
    rest.split_whitespace().next().unwrap().parse().unwrap()
}

fn a_snapshot_takes_little_more_memory_than_a_copy_of_the_state() {
    let mut cluster = SteppedCluster::<Bank<HashMap<u32, Account>>, Growing>::new(1).unwrap();
    cluster.run(5).unwrap();
    cluster.upgrade(1).unwrap();
    cluster.run(50).unwrap();
    let empty = number("self/status", "VmRSS:");
    cluster.propose_new(1, &()).unwrap();
    cluster.run(1).unwrap();
    let full = number("self/status", "VmRSS:");
    cluster.take_snapshot(1).unwrap();
    let (state, more) = (full - empty, number("self/status", "VmHWM:") - full);
    assert!(more < 3 * state, "{more} KiB for a state of {state} KiB");
    // The new field was marked as a default.
    cluster.roll_back(1).unwrap();
}

/// Restores `Old` as `New` at two sizes.
fn a_restore_takes_linear_time<Old, New>(accounts: fn(u32) -> Old)
where
    Bank<Old>: Machine,
    Bank<New>: Machine,
{
    let [short, long] = [500, 4000].map(|count| {
        let (accounts, settings) = (accounts(count), serde_json::json!({}));
        let mut bytes = Vec::new();
        Bank { accounts, settings }.image().unwrap()(&mut bytes).unwrap();
        let before = number("thread-self/schedstat", "");
        Bank::<New>::restore(&mut &bytes[..]).unwrap();
        number("thread-self/schedstat", "") - before
    });
    // The scheduler counts nanoseconds, but only every few milliseconds.
    assert!(long < 20 * short.max(10_000_000), "{short} and {long} ns");
}

#[test]
fn a_state_that_has_gained_a_field_stays_cheap() {
    if cfg!(not(target_os = "linux")) {
        return harness::needs::skip("it reads /proc");
    }
    a_snapshot_takes_little_more_memory_than_a_copy_of_the_state();
    a_restore_takes_linear_time::<HashSet<_>, HashSet<WithFee>>(|count| {
        (0..count).map(account).collect()
    });
    a_restore_takes_linear_time::<HashMap<_, _>, HashMap<WithFee, u32>>(|count| {
        (0..count).map(|id| (account(id), id)).collect()
    });
}
