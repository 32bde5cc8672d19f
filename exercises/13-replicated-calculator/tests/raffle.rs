//! Applies the same commands to several copies of the student's raffle.

use std::collections::BTreeMap;

use ex13_replicated_calculator::raffle::{Command, Raffle};
use raft_node::StateMachine;

/// Enough guests that two nodes agree by chance only once in billions of runs.
const GUESTS: usize = 20;

fn enter(raffle: &mut Raffle, name: &str) {
    let winner: Option<String> = raffle.apply(Command::Enter(name.to_owned()));
    assert!(
        winner.is_none(),
        "{name} entered the raffle, and apply() returned {winner:?}. Nobody wins before a draw."
    );
}

fn names() -> Vec<String> {
    (1..=GUESTS)
        .map(|number| format!("guest {number}"))
        .collect()
}

#[test]
fn every_guest_wins_once() {
    let mut raffle = Raffle::default();
    for name in ["Ann", "Bob", "Eve"] {
        enter(&mut raffle, name);
    }
    let drawn = [(); 4].map(|()| raffle.apply(Command::draw()));
    let mut sorted = drawn.clone();
    sorted.sort();
    let all = ["Ann", "Bob", "Eve"].map(|name| Some(name.to_owned()));
    assert!(
        sorted[0].is_none() && sorted[1..] == all && drawn[3].is_none(),
        "Ann, Bob and Eve were in the raffle. Four draws returned {drawn:?}. The winner leaves the \
         raffle, and the fourth time it is empty."
    );
}

/// How often each guest wins the first draw.
fn wins(entries: &[&str]) -> BTreeMap<String, u32> {
    let mut wins = BTreeMap::new();
    for _ in 0..400 {
        let mut raffle = Raffle::default();
        for name in entries {
            enter(&mut raffle, name);
        }
        let winner: Option<String> = raffle.apply(Command::draw());
        *wins.entry(winner.unwrap_or_default()).or_default() += 1;
    }
    wins
}

#[test]
fn every_guest_can_win_first() {
    let wins = wins(&["Ann", "Bob", "Eve"]);
    // With equal chances, the probability that a guest wins fewer than 60 of 400 draws is below 1
    // in 10^15.
    let is_fair = wins.len() == 3 && wins.values().all(|count| *count >= 60);
    assert!(
        is_fair,
        "Ann, Bob and Eve took part in 400 raffles. These are their wins: {wins:?}. All of them \
         should have the same chance. A state machine must not create a random number, but it may \
         use one. The command can carry a random number."
    );
}

#[test]
fn entering_again_does_not_change_the_chances() {
    let mut entries = vec!["Ann"; 9];
    entries.push("Bob");
    let wins = wins(&entries);
    let bob = wins.get("Bob").copied().unwrap_or_default();
    assert!(
        bob >= 120,
        "Ann entered nine times, and Bob once. Of 400 raffles, Bob won {bob}. He should win about \
         200. A client that gets no answer repeats its request, and that must not change the \
         chances."
    );
}

#[test]
fn all_nodes_have_the_same_winners() {
    let mut nodes = [(); 3].map(|()| Raffle::default());
    for name in names() {
        for node in &mut nodes {
            enter(node, &name);
        }
    }
    for draw in 1..=GUESTS {
        let command = Command::draw();
        let winners = nodes.each_mut().map(|node| node.apply(command.clone()));
        let [one, two, three]: &[Option<String>; 3] = &winners;
        assert!(
            one == two && two == three,
            "{GUESTS} guests are in the raffle. In draw {draw}, the three nodes have these \
             winners: {winners:?}. apply() runs on every node, so a random number, the clock or a \
             file gives each node a different result. A HashSet iterates in a different order on \
             each node, and so does a HashMap."
        );
    }
}

#[test]
fn a_node_from_a_snapshot_has_the_same_winners() {
    let mut node = Raffle::default();
    for name in names() {
        enter(&mut node, &name);
    }
    for draw in 1..=GUESTS {
        let snapshot = serde_json::to_vec(&node).expect("a raffle can be serialized");
        let mut started: Raffle = match serde_json::from_slice(&snapshot) {
            Ok(raffle) => raffle,
            Err(error) => panic!("a node cannot start from its own snapshot: {error}"),
        };
        let command = Command::draw();
        let winner: Option<String> = node.apply(command.clone());
        let other: Option<String> = started.apply(command);
        assert!(
            winner == other,
            "In draw {draw}, a node that was running has the winner {winner:?}. A node that has \
             just started from a snapshot has {other:?}. Everything that decides who wins must be \
             in the snapshot, or be rebuilt from it."
        );
    }
}
