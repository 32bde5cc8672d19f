//! A cluster of asynchronous nodes in one process, with methods for a client.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use raft_kernel::{Index, NodeId};
use test_nodes::Result;
use test_nodes::cluster::{Outcome, Post, Proposal, Replica};
use test_nodes::disk_writes::{Asynchronous, Disk, Hands};
use test_nodes::snapshots::StateMachine;

use crate::clock::Clock;
use crate::member::{Member, TIMEOUT};
use crate::network::Network;
use crate::threads;

/// Nodes in threads, their network and their clock.
pub(crate) struct Cluster<M: StateMachine> {
    network: Network,
    clock: Clock,
    members: BTreeMap<NodeId, Member<Asynchronous<M>>>,
}

impl<M: StateMachine<Command: Clone>> Cluster<M> {
    /// Creates an empty cluster whose clock ticks once every `period`.
    pub(crate) fn new(period: Duration) -> Self {
        Cluster {
            network: Network::default(),
            clock: Clock::start(period),
            members: BTreeMap::new(),
        }
    }

    /// The network between the nodes.
    pub(crate) fn network(&self) -> &Network {
        &self.network
    }

    /// Starts a node. `post` sends the messages of its loop, and `answers` those of its append
    /// thread.
    pub(crate) fn start<D: Disk, P: Post + Send + 'static>(
        &mut self,
        node: Asynchronous<M>,
        hands: Hands<M, D>,
        post: P,
        answers: P,
    ) {
        let id = node.status().id;
        let run = move |node, lines| threads::run(node, &lines, hands, post, answers);
        let member = Member::start(node, &self.network, &self.clock, run);
        self.members.insert(id, member);
    }

    /// The node `id`.
    ///
    /// # Errors
    /// Fails if there is no such node.
    pub(crate) fn member(&self, id: NodeId) -> Result<&Member<Asynchronous<M>>> {
        let missing = || format!("there is no node {id}").into();
        self.members.get(&id).ok_or_else(missing)
    }

    /// Stops a node, removes it from this `Cluster`, and returns it. The Raft configuration does
    /// not change.
    ///
    /// # Errors
    /// Fails if there is no such node. If the node has failed, returns its error.
    pub(crate) fn stop(&mut self, id: NodeId) -> Result<Asynchronous<M>> {
        match self.members.remove(&id) {
            Some(member) => member.stop(),
            None => Err(format!("there is no node {id}").into()),
        }
    }

    /// Submits the proposal to one node after another until it is applied, and returns the index of
    /// its entry. Returns `None` if the outcome is unknown.
    ///
    /// # Errors
    /// Fails after [`TIMEOUT`], and reports the state of every node.
    pub(crate) fn insist(&self, proposal: &Proposal<M::Command>) -> Result<Option<Index>> {
        let mut asked = self.after(0)?;
        let deadline = Instant::now() + TIMEOUT;
        while Instant::now() < deadline {
            let ticket = self.member(asked)?.propose(proposal.clone());
            match ticket.wait(TIMEOUT) {
                Some(Outcome::Applied { index }) => return Ok(Some(index)),
                // The proposal may be in a log.
                Some(Outcome::Unknown) | None => return Ok(None),
                // The proposal is not in any log, so it is safe to retry.
                Some(Outcome::Dropped { leader, .. }) => asked = self.whom_to_ask(asked, leader)?,
                Some(Outcome::Replaced | Outcome::Refused) => {}
            }
        }
        Err(self.gave_up("the proposal to be applied"))
    }

    /// Returns the node to ask next, after node `asked` has dropped a proposal. `leader` is the
    /// leader that `asked` reported, if any.
    fn whom_to_ask(&self, asked: NodeId, leader: Option<NodeId>) -> Result<NodeId> {
        match leader {
            Some(leader) if leader != asked && self.members.contains_key(&leader) => Ok(leader),
            // Ask the same node again once it learns of another leader or becomes the leader.
            _ => {
                let wait = self.member(asked)?.wait_until("it knows a leader", {
                    move |node| {
                        let known = node.status().soft_state.leader;
                        known.is_some() && (known != leader || known == Some(asked))
                    }
                });
                if wait.is_ok() {
                    return Ok(asked);
                }
                self.after(asked)
            }
        }
    }

    /// Returns the node with the next higher id, wrapping around to the lowest.
    fn after(&self, id: NodeId) -> Result<NodeId> {
        let mut ids = self.members.keys().copied();
        let next = ids.clone().find(|next| *next > id).or_else(|| ids.next());
        next.ok_or_else(|| "the cluster has no nodes".into())
    }

    /// Waits until `condition` holds for node `id`. `what` describes the condition in errors.
    ///
    /// # Errors
    /// Fails if the node has ended, or after [`TIMEOUT`]. The error includes the state of every
    /// node.
    pub(crate) fn wait_until(
        &self,
        id: NodeId,
        what: &str,
        condition: impl FnMut(&Asynchronous<M>) -> bool + Send + 'static,
    ) -> Result<()> {
        let waited = self.member(id)?.wait_until(what, condition);
        waited.map_err(|error| format!("{error}\nall nodes:\n{}", self.states()).into())
    }

    /// Waits until every node has applied the entry at `index`.
    ///
    /// # Errors
    /// As for [`Cluster::wait_until`].
    pub(crate) fn wait_for_all(&self, index: Index) -> Result<()> {
        for id in self.members.keys() {
            self.wait_until(*id, &format!("it has applied entry {index}"), move |node| {
                node.status().applied >= index
            })?;
        }
        Ok(())
    }

    /// Calls `look` with the node's state machine and returns the result. The state includes at
    /// least all entries up to the engine's current applied index.
    ///
    /// # Errors
    /// Fails if the node has ended, or if its apply thread does not answer within [`TIMEOUT`].
    pub(crate) fn look<R: Send + 'static>(
        &self,
        id: NodeId,
        look: impl FnOnce(&M) -> R + Send + 'static,
    ) -> Result<R> {
        let answer = self.member(id)?.ask(|node| node.look(look))?;
        let seen = answer.recv_timeout(TIMEOUT);
        seen.map_err(|_| self.gave_up("an answer from the apply thread"))
    }

    /// The state of every node, one line each.
    pub(crate) fn states(&self) -> String {
        let states = self.members.values().map(|member| {
            let state = member.ask(|node| node.to_string());
            state.unwrap_or_else(|ended| ended.to_string())
        });
        states.collect::<Vec<_>>().join("\n")
    }

    fn gave_up(&self, what: &str) -> Box<dyn std::error::Error + Send + Sync> {
        format!("gave up waiting for {what}\n{}", self.states()).into()
    }
}
