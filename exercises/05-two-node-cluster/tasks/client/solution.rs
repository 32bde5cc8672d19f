//! A client that retries only when it is safe to do so.

use raft_kernel::{Index, NodeId};
use test_nodes::cluster::Outcome;

/// What the client knows at the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Conclusion {
    /// The command was applied as the entry at this index.
    Done(Index),
    /// The command was not applied, and never will be.
    NotDone,
    /// The outcome is unknown: the command may have been applied, or may be applied later or never.
    Unclear,
}

/// Asks each node in turn until the command is applied or a retry could apply it twice. Starts with
/// the first node in `members`, and makes at most `tries` attempts.
pub fn insist(
    members: &[NodeId],
    ask: &mut dyn FnMut(NodeId) -> Option<Outcome>,
    tries: usize,
) -> Conclusion {
    let mut others = members.iter().copied().cycle();
    let mut next = others.next();
    for _ in 0..tries {
        let Some(id) = next else { break };
        next = match ask(id) {
            Some(Outcome::Applied { index }) => return Conclusion::Done(index),
            // The command may be in a log and may still be applied, so a retry could apply it
            // twice.
            Some(Outcome::Unknown) | None => return Conclusion::Unclear,
            // Ask the leader next.
            Some(Outcome::Dropped {
                leader: Some(leader),
                ..
            }) => Some(leader),
            // There is no leader yet, or there is a new one.
            Some(Outcome::Dropped { leader: None, .. } | Outcome::Replaced | Outcome::Refused) => {
                others.next()
            }
        };
    }
    Conclusion::NotDone
}
