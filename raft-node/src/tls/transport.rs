//! Opens and accepts connections with TLS.

use std::collections::VecDeque;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::timeout;
use tokio_rustls::{TlsAcceptor, TlsConnector, TlsStream, server};

use super::credentials::{Credentials, CredentialsError, Files, Port, host, server_name};
use super::policy::common_name;
use super::refusals::{Refusals, explain};
use super::revocable::{REVOKED, Revocable};
use super::trust::{Side, is_for};
use crate::transport::{Tcp, Transport};

/// The minimum timeout for an incoming handshake.
const HANDSHAKE_TIME: Duration = Duration::from_secs(5);

/// The maximum number of handshakes in progress on the peer port. At this limit, a new connection
/// evicts the oldest handshake, so connections that never send anything cannot lock the members
/// out.
const MAX_HANDSHAKES: usize = 256;

const EVICTED: &str = "too many connections to the peer port are in their TLS handshakes, so the \
    oldest was closed. Make the port accessible to the members only";

/// A [`Transport`] that adds mutual TLS to another one. Cheap to clone.
///
/// A refused connection is logged through `tracing`, at most once a minute for each host and cause.
#[derive(Clone)]
pub struct Tls<T = Tcp> {
    inner: T,
    credentials: Credentials,
    refusals: Arc<Mutex<Refusals>>,
    on_eviction: Option<fn(&str)>,
    handshake_timeout: Duration,
}

impl Tls {
    /// Loads the files of the node that the others reach at `address` (`HOST:PORT`).
    ///
    /// # Errors
    /// Names the file that cannot be used, and says why. That includes a certificate that the other
    /// nodes would refuse: one that has expired, is for another host, is not signed by the
    /// authority, or does not allow both server and client authentication.
    pub fn open(files: Files, address: impl Into<String>) -> Result<Self, CredentialsError> {
        Credentials::open(files, Port::Peer(address.into())).map(Tls::new)
    }

    /// Uses credentials that are already loaded, for example with a [`Policy`](super::Policy).
    pub fn new(credentials: Credentials) -> Self {
        Tls {
            inner: Tcp,
            credentials,
            refusals: Arc::default(),
            on_eviction: None,
            handshake_timeout: HANDSHAKE_TIME,
        }
    }
}

impl<T> Tls<T> {
    /// Runs over `inner` instead of [`Tcp`]. Its [`accept`](Transport::accept) must be cancel safe.
    pub fn over<U: Transport>(self, inner: U) -> Tls<U> {
        Tls {
            inner,
            credentials: self.credentials,
            refusals: self.refusals,
            on_eviction: self.on_eviction,
            handshake_timeout: self.handshake_timeout,
        }
    }

    /// Passes the warning to `report` instead of logging it, each time that a listener closes its
    /// oldest unfinished handshake because 256 newer connections have arrived.
    #[must_use]
    pub fn on_eviction(mut self, report: fn(&str)) -> Self {
        self.on_eviction = Some(report);
        self
    }

    /// Raises the timeout for an incoming handshake from 5 seconds. A lower value has no effect.
    #[must_use]
    pub fn handshake_timeout(mut self, timeout: Duration) -> Self {
        self.handshake_timeout = timeout.max(HANDSHAKE_TIME);
        self
    }

    /// The certificate in use, which also tells when it [expires](Credentials::expiry).
    pub fn credentials(&self) -> &Credentials {
        &self.credentials
    }

    /// The number of incoming connections that were refused during the handshake.
    pub fn refused(&self) -> u64 {
        self.refusals().count
    }

    /// Why the last of those connections was refused, in words for an operator.
    pub fn last_refusal(&self) -> Option<String> {
        self.refusals().last_cause.clone()
    }

    fn refusals(&self) -> MutexGuard<'_, Refusals> {
        self.refusals.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Performs the handshake of a connection that you have accepted yourself. `from` names the
    /// other side's host in the log.
    ///
    /// # Errors
    /// A refusal has the kind [`InvalidData`](io::ErrorKind::InvalidData), and gives its cause. A
    /// handshake times out after 5 seconds by default.
    pub async fn admit<S>(&self, stream: S, from: &str) -> io::Result<TlsStream<Revocable<S>>>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        let stream = Revocable::new(stream);
        let result = timeout(self.handshake_timeout, handshake(&self.credentials, stream)).await?;
        // Load balancers connect and hang up all the time. That does not count as a refusal.
        if let Err(error) = &result
            && error.kind() == io::ErrorKind::InvalidData
            && self.refusals().add(from, error.to_string(), Instant::now())
        {
            let port = self.credentials.port().name();
            tracing::warn!(port, %from, "refused a connection: {error}");
        }
        result.map(|stream| self.until_revoked(TlsStream::Server(stream), from))
    }

    /// Only a revocation ends a connection. If expiry or a change of the authority did, a late
    /// renewal or a half-copied file would cause an outage.
    fn until_revoked<S>(
        &self,
        mut stream: TlsStream<Revocable<S>>,
        with: &str,
    ) -> TlsStream<Revocable<S>> {
        let (below, session) = stream.get_mut();
        let chain = session.peer_certificates();
        if let Some(revocation) = chain.and_then(|it| self.credentials.revocation(it)) {
            let (port, with) = (self.credentials.port().name(), with.to_owned());
            below.end_after(async move {
                revocation.await;
                tracing::warn!(port, %with, "closed a connection: {REVOKED}");
            });
        }
        stream
    }

    fn evict(&self, handshake: &AbortHandle) {
        if handshake.is_finished() {
            return;
        }
        handshake.abort();
        if let Some(report) = self.on_eviction {
            report(EVICTED);
        } else if self
            .refusals()
            .should_log("", EVICTED.to_owned(), Instant::now())
        {
            tracing::warn!("{EVICTED}");
        }
    }
}

/// The common name in the other side's verified certificate, if it has sent one with a name.
pub fn peer_name<S>(stream: &TlsStream<S>) -> Option<String> {
    common_name(stream.get_ref().1.peer_certificates()?.first()?)
}

async fn handshake<S: AsyncRead + AsyncWrite + Unpin>(
    credentials: &Credentials,
    stream: S,
) -> io::Result<server::TlsStream<S>> {
    let current = credentials.current();
    let acceptor = TlsAcceptor::from(current.server);
    let stream = acceptor.accept(stream).await.map_err(explained)?;
    let chain = stream.get_ref().1.peer_certificates().unwrap_or_default();
    let is_server = chain.first().is_some_and(|it| is_for(Side::Server, it));
    if *credentials.port() != Port::Client && current.members_are_servers && !is_server {
        return Err(refusal("the certificate is for a client, not for a member"));
    }
    // The operator may have revoked the certificate, or allowed only certain names.
    current.screen.check(chain).map_err(refusal)?;
    Ok(stream)
}

fn refusal(cause: impl Into<String>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, cause.into())
}

fn explained(error: io::Error) -> io::Error {
    error
        .downcast()
        .map_or_else(|other| other, |tls| refusal(explain(&tls)))
}

/// Explains why this side could not open a connection.
fn not_connected(error: io::Error) -> io::Error {
    match error.kind() {
        // A node without TLS takes the first bytes for a malformed frame, and hangs up.
        kind @ (io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset) => {
            io::Error::new(kind, format!("{error}; the other side may not use TLS"))
        }
        _ => explained(error),
    }
}

/// A port, and its connections that are still in their handshakes.
pub struct Listener<T: Transport = Tcp> {
    inner: T::Listener,
    handshakes: JoinSet<io::Result<(<Tls<T> as Transport>::Stream, String)>>,
    /// The most recent handshakes, oldest first.
    recent: VecDeque<AbortHandle>,
}

impl<T: Transport> Transport for Tls<T> {
    type Stream = TlsStream<Revocable<T::Stream>>;
    type Listener = Listener<T>;

    async fn listen(&self, address: &str) -> io::Result<(Listener<T>, String)> {
        let (inner, address) = self.inner.listen(address).await?;
        let listener = Listener {
            inner,
            handshakes: JoinSet::new(),
            recent: VecDeque::new(),
        };
        Ok((listener, address))
    }

    /// Each handshake has its own task, so a silent connection does not delay the others.
    async fn accept(&self, listener: &mut Listener<T>) -> io::Result<(Self::Stream, String)> {
        let Listener {
            inner,
            handshakes,
            recent,
        } = listener;
        loop {
            tokio::select! {
                accepted = self.inner.accept(inner) => {
                    let (stream, from) = accepted?;
                    let tls = self.clone();
                    recent.push_back(handshakes.spawn(async move {
                        let stream = tls.admit(stream, host(&from)).await?;
                        Ok((stream, from))
                    }));
                    if recent.len() > MAX_HANDSHAKES && let Some(oldest) = recent.pop_front() {
                        self.evict(&oldest);
                    }
                }
                Some(ended) = handshakes.join_next() => {
                    if let Ok(Ok(admitted)) = ended {
                        return Ok(admitted);
                    }
                }
            }
        }
    }

    async fn connect(&self, address: &str) -> io::Result<Self::Stream> {
        let stream = Revocable::new(self.inner.connect(address).await?);
        let name = server_name(address).map_err(refusal)?;
        let current = self.credentials.current();
        let connecting = TlsConnector::from(current.client).connect(name, stream);
        let stream = connecting.await.map_err(not_connected)?;
        if *self.credentials.port() == Port::Client {
            return Ok(TlsStream::Client(stream));
        }
        let chain = stream.get_ref().1.peer_certificates().unwrap_or_default();
        current.screen.check(chain).map_err(refusal)?;
        Ok(self.until_revoked(TlsStream::Client(stream), address))
    }
}
