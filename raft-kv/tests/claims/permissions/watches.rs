//! A watch ends with its permission, and no other watch does.

use harness::TIMEOUT;
use raft_kv_server::proto::etcdserverpb as pb;
use raft_kv_server::proto::etcdserverpb::kv_client::KvClient;
use raft_kv_server::proto::etcdserverpb::watch_client::WatchClient;
use raft_kv_server::proto::etcdserverpb::watch_request::RequestUnion;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tonic::{Code, Streaming};
use tower::ServiceExt;

use super::{enable, log_in, pair, request};
use crate::support::{Member, Sandbox, put, until};

/// The administrator of a cluster in which `client` reads the keys `a` and `b`, through roles with
/// those names.
struct Root<'a>(&'a Member, String);

impl<'a> Root<'a> {
    async fn new(member: &'a Member) -> Self {
        enable(member, &["root"]).await;
        let root = Root(member, log_in(member, "root").await);
        let user = json!({ "name": "client", "password": "password" });
        root.call("user/add", user).await;
        for (name, key) in [("a", "YQ=="), ("b", "Yg==")] {
            root.call("role/add", json!({ "name": name })).await;
            let grant = json!({ "name": name, "perm": { "permType": "READ", "key": key } });
            root.call("role/grant", grant).await;
            let grant = json!({ "user": "client", "role": name });
            root.call("user/grant", grant).await;
        }
        root
    }

    async fn call(&self, path: &str, body: Value) {
        let body = tonic::body::Body::new(axum::body::Body::from(body.to_string()));
        let call = axum::http::Request::post(format!("http://localhost/v3/auth/{path}"));
        let call = call.header("authorization", &self.1).body(body).unwrap();
        let answer = self.0.channel().oneshot(call).await.unwrap();
        assert_eq!(answer.status(), 200, "{path}");
    }

    async fn put(&self, key: &str) -> i64 {
        let put = request(put(key, ""), Some(&self.1));
        let answer = KvClient::new(self.0.channel()).put(put).await;
        answer.unwrap().into_inner().header.unwrap().revision
    }
}

struct Watches(Streaming<pb::WatchResponse>);

impl Watches {
    /// Watches each key. The ids count from 0.
    async fn open(member: &Member, token: Option<&str>, keys: &[&'static str]) -> Self {
        let create = |key: &&'static str| pb::WatchRequest {
            request_union: Some(RequestUnion::CreateRequest(pb::WatchCreateRequest {
                key: (*key).into(),
                ..pb::WatchCreateRequest::default()
            })),
        };
        let creates = tokio_stream::iter(keys.iter().map(create).collect::<Vec<_>>());
        let mut client = WatchClient::new(member.channel());
        let answers = client.watch(request(creates, token)).await;
        let mut watches = Watches(answers.unwrap().into_inner());
        for _ in keys {
            let answer = watches.next().await.unwrap();
            assert!(answer.created && !answer.canceled, "{answer:?}");
        }
        watches
    }

    async fn next(&mut self) -> Result<pb::WatchResponse, Code> {
        let answer = timeout(TIMEOUT, self.0.message()).await.unwrap();
        answer.map(Option::unwrap).map_err(|status| status.code())
    }

    async fn gets(&mut self, revision: i64) {
        let events = self.next().await.unwrap().events;
        assert_eq!(events[0].kv.as_ref().unwrap().mod_revision, revision);
    }
}

#[tokio::test]
async fn only_the_watch_that_has_lost_its_permission_is_cancelled() {
    let sandbox = Sandbox::new();
    let [first, second] = pair(&sandbox).await;
    let root = Root::new(&first).await;
    let token = log_in(&second, "client").await;
    let mut watches = Watches::open(&second, Some(&token), &["a", "b"]).await;
    root.call("role/add", json!({ "name": "unrelated" })).await;
    watches.gets(root.put("a").await).await;

    let revoke = json!({ "name": "client", "role": "a" });
    root.call("user/revoke", revoke).await;
    root.put("a").await;
    let revision = root.put("b").await;
    let end = watches.next().await.unwrap();
    assert!(end.canceled && end.watch_id == 0, "{end:?}");
    assert!(end.cancel_reason.ends_with("permission denied"), "{end:?}");
    assert_ne!(end.compact_revision, 0, "Python's clients need this");
    watches.gets(revision).await;

    root.call("disable", json!({})).await;
    watches.gets(root.put("b").await).await;
}

#[tokio::test]
async fn a_stream_ends_with_its_last_permitted_watch() {
    for (path, change) in [
        ("user/revoke", json!({ "name": "client", "role": "a" })),
        ("user/delete", json!({ "name": "client" })),
        (
            "user/changepw",
            json!({ "name": "client", "password": "new" }),
        ),
        ("role/revoke", json!({ "role": "a", "key": "YQ==" })),
        ("role/delete", json!({ "role": "a" })),
    ] {
        let sandbox = Sandbox::new();
        let mut member = sandbox.plain("a", "");
        member.start().await;
        let root = Root::new(&member).await;
        let token = log_in(&member, "client").await;
        let mut watches = Watches::open(&member, Some(&token), &["a"]).await;
        let mut json = BufReader::new(TcpStream::connect(&member.client).await.unwrap());
        let create = json!({ "create_request": { "key": "YQ==" } }).to_string();
        let post = format!(
            "POST /v3/watch HTTP/1.0\r\nauthorization: {token}\r\n\
             content-length: {}\r\n\r\n{create}",
            create.len()
        );
        json.write_all(post.as_bytes()).await.unwrap();
        let mut text = String::new();
        while !text.contains("created") {
            assert_ne!(json.read_line(&mut text).await.unwrap(), 0, "{text}");
        }

        // No event is needed to end a watch.
        root.call(path, change).await;
        assert_eq!(watches.next().await, Err(Code::Unavailable), "{path}");
        let rest = timeout(TIMEOUT, json.read_to_string(&mut text)).await;
        rest.unwrap().unwrap();
        assert!(text.contains("may no longer watch"), "{path}: {text}");
    }
}

#[tokio::test]
async fn a_watch_outlives_its_token() {
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "--auth-token-ttl 3");
    member.start().await;
    let mut root = Root::new(&member).await;
    let token = log_in(&member, "client").await;
    let mut watches = Watches::open(&member, Some(&token), &["a"]).await;
    // Each use would extend the token's life, so only the clock can tell that it has expired.
    let last_use = std::time::Instant::now();
    until("the expiry", async || {
        (last_use.elapsed().as_secs() > 4).then_some(())
    })
    .await;
    assert_eq!(
        super::read(&member, Some(&token)).await,
        Err(Code::Unauthenticated)
    );
    root.1 = log_in(&member, "root").await;
    root.call("role/delete", json!({ "role": "b" })).await;
    watches.gets(root.put("a").await).await;
}

#[tokio::test]
async fn the_watch_of_a_certificate_ends_with_its_user_but_not_with_its_password() {
    let sandbox = Sandbox::new();
    let member = sandbox.member("a", "--client-cert-auth").await;
    let root = Root::new(&member).await;
    let mut watches = Watches::open(&member, None, &["a"]).await;
    let change = json!({ "name": "client", "password": "new" });
    root.call("user/changepw", change).await;
    watches.gets(root.put("a").await).await;
    root.call("user/delete", json!({ "name": "client" })).await;
    root.put("a").await;
    assert_eq!(watches.next().await, Err(Code::Unavailable));
}
