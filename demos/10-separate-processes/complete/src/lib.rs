//! Chapter 10: a program that runs a single node. Several such processes form a cluster over TCP.
//!
//! So far, the whole cluster was in one process. The loop of the earlier chapters is in [`node`].
//! Everything around that loop is new: a task that owns the node ([`event_loop`]), connections to
//! other nodes ([`transport`], [`wire`]), joining a cluster ([`joining`]), and a prompt for people
//! and scripts ([`prompt`], [`running`]).
//!
//! # Modules
//!
//! | module | contents | depends on |
//! |---|---|---|
//! | [`node`] | the engine, the disk and the state machine; one iteration of the loop | neither the network nor a clock |
//! | [`disk`] | persistent storage for a node | – |
//! | [`machine`] | the state machine: the sum of all commands, and the members' addresses | – |
//! | [`event_loop`] | the task that owns the node | queues |
//! | [`waiting`], [`forwarding`] | pending proposals | – |
//! | [`changing`], [`roll_call`] | removing members, and checking that a majority of the remaining members is alive | – |
//! | [`transport`] | incoming and outgoing connections | frames |
//! | [`wire`] | frames and their encoding; no other module uses `bincode` | bytes |
//! | [`joining`] | joining a cluster: the new node's request and a member's response | |
//! | [`server`] | starting and stopping the tasks of a node | |
//! | [`request`], [`outcome`] | requests to a node, and their results | |
//! | [`cli`], [`running`], [`prompt`], [`screen`] | the program: its options, its life cycle and its prompt | |
//! | [`demo`], [`mod@bench`] | a demo and a benchmark, each with three nodes in separate processes | |

pub mod address;
pub mod bench;
pub mod changing;
pub mod cli;
pub mod demo;
pub mod disk;
pub mod event_loop;
pub mod forwarding;
pub mod identity;
pub mod joining;
pub mod machine;
pub mod node;
pub mod outcome;
pub mod prompt;
pub mod request;
pub mod roll_call;
pub mod running;
pub mod screen;
pub mod server;
mod slowness;
pub mod transport;
pub mod waiting;
pub mod wire;

// It only selects features, so cargo would call it unused.
use same_features as _;
