//! Adding and removing members.
//!
//! A membership change is proposed repeatedly until this node has applied it. So nothing depends on
//! a reply that could be lost, and repeating a request is harmless.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use raft_kernel::{Change, ConfChange, ConfState, Index, NodeId};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, timeout, timeout_at};

use super::admission::Policy;
use crate::control::{Control, SharedState, Status};
use crate::core::{Error, Reason};
use crate::divergence::Comparison;
use crate::replica::{Admission, Member};
use crate::store::charter::Charter;
use crate::transport::{Host, JoinAnswer, JoinRequest, NO_ADDRESS, View};
use crate::work::Sample;

/// How long to retry a proposal before giving up.
const TIMEOUT: Duration = Duration::from_secs(10);

/// How long to wait before proposing a change again. The previous proposal may have been lost, or
/// refused because another change was in progress.
const RETRY_PAUSE: Duration = Duration::from_millis(300);

impl SharedState {
    /// The members other than `member` that have its address.
    fn at_address_of(&self, member: &Member) -> Vec<NodeId> {
        let is_other = |other: &Member| other.address == member.address && other != member;
        let others = self.members.iter().filter(|(_, other)| is_other(other));
        others.map(|(id, _)| *id).collect()
    }

    /// The held learners other than `member` that have its address.
    fn held_at_address_of(&self, member: &Member) -> Vec<NodeId> {
        let mut others = self.at_address_of(member);
        others.retain(|other| self.admissions.held.contains(other));
        others
    }

    /// Whether a voter other than `member` has its address.
    fn has_voter_at_address_of(&self, member: &Member) -> bool {
        let others = self.at_address_of(member);
        others.iter().any(|id| self.conf_state.voters.contains(id))
    }

    /// The id of the member that has the directory of `member`.
    fn id_of(&self, member: &Member) -> Option<NodeId> {
        let mut known = self.members.iter();
        known.find_map(|(id, it)| (it.incarnation == member.incarnation).then_some(*id))
    }
}

/// Changes the membership through a running node. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Membership {
    pub(crate) cluster: u64,
    /// Whether this node asks to become a voter whenever it is a learner.
    pub(crate) asks_for_vote: bool,
    pub(crate) policy: Arc<Policy>,
    pub(crate) control: mpsc::Sender<Control>,
    pub(crate) shared: watch::Receiver<SharedState>,
}

impl Membership {
    /// Whether this node, whose id is `id`, has the role that it wants: it is either a voter, or a
    /// learner that does not request promotion.
    pub(crate) fn has_wanted_role(&self, shared: &SharedState, id: NodeId) -> bool {
        shared.members.contains_key(&id)
            && (shared.conf_state.voters.contains(&id) || !self.wants_vote(shared, id))
    }

    /// Whether this node, whose id is `id`, requests promotion if it is a learner.
    pub(crate) fn wants_vote(&self, shared: &SharedState, id: NodeId) -> bool {
        self.asks_for_vote && !shared.admissions.held.contains(&id)
    }

    /// Proposes the changes that `next` returns, until it returns `None` or fails.
    pub(crate) async fn propose_until(
        &self,
        mut next: impl FnMut(&SharedState) -> Result<Option<ConfChange>, String>,
    ) -> Result<(), Error> {
        let mut shared = self.shared.clone();
        let deadline = Instant::now() + TIMEOUT;
        let mut failure: fn(Reason) -> Error = Error::NotDone;
        loop {
            let change = {
                let shared = shared.borrow_and_update();
                if let Some(why) = &shared.stopped {
                    return Err(Error::Unknown(Reason::Stopped(why.clone())));
                }
                next(&shared).map_err(|why| failure(Reason::Impossible(why)))?
            };
            let Some(change) = change else {
                return self.synced_within(TIMEOUT).await;
            };
            if Instant::now() >= deadline {
                return Err(Error::Unknown(Reason::TooSlow));
            }
            // Ignore errors: `shared` reports when the node has stopped.
            let _ = self.control.send(Control::Change(change)).await;
            // From now on, the change may commit whatever `next` says.
            failure = Error::Unknown;
            let again = (Instant::now() + RETRY_PAUSE).min(deadline);
            let _ = timeout_at(again, shared.changed()).await;
        }
    }

    /// Waits until a power failure can no longer undo the changes that this node has applied. Call
    /// this before reporting one, because a change is applied while its commit index is being synced.
    pub(crate) async fn synced(&self) -> Result<(), Reason> {
        let (answer, synced) = oneshot::channel();
        let _ = self.control.send(Control::Synced(answer)).await;
        if synced.await.is_ok() {
            return Ok(());
        }
        // A thread that fails drops its jobs before the node has published the reason.
        let _ = self
            .shared
            .clone()
            .wait_for(|it| it.stopped.is_some())
            .await;
        Err(self.stop_reason())
    }

    pub(super) async fn synced_within(&self, limit: Duration) -> Result<(), Error> {
        let synced = timeout(limit, self.synced()).await;
        synced
            .unwrap_or(Err(Reason::TooSlow))
            .map_err(Error::Unknown)
    }

    /// Adds a node as a learner. Returns its id.
    async fn add(&self, request: &JoinRequest) -> Result<NodeId, Error> {
        let mut given = 0;
        let heard: BTreeMap<_, _> = self.addresses().await.into_iter().collect();
        let add = |shared: &SharedState| {
            if !request.member.has_address() {
                return Err(NO_ADDRESS.to_owned());
            }
            if let Some(id) = shared.id_of(&request.member) {
                given = id;
                // The node is already a member, but its address may have changed.
                let moved = shared.members.get(&id) != Some(&request.member);
                return Ok(moved.then(|| change_with_member(Change::Update(id), &request.member)));
            }
            let admissions = &shared.admissions;
            // A voter may have moved to a learner's address. Its vote must not be lost.
            let replaces_voter = shared.has_voter_at_address_of(&request.member);
            let reserved = admissions.reserved_at(&request.member.address);
            let reserved = reserved.filter(|_| !replaces_voter);
            // Another node may have voted from this seat.
            let reserved =
                reserved.filter(|id| !(shared.is_open_seat(*id) && heard.contains_key(id)));
            let id = request.id.or(reserved).map_or(shared.next_id(), Ok)?;
            if admissions.reserved.contains_key(&id) {
                return Ok(Some(change_with_member(
                    Change::Update(id),
                    &request.member,
                )));
            }
            if let Some(other) = shared.members.get(&id) {
                return Err(format!(
                    "node {id} is already a member, at {}. Choose another id, or omit it",
                    other.address
                ));
            }
            if id <= shared.highest_id {
                return Err(format!(
                    "id {id} may have belonged to a member that left, and ids are not used twice. \
                     Choose one above {}, or omit the id",
                    shared.highest_id
                ));
            }
            // A held learner must not become a voter by losing its directory.
            let context = if replaces_voter || shared.held_at_address_of(&request.member).is_empty()
            {
                request.member.context()
            } else {
                Admission::Held(request.member.clone()).context()
            };
            Ok(Some(
                ConfChange::single(Change::AddLearner(id)).with_context(context),
            ))
        };
        self.propose_until(add).await?;
        Ok(given)
    }

    /// Makes a member a voter, and removes `replaced` in the same configuration change.
    ///
    /// The change also removes earlier members with the same address that do not answer. The node
    /// has then lost its directory, and its former self would count as a failed voter forever.
    pub(crate) async fn promote(
        &self,
        id: NodeId,
        member: &Member,
        replaced: Option<NodeId>,
    ) -> Result<(), Error> {
        let mut former = self.shared.borrow().at_address_of(member);
        former.extend(self.shared.borrow().admissions.reserved_at(&member.address));
        if !former.is_empty() {
            let reachable = self.reachable().await;
            former.retain(|old| *old < id && !reachable.contains(old) && Some(*old) != replaced);
        }
        self.propose_until(|shared| {
            if shared.is_leaving(id) || !shared.members.contains_key(&id) {
                return Err(format!("node {id} was removed"));
            }
            let is_present = |old: &NodeId| shared.conf_state.contains(*old);
            let replaced = replaced.filter(is_present);
            if shared.conf_state.voters.contains(&id) && replaced.is_none() {
                return Ok(None);
            }
            let mut change = change_with_member(Change::AddVoter(id), member);
            let former = former.iter().copied().filter(is_present);
            let removed = former.chain(replaced);
            change.changes.extend(removed.map(Change::Remove));
            Ok(Some(change))
        })
        .await
    }

    /// Publishes a member's current address in the log.
    pub(crate) async fn announce(&self, id: NodeId, member: &Member) -> Result<(), Error> {
        self.propose_until(|shared| {
            let is_known = shared.members.get(&id).is_none_or(|known| known == member)
                && !shared.is_open_seat(id);
            Ok((!is_known).then(|| change_with_member(Change::Update(id), member)))
        })
        .await
    }

    /// Publishes the address of any member that has moved or was to move to the address of `joiner`,
    /// and has stopped. Otherwise the joiner would not recognize its former self.
    async fn record_moves_to(&self, joiner: &Member) -> Result<(), Error> {
        let mut moves = self.addresses().await;
        moves.extend(self.planned_moves());
        for (id, address) in moves {
            let known = self.shared.borrow().members.get(&id).cloned();
            if let Some(known) = known
                && address == joiner.address
                && known.incarnation != joiner.incarnation
                && !self.reachable().await.contains(&id)
            {
                self.announce(id, &Member { address, ..known }).await?;
            }
        }
        Ok(())
    }

    /// Asks the application about a node whose address no member has or is about to have. Returns
    /// the answer to a node that must stay out.
    async fn screen(&self, request: &JoinRequest) -> Option<JoinAnswer> {
        let (screen, address) = (self.policy.screen.as_ref()?, &request.member.address);
        let shared = self.shared.borrow().clone();
        // A member's move may not be in the log yet.
        let has_moved_here = |(id, to): &(_, _)| to == address && shared.members.contains_key(id);
        if shared.id_of(&request.member).is_some()
            || request.id.is_some_and(|id| id <= shared.highest_id)
            || self.addresses().await.iter().any(has_moved_here)
        {
            return None;
        }
        match self.view().await.zip(screen(address)) {
            None => Some(JoinAnswer::Later(
                "the member cannot tell yet whether this node may join".to_owned(),
            )),
            Some((view, _)) if view.awaited.contains(address) => None,
            Some((_, verdict)) if request.id.is_none() => verdict.err().map(JoinAnswer::Refused),
            // This may be a member that this node has yet to hear of. A refusal would stop it.
            Some((_, verdict)) => verdict.err().map(JoinAnswer::Later),
        }
    }

    fn planned_moves(&self) -> Vec<(NodeId, String)> {
        // The application's function must not run while the state is borrowed.
        let shared = self.shared.borrow().clone();
        self.policy.planned_moves(&shared)
    }

    /// Removes a member. Unless `anyway` is set, fails if the remaining voters would have no
    /// reachable majority.
    pub(crate) async fn remove_member(&self, id: NodeId, anyway: bool) -> Result<(), Error> {
        let reachable = self.reachable().await;
        self.propose_until(|shared| {
            if !shared.conf_state.contains(id) {
                return Ok(None);
            }
            if !anyway {
                check_majority(&shared.conf_state, id, &reachable)
                    .map_err(|why| format!("{why} ({})", shared.legend()))?;
            }
            Ok(Some(ConfChange::single(Change::Remove(id))))
        })
        .await
    }

    pub(crate) fn stop_reason(&self) -> Reason {
        let why = self.shared.borrow().stopped.clone();
        Reason::Stopped(why.unwrap_or_else(|| "a stop was requested".to_owned()))
    }

    async fn catch_up(&self) -> Result<(), Error> {
        let (answer, result) = oneshot::channel();
        let _ = self.control.send(Control::CatchUp(answer)).await;
        match timeout_at(Instant::now() + TIMEOUT, result).await {
            Ok(Ok(result)) => result,
            _ => Err(Error::NotDone(Reason::TooSlow)),
        }
    }

    /// The address that a peer has announced, if there is a connection to it.
    pub(crate) async fn connected_at(&self, id: NodeId) -> Option<String> {
        let (answer, connected) = oneshot::channel();
        let _ = self.control.send(Control::ConnectedAt(id, answer)).await;
        connected.await.ok()?
    }

    pub(crate) async fn status(&self) -> Option<Status> {
        let (answer, status) = oneshot::channel();
        let _ = self.control.send(Control::Status(answer)).await;
        status.await.ok()
    }

    /// The connected members, including this node.
    pub(crate) async fn reachable(&self) -> BTreeSet<NodeId> {
        let (answer, reachable) = oneshot::channel();
        let _ = self.control.send(Control::Reachable(answer)).await;
        reachable.await.unwrap_or_default()
    }
}

fn change_with_member(change: Change, member: &Member) -> ConfChange {
    ConfChange::single(change).with_context(member.context())
}

/// Fails unless a majority of the voters that remain after removing `id` is reachable.
fn check_majority(
    conf_state: &ConfState,
    id: NodeId,
    reachable: &BTreeSet<NodeId>,
) -> Result<(), String> {
    let remain: Vec<NodeId> = conf_state
        .voters
        .iter()
        .copied()
        .filter(|voter| *voter != id)
        .collect();
    if remain.is_empty() {
        return Err(format!("node {id} is the last voter"));
    }
    let (here, missing): (Vec<NodeId>, Vec<NodeId>) =
        remain.iter().partition(|voter| reachable.contains(*voter));
    if here.len() * 2 > remain.len() {
        return Ok(());
    }
    Err(format!(
        "without node {id} the cluster would have no majority: of the remaining voters, {here:?} \
         can be reached and {missing:?} cannot. Bring one back first"
    ))
}

impl Host for Membership {
    fn is_another(&self, id: NodeId, incarnation: u64) -> bool {
        let shared = self.shared.borrow();
        let known = shared.members.get(&id);
        known.is_some_and(|known| known.incarnation != incarnation)
    }

    async fn runs_elsewhere(&self, id: NodeId, address: &str) -> Option<String> {
        let known = self.shared.borrow().members.get(&id).cloned();
        if known.is_some_and(|known| known.address == address) {
            return None;
        }
        self.connected_at(id).await.filter(|first| first != address)
    }

    async fn sample(&self, index: Index) -> Sample {
        let (answer, sample) = oneshot::channel();
        let _ = self.control.send(Control::Sample(index, answer)).await;
        sample.await.unwrap_or(Sample::Unavailable)
    }

    async fn compared(&self, comparison: Comparison) {
        let _ = self.control.send(Control::Compared(comparison)).await;
    }

    async fn lag(&self, id: NodeId) -> Option<u64> {
        self.connected_at(id).await?;
        let (answer, replication) = oneshot::channel();
        let _ = self.control.send(Control::Replication(answer)).await;
        let seen = replication.await.ok()??;
        let stored = seen.stored.get(&id).filter(|stored| **stored > 0)?;
        Some(seen.commit.saturating_sub(*stored))
    }

    async fn addresses(&self) -> Vec<(NodeId, String)> {
        let (answer, addresses) = oneshot::channel();
        let _ = self.control.send(Control::Addresses(answer)).await;
        addresses.await.unwrap_or_default()
    }

    fn charter(&self) -> Option<Charter> {
        self.policy.charter.clone()
    }

    async fn view(&self) -> Option<View> {
        let applied = self.status().await?.applied;
        let shared = self.shared.borrow().clone();
        self.policy.view(&shared, applied)
    }

    async fn join(&self, request: JoinRequest) -> JoinAnswer {
        // A member that lags behind may not know whom a new node replaces. Known nodes get their
        // answer without a majority, because they may be needed for one.
        if request.id.is_none()
            && self.shared.borrow().id_of(&request.member).is_none()
            && let Err(error) = self.catch_up().await
        {
            return JoinAnswer::Later(error.to_string());
        }
        let mut others = self.shared.borrow().at_address_of(&request.member);
        // While this request was waiting for a majority, its node may have taken its seat.
        let address = &request.member.address;
        others.extend(self.shared.borrow().admissions.reserved_at(address));
        let moves = self.planned_moves().into_iter();
        others.extend(moves.filter_map(|(id, to)| (to == *address).then_some(id)));
        if others.is_empty()
            && let Some(answer) = self.screen(&request).await
        {
            return answer;
        }
        // A member also sends this request, to find out whether it was removed. It names its id.
        if request.id.is_none() && !others.is_empty() {
            let reachable = self.reachable().await;
            if let Some(other) = others.iter().find(|other| reachable.contains(other)) {
                return JoinAnswer::Later(format!(
                    "node {other} has the address {address}, and is running. Each node needs its \
                     own address"
                ));
            }
        }
        let adding = async {
            self.record_moves_to(&request.member).await?;
            let id = self.add(&request).await?;
            // Other nodes remove their former selves when they become voters.
            if request.id.is_none() {
                let former = self.shared.borrow().held_at_address_of(&request.member);
                for former in former.into_iter().filter(|former| *former < id) {
                    self.remove_member(former, true).await?;
                }
            }
            Ok::<_, Error>(id)
        };
        let mut added = adding.await;
        // A removed node stops when it is refused.
        if matches!(added, Err(Error::NotDone(_))) {
            added = self.synced_within(TIMEOUT).await.and(added);
        }
        match added {
            Ok(id) => {
                let members = self.shared.borrow().members.clone();
                let members = members.into_iter().map(|(id, member)| (id, member.address));
                JoinAnswer::Joined {
                    cluster: self.cluster,
                    id,
                    members: members.collect(),
                }
            }
            Err(Error::NotDone(Reason::Impossible(why))) => JoinAnswer::Refused(why),
            Err(error) => JoinAnswer::Later(error.to_string()),
        }
    }

    async fn remove(&self, id: NodeId) -> Result<(), String> {
        let removed = if id > self.shared.borrow().highest_id {
            let why = format!("another member has not heard of node {id} yet");
            Err(Error::NotDone(Reason::Impossible(why)))
        } else {
            self.remove_member(id, false).await
        };
        removed.map_err(|error| error.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a membership with this state, the requests that it sends, and the state's sender,
    /// which must outlive the test.
    fn membership_with(
        state: SharedState,
    ) -> (
        Membership,
        mpsc::Receiver<Control>,
        watch::Sender<SharedState>,
    ) {
        let (control, requests) = mpsc::channel(1);
        let (publisher, shared) = watch::channel(state);
        let membership = Membership {
            cluster: 1,
            asks_for_vote: true,
            policy: Arc::default(),
            control,
            shared,
        };
        (membership, requests, publisher)
    }

    #[tokio::test]
    async fn a_node_that_is_being_replaced_does_not_ask_to_become_a_voter_again() {
        let member = Member {
            address: "b:2".to_owned(),
            incarnation: 2,
        };
        let joint = ConfState {
            voters: vec![1, 4],
            voters_outgoing: vec![1, 2],
            auto_leave: true,
            ..ConfState::default()
        };
        for (members, conf_state) in [
            (BTreeMap::from([(2, member.clone())]), joint),
            (BTreeMap::new(), ConfState::of_voters([1, 4])),
        ] {
            let (membership, mut requests, _publisher) = membership_with(SharedState {
                members,
                conf_state,
                ..SharedState::default()
            });
            let promoted = membership.promote(2, &member, None).await;
            assert!(matches!(promoted, Err(Error::NotDone(_))), "{promoted:?}");
            assert!(requests.try_recv().is_err(), "nothing was proposed");
        }
    }

    #[tokio::test]
    async fn a_move_that_is_not_in_the_log_is_recorded_before_a_node_joins_at_that_address() {
        let member = |address: &str, incarnation| Member {
            address: address.to_owned(),
            incarnation,
        };
        let (membership, mut requests, _publisher) = membership_with(SharedState {
            members: BTreeMap::from([(3, member("old:1", 3))]),
            highest_id: 3,
            ..SharedState::default()
        });
        let first_change = async {
            loop {
                match requests.recv().await.expect("the membership has a sender") {
                    Control::Addresses(answer) => _ = answer.send(vec![(3, "new:1".to_owned())]),
                    Control::Reachable(answer) => _ = answer.send(BTreeSet::from([1, 2])),
                    Control::CatchUp(answer) => _ = answer.send(Ok(())),
                    Control::Change(change) => return change,
                    _ => {}
                }
            }
        };
        let request = JoinRequest {
            id: None,
            member: member("new:1", 4),
        };
        let change = tokio::select! {
            change = first_change => change,
            answer = membership.join(request) => panic!("nothing was proposed: {answer:?}"),
        };
        assert_eq!(
            change,
            change_with_member(Change::Update(3), &member("new:1", 3))
        );
    }

    #[tokio::test]
    async fn a_node_that_has_taken_its_seat_is_not_added_again_by_its_earlier_request() {
        let mut state = SharedState {
            conf_state: ConfState::of_voters([1, 2, 3]),
            highest_id: 3,
            ..SharedState::default()
        };
        state.admissions.reserved.insert(3, "c:1".to_owned());
        let (membership, mut requests, _publisher) = membership_with(state);
        let first_change = async {
            loop {
                match requests.recv().await.expect("the membership has a sender") {
                    Control::Addresses(answer) => _ = answer.send(vec![(3, "c:1".to_owned())]),
                    Control::Reachable(answer) => _ = answer.send(BTreeSet::from([2, 3])),
                    Control::CatchUp(answer) => _ = answer.send(Ok(())),
                    Control::Change(change) => return change,
                    _ => {}
                }
            }
        };
        let member = Member {
            address: "c:1".to_owned(),
            incarnation: 3,
        };
        let answer = tokio::select! {
            change = first_change => panic!("proposed {change:?}"),
            answer = membership.join(JoinRequest { id: None, member }) => answer,
        };
        assert!(matches!(answer, JoinAnswer::Later(_)), "{answer:?}");
    }

    #[tokio::test]
    async fn a_change_that_was_proposed_may_commit_although_it_is_no_longer_wanted() {
        let (membership, _requests, _publisher) = membership_with(SharedState::default());
        let mut once = Some(ConfChange::single(Change::Remove(2)));
        let next = |_: &SharedState| once.take().map(Some).ok_or("no majority".to_owned());
        let result = membership.propose_until(next).await;
        assert!(matches!(result, Err(Error::Unknown(_))), "{result:?}");
    }

    #[tokio::test]
    async fn a_member_that_has_not_heard_of_a_node_does_not_confirm_its_removal() {
        let (membership, mut requests, _publisher) = membership_with(SharedState {
            conf_state: ConfState::of_voters([1, 2]),
            highest_id: 2,
            ..SharedState::default()
        });
        tokio::spawn(async move { while requests.recv().await.is_some() {} });
        let refusal = membership.remove(3).await.expect_err("it lags behind");
        assert!(refusal.contains("has not heard of node 3"), "{refusal}");
    }

    #[test]
    fn a_member_is_not_removed_if_the_others_would_have_no_majority() {
        let three = ConfState::of_voters([1, 2, 3]);
        let here = |nodes: &[NodeId]| nodes.iter().copied().collect::<BTreeSet<_>>();
        // Node 3 is lost. It can be removed, but the others cannot.
        assert_eq!(check_majority(&three, 3, &here(&[1, 2])), Ok(()));
        let why = check_majority(&three, 2, &here(&[1, 2])).expect_err("1 of 2 is no majority");
        assert!(why.contains("[1] can be reached and [3] cannot"), "{why}");
        assert!(check_majority(&ConfState::of_voters([1]), 1, &here(&[1])).is_err());
        assert_eq!(
            check_majority(&ConfState::of_voters([1, 2]), 2, &here(&[1])),
            Ok(())
        );
    }
}
