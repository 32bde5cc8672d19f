//! A replicated counter whose state is a newtype, and so cannot gain a field. It opens the
//! directories that it has always written; begin a new service from `total.rs` instead.

use raft_node::{Node, StateMachine};
use serde::{Deserialize, Serialize};

#[derive(Default, Serialize, Deserialize)]
struct Counter(i64);

impl StateMachine for Counter {
    type Command = i64;
    type Output = i64;
    const VERSION: u32 = 2;

    fn apply(&mut self, add: i64) -> i64 {
        self.0 = self.0.saturating_add(add);
        self.0
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut words = std::env::args().skip(1);
    let directory = words.next().ok_or("usage: counter DIRECTORY [MEMBER]")?;
    let node = Node::<Counter>::open(directory);
    let node = words.fold(node, raft_node::Builder::join);
    let node = node.start().await?;
    println!("node {} at {}", node.id(), node.address());
    for line in std::io::stdin().lines() {
        println!("{}", node.propose(line?.trim().parse()?).await?);
    }
    node.stop().await;
    Ok(())
}
