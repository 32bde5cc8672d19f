//! The event loop: the only task that accesses the node.
//!
//! The loop waits only for its inputs and its disk. It handles a limited batch of inputs before it
//! runs the node, and all its queues are bounded. So slow peers, slow clients and floods of
//! messages cannot keep the loop from handling ticks.

use std::sync::Arc;
use std::time::Duration;

use raft_kernel::{Error, Message, MessageBody, NodeId, Role, SnapshotOutcome};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, MissedTickBehavior, interval};

use crate::address::Address;
use crate::changing::{Changes, Client};
use crate::disk::{Disk, DiskError};
use crate::forwarding::{Forwarding, answer_all};
use crate::identity::{ClusterId, Identity, MAX_ID, MIN_ID};
use crate::machine::{Peer, StateMachine};
use crate::node::{MAX_PROPOSAL_BYTES, MAX_WAITING, Node};
use crate::outcome::{Outcome, Refusal};
use crate::request::{News, NodeStatus, Request};
use crate::slowness::Slowness;
use crate::transport::{Delivery, Event, JoinStep, Local, Transport};
use crate::waiting::Answer;
use crate::wire::frame::{Frame, JoinAnswer, JoinRequest, Members, Place, Proposal};

/// After its first input, an iteration of the loop handles at most this many network events and
/// this many client requests. All these inputs share one `Ready`. The limit ensures that the clock
/// is still checked often enough.
const BATCH: usize = 1024;

/// The state of the event loop.
pub struct EventLoop<D: Disk, M> {
    /// The node.
    pub node: Node<D, M>,
    /// The connections to other nodes.
    pub transport: Transport,
    /// The node's own identity and address.
    pub local: Arc<Local>,
    /// Events from the network.
    pub inbox: mpsc::Receiver<Delivery>,
    /// Requests from clients.
    pub requests: mpsc::Receiver<Request>,
    /// Notifications about changes in the state of the node.
    pub news: watch::Sender<News>,
    /// The duration of a tick.
    pub tick: Duration,
    /// Becomes `true` when the loop should end.
    pub stop: watch::Receiver<bool>,
    /// Proposals that were forwarded to the leader.
    pub forwarding: Forwarding,
    /// Configuration changes that wait for responses from other members.
    pub changes: Changes,
    /// The clock.
    pub clock: Clock,
    /// Whether this node has lost entries that it had acknowledged. A message from the leader
    /// reveals such a loss.
    pub has_lost_entries: bool,
}

/// The time in ticks.
pub struct Clock {
    /// The number of ticks so far.
    now: u64,
    /// The number of ticks after which a pending proposal is reported as "unknown".
    proposal_ticks: u64,
    /// Slows down the clock of the engine if the disk is slow.
    slowness: Slowness,
}

impl Clock {
    /// Creates a clock with this tick duration. A proposal times out after `proposal_time` at the
    /// earliest.
    pub fn new(tick: Duration, proposal_time: Duration) -> Self {
        let ticks = proposal_time.as_nanos().div_ceil(tick.as_nanos().max(1));
        // Add one tick, because the first tick after a proposal may come immediately.
        let proposal_ticks = u64::try_from(ticks).unwrap_or(u64::MAX).saturating_add(1);
        Clock {
            now: 0,
            proposal_ticks,
            slowness: Slowness::new(tick),
        }
    }

    pub(crate) fn deadline(&self) -> u64 {
        self.now.saturating_add(self.proposal_ticks)
    }
}

impl<D: Disk, M: StateMachine> EventLoop<D, M> {
    /// Runs until the loop is told to stop.
    ///
    /// # Errors
    /// Returns the reason why the node cannot continue. For example, its disk has failed, or the
    /// cluster has removed it.
    pub async fn run(mut self) -> Result<(), DiskError> {
        let mut ticks = interval(self.tick);
        // After a pause, the clock resumes without catching up on missed ticks.
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        self.meet_peers();
        self.settle()?;
        self.node.lead_if_alone()?;
        self.settle()?;
        loop {
            tokio::select! {
                () = stopped(&mut self.stop) => return Ok(()),
                due = ticks.tick() => self.tick(due)?,
                Some(delivery) = self.inbox.recv() => self.take_event(delivery.event)?,
                Some(request) = self.requests.recv() => self.take_request(request)?,
            }
            // In the same iteration, handle more inputs that have already arrived, up to a limit.
            for _ in 0..BATCH {
                let Ok(delivery) = self.inbox.try_recv() else {
                    break;
                };
                self.take_event(delivery.event)?;
            }
            for _ in 0..BATCH {
                let Ok(request) = self.requests.try_recv() else {
                    break;
                };
                self.take_request(request)?;
            }
            self.forward();
            self.decide_changes();
            self.settle()?;
        }
    }

    /// Runs the node until it has no more work.
    fn settle(&mut self) -> Result<(), DiskError> {
        while self.node.has_ready() {
            let mut lost = Vec::new();
            let (transport, changes) = (&mut self.transport, &mut self.changes);
            let peers_changed = self.node.turn(|message| {
                changes.note_question(&message);
                let (to, is_snapshot) = (message.to, is_snapshot(&message));
                if !transport.send(message) {
                    lost.push((to, is_snapshot));
                }
            })?;
            for (peer, was_snapshot) in lost {
                self.report_lost(peer, was_snapshot);
            }
            if peers_changed {
                self.meet_peers();
            }
        }
        self.tell_news();
        Ok(())
    }

    fn report_lost(&mut self, peer: NodeId, was_snapshot: bool) {
        self.node.report_unreachable(peer);
        if was_snapshot {
            self.node.report_snapshot(peer, SnapshotOutcome::Failed);
        }
    }

    fn meet_peers(&mut self) {
        self.transport.tell_removed(&self.members());
        let peers = self.node.machine().peers().iter();
        let addresses = peers.map(|(id, peer)| (*id, peer.address.clone()));
        self.transport.set_peers(&addresses.collect());
    }

    fn members(&self) -> Members {
        Members {
            applied: self.node.status().applied,
            ids: self.node.machine().peers().keys().copied().collect(),
        }
    }

    fn tell_news(&self) {
        let own = self.node.machine().peers().get(&self.local.id);
        let news = News {
            member: self.node.is_member(),
            leader: self.node.leader(),
            misplaced: own.is_some_and(|own| own.address != self.local.address),
            removed: self.changes.removed_at() > self.node.status().applied,
        };
        self.news
            .send_if_modified(|told| std::mem::replace(told, news) != news);
    }

    fn tick(&mut self, due: Instant) -> Result<(), DiskError> {
        self.clock.now += 1;
        let now = self.clock.now;
        self.forwarding.expire(now);
        self.node.expire(now);
        self.ask_who_is_alive();
        if let Some(why) = self.removal_of(self.local.id) {
            return Err(why.into());
        }
        if self.clock.slowness.tick(now, due.elapsed()) {
            self.node.tick(now)?;
        }
        Ok(())
    }

    fn take_event(&mut self, event: Event) -> Result<(), DiskError> {
        match event {
            Event::Message(message) => {
                // Count a response to a liveness check only if it is from the current term. The
                // sequence number alone is not enough: this node may have been the leader before a
                // restart, and its checks from that time may have higher numbers than the current
                // ones.
                if message.term == self.node.term() {
                    self.changes.hear(&message);
                }
                if matches!(message.body, MessageBody::RequestPreVote { .. }) {
                    self.turn_away(message.from, None);
                }
                self.step(message)?;
            }
            Event::Relay(message) => self.transport.relay(message),
            Event::Propose {
                from,
                request,
                proposals,
            } => self.propose_for(from, request, proposals),
            Event::Proposed {
                from,
                request,
                places,
            } => self.take_places(from, request, places),
            Event::Join(request, lost, step) => {
                let _ = step.send(self.join(request, lost));
            }
            Event::Here(from, peer) => {
                if !self.turn_away(from, Some(&peer.address)) {
                    self.hear_of(from, &peer);
                }
            }
            Event::TurnedAway(by, why) => return Err(format!("node {by} says that {why}").into()),
            Event::Members(answer) => {
                let _ = answer.send(self.members());
            }
            Event::Removed(members) => self.changes.hear_of_removal(&members, self.local.id),
            Event::Welcomed(cluster, done) => {
                self.take_part(cluster)?;
                let _ = done.send(());
            }
            Event::PeerLost(peer) => {
                self.node.report_unreachable(peer);
                self.forwarding.lost(peer);
                self.transport.lost(peer);
            }
            Event::Snapshot {
                to,
                transfer,
                outcome,
            } => {
                // The engine may be about to send a newer snapshot to this peer, so run the node
                // first. If a new transfer starts, `outcome` is outdated, and the check below
                // discards it. Without that check, the engine would mistake `outcome` for the
                // result of the new transfer.
                self.settle()?;
                if self.transport.is_latest_transfer(to, transfer) {
                    self.node.report_snapshot(to, outcome);
                }
            }
        }
        Ok(())
    }

    /// Handles an address that a member has announced. The address is ignored if it comes from a
    /// node with the member's id but a different incarnation, because such a node is not the member
    /// that the cluster added.
    fn hear_of(&mut self, id: NodeId, peer: &Peer) {
        let member = self.node.machine().peers().get(&id);
        if member.is_none_or(|member| member.incarnation == peer.incarnation) {
            self.transport.heard_of(id, &peer.address);
        }
    }

    /// Passes a message to the engine. A message from a peer cannot stop the node, but an error in
    /// the node's own storage can.
    fn step(&mut self, message: Message) -> Result<(), Error> {
        match self.node.step(message) {
            Err(error) if error.is_fatal() => Err(error),
            Err(error) => {
                self.tell_refused(&error);
                Ok(())
            }
            Ok(()) => Ok(()),
        }
    }

    fn tell_refused(&mut self, error: &Error) {
        let needs_operator = matches!(error, Error::LostEntries { .. });
        // Each heartbeat from the leader causes this error again, but the operator needs to see it
        // only once.
        if needs_operator && !std::mem::replace(&mut self.has_lost_entries, true) {
            tracing::error!(
                "{error}. Continuing is unsafe: stop this node, and start a new one in its place, \
                 without its data and with an id that was never used"
            );
        } else {
            tracing::debug!("rejected a message: {error}");
        }
    }

    fn take_request(&mut self, request: Request) -> Result<(), DiskError> {
        match request {
            Request::Status(answer) => {
                let _ = answer.send(self.status()?);
            }
            Request::Propose(proposal, answer) => self.propose(proposal, answer),
            Request::HandOver => match self.node.hand_over() {
                Err(error) if error.is_fatal() => return Err(error.into()),
                Err(error) => tracing::info!("no other node can lead now: {error}"),
                Ok(()) => {}
            },
        }
        Ok(())
    }

    fn status(&self) -> Result<NodeStatus, DiskError> {
        let status = self.node.status();
        let (first, last) = self.node.log_range()?;
        let peers = self.node.machine().peers().iter();
        Ok(NodeStatus {
            id: status.id,
            role: status.soft_state.role,
            term: status.hard_state.term,
            leader: status.soft_state.leader,
            commit: status.hard_state.commit,
            applied: status.applied,
            first,
            last,
            sum: self.node.machine().sum(),
            peers: peers
                .map(|(id, peer)| (*id, peer.address.clone()))
                .collect(),
        })
    }

    /// Handles a proposal from a client of this node.
    fn propose(&mut self, proposal: Proposal, answer: Answer) {
        let refusal = if self.node.waiting() + self.forwarding.len() >= MAX_WAITING {
            Refusal::TooMuchWaiting
        } else if proposal.len() > MAX_PROPOSAL_BYTES {
            Refusal::TooLarge
        } else if self.node.role() != Role::Leader {
            return self.forwarding.queue(proposal, answer);
        } else if let Proposal::Change(change) = proposal {
            return self.take_change(change, Client::Here(answer));
        } else {
            match self.node.propose(proposal) {
                Ok(place) => return self.node.wait_for(place, answer, self.clock.deadline()),
                Err(refusal) => refusal,
            }
        };
        let _ = answer.send(Outcome::NotCommitted(refusal));
    }

    /// Forwards the queued proposals of this node's clients to the leader.
    fn forward(&mut self) {
        for (proposals, answers) in self.forwarding.take_batches() {
            let request = self.forwarding.next_request();
            let frame = Frame::Propose { request, proposals };
            let refusal = match self.node.leader() {
                None => Refusal::NoLeader,
                Some(leader) if self.transport.send_frame(leader, frame) => {
                    let deadline = self.clock.deadline();
                    self.forwarding.sent(leader, answers, deadline);
                    continue;
                }
                Some(leader) => Refusal::Unreachable(leader),
            };
            answer_all(answers, &Outcome::NotCommitted(refusal));
        }
    }

    /// Handles proposals that another node has forwarded in the belief that this node is the
    /// leader.
    fn propose_for(&mut self, from: NodeId, request: u64, proposals: Vec<Proposal>) {
        let is_member = self.node.machine().peers().contains_key(&from);
        let leads = self.node.role() == Role::Leader;
        if let ([Proposal::Change(change)], true) = (proposals.as_slice(), is_member && leads) {
            return self.take_change(change.clone(), Client::At(from, request));
        }
        let own = self.local.id;
        let places = proposals.into_iter().map(|proposal| {
            if !is_member {
                Err(Refusal::NotAMember)
            } else if matches!(proposal, Proposal::Change(_)) {
                // Refuse a configuration change that is part of a batch. The change might have to
                // wait for a liveness check, and would then delay the response to the whole batch.
                Err(Refusal::NotNow)
            } else if leads {
                self.node.propose(proposal)
            } else {
                Err(Refusal::NotTheLeader(own))
            }
        });
        let places = places.collect();
        self.transport
            .send_frame(from, Frame::Proposed { request, places });
    }

    /// Handles the leader's response with the log positions of forwarded proposals. The clients get
    /// an answer when this node has applied the entries at these positions.
    fn take_places(&mut self, from: NodeId, request: u64, places: Vec<Result<Place, Refusal>>) {
        let Some(sent) = self.forwarding.answered(from, request, places.len()) else {
            tracing::debug!("node {from} has answered an unknown or expired request");
            return;
        };
        for (answer, place) in sent.answers.into_iter().zip(places) {
            match place {
                Ok(place) => self.node.wait_for(place, answer, sent.deadline),
                Err(refusal) => {
                    let _ = answer.send(Outcome::NotCommitted(refusal));
                }
            }
        }
    }

    /// Handles a request to join the cluster.
    fn join(&mut self, request: JoinRequest, lost: Option<NodeId>) -> JoinStep {
        let later = |why: &str| JoinStep::Answer(JoinAnswer::Later(why.to_owned()));
        let (id, address) = (request.id, request.address);
        let newcomer = Peer {
            address,
            incarnation: request.incarnation,
        };
        let refused = |why| JoinStep::Answer(JoinAnswer::Refused(why));
        if !(MIN_ID..=MAX_ID).contains(&id) {
            return refused(format!("a node's id is a number from {MIN_ID} to {MAX_ID}"));
        }
        if newcomer.address.port() == 0 || newcomer.address.is_every_interface() {
            return refused(format!(
                "other nodes cannot reach a node at {}",
                newcomer.address
            ));
        }
        let member = self.node.machine().peers().get(&id);
        let is_member = member.is_some();
        let moved = match member {
            Some(member) if *member == newcomer => match self.local.cluster.get() {
                Some(cluster) => return JoinStep::Answer(JoinAnswer::Welcome(*cluster)),
                None => return later("this node belongs to no cluster yet"),
            },
            Some(member) if member.incarnation != newcomer.incarnation => {
                let why = format!(
                    "id {id} already belongs to a member at {}; a node that has lost its data \
                     needs an id that was never used",
                    member.address
                );
                return refused(why);
            }
            // The same node has returned with its data, but at another address.
            Some(_) => {
                self.hear_of(id, &newcomer);
                true
            }
            None => false,
        };
        let former = self.node.machine().former().get(&id);
        if let Some(why) = former.and_then(|it| it.refusal(id, newcomer.incarnation)) {
            return refused(why);
        }
        if self.node.role() != Role::Leader {
            return match self.leader_to_ask(request.forwarded) {
                Some((leader, address)) => JoinStep::AskLeader(leader, address),
                None => JoinStep::NoLeader { is_member },
            };
        }
        let change = if moved {
            newcomer.moved(id)
        } else {
            match self.admission(id, newcomer, lost) {
                Ok(change) => change,
                Err(why) => return refused(why),
            }
        };
        let (answer, outcome) = oneshot::channel();
        self.propose(Proposal::Change(change), answer);
        if is_member {
            JoinStep::Moves(outcome)
        } else {
            JoinStep::Proposed(outcome)
        }
    }

    fn leader_to_ask(&self, forwarded: bool) -> Option<(NodeId, Address)> {
        let leader = self.node.leader().filter(|_| !forwarded)?;
        let peer = self.node.machine().peers().get(&leader)?;
        Some((leader, peer.address.clone()))
    }

    /// Records that a cluster has accepted this node. From now on, the node processes messages.
    fn take_part(&mut self, cluster: ClusterId) -> Result<(), DiskError> {
        if self.local.cluster.get().is_none() {
            self.node.remember(Identity {
                id: self.local.id,
                cluster,
                incarnation: self.local.incarnation,
            })?;
        }
        let own = self.local.cluster.get_or_init(|| cluster);
        if *own != cluster {
            return Err("accepted by two clusters; --join must name members of only one".into());
        }
        Ok(())
    }
}

/// Waits until the loop is told to stop, or until the stop channel is closed.
async fn stopped(stop: &mut watch::Receiver<bool>) {
    let _ = stop.wait_for(|stop| *stop).await;
}

fn is_snapshot(message: &Message) -> bool {
    matches!(message.body, MessageBody::InstallSnapshot { .. })
}
