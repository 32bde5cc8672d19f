//! The demo's options and exit codes.

use ch01_single_node_cluster::{config, story};
use raft_kernel::{MemoryStorage, RawNode, Role};

harness::the_program_follows_the_common_rules!(env!("CARGO_BIN_EXE_ch01-single-node-cluster"));

#[test]
fn the_seed_changes_the_story() {
    let printed = |seed| {
        let mut out = Vec::new();
        story::tell(seed, &mut out).expect("a story");
        out
    };
    assert!((2..10).any(|seed| printed(seed) != printed(1)));
}

#[test]
fn a_node_without_a_configuration_never_starts_an_election() {
    let mut raft = RawNode::new(&config(1), MemoryStorage::new()).expect("a new node");
    for _ in 0..1000 {
        raft.tick().expect("a tick");
    }
    assert_eq!(raft.role(), Role::Follower);
    assert!(!raft.has_ready());
}
