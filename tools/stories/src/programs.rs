//! The versions of the reader's program, behind one trait. `build.rs` takes them from the pages.

use raft_kernel::AppendWork;

use crate::Result;
use crate::picture::NodeView;
use crate::verbs::Arguments;

pub(crate) struct Story {
    pub(crate) id: &'static str,
    pub(crate) text: &'static str,
    /// The names of the verbs that the program has at this point.
    pub(crate) verbs: &'static [&'static str],
    /// Creates a cluster without nodes.
    pub(crate) start: fn() -> Result<Box<dyn Program>>,
}

pub(crate) trait Program {
    /// Returns the verb's result as an assertion would print it.
    fn call(&mut self, verb: &str, arguments: &Arguments) -> Result<String>;

    /// Returns the nodes. This takes their queued writes, so the story cannot go on.
    fn inspect(self: Box<Self>) -> Result<Vec<NodeView>>;
}

/// No write is queued before chapter 09, whose own method takes precedence over this one.
trait SynchronousWrites {
    fn next_write(&mut self) -> Option<AppendWork> {
        None
    }
}

// These shadow the standard macros in the reader's files.
macro_rules! println {
    ($($text:tt)*) => { crate::transcript::print(format_args!($($text)*)) };
}
macro_rules! eprintln {
    ($($text:tt)*) => { crate::transcript::print(format_args!($($text)*)) };
}

macro_rules! adapt {
    ($cluster:ident, $arguments:ident; $($verb:literal => $call:expr,)*) => {
        use super::{Arguments, NodeView, Program, Result, Story, SynchronousWrites};
        use cluster::Cluster;

        /// Stands between the reader's cluster and nodes, so that a verb can be stopped halfway.
        mod node {
            #[allow(unused_imports)]
            pub use super::real_node::*;
            use super::{Result, peers::Peers, real_node};

            pub struct Node(pub real_node::Node);

            impl Node {
                pub fn new(id: u64, peers: Peers) -> Result<Self> {
                    real_node::Node::new(id, peers).map(Node)
                }

                pub fn step(&mut self, message: raft_kernel::Message) -> Result<()> {
                    crate::transcript::count_message()?;
                    let is_request = matches!(message.body.name(), "RequestVote" | "RequestPreVote");
                    let is_newer = message.term > self.raft().term();
                    self.0.step(message)?;
                    let raft = self.raft();
                    if is_request && is_newer && raft.leader().is_some() && !raft.has_ready() {
                        crate::transcript::mark_ignored();
                    }
                    Ok(())
                }

                pub fn settle(&mut self) -> Result<()> {
                    self.0.settle()
                }

                pub fn tick(&mut self) -> Result<()> {
                    crate::transcript::count_tick()?;
                    self.0.tick()
                }
            }

            impl std::ops::Deref for Node {
                type Target = real_node::Node;

                fn deref(&self) -> &Self::Target {
                    &self.0
                }
            }

            impl std::ops::DerefMut for Node {
                fn deref_mut(&mut self) -> &mut Self::Target {
                    &mut self.0
                }
            }
        }

        impl SynchronousWrites for real_node::Node {}

        impl Program for Cluster {
            fn call(&mut self, verb: &str, $arguments: &Arguments) -> Result<String> {
                let $cluster = self;
                let result: &dyn std::fmt::Debug = match verb {
                    $($verb => &{ $call },)*
                    _ => return Err("there is no such verb".into()),
                };
                Ok(format!("{result:?}"))
            }

            fn inspect(mut self: Box<Self>) -> Result<Vec<NodeView>> {
                let mut views = Vec::new();
                for id in 1..=self.size() {
                    let node = &mut self.node(id)?.0;
                    // A node that has stopped with an error is drawn as it was.
                    let _ = node.settle();
                    let writes: Vec<_> = std::iter::from_fn(|| node.next_write()).collect();
                    views.push(NodeView::new(node.raft(), &writes)?);
                }
                Ok(views)
            }
        }

        pub const fn story(id: &'static str, text: &'static str) -> Story {
            Story { id, text, verbs: &[$($verb),*], start: || Ok(Box::new(Cluster::new(0)?)) }
        }
    };
}

include!(concat!(env!("OUT_DIR"), "/programs.rs"));
