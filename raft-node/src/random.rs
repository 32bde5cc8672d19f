//! Random ids.

use std::hash::{BuildHasher, Hasher, RandomState};

pub(crate) fn random() -> u64 {
    // Id 0 is reserved to mean "no id".
    RandomState::new().build_hasher().finish().max(1)
}
