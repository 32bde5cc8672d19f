//! Answers `GET /members` and `GET /version` on the peer port, which etcd's start scripts poll.
//!
//! The node accepts every connection, so its limits apply until the first bytes arrive. If those
//! begin an HTTP/1 request, the connection is taken away from the node. HTTP/2 stays refused: a gRPC
//! client that has this port among its endpoints would take it for a healthy one.

use std::io::{self, Cursor};
use std::pin::Pin;
use std::sync::{Arc, Once, OnceLock, Weak};
use std::task::{Context, Poll, ready};

use axum::body::Body;
use axum::http::{HeaderValue, Method, Request, Response, StatusCode};
use axum::response::IntoResponse;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, ReadBuf, empty, split};
use tokio::sync::{Semaphore, watch};
use tokio::time::timeout;

use super::gateway::problem;
use super::listener::{Limits, Stream, connection};
use super::router::{page, version, wrong_method};
use crate::limit_log;
use crate::limits::{MAX_PEER_PAGE_CONNECTIONS, PEER_PAGE_TIME};
use crate::member::{Member, Shared, membership};
use crate::proto::etcdserverpb as pb;

/// The pages of a member's peer port. Cheap to clone.
#[derive(Clone)]
pub struct PeerPages {
    /// The node owns its transport, so this must not keep the node alive.
    member: Arc<OnceLock<Weak<Shared>>>,
    places: Arc<Semaphore>,
}

impl Default for PeerPages {
    fn default() -> Self {
        PeerPages {
            member: Arc::default(),
            places: Arc::new(Semaphore::new(MAX_PEER_PAGE_CONNECTIONS as usize)),
        }
    }
}

impl PeerPages {
    /// Makes all clones describe `member`. Until then, `/members` answers with status 503.
    pub fn describe(&self, member: &Member) {
        self.member.get_or_init(|| member.downgrade());
    }

    /// Wraps a connection that was accepted `from` an address. If it carries HTTP, these pages answer
    /// it, and the result ends without any data.
    pub fn intercept(&self, stream: Box<dyn Stream>, from: String) -> impl Stream + use<> {
        let unread = Some((self.clone(), from));
        Intercepted { stream, unread }
    }

    // With `Box<dyn Stream>` as the type, the compiler cannot prove that the future is `Send`.
    fn spawn(self, first: Vec<u8>, stream: impl Stream + 'static, from: String) {
        tokio::spawn(self.serve(first, stream, from));
    }

    async fn serve(self, first: Vec<u8>, stream: impl Stream + 'static, from: String) {
        let places = Arc::clone(&self.places);
        let Ok(_place) = Arc::clone(&places).try_acquire_owned() else {
            let why =
                "the peer port has too many HTTP connections. Point clients at the client port";
            return limit_log::reached("connections", why);
        };
        let (read, write) = split(stream);
        let opened = std::future::ready(Ok(((Cursor::new(first).chain(read), write), None)));
        let warned = Arc::new(Once::new());
        let answer = move |request: Request<Body>| {
            if !matches!(request.uri().path(), "/members" | "/version") {
                warned.call_once(|| tracing::warn!("{from}: the peer uses another protocol"));
            }
            self.clone().answer(request)
        };
        let limits = Limits::default();
        let (is_open, ended) = watch::channel(());
        let mut serving = Box::pin(connection(opened, answer, limits, places, ended));
        if timeout(PEER_PAGE_TIME, &mut serving).await.is_err() {
            drop(is_open);
            let _ = serving.await;
        }
    }

    async fn answer(self, request: Request<Body>) -> Response<Body> {
        let is_get = matches!(*request.method(), Method::GET | Method::HEAD);
        match request.uri().path() {
            path @ ("/members" | "/version") if !is_get => wrong_method(path, "GET"),
            "/members" => self.members().await,
            "/version" => version(),
            _ => {
                let text = "this is the peer port, which serves only /members and /version\n";
                (StatusCode::NOT_FOUND, text).into_response()
            }
        }
    }

    async fn members(&self) -> Response<Body> {
        let Some(member) = self.member.get().and_then(Weak::upgrade).map(Member::from) else {
            return problem(&tonic::Status::unavailable("the member is not running"));
        };
        let members: Vec<Listed> = match membership::members(&member).await {
            Ok(members) => members.into_iter().map(Listed::from).collect(),
            Err(status) => return problem(&status),
        };
        let text = serde_json::to_string(&members).unwrap_or_default();
        let mut response = page("application/json", text + "\n");
        let cluster = format!("{:x}", member.header(0).cluster_id);
        if let Ok(cluster) = HeaderValue::try_from(cluster) {
            response.headers_mut().insert("x-etcd-cluster-id", cluster);
        }
        response
    }
}

/// A member, with etcd's fields in etcd's order, because scripts search the text.
#[derive(serde::Serialize)]
struct Listed {
    id: u64,
    #[serde(rename = "peerURLs")]
    peer_urls: Vec<String>,
    #[serde(rename = "isLearner", skip_serializing_if = "std::ops::Not::not")]
    is_learner: bool,
    #[serde(skip_serializing_if = "String::is_empty")]
    name: String,
    #[serde(rename = "clientURLs", skip_serializing_if = "Vec::is_empty")]
    client_urls: Vec<String>,
}

impl From<pb::Member> for Listed {
    fn from(member: pb::Member) -> Self {
        Listed {
            id: member.id,
            peer_urls: member.peer_ur_ls,
            is_learner: member.is_learner,
            name: member.name,
            client_urls: member.client_ur_ls,
        }
    }
}

struct Intercepted {
    stream: Box<dyn Stream>,
    /// `None` once the first bytes have arrived.
    unread: Option<(PeerPages, String)>,
}

impl AsyncRead for Intercepted {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let start = buffer.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(context, buffer))?;
        // A node begins with a small length in little-endian order, so its second byte is no letter.
        if let Some((pages, from)) = self.unread.take()
            && let first @ [b'A'..=b'Z', b'A'..=b'Z', ..] = &buffer.filled()[start..]
            && !first.starts_with(b"PRI")
        {
            let stream = std::mem::replace(&mut self.stream, Box::new(empty()));
            pages.spawn(first.to_vec(), stream, from);
            buffer.set_filled(start);
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Intercepted {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
