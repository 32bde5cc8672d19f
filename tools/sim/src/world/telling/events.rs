//! Explains the engine events: elections, votes, snapshots and leader changes.

use raft_kernel::{Event, NodeId, Role, Storage as _};

use super::Known;
use crate::check::place;
use crate::world::World;
use crate::world::watch::Cause;

impl World<'_> {
    pub(super) fn explain_event(
        &self,
        known: &mut Known,
        id: NodeId,
        (event, cause): (&Event, Cause),
    ) -> Option<String> {
        Some(match event {
            Event::BecameRole { role, term } => {
                let known = known.nodes.get_mut(place(id))?;
                let before = std::mem::replace(&mut known.role, *role);
                let is_new = std::mem::replace(&mut known.term, *term) != *term;
                if (before, *role, is_new) == (Role::Leader, Role::Follower, false) {
                    let leaves = !self.newest_configuration().contains(id);
                    // If the node is still a member, another event explains why it steps down.
                    return leaves
                        .then(|| format!("n{id} is no longer a member, so it stops leading."));
                }
                if *role == Role::Candidate {
                    known.votes = 1;
                }
                if *role == Role::Leader
                    && let Some(few) = self.short_of_majority(known.votes)
                {
                    return Some(format!(
                        "n{id} becomes the leader of term {term} with {few} votes."
                    ));
                }
                return self.explain_role(id, (before, *role), (*term, is_new), cause);
            }
            Event::Voted {
                candidate,
                term,
                pre_vote: false,
                granted: true,
            } => {
                known.nodes.get_mut(place(*candidate))?.votes += 1;
                format!("n{id} votes for n{candidate} in term {term}.")
            }
            Event::Voted {
                candidate,
                term,
                pre_vote: false,
                granted: false,
            } => {
                let why = self.why_no_vote(id, *candidate);
                format!("n{id} does not vote for n{candidate} in term {term}: {why}.")
            }
            Event::Voted {
                candidate,
                granted: true,
                ..
            } => {
                format!("n{id} would vote for n{candidate}.")
            }
            Event::Voted {
                candidate,
                granted: false,
                ..
            } => {
                format!("n{id} would not vote for n{candidate}.")
            }
            Event::IgnoredCandidate { candidate } => format!(
                "n{id} ignores n{candidate}'s request for a vote, because it still hears from its \
                 leader."
            ),
            Event::LostQuorum => {
                format!("n{id} has not heard from a majority for too long, so it stops leading.")
            }
            Event::StorageStalled { .. } => {
                format!("n{id} has waited too long for its disk.")
            }
            Event::StorageRecovered { .. } => format!("n{id}'s disk is responding again."),
            Event::RejectedAppend { prev_index } => {
                let why = match self.servers[place(id)].disk.written.term(*prev_index) {
                    Ok(term) => {
                        format!("its entry {prev_index} is from term {term}, unlike the leader's")
                    }
                    Err(_) => format!("it has no entry {prev_index}"),
                };
                format!("n{id} refuses the AppendEntries, because {why}.")
            }
            Event::SentSnapshot { follower, .. } => format!(
                "n{follower} needs entries that n{id} no longer has, so n{id} sends its snapshot."
            ),
            Event::RestoredSnapshot { index, .. } => format!(
                "n{id} receives a snapshot, which replaces all entries up to index {index}."
            ),
            Event::RefusedConfChange { why, .. } => {
                format!("n{id} rejects the membership change: {why}.")
            }
            Event::TransferAborted { transferee } => {
                let leads = self.servers[place(id)].node.as_ref()?.role() == Role::Leader;
                // A successful transfer causes this event, too. The transfer was abandoned only if
                // the node is still the leader.
                return leads
                    .then(|| format!("n{id} no longer waits for n{transferee} to take over."));
            }
            _ => return None,
        })
    }

    fn explain_role(
        &self,
        id: NodeId,
        roles: (Role, Role),
        (term, is_new): (u64, bool),
        cause: Cause,
    ) -> Option<String> {
        let node = self.servers[place(id)].node.as_ref()?;
        // The node uses its own configuration, which may not be the newest.
        let config = node.status().config.conf_state();
        let is_alone = config.voters.len() == 1 && config.voters_outgoing.is_empty();
        Some(match roles {
            (_, Role::Candidate) if is_alone => {
                let why = match cause {
                    Cause::Campaign => "times out",
                    _ => "has heard from no leader",
                };
                format!("n{id} {why}, so it starts term {term} and votes for itself.")
            }
            (_, Role::Candidate) if cause == Cause::Transfer => {
                format!("n{id} takes over, and asks the others for their votes in term {term}.")
            }
            (_, Role::Candidate) if cause == Cause::Campaign => {
                format!("n{id} times out, votes for itself, and asks for votes in term {term}.")
            }
            (_, Role::PreCandidate) if cause == Cause::Campaign => {
                format!("n{id} times out, and asks the others whether they would vote for it.")
            }
            (Role::Candidate, Role::Candidate) => {
                format!("n{id} did not get enough votes in time, so it tries again in term {term}.")
            }
            (Role::PreCandidate, Role::Candidate) => {
                format!("n{id} could win an election, so it starts term {term} and asks for votes.")
            }
            (_, Role::Candidate) => format!(
                "n{id} has not heard from a leader for too long, so it asks for votes in term {term}."
            ),
            (_, Role::PreCandidate) => format!(
                "n{id} has not heard from a leader for too long, so it asks the others whether they \
                 would vote for it."
            ),
            (_, Role::Leader) if is_alone => {
                format!(
                    "n{id} is the only voter, so its own vote makes it the leader of term {term}."
                )
            }
            (_, Role::Leader) => {
                format!("A majority has voted for n{id}, so it is now the leader of term {term}.")
            }
            (Role::Leader, Role::Follower) => {
                format!("n{id} learns that term {term} has begun, so it stops leading.")
            }
            (Role::Candidate | Role::PreCandidate, Role::Follower) => match node.leader() {
                Some(leader) if !is_new => format!(
                    "n{id} learns that n{leader} leads term {term}, so it stops asking for \
                         votes."
                ),
                Some(leader) => format!(
                    "n{id} hears from n{leader}, the leader of term {term}, and follows it."
                ),
                None if !is_new => {
                    format!("n{id} cannot win this election, so it stops asking for votes.")
                }
                None => format!(
                    "n{id} learns that term {term} has begun, so it stops asking for votes."
                ),
            },
            (Role::Follower, Role::Follower) => return None,
        })
    }

    fn why_no_vote(&self, id: NodeId, candidate: NodeId) -> String {
        let status = self.servers[place(id)]
            .node
            .as_ref()
            .map(raft_kernel::RawNode::status);
        let vote = status.as_ref().and_then(|status| status.hard_state.vote);
        match (vote, status.and_then(|status| status.soft_state.leader)) {
            (Some(other), _) if other == id => "it has voted for itself".to_owned(),
            (Some(other), _) if other != candidate => format!("it has already voted for n{other}"),
            (None, Some(leader)) => format!("it already follows n{leader}"),
            _ => "its own log is more up to date".to_owned(),
        }
    }
}
