//! Accepts connections on the client port: HTTP/2 for gRPC, and HTTP/1.1 for JSON and browsers.

use std::convert::Infallible;
use std::io::{self, Cursor};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, join};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::time::{sleep, timeout};

use super::batched::Batched;
use super::h2_authority::AuthorityRewriter;
use super::header_timer::HeaderTimer;
use crate::grpc::auth::CertificateName;
use crate::limit_log;
use crate::limits::{MAX_CONNECTIONS, MAX_HTTP1_HEADERS, MAX_STREAMS};

/// The first bytes of an HTTP/2 connection (RFC 9113, section 3.4).
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// The maximum number of bytes that a client may send on one stream before the server reads them.
const STREAM_WINDOW: u32 = 1 << 20;

/// The maximum number of bytes that a client may send on one connection before the server reads
/// them.
///
/// The crate `h2` also derives from this number how many small messages may be unread, one for every
/// 512 bytes, and closes a connection that has more. The window is large enough for a stream that is
/// full of keep-alives.
const CONNECTION_WINDOW: u32 = 32 * STREAM_WINDOW;

/// How often a listener reports that it is still at its connection limit.
const STILL_FULL: Duration = Duration::from_secs(10);

/// A connection, with or without TLS.
pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

/// A source of connections.
pub(crate) trait Accept {
    type Stream;

    /// `silence` is [`Limits::silence`].
    fn next(&self, silence: Duration) -> impl Future<Output = io::Result<Self::Stream>> + Send;

    /// For log messages.
    fn name(&self) -> String;
}

impl Accept for TcpListener {
    type Stream = TcpStream;

    async fn next(&self, silence: Duration) -> io::Result<TcpStream> {
        let (stream, _) = self.accept().await?;
        // Disable Nagle's algorithm: the server writes whole messages, so the operating system need
        // not wait for more data before sending.
        let _ = stream.set_nodelay(true);
        // HTTP/1.1 has no pings, so only TCP notices that a client's machine has vanished.
        let (socket, pause) = (SockRef::from(&stream), silence.max(Duration::from_secs(1)));
        let probes = TcpKeepalive::new().with_time(pause).with_interval(pause);
        let _ = socket.set_tcp_keepalive(&probes.with_retries(3));
        Ok(stream)
    }

    fn name(&self) -> String {
        let port = self.local_addr().map_or(0, |address| address.port());
        format!("port {port}")
    }
}

/// The limits for each of a member's client listeners.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The maximum number of open connections. Additional connections wait.
    pub connections: u32,
    /// The maximum number of open calls on each connection. Clients queue any further calls.
    pub streams: u32,
    /// How long a client may take to send the headers of an HTTP/1.1 request. Between requests,
    /// a connection may be idle for longer, unless the listener is at its limit of connections.
    pub headers: Duration,
    /// How long an HTTP/2 client may be silent before the server pings it. The client then has the
    /// same amount of time to answer the ping. TCP probes every idle client at this interval too, and
    /// closes the connection after three unanswered probes.
    pub silence: Duration,
    /// How long the calls that are in progress may take when the server stops.
    pub last_calls: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Limits {
            connections: MAX_CONNECTIONS,
            streams: MAX_STREAMS,
            headers: Duration::from_secs(30),
            silence: Duration::from_secs(30),
            last_calls: Duration::from_secs(2),
        }
    }
}

/// Answers requests until the future `end` completes. Requests in progress then have
/// [`Limits::last_calls`] to finish. Returns once all connections are closed.
pub async fn serve<F: Future<Output = Response<Body>> + Send + 'static>(
    listener: TcpListener,
    answer: impl Fn(Request<Body>) -> F + Clone + Send + Sync + 'static,
    limits: Limits,
    end: impl Future<Output = ()>,
) {
    let plain = |stream: TcpStream| std::future::ready(Ok(stream.into_split()));
    serve_with(listener, plain, answer, limits, end).await;
}

/// Answers requests like [`serve`], but first passes each connection to `open`, for example for a
/// TLS handshake. `open` returns the read and write halves.
pub async fn serve_with<O, R, W, F>(
    listener: TcpListener,
    open: impl Fn(TcpStream) -> O,
    answer: impl Fn(Request<Body>) -> F + Clone + Send + Sync + 'static,
    limits: Limits,
    end: impl Future<Output = ()>,
) where
    O: Future<Output = io::Result<(R, W)>> + Send + 'static,
    R: AsyncRead + Send + Unpin + 'static,
    W: AsyncWrite + Send + Unpin + 'static,
    F: Future<Output = Response<Body>> + Send + 'static,
{
    let open = move |stream| {
        let opening = open(stream);
        async { Ok((opening.await?, None)) }
    };
    serve_named(listener, open, answer, limits, end).await;
}

/// Answers requests like [`serve_with`]. `open` may also return the name in the client's
/// certificate, which is added to each request.
pub(crate) async fn serve_named<L: Accept, O, R, W, F>(
    listener: L,
    open: impl Fn(L::Stream) -> O,
    answer: impl Fn(Request<Body>) -> F + Clone + Send + Sync + 'static,
    limits: Limits,
    end: impl Future<Output = ()>,
) where
    O: Future<Output = io::Result<((R, W), Option<CertificateName>)>> + Send + 'static,
    R: AsyncRead + Send + Unpin + 'static,
    W: AsyncWrite + Send + Unpin + 'static,
    F: Future<Output = Response<Body>> + Send + 'static,
{
    let places = Arc::new(Semaphore::new(limits.connections as usize));
    let (is_open, ended) = watch::channel(());
    let accept = async {
        while let Some(place) = free_place(&places, &listener, limits.connections).await {
            match listener.next(limits.silence).await {
                Ok(stream) => {
                    let (places, ended) = (Arc::clone(&places), ended.clone());
                    let connection =
                        connection(open(stream), answer.clone(), limits, places, ended);
                    tokio::spawn(async {
                        if let Err(error) = connection.await {
                            tracing::debug!("a client's connection ended: {error}");
                        }
                        drop(place);
                    });
                }
                Err(error) => {
                    // This may be temporary, for example if too many files are open.
                    limit_log::reached(
                        "open_files",
                        format_args!(
                            "cannot accept a connection: {error}. Check the open file limit"
                        ),
                    );
                    sleep(Duration::from_millis(100)).await;
                }
            }
        }
    };
    tokio::select! {
        () = accept => {}
        () = end => {}
    }
    drop((listener, is_open));
    // All permits are available once all connections are closed.
    let _ = places.acquire_many(limits.connections).await;
}

/// Waits until `listener` has fewer than `limit` connections.
async fn free_place(
    places: &Arc<Semaphore>,
    listener: &impl Accept,
    limit: u32,
) -> Option<OwnedSemaphorePermit> {
    loop {
        if places.available_permits() == 0 {
            let name = listener.name();
            limit_log::reached(
                "connections",
                format_args!(
                    "{name} has reached its limit of {limit} connections, so new clients have \
                     to wait. Look for a client that does not close its connections"
                ),
            );
        }
        if let Ok(place) = timeout(STILL_FULL, Arc::clone(places).acquire_owned()).await {
            return place.ok();
        }
    }
}

/// Counts the open calls of a connection.
struct OpenCalls {
    /// Each call holds a clone.
    calls: Arc<()>,
    limit: u32,
}

impl OpenCalls {
    /// Counts a call until the body of its response is dropped.
    fn count<F: Future<Output = Response<Body>>>(
        &self,
        response: F,
    ) -> impl Future<Output = Result<Response<Body>, Infallible>> + use<F> {
        let (call, limit) = (Arc::clone(&self.calls), self.limit);
        if Arc::strong_count(&call) > limit as usize {
            limit_log::reached(
                "streams",
                format_args!(
                    "a connection has reached its limit of {limit} open calls, so further calls \
                     have to wait. Look for a client that does not end its watches"
                ),
            );
        }
        // The closure owns `call`, and the body owns the closure.
        let hold = move |error| {
            let _ = Arc::strong_count(&call);
            error
        };
        async { Ok(response.await.map(|body| Body::new(body.map_err(hold)))) }
    }
}

pub(super) async fn connection<R, W, F>(
    opening: impl Future<Output = io::Result<((R, W), Option<CertificateName>)>>,
    answer: impl Fn(Request<Body>) -> F + Clone + Send + Sync + 'static,
    limits: Limits,
    places: Arc<Semaphore>,
    mut ended: watch::Receiver<()>,
) -> Result<(), Box<dyn std::error::Error + Send + Sync>>
where
    R: AsyncRead + Send + Unpin + 'static,
    W: AsyncWrite + Send + Unpin + 'static,
    F: Future<Output = Response<Body>> + Send + 'static,
{
    let opening = async {
        let ((mut read, write), name) = opening.await?;
        io::Result::Ok((beginning(&mut read).await?, read, write, name))
    };
    let (begin, read, write, name) = tokio::select! {
        opened = timeout(limits.headers, opening) => opened??,
        _ = ended.changed() => return Ok(()),
    };
    let is_http2 = begin == PREFACE;
    let read = if is_http2 {
        AuthorityRewriter::new(read)
    } else {
        AuthorityRewriter::unchanged(read)
    };
    let (header_timer, read) = HeaderTimer::new(Cursor::new(begin).chain(read), places);
    let mut http = auto::Builder::new(TokioExecutor::new());
    http.http1()
        .timer(header_timer)
        .header_read_timeout(limits.headers)
        // Otherwise, `hyper` copies each answer to a buffer that never shrinks.
        .writev(true)
        .max_buf_size(MAX_HTTP1_HEADERS);
    http.http2()
        .timer(TokioTimer::new())
        .keep_alive_interval(limits.silence)
        .keep_alive_timeout(limits.silence)
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size(CONNECTION_WINDOW)
        .max_concurrent_streams(limits.streams)
        // After a pause of the server, all calls of a client may have timed out. By default, a few
        // cancellations count as an attack and close the connection, with all its watches.
        .max_pending_accept_reset_streams(limits.streams as usize)
        .max_local_error_reset_streams(limits.streams as usize);
    let http = if is_http2 {
        http.http2_only()
    } else {
        http.http1_only()
    };
    let open = OpenCalls {
        calls: Arc::default(),
        limit: limits.streams,
    };
    let service = service_fn(move |mut request: Request<Incoming>| {
        if let Some(name) = &name {
            request.extensions_mut().insert(name.clone());
        }
        open.count(answer(request.map(Body::new)))
    });
    let write = Batched::new(write);
    let stream = TokioIo::new(join(read, write.clone()));
    let mut connection = pin!(http.serve_connection(stream, service));
    tokio::select! {
        result = write.drive(connection.as_mut()) => return result?,
        _ = ended.changed() => {}
    }
    connection.as_mut().graceful_shutdown();
    timeout(limits.last_calls, write.drive(connection)).await??
}

/// Waits for the first bytes of a connection, and returns whether they begin a TLS handshake. They
/// stay in the stream.
pub async fn begins_with_tls(stream: &TcpStream) -> io::Result<bool> {
    // The type of a handshake record, and the major version (RFC 8446, section 5.1).
    const HANDSHAKE: [u8; 2] = [22, 3];
    let mut first = [0; 2];
    let count = stream.peek(&mut first).await?;
    Ok(count > 0 && HANDSHAKE.starts_with(&first[..count]))
}

/// Reads until it is clear which version of HTTP the client speaks, and returns what was read.
async fn beginning(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<Vec<u8>> {
    let mut begin = Vec::with_capacity(PREFACE.len());
    while begin.len() < PREFACE.len() && PREFACE.starts_with(&begin) {
        let missing = (PREFACE.len() - begin.len()) as u64;
        if (&mut *stream).take(missing).read_buf(&mut begin).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
    Ok(begin)
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt;
    use tokio::sync::oneshot;
    use tokio::task::JoinHandle;
    use tokio::time::Instant;

    use super::*;

    /// Starts a server that answers each request with the HTTP version of that request.
    async fn start(limits: Limits) -> (String, oneshot::Sender<()>, JoinHandle<()>) {
        let listener = TcpListener::bind("127.0.0.1:0")
            .await
            .expect("a port is free");
        let address = listener
            .local_addr()
            .expect("the socket is bound")
            .to_string();
        let (stop, end) = oneshot::channel();
        let answer = async |request: Request<Body>| {
            Response::new(Body::from(format!("{:?}", request.version())))
        };
        let answer = move |request| Box::pin(answer(request));
        let serving = serve(listener, answer, limits, async {
            let _ = end.await;
        });
        (address, stop, tokio::spawn(serving))
    }

    async fn closes(mut client: TcpStream) {
        let mut rest = Vec::new();
        let closed = timeout(Duration::from_secs(10), client.read_to_end(&mut rest)).await;
        assert!(closed.is_ok(), "the server did not close the connection");
    }

    #[tokio::test]
    async fn both_versions_of_http_work_on_one_port() {
        let (address, stop, serving) = start(Limits::default()).await;
        let mut client = TcpStream::connect(&address)
            .await
            .expect("the server accepts");
        // Send the "P" of "POST" on its own, because the HTTP/2 preface also begins with "P".
        for part in [
            "P",
            "OST / HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n",
        ] {
            client
                .write_all(part.as_bytes())
                .await
                .expect("the server reads");
        }
        let mut answer = String::new();
        client
            .read_to_string(&mut answer)
            .await
            .expect("the server answers");
        assert!(answer.ends_with("HTTP/1.1"), "{answer}");

        let stream = TcpStream::connect(&address)
            .await
            .expect("the server accepts");
        let connecting =
            hyper::client::conn::http2::handshake(TokioExecutor::new(), TokioIo::new(stream));
        let (mut client, connection) = connecting.await.expect("the server speaks HTTP/2");
        tokio::spawn(connection);
        let request = Request::get(format!("http://{address}/")).body(Body::empty());
        let response = client
            .send_request(request.expect("the request is valid"))
            .await;
        let body = response.expect("the server answers").into_body();
        let body = axum::body::to_bytes(Body::new(body), 100)
            .await
            .expect("the body is short");
        assert_eq!(&body[..], b"HTTP/2.0");
        let _ = stop.send(());
        serving
            .await
            .expect("the server stops while a client is connected");
    }

    #[tokio::test]
    async fn a_client_may_send_any_authority_and_a_host_too() {
        let (address, _stop, _serving) = start(Limits::default()).await;
        let compressed = b"\x41\x8f\x9d\x29\xae\xe3\x0c\x04\x4e\xae\x05\xc0\xb8\x6e\x09\x97\x5f";
        for authority in [
            &b"\x41\x15http://127.0.0.1:2379"[..],
            compressed,
            b"\x41\x09https://a",
            b"\x41\x87\x9d\x29\xad\x17\x18\x60\x7f",
            // As from gRPC's C core.
            b"\x40\x0a:authority\x07a:1,b:2",
            // The second header is `host`, which no longer equals the rewritten authority.
            b"\x41\x03a:1\x66\x03a:1",
            b"\x41\x07a:1,b:2\x66\x07a:1,b:2",
        ] {
            let mut client = TcpStream::connect(&address)
                .await
                .expect("the server accepts");
            let length = u8::try_from(authority.len() + 3).expect("the authority is short");
            let settings = [0, 0, 0, 4, 0, 0, 0, 0, 0];
            let headers = [0, 0, length, 1, 5, 0, 0, 0, 1];
            let get = b"\x82\x86\x84";
            let request = [PREFACE, &settings, &headers, get, authority].concat();
            client.write_all(&request).await.expect("the server reads");
            // The first frame on the request's stream is the answer, or the refusal.
            let kind = loop {
                let mut frame = [0; 9];
                let read = timeout(Duration::from_secs(10), client.read_exact(&mut frame)).await;
                read.expect("the server answers").expect("it is a frame");
                let [a, b, c, kind, .., stream] = frame;
                if stream == 1 {
                    break kind;
                }
                let mut payload = vec![0; u32::from_be_bytes([0, a, b, c]) as usize];
                let read = client.read_exact(&mut payload).await;
                read.expect("the frame is complete");
            };
            assert_eq!(kind, 1, "the server refused {}", authority.escape_ascii());
        }
    }

    #[tokio::test]
    async fn a_client_that_sends_nothing_or_too_little_is_disconnected() {
        let limits = Limits {
            headers: Duration::from_millis(50),
            ..Limits::default()
        };
        let (address, _stop, _serving) = start(limits).await;
        for beginning in ["", "PRI * HT", "GET / HTTP/1.1\r\nhost"] {
            let mut client = TcpStream::connect(&address)
                .await
                .expect("the server accepts");
            client
                .write_all(beginning.as_bytes())
                .await
                .expect("the server reads");
            closes(client).await;
        }
    }

    async fn ask(client: &mut TcpStream) {
        let sent = client.write_all(b"GET / HTTP/1.1\r\nhost: a\r\n\r\n").await;
        sent.expect("the server reads");
        let mut answer = Vec::new();
        while !answer.ends_with(b"HTTP/1.1") && !answer.ends_with(b"\r\n0\r\n\r\n") {
            let read = timeout(Duration::from_secs(10), client.read_buf(&mut answer)).await;
            assert!(matches!(read, Ok(Ok(1..))), "{read:?}");
        }
    }

    #[tokio::test]
    async fn an_idle_connection_stays_open_until_its_next_request_is_too_slow() {
        let limits = Limits {
            headers: Duration::from_millis(300),
            ..Limits::default()
        };
        let (address, _stop, _serving) = start(limits).await;
        let connect = async || TcpStream::connect(&address).await.expect("it accepts");
        let mut pooled = connect().await;
        ask(&mut pooled).await;
        // Each silent client lasts as long as the limit.
        for _ in 0..2 {
            closes(connect().await).await;
        }
        ask(&mut pooled).await;
        let trickle = async {
            while pooled.write_all(b"G").await.is_ok() {
                sleep(limits.headers / 10).await;
            }
        };
        let closed = timeout(Duration::from_secs(10), trickle).await;
        closed.expect("the server closes the connection");
    }

    #[tokio::test]
    async fn an_idle_connection_makes_room_at_the_limit() {
        let limits = Limits {
            connections: 1,
            headers: Duration::from_millis(300),
            ..Limits::default()
        };
        let (address, _stop, _serving) = start(limits).await;
        let mut clients = Vec::new();
        for _ in 0..2 {
            let mut client = TcpStream::connect(&address).await.expect("it accepts");
            ask(&mut client).await;
            clients.push(client);
        }
    }

    #[cfg(target_os = "linux")]
    #[tokio::test]
    async fn the_system_closes_the_connection_of_a_client_that_has_vanished() -> io::Result<()> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let _client = TcpStream::connect(listener.local_addr()?).await?;
        let stream = listener.next(Limits::default().silence).await?;
        let socket = SockRef::from(&stream);
        assert!(socket.keepalive()?);
        assert_eq!(socket.tcp_keepalive_time()?, Duration::from_secs(30));
        assert_eq!(socket.tcp_keepalive_retries()?, 3);
        Ok(())
    }

    #[tokio::test]
    async fn the_server_stops_although_a_client_has_not_finished_its_request() {
        let (address, stop, serving) = start(Limits::default()).await;
        let mut client = TcpStream::connect(&address)
            .await
            .expect("the server accepts");
        client
            .write_all(b"GET / HT")
            .await
            .expect("the server reads");
        let begin = Instant::now();
        let _ = stop.send(());
        serving.await.expect("the server stops");
        assert!(begin.elapsed() < Duration::from_secs(10));
        closes(client).await;
    }
}
