//! Chooses the [`Charter`] of a new cluster, with single-decree Paxos.
//!
//! The rule: a charter is chosen once a majority of the initial members has stored it with the same
//! ballot. A proposer first collects promises from a majority, and must propose the latest charter
//! that any of them has accepted. So every majority arrives at the same charter, and none depends on
//! the node that has drafted it.
//!
//! etcd needs no agreement, because it derives the ids from the list. But then a directory from an
//! earlier cluster with the same list passes for a member of the new one.

use super::admission::FOUNDER;
use crate::replica::{Member, is_address};
use crate::store::charter::{Ballots, Charter};
use crate::transport::{Proposal, Survey};

/// Drafts a charter with a seat for `founder` and for each of its peers, unless one of them has no
/// valid address. The peers at the addresses `present` hold their seats.
pub(crate) fn draft(founder: &Member, found: &Survey, present: &[String]) -> Option<Charter> {
    let mut charter = Charter {
        // `Identity::is_founder` and the first entry of the log rely on this.
        cluster: founder.incarnation,
        seats: [(FOUNDER, founder.address.clone())].into(),
        holders: [(FOUNDER, founder.incarnation)].into(),
    };
    for (id, (listed, peer)) in (FOUNDER + 1..).zip(&found.peers) {
        let address = peer.member().map_or(listed, |it| &it.address);
        charter.seats.insert(id, address.clone());
        if let Some(holder) = peer.member().filter(|_| present.contains(listed)) {
            charter.holders.insert(id, holder.incarnation);
        }
    }
    is_valid(&charter).then_some(charter)
}

/// Whether a cluster can begin with a charter, which may come from another node.
pub(crate) fn is_valid(charter: &Charter) -> bool {
    let mut seats = (FOUNDER..).zip(&charter.seats);
    charter.cluster != 0
        && charter.seat_of(charter.cluster) == Some(FOUNDER)
        && charter.held_seats().count() == charter.holders.len()
        && seats.all(|(expected, (id, address))| *id == expected && is_address(address))
}

/// Returns a node's ballots after a proposal.
pub(crate) fn respond(mut ballots: Ballots, proposal: Proposal) -> Ballots {
    match proposal {
        Proposal::Prepare(ballot) => ballots.promised = ballots.promised.max(ballot),
        // Paxos would also accept a higher ballot. But a node that has not promised it may have lost
        // its directory meanwhile.
        Proposal::Accept(ballot, charter) if ballot == ballots.promised && is_valid(&charter) => {
            ballots.accepted = Some((ballot, charter));
        }
        Proposal::Accept(..) | Proposal::Read => {}
    }
    ballots
}

/// The accepted charter with the highest ballot.
pub(crate) fn latest(answers: &[Ballots]) -> Option<&Charter> {
    let accepted = answers.iter().filter_map(|it| it.accepted.as_ref());
    Some(&accepted.max_by_key(|(ballot, _)| ballot)?.1)
}

/// Makes one attempt to get `charter` chosen among `size` nodes, whose ballots were `before`.
/// `ask_all` sends a proposal to the running nodes, including the proposer, and returns their ballots.
pub(crate) async fn propose<E, F: Future<Output = Result<Vec<Ballots>, E>>>(
    (proposer, charter): (u64, &Charter),
    (size, before): (usize, &[Ballots]),
    ask_all: impl Fn(Proposal) -> F,
) -> Result<bool, E> {
    let round = before.iter().map(|it| it.promised.0).max().unwrap_or(0);
    let ballot = (round.saturating_add(1), proposer);
    let answers = ask_all(Proposal::Prepare(ballot)).await?;
    let promises = answers.iter().filter(|it| it.promised == ballot);
    if 2 * promises.count() <= size || latest(&answers).is_some_and(|it| it != charter) {
        return Ok(false);
    }
    let answers = ask_all(Proposal::Accept(ballot, charter.clone())).await?;
    let accepted = answers.iter().filter_map(|it| it.accepted.as_ref());
    Ok(2 * accepted.filter(|it| it.0 == ballot).count() > size)
}

#[cfg(test)]
mod tests {
    use std::cell::{Cell, RefCell};
    use std::collections::BTreeSet;
    use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
    use std::task::{Context, Poll, Waker};

    use super::*;

    /// Nodes whose messages are delivered one at a time.
    struct World {
        disks: RefCell<Vec<Ballots>>,
        random: Cell<u64>,
        /// Once set, exactly these nodes answer. Until then, messages are lost at random.
        survivors: RefCell<Option<Vec<usize>>>,
    }

    impl World {
        fn below(&self, limit: usize) -> usize {
            let hasher = BuildHasherDefault::<DefaultHasher>::default();
            self.random.set(hasher.hash_one(self.random.get()));
            usize::try_from(self.random.get() % limit as u64).expect("it is below the limit")
        }

        fn reaches(&self, node: usize) -> bool {
            let survivors = self.survivors.borrow();
            let survivors = survivors.as_ref();
            survivors.map_or_else(|| self.below(5) > 0, |it| it.contains(&node))
        }

        async fn ask_all(&self, own: usize, proposal: Proposal) -> Result<Vec<Ballots>, ()> {
            let (size, mut answers) = (self.disks.borrow().len(), Vec::new());
            for node in (own..size).chain(0..own) {
                tokio::task::yield_now().await;
                if node == own || self.reaches(node) {
                    let disk = &mut self.disks.borrow_mut()[node];
                    *disk = respond(disk.clone(), proposal.clone());
                    answers.extend((node == own || self.reaches(node)).then(|| disk.clone()));
                }
            }
            Ok(answers)
        }

        /// Returns the cluster that the node would start.
        async fn attempt(&self, own: usize) -> Option<u64> {
            let (size, cluster) = (self.disks.borrow().len(), self.random.get().max(1));
            let draft = Charter {
                cluster,
                seats: [(FOUNDER, "a:1".to_owned())].into(),
                holders: [(FOUNDER, cluster)].into(),
            };
            let before = self.ask_all(own, Proposal::Read).await.ok()?;
            let charter = latest(&before).unwrap_or(&draft);
            let ask_all = |proposal| self.ask_all(own, proposal);
            let is_chosen = propose((own as u64, charter), (size, &before), ask_all).await;
            is_chosen.ok()?.then_some(charter.cluster)
        }
    }

    #[test]
    fn after_crashes_between_any_two_messages_any_majority_arrives_at_the_one_charter() {
        let mut context = Context::from_waker(Waker::noop());
        for seed in 0..1500 {
            let size = if seed % 2 == 0 { 3 } else { 5 };
            let world = World {
                disks: vec![Ballots::default(); size].into(),
                random: seed.into(),
                survivors: None.into(),
            };
            let start = |node| Box::pin(world.attempt(node));
            let mut nodes: Vec<_> = (0..size).map(start).collect();
            let (mut clusters, mut node) = (BTreeSet::new(), 0);
            for _ in 0..world.below(200) {
                if world.below(3) == 0 {
                    node = world.below(size);
                }
                match nodes[node].as_mut().poll(&mut context) {
                    Poll::Ready(cluster) => clusters.extend(cluster),
                    Poll::Pending if world.below(30) > 0 => continue,
                    Poll::Pending => {}
                }
                nodes[node] = start(node);
            }
            let mut survivors: Vec<_> = (0..size).collect();
            for _ in 0..size / 2 {
                survivors.remove(world.below(survivors.len()));
            }
            let mut last = start(survivors[0]);
            world.survivors.replace(Some(survivors));
            let cluster = loop {
                if let Poll::Ready(cluster) = last.as_mut().poll(&mut context) {
                    break cluster;
                }
            };
            assert!(cluster.is_some(), "seed {seed}: the majority is stuck");
            clusters.extend(cluster);
            assert_eq!(clusters.len(), 1, "seed {seed}");
        }
    }
}
