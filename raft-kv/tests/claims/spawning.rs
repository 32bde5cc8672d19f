//! The futures and handles of a node and of the store can be used in a spawned task.
//!
//! Whether the future of an `async fn` is `Send` depends on the function's body, so its signature
//! does not show it. Nothing here runs: the test is that it compiles.
#![allow(dead_code)]

use std::fs::File;
use std::path::PathBuf;

use raft_node::transport::Transport;
use raft_node::{Builder, Machine, Node, Stores};
use tokio::net::TcpStream;

/// Stands for a value of any type.
fn any<T>() -> T {
    unreachable!()
}

fn is_send(_: impl Send) {}

/// Checks the results of these methods of a type.
macro_rules! are_send {
    ($type:ty: $($method:ident $arguments:tt),+ $(,)?) => {
        $(is_send(any::<$type>().$method $arguments);)+
    };
}

fn a_node_is_used_in_a_spawned_task<M: Machine, T: Transport, S: Stores>() {
    are_send!(Builder<M, T, S>: start());
    are_send!(Node<M>:
        propose(any()), propose_large(any()), read(|_| ()), read_stale(|_| ()), catch_up(),
        wait_for(|_| Some(())), while_leader(|_| async {}), status(), backup(any::<PathBuf>()),
        process(any()), stop(), stopped(), stopped_because(),
        joined(), reserve(any(), any()), move_reservation(any(), any()), promote(any(), any()),
        lead(any()), replication(), reconfigure(any(), any()), remove(any()), remove_anyway(any()),
        leave(),
    );
    are_send!(raft_node::Subscription<M, ()>: next());
    are_send!(raft_node::tls::Tls<T>: admit(any::<TcpStream>(), any()));
    is_send(any::<Node<M>>());
    is_send(any::<&Node<M>>());
}

fn the_store_is_used_in_a_spawned_task() {
    use raft_kv_server::server::Server;

    are_send!(raft_kv_store::Reader: closed());
    is_send(any::<raft_kv_store::Reader>());
    is_send(raft_kv_store::bump_revision(any::<File>(), any()));
    is_send(Server::start(any()));
    are_send!(Server: stop(), stopped_because());
    is_send(any::<Server>());
}
