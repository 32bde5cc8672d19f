//! A summary of a state, by which members compare their states.
//!
//! The rule: equal states never differ. The serialized bytes cannot serve, because equal sets are
//! serialized in different orders, and a newer program has more fields. So a digest has two parts:
//!
//! - The *total* covers everything. Two totals are compared only if the states have the same
//!   *shape*: the same fields, equally often.
//! - A *column* covers all values at one path, such as `jobs.priority`, in any order. The columns
//!   that two states share are compared even if the shapes differ.
//!
//! Members of different releases exchange digests, so a change to the hashing needs a new frame. The
//! order of a sequence is the exception: whether it counts is part of the shape.

mod ser;
#[cfg(test)]
mod tests;

use serde::{Deserialize, Serialize};

/// The most columns in a digest.
const MAX_COLUMNS: usize = 1024;

/// The most fields and variants in the path of a column. A recursive type has endless paths.
const MAX_DEPTH: u32 = 8;

/// How to take a [`Digest`].
#[derive(Clone, Copy, Debug)]
pub struct DigestRules {
    /// Whether a variant is identified by its name, and not by its position.
    pub(crate) is_named: bool,
    /// Whether the order of every sequence counts. To serde, a `Vec` looks like a `HashSet`.
    pub(crate) is_ordered: bool,
    /// Gives up after this many values. Every 64 bytes of a string count as another value.
    pub(crate) max_values: usize,
}

impl Default for DigestRules {
    fn default() -> Self {
        DigestRules {
            is_named: true,
            is_ordered: false,
            max_values: usize::MAX,
        }
    }
}

/// A summary of a state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Digest {
    total: u64,
    shape: u64,
    /// The first column is that of the state itself.
    columns: Vec<Column>,
    /// The number of values that were hashed.
    #[serde(skip)]
    pub(crate) values: usize,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Column {
    /// The last field or variant of the path, for messages.
    name: String,
    /// How often the path occurs.
    count: u64,
    /// Whether `skip_serializing_if` has left the field out at least once.
    was_skipped: bool,
    /// The sum of the hashes of the scalars, lengths and variants directly at this path.
    sum: u64,
    /// The hash of each child's name, and the child's position in the list of columns.
    children: Vec<(u64, usize)>,
}

impl Column {
    #[inline]
    fn child(&self, name: u64) -> Option<usize> {
        let found = self.children.iter().find(|(known, _)| *known == name);
        found.map(|(_, position)| *position)
    }
}

impl Digest {
    /// Returns `None` if the state cannot be serialized, or has too many values.
    pub(crate) fn of<T: Serialize>(state: &T, rules: DigestRules) -> Option<Self> {
        ser::digest(state, rules)
    }

    /// Whether two states of the same type are equal.
    pub(crate) fn is_identical(&self, other: &Digest) -> bool {
        self.total == other.total
    }

    /// Whether the states differ in a way that a safe change of their type cannot explain.
    pub(crate) fn differs_from(&self, other: &Digest) -> bool {
        !self.is_identical(other) && (self.shape == other.shape || self.search(other).is_some())
    }

    /// The path of a field in which the states differ, if one is known.
    pub(crate) fn differing_field(&self, other: &Digest) -> Option<String> {
        let path = self.search(other)?;
        (!path.is_empty()).then(|| path.join("."))
    }

    fn search(&self, other: &Digest) -> Option<Vec<&str>> {
        let mut pairs = vec![(0, 0, Vec::new())];
        // A digest may come from another node, so its columns need not form a tree.
        for next in 0..MAX_COLUMNS {
            let (ours, theirs, path) = pairs.get(next)?.clone();
            let (ours, theirs): (&Column, &Column) =
                (self.columns.get(ours)?, other.columns.get(theirs)?);
            // Only one program may have `skip_serializing_if`. Any other reason for different
            // counts shows in the parent, as a length or a variant.
            if ours.count != theirs.count && !(ours.was_skipped && theirs.was_skipped) {
                continue;
            }
            if (ours.count, ours.sum) != (theirs.count, theirs.sum) {
                return Some(path);
            }
            for &(name, child) in ours.children.iter().take(MAX_COLUMNS - pairs.len()) {
                if let Some(twin) = theirs.child(name) {
                    let step = self.columns.get(child)?.name.as_str();
                    pairs.push((child, twin, [&path[..], &[step]].concat()));
                }
            }
        }
        None
    }
}
