//! Tests what a loop stores, in what order, and that it always terminates.

use std::sync::{Arc, Mutex, PoisonError};

use ch01_single_node_cluster::{NODE, config, start};
use ex01_single_node_cluster::ready_loop::{lead, turn};
use raft_kernel::{
    Change, ConfChange, Event, HardState, MemoryStorage, RawNode, Role, Storage as _,
};

/// Longer than any election timeout.
const MAX_TICKS: u32 = 50;

/// A node that became the leader with the student's loop.
fn leader() -> (RawNode<MemoryStorage>, MemoryStorage, u32) {
    let (mut raft, storage) = start(1).expect("a new node");
    match lead(&mut raft, &storage, MAX_TICKS) {
        Ok(ticks) => (raft, storage, ticks),
        Err(error) => panic!(
            "lead() gave up, or turn() returned an error: {error}. A single node becomes the \
             leader after at most 19 ticks."
        ),
    }
}

#[test]
fn a_single_node_leads_after_its_election_timeout() {
    let (raft, _, ticks) = leader();
    assert!(
        raft.role() == Role::Leader,
        "lead() returned while the node was a {}. Return when raft.role() is Role::Leader.",
        raft.role()
    );
    let (mut reference, storage) = start(1).expect("a new node");
    let mut expected = 0;
    loop {
        while reference.has_ready() {
            ch01_single_node_cluster::turn(&mut reference, &storage).expect("a turn");
        }
        if reference.role() == Role::Leader {
            break;
        }
        reference.tick().expect("a tick");
        expected += 1;
    }
    assert!(
        ticks == expected,
        "lead() returned {ticks} ticks, but the chapter's loop needs {expected}. A tick is one \
         call of raft.tick(). Turn the loop until has_ready() is false before the next tick: \
         unfinished work delays an election."
    );
}

#[test]
fn no_work_is_left_when_lead_returns() {
    let (raft, storage, _) = leader();
    assert!(
        !raft.has_ready(),
        "lead() returned, but the engine still has work for you. Turn the loop until has_ready() \
         is false: one turn often leads to the next."
    );
    let last = storage.last_index().expect("an index");
    assert!(
        last == 2,
        "The stored log should end at entry 2: one entry is from bootstrap, and one is the \
         leader's empty entry. It ends at {last}. Do you append ready.append.entries in every \
         turn?"
    );
}

#[test]
fn the_hard_state_is_stored() {
    let (_, storage, _) = leader();
    let stored = storage.hard_state();
    let expected = HardState {
        term: 2,
        vote: Some(NODE),
        commit: 2,
    };
    assert!(
        stored == expected,
        "The leader of term 2 should have stored {expected:?}. The storage contains {stored:?}. \
         Entries are not the only thing to store. Without its hard state, a node could vote twice \
         in the same term after a crash."
    );
}

#[test]
fn a_vote_is_stored_before_it_counts() {
    let storage = MemoryStorage::new();
    let seen = Arc::new(Mutex::new(None));
    let (watched, note) = (storage.clone(), Arc::clone(&seen));
    let on_event = move |event: Event| {
        if let Event::BecameRole {
            role: Role::Leader, ..
        } = event
        {
            *note.lock().unwrap_or_else(PoisonError::into_inner) = Some(watched.hard_state());
        }
    };
    let mut raft = RawNode::with_events(&config(1), storage.clone(), on_event).expect("a new node");
    raft.bootstrap([(NODE, "")]).expect("a new cluster");
    let outcome = lead(&mut raft, &storage, MAX_TICKS);
    let seen = *seen.lock().unwrap_or_else(PoisonError::into_inner);
    let Some(stored) = seen else {
        panic!("The node never became the leader: {outcome:?}.");
    };
    assert!(
        stored.vote == Some(NODE) && stored.term == 2,
        "When the node became the leader, the storage contained {stored:?}: the vote that made it \
         the leader was not stored. advance() does not do the work. It tells the engine that you \
         have done everything, and the engine relies on it. So it comes last."
    );
}

#[test]
fn a_committed_configuration_change_takes_effect() {
    let (mut raft, storage, _) = leader();
    let change = ConfChange::single(Change::AddLearner(2));
    raft.propose_conf_change(change)
        .expect("the leader accepts the change");
    // The new learner does not exist, so there is a message for it in every turn.
    for _ in 0..10 {
        if raft.has_ready() {
            turn(&mut raft, &storage).expect("a turn of the loop");
        }
    }
    let learners = raft.status().config.learners;
    assert!(
        learners.iter().any(|id| id == 2),
        "A committed change makes node 2 a learner, but the engine has no learner. It does not \
         read committed changes by itself: the loop passes them to apply_conf_change. Only the \
         bootstrap change takes effect without the loop."
    );
}

#[test]
fn lead_gives_up_on_a_node_that_can_never_lead() {
    // The node was not bootstrapped and has not joined a cluster, so it has no vote.
    let storage = MemoryStorage::new();
    let raft = RawNode::new(&config(1), storage.clone());
    let outcome = lead(&mut raft.expect("a new node"), &storage, MAX_TICKS);
    assert!(
        outcome.is_err(),
        "This node is in no configuration and can never become the leader, but lead() returned \
         {outcome:?}. It should return an error after {MAX_TICKS} ticks."
    );
}
