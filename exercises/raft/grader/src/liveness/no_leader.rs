//! Explains why a connected majority has no stable leader.

use course_api::{Millis, NodeId};

use crate::Stage;
use crate::cluster::Envelope;
use crate::judge::{Evidence, Role};
use crate::message::Message;
use crate::nodes::names;
use crate::rule::{Rule, Verdict};
use crate::simulation::Simulation;

const LOGS_COMPARED_WRONGLY: &str = "The voter demands too much, such as both a later last term \
                                     and a longer log. A later last term is enough. The lengths \
                                     matter only if the last terms are equal, and an equal log is \
                                     up to date.";

impl Simulation<'_> {
    pub(super) fn no_leader<T>(&self, group: &[NodeId], limit: Millis) -> Verdict<T> {
        let recent = self.recent(group, limit / 3);
        let senders = |is_it: fn(&Message) -> bool| {
            let has_sent = |node: &&NodeId| {
                recent
                    .iter()
                    .any(|it| it.origin.from == **node && is_it(&it.message))
            };
            group.iter().filter(has_sent).count()
        };
        let leaders = senders(|it| it.role() == Some(Role::Leader));
        let candidates = senders(|it| it.role() == Some(Role::Candidate));
        let is_request = |it: &&&Envelope| matches!(*it.message, Message::RequestVote(_));
        let requests: Vec<_> = recent.iter().filter(is_request).collect();
        let is_tied = |one: &&&Envelope| {
            requests
                .iter()
                .any(|other| other.time == one.time && other.origin.from != one.origin.from)
        };
        let (what, mistake) = if leaders > 1 && candidates == 0 {
            (
                "several nodes keep acting as leader",
                "A leader must become a follower when it sees a higher term, in a request or in a \
                 response.",
            )
        } else if leaders > 0 {
            (
                "leaders are elected, but elections keep starting",
                "A leader must send heartbeats well within the election timeout, and each must \
                 reset the follower's election timer. A leader itself starts no election.",
            )
        } else if candidates == 0 && senders(|it| it.role() == Some(Role::PreCandidate)) > 0 {
            (
                "no pre-vote succeeds",
                "A pre-vote's `term` is the sender's current one, not the next. A node must grant it \
                 if it would grant the vote and has not heard from a leader for an election \
                 timeout. A refusal must tell the sender of a newer term.",
            )
        } else if candidates > 0 && self.cluster.judge.evidence == Evidence::Writes {
            (
                "no candidate wins",
                "A node must name the role `leader` in its messages once it has won.",
            )
        } else if candidates == 0 {
            (
                "nobody sends heartbeats or asks for votes",
                "When its election timeout passes, a follower or a candidate must start a new \
                 election. A leader must keep sending heartbeats.",
            )
        } else if senders(|it| matches!(it, Message::RequestVoteResponse(_))) == 0 {
            (
                "nobody answers the candidates",
                "`receive` must answer a RequestVote with a RequestVoteResponse.",
            )
        } else if senders(|it| matches!(it, Message::RequestVoteResponse(it) if it.vote_granted))
            > 0
        {
            (
                "candidates get votes, but none sends AppendEntries",
                if self.stage() >= Stage::Safety {
                    LOGS_COMPARED_WRONGLY
                } else {
                    "A candidate wins with a majority that includes its own vote, and must then \
                     send heartbeats."
                },
            )
        } else if requests.iter().take(50).all(is_tied) {
            (
                "the nodes keep starting elections at the same moment",
                "Draw a new random election timeout with io.random for each election, and restart \
                 the timer when the election starts.",
            )
        } else if self.stage() >= Stage::Safety
            && group
                .iter()
                .any(|node| self.view(*node).log != self.view(group[0]).log)
        {
            ("every vote is refused", LOGS_COMPARED_WRONGLY)
        } else {
            (
                "every vote is refused",
                "Each election needs a new term, and voted_for must be cleared when the term \
                 increases. From stage 3, a log that equals the voter's is up to date.",
            )
        };
        let seen = format!(
            "{} are connected for {} s and have no stable leader: {what}",
            names(group.iter().copied()),
            limit / 1000
        );
        Rule::StableLeader.broken(seen).mistake(mistake).stop()
    }
}
