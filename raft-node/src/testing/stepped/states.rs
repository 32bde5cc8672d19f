//! Compares the nodes' states: after every entry while they are small, and then less often.

use std::any::TypeId;
use std::collections::BTreeMap;

use raft_kernel::{Index, NodeId};

use super::{Done, Host, SteppedCluster, failed};
use crate::digest::Digest;
use crate::divergence::Divergence;
use crate::machine::Machine;
use crate::work::Trail;

/// The number of entries to remember.
const ENTRIES: usize = 16_384;

/// How many values may be hashed at first, and how many more for each step. With this rate, hashing
/// takes less time than the rest of a step.
const FIRST_CREDIT: i64 = 10_000;
const CREDIT_PER_STEP: i64 = 24;

pub(super) struct States {
    trail: Trail,
    /// The last step that has earned credit.
    step: u64,
    /// For each entry and each program, the first node that applied it, and its state afterwards.
    known: BTreeMap<Index, Vec<(TypeId, NodeId, Digest)>>,
}

impl<M: Machine, New: Machine> SteppedCluster<M, New> {
    /// Lends the trail to a node that is about to apply entries.
    pub(super) fn lend_trail(&mut self) -> Option<Trail> {
        let states = self.states.as_mut()?;
        states.earn(self.step);
        Some(std::mem::take(&mut states.trail))
    }

    /// Takes the trail back, and compares the digests that the node has added.
    pub(super) fn compare(&mut self, node: NodeId, trail: Option<Trail>) -> Done {
        let program = match self.nodes.get(&node) {
            Some(Host::New(_)) => TypeId::of::<New>(),
            _ => TypeId::of::<M>(),
        };
        let Some((states, trail)) = self.states.as_mut().zip(trail) else {
            return Ok(());
        };
        states.trail = trail;
        states.check(node, program)
    }

    pub(super) fn last_applied(&self) -> Index {
        let applied =
            |id: &NodeId| inspect!(self, *id, |running| running.applying.applied().index).ok();
        self.nodes.keys().filter_map(applied).max().unwrap_or(0)
    }

    /// Compares the current states if the last entries were passed over, and there is credit now.
    pub(super) fn compare_at_rest(&mut self) -> Done {
        let last = self.last_applied();
        let Some(states) = &mut self.states else {
            return Ok(());
        };
        states.earn(self.step);
        if !M::HAS_DIGEST || !states.trail.can_add(last) {
            return Ok(());
        }
        states.trail.entries.insert(last);
        self.ids().into_iter().try_for_each(|node| {
            let mut trail = self.lend_trail().unwrap_or_default();
            inspect!(self, node, |running| running.applying.visit(&mut trail))?;
            self.compare(node, Some(trail))
        })
    }
}

impl States {
    /// Compares the states after the entries that follow `index`.
    pub(super) fn after(index: Index) -> Self {
        States {
            trail: Trail {
                credit: FIRST_CREDIT,
                entries: [index].into(),
                digests: Vec::new(),
            },
            step: 0,
            known: BTreeMap::new(),
        }
    }

    fn earn(&mut self, step: u64) {
        let steps = step - std::mem::replace(&mut self.step, step);
        self.trail.credit += steps.cast_signed() * CREDIT_PER_STEP;
    }

    fn check(&mut self, node: NodeId, program: TypeId) -> Done {
        for (index, digest) in std::mem::take(&mut self.trail.digests) {
            let agreed = self.trail.entries.range(..index).next_back();
            let known = self.known.entry(index).or_default();
            for (its_program, other, its) in &*known {
                if digest.differs_from(its) || *its_program == program && !digest.is_identical(its)
                {
                    let divergence = Divergence {
                        groups: vec![vec![*other], vec![node]],
                        entries: agreed.map_or(1, |it| it + 1)..=index,
                        field: digest.differing_field(its),
                    };
                    let when = if *other == node {
                        "before and after a restart, "
                    } else {
                        ""
                    };
                    return Err(failed(node, &format!("{when}{divergence}")));
                }
            }
            if known.iter().all(|(other, ..)| *other != program) {
                known.push((program, node, digest));
            }
        }
        while self.known.len() > ENTRIES {
            self.known.pop_first();
            self.trail.entries.pop_first();
        }
        Ok(())
    }
}
