//! Break: two leaders in one term.
//!
//! **Retired: skip this task**, unless your teacher has set it. The book no longer uses it.
//!
//! The tests use code from our demos in `demos/`, not your crate.
//!
//! A voter stores its vote before it responds. Why? Here are three nodes that store everything
//! else, but forget their vote when they restart. You control their clocks and their network, and
//! you can restart them. Show what can happen:
//!
//! 1. `two_leaders` makes two of them leaders of the same term, at the same time.
//! 2. `two_answers` continues from there. One client asks the first leader to add a number, and
//!    another client asks the second leader to add a different number. Both learn that their number
//!    was applied, at the same log index. One of them gets a false answer.
//!
//! `src/cluster.rs` defines the available operations. Each is one small step. `tick(1)?` advances
//! node 1's clock by one tick. `deliver(1, 2)?` delivers all messages in transit from node 1 to
//! node 2, and leaves the responses in transit. There are also `restart(2)?`, `propose(1, 10)?` and
//! `leads(1)`. `println!("{}", cluster.states())` prints the state of all nodes.
//!
//! At the start, all three are in term 1, and there is no leader.

use ch01_single_node_cluster::Result;

use crate::cluster::Cluster;

/// Makes two nodes leaders of the same term at the same time.
pub fn two_leaders(cluster: &mut Cluster) -> Result<()> {
    todo!("two_leaders: which node has to vote twice?")
}

/// Makes the two leaders report different numbers as applied at the same index.
pub fn two_answers(cluster: &mut Cluster) -> Result<()> {
    todo!("two_answers: propose a number to each, and let a majority store it")
}
