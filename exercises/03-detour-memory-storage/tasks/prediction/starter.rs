//! Predict: four operations on one log.
//!
//! The tests use the cases in `tools/lib/storage-cases`, not your crate.
//!
//! Start with the log in the chapter's figures: a snapshot up to 3, and the entries 4 (term 1), 5
//! (term 2) and 6 (term 2). Then run these steps:
//!
//! 1. create a snapshot up to 6
//! 2. compact up to 5
//! 3. append 7 of term 3
//! 4. append 6 of term 3
//!
//! Predict what the storage returns. The tests run the same steps on the engine's storage and check
//! your prediction.

/// What you expect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Prediction {
    /// `first_index()` after step 2.
    pub first_index: u64,
    /// `term(4)` after step 2, or `None` if the storage no longer knows it.
    pub term_of_4: Option<u64>,
    /// `term(5)` after step 2, or `None` if the storage no longer knows it.
    pub term_of_5: Option<u64>,
    /// The index and the term of each entry in the log after step 3.
    pub after_step_3: Vec<(u64, u64)>,
    /// The index and the term of each entry in the log after step 4.
    pub after_step_4: Vec<(u64, u64)>,
    /// How many entries `entries(6..8, 1)` returns after step 4. The limit is one byte.
    pub fit_into_one_byte: usize,
}

/// Your prediction.
pub fn predict() -> Prediction {
    todo!("fill in a Prediction; a list of entries is written vec![(4, 1), (5, 2)]")
}
