//! A fast hash. Members compare digests that are made of it, so it must never change.

use std::hash::{Hash, Hasher};

/// Combines two numbers with the finalizer of `SplitMix64`. The hashers of `std` may change between
/// compilers, and a CRC is linear, so swapped values could cancel out.
#[inline]
pub(crate) fn mix(first: u64, second: u64) -> u64 {
    let mut bits = first.wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ second;
    bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    bits ^ (bits >> 31)
}

#[inline]
pub(crate) fn hash_bytes(bytes: &[u8]) -> u64 {
    let (words, rest) = bytes.as_chunks();
    let rest = rest.iter().fold(0, |all, byte| all << 8 | u64::from(*byte));
    let start = mix(!(bytes.len() as u64), rest);
    (words.iter()).fold(start, |hash, word| mix(hash, u64::from_le_bytes(*word)))
}

/// A hash for use within this process.
pub(super) fn hash(value: &impl Hash) -> u64 {
    struct Mixer(u64);
    impl Hasher for Mixer {
        fn write(&mut self, bytes: &[u8]) {
            self.0 = mix(self.0, hash_bytes(bytes));
        }

        fn write_u64(&mut self, number: u64) {
            self.0 = mix(self.0, number);
        }

        fn finish(&self) -> u64 {
            self.0
        }
    }
    let mut mixer = Mixer(0);
    value.hash(&mut mixer);
    mixer.0
}
