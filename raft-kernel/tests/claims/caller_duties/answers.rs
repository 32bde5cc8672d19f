//! Answers to clients.

use std::collections::BTreeSet;

use raft_kernel::{Change, ConfChange, Config, Entry, Proposed, Term};

use super::{LONG, voters};
use crate::network::Network;

/// Decides whether a proposal has succeeded, given the entry that was applied at its index and the
/// term in which it was proposed.
type Check = fn(&Entry, Term) -> bool;

/// Returns whether node 1, which has applied the proposal's index, tells the client "done".
fn reports_success(network: &mut Network, proposed: Proposed, check: Check) -> bool {
    let Proposed::Appended { term, index } = proposed else {
        panic!("node 1 was not the leader");
    };
    let server = network.server(1);
    assert!(server.machine.applied >= index);
    check(server.shadow.entry(index).unwrap(), term)
}

/// Node 1 commits "kept". Then it is cut off, and the next leader replaces its proposal "lost".
/// Returns which of the two it reports as done.
fn lose_a_proposal(check: Check) -> [bool; 2] {
    let mut network = Network::of(3);
    network.elect(1);
    let kept = network.propose(1, "kept");
    network.isolate(1);
    let lost = network.propose(1, "lost");
    network.elect(2);
    network.heal();
    network.tick_all(1);
    assert_eq!(network.commands(1), ["kept"]);
    [kept, lost].map(|proposed| reports_success(&mut network, proposed, check))
}

/// D15.
#[test]
fn a_lost_proposal_looks_successful_unless_the_term_is_compared() {
    assert_eq!(lose_a_proposal(|_, _| true), [true, true]);
    assert_eq!(lose_a_proposal(|it, term| it.term == term), [true, false]);
}

/// The leader is asked to remove nodes 4 and 3 at the same time, so it refuses the second change.
/// Returns which of the two it reports as done.
fn refuse_a_change(check: Check) -> [bool; 2] {
    let mut network = Network::of(4);
    network.elect(1);
    let proposals = [4, 3].map(|id| {
        let removal = ConfChange::single(Change::Remove(id));
        network.node(1).propose_conf_change(removal).unwrap()
    });
    network.settle();
    assert_eq!(voters(&mut network, 1), [1, 2, 3]);
    proposals.map(|proposed| reports_success(&mut network, proposed, check))
}

/// D15.
#[test]
fn a_refused_change_looks_successful_unless_its_entry_is_checked() {
    let by_term = refuse_a_change(|entry, term| entry.term == term);
    assert_eq!(by_term, [true, true]);

    let by_entry =
        refuse_a_change(|entry, term| entry.term == term && entry.conf_change().is_some());
    assert_eq!(by_entry, [true, false]);
}

/// Node 1 replicates a payment, but hears no answer. The client times out, and sends the same
/// payment to the next leader. Returns how many payments the state machine has made.
fn retry_after_a_timeout(payments: fn(Vec<String>) -> usize) -> usize {
    let mut network = Network::of(3);
    network.elect(1);
    network.drop_when(|message| message.to == 1);
    network.propose(1, "client 7, request 1: pay");
    network.tick_all(5);
    assert!(network.commands(1).is_empty(), "the client has no answer");

    network.elect(2);
    network.propose(2, "client 7, request 1: pay");
    payments(network.commands(2))
}

/// D16.
#[test]
fn a_retry_counts_twice_unless_the_state_machine_recognises_it() {
    let for_each_entry = |commands: Vec<String>| commands.len();
    assert_eq!(retry_after_a_timeout(for_each_entry), 2);

    let for_each_request = |commands| BTreeSet::from_iter(commands).len();
    assert_eq!(retry_after_a_timeout(for_each_request), 1);
}

/// Client 7 opens a session and pays, but hears no answer. Its session expires before its retry
/// commits. Returns how many payments a state machine makes that `admits` a command, given whether
/// it knows the session.
fn retry_after_an_expiry(admits: fn(bool) -> bool) -> usize {
    let mut network = Network::of(3);
    network.elect(1);
    for command in ["open", "request 1: pay", "expire", "request 1: pay"] {
        network.propose(1, command);
    }

    let mut session = None;
    let mut payments = 0;
    for command in network.commands(1) {
        match command.as_str() {
            "open" => session = Some(BTreeSet::new()),
            "expire" => session = None,
            _ if admits(session.is_some()) => {
                payments += usize::from(session.get_or_insert_default().insert(command));
            }
            _ => {}
        }
    }
    payments
}

/// D16.
#[test]
fn a_late_retry_counts_twice_unless_a_forgotten_session_is_refused() {
    assert_eq!(retry_after_an_expiry(|_| true), 2);
    assert_eq!(retry_after_an_expiry(|is_known| is_known), 1);
}

/// The leader is cut off for good, and then accepts "x". If it has no answer after `deadline`
/// ticks, the client turns to the next leader. Returns whether "x" is applied anywhere in 1000
/// ticks.
fn wait_on_a_deposed_leader(deadline: Option<u32>) -> bool {
    let mut network = Network::with(3, Config::new);
    network.elect(1);
    network.isolate(1);
    network.propose(1, "x");
    for tick in 0..1000 {
        if Some(tick) == deadline {
            network.propose(network.leader().unwrap(), "x");
        }
        network.tick_all(1);
    }
    (1..=3).any(|id| network.commands(id) == ["x"])
}

/// D16.
#[test]
fn a_client_waits_forever_unless_its_request_has_a_deadline() {
    assert!(!wait_on_a_deposed_leader(None));
    assert!(wait_on_a_deposed_leader(Some(LONG)));
}
