//! The contract of `Ready`: what a caller receives, in which order, and what it must do.
//!
//! It is based on figure 2 of the paper ("updated on stable storage before responding to RPCs") and
//! section 10.2.1 of the dissertation, which allows a leader to send entries before its own write
//! is complete.

use std::convert::Infallible;
use std::ops::Range;

use crate::network::words::{accepted, append, command, heartbeat, message, vote, vote_request};
use crate::network::{Network, asynchronous, founded, plain};
use raft_kernel::{
    AppendAck, Change, ConfChange, ConfState, Config, Entries, Entry, Error, Index, InitialState,
    MemoryResult, MemoryStorage, Message, MessageBody, NodeId, Payload, RawNode, Ready, Role,
    Snapshot, Storage, Term,
};

type Node = RawNode<MemoryStorage>;

fn node_of(voters: &[NodeId], config: fn(NodeId) -> Config) -> (Node, MemoryStorage) {
    let storage = founded(ConfState::of_voters(voters.iter().copied()));
    let node = RawNode::new(&config(1), storage.clone()).unwrap();
    (node, storage)
}

fn write(storage: &MemoryStorage, ready: &Ready) {
    storage.append(&ready.append.entries).unwrap();
    if let Some(hard_state) = ready.append.hard_state {
        storage.set_hard_state(hard_state);
    }
}

fn kinds<'a>(messages: impl IntoIterator<Item = &'a Message>) -> Vec<&'static str> {
    messages
        .into_iter()
        .map(|message| message.body.name())
        .collect()
}

#[test]
fn a_new_node_has_no_ready() {
    let (mut node, _) = node_of(&[1, 2, 3], plain);
    assert!(!node.has_ready());
    let ready = node.ready().unwrap();
    assert!(ready.append.is_empty() && ready.apply.is_empty());
    assert!(ready.messages.is_empty() && ready.soft_state.is_none() && !ready.append.must_sync);
    node.advance(ready).unwrap();
}

#[test]
fn a_node_without_a_configuration_never_starts_an_election() {
    let mut raft = RawNode::new(&Config::new(1), MemoryStorage::new()).unwrap();
    for _ in 0..1000 {
        raft.tick().unwrap();
    }
    assert_eq!(raft.role(), Role::Follower);
    assert!(!raft.has_ready());
}

#[test]
fn a_ready_contains_only_changes() {
    let (mut node, storage) = node_of(&[1, 2, 3], plain);
    node.campaign().unwrap();
    let ready = node.ready().unwrap();
    assert_eq!(
        ready.soft_state.map(|soft| soft.role),
        Some(Role::Candidate)
    );
    assert_eq!(ready.append.hard_state.map(|hard| hard.term), Some(2));
    write(&storage, &ready);
    node.advance(ready).unwrap();
    assert!(!node.has_ready());
}

/// A synchronous caller must advance a `Ready` before it can request the next one.
#[test]
fn a_ready_must_be_advanced_before_the_next_one() {
    let (mut node, storage) = node_of(&[1], plain);
    node.campaign().unwrap();
    let ready = node.ready().unwrap();
    assert!(!node.has_ready());
    assert!(matches!(node.ready(), Err(Error::NotAdvanced)));
    write(&storage, &ready);
    node.advance(ready).unwrap();
    assert!(
        node.has_ready(),
        "the node is the leader now, and has an entry to write"
    );
    let ready = node.ready().unwrap();
    assert_eq!(ready.append.entries.len(), 1);
    node.advance(ready).unwrap();
}

#[test]
fn an_asynchronous_node_does_not_wait_for_advance() {
    let (mut node, _) = node_of(&[1, 2, 3], asynchronous);
    node.campaign().unwrap();
    let first = node.ready().unwrap();
    let second = node.ready().unwrap();
    assert!(!first.append.is_empty() && second.append.is_empty());
}

#[test]
fn a_new_commit_index_does_not_need_a_sync() {
    let (mut node, storage) = node_of(&[1, 2, 3], plain);
    let mut syncs = Vec::new();
    for body in [
        append((1, 1), 1, &[command(2, 1, "a")]),
        heartbeat(2),
        vote_request((0, 0)),
    ] {
        let term = if body.name() == "RequestVote" { 2 } else { 1 };
        node.step(message(2, 1, term, body)).unwrap();
        let ready = node.ready().unwrap();
        assert!(ready.append.hard_state.is_some() || !ready.append.entries.is_empty());
        syncs.push(ready.append.must_sync);
        write(&storage, &ready);
        node.advance(ready).unwrap();
    }
    assert_eq!(
        syncs,
        [true, false, true],
        "an entry, a commit index, a term"
    );
}

/// trap 5: the guard is the choice of a queue in `Raft::send_at_term`.
#[test]
fn promises_are_sent_only_after_the_write() {
    let (mut node, _) = node_of(&[1, 2, 3], asynchronous);
    node.step(message(2, 1, 1, append((1, 1), 1, &[command(2, 1, "a")])))
        .unwrap();
    node.step(message(2, 1, 1, heartbeat(1))).unwrap();
    node.step(message(2, 1, 1, append((9, 1), 1, &[]))).unwrap();
    node.step(message(3, 1, 2, vote_request((2, 1)))).unwrap();
    let ready = node.ready().unwrap();
    assert_eq!(kinds(&ready.messages), ["HeartbeatResponse"]);
    let waiting = [
        "AppendEntriesResponse",
        "AppendEntriesResponse",
        "RequestVoteResponse",
    ];
    assert_eq!(kinds(ready.append.messages()), waiting);
}

#[test]
fn a_synchronous_caller_receives_all_messages_to_other_nodes() {
    let (mut node, _) = node_of(&[1, 2, 3], plain);
    node.step(message(2, 1, 1, heartbeat(1))).unwrap();
    node.step(message(2, 1, 1, append((1, 1), 1, &[]))).unwrap();
    node.campaign().unwrap();
    let mut ready = node.ready().unwrap();
    assert_eq!(
        kinds(ready.append.responses()).len(),
        2,
        "one response is the node's vote for itself"
    );
    let messages: Vec<_> = ready.take_messages().collect();
    assert_eq!(
        kinds(&messages),
        [
            "HeartbeatResponse",
            "RequestVote",
            "RequestVote",
            "AppendEntriesResponse"
        ]
    );
    assert!(messages.iter().all(|message| message.to != 1));
    node.advance(ready).unwrap();
}

#[test]
fn a_leader_sends_entries_before_its_own_write_is_complete() {
    let (mut node, storage) = node_of(&[1, 2, 3], asynchronous);
    node.campaign().unwrap();
    let ready = node.ready().unwrap();
    write(&storage, &ready);
    node.appended(ready.append.done()).unwrap();
    node.step(message(2, 1, 2, vote(true))).unwrap();
    let ready = node.ready().unwrap();
    assert_eq!(kinds(&ready.messages), ["AppendEntries", "AppendEntries"]);
    node.step(message(2, 1, 2, accepted(2))).unwrap();
    assert_eq!(
        node.status().hard_state.commit,
        1,
        "the leader's own write is not complete"
    );
    write(&storage, &ready);
    node.appended(ready.append.done()).unwrap();
    assert_eq!(node.status().hard_state.commit, 2);
}

#[test]
fn an_acknowledgement_can_be_split() {
    let (mut node, storage) = node_of(&[1], asynchronous);
    node.campaign().unwrap();
    let ready = node.ready().unwrap();
    write(&storage, &ready);
    let parts: Vec<AppendAck> = ready.append.done().into_parts();
    assert_eq!(parts.len(), 1, "the vote for itself");
    for part in parts {
        node.appended(part).unwrap();
    }
    let ready = node.ready().unwrap();
    write(&storage, &ready);
    let parts = ready.append.done().into_parts();
    assert_eq!(
        parts
            .iter()
            .map(|part| part.to_self().len())
            .collect::<Vec<_>>(),
        [1, 0]
    );
    assert_eq!(parts[1].last_entry(), Some((2, 2)));
    for part in parts {
        node.appended(part).unwrap();
    }
    let ready = node.ready().unwrap();
    assert_eq!(ready.apply.entries.len(), 1);
}

#[test]
fn an_acknowledgement_for_another_node_is_refused() {
    let (mut node, _) = node_of(&[1, 2], asynchronous);
    let storage = founded(ConfState::of_voters([1, 2]));
    let mut other = RawNode::new(&asynchronous(2), storage).unwrap();
    other.campaign().unwrap();
    let ready = other.ready().unwrap();
    let error = node.appended(ready.append.done()).unwrap_err();
    assert!(matches!(error, Error::ForeignAcknowledgement(_)), "{error}");
    let error = node.applied(ready.apply.done()).unwrap_err();
    assert!(matches!(error, Error::ForeignAcknowledgement(_)), "{error}");
}

#[test]
fn a_ready_of_another_node_is_refused() {
    let (mut node, _) = node_of(&[1, 2], plain);
    node.campaign().unwrap();
    let own = node.ready().unwrap();
    let storage = founded(ConfState::of_voters([1, 2]));
    let mut stranger = RawNode::new(&plain(2), storage).unwrap();
    stranger.campaign().unwrap();
    let foreign = stranger.ready().unwrap();
    assert!(matches!(
        node.advance(foreign),
        Err(Error::ForeignAcknowledgement(2))
    ));
    assert!(matches!(node.ready(), Err(Error::NotAdvanced)));
    node.advance(own).unwrap();
}

/// The guard is `Due::heartbeats`.
#[test]
fn reads_between_two_readies_share_a_round_of_heartbeats() {
    let mut network = Network::of(3);
    network.elect(1);
    for read in 0..1000_u32 {
        network
            .node(1)
            .read_index(read.to_be_bytes().to_vec())
            .unwrap();
    }
    let ready = network.node(1).ready().unwrap();
    assert_eq!(kinds(&ready.messages), ["Heartbeat", "Heartbeat"]);
}

/// The guard is the check for bootstrap changes in `Raft::commit_proven_changes`. Entries are
/// written before the hard state, so after a crash, the log may contain only some of these changes.
/// If a founder considered the first of three changes committed, it would elect itself, although
/// the other two founders may have elected another leader.
#[test]
fn a_node_can_bootstrap_again_after_a_torn_write() {
    for (founders, kept) in [(1, 1), (3, 1), (3, 2), (3, 3)] {
        let storage = MemoryStorage::new();
        let mut node = RawNode::new(&plain(1), storage.clone()).unwrap();
        node.bootstrap((1..=founders).map(|id| (id, ""))).unwrap();
        let ready = node.ready().unwrap();
        storage.append(&ready.append.entries[..kept]).unwrap();

        let mut node = RawNode::new(&plain(1), storage.clone()).unwrap();
        for _ in 0..100 {
            node.tick().unwrap();
        }
        assert!(!node.has_ready(), "{kept} of {founders}");
        let others = node.bootstrap([(1, "elsewhere")]);
        assert!(matches!(others, Err(Error::AlreadyBootstrapped)));
        node.bootstrap((1..=founders).map(|id| (id, ""))).unwrap();
        let ready = node.ready().unwrap();
        storage.append(&ready.append.entries).unwrap();
        storage.set_hard_state(ready.append.hard_state.expect("a new term"));
        assert_eq!(storage.last_index(), Ok(founders));
        assert_eq!(storage.hard_state().commit, founders);
    }
}

/// The guard is the check for bootstrap changes in `Raft::commit_proven_changes`. An entry from a
/// leader after the bootstrap changes shows that they are complete.
#[test]
fn bootstrap_changes_are_committed_if_another_entry_follows() {
    let storage = MemoryStorage::new();
    let mut node = RawNode::new(&plain(1), storage.clone()).unwrap();
    node.bootstrap((1..=3).map(|id| (id, ""))).unwrap();
    let ready = node.ready().unwrap();
    storage.append(&ready.append.entries).unwrap();
    let next = Entry {
        term: 2,
        index: 4,
        payload: Payload::Empty,
    };
    storage.append(&[next]).unwrap();
    let node = RawNode::new(&plain(1), storage).unwrap();
    assert_eq!(node.status().hard_state.commit, 3);
}

/// The guard is the comparison with `conf_index` in `Raft::check_start`.
#[test]
fn a_state_machine_behind_the_stored_configuration_is_refused() {
    let storage = MemoryStorage::from_snapshot(Snapshot {
        index: 9,
        term: 2,
        conf_state: ConfState::of_voters([1, 2, 3]),
        ..Snapshot::default()
    });
    let started_at = |applied| {
        let config = Config {
            applied,
            ..plain(1)
        };
        RawNode::new(&config, storage.clone())
    };
    let refused = started_at(8).unwrap_err().to_string();
    assert!(refused.contains("applied entry 8"), "{refused}");
    assert!(refused.contains("belongs to entry 9"), "{refused}");
    assert_eq!(started_at(0).unwrap().status().applied, 9);
    assert_eq!(started_at(9).unwrap().status().applied, 9);
}

/// The guard is the comparison of `applied` with the log's last index in `Raft::check_start`.
#[test]
fn a_state_machine_ahead_of_the_log_is_refused() {
    let config = Config {
        applied: 7,
        ..plain(1)
    };
    let refused = RawNode::new(&config, founded(ConfState::of_voters([1])));
    let why = refused.unwrap_err().to_string();
    assert!(why.contains("applied entry 7"), "{why}");
    assert!(why.contains("ends with entry 1"), "{why}");
}

/// The guard is the comparison of `conf_index` with the log's first index in `Raft::check_start`.
#[test]
fn a_stored_configuration_older_than_the_log_is_refused() {
    let storage = Forgetful(MemoryStorage::from_snapshot(Snapshot {
        index: 9,
        term: 2,
        conf_state: ConfState::of_voters([1, 2, 3]),
        ..Snapshot::default()
    }));
    let refused = RawNode::new(&plain(1), storage).unwrap_err().to_string();
    assert!(refused.contains("belongs to entry 0"), "{refused}");
    assert!(refused.contains("starts with entry 10"), "{refused}");
}

/// A `Storage` that does not report the index of its configuration.
#[derive(Debug)]
struct Forgetful(MemoryStorage);

impl Storage for Forgetful {
    type Error = Infallible;

    fn initial_state(&self) -> MemoryResult<InitialState> {
        Ok(InitialState {
            conf_index: 0,
            ..self.0.initial_state()?
        })
    }

    fn entries(&self, range: Range<Index>, max_bytes: u64) -> MemoryResult<Entries> {
        self.0.entries(range, max_bytes)
    }

    fn term(&self, index: Index) -> MemoryResult<Term> {
        self.0.term(index)
    }

    fn first_index(&self) -> MemoryResult<Index> {
        self.0.first_index()
    }

    fn last_index(&self) -> MemoryResult<Index> {
        self.0.last_index()
    }

    fn snapshot(&self) -> MemoryResult<Snapshot> {
        self.0.snapshot()
    }
}

#[cfg(feature = "serde")]
#[test]
fn a_status_can_be_serialized() {
    fn is_serializable(_: &impl serde::Serialize) {}
    let (node, _) = node_of(&[1], plain);
    is_serializable(&node.status());
}

/// The guard is shared ownership: the entries of a `Ready` belong to the caller, whatever the node
/// does next.
#[test]
fn a_ready_does_not_change_after_it_was_handed_out() {
    let (mut node, _) = node_of(&[1, 2, 3], asynchronous);
    let entries = [command(2, 1, "a"), command(3, 1, "b")];
    node.step(message(2, 1, 1, append((1, 1), 1, &entries)))
        .unwrap();
    let ready = node.ready().unwrap();
    node.step(message(3, 1, 2, append((1, 1), 1, &[command(2, 2, "x")])))
        .unwrap();
    assert_eq!(*ready.append.entries, entries);
    assert_eq!(ready.append.hard_state, None);
    assert_eq!(*node.ready().unwrap().append.entries, [command(2, 2, "x")]);
}

/// Several nodes bootstrap a cluster, and each starts with the same entries.
#[test]
fn bootstrap_does_not_depend_on_the_order_of_the_founders() {
    let found = |id, founders: [NodeId; 3]| {
        let mut node = RawNode::new(&plain(id), MemoryStorage::new()).unwrap();
        node.bootstrap(founders.map(|id| (id, format!("host{id}"))))
            .unwrap();
        let ready = node.ready().unwrap();
        assert!(matches!(node.campaign(), Ok(())));
        assert_eq!(
            node.role(),
            Role::Follower,
            "the node's configuration is not applied yet"
        );
        ready.append.entries.clone()
    };
    assert_eq!(found(1, [1, 2, 3]), found(2, [3, 1, 2]));
}

#[test]
fn only_a_node_without_state_can_bootstrap() {
    let (mut node, _) = node_of(&[1], plain);
    assert!(matches!(
        node.bootstrap([(1, "")]),
        Err(Error::AlreadyBootstrapped)
    ));
    let mut empty = RawNode::new(&plain(1), MemoryStorage::new()).unwrap();
    for founders in [vec![], vec![(1, ""), (1, "")], vec![(0, "")]] {
        assert!(matches!(
            empty.bootstrap(founders),
            Err(Error::InvalidConfig(_))
        ));
    }
    empty.bootstrap([(1, "")]).unwrap();
    assert!(matches!(
        empty.bootstrap([(1, "")]),
        Err(Error::AlreadyBootstrapped)
    ));
}

#[test]
fn founders_elect_a_leader_and_a_new_node_can_join() {
    let mut network = Network::founded_as(&ConfState::default(), (1..=3).map(plain));
    network.observer.founded_up_to = 2;
    for id in 1..=2 {
        network.node(id).bootstrap([(1, ""), (2, "")]).unwrap();
    }
    network.settle();
    network.elect(1);
    network.change(1, ConfChange::single(Change::AddVoter(3)));
    network.propose(1, "a");
    network.tick_all(2);
    for id in 1..=3 {
        assert_eq!(network.commands(id), ["a"], "n{id}");
    }
}

#[test]
fn a_restarted_node_has_only_the_state_from_its_storage() {
    for config in [plain, asynchronous] {
        let mut network = Network::with(1, config);
        network.elect(1);
        network.propose(1, "a");
        network.server(1).holds_appends = true;
        network.node(1).propose("b").unwrap();
        let is_async = network.server(1).is_async();
        if is_async {
            network.work(1);
        }
        network.crash(1);
        network.restart(1);
        network.server(1).holds_appends = false;
        network.elect(1);
        assert_eq!(network.commands(1), ["a"], "'b' was never written");
        assert_eq!(network.server(1).storage.last_index().unwrap(), 4);
    }
}

/// trap 32: the guard is that only `ElectionTimeout` is random, and that it depends on the seed.
#[test]
fn the_same_seeds_and_inputs_produce_the_same_run() {
    let run = |seed| {
        let mut network = Network::with(5, |id| Config {
            seed,
            ..Config::new(id)
        });
        let mut trace = String::new();
        for round in 0..60 {
            network.tick_all(1);
            if let Some(leader) = network.leader() {
                let _ = network.node(leader).propose("x");
                if round % 20 == 19 {
                    network.crash(leader);
                    network.restart(leader);
                }
            }
            trace += &network.report();
        }
        trace
    };
    assert_eq!(run(7), run(7));
    assert_ne!(run(7), run(8));
}

#[test]
fn reading_the_state_of_a_node_does_not_change_it() {
    let (mut node, _) = node_of(&[1, 2, 3], plain);
    node.step(message(2, 1, 1, MessageBody::TimeoutNow))
        .unwrap();
    let before = format!("{:?} {:?}", node.status(), node);
    assert!(node.has_ready() && node.id() == 1 && node.leader().is_none());
    assert_eq!(format!("{:?} {:?}", node.status(), node), before);
}
