//! Decides who may join the cluster.

use raft_kernel::{Change, ConfChange};

use super::protocol::{Member, Response};
use super::state::State;
use super::{Result, wire};

/// What to do about a request that concerns the members.
#[derive(Debug, PartialEq, Eq)]
pub enum Decision {
    /// Answer without changing anything.
    Answer(Response),
    /// Propose this change, and answer when it is applied.
    Propose(ConfChange),
}

/// Decides on a request to join. Repeating the request does no harm.
pub fn admit(member: &Member, state: &State) -> Result<Decision> {
    let Member { id, address, .. } = *member;
    let refuse = |why| Decision::Answer(Response::Refused(why));
    let mut voters = state.admitted.values();
    let owner = voters.find(|voter| voter.address == address);
    Ok(match (state.admitted.get(&id), owner) {
        (Some(known), _) if known != member => refuse(format!(
            "id {id} is taken; a node that has lost its data needs an id that was never used"
        )),
        (Some(_), _) => Decision::Answer(Response::Done(format!("node {id} is a member"))),
        // The new node would receive the messages for the old one.
        (_, Some(owner)) => refuse(format!("{address} still belongs to node {}", owner.id)),
        (_, None) => propose(Change::AddVoter(id), member)?,
    })
}

fn propose(change: Change, member: &Member) -> Result<Decision> {
    let change = ConfChange::single(change).with_context(wire::encode(member)?);
    Ok(Decision::Propose(change))
}
