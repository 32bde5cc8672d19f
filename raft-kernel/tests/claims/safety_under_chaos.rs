//! The safety properties of Raft, tested with many kinds of faults at once.
//!
//! Figure 3 of the paper lists five properties that always hold, even if messages are lost,
//! duplicated, delayed and reordered, and nodes crash at any time. Each seed creates a cluster, its
//! settings and the faults. `network::observer` checks the properties after every step. At the end,
//! all faults stop, and the cluster must elect a leader and bring every node up to date within a
//! bounded time.
//!
//! A node that clings to a dead leader may stop doing so when the faults end, so the recovery would
//! not reveal it. `Server::step` therefore checks every candidate that a node ignores.
//!
//! `CHAOS_SEEDS=a..b cargo test -p raft-kernel safety_under_chaos` runs other seeds.

use crate::chaos::{Chaos, Tally};

fn seeds() -> std::ops::Range<u64> {
    const USUAL: std::ops::Range<u64> = 0..200;
    let Ok(range) = std::env::var("CHAOS_SEEDS") else {
        return USUAL;
    };
    let bounds = range.split_once("..").map(|(a, b)| (a.parse(), b.parse()));
    match bounds {
        Some((Ok(from), Ok(to))) => from..to,
        _ => panic!("CHAOS_SEEDS must be two numbers, as in 0..200, but is {range}"),
    }
}

#[test]
fn faults_do_not_break_safety_and_all_nodes_recover() {
    let mut tally = Tally::default();
    for seed in seeds() {
        tally += Chaos::new(seed).run();
    }
    println!("{tally:?}");
}

/// Runs without faults would prove nothing.
#[test]
fn many_things_happen_in_a_few_runs() {
    let mut tally = Tally::default();
    for seed in 0..50 {
        tally += Chaos::new(seed).run();
    }
    let counts = [
        tally.terms_led,
        tally.committed,
        tally.changes,
        tally.snapshots_received,
        tally.starts,
    ];
    assert!(counts.iter().all(|count| *count >= 20), "{tally:?}");
}
