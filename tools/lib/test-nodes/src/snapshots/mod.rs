//! Nodes that take snapshots of a state machine and compact their logs.

mod machine;
mod node;
mod paced;
mod sum;

pub use machine::StateMachine;
pub use node::Node;
#[cfg(feature = "disk-writes")]
pub(crate) use node::send;
pub use paced::Paced;
pub use sum::{NotANumber, Sum};
