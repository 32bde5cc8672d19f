//! Decides who answers a request: gRPC, the JSON gateway, or a page about the member itself.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::http::header::{ALLOW, CONTENT_TYPE};
use axum::http::{HeaderValue, Method, Request, Response, StatusCode};
use axum::response::IntoResponse;
use serde_json::json;

use super::gateway::{Gateway, problem};
use super::health::Probe;
use super::hosts::{AllowedHosts, FOREIGN};
use super::requests::Requests;
use super::{health, scrape};
use crate::grpc::answers::{Account, Budget};
use crate::grpc::middleware::GrpcMiddleware;
use crate::member::{Member, membership};
use crate::metrics::{Scrape, catalog};
use crate::proto::VERSION;

/// The pages that the metrics port serves. They contain no keys or values.
const PROBES: [&str; 4] = ["/livez", "/readyz", "/health", "/metrics"];

const STOPPING: &str = "the member is stopping";

/// Adds the metrics of other parts of the program, such as TLS, to a scrape.
pub(crate) type Sampler = Box<dyn Fn(&mut Scrape) + Send + Sync>;

/// What a router serves and reports, besides the gRPC services and the state of its member.
#[derive(Default)]
pub(crate) struct RouterOptions {
    /// The data directory, whose size is measured.
    pub(crate) directory: Option<PathBuf>,
    /// Key-value requests that take at least this long are logged.
    pub(crate) slow_request: Option<Duration>,
    pub(crate) sampler: Option<Sampler>,
    pub(crate) is_gateway_disabled: bool,
    pub(crate) hosts: AllowedHosts,
}

/// The handler for all requests on the client port. Cheap to clone.
#[derive(Clone)]
pub struct Router(Arc<Routes>);

struct Routes {
    member: Member,
    calls: GrpcMiddleware,
    gateway: Gateway,
    requests: Requests,
    answers: Arc<Budget>,
    options: RouterOptions,
}

impl Router {
    /// Serves these gRPC services, also as JSON.
    pub fn new(member: Member, calls: GrpcMiddleware) -> Self {
        Router::with_options(member, calls, RouterOptions::default())
    }

    pub(crate) fn with_options(
        member: Member,
        calls: GrpcMiddleware,
        options: RouterOptions,
    ) -> Self {
        Router(Arc::new(Routes {
            member,
            gateway: Gateway::new(calls.clone()),
            requests: Requests::new(options.slow_request, calls.metrics().durations.clone()),
            answers: Arc::default(),
            calls,
            options,
        }))
    }

    /// The gRPC services.
    pub fn calls(&self) -> &GrpcMiddleware {
        &self.0.calls
    }

    /// Answers any request.
    pub async fn answer(&self, mut request: Request<Body>) -> Response<Body> {
        if self.0.options.is_gateway_disabled && is_for_gateway(request.uri().path()) {
            return (StatusCode::NOT_FOUND, "the gateway is disabled\n").into_response();
        }
        // With authentication, a foreign page lacks the password.
        if self.0.options.hosts.is_foreign(&request) && !self.0.member.needs_token() {
            return problem(&tonic::Status::permission_denied(FOREIGN));
        }
        let account = Account::new(Arc::clone(&self.0.answers));
        request.extensions_mut().insert(account.clone());
        let route = |request| self.route(request);
        account.deliver(self.0.requests.measure(request, route).await)
    }

    /// Answers a request on the metrics port. That port opens before the member has a `router`,
    /// because joining a cluster can take a long time.
    pub(crate) async fn answer_probe(
        router: Option<&Router>,
        request: Request<Body>,
    ) -> Response<Body> {
        let probe = Probe::parse(request.uri());
        match (request.uri().path(), router) {
            (path, _) if probe.is_none() && !PROBES.contains(&path) => {
                let text = format!("this port serves {}\n", PROBES.join(", "));
                (StatusCode::NOT_FOUND, text).into_response()
            }
            (_, Some(router)) => router.route_plain_http(request).await,
            (_, None) if probe.is_some_and(|probe| probe.is_liveness) => health::report(Ok(())),
            // Older versions of kubeadm use this as their liveness probe.
            ("/health", None) if health::is_local(request.uri().query().unwrap_or_default()) => {
                health::verdict("")
            }
            (_, None) => health::report(Err("the member is starting")),
        }
    }

    async fn route(&self, request: Request<Body>) -> Response<Body> {
        let is_grpc = request.headers().get(CONTENT_TYPE);
        if is_grpc.is_some_and(|kind| kind.as_bytes().starts_with(b"application/grpc")) {
            return self.0.calls.answer(request).await;
        }
        // This future is large. Without the box, it would be part of the future of `route`, so
        // every gRPC call would allocate and copy that much memory too.
        Box::pin(self.route_plain_http(request)).await
    }

    async fn route_plain_http(&self, request: Request<Body>) -> Response<Body> {
        let Routes {
            member,
            calls,
            gateway,
            ..
        } = &*self.0;
        let (path, query) = (request.uri().path(), request.uri().query());
        let is_get = matches!(*request.method(), Method::GET | Method::HEAD);
        // HAProxy checks with OPTIONS by default.
        let is_check = is_get || request.method() == Method::OPTIONS;
        match Probe::parse(request.uri()) {
            Some(probe) if !calls.is_stopping() => return probe.answer(member).await,
            Some(probe) if probe.is_liveness => return health::report(Ok(())),
            Some(_) => return health::report(Err(STOPPING)),
            None => {}
        }
        match path {
            "/metrics" => page("text/plain; version=0.0.4", self.metrics().await),
            "/health" if calls.is_stopping() => health::report(Err(STOPPING)),
            "/health" if is_check => health::health(member, query.unwrap_or_default()).await,
            "/health" | "/version" | "/peers" if !is_get => wrong_method(path, "GET"),
            "/version" => version(),
            "/peers" => self.peers().await,
            _ if gateway.has(path) && request.method() != Method::POST => {
                wrong_method(path, "POST")
            }
            _ => gateway.answer(request).await,
        }
    }

    /// Lists the addresses through which a new member can join. It has no token, so this page needs
    /// none, and reveals nothing else about the members.
    async fn peers(&self) -> Response<Body> {
        match membership::urls_to_join(&self.0.member).await {
            Ok(urls) => page("application/json", json!({ "peerURLs": urls }).to_string()),
            Err(status) => problem(&status),
        }
    }

    /// Returns the metrics in Prometheus' text format.
    pub async fn metrics(&self) -> String {
        let RouterOptions {
            directory, sampler, ..
        } = &self.0.options;
        let mut values = self.0.calls.metrics().scrape();
        scrape::sample(&mut values, &self.0.member, directory.as_deref()).await;
        values.set(catalog::ANSWER_MEMORY, self.0.answers.reserved());
        if let Some(sampler) = sampler {
            sampler(&mut values);
        }
        values.into_page()
    }
}

/// The paths of gRPC can begin with `/v3` too, but have a dot in their first part, as in
/// `/v3lockpb.Lock/Lock`.
fn is_for_gateway(path: &str) -> bool {
    let first = path.split('/').find(|part| !part.is_empty());
    first.is_some_and(|part| part.starts_with("v3") && !part.contains('.'))
}

pub(super) fn version() -> Response<Body> {
    let version = json!({ "etcdserver": VERSION, "etcdcluster": "3.5.0" });
    page("application/json", version.to_string())
}

pub(super) fn wrong_method(path: &str, allowed: &'static str) -> Response<Body> {
    let why = format!("{path} needs the method {allowed}");
    let mut response = problem(&tonic::Status::unimplemented(why));
    *response.status_mut() = StatusCode::METHOD_NOT_ALLOWED;
    let headers = response.headers_mut();
    headers.insert(ALLOW, HeaderValue::from_static(allowed));
    response
}

pub(super) fn page(kind: &'static str, text: String) -> Response<Body> {
    let mut response = Response::new(text.into());
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(kind));
    response
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::grpc::routes::services;
    use crate::metrics::Metrics;

    #[tokio::test]
    async fn pages_describe_the_member() {
        let (member, directory) = crate::testing::member().await;
        let services = services(&member, directory.path());
        let calls = GrpcMiddleware::new(services, Arc::new(Metrics::default()), member.leader());
        let router = Router::new(member.clone(), calls);
        let get = async |path: &str| {
            let request = Request::get(path).body(Body::empty());
            let response = router.answer(request.expect("the request is valid")).await;
            assert_eq!(response.status(), StatusCode::OK, "{path}");
            let body = axum::body::to_bytes(response.into_body(), 1 << 20).await;
            String::from_utf8(body.expect("the body is short").into()).expect("the body is text")
        };
        assert!(get("/health").await.contains("\"health\":\"true\""));
        assert!(get("/version").await.contains(VERSION));
        // HAProxy checks with OPTIONS by default, and a browser asks for permission with it.
        for (path, status) in [("/health", 200), ("/readyz", 200), ("/v3/kv/put", 405)] {
            let request = Request::options(path).header("origin", "https://example.org");
            let request = request.header("access-control-request-method", "POST");
            let request = request.body(Body::empty()).expect("the request is valid");
            let response = router.answer(request).await;
            assert_eq!(response.status(), status, "{path}");
            let mut names = response.headers().keys();
            assert!(!names.any(|name| name.as_str().starts_with("access-control")));
        }
        let page = get("/metrics").await;
        let value = |name: &str| {
            let line = page.lines().find_map(|line| line.strip_prefix(name));
            let value = line.unwrap_or_else(|| panic!("{name} in\n{page}"));
            value.trim().parse::<f64>().expect("the value is a number")
        };
        assert!(value("etcd_server_has_leader ") > 0.5);
        let syncs = "etcd_disk_wal_fsync_duration_seconds";
        let count = value(&format!("{syncs}_count "));
        let all = value(&format!("{syncs}_bucket{{le=\"+Inf\"}} "));
        assert!(count > 0.5 && (count - all).abs() < 0.5, "{page}");
        assert!(value(&format!("{syncs}_sum ")) > 0.0);
        member.node().stop().await;
    }
}
