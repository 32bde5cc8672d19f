//! Explains why a command does not complete under a stable leader.

use course_api::{Command, Millis, NodeId, Operation};

use crate::Stage;
use crate::cluster::Envelope;
use crate::judge::{Evidence, REFUSES_ITS_LEADER, SNAPSHOT_NOT_RESTORED, acknowledged};
use crate::message::Message;
use crate::nodes::names;
use crate::rule::{Rule, Verdict, Violation};
use crate::simulation::Simulation;
use crate::story::describe_command;

impl Simulation<'_> {
    /// Explains from the `recent` messages why the log of `node` does not catch up.
    fn repair_mistake(&self, leader: NodeId, node: NodeId, recent: &[&Envelope]) -> &'static str {
        let last = |from, to| {
            let mut messages = recent
                .iter()
                .filter(|it| (it.origin.from, it.to) == (from, to))
                .map(|it| &*it.message);
            messages.find(|it| {
                !matches!(
                    it,
                    Message::ConfirmLeader(_) | Message::ConfirmLeaderResponse(_)
                )
            })
        };
        let was_sent_snapshot = self.cluster.sent.iter().any(|it| {
            it.to == node
                && it.message.term() == self.view(leader).term
                && matches!(*it.message, Message::InstallSnapshot(_))
        });
        let needs_snapshot = self.view(node).log.index < self.view(leader).disk.snapshot.last_index;
        match (last(leader, node), last(node, leader)) {
            (Some(Message::InstallSnapshot(_)), _) => {
                "The same snapshot is sent again and again. The follower must acknowledge it, even \
                 if it ignores it, and the leader must then continue after the snapshot."
            }
            _ if needs_snapshot && was_sent_snapshot => {
                "The leader acts as if the follower had its latest snapshot. Take match_index only \
                 from the response, which may be about an earlier snapshot, and send a lost one again."
            }
            _ if needs_snapshot => {
                "The leader has compacted the entries that this follower needs. It must send \
                 InstallSnapshot in their place."
            }
            (_, None) => {
                "The follower must respond to every AppendEntries, even if it changes nothing."
            }
            (Some(Message::AppendEntries(request)), _)
                if request.prev_log_index < self.view(node).disk.snapshot.last_index =>
            {
                "The request begins inside the follower's snapshot. The follower must skip the entries \
                 that the snapshot covers, and accept the rest."
            }
            (
                Some(Message::AppendEntries(request)),
                Some(Message::AppendEntriesResponse(response)),
            ) if request.prev_log_index == 0 && !response.success => REFUSES_ITS_LEADER,
            (_, Some(response)) if acknowledged(response).is_some() => {
                "The leader must keep sending the entries from next_index on, also with \
                 heartbeats, and advance next_index when they are acknowledged."
            }
            _ => {
                "The follower accepts nothing. After a refusal, the leader must lower next_index. A \
                 wrong hint prevents that, and so does a match_index that the follower has not \
                 acknowledged in this term."
            }
        }
    }

    pub(super) fn no_progress(
        &self,
        group: &[NodeId],
        leader: NodeId,
        command: Option<&Command>,
        limit: Millis,
    ) -> Verdict {
        let judge = &self.cluster.judge;
        let lagging = self.lagging(group, command);
        let is_read = command.is_some_and(|it| matches!(it.operation, Operation::Get { .. }));
        if judge.evidence == Evidence::Writes {
            let what = if lagging.is_empty() || is_read {
                "has no answer".to_owned()
            } else {
                format!("is not applied by {}", names(lagging))
            };
            return incomplete(command, &what, limit).stop();
        }
        let recent = self.recent(group, limit / 3);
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
        let stalled = group.iter().copied().find(|node| {
            (behind == Some(*node) || !is_sent) && is_sent_acknowledged_entries(*node, &recent)
        });
        let is_unrestored = |node: &NodeId| {
            let index = command.and_then(|it| judge.index_of(it));
            index.is_some_and(|index| index <= self.view(*node).disk.snapshot.last_index)
        };
        let (what, mistake) = if lagging.iter().any(is_unrestored) {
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
        } else if let Some(node) = stalled {
            (
                format!("is not complete: n{node} keeps getting entries that it has acknowledged"),
                "next_index is stuck. A success must raise it beyond the acknowledged entries, and \
                 a late refusal must not lower it below match_index + 1.",
            )
        } else if let Some(node) = behind {
            let mistake = self.repair_mistake(leader, node, &recent);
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
            (
                "is acknowledged, but the leader does not apply it".to_owned(),
                "When a majority, the leader included, has an entry, advance commit_index and \
                 call io.apply. The entries before it are committed with it, whatever their term.",
            )
        } else {
            (
                format!("is not applied by {}", names(lagging)),
                "The leader must send its commit_index as leader_commit, and followers must apply \
                 up to it, also after a heartbeat.",
            )
        };
        incomplete(command, &what, limit).mistake(mistake).stop()
    }
}

fn incomplete(command: Option<&Command>, what: &str, limit: Millis) -> Violation {
    let command = command.map(describe_command).unwrap_or_default();
    let seen = format!("after {} s without faults, {command} {what}", limit / 1000);
    Rule::Progress.broken(seen)
}

/// Whether the last `AppendEntries` to `node` has entries, and it has acknowledged all of them.
/// `recent` begins with the newest message.
fn is_sent_acknowledged_entries(node: NodeId, recent: &[&Envelope]) -> bool {
    let request = recent.iter().find_map(|it| match &*it.message {
        Message::AppendEntries(request) if it.to == node => Some(request),
        _ => None,
    });
    let Some(request) = request.filter(|it| !it.entries.is_empty()) else {
        return false;
    };
    let end = request.prev_log_index + request.entries.len() as u64;
    recent
        .iter()
        .any(|it| it.origin.from == node && acknowledged(&it.message) == Some(end))
}
