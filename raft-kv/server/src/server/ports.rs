//! Opens a member's ports, and runs the tasks that serve them.

use std::io;
use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;
use std::sync::Arc;

use axum::body::Body;
use axum::http::header::ORIGIN;
use axum::http::{Request, Response};
use raft_node::transport::bind_tcp;
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::socket::Socket;
use super::{NamingAcceptor, NamingHandshake, StartError};
use crate::grpc::auth::CertificateName;
use crate::http::hosts::PlainLoopback;
use crate::http::listener::{Limits, Stream, begins_with_tls, serve, serve_named};

/// Who uses a port, and the flag that sets its addresses.
type Purpose = (&'static str, &'static str);

pub(super) const CLIENTS: Purpose = ("clients", "--listen-client-urls");
pub(super) const METRICS: Purpose = ("metrics", "--listen-metrics-urls");

pub(super) fn bind(purpose: Purpose, addresses: &[String]) -> Result<Vec<TcpListener>, StartError> {
    let bind = |address: &String| {
        bind_tcp(address, addresses).map_err(|error| cannot_listen(purpose, address.clone(), error))
    };
    addresses.iter().map(bind).collect()
}

fn cannot_listen((users, flag): Purpose, address: String, error: io::Error) -> StartError {
    StartError::Listen {
        users,
        flag,
        address,
        error,
    }
}

/// Returns an acceptor that also lets connections without TLS pass.
pub(super) fn optional(tls: NamingAcceptor) -> NamingAcceptor {
    Arc::new(move |stream| {
        let tls = Arc::clone(&tls);
        Box::pin(async move {
            if begins_with_tls(&stream).await? {
                return tls(stream).await;
            }
            Ok((Box::new(stream) as Box<dyn Stream>, None))
        })
    })
}

/// The open sockets for one [`Purpose`].
#[derive(Default)]
pub(super) struct Listeners {
    /// Each with its acceptor, if it uses TLS.
    tcp: Vec<(TcpListener, Option<NamingAcceptor>)>,
    unix: Vec<Socket>,
    /// The local addresses of the TCP listeners.
    pub(super) addresses: Vec<SocketAddr>,
    pub(super) urls: Vec<String>,
}

impl Listeners {
    /// Adds listeners that were opened for the addresses `typed`, if those are known. The URLs keep
    /// the hosts as they were typed, because a certificate may not list the host's IP address.
    pub(super) fn add_tcp(
        &mut self,
        listeners: Vec<TcpListener>,
        typed: &[String],
        acceptor_for: impl Fn(&String) -> Option<NamingAcceptor>,
    ) -> io::Result<()> {
        for (index, listener) in listeners.into_iter().enumerate() {
            let bound = listener.local_addr()?;
            let typed = typed.get(index).cloned();
            let typed = typed.unwrap_or_else(|| bound.to_string());
            let acceptor = acceptor_for(&typed);
            let scheme = acceptor.as_ref().map_or("http", |_| "https");
            let host = typed.rsplit_once(':').map_or(&*typed, |(host, _)| host);
            self.urls
                .push(format!("{scheme}://{host}:{}", bound.port()));
            self.addresses.push(bound);
            self.tcp.push((listener, acceptor));
        }
        Ok(())
    }

    pub(super) fn add_unix(
        &mut self,
        purpose: Purpose,
        paths: &[PathBuf],
    ) -> Result<(), StartError> {
        for path in paths {
            let url = format!("unix://{}", path.display());
            let socket = Socket::bind(path);
            self.unix
                .push(socket.map_err(|error| cannot_listen(purpose, url.clone(), error))?);
            self.urls.push(url);
        }
        Ok(())
    }
}

/// The tasks that serve the addresses of one port. They end when this is dropped.
pub(super) struct Serving {
    tasks: JoinSet<()>,
    open: watch::Sender<()>,
}

impl Serving {
    pub(super) fn start<F: Future<Output = Response<Body>> + Send + 'static>(
        listeners: Listeners,
        limits: Limits,
        answer: impl Fn(Request<Body>) -> F + Clone + Send + Sync + 'static,
    ) -> io::Result<Self> {
        let (mut tasks, open) = (JoinSet::new(), watch::Sender::new(()));
        let end = || {
            let mut open = open.subscribe();
            async move { _ = open.changed().await }
        };
        for (listener, acceptor) in listeners.tcp {
            listener.set_nonblocking(true)?;
            let listener = tokio::net::TcpListener::from_std(listener)?;
            let Some(acceptor) = acceptor else {
                let (is_loopback, answer) =
                    (listener.local_addr()?.ip().is_loopback(), answer.clone());
                let answer = move |mut request: Request<Body>| {
                    if is_loopback && request.headers().contains_key(ORIGIN) {
                        request.extensions_mut().insert(PlainLoopback);
                    }
                    answer(request)
                };
                tasks.spawn(serve(listener, answer, limits, end()));
                continue;
            };
            let accept = move |stream: TcpStream| split(acceptor(stream));
            tasks.spawn(serve_named(listener, accept, answer.clone(), limits, end()));
        }
        for socket in listeners.unix {
            let accept = |stream| split(Box::pin(std::future::ready(Ok((stream, None)))));
            tasks.spawn(serve_named(socket, accept, answer.clone(), limits, end()));
        }
        Ok(Serving { tasks, open })
    }

    /// Accepts no more requests, and waits for those in progress.
    pub(super) async fn drain(mut self) {
        drop(self.open);
        while self.tasks.join_next().await.is_some() {}
    }
}

type Halves = (
    tokio::io::ReadHalf<Box<dyn Stream>>,
    tokio::io::WriteHalf<Box<dyn Stream>>,
);

async fn split(handshake: NamingHandshake) -> io::Result<(Halves, Option<CertificateName>)> {
    let (stream, name) = handshake.await?;
    Ok((tokio::io::split(stream), name))
}
