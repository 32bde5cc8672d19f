//! The memory of a member, as Linux reports it.

use axum::body::Body;
use axum::http::Request;
use prost::Message;
use raft_kv_server::proto::etcdserverpb::kv_client::KvClient;
use raft_kv_server::proto::etcdserverpb::request_op::Request as Operation;
use raft_kv_server::proto::etcdserverpb::watch_request::RequestUnion;
use raft_kv_server::proto::etcdserverpb::{
    DeleteRangeRequest, RangeRequest, RequestOp, TxnRequest, WatchCreateRequest, WatchRequest,
};
use raft_kv_server::proto::v3electionpb::LeaderRequest;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio_stream::StreamExt;
use tonic::transport::Channel;
use tower::ServiceExt;

use crate::support::{Member, Sandbox, until};

const MIB: usize = 1 << 20;

/// The size of each value, and the number of keys.
const VALUE: usize = MIB / 8;
const KEYS: usize = 800;

/// A size from `/proc/PID/status`, in bytes.
fn memory(member: &Member, field: &str) -> usize {
    let status = std::fs::read_to_string(format!("/proc/{}/status", member.pid())).unwrap();
    let line = status.lines().find(|line| line.starts_with(field)).unwrap();
    let kibibytes: usize = line.split_whitespace().nth(1).unwrap().parse().unwrap();
    kibibytes * 1024
}

async fn read(member: &Member, first: usize, limit: usize) {
    let range = RangeRequest {
        key: format!("{first:04}").into(),
        range_end: "z".into(),
        limit: limit.try_into().unwrap(),
        ..RangeRequest::default()
    };
    let mut client = KvClient::new(member.channel()).max_decoding_message_size(usize::MAX);
    let found = client.range(range).await.unwrap().into_inner();
    assert_eq!(found.kvs.len(), limit);
}

async fn fill_and_read(member: &Member) {
    for key in 0..KEYS {
        member.put(&format!("{key:04}"), &"v".repeat(VALUE)).await;
    }
    for first in (0..KEYS).step_by(8) {
        read(member, first, 8).await;
    }
}

#[tokio::test]
async fn memory_follows_the_cache_size_and_the_answers_but_not_the_data() {
    const DATA: usize = KEYS * VALUE;
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("small", "--cache-size 8MiB");
    member.start().await;
    fill_and_read(&member).await;
    let is_small = async || (memory(&member, "RssAnon") < DATA / 2).then_some(());
    until("memory well below the size of the data", is_small).await;

    let before = memory(&member, "VmRSS");
    read(&member, 0, KEYS).await;
    let peak = memory(&member, "VmHWM") - before;
    assert!(peak < 4 * DATA, "{} MiB", peak / MIB);
    drop(member);

    let mut member = sandbox.plain("large", "--cache-size 1GiB");
    member.start().await;
    fill_and_read(&member).await;
    assert!(memory(&member, "RssAnon") > DATA);
}

const RESERVED: &str = "raft_kv_answer_memory_bytes";

/// The path, the content type and the body of a request.
type Call = (&'static str, &'static str, Vec<u8>);

fn grpc(path: &'static str, message: &impl Message) -> Call {
    let length = u32::try_from(message.encoded_len()).unwrap().to_be_bytes();
    let body = [&[0][..], &length, &message.encode_to_vec()].concat();
    (path, "application/grpc", body)
}

/// The ways to list all keys: a stream, a range, a transaction and JSON.
fn lists() -> [Call; 4] {
    let range = RangeRequest {
        key: "0".into(),
        range_end: "1".into(),
        ..RangeRequest::default()
    };
    let request = Some(Operation::RequestRange(range.clone()));
    let txn = TxnRequest {
        success: vec![RequestOp { request }],
        ..TxnRequest::default()
    };
    let json = r#"{"key":"MA==","range_end":"MQ=="}"#;
    [
        grpc("/etcdserverpb.KV/RangeStream", &range),
        grpc("/etcdserverpb.KV/Range", &range),
        grpc("/etcdserverpb.KV/Txn", &txn),
        ("/v3/kv/range", "application/json", json.into()),
    ]
}

/// Sends a request, and returns the answer unread.
async fn ask(channel: Channel, (path, kind, body): Call) -> Body {
    let request = Request::post(path).header("content-type", kind);
    let request = request.body(tonic::body::Body::new(Body::from(body)));
    Body::new(channel.oneshot(request.unwrap()).await.unwrap().into_body())
}

/// Reads an answer, and returns its length unless it is aborted.
async fn length(answer: Body) -> Option<usize> {
    let (mut pieces, mut length) = (answer.into_data_stream(), 0);
    while let Some(piece) = pieces.next().await {
        length += piece.ok()?.len();
    }
    Some(length)
}

async fn is_freed(member: &Member) -> Option<()> {
    (member.metric(RESERVED).await? < 1.0).then_some(())
}

#[tokio::test]
async fn every_kind_of_large_answer_holds_its_memory_until_it_is_read_or_cancelled() {
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "");
    member.start().await;
    for key in 0..10 {
        member.put(&format!("{key:04}"), &"v".repeat(MIB)).await;
    }
    for call in lists().into_iter().skip(1) {
        let answer = ask(member.channel(), call.clone()).await;
        until("a reservation of about the answer's size", async || {
            member
                .metric(RESERVED)
                .await
                .filter(|it| (8e6..15e6).contains(it))
        })
        .await;
        assert!(length(answer).await > Some(10 * MIB), "{}", call.0);
        drop(ask(member.channel(), call).await);
        until("free memory", async || is_freed(&member).await).await;
    }
}

#[tokio::test]
async fn many_large_lists_wait_for_memory_while_other_reads_go_on() {
    const KEYS: usize = 80;
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "");
    member.start().await;
    for key in 0..KEYS {
        member.put(&format!("{key:04}"), &"v".repeat(MIB)).await;
    }
    let [stream, range, txn, _] = lists();
    let (mut unread, mut waiting) = (Vec::new(), JoinSet::new());
    for _ in 0..3 {
        unread.push(ask(member.channel(), range.clone()).await);
    }
    // Together, these would take more than the limit below.
    for call in [range, txn].into_iter().cycle().take(12) {
        waiting.spawn(ask(member.channel(), call));
    }
    member.logged("further ones have to wait").await;

    let get = RangeRequest {
        key: "0000".into(),
        ..RangeRequest::default()
    };
    let medium = RangeRequest {
        range_end: "0002".into(),
        ..get.clone()
    };
    let small = [get, medium].map(|it| grpc("/etcdserverpb.KV/Range", &it));
    for call in small.into_iter().chain([stream]) {
        let mut pieces = ask(member.channel(), call).await.into_data_stream();
        pieces.next().await.unwrap().unwrap();
    }
    read(&member, 0, 10).await;
    assert!(!member.log().contains("reads too slowly"), "a read waited");

    // The unread answers make room. Reading all the others would take long in a debug build.
    let first = waiting.join_next().await.unwrap().unwrap();
    assert!(length(first).await > Some(KEYS * MIB));
    let peak = memory(&member, "VmHWM") / MIB;
    assert!(peak < 1024, "{peak} MiB");
    member.logged("reads too slowly").await;
    assert_eq!(length(unread.remove(0)).await, None);
}

#[tokio::test]
async fn watches_that_are_not_read_give_up_the_memory_of_a_huge_deletion() {
    const KEYS: usize = 70;
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "");
    member.start().await;
    let mut last = 0;
    for key in 0..KEYS {
        last = member.put(&format!("{key:04}"), &"v".repeat(MIB)).await;
    }
    let all = DeleteRangeRequest {
        key: "0".into(),
        range_end: "1".into(),
        prev_kv: false,
    };
    let mut client = KvClient::new(member.channel());
    client.delete_range(all.clone()).await.unwrap();
    let watch = async |fragment| {
        let create = WatchCreateRequest {
            key: all.key.clone(),
            range_end: all.range_end.clone(),
            start_revision: last + 1,
            prev_kv: true,
            fragment,
            ..WatchCreateRequest::default()
        };
        let request_union = Some(RequestUnion::CreateRequest(create));
        let call = grpc("/etcdserverpb.Watch/Watch", &WatchRequest { request_union });
        ask(member.channel(), call).await
    };
    let is_reserved = async |bytes: std::ops::Range<f64>| {
        let reserved = async || {
            member
                .metric(RESERVED)
                .await
                .filter(|it| bytes.contains(it))
        };
        until(&format!("a reservation of {bytes:?}"), reserved).await;
    };
    let left = watch(false).await;
    is_reserved(140e6..150e6).await;
    drop(left);
    is_reserved(0.0..1.0).await;

    let unread = [watch(false).await, watch(true).await];
    is_reserved(280e6..300e6).await;
    let mut pieces = watch(false).await.into_data_stream();
    let mut received = 0;
    while received < KEYS * MIB {
        received += pieces.next().await.unwrap().unwrap().len();
    }
    member.logged("reads too slowly").await;
    drop(unread);
    is_reserved(0.0..1.0).await;
}

#[tokio::test]
async fn a_stream_gives_back_the_memory_of_a_large_answer() {
    const WARM_UP: usize = 4;
    const STREAMS: usize = 12;
    const LARGE: usize = 4 * MIB;
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "--max-request-bytes 5000000");
    member.start().await;
    member.put("k/1", &"v".repeat(LARGE)).await;
    let create = WatchCreateRequest {
        key: "k/1".into(),
        start_revision: 1,
        ..WatchCreateRequest::default()
    };
    let request_union = Some(RequestUnion::CreateRequest(create));
    let watch = grpc("/etcdserverpb.Watch/Watch", &WatchRequest { request_union });
    let name = "k".into();
    let observe = grpc("/v3electionpb.Election/Observe", &LeaderRequest { name });
    let json = r#"{"create_request":{"key":"ay8x","start_revision":1}}"#;
    let length = json.len();
    let json = format!("POST /v3/watch HTTP/1.1\r\ncontent-length: {length}\r\n\r\n{json}");

    let (mut calls, mut connections) = (Vec::new(), Vec::new());
    let mut before = 0;
    for round in 0..WARM_UP + STREAMS {
        if round == WARM_UP {
            before = memory(&member, "RssAnon");
        }
        for call in [&watch, &observe] {
            let mut pieces = ask(member.channel(), call.clone()).await.into_data_stream();
            let mut length = 0;
            while length < LARGE {
                length += pieces.next().await.unwrap().unwrap().len();
            }
            calls.push(pieces);
        }
        let mut connection = TcpStream::connect(&member.client).await.unwrap();
        connection.write_all(json.as_bytes()).await.unwrap();
        let mut base64 = vec![0; LARGE / 3 * 4];
        connection.read_exact(&mut base64).await.unwrap();
        connections.push(connection);
    }
    until(
        "less memory than one kind of stream has received",
        async || {
            // The allocator returns memory only while it is used.
            member.put("other", "").await;
            (memory(&member, "RssAnon") < before + STREAMS * LARGE * 3 / 4).then_some(())
        },
    )
    .await;
}
