//! Like `total.rs`, but with a bare number as its command. Start your own service from that one:
//! this command cannot become an enum, because the logs of existing directories contain it.

use raft_node::{Node, StateMachine};
use serde::{Deserialize, Serialize};
use tracing_subscriber::filter::LevelFilter;

#[derive(Default, Serialize, Deserialize)]
struct Sum {
    total: i64,
}

impl StateMachine for Sum {
    type Command = i64;
    type Output = i64;
    const VERSION: u32 = 2;

    fn apply(&mut self, add: i64) -> i64 {
        self.total = self.total.saturating_add(add);
        self.total
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let logger = tracing_subscriber::fmt().with_max_level(LevelFilter::WARN);
    logger.with_writer(std::io::stderr).init();
    let mut words = std::env::args().skip(1);
    let directory = words.next().ok_or("usage: sum DIRECTORY [MEMBER]")?;
    let node = Node::<Sum>::open(directory);
    let node = words.fold(node, raft_node::Builder::join);
    let node = node.start().await?;
    println!("node {} at {}", node.id(), node.address());
    for line in std::io::stdin().lines() {
        println!("{}", node.propose(line?.trim().parse()?).await?);
    }
    node.stop().await;
    Ok(())
}
