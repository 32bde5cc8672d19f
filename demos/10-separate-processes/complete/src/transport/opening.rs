//! Opening a connection to a node: the hello handshake.

use std::fmt;
use std::time::Duration;

use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;

use crate::address::Address;
use crate::wire::frame::{Hello, HelloAnswer, Rejection};
use crate::wire::stream::{FrameReader, FrameWriter, StreamError};

/// The maximum time for opening a connection, including the hello.
const CONNECT_TIME: Duration = Duration::from_secs(2);

/// The maximum number of characters in the reason for a refusal. The rest is cut off.
const REASON_CHARS: usize = 200;

/// A connection to a node that has accepted this node's hello.
pub type Opened = (FrameReader<OwnedReadHalf>, FrameWriter<OwnedWriteHalf>);

/// The reason why a connection could not be opened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OpenError {
    /// The node is unreachable or does not respond. The text contains the reason.
    Failed(String),
    /// Another program is listening at this address.
    OtherProtocol,
    /// The node has refused the connection.
    Refused(Rejection),
}

impl OpenError {
    /// Returns `true` if a connection may succeed later without any intervention.
    pub fn will_pass(&self) -> bool {
        match self {
            OpenError::Failed(_) => true,
            OpenError::OtherProtocol => false,
            OpenError::Refused(rejection) => rejection.will_pass(),
        }
    }
}

impl fmt::Display for OpenError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            OpenError::Failed(why) => f.write_str(why),
            OpenError::OtherProtocol => {
                f.write_str("the program that listens there speaks another protocol")
            }
            OpenError::Refused(rejection) => write!(f, "refused: {rejection}"),
        }
    }
}

impl std::error::Error for OpenError {}

impl From<StreamError> for OpenError {
    fn from(error: StreamError) -> Self {
        match error {
            // These errors occur when the first bytes come from a program with another protocol.
            StreamError::TooLong(_) | StreamError::Malformed => OpenError::OtherProtocol,
            // Nodes with protocol version 1 or 2 close the connection when they receive a hello
            // with a later version.
            StreamError::Closed => OpenError::Failed(
                "it closed the connection without an answer; if this keeps happening, it may be \
                 running another version of this program"
                    .to_owned(),
            ),
            error => OpenError::Failed(error.to_string()),
        }
    }
}

/// Connects to a node and sends a hello.
///
/// # Errors
/// If the connection cannot be opened, returns the reason as text. Use [`connect`] to get the
/// reason in machine-readable form.
pub async fn open(address: &Address, hello: Hello) -> Result<Opened, String> {
    let opened = connect(address, hello).await;
    opened.map_err(|error| error.to_string())
}

/// Connects to a node and sends a hello.
pub async fn connect(address: &Address, hello: Hello) -> Result<Opened, OpenError> {
    // The lookup is outside the time limit, because one silent name server makes it take 5 s.
    let found = lookup_host(address.to_string()).await;
    let unresolved = |error| OpenError::Failed(format!("cannot resolve the name: {error}"));
    let found: Vec<_> = found.map_err(unresolved)?.collect();
    let opening = async {
        let stream = TcpStream::connect(&found[..]).await;
        let stream = stream.map_err(StreamError::Io)?;
        // Disable Nagle's algorithm, which delays small writes while it waits for more data.
        // `FrameWriter` already collects frames in a buffer.
        stream.set_nodelay(true).map_err(StreamError::Io)?;
        let (read, write) = stream.into_split();
        let (mut reader, mut writer) = (FrameReader::new(read), FrameWriter::new(write));
        // This cannot fail, because a hello is much smaller than the limit.
        let _ = writer.add_hello(&hello);
        writer.flush().await?;
        match reader.next().await? {
            HelloAnswer::Welcome => Ok((reader, writer)),
            HelloAnswer::Refused(in_words) => Err(match reader.next().await {
                Ok(rejection) => OpenError::Refused(rejection),
                // Some versions send the reason only as text.
                Err(_) => OpenError::Failed(format!("refused: {}", printable(&in_words))),
            }),
        }
    };
    let late = || OpenError::Failed(format!("no connection within {CONNECT_TIME:?}"));
    timeout(CONNECT_TIME, opening)
        .await
        .unwrap_or_else(|_| Err(late()))
}

/// Returns text from a peer in a form that is safe to print: short and without control characters.
pub(super) fn printable(text: &str) -> String {
    let cleaned = text.chars().map(|c| if c.is_control() { '?' } else { c });
    cleaned.take(REASON_CHARS).collect()
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::*;
    use crate::identity::ClusterId;

    /// Connects to a fake server, and returns the resulting error. The server reads some data,
    /// sends `answer` and closes the connection.
    async fn answered_with(answer: &'static [u8]) -> OpenError {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("a local address").to_string();
        tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await.expect("a connection");
            let _ = stream.read(&mut [0; 1024]).await;
            let _ = stream.write_all(answer).await;
        });
        let hello = Hello {
            cluster: Some(ClusterId(7)),
            from: 1,
            to: 2,
        };
        let address = address.parse().expect("an address");
        let opened = connect(&address, hello).await;
        opened.map(|_| ()).expect_err("the server sends no welcome")
    }

    #[tokio::test]
    async fn another_program_at_the_address_is_recognized() {
        for answer in [&b"HTTP/1.1 400 Bad Request\r\n\r\n"[..], b"SSH-2.0-x\r\n"] {
            let error = answered_with(answer).await;
            assert_eq!(error, OpenError::OtherProtocol);
            assert!(!error.will_pass());
        }
    }

    /// Nodes with an earlier version of the protocol close the connection without a response.
    #[tokio::test]
    async fn a_node_that_closes_the_connection_may_run_another_version() {
        let error = answered_with(b"").await;
        assert!(error.to_string().contains("another version"), "{error}");
        assert!(error.will_pass(), "the other node may be stopping");
    }
}
