//! The named scenarios.
//!
//! A scenario steers the cluster towards a situation and leaves the verdict to the judge, or to a
//! wait for progress. If an engine's design avoids the situation, the scenario goes on regardless.
//! Each is followed by a recovery of the whole cluster.

mod first_heartbeat;
mod redirects;
mod steps;
mod waiting_clients;

use std::collections::BTreeMap;

use course_api::NodeId;

use crate::Stage;
use crate::cluster::{Action, Envelope};
use crate::judge::{Request, Role};
use crate::message::Message;
use crate::rule::Verdict;
use crate::simulation::{Recovery, Simulation};

type Sim<'a> = Simulation<'a>;

pub(crate) struct Scenario {
    pub(crate) stage: Stage,
    pub(crate) name: &'static str,
    pub(crate) size: u64,
    /// What an engine that passes has shown.
    pub(crate) claim: &'static str,
    pub(crate) script: fn(&mut Sim<'_>) -> Verdict,
}

const fn scenario(
    stage: Stage,
    name: &'static str,
    size: u64,
    script: fn(&mut Sim<'_>) -> Verdict,
    claim: &'static str,
) -> Scenario {
    Scenario {
        stage,
        name,
        size,
        claim,
        script,
    }
}

#[rustfmt::skip]
pub(crate) const SCENARIOS: &[Scenario] = {
    use Stage::{Clients, Elections, Persistence, Replication, Safety, Snapshots};
    &[
        scenario(Elections, "first-election", 3, first_election, "three nodes elect a leader and keep it"),
        scenario(Elections, "leader-fails", 3, leader_fails, "a lost leader is replaced, and steps down"),
        scenario(Elections, "two-candidates", 3, two_candidates, "only one candidate wins a term"),
        scenario(Elections, "split-vote", 3, split_vote, "a split vote does not repeat for ever"),
        scenario(Elections, "half-the-votes", 4, half_the_votes, "half of the nodes elect nobody"),
        scenario(Elections, "late-votes", 5, late_votes, "votes count only in their own term"),
        scenario(Elections, "old-terms", 3, old_terms, "messages from old terms change nothing"),
        scenario(Replication, "commands", 3, commands, "all nodes apply commands in order"),
        scenario(Replication, "catch-up", 3, catch_up, "a follower gets the entries that it missed"),
        scenario(Replication, "no-majority", 4, no_majority, "half of the nodes commit nothing"),
        scenario(Replication, "diverging-logs", 3, diverging_logs, "conflicting entries are replaced"),
        scenario(Replication, "late-requests", 3, late_requests, "a late request deletes nothing"),
        scenario(Replication, "leader-returns", 5, leader_returns, "a re-elected leader counts afresh"),
        scenario(Replication, "long-log", 3, long_log, "a repair can take several messages"),
        scenario(Safety, "stale-candidate", 3, stale_candidate, "a node that lacks a commit cannot win"),
        scenario(Safety, "longer-log", 3, longer_log, "a later term beats a longer log"),
        scenario(Safety, "shorter-log", 3, shorter_log, "a shorter log with a later term can win"),
        scenario(Safety, "figure-8", 3, |sim| figure_8(sim, 1), "old entries are not committed by counting"),
        scenario(Safety, "figure-8-long", 3, figure_8_long, "the same holds for a long log"),
        scenario(Persistence, "voter-restarts", 3, voter_restarts, "a vote survives a restart"),
        scenario(Persistence, "all-restart", 3, all_restart, "commands survive a restart of all nodes"),
        scenario(Persistence, "repair-survives", 3, repair_survives, "a repaired log survives a restart"),
        scenario(Persistence, "mid-call", 3, mid_call, "a node can crash between any two outputs"),
        scenario(Snapshots, "compaction", 3, compaction, "a snapshot replaces the applied entries"),
        scenario(Snapshots, "far-behind", 3, far_behind, "a follower catches up from a snapshot"),
        scenario(Snapshots, "from-snapshot", 3, from_snapshot, "nodes restart from their snapshots"),
        scenario(Snapshots, "late-snapshot", 3, late_snapshot, "late messages take no node back"),
        scenario(Snapshots, "snapshot-conflict", 3, snapshot_conflict, "a snapshot replaces a conflicting log"),
        scenario(Snapshots, "snapshot-prefix", 3, snapshot_prefix, "entries after a snapshot are kept"),
        scenario(Snapshots, "late-response", 3, late_response, "a response is about the snapshot that was sent"),
        scenario(Clients, "retry", 3, retry, "a retried command takes effect once"),
        scenario(Clients, "retry-elsewhere", 3, retry_elsewhere, "a new leader is found, and recognises a retry"),
        scenario(Clients, "retry-after-snapshot", 3, retry_after_snapshot, "sessions survive in snapshots"),
        scenario(Clients, "deposed-leader", 3, deposed_leader, "a deposed leader answers no read"),
        scenario(Clients, "new-leader-reads", 3, new_leader_reads, "a new leader's first read is fresh"),
    ]
};

fn is_vote_request(envelope: &Envelope) -> bool {
    envelope.message.role() == Some(Role::Candidate)
}

fn is_vote(envelope: &Envelope) -> bool {
    matches!(*envelope.message, Message::RequestVoteResponse(_))
}

fn is_snapshot(envelope: &Envelope) -> bool {
    matches!(*envelope.message, Message::InstallSnapshot(_))
}

fn first_election(sim: &mut Sim<'_>) -> Verdict {
    sim.check_first_heartbeats()
}

fn leader_fails(sim: &mut Sim<'_>) -> Verdict {
    let mut others = sim.all();
    let leader = sim.recover(&others)?;
    others.retain(|node| *node != leader);
    sim.recover(&others).map(drop)
}

fn two_candidates(sim: &mut Sim<'_>) -> Verdict {
    sim.connect(&[]);
    sim.campaign(1)?;
    sim.campaign(2)?;
    sim.connect(&[&[1, 3], &[2, 3]]);
    // The follower comes first, so that a mistake of all voters is not blamed on candidates.
    sim.replay(|it| it.to == 3 && is_vote_request(it))?;
    sim.replay(is_vote_request)?;
    sim.settle()?;
    sim.replay(is_vote_request)?;
    sim.settle()?;
    sim.connect(&[&[1, 2, 3]]);
    sim.settle()?;
    repeat_vote_requests(sim)?;
    // A loser that has received the winner's no-op refuses it because of its log, whatever has
    // become of its vote.
    sim.start_over(0)?;
    lose_with_shorter_log(sim)?;
    repeat_vote_requests(sim)
}

/// Lets n3 campaign in a term that n1 wins. It hears from n1, but its log is not repaired.
fn lose_with_shorter_log(sim: &mut Sim<'_>) -> Verdict {
    // Only n1 has its first no-op, so n3 can still pass a pre-vote.
    sim.elect(1, &[1, 2, 3])?;
    sim.connect(&[]);
    sim.campaign(2)?;
    sim.replay(|it| it.to == 3 && is_vote_request(it))?;
    sim.campaign(3)?;
    sim.lead(1, &[1, 2])?;
    for _ in 0..6 {
        if sim.view(3).term < sim.view(1).term {
            sim.campaign(3)?;
        }
    }
    sim.cut.remove(&(1, 3));
    sim.settle()
}

/// Lets the nodes hear nothing but the requests for votes so far. It takes a while, because a node
/// may ignore them soon after a heartbeat, and a leader may step down when nobody responds.
fn repeat_vote_requests(sim: &mut Sim<'_>) -> Verdict {
    let end = sim.now;
    sim.connect(&[]);
    for _ in 0..9 {
        sim.replay(|it| is_vote_request(it) && it.time < end)?;
        sim.run(sim.timeout() / 3)?;
    }
    Ok(())
}

/// Looks for two nodes that happen to draw the same timeout, and lets them time out together.
/// Giving them the same random numbers would be unfair to an engine that seeds its own generator.
fn split_vote(sim: &mut Sim<'_>) -> Verdict {
    const MAX_STEPS: usize = 40_000;
    let (mut seed, mut steps) = (0, 0);
    while steps < MAX_STEPS {
        sim.connect(&[]);
        let mut timeouts = BTreeMap::new();
        for node in sim.all() {
            sim.campaign(node)?;
            let began = sim.now;
            sim.campaign(node)?;
            if let Some(twin) = timeouts.insert(sim.now - began, node) {
                sim.skip(2 * sim.timeout());
                return sim.recover(&[twin, node]).map(drop);
            }
        }
        (seed, steps) = (seed + 1, steps + sim.cluster.records.len());
        sim.start_over(seed)?;
    }
    Ok(())
}

fn half_the_votes(sim: &mut Sim<'_>) -> Verdict {
    sim.connect(&[&[1, 2]]);
    sim.campaign(1)?;
    sim.settle()?;
    sim.replay(is_vote)?;
    sim.settle()
}

fn late_votes(sim: &mut Sim<'_>) -> Verdict {
    // One vote arrives in each of two terms, and one more a term late.
    sim.connect(&[&[1, 2], &[1, 4]]);
    sim.cut.insert((4, 1));
    sim.campaign(1)?;
    sim.settle()?;
    sim.connect(&[&[1, 3]]);
    sim.campaign(1)?;
    sim.settle()?;
    sim.replay(is_vote)?;
    sim.settle()
}

fn old_terms(sim: &mut Sim<'_>) -> Verdict {
    sim.connect(&[]);
    sim.campaign(3)?;
    sim.lead(1, &[1, 2])?;
    sim.lead(2, &[2, 3])?;
    // n1 hears of the new term from a heartbeat, so it has no vote in that term.
    sim.connect(&[&[1, 2, 3]]);
    sim.settle()?;
    sim.replay(|_| true)?;
    // Only responses tell the leader n2 of a newer term, and then the candidate n1.
    sim.lead(3, &[1, 3])?;
    sim.hear_only_responses(2)?;
    let mut followers = sim.all();
    let leader = sim.recover(&followers)?;
    followers.retain(|node| *node != leader);
    sim.recover_as(Recovery {
        repeats_old_requests: true,
        ..sim.final_recovery(&followers)
    })?;
    sim.start_over(1)?;
    sim.connect(&[]);
    (0..10).try_for_each(|_| sim.campaign(3))?;
    sim.drop_if = |it| it.to == 2;
    sim.hear_only_responses(1)
}

fn commands(sim: &mut Sim<'_>) -> Verdict {
    sim.elect_despite_clients()?;
    let leader = sim.recover(&[1, 2, 3])?;
    sim.write(leader, 5)?;
    sim.write(leader % 3 + 1, 1)?;
    sim.finish(&[1, 2, 3])?;
    sim.start_over(0)?;
    sim.lead(1, &[1, 2])?;
    sim.await_commit_under_load(1, 2)
}

fn catch_up(sim: &mut Sim<'_>) -> Verdict {
    sim.lead(1, &[1, 2])?;
    sim.write(1, 4)?;
    sim.lead(2, &[2, 3])?;
    sim.recover(&[2, 3])?;
    sim.finish(&[1, 2, 3])?;
    // This time, no new command prompts the repair.
    sim.start_over(0)?;
    sim.lead(1, &[1, 2])?;
    sim.write(1, 2)?;
    sim.elect(2, &[2, 3])?;
    sim.await_repair(2, 3)
}

fn no_majority(sim: &mut Sim<'_>) -> Verdict {
    sim.lead(1, &[1, 2, 3, 4])?;
    sim.connect(&[&[1, 2]]);
    sim.write(1, 1)?;
    // The answers to old heartbeats say nothing about the new entry.
    sim.replay(|it| it.to == 1)
}

fn diverging_logs(sim: &mut Sim<'_>) -> Verdict {
    sim.diverge(4, 2)?;
    // A new leader begins at the end of its log, where n1 has an entry of another term.
    sim.lead(3, &[2, 3])?;
    sim.connect(&[&[1, 3]]);
    sim.settle()?;
    sim.await_repair(3, 1)?;
    sim.finish(&[1, 2, 3])?;
    // The log of n2 conflicts at the previous entry, is too short, or conflicts with a new one.
    // The order matters: with few entries per message, n1 never sends all of three commands, and
    // the judge cannot trace a deletion across that gap.
    for (on_leader, on_follower) in [(1, 2), (3, 1), (0, 1)] {
        sim.start_over(0)?;
        interrupt_repair(sim, on_leader, on_follower)?;
    }
    // Without a no-op, n1 needs a command. With one, a command could leave such a gap.
    for on_leader in [0, 1] {
        sim.start_over(0)?;
        conflict_within_term(sim, on_leader)?;
    }
    Ok(())
}

/// n2 has entries of one term, of which n1 has only the first ones. A request of n1 conflicts with
/// a later one at its previous entry, and n2 must keep those that match.
fn conflict_within_term(sim: &mut Sim<'_>, on_leader: usize) -> Verdict {
    // The log of n3 stays empty, so that it votes for n2 however much n2 deletes.
    sim.lead(2, &[1, 2])?;
    sim.write(2, 1)?;
    // An engine may protect its committed entries, so n2 does not learn that n1 has the next one.
    sim.cut.insert((1, 2));
    let write = sim.append(None, "x");
    sim.send(2, &write)?;
    sim.run(sim.timeout() / 3)?;
    sim.connect(&[]);
    sim.write(2, on_leader + 1)?;
    sim.elect(1, &[1, 3])?;
    sim.connect(&[]);
    sim.write(1, on_leader)?;
    // A leader begins at the end of the log that it was elected with, so n1 needs another term.
    // n2 must not win, or it might name entries that it has never sent, which the judge cannot trace.
    sim.connect(&[&[2, 3]]);
    sim.campaign(2)?;
    sim.cut.insert((3, 2));
    sim.settle()?;
    sim.elect(1, &[1, 3])?;
    // The responses are lost, because a complete repair would bring a deleted entry back.
    sim.connect(&[]);
    sim.cut.remove(&(1, 2));
    sim.settle()?;
    // Only a leader has to show its log.
    sim.lead(2, &[2, 3])?;
    sim.write(2, 1)
}

/// n2 has an entry that it does not know to be committed. After it, n1 and n2 have `on_leader` and
/// `on_follower` commands of their own. n1 begins to repair the log of n2, which must keep the entry.
fn interrupt_repair(sim: &mut Sim<'_>, on_leader: usize, on_follower: usize) -> Verdict {
    // The log of n3 stays empty, so that it votes for n2 however much n2 deletes.
    sim.lead(1, &[1, 2])?;
    let write = sim.append(None, "x");
    sim.call(1, &write)?;
    for (node, count, successor) in [(1, on_leader, 2), (2, on_follower, 1)] {
        sim.connect(&[]);
        sim.write(node, count)?;
        sim.elect(successor, &[successor, 3])?;
    }
    // A heartbeat that matches would tell n2 of the commit, so the new entry comes first.
    sim.connect(&[]);
    let write = sim.append(None, "x");
    sim.send(1, &write)?;
    sim.drain()?;
    // The responses are lost, because a complete repair would bring a deleted entry back.
    sim.cut.remove(&(1, 2));
    sim.settle()?;
    // Only a leader has to show its log.
    sim.lead(2, &[2, 3])?;
    sim.write(2, 1)
}

fn late_requests(sim: &mut Sim<'_>) -> Verdict {
    sim.lead(1, &[1, 2, 3])?;
    sim.write(1, 1)?;
    sim.connect(&[&[1, 2]]);
    sim.write(1, 2)?;
    repeat_append_requests(sim, 1)?;
    sim.finish(&[1, 2, 3])?;
    sim.start_over(0)?;
    send_older_entry(sim)?;
    sim.write(3, 2)?;
    repeat_append_requests(sim, 3)?;
    // An engine may protect its committed entries, so this time n2 learns of no commit.
    sim.start_over(0)?;
    send_older_entry(sim)?;
    let first = sim
        .cluster
        .sent
        .iter()
        .rposition(|it| it.to == 2 && it.is_delivered);
    sim.cut.insert((2, 3));
    sim.write(3, 2)?;
    sim.connect(&[]);
    first.map_or(Ok(()), |place| sim.deliver(place))?;
    sim.lead(2, &[1, 2])?;
    sim.write(2, 1)
}

/// Returns at the moment n2 has accepted, from the leader n3, an entry of an earlier term.
fn send_older_entry(sim: &mut Sim<'_>) -> Verdict {
    sim.lead(1, &[1, 2, 3])?;
    sim.connect(&[&[1, 3]]);
    sim.cut.insert((3, 1));
    sim.write(1, 1)?;
    let old = sim.view(3).log;
    sim.elect(3, &[2, 3])?;
    sim.run_until(4 * sim.timeout(), |it| it.view(2).log >= old)
        .map(drop)
}

/// Delivers to n2 again every `AppendEntries` that `leader` has sent it.
fn repeat_append_requests(sim: &mut Sim<'_>, leader: NodeId) -> Verdict {
    let end = sim.now;
    sim.connect(&[]);
    sim.settle()?;
    // Each old request is followed by a new one, which needs all entries to be there still.
    let to_follower = |it: &Envelope| {
        (it.origin.from, it.to) == (leader, 2) && matches!(*it.message, Message::AppendEntries(_))
    };
    let newest = sim.cluster.sent.iter().rposition(to_follower);
    for place in 0..sim.cluster.sent.len() {
        if to_follower(&sim.cluster.sent[place]) && sim.cluster.sent[place].time < end {
            sim.deliver(place)?;
            newest.map_or(Ok(()), |newest| sim.deliver(newest))?;
            sim.run(1)?;
        }
    }
    Ok(())
}

fn leader_returns(sim: &mut Sim<'_>) -> Verdict {
    sim.lead(1, &[1, 2, 3, 4, 5])?;
    sim.connect(&[&[1, 2]]);
    sim.write(1, 4)?;
    sim.lead(3, &[3, 4, 5])?;
    sim.connect(&[&[1, 3, 4, 5]]);
    sim.write(3, 1)?;
    // What n2 acknowledged in the first term is no longer in the log of n1.
    sim.lead(1, &[1, 4, 5])?;
    sim.connect(&[&[1, 4]]);
    sim.write(1, 1)?;
    sim.replay(|it| it.origin.from == 2)?;
    sim.write(1, 1)
}

fn long_log(sim: &mut Sim<'_>) -> Verdict {
    let shared = sim.measure_long_log()?;
    repair_from_far_back(sim, shared, &[])?;
    // A follower's hint may stop at its commit index, so n1 must not learn of any commit.
    sim.start_over(0)?;
    repair_from_far_back(sim, shared, &[(2, 1), (3, 1)])
}

/// The repair of n1 begins so far back that the first message ends before its stale entries.
/// The links in `cut` are down while n1 replicates the `shared` entries.
fn repair_from_far_back(sim: &mut Sim<'_>, shared: usize, cut: &[(NodeId, NodeId)]) -> Verdict {
    sim.lead(3, &[1, 2, 3])?;
    let first_term = sim.view(3).term;
    sim.lead(1, &[1, 2, 3])?;
    sim.cut.extend(cut);
    sim.fill(1, shared)?;
    sim.connect(&[]);
    sim.write(1, 3)?;
    for node in [2, 3] {
        sim.lead(node, &[2, 3])?;
        sim.write(node, 2)?;
    }
    sim.cut.remove(&(3, 1));
    sim.settle()?;
    // The refusal of an old request has the current term, and often the hint 0.
    sim.connect(&[&[1, 2, 3]]);
    sim.skip(0);
    sim.replay(|it| it.to == 1 && it.message.term() == first_term && !is_vote_request(it))?;
    sim.settle()
}

fn stale_candidate(sim: &mut Sim<'_>) -> Verdict {
    sim.lead(1, &[1, 2, 3])?;
    sim.write(1, 1)?;
    sim.connect(&[&[1, 2]]);
    sim.write(1, 1)?;
    sim.lead(3, &[2, 3])?;
    sim.write(3, 1)
}

fn longer_log(sim: &mut Sim<'_>) -> Verdict {
    sim.diverge(4, 1)?;
    sim.lead(1, &[1, 3])?;
    sim.write(1, 1)
}

fn shorter_log(sim: &mut Sim<'_>) -> Verdict {
    sim.diverge(4, 1)?;
    sim.recover(&[1, 3]).map(drop)
}

/// The paper's figure 8, with three nodes and `old` entries of the first leader. A new leader's
/// no-op hides a missing commit rule only as long as it travels with all old entries.
fn figure_8(sim: &mut Sim<'_>, old: usize) -> Verdict {
    for (node, count) in [(1, old), (3, 1)] {
        sim.elect(node, &[node, 2])?;
        sim.connect(&[]);
        sim.write(node, count)?;
    }
    // n2 gets only the first entries that n1 sends it.
    sim.elect(1, &[1, 2])?;
    sim.run_until(300 * sim.timeout(), |it| {
        it.view(2).log.index > 0 || it.view(1).role != Role::Leader
    })?;
    sim.cut.insert((1, 2));
    sim.settle()?;
    sim.lead(3, &[2, 3])?;
    sim.write(3, 1)
}

fn figure_8_long(sim: &mut Sim<'_>) -> Verdict {
    let old = sim.measure_long_log()?;
    figure_8(sim, old)
}

fn voter_restarts(sim: &mut Sim<'_>) -> Verdict {
    sim.elect(1, &[1, 2])?;
    sim.connect(&[]);
    sim.restart(&[2])?;
    sim.lead(3, &[2, 3])
}

fn all_restart(sim: &mut Sim<'_>) -> Verdict {
    sim.lead(1, &[1, 2])?;
    sim.write(1, 2)?;
    sim.restart(&[1, 2, 3])?;
    sim.lead(3, &[1, 3])?;
    sim.recover(&[2, 3])?;
    sim.restart(&[1, 2, 3])
}

fn repair_survives(sim: &mut Sim<'_>) -> Verdict {
    sim.diverge(3, 1)?;
    sim.connect(&[&[1, 2]]);
    sim.write(2, 1)?;
    sim.restart(&[1])?;
    sim.recover(&[1, 3]).map(drop)
}

fn mid_call(sim: &mut Sim<'_>) -> Verdict {
    for outputs in 0..4 {
        let leader = sim.recover(&[1, 2, 3])?;
        for node in [leader % 3 + 1, leader] {
            sim.crash_after[node] = Some(outputs);
            sim.write(leader, 1)?;
            sim.act(node, Action::Start)?;
        }
    }
    Ok(())
}

fn compaction(sim: &mut Sim<'_>) -> Verdict {
    sim.compact(&[1])?;
    let leader = sim.recover(&[1, 2, 3])?;
    // The leader has an entry that is not committed, and then a later term than its last entry.
    sim.connect(&[]);
    sim.write(leader, 1)?;
    sim.run(2 * sim.timeout())?;
    sim.compact(&[1, 2, 3, 1])
}

fn far_behind(sim: &mut Sim<'_>) -> Verdict {
    sim.lead(1, &[1, 2])?;
    sim.write(1, 4)?;
    sim.compact(&[1, 2])?;
    sim.recover(&[1, 3]).map(drop)
}

fn from_snapshot(sim: &mut Sim<'_>) -> Verdict {
    far_behind(sim)?;
    sim.restart(&[1, 2, 3])?;
    sim.recover(&[1, 2, 3])?;
    sim.compact(&[1, 2, 3])?;
    sim.restart(&[1, 2, 3])
}

/// Lets n3 catch up from delayed entries, while the snapshots that n1 sends it are lost.
fn bypass_snapshot(sim: &mut Sim<'_>) -> Verdict {
    sim.lead(1, &[1, 2])?;
    sim.write(1, 2)?;
    sim.compact(&[1])?;
    sim.settle()?;
    sim.connect(&[&[1, 2, 3]]);
    sim.drop_if = is_snapshot;
    sim.settle()?;
    sim.replay(|it| it.to == 3 && !is_snapshot(it))?;
    sim.write(1, 2)
}

fn late_snapshot(sim: &mut Sim<'_>) -> Verdict {
    bypass_snapshot(sim)?;
    sim.replay(is_snapshot)?;
    sim.compact(&[2, 3])?;
    sim.replay(|_| true)?;
    let snapshot = sim.cluster.sent.iter().rposition(is_snapshot);
    snapshot.map_or(Ok(()), |place| sim.repeat(place))
}

fn snapshot_conflict(sim: &mut Sim<'_>) -> Verdict {
    sim.diverge(6, 2)?;
    sim.compact(&[2, 3])?;
    sim.connect(&[&[1, 2]]);
    sim.settle()?;
    sim.restart(&[1])
}

fn snapshot_prefix(sim: &mut Sim<'_>) -> Verdict {
    bypass_snapshot(sim)?;
    // The restart makes n3 forget what is committed, so the snapshot is news when it arrives.
    sim.connect(&[]);
    sim.restart(&[3])?;
    sim.replay(is_snapshot)
}

fn late_response(sim: &mut Sim<'_>) -> Verdict {
    sim.lead(1, &[1, 2])?;
    sim.write(1, 2)?;
    sim.compact(&[1])?;
    sim.connect(&[&[1, 2, 3]]);
    sim.run_until(4 * sim.timeout(), |it| it.view(3).log.index > 0)?;
    // The leader takes another snapshot while the response to the first is on its way.
    sim.connect(&[&[1, 2]]);
    sim.write(1, 2)?;
    sim.compact(&[1])?;
    sim.replay(|it| it.origin.from == 3 && !it.is_delivered)?;
    sim.recover_with_leader(&[1, 3])?;
    // Only the response to a snapshot tells the leader of a newer term.
    sim.connect(&[&[1, 3]]);
    sim.compact(&[1])?;
    sim.campaign(2)?;
    sim.hear_only_responses(1)
}

fn retry(sim: &mut Sim<'_>) -> Verdict {
    sim.lead(1, &[1, 2, 3])?;
    let first = sim.append(None, "x");
    sim.send(1, &first)?;
    sim.call(1, &first)?;
    sim.write(1, 1)?;
    sim.send(1, &first)?;
    sim.settle()?;
    let second = sim.append(Some(first.client), "x");
    sim.call(1, &second)?;
    sim.send(1, &first)?;
    sim.settle()
}

/// Leaves a write in all logs, without an answer from n1.
fn unanswered_write(sim: &mut Sim<'_>) -> Verdict<Request> {
    sim.lead(1, &[1, 2, 3])?;
    sim.cut.extend([(2, 1), (3, 1)]);
    let write = sim.append(None, "x");
    sim.call(1, &write)?;
    Ok(write)
}

fn retry_elsewhere(sim: &mut Sim<'_>) -> Verdict {
    sim.elect_despite_clients()?;
    let write = unanswered_write(sim)?;
    sim.elect(2, &[2, 3])?;
    sim.call(2, &write)?;
    sim.finish(&[1, 2, 3])?;
    // A wrong redirect is not shrunk, so each run that looks for one is short.
    sim.start_over(0)?;
    sim.elect(1, &[1, 2, 3])?;
    sim.await_redirects(&[1, 2, 3])?;
    for (leader, voter) in [(2, 3), (3, 1)] {
        sim.elect(leader, &[leader, voter])?;
        sim.await_redirects(&[leader, voter])?;
        sim.await_redirects(&[1, 2, 3])?;
    }
    // The node that has a follower's vote is not always its leader.
    sim.start_over(0)?;
    lose_with_shorter_log(sim)?;
    sim.await_redirects(&[1, 2, 3])?;
    // Nor is the node from which it has learned of the term.
    sim.start_over(0)?;
    sim.lead(1, &[1, 2, 3])?;
    sim.connect(&[&[1, 3]]);
    sim.write(1, 1)?;
    sim.campaign(2)?;
    sim.replay(|it| it.to == 1 && is_vote_request(it))?;
    sim.elect(3, &[1, 3])?;
    sim.await_redirects(&[1, 3])
}

fn retry_after_snapshot(sim: &mut Sim<'_>) -> Verdict {
    sim.lead(1, &[1, 2])?;
    let write = sim.append(None, "x");
    sim.call(1, &write)?;
    sim.write(1, 1)?;
    sim.compact(&[1, 2])?;
    sim.restart(&[2])?;
    sim.connect(&[&[1, 2, 3]]);
    sim.settle()?;
    for node in [3, 2] {
        sim.lead(node, &[2, 3])?;
        sim.send(node, &write)?;
        sim.settle()?;
        sim.connect(&[&[1, 2, 3]]);
        sim.lead(1, &[1, 2])?;
    }
    Ok(())
}

fn deposed_leader(sim: &mut Sim<'_>) -> Verdict {
    sim.lead(1, &[1, 2, 3])?;
    sim.write(1, 1)?;
    sim.read(1)?;
    // n1 gets no ticks, so it cannot notice that it is alone.
    sim.paused_until[1] = u64::MAX;
    sim.lead(2, &[2, 3])?;
    sim.write(2, 1)?;
    sim.read(1)?;
    // Old answers from the followers do not show that n1 still leads.
    let term = sim.view(1).term;
    sim.replay(|it| it.to == 1 && it.message.term() == term)?;
    sim.connect(&[&[1, 2, 3]]);
    sim.settle()?;
    sim.connect(&[&[2, 3]]);
    sim.write(2, 1)?;
    sim.read(1)
}

fn new_leader_reads(sim: &mut Sim<'_>) -> Verdict {
    sim.lead(1, &[1, 2, 3])?;
    sim.connect(&[&[1, 2]]);
    let write = sim.append(None, "x");
    sim.call(1, &write)?;
    sim.elect(2, &[2, 3])?;
    sim.read(2)
}
