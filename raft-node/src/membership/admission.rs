//! Decides whether a new node may enter the cluster that it has found.
//!
//! The rule: a node enters if the cluster expects it at its address, or if someone has asked for
//! that. The members report their [`View`]s, and the new node decides. This prevents accidents; it
//! is TLS that keeps intruders out.
//!
//! Every initial member has a *seat*: it is a voter from the first entries of the log on, and its id
//! is reserved for its address. A node takes a vacant seat without a quorum, because it may be the
//! one that completes the quorum. A seat is not vacant if the [`Charter`] names its holder, or if
//! any member has heard from its node, because a successor would have forgotten that node's votes.
//! Those members may all be down, so a node that was only told to join gets its seat through the log.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use raft_kernel::{Index, NodeId};

use crate::control::SharedState;
use crate::disk::RealDirectory;
use crate::replica::{Admission, Member};
use crate::store::charter::Charter;
use crate::store::{PeerFile, PeerStore, StoreError};
use crate::transport::View;

/// The id of the node that has drafted the [`Charter`].
pub(crate) const FOUNDER: NodeId = 1;

/// The addresses of the initial members. Empty if the cluster began with a single voter, or if this
/// node has joined later.
pub(crate) type Seats = BTreeMap<NodeId, String>;

/// See [`Builder::removed_addresses`](crate::Builder::removed_addresses).
pub(crate) type Removed = dyn Fn() -> Option<Vec<String>> + Send + Sync;

/// See [`Builder::planned_moves`](crate::Builder::planned_moves).
pub(crate) type Moves = dyn Fn(&str) -> Option<String> + Send + Sync;

/// See [`Builder::screen_unexpected`](crate::Builder::screen_unexpected).
pub(crate) type Screen = dyn Fn(&str) -> Option<Result<(), String>> + Send + Sync;

fn seat_file(directory: &Path) -> Result<PeerFile<RealDirectory>, StoreError> {
    let directory = RealDirectory::open(directory).map_err(StoreError::new)?;
    Ok(PeerFile::initial_members(directory))
}

pub(crate) fn load_seats(directory: &Path) -> Result<Seats, StoreError> {
    seat_file(directory)?.load()
}

pub(crate) fn save_seats(directory: &Path, seats: &Seats) -> Result<(), StoreError> {
    let mut file = seat_file(directory)?;
    // An interrupted start may have left other seats.
    if file.load()? == *seats {
        return Ok(());
    }
    file.save(seats)
}

/// The contexts of the first entries of a cluster. All initial members write these entries, so the
/// encoding must never change.
pub(crate) fn first_entries(cluster: u64, seats: &Seats) -> Vec<(NodeId, Bytes)> {
    let entry = |(id, address): (NodeId, String)| {
        let context = if id == FOUNDER {
            let founder = Member {
                address,
                incarnation: cluster,
            };
            founder.context()
        } else {
            let is_held = false;
            Admission::Reserved { address, is_held }.context()
        };
        (id, context.into())
    };
    seats.clone().into_iter().map(entry).collect()
}

/// Whether two nodes may belong to the same cluster. A node without a token matches any other.
pub(crate) fn tokens_match(one: Option<u32>, other: Option<u32>) -> bool {
    one.zip(other).is_none_or(|(one, other)| one == other)
}

/// The parts of a member's [`View`] that are not in its [`SharedState`].
#[derive(Default)]
pub(crate) struct Policy {
    pub(crate) token: Option<u32>,
    pub(crate) listed: Vec<String>,
    pub(crate) seats: Seats,
    pub(crate) charter: Option<Charter>,
    pub(crate) removed: Option<Arc<Removed>>,
    pub(crate) moves: Option<Arc<Moves>>,
    pub(crate) screen: Option<Arc<Screen>>,
    /// The commit index when the node started.
    pub(crate) replay_to: Index,
}

impl Policy {
    /// The members that are about to move, with their new addresses.
    pub(crate) fn planned_moves(&self, shared: &SharedState) -> Vec<(NodeId, String)> {
        let members = shared.members.iter();
        members
            .filter_map(|(id, it)| Some((*id, self.moves.as_ref()?(&it.address)?)))
            .collect()
    }

    /// Returns `None` while the member replays its log, or has yet to receive it.
    pub(crate) fn view(&self, shared: &SharedState, applied: Index) -> Option<View> {
        if applied < self.replay_to || shared.members.is_empty() {
            return None;
        }
        let members = shared.members.iter().map(|(id, it)| (id, &it.address));
        let roster = members.chain(&shared.admissions.reserved);
        let roster: BTreeMap<_, _> = roster.map(|(id, it)| (*id, it.clone())).collect();
        // A cluster that began with one voter, for example after a restore, has no seats. It expects
        // the listed nodes, but only until a member leaves, because that member may still be listed.
        let is_growing = roster.len() as u64 == shared.highest_id;
        let ids = roster.keys().copied();
        let mut awaited: Vec<_> = self.listed.iter().filter(|_| is_growing).cloned().collect();
        let mut removed = match &self.removed {
            Some(removed) => removed()?,
            None => Vec::new(),
        };
        for (_, address) in self.planned_moves(shared) {
            removed.retain(|it| *it != address);
            awaited.push(address);
        }
        Some(View {
            applied,
            token: self.token,
            open_seats: ids.filter(|id| shared.is_open_seat(*id)).collect(),
            roster,
            seats: self.seats.clone(),
            awaited,
            removed,
        })
    }
}

/// Why a new node is looking for a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Intent {
    /// It is an initial member of a new cluster.
    Found,
    /// Its permanent settings point to an existing cluster.
    JoinAutomatically,
    /// An operator has told it to join.
    Join,
}

/// What a new node has learned from the running members.
#[derive(Default)]
pub(crate) struct Findings {
    /// The views of the members that have one.
    pub(crate) views: Vec<View>,
    /// The nodes that each member has heard from, by the address of that member.
    pub(crate) peers: BTreeMap<String, Vec<(NodeId, String)>>,
    /// Whether a member is starting, or did not answer all questions.
    pub(crate) is_incomplete: bool,
    /// The addresses that lead to the new node.
    pub(crate) own: Vec<String>,
    /// The incarnation of the new node.
    pub(crate) incarnation: u64,
    /// The charter of the cluster, if a member has one.
    pub(crate) charter: Option<Charter>,
}

/// What a new node does next.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// It starts as the voter with this id.
    TakeSeat(NodeId),
    /// It asks a member to add it through the log.
    Ask,
    /// It asks like that although its seat seems vacant, because it may have lost its directory.
    AskForSeat,
    /// It asks the members again.
    Wait,
    /// It stays out, for this reason.
    StayOut(&'static str),
}

impl Findings {
    /// The most recent view.
    pub(crate) fn view(&self) -> Option<&View> {
        self.views.iter().max_by_key(|view| view.applied)
    }

    /// The most common token among the members.
    pub(crate) fn token(&self) -> Option<u32> {
        let tokens = || self.views.iter().filter_map(|view| view.token);
        tokens().max_by_key(|token| tokens().filter(|it| it == token).count())
    }

    /// The nodes that any member has heard from.
    pub(crate) fn known(&self) -> impl Iterator<Item = &(NodeId, String)> {
        self.peers.values().flatten()
    }

    /// Whether the member at `address` is unaware that the new node's seat was taken before, and
    /// would give it away again.
    pub(crate) fn is_unaware(&self, address: &str) -> bool {
        let is_own_seat = |(id, at): &(NodeId, String)| {
            self.own.contains(at) && self.view().is_some_and(|it| it.open_seats.contains(id))
        };
        let mut its_peers = self.peers.get(address).into_iter().flatten();
        self.known().any(is_own_seat) && !its_peers.any(is_own_seat)
    }

    /// Whether a member has run at the new node's address.
    pub(crate) fn has_predecessor(&self) -> bool {
        self.known().any(|(id, address)| {
            // A member that lags behind may still know a node that was removed.
            self.own.contains(address) && self.view().is_none_or(|it| it.roster.contains_key(id))
        })
    }

    /// Applies the rule to a node with this token and this list of initial members.
    pub(crate) fn judge(&self, intent: Intent, token: Option<u32>, listed: &[String]) -> Verdict {
        const UNEXPECTED: &str = "its cluster expects no member at this node's address. Either \
            this node was removed, or its list of initial members names a member of another cluster";
        let is_own = |address: &String| self.own.contains(address);
        let Some(view) = self.view() else {
            return Verdict::Wait;
        };
        let tokens: Vec<u32> = self.views.iter().filter_map(|it| it.token).collect();
        let is_other = |token| !tokens.is_empty() && !tokens.contains(&token);
        if !listed.is_empty() && token.is_some_and(is_other) {
            return Verdict::StayOut("its cluster has another token");
        }
        let charter = self.charter.as_ref();
        if let Some(seat) = charter.and_then(|it| it.seat_of(self.incarnation))
            && view.roster.contains_key(&seat)
        {
            return Verdict::TakeSeat(seat);
        }
        let is_vacant = |seat: &&NodeId| {
            view.roster.get(seat).is_some_and(is_own)
                && charter.is_none_or(|it| !it.holders.contains_key(seat))
                && !self.known().any(|(id, it)| id == *seat || is_own(it))
        };
        match view.open_seats.iter().find(is_vacant) {
            Some(_) if self.is_incomplete => return Verdict::Wait,
            Some(_) if intent == Intent::Join && listed.is_empty() => return Verdict::AskForSeat,
            Some(seat) => return Verdict::TakeSeat(*seat),
            None => {}
        }
        if intent == Intent::Join || view.roster.values().any(is_own) || self.has_predecessor() {
            return Verdict::Ask;
        }
        if view.removed.iter().any(is_own) {
            return Verdict::StayOut("the member at this node's address was removed");
        }
        let mut current = self.views.iter().filter(|it| it.roster == view.roster);
        if intent == Intent::Found && !current.any(|it| it.awaited.iter().any(is_own)) {
            return Verdict::StayOut(UNEXPECTED);
        }
        Verdict::Ask
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_node_adopts_the_most_common_token() {
        let view = |token| View {
            token,
            ..View::default()
        };
        let views = [Some(1), None, Some(2), None, Some(2), None, Some(3)]
            .map(view)
            .into();
        assert_eq!(
            Findings {
                views,
                ..Findings::default()
            }
            .token(),
            Some(2)
        );
    }
}
