//! Lets an application on the leader choose which members are voters.
//!
//! To guard against stale decisions, the application passes in the [`Replication`] status on which
//! it has based a change. The change is dropped if the term or the configuration no longer matches
//! that status. A change is never retried, and never forwarded to another leader.

use std::time::Duration;

use raft_kernel::{Change, ConfChange, ConfState};
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::changes::Membership;
use crate::control::{Control, Replication, SharedState};
use crate::core::{Error, Reason};

impl Membership {
    /// See [`Node::replication`](crate::Node::replication).
    pub(crate) async fn replication(&self) -> Option<Replication> {
        let (answer, replication) = oneshot::channel();
        let control = &self.control;
        control.send(Control::Replication(answer)).await.ok()?;
        replication.await.ok()?
    }

    /// See [`Node::reconfigure`](crate::Node::reconfigure).
    pub(crate) async fn reconfigure(
        &self,
        seen: &Replication,
        changes: &[Change],
        patience: Duration,
    ) -> Result<(), Error> {
        let impossible = |why: &str| Err(Error::NotDone(Reason::Impossible(why.to_owned())));
        let is_member = |change: &Change| seen.conf_state.contains(change.node());
        if changes.is_empty() || !changes.iter().all(is_member) {
            return impossible("a change must name one or more members, and no other nodes");
        }
        let mut shared = self.shared.clone();
        let is_applied = shared.borrow().conf_state == seen.conf_state;
        if !is_applied || !seen.conf_state.voters_outgoing.is_empty() {
            return impossible("the members have changed, or are changing");
        }
        let change = ConfChange {
            changes: changes.to_vec(),
            ..ConfChange::default()
        };
        let (answer, proposed) = oneshot::channel();
        let request = Control::ChangeIf(Box::new(seen.clone()), change, answer);
        let _ = self.control.send(request).await;
        match proposed.await {
            Ok(true) => {}
            Ok(false) => return impossible("the leader or the members have changed"),
            Err(_) => return Err(Error::NotDone(self.stop_reason())),
        }
        let has_changed = |SharedState { conf_state, .. }: &SharedState| {
            *conf_state != seen.conf_state && conf_state.voters_outgoing.is_empty()
        };
        match timeout(patience, shared.wait_for(has_changed)).await {
            Ok(Ok(now)) if changes.iter().all(|step| shows(&now.conf_state, *step)) => {}
            Ok(Err(_)) => return Err(Error::Unknown(self.stop_reason())),
            _ => return Err(Error::Unknown(Reason::TooSlow)),
        }
        self.synced_within(patience).await
    }
}

/// Whether the configuration reflects this change.
fn shows(conf_state: &ConfState, change: Change) -> bool {
    match change {
        Change::AddVoter(id) => conf_state.voters.contains(&id),
        Change::AddLearner(id) => conf_state.learners.contains(&id),
        Change::Remove(id) => !conf_state.contains(id),
        Change::Update(_) => true,
    }
}
