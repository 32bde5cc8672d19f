//! The gRPC methods as JSON over HTTP, with the paths of etcd's gateway.
//!
//! The conversion is driven by the descriptors of the messages in `proto/`, so the methods need no
//! code of their own.

mod codec;
mod paths;
mod requests;

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::http::header::{AUTHORIZATION, CONTENT_TYPE, ORIGIN};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, Request, Response, StatusCode, Uri};
use prost_reflect::{DynamicMessage, MessageDescriptor, MethodDescriptor};
use serde_json::json;
use tokio_stream::{Stream, StreamExt, once};
use tonic::{Code, Status};

use super::hosts::host;
use crate::grpc::answers::Account;
use crate::grpc::framing::frame;
use crate::grpc::middleware::GrpcMiddleware;
use crate::proto::descriptors;
use codec::{Answers, answer_to_json, check_status};
use paths::PATHS;
use requests::{only_request, requests};

/// Answers JSON requests with the gRPC services of the same process. Cheap to clone.
#[derive(Clone)]
pub struct Gateway {
    calls: GrpcMiddleware,
    methods: Arc<BTreeMap<&'static str, MethodDescriptor>>,
}

impl Gateway {
    /// Creates a gateway to these services.
    pub fn new(calls: GrpcMiddleware) -> Self {
        let services: Vec<_> = descriptors().services().collect();
        let methods = PATHS.iter().filter_map(|(path, name)| {
            let (service, method) = name.split_once('/')?;
            let service = services.iter().find(|found| found.full_name() == service)?;
            let method = service.methods().find(|found| found.name() == method)?;
            Some((*path, method))
        });
        let methods = Arc::new(methods.collect());
        Gateway { calls, methods }
    }

    /// Whether there is a method with this path.
    pub fn has(&self, path: &str) -> bool {
        self.method(path).is_some()
    }

    /// Clients of etcd 3.3 use the prefix `/v3beta`.
    fn method(&self, path: &str) -> Option<&MethodDescriptor> {
        match path.strip_prefix("/v3beta/") {
            Some(rest) => self.methods.get(format!("/v3/{rest}").as_str()),
            None => self.methods.get(path),
        }
    }

    /// Calls the method that the request's path names.
    pub async fn answer(&self, request: Request<Body>) -> Response<Body> {
        let Some(method) = self.method(request.uri().path()) else {
            return problem(&Status::not_found("Not Found"));
        };
        let answer = self.call(method, request).await;
        answer.unwrap_or_else(|status| problem(&status))
    }

    async fn call(
        &self,
        method: &MethodDescriptor,
        request: Request<Body>,
    ) -> Result<Response<Body>, Status> {
        let (head, body) = request.into_parts();
        if is_cross_origin(&head.uri, &head.headers) {
            let why = "a web page of another origin may not call the API";
            return Err(Status::permission_denied(why));
        }
        let (input, limit) = (method.input(), self.calls.config().max_json_message());
        let mut answers = if method.is_client_streaming() {
            let requests = requests(input, body, limit).await?;
            self.start(method, &head, requests).await?
        } else {
            let request = only_request(input, body, limit).await?;
            self.start(method, &head, once(request)).await?
        };
        if method.is_server_streaming() {
            return Ok(json_response(
                StatusCode::OK,
                Body::from_stream(lines(method.output(), answers)),
            ));
        }
        let answer = answers.try_next().await?;
        let answer = answer.ok_or_else(|| Status::internal("the method gave no answer"))?;
        // The status arrives in the trailers, after the message, and may still report a failure.
        answers.try_next().await?;
        drop(answers);
        let json = answer_to_json(method.output(), answer, head.extensions.get().cloned()).await?;
        Ok(json_response(StatusCode::OK, json.into()))
    }

    async fn start(
        &self,
        method: &MethodDescriptor,
        head: &Parts,
        requests: impl Stream<Item = DynamicMessage> + Send + 'static,
    ) -> Result<Answers, Status> {
        let path = format!("/{}/{}", method.parent_service().full_name(), method.name());
        let body = Body::from_stream(requests.map(|it| Ok::<_, Infallible>(frame(&it))));
        let request = Request::post(path).body(body);
        let mut request = request.map_err(|error| Status::internal(error.to_string()))?;
        // Only the account is passed on. So, as in etcd, a certificate is not a user here.
        if let Some(account) = head.extensions.get::<Account>() {
            request.extensions_mut().insert(account.clone());
        }
        *request.headers_mut() = metadata(&head.headers);
        let response = self.calls.answer(request).await;
        check_status(response.headers())?;
        let (body, unread) = (response.into_body(), Bytes::new());
        Ok(Answers { body, unread })
    }
}

/// Whether a browser has sent the request for a page of another origin. Any page can post plain
/// text without a preflight, so it is not enough to withhold the CORS headers.
fn is_cross_origin(uri: &Uri, headers: &HeaderMap) -> bool {
    if let Some(site) = headers.get("sec-fetch-site") {
        return site != "same-origin" && site != "none";
    }
    // Browsers omit that header over plain HTTP to another machine, and old ones always do.
    headers.get(ORIGIN).is_some_and(|origin| {
        let page = origin.to_str().ok().and_then(|it| it.split_once("://"));
        let host = host(uri, headers).and_then(|it| str::from_utf8(it).ok());
        page.zip(host)
            .is_none_or(|((_, page), host)| !page.eq_ignore_ascii_case(host))
    })
}

/// The gRPC metadata that these headers stand for: the token, and each `Grpc-Metadata-KEY`.
fn metadata(headers: &HeaderMap) -> HeaderMap {
    let mut metadata = HeaderMap::new();
    if let Some(token) = headers.get(AUTHORIZATION) {
        metadata.insert("token", token.clone());
    }
    for (name, value) in headers {
        // gRPC's own keys would change how the messages are decoded.
        if let Some(key) = name.as_str().strip_prefix("grpc-metadata-")
            && !key.starts_with("grpc-")
            && let Ok(key) = HeaderName::try_from(key)
        {
            metadata.insert(key, value.clone());
        }
    }
    metadata
}

/// Writes each response of a stream as one line.
fn lines(
    descriptor: MessageDescriptor,
    answers: Answers,
) -> impl Stream<Item = Result<Bytes, Infallible>> + Send + 'static {
    let answers = answers.then(move |answer| {
        let descriptor = descriptor.clone();
        async { answer_to_json(descriptor, answer?, None).await }
    });
    answers.map(|answer| {
        let line = answer.map(|answer| [b"{\"result\":", answer.as_slice(), b"}\n"].concat());
        let line = line.unwrap_or_else(|status| {
            let http = http_status(status.code());
            let error = json!({ "error": {
                "grpc_code": status.code() as i32,
                "http_code": http.as_u16(),
                "message": status.message(),
                "http_status": http.canonical_reason().unwrap_or_default(),
            }});
            format!("{error}\n").into_bytes()
        });
        Ok(line.into())
    })
}

/// Formats an error as etcd's gateway does.
pub fn problem(status: &Status) -> Response<Body> {
    let text = status.message();
    let body = json!({ "error": text, "code": status.code() as i32, "message": text });
    json_response(http_status(status.code()), body.to_string().into())
}

fn json_response(status: StatusCode, body: Body) -> Response<Body> {
    let mut response = Response::new(body);
    *response.status_mut() = status;
    let json = axum::http::HeaderValue::from_static("application/json");
    response.headers_mut().insert(CONTENT_TYPE, json);
    response
}

/// The HTTP status that etcd's gateway uses for a gRPC status.
fn http_status(code: Code) -> StatusCode {
    match code {
        Code::Ok => StatusCode::OK,
        Code::Cancelled => StatusCode::REQUEST_TIMEOUT,
        Code::InvalidArgument | Code::FailedPrecondition | Code::OutOfRange => {
            StatusCode::BAD_REQUEST
        }
        Code::DeadlineExceeded => StatusCode::GATEWAY_TIMEOUT,
        Code::NotFound => StatusCode::NOT_FOUND,
        Code::AlreadyExists | Code::Aborted => StatusCode::CONFLICT,
        Code::PermissionDenied => StatusCode::FORBIDDEN,
        Code::Unauthenticated => StatusCode::UNAUTHORIZED,
        Code::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
        Code::Unimplemented => StatusCode::NOT_IMPLEMENTED,
        Code::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        Code::Unknown | Code::Internal | Code::DataLoss => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

#[cfg(test)]
mod tests;
