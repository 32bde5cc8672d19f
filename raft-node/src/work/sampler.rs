//! Takes digests of the state at the entries at which members compare it.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use raft_kernel::{Entry, Index};
use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::machine::Machine;
use crate::replica::Replica;

/// A member's answer to a request for the digest at an entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Sample {
    /// The digest, and how long it took.
    Taken(Digest, Duration),
    /// The member will take the digest when it applies the entry.
    Pending,
    /// The member has already applied later entries.
    Missed,
    /// The member does not compare its state, or cannot serialize it.
    Unavailable,
}

#[derive(Default)]
pub(crate) struct Sampler {
    /// The entry of the latest request, and the answer so far.
    request: Option<(Index, Sample)>,
    /// For tests.
    pub(crate) trail: Option<Trail>,
}

/// Collects the digests of all nodes of a test, after as many entries as its credit allows.
#[derive(Default)]
pub(crate) struct Trail {
    /// The number of values that may still be hashed.
    pub(crate) credit: i64,
    /// The entries at which the states are compared. The first node to apply an entry decides.
    pub(crate) entries: BTreeSet<Index>,
    pub(crate) digests: Vec<(Index, Digest)>,
}

impl Trail {
    /// Whether there is credit for comparing the states at a further entry.
    pub(crate) fn can_add(&self, index: Index) -> bool {
        self.credit > 0 && self.entries.last().is_none_or(|last| *last < index)
    }

    pub(super) fn visit<M: Machine>(&mut self, replica: &Replica<M>) {
        let index = replica.applied().index;
        if (self.can_add(index) || self.entries.contains(&index))
            && let Some(digest) = replica.digest()
        {
            self.credit -= i64::try_from(digest.values).unwrap_or_default();
            self.entries.insert(index);
            self.digests.push((index, digest));
        }
    }
}

impl Sampler {
    /// Asks for the digest at `index`, in place of any earlier request. Asking again costs nothing.
    pub(super) fn request<M: Machine>(&mut self, index: Index, replica: &Replica<M>) -> Sample {
        self.request.take_if(|(at, _)| *at != index);
        let (_, sample) = self.request.get_or_insert((index, Sample::Pending));
        advance(sample, index, replica);
        sample.clone()
    }

    /// Whether applying these entries includes taking a digest.
    pub(super) fn is_due_in(&self, entries: &[Entry]) -> bool {
        matches!(self.request, Some((at, _)) if entries.iter().any(|entry| entry.index == at))
    }

    pub(super) fn after_entry<M: Machine>(&mut self, replica: &Replica<M>) {
        if let Some((index, sample)) = &mut self.request {
            advance(sample, *index, replica);
        }
        if let Some(trail) = &mut self.trail {
            trail.visit(replica);
        }
    }
}

fn advance<M: Machine>(sample: &mut Sample, index: Index, replica: &Replica<M>) {
    let applied = replica.applied().index;
    if applied < index || !matches!(sample, Sample::Pending) {
        return;
    }
    *sample = if applied == index {
        let began = Instant::now();
        let digest = replica.digest();
        digest.map_or(Sample::Unavailable, |it| Sample::Taken(it, began.elapsed()))
    } else {
        Sample::Missed
    };
}
