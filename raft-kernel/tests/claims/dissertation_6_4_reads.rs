//! Linearizable reads without log entries (dissertation, section 6.4).
//!
//! A leader that has committed an entry of its own term knows all committed entries. For a read, it
//! records its commit index, makes sure that it is still the leader, and returns the index. A state
//! machine that has applied this index can serve the read. To confirm its leadership, the leader
//! uses a round of heartbeats (6.4) or a lease (6.4.1). A follower requests the index from the
//! leader (6.4, last paragraph).
//!
//! `reads_mixed_up.rs` tests read ids, and `dissertation_6_4_1_lease.rs` tests the lease.

use crate::network::words::{accepted, append, command, message, vote};
use crate::network::{Network, plain, seeded};
use raft_kernel::{
    Change, ConfChange, ConfState, Config, DropReason, Error, Message, MessageBody, NodeId, ReadId,
    ReadMode, Role, Transition,
};

fn with_lease_reads(id: NodeId) -> Config {
    Config {
        check_quorum: true,
        reads: ReadMode::Lease,
        ..plain(id)
    }
}

/// Returns the read ids in the messages, with their recipients.
fn read_ids(messages: &[Message]) -> Vec<(NodeId, ReadId)> {
    let read = |message: &Message| match message.body {
        MessageBody::Heartbeat { read, .. } => read.map(|read| (message.to, read)),
        _ => None,
    };
    messages.iter().filter_map(read).collect()
}

fn confirmed(from: NodeId, term: u64, read: ReadId) -> Message {
    message(
        from,
        1,
        term,
        MessageBody::HeartbeatResponse { read: Some(read) },
    )
}

fn ask(network: &mut Network, id: NodeId, context: &'static str) -> Vec<Message> {
    network
        .node(id)
        .read_index(context)
        .expect("an accepted read");
    network.answers(id)
}

fn answer(index: u64, context: &str) -> [(u64, String); 1] {
    [(index, context.to_owned())]
}

fn assert_dropped(result: &Result<(), Error>, expected: DropReason) {
    assert!(
        matches!(result, Err(Error::RequestDropped(reason)) if *reason == expected),
        "{result:?}"
    );
}

/// Node 1 has just become the leader, and no node has acknowledged its first append.
fn just_elected(count: NodeId, config: fn(NodeId) -> Config) -> Network {
    let mut network = Network::with(count, config);
    network.node(1).campaign().unwrap();
    network.answers(1);
    for from in 2..=count / 2 + 1 {
        network.hear(message(from, 1, 2, vote(true)));
    }
    assert_eq!(network.role(1), Role::Leader);
    network
}

#[test]
fn a_read_waits_for_a_round_of_heartbeats() {
    let mut network = Network::of(5);
    network.elect(1);
    let sent = ask(&mut network, 1, "x");
    let asked = read_ids(&sent);
    let to: Vec<NodeId> = asked.iter().map(|(to, _)| *to).collect();
    assert_eq!(to, [2, 3, 4, 5]);
    let read = asked[0].1;
    network.hear(confirmed(2, 2, read));
    assert_eq!(
        network.take_reads(1),
        [],
        "only two of five have confirmed the read"
    );
    network.hear(confirmed(2, 2, read));
    assert_eq!(
        network.take_reads(1),
        [],
        "a duplicate response does not count"
    );
    network.hear(confirmed(3, 2, read));
    assert_eq!(network.take_reads(1), answer(2, "x"));
    network.hear(confirmed(4, 2, read));
    assert_eq!(network.take_reads(1), [], "a read is answered only once");
}

#[test]
fn a_heartbeat_without_a_read_id_confirms_no_read() {
    let mut network = Network::of(3);
    network.elect(1);
    ask(&mut network, 1, "x");
    let body = MessageBody::HeartbeatResponse { read: None };
    network.hear(message(2, 1, 2, body));
    assert_eq!(network.take_reads(1), []);
}

#[test]
fn a_round_of_heartbeats_confirms_only_earlier_reads() {
    let mut network = Network::of(3);
    network.elect(1);
    ask(&mut network, 1, "a");
    let second = read_ids(&ask(&mut network, 1, "b"))[0].1;
    ask(&mut network, 1, "c");
    network.hear(confirmed(2, 2, second));
    let expected = [(2, "a".to_owned()), (2, "b".to_owned())];
    assert_eq!(network.take_reads(1), expected);
}

#[test]
fn a_lost_round_of_heartbeats_is_repeated() {
    let mut network = Network::of(3);
    network.elect(1);
    ask(&mut network, 1, "x");
    assert_eq!(network.take_reads(1), []);
    network.tick_all(1);
    assert_eq!(network.take_reads(1), answer(2, "x"));
}

/// A deposed leader must not serve reads, even before it learns that it was replaced. This is the
/// purpose of the read index.
#[test]
fn a_replaced_leader_answers_no_reads() {
    let mut network = Network::with(3, seeded);
    network.elect(1);
    network.isolate(1);
    network.elect(2);
    network.propose(2, "new");
    network.node(1).read_index("x").unwrap();
    for _ in 0..30 {
        network.tick(1);
        network.settle();
    }
    assert_eq!(network.take_reads(1), []);
    network.heal();
    network.tick_all(3);
    assert_eq!(network.role(1), Role::Follower);
    assert_eq!(network.take_reads(1), [], "the read was lost with the term");
    network.node(1).read_index("x").unwrap();
    network.settle();
    assert_eq!(
        network.take_reads(1),
        answer(4, "x"),
        "the new leader's commit index"
    );
}

#[test]
fn reads_from_an_earlier_term_are_not_answered_after_a_reelection() {
    let mut network = Network::of(3);
    network.elect(1);
    let read = read_ids(&ask(&mut network, 1, "x"))[0].1;
    network.elect(2);
    network.elect(1);
    network.hear(confirmed(2, 2, read));
    network.tick_all(3);
    assert_eq!(network.take_reads(1), []);
}

#[test]
fn a_leader_with_a_lease_answers_reads_without_messages() {
    let mut network = Network::with(3, with_lease_reads);
    network.elect(1);
    network.tick_all(1);
    assert_eq!(ask(&mut network, 1, "x"), []);
    assert_eq!(network.take_reads(1), answer(2, "x"));
}

/// trap 29: the guard is `committed_in_own_term` in `handle_read_request`. The previous leader has
/// committed index 3, but the new leader does not know that yet. A read at index 1 would miss 'a'.
#[test]
fn a_read_waits_until_the_leader_has_committed_an_entry_of_its_own_term() {
    for config in [plain, with_lease_reads] {
        let mut network = Network::with(3, config);
        let entries = [command(2, 1, "a"), command(3, 1, "b")];
        network.hear(message(2, 1, 1, append((1, 1), 1, &entries)));
        for _ in 0..10 {
            network.tick(1);
        }
        network.node(1).campaign().unwrap();
        network.answers(1);
        network.hear(message(3, 1, 2, vote(true)));
        assert_eq!((network.role(1), network.commit(1)), (Role::Leader, 1));
        assert_eq!(read_ids(&ask(&mut network, 1, "x")), []);
        network.tick(1);
        for (_, read) in read_ids(&network.answers(1)) {
            network.hear(confirmed(3, 2, read));
        }
        assert_eq!(network.take_reads(1), [], "leadership alone is not enough");
        // The read is not dropped either: it continues after the first commit.
        let sent = network.hear(message(3, 1, 2, accepted(4)));
        if let Some((_, read)) = read_ids(&sent).first() {
            network.hear(confirmed(3, 2, *read));
        }
        assert_eq!(network.take_reads(1), answer(4, "x"));
    }
}

#[test]
fn a_read_from_a_follower_is_postponed_like_a_local_one() {
    let mut network = just_elected(3, plain);
    let read = ReadId(7);
    network.hear(message(2, 1, 0, MessageBody::ReadIndex { read }));
    let sent = network.hear(message(3, 1, 2, accepted(2)));
    let own = read_ids(&sent)[0].1;
    let sent = network.hear(confirmed(3, 2, own));
    let body = MessageBody::ReadIndexResponse { read, index: 2 };
    assert!(sent.contains(&message(1, 2, 2, body)), "{sent:?}");
}

/// trap 29: the guard is `is_full` in `handle_read_request`. Reads that wait for a commit and reads
/// that wait for heartbeats count towards the same limit.
#[test]
fn the_number_of_pending_reads_is_limited() {
    let few = |id| Config {
        max_pending_reads: 2,
        ..plain(id)
    };
    let mut network = just_elected(3, few);
    for context in ["a", "b"] {
        ask(&mut network, 1, context);
    }
    assert_dropped(&network.node(1).read_index("c"), DropReason::TooManyReads);
    let from_a_follower = message(2, 1, 0, MessageBody::ReadIndex { read: ReadId(1) });
    let refused = network.node(1).step(from_a_follower);
    assert_dropped(&refused, DropReason::TooManyReads);
    let sent = network.hear(message(3, 1, 2, accepted(2)));
    assert_dropped(&network.node(1).read_index("c"), DropReason::TooManyReads);
    let newest = read_ids(&sent)
        .last()
        .expect("a round of heartbeats for both reads")
        .1;
    network.hear(confirmed(3, 2, newest));
    assert_eq!(network.take_reads(1).len(), 2);
    network
        .node(1)
        .read_index("c")
        .expect("there is room again");
}

#[test]
fn a_follower_requests_a_read_index_from_its_leader() {
    let mut network = Network::with(3, seeded);
    network.elect(1);
    network.propose(1, "a");
    for (id, context) in [(2, "x"), (3, "y")] {
        network.node(id).read_index(context).unwrap();
        network.settle();
        assert_eq!(network.take_reads(id), answer(3, context), "n{id}");
    }
    assert_eq!(network.take_reads(1), []);
}

#[test]
fn a_learner_can_read_but_does_not_confirm_reads() {
    let mut network = Network::with_learner(3);
    network.server(4).config = seeded(4);
    network.restart(4);
    network.elect(1);
    network.node(4).read_index("x").unwrap();
    network.settle();
    assert_eq!(network.take_reads(4), answer(2, "x"));
    let read = read_ids(&ask(&mut network, 1, "y"))[0].1;
    network.hear(confirmed(4, 2, read));
    assert_eq!(network.take_reads(1), []);
}

#[test]
fn a_read_without_a_known_leader_is_dropped() {
    let mut network = Network::of(3);
    assert_dropped(&network.node(1).read_index("x"), DropReason::NoLeader);
    network.node(1).campaign().unwrap();
    assert_eq!(network.role(1), Role::Candidate);
    assert_dropped(&network.node(1).read_index("x"), DropReason::NoLeader);
}

/// A read request can arrive at a node that is no longer the leader. This node forwards it, and the
/// new leader responds directly to the sender.
#[test]
fn a_former_leader_forwards_read_requests() {
    let mut network = Network::of(3);
    network.elect(2);
    network.elect(1);
    assert_eq!(network.role(2), Role::Follower);
    let read = ReadId(3);
    let sent = network.hear(message(3, 2, 0, MessageBody::ReadIndex { read }));
    assert_eq!(sent, [message(3, 1, 0, MessageBody::ReadIndex { read })]);
}

#[test]
fn a_single_voter_answers_reads_immediately_after_its_first_commit() {
    let mut network = Network::of(1);
    network.elect(1);
    network.propose(1, "a");
    network.crash(1);
    network.restart(1);
    assert_dropped(&network.node(1).read_index("x"), DropReason::NoLeader);
    network.node(1).campaign().unwrap();
    while network.role(1) != Role::Leader {
        network.turn(1);
    }
    network.node(1).read_index("x").unwrap();
    assert_eq!(network.commit(1), 3, "the new entry is not committed yet");
    network.settle();
    assert_eq!(network.take_reads(1), answer(4, "x"));
    assert_eq!(
        ask(&mut network, 1, "y"),
        [],
        "no other node has to confirm the read"
    );
    assert_eq!(network.take_reads(1), answer(4, "y"));
}

#[test]
fn in_a_joint_configuration_a_read_needs_both_majorities() {
    let joint = ConfState {
        voters: vec![1, 4, 5],
        voters_outgoing: vec![1, 2, 3],
        ..ConfState::default()
    };
    for (first, second) in [([2, 3], 4), ([4, 5], 2)] {
        let mut network = Network::founded_as(&joint, (1..=5).map(plain));
        network.elect(1);
        let read = read_ids(&ask(&mut network, 1, "x"))[0].1;
        for from in first {
            network.hear(confirmed(from, 2, read));
        }
        assert_eq!(network.take_reads(1), [], "{first:?} are one majority");
        network.hear(confirmed(second, 2, read));
        assert_eq!(network.take_reads(1), answer(2, "x"));
    }
}

/// The guard is `JointConfig::is_singleton`. Both halves of a joint configuration can consist of
/// the same single voter. There is then no other node to confirm a read by responding to a
/// heartbeat.
#[test]
fn the_only_voter_of_a_joint_configuration_answers_reads_immediately() {
    let mut network = Network::of(1);
    network.elect(1);
    network.change(
        1,
        ConfChange {
            transition: Transition::JointExplicit,
            changes: vec![Change::Update(1)],
            ..ConfChange::default()
        },
    );
    assert!(network.status(1).config.voters.is_joint());
    ask(&mut network, 1, "x");
    assert_eq!(network.take_reads(1), answer(3, "x"));
}

/// The guard is `answer_confirmed_reads` in `switch_to`. A read waits for the response of a node
/// that is then removed. No other response will arrive, so the read would remain pending forever.
#[test]
fn a_read_that_waits_for_a_removed_node_is_answered() {
    let mut network = Network::with(2, |id| Config {
        max_pending_reads: 1,
        ..plain(id)
    });
    network.elect(1);
    network.drop_when(|message| matches!(message.body, MessageBody::Heartbeat { .. }));
    ask(&mut network, 1, "x");
    network.change(1, ConfChange::single(Change::Remove(2)));
    assert_eq!(network.take_reads(1), answer(2, "x"));
    ask(&mut network, 1, "y");
    assert_eq!(network.take_reads(1), answer(3, "y"));
}
