//! The source of all randomness in a run.
//!
//! Every random decision uses this generator, in a fixed order. So a run with the same parameters,
//! including the seed, is always the same.

use std::ops::RangeInclusive;

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};

/// A pseudorandom number generator: the same seed always produces the same numbers.
#[derive(Debug)]
pub(super) struct Random(Xoshiro256PlusPlus);

impl Random {
    /// Creates a generator with this seed.
    pub(super) fn new(seed: u64) -> Self {
        Random(Xoshiro256PlusPlus::seed_from_u64(seed))
    }

    /// A random number from `range`. All numbers are equally likely.
    pub(super) fn between(&mut self, range: RangeInclusive<u64>) -> u64 {
        self.0.random_range(range)
    }

    /// Returns true with this probability.
    pub(super) fn happens(&mut self, chance: Chance) -> bool {
        self.0.random_bool(chance.0)
    }
}

/// A probability, from 0 (never) to 1 (always).
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
pub(super) struct Chance(f64);

impl Chance {
    /// A probability of 0.
    pub(super) const NEVER: Chance = Chance(0.0);

    /// A probability in percent. Values above 100 count as 100.
    pub(super) fn percent(percent: u8) -> Self {
        Chance(f64::from(percent.min(100)) / 100.0)
    }
}
