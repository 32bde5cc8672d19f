//! A node's term and commit index never decrease, and it never overwrites committed entries (paper,
//! figure 2: "increases monotonically").
//!
//! A leader's match index for a follower is the last index at which their logs are known to match.
//! It never decreases either, even if responses are delayed or duplicated (section 5.3:
//! `matchIndex`, "increases monotonically").
//!
//! After a crash, the check starts again from the term on the node's disk. The node may have lost a
//! later term, but the disk holds everything that the node has promised.

use raft_kernel::{NodeId, Ready, Term};

use super::Verdict;
use super::property::{Property, demand};
use super::witness::{Node, Replication};

pub(super) fn check(node: &Node, id: NodeId, ready: &Ready) -> Verdict {
    if let Some(hard_state) = ready.append.hard_state {
        check_promise(node, id, hard_state.term, hard_state.commit)?;
    }
    let first = ready.append.entries.first();
    check_first(node, id, first.map(|entry| entry.index))
}

fn check_promise(node: &Node, id: NodeId, term: Term, commit: u64) -> Verdict {
    demand(term >= node.term, Property::NeverBack, || {
        format!("n{id}'s term falls from {} to {term}", node.term)
    })?;
    demand(commit >= node.commit, Property::NeverBack, || {
        format!(
            "n{id}'s commit index falls from {} to {commit}",
            node.commit
        )
    })
}

fn check_first(node: &Node, id: NodeId, first: Option<u64>) -> Verdict {
    demand(
        first.is_none_or(|first| first > node.commit),
        Property::NeverBack,
        || {
            let first = first.unwrap_or(0);
            format!(
                "n{id} overwrites index {first}, though the log is committed up to {}",
                node.commit
            )
        },
    )
}

/// Checks what a leader knows about the log of a follower.
pub(super) fn check_replication(node: &mut Node, id: NodeId, replication: Replication) -> Verdict {
    let Replication {
        follower,
        known,
        next,
        ..
    } = replication;
    let before = node.followers.insert(follower, known).unwrap_or(0);
    demand(known >= before, Property::NeverBack, || {
        format!(
            "n{id} knew that n{follower} has the log up to {before}, and now assumes that \
             n{follower} has it only up to {known}"
        )
    })?;
    demand(next > known, Property::NeverBack, || {
        format!(
            "n{id} is about to send n{follower} the log from {next} on, although it knows that \
             n{follower} has the log up to {known}"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::super::witness::examples::node;
    use super::*;

    #[test]
    fn a_decreasing_term_or_commit_index_is_reported() {
        let node = Node {
            term: 4,
            commit: 2,
            ..node(&[1, 1, 2])
        };
        check_promise(&node, 1, 4, 2).unwrap();
        let violation = check_promise(&node, 1, 3, 2).unwrap_err();
        assert_eq!(
            violation.to_string(),
            "never-back: n1's term falls from 4 to 3"
        );
        let violation = check_promise(&node, 1, 5, 1).unwrap_err();
        assert!(violation.what.contains("commit index falls from 2 to 1"));
        check_first(&node, 1, Some(3)).unwrap();
        assert!(check_first(&node, 1, Some(2)).is_err());
    }

    #[test]
    fn a_leader_that_forgets_what_a_follower_has_is_reported() {
        let mut node = node(&[1, 1, 2]);
        let replication = |known, next| Replication {
            follower: 2,
            known,
            next,
            snapshot: None,
        };
        check_replication(&mut node, 1, replication(2, 3)).unwrap();
        check_replication(&mut node, 1, replication(2, 4)).unwrap();
        let violation = check_replication(&mut node, 1, replication(1, 4)).unwrap_err();
        assert!(violation.what.contains("up to 2, and now assumes"));
        let violation = check_replication(&mut node, 1, replication(2, 2)).unwrap_err();
        assert!(violation.what.contains("the log from 2 on"));
    }
}
