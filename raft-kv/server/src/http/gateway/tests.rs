use std::pin::Pin;
use std::time::Duration;

use http_body_util::BodyExt;
use tokio::sync::watch;
use tokio::time::timeout;
use tonic::{Response as Answer, Streaming};

use super::*;
use crate::metrics::Metrics;
use crate::proto::etcdserverpb::lease_server::{Lease, LeaseServer};
use crate::proto::etcdserverpb::*;

/// A service that echoes parts of each request in its response.
struct Echo;

type Answers = Pin<Box<dyn Stream<Item = Result<LeaseKeepAliveResponse, Status>> + Send>>;

#[tonic::async_trait]
impl Lease for Echo {
    type LeaseKeepAliveStream = Answers;

    async fn lease_grant(
        &self,
        request: tonic::Request<LeaseGrantRequest>,
    ) -> Result<Answer<LeaseGrantResponse>, Status> {
        let LeaseGrantRequest { ttl, id } = request.into_inner();
        Ok(Answer::new(LeaseGrantResponse {
            id,
            ttl,
            ..LeaseGrantResponse::default()
        }))
    }

    async fn lease_revoke(
        &self,
        _: tonic::Request<LeaseRevokeRequest>,
    ) -> Result<Answer<LeaseRevokeResponse>, Status> {
        Err(Status::not_found("etcdserver: requested lease not found"))
    }

    async fn lease_keep_alive(
        &self,
        request: tonic::Request<Streaming<LeaseKeepAliveRequest>>,
    ) -> Result<Answer<Answers>, Status> {
        let answers = request.into_inner().map(|request| {
            request.map(|request| LeaseKeepAliveResponse {
                id: request.id,
                ..LeaseKeepAliveResponse::default()
            })
        });
        // The stream outlives its requests, as a watch does.
        let answers = answers.chain(tokio_stream::pending());
        Ok(Answer::new(Box::pin(answers)))
    }

    async fn lease_time_to_live(
        &self,
        request: tonic::Request<LeaseTimeToLiveRequest>,
    ) -> Result<Answer<LeaseTimeToLiveResponse>, Status> {
        Ok(Answer::new(LeaseTimeToLiveResponse {
            granted_ttl: request.into_inner().id,
            keys: vec![Bytes::from_static(b"foo")],
            ..LeaseTimeToLiveResponse::default()
        }))
    }

    async fn lease_leases(
        &self,
        request: tonic::Request<LeaseLeasesRequest>,
    ) -> Result<Answer<LeaseLeasesResponse>, Status> {
        let token = request.metadata().get("token");
        let token = token.and_then(|token| token.to_str().ok());
        Err(Status::unauthenticated(token.unwrap_or("none")))
    }
}

fn gateway() -> (Gateway, watch::Sender<Option<u64>>) {
    let (leads, leader) = watch::channel(Some(1));
    let services = tonic::service::Routes::new(LeaseServer::new(Echo));
    let calls = GrpcMiddleware::new(services, Arc::new(Metrics::default()), leader);
    (Gateway::new(calls), leads)
}

async fn ask(gateway: &Gateway, path: &str, body: &str) -> (u16, String) {
    let request = Request::post(path)
        .header(AUTHORIZATION, "secret")
        .body(Body::from(body.to_owned()))
        .expect("the request is valid");
    let response = gateway.answer(request).await;
    let status = response.status().as_u16();
    let body = response.into_body().collect().await.expect("the body ends");
    let body = String::from_utf8(body.to_bytes().into()).expect("JSON is UTF-8");
    (status, body)
}

#[tokio::test]
async fn a_path_of_etcd_calls_its_method() {
    let (gateway, _leads) = gateway();
    for body in [
        r#"{"ID": 9007199254740993, "TTL": 7}"#,
        r#"{"ID": "9007199254740993", "TTL": "7"}"#,
    ] {
        let (status, answer) = ask(&gateway, "/v3/lease/grant", body).await;
        let expected = r#"{"ID":"9007199254740993","TTL":"7"}"#;
        assert_eq!((status, answer.as_str()), (200, expected));
    }
    let (_, answer) = ask(&gateway, "/v3/kv/lease/timetolive", r#"{"ID": 5}"#).await;
    assert_eq!(answer, r#"{"grantedTTL":"5","keys":["Zm9v"]}"#);
    let empty = ask(&gateway, "/v3/lease/grant", "").await;
    assert_eq!(empty, (200, "{}".to_owned()));
}

#[test]
fn every_method_has_a_path_and_every_path_a_method() {
    let (gateway, _leads) = gateway();
    assert_eq!(gateway.methods.len(), PATHS.len());
    for service in descriptors().services() {
        for method in service.methods() {
            let name = format!("{}/{}", service.full_name(), method.name());
            // These have no path in etcd either.
            let is_grpc_only = service.name() == "Health" || method.name() == "RangeStream";
            assert!(
                is_grpc_only || PATHS.iter().any(|(_, known)| *known == name),
                "{name}"
            );
        }
    }
}

#[tokio::test]
async fn an_endless_request_is_refused_after_a_few_megabytes() {
    let (gateway, _leads) = gateway();
    for path in ["/v3/lease/grant", "/v3/lease/keepalive"] {
        let megabytes = tokio_stream::iter(0..).map(|sent| {
            assert!(sent < 8, "the server keeps reading");
            Ok::<_, Status>(vec![b' '; 1 << 20])
        });
        let request = Request::post(path).body(Body::from_stream(megabytes));
        let response = gateway.answer(request.expect("the request is valid")).await;
        assert_eq!(response.status(), 429, "{path}");
    }
}

#[tokio::test]
async fn errors_have_the_form_of_etcd() {
    let (gateway, _leads) = gateway();
    let (status, answer) = ask(&gateway, "/v3/lease/revoke", "{}").await;
    let answer: serde_json::Value = serde_json::from_str(&answer).expect("the answer is JSON");
    let text = "etcdserver: requested lease not found";
    assert_eq!(status, 404);
    assert_eq!(answer, json!({ "error": text, "code": 5, "message": text }));
    // The other services do not exist here.
    assert_eq!(ask(&gateway, "/v3/kv/put", "{}").await.0, 501);
    let (status, answer) = ask(&gateway, "/v3/lease/leases", "{}").await;
    assert!(status == 401 && answer.contains("secret"), "{answer}");
    for wrong in ["{", "[]", r#"{"TTL": "x"}"#] {
        let (status, answer) = ask(&gateway, "/v3/lease/grant", wrong).await;
        assert!(
            status == 400 && answer.contains("\"code\":3"),
            "{wrong}: {answer}"
        );
    }
    let large = format!("{{\"ID\": {}1}}", " ".repeat(5 << 20));
    assert_eq!(ask(&gateway, "/v3/lease/grant", &large).await.0, 429);
    let (status, _) = ask(&gateway, "/v3/lease/keepalive", r#"{"ID": "x"}"#).await;
    assert_eq!(status, 400);
}

/// Sends two requests, and returns the stream of answers.
async fn keep_alive(gateway: &Gateway) -> Body {
    let request = Request::post("/v3/lease/keepalive").body(Body::from(r#"{"ID":1} {"ID":"2"}"#));
    let response = gateway.answer(request.expect("the request is valid")).await;
    assert_eq!(response.status(), StatusCode::OK);
    response.into_body()
}

async fn next_line(body: &mut Body) -> Option<String> {
    let frame = timeout(Duration::from_secs(10), body.frame()).await;
    let frame = frame.expect("something arrives in time")?;
    let data = frame
        .expect("the body is intact")
        .into_data()
        .expect("JSON has no trailers");
    Some(String::from_utf8_lossy(&data).into_owned())
}

#[tokio::test]
async fn a_stream_has_a_line_for_each_answer_and_ends_when_the_server_stops() {
    let (gateway, _leads) = gateway();
    let mut body = keep_alive(&gateway).await;
    for expected in [
        "{\"result\":{\"ID\":\"1\"}}\n",
        "{\"result\":{\"ID\":\"2\"}}\n",
    ] {
        assert_eq!(next_line(&mut body).await.as_deref(), Some(expected));
    }
    gateway.calls.stop();
    let last = next_line(&mut body).await.unwrap_or_default();
    assert!(last.contains("etcdserver: server stopped"), "{last}");
    assert_eq!(next_line(&mut body).await, None);
}

#[tokio::test]
async fn a_large_answer_has_the_same_json_as_if_it_were_converted_at_once() {
    let kv = |length| crate::proto::mvccpb::KeyValue {
        key: "a".into(),
        value: vec![7; length].into(),
        lease: 3,
        ..Default::default()
    };
    let range = RangeResponse {
        header: Some(ResponseHeader::default()),
        kvs: [0, 100_000, 5].map(kv).into(),
        more: true,
        count: 4,
    };
    let response = Some(response_op::Response::ResponseRange(range));
    let answer = TxnResponse {
        header: None,
        succeeded: true,
        responses: vec![ResponseOp { response }; 2],
    };
    let answer = Bytes::from(prost::Message::encode_to_vec(&answer));
    let kind = descriptors()
        .get_message_by_name("etcdserverpb.TxnResponse")
        .unwrap();
    let whole = DynamicMessage::decode(kind.clone(), answer.clone()).unwrap();
    let json = answer_to_json(kind, answer, None).await.unwrap();
    assert_eq!(json, codec::to_json(&whole).unwrap());
}
