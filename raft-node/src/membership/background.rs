//! The background tasks of a member: they find the other members, make the node a voter, and detect
//! its removal.

use std::sync::Arc;
use std::time::Duration;

use raft_kernel::NodeId;
use tokio::sync::mpsc::Receiver;
use tokio::time::{sleep, timeout};

use super::changes::Membership;
use super::compare::check_twin;
use crate::alert::{alert, print_if_unlogged};
use crate::control::{Control, SharedState};
use crate::start_error::StartError;
use crate::transport::{
    Arrival, Host, Inbox, JoinAnswer, JoinRequest, Local, Question, Reply, Transport, ask, open,
};

/// After this many ticks without contact with the cluster, a node asks whether it has been removed.
/// That is long enough for several elections.
pub(crate) const UNHEARD_TICKS: u32 = 50;

/// Keeps trying each of the given addresses until a member answers, and then asks that member for
/// the addresses of the others. This is needed because all members may have moved since the log was
/// written. After the first round, it tries only while there is no leader.
pub(crate) async fn find_members<T: Transport>(
    transport: T,
    local: Arc<Local>,
    inbox: Inbox,
    mut membership: Membership,
    mut addresses: Vec<String>,
) {
    addresses.retain(|address| *address != local.member.address);
    while !addresses.is_empty() {
        let mut silent = Vec::new();
        for address in addresses {
            let hello = local.hello_to_any();
            let met = match open(&transport, &address, &hello).await {
                Ok(met) => Arrival::Hello(met.id, met.member),
                Err(why) => {
                    tracing::debug!("no member at {address}: {why}");
                    silent.push(address);
                    continue;
                }
            };
            // Sending fails only when the node has stopped.
            let _ = inbox.put(met, 0).await;
            match ask(&transport, &address, &hello, &Question::Addresses).await {
                Ok(Reply::Addresses(others)) => {
                    for (id, address) in others {
                        let _ = inbox.put(Arrival::PeerAddress(id, address), 0).await;
                    }
                    continue;
                }
                _ => tracing::debug!("got no addresses from the member at {address}"),
            }
            silent.push(address);
        }
        addresses = silent;
        if !addresses.is_empty() {
            sleep(Duration::from_secs(1)).await;
            let _ = membership.shared.wait_for(|now| now.leader.is_none()).await;
        }
    }
}

/// Exchanges `Hello` messages with the member at each of the `addresses`.
pub(crate) async fn contact<T: Transport>(
    transport: T,
    local: Arc<Local>,
    inbox: Inbox,
    mut addresses: Receiver<String>,
) {
    while let Some(address) = addresses.recv().await {
        match open(&transport, &address, &local.hello_to_any()).await {
            Ok(met) => _ = inbox.put(Arrival::Hello(met.id, met.member), 0).await,
            Err(why) => tracing::debug!("no member at {address}: {why}"),
        }
    }
}

/// Publishes the node's address in the log, and makes the node a voter unless it is held or
/// configured to stay a learner. A node that replaces a member always becomes a voter.
pub(crate) async fn become_voter(
    membership: Membership,
    local: Arc<Local>,
    replaced: Option<NodeId>,
) {
    let (id, member) = (local.id, &local.member);
    let mut shared = membership.shared.clone();
    let mut replaced = replaced;
    loop {
        // A removed node does not rejoin by itself. A demoted node asks to become a voter again.
        let lacks_vote = shared.wait_for(|shared| {
            let is_settled = membership.has_wanted_role(shared, id)
                && shared.members.get(&id) == Some(member)
                && replaced.is_none();
            let is_member = shared.members.contains_key(&id) || shared.is_open_seat(id);
            is_member && !is_settled && !shared.is_leaving(id)
        });
        if lacks_vote.await.is_err() {
            return;
        }
        let announced = membership.announce(id, member).await;
        let wants_vote = membership.wants_vote(&shared.borrow(), id);
        let settled = match announced {
            Ok(()) if wants_vote || replaced.is_some() => {
                membership.promote(id, member, replaced).await
            }
            announced => announced,
        };
        match settled {
            Ok(()) => replaced = None,
            Err(error) => {
                tracing::debug!("node {id} is not a voter yet: {error}");
                sleep(Duration::from_millis(500)).await;
            }
        }
    }
}

/// Stops the node if it was removed from the cluster. The other members send no more entries to a
/// removed node, so the node may never see its own removal in the log. It has to ask them whether
/// it is still a member. Their answers also show whether a copy of this node has taken its place.
pub(crate) async fn notice_removal<T: Transport>(
    transport: T,
    membership: Membership,
    local: Arc<Local>,
    patience: Duration,
) {
    // A learner has no election timeout, so it does not notice a silent leader. `is_heard` is
    // therefore always false on a learner, which makes it ask periodically whether it is a member.
    let is_heard = |shared: &SharedState| {
        shared.leader.is_some() && shared.conf_state.voters.contains(&local.id)
    };
    let hello = local.hello_to_any();
    // Ask by sending a join request, which is refused if the node was removed. If the node is still
    // a member, the request changes nothing except perhaps the node's recorded address.
    let request = Question::Join(JoinRequest {
        id: Some(local.id),
        member: local.member.clone(),
    });
    let mut shared = membership.shared.clone();
    let (mut has_warned, mut has_warned_of_address) = (false, false);
    let is_called = || Arc::strong_count(&local.callers) > 1;
    while shared.wait_for(|shared| !is_heard(shared)).await.is_ok() {
        if timeout(patience, shared.wait_for(is_heard)).await.is_ok() {
            (has_warned, has_warned_of_address) = (false, false);
            continue;
        }
        // Ask the leader first: if it confirms the membership, no other node needs to be asked.
        let leader = shared.borrow().leader;
        let mut addresses = membership.addresses().await;
        addresses.sort_by_key(|(id, _)| leader != Some(*id));
        let is_alone = !addresses.is_empty() && membership.reachable().await.len() == 1;
        // A fork has a message of its own, and the addresses are not its cause.
        let is_alone = is_alone && shared.borrow().fork.is_none();
        if is_alone && !std::mem::replace(&mut has_warned, true) {
            let tried: Vec<&str> = addresses.iter().map(|(_, address)| &**address).collect();
            let warning = format!(
                "no other member answers, at {}. If they are running, check the addresses that \
                 they advertise, and this node's, {}. If the members have moved, list their new \
                 addresses in this node's options, or in peers.txt in its directory",
                tried.join(", "),
                local.member.address
            );
            tracing::warn!("{warning}");
            // The others are probably running if one calls, or if this node has seen no election yet.
            if is_called() || membership.status().await.is_some_and(|it| it.term <= 1) {
                print_if_unlogged(&warning);
            }
        }
        for (id, address) in addresses {
            let answer = ask(&transport, &address, &hello, &request).await;
            if let Some(twin) = answer.as_ref().err().and_then(|why| why.twin())
                && let Err(StartError { message: why, .. }) =
                    check_twin(&transport, &local, twin).await
            {
                let _ = membership.control.send(Control::Fail(why)).await;
                return;
            }
            if let Ok(Reply::Join(JoinAnswer::Refused(_))) = answer {
                let _ = membership.control.send(Control::Removed).await;
                return;
            }
            if membership.connected_at(id).await.is_some()
                && !is_called()
                && !std::mem::replace(&mut has_warned_of_address, true)
            {
                alert!(
                    warn,
                    "this node reaches node {id}, but no member has connected to {}, \
                     which it advertises. Check that address, and any firewall in between",
                    local.member.address
                );
            }
            if leader == Some(id) && matches!(answer, Ok(Reply::Join(JoinAnswer::Joined { .. }))) {
                break;
            }
        }
    }
}
