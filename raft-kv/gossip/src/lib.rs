//! Nodes that find each other, detect failures, and replace lost voters.
//!
//! The log says who is a member. Gossip only guesses who is alive. This crate adds gossip to any
//! [`raft_node::Node`], over UDP on the same host and port as the node's peer address:
//!
//! ```no_run
//! # async fn run<M: raft_node::Machine>(args: raft_kv_gossip::Args) -> Result<(), Box<dyn std::error::Error>> {
//! let prepared = args.discover("data".as_ref(), "127.0.0.1:2380").await?;
//! let node = prepared.configure(raft_node::Node::<M>::open("data")).start().await?;
//! let gossip = prepared.run(node.clone());
//! println!("{}", gossip.report());
//! gossip.stop().await;
//! node.stop().await;
//! # Ok(())
//! # }
//! ```
//!
//! | module | purpose |
//! |---|---|
//! | [`swim`] | the failure detector, without a clock or a network |
//! | [`repair`] | the leader's decisions, also without a clock or a network |
//! | [`simulation`] | many failure detectors in virtual time |
//! | `wire`, `socket` | packets, their encryption, and their delivery |
//! | `source`, `discovery` | how a node finds its cluster |
//! | `agent`, `supervisor`, `report` | the tasks that run alongside a node, and what they know |
//! | `args`, `commands` | options and subcommands for any program |

mod agent;
mod args;
mod commands;
mod discovery;
mod error;
mod listing;
pub mod repair;
mod report;
pub mod simulation;
mod socket;
mod source;
mod supervisor;
pub mod swim;
mod wire;
mod zone;

pub use agent::Gossip;
pub use args::Args;
pub use commands::{Command, Init, Members};
pub use discovery::Prepared;
pub use error::Error;
pub use report::{Report, Row};
pub use zone::Zone;
