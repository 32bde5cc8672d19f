//! The peer port answers the requests that etcd's start scripts send.

use raft_kv_server::limits::MAX_PEER_PAGE_CONNECTIONS;
use raft_kv_server::proto::etcdserverpb::MemberAddRequest;
use raft_kv_server::proto::etcdserverpb::cluster_client::ClusterClient;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::support::{Member, Sandbox, http, until};

async fn ask(member: &Member, request: &str) -> Option<(u16, String)> {
    (http(&member.connections, &member.peer, request, "").await).ok()
}

#[tokio::test]
async fn the_peer_port_lists_a_member_that_has_yet_to_start() {
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "");
    member.start().await;
    let url = "http://127.0.0.1:1";
    let add = MemberAddRequest {
        peer_ur_ls: vec![url.to_owned()],
        is_learner: true,
    };
    let added = ClusterClient::new(member.channel()).member_add(add).await;
    let id = added.unwrap().into_inner().member.unwrap().id;
    let listed = until("a member with a name", async || {
        let (_, page) = ask(&member, "GET /members").await?;
        let listed: Vec<Value> = serde_json::from_str(&page).unwrap();
        listed.iter().any(|it| it["name"] == "a").then_some(listed)
    })
    .await;
    let (added, started): (Vec<_>, Vec<_>) = listed.into_iter().partition(|it| it["id"] == id);
    assert_eq!(
        added,
        [json!({ "id": id, "peerURLs": [url], "isLearner": true })]
    );
    let urls = |address| json!([format!("http://{address}")]);
    assert_eq!(started[0]["peerURLs"], urls(&member.peer));
    assert_eq!(started[0]["clientURLs"], urls(&member.client));

    let version = http(&member.connections, &member.client, "GET /version", "").await;
    assert_eq!(ask(&member, "GET /version").await, Some(version.unwrap()));
    assert!(!member.log().contains("another protocol"));
    assert_eq!(ask(&member, "POST /members").await.unwrap().0, 405);
    assert_eq!(ask(&member, "POST /v3/kv/range").await.unwrap().0, 404);
    member.logged("another protocol").await;
}

#[tokio::test]
async fn a_grpc_client_finds_no_server_on_the_peer_port() {
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "");
    member.start().await;
    let mut stream = TcpStream::connect(&member.peer).await.unwrap();
    let preface = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
    stream.write_all(preface).await.unwrap();
    assert_eq!(stream.read(&mut [0]).await.unwrap_or(0), 0);
}

#[tokio::test]
async fn with_tls_the_pages_need_a_members_certificate() {
    let sandbox = Sandbox::new();
    let mut member = sandbox.member("a", "").await;
    assert_eq!(ask(&member, "GET /members").await, None);
    member.connections = sandbox.connections("certs/localhost");
    assert_eq!(ask(&member, "GET /members").await.unwrap().0, 200);
}

#[tokio::test]
async fn unfinished_requests_keep_no_member_out_and_are_closed() {
    let sandbox = Sandbox::new();
    let mut first = sandbox.plain("a", "");
    first.start().await;
    let mut unfinished = Vec::new();
    for _ in 0..=MAX_PEER_PAGE_CONNECTIONS {
        let mut stream = TcpStream::connect(&first.peer).await.unwrap();
        stream.write_all(b"GET /members HT").await.unwrap();
        unfinished.push(stream);
    }
    first.logged("too many HTTP connections").await;
    let mut second = sandbox.plain("b", &format!("--join {}", first.client));
    second.start().await;
    for mut stream in unfinished {
        let mut rest = Vec::new();
        let closed = tokio::time::timeout(harness::TIMEOUT, stream.read_to_end(&mut rest)).await;
        assert!(closed.is_ok());
    }
    until("an answer", async || ask(&first, "GET /version").await).await;
}
