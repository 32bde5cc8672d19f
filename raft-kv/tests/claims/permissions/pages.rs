//! A web page cannot make a browser call the API.

use axum::body::Body;
use axum::http::Request;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tower::ServiceExt;

use crate::support::Sandbox;

const PUT: &str = r#"{"key": "aw==", "value": "eA=="}"#;

#[tokio::test]
async fn a_json_call_from_another_origin_is_refused() {
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "");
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
        let mut stream = TcpStream::connect(&member.client).await.unwrap();
        let request = format!(
            "POST /v3/kv/put HTTP/1.0\r\nhost: kv.test:2379\r\ncontent-type: text/plain\r\n\
             {headers}content-length: {}\r\n\r\n{PUT}",
            PUT.len()
        );
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut answer = [0; 12];
        stream.read_exact(&mut answer).await.unwrap();
        assert_eq!(&answer[9..], status.to_string().as_bytes(), "{headers}");
        revision += i64::from(status == 200);
        let header = member.all_at(0).await.unwrap().header.unwrap();
        assert_eq!(header.revision, revision, "{headers}");
    }

    // The same over HTTP/2, which has no header `Host`.
    for (name, value, status) in [
        ("sec-fetch-site", "same-origin", 200),
        ("origin", "http://page.test", 403),
    ] {
        let request = Request::post("http://localhost/v3/kv/put").header(name, value);
        let request = request.body(tonic::body::Body::new(Body::from(PUT)));
        let answer = member.channel().oneshot(request.unwrap()).await.unwrap();
        assert_eq!(answer.status(), status, "{name}");
    }
}
