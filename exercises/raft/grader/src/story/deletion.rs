//! Works out which entries a node has wrongly deleted.
//!
//! Before stage 4 there are no writes to watch, so a deletion shows only in a later message.

use std::rc::Rc;

use course_api::{Index, NodeId};

use super::{Clue, Story};
use crate::Stage;
use crate::cluster::Envelope;
use crate::judge::{Judge, Trigger, Truncation};
use crate::message::Message;
use crate::rule::Rule;

impl Story {
    /// `node` has broken `rule` by sending `message`. If that reveals a deletion, corrects the
    /// node's recorded states.
    pub(crate) fn infer_deletion(
        &mut self,
        node: NodeId,
        message: &Message,
        rule: Rule,
        judge: &Judge,
        sent: &[Envelope],
    ) {
        let now = self.lines.len() - 1;
        let deletion = match (judge.diagnosed_truncation(), rule, message) {
            (Some(truncation), ..) => self.blame_suspect(truncation, sent),
            (_, Rule::KeepEntries, Message::AppendEntriesResponse(_)) => {
                self.blame_short_request(node, sent)
            }
            (_, Rule::LeaderAppendOnly, Message::AppendEntries(request)) => {
                let named = (request.prev_log_index + 1..).zip(&request.entries);
                let (first, terms) = judge.log_of(node);
                let mut replaced = named.filter(|(index, entry)| {
                    (first..)
                        .zip(&terms)
                        .any(|(at, term)| at == *index && *term != entry.term)
                });
                replaced.next().map(|(index, _)| (now, index))
            }
            _ => None,
        };
        if let Some((line, index)) = deletion.filter(|_| judge.stage < Stage::Persistence) {
            self.strike_out(node, line, index);
        }
    }

    /// Marks the request behind `truncation`. Returns its line, and the index of the missing entry.
    fn blame_suspect(
        &mut self,
        truncation: &Truncation,
        sent: &[Envelope],
    ) -> Option<(usize, Index)> {
        let Truncation { suspect, missing } = truncation;
        let request = sent
            .iter()
            .find(|it| Rc::ptr_eq(&it.message, &suspect.request))?;
        let kind = match suspect.trigger {
            Trigger::Mismatch => "does not match its log",
            Trigger::OlderTerm => "begins at an entry of an earlier term",
        };
        let fault = format!("handles a request that {kind}, and afterwards lacks {missing}");
        self.clue = Clue::receiver_of(request, &fault);
        Some((self.arrival_of(request)?, missing.index))
    }

    /// `node` has refused a request for lack of an entry. Looks for the request that cut its log,
    /// and returns the line from which entries are missing, with the first of their indexes.
    fn blame_short_request(&mut self, node: NodeId, sent: &[Envelope]) -> Option<(usize, Index)> {
        let requests = self.delivered.iter().filter_map(|(place, line)| {
            let envelope = &sent[*place];
            match &*envelope.message {
                Message::AppendEntries(it) if envelope.to == node => Some((*line, envelope, it)),
                _ => None,
            }
        });
        let mut requests: Vec<_> = requests.collect();
        requests.sort_by_key(|(line, ..)| *line);
        let missing = requests.pop()?.2.prev_log_index;
        let short = requests.pop().and_then(|(line, envelope, request)| {
            let end = request.prev_log_index + request.entries.len() as Index;
            let mut earlier = self.observations.iter().rev().filter(|it| it.after <= line);
            let state = &earlier.find(|it| it.state.node == node)?.state;
            (end < missing && state.follows_with(request.term, missing))
                .then_some((line, envelope, end))
        });
        let Some((line, request, end)) = short else {
            return Some((self.lines.len() - 1, missing));
        };
        let fault = format!(
            "handles a request that ends at index {end}, and afterwards lacks entry {missing}"
        );
        self.clue = Clue::receiver_of(request, &fault);
        Some((line, end + 1))
    }

    /// Shows the entries of `node` from `index` on as deleted, beginning with `line`.
    fn strike_out(&mut self, node: NodeId, line: usize, index: Index) {
        let first = self.observations.partition_point(|it| it.after <= line);
        let mut earlier = self.observations[..first].iter().rev();
        let Some(mut change) = earlier.find(|it| it.state.node == node).cloned() else {
            return;
        };
        (change.after, change.call) = (line + 1, self.lines[line].call);
        self.observations.insert(first, change);
        for later in &mut self.observations[first..] {
            if later.state.node == node {
                later.state.deleted_from = Some(index);
            }
        }
    }
}
