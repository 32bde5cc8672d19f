//! A node never panics on any input. It either continues or returns an error.
//!
//! Each seed creates three nodes with random settings, and an attack on them; see `hostile`.
//! Messages between the nodes are modified, duplicated, delayed and mixed with fabricated ones. In
//! some runs, the storage or the caller is faulty, too. The node may then stop, but it must not
//! panic. In all other runs, `hostile::witness` checks the node after every input: no message stops
//! it, it breaks no promise, it retracts nothing that was committed or handed out, and its memory
//! use is bounded by the amount of input.
//!
//! `HOSTILE_SEEDS=a..b cargo test -p raft-kernel hostile_input` runs other seeds, and
//! `HOSTILE_TRACE=1` prints every input.

use crate::hostile::attack::{Attack, Tally};
use crate::hostile::caller::store_and_apply;
use crate::hostile::choices::Choices;
use crate::hostile::settings;
use proptest::prelude::*;
use raft_kernel::{
    Change, ConfChange, ConfChangeError, ConfState, Config, Error, MAX_INDEX, MemoryStorage,
    Message, MessageBody, RawNode, ReadId, Role, Snapshot, VoteOutcome,
};

fn seeds() -> std::ops::Range<u64> {
    const USUAL: std::ops::Range<u64> = 0..800;
    let Ok(range) = std::env::var("HOSTILE_SEEDS") else {
        return USUAL;
    };
    let bounds = range.split_once("..").map(|(a, b)| (a.parse(), b.parse()));
    match bounds {
        Some((Ok(from), Ok(to))) => from..to,
        _ => panic!("HOSTILE_SEEDS must be two numbers, as in 0..800, but is {range}"),
    }
}

fn name(seed: u64) -> String {
    let next = seed.saturating_add(1);
    format!(
        "HOSTILE_SEEDS={seed}..{next} HOSTILE_TRACE=1 cargo test -p raft-kernel \
         hostile_input::no_message -- --nocapture"
    )
}

#[test]
fn no_message_makes_a_node_panic_stop_or_break_a_promise() {
    let mut tally = Tally::default();
    let seeds = seeds();
    for seed in seeds.clone() {
        tally.add(Attack::new(Choices::seeded(seed), name(seed)).run());
    }
    println!(
        "seeds {seeds:?}: {} hostile messages ({} changed, {} invented), {} faithful, {} refused, \
         {} other inputs",
        tally.hostile(),
        tally.mutated,
        tally.invented,
        tally.faithful,
        tally.refused,
        tally.others
    );
    assert!(
        tally.hostile() > 0,
        "no hostile messages with the seeds {seeds:?}"
    );
}

#[test]
fn every_combination_of_settings_creates_a_node_or_returns_an_error() {
    let mut choices = Choices::seeded(1);
    let mut refused = 0;
    for _ in 0..10_000 {
        let config = settings::arbitrary(&mut choices);
        match RawNode::new(&config, MemoryStorage::new()) {
            Ok(mut node) => {
                let id = node.id();
                node.bootstrap([(id, "")]).expect("the storage is empty");
                for _ in 0..4 {
                    node.tick().expect("a tick");
                }
                assert!(node.has_ready());
            }
            Err(error) => {
                assert!(!error.to_string().is_empty());
                refused += 1;
            }
        }
    }
    assert!((1000..9000).contains(&refused), "{refused} were refused");
}

/// Processes up to 100 `Ready`s.
fn serve(node: &mut RawNode<MemoryStorage>) {
    for _ in 0..100 {
        if !node.has_ready() {
            return;
        }
        let ready = node.ready().expect("a Ready");
        store_and_apply(node, &ready);
        node.advance(ready).expect("a processed `Ready`");
    }
    panic!("the node still has work after 100 `Ready`s");
}

/// Creates node 1 of three, which starts an election without a pre-vote.
fn one_of_three(max_pending_reads: usize) -> RawNode<MemoryStorage> {
    let storage = MemoryStorage::from_snapshot(Snapshot {
        index: 1,
        term: 1,
        conf_state: ConfState::of_voters(1..=3),
        ..Snapshot::default()
    });
    let config = Config {
        pre_vote: false,
        max_pending_reads,
        ..Config::new(1)
    };
    RawNode::new(&config, storage).expect("valid storage")
}

/// Sends a snapshot to node 1 of three, and returns the node and the result.
fn sent(snapshot: Snapshot) -> (RawNode<MemoryStorage>, Result<(), Error>) {
    let mut node = one_of_three(Config::new(1).max_pending_reads);
    let answer = node.step(Message {
        from: 2,
        to: 1,
        term: 2,
        body: MessageBody::InstallSnapshot {
            snapshot: Box::new(snapshot),
        },
    });
    (node, answer)
}

/// The first entry of the new leader would exceed the maximum index, and no node could start with
/// such a log.
#[test]
fn a_node_whose_log_cannot_grow_does_not_become_the_leader() {
    let (mut node, answer) = sent(Snapshot {
        index: MAX_INDEX,
        term: 1,
        conf_state: ConfState::of_voters([1]),
        ..Snapshot::default()
    });
    answer.expect("a valid index");
    serve(&mut node);
    node.campaign().expect("a refused campaign is not an error");
    serve(&mut node);
    assert_eq!(node.role(), Role::Follower);
    let storage = node.storage().clone();
    RawNode::new(&Config::new(1), storage).expect("the node restarts from its own data");
}

/// As the leader, a node with this configuration would keep proposing to leave it, filling its log.
#[test]
fn a_joint_configuration_that_cannot_be_left_is_refused() {
    let (mut node, answer) = sent(Snapshot {
        index: 5,
        term: 1,
        conf_state: ConfState {
            voters: vec![1],
            voters_outgoing: vec![1],
            learners_next: vec![1],
            auto_leave: true,
            ..ConfState::default()
        },
        ..Snapshot::default()
    });
    assert!(
        matches!(
            answer,
            Err(Error::ConfChange(ConfChangeError::Contradiction))
        ),
        "{answer:?}"
    );
    serve(&mut node);
    let learner = ConfChange::single(Change::AddLearner(4));
    node.apply_conf_change(&learner)
        .expect("the node continues");
}

/// A leader keeps at most the configured number of reads for other nodes.
#[test]
fn read_requests_from_other_nodes_do_not_accumulate() {
    let mut node = one_of_three(4);
    node.campaign().expect("a campaign");
    serve(&mut node);
    let from_2 = |term, body| Message {
        from: 2,
        to: 1,
        term,
        body,
    };
    let vote = MessageBody::RequestVoteResponse(VoteOutcome::Granted);
    node.step(from_2(1, vote))
        .expect("the node has requested this vote");
    assert_eq!(node.role(), Role::Leader);
    let taken = (0..100)
        .filter(|read| {
            let read = ReadId(*read);
            node.step(from_2(0, MessageBody::ReadIndex { read }))
                .is_ok()
        })
        .count();
    assert_eq!(taken, 4);
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 100,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    /// Generates attacks from random bytes instead of a seed. A failure can then be shrunk to the
    /// few bytes that cause it.
    #[test]
    fn random_bytes_as_an_attack_find_no_violation(
        tape in prop::collection::vec(any::<u8>(), 0..3000),
    ) {
        Attack::new(Choices::taped(&tape), "the bytes that proptest prints".to_owned()).run();
    }
}
