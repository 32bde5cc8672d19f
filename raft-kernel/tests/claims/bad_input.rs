//! Messages that no correct node would send.
//!
//! A faulty node must not be able to stop or corrupt other nodes. Most of these messages are
//! refused with a reason and change nothing. The others do no harm.

use crate::network::random::Random;
use crate::network::words::{
    accepted, append, command, heartbeat, install, message, pre_vote, pre_vote_request, rejected,
    vote, vote_request,
};
use crate::network::{Network, founded, plain};
use raft_kernel::{
    AppendOutcome, ConfState, Config, Error, MAX_INDEX, MAX_TERM, MemoryStorage, Message,
    MessageBody, NodeId, Payload, RawNode, ReadId, Snapshot, WriteTimeout,
};

/// Creates three nodes. Node 1 is the leader of term 2.
fn with_leader() -> Network {
    let mut network = Network::of(3);
    network.elect(1);
    network
}

/// Passes the message to node 2 if it is the recipient, and otherwise to node 1. Checks that the
/// node refuses it with the given reason, and that its state is unchanged.
#[track_caller]
fn assert_refused(message: Message, expected: &str) {
    let mut network = with_leader();
    let to = if message.to == 2 { 2 } else { 1 };
    let before = format!("{:?}", network.status(to));
    let Err(error) = network.node(to).step(message) else {
        panic!("the message was accepted, but {expected}");
    };
    assert!(error.to_string().contains(expected), "{error}");
    assert!(!error.is_fatal());
    assert_eq!(format!("{:?}", network.status(to)), before);
    assert!(!network.node(to).has_ready());
}

#[test]
fn a_message_for_another_node_is_refused() {
    assert_refused(message(2, 3, 2, heartbeat(1)), "it is for another node");
}

#[test]
fn a_message_from_node_0_or_from_the_node_itself_is_refused() {
    for from in [0, 1] {
        assert_refused(
            message(from, 1, 2, accepted(2)),
            "its sender is this node or node 0",
        );
    }
}

#[test]
fn a_term_beyond_the_maximum_is_refused() {
    for term in [MAX_TERM + 1, u64::MAX] {
        assert_refused(message(2, 1, term, vote(true)), "its term is out of range");
    }
}

#[test]
fn a_protocol_message_without_a_term_and_a_request_with_one_are_refused() {
    let request = MessageBody::Propose {
        payloads: vec![Payload::Empty],
    };
    for (term, body) in [
        (0, heartbeat(1)),
        (0, vote_request((0, 0))),
        (2, request),
        (2, MessageBody::ReadIndex { read: ReadId(1) }),
    ] {
        assert_refused(message(2, 1, term, body), "its term is invalid");
    }
}

#[test]
fn a_response_from_a_node_that_is_not_a_member_is_refused() {
    for body in [
        accepted(2),
        vote(true),
        pre_vote(true),
        MessageBody::HeartbeatResponse { read: None },
    ] {
        let mut network = with_leader();
        let error = network.node(1).step(message(9, 1, 7, body)).unwrap_err();
        assert!(matches!(error, Error::UnknownPeer(9)), "{error}");
        assert_eq!(network.term(1), 2, "the sender's term is ignored, too");
    }
}

#[test]
fn a_candidate_with_an_invalid_log_is_refused() {
    for last in [(3, 4), (MAX_INDEX + 1, 2), (u64::MAX, 2)] {
        let why = "the candidate's last entry is invalid";
        assert_refused(message(3, 2, 3, vote_request(last)), why);
        assert_refused(message(3, 2, 3, pre_vote_request(last)), why);
    }
}

#[test]
fn an_append_with_indexes_out_of_range_is_refused() {
    let why = "its indexes are out of range";
    let last = command(MAX_INDEX + 1, 2, "x");
    for body in [
        append((MAX_INDEX + 1, 2), 1, &[]),
        append((u64::MAX, 2), 1, &[]),
        append((MAX_INDEX, 2), 1, &[last]),
        append((1, 1), MAX_INDEX + 1, &[]),
    ] {
        assert_refused(message(1, 2, 2, body), why);
    }
}

#[test]
fn an_append_with_entries_that_are_not_consecutive_is_refused() {
    let why = "its entries are not consecutive";
    for (prev, entries) in [
        ((1, 1), vec![command(3, 2, "a gap")]),
        ((2, 2), vec![command(3, 2, "a"), command(3, 2, "twice")]),
        ((2, 2), vec![command(3, 1, "a decreasing term")]),
        ((2, 2), vec![command(3, 3, "a future term")]),
        ((1, 3), vec![]),
    ] {
        assert_refused(message(1, 2, 2, append(prev, 1, &entries)), why);
    }
}

/// Only index 0 has term 0. An entry with term 0 would look like the start of the log.
#[test]
fn an_entry_without_a_term_is_refused() {
    let why = "its entries are not consecutive";
    for (prev, entries) in [
        ((0, 0), vec![command(1, 0, "x")]),
        ((2, 0), vec![]),
        ((2, 0), vec![command(3, 2, "x")]),
        ((0, 1), vec![]),
    ] {
        assert_refused(message(1, 2, 2, append(prev, 1, &entries)), why);
    }
    for last in [(3, 0), (0, 1)] {
        let why = "the candidate's last entry is invalid";
        assert_refused(message(3, 2, 3, vote_request(last)), why);
    }
}

#[test]
fn a_commit_index_out_of_range_is_refused() {
    for commit in [MAX_INDEX + 1, u64::MAX] {
        assert_refused(
            message(1, 2, 2, heartbeat(commit)),
            "its commit index is out of range",
        );
    }
}

#[test]
fn an_invalid_snapshot_is_refused() {
    for (index, term) in [(0, 0), (MAX_INDEX + 1, 2), (u64::MAX, 1), (5, 3), (5, 0)] {
        let snapshot = Snapshot {
            index,
            term,
            conf_state: ConfState::of_voters([1, 2, 3]),
            ..Snapshot::default()
        };
        let why = "the snapshot has an invalid index or term";
        assert_refused(message(1, 2, 2, install(snapshot)), why);
    }
}

#[test]
fn a_snapshot_with_an_inconsistent_configuration_is_refused() {
    let both = ConfState {
        voters: vec![1, 2],
        learners: vec![2],
        ..ConfState::default()
    };
    let stray = ConfState {
        voters: vec![1, 2],
        learners_next: vec![3],
        ..ConfState::default()
    };
    let halved = ConfState {
        voters_outgoing: vec![1, 2],
        ..ConfState::default()
    };
    for conf_state in [both, stray, halved, ConfState::of_voters([0, 1, 2])] {
        let mut network = with_leader();
        let snapshot = Snapshot {
            index: 9,
            term: 2,
            conf_state,
            ..Snapshot::default()
        };
        let refused = network.node(2).step(message(1, 2, 2, install(snapshot)));
        assert!(matches!(refused, Err(Error::ConfChange(_))), "{refused:?}");
        assert!(!network.node(2).has_ready());
        network.propose(1, "a");
        assert_eq!(network.commands(2), ["a"]);
    }
}

#[test]
fn an_acknowledgement_of_entries_that_were_never_sent_is_refused() {
    for index in [3, MAX_INDEX, u64::MAX] {
        let why = "the acknowledged entries were never sent";
        assert_refused(message(2, 1, 2, accepted(index)), why);
    }
    let read = Some(ReadId(u64::MAX));
    let why = "the acknowledged read was never requested";
    assert_refused(
        message(2, 1, 2, MessageBody::HeartbeatResponse { read }),
        why,
    );
}

#[test]
fn a_rejection_with_arbitrary_indexes_is_harmless() {
    let numbers = [0, 1, 2, 3, MAX_INDEX, u64::MAX - 1, u64::MAX];
    let mut network = with_leader();
    for prev in numbers {
        for hint in numbers {
            for hint_term in [0, 1, 2, u64::MAX] {
                let body = rejected(prev, (hint, hint_term));
                network.hear(message(2, 1, 2, body));
            }
        }
    }
    network.heal();
    network.propose(1, "a");
    network.tick_all(3);
    assert_eq!(network.commands(2), ["a"]);
}

#[test]
fn invalid_settings_are_refused() {
    let wrong: [fn(&mut Config); 9] = [
        |config| config.id = 0,
        |config| config.heartbeat_ticks = 0,
        |config| config.election_ticks = config.heartbeat_ticks,
        |config| config.election_ticks = u32::MAX,
        |config| config.inflight.messages = 0,
        |config| config.inflight.bytes = 1,
        |config| config.write_timeout = WriteTimeout::Ticks(0),
        |config| config.reads = raft_kernel::ReadMode::Lease,
        |config| config.applied = 7,
    ];
    for (number, spoil) in wrong.into_iter().enumerate() {
        let mut config = plain(1);
        spoil(&mut config);
        let refused = RawNode::new(&config, MemoryStorage::new());
        assert!(refused.is_err(), "number {number}");
    }
}

/// Messages with random contents may cause errors, but never a panic or a stopped node.
#[test]
fn no_message_makes_a_node_panic_or_stop() {
    for seed in 0..300 {
        let mut random = Random::new(seed);
        let storage = founded(ConfState::of_voters([1, 2, 3]));
        let mut node = RawNode::new(&plain(1), storage.clone()).expect("a node");
        for _ in 0..60 {
            match random.below(10) {
                0 => node.tick().expect("a tick"),
                1 => node.campaign().expect("a campaign"),
                2 | 3 => turn(&mut node, &storage),
                _ => {
                    let result = node.step(garbage(&mut random));
                    assert!(!result.is_err_and(|error| error.is_fatal()), "seed {seed}");
                }
            }
        }
    }
}

fn turn(node: &mut RawNode<MemoryStorage>, storage: &MemoryStorage) {
    let ready = node.ready().expect("the node has not stopped");
    if let Some(snapshot) = ready.append.snapshot.as_deref() {
        storage
            .apply_snapshot(snapshot.clone())
            .expect("a newer snapshot");
    }
    storage
        .append(&ready.append.entries)
        .expect("entries that follow the log");
    if let Some(hard_state) = ready.append.hard_state {
        storage.set_hard_state(hard_state);
    }
    node.advance(ready).expect("the node has not stopped");
}

fn garbage(random: &mut Random) -> Message {
    let from: NodeId = random.below(5);
    let term = random.pick(&[0, 1, 2, 3, 4, MAX_TERM, u64::MAX]);
    message(from, 1, term, garbage_body(random))
}

fn garbage_body(random: &mut Random) -> MessageBody {
    let numbers = [
        0,
        1,
        2,
        3,
        4,
        9,
        MAX_INDEX - 1,
        MAX_INDEX,
        MAX_INDEX + 1,
        u64::MAX,
    ];
    let (a, b, c) = (
        random.pick(&numbers),
        random.pick(&numbers),
        random.pick(&numbers),
    );
    let granted = random.coin();
    match random.below(14) {
        0 => vote_request((a, b)),
        1 => vote(granted),
        2 => pre_vote_request((a, b)),
        3 => pre_vote(granted),
        4 => append((a, b), c, &[]),
        5 => append(
            (a, b),
            c,
            &[command(a.wrapping_add(1), b, "x"), command(b, c, "y")],
        ),
        6 => MessageBody::AppendEntriesResponse(AppendOutcome::Accepted { match_index: a }),
        7 => rejected(a, (b, c)),
        8 => heartbeat(a),
        9 => MessageBody::HeartbeatResponse {
            read: granted.then_some(ReadId(a)),
        },
        10 => install(Snapshot {
            index: a,
            term: b,
            conf_state: ConfState::of_voters([a, b, 1]),
            ..Snapshot::default()
        }),
        11 => MessageBody::TimeoutNow,
        12 => MessageBody::TransferLeader { transferee: a },
        _ => MessageBody::Propose {
            payloads: vec![Payload::Empty],
        },
    }
}
