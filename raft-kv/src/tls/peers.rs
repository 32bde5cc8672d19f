//! The connections between members, also while they move to TLS or to other addresses.
//!
//! The rule: an `https` URL never accepts plain text, and a member that advertises one never sends
//! it. A member that has a certificate and advertises an `http` URL bridges the gap: that URL also
//! accepts TLS, and the member tries TLS before plain text. So nobody needs to know the schemes of
//! the others.

use std::io::{self, ErrorKind};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use raft_kv_server::http::listener::begins_with_tls;
use raft_kv_server::http::peer_port::PeerPages;
use raft_node::tls::{self, Tls};
use raft_node::transport::{Tcp, Transport};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::connections::boxed;
use super::sockets::Sockets;
use super::{Connections, Stream};

/// The minimum time that a connection to an `http` URL gets to show whether it uses TLS.
const FIRST_BYTES_TIMEOUT: Duration = Duration::from_secs(5);

/// The maximum number of such connections. Further ones wait in the socket's queue.
const MAX_OPENING: usize = 256;

/// How long to try a member's own address before its updated one is tried too. A node allows at
/// least two seconds for both.
const OWN_ADDRESS_HEAD_START: Duration = Duration::from_secs(1);

type Accepted = io::Result<(Box<dyn Stream>, String)>;
type UpdatedAddresses = Box<dyn Fn(&str) -> Option<String> + Send + Sync>;

/// Where a member listens for other members.
#[derive(Clone, Default)]
pub(crate) struct PeerAddresses {
    /// The addresses besides the one that the node itself listens at.
    pub(crate) more: Vec<String>,
    /// Those of all addresses that accept plain text.
    pub(crate) plain: Vec<String>,
    /// The member's own address, if it listens elsewhere because this machine lacks that address.
    pub(crate) late: Option<String>,
}

/// The transport of a member's node.
#[derive(Clone)]
pub(crate) struct Peers {
    connections: Connections,
    addresses: Arc<PeerAddresses>,
    first_bytes_timeout: Duration,
    updated: Arc<OnceLock<UpdatedAddresses>>,
    /// Whether the node's own address, which it advertises, accepts both TLS and plain text.
    has_both: Arc<OnceLock<bool>>,
    pub(crate) pages: PeerPages,
}

#[derive(Default)]
pub(crate) struct Listener {
    secure: Option<(Tls<Sockets>, tls::Listener<Sockets>)>,
    plain: Vec<TcpListener>,
    opening: JoinSet<Accepted>,
}

impl Peers {
    pub(crate) fn new(
        connections: Connections,
        addresses: PeerAddresses,
        timeout: Duration,
    ) -> Self {
        let tls = connections.tls.map(|tls| tls.handshake_timeout(timeout));
        Peers {
            connections: Connections { tls },
            addresses: Arc::new(addresses),
            first_bytes_timeout: timeout.max(FIRST_BYTES_TIMEOUT),
            updated: Arc::default(),
            has_both: Arc::default(),
            pages: PeerPages::default(),
        }
    }

    /// Makes all clones try the address from `updated` if a member's own does not answer.
    pub(crate) fn follow(&self, updated: UpdatedAddresses) {
        self.updated.get_or_init(|| updated);
    }

    async fn connect_at(&self, address: &str) -> io::Result<Box<dyn Stream>> {
        let has_both = self.has_both.get() == Some(&true);
        match self.connections.connect(address).await {
            Err(error) if has_both && error.kind() != ErrorKind::ConnectionRefused => {
                tracing::debug!("trying {address} without TLS: {error}");
                Ok(Box::new(Tcp.connect(address).await?))
            }
            result => result,
        }
    }
}

async fn admit_either(peers: Peers, (stream, from): (TcpStream, String)) -> Accepted {
    let (connections, limit) = (peers.connections, peers.first_bytes_timeout);
    if connections.tls.is_some() && timeout(limit, begins_with_tls(&stream)).await?? {
        return Ok((connections.admit(stream).await?, from));
    }
    Ok(boxed((stream, from)))
}

impl Transport for Peers {
    type Stream = Box<dyn Stream>;
    type Listener = Listener;

    async fn listen(&self, address: &str) -> io::Result<(Listener, String)> {
        let tls = self.connections.tls.as_ref();
        let all = std::iter::once(address.to_owned()).chain(self.addresses.more.clone());
        let (plain, secure): (Vec<_>, Vec<_>) =
            all.partition(|it| tls.is_none() || self.addresses.plain.contains(it));
        let has_both = tls.is_some() && plain.iter().any(|it| it == address);
        self.has_both.get_or_init(|| has_both);
        let (mut listener, mut own) = (Listener::default(), String::new());
        if let Some((first, more)) = plain.split_first() {
            (listener.plain, own) = Sockets(more.into()).listen(first).await?;
        }
        if let Some((tls, (first, more))) = tls.zip(secure.split_first()) {
            let tls = tls.clone().over(Sockets(more.into()));
            let (sockets, bound) = tls.listen(first).await?;
            listener.secure = Some((tls, sockets));
            if first == address {
                own = bound;
            }
        }
        Ok((listener, own))
    }

    async fn accept(&self, listener: &mut Listener) -> Accepted {
        let Listener {
            secure,
            plain,
            opening,
        } = listener;
        let sockets = Sockets::default();
        let (stream, from) = loop {
            let has_room = !plain.is_empty() && opening.len() < MAX_OPENING;
            let with_tls = async {
                match secure {
                    Some((tls, listener)) => tls.accept(listener).await,
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                accepted = with_tls => break boxed(accepted?),
                accepted = sockets.accept(plain), if has_room => {
                    opening.spawn(admit_either(self.clone(), accepted?));
                }
                Some(ended) = opening.join_next() => {
                    if let Ok(Ok(admitted)) = ended {
                        break admitted;
                    }
                }
            }
        };
        Ok(boxed((self.pages.intercept(stream, from.clone()), from)))
    }

    async fn connect(&self, address: &str) -> io::Result<Self::Stream> {
        let Some(updated) = self.updated.get().and_then(|updated| updated(address)) else {
            return self.connect_at(address).await;
        };
        let mut own = Box::pin(self.connect_at(address));
        let mut updated = Box::pin(self.connect_at(&updated));
        let delayed = async {
            sleep(OWN_ADDRESS_HEAD_START).await;
            updated.as_mut().await
        };
        let (first, other) = tokio::select! {
            first = &mut own => (first, updated),
            first = delayed => (first, own),
        };
        match first {
            Ok(stream) => Ok(stream),
            // A refusal tells the node that the member has died, so both addresses must refuse.
            Err(error) if error.kind() == ErrorKind::ConnectionRefused => other.await,
            Err(error) => other.await.or(Err(error)),
        }
    }
}
