//! Health checks, and what the JSON gateway tolerates.

use axum::body::Body;
use axum::http::{Request, request};
use http_body_util::BodyExt;
use hyper::client::conn::http1::handshake;
use hyper_util::rt::TokioIo;
use raft_kv_server::proto::health::HealthCheckRequest;
use raft_kv_server::proto::health::health_check_response::ServingStatus;
use raft_kv_server::proto::health::health_client::HealthClient;
use tokio::net::TcpStream;
use tonic::Code;

use crate::support::{endpoint, not_applicable, refused, shared};

async fn ask(request: request::Builder, body: &'static str) -> (u16, String) {
    let endpoint = endpoint();
    let address = endpoint.trim_start_matches("http://");
    let stream = TcpStream::connect(address).await.unwrap();
    let (mut sender, connection) = handshake(TokioIo::new(stream)).await.unwrap();
    tokio::spawn(connection);
    let request = request.header("host", address).body(Body::from(body));
    let response = sender.send_request(request.unwrap()).await.unwrap();
    let status = response.status().as_u16();
    let body = response.into_body().collect().await.unwrap().to_bytes();
    (status, String::from_utf8(body.into()).unwrap())
}

#[test]
fn checks_can_be_selected_excluded_and_listed() {
    shared(async |api| {
        if api.is_etcd_3_4().await {
            return not_applicable("etcd 3.4 has no /readyz");
        }
        let get = async |path| ask(Request::get(path), "").await;
        for (path, text) in [
            ("/livez", "ok\n"),
            ("/livez?verbose", "[+]serializable_read ok\nok\n"),
            ("/livez?verbose&exclude=serializable_read", "ok\n"),
            ("/livez/serializable_read", "ok\n"),
            ("/readyz?exclude=nothing", "ok\n"),
            (
                "/readyz/data_corruption?verbose=1",
                "[+]data_corruption ok\nok\n",
            ),
            ("/readyz/linearizable_read", "ok\n"),
        ] {
            assert_eq!(get(path).await, (200, text.to_owned()), "{path}");
        }
        let (_, text) = get("/readyz?verbose&exclude=linearizable_read").await;
        assert!(
            text.contains("[+]serializable_read ok") && !text.contains("linear"),
            "{text}"
        );
        assert_eq!(get("/readyz/nothing").await.0, 404);
    });
}

#[test]
fn the_health_service_knows_only_the_whole_server() {
    shared(async |api| {
        let mut client = HealthClient::new(api.channel.clone());
        let about = |service: &str| HealthCheckRequest {
            service: service.to_owned(),
        };
        let answer = client.check(about("")).await.unwrap();
        assert_eq!(answer.get_ref().status(), ServingStatus::Serving);
        let unknown = client.check(about("etcdserverpb.KV")).await;
        refused(unknown, Code::NotFound, "unknown service");
        for (service, status) in [
            ("", ServingStatus::Serving),
            ("x", ServingStatus::ServiceUnknown),
        ] {
            let mut answers = client.watch(about(service)).await.unwrap().into_inner();
            assert_eq!(answers.message().await.unwrap().unwrap().status(), status);
        }
    });
}

#[test]
fn the_gateway_accepts_old_paths_unknown_fields_and_trailing_bytes() {
    shared(async |_| {
        for (path, body) in [
            ("/v3beta/kv/range", r#"{"key": "YQ=="}"#),
            ("/v3/kv/range", r#"{"key": "YQ==", "color": {"of": [1]}}"#),
            ("/v3/kv/range", r#"{"key": "YQ=="} and more"#),
        ] {
            let request = Request::post(path).header("Grpc-Metadata-Color", "red");
            let (status, text) = ask(request, body).await;
            assert!(status == 200 && text.contains("revision"), "{body}: {text}");
        }
    });
}
