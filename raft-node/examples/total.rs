//! A replicated total: the example at the top of the README.

use raft_node::{Node, StateMachine};
use serde::{Deserialize, Serialize};
use tracing_subscriber::filter::LevelFilter;

#[derive(Default, Serialize, Deserialize)]
struct Sum {
    total: i64,
}

#[derive(Serialize, Deserialize)]
enum Command {
    Add { number: i64 },
}

impl StateMachine for Sum {
    type Command = Command;
    type Output = i64;
    const VERSION: u32 = 2;

    fn apply(&mut self, Command::Add { number }: Command) -> i64 {
        self.total = self.total.saturating_add(number);
        self.total
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let logger = tracing_subscriber::fmt().with_max_level(LevelFilter::WARN);
    logger.with_writer(std::io::stderr).init();
    let mut words = std::env::args().skip(1);
    let directory = words.next().ok_or("usage: total DIRECTORY [MEMBER]")?;
    let node = Node::<Sum>::open(directory);
    let node = words.fold(node, raft_node::Builder::join);
    let node = node.start().await?;
    println!("node {} at {}", node.id(), node.address());
    for line in std::io::stdin().lines() {
        let number = line?.trim().parse()?;
        println!("{}", node.propose(Command::Add { number }).await?);
    }
    node.stop().await;
    Ok(())
}
