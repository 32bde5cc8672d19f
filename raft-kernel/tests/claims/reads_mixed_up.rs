//! Matching responses to reads, a problem that section 6.4 of the dissertation leaves open.
//!
//! Each read has an id that its node has never used before, whatever context the caller provides.
//! Responses that are late, duplicated, from another term or unexpected are ignored.

use crate::network::words::message;
use crate::network::{Network, seeded};
use raft_kernel::{Config, Error, Message, MessageBody, NodeId, ReadId};

fn with_leader() -> Network {
    let mut network = Network::with(3, seeded);
    network.elect(1);
    network
}

/// Starts a read on node 1, and returns the id in its heartbeats.
fn ask_leader(network: &mut Network, context: &'static str) -> ReadId {
    network.node(1).read_index(context).unwrap();
    let named = network.answers(1).into_iter().find_map(|m| match m.body {
        MessageBody::Heartbeat { read, .. } => read,
        _ => None,
    });
    named.expect("a round of heartbeats")
}

/// Starts a read on node 2, and returns the id in its request to the leader.
fn ask_follower(network: &mut Network, context: &'static str) -> ReadId {
    network.node(2).read_index(context).unwrap();
    let passed_on = network.answers(2);
    let [
        Message {
            to: 1,
            term: 0,
            body: MessageBody::ReadIndex { read },
            ..
        },
    ] = passed_on[..]
    else {
        panic!("expected one request to the leader: {passed_on:?}");
    };
    read
}

fn confirmed(from: NodeId, term: u64, read: ReadId) -> Message {
    message(
        from,
        1,
        term,
        MessageBody::HeartbeatResponse { read: Some(read) },
    )
}

fn answered(term: u64, read: ReadId, index: u64) -> Message {
    message(1, 2, term, MessageBody::ReadIndexResponse { read, index })
}

/// trap 30: the guard is `Reads::next_id`, which never returns the same number twice. After the
/// first read, another leader is elected, but node 1 does not know this. It starts a second read
/// with the same context, and then receives responses to the first one.
#[test]
fn a_leader_distinguishes_reads_with_the_same_context() {
    let mut network = with_leader();
    let first = ask_leader(&mut network, "x");
    network.hear(confirmed(2, 2, first));
    assert_eq!(network.take_reads(1).len(), 1);
    network.isolate(1);
    network.elect(2);
    network.propose(2, "new");
    let second = ask_leader(&mut network, "x");
    assert_ne!(first, second);
    for from in [2, 3] {
        network.hear(confirmed(from, 2, first));
    }
    assert_eq!(
        network.take_reads(1),
        [],
        "node 1 was replaced, but does not know this"
    );
}

/// trap 30: the guard is `Reads::next_id`. The leader answered the first read with index 2, and 'a'
/// was committed after that.
#[test]
fn a_follower_distinguishes_reads_with_the_same_context() {
    let mut network = with_leader();
    let first = ask_follower(&mut network, "x");
    network.hear(answered(2, first, 2));
    assert_eq!(network.take_reads(2), [(2, "x".to_owned())]);
    network.propose(1, "a");
    let second = ask_follower(&mut network, "x");
    network.hear(answered(2, first, 2));
    assert_eq!(network.take_reads(2), [], "a late copy of the first answer");
    network.hear(answered(2, second, 3));
    assert_eq!(network.take_reads(2), [(3, "x".to_owned())]);
}

#[test]
fn a_response_from_an_older_term_confirms_no_read() {
    let mut network = with_leader();
    network.elect(2);
    network.elect(1);
    let read = ask_leader(&mut network, "x");
    network.hear(confirmed(2, 2, read));
    assert_eq!(network.take_reads(1), []);
    let read = ask_follower(&mut network, "y");
    network.hear(answered(2, read, 2));
    assert_eq!(network.take_reads(2), []);
}

#[test]
fn a_response_to_an_unknown_read_is_ignored() {
    let mut network = with_leader();
    let read = ask_leader(&mut network, "x");
    let from_the_future = confirmed(2, 2, ReadId(read.0 + 1));
    let refused = network.node(1).step(from_the_future).unwrap_err();
    assert!(matches!(refused, Error::InvalidMessage { .. }), "{refused}");
    let refused = network.node(1).step(confirmed(9, 2, read)).unwrap_err();
    assert!(matches!(refused, Error::UnknownPeer(9)), "{refused}");
    let read = ask_follower(&mut network, "y");
    for number in [0, read.0 - 1, read.0 + 1, u64::MAX] {
        network.hear(answered(2, ReadId(number), 2));
    }
    assert_eq!(
        (network.take_reads(1), network.take_reads(2)),
        (vec![], vec![])
    );
}

#[test]
fn a_reordered_heartbeat_response_does_not_lower_the_confirmed_read() {
    let mut network = Network::of(5);
    network.elect(1);
    let first = ask_leader(&mut network, "a");
    let second = ask_leader(&mut network, "b");
    network.hear(confirmed(2, 2, second));
    network.hear(confirmed(2, 2, first));
    network.hear(confirmed(3, 2, second));
    let contexts = network
        .take_reads(1)
        .into_iter()
        .map(|(_, context)| context);
    assert_eq!(contexts.collect::<Vec<_>>(), ["a", "b"]);
}

#[test]
fn a_follower_forgets_its_reads_when_the_leader_changes() {
    let mut network = with_leader();
    let read = ask_follower(&mut network, "x");
    network.elect(3);
    let late = message(3, 2, 3, MessageBody::ReadIndexResponse { read, index: 2 });
    network.hear(late);
    assert_eq!(network.take_reads(2), []);
}

/// Responses can be lost, so a follower cannot remember its requests forever.
#[test]
fn a_follower_remembers_only_its_latest_reads() {
    let mut network = Network::with(3, |id| Config {
        max_pending_reads: 2,
        ..seeded(id)
    });
    network.elect(1);
    let reads = ["a", "b", "c"].map(|context| ask_follower(&mut network, context));
    for read in reads {
        network.hear(answered(2, read, 2));
    }
    let contexts = network
        .take_reads(2)
        .into_iter()
        .map(|(_, context)| context);
    assert_eq!(contexts.collect::<Vec<_>>(), ["b", "c"]);
}

/// The seed determines the first read id. After a restart with a different seed, a node does not
/// mistake a response from before the crash for the response to a new read.
#[test]
fn a_different_seed_after_a_restart_gives_different_read_ids() {
    let mut network = with_leader();
    let before = ask_follower(&mut network, "x");
    network.crash(2);
    network.server(2).config.seed += 1;
    network.restart(2);
    network.tick_all(1);
    network.propose(1, "a");
    let after = ask_follower(&mut network, "x");
    assert_ne!(before, after);
    network.hear(answered(2, before, 2));
    assert_eq!(network.take_reads(2), []);
}

/// The guard is in `step_as_follower`: a forwarded request must not go back to the node that sent
/// it. If that node has become the leader, it would refuse the message as invalid.
#[test]
fn a_forwarded_read_is_not_sent_back_to_its_origin() {
    let mut network = with_leader();
    network.node(2).read_index("x").unwrap();
    let request = network.answers(2).remove(0);
    network.elect(2);
    assert_eq!(network.hear(request), []);
    network.settle();
    assert!(network.refused.is_empty(), "{:?}", network.refused);
}
