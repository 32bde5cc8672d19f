//! Membership changes (dissertation, chapter 4).
//!
//! Only one change can be in progress at a time, and each change is a log entry. Adding or removing
//! a single voter takes one step (4.1). Larger changes use a joint configuration, in which
//! decisions need two majorities (4.3). A change takes effect when it is applied.

use crate::network::server::MachineFate;
use crate::network::words::{accepted, append, message, vote, vote_request};
use crate::network::{Network, asynchronous, plain};
use raft_kernel::{
    CampaignRefusal, Change, ConfChange, Config, Entry, Event, Message, MessageBody, NodeId,
    Proposed, Role, Transition,
};

fn voters(network: &mut Network, id: NodeId) -> Vec<NodeId> {
    network.status(id).config.conf_state().voters
}

fn is_joint(network: &mut Network, id: NodeId) -> bool {
    network.status(id).config.voters.is_joint()
}

fn explicit(changes: Vec<Change>) -> ConfChange {
    ConfChange {
        transition: Transition::JointExplicit,
        changes,
        ..ConfChange::default()
    }
}

fn add_voter(id: NodeId) -> ConfChange {
    ConfChange::single(Change::AddVoter(id))
}

#[test]
fn a_new_voter_receives_the_log_and_counts_towards_a_majority() {
    let mut network = Network::of(1);
    network.elect(1);
    network.propose(1, "a");
    network.add(plain(2));
    network.change(1, add_voter(2));
    network.tick_all(2);
    assert_eq!(network.commands(2), ["a"]);
    network.cut(1, 2);
    network.propose(1, "b");
    assert_eq!(network.commands(1), ["a"], "one of two is not a majority");
    network.heal();
    network.tick_all(3);
    assert_eq!(network.commands(2), ["a", "b"]);
}

#[test]
fn a_learner_receives_the_log_but_does_not_count_towards_a_majority() {
    let mut network = Network::of(1);
    network.elect(1);
    network.add(plain(2));
    network.change(1, ConfChange::single(Change::AddLearner(2)));
    network.tick_all(2);
    network.isolate(2);
    network.propose(1, "a");
    assert_eq!(network.commands(1), ["a"]);
    network.heal();
    network.tick_all(3);
    assert_eq!(network.commands(2), ["a"]);
}

/// trap 20: the guard is that `handle_vote_request` does not check whether this node is a voter.
/// Node 3 was promoted to a voter, but does not know it yet. Without its vote, no leader can be
/// elected.
#[test]
fn a_learner_that_does_not_know_about_its_promotion_votes() {
    let mut network = Network::with_learner(2);
    let answers = network.hear(message(2, 3, 5, vote_request((4, 4))));
    assert_eq!(answers, [message(3, 2, 5, vote(true))]);
}

/// trap 21: the guard is `has_unapplied_conf_change` in `campaign_refusal`.
#[test]
fn a_node_starts_no_election_before_it_has_applied_every_committed_change() {
    let mut network = Network::with(3, asynchronous);
    network.server(1).holds_applies = true;
    let change = Entry {
        term: 1,
        index: 2,
        payload: ConfChange::single(Change::Remove(1)).into(),
    };
    network.hear(message(2, 1, 1, append((1, 1), 2, &[change])));
    network.take_events(1);
    network.campaign(1);
    assert_eq!((network.role(1), network.term(1)), (Role::Follower, 1));
    let refusal = Event::CampaignRefused(CampaignRefusal::UnappliedConfChange);
    assert_eq!(network.take_events(1), [refusal]);
}

/// trap 22: the guard is `conf_change_refusal`.
#[test]
fn a_second_concurrent_change_becomes_an_empty_entry() {
    let mut network = Network::with(3, asynchronous);
    network.elect(1);
    network.server(1).holds_applies = true;
    network.change(1, ConfChange::single(Change::Remove(3)));
    network.take_events(1);
    let second = network.change(1, ConfChange::single(Change::Remove(2)));
    assert_eq!(second, Proposed::Appended { term: 2, index: 4 }, "no error");
    let why = "an earlier change is not applied yet";
    let refusal = Event::RefusedConfChange { index: 4, why };
    assert!(network.take_events(1).contains(&refusal));
    network.server(1).holds_applies = false;
    network.settle();
    assert_eq!(voters(&mut network, 1), [1, 2]);
    network.change(1, ConfChange::single(Change::Remove(2)));
    assert_eq!(
        voters(&mut network, 1),
        [1],
        "the second change is accepted after the first"
    );
}

/// trap 22: the guard is `pending_conf_index` in `become_leader`. The uncommitted entries in the
/// log of a new leader may contain a configuration change.
#[test]
fn a_new_leader_refuses_changes_until_it_has_applied_its_whole_log() {
    let mut network = Network::of(3);
    network.elect(1);
    network.cut(1, 2);
    network.cut(1, 3);
    network
        .node(2)
        .step(message(
            1,
            2,
            2,
            append(
                (2, 2),
                2,
                &[Entry {
                    term: 2,
                    index: 3,
                    payload: ConfChange::single(Change::Remove(3)).into(),
                }],
            ),
        ))
        .unwrap();
    network.node(2).campaign().unwrap();
    network.answers(2);
    network.hear(message(3, 2, 3, vote(true)));
    assert_eq!(network.role(2), Role::Leader);
    network.take_events(2);
    let _ = network
        .node(2)
        .propose_conf_change(ConfChange::single(Change::Remove(1)));
    let why = "an earlier change is not applied yet";
    let refusal = Event::RefusedConfChange { index: 5, why };
    assert!(network.take_events(2).contains(&refusal));
}

/// trap 25: the guard is in `switch_to`.
#[test]
fn a_removed_leader_steps_down_and_stops_sending() {
    let mut network = Network::of(3);
    network.elect(1);
    network.change(1, ConfChange::single(Change::Remove(1)));
    assert_eq!(network.role(1), Role::Follower);
    for _ in 0..100 {
        network.tick(1);
    }
    assert_eq!(network.answers(1), [], "neither heartbeats nor elections");
    network.elect(2);
    network.propose(2, "a");
    assert_eq!(network.commands(3), ["a"]);
}

/// trap 25: the guard is the check of `progress` in `may_propose`. A removed leader that is
/// configured not to step down remains the leader, but accepts no proposals.
#[test]
fn a_removed_leader_that_does_not_step_down_accepts_no_proposals() {
    let mut network = Network::with(3, |id| Config {
        step_down_on_removal: false,
        ..plain(id)
    });
    network.elect(1);
    network.change(1, ConfChange::single(Change::Remove(1)));
    assert_eq!(network.role(1), Role::Leader);
    let refused = network.node(1).propose("a").unwrap_err();
    assert_eq!(
        refused.to_string(),
        "proposal dropped: this leader has been removed from the cluster"
    );
}

/// trap 25 in a cluster of two: the remaining node commits entries alone.
#[test]
fn either_of_two_voters_can_be_removed() {
    for removed in [1, 2] {
        let mut network = Network::of(2);
        network.elect(1);
        network.change(1, ConfChange::single(Change::Remove(removed)));
        network.isolate(removed);
        let stays = 3 - removed;
        if removed == 1 {
            network.elect(stays);
        }
        network.propose(stays, "a");
        assert_eq!(network.commands(stays), ["a"]);
    }
}

#[test]
fn in_a_joint_configuration_both_majorities_must_agree() {
    let mut network = Network::of(3);
    network.elect(1);
    network.add(plain(4));
    network.add(plain(5));
    network.change(
        1,
        explicit(vec![
            Change::Remove(2),
            Change::Remove(3),
            Change::AddVoter(4),
            Change::AddVoter(5),
        ]),
    );
    network.tick_all(3);
    assert!(is_joint(&mut network, 5));
    network.partition(&[&[1, 4, 5], &[2, 3]]);
    network.propose(1, "a");
    assert_eq!(
        network.commands(1),
        [""; 0],
        "the new majority alone commits nothing"
    );
    network.heal();
    network.tick_all(3);
    network.partition(&[&[1, 2, 3], &[4, 5]]);
    network.propose(1, "b");
    assert_eq!(network.commands(1), ["a"], "neither does the old majority");
    network.heal();
    network.tick_all(3);
    assert_eq!(network.commands(1), ["a", "b"]);
    network.change(1, ConfChange::leave_joint());
    assert_eq!(voters(&mut network, 4), [1, 4, 5]);
    assert!(!is_joint(&mut network, 1));
}

#[test]
fn the_joint_configuration_of_a_large_change_is_left_automatically() {
    let mut network = Network::of(3);
    network.elect(1);
    let change = ConfChange {
        changes: vec![Change::Remove(2), Change::Remove(3)],
        ..ConfChange::default()
    };
    network.change(1, change);
    assert_eq!(voters(&mut network, 1), [1]);
    assert!(!is_joint(&mut network, 1));
}

/// trap 23: the guard is `pending_conf_index` in `leave_joint_automatically`. Entries that are
/// applied while the proposal is pending must not trigger another proposal.
#[test]
fn leaving_a_joint_configuration_is_proposed_only_once() {
    let mut network = Network::with(1, |id| Config {
        max_applying_bytes: 0,
        ..plain(id)
    });
    network.elect(1);
    let change = ConfChange {
        changes: vec![Change::Update(1), Change::Update(1)],
        ..ConfChange::default()
    };
    network.node(1).propose_conf_change(change).unwrap();
    network.node(1).propose("a").unwrap();
    network.settle();
    assert_eq!(
        network.commit(1),
        5,
        "an empty entry, the change, 'a', and the leave-joint change"
    );
}

/// trap 23: the guard is the call to `leave_joint_automatically` in `tick_as_leader`. A leader
/// cannot propose anything during a leadership transfer, so it must try again when the transfer is
/// abandoned.
#[test]
fn a_joint_configuration_is_left_after_an_abandoned_transfer() {
    let mut network = Network::with(3, asynchronous);
    network.elect(1);
    network.server(1).holds_applies = true;
    let change = ConfChange {
        changes: vec![Change::Update(2), Change::Update(3)],
        ..ConfChange::default()
    };
    network.change(1, change);
    network.drop_when(|message| message.body == MessageBody::TimeoutNow);
    network.node(1).transfer_leader(2).unwrap();
    network.server(1).holds_applies = false;
    network.settle();
    assert!(is_joint(&mut network, 1));
    network.tick_all(12);
    assert_eq!(network.role(1), Role::Leader);
    assert!(!is_joint(&mut network, 1), "the transfer was abandoned");
}

/// trap 23: the leader changes while the configuration is joint.
#[test]
fn a_new_leader_leaves_the_joint_configuration_of_its_predecessor() {
    let mut network = Network::of(3);
    network.elect(1);
    let mut kept_back = false;
    // The previous leader's proposal to leave the joint configuration is lost, and so are all later
    // messages.
    network.drop_when(move |message| {
        let is_leave = |entry: &Entry| entry.conf_change().is_some_and(ConfChange::is_leave_joint);
        if let MessageBody::AppendEntries { entries, .. } = &message.body {
            kept_back |= entries.iter().any(is_leave);
        }
        kept_back
    });
    let change = ConfChange {
        changes: vec![Change::Update(2), Change::Update(3)],
        ..ConfChange::default()
    };
    network.change(1, change);
    network.isolate(1);
    network.drop_when(|_| false);
    network.tick_all(1);
    network.elect(2);
    network.settle();
    assert!(!is_joint(&mut network, 2));
}

/// trap 24: the guard is `abort_transfer_to_non_voter`.
#[test]
fn a_transfer_to_a_node_that_loses_its_vote_is_abandoned() {
    let mut network = Network::with(3, asynchronous);
    network.elect(1);
    network.server(1).holds_applies = true;
    network.change(1, ConfChange::single(Change::Remove(3)));
    network.drop_when(|message| message.body == MessageBody::TimeoutNow);
    network.node(1).transfer_leader(3).unwrap();
    assert_eq!(network.status(1).transferee, Some(3));
    network.server(1).holds_applies = false;
    network.settle();
    assert_eq!(network.status(1).transferee, None);
    network.propose(1, "a");
}

/// trap 26: the guard is `is_leave_joint`.
#[test]
fn a_change_without_steps_leaves_the_joint_configuration() {
    assert!(ConfChange::default().is_leave_joint());
    assert!(
        ConfChange::leave_joint()
            .with_context("why")
            .is_leave_joint()
    );
    assert!(!explicit(vec![]).is_leave_joint());
    let mut network = Network::of(3);
    network.elect(1);
    network.change(1, explicit(vec![Change::Remove(3)]));
    assert!(is_joint(&mut network, 1));
    network.change(1, ConfChange::default());
    assert!(!is_joint(&mut network, 2));
    assert_eq!(voters(&mut network, 2), [1, 2]);
}

#[test]
fn a_configuration_that_is_not_joint_cannot_be_left() {
    let mut network = Network::of(3);
    network.elect(1);
    network.take_events(1);
    network.change(1, ConfChange::leave_joint());
    let why = "there is no joint configuration to leave";
    let refusal = Event::RefusedConfChange { index: 3, why };
    assert!(network.take_events(1).contains(&refusal));
}

/// A change that removes all voters is invalid on every node.
#[test]
fn the_last_voter_cannot_be_removed() {
    let mut network = Network::of(1);
    network.elect(1);
    network.change(1, ConfChange::single(Change::Remove(1)));
    assert_eq!(voters(&mut network, 1), [1]);
    network.propose(1, "a");
    assert_eq!(network.commands(1), ["a"]);
}

#[test]
fn a_restarted_node_uses_the_configuration_that_it_had_applied() {
    for machine in [MachineFate::Survived, MachineFate::Lost] {
        let mut network = Network::of(3);
        network.elect(1);
        network.change(1, ConfChange::single(Change::Remove(3)));
        network.propose(1, "a");
        network.tick_all(2);
        network.crash(2);
        network.server(2).start(machine);
        network.settle();
        assert_eq!(voters(&mut network, 2), [1, 2], "{machine:?}");
    }
}

/// The leader sends entries to a new node as soon as the change is applied, and counts the new
/// node's responses from then on.
#[test]
fn a_new_node_receives_the_log_without_waiting_for_a_proposal() {
    let mut network = Network::of(1);
    network.elect(1);
    network.node(1).propose_conf_change(add_voter(2)).unwrap();
    let sent = network.answers(1);
    assert!(sent.iter().any(|message| message.to == 2), "{sent:?}");
    network.hear(message(2, 1, 2, accepted(3)));
    assert_eq!(network.status(1).progress[&2].match_index, 3);
}

/// The guard is in `switch_to`: after a change, entries may be committed because fewer voters are
/// needed. This also applies if the leader has lost its own vote. Nothing else would commit the
/// entry, because node 3 has already acknowledged everything.
#[test]
fn a_leader_without_a_vote_commits_entries_that_gain_a_majority() {
    let mut network = Network::with(3, |id| Config {
        step_down_on_removal: false,
        max_uncommitted_bytes: 0,
        ..plain(id)
    });
    network.elect(1);
    network.change(1, ConfChange::single(Change::AddLearner(1)));
    let leaving = ConfChange {
        transition: Transition::JointExplicit,
        changes: vec![Change::Remove(2)],
        ..ConfChange::default()
    };
    network.change(1, leaving);
    // Node 2 has the entry that leaves the joint configuration, but not the command that follows
    // it.
    network
        .node(1)
        .propose_conf_change(ConfChange::leave_joint())
        .unwrap();
    let sent = network.answers(1);
    network.node(1).propose("a").unwrap();
    let command = network.answers(1);
    let to = |id| move |message: &&Message| message.to == id;
    let to_3: Vec<_> = sent.iter().chain(&command).filter(to(3)).cloned().collect();
    let answers: Vec<_> = to_3.into_iter().flat_map(|m| network.hear(m)).collect();
    for answer in answers {
        network.hear(answer);
    }
    let to_2: Vec<_> = sent.iter().filter(to(2)).cloned().collect();
    let answers: Vec<_> = to_2.into_iter().flat_map(|m| network.hear(m)).collect();
    for answer in answers {
        network.hear(answer);
    }
    assert_eq!(network.commands(1), ["a"]);
}
