use raft_node::{Node, StateMachine};
use serde::{Deserialize, Serialize};

#[derive(Default, Serialize, Deserialize)]
struct Counter(i64);

impl StateMachine for Counter {
    type Command = i64;
    type Output = i64;
    // Selects the stored format. A new service begins with 2, as chapter 13 explains.
    const VERSION: u32 = 2;

    fn apply(&mut self, add: i64) -> i64 {
        self.0 = self.0.saturating_add(add);
        self.0
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut args = std::env::args().skip(1);
    let directory = args.next().ok_or("usage: counter DIRECTORY [MEMBER]")?;
    let mut builder = Node::<Counter>::open(directory);
    if let Some(member) = args.next() {
        builder = builder.join(member);
    }
    let node = builder.start().await?;
    println!("node {} at {}", node.id(), node.address());
    for line in std::io::stdin().lines() {
        let number = line?.trim().parse()?;
        println!("{}", node.propose(number).await?);
    }
    node.stop().await;
    Ok(())
}
