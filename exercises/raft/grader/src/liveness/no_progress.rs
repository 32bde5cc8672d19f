//! Explains why a command does not complete under a stable leader.

use course_api::{AppendEntries, Command, Index, Millis, NodeId, Operation};

use super::traffic::{Diagnosis, newest};
use crate::Stage;
use crate::cluster::{Action, Envelope};
use crate::judge::{Evidence, SNAPSHOT_NOT_RESTORED, acknowledged};
use crate::message::Message;
use crate::nodes::names;
use crate::rule::{Rule, Violation};
use crate::simulation::Simulation;
use crate::story::{Clue, describe_command};

impl Simulation<'_> {
    pub(super) fn no_progress(
        &self,
        group: &[NodeId],
        leader: NodeId,
        command: Option<&Command>,
        limit: Millis,
    ) -> Diagnosis {
        let judge = &self.cluster.judge;
        let lagging = self.lagging(group, command);
        let is_read = command.is_some_and(|it| matches!(it.operation, Operation::Get { .. }));
        if judge.evidence == Evidence::Writes {
            let what = if lagging.is_empty() || is_read {
                "has no answer".to_owned()
            } else {
                format!("is not applied by {}", names(lagging))
            };
            return (incomplete(command, &what, limit), Clue::default());
        }
        let recent = self.recently_within(group, limit);
        let is_sent = judge.commands_of(leader).any(|(_, it)| Some(it) == command);
        let accepts = |node: NodeId| {
            recent
                .iter()
                .any(|it| it.origin.from == node && acknowledged(&it.message).is_some())
        };
        let behind = group.iter().copied().find(|node| {
            *node != leader && (self.view(*node).log < self.view(leader).log || !accepts(*node))
        });
        // If every follower is stalled, none seems behind: the leader never shows its later entries.
        let stalled = group
            .iter()
            .filter(|node| behind == Some(**node) || !is_sent)
            .find_map(|node| acknowledged_request(*node, &recent));
        let index = command.and_then(|it| judge.index_of(it));
        let unrestored = lagging.iter().copied().find(|node| {
            index.is_some_and(|index| index <= self.view(*node).disk.snapshot.last_index)
        });
        let mut clue = None;
        let (what, mistake) = if let Some(node) = unrestored {
            clue = self.blame_installation(node);
            (
                format!("is not applied by {}", names(lagging)),
                SNAPSHOT_NOT_RESTORED,
            )
        } else if is_read && behind.is_none() && !is_sent {
            (
                "is retried, but has no answer".to_owned(),
                "The leader drops a read that it has seen before, so forget pending requests when the \
                 term changes. Or the read waits for a confirmation or a commit that nothing brings \
                 about.",
            )
        } else if lagging.is_empty() || is_read && behind.is_none() {
            (
                "has no answer".to_owned(),
                "The node that received a command must answer it with io.reply. From stage 6, \
                 that includes reads, and retries of commands that are already applied.",
            )
        } else if let Some(request) = stalled {
            let node = request.to;
            let fault = format!("sends only entries that n{node} has acknowledged");
            clue = Some(Clue::sender_of(request, &fault));
            (
                format!("is not complete: n{node} keeps getting entries that it has acknowledged"),
                "next_index is stuck. A success must raise it beyond the acknowledged entries, and \
                 a late refusal must not lower it below match_index + 1.",
            )
        } else if let Some(node) = behind {
            let (mistake, found) = self.repair_mistake(leader, node, &recent);
            clue = Some(found);
            (
                format!("is not complete: the log of n{node} does not catch up"),
                mistake,
            )
        } else if !is_sent && self.stage() >= Stage::Clients {
            (
                "is retried, but the leader does not put it into its log".to_owned(),
                "The leader drops a command that it has seen before. The first copy may have been \
                 overwritten, so forget pending requests when the term changes.",
            )
        } else if !is_sent {
            (
                "is not sent to any follower".to_owned(),
                "In `request`, a leader must append the command to its log, and then send it in \
                 AppendEntries.",
            )
        } else if lagging.contains(&leader) {
            let (what, mistake, found) = self.not_committed(leader, &recent);
            clue = Some(found);
            (what, mistake)
        } else {
            clue = index.and_then(|index| blame_commit(*lagging.first()?, index, &recent));
            (
                format!("is not applied by {}", names(lagging)),
                "The leader must send its commit_index as leader_commit, and followers must apply \
                 up to it, also after a heartbeat.",
            )
        };
        let violation = incomplete(command, &what, limit).mistake(mistake);
        (violation, clue.unwrap_or_default())
    }

    /// Every follower has acknowledged the leader's whole log at some time, but the leader does not
    /// apply it. Returns what goes wrong, the likely mistake, and the messages that show it.
    fn not_committed(&self, leader: NodeId, recent: &[&Envelope]) -> (String, &'static str, Clue) {
        let end = self.view(leader).log.index;
        let is_complete = |it: &Envelope| it.to == leader && acknowledged(&it.message) >= Some(end);
        let complete = newest(recent, is_complete);
        let short = recent.iter().find_map(|it| {
            let index = acknowledged(&it.message)?;
            (it.to == leader && complete.is_none()).then_some((*it, index))
        });
        let Some((response, index)) = short else {
            return (
                "is acknowledged, but the leader does not apply it".to_owned(),
                "When a majority, the leader included, has an entry, advance commit_index and \
                 call io.apply. The entries before it are committed with it, whatever their term.",
                Clue::showing(complete),
            );
        };
        let node = response.origin.from;
        let earlier = self.between(node, leader).find(|it| is_complete(it));
        let what = format!(
            "is not applied by the leader: n{node} has acknowledged index {end}, but its later \
             responses accept only up to {index}"
        );
        let request = last_request(node, recent).filter(|(_, _, last)| index < *last);
        let (mistake, clue) = if let Some((request, ..)) = request {
            let fault = format!("accepts a request, but acknowledges only index {index}");
            (
                "A follower that accepts a request must answer with match_index set to \
                 prev_log_index plus the number of entries, even if there are none. The leader must \
                 never lower match_index, and must advance commit_index when a majority has an entry.",
                Clue::sender_of(response, &fault).and([request]),
            )
        } else {
            (
                "A response confirms only the request that it answers, so a heartbeat should have \
                 next_index - 1 as its prev_log_index. The leader must never lower match_index, and \
                 must advance commit_index when a majority has an entry.",
                Clue::showing([response]),
            )
        };
        (what, mistake, clue.and(earlier))
    }

    /// Blames the step in which `node` installed its snapshot, unless it has restarted since.
    fn blame_installation(&self, node: NodeId) -> Option<Clue> {
        let index = self.view(node).disk.snapshot.last_index;
        let request = self.cluster.sent.iter().find(|it| {
            it.to == node && it.is_delivered && matches!(&*it.message, Message::InstallSnapshot(it) if it.snapshot.last_index == index)
        })?;
        let mut steps = self.cluster.records.iter().map(|it| &it.step);
        let start = steps.rfind(|it| it.node == node && matches!(it.action, Action::Start))?;
        let fault = format!("receives a snapshot up to index {index}, but does not restore it");
        (start.time <= request.time).then(|| Clue::receiver_of(request, &fault))
    }
}

fn incomplete(command: Option<&Command>, what: &str, limit: Millis) -> Violation {
    let command = command.map_or_default(describe_command);
    let seen = format!("after {} s without faults, {command} {what}", limit / 1000);
    Rule::Progress.broken(seen)
}

/// The last of the `recent` `AppendEntries` to `node`, with the index at which it ends.
fn last_request<'a>(
    node: NodeId,
    recent: &[&'a Envelope],
) -> Option<(&'a Envelope, &'a AppendEntries, Index)> {
    recent.iter().find_map(|it| match &*it.message {
        Message::AppendEntries(request) if it.to == node => Some((
            *it,
            request,
            request.prev_log_index + request.entries.len() as Index,
        )),
        _ => None,
    })
}

/// The last `AppendEntries` to `node`, if it has entries and `node` has acknowledged all of them.
fn acknowledged_request<'a>(node: NodeId, recent: &[&'a Envelope]) -> Option<&'a Envelope> {
    let (envelope, request, end) = last_request(node, recent)?;
    let response = newest(recent, |it| {
        it.origin.from == node && acknowledged(&it.message) == Some(end)
    });
    (response.is_some() && !request.entries.is_empty()).then_some(envelope)
}

/// Finds out whether `node` is not told that `index` is committed, or ignores it.
fn blame_commit(node: NodeId, index: Index, recent: &[&Envelope]) -> Option<Clue> {
    let (envelope, request, end) = last_request(node, recent)?;
    let commit = request.leader_commit;
    Some(if commit < index {
        let fault =
            format!("sends the commit index {commit}, although it has applied index {index}");
        Clue::sender_of(envelope, &fault)
    } else if end >= index {
        let fault = format!("receives the commit index {commit}, but does not apply index {index}");
        Clue::receiver_of(envelope, &fault)
    } else {
        Clue::showing([envelope])
    })
}
