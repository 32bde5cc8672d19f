//! The claims of sitting 05b. `cargo exercise test 05b` checks them on your own crate.

// The program is compiled against wrappers, which fail a check if it breaks a rule of the loop.
// The rules are in `tools/test/lesson/src`; "persist, then send", for example, in `cluster.rs`.
extern crate lesson as raft_kernel;

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;

// A call such as `replication::…` leads to one of these files, which has its scenario.
#[path = "../../../tests/checks/channel_node.rs"]
mod channel_node;
#[path = "../../../tests/checks/replication.rs"]
mod replication;

use channel_node::{Tested, prints_numbers};
use lesson::processes::Program;
use lesson::{
    Entry, HardState, MemoryStorage, NodeId, Payload, Result, Role, Storage, claim, ensure,
};
use program::cluster::Cluster;
use program::node::Node;
use program::state::State;

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_ch05b-small"));

fn command(number: u8) -> [u8; 1] {
    [number]
}

fn describe(state: &State) -> String {
    state.to_string()
}

fn settle(node: &mut Node) -> Result {
    node.settle()
}

fn role_and_term(cluster: &mut Cluster, id: NodeId) -> Result<(Role, u64)> {
    let raft = cluster.node(id)?.raft();
    Ok((raft.role(), raft.term()))
}

fn drawing() {
    claim("03 Draw your own log", || {
        let storage = MemoryStorage::new();
        let entries = [(1, Payload::Empty), (2, Payload::Command(vec![10].into()))];
        storage.append(&entries.map(|(index, payload)| Entry {
            term: 2,
            index,
            payload,
        }))?;
        storage.set_hard_state(HardState {
            term: 2,
            vote: None,
            commit: 1,
        });
        let (found, expected) = (program::draw::log(&storage)?, "[1 t2 -] [2 t2 10]?");
        ensure!(
            found == expected,
            "`draw::log` should return `{expected}`, but returns `{found}`."
        );
        Ok(())
    });
}

fn election() {
    claim("05b An election", || {
        let mut cluster = Cluster::of_three()?;
        cluster.time_out(3)?;
        cluster.deliver_all()?;
        let found = role_and_term(&mut cluster, 3)?;
        ensure!(
            found == (Role::Leader, 2),
            "After `time_out(3)`, node 3 should lead term 2. Its role and term are {found:?}."
        );
        Ok(())
    });
}

#[test]
fn a_box_shows_an_entry_and_whether_it_is_committed() {
    drawing();
}

#[test]
fn a_candidate_that_times_out_first_is_elected() {
    election();
}

#[test]
fn only_the_nodes_in_the_group_talk_and_other_messages_are_lost() {
    lesson::given(election);
    claim("05b Say it in words", || {
        let mut cluster = Cluster::of_three()?;
        cluster.time_out(1)?;
        cluster.talk(&[2, 3])?;
        ensure!(
            cluster.next_message()?.is_none(),
            "After `talk`, a message is still on its way."
        );
        cluster.talk(&[1, 2, 3])?;
        ensure!(
            role_and_term(&mut cluster, 1)?.0 != Role::Leader,
            "Node 1 was outside the group when it asked for votes, but it was elected."
        );
        cluster.time_out(2)?;
        cluster.talk(&[2, 3])?;
        ensure!(
            role_and_term(&mut cluster, 2)?.0 == Role::Leader,
            "Node 2 has timed out and talked to node 3, but was not elected."
        );
        ensure!(
            cluster.node(1)?.raft().storage().last_index()? == 3,
            "Node 1 is outside the group, but has received an entry."
        );
        Ok(())
    });
}

#[test]
fn a_command_is_committed_when_a_heartbeat_finds_a_follower_without_it() {
    lesson::given(election);
    claim("05b A follower is cut off", || {
        let mut cluster = Cluster::led_by_node_1()?;
        cluster.propose(1, 7)?;
        cluster.talk(&[])?;
        let before = cluster.describe(1)?;
        cluster.tick(1)?;
        cluster.talk(&[1, 3])?;
        let state = cluster.node(3)?.state().to_string();
        ensure!(
            state.contains('7'),
            "Node 1 was given 7, ticked, and talked to node 3, which now has {state}."
        );
        ensure!(
            cluster.describe(1)? != before,
            "`describe` shows `{before}` both before and after the last entry is committed."
        );
        Ok(())
    });
}

#[test]
fn pre_vote_is_on_and_forwarding_is_off() {
    replication::pre_vote::<Tested>();
    channel_node::forwarding();
}

#[test]
fn the_claims_of_sitting_05a_still_hold() {
    lesson::covers_all_before("05b");
    replication::all::<Tested>();
    channel_node::full_inboxes();
    claim("05a By hand", || prints_numbers(&[], &[10, 20, 30, 40], 2));
}
