//! Break: lose a command that was acknowledged.
//!
//! **Retired: skip this task**, unless your teacher has set it. The book no longer uses it.
//!
//! The tests use code from our demos in `demos/`, not your crate.
//!
//! Somebody has made the demo's nodes faster: they send the messages in `ready.append` at once,
//! without waiting for the write. This works well for a long time. Show what is wrong with it. Find
//! a sequence of steps in which a client is told that its command was applied, and the cluster then
//! loses the command for good. Leave out every step that is not necessary.
//!
//! There are five nodes, and node 1 is the leader. Messages arrive at once, and none is lost. But
//! the disks write nothing until a step tells them to.

use raft_kernel::NodeId;

/// One step of the scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// The client proposes 5 to node 1.
    Propose,
    /// The disk of this node finishes all of its writes.
    Write(NodeId),
    /// This node loses power, and then restarts with what is on its disk.
    Crash(NodeId),
    /// All disks finish their writes. Then this node becomes a candidate, and the others vote.
    Elect(NodeId),
}

/// The steps, in order.
pub fn steps() -> Vec<Step> {
    todo!("steps: a list such as vec![Step::Propose, Step::Write(5)]")
}
