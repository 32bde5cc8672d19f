//! Fetches the peer addresses from a member, in order to join its cluster.

use std::time::Duration;

use axum::body::{Body, to_bytes};
use hyper::client::conn::http1::handshake;
use hyper::header::HOST;
use hyper::{Request, StatusCode};
use hyper_util::rt::TokioIo;
use raft_node::address::host_and_port;
use raft_node::lookup::{connect_timeout, timeout_after_lookup};
use raft_node::transport::Transport;
use serde::Deserialize;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::sleep;

use super::{Settings, has_member, stored_members};

/// The minimum time that a restarting member waits for the member that it once joined.
const RESTART_TIMEOUT: Duration = Duration::from_secs(1);

/// The minimum time that a member gets to answer.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The maximum size of an answer, in bytes.
const MAX_ANSWER: usize = 1 << 20;

/// The program at the address to join answers, but is not a member.
#[derive(Debug, thiserror::Error)]
#[error(
    "there is no member at {address} ({cause}). --join takes the address that you also give to etcdctl"
)]
pub struct NotAMember {
    address: String,
    cause: Box<dyn std::error::Error + Send + Sync>,
}

/// A reason to ask again.
#[derive(Debug, thiserror::Error)]
enum Unavailable {
    #[error("it is starting")]
    Starting,
    #[error("no answer in time")]
    Silent,
    #[error(transparent)]
    Unreachable(std::io::Error),
}

#[derive(Deserialize)]
struct Peers {
    #[serde(rename = "peerURLs")]
    peer_urls: Vec<String>,
}

/// Sets [`Settings::join`] for the option `--join`, whose value `client` is the client address of a
/// member.
///
/// A new member waits for that member. So does one that has only ever been in a cluster of its own,
/// because it may hold a backup that was restored on both. Any other member asks once.
///
/// # Errors
/// Fails if this member has to wait, and the program that answers is not a member.
pub async fn resolve_join(
    transport: &impl Transport,
    client: &str,
    settings: &mut Settings,
) -> Result<(), NotAMember> {
    let limit = TIMEOUT.max(connect_timeout(settings.election_timeout()));
    if !has_member(&settings.directory) {
        settings.join = keep_asking(transport, client, limit).await?;
        return Ok(());
    }
    let mut own = settings.clients.iter().chain(&settings.client_urls);
    if own.any(|own| host_and_port(own).is_ok_and(|own| own == client)) {
        return Ok(());
    }
    let restart_limit = RESTART_TIMEOUT.max(settings.election_timeout()).min(limit);
    if let Ok(Ok(peers)) = ask(transport, client, restart_limit).await {
        settings.join = peers;
    } else if stored_members(&settings.directory)
        .is_ok_and(|(own, all)| own.cluster == own.incarnation && all.len() <= 1)
    {
        tracing::warn!(
            "{} holds a cluster of its own, which cannot join another one. To run that cluster, \
             remove --join. To join the member at {client}, use an empty directory",
            settings.directory.display()
        );
        settings.join = keep_asking(transport, client, limit).await?;
    }
    Ok(())
}

/// Asks the member with the client address `client` for the peer addresses of all members that have
/// started.
/// Waits until that member has started.
///
/// # Errors
/// Fails if the program that answers is not a member.
pub async fn peers_through(
    transport: &impl Transport,
    client: &str,
) -> Result<Vec<String>, NotAMember> {
    keep_asking(transport, client, TIMEOUT).await
}

async fn keep_asking(
    transport: &impl Transport,
    client: &str,
    limit: Duration,
) -> Result<Vec<String>, NotAMember> {
    let mut has_reported = false;
    loop {
        let why = match ask(transport, client, limit).await? {
            Ok(peers) => return Ok(peers),
            Err(why) => why,
        };
        if !has_reported {
            tracing::warn!("waiting for the member at {client}: {why}");
        }
        has_reported = true;
        sleep(Duration::from_millis(500)).await;
    }
}

/// Asks for the peer addresses once. The inner error is a reason to ask again.
async fn ask(
    transport: &impl Transport,
    client: &str,
    limit: Duration,
) -> Result<Result<Vec<String>, Unavailable>, NotAMember> {
    let asking = async { Ok(list(transport.connect(client).await?, client).await) };
    let why = match timeout_after_lookup(client, limit, asking).await {
        // A starting member may answer before it has published its name.
        Some(Ok(Ok(peers))) if peers.is_empty() => Unavailable::Starting,
        Some(Ok(Ok(peers))) => return Ok(Ok(peers)),
        Some(Ok(Err(cause))) => {
            let address = client.to_owned();
            return Err(NotAMember { address, cause });
        }
        Some(Err(error)) => Unavailable::Unreachable(error),
        // A member accepts connections before it can answer.
        None => Unavailable::Silent,
    };
    Ok(Err(why))
}

/// Returns the peer addresses of the members that have published their names.
async fn list(
    stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
    host: &str,
) -> Result<Vec<String>, Box<dyn std::error::Error + Send + Sync>> {
    let (mut sender, connection) = handshake(TokioIo::new(stream)).await?;
    tokio::spawn(connection);
    // Unlike the member list, this page needs no token.
    let request = Request::get("/peers").header(HOST, host);
    let response = sender.send_request(request.body(Body::empty())?).await?;
    if response.status() == StatusCode::NOT_FOUND {
        return Err("it has no page /peers".into());
    }
    let body = to_bytes(Body::new(response.into_body()), MAX_ANSWER).await?;
    let page: Peers = serde_json::from_slice(&body)?;
    let peers = page.peer_urls.iter().map(|url| host_and_port(url));
    Ok(peers.collect::<Result<_, _>>()?)
}
