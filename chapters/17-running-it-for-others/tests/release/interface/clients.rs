//! The interface of `ch15_etcd_clients`.

use axum::{body::Body, http::HeaderMap, http::Request, http::Response};
use bytes::Bytes;
use ch14_key_value_store::{
    api, api::Answer, api::Delete, api::Event, api::Found, api::Keys, api::LeaseId, api::Outcome,
    api::Put, api::Range, api::Revision, api::Txn, reader::Reader, reader::View,
};
use ch15_etcd_clients::{
    auth::Auth, auth::AuthService, auth::Caller, auth::Guard, auth::Use, backup, calls::Calls,
    cli, cli::Options, client, cluster, cluster::ClusterService, convert, demo,
    election::ElectionService, embed, embed::Cluster, embed::Server, embed::Settings, gateway,
    gateway::Gateway, http::Site, kv::KvService, lease, lease::LeaseCommand, lease::LeaseOutput,
    lease::LeaseService, lock::LockService, maintenance, maintenance::MaintenanceService,
    maintenance::VERSION, member, member::PATIENCE, metrics, metrics::Call, metrics::Metrics,
    metrics::Page, problem, problem::MAX_REQUEST, proto::DESCRIPTORS, proto::etcdserverpb,
    proto::etcdserverpb::AlarmMember, proto::etcdserverpb::DeleteRangeRequest,
    proto::etcdserverpb::LeaseGrantResponse, proto::etcdserverpb::LeaseKeepAliveRequest,
    proto::etcdserverpb::LeaseKeepAliveResponse, proto::etcdserverpb::PutRequest,
    proto::etcdserverpb::RangeRequest, proto::etcdserverpb::RangeResponse,
    proto::etcdserverpb::ResponseHeader, proto::etcdserverpb::TxnRequest,
    proto::etcdserverpb::TxnResponse, running, server, services, state::Change, state::Changed,
    state::Command, state::Extra, state::MAX_RECORD, state::MAX_RECORDS, state::Output,
    state::Records, state::State, watch, watch::Full, watch::Hub, watch::News,
    watch::Subscription, watch::WatchId, watch::WatchService,
};
use raft_kernel::Message;
use raft_node::{Builder, Image, Machine, Node, transport::Transport};
use serde::Serialize;
use std::{
    collections::BTreeMap, error, fmt::Debug, fmt::Display, fs::File, io, io::Seek, io::Write,
    net, net::SocketAddr, path::Path, path::PathBuf, pin::Pin, process::ExitCode, sync::Arc,
    time::Duration,
};
use tokio::{io::AsyncRead, io::AsyncWrite, net::TcpStream, runtime::Runtime};
use tokio_stream::Stream;
use tonic::{Status, metadata::MetadataMap, service::Routes};

use super::{Released, any};

async fn free_items() {
    call!(backup::save[Image, &mut File] -> io::Result<()>);
    call!(backup::restore[&Path, &Path] -> Result<(), String>);
    call!(backup::create_member[State, &Path] -> Result<(), String>);
    call!(backup::open[&Path] -> io::Result<_>);
    call_async!(cli::main[] -> ExitCode);
    call_async!(client::peers_of[&str] -> Result<Vec<String>, String>);
    call!(client::host_and_port[&str] -> Result<String, String>);
    call_async!(cluster::introduce[&member::Member, &str, &[String]] -> Result<(), Status>);
    call_async!(cluster::members[&member::Member] -> Result<Vec<etcdserverpb::Member>, Status>);
    call_async!(cluster::announce[&member::Member, &[String], bool] -> Result<etcdserverpb::Member, Status>);
    call_async!(cluster::remove[&member::Member, u64] -> Result<(), Status>);
    call_async!(cluster::update[&member::Member, u64, &[String]] -> Result<(), Status>);
    call!(convert::range[RangeRequest] -> Result<Range, Status>);
    call!(convert::put[PutRequest] -> Put);
    call!(convert::delete[DeleteRangeRequest] -> Delete);
    call!(convert::txn[TxnRequest] -> Result<Txn, Status>);
    call!(convert::found[ResponseHeader, Found] -> RangeResponse);
    call!(convert::txn_done[ResponseHeader, bool, Vec<Answer>] -> TxnResponse);
    call_async!(demo::run[] -> Result<(), String>);
    call!(embed::has_member[&Path] -> bool);
    use ch15_etcd_clients::gateway::descriptors as _;
    call!(gateway::problem[&Status] -> Response<Body>);
    call_async!(lease::grant[&member::Member, LeaseId, i64] -> Result<LeaseGrantResponse, Status>);
    let _: &str = VERSION;
    call!(maintenance::alarms[&Records] -> Vec<AlarmMember>);
    call!(maintenance::has_no_space[&Records] -> bool);
    let _: Duration = PATIENCE;
    call!(metrics::write_memory[&mut Page]);
    let _: usize = MAX_REQUEST;
    call!(problem::too_large[] -> Status);
    call!(problem::no_leader[] -> Status);
    call!(problem::timed_out[] -> Status);
    call!(problem::stopped[] -> Status);
    call!(problem::no_space[] -> Status);
    call!(problem::invalid_sort[] -> Status);
    call!(problem::auth_changed[] -> Status);
    call!(problem::stream_needs_token[] -> Status);
    call!(problem::refused[api::Error] -> Status);
    call!(problem::failed[raft_node::Error] -> Status);
    call!(problem::broken[&io::Error] -> Status);
    call!(problem::unexpected_output[] -> Status);
    let _: &[u8] = DESCRIPTORS;
    call_async!(running::run[Settings, Option<net::TcpListener>, Option<String>] -> Result<(), String>);
    call!(running::runtime[] -> io::Result<Runtime>);
    call!(running::say[&str]);
    call!(services::services[&member::Member, &Path] -> Routes);
    let _: usize = MAX_RECORD;
    let _: usize = MAX_RECORDS;
    let _: BTreeMap<String, Bytes> = any::<Records>();
    let _: i64 = any::<WatchId>();
}
impl Released for Use { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq);
    all_variants!(Read, Write);
}}
impl<S> Released for Guard<S> { async fn uses() {
    call!(Self::new[Auth, S] -> Self);
}}
impl Released for AuthService { async fn uses() {
    implements!(Send + Sync + Clone);
    call!(Self::new[Auth] -> Self);
}}
impl Released for Auth { async fn uses() {
    implements!(Send + Sync + Clone);
    call!(Self::new[member::Member] -> Self);
    call_async!(Self::caller[&Self, &MetadataMap] -> Result<Caller, Status>);
    call!(Self::local_caller[&Self, &MetadataMap] -> Result<Caller, Status>);
}}
impl Released for Caller { async fn uses() {
    implements!(Send + Sync + Clone + Debug);
    call!(Self::may[&Self, Use, &[u8], &[u8]] -> Result<(), Status>);
    call!(Self::must_be_root[&Self] -> Result<(), Status>);
    call!(Self::must_be_known[&Self] -> Result<(), Status>);
}}
async fn write<In: Write + Seek>() {
    call!(backup::write[Image, &mut In] -> io::Result<()>);
}
impl Released for Calls { async fn uses() {
    implements!(Send + Sync + Clone);
    call!(Self::new[Routes, Arc<Metrics>, tokio::sync::watch::Receiver<Option<u64>>] -> Self);
    call!(Self::metrics[&Self] -> &Metrics);
    call!(Self::stop[&Self]);
    call_async!(Self::answer[&Self, Request<Body>] -> Response<Body>);
}}
impl Released for Options { async fn uses() {
    implements!(Send + Sync + Debug);
    some_fields!(join: Option<String>, demo: bool);
    call!(Self::settings[Self] -> Result<(Settings, Option<net::TcpListener>), String>);
}}
async fn peers_through<In: Transport>() {
    call_async!(client::peers_through[&In, &str] -> Result<Vec<String>, String>);
}
impl Released for ClusterService { async fn uses() {
    implements!(Send + Sync);
    call!(Self::new[member::Member] -> Self);
}}
impl Released for ElectionService { async fn uses() {
    implements!(Send + Sync);
    call!(Self::new[member::Member] -> Self);
    call!(Self::with_hub[member::Member, Hub] -> Self);
}}
impl Released for Cluster { async fn uses() {
    implements!(Send + Sync + Clone);
    call!(Self::id[&Self] -> u64);
    call_async!(Self::members[&Self] -> Result<Vec<etcdserverpb::Member>, Status>);
    call_async!(Self::member[&Self, u64] -> Result<Option<etcdserverpb::Member>, Status>);
    call_async!(Self::client_urls[&Self] -> Result<Vec<String>, Status>);
}}
impl Released for Settings { async fn uses() {
    implements!(Send + Sync + Clone + Debug);
    all_fields!(
        name: String, directory: PathBuf, clients: Vec<String>, client_urls: Vec<String>,
        peers: String, advertised: Option<String>, join: Vec<String>, create_with: Vec<String>,
        heartbeat: Duration, snapshot_entries: u64, compaction: Option<Duration>,
    );
    call!(Self::listen_for_clients[&Self] -> Result<Vec<net::TcpListener>, String>);
}}
async fn settings_new<In: Into<PathBuf>>() {
    call!(<Settings>::new[In] -> Settings);
}
impl Released for Server { async fn uses() {
    implements!(Send + Sync);
    call_async!(Self::process[&Self, Message] -> Result<(), Status>);
    call_async!(Self::start[Settings] -> Result<Self, String>);
    call_async!(Self::start_on[Vec<net::TcpListener>, Settings] -> Result<Self, String>);
    call_async!(Self::stop[Self]);
    call_async!(Self::stopped_because[&Self] -> String);
    call!(Self::id[&Self] -> u64);
    call!(Self::leader[&Self] -> Option<u64>);
    call!(Self::clients[&Self] -> &[SocketAddr]);
    call!(Self::services[&Self] -> Calls);
    call!(Self::member[&Self] -> &member::Member);
    call!(Self::cluster[&Self] -> Cluster);
    call_async!(Self::add_member[&Self, &[String]] -> Result<etcdserverpb::Member, Status>);
    call_async!(Self::remove_member[&Self, u64] -> Result<(), Status>);
    call_async!(Self::update_member[&Self, u64, &[String]] -> Result<(), Status>);
}}
async fn server_start_with<T: Transport, In: FnOnce(Builder<State>) -> Builder<State, T>>() {
    call_async!(<Server>::start_with::<T>[Vec<net::TcpListener>, Settings, In] -> Result<Server, String>);
}
impl Released for Gateway { async fn uses() {
    implements!(Send + Sync + Clone);
    call!(Self::new[Calls] -> Self);
    call!(Self::has[&Self, &str] -> bool);
    call_async!(Self::answer[&Self, Request<Body>] -> Response<Body>);
}}
impl Released for Site { async fn uses() {
    implements!(Send + Sync + Clone);
    call!(Self::new[member::Member, Calls] -> Self);
    call!(Self::calls[&Self] -> &Calls);
    call_async!(Self::answer[&Self, Request<Body>] -> Response<Body>);
    call_async!(Self::metrics[&Self] -> String);
}}
impl Released for KvService { async fn uses() {
    implements!(Send + Sync + Clone);
    call!(Self::new[member::Member] -> Self);
}}
impl Released for LeaseCommand { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq + Serialize);
    all_variants!(
        Renew { 0: Vec<LeaseId> }, Begin { 0: u64 }, Announce { 0: u64, 1: Vec<LeaseId> },
        End { 0: u64, 1: Vec<LeaseId> }, Ask, Times { 0: Vec<(LeaseId, u64)> },
    );
}}
impl Released for LeaseOutput { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq + Serialize);
    all_variants!(Renewed { 0: Vec<i64> }, IsCurrent { 0: bool }, Done);
}}
impl Released for LeaseService { async fn uses() {
    implements!(Send + Sync + Clone);
    call!(Self::new[member::Member] -> Self);
}}
async fn keep_alive<In: Stream<Item = Result<LeaseKeepAliveRequest, Status>> + Send + Unpin + 'static>() {
    call!(lease::keep_alive[&member::Member, In] -> Pin<Box<dyn Stream<Item = Result<LeaseKeepAliveResponse, Status>> + Send>>);
}
impl Released for LockService { async fn uses() {
    implements!(Send + Sync);
    call!(Self::new[member::Member] -> Self);
    call!(Self::with_hub[member::Member, Hub] -> Self);
}}
impl Released for MaintenanceService { async fn uses() {
    implements!(Send + Sync);
}}
async fn maintenance_service_new<In: Into<PathBuf>>() {
    call!(<MaintenanceService>::new[member::Member, In] -> MaintenanceService);
}
impl Released for member::Member { async fn uses() {
    implements!(Send + Sync + Clone);
    call_async!(Self::new[Node<State>] -> Result<Self, Status>);
    call_async!(Self::propose[&Self, Command] -> Result<Output, Status>);
    call_async!(Self::write[&Self, api::Command] -> Result<(i64, Answer), Status>);
    call_async!(Self::catch_up[&Self] -> Result<(), Status>);
    call_async!(Self::view[&Self] -> Result<View, Status>);
    call!(Self::local_view[&Self] -> Result<View, Status>);
    call!(Self::reader[&Self] -> &Reader);
    call!(Self::records[&Self] -> Arc<Records>);
    call!(Self::watch_records[&Self] -> tokio::sync::watch::Receiver<Arc<Records>>);
    call!(Self::header[&Self, i64] -> ResponseHeader);
    call!(Self::set_peer_scheme[&Self, &'static str]);
    call!(Self::id[&Self] -> u64);
    call!(Self::leader[&Self] -> tokio::sync::watch::Receiver<Option<u64>>);
    call!(Self::is_leader[&Self] -> bool);
    call!(Self::check_space[&Self] -> Result<(), Status>);
    call!(Self::node[&Self] -> &Node<State>);
}}
async fn member_update<In: FnMut(Option<&Bytes>) -> Result<Option<Bytes>, Status>>() {
    call_async!(<member::Member>::update[&member::Member, &str, In] -> Result<(), Status>);
}
impl Released for Metrics { async fn uses() {
    implements!(Send + Sync + Default);
    call!(Self::start[&Self, &str] -> Call);
    call!(Self::count_leader[&Self]);
    call!(Self::write[&Self, &mut Page]);
}}
impl Released for Call { async fn uses() {
    implements!(Send + Sync);
    call!(Self::end[&mut Self, &HeaderMap] -> bool);
}}
impl Released for Page { async fn uses() {
    implements!(Send + Sync + Debug + Default);
    call!(Self::begin[&mut Self, &str, &str, &str]);
    call!(Self::into_text[Self] -> String);
}}
async fn page_sample<In: Display>() {
    call!(<Page>::sample[&mut Page, &str, &str, In]);
}
async fn page_single<In: Display>() {
    call!(<Page>::single[&mut Page, &str, &str, &str, In]);
}
async fn page_histogram<In: Iterator<Item = (f64, u64)>>() {
    call!(<Page>::histogram[&mut Page, &str, &str, In, u64, Duration]);
}
impl Released for server::Limits { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Default);
    all_fields!(
        connections: u32, streams: u32, headers: Duration, silence: Duration,
        last_calls: Duration,
    );
}}
async fn serve<F: Future<Output = Response<Body>> + Send + 'static, In: Fn(Request<Body>) -> F + Clone + Send + Sync + 'static, Jn: Future<Output = ()>>() {
    call_async!(server::serve::<F>[tokio::net::TcpListener, In, server::Limits, Jn]);
}
async fn serve_with<O, R, W, F, In: Fn(TcpStream) -> O, Jn: Fn(Request<Body>) -> F + Clone + Send + Sync + 'static, Kn: Future<Output = ()>>() where O: Future<Output = io::Result<(R, W)>> + Send + 'static, R: AsyncRead + Send + Unpin + 'static, W: AsyncWrite + Send + Unpin + 'static, F: Future<Output = Response<Body>> + Send + 'static {
    call_async!(server::serve_with::<O, R, W, F>[tokio::net::TcpListener, In, Jn, server::Limits, Kn]);
}
impl Released for Command { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq + Serialize);
    all_variants!(
        Store { 0: api::Command }, Extra { 0: Extra }, Lease { 0: LeaseCommand },
        Unauthenticated { 0: Change },
    );
}}
impl Released for Change { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq + Serialize);
    all_variants!(Store { 0: api::Command }, Extra { 0: Extra });
}}
impl Released for Extra { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Default + Eq + Serialize);
    all_fields!(expected: Vec<(String, Option<Bytes>)>, changes: Vec<(String, Option<Bytes>)>);
}}
impl Released for Output { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq + Serialize);
    all_variants!(
        Store { 0: Outcome }, Extra { 0: Changed }, Lease { 0: LeaseOutput }, NotAuthenticated,
    );
}}
impl Released for Changed { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq + Serialize);
    all_variants!(Yes, Unexpected, TooLarge);
}}
impl Released for State { async fn uses() {
    implements!(Send + Sync + Machine);
    call!(Self::reader[&Self] -> Reader);
    call!(Self::records[&Self] -> tokio::sync::watch::Receiver<Arc<Records>>);
}}
impl Released for Hub { async fn uses() {
    implements!(Send + Sync + Clone);
    call!(Self::start[Reader, watch::Limits] -> Self);
    call!(Self::subscribe[&Self] -> Subscription);
}}
impl Released for Subscription { async fn uses() {
    implements!(Send + Sync);
    call!(Self::newest[&Self] -> Revision);
    call!(Self::has[&Self, WatchId] -> bool);
    call!(Self::watch[&mut Self, WatchId, Keys, Revision] -> Result<(), Full>);
    call!(Self::watch_bare[&mut Self, WatchId, Keys, Revision] -> Result<(), Full>);
    call!(Self::cancel[&mut Self, WatchId] -> bool);
    call!(Self::request_progress[&mut Self]);
    call_async!(Self::next[&mut Self] -> io::Result<News>);
}}
impl Released for WatchService { async fn uses() {
    implements!(Send + Sync);
    call!(Self::new[member::Member] -> Self);
    call!(Self::with_hub[member::Member, Hub] -> Self);
    call!(Self::progress_after[Self, Duration] -> Self);
}}
impl Released for News { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq);
    all_variants!(
        Events { 0: WatchId, 1: Vec<Event> }, Compacted { 0: WatchId, 1: Revision },
        Progress { 0: Revision },
    );
}}
impl Released for Full { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq + Display + error::Error);
    all_variants!(Stream { 0: usize }, Member { 0: usize });
}}
impl Released for watch::Limits { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Default);
    all_fields!(stream: usize, member: usize, mailbox: usize);
}}
