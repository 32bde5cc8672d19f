//! What is committed, applied and put into snapshots (sections 5.3, 5.4 and 7).

use std::collections::BTreeMap;

use course_api::{ClientId, Command, Entry, Index, NodeId, Operation, Snapshot, Term, Values};

use super::replication::span;
use super::{Evidence, Judge, Leadership, Position, Role, Tree, acknowledged};
use crate::Stage;
use crate::message::Message;
use crate::nodes::{names, offset};
use crate::rule::{Rule, Stop, Verdict};
use crate::story::describe_command;

pub(crate) const SNAPSHOT_NOT_RESTORED: &str = "The snapshot has not reached the state machine. \
    Call io.restore in `start`, and when a snapshot is installed.";
pub(crate) const SNAPSHOT_RESPONSE: &str = "The leader mishandles the response to InstallSnapshot. \
    Raise match_index to the index in that response, which is the snapshot's last, not one more. \
    Only next_index is one higher.";
pub(super) const SESSIONS_OF_SNAPSHOT: &str = "A snapshot must hold the sessions, with their \
    results, exactly as they were at its last index.";

/// The committed entries, and what they do to a correct state machine.
#[derive(Debug, Default)]
pub(super) struct History {
    entries: Vec<Committed>,
    values: Values,
    /// The index at which each write takes effect, by client and sequence number.
    executed: BTreeMap<(ClientId, u64), Index>,
}

#[derive(Debug)]
struct Committed {
    at: Position,
    /// The highest term that had a leader when the entry was committed.
    latest_term: Term,
    /// The key and its new value, unless the entry is a no-op, a read or a repeated command.
    change: Option<(String, String)>,
}

impl History {
    pub(super) fn last(&self) -> Position {
        self.entries.last().map_or_default(|entry| entry.at)
    }

    pub(super) fn at(&self, index: Index) -> Option<Position> {
        self.entries.get(offset(index)).map(|entry| entry.at)
    }

    /// An entry that the leader who created `entry` must have had before it, and did not.
    pub(super) fn missing_from(&self, tree: &Tree, entry: Position) -> Option<Position> {
        let earlier = self
            .entries
            .iter()
            .rfind(|it| it.latest_term < entry.term)?;
        tree.lacks(entry, earlier.at).then_some(earlier.at)
    }

    /// The index at which a write takes effect, and its result.
    pub(super) fn execution(&self, command: &Command) -> Option<(Index, &str)> {
        let index = *self.executed.get(&(command.client, command.sequence))?;
        Some((index, &self.entries[offset(index)].change.as_ref()?.1))
    }

    /// Each change, with its index, key and new value.
    pub(super) fn changes(&self) -> impl DoubleEndedIterator<Item = (Index, &String, &String)> {
        self.entries.iter().filter_map(|entry| {
            let (key, value) = entry.change.as_ref()?;
            Some((entry.at.index, key, value))
        })
    }

    fn values_at(&self, index: Index) -> Values {
        let changes = self.changes().take_while(|(at, ..)| *at <= index);
        let latest: BTreeMap<_, _> = changes.map(|(_, key, value)| (key, value)).collect();
        latest
            .into_iter()
            .map(|(key, value)| (key.clone(), value.clone()))
            .collect()
    }

    fn push(&mut self, at: Position, latest_term: Term, command: Option<&Command>) {
        let write = command.filter(|it| !matches!(it.operation, Operation::Get { .. }));
        let change = write.filter(|it| self.execution(it).is_none()).map(|it| {
            self.executed.insert((it.client, it.sequence), at.index);
            (
                it.operation.key().to_owned(),
                it.operation.execute(&mut self.values),
            )
        });
        self.entries.push(Committed {
            at,
            latest_term,
            change,
        });
    }
}

impl Judge {
    /// The index at which a write has taken effect.
    pub(crate) fn index_of(&self, command: &Command) -> Option<Index> {
        self.history.execution(command).map(|(index, _)| index)
    }

    /// `node` treats `entry` as committed. `verb` says how it shows that.
    pub(super) fn commits(&mut self, node: NodeId, entry: Position, verb: &str) -> Verdict {
        let known = self.history.last();
        let common = known.index.min(entry.index);
        let (theirs, ours) = (self.tree.at(entry, common), self.history.at(common));
        if let Some(ours) = ours.filter(|ours| theirs.is_some_and(|theirs| theirs != *ours)) {
            self.check_within_stage(node, entry)?;
            let seen = format!("n{node} {verb} {entry}, but {ours} is committed");
            let mistake = self.commit_mistake(node, entry);
            return Rule::StateMachineSafety
                .broken(seen)
                .mistake(mistake)
                .stop();
        }
        if entry.index <= known.index {
            return Ok(());
        }
        if self.evidence == Evidence::Messages {
            self.check_quorum(node, entry, verb)?;
        }
        self.check_quorum_saved(node, entry, verb)?;
        if self.evidence == Evidence::Writes {
            self.check_irrevocable(node, entry, verb)?;
        }
        let latest_term = self
            .leaderships
            .keys()
            .next_back()
            .copied()
            .unwrap_or_default();
        let new: Vec<_> = self
            .tree
            .back_from(entry)
            .take_while(|at| at.index > known.index)
            .collect();
        for at in new.into_iter().rev() {
            let command = self.tree.get(at).and_then(|known| known.command.as_ref());
            self.history.push(at, latest_term, command);
        }
        self.check_within_stage(node, entry)
    }

    /// Ends a run of stage 2 if `node` commits an entry that a later leader lacks. Only the rules of
    /// stage 3 prevent that, whichever of the two commits first.
    fn check_within_stage(&self, node: NodeId, entry: Position) -> Verdict {
        let mut later = self.leaderships.range(self.nodes[node].term + 1..);
        if self.stage == Stage::Replication
            && later.any(|(_, it)| !self.tree.contains(it.inherited, entry))
        {
            return Err(Stop::BeyondStage);
        }
        Ok(())
    }

    /// Explains a wrong commit that does not come from a leader's counting.
    fn commit_mistake(&self, node: NodeId, entry: Position) -> Option<&'static str> {
        let view = &self.nodes[node];
        let request = match self.handling.as_deref() {
            Some(Message::AppendEntries(request)) => Some(request),
            _ => None,
        };
        let is_told = request.is_some_and(|it| it.leader_commit > 0);
        if view.restarted_with >= entry.index
            && view.applied == view.restored
            && view.is_fresh
            && !is_told
            && !self.is_counting(entry)
        {
            return Some(
                "The saved log is not all committed. After a restart, commit_index begins at 0, \
                 or at the end of the snapshot.",
            );
        }
        let (previous, last) = span(request?);
        Some(if self.tree.lacks(view.log, previous) {
            "The follower commits although its log does not match at prev_log_index. Check that \
             first, also for a heartbeat, and commit only if the request is accepted."
        } else if entry.index > last.index.min(request?.leader_commit) {
            "A follower may commit only up to the last entry that this request has confirmed: \
             min(leader_commit, prev_log_index + the number of entries)."
        } else {
            "The follower does not replace the entries that conflict with those in the request, or \
             commits first. Commit last, and only if the request is accepted."
        })
    }

    /// Whether the current call handles an acknowledgement of `entry`.
    fn is_counting(&self, entry: Position) -> bool {
        self.handling.as_deref().and_then(acknowledged) >= Some(entry.index)
    }

    fn is_leader(&self, node: NodeId) -> bool {
        self.nodes[node].role == Role::Leader
    }

    /// The nodes that `node` can know to have the log of a leadership up to `index`.
    fn holders(&self, node: NodeId, leadership: &Leadership, index: Index) -> Vec<NodeId> {
        let followers = leadership.followers.iter().filter(|(id, follower)| {
            if node == leadership.leader {
                *id == node || follower.confirmed >= index
            } else {
                // In a cluster of three, a follower and the leader are a majority.
                let is_own = *id == node
                    && leadership
                        .entry_at(&self.tree, index)
                        .is_some_and(|at| self.tree.was_offered(node, at));
                *id == leadership.leader || is_own || follower.acknowledged >= index
            }
        });
        followers.map(|(id, _)| id).collect()
    }

    fn check_quorum(&mut self, node: NodeId, entry: Position, verb: &str) -> Verdict {
        let majority = self.nodes.majority();
        let mut is_on_majority = false;
        for (_, leadership) in self.leaderships.range(entry.term..) {
            if leadership.entry_at(&self.tree, entry.index) != Some(entry) {
                continue;
            }
            is_on_majority |= self.holders(node, leadership, entry.index).len() >= majority;
            let own = leadership.first_own.map(|first| first.max(entry.index));
            if own.is_some_and(|index| self.holders(node, leadership, index).len() >= majority) {
                return Ok(());
            }
        }
        if !is_on_majority {
            return self.commits_without_majority(node, entry, verb);
        }
        self.check_irrevocable(node, entry, verb)
    }

    /// Counting the replicas of an old entry is sometimes safe, for example if all nodes have it.
    /// So it is reported only if a node without the entry could still be elected.
    fn check_irrevocable(&mut self, node: NodeId, entry: Position, verb: &str) -> Verdict {
        let majority = self.nodes.majority();
        let could_win =
            |log: Position| self.nodes.iter().filter(|(_, it)| it.log <= log).count() >= majority;
        let rival = self
            .nodes
            .iter()
            .find(|(_, it)| self.tree.lacks(it.log, entry) && could_win(it.log));
        match rival {
            Some((rival, view)) if self.stage >= Stage::Safety => {
                let seen = format!(
                    "n{node} {verb} {entry} in term {}, but n{rival}, whose log ends with {}, can \
                     still be elected and overwrite it",
                    self.nodes[node].term, view.log
                );
                let mistake = "The leader commits an entry of an earlier term because a majority \
                               has it. Advance commit_index only to an entry of the current term.";
                self.warn(Rule::CurrentTermCommits.broken(seen).mistake(mistake))
            }
            _ => Ok(()),
        }
    }

    fn commits_without_majority(&self, node: NodeId, entry: Position, verb: &str) -> Verdict {
        let term = self.nodes[node].term;
        let Some(leadership) = self.leaderships.get(&term).filter(|it| it.leader == node) else {
            let seen = format!("n{node} {verb} {entry}, which no leader has committed");
            return Rule::MajorityCommits
                .broken(seen)
                .mistake(self.commit_mistake(node, entry))
                .stop();
        };
        let holders = self.holders(node, leadership, entry.index);
        let has_led = self
            .leaderships
            .range(..term)
            .any(|(_, it)| it.leader == node);
        let one_short = leadership.followers.iter().filter(|(id, follower)| {
            !holders.contains(id) && follower.confirmed_snapshot == Some(entry.index - 1)
        });
        let mistake = match self.handling.as_deref() {
            _ if holders.len() + one_short.count() >= self.nodes.majority() => SNAPSHOT_RESPONSE,
            _ if leadership.has_stale_response => {
                "A response from an earlier term is counted. Ignore responses from other terms."
            }
            _ if self.majority_index_by_text(leadership) >= entry.index => {
                "The indexes are sorted or compared as text, where 10 comes before 9. Sort them as \
                 numbers."
            }
            Some(Message::AppendEntriesResponse(response))
                if response.match_index < entry.index || !response.success =>
            {
                "The leader credits a follower with more than it has acknowledged. Take \
                 match_index from a successful response, not from next_index or the leader's log."
            }
            _ if has_led => {
                "match_index is left over from an earlier term. A new leader starts with 0 for \
                 every follower."
            }
            _ => {
                "A majority is more than half of all nodes, the leader included, and match_index \
                 starts at 0."
            }
        };
        let seen = format!(
            "n{node} {verb} {entry}, which it knows only {} to have, of {} nodes",
            names(holders),
            self.nodes.size()
        );
        Rule::MajorityCommits
            .broken(seen)
            .mistake(self.commit_mistake(node, entry).unwrap_or(mistake))
            .stop()
    }

    /// The index that a leader takes to be on a majority if it sorts numbers as JavaScript does.
    fn majority_index_by_text(&self, leadership: &Leadership) -> Index {
        let index = |node| {
            if node == leadership.leader {
                self.nodes[node].log.index
            } else {
                leadership.followers[node].confirmed
            }
        };
        let mut indexes: Vec<_> = self.nodes.ids().map(index).collect();
        indexes.sort_by_key(Index::to_string);
        indexes[indexes.len() - self.nodes.majority()]
    }

    /// `node` has been elected in `term`, having said that its log ends with `last`.
    pub(super) fn check_completeness(&self, node: NodeId, term: Term, last: Position) -> Verdict {
        if self.stage < Stage::Safety {
            let is_complete = self
                .tree
                .contains(self.nodes[node].log, self.history.last());
            // An engine may have a log in stage 1 already, and no election restriction yet.
            let is_unrestricted = self.has_untracked_entries && last.index == 0;
            return if is_complete && !is_unrestricted {
                Ok(())
            } else {
                Err(Stop::BeyondStage)
            };
        }
        // A candidate may understate its log, so both sources must agree.
        let lacks = |at| self.tree.lacks(last, at) && self.tree.lacks(self.nodes[node].log, at);
        let earlier = self
            .history
            .entries
            .iter()
            .rfind(|it| it.latest_term < term);
        match earlier.filter(|it| lacks(it.at)) {
            Some(missing) => {
                let seen = format!(
                    "n{node} leads term {term} without {}, which is committed",
                    missing.at
                );
                Rule::LeaderCompleteness.broken(seen).stop()
            }
            None => Ok(()),
        }
    }

    pub(super) fn applied(&mut self, node: NodeId, index: Index, entry: &Entry) -> Verdict {
        let (at, before) = (Position::new(index, entry.term), self.nodes[node].applied);
        if index <= before {
            let (seen, mistake) = match index {
                0 => (
                    format!("n{node} applies an entry at index 0"),
                    "Log indexes begin at 1.",
                ),
                _ => (
                    format!(
                        "n{node} applies index {index}, but its state machine is already at index \
                         {before}"
                    ),
                    "last_applied must advance with each entry and with each restored snapshot, \
                     and never go back.",
                ),
            };
            return Rule::ApplyInOrder.broken(seen).mistake(mistake).stop();
        }
        if self
            .tree
            .get(at)
            .is_none_or(|known| known.command != entry.command)
        {
            let what = entry
                .command
                .as_ref()
                .map_or("a no-op".to_owned(), describe_command);
            if self.evidence == Evidence::Writes {
                let seen = format!("n{node} applies {what} as {at}, which no node has saved");
                return Rule::MajorityCommits.broken(seen).stop();
            }
            let seen =
                format!("n{node} applies {what} as {at}, but no leader has sent such an entry");
            let (rule, mistake) = if self.is_leader(node) && self.tree.get(at).is_none() {
                (
                    Rule::MajorityCommits,
                    "The leader applies an entry before it is replicated. Apply only up to \
                     commit_index.",
                )
            } else if self.tree.get(at).is_none() && self.has_won(node, entry.term) {
                // It created the entry as a leader, and never got to send it.
                let mistake = self.commit_mistake(node, at);
                return Rule::StateMachineSafety
                    .broken(seen)
                    .mistake(mistake)
                    .stop();
            } else {
                (
                    Rule::StateMachineSafety,
                    "The entry is at the wrong index. The new entries begin at prev_log_index + \
                     1, and the follower may have some of them already.",
                )
            };
            return rule.broken(seen).mistake(mistake).stop();
        }
        self.commits(node, at, "applies")?;
        let view = &self.nodes[node];
        let between = &self.history.entries[offset(before + 1)..offset(index)];
        if let Some(skipped) = between.iter().find(|it| it.change.is_some()) {
            let seen = format!(
                "n{node} applies index {index}, but has not applied {}",
                skipped.at
            );
            let mistake = if skipped.at.index <= view.disk.snapshot.last_index {
                SNAPSHOT_NOT_RESTORED
            } else if self.stage == Stage::Clients && view.restored > 0 {
                SESSIONS_OF_SNAPSHOT
            } else if self.stage == Stage::Clients {
                "A command is taken for a repetition. It is one only if its sequence number is at \
                 most that in its client's session."
            } else {
                "Apply every entry from last_applied + 1 to commit_index. After a restart, the \
                 state machine is empty."
            };
            return Rule::ApplyInOrder.broken(seen).mistake(mistake).stop();
        }
        if let Some(command) = &entry.command
            && let Some(first) = self.index_of(command).filter(|first| *first != index)
        {
            let seen = format!(
                "n{node} executes {} at index {index}, but it took effect at index {first}",
                describe_command(command)
            );
            let mut later = self
                .history
                .executed
                .range((command.client, command.sequence + 1)..=(command.client, u64::MAX));
            let mistake = if first <= view.restored {
                "The sessions are not part of the snapshot, or are not restored from it."
            } else if later.any(|(_, at)| *at < index) {
                "A late copy of an older command is a repetition too. Compare sequence numbers \
                 with <=, not ==."
            } else {
                "A retry can be in the log twice. Every node must check the client's session when \
                 it applies an entry, and skip a repetition."
            };
            return Rule::ExactlyOnce.broken(seen).mistake(mistake).stop();
        }
        self.nodes[node].applied = index;
        Ok(())
    }

    pub(super) fn restored(&mut self, node: NodeId, snapshot: &Snapshot) -> Verdict {
        let index = self.check_snapshot(node, snapshot, "restores")?.index;
        let view = &mut self.nodes[node];
        if index < view.applied {
            let seen = format!(
                "n{node} has applied index {}, but restores a snapshot that ends at index {index}",
                view.applied
            );
            let mistake = "A late or repeated InstallSnapshot is installed. Ignore a snapshot \
                           that ends at or before commit_index, and never lower commit_index.";
            return Rule::Snapshots.broken(seen).mistake(mistake).stop();
        }
        (view.applied, view.restored) = (index, index);
        Ok(())
    }

    /// Records that `node` treats `entry` as committed. Returns whether it may.
    fn try_commit(&mut self, node: NodeId, entry: Position, verb: &str) -> Verdict<bool> {
        if self.tree.get(entry).is_none() {
            return Ok(false);
        }
        match self.commits(node, entry, verb) {
            Err(Stop::Broken(it)) if !it.rule.is_precaution() => Ok(false),
            verdict => verdict.map(|()| true),
        }
    }

    /// Checks a snapshot's contents, and returns the position of its last entry.
    pub(super) fn check_snapshot(
        &mut self,
        node: NodeId,
        snapshot: &Snapshot,
        verb: &str,
    ) -> Verdict<Position> {
        const AT_LAST_APPLIED: &str =
            "A snapshot ends at last_applied, and holds the values of that moment.";
        let last = Position::new(snapshot.last_index, snapshot.last_term);
        let committed = self.history.at(last.index);
        if let Some(committed) = committed.filter(|committed| *committed != last) {
            let seen =
                format!("n{node} {verb} a snapshot that ends with {last}, but that is {committed}");
            let mistake = "last_term is the term of the entry at last_index, not the current term.";
            return Rule::Snapshots.broken(seen).mistake(mistake).stop();
        }
        if last.index > 0 && committed.is_none() && !self.try_commit(node, last, verb)? {
            let seen =
                format!("n{node} {verb} a snapshot that ends with {last}, which is not committed");
            return Rule::Snapshots.broken(seen).mistake(AT_LAST_APPLIED).stop();
        }
        let values = self.history.values_at(last.index);
        if snapshot.values != values {
            let seen = format!(
                "n{node} {verb} a snapshot with the values {:?}, but after index {} they are \
                 {values:?}",
                snapshot.values, last.index
            );
            return Rule::Snapshots.broken(seen).mistake(AT_LAST_APPLIED).stop();
        }
        Ok(last)
    }
}
