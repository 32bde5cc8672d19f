//! Predict: which rumour wins?
//!
//! This task stands alone: its tests use neither your crate nor our copy of it.
//!
//! A node hears rumours about another node. Each has a state and a refutation count. No timer
//! expires meanwhile. What does the node believe after each of these sequences?
//!
//! | case | rumours, in the order of arrival |
//! |---|---|
//! | `same` | suspected 0, alive 0 |
//! | `newer` | suspected 0, alive 1 |
//! | `repeated` | alive 1, suspected 0, suspected 0, suspected 0 |
//! | `too_late` | suspected 0, gone 0, alive 1 |
//!
//! The tests feed the rumours to `foca`, the store's SWIM library, and check your prediction.

/// What one node believes about another.
#[derive(Clone, Copy, Debug)]
pub enum Belief {
    /// It is not suspected of having failed.
    Alive,
    /// It has missed a ping.
    Suspected,
    /// It has failed.
    Gone,
}

/// The belief that you expect in each case.
#[derive(Clone, Copy, Debug)]
pub struct Prediction {
    /// After suspected 0, alive 0.
    pub same: Belief,
    /// After suspected 0, alive 1.
    pub newer: Belief,
    /// After alive 1, then suspected 0 three times.
    pub repeated: Belief,
    /// After suspected 0, gone 0, alive 1.
    pub too_late: Belief,
}

/// Your prediction.
pub fn predict() -> Prediction {
    todo!("fill in a Prediction: four beliefs")
}
