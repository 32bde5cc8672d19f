//! The source of all randomness in a run.
//!
//! Every random decision uses this generator, in a fixed order. So a run with the same parameters,
//! including the seed, is always the same.

use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};

/// A pseudorandom number generator: the same seed always produces the same numbers.
#[derive(Debug)]
pub struct Random(Xoshiro256PlusPlus);

impl Random {
    /// Creates a generator with this seed.
    pub fn new(seed: u64) -> Self {
        Random(Xoshiro256PlusPlus::seed_from_u64(seed))
    }

    /// A random number from `range`. All numbers are equally likely.
    pub fn between(&mut self, range: RangeInclusive<u64>) -> u64 {
        self.0.random_range(range)
    }

    /// Returns true with this probability.
    pub fn happens(&mut self, chance: Chance) -> bool {
        self.0.random_bool(chance.0)
    }
}

/// A probability, from 0 (never) to 1 (always).
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
pub struct Chance(f64);

impl Chance {
    /// A probability of 0.
    pub const NEVER: Chance = Chance(0.0);

    /// A probability in percent. Values above 100 count as 100.
    pub fn percent(percent: u8) -> Self {
        Chance(f64::from(percent.min(100)) / 100.0)
    }
}

impl fmt::Display for Chance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The error for a string that is not a number from 0 to 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NotAChance;

impl FromStr for Chance {
    type Err = NotAChance;

    fn from_str(text: &str) -> Result<Self, NotAChance> {
        match text.parse() {
            // Adding 0 turns -0 into 0, which is displayed without a sign.
            Ok(chance) if (0.0..=1.0).contains(&chance) => Ok(Chance(chance + 0.0)),
            _ => Err(NotAChance),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_always_produces_the_same_numbers() {
        let mut random = Random::new(7);
        let drawn: Vec<u64> = (0..6).map(|_| random.between(1..=100)).collect();
        assert_eq!(drawn, [6, 18, 72, 43, 97, 47]);
        let happened: Vec<bool> = (0..6)
            .map(|_| random.happens(Chance::percent(50)))
            .collect();
        assert_eq!(happened, [false, true, false, true, true, true]);
    }

    #[test]
    fn probabilities_of_0_and_1_are_certain() {
        let mut random = Random::new(7);
        for _ in 0..1000 {
            assert!(!random.happens(Chance::NEVER));
            assert!(random.happens(Chance::percent(100)));
        }
    }

    #[test]
    fn only_numbers_from_0_to_1_are_valid_probabilities() {
        for (text, chance) in [("0", 0.0), ("0.25", 0.25), ("1", 1.0), ("-0", 0.0)] {
            assert_eq!(text.parse(), Ok(Chance(chance)), "{text}");
        }
        for text in ["", "x", "-0.1", "1.1", "25", "NaN", "inf", "25%"] {
            assert_eq!(text.parse::<Chance>(), Err(NotAChance), "{text}");
        }
        assert_eq!(
            Chance::from_str("-0").map(|c| c.to_string()),
            Ok("0".into())
        );
    }
}
