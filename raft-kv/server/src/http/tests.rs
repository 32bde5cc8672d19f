//! The whole API of members with other settings than the default ones, or without a quorum.

use std::num::NonZeroU64;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, to_bytes};
use axum::http::Request;
use raft_kv_store::api::{Keys, Range};
use raft_node::{Builder, Node};
use tempfile::TempDir;
use tokio::time::{sleep, timeout};
use tonic::Code;

use super::Router;
use crate::formats::{AUTH_RECORD, CLUSTER_VERSION};
use crate::grpc::auth::CertificateName;
use crate::grpc::middleware::GrpcMiddleware;
use crate::grpc::routes::services;
use crate::limits::MAX_REQUEST_CEILING;
use crate::member::{ApiConfig, Member, leases};
use crate::proto::etcdserverpb::auth_client::AuthClient;
use crate::proto::etcdserverpb::kv_client::KvClient;
use crate::proto::etcdserverpb::request_op::Request as Operation;
use crate::proto::etcdserverpb::watch_client::WatchClient;
use crate::proto::etcdserverpb::{self as pb, PutRequest, RangeRequest, TxnRequest};
use crate::state::State;
use crate::state::access::{Access, Permission, encode};

const TIMEOUT: Duration = Duration::from_secs(60);

struct Served {
    member: Member,
    router: Router,
    directory: TempDir,
}

impl Served {
    async fn start(config: ApiConfig, node: impl FnOnce(Builder<State>) -> Builder<State>) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let node = node(Node::open(directory.path()).patience(TIMEOUT));
        let node = node.start().await.unwrap();
        let member = Member::with_config(node, config).await.unwrap();
        member.catch_up().await.unwrap();
        let services = services(&member, directory.path());
        let calls = GrpcMiddleware::for_member(services, Arc::default(), &member);
        Served {
            router: Router::new(member.clone(), calls),
            member,
            directory,
        }
    }

    fn kv(&self) -> KvClient<GrpcMiddleware> {
        KvClient::new(self.router.calls().clone()).max_decoding_message_size(usize::MAX)
    }

    async fn ask(&self, request: axum::http::request::Builder, body: &str) -> (u16, String) {
        let request = request.body(Body::from(body.to_owned())).unwrap();
        let response = self.router.answer(request).await;
        let status = response.status().as_u16();
        let body = to_bytes(response.into_body(), usize::MAX).await.unwrap();
        (status, String::from_utf8(body.into()).unwrap())
    }

    async fn get(&self, path: &str) -> (u16, String) {
        self.ask(Request::get(path), "").await
    }

    async fn reaches_version(&self, version: u32) {
        until(async || self.member.cluster_version() == version).await;
    }
}

async fn until(mut condition: impl AsyncFnMut() -> bool) {
    let waiting = async {
        while !condition().await {
            sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(TIMEOUT, waiting).await.expect("it happens in time");
}

fn put(key: &str, size: usize) -> PutRequest {
    PutRequest {
        key: key.to_owned().into(),
        value: vec![b'x'; size].into(),
        ..PutRequest::default()
    }
}

fn range(key: &str) -> RangeRequest {
    RangeRequest {
        key: key.to_owned().into(),
        ..RangeRequest::default()
    }
}

/// A transaction with `count` operations, each made from a key of its own.
fn txn(count: usize, operation: impl Fn(&str) -> Operation) -> TxnRequest {
    let operation = |number| pb::RequestOp {
        request: Some(operation(&format!("key {number}"))),
    };
    TxnRequest {
        success: (0..count).map(operation).collect(),
        ..TxnRequest::default()
    }
}

fn puts(count: usize) -> TxnRequest {
    txn(count, |key| Operation::RequestPut(put(key, 1)))
}

fn raised() -> ApiConfig {
    ApiConfig {
        max_request_bytes: MAX_REQUEST_CEILING,
        max_txn_ops: 1024,
        ..ApiConfig::default()
    }
}

/// The series that the alerts and the dashboard in etcd's `contrib/mixin` query, as of 3.7.1.
const MIXIN: [&str; 21] = [
    "etcd_disk_backend_commit_duration_seconds_bucket",
    "etcd_disk_wal_fsync_duration_seconds_bucket",
    "etcd_mvcc_db_total_size_in_bytes",
    "etcd_mvcc_db_total_size_in_use_in_bytes",
    "etcd_network_client_grpc_received_bytes_total",
    "etcd_network_client_grpc_sent_bytes_total",
    "etcd_network_peer_received_bytes_total{From=",
    "etcd_network_peer_round_trip_time_seconds_bucket{To=",
    "etcd_network_peer_sent_bytes_total{To=",
    "etcd_network_peer_sent_failures_total{To=",
    "etcd_server_has_leader",
    "etcd_server_leader_changes_seen_total",
    "etcd_server_proposals_applied_total",
    "etcd_server_proposals_committed_total",
    "etcd_server_proposals_failed_total",
    "etcd_server_proposals_pending",
    "etcd_server_quota_backend_bytes",
    "grpc_server_handled_total{grpc_code=",
    "grpc_server_handling_seconds_bucket{grpc_method=",
    "grpc_server_started_total{grpc_method=",
    "process_resident_memory_bytes",
];

/// Checks the metrics of a leader that has received, replicated and served the largest value.
async fn has_the_metrics_of_etcds_mixin(leader: &Served) {
    let page = leader.router.metrics().await;
    let value = |series: &str| -> f64 {
        let line = page.lines().find(|line| line.starts_with(series));
        let line = line.unwrap_or_else(|| panic!("{series} in\n{page}"));
        line.rsplit(' ').next().unwrap().parse().unwrap()
    };
    for series in MIXIN {
        if cfg!(target_os = "linux") || !series.starts_with("process_") {
            value(series);
        }
    }
    for direction in ["client_grpc_sent", "peer_sent", "peer_received"] {
        let bytes = value(&format!("etcd_network_{direction}_bytes_total"));
        assert!(bytes > 1e7, "{direction}: {bytes}");
    }
    assert!((1.0..1e3).contains(&value("etcd_network_client_grpc_received_bytes_total")));
}

#[tokio::test]
async fn a_member_applies_what_only_another_member_would_accept() {
    // Without optimizations, a large entry takes longer than the default election timeout.
    let tick = Duration::from_millis(500);
    let strict = Served::start(ApiConfig::default(), |node| node.tick(tick)).await;
    let leader = strict.member.node().address();
    let generous = Served::start(raised(), |node| node.tick(tick).join(leader)).await;
    generous.member.node().joined().await.unwrap();
    generous.reaches_version(CLUSTER_VERSION).await;

    let size = MAX_REQUEST_CEILING - 100;
    generous.kv().put(put("large", size)).await.unwrap();
    generous.kv().txn(puts(1024)).await.unwrap();
    let prefix = |key: &str| RangeRequest {
        range_end: format!("{key}!").into(),
        ..range(key)
    };
    let mut reads = txn(1023, |key| Operation::RequestRange(prefix(key)));
    generous.kv().txn(reads.clone()).await.unwrap();
    reads.success.extend(puts(1).success);
    generous.kv().txn(reads).await.unwrap();
    for member in [&strict, &generous] {
        let found = member.kv().range(range("large")).await.unwrap();
        assert_eq!(found.get_ref().kvs[0].value.len(), size);
        let found = member.kv().range(range("key 1023")).await.unwrap();
        assert_eq!(found.get_ref().header.unwrap().revision, 4);
        assert_eq!(found.get_ref().count, 1);
    }
    has_the_metrics_of_etcds_mixin(&strict).await;
    let json = format!(r#"{{"key": "YQ==", "value": "{}"}}"#, "A".repeat(5 << 20));
    let post = || Request::post("/v3/kv/put");
    assert_eq!(generous.ask(post(), &json).await.0, 200);
    assert_eq!(strict.ask(post(), &json).await.0, 429);

    for (member, bytes, operations) in [(&strict, 1_600_000, 129), (&generous, size + 200, 1025)] {
        let refused = member.kv().put(put("large", bytes)).await.unwrap_err();
        assert_eq!(refused.message(), "etcdserver: request is too large");
        let refused = member.kv().txn(puts(operations)).await.unwrap_err();
        assert!(refused.message().contains("too many operations"));
    }
    generous.member.node().stop().await;
    strict.member.node().stop().await;
}

#[tokio::test]
async fn the_largest_value_survives_a_restart_with_the_default_limits() {
    let served = Served::start(raised(), |node| node).await;
    served.reaches_version(CLUSTER_VERSION).await;
    let size = MAX_REQUEST_CEILING - 100;
    served.kv().put(put("a", size)).await.unwrap();
    served.kv().txn(puts(1024)).await.unwrap();
    served.member.node().stop().await;
    let closed = timeout(TIMEOUT, served.member.reader().closed()).await;
    closed.expect("the file is closed");

    let member = crate::testing::start(served.directory.path(), None).await;
    let view = member.view().await.unwrap();
    let all = Range {
        keys: Keys::all(),
        ..Range::default()
    };
    let (kvs, more) = view.page(&all, 1 << 20).unwrap().unwrap();
    assert_eq!((kvs.len(), kvs[0].value.len(), more), (1, size, true));
    assert_eq!(view.range(&all).unwrap().unwrap().count, 1025);
    member.node().stop().await;
}

#[tokio::test]
async fn raised_limits_wait_for_cluster_version_3() {
    let served = Served::start(raised(), |node| node.max_cluster_version(2)).await;
    served.reaches_version(2).await;
    let refused = served.kv().put(put("large", 3 << 20)).await.unwrap_err();
    assert_eq!(refused.message(), "etcdserver: request is too large");
    let refused = served.kv().txn(puts(129)).await.unwrap_err();
    assert!(refused.message().contains("too many operations"));
    served.member.node().stop().await;
}

#[tokio::test]
async fn compaction_progress_and_leases_follow_the_settings() {
    let config = ApiConfig {
        kept_revisions: NonZeroU64::new(3),
        compaction_interval: Duration::from_millis(20),
        progress_interval: Duration::from_millis(100),
        election_timeout: Duration::from_secs(5),
        ..ApiConfig::default()
    };
    let served = Served::start(config, |node| node).await;
    for _ in 0..9 {
        served.kv().put(put("a", 1)).await.unwrap();
    }
    until(async || served.member.local_view().unwrap().compacted() == Some(7)).await;

    let create = pb::WatchCreateRequest {
        key: "a".into(),
        progress_notify: true,
        ..pb::WatchCreateRequest::default()
    };
    let request = pb::WatchRequest {
        request_union: Some(pb::watch_request::RequestUnion::CreateRequest(create)),
    };
    let mut client = WatchClient::new(served.router.calls().clone());
    let answers = client.watch(tokio_stream::once(request)).await;
    let mut answers = answers.unwrap().into_inner();
    for is_first in [true, false] {
        let answer = timeout(TIMEOUT, answers.message()).await.unwrap();
        let answer = answer.unwrap().unwrap();
        assert_eq!(answer.created, is_first);
        assert_eq!(answer.header.unwrap().revision, 10);
    }
    assert_eq!(leases::grant(&served.member, 0, 1).await.unwrap().ttl, 8);
    served.member.node().stop().await;
}

#[tokio::test]
async fn a_learner_is_not_ready() {
    let leader = Served::start(ApiConfig::default(), |node| node).await;
    let address = leader.member.node().address();
    let served = Served::start(ApiConfig::default(), |node| {
        node.join(address).stay_learner()
    })
    .await;
    let (status, text) = served.get("/readyz").await;
    assert!(
        status == 503 && text.contains("[-]non_learner failed"),
        "{text}"
    );
    until(async || served.get("/readyz?exclude=non_learner").await.0 == 200).await;
    served.member.node().stop().await;
    leader.member.node().stop().await;
}

#[tokio::test]
async fn local_reads_need_no_quorum() {
    let leader = Served::start(ApiConfig::default(), |node| node).await;
    let address = leader.member.node().address();
    let served = Served::start(ApiConfig::default(), |node| node.join(address)).await;
    until(async || served.get("/readyz").await.0 == 200).await;
    served.kv().put(put("key 0", 1)).await.unwrap();
    leases::grant(&served.member, 7, 600).await.unwrap();
    leader.member.node().stop().await;
    until(async || served.member.leader().borrow().is_none()).await;
    for (path, status) in [
        ("/livez", 200),
        ("/readyz/serializable_read", 200),
        ("/readyz/linearizable_read", 503),
        ("/readyz?exclude=data_corruption", 503),
        ("/readyz?exclude=non_learner&exclude=linearizable_read", 200),
    ] {
        assert_eq!(served.get(path).await.0, status, "{path}");
    }
    let reads = |serializable| {
        txn(1, move |key| {
            Operation::RequestRange(RangeRequest {
                serializable,
                ..range(key)
            })
        })
    };
    let answer = served.kv().txn(reads(true)).await.unwrap();
    assert_eq!(answer.get_ref().responses.len(), 1);
    let short = Duration::from_millis(200);
    assert!(timeout(short, served.kv().txn(reads(false))).await.is_err());
    let (_, text) = served.ask(Request::post("/v3/lease/leases"), "").await;
    assert!(text.contains(r#""ID":"7""#), "{text}");
    let watch = Request::post("/v3/watch").header("Grpc-Metadata-hasleader", "true");
    let (status, text) = served.ask(watch, "{}").await;
    assert!(status == 503 && text.contains("no leader"), "{text}");

    assert!(timeout(short, served.kv().put(put("a", 1))).await.is_err());
    let page = served.router.metrics().await;
    assert!(
        !page.contains("\netcd_server_proposals_failed_total 0"),
        "{page}"
    );
    served.member.node().stop().await;
}

fn certified<T>(name: &str, message: T) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    request.extensions_mut().insert(CertificateName::new(name));
    request
}

#[tokio::test]
async fn the_name_in_a_certificate_is_a_user_except_through_a_gateway() {
    let served = Served::start(ApiConfig::default(), |node| node).await;
    let mut access = Access::default();
    for name in ["root", "app"] {
        access.add_user(name, None).unwrap();
        access.add_role(name).unwrap();
        access.grant_role(name, name).unwrap();
    }
    let permission = Permission {
        key: "a".into(),
        end: "b".into(),
        read: true,
        write: true,
    };
    access.grant("app", permission).unwrap();
    access.enable([1; 32]).unwrap();
    access.private_key = Some(access.key);
    let update = served
        .member
        .update(AUTH_RECORD, |_| encode(&access).map(Some));
    update.await.unwrap();

    let mut kv = served.kv();
    let mut streams = tonic::client::Grpc::new(served.router.calls().clone());
    for (name, key, refusal) in [
        ("root", "b", None),
        ("app", "a", None),
        ("app", "b", Some(Code::PermissionDenied)),
        ("nobody", "a", Some(Code::PermissionDenied)),
        ("", "a", Some(Code::InvalidArgument)),
    ] {
        let written = kv.put(certified(name, put(key, 1))).await;
        assert_eq!(written.err().map(|it| it.code()), refusal, "{name} {key}");
        let path = "/etcdserverpb.KV/RangeStream".parse().unwrap();
        let codec = tonic_prost::ProstCodec::<_, pb::RangeStreamResponse>::default();
        let read = streams.server_streaming(certified(name, range(key)), path, codec);
        assert_eq!(
            read.await.err().map(|it| it.code()),
            refusal,
            "{name} {key}"
        );
    }
    let mut auth = AuthClient::new(served.router.calls().clone());
    let role = || pb::AuthRoleAddRequest { name: "new".into() };
    assert!(auth.role_add(certified("app", role())).await.is_err());
    auth.role_add(certified("root", role())).await.unwrap();

    for (key, code) in [
        ("token", Code::Unauthenticated),
        ("grpcgateway-accept", Code::InvalidArgument),
    ] {
        let mut request = certified("root", put("a", 1));
        request.metadata_mut().insert(key, "x".parse().unwrap());
        assert_eq!(kv.put(request).await.unwrap_err().code(), code);
    }
    let post = || Request::post("/v3/kv/put").extension(CertificateName::new("root"));
    let (_, text) = served.ask(post(), r#"{"key": "YQ=="}"#).await;
    assert!(text.contains("user name is empty"), "{text}");
    let token =
        crate::state::access::token::sign(access.key, "app", access.user("app").unwrap(), u64::MAX);
    let signed = post().header("Grpc-Metadata-Token", token);
    assert_eq!(served.ask(signed, r#"{"key": "YQ=="}"#).await.0, 200);
    served.member.node().stop().await;
}
