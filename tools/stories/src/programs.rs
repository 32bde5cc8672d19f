//! The versions of the reader's program, behind one trait. `build.rs` takes them from the pages.

use raft_kernel::AppendWork;

use crate::Result;
use crate::verbs::Arguments;
use crate::view::NodeView;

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

    /// Lets the nodes settle, and returns them. That would change the story, so it cannot go on.
    fn inspect(self: Box<Self>) -> Result<Vec<NodeView>>;
}

/// Stands in for methods that a node gets in later chapters. Its own methods take precedence.
trait LaterMethods {
    fn queued_writes(&self) -> Vec<&AppendWork> {
        Vec::new()
    }

    fn restart(&mut self) -> Result<()> {
        Err("the node cannot restart yet".into())
    }
}

/// Goes into the reader's `node.rs`, whose only way to look at a queued write is to take it.
macro_rules! expose_writes {
    () => {
        impl Node {
            pub fn queued_writes(&self) -> Vec<&AppendWork> {
                self.writes.iter().collect()
            }
        }
    };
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
        use super::{Arguments, LaterMethods, NodeView, Program, Result, Story};
        use cluster::Cluster;

        /// Stands between the reader's nodes and inboxes, so that lost messages can be shown too.
        mod peers {
            use crossbeam_channel::Receiver;
            use raft_kernel::Message;

            use super::real_peers;
            use crate::timeline::note;

            #[derive(Clone)]
            pub struct Peers(real_peers::Peers);

            impl Peers {
                pub fn new(size: u64) -> (Self, Vec<Receiver<Message>>) {
                    let (peers, inboxes) = real_peers::Peers::new(size);
                    note(|it| it.begin_cluster(&inboxes));
                    (Self(peers), inboxes)
                }

                pub fn send(&self, message: Message) -> bool {
                    note(|it| it.send(&message));
                    self.0.send(message)
                }
            }
        }

        /// Stands between the reader's cluster and nodes, to watch a verb or to stop it halfway.
        mod node {
            #[allow(unused_imports)]
            pub use super::real_node::*;
            #[allow(unused_imports)]
            use super::LaterMethods;
            use super::{NodeView, Result, peers::Peers, real_node};
            use crate::timeline::note;

            pub struct Node(pub real_node::Node);

            impl Node {
                pub fn new(id: u64, peers: Peers) -> Result<Self> {
                    let node = Node(real_node::Node::new(id, peers)?);
                    node.report()?;
                    Ok(node)
                }

                pub fn step(&mut self, message: raft_kernel::Message) -> Result<()> {
                    crate::transcript::count_message()?;
                    note(|it| it.deliver(&message));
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
                    self.0.settle()?;
                    self.report()
                }

                pub fn restart(&mut self) -> Result<()> {
                    self.0.restart()?;
                    self.report()
                }

                pub fn propose(&mut self, command: &[u8]) -> Result<raft_kernel::Proposed> {
                    let proposed = self.0.propose(command)?;
                    note(|it| it.propose(command, proposed));
                    Ok(proposed)
                }

                pub fn tick(&mut self) -> Result<()> {
                    crate::transcript::count_tick()?;
                    self.0.tick()
                }

                pub fn view(&self) -> Result<NodeView> {
                    NodeView::new(self.raft(), &self.queued_writes(), self.state().to_string())
                }

                fn report(&self) -> Result<()> {
                    note(|it| self.view().map(|view| it.observe(&view))).unwrap_or(Ok(()))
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

        impl LaterMethods for real_node::Node {}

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
                    let node = self.node(id)?;
                    // A node that has stopped with an error is drawn as it was.
                    let _ = node.settle();
                    views.push(node.view()?);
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
