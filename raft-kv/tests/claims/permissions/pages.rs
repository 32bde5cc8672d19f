//! A web page cannot make a browser call the API.

use axum::body::Body;
use axum::http::Request;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tower::ServiceExt;

use crate::support::{Member, Sandbox};

const PUT: &str = r#"{"key": "aw==", "value": "eA=="}"#;

/// Returns the status of the answer.
async fn post(member: &Member, path: &str, headers: &str) -> u16 {
    let mut stream = TcpStream::connect(&member.client).await.unwrap();
    let length = PUT.len();
    let request = format!("POST {path} HTTP/1.0\r\n{headers}content-length: {length}\r\n\r\n{PUT}");
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut answer = [0; 12];
    stream.read_exact(&mut answer).await.unwrap();
    str::from_utf8(&answer[9..]).unwrap().parse().unwrap()
}

#[tokio::test]
async fn a_page_under_a_foreign_host_name_is_refused() {
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "--advertise-client-urls http://own.test:2379");
    member.start().await;
    let page = |host| format!("host: {host}\r\norigin: http://{host}\r\n");
    for (host, more, status) in [
        ("page.test:2379", "", 403),
        ("localhost.page.test", "", 403),
        ("page.test:2379", "via: 1.1 proxy\r\n", 200),
        ("page.test", "sec-fetch-site: same-origin\r\n", 200),
        ("Own.test:80", "", 200),
        ("ui.localhost:2379", "", 200),
        ("127.0.0.1:2379", "", 200),
        ("[::1]:2379", "", 200),
    ] {
        let answer = post(&member, "/v3/kv/put", &(page(host) + more)).await;
        assert_eq!(answer, status, "{host} {more}");
    }
    assert_eq!(
        post(&member, "/v3/kv/put", "host: page.test\r\n").await,
        200
    );
    let grpc = page("page.test") + "content-type: application/grpc\r\n";
    assert_eq!(post(&member, "/etcdserverpb.KV/Range", &grpc).await, 403);

    member.stop().await;
    member.add_options("--host-whitelist *");
    member.start().await;
    assert_eq!(post(&member, "/v3/kv/put", &page("page.test")).await, 200);
}

#[tokio::test]
async fn a_json_call_from_another_origin_is_refused() {
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "--host-whitelist kv.test");
    member.start().await;
    let mut revision = 1;
    for (headers, status) in [
        ("origin: http://page.test\r\n", 403),
        ("origin: http://kv.test:8080\r\n", 403),
        ("origin: null\r\n", 403),
        ("origin: http://é\r\n", 403),
        ("sec-fetch-site: cross-site\r\n", 403),
        (
            "sec-fetch-site: same-site\r\norigin: http://kv.test:2379\r\n",
            403,
        ),
        ("", 200),
        // Node's `fetch` sends this.
        ("sec-fetch-mode: cors\r\n", 200),
        ("origin: http://KV.test:2379\r\n", 200),
        ("sec-fetch-site: none\r\n", 200),
        // A proxy has changed the host.
        (
            "sec-fetch-site: same-origin\r\norigin: https://proxy.test\r\n",
            200,
        ),
    ] {
        let headers = format!("host: kv.test:2379\r\ncontent-type: text/plain\r\n{headers}");
        assert_eq!(
            post(&member, "/v3/kv/put", &headers).await,
            status,
            "{headers}"
        );
        revision += i64::from(status == 200);
        let header = member.all_at(0).await.unwrap().header.unwrap();
        assert_eq!(header.revision, revision, "{headers}");
    }

    // The same over HTTP/2, which has no header `Host`.
    for (name, value, status) in [
        ("sec-fetch-site", "same-origin", 200),
        ("origin", "http://page.test", 403),
        ("origin", "http://localhost", 200),
        ("origin", "http://localhost:8080", 403),
        ("origin", "http://x", 403),
    ] {
        let request = Request::post("http://localhost/v3/kv/put").header(name, value);
        let request = request.body(tonic::body::Body::new(Body::from(PUT)));
        let answer = member.channel().oneshot(request.unwrap()).await.unwrap();
        assert_eq!(answer.status(), status, "{name}");
    }
}
