//! A watch with `prev_kv` gets every previous value that still exists.

use pb::kv_client::KvClient;
use pb::request_op::Request;
use pb::watch_client::WatchClient;
use pb::watch_create_request::FilterType;
use raft_kv_server::proto::etcdserverpb as pb;
use tokio_stream::StreamExt;
use tonic::Streaming;

use crate::space::fill;
use crate::support::{Member, Sandbox, put, until};

type Answers = Streaming<pb::WatchResponse>;

/// Creates a watch of all keys.
pub(crate) async fn watch(member: &Member, mut create: pb::WatchCreateRequest) -> Answers {
    (create.key, create.range_end) = ("\0".into(), "\0".into());
    let request_union = Some(pb::watch_request::RequestUnion::CreateRequest(create));
    let requests = tokio_stream::once(pb::WatchRequest { request_union });
    let mut client = WatchClient::new(member.channel()).max_decoding_message_size(usize::MAX);
    let answers = client.watch(requests.chain(tokio_stream::pending())).await;
    let mut answers = answers.unwrap().into_inner();
    assert!(next(&mut answers).await.created);
    answers
}

pub(crate) async fn next(answers: &mut Answers) -> pb::WatchResponse {
    let answer = tokio::time::timeout(harness::TIMEOUT, answers.message()).await;
    answer.expect("the watch is silent").unwrap().unwrap()
}

fn with_previous(start_revision: i64) -> pb::WatchCreateRequest {
    pb::WatchCreateRequest {
        start_revision,
        prev_kv: true,
        ..pb::WatchCreateRequest::default()
    }
}

/// Whether each of the next events has a previous value. Reads whole answers, up to `count` events.
async fn have_previous(answers: &mut Answers, count: usize) -> Vec<bool> {
    let mut found = Vec::new();
    while found.len() < count {
        let answer = next(answers).await;
        assert!(!answer.canceled, "{}", answer.cancel_reason);
        found.extend(answer.events.iter().map(|it| it.prev_kv.is_some()));
    }
    found
}

fn delete(key: &'static str, range_end: &'static str) -> pb::DeleteRangeRequest {
    pb::DeleteRangeRequest {
        key: key.into(),
        range_end: range_end.into(),
        prev_kv: false,
    }
}

#[tokio::test]
async fn a_huge_deletion_comes_with_all_its_previous_values() {
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "");
    member.start().await;
    fill(&member, 70).await;
    member.put("small", "1").await;
    let before = member.put("small", "2").await;
    let mut live = watch(&member, with_previous(0)).await;
    let mut bare = watch(&member, pb::WatchCreateRequest::default()).await;
    let mut only_puts = with_previous(0);
    only_puts.push_filters(FilterType::Nodelete);
    let mut only_puts = watch(&member, only_puts).await;

    let mut client = KvClient::new(member.channel());
    client.delete_range(delete("big/", "big0")).await.unwrap();
    member.put("small", "3").await;
    assert_eq!(have_previous(&mut live, 71).await, [true; 71]);
    assert_eq!(have_previous(&mut bare, 71).await, [false; 71]);
    assert_eq!(have_previous(&mut only_puts, 1).await, [true]);

    let mut in_fragments = with_previous(before);
    in_fragments.fragment = true;
    let mut late = watch(&member, in_fragments).await;
    assert_eq!(have_previous(&mut late, 72).await, [true; 72]);
    // Both streams go on, and hold no memory any more.
    member.put("small", "4").await;
    for answers in [&mut live, &mut late] {
        assert_eq!(have_previous(answers, 1).await, [true]);
    }
    let reserved = async || member.metric("raft_kv_answer_memory_bytes").await;
    until("free memory", async || {
        reserved().await.filter(|it| *it < 1.0)
    })
    .await;
}

#[tokio::test]
async fn an_event_at_the_compacted_revision_comes_without_its_previous_value() {
    let sandbox = Sandbox::new();
    let member = sandbox.member("a", "").await;
    let compact = async |revision| {
        let physical = true;
        let request = pb::CompactionRequest { revision, physical };
        let mut client = KvClient::new(member.channel());
        client.compact(request).await.unwrap();
    };
    let created = member.put("key", "1").await;
    let changed = member.put("key", "2").await;
    let last = member.put("key", "3").await;

    compact(created).await;
    let mut answers = watch(&member, with_previous(created)).await;
    assert_eq!(have_previous(&mut answers, 3).await, [false, true, true]);

    compact(changed).await;
    let mut answers = watch(&member, with_previous(changed)).await;
    assert_eq!(have_previous(&mut answers, 2).await, [false, true]);
    let mut answers = watch(&member, with_previous(last)).await;
    assert_eq!(have_previous(&mut answers, 1).await, [true]);
    let mut bare = with_previous(changed);
    bare.prev_kv = false;
    let mut answers = watch(&member, bare).await;
    assert_eq!(have_previous(&mut answers, 2).await, [false, false]);
}

#[tokio::test]
async fn a_key_that_one_transaction_creates_and_deletes_cancels_no_watch() {
    let sandbox = Sandbox::new();
    let member = sandbox.member("a", "").await;
    until("cluster version 4", async || {
        let version = member.metric("raft_kv_cluster_version").await;
        version.filter(|version| *version > 3.5)
    })
    .await;
    let mut answers = watch(&member, with_previous(0)).await;
    // As in etcd, a range without an end is not checked for keys that the transaction puts.
    let requests = [
        Request::RequestPut(put("key", "1")),
        Request::RequestDeleteRange(delete("a", "\0")),
    ];
    let operation = |request| pb::RequestOp {
        request: Some(request),
    };
    let txn = pb::TxnRequest {
        success: requests.map(operation).into(),
        ..pb::TxnRequest::default()
    };
    KvClient::new(member.channel()).txn(txn).await.unwrap();
    assert_eq!(have_previous(&mut answers, 2).await, [false, false]);
}
