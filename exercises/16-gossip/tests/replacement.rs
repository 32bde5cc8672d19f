//! Checks the choice of a replacement in clusters with different faults.

use ex16_gossip::replacement::Health::{Away, Behind, Lost, Ready};
use ex16_gossip::replacement::{Health, Member, replacement};

/// Calls `replacement` with members numbered from 1: first the voters, then the learners.
fn decide(voters: &[(char, Health)], learners: &[(char, Health)]) -> Option<(u64, u64)> {
    let all = voters.iter().chain(learners).zip(1..);
    let all: Vec<Member> = all
        .map(|(&(zone, health), id)| Member { id, zone, health })
        .collect();
    let (voters, learners) = all.split_at(voters.len());
    replacement(voters, learners)
}

#[test]
fn only_a_ready_learner_gets_a_vote() {
    let change = decide(
        &[('a', Ready), ('b', Ready), ('c', Lost)],
        &[('c', Behind), ('a', Ready)],
    );
    assert!(
        change == Some((3, 5)),
        "Voter 3 is lost. Learner 4 is behind, and learner 5 is ready. You return {change:?}. A \
         voter that lacks the log cannot acknowledge new entries, whatever its zone."
    );
}

#[test]
fn the_old_voters_need_a_majority() {
    let change = decide(&[('a', Ready), ('b', Away), ('c', Lost)], &[('c', Ready)]);
    assert!(
        change.is_none(),
        "Voter 1 is ready, 2 is away, and 3 is lost. You return {change:?}. The old voters must \
         commit the change, and a learner cannot help them."
    );
}

#[test]
fn half_is_not_a_majority() {
    let change = decide(
        &[('a', Ready), ('b', Ready), ('c', Lost), ('c', Lost)],
        &[('c', Ready)],
    );
    assert!(
        change.is_none(),
        "Two of four voters are lost. You return {change:?}. A majority of four is three."
    );
}

#[test]
fn the_zones_stay_balanced() {
    let change = decide(
        &[('a', Ready), ('b', Ready), ('c', Lost)],
        &[('a', Ready), ('c', Ready), ('c', Ready)],
    );
    assert!(
        change == Some((3, 5)),
        "The voters are in the zones a, b and c, and the one in c is lost. Learner 4 is in a; 5 \
         and 6 are in c. You return {change:?}. Zone c has no working voter, so choose 5."
    );
}
