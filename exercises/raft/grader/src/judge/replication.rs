//! What leaders send, and what followers acknowledge (section 5.3).

use std::collections::BTreeMap;

use course_api::{AppendEntries, Entry, Index, InstallSnapshot, NodeId, Term};

use super::{Judge, Position, Role, Tree, acknowledged};
use crate::Stage;
use crate::message::Message;
use crate::nodes::PerNode;
use crate::rule::{Rule, Verdict};

const TERM_OF_SNAPSHOT: &str = "The term of the last entry in the snapshot is snapshot.last_term.";

const TAIL_KEPT: &str = "As a follower, this node has replaced an entry and kept the ones after \
    it. Remove a conflicting entry and all that follow it (R4).";

pub(crate) const REFUSES_OLD_ENTRIES: &str = "The request that is not accepted carries entries of \
    earlier terms, which a leader must send too. Compare current_term only with the term of the \
    request, not with those of its entries. Answer every request of the current term, and accept it \
    if the previous entry matches, whatever the node's role or vote. Index 0 always matches.";

/// A term that has a leader.
#[derive(Debug)]
pub(super) struct Leadership {
    pub(super) leader: NodeId,
    /// The leader's log when it was elected.
    pub(super) inherited: Position,
    /// The term of the last entry that each of its messages has named, by index. One position would
    /// not do: the tree has a gap if the leader names an entry before it sends the earlier ones.
    named: BTreeMap<Index, Term>,
    /// The index of the first entry of this term that it has sent.
    pub(super) first_own: Option<Index>,
    pub(super) followers: PerNode<Follower>,
    /// Whether an acknowledgement from an earlier term has reached the leader.
    pub(super) has_stale_response: bool,
}

#[derive(Debug, Default)]
pub(super) struct Follower {
    /// Whether a request of this term has reached it.
    is_reached: bool,
    /// The highest index that it has acknowledged.
    pub(super) acknowledged: Index,
    /// The highest index whose acknowledgement has reached the leader.
    pub(super) confirmed: Index,
    /// The highest such index in an `InstallSnapshotResponse`.
    pub(super) confirmed_snapshot: Option<Index>,
}

impl Leadership {
    pub(super) fn new(leader: NodeId, size: u64, inherited: Position) -> Self {
        Leadership {
            leader,
            inherited,
            named: BTreeMap::new(),
            first_own: None,
            followers: PerNode::new(size),
            has_stale_response: false,
        }
    }

    /// The leader's entry at `index`, if its messages have shown it.
    pub(super) fn entry_at(&self, tree: &Tree, index: Index) -> Option<Position> {
        let (above, term) = self.named.range(index..).next()?;
        tree.at(Position::new(*above, *term), index)
    }
}

/// The entry before those in `request`, and the last entry that it names.
pub(super) fn span(request: &AppendEntries) -> (Position, Position) {
    let previous = Position::new(request.prev_log_index, request.prev_log_term);
    let term = request
        .entries
        .last()
        .map_or(previous.term, |entry| entry.term);
    (
        previous,
        Position::new(previous.index + request.entries.len() as Index, term),
    )
}

/// Whether `request` carries entries from before its own term.
pub(crate) fn has_old_entries(request: &AppendEntries) -> bool {
    request.entries.iter().any(|it| it.term < request.term)
}

impl Judge {
    pub(super) fn sends_entries(&mut self, leader: NodeId, request: &AppendEntries) -> Verdict {
        if self.stage == Stage::Elections {
            self.has_untracked_entries |= !request.entries.is_empty();
            return Ok(());
        }
        let (mut previous, last) = span(request);
        let snapshot = &self.nodes[leader].disk.snapshot;
        if let Some(real) = self
            .history
            .at(snapshot.last_index)
            .filter(|it| it.index == previous.index && *it != previous)
        {
            let seen = format!("n{leader} names {previous}, but its snapshot ends with {real}");
            return Rule::LogMatching
                .broken(seen)
                .mistake(TERM_OF_SNAPSHOT)
                .stop();
        }
        for entry in &request.entries {
            previous = self.sends_entry(leader, request.term, previous, entry)?;
        }
        self.shows_log(leader, request.term, last)?;
        if request.leader_commit <= self.history.last().index {
            return Ok(());
        }
        match self.leaderships[&request.term].entry_at(&self.tree, request.leader_commit) {
            Some(entry) => self.commits(leader, entry, "announces the commit of"),
            None => Ok(()),
        }
    }

    /// Checks that a leader's commit index includes what it applied before it was elected.
    pub(super) fn check_commit_kept(
        &self,
        leader: NodeId,
        to: NodeId,
        request: &AppendEntries,
    ) -> Verdict {
        let (applied, commit) = (
            self.nodes[leader].applied_as_candidate,
            request.leader_commit,
        );
        // A leader may limit the index to what the follower has, or to what the message covers.
        let confirmed = self.leaderships[&request.term].followers[to].confirmed;
        if commit <= confirmed || commit >= applied.min(request.prev_log_index) {
            return Ok(());
        }
        let seen =
            format!("n{leader} has applied index {applied}, but sends the commit index {commit}");
        let mistake = if commit < self.nodes[leader].restored {
            "commit_index must rise to the end of a restored snapshot, and never go back."
        } else {
            "commit_index goes back. A request can be late, or cover few entries, so take its \
             commit index only if that is higher."
        };
        Rule::CommitsStay.broken(seen).mistake(mistake).stop()
    }

    /// What is certain to remain of a log that `node` shows in `term`. If it queues its inputs or
    /// outputs, a later leader's request may have reached it already.
    fn still_certain(&self, node: NodeId, term: Term, log: Position) -> Position {
        let later = self.nodes[node].offers.range(term + 1..);
        later.fold(log, |log, (_, offer)| self.tree.surviving(log, *offer))
    }

    fn sends_entry(
        &mut self,
        leader: NodeId,
        term: Term,
        previous: Position,
        entry: &Entry,
    ) -> Verdict<Position> {
        const MISPLACED: &str = "Either prev_log_index and prev_log_term do not describe the \
                                 entry just before `entries`, or this node, as a follower, has \
                                 put entries at the wrong index or after an entry that did not \
                                 match.";
        let at = Position::new(previous.index + 1, entry.term);
        // Both entries are at their own indexes, but the first is the newer one.
        let kept_tail = (entry.term < previous.term
            && self.tree.was_offered(leader, previous)
            && (self.tree.was_offered(leader, at) || self.has_won(leader, entry.term)))
        .then_some(TAIL_KEPT);
        if let Some(known) = self.tree.get(at) {
            let seen = if known.command != entry.command {
                format!("n{leader} sends {at} with another command than it had before")
            } else if known.previous_term != previous.term {
                let before = Position::new(previous.index, known.previous_term);
                format!("n{leader} sends {at} after {previous}, but it used to follow {before}")
            } else {
                return Ok(at);
            };
            let mistake = kept_tail.unwrap_or(MISPLACED);
            return Rule::LogMatching.broken(seen).mistake(mistake).stop();
        }
        if entry.term > term || entry.term < previous.term || !self.has_won(leader, entry.term) {
            let seen = format!(
                "n{leader} sends {at} after {previous}, but no leader can have created it there"
            );
            let mistake = "prev_log_index and prev_log_term do not describe the entry just before \
                           `entries`. Or this node has put entries at the wrong index or after an \
                           entry that did not match, or has created one with a term that it did \
                           not lead.";
            let mistake = kept_tail.unwrap_or(mistake);
            return Rule::LogMatching.broken(seen).mistake(mistake).stop();
        }
        if entry
            .command
            .as_ref()
            .is_some_and(|it| !self.clients.has_sent(it))
        {
            let seen = format!("n{leader} sends {at} with a command that no client has sent");
            return Rule::Interface
                .broken(seen)
                .mistake("A no-op entry has no command at all, not an empty or invented one.")
                .stop();
        }
        self.check_kept(leader, at)?;
        self.tree.insert(at, previous.term, entry.command.clone());
        if let Some(leadership) = self
            .leaderships
            .get_mut(&term)
            .filter(|_| entry.term == term)
        {
            leadership.first_own = Some(at.index.min(leadership.first_own.unwrap_or(Index::MAX)));
        }
        Ok(at)
    }

    /// Checks that the leader has not replaced an entry of its own log with `entry`.
    fn check_kept(&self, leader: NodeId, entry: Position) -> Verdict {
        let old = self.tree.at(self.nodes[leader].certain, entry.index);
        let Some(old) = old.filter(|old| *old != entry) else {
            return Ok(());
        };
        let seen = format!("n{leader} names {entry}, although it had {old} there");
        let mistake = "prev_log_term must be the term of the entry at prev_log_index. A new \
                       leader must keep its log as it is, even the entries that it does not know \
                       to be committed, and a follower deletes only entries that conflict.";
        Rule::LeaderAppendOnly.broken(seen).mistake(mistake).stop()
    }

    pub(super) fn sends_snapshot(&mut self, leader: NodeId, request: &InstallSnapshot) -> Verdict {
        if self.stage == Stage::Elections {
            return Ok(());
        }
        let last = self.check_snapshot(leader, &request.snapshot, "sends")?;
        self.shows_log(leader, request.term, last)
    }

    /// The leader of `term` shows that its log contains `entry`.
    fn shows_log(&mut self, leader: NodeId, term: Term, entry: Position) -> Verdict {
        let leadership = &self.leaderships[&term];
        let below = leadership.named.range(..entry.index).next_back();
        let below = below.and_then(|(index, term)| {
            Some((Position::new(*index, *term), self.tree.at(entry, *index)?))
        });
        let same = leadership
            .entry_at(&self.tree, entry.index)
            .map(|before| (before, entry));
        if let Some((one, other)) = same
            .into_iter()
            .chain(below)
            .find(|(one, other)| one != other)
        {
            let seen =
                format!("n{leader}, the leader of term {term}, has shown both {one} and {other}");
            let mistake = "prev_log_term must be the term of the entry at prev_log_index, and a \
                           leader must not change the entries that it has.";
            return Rule::LeaderAppendOnly.broken(seen).mistake(mistake).stop();
        }
        if !self.tree.was_offered(leader, entry) && !self.has_won(leader, entry.term) {
            let seen = format!("n{leader} names {entry}, but it never had such an entry");
            let mistake = "prev_log_term must be the term of the entry at prev_log_index, and only \
                           a leader may create entries.";
            return Rule::LogMatching.broken(seen).mistake(mistake).stop();
        }
        self.check_kept(leader, entry)?;
        self.leaderships.entry(term).and_modify(|it| {
            it.named.insert(entry.index, entry.term);
        });
        self.tree.offer(leader, entry);
        let certain = self.still_certain(leader, term, entry);
        let view = &mut self.nodes[leader];
        (view.log, view.certain) = (view.log.max(entry), view.certain.max(certain));
        Ok(())
    }

    pub(super) fn replication_arrived(&mut self, from: NodeId, to: NodeId, message: &Message) {
        let term = message.term();
        if let Some(index) = acknowledged(message) {
            self.leaderships.entry(term).and_modify(|it| {
                let follower = &mut it.followers[from];
                follower.confirmed = index.max(follower.confirmed);
                if matches!(message, Message::InstallSnapshotResponse(_)) {
                    follower.confirmed_snapshot = follower.confirmed_snapshot.max(Some(index));
                }
            });
            if term < self.nodes[to].term {
                self.leaderships
                    .entry(self.nodes[to].term)
                    .and_modify(|it| it.has_stale_response = true);
            }
        }
        let (previous, last) = match message {
            Message::AppendEntries(request) => span(request),
            Message::InstallSnapshot(InstallSnapshot { snapshot, .. }) => (
                Position::default(),
                Position::new(snapshot.last_index, snapshot.last_term),
            ),
            _ => return,
        };
        let view = &mut self.nodes[to];
        if term < view.term {
            return;
        }
        self.leaderships
            .entry(term)
            .and_modify(|it| it.followers[to].is_reached = true);
        let offer = view.offers.entry(term).or_default();
        *offer = last.max(*offer);
        view.early.insert((previous, last));
        // The set is in the order of the log, so one pass closes a chain of gaps.
        view.early.retain(|(previous, last)| {
            let fits = self.tree.was_offered(to, *previous);
            if fits {
                self.tree.offer(to, *last);
            }
            !fits
        });
        for log in [&mut view.certain, &mut view.promised] {
            *log = self.tree.surviving(*log, last);
        }
    }

    pub(super) fn acknowledges(
        &mut self,
        node: NodeId,
        leader: NodeId,
        term: Term,
        index: Index,
    ) -> Verdict {
        let leadership = self.leaderships.get_mut(&term);
        let Some(leadership) =
            leadership.filter(|it| it.leader == leader && it.followers[node].is_reached)
        else {
            let seen = format!(
                "n{node} reports success to n{leader} in term {term}, but has had no request of \
                 that term from it"
            );
            return Rule::Terms
                .broken(seen)
                .mistake(self.term_mistake(term))
                .stop();
        };
        self.nodes[node].role = Role::Follower;
        if self.stage == Stage::Elections {
            return Ok(());
        }
        // A follower may also acknowledge what it knows to be committed.
        let entry = leadership
            .entry_at(&self.tree, index)
            .or(self.history.at(index));
        let Some(entry) = entry.filter(|entry| self.tree.was_offered(node, *entry)) else {
            return self.acknowledges_too_much(node, leader, index);
        };
        let follower = &mut leadership.followers[node];
        follower.acknowledged = index.max(follower.acknowledged);
        let certain = self.still_certain(node, term, entry);
        let view = &mut self.nodes[node];
        for (log, shown) in [
            (&mut view.log, entry),
            (&mut view.certain, certain),
            (&mut view.promised, certain),
        ] {
            if !self.tree.contains(*log, shown) {
                *log = shown;
            }
        }
        view.is_fresh &= index == 0;
        self.check_entries_saved(node, term, certain)
    }

    fn acknowledges_too_much(&self, node: NodeId, leader: NodeId, index: Index) -> Verdict {
        let mistake = match self.handling.as_deref() {
            Some(Message::AppendEntries(request)) if index > span(request).1.index => Some(
                "match_index must be prev_log_index plus the number of entries in the request. \
                 The rest of the follower's log may differ from the leader's.",
            ),
            Some(Message::AppendEntries(request)) if request.entries.is_empty() => Some(
                "The follower does not check that it has an entry with prev_log_term at \
                 prev_log_index. A heartbeat needs this check too.",
            ),
            Some(Message::AppendEntries(_)) => Some(
                "The follower does not check that it has an entry with prev_log_term at \
                 prev_log_index.",
            ),
            Some(Message::InstallSnapshot(_)) => Some(
                "In the response to InstallSnapshot, match_index is the snapshot's last index, not \
                 one more, and not the end of the follower's log.",
            ),
            _ => None,
        };
        let seen = format!(
            "n{node} tells n{leader} that their logs match up to index {index}, which it cannot \
             know or which is false"
        );
        Rule::ConsistencyCheck.broken(seen).mistake(mistake).stop()
    }

    /// A follower that refuses a request shows that it lacks the entry before the new ones.
    pub(super) fn refuses(&mut self, node: NodeId, term: Term) -> Verdict {
        let view = &self.nodes[node];
        let Some(Message::AppendEntries(request)) = self.handling.as_deref() else {
            return Ok(());
        };
        let previous = span(request).0;
        // Refusing is always safe, so an engine may refuse a request that it finds out of date.
        // It has no reason to refuse one that continues its log.
        let is_evidence = self.stage > Stage::Elections
            && request.term == term
            && !view.answers_late
            && view.role == Role::Follower
            && previous == view.certain
            && previous.index >= self.history.last().index.max(1);
        if !is_evidence {
            return Ok(());
        }
        let seen = format!(
            "n{node} refuses a request that follows {previous}, although it had that entry"
        );
        if view.is_fresh {
            return self.warn(
                Rule::Persistence
                    .broken(seen)
                    .mistake(super::persistence::LOG_NOT_LOADED),
            );
        }
        let mistake = if previous.index == view.disk.snapshot.last_index {
            TERM_OF_SNAPSHOT
        } else if has_old_entries(request) {
            "The request carries entries of earlier terms, which is no reason to refuse it. Or the \
             node compares the wrong entry, or compares with the term of the request and not with \
             prev_log_term (R3). Or it deletes entries even without a conflict: when it stops \
             leading, votes or follows a new leader, or after a late request."
        } else if previous.term < term {
            "The node deletes entries even without a conflict: when it stops leading, votes or follows \
             a new leader, or after a late request. If it still has the entry, it compares the wrong \
             entry, or compares with the term of the request and not with prev_log_term (R3)."
        } else if view.led.is_some() {
            "The node deletes entries even without a conflict: after a late request, or when it stops \
             leading."
        } else {
            "The follower cuts off its log after prev_log_index even without a conflict, so a late \
             request deletes newer entries. Or it has not stored what it acknowledged, or compares \
             the wrong entry."
        };
        Rule::KeepEntries.broken(seen).mistake(mistake).stop()
    }
}
