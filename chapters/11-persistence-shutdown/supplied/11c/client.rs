//! Sends a request to a cluster. It is repeated only if it certainly had no effect.

use std::net::SocketAddr;
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};

use super::protocol::{ClusterId, Frame, Request, Response};
use super::wire;

/// The time allowed for connecting, and again for the response.
const TIMEOUT: Duration = Duration::from_secs(5);
/// How long a request is retried. This is enough for several elections.
const RETRY_FOR: Duration = Duration::from_secs(10);
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// Asks one node once. Returns `None` if it may have received the request, but did not answer.
pub async fn exchange(address: SocketAddr, request: Request) -> Option<Response> {
    exchange_in(None, address, request).await
}

/// Like [`exchange`], but a node that is not in `cluster` refuses the request.
async fn exchange_in(
    cluster: Option<ClusterId>,
    address: SocketAddr,
    request: Request,
) -> Option<Response> {
    let Ok(Ok(mut stream)) = timeout(TIMEOUT, wire::connect(address)).await else {
        return Some(Response::Retry(format!("cannot connect to {address}")));
    };
    let response = async {
        wire::write_frame(&mut stream, &(Frame::Client(request), cluster)).await?;
        wire::read_frame(&mut stream).await
    };
    timeout(TIMEOUT, response).await.ok()?.ok()
}

/// What a client knows in the end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The request has taken effect, with this result.
    Done(String),
    /// The request had no effect, for this reason, and never will.
    Failed(String),
    /// The request may have taken effect, or may still do so.
    Unknown,
}

/// Sends a request to the node at `first`, and follows its redirects to the leader.
pub async fn ask(first: SocketAddr, request: Request) -> Outcome {
    let outcome = try_ask(None, first, request).await;
    outcome.unwrap_or_else(Outcome::Failed)
}

/// Like [`ask`], but running out of time is an error, so `Failed` is always a refusal.
pub async fn try_ask(
    cluster: Option<ClusterId>,
    first: SocketAddr,
    request: Request,
) -> Result<Outcome, String> {
    let deadline = Instant::now() + RETRY_FOR;
    let (mut address, mut reason) = (first, "no node is the leader".to_owned());
    while Instant::now() < deadline {
        match exchange_in(cluster, address, request).await {
            Some(Response::Done(result)) => return Ok(Outcome::Done(result)),
            Some(Response::Refused(why)) => return Ok(Outcome::Failed(why)),
            Some(Response::Redirect(leader)) => address = leader,
            Some(Response::Retry(why)) => (address, reason) = (first, why),
            None => return Ok(Outcome::Unknown),
        }
        sleep(RETRY_DELAY).await;
    }
    Err(reason)
}
