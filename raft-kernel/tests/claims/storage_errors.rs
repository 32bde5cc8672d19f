//! A node stops if its storage fails.
//!
//! A server responds only after its state has been persisted (paper, figure 2). If its disk fails,
//! it no longer knows what it has promised, so it must not vote or acknowledge anything. In these
//! tests, storage fails at the n-th call, for every n, in every operation. The node returns the
//! error, refuses all further calls, and sends nothing more.

use crate::network::fragile::Fragile;
use crate::network::words::{accepted, append, command, heartbeat, install, message, rejected};
use crate::network::words::{vote, vote_request};
use crate::network::{asynchronous, plain, with_log};
use raft_kernel::{
    AppendWork, Change, ConfChange, ConfState, Config, Error, MemoryStorage, Message, MessageBody,
    RawNode, ReadId, Ready, Role, Snapshot, VoteOutcome,
};

type Node = RawNode<Fragile>;

const REASON: &str = "storage: sector 7 cannot be read";

/// Creates storage with the initial snapshot of three nodes, a log of six commands, and a later
/// snapshot.
fn storage() -> Fragile {
    let memory = with_log(ConfState::of_voters(1..=3), &[1, 1, 2, 2, 2, 2]);
    let create = memory.create_snapshot(4, ConfState::of_voters(1..=3), "");
    create.expect("a snapshot of stored entries");
    memory.compact(3).expect("entries in the snapshot");
    Fragile::new(memory)
}

fn settings(config: fn(u64) -> Config) -> Config {
    Config {
        // These limits are so small that the log is read in several parts.
        max_message_bytes: 1,
        max_applying_bytes: 50,
        ..config(1)
    }
}

fn write(storage: &MemoryStorage, work: &AppendWork) {
    if let Some(snapshot) = work.snapshot.as_deref() {
        storage
            .apply_snapshot(snapshot.clone())
            .expect("a newer snapshot");
    }
    storage
        .append(&work.entries)
        .expect("entries that follow the log");
    if let Some(hard_state) = work.hard_state {
        storage.set_hard_state(hard_state);
    }
}

/// Processes a `Ready`, and returns the messages to send.
fn turn(node: &mut Node, storage: &Fragile) -> Result<Vec<Message>, Error> {
    let mut ready: Ready = node.ready()?;
    write(&storage.memory, &ready.append);
    let messages = ready.take_messages().collect();
    for change in ready.apply.entries.iter().filter_map(|e| e.conf_change()) {
        node.apply_conf_change(change)?;
    }
    node.advance(ready)?;
    Ok(messages)
}

fn run(node: &mut Node, storage: &Fragile) -> Result<(), Error> {
    while node.has_ready() {
        turn(node, storage)?;
    }
    Ok(())
}

fn follower(config: fn(u64) -> Config) -> (Node, Fragile) {
    let storage = storage();
    let node = RawNode::new(&settings(config), storage.clone()).expect("the storage still works");
    (node, storage)
}

fn leader(config: fn(u64) -> Config) -> (Node, Fragile) {
    let (mut node, storage) = follower(config);
    node.campaign().unwrap();
    run(&mut node, &storage).unwrap();
    let pre_vote = MessageBody::RequestPreVoteResponse(VoteOutcome::Granted);
    for body in [pre_vote, vote(true)] {
        node.step(message(2, 1, 3, body)).unwrap();
        run(&mut node, &storage).unwrap();
    }
    assert_eq!(node.role(), Role::Leader);
    (node, storage)
}

type Operation = fn(&mut Node) -> Result<(), Error>;

/// All operations of a node.
fn operations() -> Vec<(&'static str, Operation)> {
    vec![
        ("tick", |node| (0..30).try_for_each(|_| node.tick())),
        ("campaign", |node| node.campaign()),
        ("propose", |node| node.propose("x").map(drop)),
        ("propose a change", |node| {
            let change = ConfChange::single(Change::AddVoter(4));
            node.propose_conf_change(change).map(drop)
        }),
        ("apply a change", |node| {
            let change = ConfChange::single(Change::Remove(3));
            node.apply_conf_change(&change).map(drop)
        }),
        ("read", |node| node.read_index("x")),
        ("transfer", |node| node.transfer_leader(2)),
        ("a vote request", |node| {
            node.step(message(2, 1, 3, vote_request((9, 2))))
        }),
        ("a vote request for a later term", |node| {
            node.step(message(2, 1, 9, vote_request((9, 8))))
        }),
        ("a granted vote", |node| {
            node.step(message(3, 1, 3, vote(true)))
        }),
        ("an append", |node| {
            let entries = [command(8, 3, "x"), command(9, 3, "y")];
            node.step(message(2, 1, 4, append((7, 2), 9, &entries)))
        }),
        ("an append to refuse", |node| {
            node.step(message(2, 1, 4, append((6, 3), 1, &[])))
        }),
        ("a heartbeat", |node| {
            node.step(message(2, 1, 4, heartbeat(7)))
        }),
        ("an acknowledgement", |node| {
            node.step(message(2, 1, 3, accepted(8)))
        }),
        ("two acknowledgements", |node| {
            node.step(message(2, 1, 3, accepted(5)))?;
            node.step(message(3, 1, 3, accepted(8)))
        }),
        ("a rejection", |node| {
            node.step(message(2, 1, 3, rejected(7, (6, 2))))
        }),
        ("a rejection of all", |node| {
            node.step(message(2, 1, 3, rejected(7, (1, 1))))
        }),
        ("a heartbeat response", |node| {
            let body = MessageBody::HeartbeatResponse { read: None };
            node.step(message(2, 1, 3, body))
        }),
        ("a snapshot", |node| {
            let snapshot = Snapshot {
                index: 20,
                term: 3,
                conf_state: ConfState::of_voters(1..=3),
                ..Snapshot::default()
            };
            node.step(message(2, 1, 4, install(snapshot)))
        }),
        ("a leadership transfer to this node", |node| {
            node.step(message(2, 1, 4, MessageBody::TimeoutNow))
        }),
        ("a read request", |node| {
            node.step(message(2, 1, 0, MessageBody::ReadIndex { read: ReadId(1) }))
        }),
    ]
}

/// Checks that the node has stopped and refuses every operation.
fn assert_stopped(node: &mut Node, what: &str) {
    assert!(!node.has_ready(), "{what}: nothing more is sent");
    for (name, operation) in operations() {
        let answer = operation(node).expect_err("the node has stopped");
        let expected = format!("the node has stopped: {REASON}");
        assert!(
            matches!(answer, Error::Stopped(_)),
            "{what}, then {name}: {answer}"
        );
        assert!(
            answer.is_fatal() && answer.to_string() == expected,
            "{answer}"
        );
    }
    assert!(
        matches!(node.bootstrap([(1, "")]), Err(Error::Stopped(_))),
        "{what}"
    );
    assert!(
        matches!(node.forget_leader(), Err(Error::Stopped(_))),
        "{what}"
    );
    node.report_unreachable(2);
    node.report_snapshot(2, raft_kernel::SnapshotOutcome::Failed);
    assert!(!node.has_ready(), "{what}");
    assert!(matches!(node.ready(), Err(Error::Stopped(_))), "{what}");
    assert!(
        format!("{node:?}").contains(REASON),
        "the debug output contains the reason"
    );
}

/// Repeats an operation with storage that fails on the first call, then on the second, and so on,
/// until no call fails. Returns the number of attempts before that.
fn fail_everywhere(
    what: &str,
    begin: impl Fn() -> (Node, Fragile),
    operate: impl Fn(&mut Node, &Fragile) -> Result<(), Error>,
) -> usize {
    for calls in 0..1000 {
        let (mut node, storage) = begin();
        storage.fail_after(calls);
        let outcome = operate(&mut node, &storage);
        if !storage.is_used_up() {
            let refused = outcome.is_err_and(|error| error.is_fatal());
            assert!(!refused, "{what}: nothing failed");
            return calls;
        }
        match outcome {
            Err(error @ Error::Storage(_)) => {
                assert_eq!(error.to_string(), REASON);
                assert!(
                    std::error::Error::source(&error).is_some(),
                    "the cause is kept"
                );
                storage.fail_after(usize::MAX);
                assert_stopped(&mut node, what);
            }
            // The operation ended immediately before the call that would fail.
            Ok(()) => {}
            Err(error) => assert!(!error.is_fatal(), "{what}, call {calls}: {error}"),
        }
    }
    panic!("{what}: the operation never ends");
}

#[test]
fn a_node_does_not_start_if_its_storage_fails() {
    for calls in 0.. {
        let storage = storage();
        storage.fail_after(calls);
        match RawNode::new(&settings(plain), storage) {
            Err(error) => assert_eq!(error.to_string(), REASON),
            Ok(_) => {
                assert!(calls > 4, "the node must read its hard state and its log");
                return;
            }
        }
    }
}

#[test]
fn a_storage_error_stops_the_node_in_every_call() {
    let mut failures = 0;
    for (name, operation) in operations() {
        for config in [plain, asynchronous, Config::new] {
            for begin in [follower, leader] {
                failures += fail_everywhere(
                    name,
                    || begin(config),
                    |node, storage| {
                        match operation(node) {
                            Err(error) if error.is_fatal() => return Err(error),
                            Ok(()) | Err(_) => {}
                        }
                        if node.has_ready() {
                            turn(node, storage)?;
                        }
                        Ok(())
                    },
                );
            }
        }
    }
    assert!(failures > 100, "{failures} calls are too few to prove much");
}

/// The loop reads committed entries from the log, in several parts.
#[test]
fn a_storage_error_ends_the_ready_loop() {
    let failures = fail_everywhere(
        "the loop",
        || {
            let (mut node, storage) = follower(plain);
            node.step(message(2, 1, 2, heartbeat(7))).unwrap();
            (node, storage)
        },
        run,
    );
    assert!(failures >= 3, "{failures}");
}

/// An append response and a vote wait for a write. The node stops before that, so it never sends
/// them.
#[test]
fn nothing_is_acknowledged_after_a_storage_error() {
    let (mut node, storage) = follower(plain);
    node.step(message(2, 1, 3, append((7, 2), 1, &[command(8, 3, "x")])))
        .unwrap();
    node.step(message(3, 1, 4, vote_request((9, 3)))).unwrap();
    assert!(
        node.has_ready(),
        "an acknowledgement and a vote are waiting"
    );
    storage.fail_after(0);
    let failed = node.step(message(2, 1, 4, append((5, 1), 1, &[])));
    assert!(matches!(failed, Err(Error::Storage(_))), "{failed:?}");
    storage.fail_after(usize::MAX);
    assert_stopped(&mut node, "an append");
}

/// A `Ready` that was handed out earlier can still be written, but not acknowledged.
#[test]
fn a_stopped_node_accepts_no_acknowledgement() {
    let (mut node, storage) = follower(asynchronous);
    node.step(message(2, 1, 3, append((7, 2), 1, &[command(8, 3, "x")])))
        .unwrap();
    let ready = node.ready().unwrap();
    write(&storage.memory, &ready.append);
    storage.fail_after(0);
    let failed = node.step(message(2, 1, 4, append((5, 1), 1, &[])));
    assert!(matches!(failed, Err(Error::Storage(_))), "{failed:?}");
    assert!(matches!(
        node.appended(ready.append.done()),
        Err(Error::Stopped(_))
    ));
    assert!(matches!(
        node.applied(ready.apply.done()),
        Err(Error::Stopped(_))
    ));
    assert!(!node.has_ready());
}

/// A node that has stopped does not recover, even if its storage does. It must be recreated.
#[test]
fn a_node_continues_after_it_was_created_again() {
    let (mut node, storage) = follower(plain);
    storage.fail_after(0);
    assert!(node.campaign().is_err());
    storage.fail_after(usize::MAX);
    let mut restarted = RawNode::new(&settings(plain), storage.clone()).unwrap();
    restarted.campaign().unwrap();
    run(&mut restarted, &storage).unwrap();
    assert_eq!(restarted.role(), Role::Candidate);
}

/// The fatal error takes precedence over `Error::NotAdvanced`.
#[test]
fn a_stopped_node_reports_it_even_with_an_outstanding_ready() {
    let (mut node, storage) = follower(plain);
    node.step(message(2, 1, 3, heartbeat(1))).unwrap();
    let ready = node.ready().unwrap();
    storage.fail_after(0);
    assert!(matches!(node.campaign(), Err(Error::Storage(_))));
    assert!(matches!(node.ready(), Err(Error::Stopped(_))));
    assert!(matches!(node.advance(ready), Err(Error::Stopped(_))));
    assert_stopped(&mut node, "a campaign");
}

/// A `Storage` implementation could return no entries if it applied the size limit to the first
/// entry, too. If the leader did not stop, it would request the same entries forever and send
/// nothing.
#[test]
fn a_storage_that_returns_no_entries_stops_the_node() {
    let (mut node, storage) = leader(plain);
    storage.return_no_entries();
    let answer = node.step(message(2, 1, 3, accepted(5)));
    assert!(matches!(answer, Err(Error::Invariant(_))), "{answer:?}");
    assert!(!node.has_ready(), "it has stopped");
}

/// The guard is in `RaftLog::entries_from`. The application can compact the log at any time. If the
/// entries for a follower are compacted before the leader reads them, it sends the snapshot
/// instead.
#[test]
fn compaction_while_a_leader_reads_the_log_is_not_an_error() {
    let (mut node, storage) = leader(plain);
    storage.compact_meanwhile(4);
    node.step(message(2, 1, 3, rejected(7, (3, 1)))).unwrap();
    let sent = turn(&mut node, &storage).unwrap();
    let names: Vec<_> = sent.iter().map(|m| (m.to, m.body.name())).collect();
    assert!(names.contains(&(2, "InstallSnapshot")), "{names:?}");
}

/// The guard is in `RaftLog::next_conf_change`. The state machine has applied all entries up to
/// index 6 and created a snapshot. The node does not know this yet when it checks whether it can
/// start an election.
#[test]
fn compaction_while_a_node_starts_an_election_is_not_an_error() {
    let (mut node, storage) = follower(asynchronous);
    node.step(message(2, 1, 2, heartbeat(7))).unwrap();
    let snapshot = storage
        .memory
        .create_snapshot(6, ConfState::of_voters(1..=3), "");
    snapshot.expect("a snapshot of stored entries");
    storage.compact_meanwhile(6);
    node.campaign().unwrap();
    assert_eq!(node.role(), Role::Candidate);
}
