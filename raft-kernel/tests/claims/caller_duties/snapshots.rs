//! Snapshots.

use std::convert::Infallible;
use std::ops::Range;

use raft_kernel::{
    Entries, Error, Index, InitialState, MemoryResult, MemoryStorage, MessageBody, RawNode,
    Snapshot, SnapshotOutcome, Storage, Term,
};

use super::{NOTHING, copy_of, next_write, try_to_write, unobserved};
use crate::network::machine::Machine;
use crate::network::{Network, asynchronous, plain};

/// Node 3 has missed "a", which the leader now has only in its snapshot.
fn with_follower_that_needs_a_snapshot() -> Network {
    let mut network = unobserved(3, asynchronous);
    network.elect(1);
    network.isolate(3);
    network.propose(1, "a");
    network.server(1).compact(0);
    network.heal();
    network
}

/// Node 3 stores the leader's snapshot, and passes it to `on_stored`. Then a client writes "b".
fn receive_a_snapshot(on_stored: fn(&mut Machine, &Snapshot)) -> Network {
    let mut network = with_follower_that_needs_a_snapshot();
    let write = next_write(&mut network, 3);
    let snapshot = write.snapshot.as_deref().unwrap();
    let server = network.server(3);
    server.storage.apply_snapshot(snapshot.clone()).unwrap();
    server.storage.set_hard_state(write.hard_state.unwrap());
    on_stored(&mut server.machine, snapshot);
    network.wire.extend(write.messages().cloned());
    network.node(3).appended(write.done()).unwrap();

    try_to_write(&mut network, "b");
    assert_eq!(network.commands(1), ["a", "b"]);
    network
}

/// D19.
#[test]
fn a_follower_diverges_unless_it_restores_a_received_snapshot() {
    let mut only_stored = receive_a_snapshot(|_, _| {});
    assert_eq!(only_stored.commands(3), ["b"]);

    let mut restored = receive_a_snapshot(|machine, it| *machine = Machine::restored(it));
    assert_eq!(restored.commands(3), ["a", "b"]);
}

/// A disk with one file for the snapshot and one for the log. Unlike a `MemoryStorage`, it lets the
/// log lose entries that the snapshot does not cover.
struct Files {
    snapshot: Snapshot,
    log: MemoryStorage,
}

impl Storage for Files {
    type Error = Infallible;

    fn initial_state(&self) -> MemoryResult<InitialState> {
        Ok(InitialState {
            hard_state: self.log.hard_state(),
            conf_state: self.snapshot.conf_state.clone(),
            conf_index: self.snapshot.index,
        })
    }

    fn entries(&self, range: Range<Index>, max_bytes: u64) -> MemoryResult<Entries> {
        self.log.entries(range, max_bytes)
    }

    fn term(&self, index: Index) -> MemoryResult<Term> {
        self.log.term(index)
    }

    fn first_index(&self) -> MemoryResult<Index> {
        self.log.first_index()
    }

    fn last_index(&self) -> MemoryResult<Index> {
        self.log.last_index()
    }

    fn snapshot(&self) -> MemoryResult<Snapshot> {
        Ok(self.snapshot.clone())
    }
}

#[derive(Clone, Copy)]
enum File {
    Log,
    Snapshot,
}

/// A node commits "a", takes a snapshot and compacts its log. The power fails when only the first
/// of the two files is durable. Returns the commands that the node has after a restart.
fn lose_power_while_compacting(first: File) -> Result<Vec<(Index, String)>, Error> {
    let mut network = Network::of(1);
    network.elect(1);
    network.propose(1, "a");
    let server = network.server(1);
    let mut files = Files {
        snapshot: server.snapshot(),
        log: copy_of(&server.storage),
    };
    server.compact(0);
    match first {
        File::Log => files.log = copy_of(&server.storage),
        File::Snapshot => files.snapshot = server.snapshot(),
    }

    let mut machine = Machine::restored(&files.snapshot);
    let mut node = RawNode::new(&plain(1), files)?;
    for entry in &node.ready()?.apply.entries {
        machine.apply(entry);
    }
    Ok(machine.commands)
}

/// D20. The engine notices the gap, but cannot bring the entries back.
#[test]
fn compaction_loses_entries_unless_the_snapshot_is_durable_first() {
    let refusal = lose_power_while_compacting(File::Log).unwrap_err();
    let gap = "belongs to entry 1, but the log starts with entry 4";
    assert!(refusal.to_string().contains(gap), "{refusal}");

    let commands = lose_power_while_compacting(File::Snapshot).unwrap();
    assert_eq!(commands, [(3, "a".to_owned())]);
}

/// The snapshot for node 3 vanishes on its way, and the leader's caller reacts with `on_timeout`.
/// From then on, the network is flawless.
fn lose_a_snapshot(on_timeout: fn(&mut RawNode<MemoryStorage>)) -> Network {
    let mut network = with_follower_that_needs_a_snapshot();
    network.tick(1);
    network.work(1);
    loop {
        let message = network.wire.pop_front().expect("a snapshot for node 3");
        if matches!(message.body, MessageBody::InstallSnapshot { .. }) {
            break;
        }
        let recipient = message.to;
        network.deliver(message);
        network.work(recipient);
    }
    network.tick_all(10);
    on_timeout(network.node(1));

    try_to_write(&mut network, "b");
    network.tick_all(1000);
    assert_eq!(network.commands(1), ["a", "b"]);
    network
}

/// D21.
#[test]
fn a_lost_snapshot_stalls_a_follower_unless_it_is_reported() {
    let mut silent = lose_a_snapshot(|_| {});
    assert_eq!(silent.commands(3), NOTHING);

    let mut reported = lose_a_snapshot(|node| node.report_snapshot(3, SnapshotOutcome::Failed));
    assert_eq!(reported.commands(3), ["a", "b"]);
}
