//! Runs the program's nodes in one thread, and checks what they have stored at every step.

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use raft_kernel::{Message, NodeId, Role, Status};

use crate::failure::{Setup, watched};
use crate::{MemoryStorage, Result, ensure, promises, violation, watch};

/// More than the longest election timeout.
const TIMEOUT_TICKS: usize = 25;
/// No scenario needs a tenth as many messages.
const MAX_MESSAGES: usize = 10_000;

/// Looks at a node from outside, even in the middle of a turn.
pub type Probe<T> = Rc<dyn Fn() -> T>;

/// The program's `Node`, whose methods differ from chapter to chapter.
pub trait Subject: Sized {
    /// Creates a node with an empty log.
    fn new(id: NodeId) -> Result<Self>;
    /// Makes node 1 the only voter.
    fn bootstrap(&mut self) -> Result;
    /// Advances the clock.
    fn tick(&mut self) -> Result;
    /// Passes a message to the node.
    fn step(&mut self, message: Message) -> Result;
    /// Lets the node do all its work.
    fn settle(&mut self) -> Result;
    /// Proposes a command.
    fn propose(&mut self, number: u8) -> Result;
    /// Proposes to make another node a voter.
    fn add_voter(&mut self, id: NodeId) -> Result;
    /// Describes the state, in the same form as [`Subject::state_after`].
    fn state(&mut self) -> Result<String>;
    /// Takes the messages that the node has sent.
    fn outbox(&self) -> Probe<Vec<Message>>;
    /// Passes a message to the node, which then cannot queue anything that it sends.
    fn step_with_full_queues(&mut self, message: Message) -> Result;

    /// Describes the state that these commands should produce.
    fn state_after(numbers: &[u8]) -> Result<String> {
        let sum: u64 = numbers.iter().copied().map(u64::from).sum();
        Ok(format!("sum {sum}"))
    }

    /// Reads what a power failure would leave, if the node has a disk.
    fn disk(&self) -> Option<Probe<Result<MemoryStorage>>> {
        None
    }
}

/// Nodes, and the network between them.
pub struct Cluster<N> {
    members: BTreeMap<NodeId, Member<N>>,
    in_flight: Rc<RefCell<VecDeque<Message>>>,
    /// The nodes whose messages are lost, in both directions.
    pub isolated: Vec<NodeId>,
}

struct Member<N> {
    node: N,
    storage: MemoryStorage,
    status: Option<Status>,
}

impl<N: Subject> Cluster<N> {
    /// Makes node 1 the leader, and lets the nodes up to `size` join.
    pub fn new(size: NodeId) -> Result<Self> {
        Self::set_up(size).map_err(|why| Setup(why.to_string()).into())
    }

    fn set_up(size: NodeId) -> Result<Self> {
        let mut cluster = Cluster {
            members: BTreeMap::new(),
            in_flight: Rc::default(),
            isolated: Vec::new(),
        };
        cluster.start(1)?;
        cluster.act(1, N::bootstrap)?;
        cluster.elect(1)?;
        for id in 2..=size {
            cluster.join(id)?;
        }
        Ok(cluster)
    }

    /// Starts a node with an empty log.
    pub fn start(&mut self, id: NodeId) -> Result {
        let node = watched(|| N::new(id));
        let node = node.map_err(|error| format!("Node {id} does not start: {error}"))?;
        self.members.insert(
            id,
            Member {
                node,
                storage: watch::STORAGE.take(),
                status: None,
            },
        );
        self.act(id, |_| Ok(()))
    }

    /// Starts a node, and adds it through node 1.
    pub fn join(&mut self, id: NodeId) -> Result {
        self.start(id)?;
        self.act(1, |node| node.add_voter(id))?;
        self.run(1)?;
        ensure!(
            self.status(id).config.voters.contains(id),
            "Node 1 was asked to add node {id}, but node {id} has not become a voter. Does each \
             node send all messages of a `Ready`, and pass those that arrive to its engine?"
        );
        Ok(())
    }

    /// Returns a node. Calls that do not go through [`Cluster::act`] are not checked.
    pub fn node(&mut self, id: NodeId) -> &mut N {
        &mut self.members.get_mut(&id).expect("a started node").node
    }

    /// The storage that a node's engine reads.
    pub fn storage(&self, id: NodeId) -> &MemoryStorage {
        &self.members[&id].storage
    }

    /// The status of a node's engine.
    pub fn status(&self, id: NodeId) -> &Status {
        self.members[&id].status.as_ref().expect("a settled node")
    }

    /// Does something to a node, and lets it settle. Its messages are not delivered yet.
    pub fn act<T>(&mut self, id: NodeId, action: impl FnOnce(&mut N) -> Result<T>) -> Result<T> {
        watched(|| self.act_and_check(id, action))
    }

    fn act_and_check<T>(
        &mut self,
        id: NodeId,
        action: impl FnOnce(&mut N) -> Result<T>,
    ) -> Result<T> {
        let failed = |error| format!("Node {id} has stopped with an error: {error}");
        let member = self.members.get_mut(&id).expect("a started node");
        watch::STORAGE.set(member.storage.clone());
        let result = action(&mut member.node).map_err(failed)?;
        // The action may have restarted the node.
        member.storage = watch::STORAGE.with_borrow(MemoryStorage::clone);

        watch::OBSERVER.set(Some(member.observer(Rc::clone(&self.in_flight))));
        let settled = member.node.settle();
        watch::before_write();
        watch::OBSERVER.take();
        settled.map_err(failed)?;

        member.status = watch::STATUS.take();
        if member.status.is_none() {
            violation(
                "04 A node",
                "`settle` returns before `has_ready` says that no work is left.",
            );
        }
        if let Some(disk) = member.node.disk()
            && let durable = after_power_failure(&disk)
            && let Some(lost) = promises::lost(&member.storage, &durable)?
        {
            let why = format!("If the power fails after its turn, node {id} forgets {lost}.");
            let (held, kept) = (member.storage.hard_state(), durable.hard_state());
            let advice = if (held.term, held.vote) == (kept.term, kept.vote) {
                ENTRIES_ADVICE
            } else {
                DISK_ADVICE
            };
            violation("11a The disk", format!("{why} {advice}"));
        }
        Ok(result)
    }

    /// Delivers messages until none is left, or until one matches. Returns that one undelivered.
    pub fn deliver_until(&mut self, matches: fn(&Message) -> bool) -> Result<Option<Message>> {
        for _ in 0..MAX_MESSAGES {
            let Some(message) = self.in_flight.borrow_mut().pop_front() else {
                return Ok(None);
            };
            let is_reachable = |id| self.members.contains_key(id) && !self.isolated.contains(id);
            if is_reachable(&message.from) && is_reachable(&message.to) {
                if matches(&message) {
                    return Ok(Some(message));
                }
                self.act(message.to, |node| node.step(message))?;
            }
        }
        Err("The nodes never stop sending messages.".into())
    }

    /// Delivers messages until none is left.
    pub fn deliver(&mut self) -> Result {
        self.deliver_until(|_| false).map(drop)
    }

    /// Delivers all messages, and a few heartbeats from `leader`.
    pub fn run(&mut self, leader: NodeId) -> Result {
        for _ in 0..2 {
            self.deliver()?;
            self.act(leader, N::tick)?;
        }
        self.deliver()
    }

    /// Proposes these commands in one batch, and delivers all messages.
    pub fn propose(&mut self, leader: NodeId, numbers: impl IntoIterator<Item = u8>) -> Result {
        self.act(leader, |node| {
            numbers.into_iter().try_for_each(|it| node.propose(it))
        })?;
        self.deliver()
    }

    /// Lets an election timeout pass on one node, and loses all messages.
    pub fn time_out(&mut self, id: NodeId) -> Result {
        self.act(id, |node| (0..TIMEOUT_TICKS).try_for_each(|_| node.tick()))?;
        self.in_flight.borrow_mut().clear();
        Ok(())
    }

    /// Makes a node the leader. Its log must be up to date.
    pub fn elect(&mut self, id: NodeId) -> Result {
        // A node that still hears from a leader refuses to vote.
        for other in self.members.keys().copied().collect::<Vec<_>>() {
            if other != id && !self.isolated.contains(&other) {
                self.time_out(other)?;
            }
        }
        for _ in 0..10 * TIMEOUT_TICKS {
            self.act(id, N::tick)?;
            self.deliver()?;
            if self.status(id).soft_state.role == Role::Leader {
                return Ok(());
            }
        }
        Err(format!("Node {id} is not elected, although it ticks and can reach a majority.").into())
    }

    /// Checks that a node has applied exactly these commands. `when` begins the error's sentence.
    pub fn expect(
        &mut self,
        id: NodeId,
        numbers: impl IntoIterator<Item = u8>,
        when: &str,
    ) -> Result {
        let state = self.node(id).state()?;
        let expected = N::state_after(&Vec::from_iter(numbers))?;
        ensure!(
            state == expected,
            "{when}, node {id} should have `{expected}`, but has `{state}`."
        );
        Ok(())
    }
}

impl<N: Subject> Member<N> {
    /// Returns a function that checks the node's new messages, and puts them on the network.
    fn observer(&self, network: Rc<RefCell<VecDeque<Message>>>) -> Box<dyn Fn()> {
        let (outbox, disk, storage) = (self.node.outbox(), self.node.disk(), self.storage.clone());
        Box::new(move || {
            for message in outbox() {
                let sends = format!("Node {} sends {}", message.from, message.body.name());
                if let Some(promise) = promises::unkept(&message, &storage) {
                    let why =
                        format!("{sends} before it has stored {promise}. Persist, then send.");
                    violation("05a Make it fail", why);
                }
                if let Some(disk) = &disk
                    && let Some(promise) = promises::unkept(&message, &after_power_failure(disk))
                {
                    let why =
                        format!("{sends}, but would forget {promise} if the power failed now.");
                    violation(
                        "11a The disk",
                        format!("{why} Does it save before it sends? {DISK_ADVICE}"),
                    );
                }
                network.borrow_mut().push_back(message);
            }
        })
    }
}

const ENTRIES_ADVICE: &str = "Its term and its vote are safe. A `Ready` can have entries but no \
    hard state, so does `turn` call `save` after the `if let`, and not inside it? Does `save` \
    write all entries whenever `must_sync` is set?";
const DISK_ADVICE: &str = "Is everything written to the current file, and read back at a restart? \
    Is the file synced after each write, and its directory after each rename?";

fn after_power_failure(disk: &Probe<Result<MemoryStorage>>) -> MemoryStorage {
    disk().unwrap_or_else(|error| {
        let why = format!("After a power failure, the node cannot restart: {error}");
        violation("11a The disk", format!("{why}\n{DISK_ADVICE}"))
    })
}
