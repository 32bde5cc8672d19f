//! A node without a majority, for chapters 13 to 15. It runs in the test's process, because the
//! programs wait ten seconds before they give up on a request.

use std::time::{Duration, Instant};

use harness::TIMEOUT;
use lesson::{Result, ensure};
use raft_node::{Machine, Node};

use crate::service::Data;

/// Returns a leader whose only follower has just stopped. It has applied `command`, because a
/// node's first write must open a session, and is certain to fail if it cannot.
pub(crate) async fn leader<M: Machine>(
    data: &Data,
    command: fn() -> M::Command,
) -> Result<Node<M>> {
    let open = |name| Node::<M>::open(data.0.join(name)).listen("127.0.0.1:0");
    let leader = open("leader")
        .patience(Duration::from_millis(500))
        .start()
        .await?;
    let began = Instant::now();
    while let Err(error) = leader.propose(command()).await {
        ensure!(
            began.elapsed() < TIMEOUT && leader.status().await.is_some(),
            "A single node cannot apply a command: {error}"
        );
    }
    let follower = open("follower").join(leader.address()).start().await?;
    follower.joined().await?;
    follower.stop().await;
    Ok(leader)
}
