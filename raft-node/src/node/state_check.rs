//! The leader's task that compares the members' states. See [`crate::divergence`].
//!
//! An entry in the log could say where to compare, but then an idle cluster would keep writing. So the
//! leader names an entry that no member has passed yet, and polls the members for their digests.

use std::collections::BTreeMap;
use std::time::Duration;

use raft_kernel::{Index, NodeId, Role};
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::Node;
use crate::control::{Ask, Control, Status};
use crate::divergence::{Comparison, Divergence};
use crate::machine::Machine;
use crate::membership::changes::Membership;
use crate::transport::{Host, Question, Reply};
use crate::work::Sample;

/// The shortest pause between two comparisons, in ticks.
const PAUSE_TICKS: u32 = 30;

/// The pause is at least this many times as long as the slowest digest took.
const PAUSE_FACTOR: u32 = 100;

/// How often to ask a member that has not reached the entry yet, once per tick.
const POLLS: u32 = 100;

/// The limit for [`StateCheck::lead`].
const MAX_LEAD: u32 = 32;

/// A member that keeps giving no digest is asked only once in this many rounds.
const RETRY_ROUNDS: u32 = 16;

impl<M: Machine> Node<M> {
    /// The [divergence](crate::divergence) that this node knows of. It lasts until the members agree
    /// again, or those that differ are removed. This is cheap, and also works after a stop.
    pub fn divergence(&self) -> Option<Divergence> {
        self.findings.borrow().divergence.clone()
    }

    /// Waits for a [`divergence`](Node::divergence). Returns `None` if the node stops without one.
    pub async fn diverged(&self) -> Option<Divergence> {
        let mut findings = self.findings.clone();
        let found = findings.wait_for(|it| it.divergence.is_some()).await;
        found.ok()?.divergence.clone()
    }
}

pub(super) struct StateCheck {
    id: NodeId,
    membership: Membership,
    ask: Ask,
    tick: Duration,
    /// How far ahead to pick the entry, in ticks of the log's growth. It rises if requests are late.
    lead: u32,
    /// The members whose last request has failed, with the rounds since their first failure.
    failing: BTreeMap<NodeId, u32>,
}

impl StateCheck {
    pub(super) fn new(id: NodeId, membership: Membership, ask: Ask, tick: Duration) -> Self {
        StateCheck {
            id,
            membership,
            ask,
            tick,
            lead: 1,
            failing: BTreeMap::new(),
        }
    }

    pub(super) async fn run(mut self) {
        let mut cost = Duration::ZERO;
        loop {
            let pause = self.tick.saturating_mul(PAUSE_TICKS);
            sleep(pause.max(cost.saturating_mul(PAUSE_FACTOR))).await;
            cost = self.compare().await.unwrap_or_default();
        }
    }

    /// Runs one round if this node leads. Returns how long the slowest digest took.
    async fn compare(&mut self) -> Option<Duration> {
        let before = self.leader_status().await?;
        let members = self.choose_members(&before);
        if members.len() < 2 {
            return None;
        }
        sleep(self.tick * self.lead).await;
        let last = self.leader_status().await?.last;
        let index = last + last.saturating_sub(before.last);
        let (mut digests, mut cost, mut was_late) = (BTreeMap::new(), Duration::ZERO, false);
        for (id, sample) in self.collect(members, index).await {
            match sample {
                Sample::Taken(digest, took) => {
                    self.failing.remove(&id);
                    digests.insert(id, digest);
                    cost = cost.max(took);
                }
                Sample::Unavailable => _ = self.failing.entry(id).or_default(),
                Sample::Missed => was_late = true,
                Sample::Pending => {}
            }
        }
        let lead = if was_late {
            self.lead * 2
        } else {
            self.lead - 1
        };
        self.lead = lead.clamp(1, MAX_LEAD);
        if digests.len() > 1 {
            let comparison = Comparison::of(index, &digests);
            let took_part = digests.remove(&self.id).is_some();
            // The others come first, because the result may stop this node.
            let question = Question::Compared(comparison.clone());
            let told = digests.keys().map(|id| self.ask(*id, question.clone()));
            let mut told: JoinSet<_> = told.collect();
            while told.join_next().await.is_some() {}
            if took_part {
                self.membership.compared(comparison).await;
            }
        }
        Some(cost)
    }

    fn choose_members(&mut self, status: &Status) -> Vec<NodeId> {
        // A member that was down may return with another release.
        self.failing.retain(|id, _| status.reachable.contains(id));
        self.failing
            .values_mut()
            .for_each(|rounds| *rounds = rounds.wrapping_add(1));
        let is_due = |rounds: &u32| rounds.is_power_of_two() || rounds.is_multiple_of(RETRY_ROUNDS);
        let members = status.reachable.iter().copied();
        members
            .filter(|id| self.failing.get(id).is_none_or(is_due))
            .collect()
    }

    async fn collect(&self, mut pending: Vec<NodeId>, index: Index) -> Vec<(NodeId, Sample)> {
        let mut samples = Vec::new();
        for poll in 0..POLLS {
            let mut asked: JoinSet<_> =
                pending.drain(..).map(|id| self.sample(id, index)).collect();
            while let Some(Ok((id, sample))) = asked.join_next().await {
                match sample {
                    Sample::Pending => pending.push(id),
                    sample => samples.push((id, sample)),
                }
            }
            // The commands may have ceased before the log reached the entry.
            let is_coming = |now: Status| now.last >= index || poll < 10 + 2 * self.lead;
            if pending.is_empty() || !self.leader_status().await.is_some_and(is_coming) {
                break;
            }
            sleep(self.tick).await;
        }
        // Withdraw the request, or a member would later take a digest that no pause accounts for.
        let mut withdrawn: JoinSet<_> = pending.iter().map(|id| self.sample(*id, 0)).collect();
        while withdrawn.join_next().await.is_some() {}
        samples
    }

    fn sample(&self, id: NodeId, index: Index) -> impl Future<Output = (NodeId, Sample)> + use<> {
        let own = (id == self.id).then(|| self.membership.clone());
        let asking = self.ask(id, Question::Sample(index));
        async move {
            if let Some(own) = own {
                return (id, own.sample(index).await);
            }
            match asking.await {
                Some(Reply::Sample(sample)) => (id, sample),
                _ => (id, Sample::Unavailable),
            }
        }
    }

    fn ask(&self, id: NodeId, question: Question) -> impl Future<Output = Option<Reply>> + use<> {
        let (membership, ask) = (self.membership.clone(), self.ask.clone());
        async move {
            let address = membership.connected_at(id).await?;
            ask(id, address, question).await.ok()
        }
    }

    async fn leader_status(&self) -> Option<Status> {
        let (answer, status) = oneshot::channel();
        let control = &self.membership.control;
        control.send(Control::Status(answer)).await.ok()?;
        status.await.ok().filter(|it| it.role == Role::Leader)
    }
}
