//! What must be on the disk, and when (figure 2).
//!
//! Only promises need the disk: a vote, an acknowledgement and a commit. So a candidate may ask
//! for votes, and a leader may send entries, before it saves (dissertation, section 10.2.1).

use course_api::host::Write;
use course_api::{NodeId, Term};

use super::{Evidence, Judge, Position, View};
use crate::Stage;
use crate::message::Message;
use crate::nodes::names;
use crate::rule::{Rule, Verdict};

pub(super) const LOG_NOT_LOADED: &str =
    "`start` does not load the log and the snapshot from the disk.";

impl Judge {
    /// The node loses everything but its disk.
    pub(crate) fn crashed(&mut self, node: NodeId) {
        let before = std::mem::take(&mut self.nodes[node]);
        let log = Position::last_on(&before.disk);
        self.nodes[node] = View {
            term: before.disk.current_term,
            disk: before.disk,
            log,
            // Without acknowledgements, nothing tells which entries a leader has replaced.
            certain: match self.evidence {
                Evidence::Messages => log,
                Evidence::Writes => Position::default(),
            },
            promised: before.promised,
            is_fresh: true,
            restarted_with: log.index,
            ..View::default()
        };
        self.clients.disconnect(node);
    }

    pub(super) fn saved(&mut self, node: NodeId, write: &Write) -> Verdict {
        if self.stage < Stage::Persistence {
            // An engine may compact its log unasked, which changes what it can answer.
            if let Write::Snapshot { snapshot, .. } = write {
                self.nodes[node].disk.snapshot.last_index = snapshot.last_index;
            }
            return Ok(());
        }
        if let Write::Snapshot { snapshot, .. } = write {
            self.check_snapshot(node, snapshot, "saves")?;
        }
        let view = &mut self.nodes[node];
        let (term, vote) = (view.disk.current_term, view.disk.voted_for);
        // A snapshot is no reason to drop the entries after it, even those not acknowledged.
        let is_snapshot = matches!(write, Write::Snapshot { .. });
        let kept = if is_snapshot && view.certain.is_on(&view.disk) {
            view.certain.max(view.promised)
        } else {
            view.promised
        };
        let was_complete = view.certain.is_on(&view.disk);
        if let Err(error) = write.clone().apply_to(&mut view.disk) {
            let mistake = "The index is that of the first entry to be saved, counted from 1. \
                           Every earlier change of the log must have been saved too.";
            return Rule::Persistence
                .broken(format!("n{node}: {error}"))
                .mistake(mistake)
                .stop();
        }
        let log = view.certain;
        if was_complete && !log.is_on(&view.disk) {
            self.trace_missing(node, log, "removes it from its disk")?;
        }
        let view = &self.nodes[node];
        let disk = &view.disk;
        let has_voted = vote.is_some() && self.votes.get(&(term, node)) == vote.as_ref();
        if disk.current_term < term
            || disk.current_term == term && has_voted && disk.voted_for != vote
        {
            let seen = format!(
                "n{node} overwrites its saved term or vote of term {term} with an older or \
                 another one"
            );
            let mistake = if view.is_fresh {
                "`start` does not load current_term and voted_for from the disk."
            } else {
                "The term only increases, and voted_for is cleared only when it does."
            };
            return self.warn(Rule::Persistence.broken(seen).mistake(mistake));
        }
        if !kept.is_on(disk) {
            let seen = format!(
                "n{node} removes {kept} from its disk, although a leader may count on it and none \
                 has replaced it"
            );
            let mistake = match write {
                Write::Snapshot { .. } => {
                    "The entries after the snapshot must be kept if the log contains the \
                     snapshot's last entry."
                }
                _ if view.is_fresh => LOG_NOT_LOADED,
                _ => {
                    "save_entries deletes everything from its index on. Call it only from the \
                     first new or conflicting entry."
                }
            };
            return self.warn(Rule::Persistence.broken(seen).mistake(mistake));
        }
        match write {
            Write::TermAndVote { .. } => Ok(()),
            Write::Entries { .. } | Write::Snapshot { .. } => self.check_saved_log(node, write),
        }
    }

    /// Checks that the saved entries agree with those that leaders have sent.
    fn check_saved_log(&self, node: NodeId, write: &Write) -> Verdict {
        let disk = &self.nodes[node].disk;
        let mut previous = Position::new(disk.snapshot.last_index, disk.snapshot.last_term);
        for entry in &disk.log {
            let at = Position::new(previous.index + 1, entry.term);
            let fits = match self.tree.get(at) {
                Some(known) => {
                    known.previous_term == previous.term && known.command == entry.command
                }
                // A follower may save an entry before its leader does.
                None if self.evidence == Evidence::Writes => entry.term >= previous.term,
                None => entry.term >= previous.term && self.has_won(node, entry.term),
            };
            if !fits {
                let seen = format!(
                    "n{node} saves a log in which {at} follows {previous}, unlike any leader's"
                );
                let mistake = match write {
                    Write::Snapshot { .. } => {
                        "The saved log must begin right after the snapshot. If the log does not \
                         contain the snapshot's last entry, discard all of it."
                    }
                    _ if self.request_begins_in_snapshot(node) => {
                        "The request begins inside the follower's snapshot. Skip the entries that \
                         the snapshot covers, and save the others at their own indexes."
                    }
                    _ => {
                        "The saved log differs from the log in memory. Save every change, from its \
                         first index on."
                    }
                };
                return Rule::LogMatching.broken(seen).mistake(mistake).stop();
            }
            previous = at;
        }
        Ok(())
    }

    /// Whether `node` is handling an `AppendEntries` whose previous entry it has discarded.
    fn request_begins_in_snapshot(&self, node: NodeId) -> bool {
        let end = self.nodes[node].disk.snapshot.last_index;
        matches!(self.handling.as_deref(), Some(Message::AppendEntries(it)) if it.prev_log_index < end)
    }

    pub(super) fn check_vote_saved(
        &mut self,
        voter: NodeId,
        candidate: NodeId,
        term: Term,
    ) -> Verdict {
        let disk = &self.nodes[voter].disk;
        if self.stage < Stage::Persistence
            || disk.current_term > term
            || (disk.current_term, disk.voted_for) == (term, Some(candidate))
        {
            return Ok(());
        }
        let (seen, mistake) = if voter == candidate {
            (
                format!("n{voter} leads term {term}, but its own vote is not on its disk"),
                "A candidate must call save_term_and_vote when it starts an election.",
            )
        } else {
            (
                format!(
                    "n{voter} sends n{candidate} its vote for term {term}, but the vote is not on \
                     its disk"
                ),
                "Call save_term_and_vote before sending the vote. A crash can come between any \
                 two calls.",
            )
        };
        self.warn(Rule::Persistence.broken(seen).mistake(mistake))
    }

    pub(super) fn check_entries_saved(
        &mut self,
        node: NodeId,
        term: Term,
        entry: Position,
    ) -> Verdict {
        let view = &self.nodes[node];
        let (seen, mistake) = if self.stage < Stage::Persistence {
            return Ok(());
        } else if view.disk.current_term < term {
            (
                format!(
                    "n{node} accepts a request of term {term}, but its disk is in term {}",
                    view.disk.current_term
                ),
                "Call save_term_and_vote whenever the term changes, before answering.",
            )
        } else if entry.is_on(&view.disk) {
            return Ok(());
        } else if entry.index <= view.restored {
            (
                format!("n{node} acknowledges a snapshot up to {entry}, which is not on its disk"),
                "Call save_snapshot before acknowledging an InstallSnapshot.",
            )
        } else if matches!(self.handling.as_deref(), Some(Message::InstallSnapshot(_))) {
            (
                format!("n{node} acknowledges a snapshot up to {entry}, which is not on its disk"),
                "Install and save every snapshot whose last entry the log lacks, however long the log \
                 is, before acknowledging it.",
            )
        } else if self.request_begins_in_snapshot(node) {
            (
                format!("n{node} acknowledges {entry}, which is not on its disk"),
                "A request that begins inside the snapshot can still bring new entries. Add and save \
                 them.",
            )
        } else {
            (
                format!("n{node} acknowledges {entry}, which is not on its disk"),
                "Call save_entries before sending the acknowledgement, also when entries are \
                 replaced.",
            )
        };
        self.warn(Rule::Persistence.broken(seen).mistake(mistake))
    }

    pub(super) fn check_quorum_saved(
        &mut self,
        node: NodeId,
        entry: Position,
        verb: &str,
    ) -> Verdict {
        let holders = self.disks_with(entry);
        if self.stage < Stage::Persistence || holders.len() >= self.nodes.majority() {
            return Ok(());
        }
        let seen = format!(
            "n{node} {verb} {entry}, which is saved only by {}",
            names(holders)
        );
        if self.evidence == Evidence::Writes {
            return Rule::MajorityCommits.broken(seen).stop();
        }
        let mistake = "The leader counts itself, so it must save its own entries too.";
        self.warn(Rule::Persistence.broken(seen).mistake(mistake))
    }

    pub(super) fn disks_with(&self, entry: Position) -> Vec<NodeId> {
        let has_it = |node: &NodeId| entry.is_on(&self.nodes[*node].disk);
        self.nodes.ids().filter(has_it).collect()
    }
}
