//! Lets an operator add a member before its node starts, and decide when it becomes a voter.
//!
//! A reserved id is a learner in the configuration, so it never counts towards a quorum. The other
//! members do not connect to it. The first node that joins at its address claims it.

use std::collections::BTreeMap;

use raft_kernel::{Change, ConfChange, NodeId};

use super::changes::Membership;
use crate::control::{Ask, SharedState};
use crate::core::{Error, Reason};
use crate::replica::{Admission, Member};
use crate::transport::{Host, NO_ADDRESS, Question, Reply};

/// When a member with a [reserved](crate::Node::reserve) id becomes a voter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Promotion {
    /// Like any other node that joins.
    Automatic,
    /// When [`Node::promote`](crate::Node::promote) is called for it.
    Manual,
}

/// A member, or an id that is reserved for one.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct RosterEntry {
    /// The address at which other nodes reach it.
    pub address: String,
    /// Whether a node has this id. Otherwise the id is only reserved.
    pub has_joined: bool,
    /// Whether it is a voter.
    pub is_voter: bool,
    /// Whether it stays a learner until [`Node::promote`](crate::Node::promote) is called for it.
    pub is_held: bool,
}

impl Membership {
    /// See [`Node::roster`](crate::Node::roster).
    pub(crate) fn roster(&self) -> BTreeMap<NodeId, RosterEntry> {
        let shared = self.shared.borrow();
        let joined = shared.members.iter().map(|(id, it)| (id, &it.address));
        let entries = joined.chain(&shared.admissions.reserved);
        let entries = entries.map(|(id, address)| {
            let entry = RosterEntry {
                address: address.clone(),
                has_joined: shared.members.contains_key(id),
                is_voter: shared.conf_state.voters.contains(id),
                is_held: shared.admissions.held.contains(id),
            };
            (*id, entry)
        });
        entries.collect()
    }

    /// See [`Node::reserve`](crate::Node::reserve).
    pub(crate) async fn reserve(
        &self,
        address: &str,
        promotion: Promotion,
    ) -> Result<NodeId, Error> {
        let context = reservation(address, promotion)?;
        let last_old = self.shared.borrow().highest_id;
        let mut given = 0;
        let reserving = self.propose_until(|shared| {
            match user_of(shared, address) {
                Some(id) if id <= last_old => Err(in_use(address, id)),
                Some(id) => {
                    given = id;
                    Ok(None)
                }
                // If another change takes this id first, the leader drops the proposal.
                None => {
                    let add = ConfChange::single(Change::AddLearner(shared.next_id()?));
                    Ok(Some(add.with_context(context.clone())))
                }
            }
        });
        reserving.await?;
        Ok(given)
    }

    /// See [`Node::move_reservation`](crate::Node::move_reservation).
    pub(crate) async fn move_reservation(&self, id: NodeId, address: &str) -> Result<(), Error> {
        // A held id stays held, whatever a later reservation says.
        let context = reservation(address, Promotion::Automatic)?;
        let moving = |shared: &SharedState| match user_of(shared, address) {
            Some(user) if user == id => Ok(None),
            Some(user) => Err(in_use(address, user)),
            None if shared.admissions.reserved.contains_key(&id) => {
                let update = ConfChange::single(Change::Update(id));
                Ok(Some(update.with_context(context.clone())))
            }
            None => Err(format!("id {id} is not reserved")),
        };
        self.propose_until(moving).await
    }

    /// See [`Node::promote`](crate::Node::promote).
    pub(crate) async fn promote_if_caught_up(
        &self,
        id: NodeId,
        max_lag: u64,
        (own, ask): (NodeId, &Ask),
    ) -> Result<(), Error> {
        let not_ready = |why: &str| Error::NotDone(Reason::Impossible(format!("node {id} {why}")));
        let member = self.shared.borrow().members.get(&id).cloned();
        let member = member.ok_or_else(|| not_ready("has not joined"))?;
        // An open connection proves little: it outlives a pause of the learner by seconds.
        if id != own && self.ask_member(ask, id, Question::Ping).await != Some(Reply::Pong) {
            return Err(not_ready("does not answer"));
        }
        let leader = self.shared.borrow().leader;
        let lag = match leader {
            Some(leader) if leader == own => self.lag(id).await,
            Some(leader) => match self.ask_member(ask, leader, Question::Lag(id)).await {
                Some(Reply::Lag(lag)) => lag,
                _ => None,
            },
            None => None,
        };
        if lag.is_none_or(|lag| lag > max_lag) {
            return Err(not_ready("is not known to have caught up"));
        }
        self.promote(id, &member, None).await
    }

    pub(crate) async fn ask_member(
        &self,
        ask: &Ask,
        id: NodeId,
        question: Question,
    ) -> Option<Reply> {
        let address = self.connected_at(id).await?;
        ask(id, address, question).await.ok()
    }
}

/// The context of a configuration change that reserves an id.
fn reservation(address: &str, promotion: Promotion) -> Result<Vec<u8>, Error> {
    let member = Member {
        address: address.to_owned(),
        incarnation: 0,
    };
    if !member.has_address() {
        return Err(Error::NotDone(Reason::Impossible(NO_ADDRESS.to_owned())));
    }
    let admission = Admission::Reserved {
        address: member.address,
        is_held: promotion == Promotion::Manual,
    };
    Ok(admission.context())
}

/// The member or the reserved id that has this address.
fn user_of(shared: &SharedState, address: &str) -> Option<NodeId> {
    let member = shared.members.iter().find(|(_, it)| it.address == address);
    let member = member.map(|(id, _)| *id);
    member.or_else(|| shared.admissions.reserved_at(address))
}

fn in_use(address: &str, id: NodeId) -> String {
    format!("node {id} already has the address {address}")
}
