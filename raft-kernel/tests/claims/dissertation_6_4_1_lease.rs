//! Lease-based reads (dissertation, section 6.4.1).
//!
//! "Once the leader's heartbeats were acknowledged by a majority of the cluster, the leader would
//! extend its lease to start + election timeout / clock drift bound, since the followers shouldn't
//! time out before then." A leader with a lease serves reads without exchanging messages, so the
//! lease must end before another leader can be elected. In these tests, all clocks run at the same
//! rate.

use crate::network::{Network, plain};
use raft_kernel::{CampaignRefusal, Config, DropReason, Error, Event, NodeId, ReadMode, Role};

fn with_lease_reads(id: NodeId) -> Config {
    Config {
        check_quorum: true,
        reads: ReadMode::Lease,
        ..plain(id)
    }
}

fn with_leader() -> Network {
    let mut network = Network::with(3, with_lease_reads);
    network.elect(1);
    network.tick_all(10);
    network
}

/// Checks that node 1 does not serve a read after another leader has committed 'new'.
fn assert_no_stale_read(network: &mut Network) {
    assert!(
        matches!(network.leader(), Some(2 | 3)),
        "another node is the leader"
    );
    let leader = network.leader().expect("another node is the leader");
    network.propose(leader, "new");
    let asked = network.node(1).read_index("x");
    network.settle();
    let reads = network.take_reads(1);
    assert_eq!(
        reads,
        [],
        "the request returned {asked:?}, and must not be answered"
    );
}

#[test]
fn an_isolated_leader_loses_its_lease_and_drops_reads() {
    let mut network = with_leader();
    network.isolate(1);
    for _ in 0..20 {
        network.tick(1);
        network.settle();
    }
    let refused = network.node(1).read_index("x");
    let reason = DropReason::NoLeader;
    assert!(matches!(refused, Err(Error::RequestDropped(why)) if why == reason));
}

/// The guard is `Lease::holds`. A quorum check counts every response received during the last
/// election timeout, so an isolated leader can remain the leader for almost two timeouts, while its
/// followers wait for only one. Being the leader is therefore not enough to serve reads.
#[test]
fn the_lease_ends_before_another_leader_can_be_elected() {
    let mut network = with_leader();
    network.isolate(1);
    for _ in 0..30 {
        if matches!(network.leader(), Some(2 | 3)) {
            break;
        }
        network.tick_all(1);
    }
    assert_no_stale_read(&mut network);
}

/// The guard is `Reads::end_lease`. The target of a leadership transfer is elected without
/// waiting for a timeout (section 3.10).
#[test]
fn a_leadership_transfer_ends_the_lease() {
    let mut network = with_leader();
    network.node(1).transfer_leader(2).unwrap();
    // Node 2 receives `TimeoutNow` and is elected, but no message reaches node 1.
    network.drop_when(|message| message.to == 1);
    network.settle();
    network.isolate(1);
    assert_no_stale_read(&mut network);
}

/// The guard is `start = Some(*sent)` in `answer_confirmed_reads`. Node 2 responds immediately, but
/// its response is delayed for as long as another election takes.
#[test]
fn a_lease_starts_when_the_heartbeats_are_sent() {
    let mut network = with_leader();
    network.tick(1);
    let sent = network.answers(1);
    let beat = sent.into_iter().find(|message| message.to == 2);
    let late = network.hear(beat.expect("a heartbeat for each follower"));
    network.isolate(1);
    network.node(2).set_election_timeout(10);
    network.node(3).set_election_timeout(19);
    network.tick_all(10);
    assert_eq!(
        network.role(1),
        Role::Leader,
        "node 1 does not know that it was replaced"
    );
    for answer in late {
        network.deliver(answer);
    }
    assert_no_stale_read(&mut network);
}

/// The guard is `Raft::campaign`. Only node 2 hears from the leader, so the lease depends on it.
/// Node 3 no longer considers the leader alive, so it would vote for node 2.
#[test]
fn a_follower_that_supports_a_lease_refuses_to_campaign() {
    let mut network = with_leader();
    network.cut(1, 3);
    network.node(3).set_election_timeout(19);
    network.tick_all(10);
    network.isolate(1);
    network.take_events(2);
    network.campaign(2);
    assert_eq!(network.role(2), Role::Follower, "node 2 starts no election");
    let refusal = Event::CampaignRefused(CampaignRefusal::HearsFromLeader);
    assert_eq!(network.take_events(2), [refusal]);
    network.node(1).read_index("x").unwrap();
    network.settle();
    let reads = network.take_reads(1);
    assert_eq!(reads.len(), 1, "the lease is still valid: {reads:?}");
}

/// The guard is in `handle_newer_term`. Node 3 was isolated, and its term has increased. It now
/// receives a delayed heartbeat from when node 2 was the leader, and responds with its newer term.
/// If node 2 adopted this term, it would forget its leader and vote for node 3.
#[test]
fn a_late_response_from_a_newer_term_does_not_end_the_support_for_a_lease() {
    let mut network = Network::with(3, with_lease_reads);
    network.elect(2);
    network.tick(2);
    let sent = network.answers(2);
    let late = sent.into_iter().find(|message| message.to == 3);
    network.node(2).transfer_leader(1).unwrap();
    network.settle();
    network.isolate(3);
    network.tick_all(40);
    assert_eq!(network.leader(), Some(1));
    assert!(
        network.term(3) > network.term(1),
        "node 3 has started elections"
    );

    network.isolate(1);
    let answers = network.hear(late.expect("a heartbeat for each follower"));
    assert_eq!(answers.len(), 1, "the response reports the newer term");
    network.hear(answers[0].clone());
    network.heal();
    network.isolate(1);
    network.campaign(3);
    assert_eq!(network.leader(), Some(1), "node 2 ignores the candidate");
    network.node(1).read_index("x").unwrap();
    network.settle();
    let reads = network.take_reads(1);
    assert_eq!(reads.len(), 1, "the lease is still valid: {reads:?}");
}
