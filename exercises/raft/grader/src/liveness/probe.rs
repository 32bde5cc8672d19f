//! Tries an engine before it is judged, to learn its kind of messages and its election timeout.

use course_api::{Millis, Term};

use crate::cluster::{Cluster, Envelope, Setup};
use crate::judge::{Evidence, Role};
use crate::nodes::PerNode;
use crate::rule::{Rule, Stop, Verdict};
use crate::simulation::Simulation;

/// The longest election timeout that is measured.
const MAX_TIMEOUT: Millis = 5_000;
/// Runs are planned for an election timeout of at least this.
const MIN_TIMEOUT: Millis = 100;

/// Finds out whether the engine uses any of the course's messages to elect a leader. An engine that
/// sends nothing at all counts as one that does.
pub(crate) fn choose_evidence(setup: Setup<'_>) -> Verdict<Evidence> {
    let mut simulation = Simulation::new(Cluster::new(Setup {
        size: 3,
        evidence: Evidence::Writes,
        ..setup
    }));
    let is_standard = |it: &Envelope| !it.message.is_custom();
    let verdict = simulation.start_all().and_then(|()| {
        simulation.run_until(MAX_TIMEOUT, |it| {
            it.cluster.sent.last().is_some_and(is_standard) || it.leader_among(&[1, 2, 3]).is_some()
        })
    });
    stop_if_fatal(verdict)?;
    let sent = &simulation.cluster.sent;
    Ok(if sent.is_empty() || sent.iter().any(is_standard) {
        Evidence::Messages
    } else {
        Evidence::Writes
    })
}

/// Passes on only the violation of a call that ends the worker. The cases find all others again.
fn stop_if_fatal(verdict: Verdict<bool>) -> Verdict<bool> {
    match verdict {
        Err(Stop::Broken(it)) if matches!(it.rule, Rule::Returns | Rule::Protocol) => it.stop(),
        verdict => Ok(verdict.unwrap_or(false)),
    }
}

/// Measures the engine's longest election timeout on nodes that hear nothing. A violation ends
/// the measurement.
pub(crate) fn measure_timeout(setup: Setup<'_>) -> Verdict<Millis> {
    let mut longest = MIN_TIMEOUT;
    for seed in 0..6 {
        let mut simulation = Simulation::new(Cluster::new(Setup {
            seed,
            size: 5,
            ..setup
        }));
        simulation.drop_if = |_| true;
        // An engine may start its very first election sooner than the later ones.
        let elections = if seed < 2 { 2 } else { 1 };
        let mut campaigns: PerNode<Vec<(Term, Millis)>> = PerNode::new(5);
        let measured = simulation.start_all().and_then(|()| {
            simulation.run_until(MAX_TIMEOUT, |it| {
                for (node, view) in it.cluster.judge.nodes.iter() {
                    let (term, time) = campaigns[node].last().copied().unwrap_or_default();
                    let is_new = match view.role {
                        Role::PreCandidate => view.campaigned > Some(time),
                        _ => view.campaigned.is_some() && view.term > term,
                    };
                    if is_new {
                        longest = longest.max(it.now - time);
                        campaigns[node].push((view.term, it.now));
                    }
                }
                campaigns.iter().all(|(_, own)| own.len() >= elections)
            })
        });
        if !stop_if_fatal(measured)? {
            break;
        }
    }
    Ok(longest)
}
