//! Joining, saving and stopping.

use std::path::Path;
use std::time::Duration;

use raft_kv_server::proto::etcdserverpb as pb;
use raft_kv_server::proto::v3lockpb::LockRequest;
use raft_kv_server::proto::v3lockpb::lock_client::LockClient;
use raft_kv_server::server::join::peers_through;
use raft_kv_server::server::{Server, Settings};
use raft_kv_store::{Store, api};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio::time::timeout;

#[tokio::test]
async fn a_member_that_has_not_published_its_name_yet_is_asked_again() {
    let listener = TcpListener::bind("127.0.0.1:0").await;
    let listener = listener.expect("a port is free");
    let client = listener
        .local_addr()
        .expect("the socket is bound")
        .to_string();
    let answering = tokio::spawn(async move {
        for urls in ["", r#""http://host:1""#] {
            let (mut stream, _) = listener.accept().await.expect("the client connects");
            let mut request = Vec::new();
            while !request.ends_with(b"\r\n\r\n") {
                let read = stream
                    .read_buf(&mut request)
                    .await
                    .expect("the client writes");
                assert!(read > 0, "the request is incomplete");
            }
            let list = format!(r#"{{"peerURLs":[{urls}]}}"#);
            let length = list.len();
            let answer = format!("HTTP/1.1 200 OK\r\ncontent-length: {length}\r\n\r\n{list}");
            let written = stream.write_all(answer.as_bytes()).await;
            written.expect("the client reads the answer");
        }
    });
    let peers = peers_through(&raft_node::transport::Tcp, &client).await;
    assert_eq!(peers.expect("a member answers"), ["host:1"]);
    answering.await.expect("the client asked twice");
}

/// The revision that a member would have after a crash, before it replays its log.
fn saved_revision(directory: &Path) -> Option<i64> {
    let copy = tempfile::tempdir().expect("a temporary directory");
    let file = copy.path().join("store.redb");
    std::fs::copy(directory.join("member/snap/db"), &file).expect("the member has this file");
    // The member may be writing the file, so the copy may be damaged.
    Store::open_file(&file).ok().map(|store| store.revision())
}

#[tokio::test]
#[cfg_attr(windows, ignore = "Windows cannot copy a locked file")]
async fn the_state_is_saved_after_the_given_number_of_entries() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let server = Server::start(Settings {
        snapshot_entries: 10,
        ..Settings::new(directory.path())
    });
    let server = server.await.expect("the server starts");
    for _ in 0..30 {
        let put = api::Put {
            key: "a".into(),
            ..api::Put::default()
        };
        let put = server.member().write(api::Command::Put(put)).await;
        put.expect("a single member has a quorum");
    }
    let is_saved = async {
        while saved_revision(directory.path()).is_none_or(|revision| revision <= 20) {
            tokio::task::yield_now().await;
        }
    };
    let is_saved = timeout(Duration::from_secs(20), is_saved).await;
    is_saved.expect("the member saves while running");
    server.stop().await;
}

#[tokio::test]
async fn after_a_stop_the_directory_is_free_although_handles_remain() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let start = || {
        Server::start(Settings {
            compaction: Some(Duration::from_secs(3600)),
            ..Settings::new(directory.path())
        })
    };
    let server = start().await.expect("the server starts");
    let (services, member, cluster) =
        (server.services(), server.member().clone(), server.cluster());
    server.stop().await;

    let server = start().await.expect("nobody uses the directory");
    let range = pb::RangeRequest {
        key: "a".into(),
        serializable: true,
        ..pb::RangeRequest::default()
    };
    let mut kv = pb::kv_client::KvClient::new(services);
    let refused = kv.range(range).await.expect_err("the server has stopped");
    assert_eq!(refused.message(), "etcdserver: server stopped");
    assert!(member.local_view().is_err());
    assert!(cluster.members().await.is_err());
    server.stop().await;
}

#[tokio::test]
async fn a_client_that_waits_for_a_lock_learns_of_the_stop() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let server = Server::start(Settings::new(directory.path())).await;
    let server = server.expect("the server starts");
    let mut leases = pb::lease_client::LeaseClient::new(server.services());
    let mut locks = LockClient::new(server.services());
    let mut requests = Vec::new();
    for _ in 0..2 {
        let grant = pb::LeaseGrantRequest { ttl: 60, id: 0 };
        let lease = leases.lease_grant(grant).await.expect("a lease");
        requests.push(LockRequest {
            name: "a".into(),
            lease: lease.into_inner().id,
        });
    }
    let [first, second] = <[LockRequest; 2]>::try_from(requests).expect("there are two requests");
    locks.lock(first).await.expect("the lock is free");
    let waits = tokio::spawn(async move { locks.lock(second).await });
    let mut kv = pb::kv_client::KvClient::new(server.services());
    let range = pb::RangeRequest {
        key: "a/".into(),
        range_end: "a0".into(),
        ..pb::RangeRequest::default()
    };
    while kv
        .range(range.clone())
        .await
        .expect("the read succeeds")
        .into_inner()
        .count
        < 2
    {
        tokio::task::yield_now().await;
    }
    server.stop().await;
    let outcome = timeout(Duration::from_secs(20), waits).await;
    let outcome = outcome.expect("the waiting call ends").expect("no panic");
    let error = outcome.expect_err("the server has stopped");
    assert_eq!(error.message(), "etcdserver: server stopped");
}
