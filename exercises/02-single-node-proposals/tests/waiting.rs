//! Tests the answers to callers, with the chapter's node and with logs of several leaders.

use std::collections::BTreeSet;

use ch01_single_node_cluster::{config, start};
use ch02_single_node_proposals::{CommandList, propose, turn};
use ex02_single_node_proposals::waiting::Fate::{Applied, Lost};
use ex02_single_node_proposals::waiting::{Fate, Ticket, Waiting};
use raft_kernel::{Entry, Payload, Proposed, Role};

fn entry(term: u64, index: u64, payload: Payload) -> Entry {
    Entry {
        term,
        index,
        payload,
    }
}

fn command(term: u64, index: u64) -> Entry {
    entry(term, index, Payload::Command(vec![1].into()))
}

/// Returns each answered ticket and whether its answer is `Applied`. The tests compare these
/// because they cannot trust the student's `==` on answers.
fn plain(told: &[(Ticket, Fate)]) -> Vec<(u64, bool)> {
    let plain = told.iter().map(|(ticket, fate)| match fate {
        Applied => (ticket.0, true),
        Lost => (ticket.0, false),
    });
    plain.collect()
}

#[test]
fn the_caller_of_an_applied_command_is_told() {
    let mut waiting = Waiting::default();
    let ticket = waiting.appended(2, 3);
    let early = waiting.applied(&entry(2, 2, Payload::Empty));
    assert!(
        early.is_empty(),
        "The command is entry 3. Entry 2 of the same term was applied, which says nothing about \
         entry 3. But you already answered {early:?}."
    );
    let told = waiting.applied(&command(2, 3));
    assert!(
        plain(&told) == [(ticket.0, true)],
        "The command is entry 3 of term 2, and exactly that entry was applied. Its caller, \
         {ticket:?}, should get Applied. You answered {told:?}."
    );
}

#[test]
fn every_caller_of_a_real_node_is_told_once() {
    let (mut raft, storage) = start(1).expect("a new node");
    let mut machine = CommandList::default();
    let mut waiting = Waiting::default();
    let (mut tickets, mut told) = (Vec::new(), Vec::new());
    for tick in 0..3 * config(1).election_ticks {
        raft.tick().expect("a tick");
        if raft.role() == Role::Leader && tick % 2 == 0 {
            for number in [1, 2] {
                match propose(&mut raft, number) {
                    Ok(Proposed::Appended { term, index }) => {
                        tickets.push(waiting.appended(term, index));
                    }
                    other => panic!("the leader appends it itself: {other:?}"),
                }
            }
        }
        while raft.has_ready() {
            let seen = turn(&mut raft, &storage, &mut machine).expect("a turn of the loop");
            for entry in &seen.committed {
                told.extend(waiting.applied(entry));
            }
        }
    }
    let different: BTreeSet<u64> = tickets.iter().map(|ticket| ticket.0).collect();
    assert!(
        different.len() == tickets.len(),
        "Two callers have the same ticket, so nobody can tell them apart: {tickets:?}."
    );
    let expected: Vec<(Ticket, Fate)> = tickets.iter().map(|ticket| (*ticket, Applied)).collect();
    assert!(
        told.len() == expected.len(),
        "There were {} callers, but {} answers. Each caller gets one answer: after that, it no \
         longer waits.",
        expected.len(),
        told.len()
    );
    assert!(
        plain(&told) == plain(&expected),
        "All commands were applied in the order of their proposals. The answers should be \
         {expected:?}. You answered {told:?}."
    );
}

#[test]
fn a_command_is_lost_if_another_takes_its_index() {
    let mut waiting = Waiting::default();
    let ticket = waiting.appended(2, 3);
    let told = waiting.applied(&command(3, 3));
    assert!(
        plain(&told) == [(ticket.0, false)],
        "The command was entry 3 of term 2. Then entry 3 of term 3 was applied: another leader's \
         command at the same index. {ticket:?} should get Lost, but you answered {told:?}. An \
         index alone does not identify an entry."
    );
}

#[test]
fn a_command_is_lost_if_an_empty_entry_takes_its_index() {
    let mut waiting = Waiting::default();
    let ticket = waiting.appended(2, 3);
    let told = waiting.applied(&entry(3, 3, Payload::Empty));
    assert!(
        plain(&told) == [(ticket.0, false)],
        "The command was entry 3 of term 2. A new leader replaced it with its empty entry of term \
         3, and that was applied. {ticket:?} should get Lost, but you answered {told:?}. The empty \
         entry is not a command, but it decides the fate of one."
    );
}

#[test]
fn a_caller_is_told_as_soon_as_its_entry_is_lost() {
    let mut waiting = Waiting::default();
    let here = waiting.appended(2, 5);
    let beyond = waiting.appended(2, 7);
    let told = waiting.applied(&entry(3, 5, Payload::Empty));
    assert!(
        told.len() == 2
            && plain(&told).contains(&(here.0, false))
            && plain(&told).contains(&(beyond.0, false)),
        "Two commands were entries 5 and 7 of term 2. Then entry 5 of term 3 was applied. Both \
         {here:?} and {beyond:?} are lost, but you answered {told:?}. Because terms never decrease \
         along the log, entry 7 will have at least term 3. If no more commands come, there is \
         never an entry 7, and its caller would wait forever."
    );
}

#[test]
fn a_caller_waits_while_its_entry_can_still_be_applied() {
    let mut waiting = Waiting::default();
    let (old, new) = (waiting.appended(2, 5), waiting.appended(3, 6));
    let told = waiting.applied(&entry(3, 5, Payload::Empty));
    assert!(
        plain(&told) == [(old.0, false)],
        "The commands were entry 5 of term 2 and entry 6 of term 3. Then entry 5 of term 3 was \
         applied. Only {old:?} is lost, because {new:?} comes next. You answered {told:?}."
    );
    let told = waiting.applied(&command(3, 6));
    assert!(
        plain(&told) == [(new.0, true)],
        "Then entry 6 of term 3 was applied, which belongs to {new:?}. You answered {told:?}."
    );
}
