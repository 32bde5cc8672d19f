//! The parts of the released interface that are not in rustdoc's output, and that `.ci/interface`
//! therefore cannot compare. Nothing here runs: the test is that it compiles.
//!
//! Whether the future of an `async fn` or an `impl Trait` result is `Send` depends on the
//! function's body. Users need that to hold it in a spawned task, so each such function of the
//! release is listed here.
#![allow(dead_code)]

use std::fs::File;
use std::future::Pending;
use std::path::PathBuf;

use raft_node::once::Once;
use raft_node::transport::{MemoryTransport, Transport};
use raft_node::{Builder, Machine, Node, StateMachine, Stores};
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

fn the_kernel_is_used_in_a_spawned_task() {
    are_send!(raft_kernel::NodeSet: iter());
    are_send!(raft_kernel::Ready: take_messages());
    are_send!(raft_kernel::AppendWork: messages());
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
    are_send!(raft_node::Counters: all());
    are_send!(raft_node::Failures: counts());
    are_send!(raft_node::timeline::Timeline: follow(async {}));
    are_send!(raft_node::tls::Tls<T>: admit(any::<TcpStream>(), any()));
    is_send(raft_node::testing::suites::transport(any::<T>(), any()));
    is_send(raft_node::text::entries(any()));
}

fn the_store_is_used_in_a_spawned_task() {
    are_send!(raft_kv_store::Reader: closed());
    is_send(raft_kv_store::bump_revision(any::<File>(), any()));
}

fn gossip_is_used_in_a_spawned_task() {
    are_send!(raft_kv_gossip::Args: discover(any(), any()), prepare(any(), any()));
    are_send!(raft_kv_gossip::Command: execute(), run());
    are_send!(raft_kv_gossip::Gossip: stop());
}

fn a_server_is_used_in_a_spawned_task<T: Transport>() {
    use raft_kv_server::backup;
    use raft_kv_server::server::{Cluster, Server, Startup, join, runtime};

    is_send(Server::start(any()));
    is_send(Server::start_on(any(), any()));
    is_send(Server::start_with::<T>(any(), any(), |_| any()));
    are_send!(Startup: start(|builder| builder.transport(any::<T>())));
    are_send!(Server:
        stop(), stopped_because(), add_member(any()), remove_member(any()),
        update_member(any(), any()), process(any()),
    );
    are_send!(Cluster: members(), member(any()), client_urls());
    is_send(join::resolve_join(any::<&T>(), any(), any()));
    is_send(join::peers_through(any::<&T>(), any()));
    is_send(runtime::attach(async {}));
    is_send(backup::open(any()));
    is_send(backup::open_with(any(), any()));
}

fn a_member_is_used_in_a_spawned_task() {
    use raft_kv_server::member::{Member, leases, membership};

    is_send(Member::new(any()));
    is_send(Member::with_config(any(), any()));
    are_send!(Member: propose(any()), write(any()), update(any(), |_| any()), catch_up(), view());
    is_send(leases::grant(any(), any(), any()));
    is_send(membership::introduce(any(), any(), any()));
    is_send(membership::members(any()));
    is_send(membership::announce(any(), any(), any()));
    is_send(membership::remove(any(), any()));
    is_send(membership::update(any(), any(), any()));
    are_send!(raft_kv_server::watch::Subscription: next());
}

fn requests_are_answered_in_a_spawned_task() {
    use raft_kv_server::grpc::{auth::Auth, middleware::GrpcMiddleware};
    use raft_kv_server::http::listener::{serve, serve_with};
    use raft_kv_server::http::{Router, gateway::Gateway};

    are_send!(Auth: caller(any()));
    are_send!(GrpcMiddleware: answer(any()));
    are_send!(Gateway: answer(any()));
    are_send!(Router: answer(any()), metrics());
    let answer = |_| any::<Pending<_>>();
    let open = |stream: TcpStream| async { Ok(stream.into_split()) };
    is_send(serve(any(), answer, any(), async {}));
    is_send(serve_with(any(), open, answer, any(), async {}));
}

fn the_generated_clients_are_used_in_a_spawned_task() {
    use raft_kv_server::proto::{etcdserverpb as pb, health, v3electionpb, v3lockpb};
    use tonic::transport::Channel;

    macro_rules! calls_are_send {
        ($client:ty: $($call:ident),+ $(,)?) => {
            are_send!($client: $($call(any::<tonic::Request<_>>())),+)
        };
    }
    calls_are_send!(pb::kv_client::KvClient<Channel>: range, put, delete_range, txn, compact);
    are_send!(pb::watch_client::WatchClient<Channel>: watch(tokio_stream::empty()));
    are_send!(pb::lease_client::LeaseClient<Channel>: lease_keep_alive(tokio_stream::empty()));
    calls_are_send!(pb::lease_client::LeaseClient<Channel>:
        lease_grant, lease_revoke, lease_time_to_live, lease_leases,
    );
    calls_are_send!(pb::cluster_client::ClusterClient<Channel>:
        member_add, member_remove, member_update, member_list, member_promote,
    );
    calls_are_send!(pb::maintenance_client::MaintenanceClient<Channel>:
        alarm, status, defragment, hash, hash_kv, snapshot, move_leader, downgrade,
    );
    calls_are_send!(pb::auth_client::AuthClient<Channel>:
        auth_enable, auth_disable, auth_status, authenticate,
        user_add, user_get, user_list, user_delete, user_change_password, user_grant_role,
        user_revoke_role,
        role_add, role_get, role_list, role_delete, role_grant_permission, role_revoke_permission,
    );
    calls_are_send!(v3electionpb::election_client::ElectionClient<Channel>:
        campaign, proclaim, leader, observe, resign,
    );
    calls_are_send!(v3lockpb::lock_client::LockClient<Channel>: lock, unlock);
    calls_are_send!(health::health_client::HealthClient<Channel>: check, watch);
}

fn the_program_is_used_in_a_spawned_task() {
    is_send(raft_kv::run::run(any(), |_, _| ()));
    is_send(raft_kv::system::signal());
    are_send!(raft_kv::tls::Connections: admit(any()));
}

/// Implementations can overlap or depend on each other in ways that their signatures do not show.
fn every_state_machine_runs_on_a_node<S: StateMachine>() {
    let _: Builder<S> = Node::open("");
    let _: Builder<Once<S>, MemoryTransport> = Node::open("").transport(MemoryTransport::new());
}
