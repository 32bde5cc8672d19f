//! Keeps clients away from a member that has a [`Fault`].

use std::convert::Infallible;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use axum::body::{Bytes, HttpBody};
use axum::http::{HeaderMap, Request, Response};
use hyper::body::Frame;
use tonic::Status;
use tonic::body::Body;
use tonic::server::NamedService;
use tower::Service;

use super::framing::{LARGE_FRAME, NextBody};
use crate::errors;
use crate::member::Member;
use crate::member::watchdog::Fault;

/// The calls that an operator needs to examine a member, as prefixes of their paths.
const ALWAYS_OPEN: [&str; 5] = [
    "/etcdserverpb.Auth/Authenticate",
    "/etcdserverpb.Maintenance/Status",
    "/etcdserverpb.Maintenance/Alarm",
    "/etcdserverpb.Maintenance/Hash",
    "/etcdserverpb.Maintenance/MoveLeader",
];

type Boxed<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// A gRPC service that refuses new calls while the member has a fault, and ends those in progress.
#[derive(Clone)]
pub(crate) struct Gate<S> {
    member: Member,
    service: S,
}

impl<S> Gate<S> {
    pub(crate) fn new(member: &Member, service: S) -> Self {
        let member = member.clone();
        Gate { member, service }
    }

    /// Completes when the member has a fault.
    fn closed(&self) -> Boxed<Status> {
        let mut fault = self.member.watchdog().fault.subscribe();
        Box::pin(async move {
            let fault = fault.wait_for(Option::is_some).await;
            let status = fault.ok().and_then(|it| it.as_ref().map(Fault::status));
            status.unwrap_or_else(errors::stopped)
        })
    }
}

impl<S: NamedService> NamedService for Gate<S> {
    const NAME: &'static str = S::NAME;
}

impl<S> Service<Request<Body>> for Gate<S>
where
    S: Service<
            Request<Body>,
            Response = Response<Body>,
            Error = Infallible,
            Future = Boxed<Result<Response<Body>, Infallible>>,
        >,
{
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = S::Future;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        self.service.poll_ready(context)
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let path = request.uri().path();
        if ALWAYS_OPEN.iter().any(|open| path.starts_with(open)) {
            return self.service.call(request);
        }
        let (mut closed, answer) = (self.closed(), self.service.call(request));
        Box::pin(async move {
            let Ok(mut response) = tokio::select! {
                biased;
                status = &mut closed => return Ok(status.into_http()),
                response = answer => response,
            };
            let next = response.extensions_mut().remove();
            Ok(response.map(|body| Body::new(Gated(Some((body, next, closed))))))
        })
    }
}

/// The body of an answer, its successor, and the future that ends it early. `None` after that end.
struct Gated(Option<(Body, Option<NextBody>, Boxed<Status>)>);

impl HttpBody for Gated {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let Some((body, next, closed)) = &mut self.0 else {
            return Poll::Ready(None);
        };
        let Poll::Ready(status) = closed.as_mut().poll(context) else {
            let frame = ready!(Pin::new(&mut *body).poll_frame(context));
            if let (Some(Ok(frame)), Some(next)) = (&frame, next)
                && frame.data_ref().is_some_and(|it| it.len() >= LARGE_FRAME)
            {
                *body = next.0();
            }
            return Poll::Ready(frame);
        };
        self.0 = None;
        let mut trailers = HeaderMap::new();
        let added = status.add_header(&mut trailers);
        Poll::Ready(Some(added.map(|()| Frame::trailers(trailers))))
    }

    fn is_end_stream(&self) -> bool {
        self.0
            .as_ref()
            .is_none_or(|(body, ..)| body.is_end_stream())
    }
}
