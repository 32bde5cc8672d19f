//! Sends and receives packets, and asks other nodes questions.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use raft_node::lookup::race;
use raft_node::transport::bind_udp;
use tokio::net::UdpSocket;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use crate::wire::{Answer, MAX_DATAGRAM, Packet, Question, Wire, random};

/// How long a node may take to answer.
pub(crate) const REPLY_TIMEOUT: Duration = Duration::from_secs(3);

/// The time after which an unanswered question is repeated.
const ASK_AGAIN: Duration = Duration::from_millis(100);

/// The minimum time between two warnings, so that invalid packets cannot flood the log.
const WARN_AGAIN: Duration = Duration::from_secs(10);

pub(crate) struct Socket {
    udp: UdpSocket,
    /// Whether `udp` is an IPv6 socket, on which IPv4 nodes have mapped addresses.
    is_ipv6: bool,
    pub(crate) wire: Wire,
    pub(crate) address: SocketAddr,
    next_warning: Instant,
}

impl Socket {
    pub(crate) fn bind(mut address: SocketAddr, wire: Wire) -> io::Result<Self> {
        let udp = bind_udp(address)?;
        udp.set_nonblocking(true)?;
        let bound = udp.local_addr()?;
        address.set_port(bound.port());
        Ok(Socket {
            address,
            udp: UdpSocket::from_std(udp)?,
            is_ipv6: bound.is_ipv6(),
            wire,
            next_warning: Instant::now(),
        })
    }

    /// Sends a packet. A failure counts as a lost packet.
    pub(crate) async fn send(&self, mut to: SocketAddr, packet: &Packet) {
        if let (true, IpAddr::V4(ip)) = (self.is_ipv6, to.ip()) {
            to.set_ip(ip.to_ipv6_mapped().into());
        }
        if let Some(datagram) = self.wire.encode(packet)
            && let Err(error) = self.udp.send_to(&datagram, to).await
        {
            tracing::debug!("cannot send gossip to {to}: {error}");
        }
    }

    /// Waits for a valid packet. No packet is lost if the future is dropped.
    pub(crate) async fn receive(&mut self) -> (SocketAddr, Packet) {
        let mut buffer = vec![0; MAX_DATAGRAM];
        loop {
            match self.udp.recv_from(&mut buffer).await {
                Ok((size, mut from)) => match self.wire.decode(&buffer[..size]) {
                    Ok(packet) => {
                        from.set_ip(from.ip().to_canonical());
                        return (from, packet);
                    }
                    Err(why) => self.warn(from, why),
                },
                // Some systems report here that an earlier packet could not be delivered.
                Err(_) => sleep(Duration::from_millis(1)).await,
            }
        }
    }

    /// Logs why a packet is ignored.
    pub(crate) fn warn(&mut self, from: SocketAddr, why: &str) {
        if self.next_warning <= Instant::now() {
            self.next_warning = Instant::now() + WARN_AGAIN;
            tracing::warn!("ignoring a packet from {from}: {why}");
        }
    }
}

/// Repeats a question until the node answers or `patience` has elapsed.
pub(crate) async fn ask(
    wire: &Wire,
    node: SocketAddr,
    question: Question,
    patience: Duration,
) -> Option<Answer> {
    let own: IpAddr = match node.ip() {
        ip if ip.is_loopback() => ip,
        IpAddr::V4(_) => Ipv4Addr::UNSPECIFIED.into(),
        IpAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
    };
    let mut socket = Socket::bind((own, 0).into(), wire.clone()).ok()?;
    let number = random();
    let asking = async {
        loop {
            socket.send(node, &Packet::Question(number, question)).await;
            if let Ok((_, Packet::Answer(to, answer))) = timeout(ASK_AGAIN, socket.receive()).await
                && to == number
            {
                return answer;
            }
        }
    };
    timeout(patience, asking).await.ok()
}

/// Returns the first of the addresses of `host` to answer. If there is only one, it is not asked.
pub(crate) async fn choose(
    wire: &Wire,
    host: &str,
    addresses: &[SocketAddr],
    limit: Duration,
) -> Option<SocketAddr> {
    if let [only] = addresses {
        return Some(*only);
    }
    // A firewall may treat UDP differently, so this must not affect the choice for TCP.
    let name = format!("udp://{host}");
    let began = Instant::now();
    let asking = race(&name, addresses.to_vec(), |node| {
        let wire = wire.clone();
        let lateness = began.elapsed().min(ASK_AGAIN);
        async move {
            let answer = ask(&wire, node, Question::Cluster, Duration::MAX).await;
            // A node that has just started answers at all addresses at once. The first must win
            // then, or it would be reported as silent.
            sleep(lateness).await;
            answer
                .map(|_| node)
                .ok_or_else(|| io::Error::other("cannot open a socket"))
        }
    });
    // A node that is starting or down answers nowhere, which says nothing against its addresses.
    timeout(limit, asking).await.ok()?.ok()
}

/// Asks all nodes at once whether they belong to a cluster.
pub(crate) async fn survey(
    wire: &Wire,
    nodes: BTreeSet<SocketAddr>,
    patience: Duration,
) -> BTreeMap<SocketAddr, Option<Answer>> {
    let mut asking = JoinSet::new();
    for node in nodes {
        let wire = wire.clone();
        asking.spawn(async move { (node, ask(&wire, node, Question::Cluster, patience).await) });
    }
    asking.join_all().await.into_iter().collect()
}
