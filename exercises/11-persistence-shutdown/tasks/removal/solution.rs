//! Extend: do not remove a member that the cluster still needs.
//!
//! The small program's `membership::remove` removes any voter, even if the remaining voters then
//! have no live majority. Write a function that calls it, and overrules its decision in that case.
//!
//! `status.progress` has an entry for each voter. Its flag `recently_active` is set whenever that
//! voter answers the leader. Once per election timeout, the leader clears the flags of all others.
//!
//! When it works, copy it into your `membership.rs`, call it from `Node::handle`, and repeat the
//! experiment of the page "Leaving and coming back".

use page_programs::ch11::Result;
use page_programs::ch11::membership::{self, Decision};
use page_programs::ch11::protocol::Response;
use page_programs::ch11::state::State;
use raft_kernel::{NodeId, Status};

/// Decides on a request to remove the voter `id`. Neither proposes the removal nor transfers the
/// leadership unless a majority of the remaining voters is known to be alive.
pub fn remove_safely(id: NodeId, state: &State, status: &Status) -> Result<Decision> {
    let decision = membership::remove(id, state, status)?;
    if matches!(decision, Decision::Answer(_)) {
        return Ok(decision);
    }
    let remaining = status.progress.iter().filter(|(voter, _)| **voter != id);
    let (alive, silent): (Vec<_>, Vec<_>) =
        remaining.partition(|(voter, peer)| **voter == status.id || peer.recently_active);
    if alive.len() > silent.len() {
        return Ok(decision);
    }
    // The flags may have just been cleared, so silence is no reason for a final refusal.
    let why = "too few of the remaining members have answered".to_owned();
    Ok(Decision::Answer(Response::Retry(why)))
}
