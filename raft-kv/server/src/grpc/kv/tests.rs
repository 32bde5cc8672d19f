use std::time::Duration;

use tokio::time::timeout;

use super::*;
use crate::grpc::answers::Budget;
use crate::limits::{MAX_REQUEST, MEDIUM_SHARE, SMALL_ANSWER};
use crate::proto::etcdserverpb::response_op::Response as Answered;
use crate::proto::etcdserverpb::{PutRequest, RequestOp};
use crate::testing::member;

fn put(key: &'static str, value: &'static str) -> PutRequest {
    PutRequest {
        key: key.into(),
        value: value.into(),
        ..PutRequest::default()
    }
}

fn range(key: &'static str, end: &'static str) -> RangeRequest {
    RangeRequest {
        key: key.into(),
        range_end: end.into(),
        ..RangeRequest::default()
    }
}

#[tokio::test]
async fn operations_of_a_transaction_report_the_revision_that_they_saw() {
    let (member, _directory) = member().await;
    let kv = KvService::new(member.clone());
    let read = || Operation::RequestRange(range("a", ""));
    let operations = [read(), Operation::RequestPut(put("a", "1")), read()];
    let operations = operations.map(|request| RequestOp {
        request: Some(request),
    });
    let request = TxnRequest {
        success: operations.into(),
        ..TxnRequest::default()
    };
    let answer = kv
        .txn(Request::new(request))
        .await
        .expect("the request is valid");
    let answer = answer.into_inner();
    let revisions = answer.responses.iter().map(|response| {
        let header = match response.response.as_ref().expect("an answer") {
            Answered::ResponseRange(answer) => &answer.header,
            Answered::ResponsePut(answer) => &answer.header,
            other => panic!("unexpected {other:?}"),
        };
        header.as_ref().expect("a header").revision
    });
    assert_eq!(revisions.collect::<Vec<_>>(), [1, 2, 2]);
    assert_eq!(answer.header.expect("a header").revision, 2);
    member.node().stop().await;
}

#[tokio::test]
async fn a_read_sees_every_acknowledged_write() {
    let (member, _directory) = member().await;
    let kv = KvService::new(member.clone());
    for number in 0..50_i64 {
        let put = kv.put(Request::new(put("a", "1"))).await;
        put.expect("a single member has a quorum");
        let found = kv.range(Request::new(range("a", ""))).await;
        let found = found.expect("the request is valid").into_inner();
        assert_eq!(found.kvs[0].version, number + 1);
    }
    member.node().stop().await;
}

#[tokio::test]
async fn requests_above_the_limit_never_reach_the_log() {
    let (member, _directory) = member().await;
    let kv = KvService::new(member.clone());
    let before = member.node().status().await.expect("the node runs").last;
    let large = PutRequest {
        key: "a".into(),
        value: vec![0; MAX_REQUEST].into(),
        ..PutRequest::default()
    };
    let refused = kv.put(Request::new(large)).await.expect_err("too large");
    assert_eq!(refused.code(), tonic::Code::InvalidArgument);
    assert_eq!(refused.message(), "etcdserver: request is too large");
    let allowed = PutRequest {
        key: "a".into(),
        value: vec![0; MAX_REQUEST - 100].into(),
        ..PutRequest::default()
    };
    let after = member.node().status().await.expect("the node runs").last;
    assert_eq!(after, before);
    kv.put(Request::new(allowed))
        .await
        .expect("within the limit");
    member.node().stop().await;
}

#[tokio::test]
async fn only_requests_that_may_write_reach_the_log() {
    let (member, _directory) = member().await;
    let kv = KvService::new(member.clone());
    kv.put(Request::new(put("a", "1")))
        .await
        .expect("the request is valid");
    let before = member.node().status().await.expect("the node runs").last;

    let refused = kv.put(Request::new(put("", "1"))).await;
    let refused = refused.expect_err("the request has no key");
    assert_eq!(refused.message(), "etcdserver: key is not provided");
    let ignoring = PutRequest {
        ignore_value: true,
        ..put("a", "1")
    };
    let refused = kv.put(Request::new(ignoring)).await;
    let refused = refused.expect_err("`ignore_value` forbids a value");
    assert_eq!(refused.message(), "etcdserver: value is provided");
    let txn = |operations: Vec<Operation>| {
        let operations = operations.into_iter().map(|request| RequestOp {
            request: Some(request),
        });
        Request::new(TxnRequest {
            success: operations.collect(),
            ..TxnRequest::default()
        })
    };
    let twice = vec![Operation::RequestPut(put("a", "2")); 2];
    let refused = kv
        .txn(txn(twice))
        .await
        .expect_err("a key is written twice");
    assert_eq!(
        refused.message(),
        "etcdserver: duplicate key given in txn request"
    );
    let reads = vec![Operation::RequestRange(range("a", "b")); 129];
    let refused = kv
        .txn(txn(reads))
        .await
        .expect_err("there are too many reads");
    assert_eq!(
        refused.message(),
        "etcdserver: too many operations in txn request"
    );

    let reads = |count| {
        let reads = vec![Operation::RequestRange(range("a", "b")); count];
        Operation::RequestTxn(txn(reads).into_inner())
    };
    let write = Operation::RequestPut(put("a", "2"));
    let refused = kv.txn(txn(vec![write, reads(64), reads(65)])).await;
    let refused = refused.expect_err("the transaction writes, and reads 129 ranges");
    assert_eq!(
        refused.message(),
        "etcdserver: too many operations in txn request"
    );

    let refused = kv.txn(txn(vec![reads(64), reads(65)])).await;
    let refused = refused.expect_err("the transaction reads 129 ranges");
    assert_eq!(
        refused.message(),
        "etcdserver: too many operations in txn request"
    );

    let nested = txn(vec![Operation::RequestRange(range("a", ""))]).into_inner();
    let answer = kv.txn(txn(vec![Operation::RequestTxn(nested)])).await;
    let mut answer = answer.expect("the request is valid").into_inner();
    assert_eq!(answer.header.expect("a header").revision, 2);
    let nested = answer.responses.remove(0).response.expect("an answer");
    let Answered::ResponseTxn(mut nested) = nested else {
        panic!("unexpected {nested:?}");
    };
    let read = nested.responses.remove(0).response.expect("an answer");
    let Answered::ResponseRange(read) = read else {
        panic!("unexpected {read:?}");
    };
    assert_eq!(read.kvs[0].value, "1");

    let after = member.node().status().await.expect("the node runs").last;
    assert_eq!(after, before);
    member.node().stop().await;
}

#[tokio::test]
async fn a_transaction_that_writes_may_read_128_ranges_in_each_branch() {
    let (member, _directory) = member().await;
    let kv = KvService::new(member.clone());
    let read = RequestOp {
        request: Some(Operation::RequestRange(range("a", "b"))),
    };
    let write = RequestOp {
        request: Some(Operation::RequestPut(put("a", "1"))),
    };
    let nested = TxnRequest {
        success: vec![read.clone(); 64],
        failure: vec![read; 64],
        ..TxnRequest::default()
    };
    let nested = RequestOp {
        request: Some(Operation::RequestTxn(nested)),
    };
    let request = TxnRequest {
        success: vec![write.clone(), nested.clone(), nested.clone()],
        failure: vec![write, nested.clone(), nested],
        ..TxnRequest::default()
    };
    let answer = kv
        .txn(Request::new(request))
        .await
        .expect("the request is valid");
    assert_eq!(answer.into_inner().responses.len(), 3);
    member.node().stop().await;
}

#[tokio::test]
async fn a_physical_compaction_has_freed_the_space_when_it_returns() {
    let (member, directory) = member().await;
    let kv = KvService::new(member.clone());
    let size = || {
        let file = std::fs::metadata(directory.path().join("store.redb"));
        file.expect("the store has a file").len()
    };
    let large = PutRequest {
        value: vec![0; 1 << 20].into(),
        ..put("a", "")
    };
    for _ in 0..8 {
        let put = kv.put(Request::new(large.clone())).await;
        put.expect("a single member has a quorum");
    }
    let put = kv.put(Request::new(put("a", "small"))).await;
    let revision = put.expect("a single member has a quorum").into_inner();
    let revision = revision.header.expect("a header").revision;
    let compact = CompactionRequest {
        revision,
        physical: true,
    };
    let compacted = timeout(Duration::from_secs(60), kv.compact(Request::new(compact)));
    compacted
        .await
        .expect("in time")
        .expect("the request is valid");
    let before = size();
    assert!(before > 8 << 20, "{before}");
    let view = member.local_view().expect("the store works");
    assert!(view.size().expect("the store works").1 < 1 << 20);
    drop(view);
    let reader = member.reader().clone();
    let defragmented = tokio::task::spawn_blocking(move || reader.defragment()).await;
    defragmented.expect("no panic").expect("the file shrinks");
    assert!(size() < 1 << 20, "from {before} to {} bytes", size());
    member.node().stop().await;
}

#[tokio::test]
async fn a_range_that_is_too_large_is_refused_with_the_remedy() {
    let (member, _directory) = member().await;
    let kv = KvService::new(member.clone());
    let put = kv.put(Request::new(put("a", "1"))).await;
    put.expect("a single member has a quorum");
    let account = Account::new(Arc::default());
    let range = convert::range(range("a", "b")).expect("the request is valid");
    let refused = read_range(&member, &account, range, 1).await;
    let refused = refused.expect_err("the answer is too large");
    assert_eq!(refused.code(), tonic::Code::ResourceExhausted);
    assert!(refused.message().contains("in pages"), "{refused}");
    member.node().stop().await;
}

#[tokio::test]
async fn only_a_large_list_keeps_its_reservation() {
    let (member, _directory) = member().await;
    let kv = KvService::new(member.clone());
    // The key and its metadata take 33 bytes.
    for (length, reserved) in [(SMALL_ANSWER - 33, 0), (SMALL_ANSWER - 32, MEDIUM_SHARE)] {
        let mut request = put("a", "");
        request.value = vec![0; length].into();
        kv.put(Request::new(request)).await.expect("a quorum");
        let budget = Arc::<Budget>::default();
        let account = Account::new(Arc::clone(&budget));
        let range = convert::range(range("a", "b")).expect("the request is valid");
        let read = read_range(&member, &account, range, MAX_RANGE).await;
        assert_eq!(read.expect("the answer fits").1.count, 1);
        assert_eq!(budget.reserved(), u64::from(reserved));
    }
    member.node().stop().await;
}

#[tokio::test]
async fn sort_options_outside_the_enum_are_refused() {
    let (member, _directory) = member().await;
    let kv = KvService::new(member.clone());
    for (sort_order, sort_target) in [(3, 0), (0, 5), (-1, 0)] {
        let request = RangeRequest {
            sort_order,
            sort_target,
            ..range("a", "")
        };
        let refused = kv
            .range(Request::new(request))
            .await
            .expect_err("the sort is invalid");
        assert_eq!(refused.message(), "etcdserver: invalid sort option");
    }
    member.node().stop().await;
}
