//! Asks another node for its status over HTTP.

use std::io::{self, Write};
use std::time::Duration;

use axum::body::{Body, Bytes, to_bytes};
use hyper::Request;
use hyper::client::conn::http1::handshake;
use hyper::header::{ACCEPT, HOST};
use hyper_util::rt::TokioIo;
use raft_node::lookup::timeout_after_lookup;
use raft_node::transport::{Tcp, Transport};
use tokio::net::TcpStream;
use tokio::time::sleep;

use crate::address::address;
use crate::status::NodeStatus;

/// How long a node has to answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

/// The maximum size of an answer, in bytes.
const MAX_ANSWER: usize = 1 << 20;

/// The reason why the status of a node is not available.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NoStatus {
    /// Nobody answered. A later attempt may succeed.
    Unreachable(String),
    /// The connection succeeded, but the server did not reply with the status of a calculator node.
    Other(String),
}

/// Returns the status of the node with this HTTP address.
pub async fn status(http: &str) -> Result<NodeStatus, NoStatus> {
    let asking = async {
        let stream = Tcp.connect(http).await;
        let stream = stream.map_err(|error| NoStatus::Unreachable(error.to_string()))?;
        let body = get(stream, http, "/status").await;
        let body = body.map_err(|error| NoStatus::Other(error.to_string()))?;
        let status = serde_json::from_slice(&body).map_err(|error| error.to_string());
        status.and_then(checked).map_err(NoStatus::Other)
    };
    let answer = timeout_after_lookup(http, ANSWER_TIMEOUT, asking).await;
    answer.unwrap_or_else(|| Err(NoStatus::Unreachable("no answer in time".to_owned())))
}

/// Waits until a node answers at this HTTP address, and returns its status.
///
/// # Errors
/// Fails if a connection succeeds but the server does not reply with the status of a calculator
/// node.
pub async fn wait_for_status(http: &str) -> Result<NodeStatus, String> {
    let mut has_told = false;
    loop {
        match status(http).await {
            Ok(status) => return Ok(status),
            Err(NoStatus::Other(why)) => {
                return Err(format!(
                    "there is no calculator at {http} ({why}). --join takes the address that you \
                     also give to curl"
                ));
            }
            Err(NoStatus::Unreachable(why)) => {
                if !has_told {
                    let _ = writeln!(io::stderr(), "Waiting for the node at {http}: {why}");
                }
                has_told = true;
            }
        }
        sleep(Duration::from_millis(500)).await;
    }
}

/// Checks that the address of each member has the form `HOST:PORT`. The addresses come from another
/// node, and are shown on the screen and in log messages.
fn checked(status: NodeStatus) -> Result<NodeStatus, String> {
    let mut members = status.members.iter();
    members.try_for_each(|member| address(&member.address).map(drop))?;
    Ok(status)
}

async fn get(
    stream: TcpStream,
    host: &str,
    path: &str,
) -> Result<Bytes, Box<dyn std::error::Error + Send + Sync>> {
    let (mut sender, connection) = handshake(TokioIo::new(stream)).await?;
    tokio::spawn(connection);
    let request = Request::get(path)
        .header(HOST, host)
        .header(ACCEPT, "application/json");
    let response = sender.send_request(request.body(Body::empty())?).await?;
    Ok(to_bytes(Body::new(response.into_body()), MAX_ANSWER).await?)
}
