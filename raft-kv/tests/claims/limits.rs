//! No request leaves a member unable to save or to start.

use raft_kv_server::proto::etcdserverpb::kv_client::KvClient;
use raft_kv_server::proto::etcdserverpb::request_op::Request;
use raft_kv_server::proto::etcdserverpb::{Compare, RangeRequest, RequestOp, TxnRequest};
use tonic::Code;

use crate::support::{Sandbox, put, until};
use crate::versions::cluster_at;

/// A transaction with one put, followed by `count` copies of `request`.
fn put_and(count: usize, request: Request) -> TxnRequest {
    let mut requests = vec![Request::RequestPut(put("other", "1"))];
    requests.extend(vec![request; count]);
    let operation = |request| RequestOp {
        request: Some(request),
    };
    TxnRequest {
        success: requests.into_iter().map(operation).collect(),
        ..TxnRequest::default()
    }
}

#[tokio::test]
async fn transactions_that_read_too_much_are_refused_at_every_cluster_version() {
    for version in [1, 2, 3, 4] {
        let sandbox = Sandbox::new();
        let [mut member, _second, _third] = cluster_at(&sandbox, version).await;
        let revision = member.put("big", &"x".repeat(1_500_000)).await;
        let mut client = KvClient::new(member.channel());

        let get = Request::RequestRange(RangeRequest {
            key: "big".into(),
            ..RangeRequest::default()
        });
        let refused = client.txn(put_and(127, get)).await.unwrap_err();
        assert_eq!(refused.code(), Code::ResourceExhausted, "{refused}");

        let compare = Compare {
            key: "a".into(),
            range_end: "z".into(),
            ..Compare::default()
        };
        let nested = Request::RequestTxn(TxnRequest {
            compare: vec![compare; 64],
            ..TxnRequest::default()
        });
        let refused = client.txn(put_and(63, nested)).await.unwrap_err();
        assert!(
            refused.message().contains("too many operations"),
            "{refused}"
        );

        member.logged("fewer keys at a time").await;
        member.logged("should split it").await;

        member.kill();
        member.start().await;
        assert_eq!(member.put("after", "1").await, revision + 1);
    }
}

#[tokio::test]
async fn a_burst_of_large_puts_waits_for_a_quorum() {
    let sandbox = Sandbox::new();
    // The long election timeout also makes requests wait longer.
    let mut first = sandbox.plain("a", "--election-timeout 20000");
    first.start().await;
    let mut second = sandbox.plain(
        "b",
        &format!("--election-timeout 20000 --join {}", first.client),
    );
    second.start().await;
    until("a second voter", async || {
        let page = second.probe("/readyz").await.ok();
        page.filter(|(status, _)| *status == 200)
    })
    .await;
    second.signal("STOP");
    let large = put("large", &"x".repeat(1_400_000));
    let puts = (0..60).map(|_| {
        let (mut client, large) = (KvClient::new(first.channel()), large.clone());
        async move { client.put(large).await.map(drop).map_err(|it| it.code()) }
    });
    let puts: tokio::task::JoinSet<_> = puts.collect();
    until("all puts to arrive", async || {
        let bytes = first
            .metric("etcd_network_client_grpc_received_bytes_total")
            .await;
        bytes.filter(|bytes| *bytes > 84e6)
    })
    .await;
    second.signal("CONT");
    assert_eq!(puts.join_all().await, [Ok(()); 60]);
}
