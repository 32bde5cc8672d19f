//! Puts Raft's messages into words.

use raft_kernel::AppendOutcome::{Accepted, Rejected};
use raft_kernel::VoteOutcome::Granted;
use raft_kernel::{Message, MessageBody as Body};

use super::draw;

/// Prints who says what to whom, and in which term.
pub fn print(message: &Message) {
    println!("{}", line(message));
}

/// Returns the line that `print` prints.
#[rustfmt::skip]
pub fn line(message: &Message) -> String {
    let words = match &message.body {
        Body::InstallSnapshot { snapshot } => format!("Here is my state at {}.", snapshot.index),
        Body::RequestPreVote { last_index, last_term, .. } =>
            format!("Would you vote for me? I end at {last_index} t{last_term}."),
        Body::RequestPreVoteResponse(Granted) => "I would.".into(),
        Body::RequestPreVoteResponse(_) => "I would not.".into(),
        Body::RequestVote { last_index, last_term, .. } =>
            format!("Vote for me! I end at {last_index} t{last_term}."),
        Body::RequestVoteResponse(Granted) => "You have my vote.".into(),
        Body::RequestVoteResponse(_) => "No.".into(),
        Body::AppendEntries { entries, prev_index, commit, .. } if entries.is_empty() =>
            format!("Got {prev_index}? Committed up to {commit}."),
        Body::AppendEntries { entries, prev_index, prev_term, .. } => {
            let boxes: Vec<_> = entries.iter().map(draw::entry).collect();
            format!("After {prev_index} t{prev_term}, put {}.", boxes.join(" "))
        }
        Body::AppendEntriesResponse(Accepted { match_index: 0 }) => "Your term is over.".into(),
        Body::AppendEntriesResponse(Accepted { match_index }) =>
            format!("I match up to {match_index}."),
        Body::AppendEntriesResponse(Rejected { prev_index, .. }) =>
            format!("I lack your entry {prev_index}."),
        Body::Heartbeat { .. } => "I am your leader.".into(),
        Body::HeartbeatResponse { .. } => "I hear you.".into(),
        other => other.name().into(),
    };
    format!("{} -> {} t{} {words}", message.from, message.to, message.term)
}
