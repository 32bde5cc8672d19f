//! The claims about the simulation and the checker of chapters 08 and 09.

use lesson::{Cluster, HardState, NodeId, Result, claim, ensure};

use crate::channel_node::Tested;
use crate::program::checker::Checker;
use crate::{restarts, simulation};

pub(crate) fn run(seed: u64) -> Result {
    crate::program::simulation::run(seed).map(drop)
}

/// Checks the parts of a simulation, so that a mistake in one is not blamed on the whole.
pub(crate) fn parts() {
    lesson::given(|| {
        crate::sum::node();
        restarts::all::<Tested>(|node| node.0.restart());
        checker();
    });
}

/// A run depends only on the seed from the command line.
pub(crate) fn seeds() {
    simulation::seeds(run);
    claim("08a A faulty network", || {
        let describe = crate::program::simulation::run;
        let output = crate::PROGRAM.output(&["1"])?;
        if describe(1)? != describe(2)? && output.contains(|it: char| it.is_ascii_digit()) {
            ensure!(
                output != crate::PROGRAM.output(&["2"])?,
                "The seeds 1 and 2 print the same numbers. Does `main` pass its seed to `run`?"
            );
        }
        Ok(())
    });
}

/// The checker notices each kind of violation, and raises no false alarm.
pub(crate) fn checker() {
    claim("08a Who watches the nodes", || {
        // Two separate clusters can disagree in ways that one cannot.
        for (ours, theirs) in [(2, 3), (3, 2)] {
            let mut other = led_by(theirs, 5)?;
            // Otherwise, the rule about votes would report this node.
            store_vote(&other, theirs, ours);
            let verdict = having_watched(ours, 5)?.check(&other.node(theirs).0);
            ensure!(
                verdict.is_err(),
                "The checker accepts two leaders in one term."
            );
        }
        for (id, number) in [(1, 4), (2, 6)] {
            let verdict = having_watched(2, 5)?.check(&led_by(2, number)?.node(id).0);
            ensure!(
                verdict.is_err(),
                "The checker accepts two different sums at one index."
            );
        }

        let mut cluster = led_by(2, 5)?;
        let verdict = having_watched(2, 5)?.check_caught_up(&cluster.node(1).0);
        ensure!(
            verdict.is_err(),
            "The checker says that a node has caught up, although others have applied more."
        );

        store_vote(&cluster, 1, 3);
        let verdict = having_watched(2, 5)?.check(&cluster.node(1).0);
        ensure!(
            verdict.is_err(),
            "The checker accepts two stored votes by one node in one term."
        );
        Ok(())
    });
}

fn store_vote(cluster: &Cluster<Tested>, id: NodeId, vote: NodeId) {
    let storage = cluster.storage(id);
    storage.set_hard_state(HardState {
        vote: Some(vote),
        ..storage.hard_state()
    });
}

/// Three nodes that have elected `leader` and applied `number`.
fn led_by(leader: NodeId, number: u8) -> Result<Cluster<Tested>> {
    let mut cluster = Cluster::new(3)?;
    cluster.elect(leader)?;
    cluster.propose(leader, [number])?;
    Ok(cluster)
}

/// A checker that has seen the cluster of [`led_by`], and then another term and another command.
fn having_watched(leader: NodeId, number: u8) -> Result<Checker> {
    let false_alarm = |why| format!("The checker rejects a correct cluster: {why}");
    let mut cluster = led_by(leader, number)?;
    let mut checker = Checker::default();
    for id in 1..=3 {
        checker.check(&cluster.node(id).0).map_err(false_alarm)?;
    }
    cluster.elect(1)?;
    cluster.propose(1, [10])?;
    for id in 1..=3 {
        let node = &cluster.node(id).0;
        checker.check(node).map_err(false_alarm)?;
        checker.check_caught_up(node).map_err(false_alarm)?;
    }
    Ok(checker)
}
