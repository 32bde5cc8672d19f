//! The parts of the released interface that are not in rustdoc's output, and that `.ci/interface`
//! therefore cannot compare. Nothing here runs: the test is that it compiles.
//!
//! Whether the future of an `async fn` is `Send` depends on its body. Users need that to call it in
//! a spawned task.
#![allow(dead_code)]

use std::path::PathBuf;

use raft_kernel::Message;
use raft_node::once::Once;
use raft_node::transport::{MemoryTransport, Transport};
use raft_node::{Builder, Machine, Node, Promotion, Replication, StateMachine, Subscription};

/// Stands for a value of any type.
fn any<T>() -> T {
    unreachable!()
}

fn is_send(_: impl Future + Send) {}

fn a_node_starts_in_a_spawned_task<M: Machine, T: Transport>() {
    is_send(any::<Builder<M>>().start());
    is_send(any::<Builder<M, T>>().start());
}

fn a_node_is_used_in_a_spawned_task<M: Machine>(node: &Node<M>) {
    is_send(node.propose(any()));
    is_send(node.propose_large(any()));
    is_send(node.read(|_| ()));
    is_send(node.read_stale(|_| ()));
    is_send(node.catch_up());
    is_send(node.wait_for(|_| Some(())));
    is_send(node.while_leader(|_| async {}));
    is_send(any::<&mut Subscription<M, ()>>().next());
    is_send(node.status());
    is_send(node.backup(any::<PathBuf>()));
    is_send(node.process(any::<Message>()));
    is_send(node.stop());
    is_send(node.stopped());
    is_send(node.stopped_because());
}

fn the_members_are_changed_in_a_spawned_task<M: Machine>(node: &Node<M>) {
    is_send(node.joined());
    is_send(node.reserve(any(), any::<Promotion>()));
    is_send(node.move_reservation(any(), any()));
    is_send(node.promote(any(), any()));
    is_send(node.lead(any()));
    is_send(node.replication());
    is_send(node.reconfigure(any::<&Replication>(), any()));
    is_send(node.remove(any()));
    is_send(node.remove_anyway(any()));
    is_send(node.leave());
}

fn connections_are_accepted_in_a_spawned_task(connections: raft_kv::tls::Connections) {
    is_send(connections.admit(any()));
}

/// Implementations can overlap or depend on each other in ways that their signatures do not show.
fn every_state_machine_runs_on_a_node<S: StateMachine>() {
    let _: Builder<S> = Node::open("");
    let _: Builder<Once<S>, MemoryTransport> = Node::open("").transport(MemoryTransport::new());
}
