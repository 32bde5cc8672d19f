//! Explains why a follower's log does not catch up.

use course_api::{AppendEntries, NodeId};

use super::traffic::newest;
use crate::cluster::Envelope;
use crate::judge::{REFUSES_ITS_LEADER, REFUSES_OLD_ENTRIES, acknowledged, has_old_entries};
use crate::message::Message;
use crate::simulation::{Network, Simulation};
use crate::story::Clue;

pub(super) const LEADER_IS_SILENT: &str = "A leader must keep sending to every follower, even \
    while it waits for a response. The request or the response may be lost.";

pub(crate) const SNAPSHOT_REPEATED: &str = "The same snapshot is sent again and again. The \
    follower must acknowledge it, even if it ignores it, and the leader must then continue after \
    the snapshot.";

pub(crate) const SNAPSHOT_ASSUMED: &str = "The leader acts as if the follower had its latest \
    snapshot. Take match_index only from the response, which may be about an earlier snapshot, and \
    send a lost one again.";

/// The likely mistake, and the messages that show it.
type Explanation = (&'static str, Clue);

impl Simulation<'_> {
    /// Looks at the last of the `recent` requests to `node`, and at the response before it.
    pub(super) fn repair_mistake(
        &self,
        leader: NodeId,
        node: NodeId,
        recent: &[&Envelope],
    ) -> Explanation {
        let request = newest(recent, |it| {
            (it.origin.from, it.to) == (leader, node)
                && matches!(
                    *it.message,
                    Message::AppendEntries(_) | Message::InstallSnapshot(_)
                )
        });
        let response = newest(recent, |it| {
            (it.origin.from, it.to) == (node, leader)
                && matches!(
                    *it.message,
                    Message::AppendEntriesResponse(_) | Message::InstallSnapshotResponse(_)
                )
                && request.is_some_and(|next| it.time + Network::HEALTHY.max_delay < next.time)
        });
        let needs_snapshot = self.view(node).log.index < self.view(leader).disk.snapshot.last_index;
        match (request.map(|it| (it, &*it.message)), response) {
            (Some((request, Message::InstallSnapshot(it))), _) => {
                let clue = match response {
                    Some(response)
                        if acknowledged(&response.message) >= Some(it.snapshot.last_index) =>
                    {
                        Clue::sender_of(
                            request,
                            &format!("sends a snapshot that n{node} has acknowledged"),
                        )
                    }
                    Some(response) => {
                        Clue::sender_of(response, "does not acknowledge the snapshot")
                    }
                    None => Clue::showing([request]),
                };
                (SNAPSHOT_REPEATED, clue.and(response))
            }
            _ if needs_snapshot => self.missing_snapshot(leader, node, request),
            (Some((request, Message::AppendEntries(it))), Some(response)) => {
                self.fruitless_exchange(request, it, response)
            }
            (Some(_), _) => (
                "The follower must respond to every AppendEntries, even if it changes nothing.",
                Clue::showing(request),
            ),
            (None, _) => (
                LEADER_IS_SILENT,
                Clue::showing(self.between(leader, node).next()),
            ),
        }
    }

    /// `node` needs a snapshot, but gets `request` or nothing.
    fn missing_snapshot(
        &self,
        leader: NodeId,
        node: NodeId,
        request: Option<&Envelope>,
    ) -> Explanation {
        let snapshot = self.between(leader, node).find(|it| {
            it.message.term() == self.view(leader).term
                && matches!(*it.message, Message::InstallSnapshot(_))
        });
        let mistake = if snapshot.is_some() {
            SNAPSHOT_ASSUMED
        } else {
            "The leader has compacted the entries that this follower needs. It must send \
             InstallSnapshot in their place."
        };
        let index = self.view(leader).disk.snapshot.last_index;
        let fault =
            format!("sends AppendEntries, although n{node} needs its snapshot up to index {index}");
        let clue = request.map(|it| Clue::sender_of(it, &fault));
        (mistake, clue.unwrap_or_default().and(snapshot))
    }

    /// The leader keeps sending `request`, which holds `append`, and keeps getting `response`.
    fn fruitless_exchange(
        &self,
        request: &Envelope,
        append: &AppendEntries,
        response: &Envelope,
    ) -> Explanation {
        let (leader, node, previous) = (request.origin.from, request.to, append.prev_log_index);
        let earlier = || {
            self.between(leader, node)
                .filter(|it| it.place < response.place)
        };
        let exchange = Clue::showing([response, request]);
        // If the requests vary, the response may belong to one that deserves it.
        let is_repeated = earlier().take(2).all(|it| matches!(&*it.message, Message::AppendEntries(it) if it.prev_log_index == previous));
        if let Some(index) = acknowledged(&response.message) {
            let reaches_further = |it: &Envelope| match &*it.message {
                Message::AppendEntries(it) => {
                    index < it.prev_log_index.saturating_add(it.entries.len() as u64)
                }
                _ => false,
            };
            if is_repeated && earlier().take(2).all(reaches_further) {
                let mistake = "A follower that accepts a request must answer with match_index set \
                               to prev_log_index plus the number of entries.";
                let fault = format!("accepts a request, but acknowledges only index {index}");
                return (
                    mistake,
                    Clue::sender_of(response, &fault).and(earlier().next()),
                );
            }
            let mistake = "The leader must keep sending the entries from next_index on, also with \
                           heartbeats, and advance next_index when they are acknowledged.";
            if !append.entries.is_empty() || index != previous {
                return (mistake, exchange);
            }
            let with_entries = earlier().find(
                |it| matches!(&*it.message, Message::AppendEntries(it) if !it.entries.is_empty()),
            );
            let fault =
                format!("sends no entries, although n{node} lacks those after index {index}");
            return (mistake, Clue::sender_of(request, &fault).and(with_entries));
        }
        if previous == 0 && append.prev_log_term != 0 {
            let mistake = "No entry has index 0, so its term is 0. Check for that index before \
                           looking into the log: position -1 may give the last entry.";
            let fault = format!("gives index 0 the term {}", append.prev_log_term);
            return (mistake, Clue::sender_of(request, &fault).and([response]));
        }
        let (first, terms) = self.cluster.judge.log_of(node);
        let has_previous = (first..)
            .zip(terms)
            .any(|it| it == (previous, append.prev_log_term));
        let refuses = |what: &str| {
            Clue::sender_of(response, &format!("refuses a request that {what}"))
                .and(earlier().next())
        };
        let (mistake, clue) = if previous < self.view(node).disk.snapshot.last_index {
            let mistake = "The request begins inside the follower's snapshot. The follower must \
                           skip the entries that the snapshot covers, and accept the rest.";
            (mistake, refuses("begins inside its snapshot"))
        } else if previous == 0 && has_old_entries(append) {
            (
                REFUSES_OLD_ENTRIES,
                refuses("begins at the start of the log"),
            )
        } else if previous == 0 {
            (
                REFUSES_ITS_LEADER,
                refuses("begins at the start of the log"),
            )
        } else if has_previous {
            let mistake = if has_old_entries(append) {
                "The request carries entries of earlier terms, which is no reason to refuse it. Or \
                 the follower compares the wrong entry with prev_log_term, or has not kept the \
                 entries that it acknowledged."
            } else {
                "The follower compares the wrong entry with prev_log_term, or has not kept the \
                 entries that it acknowledged."
            };
            (
                mistake,
                refuses(&format!(
                    "follows entry {previous}, although it had that entry"
                )),
            )
        } else {
            let mistake = if append.entries.is_empty() {
                "After a refusal, the leader must lower next_index and send the entries from there \
                 on, even if the request was a heartbeat and it has nothing new to send (R5). If it \
                 tries to, check the follower's hint, and that match_index is reset in each term."
            } else {
                "The follower accepts nothing. After a refusal, the leader must lower next_index. A \
                 wrong hint prevents that, and so does a match_index that the follower has not \
                 acknowledged in this term."
            };
            let fault = format!("repeats prev_log_index {previous}, which n{node} has refused");
            (mistake, Clue::sender_of(request, &fault).and([response]))
        };
        (mistake, if is_repeated { clue } else { exchange })
    }
}
