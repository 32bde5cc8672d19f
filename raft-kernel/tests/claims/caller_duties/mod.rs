//! The duties that the engine leaves to its caller, numbered as in "The Ready loop on one page".
//!
//! Each test plays the same run twice: once to show the harm without the duty, and once to show
//! that the duty prevents it. A test that interrupts a write uses asynchronous nodes, even if its
//! duty holds for every loop, because it can take their writes and perform them by hand.

mod answers;
mod asynchronous_loop;
mod each_turn;
mod failures;
mod membership;
mod progress;
mod reads;
mod snapshots;
mod starting;

use std::collections::VecDeque;

use raft_kernel::{
    AppendWork, Config, Entry, Error, Index, MemoryStorage, Message, NodeId, Storage,
};

use crate::network::server::MachineFate;
use crate::network::{Network, asynchronous};

/// Five election timeouts, which is long enough for any election that can succeed in these runs.
const LONG: u32 = 50;

/// Creates a cluster without the observer, which would panic before a test could look at the harm.
fn unobserved(voters: NodeId, config: impl Fn(NodeId) -> Config) -> Network {
    let mut network = Network::with(voters, config);
    network.observer.is_off = true;
    network
}

/// Node 1 is the leader and node 3 is down, so every commit depends on the disk of node 2.
fn relying_on_node_2() -> Network {
    let mut network = unobserved(3, asynchronous);
    network.elect(1);
    network.crash(3);
    network
}

/// Node 1 was cut off as the leader, so its entries 3 and 4 were never committed. The others have
/// committed an empty entry and "agreed" in their place. Node 1 is about to hear from them again.
fn with_deposed_leader() -> Network {
    let mut network = unobserved(3, asynchronous);
    network.elect(1);
    network.isolate(1);
    network.propose(1, "uncommitted 3");
    network.propose(1, "uncommitted 4");
    network.elect(2);
    network.propose(2, "agreed");
    network.heal();
    network
}

/// Node 1 goes down, and node 3 returns and campaigns. Then a client writes "other".
fn fail_over(network: &mut Network) {
    network.crash(1);
    network.restart(3);
    network.campaign(3);
    try_to_write(network, "other");
}

/// Gives the cluster time to elect a leader. If there is one, offers it the command.
fn try_to_write(network: &mut Network, command: &'static str) {
    network.tick_all(LONG);
    if let Some(leader) = network.leader() {
        match network.node(leader).propose(command) {
            Ok(_) | Err(Error::ProposalDropped { .. }) => network.settle(),
            Err(error) => panic!("n{leader} has failed: {error}"),
        }
    }
}

/// A network in which every message takes the same number of ticks.
struct Latency {
    /// The messages that were sent in each of the last ticks, oldest first.
    under_way: VecDeque<Vec<Message>>,
}

impl Latency {
    fn of(ticks: usize) -> Self {
        Latency {
            under_way: vec![Vec::new(); ticks].into(),
        }
    }

    /// Delivers the messages that are due, and advances every clock by one tick.
    fn tick(&mut self, network: &mut Network) {
        for message in self.under_way.pop_front().unwrap() {
            network.deliver(message);
        }
        for id in network.ids() {
            network.tick(id);
            network.work(id);
        }
        self.under_way.push_back(network.wire.drain(..).collect());
    }
}

/// Runs the cluster until the asynchronous node `id` is asked to store entries or a snapshot.
/// Returns that write, of which nothing has been stored, sent or acknowledged.
fn next_write(network: &mut Network, id: NodeId) -> AppendWork {
    network.server(id).holds_appends = true;
    for _ in 0..LONG {
        network.settle();
        let server = network.server(id);
        match server.appends.front() {
            None => network.tick_all(1),
            Some(write) if write.entries.is_empty() && write.snapshot.is_none() => {
                network.write_oldest(id);
                network.acknowledge_oldest(id);
            }
            Some(_) => {
                server.holds_appends = false;
                return server.appends.pop_front().unwrap();
            }
        }
    }
    panic!("n{id} has nothing to store");
}

/// Returns the entries of a log from index `first` on.
fn entries_from(storage: &MemoryStorage, first: Index) -> Vec<Entry> {
    let end = storage.last_index().unwrap() + 1;
    storage.entries(first..end, u64::MAX).unwrap().to_vec()
}

/// Copies a storage. A clone would share its contents with the original.
fn copy_of(storage: &MemoryStorage) -> MemoryStorage {
    let copy = MemoryStorage::from_snapshot(storage.snapshot().unwrap());
    let first = copy.first_index().unwrap();
    copy.append(&entries_from(storage, first)).unwrap();
    copy.set_hard_state(storage.hard_state());
    copy
}

/// Restarts a node from `disk`, with a state machine that starts from the snapshot on that disk.
fn restart_from(network: &mut Network, id: NodeId, disk: MemoryStorage) {
    network.server(id).storage = disk;
    network.server(id).start(MachineFate::Lost);
}

/// Returns the voters of the configuration that the node uses.
fn voters(network: &mut Network, id: NodeId) -> Vec<NodeId> {
    network.status(id).config.conf_state().voters
}

/// Returns the state with which the node answers a read, or `None` if it has no read index or has
/// not applied it yet.
fn answer_to_read(network: &mut Network, id: NodeId) -> Option<Vec<String>> {
    let (index, _) = network.take_reads(id).pop()?;
    (network.server(id).machine.applied >= index).then(|| network.commands(id))
}

/// The commands of a state machine that has applied none.
const NOTHING: [&str; 0] = [];
