//! Explains why a connected majority has no stable leader.

use course_api::{Millis, NodeId};

use super::repair::LEADER_IS_SILENT;
use super::traffic::{Diagnosis, newest};
use crate::Stage;
use crate::cluster::Envelope;
use crate::judge::{Evidence, Position, REFUSES_OLD_ENTRIES, Role, acknowledged, has_old_entries};
use crate::message::Message;
use crate::nodes::names;
use crate::rule::Rule;
use crate::simulation::{Network, Simulation};
use crate::story::Clue;

const LOGS_COMPARED_WRONGLY: &str = "The voter demands too much, such as both a later last term \
                                     and a longer log. A later last term is enough. The lengths \
                                     matter only if the last terms are equal, and an equal log is \
                                     up to date.";

const VOTE_NOT_CLEARED: &str = "Each election needs a new term, and voted_for must be cleared when \
    the term increases. From stage 3, a log that equals the voter's is up to date.";

const LOG_MISSTATED: &str = "last_log_index and last_log_term must describe the last entry of the \
    log, and are both 0 if it is empty. A voter that compares logs refuses a request that makes the \
    log look older than its own. If yours does not compare them, check that it forgets its vote when \
    the term increases.";

const HEARTBEATS: &str = "A leader must send heartbeats well within the election timeout, and each \
    must reset the follower's election timer. A leader itself starts no election.";

const STEP_DOWN: &str = "A leader must become a follower when it sees a higher term, in a request \
    or in a response.";

const NO_NEW_ELECTION: &str = "When its election timeout passes, a follower or a candidate must \
    start a new election. A leader must keep sending heartbeats. Take the time only from io.now.";

/// The shortest election timeout that the course allows.
const SHORTEST_TIMEOUT: Millis = 50;

/// What goes wrong, the likely mistake, and the messages that show it.
type Symptom = (String, &'static str, Clue);

fn leads(envelope: &Envelope) -> bool {
    envelope.message.role() == Some(Role::Leader)
}

fn campaigns(envelope: &Envelope) -> bool {
    matches!(
        envelope.message.role(),
        Some(Role::Candidate | Role::PreCandidate)
    )
}

fn asks_for_vote(envelope: &Envelope) -> bool {
    matches!(*envelope.message, Message::RequestVote(_))
}

/// Whether the vote is granted, if this is the response to a candidate.
fn vote(envelope: &Envelope) -> Option<bool> {
    match &*envelope.message {
        Message::RequestVoteResponse(it) => Some(it.vote_granted),
        _ => None,
    }
}

impl Simulation<'_> {
    pub(super) fn no_leader(&self, group: &[NodeId], limit: Millis) -> Diagnosis {
        // A message to a node that is cut off is lost, but still shows its sender's role.
        let sent = self.recently_from(group, limit);
        let unstable = " and have no stable leader:";
        let (link, (what, mistake, clue)) = match newest(&sent, leads) {
            None => (
                unstable,
                self.nobody_wins(&self.recently_within(group, limit), &sent),
            ),
            Some(last) => match newest(&sent, |it| {
                leads(it) && it.message.term() != last.message.term()
            }) {
                Some(other) => (unstable, leaders_change(&sent, [last, other])),
                None => (", and", one_leader(&sent, last)),
            },
        };
        let views = || group.iter().map(|node| self.view(*node));
        let needs_snapshot = views().map(|it| it.log.index).min()
            < views().map(|it| it.disk.snapshot.last_index).max();
        let mistake = if needs_snapshot && [HEARTBEATS, LEADER_IS_SILENT].contains(&mistake) {
            "A leader must keep sending to every follower: InstallSnapshot, if it has compacted the \
             entries that the follower needs. That message must reset the election timer too."
        } else {
            mistake
        };
        let nodes = names(group.iter().copied());
        let seen = format!("{nodes} are connected for {} s{link} {what}", limit / 1000);
        (Rule::StableLeader.broken(seen).mistake(mistake), clue)
    }

    /// `recent` are those of the `sent` messages that stay within the majority.
    fn nobody_wins(&self, recent: &[&Envelope], sent: &[&Envelope]) -> Symptom {
        let candidacy = newest(recent, |it| it.message.role() == Some(Role::Candidate));
        let last = newest(recent, campaigns).or(newest(sent, campaigns));
        let (what, mistake) = if last.is_none() {
            ("nobody sends heartbeats or asks for votes", NO_NEW_ELECTION)
        } else if newest(recent, campaigns).is_none() {
            (
                "only nodes that are cut off are asked for votes",
                "When its election timeout passes, a candidate must start a new election, and ask \
                 all of its peers again.",
            )
        } else if candidacy.is_none() {
            (
                "no pre-vote succeeds",
                "A pre-vote's `term` is the sender's current one, not the next. A node must grant it \
                 if it would grant the vote and has not heard from a leader for an election \
                 timeout. A refusal must tell the sender of a newer term.",
            )
        } else if self.cluster.judge.evidence == Evidence::Writes {
            (
                "no candidate wins",
                "A node must name the role `leader` in its messages once it has won.",
            )
        } else if recent.iter().all(|it| vote(it).is_none()) {
            (
                "nobody answers the candidates",
                "`receive` must answer a RequestVote with a RequestVoteResponse.",
            )
        } else {
            return self.votes_fail(recent);
        };
        (what.to_owned(), mistake, Clue::showing(last))
    }

    /// The candidates get answers, but none becomes the leader.
    fn votes_fail(&self, recent: &[&Envelope]) -> Symptom {
        if let Some(last) = newest(recent, |it| self.is_winning_vote(it, recent)) {
            let term = last.message.term();
            let fault = format!("has a majority of the votes in term {term}, but does not lead");
            let what = "candidates get votes, but none sends AppendEntries";
            let mistake = "A candidate wins with a majority that includes its own vote, and must \
                           then send heartbeats.";
            return (
                what.to_owned(),
                mistake,
                self.blame_winner(last, recent, &fault),
            );
        }
        let is_tied = |one: &&Envelope| {
            recent.iter().any(|it| {
                asks_for_vote(it) && it.time == one.time && it.origin.from != one.origin.from
            })
        };
        let is_granted = recent.iter().any(|it| vote(it) == Some(true));
        let requests = || recent.iter().filter(|it| asks_for_vote(it));
        if !is_granted && requests().take(50).all(is_tied) {
            let what = "the nodes keep starting elections at the same moment";
            let mistake = "Draw a new random election timeout with io.random for each election, \
                           and restart the timer when the election starts.";
            return (
                what.to_owned(),
                mistake,
                Clue::showing(requests().take(2).copied()),
            );
        }
        let what = if is_granted {
            "no candidate gets enough votes"
        } else {
            "every vote is refused"
        };
        let refusals = || recent.iter().copied().filter(|it| vote(it) == Some(false));
        if let Some(clue) = refusals().take(50).find_map(|it| self.blame_request(it)) {
            return (what.to_owned(), LOG_MISSTATED, clue);
        }
        let logs_differ = |it: &&Envelope| self.view(it.origin.from).log != self.view(it.to).log;
        let mistake = if self.stage() >= Stage::Safety && recent.iter().any(logs_differ) {
            LOGS_COMPARED_WRONGLY
        } else {
            VOTE_NOT_CLEARED
        };
        let clue = refusals().take(50).find_map(|it| self.blame_refusal(it));
        (
            what.to_owned(),
            mistake,
            clue.unwrap_or_else(|| Clue::showing(refusals().next())),
        )
    }

    /// Whether `response` is a vote for a candidate that gets a majority before any later term
    /// begins, and that then has time to act on it.
    fn is_winning_vote(&self, response: &Envelope, recent: &[&Envelope]) -> bool {
        let (term, end) = (
            response.message.term(),
            response.time + Network::HEALTHY.max_delay,
        );
        vote(response) == Some(true)
            && self.cluster.judge.has_won(response.to, term)
            && end + SHORTEST_TIMEOUT < self.now
            && recent
                .iter()
                .all(|it| it.message.term() <= term || it.time > end)
    }

    /// Blames the candidate at the last vote to arrive in the election that `one` belongs to.
    fn blame_winner(&self, one: &Envelope, recent: &[&Envelope], fault: &str) -> Clue {
        let votes = recent.iter().copied().filter(|it| {
            vote(it) == Some(true) && (it.to, it.message.term()) == (one.to, one.message.term())
        });
        let arrival = |it: &&Envelope| self.cluster.story.as_ref()?.arrival_of(it);
        Clue::receiver_of(votes.clone().max_by_key(arrival).unwrap_or(one), fault).and(votes)
    }

    /// The request that `refusal` answers.
    fn request_of(&self, refusal: &Envelope) -> Option<&Envelope> {
        self.between(refusal.to, refusal.origin.from).find(|it| {
            it.place < refusal.place
                && asks_for_vote(it)
                && it.message.term() == refusal.message.term()
        })
    }

    /// Blames the request that `refusal` answers, if it names an entry that cannot exist, or one
    /// before the end of the candidate's log. Before stage 3, the judge lets such a request pass.
    fn blame_request(&self, refusal: &Envelope) -> Option<Clue> {
        let request = self.request_of(refusal)?;
        let Message::RequestVote(it) = &*request.message else {
            return None;
        };
        let (index, term) = (it.last_log_index, it.last_log_term);
        let known = self.view(request.origin.from).log;
        let objection = if index > 0 && term == 0 {
            "no entry has term 0".to_owned()
        } else if self.stage() < Stage::Safety && Position::new(index, term) < known {
            format!("it has had {known}")
        } else {
            return None;
        };
        let fault = format!("says that its log ends at {index} of term {term}, but {objection}");
        Some(Clue::sender_of(request, &fault).and([refusal]))
    }

    /// Blames `refusal`, unless the voter had a reason: another vote in the term, or a better log.
    fn blame_refusal(&self, refusal: &Envelope) -> Option<Clue> {
        let (voter, candidate, term) = (refusal.origin.from, refusal.to, refusal.message.term());
        let claim = |it: &Envelope| match &*it.message {
            Message::RequestVote(it) => Some(Position::new(it.last_log_index, it.last_log_term)),
            _ => None,
        };
        let request = self.request_of(refusal)?;
        let own = || {
            self.cluster
                .sent
                .iter()
                .rev()
                .filter(|it| it.origin.from == voter)
        };
        let has_voted = own()
            .any(|it| it.message.term() == term && (asks_for_vote(it) || vote(it) == Some(true)));
        let log = own().find_map(claim).max(Some(self.view(voter).log));
        let fault = format!(
            "refuses n{candidate} its vote, although it has not voted in term {term}{}",
            if self.stage() >= Stage::Safety {
                " and the candidate's log is up to date"
            } else {
                ""
            }
        );
        (!has_voted && claim(request) >= log)
            .then(|| Clue::sender_of(refusal, &fault).and([request]))
    }
}

/// Only one term has a leader, whose newest message is `last`.
fn one_leader(sent: &[&Envelope], last: &Envelope) -> Symptom {
    let (leader, term) = (last.origin.from, last.message.term());
    let but = |what: &str| format!("n{leader} leads term {term}, but {what}");
    let Some(request) = newest(sent, campaigns) else {
        return (
            but("does not keep sending heartbeats"),
            HEARTBEATS,
            Clue::showing([last]),
        );
    };
    let node = request.origin.from;
    let what = but(&format!("n{node} keeps asking for votes"));
    let heartbeat = newest(sent, |it| {
        leads(it) && it.to == node && it.time + Network::HEALTHY.max_delay < request.time
    });
    let clue = Clue::showing([request]).and(heartbeat);
    if node != leader && heartbeat.is_none() {
        return (what, LEADER_IS_SILENT, clue);
    }
    if request.message.term() > term || request.message.role() == Some(Role::PreCandidate) {
        return (what, HEARTBEATS, clue);
    }
    let reason = if node == leader {
        "won"
    } else {
        "heard from the leader of"
    };
    let fault = format!(
        "asks n{} for a vote, although it has {reason} term {term}",
        request.to
    );
    let mistake = "Only a candidate asks for votes, so a node that does counts as one. It must stop \
                   when it wins, or when it hears from the leader of its term, even if some peers \
                   have not answered.";
    (
        what,
        mistake,
        Clue::sender_of(request, &fault).and(heartbeat),
    )
}

/// `leaders` are the newest messages of the leaders of two terms.
fn leaders_change(sent: &[&Envelope], leaders: [&Envelope; 2]) -> Symptom {
    if newest(sent, campaigns).is_none() {
        return (
            "several nodes keep acting as leader".to_owned(),
            STEP_DOWN,
            Clue::showing(leaders),
        );
    }
    let what = "leaders are elected, but elections keep starting";
    let [_, deposed] = leaders;
    let (leader, term) = (deposed.origin.from, deposed.message.term());
    let first = sent
        .iter()
        .rfind(|it| campaigns(it) && it.message.term() > term);
    let Some(&request) = first else {
        return (what.to_owned(), HEARTBEATS, Clue::showing(leaders));
    };
    let node = request.origin.from;
    if node == leader {
        let fault = format!("starts an election, although it leads term {term}");
        // A leader that nobody answers may step down.
        let answer = newest(sent, |it| {
            (it.to, it.message.term()) == (leader, term) && acknowledged(&it.message).is_some()
        });
        let clue = answer.map_or(Clue::showing([request]), |_| {
            Clue::sender_of(request, &fault)
        });
        return (what.to_owned(), HEARTBEATS, clue);
    }
    let heartbeat = newest(sent, |it| {
        leads(it)
            && (it.to, it.message.term()) == (node, term)
            && it.time + Network::HEALTHY.max_delay < request.time
    });
    let Some(heartbeat) = heartbeat else {
        let what = format!(
            "{what}. n{node} starts one at {} ms, without having heard from n{leader}",
            request.time
        );
        return (what, LEADER_IS_SILENT, Clue::showing([request]));
    };
    let is_answered = sent.iter().any(|it| {
        (it.origin.from, it.to) == (node, leader)
            && it.is_response()
            && (heartbeat.place..request.place).contains(&it.place)
    });
    if !is_answered
        && matches!(&*heartbeat.message, Message::AppendEntries(it) if has_old_entries(it))
    {
        let clue = Clue::receiver_of(heartbeat, "does not answer its leader's request");
        return (what.to_owned(), REFUSES_OLD_ENTRIES, clue.and([request]));
    }
    let silence = request.time - heartbeat.time;
    if silence < SHORTEST_TIMEOUT {
        let fault =
            format!("starts an election only {silence} ms after its leader sent it a message");
        return (
            what.to_owned(),
            HEARTBEATS,
            Clue::sender_of(request, &fault).and([heartbeat]),
        );
    }
    let what = format!(
        "{what}. n{node} starts one at {} ms, after n{leader} has sent it nothing for {silence} ms",
        request.time
    );
    (what, HEARTBEATS, Clue::showing([heartbeat, request]))
}
