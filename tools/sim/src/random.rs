//! The only source of random numbers.
//!
//! The same seed must always produce the same numbers on every machine. For this reason, the
//! algorithm is fixed: `ChaCha8` (the block function of RFC 8439 with 8 rounds and a 64-bit
//! counter). This module also defines how the key is built and how a random number is reduced to a
//! range, because a library may change such details between versions.
//!
//! The 32-byte key consists of the seed (least significant byte first), the number of the stream,
//! and zeros. The generator's 32-bit output words are used in order.

use rand::rngs::ChaCha8Rng;
use rand::{Rng, SeedableRng};

/// What the numbers are used for. Each purpose has its own stream, so drawing more numbers from one
/// stream does not affect the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stream {
    /// Creating a plan.
    Plan = 0,
    /// The random faults during a run.
    Weather = 1,
    /// Choosing the default `Lean`, which fixes some parameters of a plan.
    Lean = 2,
}

pub(crate) struct Random(ChaCha8Rng);

impl Random {
    pub(crate) fn new(seed: u64, stream: Stream) -> Self {
        let mut key = [0; 32];
        key[..8].copy_from_slice(&seed.to_le_bytes());
        key[8] = stream as u8;
        Random(ChaCha8Rng::from_seed(key))
    }

    pub(crate) fn number(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// Returns a number less than `bound`, which must be at least 1 and less than 2³². The result
    /// is the upper half of the 64-bit product of `bound` and a random 32-bit number.
    pub(crate) fn below(&mut self, bound: u64) -> u64 {
        (u64::from(self.0.next_u32()) * bound) >> 32
    }

    /// Returns a number in this range, including both ends.
    pub(crate) fn between(&mut self, low: u64, high: u64) -> u64 {
        low + self.below(high - low + 1)
    }

    pub(crate) fn percent(&mut self, chance: u64) -> bool {
        self.below(100) < chance
    }

    pub(crate) fn coin(&mut self) -> bool {
        self.below(2) == 0
    }

    pub(crate) fn pick<T: Copy>(&mut self, from: &[T]) -> T {
        let place = self.below(from.len() as u64);
        from[usize::try_from(place).unwrap_or(0)]
    }
}

/// Hashes a number with the finalizer of Steele, Lea and Flood (2014).
pub(crate) fn mix(mut z: u64) -> u64 {
    z = z.wrapping_add(0x9e37_79b9_7f4a_7c15);
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}

/// Advances the state of a `SplitMix64` generator, and returns its next number.
pub fn split_mix(state: &mut u64) -> u64 {
    let number = mix(*state);
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    number
}

#[cfg(test)]
mod tests {
    use super::*;

    /// If this test fails, the seeds in all existing reports no longer reproduce their runs.
    #[test]
    fn a_seed_gives_the_numbers_that_it_always_gave() {
        let mut random = Random::new(7, Stream::Plan);
        let numbers: Vec<u64> = (0..6).map(|_| random.below(1000)).collect();
        assert_eq!(numbers, [172, 764, 916, 465, 447, 5]);
        assert_eq!(
            Random::new(7, Stream::Weather).number(),
            0xdeae_fd96_0a34_0db5
        );
    }

    #[test]
    fn the_streams_of_a_seed_differ() {
        let first = |stream| Random::new(7, stream).number();
        assert_ne!(first(Stream::Plan), first(Stream::Weather));
    }
}
