//! Extend: a client that knows several nodes.
//!
//! The small program's `client::ask` knows one node, and fails if that node is down. Write a
//! replacement that gets a list. Use `client::exchange` to ask one node once.
//!
//! When it works, copy it into your `client.rs`, and let `propose` accept several addresses.

use std::net::SocketAddr;
use std::time::Duration;

use page_programs::ch10::client::{Outcome, exchange};
use page_programs::ch10::protocol::{Request, Response};
use tokio::time::{Instant, sleep};

/// Sends a request to the cluster that `nodes` belong to, and returns its outcome.
///
/// The list need not contain the leader. If `retry_for` passes without a result, the outcome is
/// `Failed`, unless the request may have taken effect. It must never take effect twice.
pub async fn ask_any(nodes: &[SocketAddr], request: Request, retry_for: Duration) -> Outcome {
    let deadline = Instant::now() + retry_for;
    let mut turns = nodes.iter().copied().cycle();
    let (mut leader, mut reason) = (None, "no node is the leader".to_owned());
    while Instant::now() < deadline {
        let Some(address) = leader.take().or_else(|| turns.next()) else {
            break;
        };
        match exchange(address, request).await {
            Some(Response::Done(result)) => return Outcome::Done(result),
            Some(Response::Refused(why)) => return Outcome::Failed(why),
            Some(Response::Redirect(address)) => leader = Some(address),
            Some(Response::Retry(why)) => reason = why,
            None => return Outcome::Unknown,
        }
        sleep(Duration::from_millis(50)).await;
    }
    Outcome::Failed(reason)
}
