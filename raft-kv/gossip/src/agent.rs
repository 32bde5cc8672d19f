//! Connects the failure detector to a socket, a clock and a node.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use raft_kernel::NodeId;
use raft_node::{Machine, Node};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout};

use crate::socket::{REPLY_TIMEOUT, Socket, choose};
use crate::source::{Attempt, resolve};
use crate::supervisor::supervise;
use crate::swim::{Output, Swim, View};
use crate::wire::{Answer, PART, Packet, Question, Wire, random};
use crate::{Args, Report};

/// How often the names of members are looked up again.
const RESOLVE_AGAIN: Duration = Duration::from_secs(5);

type Addresses = BTreeMap<NodeId, SocketAddr>;

/// The gossip and repair tasks of one node. They end when the node stops, or when this value is
/// dropped.
#[must_use = "gossip ends when this is dropped"]
pub struct Gossip {
    reports: watch::Receiver<Report>,
    tasks: JoinSet<()>,
}

impl Gossip {
    pub(crate) fn start<M: Machine>(args: &Args, socket: Socket, node: Node<M>) -> Self {
        let (report, reports) = watch::channel(Report {
            id: node.id(),
            ..Report::default()
        });
        let (view, views) = watch::channel(View::new());
        let (resolved, addresses) = watch::channel(Addresses::new());
        let (zone, period) = (args.zone.clone().unwrap_or_default(), args.gossip_period);
        let mut tasks = JoinSet::new();
        tasks.spawn(resolve_members(
            reports.clone(),
            socket.wire.clone(),
            socket.address,
            resolved,
        ));
        tasks.spawn(
            args.clone()
                .rediscover(socket.wire.clone(), socket.address, node.clone()),
        );
        tasks.spawn(
            args.clone()
                .answer_listing(socket.wire.clone(), socket.address),
        );
        let agent = Agent {
            swim: Swim::new(node.id(), zone, period, random()),
            cluster: node.cluster(),
            address: node.address().to_owned(),
            socket,
            addresses,
            view,
            reports: reports.clone(),
        };
        tasks.spawn(agent.run());
        tasks.spawn(supervise(node, args.policy(), period, views, report));
        Gossip { reports, tasks }
    }

    /// Returns what this node currently knows about the members. The command `members` prints this
    /// report.
    pub fn report(&self) -> Report {
        self.reports.borrow().clone()
    }

    /// Returns a receiver that holds the current report and is notified of each new one.
    pub fn reports(&self) -> watch::Receiver<Report> {
        self.reports.clone()
    }

    /// Ends gossip and repair, and closes the port. The node continues to run.
    pub async fn stop(mut self) {
        self.tasks.shutdown().await;
    }
}

struct Agent {
    swim: Swim,
    cluster: u64,
    /// The peer address of this node.
    address: String,
    socket: Socket,
    addresses: watch::Receiver<Addresses>,
    view: watch::Sender<View>,
    reports: watch::Receiver<Report>,
}

impl Agent {
    async fn run(mut self) {
        let start = Instant::now();
        loop {
            let outputs = tokio::select! {
                (from, packet) = self.socket.receive() => {
                    self.receive(start.elapsed(), from, packet).await
                }
                () = sleep_until(start + self.swim.deadline()) => self.swim.advance(start.elapsed()),
                changed = self.addresses.changed() => {
                    if changed.is_err() {
                        return;
                    }
                    self.swim.set_members(self.addresses.borrow().keys().copied());
                    Vec::new()
                }
            };
            for output in outputs {
                self.carry_out(output).await;
            }
            self.view.send_replace(self.swim.view());
        }
    }

    async fn receive(&mut self, now: Duration, from: SocketAddr, packet: Packet) -> Vec<Output> {
        match packet {
            Packet::Swim { cluster, message } if cluster == self.cluster => {
                return self.swim.receive(now, &message);
            }
            Packet::Swim { .. } => self.socket.warn(from, "it belongs to another cluster"),
            Packet::Question(number, question) => {
                let answer = Packet::Answer(number, self.answer(question));
                self.socket.send(from, &answer).await;
            }
            Packet::Answer(..) => {}
        }
        Vec::new()
    }

    fn answer(&self, question: Question) -> Answer {
        let report = self.reports.borrow();
        match question {
            Question::Cluster | Question::Create { .. } => {
                let leader = report.leader.and_then(|id| report.members.get(&id));
                Answer::Member {
                    cluster: self.cluster,
                    address: self.address.clone(),
                    leader: leader.map(|leader| leader.address.clone()),
                }
            }
            Question::Report { offset } => {
                let text = report.to_string();
                Answer::Report {
                    checksum: crc32fast::hash(text.as_bytes()),
                    part: text.bytes().skip(offset).take(PART).collect(),
                }
            }
        }
    }

    async fn carry_out(&self, output: Output) {
        match output {
            Output::Send(id, message) => {
                let address = self.addresses.borrow().get(&id).copied();
                if let Some(address) = address {
                    let cluster = self.cluster;
                    self.socket
                        .send(address, &Packet::Swim { cluster, message })
                        .await;
                }
            }
            Output::Suspect(id) => tracing::info!("gossip: member {id} is suspected"),
            Output::Gone(id) => tracing::info!("gossip: member {id} is gone"),
            Output::Alive(id) => tracing::info!("gossip: member {id} is alive"),
        }
    }
}

/// Looks up the addresses of the members. This is a separate task, so that a slow DNS server does
/// not delay the answers to pings.
async fn resolve_members(
    mut reports: watch::Receiver<Report>,
    wire: Wire,
    own: SocketAddr,
    resolved: watch::Sender<Addresses>,
) {
    let hosts_in = |report: &Report| -> BTreeMap<NodeId, String> {
        report
            .members
            .iter()
            .map(|(id, row)| (*id, row.address.clone()))
            .collect()
    };
    loop {
        let hosts = hosts_in(&reports.borrow());
        let mut addresses = resolved.borrow().clone();
        addresses.retain(|id, _| hosts.contains_key(id));
        let mut choosing = JoinSet::new();
        for (&id, host) in &hosts {
            match resolve(host, Some(own), Attempt::Repeated).await {
                Ok(mut found) => {
                    let first = found[0];
                    // Only a socket at a wildcard address can send to both families.
                    found.retain(|it| own.ip().is_unspecified() || it.is_ipv6() == first.is_ipv6());
                    if !addresses.get(&id).is_some_and(|it| found.contains(it)) {
                        addresses.insert(id, first);
                    }
                    let (wire, host) = (wire.clone(), host.clone());
                    choosing.spawn(async move {
                        (id, choose(&wire, &host, &found, REPLY_TIMEOUT).await)
                    });
                }
                // Keep the previous address, which may still work.
                Err(why) => tracing::debug!("{why}"),
            }
        }
        resolved.send_replace(addresses);
        while let Some(chosen) = choosing.join_next().await {
            if let Ok((id, Some(address))) = chosen {
                resolved.send_if_modified(|all| all.insert(id, address) != Some(address));
            }
        }
        let changed = reports.wait_for(|report| hosts_in(report) != hosts);
        if let Ok(Err(_)) = timeout(RESOLVE_AGAIN, changed).await {
            return;
        }
    }
}
