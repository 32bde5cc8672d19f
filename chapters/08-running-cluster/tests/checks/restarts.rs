//! Chapter 08: nodes that crash and restart.
#![allow(dead_code, reason = "each chapter needs only a part")]

use raft_kernel::{NodeId, Role};

use crate::snapshots::{fill_until_snapshot, has_voters};
use lesson::{Cluster, Result, Subject, claim, ensure};

/// Crashes a node, and starts it again.
pub(crate) type Restart<N> = fn(&mut N) -> Result;

/// Checks every claim of this module.
pub(crate) fn all<N: Subject>(restart: Restart<N>) {
    votes(restart);
    replay(restart);
}

/// Restarts a node, and checks that it remembers its term, its vote and the voters.
pub(crate) fn crash<N: Subject>(
    cluster: &mut Cluster<N>,
    id: NodeId,
    restart: Restart<N>,
) -> Result {
    let remembered = |cluster: &Cluster<N>| {
        let status = cluster.status(id);
        let (term, vote) = (status.hard_state.term, status.hard_state.vote);
        let voters: Vec<_> = status.config.voters.incoming.iter().collect();
        format!("term {term}, the vote {vote:?} and the voters {voters:?}")
    };
    let before = remembered(cluster);
    cluster.act(id, restart)?;
    let after = remembered(cluster);
    ensure!(
        before == after,
        "Node {id} had {before}. After a restart, it has {after}."
    );
    let role = cluster.status(id).soft_state.role;
    ensure!(
        role == Role::Follower,
        "After a restart, node {id} is still a {role}."
    );
    Ok(())
}

/// A node remembers its term, its vote and the voters.
pub(crate) fn votes<N: Subject>(restart: Restart<N>) {
    claim("08a Crash and restart", || {
        let mut cluster = Cluster::<N>::new(3)?;
        cluster.elect(2)?;
        (1..=3).try_for_each(|id| crash(&mut cluster, id, restart))
    });
}

/// A node rebuilds its state from its snapshot and the entries after it.
pub(crate) fn replay<N: Subject>(restart: Restart<N>) {
    claim("08a Crash and restart", || {
        let mut cluster = Cluster::<N>::new(2)?;
        // The crashes come before the first snapshot, at it, soon after it, and at a later one.
        for number in 1..=4 {
            cluster.propose(1, [number])?;
            if number % 2 == 0 {
                fill_until_snapshot(&mut cluster, 1, 2)?;
            }
            crash(&mut cluster, 1, restart)?;
            crash(&mut cluster, 2, restart)?;
            let hint = "Both nodes have restarted. Do they restore the state from their snapshots?";
            cluster.elect(1).map_err(|why| format!("{why} {hint}"))?;
            for id in [1, 2] {
                cluster.expect(id, 1..=number, "After both nodes have restarted")?;
            }
        }
        has_voters(&cluster, 2, &[1, 2])
    });
}
