//! Extend: a client that knows several nodes.
//!
//! The tests use our copy of the chapter's program, not your crate.
//!
//! The small program's `client::ask` knows one node, and fails if that node is down. Write a
//! replacement that gets a list. Use `client::exchange` to ask one node once.
//!
//! When it works, copy it into your `client.rs`, and let `propose` accept several addresses.

use std::net::SocketAddr;
use std::time::Duration;

use page_programs::ch10::client::Outcome;
use page_programs::ch10::protocol::Request;

/// Sends a request to the cluster that `nodes` belong to, and returns its outcome.
///
/// The list need not contain the leader. If `retry_for` passes without a result, the outcome is
/// `Failed`, unless the request may have taken effect. It must never take effect twice.
#[allow(clippy::unused_async)] // Your answer will await something.
pub async fn ask_any(nodes: &[SocketAddr], request: Request, retry_for: Duration) -> Outcome {
    todo!("ask_any: after which responses may you ask another node?")
}
